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

	"dongne/full/internal/gateway/control"
	"dongne/full/internal/gateway/quota"
	"dongne/full/internal/serve"
	"dongne/full/internal/testsize"
)

// newTestProxy returns a proxy that connects to its upstreams with dial.
func newTestProxy(
	t *testing.T, r Route, dial func(ctx context.Context, network, addr string) (net.Conn, error),
) *Proxy {
	t.Helper()
	r.Upstream = &url.URL{Scheme: "http", Host: "a"}
	router := &Router{Sessions: &Sessions{}, dial: dial, retryBudget: quota.Budget{Start: time.Now()}}
	return newProxy(t.Context(), r, router, nil)
}

// A timingRecorder is a ResponseRecorder that also records when the header was written.
type timingRecorder struct {
	*httptest.ResponseRecorder
	headerAt time.Time
}

func (h *timingRecorder) WriteHeader(status int) {
	h.headerAt = time.Now()
	h.ResponseRecorder.WriteHeader(status)
}

// forwardRequest sends a request through a proxy. It returns the status of the response or problem,
// the problem's code, and the time at which the response started.
func forwardRequest(proxy *Proxy, r *http.Request) (status int, code string, respondedAt time.Time) {
	w := &timingRecorder{ResponseRecorder: httptest.NewRecorder()}
	defer func() {
		switch p := recover(); p {
		case nil:
		case http.ErrAbortHandler: // the response was truncated
			status, respondedAt = w.Code, w.headerAt
		default:
			panic(p)
		}
	}()
	err := proxy.forward(&proxyRequest{proxy: proxy, w: w, r: r, decision: control.Decision{Mode: control.On}})
	var problem *serve.Error
	if errors.As(err, &problem) {
		return problem.Status(), problem.Code(), time.Now()
	}
	return w.Code, "", w.headerAt
}

// All attempts share the route's timeout, whether they wait for a connection or for a response.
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
		dialTime     time.Duration
		serve        func(c net.Conn, r *bufio.Reader)
		dials        int // the expected number of connection attempts
	}{
		{name: "connecting hangs", method: "POST", dialTime: 2 * timeout, serve: silent, dials: 3},
		{name: "each response is late", method: "PUT", serve: late503, dials: 2},
		{name: "no response", method: "PUT", serve: silent, dials: 1},
		{name: "connecting is slow", method: "POST", dialTime: time.Second, serve: silent, dials: 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				dials := 0
				route := Route{
					Timeout:      timeout,
					MaxBodyBytes: 10,
					Retries:      Retries{Attempts: maxAttempts, MaxBodyBytes: 10},
				}
				proxy := newTestProxy(t, route, func(ctx context.Context, _, _ string) (net.Conn, error) {
					dials++
					select {
					case <-time.After(c.dialTime):
					case <-ctx.Done():
						return nil, ctx.Err()
					}
					client, server := net.Pipe()
					go func() {
						defer server.Close()
						c.serve(server, bufio.NewReader(server))
					}()
					return client, nil
				})
				defer func() {
					proxy.close()
					time.Sleep(timeout) // let the upstreams' goroutines exit
				}()
				start := time.Now()
				request := httptest.NewRequest(c.method, "/chat/", strings.NewReader("x"))
				status, _, _ := forwardRequest(proxy, request)
				took := time.Since(start)
				if status != http.StatusGatewayTimeout || took != timeout || dials != c.dials {
					t.Errorf("got %d after %v and %d dials, want 504 after %v and %d dials",
						status, took, dials, timeout, c.dials)
				}
			})
		})
	}
}

// A flakyUpstream goes up and down at random. While it is up, a request's path selects how it
// responds.
type flakyUpstream struct {
	arrived map[string]int // by the request's Id header
	mu      *sync.Mutex    // guards arrived

	dialHangs bool // while it is down, dials hang instead of being refused
	up        bool // guarded by stateMu
	toggledAt time.Time
	conns     []net.Conn
	stateMu   sync.Mutex
}

// toggleRandomly takes the upstream up and down at random intervals until ctx is canceled.
func (f *flakyUpstream) toggleRandomly(ctx context.Context, rng *rand.Rand) {
	for ctx.Err() == nil {
		f.stateMu.Lock()
		f.up, f.toggledAt = !f.up, time.Now()
		if !f.up {
			for _, c := range f.conns {
				c.Close()
			}
			f.conns = nil
		}
		f.stateMu.Unlock()
		select {
		case <-time.After(time.Duration(rng.IntN(6000)) * time.Millisecond):
		case <-ctx.Done():
		}
	}
}

