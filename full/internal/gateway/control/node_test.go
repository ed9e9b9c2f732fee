package control

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"dongne/full/internal/peer"
	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/filelog"
	"dongne/full/internal/testsize"
)

var (
	testRoutes = []string{"chat", "pay"}
	ana        = Request{By: "ana"}
	off        = Switch{Mode: Off}
)

// A cluster is a set of gateways in this process, connected by an in-memory network.
type cluster struct {
	t    *testing.T
	dirs map[string]string

	mu        sync.Mutex
	nodes     map[string]*Node         // guarded by mu
	blocked   map[[2]string]bool       // keyed by sender and receiver; guarded by mu
	delivered map[string]int           // messages that arrived, by receiver; guarded by mu
	skew      map[string]time.Duration // each node's clock offset
}

func newCluster(t *testing.T, names ...string) *cluster {
	c := &cluster{
		t:         t,
		dirs:      map[string]string{},
		nodes:     map[string]*Node{},
		blocked:   map[[2]string]bool{},
		delivered: map[string]int{},
		skew:      map[string]time.Duration{},
	}
	for _, name := range names {
		c.dirs[name] = filepath.Join(t.TempDir(), name)
	}
	t.Cleanup(c.stopAll)
	return c
}

// peers returns the cluster as one of its gateways sees it.
func (c *cluster) peers(name string) *peer.Cluster {
	urls := map[string]string{}
	for other := range c.dirs {
		if other != name {
			urls[other] = "http://" + other
		}
	}
	return &peer.Cluster{
		Self: name, URLs: urls, Secret: []byte("a secret of the tests"),
		Now:    func() time.Time { return time.Now().Add(c.skew[name]) },
		Client: &http.Client{Transport: network{c}},
	}
}

// startCluster returns a cluster in which all gateways run.
func startCluster(t *testing.T, names ...string) *cluster {
	c := newCluster(t, names...)
	c.start(names...)
	return c
}

func (c *cluster) start(names ...string) {
	c.t.Helper()
	for _, name := range names {
		n, err := Open(c.t.Context(), c.peers(name), Options{
			Dir: c.dirs[name], Routes: testRoutes, Rand: rand.New(rand.NewPCG(1, uint64(len(name)))),
			Logger: slog.New(slog.NewTextHandler(c.t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn})),
		})
		if err != nil {
			c.t.Fatal(err)
		}
		c.mu.Lock()
		c.nodes[name] = n
		c.mu.Unlock()
	}
}

func (c *cluster) node(name string) *Node {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.nodes[name]
}

func (c *cluster) stop(name string) {
	c.t.Helper()
	n := c.node(name)
	c.mu.Lock()
	delete(c.nodes, name)
	c.mu.Unlock()
	if err := n.Close(); err != nil {
		c.t.Errorf("close %s: %v", name, err)
	}
}

func (c *cluster) stopAll() {
	for name := range c.dirs {
		if c.node(name) != nil {
			c.stop(name)
		}
	}
}

// setLink connects or partitions two gateways, in both directions.
func (c *cluster) setLink(a, b string, up bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.blocked[[2]string{a, b}], c.blocked[[2]string{b, a}] = !up, !up
}

// network is an http.RoundTripper that delivers messages to the cluster's gateways.
type network struct{ *cluster }

func (w network) RoundTrip(r *http.Request) (*http.Response, error) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return nil, err
	}
	select {
	case <-time.After(time.Millisecond):
	case <-r.Context().Done():
		return nil, r.Context().Err()
	}
	to := r.URL.Host
	w.mu.Lock()
	n, blocked := w.nodes[to], w.blocked[[2]string{r.Header.Get("X-Peer-From"), to}]
	if n != nil && !blocked {
		w.delivered[to]++
	}
	w.mu.Unlock()
	if n == nil || blocked {
		return nil, fmt.Errorf("%s is unreachable", to)
	}
	recorder := httptest.NewRecorder()
	if err := n.Receive(r.Context(), r.Header, body); err != nil {
		http.Error(recorder, err.Error(), http.StatusBadRequest)
	} else {
		recorder.WriteHeader(http.StatusNoContent)
	}
	return recorder.Result(), nil
}

