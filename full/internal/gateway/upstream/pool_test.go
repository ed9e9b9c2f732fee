package upstream

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/internal/testutil/testhttp"
	"dongne/full/internal/testutil/testnet"
)

// A fixture has a pool, a client that uses it, and an in-memory network.
type fixture struct {
	Pool
	testhttp.Client
	network testnet.Network
	opened  atomic.Int64 // the number of connections that were opened
}

// simulate runs a test in virtual time.
func simulate(t *testing.T, test func(t *testing.T, f *fixture)) {
	synctest.Test(t, func(t *testing.T) {
		f := &fixture{Client: testhttp.NewClient(t, "")}
		f.HTTP.Transport = &f.Pool
		f.Dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
			f.opened.Add(1)
			return f.network.Dial(ctx, network, addr)
		}
		defer f.CloseIdleConnections()
		test(t, f)
	})
}

// serve makes handler the service that f's client calls.
func (f *fixture) serve(handler http.HandlerFunc) {
	f.URL = testhttp.ServeOn(f.T, &f.network, handler).URL
}

// serveRaw starts a raw service for f's client. On each connection, the service reads one request,
// sends the next of the responses, and calls afterResponse if that is not nil. The last response is
// repeated.
func (f *fixture) serveRaw(afterResponse func(net.Conn), responses ...string) {
	listener := f.network.Listen()
	f.T.Cleanup(func() { listener.Close() })
	f.URL = "http://" + listener.Addr().String()
	go func() {
		for i := 0; ; i++ {
			c, err := listener.Accept()
			if err != nil {
				return
			}
			go func() {
				defer c.Close()
				http.ReadRequest(bufio.NewReader(c))
				io.WriteString(c, responses[min(i, len(responses)-1)])
				if afterResponse != nil {
					afterResponse(c)
				}
			}()
		}
	}()
}

func drain(c net.Conn) { io.Copy(io.Discard, c) }

func (f *fixture) wantOpened(limit int64) {
	f.T.Helper()
	if n := f.opened.Load(); n > limit {
		f.T.Errorf("%d connections were opened, want at most %d", n, limit)
	}
}

func TestSequentialRequestsReuseOneConnection(t *testing.T) {
	simulate(t, func(t *testing.T, f *fixture) {
		f.serve(func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			time.Sleep(time.Millisecond) // let the goroutine that sends a long body finish
			fmt.Fprintf(w, "%s %s %s", r.Method, r.RequestURI, body)
		})
		long := strings.Repeat("x", maxInlineBytes+1)
		f.Get("/a?b=c").WantBody("GET /a?b=c")
		f.Post("/a%2Fb", "hello").WantBody("POST /a%2Fb hello")
		f.Put("/", long).WantBody("PUT / " + long)
		f.Get("/").WantBody("GET /")
		f.wantOpened(1)
	})
}

func TestConcurrentRequestsGetTheirOwnResponses(t *testing.T) {
	simulate(t, func(t *testing.T, f *fixture) {
		f.serve(func(w http.ResponseWriter, r *http.Request) { io.WriteString(w, r.URL.Path) })
		var wg sync.WaitGroup
		for i := range 20 {
			wg.Go(func() {
				for j := range 20 {
					path := fmt.Sprintf("/%d/%d", i, j)
					reply, _ := f.Try("GET", path, nil)
					reply.WantBody(path)
				}
			})
		}
		wg.Wait()
		f.wantOpened(20)
	})
}

// A connection that the service has closed is not used again, whatever the method. The test needs a
// real socket, because the pool cannot detect that an in-memory connection was closed.
func TestConnectionClosedWhileIdleIsNotReused(t *testing.T) {
	server := httptest.NewServer(http.NotFoundHandler())
	defer server.Close()
	c := testhttp.NewClient(t, server.URL)
	c.HTTP.Transport = &Pool{Dial: func(_ context.Context, network, addr string) (net.Conn, error) {
		return net.Dial(network, addr) // without dialTimeout, which a busy machine could exceed
	}}
	for range 3 {
		c.Post("/", "x").Want(404)
		server.CloseClientConnections()
	}
}

