package services

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dongne/maelstrom/services/books"
)

const showMax = 5 * time.Minute // until a bug has shown often enough

// direct takes requests to handlers, by the name of the host, without a network but for its latency.
type direct map[string]http.Handler

func (d direct) RoundTrip(r *http.Request) (*http.Response, error) {
	select {
	case <-time.After(time.Millisecond):
	case <-r.Context().Done():
		return nil, r.Context().Err()
	}
	w := httptest.NewRecorder()
	d[r.URL.Host].ServeHTTP(w, r)
	return w.Result(), nil
}

// against runs the clients against a fake, whose three nodes are one.
func against(t *testing.T, bug string) *payments {
	t.Helper()
	fake := newFakePay(bug)
	names := []string{"n1", "n2", "n3"}
	urls, network := map[string]string{}, direct{}
	for i, name := range names {
		urls[name], network[name] = "http://"+name, fake.node(i)
	}
	r := &run{Options: Options{Concurrency: 6, Readers: 3, Rate: 1200, Seed: 7, Patience: 200 * time.Millisecond, Recovery: 2 * time.Second}, record: newRecorder()}
	p := &payments{run: r, names: names, market: newMarket(), watching: func() {}}
	r.connect = func(user string) *client {
		return &client{user: user, nodes: names, url: urls, http: &http.Client{Transport: network}}
	}
	defer p.stop()
	p.expiryOneIn = 0 // nothing ends by its time here
	if err := p.setUp(t.Context()); err != nil {
		t.Fatal(err)
	}
	limited, cancel := context.WithTimeout(t.Context(), showMax)
	defer cancel()
	fake.mu.Lock()
	fake.losing, fake.enough = true, cancel
	fake.mu.Unlock()
	p.work(limited)
	// Finish without a deadline. settle then waits for a stale node for as long as it is allowed to.
	together(p.payers, func(w *payer) {
		w.finish(t.Context())
		w.later = nil
	})
	p.settle(t.Context())
	p.observe(t.Context())
	return p
}

// A pay that only loses requests and responses is found correct.
func TestPayments(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { judgeFake(t, "", "", against(t, "")) })
}

func judgeFake(t *testing.T, bug, want string, load *payments) {
	t.Helper()
	j := load.judge(0)
	for _, r := range load.history.Requests {
		if r.Decision() == books.Undecided {
			t.Errorf("%s is open", r)
		}
	}
	if bug == "" && j.acknowledged < 100 {
		t.Errorf("%d requests were acknowledged", j.acknowledged)
	}
	switch found := slices.ContainsFunc(j.wrong, func(w string) bool { return strings.Contains(w, want) }); {
	case bug == "" && len(j.wrong) > 0:
		t.Errorf("complains of\n%s", strings.Join(j.wrong, "\n"))
	case bug != "" && !found:
		t.Errorf("says nothing of %q, but\n%s", want, strings.Join(j.wrong, "\n"))
	}
}

// TestNoneLeft: nothing is on its way when every shard says so, and no other metric counts.
func TestNoneLeft(t *testing.T) {
	none := `# HELP pay_settling transfers on their way between shards
# TYPE pay_settling gauge
pay_settling{shard="0"} 0
pay_settling{shard="1"} 0
pay_unfinished{shard="0"} 0
pay_unfinished{shard="1"} 0
pay_slots_total{shard="0"} 17
`
	for _, c := range []struct {
		name, metrics string
		shards        int
		want          bool
	}{
		{"nothing", none, 2, true},
		{"settling", strings.Replace(none, `pay_settling{shard="1"} 0`, `pay_settling{shard="1"} 1`, 1), 2, false},
		{"unfinished", strings.Replace(none, `pay_unfinished{shard="0"} 0`, `pay_unfinished{shard="0"} 10`, 1), 2, false},
		{"a shard that is silent", none, 3, false},
		{"no such metrics", "", 1, false},
	} {
		if got := noneLeft(c.metrics, c.shards, onTheWay...); got != c.want {
			t.Errorf("%s: noneLeft(…, %d) = %v, want %v", c.name, c.shards, got, c.want)
		}
	}
}

// Clients cancel the transfer that was last seen on its way between shards.
func TestPick(t *testing.T) {
	m := newMarket()
	if id := m.pick(nil, toCancel); id != "" {
		t.Errorf("before any transfer: %q", id)
	}
	for i := range 2 * recentPaymentsMax {
		m.remember(toCancel, fmt.Sprint(i))
	}
	if id := m.pick(nil, toCancel); id != "47" || len(m.recent[toCancel]) != recentPaymentsMax {
		t.Errorf("picks %q of %q", id, m.recent[toCancel])
	}
}
