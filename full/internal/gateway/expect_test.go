package gateway

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"
)

const expectContinue = "Expect: 100-continue"

// bodyHeaders declare three kinds of request body: one that is small enough to be buffered, one
// that is too large to be buffered, and one with an unknown length.
var bodyHeaders = []string{"Content-Length: 5", "Content-Length: 900000", "Transfer-Encoding: chunked"}

// echoExpectAndBody responds with the request's Expect header and body.
func echoExpectAndBody(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	fmt.Fprintf(w, "%q %s", r.Header.Get("Expect"), body)
}

func wantElapsed(t *testWorld, start time.Time, want time.Duration) {
	t.Helper()
	if got := time.Since(start); got != want {
		t.Errorf("the response took %v, want %v", got, want)
	}
}

// A rejection is the first response and does not wait for the body, with or without Expect.
func TestRejectionDoesNotWaitForBody(t *testing.T) {
	simulate(t, func(t *testWorld) {
		g := startGateway(t, gatewaySetup{
			targets: targets{"chat": statusService(t, 401), "small": uploadService(t), "private": uploadService(t)},
			routes:  `{"routes":{"small":{"body_bytes_max":4},"private":{"auth":"required"}}}`,
		})
		start := time.Now()
		for _, body := range bodyHeaders {
			g.sendRaw(requestHead("POST /chat/", body, expectContinue)).readReply().Want(401)
			for _, expect := range []string{expectContinue, "X-No-Expect: 1"} {
				g.sendRaw(requestHead("POST /private/", body, expect)).readReply().
					WantProblem(401, "unauthenticated")
				g.sendRaw(requestHead("POST /nowhere/", body, expect)).readReply().Want(404)
				if strings.HasPrefix(body, "Content-Length") {
					g.sendRaw(requestHead("POST /small/", body, expect)).readReply().
						WantProblem(413, "body-too-large")
				}
			}
		}
		wantElapsed(t, start, 0)
	})
}

// A client that reads only after it has sent its entire body still gets an early response.
func TestUploadAfterEarlyResponse(t *testing.T) {
	const size, pieces = 900_000, 9
	simulate(t, func(t *testWorld) {
		chunked := rawService(t, func(c rawConn, r *http.Request) {
			c.send("HTTP/1.1 403 No\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nno\r\n0\r\n\r\n")
		})
		g := startGateway(t, gatewaySetup{
			targets: targets{"chat": chunked, "small": uploadService(t)},
			routes:  `{"routes":{"small":{"body_bytes_max":4}}}`,
		})
		for path, status := range map[string]int{"/small/": 413, "/chat/": 403} {
			c := g.sendRaw(requestHead("POST "+path, fmt.Sprint("Content-Length: ", size)))
			for range pieces {
				time.Sleep(time.Second)
				_, err := c.Write(make([]byte, size/pieces))
				check(t, err)
			}
			if response := c.wantResponse(status); !response.Close {
				t.Errorf("%s: the response does not close the connection", path)
			}
		}
	})
}

// The unread rest of a body is never parsed as a request.
func TestConnectionAfterEarlyResponse(t *testing.T) {
	request := requestHead("GET /chat/")
	length := fmt.Sprint("Content-Length: ", len(request))
	simulate(t, func(t *testWorld) {
		early := rawService(t, func(c rawConn, r *http.Request) {
			c.send("HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n")
		})
		g := startWithChat(t, early)

		c := g.sendRaw(requestHead("POST /nowhere/", length))
		c.readReply().Want(404)
		c.send(request + requestHead("GET /nowhere/"))
		c.readReply().Want(404) // a small body is discarded, and the connection is reused

		// The body arrives after the gateway has stopped waiting for it, so the connection is
		// closed.
		c = g.sendRaw(requestHead("POST /nowhere/", length))
		c.readReply().Want(404)
		advanceTime(11 * time.Second)
		c.send(request)
		wantEnd(t, c.in, nil)

		// The upstream responds before a large body is complete, so the connection is closed.
		const sent = 100_000
		c = g.sendRaw(requestHead("POST /chat/", fmt.Sprint("Content-Length: ", sent+len(request))))
		c.send(strings.Repeat("x", 1000))
		c.readReply().Want(200)
		advanceTime(time.Second)
		c.send(request)
		wantEnd(t, c.in, nil)
	})
}