// must returns a function that fails the test if a change returned an error.
func must(t *testing.T) func(Entry, error) Entry {
	return func(e Entry, err error) Entry {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return e
	}
}

// waitFor checks the condition after each change on n, and fails the test if it is still false
// after the timeout.
func waitFor(t *testing.T, n *Node, timeout time.Duration, description string, condition func() bool) {
	t.Helper()
	deadline := time.After(timeout)
	for {
		changed := n.Changed()
		if condition() {
			return
		}
		select {
		case <-changed:
		case <-deadline:
			t.Fatalf("timed out after %v waiting for %s", timeout, description)
		}
	}
}

func mode(n *Node, route string) Mode { return n.Table().Route(route).Decide(time.Now(), "u").Mode }

// A switch that is set on one gateway takes effect on all of them within 10 ms. Afterwards, the
// idle gateways exchange only the periodic gossip digests.
func TestSwitchReachesEveryGateway(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startCluster(t, "n1", "n2", "n3")
		for name := range c.dirs {
			<-c.node(name).Synced()
		}
		for i, from := range []string{"n1", "n2", "n3", "n1"} {
			s := []Switch{off, {Mode: On}}[i%2]
			must(t)(c.node(from).SetSwitch(t.Context(), "chat", ana, s))
			if got := mode(c.node(from), "chat"); got != s.Mode {
				t.Fatalf("%s: mode = %s right after SetSwitch, want %s", from, got, s.Mode)
			}
			for name := range c.dirs {
				n := c.node(name)
				waitFor(t, n, 10*time.Millisecond, fmt.Sprintf("%s on %s", s.Mode, name), func() bool {
					return mode(n, "chat") == s.Mode
				})
			}
		}
		audit := c.node("n1").Audit(10)
		if diff := cmp.Diff(audit, c.node("n3").Audit(10)); diff != "" || len(audit) != 4 {
			t.Errorf("want identical audit logs with 4 changes (-n1 +n3):\n%s", diff)
		}
		time.Sleep(time.Second)
		c.mu.Lock()
		clear(c.delivered)
		c.mu.Unlock()
		time.Sleep(30 * time.Second)
		c.mu.Lock()
		defer c.mu.Unlock()
		const maxMessages = 3 * 30 * 7 // 3 nodes, 30 seconds, and up to 7 digests per second
		if got := c.delivered["n1"] + c.delivered["n2"] + c.delivered["n3"]; got > maxMessages {
			t.Errorf("%d messages in 30 idle seconds, want only one digest per node every 150 ms", got)
		}
	})
}

// Both sides of a partition accept changes. After it heals, the higher stamp wins everywhere, and
// the operator who lost the lock cannot continue.
func TestNewerLockWinsAfterPartition(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startCluster(t, "n1", "n2")
		a, b := c.node("n1"), c.node("n2")
		<-a.Synced()
		c.setLink("n1", "n2", false)
		must(t)(a.Step(t.Context(), "chat", ana, step(Lock)))
		time.Sleep(time.Second)
		bo := Request{By: "bo"}
		must(t)(b.Step(t.Context(), "chat", bo, step(Lock)))
		must(t)(b.SetSwitch(t.Context(), "pay", bo, off))
		if mode(a, "pay") != On || a.Table().Route("chat").Canary.Holder != "ana" ||
			b.Table().Route("chat").Canary.Holder != "bo" {
			t.Fatal("a change crossed the partition, want each side to see only its own changes")
		}
		c.setLink("n1", "n2", true)
		waitFor(t, a, 2*time.Second, "bo's lock on n1", func() bool {
			return a.Table().Route("chat").Canary.Holder == "bo" && mode(a, "pay") == Off
		})
		if _, err := a.Step(t.Context(), "chat", ana, step(Stage)); !errors.Is(err, ErrStep) {
			t.Errorf("ana's next step: %v, want ErrStep", err)
		}
		if _, err := a.Step(t.Context(), "chat", ana, step(Lock)); !errors.Is(err, ErrLocked) {
			t.Errorf("ana's second lock: %v, want ErrLocked", err)
		}
		must(t)(a.Step(t.Context(), "chat", bo, step(Stage)))
	})
}

