package gateway

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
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
			stream := c.with("Authorization", user).send("GET /chat/stream", "")
			defer stream.Body.Close()
			if stream.StatusCode != 200 {
				t.Fatalf("the stream of %s = %s, want 200", user, stream.Status)
			}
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
		for user, slots := range c.g.slots.Range {
			if len(slots.(chan bool)) > 0 {
				t.Fatalf("the stream of %s keeps a slot", user)
			}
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
