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

	"dongne/internal/testsize"
	"dongne/internal/testutil/testwait"
)

// A service that hangs in the middle of its answer holds up nobody but those who asked, and they can go.
func TestHangsInMidBody(t *testing.T) {
	simulate(t, func(t *world) {
		target, pending := stalling(t)
		g := openChat(t, target)
		c := g.dial(head("GET /chat/download"))
		wantRead(t, c.response(200).Body, "a")
		g.dial(head("GET /chat/download")).response(200) // another client is not held up
		c.Close()
		g.wantUnderWay(1)
		if n := pending.Load(); n != 1 {
			t.Errorf("the service has %d open requests after one of two clients left", n)
		}
	})
}

// A service that breaks off after its head, or in its body, makes no answer that looks whole.
func TestResetsAfterHead(t *testing.T) {
	for _, head := range []string{"Content-Length: 100\r\n\r\n", "Content-Length: 100\r\n\r\nhalf", "Transfer-Encoding: chunked\r\n\r\n4\r\nhalf\r\n", "Transfer-Encoding: chunked\r\n\r\n"} {
		simulate(t, func(t *world) {
			g := openChat(t, rawService(t, func(c rawConn, _ *http.Request) { c.send("HTTP/1.1 200 OK\r\n" + head) }))
			if reply, err := g.Try("GET", "/chat/", nil); err == nil {
				t.Errorf("after %q the response looks complete: %v", head, reply)
			}
		})
	}
}

