package gateway

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"dongne/internal/gateway/control"
	"dongne/internal/gateway/quota"
	"dongne/internal/serve"
	"dongne/internal/testsize"
)

// bench is a proxy in virtual time, with upstreams in memory.
func bench(t *testing.T, r Route, dial func(ctx context.Context, network, addr string) (net.Conn, error)) *Proxy {
	t.Helper()
	r.Upstream = &url.URL{Scheme: "http", Host: "a"}
	router := &Router{Sessions: &Sessions{}, dial: dial, retryBudget: quota.Budget{Start: time.Now()}}
	return newProxy(t.Context(), r, router, nil)
}

// headed notes when an answer begins.
type headed struct {
	*httptest.ResponseRecorder
	at time.Time
}

func (h *headed) WriteHeader(status int) {
	h.at = time.Now()
	h.ResponseRecorder.WriteHeader(status)
}

// ask sends a request through a proxy. It returns the status, that of the problem if there is one, its code, and when the answer began.
func ask(l *Proxy, r *http.Request) (status int, code string, at time.Time) {
	w := &headed{ResponseRecorder: httptest.NewRecorder()}
	defer func() {
		if p := recover(); p != nil && p != http.ErrAbortHandler {
			panic(p)
		} else if p != nil {
			status, at = w.Code, w.at // and cut
		}
	}()
	err := l.forward(&proxyRequest{proxy: l, w: w, r: r, decision: control.Decision{Mode: control.On}})
	var problem *serve.Error
	if errors.As(err, &problem) {
		return problem.Status(), problem.Code(), time.Now()
	}
	return w.Code, "", w.at
}

// All attempts together have the route's timeout for an answer to begin, whatever they wait for.
func TestAttemptsShareTheTimeout(t *testing.T) {
	const timeout = 5 * time.Second
	late503 := func(c net.Conn, r *bufio.Reader) {
		if request, err := http.ReadRequest(r); err == nil {
			io.Copy(io.Discard, request.Body)
			time.Sleep(timeout * 2 / 3)
			io.WriteString(c, "HTTP/1.1 503 No\r\nContent-Length: 0\r\nConnection: close\r\n\r\n")
		}
	}
	silent := func(_ net.Conn, r *bufio.Reader) { io.Copy(io.Discard, r) }
	for _, c := range []struct {
		name, method string
		dialed       time.Duration // how long a connection takes
		serve        func(c net.Conn, r *bufio.Reader)
		dials        int
	}{
		{"no connection comes", "POST", 2 * timeout, silent, 3},
		{"each answer is late", "PUT", 0, late503, 2},
		{"no answer comes", "PUT", 0, silent, 1},
		{"connections come late", "POST", time.Second, silent, 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				dials := 0
				proxy := bench(t, Route{Timeout: timeout, MaxBodyBytes: 10,
					Retries: Retries{Attempts: maxAttempts, MaxBodyBytes: 10}},
					func(ctx context.Context, _, _ string) (net.Conn, error) {
						dials++
						select {
						case <-time.After(c.dialed):
						case <-ctx.Done():
							return nil, ctx.Err()
						}
						ours, its := net.Pipe()
						go func() { defer its.Close(); c.serve(its, bufio.NewReader(its)) }()
						return ours, nil
					})
				defer func() { proxy.close(); time.Sleep(timeout) }() // until the services have ended too
				start := time.Now()
				status, _, _ := ask(proxy, httptest.NewRequest(c.method, "/chat/", strings.NewReader("x")))
				if took := time.Since(start); status != http.StatusGatewayTimeout || took != timeout || dials != c.dials {
					t.Errorf("%d after %v and %d connections, want 504 after %v and %d", status, took, dials, timeout, c.dials)
				}
			})
		})
	}
}

// A flaky is an upstream that is there at times, and then does with each request what its path says.
type flaky struct {
	arrived map[string]int // requests by id
	mu      *sync.Mutex    // of arrived

	hole  bool // while it is away, connections are not refused, but never come
	there bool // guarded by state
	since time.Time
	conns []net.Conn
	state sync.Mutex
}

// live has it come and go until ctx ends.
func (f *flaky) live(ctx context.Context, rng *rand.Rand) {
	for ctx.Err() == nil {
		f.state.Lock()
		f.there, f.since = !f.there, time.Now()
		if !f.there {
			for _, c := range f.conns {
				c.Close()
			}
			f.conns = nil
		}
		f.state.Unlock()
		select {
		case <-time.After(time.Duration(rng.IntN(6000)) * time.Millisecond):
		case <-ctx.Done():
		}
	}
}

func (f *flaky) dial(ctx context.Context) (net.Conn, error) {
	f.state.Lock()
	defer f.state.Unlock()
	if !f.there {
		if f.hole {
			f.state.Unlock()
			<-ctx.Done()
			f.state.Lock()
		}
		return nil, errors.New("nobody listens")
	}
	ours, its := net.Pipe()
	f.conns = append(f.conns, its)
	go f.serve(its)
	return ours, nil
}

