// Package maelstromtest tests a Maelstrom node under go test. The node must use the official Go
// library, github.com/jepsen-io/maelstrom/demo/go.
//
// [Run] starts several copies of the node in one process, with the same clients, services, network,
// faults and checkers as "maelstrom test". It uses the virtual time of testing/synctest, so a run
// takes much less time than it simulates.
//
// Put the node's handlers in a function, and pass that function to Run:
//
//	func node(n *maelstrom.Node) {
//		n.Handle("echo", func(m maelstrom.Message) error {
//			var body map[string]any
//			if err := json.Unmarshal(m.Body, &body); err != nil {
//				return err
//			}
//			body["type"] = "echo_ok"
//			return n.Reply(m, body)
//		})
//	}
//
//	func main() {
//		n := maelstrom.NewNode()
//		node(n)
//		log.Fatal(n.Run())
//	}
//
//	func TestEcho(t *testing.T) {
//		maelstromtest.Run(t, maelstromtest.Echo, node, maelstromtest.Faults("partition"))
//	}
//
// The node's function is called once for each node, and again when a killed node restarts. If the
// function does not call n.Run itself, the harness calls n.Run after the function returns. The
// function is free to start goroutines, sleep, and use timers and contexts.
//
// # Requirements for a node
//
// Virtual time advances only when every goroutine is waiting for another goroutine, a timer or a
// message. A goroutine stops the clock if it runs a busy loop or blocks on anything else: a file,
// the network, a channel created outside the function, or a mutex whose holder is sleeping. After
// 30 seconds without progress, the test fails and prints the stack of such a goroutine.
//
// All nodes run in one process, so they must not share variables. A panic or a call to log.Fatal
// terminates the entire test binary. Output of package log is prefixed with the node's name, and is
// saved in the report.
//
// # Determinism
//
// The seed determines the operations, faults, latencies and start times. A node receives one
// message at a time, and gets the next one when all its goroutines are blocked again. Messages that
// several nodes send at the same instant are processed in node order. If a node's behavior depends
// only on its messages and the time, the same seed gives the same history on any machine.
//
// The node itself can still introduce nondeterminism: map iteration order, a select with several
// ready cases, unseeded random numbers, or goroutines that wake at the same instant.
//
// With -race, runs are not deterministic. The harness holds messages for up to 10 ms and delivers
// them together, so that handlers run concurrently and the race detector can find a missing lock.
//
// # Differences from real processes
//
//   - A pause holds back a node's incoming and outgoing messages, but its timers keep running.
//   - The goroutines of a killed node keep running, but their output is discarded.
//   - Nodes have no disk. State survives a kill only if it is stored outside the function.
//   - Text that a node writes to os.Stdout, for example with fmt.Println, is not sent as a message.
//   - All nodes have the same clock, which starts in the year 2000.
package maelstromtest

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	maelstrom "github.com/jepsen-io/maelstrom/demo/go"

	"dongne/full/maelstrom/check"
	"dongne/full/maelstrom/explain"
	"dongne/full/maelstrom/history"
	"dongne/full/maelstrom/nodelog"
	"dongne/full/maelstrom/report"
)

// A Workload selects the requests that clients send, and the rules that the replies must satisfy.
// Run "maelstrom doc" for a description of each.
type Workload string

// The workloads of "maelstrom test".
const (
	Bank          Workload = "bank"
	Broadcast     Workload = "broadcast"
	Echo          Workload = "echo"
	GCounter      Workload = "g-counter"
	GSet          Workload = "g-set"
	Kafka         Workload = "kafka"
	LinKV         Workload = "lin-kv"
	PNCounter     Workload = "pn-counter"
	TxnListAppend Workload = "txn-list-append"
	TxnRWRegister Workload = "txn-rw-register"
	UniqueIDs     Workload = "unique-ids"
)

// Figures holds the measurements of a run.
type Figures struct {
	// Operations is the number of operations that clients started.
	Operations int

	// MessagesPerOperation is the number of messages divided by the number of operations. Only
	// messages between two nodes, or between a node and a service, are counted.
	MessagesPerOperation float64

	// StableMedian and StableMax are the median and maximum time from the acknowledgement of a
	// value until every read includes it. They are set only for Broadcast and GSet.
	StableMedian, StableMax time.Duration
}

// Run tests a node with a workload, and returns the run's measurements. It fails the test if the
// run is invalid, or if the verdict is unknown, for example because the run tested nothing. The
// failure message has the reasons and the path of a report.
func Run(t *testing.T, load Workload, node func(*maelstrom.Node), options ...Option) Figures {
	t.Helper()
	figures, err := Check(t, load, node, options...)
	if err != nil {
		t.Error(err)
	}
	return figures
}

