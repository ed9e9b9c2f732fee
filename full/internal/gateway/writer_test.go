package gateway

import (
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"dongne/full/internal/chatlayout"
)

const writerSpec = `openapi: 3.1.0
info:
  title: test
paths:
  /items:
    get: {}
    post:
      parameters: [{ name: Idempotency-Key, in: header }]
    put: {}
    patch: {}
    delete: {}
  /query:
    post: { x-round-robin: true }
  /rooms:
    post: {}
  /rooms/{room}/messages:
    post: {}
`

// A replica is a process that responds with its name.
type replica struct {
	url      *url.URL
	notReady atomic.Bool
	shards   atomic.Value // the string in ShardsHeader
	onPost   atomic.Value // a handler that runs before the response to a POST
}

// startReplicas starts the processes a, b and c, whose addresses sort in that order.
func startReplicas(t *testWorld) []*replica {
	var all []*replica
	for _, name := range []string{"a", "b", "c"} {
		p := &replica{url: &url.URL{Scheme: "http", Host: name + ":80"}}
		address := startService(t, func(w http.ResponseWriter, r *http.Request) {
			if shards, ok := p.shards.Load().(string); ok {
				w.Header().Set(chatlayout.ShardsHeader, shards)
			}
			if r.URL.Path == "/ready" && p.notReady.Load() {
				w.WriteHeader(http.StatusServiceUnavailable)
			}
			if write, ok := p.onPost.Load().(func(http.ResponseWriter)); ok && r.Method == "POST" {
				write(w)
			}
			io.WriteString(w, name)
		})
		t.aliases.Store(p.url.Host, address.Host)
		all = append(all, p)
	}
	return all
}

// openReplicated opens a gateway for one service with the given replica URLs, and waits for their
// first health check.
func openReplicated(t *testWorld, name, spec, urls string) *testGateway {
	g := startGateway(t, gatewaySetup{routes: noRateLimits, targets: targets{name: nil},
		specs: stringMap{name: spec},
		env:   stringMap{Variable(name): urls}})
	g.Get("/" + name + "/items")
	advanceTime(checkInterval)
	return g
}

const replicaURLs = "http://a:80,http://b:80,http://c:80"

// wantReplicas checks which replicas respond to a series of requests. Each letter of want stands
// for one request, and is the name of a replica. The names are sorted, so "abb" means that a
// responds once and b twice, in any order.
func (g *testGateway) wantReplicas(method, path, want string) {
	g.t.Helper()
	var got []string
	for range want {
		got = append(got, g.Do(method, path, nil).Body)
	}
	slices.Sort(got)
	if strings.Join(got, "") != want {
		g.t.Errorf("%s %s went to %v, want %s", method, path, got, want)
	}
}

func TestWritesGoToOneProcess(t *testing.T) {
	for _, urls := range []string{replicaURLs, "http://c:80,http://a:80,http://b:80"} {
		simulate(t, func(t *testWorld) {
			startReplicas(t)
			g := openReplicated(t, "pay", writerSpec, urls)
			for _, method := range []string{"POST", "PUT", "PATCH", "DELETE"} {
				g.wantReplicas(method, "/pay/items", "aaa")
			}
			g.wantReplicas("POST", "/pay/query", "abc")
			g.wantReplicas("POST", "/pay/unknown", "abc")

			// Writes must not advance the round-robin counter. If they did, two writes after each
			// read would send all reads to the same one of the three processes.
			reads := map[string]int{}
			for range 6 {
				reads[g.Get("/pay/items").Body]++
				g.wantReplicas("POST", "/pay/items", "aa")
			}
			if got, want := fmt.Sprint(reads), "map[a:2 b:2 c:2]"; got != want {
				t.Errorf("the reads went to %s, want %s", got, want)
			}
		})
	}
}

