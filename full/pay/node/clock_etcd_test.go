package node_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"time"

	"dongne/full/internal/testserver/etcd/etcdtest"
	"dongne/full/pay/ledger"
)

// startFakeEtcd returns the STORE of a new etcd in memory.
func startFakeEtcd(t *testing.T) string {
	memory := etcdtest.NewMemory()
	var mu sync.Mutex
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		mu.Lock()
		defer mu.Unlock()
		status, response := memory.Do(r.URL.Path, body)
		w.WriteHeader(status)
		io.WriteString(w, response)
	}))
	t.Cleanup(server.Close)
	return "etcd://" + server.Listener.Addr().String()
}

// A cluster has processes that share a ledger. Its time passes only in advance.
type cluster struct {
	t     *testing.T
	nodes []*client

	mu      sync.Mutex
	now     time.Time
	offsets []time.Duration // how far each process's clock is ahead
}

func startCluster(t *testing.T, size int) *cluster {
	c := &cluster{t: t, now: time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)}
	c.offsets = make([]time.Duration, size)
	location := startFakeEtcd(t)
	for i := range size {
		conf := config(t.TempDir(), 1)
		conf.Store = location
		conf.Now = func() time.Time {
			c.mu.Lock()
			defer c.mu.Unlock()
			return c.now.Add(c.offsets[i])
		}
		n := openNode(t, conf)
		t.Cleanup(n.stop)
		n.StopLoops()
		n.keyCount = i * 1_000_000 // so that no two processes use the same key
		c.nodes = append(c.nodes, n)
	}
	c.nodes[0].openAccount("cash", ledger.Settings{Asset: true})
	c.nodes[0].openAccount("a", ledger.Settings{})
	c.nodes[0].do(moveRequest("cash", "a", 100))
	c.advance(time.Second) // Each process must have seen the right time to notice a jump.
	return c
}

func (c *cluster) setClocks(offsets []time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	copy(c.offsets, offsets)
}

// advance lets time pass. Each process then takes a payment, and after each payment, all of them
// read the ledger and release the holds that they consider expired.
func (c *cluster) advance(d time.Duration) {
	c.mu.Lock()
	c.now = c.now.Add(d)
	c.mu.Unlock()
	for _, payer := range c.nodes {
		payer.do(moveRequest("cash", "a", 1))
		for _, n := range c.nodes {
			n.balances("a")
			n.RunMaintenance(c.t)
		}
	}
}

// hold creates a hold on the last process, whose clock is right.
func (c *cluster) hold(lifetime time.Duration) string {
	c.t.Helper()
	n := c.nodes[len(c.nodes)-1]
	expires := n.config.Now().Add(lifetime).UnixNano()
	hold := &ledger.Hold{Move: newMove("a", "cash", 10), Expires: expires}
	response := n.do(ledger.Request{Action: hold})
	if response.Rejection != 0 {
		c.t.Fatalf("a new hold was rejected with %v, want success", response.Rejection)
	}
	return response.Transfer.ID
}

func (c *cluster) wantStatus(id, want string) {
	c.t.Helper()
	got, err := c.nodes[0].Transfer(c.t.Context(), id)
	must(c.t, err)
	if got.Status != want {
		c.t.Fatalf("at %v, hold %s is %s, want %s", c.now, id, got.Status, want)
	}
}

func TestHoldsSurviveOneWrongClock(t *testing.T) {
	const hour, month = time.Hour, 30 * 24 * time.Hour
	for name, offsets := range map[string][]time.Duration{
		"two processes":             {9 * hour, 0},
		"three processes":           {month, 0, 0},
		"two with the same mistake": {9 * hour, 9 * hour, 0},
	} {
		t.Run(name, func(t *testing.T) {
			c := startCluster(t, len(offsets))
			earlier := c.hold(8 * hour)
			c.setClocks(offsets)
			for range 30 {
				c.advance(time.Minute)
				c.wantStatus(earlier, "held")
			}
			c.setClocks(make([]time.Duration, len(offsets)))
			c.advance(5 * time.Minute)
			later := c.hold(2 * hour)
			for range 3 {
				c.advance(30 * time.Minute)
			}
			c.wantStatus(earlier, "held")
			c.wantStatus(later, "held")
			c.advance(31 * time.Minute)
			c.wantStatus(later, "expired")
		})
	}
}

// The fourth correction has to wait. Until then, the log is ahead although the clock is right.
func TestHoldsSurviveAClockThatKeepsJumping(t *testing.T) {
	c := startCluster(t, 1)
	long, short := c.hold(8*time.Hour), c.hold(2*time.Minute)
	n := c.nodes[0]
	for range 4 {
		c.setClocks([]time.Duration{9 * time.Hour})
		n.do(moveRequest("cash", "a", 1))
		c.setClocks([]time.Duration{9*time.Hour + time.Second})
		n.RunMaintenance(t)
		c.setClocks([]time.Duration{0})
		c.advance(10 * time.Second)
		c.wantStatus(long, "held")
	}
	c.advance(5 * time.Minute)
	c.wantStatus(long, "held")
	c.wantStatus(short, "expired")
}