// A gateway whose clock is a minute behind can still override the changes that it has received.
func TestChangeWinsDespiteSlowClock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, "n1", "n2")
		c.skew["n2"] = -time.Minute
		c.start("n1", "n2")
		a, b := c.node("n1"), c.node("n2")
		must(t)(a.SetSwitch(t.Context(), "chat", ana, off))
		waitFor(t, b, time.Second, "mode off on n2", func() bool { return mode(b, "chat") == Off })
		must(t)(b.SetSwitch(t.Context(), "chat", ana, Switch{Mode: On}))
		waitFor(t, a, time.Second, "mode on on n1", func() bool { return mode(a, "chat") == On })
	})
}

// A gateway that lost its disk recovers all settings, including its own earlier changes, from a
// peer that has compacted its history.
func TestGatewayRecoversLostDiskFromPeer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startCluster(t, "n1", "n2")
		<-c.node("n1").Synced()
		must(t)(c.node("n2").SetSwitch(t.Context(), "pay", ana,
			Switch{Mode: Static, Status: 503, ContentType: "text/plain", Body: "later"}))
		for i := range 2*testsize.Fewer(MaxAuditEntries) + 301 {
			must(t)(c.node("n1").SetSwitch(t.Context(), "chat", ana, []Switch{off, {Mode: On}}[i%2]))
			if i%100 == 0 {
				time.Sleep(time.Second) // let n2 acknowledge the entries, so that n1 can compact them
			}
		}
		time.Sleep(time.Second)
		c.stop("n2")
		if err := os.RemoveAll(c.dirs["n2"]); err != nil {
			t.Fatal(err)
		}
		c.start("n2")
		a, b := c.node("n1"), c.node("n2")
		if kept := a.history.retainedCount; kept > 2*MaxAuditEntries+compactStep {
			t.Errorf("n1 keeps %d entries, want about %d", kept, MaxAuditEntries)
		}
		<-b.Synced()
		if mode(b, "chat") != Off || mode(b, "pay") != Static {
			t.Errorf("n2: chat %s, pay %s, want off and static", mode(b, "chat"), mode(b, "pay"))
		}
		if diff := cmp.Diff(a.Audit(MaxAuditEntries), b.Audit(MaxAuditEntries)); diff != "" {
			t.Errorf("audits differ (-n1 +n2):\n%s", diff)
		}
		must(t)(b.SetSwitch(t.Context(), "chat", ana, Switch{Mode: On}))
		waitFor(t, a, time.Second, "mode on on n1", func() bool { return mode(a, "chat") == On })

		c.stop("n1")
		file, _, err := filelog.Open(c.dirs["n1"], filelog.Options{SegmentBytes: segmentBytes})
		if err != nil {
			t.Fatal(err)
		}
		defer file.Close()
		if file.First() == 1 {
			t.Error("the log of n1 was never trimmed")
		}
	})
}

