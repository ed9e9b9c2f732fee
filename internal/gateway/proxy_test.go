package gateway

import (
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestOnlyAStreamEndsNormallyIfItsServiceFails(t *testing.T) {
	c, _ := startFake(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", r.FormValue("type"))
		fmt.Fprint(w, "event: ready\ndata: {}\n\n", strings.Repeat("data: half", 10_000))
		http.NewResponseController(w).Flush()
		panic(http.ErrAbortHandler)
	})
	c.wantNormalEnd(c.send("GET /chat/?type=text/event-stream", ""), "a failure")
	response := c.send("GET /chat/?type=text/csv", "")
	defer response.Body.Close()
	if _, err := io.ReadAll(response.Body); err == nil {
		t.Error("half of a CSV file ended normally, want a broken connection")
	}
}

// Each open page holds a stream, so a limit that counts streams would lock everyone out.
func TestManyStreamsBlockNoOne(t *testing.T) {
	const users = 300
	synctest.Test(t, func(t *testing.T) {
		posted := make(chan bool)
		c := startInMemory(t, time.Hour, func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/stream" {
				startStream(w)
				select {
				case <-posted:
				case <-r.Context().Done():
				}
			}
			fmt.Fprintf(w, "data: for %s\n\n", r.Header.Get("X-User"))
		}, t.Output())
		start := time.Now()
		streams := map[string]*http.Response{}
		for i := range users {
			user := fmt.Sprint("user", i)
			c := c.with("X-Forwarded-For", fmt.Sprint("192.0.2.", i%250))
			stream := c.with("Authorization", user).send("GET /chat/stream", "")
			defer stream.Body.Close()
			if stream.StatusCode != 200 {
				t.Fatalf("the stream of %s = %s, want 200", user, stream.Status)
			}
			stream.Body.Read(make([]byte, 100)) // A pipe has no buffer for the first event.
			streams[user] = stream
		}
		for _, user := range []string{"user0", "newcomer"} {
			c.with("Authorization", user).want("GET /chat/rooms", "", 200, user)
			c.with("Authorization", user).want("POST /chat/rooms", "{}", 200, user)
		}
		c.want("GET /health", "", 200, `"ok"`)
		if waited := time.Since(start); waited > 0 {
			t.Errorf("the requests waited for %v, want no wait", waited)
		}

		synctest.Sleep(recheckInterval) // All streams have their tokens checked at the same moment.
		for user := range streams {
			wantFreeSlots(t, c.g, slotKey{user, "chat"})
		}
		close(posted)
		for user, stream := range streams {
			events, err := io.ReadAll(stream.Body)
			if want := "for " + user + "\n"; !strings.Contains(string(events), want) || err != nil {
				t.Fatalf("the stream = %q, %v, want %q", events, err, want)
			}
		}
	})
}

func TestStreamEndsNormallyAtExpiry(t *testing.T) {
	const tokenLife = 100 * time.Second // longer than the server's ReadTimeout
	synctest.Test(t, func(t *testing.T) {
		c := startInMemory(t, tokenLife, func(w http.ResponseWriter, r *http.Request) {
			startStream(w)
			<-r.Context().Done()
		}, t.Output())
		start := time.Now()
		c.wantNormalEnd(c.with("Authorization", "anna").send("GET /chat/stream", ""), "an expiry")
		if got := time.Since(start); got < tokenLife || got > tokenLife+recheckInterval {
			t.Errorf("the stream ended after %v, want the first check after %v", got, tokenLife)
		}
	})
}

func TestHeadOfStreamBlocksNoOne(t *testing.T) {
	c, _ := startFake(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/stream" {
			http.NewResponseController(w).Flush()
			<-t.Context().Done()
		}
	})
	c.want("HEAD /chat/stream", "", 200, "")
	c.want("GET /chat/rooms", "", 200, "")
}

func TestBodyIsNotReadAfterItsEnd(t *testing.T) {
	_, mux := startFake(t, func(w http.ResponseWriter, r *http.Request) { io.Copy(w, r.Body) })
	body := strings.NewReader("hello, and more")
	r := httptest.NewRequest("POST", "/chat/echo", body)
	r.ContentLength = 5
	w := httptest.NewRecorder()
	mux.ServeHTTP(w, r)
	if w.Body.String() != "hello" || body.Len() == 0 {
		t.Errorf("got %d %s with %d unread bytes, want hello and the rest", w.Code, w.Body, body.Len())
	}
}

func TestUpgradedConnectionEndsAtLogout(t *testing.T) {
	const upgrade = "Connection: Upgrade\r\nUpgrade: echo\r\n\r\n"
	c, _ := startFake(t, func(w http.ResponseWriter, _ *http.Request) {
		conn, _, _ := http.NewResponseController(w).Hijack()
		defer conn.Close()
		fmt.Fprint(conn, "HTTP/1.1 101 Switching Protocols\r\n"+upgrade)
		io.Copy(conn, conn)
	})
	conn, err := net.Dial("tcp", strings.TrimPrefix(c.url, "http://"))
	must(t, err)
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(2 * time.Minute))
	fmt.Fprint(conn, "GET /chat/echo HTTP/1.1\r\nHost: localhost\r\n"+upgrade)
	_, err = conn.Read(make([]byte, 1))
	must(t, err)
	c.want("POST /auth/logout", "", 200, "")
	if rest, err := io.ReadAll(conn); err != nil || !strings.Contains(string(rest), " 101 ") {
		t.Errorf("the connection = %q, %v, want it to be upgraded, and then closed", rest, err)
	}
}

