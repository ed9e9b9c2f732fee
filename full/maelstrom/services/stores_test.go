//go:build system

package services

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/maelstrom/services/paycheck"
	"dongne/full/maelstrom/services/relay"
	"dongne/full/maelstrom/sim"
)

// TestOnEtcd checks that chat and pay keep their guarantees when the faults also affect their etcd
// servers, and that "pay verify" accepts pay's data.
func TestOnEtcd(t *testing.T) {
	for _, test := range []struct {
		workload string
		shards   int
	}{
		{workload: "pay", shards: 3},
		{workload: "pay", shards: 1},
		{workload: "chat", shards: 1},
	} {
		workload := test.workload
		t.Run(fmt.Sprint(workload, test.shards), func(t *testing.T) {
			t.Parallel()
			r := mustPass(t, Options{
				Workload: workload, Store: etcdStore, Shards: test.shards, Concurrency: 8,
				TimeLimit: 6 * time.Second, Nemesis: basicFaults, Interval: 1500 * time.Millisecond, Seed: 3,
				Binary: servetest.Program(t, "dongne/full/"+workload),
			})
			if p, ok := r.workload.(*payWorkload); ok && test.shards > 1 {
				if started, _ := paycheck.CountCrossShard(p.history.FinalStates[0].Events); started == 0 {
					t.Error("the run has no transfer between shards, want at least one")
				}
			}
			if c, ok := r.workload.(*chatWorkload); ok && c.count().orderChecked == 0 {
				t.Error("the run compared the order of 0 messages, want at least one")
			}
			log, err := os.ReadFile(filepath.Join(r.Dir, "node-logs", "n2.log"))
			ranVerify := strings.Contains(string(log), "verify:")
			if err != nil || ranVerify != (workload == "pay") {
				t.Errorf("the log of n2 ends with %.300s (error %v), want the output of verify for pay only",
					log[max(0, len(log)-300):], err)
			}
		})
	}
}

// Wrong clocks and data directories that are restored from a backup must not lose acknowledged
// writes.
func TestPaySurvivesWrongClocksAndRestoredData(t *testing.T) {
	t.Parallel()
	servetest.DependOn(t, "dongne/full/pay") // the run builds it with a clock that can be set
	mustPass(t, Options{Workload: "pay", TimeLimit: 6 * time.Second, Nemesis: []string{clock, restore},
		Interval: 1500 * time.Millisecond, Seed: 3})
}

// etcdResponds reports whether the etcd server at endpoint completes a read within the timeout.
func etcdResponds(t *testing.T, endpoint string, timeout time.Duration) bool {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	// Read the key "a", which is YQ== in base64.
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+endpoint+"/v3/kv/range",
		strings.NewReader(`{"key":"YQ=="}`))
	if err != nil {
		t.Fatal(err)
	}
	response, err := (&http.Client{Transport: &http.Transport{DisableKeepAlives: true}}).Do(r)
	if err != nil {
		return false
	}
	response.Body.Close()
	return response.StatusCode == http.StatusOK
}

// TestEtcdFaults checks that partitions, kills and pauses really affect the etcd servers, and that
// the servers recover.
func TestEtcdFaults(t *testing.T) {
	t.Parallel()
	const shortWait, longWait = 300 * time.Millisecond, time.Minute
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	record := newRecorder()
	o := Options{NodeCount: 2, Store: etcdStore, Dir: t.TempDir()}
	c, err := newCluster(ctx, &o, record.addFinding)
	defer c.close()
	if err != nil {
		t.Fatal(err)
	}
	s := c.storage
	fromN1, fromN2 := c.endpoints("n1"), c.endpoints("n2")
	for i := range s.names {
		if !etcdResponds(t, fromN1[i], longWait) || !etcdResponds(t, fromN2[i], longWait) {
			t.Fatalf("e%d does not respond to both nodes before any fault", i+1)
		}
	}
	c.partition(sim.Cut{"e1": {"n1"}}, relay.Cut)
	if etcdResponds(t, fromN1[0], shortWait) || !etcdResponds(t, fromN2[0], longWait) {
		t.Error("with traffic from n1 to e1 cut, want e1 to respond to n2 but not to n1")
	}
	c.healPartition()
	c.partition(sim.Cut{"n1": {"e1"}}, relay.Cut) // drops the responses to n1
	dropped := c.stats.DroppedBytes.Load()
	if etcdResponds(t, fromN1[0], shortWait) || c.stats.DroppedBytes.Load() == dropped ||
		!etcdResponds(t, fromN2[0], longWait) {
		t.Error("with traffic from e1 to n1 cut, want e1's responses to reach n2, and those to n1 to be dropped")
	}
	c.healPartition()

	// Isolate the leader from the other servers.
	leader, err := s.etcd.Leader(ctx)
	if err != nil {
		t.Fatal(err)
	}
	name := s.names[leader]
	isolated := sim.Cut{}
	for _, other := range s.names {
		if other != name {
			isolated[name] = append(isolated[name], other)
			isolated[other] = []string{name}
		}
	}
	c.partition(isolated, relay.Blackhole)
	next := leader
	for next == leader {
		if next, err = s.etcd.Leader(ctx); err != nil {
			t.Fatalf("no new leader was elected after %s was isolated: %v", name, err)
		}
	}
	if etcdResponds(t, fromN1[leader], shortWait) || !etcdResponds(t, fromN1[next], longWait) {
		t.Errorf("want no response from the isolated %s, and a response from the new leader %s",
			name, s.names[next])
	}
	c.healPartition()
	if !etcdResponds(t, fromN1[leader], longWait) {
		t.Errorf("%s does not respond after the partition was healed", name)
	}

	if hit := c.kill([]string{"e1", "e2", "e3"}); len(hit) != 3 || len(c.kill([]string{"e1"})) > 0 ||
		len(c.pause([]string{"e1"})) > 0 {
		t.Errorf("kill(e1, e2, e3) = %v, want all three, and a later kill or pause to have no effect", hit)
	}
	if etcdResponds(t, fromN1[0], shortWait) {
		t.Error("e1 responds after it was killed")
	}
	if hit := s.launchDown(); len(hit) != 3 {
		t.Errorf("launchDown() = %v, want all three servers", hit)
	}
	s.awaitReady(ctx, record.addFinding)
	if hit := c.pause([]string{"e2"}); !slices.Equal(hit, []string{"e2"}) || etcdResponds(t, fromN1[1], shortWait) {
		t.Errorf("pause(e2) = %v, want [e2] and no response from e2", hit)
	}
	if hit := c.resume(); !slices.Contains(hit, "e2") || !etcdResponds(t, fromN1[1], longWait) {
		t.Errorf("resume() = %v, want it to include e2, and a response from e2", hit)
	}
	if len(record.findings) > 0 {
		t.Errorf("findings = %+v, want none", record.findings)
	}
}

