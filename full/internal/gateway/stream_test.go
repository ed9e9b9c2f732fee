package gateway

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/internal/testsize"
	"dongne/full/internal/testutil/testwait"
)

// A service that hangs in the middle of a response blocks only that client, which can still
// disconnect.
func TestHangingResponseBlocksOnlyItsClient(t *testing.T) {
	simulate(t, func(t *testWorld) {
		target, pending := stallingService(t)
		g := startWithChat(t, target)
		c := g.sendRaw(requestHead("GET /chat/download"))
		wantRead(t, c.wantResponse(200).Body, "a")
		g.sendRaw(requestHead("GET /chat/download")).wantResponse(200) // another client is not held up
		c.Close()
		g.wantInFlight(1)
		if n := pending.Load(); n != 1 {
			t.Errorf("the service has %d open requests after one of two clients left, want 1", n)
		}
	})
}

// If a service closes the connection after the header or within the body, the client gets an error.
func TestTruncatedResponseDoesNotLookComplete(t *testing.T) {
	for _, partial := range []string{
		"Content-Length: 100\r\n\r\n", "Content-Length: 100\r\n\r\nhalf",
		"Transfer-Encoding: chunked\r\n\r\n4\r\nhalf\r\n", "Transfer-Encoding: chunked\r\n\r\n",
	} {
		simulate(t, func(t *testWorld) {
			g := startWithChat(t, rawService(t, func(c rawConn, _ *http.Request) {
				c.send("HTTP/1.1 200 OK\r\n" + partial)
			}))
			if reply, err := g.Try("GET", "/chat/", nil); err == nil {
				t.Errorf("after %q: got the complete response %v, want an error", partial, reply)
			}
		})
	}
}

// A 503 whose body never ends does not delay the retry.
func TestRetryDoesNotWaitForFailedResponseBody(t *testing.T) {
	simulate(t, func(t *testWorld) {
		var attempts atomic.Int64
		g := startWithChat(t, rawService(t, func(c rawConn, _ *http.Request) {
			if attempts.Add(1) > 1 {
				c.send("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok")
				return
			}
			c.send("HTTP/1.1 503 No\r\nContent-Length: 100\r\n\r\nhalf")
			io.Copy(io.Discard, c)
		}))
		g.Get("/chat/").WantBody("ok")
	})
}

// Slow clients time out without blocking other clients. A client that never finishes its header is
// disconnected, and one that stalls in its body gets a 408.
func TestSlowClientsTimeOut(t *testing.T) {
	simulate(t, func(t *testWorld) {
		target := uploadService(t)
		g := startGateway(t, gatewaySetup{targets: targets{"chat": target},
			routes: `{"defaults":{"retries":{"attempts":1},"timeout":"4s"}}`})
		var stalledUploads []rawConn
		for range maxFailures {
			for _, framing := range []string{
				"Content-Length: 100000", "Content-Length: 1000", "Transfer-Encoding: chunked",
			} {
				stalledUploads = append(stalledUploads, g.sendRaw(requestHead("POST /chat/", framing)))
			}
		}
		stalledHeader := g.sendRaw("GET /chat/ HTTP/1.1\r\nHost: localhost\r\n")
		for range 10 {
			stalledHeader.send("A: b\r\n")
			g.Get("/chat/").Want(200)
			advanceTime(time.Second)
		}
		stalledHeader.SetDeadline(time.Now().Add(time.Second))
		rest, err := io.ReadAll(stalledHeader)
		if err != nil || len(rest) > 0 && !bytes.HasPrefix(rest, []byte("HTTP/1.1 400")) {
			t.Errorf("an unfinished header got %q, %v; want a closed connection or a 400", rest, err)
		}
		for _, c := range stalledUploads {
			c.wantResponse(http.StatusRequestTimeout)
		}
		g.wantNoFailure("chat", target)
	})
}

// A slow upload causes no timeout, because the route's timeout starts at the request's last byte.
func TestSlowUploadIsNotSlowService(t *testing.T) {
	simulate(t, func(t *testWorld) {
		g := startGateway(t, gatewaySetup{
			targets: targets{"chat": uploadService(t)}, routes: `{"defaults":{"timeout":"1s"}}`,
		})
		c := g.sendRaw(requestHead("POST /chat/", "Transfer-Encoding: chunked"))
		for _, piece := range []string{"4\r\npart\r\n", "4\r\npart\r\n", "0\r\n\r\n"} {
			advanceTime(2 * time.Second)
			c.send(piece)
		}
		c.wantResponse(200)
	})
}

