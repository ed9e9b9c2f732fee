//go:build system

package services

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"dongne/full/internal/serve/servetest"
	"dongne/full/maelstrom/check"
	"dongne/full/maelstrom/edn"
	"dongne/full/maelstrom/history"
)

// If the environment variable named by stubVariable is set, the test binary acts as a stub service.
// The stub logs that it is listening, and then waits for SIGTERM. If PORT is not 0, it exits with
// an error instead.
const stubVariable = "STAND_IN"

func TestMain(m *testing.M) {
	if os.Getenv(stubVariable) == "" {
		os.Exit(m.Run())
	}
	if port := os.Getenv("PORT"); port != "0" {
		fmt.Printf("PORT=%s: want a number\n", port)
		os.Exit(1)
	}
	ctx, _ := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	fmt.Println(`{"msg":"listening","addr":"127.0.0.1:1"}`)
	<-ctx.Done()
}

// newStubCluster returns a cluster with one stub node, which is not started yet.
func newStubCluster(t *testing.T, addFinding func(history.Finding)) *cluster {
	t.Helper()
	binary, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	c, err := newCluster(t.Context(), &Options{NodeCount: 1, Binary: binary, Dir: t.TempDir()}, addFinding)
	t.Cleanup(c.close)
	if err != nil {
		t.Fatal(err)
	}
	c.nodes["n1"].env = append(c.env("n1"), stubVariable+"=yes")
	return c
}

// TestFailingNodeIsRestartedUntilKilled checks that the harness keeps restarting a node that cannot
// start, until the node is killed. The failed starts are not findings. The only finding is that the
// node is not listening at the end.
func TestFailingNodeIsRestartedUntilKilled(t *testing.T) {
	record := newRecorder()
	c := newStubCluster(t, record.addFinding)
	n := c.nodes["n1"]
	n.env = append(n.env, "PORT=none")
	attempts := make(chan bool, 100)
	n.keepRestarting(t.Context(), record.addFinding, func() { attempts <- true })
	for range 3 {
		<-attempts
	}
	if !n.isUp() || n.isListening() || len(c.downNodes()) > 0 {
		t.Error("after 3 failed starts, want the node to count as up but not listening")
	}
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
	defer cancel()
	c.awaitListening(ctx)
	if len(record.findings) != 1 || record.findings[0].Kind != history.Exited ||
		!strings.Contains(record.findings[0].Text, "n1 was still not listening") {
		t.Errorf("findings = %+v, want one that says that n1 is not listening", record.findings)
	}
	n.kill()
	if n.isUp() {
		t.Error("isUp() = true after kill, want false")
	}
	n.env = append(n.env, "PORT=0")
	n.keepRestarting(t.Context(), record.addFinding, func() {})
	c.awaitListening(t.Context())
	if !n.isListening() || len(record.findings) != 1 {
		t.Errorf("isListening() = %v, findings = %+v; want true and no new finding",
			n.isListening(), record.findings)
	}
}