// A failing candidate is rolled back automatically on all gateways, unless the primary fails just
// as often.
func TestAutomaticRollback(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startCluster(t, "n1", "n2")
		a, b := c.node("n1"), c.node("n2")
		for _, s := range []Step{step(Lock), step(Stage), {Do: Weigh, Weight: 50}} {
			must(t)(a.Step(t.Context(), "chat", ana, s))
		}
		waitFor(t, b, time.Second, "the release on n2", func() bool {
			return b.Table().Route("chat").Canary.Phase == Releasing
		})
		serve := func(fails func(Side) bool) {
			for i := range 1000 {
				d := b.Table().Route("chat").Decide(time.Now(), fmt.Sprint("u_", i))
				d.Done(fails(d.Side), time.Millisecond)
			}
		}
		serve(func(Side) bool { return true })
		time.Sleep(3 * time.Second)
		if got := a.Table().Route("chat").Canary.Phase; got != Releasing {
			t.Fatalf("phase while both sides fail = %s, want canary", got)
		}
		must(t)(a.Step(t.Context(), "chat", ana, Step{Do: Weigh, Weight: 60}))
		time.Sleep(time.Second)
		for range 3 {
			serve(func(side Side) bool { return side == SideCandidate })
		}
		primary, candidate, ok := b.Outcomes("chat")
		hasAllRequests := ok && primary.Requests+candidate.Requests == 4000
		if !hasAllRequests || candidate.Errors != candidate.Requests || primary.Errors >= primary.Requests {
			t.Errorf("Outcomes = %+v, %+v, %v, want all 4000 requests, including those at the old weight",
				primary, candidate, ok)
		}
		waitFor(t, a, 1100*time.Millisecond, "the rollback", func() bool {
			return a.Table().Route("chat").Canary.Phase == Idle
		})
		got := a.Table().Route("chat").Canary
		if !strings.Contains(got.RolledBack, "of the candidate's") || got.Primary != "" || got.Holder != "" {
			t.Errorf("Canary after the rollback = %+v, want a reason, and no primary or holder", got)
		}
		if e := a.Audit(1)[0]; e.By != "gateway n2" || !strings.HasPrefix(e.What, "rollback: ") {
			t.Errorf("newest audit entry = %+v, want a rollback by gateway n2", e)
		}
		var metrics bytes.Buffer
		b.Metrics(&metrics)
		if !strings.Contains(metrics.String(), "\ngateway_control_rollbacks_total 1\n") {
			t.Errorf("want gateway_control_rollbacks_total 1 in the metrics:\n%s", &metrics)
		}
	})
}

// Acknowledged changes and the audit log survive a restart, and a switch still expires on time.
func TestSettingsSurviveRestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startCluster(t, "n1")
		n := c.node("n1")
		<-n.Synced()
		must(t)(n.SetSwitch(t.Context(), "chat", ana, Switch{Mode: Off, Expires: time.Now().Add(time.Hour)}))
		must(t)(n.SetStrangler(t.Context(), "pay", ana, Strangler{Legacy: "http://l", Weight: 20, Shadow: true}))
		first := must(t)(n.Step(t.Context(), "pay", Request{By: "ana", ID: "req-1"}, step(Lock)))
		must(t)(n.Step(t.Context(), "pay", ana, step(Stage)))
		must(t)(n.Step(t.Context(), "pay", ana, Step{Do: Weigh, Weight: 10, Guard: &Guard{MinSamples: 7}}))
		want, audit := *n.Table().Route("pay"), n.Audit(10)
		c.stop("n1")
		c.start("n1")
		n = c.node("n1")
		got := n.Table().Route("pay")
		wantSettings := []any{want.Canary, want.Strangler, want.CanaryStamp}
		gotSettings := []any{got.Canary, got.Strangler, got.CanaryStamp}
		if diff := cmp.Diff(wantSettings, gotSettings); diff != "" {
			t.Errorf("after a restart (-want +got):\n%s", diff)
		}
		hasLockEntry := audit[2].RequestID == "req-1" && audit[2].Stamp == first.Stamp
		if diff := cmp.Diff(audit, n.Audit(10)); diff != "" || !hasLockEntry {
			t.Errorf("audit after a restart (-want +got):\n%s", diff)
		}
		if got := mode(n, "chat"); got != Off {
			t.Errorf("chat is %s, want off", got)
		}
		time.Sleep(time.Hour)
		if got := mode(n, "chat"); got != On {
			t.Errorf("chat is %s an hour later, want on", got)
		}
		if e := must(t)(n.Step(t.Context(), "pay", ana, step(Complete))); e.Stamp.Compare(got.CanaryStamp) <= 0 {
			t.Errorf("a change after the restart has the stamp %v, want one after %v", e.Stamp, got.CanaryStamp)
		}
	})
}