func TestOnlyPrivateStreamsNeedAToken(t *testing.T) {
	for user, want := range map[string]time.Duration{"anna": recheckInterval, "": time.Minute} {
		synctest.Test(t, func(t *testing.T) {
			g, auth := newTestGateway(t), &tokenIsLogin{}
			g.Client.Transport = auth
			auth.isRevoked.Store(true)
			ctx, leave := context.WithTimeout(t.Context(), time.Minute)
			defer leave()
			start := time.Now()
			g.watchStream(httptest.NewRequestWithContext(ctx, "GET", "/", nil), "chat", user, leave)
			if got := time.Since(start); got != want {
				t.Errorf("the stream of %q ended after %v, want %v", user, got, want)
			}
		})
	}
}

const asEve = "Host: a\r\nAuthorization: eve\r\n"

func TestAbandonedRequestCountsUntilItsServiceResponds(t *testing.T) {
	for _, header := range []string{"", "Content-Length: 1\r\n"} { // The body never arrives.
		synctest.Test(t, func(t *testing.T) {
			var started atomic.Int64
			resume := make(chan bool)
			c := startInMemory(t, time.Hour, func(http.ResponseWriter, *http.Request) {
				started.Add(1)
				<-resume
			}, io.Discard)
			for range 3 * maxSlots {
				conn := c.dial("GET /chat/rooms HTTP/1.1\r\n" + asEve + header + "\r\n")
				synctest.Wait()
				conn.Close()
				synctest.Wait()
			}
			if started.Load() != maxSlots {
				t.Errorf("with %q, chat works on %d requests, want %d", header, started.Load(), maxSlots)
			}
			close(resume)
			c.with("Authorization", "eve").want("GET /chat/rooms", "", 200, "")
			time.Sleep(time.Hour)
		})
	}
}

func TestUnreadStreamEnds(t *testing.T) {
	const upgrade = "Connection: Upgrade\r\nUpgrade: echo\r\n"
	for name, test := range map[string]struct {
		header    string
		tokenLife time.Duration
	}{"a stream with a valid token": {"", time.Hour}, "an upgrade after a ban": {upgrade, time.Second}} {
		synctest.Test(t, func(t *testing.T) {
			c := startInMemory(t, test.tokenLife, func(w http.ResponseWriter, r *http.Request) {
				var out io.Writer = w
				if r.Header.Get("Upgrade") == "" {
					startStream(w)
				} else {
					conn, _, _ := http.NewResponseController(w).Hijack()
					defer conn.Close()
					fmt.Fprint(conn, "HTTP/1.1 101 Switching Protocols\r\n"+upgrade+"\r\n")
					out = conn
				}
				time.Sleep(time.Second) // The client reads the response's start first.
				io.Copy(out, rand.Reader)
			}, io.Discard)
			conn := c.dial("GET /chat/stream HTTP/1.1\r\n" + asEve + test.header + "\r\n")
			isOpen(conn)
			synctest.Sleep(recheckInterval + time.Second)
			if _, err := conn.Read(make([]byte, 1)); err != io.EOF {
				t.Errorf("%s: a later read = %v, want a closed connection", name, err)
			}
		})
	}
}

func TestClientsFaultIsNotAServicesFault(t *testing.T) {
	const post = "POST /chat/rooms HTTP/1.1\r\n"
	for _, test := range []struct{ start, end, want string }{
		{"GET /chat/rooms HTTP/1.1\r\nConnection: Upgrade\r\nUpgrade: \xff\r\n", "", "400 .*request-invalid"},
		{"CONNECT /chat/rooms HTTP/1.1\r\n", "", "400 .*request-invalid"},
		{post + "Content-Length: 9\r\n", "{", "400 .*body-unreadable"},
		{post + "Transfer-Encoding: chunked\r\n", "zz\r\n", "400 .*body-unreadable"},
		{post + "Transfer-Encoding: chunked\r\nTrailer: a b\r\n", "1\r\n{\r\n0\r\n\r\n", "200 "},
	} {
		synctest.Test(t, func(t *testing.T) {
			var log strings.Builder
			c := startInMemory(t, time.Hour, func(_ http.ResponseWriter, r *http.Request) {
				io.Copy(io.Discard, r.Body)
			}, &log)
			conn := c.dial(test.start + asEve + "\r\n" + test.end)
			response, _ := io.ReadAll(conn)
			synctest.Sleep(time.Hour)
			isWanted := regexp.MustCompile("(?s)^HTTP/1.1 " + test.want).Match(response)
			if !isWanted || strings.Contains(log.String(), "ERROR") {
				t.Errorf("%q got %q, and logged %s, want %s and no error",
					test.start, response, &log, test.want)
			}
		})
	}
}

func TestServiceGetsOnlyTheClientsAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startInMemory(t, time.Hour, func(w http.ResponseWriter, r *http.Request) {
			fmt.Fprint(w, r.Header["X-Forwarded-For"])
		}, io.Discard)
		c.with("X-Forwarded-For", "192.0.2.9, 192.0.2.1").want("GET /chat/", "", 200, "[192.0.2.1]")
	})
}