// mustPass executes a run, and stops the test unless the run is valid.
func mustPass(t *testing.T, o Options) *run {
	t.Helper()
	o.Recovery, o.Dir, o.Log = time.Minute, t.TempDir(), t.Logf
	r, err := execute(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	if results := r.results(); results.Valid != check.True {
		t.Fatalf("the run is not valid:\n%s\n%s",
			strings.Join(results.Reasons, "\n"), edn.AppendIndented(nil, results.Fields))
	}
	return r
}

// TestChatUnderFaults checks that real processes keep their guarantees under all faults, and that the checker
// would notice a single lost message.
func TestChatUnderFaults(t *testing.T) {
	t.Parallel() // these tests mostly wait
	binary := servetest.Program(t, "dongne/full/chat")
	r := mustPass(t, Options{TimeLimit: 4 * time.Second, Nemesis: basicFaults, Interval: time.Second, Seed: 4,
		Binary: binary})
	run := r.history()
	for i, partner := range history.Completions(run.Ops) {
		op := &run.Ops[i]
		outOfOrder := op.Index != i || (i > 0 && op.Time < run.Ops[i-1].Time)
		if partner < 0 || outOfOrder {
			t.Errorf("operation %d has no matching invocation or completion, or is out of order: %+v", i, *op)
		}
	}
	kinds := map[string]bool{}
	for _, f := range run.Faults() {
		kinds[f.Name] = true
		if f.Unfinished {
			t.Errorf("%s since %v was never healed", f.Name, f.From)
		}
	}
	if diff := cmp.Diff(map[string]bool{partition: true, kill: true, pause: true, delay: true}, kinds); diff != "" {
		t.Errorf("kinds of faults (-want +got):\n%s", diff)
	}
	for _, node := range run.Nodes {
		log, err := os.ReadFile(filepath.Join(r.Dir, "node-logs", node+".log"))
		if err != nil || !strings.Contains(string(log), listeningMark) ||
			!strings.Contains(string(log), `"stopped"}`) {
			t.Errorf("log of %s: error %v, %d bytes; "+
				"want a log with the lines \"listening\" and \"stopped\"",
				node, err, len(log))
		}
	}

	// Remove one acknowledged message from a history, and check the run again.
	for _, m := range r.workload.(*chatWorkload).observations.sent {
		if m.posted == definitely && m.deleted == never && m.edited == never {
			h := r.workload.(*chatWorkload).observations.views[0].histories
			h[m.room] = withoutMessage(m.id)(h[m.room])
			results := r.results()
			want := `"` + m.text + `" was acknowledged, but is missing from room ` + m.room + " on n1"
			if results.Valid != check.False || !strings.Contains(results.Reasons[0], want) {
				t.Errorf("after removing %s from n1: verdict %v, reasons %q; "+
					"want an invalid run that names the message", m.text, results.Valid, results.Reasons)
			}
			return
		}
	}
	t.Error("the run has no acknowledged, unchanged message that the test could remove")
}

func TestFailedVerifyInvalidatesRun(t *testing.T) {
	binary := filepath.Join(t.TempDir(), "pay")
	script := "#!/bin/sh\necho \"$1 of $DATA_DIR: slot 7 is bad\"\nexit 1\n"
	if err := os.WriteFile(binary, []byte(script), 0o755); err != nil {
		t.Fatal(err)
	}
	o := Options{Workload: "pay", NodeCount: 1, Binary: binary, Dir: t.TempDir()}
	c, err := newCluster(t.Context(), &o, nil)
	defer c.close()
	if err != nil {
		t.Fatal(err)
	}
	c.nodes["n1"].env = []string{"DATA_DIR=x"}
	r := run{Options: o, record: newRecorder(), cluster: c, nemesis: &nemesis{}}
	r.workload = &chatWorkload{run: &r, observations: *healthyChat()}
	r.verify(t.Context())
	const want = "`pay verify` failed on the data of n1 (exit status 1): verify of x: slot 7 is bad."
	if results := r.results(); results.Valid != check.False || !slices.Contains(results.Reasons, want) {
		t.Errorf("verdict %v, reasons %q; want an invalid run with the output of verify",
			results.Valid, results.Reasons)
	}
}

// A node that is killed from outside the harness is a finding, and so is a node that fails to
// restart.
func TestUnexpectedExitAndFailedRestartAreFindings(t *testing.T) {
	record := newRecorder()
	c := newStubCluster(t, record.addFinding)
	if err := c.start(t.Context(), "n1"); err != nil {
		t.Fatal(err)
	}
	n := c.nodes["n1"]
	if affected := c.pause(c.names); len(affected) != 1 || len(c.resume()) != 1 {
		t.Errorf("pause() = %v, want pause and resume to affect one node", affected)
	}
	n.mu.Lock()
	process, exited := n.process, n.exited
	n.mu.Unlock()
	process.Kill()
	<-exited
	if affected := c.kill(c.names); len(affected) > 0 || len(c.pause(c.names)) > 0 {
		t.Errorf("kill() = %v after the process exited, want kill and pause to affect no node", affected)
	}
	if len(record.findings) != 1 || record.findings[0].Kind != history.Exited || record.findings[0].Node != "n1" ||
		!strings.Contains(record.findings[0].Text, "n1 exited unexpectedly (signal: killed)") ||
		len(record.findings[0].Tail) == 0 {
		t.Errorf("findings = %+v, want one about the unexpected exit of n1, with its last output",
			record.findings)
	}
	// Make the stub fail at startup, and let the nemesis restart it.
	n.env = append(n.env, "PORT=none")
	nemesis := nemesis{cluster: c, record: record, log: t.Logf, faults: map[string]int{}}
	nemesis.heal(t.Context(), []string{kill})
	if len(record.findings) != 3 ||
		!strings.Contains(record.findings[2].Text, "a restart failed: cannot start n1: it exited before") ||
		!strings.Contains(strings.Join(record.findings[1].Tail, "\n"), "PORT") {
		t.Errorf("findings = %+v, want two more: the exit with the error about PORT, "+
			"and the failed restart",
			record.findings)
	}
	r := run{record: record, cluster: c, nemesis: &nemesis}
	r.workload = &chatWorkload{run: &r, observations: *healthyChat()}
	if results := r.results(); results.Valid != check.False ||
		!strings.Contains(results.Reasons[0], "exited unexpectedly") {
		t.Errorf("verdict %v, reasons %q; want an invalid run with an unexpected exit",
			results.Valid, results.Reasons)
	}
}

func TestRunFailsWithoutBinaryOrWhenCanceled(t *testing.T) {
	o := Options{Dir: t.TempDir(), NodeCount: 1, Binary: filepath.Join(t.TempDir(), "none")}
	if _, err := Run(t.Context(), o); err == nil || !strings.Contains(err.Error(), "start n1: fork/exec ") {
		t.Errorf("Run(missing binary) = %v, want a fork/exec error for n1", err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := Run(ctx, Options{Dir: t.TempDir()}); !errors.Is(err, context.Canceled) {
		t.Errorf("Run(canceled context) = %v, want context.Canceled", err)
	}
}