func TestRejectedChanges(t *testing.T) {
	c := startCluster(t, "n1")
	n := c.node("n1")
	ctx := t.Context()
	lock := must(t)(n.Step(ctx, "chat", Request{By: "ana", ID: "1"}, step(Lock)))
	// A retry with the same request ID returns the first result, even if its precondition does not
	// hold.
	retry := must(t)(n.Step(ctx, "chat",
		Request{By: "ana", ID: "1", Expect: Stamp{Wall: 1, Node: "n1"}}, step(Lock)))
	if retry.Stamp != lock.Stamp {
		t.Errorf("the retry returned the stamp %v, want the original %v", retry.Stamp, lock.Stamp)
	}
	must(t)(n.Step(ctx, "chat", Request{By: "ana", Expect: lock.Stamp}, step(Stage)))
	for name, c := range map[string]struct {
		do   func() (Entry, error)
		want error
	}{
		"locked by another operator": {func() (Entry, error) {
			return n.Step(ctx, "chat", Request{By: "bo", ID: "1"}, step(Lock))
		}, ErrLocked},
		"an illegal step": {func() (Entry, error) {
			return n.Step(ctx, "chat", ana, step(Complete))
		}, ErrStep},
		"a stale stamp": {func() (Entry, error) {
			return n.Step(ctx, "chat", Request{By: "ana", Expect: lock.Stamp}, step(Stage))
		}, ErrChanged},
		"no such route": {func() (Entry, error) {
			return n.SetSwitch(ctx, "geo", ana, off)
		}, ErrRoute},
		"no operator": {func() (Entry, error) {
			return n.SetSwitch(ctx, "chat", Request{}, off)
		}, ErrInvalid},
		"a bad request id": {func() (Entry, error) {
			return n.SetSwitch(ctx, "chat", Request{By: "ana", ID: "a\nb"}, off)
		}, ErrInvalid},
		"a bad switch": {func() (Entry, error) {
			return n.SetSwitch(ctx, "chat", ana, Switch{})
		}, ErrInvalid},
		"an expired switch": {func() (Entry, error) {
			return n.SetSwitch(ctx, "chat", ana, Switch{Mode: Off, Expires: time.Now().Add(-time.Second)})
		}, ErrInvalid},
		"a bad strangler": {func() (Entry, error) {
			return n.SetStrangler(ctx, "chat", ana, Strangler{Legacy: "x"})
		}, ErrInvalid},
		"a weight above 100": {func() (Entry, error) {
			return n.SetStrangler(ctx, "chat", ana, Strangler{Legacy: "http://l", Weight: 101})
		}, ErrInvalid},
	} {
		if e, err := c.do(); !errors.Is(err, c.want) {
			t.Errorf("%s: got %+v, %v, want the error %v", name, e, err, c.want)
		}
	}
	if got := len(n.Audit(10)); got != 2 {
		t.Errorf("the audit log has %d changes, want only the 2 accepted ones", got)
	}
}

// A strangler keeps its salt while its weight changes, so that callers stay on their side. A new
// migration gets a new salt.
func TestStranglerKeepsItsSalt(t *testing.T) {
	c := startCluster(t, "n1")
	n := c.node("n1")
	salt := func(s Strangler) uint64 {
		must(t)(n.SetStrangler(t.Context(), "chat", ana, s))
		return n.Table().Route("chat").Strangler.Salt
	}
	first := salt(Strangler{Legacy: "http://l", Weight: 10})
	if got := salt(Strangler{Legacy: "http://l", Weight: 20, Salt: 5}); got != first || first == 0 {
		t.Errorf("salt after a weight change = %d, want the original nonzero salt %d", got, first)
	}
	if got := salt(Strangler{}); got != 0 || n.Table().Route("chat").Decide(time.Now(), "u").Side != SideOwn {
		t.Errorf("salt after removing the strangler = %d, want 0 and requests going to the primary", got)
	}
	if got := salt(Strangler{Legacy: "http://l", Weight: 20}); got == first || got == 0 {
		t.Errorf("salt of a new strangler = %d, want a nonzero salt other than %d", got, first)
	}
}

