package maelstromtest

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"reflect"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"dongne/full/maelstrom/history"
	"dongne/full/maelstrom/workload"

	"github.com/google/go-cmp/cmp"
	maelstrom "github.com/jepsen-io/maelstrom/demo/go"
)

func echo(n *maelstrom.Node) {
	n.Handle("echo", func(m maelstrom.Message) error {
		var body map[string]any
		if err := json.Unmarshal(m.Body, &body); err != nil {
			return err
		}
		body["type"] = "echo_ok"
		return n.Reply(m, body)
	})
}

// chattyEcho is an echo node that periodically sends its request count to the other nodes, and
// writes it to lin-kv.
func chattyEcho(n *maelstrom.Node) {
	// The channel holds the count. It also serves as a lock, because only one goroutine at a time
	// can take the count out.
	requests := make(chan int, 1)
	requests <- 0
	n.Handle("echo", func(m maelstrom.Message) error {
		requests <- 1 + <-requests
		return n.Reply(m, map[string]any{"type": "echo_ok", "echo": json.RawMessage(bodyField(m, "echo"))})
	})
	n.Handle("count", func(maelstrom.Message) error { return nil })
	go func() {
		for range time.Tick(70 * time.Millisecond) {
			count := <-requests
			requests <- count
			for _, to := range n.NodeIDs() {
				if to != n.ID() {
					n.Send(to, map[string]any{"type": "count", "count": count})
				}
			}
			n.RPC("lin-kv", map[string]any{"type": "write", "key": n.ID(), "value": count},
				func(maelstrom.Message) error { return nil })
		}
	}()
}

func bodyField(m maelstrom.Message, name string) json.RawMessage {
	var all map[string]json.RawMessage
	json.Unmarshal(m.Body, &all)
	return all[name]
}

// recordRun runs a node like Check, but returns the record of the run without checking it.
func recordRun(t *testing.T, load Workload, node func(*maelstrom.Node), options ...Option) (*history.Run, error) {
	t.Helper()
	c, err := configure(load, options)
	if err != nil {
		t.Fatal(err)
	}
	w, err := newWorld(c, node)
	if err != nil {
		t.Fatal(err)
	}
	if err := runInBubble(t, w); err != nil {
		return nil, err
	}
	return w.result(), nil
}

// The same seed gives the same history, except under the race detector, where handlers run
// concurrently on purpose.
func TestSameSeedSameHistory(t *testing.T) {
	if raceDetector {
		return
	}
	run := func(seed uint64) *history.Run {
		r, err := recordRun(t, Echo, chattyEcho, Seed(seed), TimeLimit(5*time.Second),
			Faults("partition", "pause", "kill"))
		if err != nil {
			t.Fatal(err)
		}
		return r
	}
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(2))
	first := run(7)
	// Repeat the run with one thread instead of two.
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	second := run(7)
	if !reflect.DeepEqual(first, second) { // cmp.Diff is slow, so it runs only on failure
		t.Errorf("seed 7 again: mismatch (-first +second):\n%s", cmp.Diff(first, second))
	}
	if reflect.DeepEqual(first.Ops, run(8).Ops) {
		t.Error("seeds 7 and 8 gave the same history, want different ones")
	}
	if first.Journal.Dropped == 0 {
		t.Error("the partitions dropped nothing, want some dropped messages")
	}
}

func TestCheckFailsIfNodeDoesNotStart(t *testing.T) {
	for name, c := range map[string]struct {
		node func(*maelstrom.Node)
		want string
	}{
		"never replies": {func(*maelstrom.Node) { select {} }, "n0 failed to start: no reply to init within 10s"},
		"rejects init": {func(n *maelstrom.Node) {
			n.Handle("init", func(maelstrom.Message) error {
				return maelstrom.NewRPCError(maelstrom.TemporarilyUnavailable, "not today")
			})
		}, "not today"},
	} {
		t.Run(name, func(t *testing.T) {
			if _, err := Check(t, Echo, c.node); err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("Check = %v, want %q", err, c.want)
			}
		})
	}
}