// Large bodies pass in both directions, with and without a known length.
func TestLargeBodies(t *testing.T) {
	simulate(t, func(t *testWorld) {
		size := int64(testsize.Fewer(32)) << 20
		digest := func(r io.Reader) string {
			sum := sha256.New()
			n, err := io.Copy(sum, r)
			return fmt.Sprintf("%d %x %v", n, sum.Sum(nil), err)
		}
		target := startService(t, func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Sum", digest(r.Body))
			if r.ContentLength > 0 {
				w.Header().Set("Content-Length", fmt.Sprint(size))
			}
			io.Copy(w, pseudorandomBytes(size))
		})
		g := startGateway(t, gatewaySetup{targets: targets{"chat": target},
			routes: fmt.Sprintf(`{"defaults":{"body_bytes_max":%d}}`, size)})
		want := digest(pseudorandomBytes(size))
		// A length of -1 means that the length is unknown.
		for _, length := range []int64{size, -1} {
			r := g.Request("POST", "/chat/", pseudorandomBytes(size))
			r.ContentLength = length
			reply, err := g.Send(r)
			check(t, err)
			if got := digest(strings.NewReader(reply.Body)); got != want || reply.Header.Get("Sum") != want {
				t.Errorf("length %d: the client received %s and the service %s, want %s",
					length, got, reply.Header.Get("Sum"), want)
			}
		}
	})
}

// pseudorandomBytes returns size random bytes, which are the same on every call.
func pseudorandomBytes(size int64) io.Reader {
	return io.LimitReader(rand.NewChaCha8([32]byte{7}), size)
}

// The gateway handles HEAD, Early Hints, 204, "Expect: 100-continue" and trailers.
func TestHEADInformationalResponsesAndTrailers(t *testing.T) {
	simulate(t, func(t *testWorld) {
		target := startService(t, func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Trailer", "Sum")
			w.Header().Set("Link", "</a>; rel=preload")
			w.WriteHeader(http.StatusEarlyHints)
			w.Header().Del("Link")
			body, _ := io.ReadAll(r.Body)
			w.Header().Set("Etag", `"1"`)
			if r.Method == "HEAD" {
				w.Header().Set("Content-Length", "5")
				return
			}
			if r.URL.Path == "/none" {
				w.WriteHeader(http.StatusNoContent)
				return
			}
			w.Write(body)
			w.(http.Flusher).Flush()
			w.Header().Set("Sum", "15")
		})
		g := startWithChat(t, target)
		g.Do("HEAD", "/chat/", nil).Want(200).WantHeader("Content-Length", "5").WantHeader("Etag", `"1"`)
		g.Get("/chat/none").Want(204).WantBody("")
		c := g.sendRaw(requestHead("POST /chat/", "Content-Length: 5", "Expect: 100-continue"))
		c.wantResponse(100)
		c.send("hello")
		response := c.wantResponse(200)
		wantRead(t, response.Body, "hello")
		wantEnd(t, response.Body, nil)
		if response.Trailer.Get("Sum") != "15" {
			t.Errorf("trailers = %v, want Sum: 15", response.Trailer)
		}
	})
}

// websocketHeaders is the header of a WebSocket handshake.
const websocketHeaders = "Connection: Upgrade\r\nUpgrade: websocket\r\n" +
	"Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nSec-WebSocket-Version: 13"

// streamingService returns a service that responds to a WebSocket handshake with a connection that
// echoes its input, and to any other request with an event stream. Both start with a greeting. The
// returned channel receives a value when a connection closes.
func streamingService(t *testWorld) (target *url.URL, ended chan bool) {
	ended = make(chan bool, 1)
	return rawService(t, func(c rawConn, r *http.Request) {
		start := "200 OK\r\nContent-Type: text/event-stream\r\n\r\n"
		if r.Header.Get("Upgrade") == "websocket" && r.Header.Get("Connection") == "Upgrade" {
			start = endlessResponses["websocket"]
		}
		c.send("HTTP/1.1 " + start + "hello\n")
		io.Copy(c, c.in)
		ended <- true
	}), ended
}

// openSocket opens a WebSocket to a streamingService.
func (g *testGateway) openSocket(path, token string) rawConn {
	c := g.sendRaw(requestHead("GET "+path, websocketHeaders, "Authorization: Bearer "+token))
	c.wantResponse(101)
	wantRead(g.t, c.in, "hello\n")
	c.wantEcho()
	return c
}

func (c rawConn) wantEcho() {
	const data = "GET / HTTP/1.1 \x00\n" // package edge would reject this if it still parsed the connection
	c.send(data)
	wantRead(c.t, c.in, data)
}