// If the upstream fails during an upload, the connection is closed after the gateway's response.
func TestConnectionAfterFailedUpload(t *testing.T) {
	for name, c := range map[string]struct {
		head   string
		status int
	}{
		"problem": {requestHead("POST /chat/", "Content-Length: 100000"), 502},
		"retry event": {requestHead("GET /chat/", "Content-Length: 100000",
			"Accept: text/event-stream", "Cache-Control: no-cache"), 200},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testWorld) {
				crashing := rawService(t, func(rawConn, *http.Request) { time.Sleep(time.Second) })
				response := startWithChat(t, crashing).sendRaw(c.head).wantResponse(c.status)
				if !response.Close {
					t.Error("the response does not close the connection")
				}
			})
		})
	}
}

func TestExpectContinue(t *testing.T) {
	simulate(t, func(t *testWorld) {
		ignoresExpect := rawService(t, func(c rawConn, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			c.send("HTTP/1.0 200 OK\r\n\r\n" + string(body))
		})
		rejectsExpect := startService(t, func(w http.ResponseWriter, r *http.Request) {
			if r.Header["Expect"] != nil {
				w.WriteHeader(http.StatusExpectationFailed)
				return
			}
			echoExpectAndBody(w, r)
		})
		g := startGateway(t, gatewaySetup{
			targets: targets{
				"chat": startService(t, echoExpectAndBody),
				"old":  ignoresExpect,
				"odd":  rejectsExpect,
			},
		})
		// In each case, want is the response body, and wait is the time until the gateway sends 100
		// Continue. echoExpectAndBody puts the quoted Expect header before the request body.
		for _, c := range []struct {
			path, want string
			wait       time.Duration
		}{
			{"/chat/", `"100-continue" hello`, 0},
			{"/old/", "hello", 500 * time.Millisecond},
			{"/odd/", `"" hello`, 0},
		} {
			start := time.Now()
			conn := g.sendRaw(requestHead("POST "+c.path, "Content-Length: 5", expectContinue))
			conn.wantResponse(100)
			conn.send("hello")
			conn.readReply().Want(200).WantBody(c.want)
			wantElapsed(t, start, c.wait)
		}

		// The expectation is ignored in HTTP/1.0 and without a body.
		head := requestHead("POST /chat/", "Content-Length: 5", expectContinue)
		http10Head := strings.Replace(head, "1.1", "1.0", 1)
		g.sendRaw(http10Head + "hello").readReply().Want(200).WantBody(`"" hello`)
		g.sendRaw(requestHead("POST /chat/", "Content-Length: 0", expectContinue)).readReply().WantBody(`"" `)
	})
}

// A request with Expect is retried if its body has not been read or is small.
func TestExpectContinueRetries(t *testing.T) {
	large := strings.Repeat("x", 100_000)
	for _, c := range []struct {
		name, body string
		readFirst  bool // the first attempt fails after the upstream has read the body
		status     int
		want       string
	}{
		{name: "large and unread", body: large, status: 200, want: `"100-continue" ` + large},
		{name: "small and read", body: "hello", readFirst: true, status: 200, want: `"" hello`},
		{name: "large and read", body: large, readFirst: true, status: 503},
	} {
		t.Run(c.name, func(t *testing.T) {
			simulate(t, func(t *testWorld) {
				attempts := 0
				g := startWithChat(t, startService(t, func(w http.ResponseWriter, r *http.Request) {
					attempts++
					if attempts > 1 {
						echoExpectAndBody(w, r)
						return
					}
					if c.readFirst {
						io.Copy(io.Discard, r.Body)
					}
					w.WriteHeader(http.StatusServiceUnavailable)
				}))
				length := fmt.Sprint("Content-Length: ", len(c.body))
				conn := g.sendRaw(requestHead("PUT /chat/", length, expectContinue))
				conn.wantResponse(100)
				conn.send(c.body)
				conn.readReply().Want(c.status).WantBody(c.want)
			})
		})
	}
}