// TestOnDynamoDB checks that chat and pay keep their guarantees when the faults also affect their
// DynamoDB server.
func TestOnDynamoDB(t *testing.T) {
	for _, workload := range []string{"pay", "chat"} {
		t.Run(workload, func(t *testing.T) {
			t.Parallel()
			mustPass(t, Options{Workload: workload, Store: dynamoStore, TimeLimit: 8 * time.Second,
				Nemesis: []string{partition, kill, pause, delay}, Interval: 2 * time.Second, Seed: 3,
				Binary: servetest.Program(t, "dongne/full/"+workload)})
		})
	}
}

// TestPostgresFaults checks that the faults really pause, crash and shut down the database server,
// and that the server keeps its data. It does not run chat or pay under these faults, because
// ".ci/run harness" does that.
func TestPostgresFaults(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	record := newRecorder()
	o := Options{NodeCount: 1, Store: postgresStore, Dir: t.TempDir()}
	c, err := newCluster(ctx, &o, record.addFinding)
	closeCluster := sync.OnceFunc(c.close)
	defer closeCluster()
	testcheck.NoError(t, err)
	s, p1 := c.storage, []string{"p1"}
	query := func(statement string) error {
		_, err := s.postgres.SQLAt(ctx, s.postgres.URLAt(c.endpoints("n1")[0]), statement)
		return err
	}
	testcheck.NoError(t, query("CREATE TABLE notes AS SELECT 'still here'"))
	for name, stop := range map[string]func() []string{
		kill:         func() []string { return c.kill(p1) },
		storeRestart: s.shutDown,
	} {
		// The pause and the first stop affect the server. The second stop finds it already down.
		affected := [][]string{c.pause(p1), stop(), stop()}
		if diff := cmp.Diff([][]string{p1, p1, {}}, affected); diff != "" {
			t.Errorf("servers hit by a pause and then %s twice (-want +got):\n%s", name, diff)
		}
		if query("SELECT 1") == nil {
			t.Errorf("the server responds after %s", name)
		}
		s.launchDown()
		s.awaitReady(ctx, record.addFinding)
		testcheck.NoError(t, query("SELECT * FROM notes"))
	}
	closeCluster()
	dump, err := os.ReadFile(filepath.Join(o.Dir, "data", "p1.sql"))
	if !strings.Contains(string(dump), "still here") || len(record.findings) > 0 {
		t.Errorf("dump = %q, %v; findings = %+v; want a dump with the inserted row, and no findings",
			dump, err, record.findings)
	}
}

// TestMarketUnderFaults checks that the example market, and the services that it calls, keep their
// guarantees under faults. The test needs six programs, so it does not apply to a derived project
// that has removed some of them.
func TestMarketUnderFaults(t *testing.T) {
	t.Parallel()
	mustPass(t, Options{Workload: "market", Binary: servetest.Programs(t, packagesOf(tradePrograms)...),
		TimeLimit: 4 * time.Second, Nemesis: []string{kill, partition}, Interval: time.Second, Seed: 4})
}
