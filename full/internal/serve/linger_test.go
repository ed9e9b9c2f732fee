package serve

import (
	"bufio"
	"io"
	"net/http"
	"testing"
	"testing/synctest"
	"time"
)

// The 413 is sent without waiting for the body. The client can then continue to send until
// lingerTimeout has passed.
func TestServerLingersAfterEarlyResponse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		conn := runServer(t, Service{Routes: bodyRoutes}).
			dial("POST /raw HTTP/1.1\r\nHost: localhost\r\nContent-Length: 9000000\r\n\r\nx")
		defer conn.Close()
		sent := time.Now()
		response, err := http.ReadResponse(bufio.NewReader(conn), nil)
		if err != nil || response.StatusCode != 413 || !response.Close || time.Since(sent) > 0 {
			t.Fatalf("got %v, %v after %v; want an immediate 413 that closes", response, err, time.Since(sent))
		}
		time.Sleep(lingerTimeout - time.Second)
		if _, err := conn.Write(make([]byte, 5_000_000)); err != nil {
			t.Errorf("write while the server lingers: %v", err)
		}
		time.Sleep(2 * time.Second)
		if _, err := conn.Write([]byte("x")); err == nil {
			t.Error("the connection is still open after lingerTimeout")
		}
	})
}

func TestUploadIsRejectedBeforeItIsSent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		conn := runServer(t, Service{Routes: routes{"PUT /a": echoUser}}).
			dial("PUT /a HTTP/1.1\r\nHost: localhost\r\nContent-Length: 9\r\nExpect: 100-continue\r\n\r\n")
		defer conn.Close()
		sent := time.Now()
		response, err := http.ReadResponse(bufio.NewReader(conn), nil)
		if err != nil || response.StatusCode != 401 || time.Since(sent) > 0 {
			t.Errorf("got %v, %v after %v; want an immediate 401", response, err, time.Since(sent))
		}
	})
}

// After a body has timed out, the bytes that arrive later must not be parsed as a new request,
// whether the handler closed the body or read it.
func TestStalledBodyClosesConnection(t *testing.T) {
	const next = "GET /health HTTP/1.1\r\nHost: localhost\r\n\r\n"
	reject := Problem(http.StatusBadRequest, "invalid", "the request is invalid")
	for name, c := range map[string]struct {
		handler   Handler
		wantDelay time.Duration // the expected time until the response
		pause     time.Duration // between the response and the rest of the body
	}{
		"closed": {pause: lingerTimeout + time.Second,
			handler: func(w http.ResponseWriter, r *http.Request) error {
				defer r.Body.Close()
				return reject
			}},
		"read": {wantDelay: readTimeout,
			handler: func(w http.ResponseWriter, r *http.Request) error {
				io.ReadAll(r.Body)
				return reject
			}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				conn := runServer(t, Service{Routes: routes{"POST /a": c.handler}}).
					dial("POST /a HTTP/1.1\r\nHost: localhost\r\nContent-Length: 5\r\n\r\n")
				in := bufio.NewReader(conn)
				sent := time.Now()
				response, err := http.ReadResponse(in, nil)
				if err != nil {
					t.Fatal(err)
				}
				if got := time.Since(sent); got != c.wantDelay {
					t.Errorf("the response took %v, want %v", got, c.wantDelay)
				}
				io.Copy(io.Discard, response.Body)
				time.Sleep(c.pause)
				io.WriteString(conn, "ABCDE"+next)
				if more, _ := io.ReadAll(in); len(more) > 0 {
					t.Errorf("the connection was reused: %q", more)
				}
			})
		})
	}
}

// A lingering request holds no slot, and delays a shutdown by at most lingerTimeout.
func TestLingerDuringShutdown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := runServer(t, Service{Routes: bodyRoutes})
		conn := f.dial("POST /raw HTTP/1.1\r\nHost: localhost\r\nContent-Length: 9000000\r\n\r\n")
		if _, err := http.ReadResponse(bufio.NewReader(conn), nil); err != nil {
			t.Fatal(err)
		}
		if n := f.server.countRunning(); n != 0 {
			t.Errorf("%d requests hold a slot, want 0", n)
		}
		stopped := time.Now()
		f.stop()
		err := <-f.done
		if took := time.Since(stopped); err != nil || took >= drainTimeout {
			t.Errorf("Run returned %v after %v, want nil before %v", err, took, drainTimeout)
		}
	})
}