// A 503 that never ends keeps no retry waiting.
func TestRetryOverHangingAnswer(t *testing.T) {
	simulate(t, func(t *world) {
		var attempts atomic.Int64
		g := openChat(t, rawService(t, func(c rawConn, _ *http.Request) {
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

// Slow clients are cut off in time, and hold up nobody: one that never ends its header is no request, one that stops in its body
// gets a 408.
func TestSlowloris(t *testing.T) {
	simulate(t, func(t *world) {
		target := reading(t)
		g := open(t, setup{targets: targets{"chat": target},
			routes: `{"defaults":{"retries":{"attempts":1},"timeout":"4s"}}`})
		var bodies []rawConn
		for range maxFailures {
			bodies = append(bodies, g.dial(head("POST /chat/", "Content-Length: 100000")),
				g.dial(head("POST /chat/", "Content-Length: 1000")), g.dial(head("POST /chat/",
					"Transfer-Encoding: chunked")))
		}
		header := g.dial("GET /chat/ HTTP/1.1\r\nHost: localhost\r\n")
		for range 10 {
			header.send("A: b\r\n")
			g.Get("/chat/").Want(200)
			pass(time.Second)
		}
		header.SetDeadline(time.Now().Add(time.Second))
		if rest, err := io.ReadAll(header); err != nil || len(rest) > 0 && !bytes.HasPrefix(rest,
			[]byte("HTTP/1.1 400")) {
			t.Errorf("a header without an end gets %q, %v", rest, err)
		}
		for _, c := range bodies {
			c.response(http.StatusRequestTimeout)
		}
		g.wantNoFailure("chat", target)
	})
}

// A client may take its time: the service's timeout starts with the last byte of the request.
func TestSlowUploadIsNotSlowService(t *testing.T) {
	simulate(t, func(t *world) {
		g := open(t, setup{targets: targets{"chat": reading(t)}, routes: `{"defaults":{"timeout":"1s"}}`})
		c := g.dial(head("POST /chat/", "Transfer-Encoding: chunked"))
		for _, piece := range []string{"4\r\npart\r\n", "4\r\npart\r\n", "0\r\n\r\n"} {
			pass(2 * time.Second)
			c.send(piece)
		}
		c.response(200)
	})
}

// Large bodies pass in both directions, with and without a known length.
func TestLargeBodies(t *testing.T) {
	simulate(t, func(t *world) {
		size := int64(testsize.Fewer(32)) << 20
		digest := func(r io.Reader) string {
			sum := sha256.New()
			n, err := io.Copy(sum, r)
			return fmt.Sprintf("%d %x %v", n, sum.Sum(nil), err)
		}
		target := service(t, func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Sum", digest(r.Body))
			if r.ContentLength > 0 {
				w.Header().Set("Content-Length", fmt.Sprint(size))
			}
			io.Copy(w, noise(size))
		})
		g := open(t, setup{targets: targets{"chat": target},
			routes: fmt.Sprintf(`{"defaults":{"body_bytes_max":%d}}`, size)})
		want := digest(noise(size))
		for _, length := range []int64{size, -1} {
			r := g.Request("POST", "/chat/", noise(size))
			r.ContentLength = length
			reply, err := g.Send(r)
			check(t, err)
			if got := digest(strings.NewReader(reply.Body)); got != want || reply.Header.Get("Sum") != want {
				t.Errorf("length %d: %s came back, %s arrived, want %s", length, got, reply.Header.Get("Sum"), want)
			}
		}
	})
}

// noise is some bytes that are the same each time.
func noise(size int64) io.Reader {
	return io.LimitReader(rand.NewChaCha8([32]byte{7}), size)
}

// HEAD, informational answers, an expectation and trailers go through.
func TestProtocol(t *testing.T) {
	simulate(t, func(t *world) {
		target := service(t, func(w http.ResponseWriter, r *http.Request) {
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
		g := openChat(t, target)
		g.Do("HEAD", "/chat/", nil).Want(200).WantHeader("Content-Length", "5").WantHeader("Etag", `"1"`)
		g.Get("/chat/none").Want(204).WantBody("")
		c := g.dial(head("POST /chat/", "Content-Length: 5", "Expect: 100-continue"))
		c.response(100)
		c.send("hello")
		response := c.response(200)
		wantRead(t, response.Body, "hello")
		wantEnd(t, response.Body, nil)
		if response.Trailer.Get("Sum") != "15" {
			t.Errorf("the trailer is %v", response.Trailer)
		}
	})
}

// upgrade is the header of a WebSocket handshake.
const upgrade = "Connection: Upgrade\r\nUpgrade: websocket\r\n" +
	"Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nSec-WebSocket-Version: 13"

// streaming returns a service that responds with a WebSocket that echoes, or else with an event
// stream. Both start with a greeting. The service reports on ended when a connection closes.
func streaming(t *world) (target *url.URL, ended chan bool) {
	ended = make(chan bool, 1)
	return rawService(t, func(c rawConn, r *http.Request) {
		start := "200 OK\r\nContent-Type: text/event-stream\r\n\r\n"
		if r.Header.Get("Upgrade") == "websocket" && r.Header.Get("Connection") == "Upgrade" {
			start = endless["websocket"]
		}
		c.send("HTTP/1.1 " + start + "hello\n")
		io.Copy(c, c.in)
		ended <- true
	}), ended
}

// openSocket opens a WebSocket to a service of streaming.
func (g *gate) openSocket(path, token string) rawConn {
	c := g.dial(head("GET "+path, upgrade, "Authorization: Bearer "+token))
	c.response(101)
	wantRead(g.t, c.in, "hello\n")
	c.wantEcho()
	return c
}

func (c rawConn) wantEcho() {
	const data = "GET / HTTP/1.1 \x00\n" // the scanner would reject it
	c.send(data)
	wantRead(c.t, c.in, data)
}

// WebSockets and event streams do not count as requests under way. They end with their client, and
// end cleanly with the caller's session or the gateway.
func TestStreamsEnd(t *testing.T) {
	for _, cause := range []string{"client", "session", "gateway"} {
		for _, kind := range []string{"websocket", "events"} {
			simulate(t, func(t *world) {
				target, ended := streaming(t)
				g := openChat(t, target)
				var c rawConn
				var stream io.Reader
				if kind == "websocket" {
					c = g.openSocket("/chat/", t.auth.mint("minji", time.Hour))
					stream = c.in
				} else {
					c = g.dial(head("GET /chat/", "Authorization: "+t.auth.bearer("minji")))
					stream = c.response(200).Body
					wantRead(t, stream, "hello\n")
				}
				g.wantUnderWay(0)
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

// The streams of our services end with the access token. Those of third parties last as long as the
// session.
func TestUpgradeOutlivesToken(t *testing.T) {
	simulate(t, func(t *world) {
		chat, chatEnded := streaming(t)
		shop, shopEnded := streaming(t)
		g := open(t, setup{targets: targets{"chat": chat},
			routes: fmt.Sprintf(`{"routes":{"shop":{"upstream":%q,"auth":"required"}}}`, shop)})
		token := t.auth.mint("minji", 6*time.Second)
		g.openSocket("/chat/", token)
		c := g.openSocket("/shop/", token)
		testwait.Receive(t, "the end of chat's stream", chatEnded)
		pass(10 * time.Second)
		c.wantEcho()
		t.auth.revoke()
		testwait.Receive(t, "the end of the shop's stream", shopEnded)
	})
}

// A service of ours has streamGrace to end its streams itself; one elsewhere would never do so, and has none.
func TestStreamGrace(t *testing.T) {
	for ours, want := range map[bool]time.Duration{true: streamGrace, false: 0} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithCancel(t.Context())
			draining, start := make(chan struct{}), time.Now()
			close(draining)
			p := proxyRequest{proxy: &Proxy{Backend: &Backend{supervised: ours}}, cancel: func(error) { cancel() }}
			p.closeOnShutdown(ctx, draining)
			if took := time.Since(start); ctx.Err() == nil || took != want {
				t.Errorf("ours: %v: ended (%v) after %v, want %v", ours, ctx.Err(), took, want)
			}
		})
	}
}

// A client that reads nothing of a stream, and one that stops in the middle of an answer, do not keep the gateway from ending.
func TestUnread(t *testing.T) {
	simulate(t, func(t *world) {
		target := service(t, func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Type", "text/event-stream")
			line := bytes.Repeat([]byte("x"), 64<<10)
			for {
				if _, err := w.Write(line); err != nil {
					return
				}
			}
		})
		g := openChat(t, target)
		c := g.dial(head("GET /chat/"))
		c.response(200)
		synctest.Wait() // until all buffers are full
		c.Close()
		synctest.Wait()
		g.Get("/metrics").WantText(`http_requests_in_flight{kind="stream"} 0`)
	})
}

// A browser's EventSource sends no token. Its ticket for a stream of chat reaches chat, also where a log-in is needed, and no log.
func TestTicketPasses(t *testing.T) {
	simulate(t, func(t *world) {
		seen := service(t, func(w http.ResponseWriter, r *http.Request) {
			io.WriteString(w, r.Method+" "+r.RequestURI)
		})
		g := open(t, setup{targets: targets{"chat": seen, "pay": seen},
			routes: `{"defaults":{"auth":"required","origins":["` + partner + `"]}}`})
		page := g.from(partner)
		page.Get("/chat/stream?ticket=xyzzy").WantBody("GET /stream?ticket=xyzzy").
			WantHeader("Access-Control-Allow-Origin", partner)
		page.Post("/chat/stream?ticket=xyzzy", nil).Want(401)
		for _, path := range []string{"/chat/stream?last_event_id=xyzzy", "/chat/rooms?ticket=xyzzy",
			"/pay/stream?ticket=xyzzy"} {
			page.Get(path).Want(401).WantHeader("Access-Control-Allow-Origin", partner)
		}
		g.stop()
		if all := g.log.String(); strings.Contains(all, "xyzzy") || !strings.Contains(all, "/chat/") {
			t.Errorf("the log has a ticket, or nothing of the request:\n%s", all)
		}
	})
}