func TestWritesFollowReadiness(t *testing.T) {
	simulate(t, func(t *testWorld) {
		replicas := startReplicas(t)
		g := openReplicated(t, "pay", writerSpec, replicaURLs)
		for _, step := range []struct {
			process  int
			notReady bool
			want     string
		}{
			{process: 0, notReady: true, want: "bbb"},
			{process: 1, notReady: true, want: "ccc"},
			{process: 0, notReady: false, want: "aaa"},
		} {
			replicas[step.process].notReady.Store(step.notReady)
			advanceTime(4 * checkInterval)
			g.wantReplicas("POST", "/pay/items", step.want)
		}

		address, _ := t.aliases.Swap("a:80", unreachableURL.Host)
		g.router.Proxy("pay").pool.CloseIdleConnections()
		g.wantReplicas("POST", "/pay/items", "cccccccc") // before the next check
		t.aliases.Store("a:80", address)
		advanceTime(stallTimeout + stallDuration)
		g.wantReplicas("POST", "/pay/items", "aaa")
	})
}

// A process that has lost its store might still pass its readiness checks, although its writes fail
// or get no response. The gateway must then move the writes to another process.
func TestWritesAvoidStalledProcess(t *testing.T) {
	reject := func(status int) func(http.ResponseWriter) {
		return func(w http.ResponseWriter) {
			w.Header().Set("Retry-After", "1")
			w.WriteHeader(status)
		}
	}
	simulate(t, func(t *testWorld) {
		replicas := startReplicas(t)
		a := replicas[0]
		g := openReplicated(t, "pay", writerSpec, replicaURLs)
		wantWriter := func(want string) {
			t.Helper()
			g.wantReplicas("POST", "/pay/items", want)
		}

		// A 4xx status does not stall the process.
		a.onPost.Store(reject(http.StatusConflict))
		wantWriter("aaa")

		// A 5xx status moves the writes, but not the reads, to process b for stallDuration.
		a.onPost.Store(reject(http.StatusServiceUnavailable))
		wantWriter("abbb")
		g.wantReplicas("GET", "/pay/items", "abc")
		advanceTime(stallDuration)
		wantWriter("abbb")
		advanceTime(stallDuration)

		// Writes without a response stall the process until it responds.
		release := make(chan struct{})
		a.onPost.Store(func(http.ResponseWriter) { <-release })
		var waiting sync.WaitGroup
		for range 2 { // the second write must not extend the deadline
			waiting.Go(func() { wantWriter("a") })
			advanceTime(stallTimeout / 2)
		}
		wantWriter("bbb")
		close(release)
		waiting.Wait()
		wantWriter("aaa")

		// After an outage of the store for all processes, the usual order returns.
		for _, p := range replicas {
			p.onPost.Store(reject(http.StatusServiceUnavailable))
		}
		wantWriter("aaabc")
		for _, p := range replicas {
			p.onPost.Store(func(http.ResponseWriter) {})
		}
		wantWriter("aaa")
	})
}

func TestSlowProcessKeepsItsWrites(t *testing.T) {
	simulate(t, func(t *testWorld) {
		a := startReplicas(t)[0]
		g := openReplicated(t, "pay", writerSpec, replicaURLs)
		const latency = 4 * stallTimeout
		// wantSecondWriter checks where a write goes shortly before a slow write completes.
		wantSecondWriter := func(want string) {
			t.Helper()
			a.onPost.Store(func(http.ResponseWriter) { time.Sleep(latency) })
			var slow sync.WaitGroup
			slow.Go(func() { g.wantReplicas("POST", "/pay/items", "a") })
			advanceTime(latency - time.Millisecond)
			g.wantReplicas("PUT", "/pay/items", want)
			slow.Wait()
		}
		// The first slow write counts as a stall, because the process has been fast until now.
		wantSecondWriter("b")
		g.wantReplicas("PUT", "/pay/items", "aaa") // a few fast writes do not shorten the deadline
		wantSecondWriter("a")
		// After many fast writes, the deadline is short again.
		g.wantReplicas("PUT", "/pay/items", strings.Repeat("a", 50))
		wantSecondWriter("b")
	})
}