// The error of a failed run shows the error replies. It also shows the log of a node that left
// requests without a reply.
func TestFailureShowsErrorsAndLog(t *testing.T) {
	store := t.TempDir()
	_, err := Check(t, Echo, func(n *maelstrom.Node) {
		n.Handle("echo", func(maelstrom.Message) error {
			if n.ID() == "n0" {
				return maelstrom.NewRPCError(1007, "\x1b[2Jnot today")
			}
			log.Print("CAS failed!")
			return nil
		})
	}, Nodes(2), TimeLimit(time.Second), Store(store))
	for _, want := range []string{
		" × error 1007: \uFFFD[2Jnot today\n", "got no reply in time from n1\n",
		"CAS failed!\n    Full log: " + store,
	} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("Check = %v, want %q", err, want)
		}
	}
}

// A node exits if it has no handler for a request. Its log is in the report.
func TestNodeExitIsReportedWithLog(t *testing.T) {
	store := t.TempDir()
	_, err := Check(t, Echo, func(n *maelstrom.Node) {
		n.Handle("init", func(maelstrom.Message) error {
			log.Printf("my name is %s", n.ID())
			return nil
		})
	}, Store(store))
	if err == nil || !strings.Contains(err.Error(), "exited unexpectedly: Run returned: No handler for") {
		t.Errorf("Check() of a node without handlers = %v, want an unexpected exit", err)
	}
	if err != nil && !strings.Contains(err.Error(), store) {
		t.Errorf("Check() = %v, want the path of a report under %s", err, store)
	}
	for _, node := range []string{"n0", "n4"} {
		text, err := os.ReadFile(filepath.Join(store, "latest", "node-logs", node+".log"))
		want := "my name is " + node + "\n"
		if err != nil || !strings.HasSuffix(string(text), want) || strings.Count(string(text), "\n") != 1 {
			t.Errorf("%s's log is %q, %v; want one line that ends with %q", node, text, err, want)
		}
	}
}

// A later Go might not print the label that identifies a node's goroutines.
func TestMissingLogIsExplained(t *testing.T) {
	interceptLog() // so that it does not override the next line
	t.Setenv("GODEBUG", "tracebacklabels=0")
	_, err := Check(t, Echo, func(n *maelstrom.Node) {
		n.Handle("echo", func(maelstrom.Message) error { return nil })
	}, Nodes(1), TimeLimit(time.Second), Store(t.TempDir()))
	for line := range strings.Lines(missingLogNotice) {
		if want := strings.TrimSpace(line); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("Check() = %v, want an error with %q", err, want)
		}
	}
}

func TestKilledOrPausedNodeNeedNotReply(t *testing.T) {
	for seed := range uint64(5) {
		Run(t, Echo, echo, Faults("kill", "pause"), FaultInterval(time.Second), Seed(seed))
	}
}

// The run is shorter than the timeout of a request that the first kill leaves unanswered.
func TestClientsReturnToRestartedNode(t *testing.T) {
	countsInMemory := func(n *maelstrom.Node) {
		var count atomic.Int64
		n.Handle("generate", func(m maelstrom.Message) error {
			return n.Reply(m, map[string]any{"type": "generate_ok", "id": count.Add(1)})
		})
	}
	_, err := Check(t, UniqueIDs, countsInMemory, Nodes(1), Rate(100), TimeLimit(4*time.Second),
		Faults("kill"), FaultInterval(500*time.Millisecond), Store(t.TempDir()))
	if err == nil || !strings.Contains(err.Error(), "the run is invalid") {
		t.Errorf("Check() = %v, want an invalid run", err)
	}
}

func TestReplyMayHaveHugeMsgID(t *testing.T) {
	Run(t, Echo, func(n *maelstrom.Node) {
		n.Handle("echo", func(m maelstrom.Message) error {
			return n.Reply(m, map[string]any{
				"type": "echo_ok", "echo": bodyField(m, "echo"), "msg_id": json.Number("9223372036854775808"),
			})
		})
	}, TimeLimit(time.Second))
}

func TestRunWithoutOperationsIsUnknown(t *testing.T) {
	_, err := Check(t, Echo, echo, Rate(0), Store(t.TempDir()))
	if err == nil || !strings.Contains(err.Error(), "the verdict is unknown\n  - the run tested nothing") {
		t.Errorf("Check() without operations = %v, want an unknown verdict", err)
	}
}