func (f *flaky) serve(c net.Conn) {
	defer c.Close()
	for r := bufio.NewReader(c); ; {
		request, err := http.ReadRequest(r)
		if err != nil {
			return
		}
		f.mu.Lock()
		f.arrived[request.Header.Get("Id")]++
		f.mu.Unlock()
		if _, err := io.Copy(io.Discard, request.Body); err != nil {
			return
		}
		switch request.URL.Path {
		case "/reset":
			return
		case "/half":
			io.WriteString(c, "HTTP/1.1 200 OK\r\nContent-Length: 100\r\n\r\nhalf")
			return
		case "/slow":
			time.Sleep(4 * time.Second)
		case "/never":
			io.Copy(io.Discard, r)
			return
		case "/502", "/503", "/500":
			fmt.Fprintf(c, "HTTP/1.1 %s No\r\nContent-Length: 0\r\n\r\n", request.URL.Path[1:])
			continue
		}
		if _, err := io.WriteString(c, "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok"); err != nil {
			return
		}
	}
}

// slowBody is a body that comes byte by byte, and notes when it has ended.
type slowBody struct {
	left  int
	ended time.Time
}

func (b *slowBody) Read(p []byte) (int, error) {
	time.Sleep(700 * time.Millisecond)
	if b.left--; b.left < 0 {
		b.ended = time.Now()
		return 0, io.EOF
	}
	p[0] = 'x'
	return 1, nil
}

// Whatever upstreams do: what must not be done twice arrives once, nobody waits longer than the timeout, and nobody is refused a second
// after somebody has come back.
func TestWhateverUpstreamsDo(t *testing.T) {
	const timeout = 3 * time.Second
	for seed := range uint64(testsize.Fewer(160)) {
		synctest.Test(t, func(t *testing.T) {
			rng := rand.New(rand.NewPCG(seed, 1))
			arrived, mu := map[string]int{}, sync.Mutex{}
			upstreams := map[string]*flaky{}
			route := Route{Name: "chat", Timeout: timeout, MaxBodyBytes: 100, KeepPrefix: true,
				Retries: Retries{Attempts: 1 + rng.IntN(3), MaxBodyBytes: 10}}
			for i, host := range []string{"a", "b", "c"}[:1+rng.IntN(3)] {
				upstreams[host+":80"] = &flaky{arrived: arrived, mu: &mu, hole: rng.IntN(2) == 0, there: rng.IntN(2) == 0}
				if i > 0 {
					route.Replicas = append(route.Replicas, &url.URL{Scheme: "http", Host: host})
				}
			}
			ctx, cancel := context.WithCancel(t.Context())
			var running sync.WaitGroup
			for i, host := range []string{"a:80", "b:80", "c:80"} {
				if u := upstreams[host]; u != nil {
					running.Go(func() { u.live(ctx, rand.New(rand.NewPCG(seed, uint64(2+i)))) })
				}
			}
			synctest.Wait()
			proxy := bench(t, route, func(ctx context.Context, _, addr string) (net.Conn, error) { return upstreams[addr].dial(ctx) })
			var clients sync.WaitGroup
			for client := range 4 {
				rng := rand.New(rand.NewPCG(seed, uint64(10+client)))
				clients.Go(func() {
					for n := range 25 {
						time.Sleep(time.Duration(rng.IntN(400)) * time.Millisecond)
						method := []string{"GET", "PUT", "POST", "POST", "PATCH"}[rng.IntN(5)]
						path := []string{"/ok", "/ok", "/ok", "/ok", "/reset", "/half", "/slow", "/never", "/500", "/502", "/503"}[rng.IntN(11)]
						r, body := httptest.NewRequest(method, path, nil), (*slowBody)(nil)
						if rng.IntN(4) == 0 {
							body = &slowBody{left: rng.IntN(8)}
							r.Body, r.ContentLength = io.NopCloser(body), -1
						}
						id := fmt.Sprint(client, "-", n)
						r.Header.Set("Id", id)
						keyed := rng.IntN(2) == 0
						if keyed {
							r.Header.Set("Idempotency-Key", id)
						}
						start := time.Now()
						status, code, at := ask(proxy, r)
						what := fmt.Sprintf("seed %d: %s %s (key %v) is answered %d %s", seed, method, path, keyed, status, code)
						if body != nil {
							start = body.ended // zero: somebody has answered before
						}
						if took := at.Sub(start); !start.IsZero() && took > timeout {
							t.Errorf("%s after %v", what, took)
						}
						mu.Lock()
						if arrivals := arrived[id]; arrivals > 1 && (method == "POST" || method == "PATCH") {
							t.Errorf("%s, and arrived %d times", what, arrivals)
						}
						mu.Unlock()
						if code == "circuit-open" {
							for host, u := range upstreams {
								u.state.Lock()
								if back := at.Sub(u.since); u.there && back > time.Second {
									t.Errorf("%s, though %s has been back for %v", what, host, back)
								}
								u.state.Unlock()
							}
						}
					}
				})
			}
			clients.Wait()
			proxy.close()
			cancel()
			running.Wait()
			for _, u := range upstreams {
				for _, c := range u.conns {
					c.Close()
				}
			}
			time.Sleep(10 * time.Second) // until all that they do has ended
		})
	}
}