func TestWriteIsRetriedAtNextProcess(t *testing.T) {
	simulate(t, func(t *testWorld) {
		startReplicas(t)[0].onPost.Store(func(http.ResponseWriter) { panic(http.ErrAbortHandler) })
		g := openReplicated(t, "pay", writerSpec, replicaURLs)
		g.With("Idempotency-Key", "k").Post("/pay/items", nil).WantBody("b")
		g.Post("/pay/items", nil).WantProblem(502, "service-down").WantText(outcomeUnknown)
	})
}

func TestChatShardsAreSpread(t *testing.T) {
	// messages returns the path of the messages of a room in the given shard.
	messages := func(shard int) string { return fmt.Sprintf("/chat/rooms/010000000000%d/messages", shard) }
	simulate(t, func(t *testWorld) {
		replicas := startReplicas(t)
		g := openReplicated(t, "chat", writerSpec, replicaURLs)
		g.wantReplicas("POST", messages(1), "abc") // older processes do not report the number of shards

		replicas[2].shards.Store("4") // one upgraded process is enough
		advanceTime(checkInterval)
		for shard, want := range []string{"aaa", "bbb", "ccc", "aaa"} {
			g.wantReplicas("POST", messages(shard), want)
		}
		g.wantReplicas("POST", "/chat/rooms", "aaa")
		// A request with an invalid room ID is still forwarded, so that chat can reject it.
		g.wantReplicas("POST", "/chat/rooms/%ED%95%9C!/messages", "aaa")

		replicas[1].notReady.Store(true)
		advanceTime(checkInterval)
		for shard, want := range []string{"aaa", "ccc", "ccc", "aaa"} {
			g.wantReplicas("POST", messages(shard), want)
		}
		replicas[1].notReady.Store(false)

		for _, shards := range []string{"0", "-1"} {
			replicas[2].shards.Store(shards)
			advanceTime(4 * checkInterval)
			g.wantReplicas("POST", messages(1), "abc")
		}
	})
}

func TestCanaryKeepsItsShareOfWrites(t *testing.T) {
	simulate(t, func(t *testWorld) {
		startReplicas(t)
		g := openReplicated(t, "chat", writerSpec, replicaURLs)
		g.router.Proxy("chat").chatShards.Store(1)
		g.changeRoute("POST", "chat/canary", `{"do":"lock"}`)
		g.changeRoute("POST", "chat/canary", fmt.Sprintf(`{"do":"stage","candidate":%q}`, textService(t, "new")))
		g.changeRoute("POST", "chat/canary", `{"do":"canary","weight":50}`)
		got := map[string]int{}
		for i := range 200 {
			user := g.asUser(fmt.Sprint("user", i))
			written := user.Post("/chat/items", nil).Body
			read := user.Get("/chat/items").Body
			if (written == "new") != (read == "new") {
				t.Errorf("user %d wrote to %q and read from %q, want the same side", i, written, read)
			}
			got[written]++
		}
		if len(got) != 2 || got["a"] == 0 || got["new"] == 0 {
			t.Errorf("the writes went to %v, want only a and new", got)
		}
	})
}

// Each service's own spec marks the POST requests that are balanced round-robin. In each case, want
// lists the replicas that get three such requests.
func TestRoundRobinOperations(t *testing.T) {
	for _, test := range []struct{ dir, path, want string }{
		{"pay", "/transfers:batch", "aaa"},
		{"search", "/documents:bulk", "aaa"},
		{"search", "/search", "abc"},
		{"geo", "/lookup:batch", "abc"},
		{"chat", "/rooms/0100000000001/messages", "bbb"},
		{"chat", "/rooms/0100000000001/typing", "abc"},
		{"chat", "/stream/tickets", "abc"},
	} {
		spec, err := os.ReadFile("../../" + test.dir + "/openapi.yaml")
		if os.IsNotExist(err) {
			continue // the take command has left the service out
		}
		check(t, err)
		simulate(t, func(t *testWorld) {
			startReplicas(t)[0].shards.Store("4")
			g := openReplicated(t, test.dir, string(spec), replicaURLs)
			g.wantReplicas("POST", "/"+test.dir+test.path, test.want)
		})
	}
}