// If a reused connection breaks, the request is not sent again. The next request gets a new
// connection, even if there were other idle ones.
func TestBrokenConnectionIsNotRetried(t *testing.T) {
	simulate(t, func(t *testing.T, f *fixture) {
		var broken atomic.Int64
		f.serveRaw(func(c net.Conn) {
			if _, err := http.ReadRequest(bufio.NewReader(c)); err == nil {
				broken.Add(1)
			}
		}, "HTTP/1.1 200 OK\r\nContent-Length: 1\r\n\r\n1")
		unread := []*http.Response{f.Open("GET", "/", nil), f.Open("GET", "/", nil), f.Open("GET", "/", nil)}
		for _, response := range unread {
			io.Copy(io.Discard, response.Body)
		}
		_, err := f.Try("GET", "/", nil)
		if n := broken.Load(); err == nil || errors.Is(err, ErrNotSent) || n != 1 {
			t.Errorf("request on a broken connection: error = %v, sent %d times; "+
				"want it to fail after being sent once", err, n)
		}
		f.Get("/").Want(200)
	})
}

func TestDialCancelAndHandshakeErrors(t *testing.T) {
	simulate(t, func(t *testing.T, f *fixture) {
		if _, err := f.Try("POST", "http://nobody", "x"); !errors.Is(err, ErrNotSent) {
			t.Errorf("without a service: %v, want ErrNotSent", err)
		}
		// The first two connections get no response.
		f.serveRaw(drain, "", "", "HTTP/1.1 204 No Content\r\n\r\n")
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(time.Second, cancel)
		if _, err := f.Send(f.Request("GET", "/", nil).WithContext(ctx)); !errors.Is(err, context.Canceled) {
			t.Errorf("canceled: %v, want context.Canceled", err)
		}
		start := time.Now()
		_, err := f.Try("PUT", strings.Replace(f.URL, "http", "https", 1), "x")
		if !os.IsTimeout(err) || time.Since(start) != dialTimeout {
			t.Errorf("without a handshake: %v after %v, want a timeout after %v",
				err, time.Since(start), dialTimeout)
		}
		f.Get("/").Want(204)
	})
}

// A service may respond before it has read a long body.
func TestResponseBeforeUploadFinishes(t *testing.T) {
	simulate(t, func(t *testing.T, f *fixture) {
		f.serveRaw(drain, "HTTP/1.1 413 Too Large\r\nContent-Length: 2\r\nConnection: close\r\n\r\nno")
		body, writer := io.Pipe()
		defer writer.Close()
		r := f.Request("POST", "/", body)
		r.ContentLength = 1 << 30
		reply, _ := f.Send(r)
		reply.Want(413).WantBody("no")
	})
}

func TestUnusualResponses(t *testing.T) {
	// In each case, want is a part of the response body or of the error.
	for _, c := range []struct{ name, response, want string }{
		{"informational",
			"HTTP/1.1 103 Early Hints\r\nLink: </x>\r\n\r\nHTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok", "ok"},
		{"body ends with the connection", "HTTP/1.0 200 OK\r\n\r\nok", "ok"},
		{"header too long", "HTTP/1.1 200 OK\r\nX: " + strings.Repeat("x", maxHeaderBytes) + "\r\n\r\n",
			"the response header exceeds"},
		{"too many 1xx responses", strings.Repeat("HTTP/1.1 102 Processing\r\n\r\n", max1xxResponses+1),
			"no final response after"},
		{"not HTTP", "SSH-2.0-x\r\n", "SSH-2.0-x"},
		{"truncated body", "HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nok", io.ErrUnexpectedEOF.Error()},
	} {
		simulate(t, func(t *testing.T, f *fixture) {
			f.serveRaw(nil, c.response)
			reply, err := f.Try("GET", "/", nil)
			if got := fmt.Sprint(reply.Body, err); !strings.Contains(got, c.want) {
				t.Errorf("%s: the body and the error are %s, want them to contain %q", c.name, got, c.want)
			}
		})
	}
}

// Extra bytes after a response do not become the response to another request.
func TestExtraBytesAreDiscarded(t *testing.T) {
	simulate(t, func(t *testing.T, f *fixture) {
		const ok = "HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\n"
		f.serveRaw(drain, ok+"mine"+ok+"evil", ok+"good")
		f.Get("/").WantBody("mine")
		f.Get("/").WantBody("good")
	})
}

func BenchmarkRoundTrip(b *testing.B) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		io.WriteString(w, strings.Repeat("x", 200))
	}))
	defer server.Close()
	for name, transport := range map[string]http.RoundTripper{
		"pool":           &Pool{Dial: new(net.Dialer).DialContext},
		"http.Transport": &http.Transport{MaxIdleConnsPerHost: 256, DisableCompression: true},
	} {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			b.RunParallel(func(pb *testing.PB) {
				for pb.Next() {
					r, _ := http.NewRequestWithContext(b.Context(), "GET", server.URL, nil)
					response, err := transport.RoundTrip(r)
					if err != nil {
						b.Error(err)
						return
					}
					io.Copy(io.Discard, response.Body)
					response.Body.Close()
				}
			})
		})
	}
}