// Requests that arrive together are decided sequentially, so only one of them gets the lock.
func TestOnlyOneConcurrentLockSucceeds(t *testing.T) {
	c := startCluster(t, "n1")
	var locked, rejected atomic.Int64
	var wg sync.WaitGroup
	for i := range 50 {
		wg.Go(func() {
			_, err := c.node("n1").Step(t.Context(), "chat", Request{By: fmt.Sprint("user ", i)}, step(Lock))
			switch {
			case err == nil:
				locked.Add(1)
			case errors.Is(err, ErrLocked):
				rejected.Add(1)
			}
		})
	}
	wg.Wait()
	if locked.Load() != 1 || rejected.Load() != 49 {
		t.Errorf("%d operators got the lock and %d were rejected, want 1 and 49", locked.Load(), rejected.Load())
	}
}

// Concurrent readers never see a partial change, or a table that is older than the last
// acknowledged change.
func TestReadersSeeCompleteAndCurrentTables(t *testing.T) {
	c := startCluster(t, "n1")
	n := c.node("n1")
	var done atomic.Bool
	var acked atomic.Int64
	var wg sync.WaitGroup
	status := func(i int64) int { return 200 + int(i%400) }
	for range 4 {
		wg.Go(func() {
			for last := int64(-1); !done.Load(); {
				runtime.Gosched()
				before := acked.Load()
				r := n.Table().Route("chat")
				if r.SwitchStamp.IsZero() {
					continue
				}
				var i int64
				_, err := fmt.Sscan(r.Switch.Body, &i) // the body is the number of the change
				if err != nil || r.Switch.Status != status(i) || string(r.staticBody) != r.Switch.Body {
					t.Errorf("Switch = %+v, want a status and a body from the same change", r.Switch)
					return
				}
				if i < before || i < last {
					t.Errorf("read change %d, want at least %d (the previous read) and %d (acknowledged)", i, last, before)
					return
				}
				last = i
			}
		})
	}
	changes := int64(testsize.Fewer(800))
	for i := range changes {
		must(t)(n.SetSwitch(t.Context(), "chat", ana, Switch{
			Mode: Static, Status: status(i), ContentType: "text/plain", Body: fmt.Sprint(i),
		}))
		acked.Store(i)
	}
	done.Store(true)
	wg.Wait()
	d := n.Table().Route("chat").Decide(time.Now(), "u")
	w := httptest.NewRecorder()
	d.ServeStatic(w)
	if w.Code != status(changes-1) || w.Body.String() != fmt.Sprint(changes-1) ||
		w.Header().Get("Content-Type") != "text/plain" {
		t.Errorf("ServeStatic wrote %d %q, want the response of the last change", w.Code, w.Body)
	}
}

func TestReceiveRejectsUnsignedAndMalformedMessages(t *testing.T) {
	c := newCluster(t, "n1", "n2")
	c.start("n1")
	n := c.node("n1")
	for name, h := range map[string]http.Header{
		"unsigned": {},
		"signed wrongly": {
			"X-Peer-From":      {"n2"},
			"X-Peer-To":        {"n1"},
			"X-Peer-Time":      {fmt.Sprint(time.Now().UnixMilli())},
			"X-Peer-Signature": {strings.Repeat("00", 32)},
		},
	} {
		if err := n.Receive(t.Context(), h, []byte("x")); !errors.Is(err, peer.ErrSignature) {
			t.Errorf("%s: %v, want ErrSignature", name, err)
		}
	}
	// A correctly signed but malformed message is rejected entirely. The second body is a valid
	// gossip message, but its only entry has the data {}, which is not a valid Entry.
	sender := c.peers("n2")
	for _, body := range []string{"nonsense", "\x01\x00\x05\x00\x01\x0a\x01\x02n2\x05\x01\x00{}"} {
		err := sender.Send(t.Context(), "n1", []byte(body))
		if err == nil || !strings.Contains(err.Error(), peer.ErrMessage.Error()) {
			t.Errorf("%q: %v, want ErrMessage", body, err)
		}
	}
}