// WebSockets and event streams do not count as requests in flight. They end when the client
// disconnects, and end cleanly when the session is revoked or the gateway stops.
func TestStreamsEnd(t *testing.T) {
	for _, cause := range []string{"client", "session", "gateway"} {
		for _, kind := range []string{"websocket", "events"} {
			simulate(t, func(t *testWorld) {
				target, ended := streamingService(t)
				g := startWithChat(t, target)
				var c rawConn
				var stream io.Reader
				if kind == "websocket" {
					c = g.openSocket("/chat/", t.auth.mint("minji", time.Hour))
					stream = c.in
				} else {
					c = g.sendRaw(requestHead("GET /chat/", "Authorization: "+t.auth.bearer("minji")))
					stream = c.wantResponse(200).Body
					wantRead(t, stream, "hello\n")
				}
				g.wantInFlight(0)
				switch cause {
				case "client":
					c.Close()
				case "session":
					t.auth.revoke()
				case "gateway":
					g.stop()
				}
				testwait.Receive(t, "the end of the service's "+kind+" after the "+cause, ended)
				if cause != "client" {
					wantEnd(t, stream, nil)
				}
			})
		}
	}
}

// A stream from one of dongne's services ends when the access token expires. A stream from an app
// lasts as long as the session.
func TestUpgradeOutlivesToken(t *testing.T) {
	simulate(t, func(t *testWorld) {
		chat, chatEnded := streamingService(t)
		shop, shopEnded := streamingService(t)
		g := startGateway(t, gatewaySetup{targets: targets{"chat": chat},
			routes: fmt.Sprintf(`{"routes":{"shop":{"upstream":%q,"auth":"required"}}}`, shop)})
		token := t.auth.mint("minji", 6*time.Second)
		g.openSocket("/chat/", token)
		c := g.openSocket("/shop/", token)
		testwait.Receive(t, "the end of chat's stream", chatEnded)
		advanceTime(10 * time.Second)
		c.wantEcho()
		t.auth.revoke()
		testwait.Receive(t, "the end of the shop's stream", shopEnded)
	})
}

// During a shutdown, a supervised service gets streamGrace to close its streams. An external
// service is not shutting down and would not close them, so the gateway closes them immediately.
func TestStreamGrace(t *testing.T) {
	for supervised, want := range map[bool]time.Duration{true: streamGrace, false: 0} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithCancel(t.Context())
			draining, start := make(chan struct{}), time.Now()
			close(draining)
			p := proxyRequest{
				proxy: &Proxy{Backend: &Backend{supervised: supervised}}, cancel: func(error) { cancel() },
			}
			p.closeOnShutdown(ctx, draining)
			if took := time.Since(start); ctx.Err() == nil || took != want {
				t.Errorf("supervised %v: context error = %v after %v, want it canceled after %v",
					supervised, ctx.Err(), took, want)
			}
		})
	}
}

// A stream ends when its client disconnects, even if the gateway is blocked writing to that client.
func TestUnreadStreamEndsWhenClientDisconnects(t *testing.T) {
	simulate(t, func(t *testWorld) {
		target := startService(t, func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Type", "text/event-stream")
			line := bytes.Repeat([]byte("x"), 64<<10)
			for {
				if _, err := w.Write(line); err != nil {
					return
				}
			}
		})
		g := startWithChat(t, target)
		c := g.sendRaw(requestHead("GET /chat/"))
		c.wantResponse(200)
		synctest.Wait() // until all buffers are full
		c.Close()
		synctest.Wait()
		g.operator().Get("/metrics").WantText(`http_requests_in_flight{kind="stream"} 0`)
	})
}

// A browser's EventSource cannot send a token, so it sends a ticket in the query. Such a request
// reaches chat's stream even if the route requires a login. The ticket never appears in the log.
func TestStreamTicketReachesChatAndIsNotLogged(t *testing.T) {
	simulate(t, func(t *testWorld) {
		target := startService(t, func(w http.ResponseWriter, r *http.Request) {
			io.WriteString(w, r.Method+" "+r.RequestURI)
		})
		g := startGateway(t, gatewaySetup{targets: targets{"chat": target, "pay": target},
			routes: `{"defaults":{"auth":"required","origins":["` + partnerOrigin + `"]}}`})
		page := g.fromOrigin(partnerOrigin)
		page.Get("/chat/stream?ticket=xyzzy").WantBody("GET /stream?ticket=xyzzy").
			WantHeader("Access-Control-Allow-Origin", partnerOrigin)
		page.Post("/chat/stream?ticket=xyzzy", nil).Want(401)
		for _, path := range []string{"/chat/stream?last_event_id=xyzzy", "/chat/rooms?ticket=xyzzy",
			"/pay/stream?ticket=xyzzy"} {
			page.Get(path).Want(401).WantHeader("Access-Control-Allow-Origin", partnerOrigin)
		}
		g.stop()
		if log := g.log.String(); strings.Contains(log, "xyzzy") || !strings.Contains(log, "/chat/") {
			t.Errorf("want a log with the request but without the ticket:\n%s", log)
		}
	})
}