func (f *flakyUpstream) dial(ctx context.Context) (net.Conn, error) {
	f.stateMu.Lock()
	defer f.stateMu.Unlock()
	if !f.up {
		if f.dialHangs {
			f.stateMu.Unlock()
			<-ctx.Done()
			f.stateMu.Lock()
		}
		return nil, errors.New("connection refused")
	}
	client, server := net.Pipe()
	f.conns = append(f.conns, server)
	go f.serve(server)
	return client, nil
}

func (f *flakyUpstream) serve(c net.Conn) {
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

// A slowBody is a request body that yields one byte every 700 ms, and records when it ended.
type slowBody struct {
	remaining int
	eofAt     time.Time
}

func (b *slowBody) Read(p []byte) (int, error) {
	time.Sleep(700 * time.Millisecond)
	b.remaining--
	if b.remaining < 0 {
		b.eofAt = time.Now()
		return 0, io.EOF
	}
	p[0] = 'x'
	return 1, nil
}

// No matter how the upstreams fail, three invariants hold:
//   - A POST or PATCH arrives at most once.
//   - No client waits longer than the timeout.
//   - A circuit closes within a second after an upstream has recovered.
func TestInvariantsWithFlakyUpstreams(t *testing.T) {
	const timeout = 3 * time.Second
	for seed := range uint64(testsize.Fewer(160)) {
		synctest.Test(t, func(t *testing.T) {
			rng := rand.New(rand.NewPCG(seed, 1))
			arrived, mu := map[string]int{}, sync.Mutex{}
			upstreams := map[string]*flakyUpstream{}
			route := Route{Name: "chat", Timeout: timeout, MaxBodyBytes: 100, KeepPrefix: true,
				Retries: Retries{Attempts: 1 + rng.IntN(3), MaxBodyBytes: 10}}
			for i, host := range []string{"a", "b", "c"}[:1+rng.IntN(3)] {
				upstreams[host+":80"] = &flakyUpstream{
					arrived: arrived, mu: &mu, dialHangs: rng.IntN(2) == 0, up: rng.IntN(2) == 0,
				}
				if i > 0 {
					route.Replicas = append(route.Replicas, &url.URL{Scheme: "http", Host: host})
				}
			}
			ctx, cancel := context.WithCancel(t.Context())
			var running sync.WaitGroup
			for i, host := range []string{"a:80", "b:80", "c:80"} {
				if u := upstreams[host]; u != nil {
					running.Go(func() { u.toggleRandomly(ctx, rand.New(rand.NewPCG(seed, uint64(2+i)))) })
				}
			}
			synctest.Wait()
			proxy := newTestProxy(t, route, func(ctx context.Context, _, addr string) (net.Conn, error) {
				return upstreams[addr].dial(ctx)
			})
			var clients sync.WaitGroup
			for client := range 4 {
				rng := rand.New(rand.NewPCG(seed, uint64(10+client)))
				clients.Go(func() {
					for n := range 25 {
						time.Sleep(time.Duration(rng.IntN(400)) * time.Millisecond)
						method := []string{"GET", "PUT", "POST", "POST", "PATCH"}[rng.IntN(5)]
						paths := []string{
							"/ok", "/ok", "/ok", "/ok", "/reset", "/half", "/slow", "/never",
							"/500", "/502", "/503",
						}
						path := paths[rng.IntN(len(paths))]
						r := httptest.NewRequest(method, path, nil)
						var body *slowBody
						if rng.IntN(4) == 0 {
							body = &slowBody{remaining: rng.IntN(8)}
							r.Body, r.ContentLength = io.NopCloser(body), -1
						}
						id := fmt.Sprint(client, "-", n)
						r.Header.Set("Id", id)
						keyed := rng.IntN(2) == 0
						if keyed {
							r.Header.Set("Idempotency-Key", id)
						}
						start := time.Now()
						status, code, respondedAt := forwardRequest(proxy, r)
						summary := fmt.Sprintf("seed %d: %s %s (key %v) returned %d %s",
							seed, method, path, keyed, status, code)
						// For a streamed body, the timeout starts at the end of the body.
						if body != nil {
							start = body.eofAt // zero if the response started before the body ended
						}
						if took := respondedAt.Sub(start); !start.IsZero() && took > timeout {
							t.Errorf("%s after %v, want it within the timeout", summary, took)
						}
						mu.Lock()
						if arrivals := arrived[id]; arrivals > 1 && (method == "POST" || method == "PATCH") {
							t.Errorf("%s and arrived %d times, want at most once", summary, arrivals)
						}
						mu.Unlock()
						if code == "circuit-open" {
							for host, u := range upstreams {
								u.stateMu.Lock()
								if upFor := respondedAt.Sub(u.toggledAt); u.up && upFor > time.Second {
									t.Errorf("%s, want a closed circuit because %s has been up for %v",
										summary, host, upFor)
								}
								u.stateMu.Unlock()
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
			time.Sleep(10 * time.Second) // let the upstreams' goroutines exit
		})
	}
}