// A change that could not be written because the disk is full has no effect.
func TestAbandonedChangeHasNoEffect(t *testing.T) {
	c := startCluster(t, "n1")
	n := c.node("n1")
	req := &request{
		Request: ana, route: "chat", kind: KindSwitch, description: "off",
		nextValue: func(json.RawMessage, uint64) (any, error) { return off, nil },
	}
	p := machine{n}.Prepare(sharedlog.Position{}, []*request{req, req})
	if len(p[0].Commands) != 1 || !p[1].Later {
		t.Errorf("Prepare = %+v, want a command for the first request, and the second one deferred to a later slot",
			p)
	}
	machine{n}.Abandon()
	if mode(n, "chat") != On || len(n.Audit(10)) != 0 {
		t.Error("the abandoned change is in the table or the audit log, want it in neither")
	}
	must(t)(n.SetSwitch(t.Context(), "pay", ana, off))
	c.stop("n1")
	c.start("n1")
	if n = c.node("n1"); mode(n, "pay") != Off || mode(n, "chat") != On {
		t.Errorf("pay is %s, chat %s; want off, on", mode(n, "pay"), mode(n, "chat"))
	}
}

// Gateways go through random partitions, restarts and changes. A second after the network heals,
// every gateway has the newest acknowledged entry of each register.
func TestGatewaysConverge(t *testing.T) {
	for seed := range uint64(testsize.Fewer(16)) {
		synctest.Test(t, func(t *testing.T) { checkConvergence(t, seed) })
	}
}

func checkConvergence(t *testing.T, seed uint64) {
	rng := rand.New(rand.NewPCG(seed, 9))
	names := []string{"n1", "n2", "n3"}
	c := startCluster(t, names...)
	newest := map[register]Entry{}
	for range 150 {
		time.Sleep(time.Duration(rng.IntN(100)) * time.Millisecond)
		name := names[rng.IntN(3)]
		n := c.node(name)
		var e Entry
		var err error
		route := testRoutes[rng.IntN(2)]
		by := Request{By: "user " + strconv.Itoa(rng.IntN(3))}
		switch rng.IntN(8) {
		case 0:
			c.setLink(name, names[rng.IntN(3)], rng.IntN(2) == 0)
		case 1:
			c.stop(name)
			time.Sleep(time.Millisecond) // the new process needs a later incarnation
			c.start(name)
		case 2, 3, 4:
			s := step([]Action{Lock, Stage, Weigh, Complete, Unlock, Rollback}[rng.IntN(6)])
			e, err = n.Step(t.Context(), route, by, s)
			if err != nil && !errors.Is(err, ErrStep) && !errors.Is(err, ErrLocked) {
				t.Fatalf("seed %d: %v", seed, err)
			}
		default:
			e = must(t)(n.SetSwitch(t.Context(), route, by,
				Switch{Mode: Static, Status: 200 + rng.IntN(400), ContentType: "a"}))
		}
		if previous, ok := newest[e.register()]; e.Value != nil && (!ok || previous.compare(e) < 0) {
			newest[e.register()] = e
		}
	}
	for i, a := range names {
		c.setLink(a, names[(i+1)%3], true)
	}
	time.Sleep(time.Second)
	entries := func(name string) map[register]Entry {
		n := c.node(name)
		n.mu.Lock()
		defer n.mu.Unlock()
		return maps.Clone(n.history.state.registers)
	}
	for _, name := range names {
		if diff := cmp.Diff(newest, entries(name)); diff != "" {
			t.Errorf("seed %d: registers of %s (-acknowledged +got):\n%s", seed, name, diff)
		}
		if diff := cmp.Diff(c.node("n1").Audit(MaxAuditEntries), c.node(name).Audit(MaxAuditEntries)); diff != "" {
			t.Errorf("seed %d: audits differ (-n1 +%s):\n%s", seed, name, diff)
		}
		select {
		case <-c.node(name).Synced():
		default:
			t.Errorf("seed %d: %s is not synced", seed, name)
		}
	}
}