// Check is like [Run], but returns the failure as an error instead of failing the test.
func Check(t *testing.T, load Workload, node func(*maelstrom.Node), options ...Option) (Figures, error) {
	t.Helper()
	c, err := configure(load, options)
	if err != nil {
		return Figures{}, fmt.Errorf("maelstromtest: %w", err)
	}
	w, err := newWorld(c, node)
	if err != nil {
		return Figures{}, fmt.Errorf("maelstromtest: %w", err)
	}
	if err := runInBubble(t, w); err != nil {
		return Figures{}, fmt.Errorf("%s, seed %d: %w", load, c.seed, err)
	}
	run := w.result()
	results := check.Check(run, check.Options{
		Availability:    c.availability,
		FaultsRequested: len(c.faults) > 0,
		Fresh:           c.staleness >= 0,
		Staleness:       max(0, c.staleness),
		Models:          c.models,
		PlannedOps:      int(c.rate * c.timeLimit.Seconds()),
	})
	run.Settings = append(run.Settings, history.Setting{Name: "program", Value: t.Name()})
	if lines := failedRequests(run); results.Valid == check.True && len(lines) > 0 {
		t.Logf("%s, seed %d: valid, but not every request succeeded\n%s",
			load, c.seed, strings.Join(lines, "\n"))
	}
	if results.Valid == check.True && c.reportDir == "" {
		return extractFigures(results), nil
	}
	causes := explain.Causes(run, results)
	dir, err := w.writeReport(run, results, report.Options{Replay: replayCommand(t.Name()), Causes: causes})
	if err != nil {
		return Figures{}, fmt.Errorf("maelstromtest: %w", err)
	}
	return extractFigures(results), w.verdictError(run, results, causes, dir)
}

// replayCommand returns the command line that runs the test again.
func replayCommand(test string) string {
	parts := strings.Split(test, "/")
	for i, p := range parts {
		parts[i] = "^" + regexp.QuoteMeta(p) + "$"
	}
	return "go test -run '" + strings.Join(parts, "/") + "'"
}

// writeReport writes the report, and returns its directory.
func (w *world) writeReport(run *history.Run, results check.Results, o report.Options) (string, error) {
	store := w.reportDir
	if store == "" {
		store = filepath.Join(os.TempDir(), "maelstrom")
	}
	dir, err := report.Create(store, run.Workload, time.Now())
	if err != nil {
		return "", err
	}
	logs := filepath.Join(dir, "node-logs")
	err = os.Mkdir(logs, 0o755)
	for _, h := range w.hosts {
		err = errors.Join(err, os.WriteFile(filepath.Join(logs, h.name+".log"), h.log.bytes(), 0o644))
	}
	return dir, errors.Join(err, report.Write(dir, run, results, o))
}

// failedRequests returns lines about the run's error replies and timeouts.
func failedRequests(run *history.Run) (lines []string) {
	for _, line := range append(report.ErrorReplies(run), report.Timeouts(run)) {
		if line != "" {
			lines = append(lines, "  "+line)
		}
	}
	return lines
}

// verdictError returns an error that describes why the run did not pass, and points to its report
// in dir. It returns nil if the run is valid.
func (w *world) verdictError(
	run *history.Run, results check.Results, causes []explain.Cause, dir string,
) error {
	verdict := "the run is invalid"
	switch results.Valid {
	case check.True:
		return nil
	case check.Unknown:
		verdict = "the verdict is unknown"
	}
	lines := []string{fmt.Sprintf("%s, seed %d: %s", w.workload, w.seed, verdict)}
	for _, c := range causes {
		lines = append(lines, "  Why: "+strings.TrimSpace(c.Text+" "+c.More), "       To do: "+c.Advice)
	}
	for _, reason := range results.Reasons {
		lines = append(lines, "  - "+reason)
	}
	lines = append(lines, failedRequests(run)...)
	lines = append(lines, report.Evidence(dir, run)...)
	lines = append(lines, "  report: "+filepath.Join(dir, "index.html"))
	for i, line := range lines {
		lines[i] = nodelog.Indented(line)
	}
	return errors.New(strings.Join(lines, "\n"))
}

func extractFigures(results check.Results) Figures {
	perOp, _ := results.Fields.In("net", "servers").Get("msgs-per-op").(float64)
	stable := results.Fields.In("workload", "stable-latencies") // by quantile
	return Figures{
		Operations:           results.Fields.In("stats").Int("count"),
		MessagesPerOperation: perOp,
		StableMedian:         time.Duration(stable.Int("0.5")) * time.Millisecond,
		StableMax:            time.Duration(stable.Int("1")) * time.Millisecond,
	}
}