func TestBlockingStacks(t *testing.T) {
	stack := func(id int, state string) string {
		return fmt.Sprintf("goroutine %d [%s]:\nmain.f()\n\tf.go:%d", id, state, id)
	}
	all := []string{
		stack(1, "running"),
		stack(2, "chan receive (durable), synctest bubble 3"),
		stack(3, "chan receive, synctest bubble 3"), // stops virtual time
		stack(4, "synctest.Wait (durable), synctest bubble 3"),
		stack(5, "sync.Mutex.Lock, 2 minutes, synctest bubble 3"), // stops virtual time
		stack(6, "IO wait"),
	}
	if diff := cmp.Diff([]string{all[2], all[4]}, blockingStacks(strings.Join(all, "\n\n"))); diff != "" {
		t.Errorf("blockingStacks() mismatch (-want +got):\n%s", diff)
	}
}

func TestInvalidOptionsAreRejected(t *testing.T) {
	for want, options := range map[string][]Option{
		"Nodes(0)":                {Nodes(0)},
		`Faults("flood")`:         {Faults("partition", "flood")},
		`unknown topology "ring"`: {Topology("ring")},
		"Availability(2)":         {Availability(2)},
		"FaultInterval(0s)":       {FaultInterval(0)},
		`"hopeful"`:               {Consistency("hopeful")},
		"Latency(0s)":             {Latency(0)},
		"TimeLimit(-1s)":          {Rate(-1), TimeLimit(-time.Second)},
	} {
		if _, err := Check(t, Echo, echo, options...); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("Check() with an invalid option = %v, want %q", err, want)
		}
	}
	_, err := Check(t, "tetris", echo)
	if err == nil || !strings.Contains(err.Error(), `unknown workload "tetris"`) {
		t.Errorf("Check() of an unknown workload = %v, want an error that names it", err)
	}
}

func TestEveryWorkloadHasItsConstant(t *testing.T) {
	all := []string{string(Bank), string(Broadcast), string(Echo), string(GCounter), string(GSet),
		string(Kafka), string(LinKV), string(PNCounter),
		string(TxnListAppend), string(TxnRWRegister), string(UniqueIDs)}
	if diff := cmp.Diff(workload.Names(), all); diff != "" {
		t.Errorf("workloads mismatch (-workload.Names +constants):\n%s", diff)
	}
}

func TestReplayCommand(t *testing.T) {
	if got, want := replayCommand("TestCounter/seed_3"), "go test -run '^TestCounter$/^seed_3$'"; got != want {
		t.Errorf("replayCommand() = %s, want %s", got, want)
	}
}

// Messages that arrive while a node is starting are delivered afterwards, and time still advances.
func TestMessageToStartingNodeDoesNotStallRun(t *testing.T) {
	slow := func(n *maelstrom.Node) {
		echo(n)
		n.Handle("hello", func(maelstrom.Message) error { return nil })
		n.Handle("init", func(maelstrom.Message) error {
			if n.ID() != "n0" {
				return n.Send("n0", map[string]any{"type": "hello"})
			}
			time.Sleep(time.Second)
			return nil
		})
	}
	_, err := recordRun(t, Echo, slow, Nodes(2), TimeLimit(time.Second))
	if err != nil {
		t.Error(err)
	}
}

// Whenever a node starts, it is allowed to send requests to services and other nodes before it
// replies to init. Client requests are held until it has replied.
func TestNodeMaySendRequestsBeforeInitOK(t *testing.T) {
	node := func(n *maelstrom.Node) {
		var ready atomic.Bool
		n.Handle("hello", func(m maelstrom.Message) error { return n.Reply(m, map[string]any{"type": "hello_ok"}) })
		n.Handle("init", func(maelstrom.Message) error {
			if err := maelstrom.NewSeqKV(n).Write(context.Background(), n.ID(), 0); err != nil {
				return err
			}
			for _, other := range n.NodeIDs() {
				if _, err := n.SyncRPC(context.Background(), other, map[string]any{"type": "hello"}); err != nil {
					return err
				}
			}
			ready.Store(true)
			return nil
		})
		n.Handle("echo", func(m maelstrom.Message) error {
			if !ready.Load() {
				t.Errorf("%s received a client request before it replied to init", n.ID())
			}
			return n.Reply(m, map[string]any{"type": "echo_ok", "echo": bodyField(m, "echo")})
		})
	}
	run, err := recordRun(t, Echo, node, Rate(100), Latency(10*time.Millisecond), Faults("kill"),
		FaultInterval(time.Second))
	if err != nil {
		t.Fatal(err)
	}
	if kills := run.Faults(); len(kills) == 0 || kills[0].Unfinished || len(run.Findings) > 0 {
		t.Errorf("the run has the findings %+v and the kills %+v; "+
			"want no findings, and a kill that was followed by a restart", run.Findings, kills)
	}
}
