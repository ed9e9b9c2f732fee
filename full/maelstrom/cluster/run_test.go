//go:build system

package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	testnode "dongne/full/maelstrom/cluster/testdata/node"
	"dongne/full/maelstrom/history"
	"dongne/full/maelstrom/interpreter"
	"dongne/full/maelstrom/network"
	"dongne/full/maelstrom/sim"
	"dongne/full/maelstrom/workload"
)

// nodeEnvVar is set for child processes. It makes the test binary act as the node in testdata.
const nodeEnvVar = "MAELSTROM_TEST_NODE"

func TestMain(m *testing.M) {
	if os.Getenv(nodeEnvVar) != "" {
		testnode.Main()
		return
	}
	os.Setenv(nodeEnvVar, "yes")
	os.Exit(m.Run())
}

// nodeProgram returns the path of a program that acts as the node in testdata.
func nodeProgram(t testing.TB) string {
	t.Helper()
	path, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	return path
}

func countOps(ops []history.Op, want history.Type) (n int) {
	for _, op := range ops {
		if op.Type == want && op.Process != history.Nemesis {
			n++
		}
	}
	return n
}

func TestRunRecordsOperationsMessagesAndLogs(t *testing.T) {
	c, _ := echoConfig(t, nodeProgram(t), "echo")
	var sent, taken, stderr lineLog
	c.Sent = func(m *network.Message) { sent.add(string(m.Body)) }
	c.Taken = func(m *network.Message) { taken.add(string(m.Body)) }
	c.Stderr = stderr.add
	statuses := 0
	c.Progress = func(s Status) { statuses++ }
	r, err := Run(t.Context(), c)
	if err != nil || len(r.Findings) > 0 {
		t.Fatalf("Run() = %v with findings %+v, want no error and no findings", err, r.Findings)
	}
	invoked := countOps(r.Ops, history.Invoke)
	if invoked == 0 || countOps(r.Ops, history.OK) != invoked {
		t.Errorf("got %d invocations and %d ok completions, want the same positive number",
			invoked, countOps(r.Ops, history.OK))
	}
	// Each of the 2 inits and each operation has a request and a reply.
	want := history.Count{Sent: 4 + 2*invoked, Received: 4 + 2*invoked}
	if r.Journal.All != want || r.Journal.Clients != want ||
		len(sent.all) != want.Sent || len(taken.all) != want.Received {
		t.Errorf("the journal counts %+v, and the callbacks saw %d sent and %d received; want %+v",
			r.Journal.All, len(sent.all), len(taken.all), want)
	}
	if r.Elapsed < c.Interpreter.TimeLimit || statuses == 0 ||
		len(stderr.all) != 4 || !strings.HasPrefix(stderr.all[0], "n") {
		t.Errorf("got elapsed %v, %d statuses, stderr %q; "+
			"want the time limit, some statuses, 4 lines with node names",
			r.Elapsed, statuses, stderr.all)
	}
	for _, name := range c.Nodes {
		log, err := os.ReadFile(filepath.Join(c.Dir, "node-logs", name+".log"))
		if want := "started as " + name + "\nended as " + name + "\n"; err != nil || string(log) != want {
			t.Errorf("log of %s: %q, %v, want %q", name, log, err, want)
		}
	}
}

// A node that exits gets a finding with its last output, and the run ends when no node is left.
func TestNodeExitIsReported(t *testing.T) {
	c, log := echoConfig(t, nodeProgram(t), "exits")
	c.Interpreter.TimeLimit = time.Hour
	r, err := Run(t.Context(), c)
	if err != nil || len(r.Findings) != len(c.Nodes) {
		t.Fatalf("Run() = %v with findings %+v, want no error and one finding per node", err, r.Findings)
	}
	f := r.Findings[0]
	if f.Kind != history.Exited || !strings.Contains(f.Text, "exited unexpectedly: exit status 3") ||
		!slices.Contains(f.Tail, "stderr: giving up") {
		t.Errorf("finding = %+v, want exit status 3 and the node's stderr", f)
	}
	if !slices.Contains(log.all, "! "+f.Text) {
		t.Errorf("log = %q, want it to contain the finding", log.all)
	}
}

// A node may send requests to services and other nodes before it replies to init, even to a node
// that is among the last to start.
func TestNodeMaySendRequestsBeforeInitOK(t *testing.T) {
	c, _ := echoConfig(t, nodeProgram(t), "requests-during-init")
	c.Nodes = nil
	for i := range maxConcurrentStarts + 2 {
		c.Nodes = append(c.Nodes, fmt.Sprintf("n%d", i))
	}
	c.Interpreter.Nodes = c.Nodes
	r, err := Run(t.Context(), c)
	if err != nil || len(r.Findings) > 0 || countOps(r.Ops, history.OK) == 0 {
		t.Errorf("Run() = %v with findings %+v and %d ok operations, want a clean run",
			err, r.Findings, countOps(r.Ops, history.OK))
	}
}

func TestRestartSuspendsStorePartition(t *testing.T) {
	c, _ := echoConfig(t, nodeProgram(t), "requests-during-init")
	cut := sim.Cut{"seq-kv": {"n0"}}
	c.Interpreter.TimeLimit = time.Hour
	c.Interpreter.Script = &interpreter.Script{Faults: []interpreter.ScriptedFault{
		{Fault: interpreter.Fault{F: "start-store-partition", Kind: "store-partition", Begin: true, Cut: cut}},
		{Fault: interpreter.Fault{F: "kill", Kind: "kill", Begin: true, Nodes: []string{"n0"}}, For: 1},
	}}
	interrupt := make(chan struct{})
	c.Interrupt = interrupt
	c.Fault = func(_ time.Duration, f *interpreter.Fault) {
		if f.F == "start" {
			close(interrupt) // The run still waits for the restart.
		}
	}
	r, err := Run(t.Context(), c)
	if err != nil || len(r.Findings) > 0 {
		t.Fatalf("Run() = %v with findings %+v, want a clean run", err, r.Findings)
	}

	request := network.Message{Src: "n0", Dest: "seq-kv", Body: json.RawMessage(`{}`)}
	if _, err := c.Network.Send(time.Hour, request); err != nil {
		t.Fatal(err)
	}
	if _, delivered := c.Network.Take(time.Hour, "seq-kv"); delivered {
		t.Error("n0 reaches seq-kv after the restart, want the partition to continue")
	}
}

// The second request is sent as the restart begins, and must reach the new process.
func TestRequestWaitsForRestart(t *testing.T) {
	c, _ := echoConfig(t, nodeProgram(t), "echo")
	c.Interpreter.TimeLimit, c.Interpreter.Timeout = time.Hour, time.Minute
	echo := interpreter.ScriptedOp{F: "echo", Value: json.RawMessage(`"hello"`)}
	kill := interpreter.Fault{F: "kill", Kind: "kill", Begin: true, Nodes: []string{"n0"}}
	c.Interpreter.Script = &interpreter.Script{
		Faults: []interpreter.ScriptedFault{{Fault: kill, For: 1}},
		Ops:    []interpreter.ScriptedOp{echo, echo},
	}
	interrupt := make(chan struct{})
	c.Interrupt = interrupt
	c.Fault = func(_ time.Duration, f *interpreter.Fault) {
		if f.F == "start" {
			close(interrupt)
		}
	}
	r, err := Run(t.Context(), c)
	if err != nil {
		t.Fatal(err)
	}
	if countOps(r.Ops, history.OK) == 0 {
		t.Errorf("the history is %+v, want a successful request", r.Ops)
	}
}

func TestScriptWithoutShebangRunsInShell(t *testing.T) {
	c, _ := echoConfig(t, writeScript(t, "exec "+nodeProgram(t)+" $1"), "echo")
	r, err := Run(t.Context(), c)
	if err != nil || len(r.Findings) > 0 || countOps(r.Ops, history.OK) == 0 {
		t.Errorf("Run() = %v with findings %+v and %d ok operations, want a clean run",
			err, r.Findings, countOps(r.Ops, history.OK))
	}
}

func TestRunFailsIfNodeDoesNotStart(t *testing.T) {
	program := nodeProgram(t)
	for mode, want := range map[string][]string{
		"exits-during-init": {"failed to start: the process exited (exit status 1) before it replied to init",
			"no configuration"},
		"rejects-init": {`replied to init with {"code":10`},
	} {
		c, _ := echoConfig(t, program, mode)
		r, err := Run(t.Context(), c)
		for _, w := range want {
			if err == nil || !strings.Contains(err.Error(), w) {
				t.Errorf("%s: error %v, want one with %q", mode, err, w)
			}
		}
		if r == nil {
			t.Errorf("%s: Run() returned no record, want a partial one", mode)
		}
	}
	c, _ := echoConfig(t, writeScript(t, "print('no interpreter is named')"), "echo")
	_, err := Run(t.Context(), c)
	if err == nil || !strings.Contains(err.Error(), "was run by /bin/sh, because it has no first line") {
		t.Errorf("Run() of a Python script without #! = %v, want a hint about /bin/sh", err)
	}
	c, _ = echoConfig(t, writeScript(t, "\x7fELF\x02\x01\x01\x00"), "echo")
	if _, err := Run(t.Context(), c); !errors.Is(err, syscall.ENOEXEC) {
		t.Errorf("Run() of a binary for another machine = %v, want ENOEXEC", err)
	}
	c, _ = echoConfig(t, filepath.Join(t.TempDir(), "nowhere"), "echo")
	if _, err := Run(t.Context(), c); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("Run() of a missing program = %v, want ErrNotExist", err)
	}
}

func TestInterrupted(t *testing.T) {
	program := nodeProgram(t)
	// runInterrupted interrupts the run when the first message that satisfies interruptAt is
	// delivered.
	runInterrupted := func(mode string, interruptAt func(*network.Message) bool) (*history.Run, error) {
		c, _ := echoConfig(t, program, mode)
		c.Interpreter.TimeLimit = time.Hour
		interrupt := make(chan struct{})
		once := sync.OnceFunc(func() { close(interrupt) })
		c.Interrupt = interrupt
		c.Taken = func(m *network.Message) {
			if interruptAt(m) {
				once()
			}
		}
		return Run(t.Context(), c)
	}
	r, err := runInterrupted("echo", func(m *network.Message) bool { return m.ID == 20 })
	if err != nil || !r.Interrupted || countOps(r.Ops, history.OK) == 0 ||
		countOps(r.Ops, history.OK) != countOps(r.Ops, history.Invoke) {
		t.Errorf("Run() = %v, interrupted %v, %d of %d operations ok; want all invocations to complete",
			err, r.Interrupted, countOps(r.Ops, history.OK), countOps(r.Ops, history.Invoke))
	}
	_, err = runInterrupted("ignores-init", func(*network.Message) bool { return true })
	if !errors.Is(err, errInterrupted) {
		t.Errorf("Run() interrupted during startup = %v, want errInterrupted", err)
	}

	c, _ := echoConfig(t, program, "ignores-requests") // its clients would wait a minute for their timeout
	ctx, cancel := context.WithCancel(t.Context())
	c.Taken = func(m *network.Message) {
		if strings.Contains(string(m.Body), `"echo"`) {
			cancel()
		}
	}
	if _, err := Run(ctx, c); !errors.Is(err, context.Canceled) {
		t.Errorf("Run() with a canceled context = %v, want context.Canceled", err)
	}
}

// A killed node keeps its data directory, gets a new init, and serves requests again. A paused node
// continues when it is resumed. The node in this test counts its requests on disk and replies with
// the count, so the count must keep growing across restarts.
func TestNodesRecoverFromKillAndPause(t *testing.T) {
	c, _ := echoConfig(t, nodeProgram(t), "counts-on-disk")
	addSetupAndFinalRequests(&c)
	c.Interpreter.Kinds = []string{"kill", "pause"}
	c.Interpreter.TimeLimit, c.Interpreter.Timeout = time.Second, time.Second
	r, err := Run(t.Context(), c)
	if err != nil || len(r.Findings) > 0 && r.Findings[0].Kind != history.LateReply {
		t.Fatalf("Run() = %v with findings %+v, want no error and only late replies", err, r.Findings)
	}
	lastCount := map[string]int{"n0": 1, "n1": 1} // the setup request counts too
	repliedAtEnd := map[string]bool{}
	kills := 0
	for _, op := range r.Ops {
		switch {
		case op.F == "kill" && op.Value != nil:
			kills++
		case op.Type == history.OK:
			repliedAtEnd[op.Node] = repliedAtEnd[op.Node] || op.Final
			var body struct{ Echo string }
			if err := json.Unmarshal(op.Value, &body); err != nil {
				t.Fatal(err)
			}
			var n int
			fmt.Sscan(body.Echo, &n)
			if n <= lastCount[op.Node] {
				t.Errorf("%s returned the count %d after %d, want it to grow because its directory survives",
					op.Node, n, lastCount[op.Node])
			}
			lastCount[op.Node] = n
		}
	}
	if kills == 0 || !repliedAtEnd["n0"] || !repliedAtEnd["n1"] {
		t.Errorf("got %d kills and final replies from %v, want some kills and replies from n0 and n1",
			kills, repliedAtEnd)
	}
}

// addSetupAndFinalRequests makes a run send each node one request before all faults, and one after
// them.
func addSetupAndFinalRequests(c *Config) {
	c.Interpreter.Workload.Setup = map[string]string{"type": "echo", "echo": "before"}
	c.Interpreter.Workload.Final = workload.Invocation{F: "echo", Value: []byte(`"after"`)}
}

// The harness explains why a node's replies do not arrive, both at init and later. It does not wait
// until the node counts as stuck.
func TestUndeliveredRepliesAreExplained(t *testing.T) {
	program := nodeProgram(t)
	for mode, want := range map[string]history.Finding{
		"omits-newline":     {Kind: history.BadLine, Text: "printed a message without a trailing newline"},
		"replies-to-itself": {Kind: history.BadAddress, Text: "sent a reply to itself"},
	} {
		c, _ := echoConfig(t, program, mode)
		c.Interpreter.Timeout, c.StuckAfter = 100*time.Millisecond, time.Hour
		r, err := Run(t.Context(), c)
		if err != nil || len(r.Findings) == 0 {
			t.Fatalf("%s: Run() = %v with findings %+v, want no error and some findings", mode, err, r.Findings)
		}
		for _, f := range r.Findings {
			if f.Kind != want.Kind || !strings.Contains(f.Text, want.Text) ||
				!strings.Contains(f.Line, `"type":"echo_ok"`) {
				t.Errorf("%s: finding = %+v, want %+v with the echo_ok line", mode, f, want)
			}
		}
	}

	// This node keeps its reply to init in a buffer until it exits.
	replies, ignore := make(chan network.Message, 1), func([]byte) {}
	p, err := spawn(program, []string{"never-flushes"}, os.Environ(), io.Discard,
		func([]byte) { replies <- network.Message{} }, ignore)
	if err != nil {
		t.Fatal(err)
	}
	m := network.Init("c0", "n0", []string{"n0"})
	if _, err := p.stdin.Write(m.AppendLine(nil)); err != nil {
		t.Fatal(err)
	}
	diagnosis := p.diagnoseMissingInit(replies)
	if !strings.Contains(diagnosis, "the reply arrived only after the node's stdin was closed") {
		t.Errorf("diagnoseMissingInit() of a node that never flushes = %q, want a hint about flushing", diagnosis)
	}
}

// A node that has not replied to init exits with an open line when its stdin is closed.
func TestNewlineAtTheExitAfterInit(t *testing.T) {
	for name, tc := range map[string]struct {
		output    string
		age       time.Duration // of the open line
		wantBlame bool
	}{
		"exits before a newline":  {"{}\n{}", -time.Hour, false}, // recent even on a busy machine
		"omits one newline":       {"{}\n{}", newlineGrace, true},
		"flushes only at the end": {"{}", 0, true},
	} {
		ignore := func([]byte) {}
		args := []string{"-c", `printf %s "$0"; read -r line`, tc.output}
		p, err := spawn("/bin/sh", args, nil, io.Discard, ignore, ignore)
		if err != nil {
			t.Fatal(err)
		}
		p.requestExit()
		<-p.exited
		p.partial.startedAt = time.Now().Add(-tc.age)
		if got := p.diagnoseMissingInit(nil); strings.Contains(got, newlineError) != tc.wantBlame {
			t.Errorf("%s: diagnoseMissingInit() = %q, want an error about the newline: %v",
				name, got, tc.wantBlame)
		}
	}
}

// BenchmarkMessages measures the peak message rate between processes, with nodes that send every
// message straight back.
func BenchmarkMessages(b *testing.B) {
	program := nodeProgram(b)
	for _, nodes := range []int{2, 5} {
		b.Run(fmt.Sprintf("%dnodes", nodes), func(b *testing.B) {
			var messages int
			var elapsed time.Duration
			for b.Loop() {
				c, _ := echoConfig(b, program, "relay")
				c.Nodes = nil
				for i := range nodes {
					c.Nodes = append(c.Nodes, fmt.Sprintf("n%d", i))
				}
				c.Interpreter.Nodes, c.Interpreter.Rate, c.Interpreter.TimeLimit = c.Nodes, 0, 2*time.Second
				r, err := Run(b.Context(), c)
				if err != nil || len(r.Findings) > 0 {
					b.Fatalf("Run() = %v with findings %+v, want a clean run", err, r.Findings)
				}
				messages += r.Journal.All.Received
				elapsed += r.Elapsed
			}
			b.ReportMetric(float64(messages)/elapsed.Seconds(), "messages/s")
		})
	}
}

// A node that is running but has stopped replying gets a finding, and its stacks are in its log.
func TestStuckNodeIsReportedWithStacks(t *testing.T) {
	program := nodeProgram(t)
	for mode, want := range map[string]string{
		"ignores-requests": "replied to init and then stopped responding",
		"hangs":            "stopped responding, although its process is still running",
	} {
		c, _ := echoConfig(t, program, mode)
		c.Nodes = c.Nodes[:1] // on a busy machine, a second node might get no request
		c.Interpreter.Nodes = c.Nodes
		c.Interpreter.Timeout = 100 * time.Millisecond
		c.StuckAfter = 300 * time.Millisecond
		if mode == "hangs" {
			addSetupAndFinalRequests(&c) // the node replies only to the setup request
		}
		r, err := Run(t.Context(), c)
		if err != nil || len(r.Findings) != len(c.Nodes) {
			t.Fatalf("%s: Run() = %v with findings %+v, want one finding per node", mode, err, r.Findings)
		}
		for _, f := range r.Findings {
			if f.Kind != history.Stuck || !strings.Contains(f.Text, want) ||
				!strings.Contains(f.Line, `"type":"echo"`) {
				t.Errorf("%s: finding %+v, want stuck: %s", mode, f, want)
			}
			log, err := os.ReadFile(filepath.Join(c.Dir, "node-logs", f.Node+".log"))
			if err != nil || !strings.Contains(string(log), "SIGQUIT: quit") {
				t.Errorf("%s: the log of %s has no stacks: %v\n%s", mode, f.Node, err, log)
			}
		}
	}

	c, _ := echoConfig(t, program, "ignores-requests") // with Compat, a request that times out is not repeated
	c.Compat, c.Interpreter.Timeout, c.StuckAfter = true, 100*time.Millisecond, time.Hour
	r, err := Run(t.Context(), c)
	if err != nil {
		t.Fatal(err)
	}
	for _, op := range r.Ops {
		if op.Type == history.Invoke && op.Time >= c.Interpreter.TimeLimit {
			t.Fatalf("with Compat, an operation started at %v, want none after the time limit", op.Time)
		}
	}
}

// A program's output after SIGQUIT is captured, whether or not the signal terminates it, and even
// if a shell started it.
func TestDumpStacksCapturesOutput(t *testing.T) {
	const startLoop = "echo ready >&2; while :; do sleep 0.01; "
	for name, tc := range map[string]struct {
		script, want string
		timeout      time.Duration
	}{
		"keeps sending": {"trap 'echo here >&2' QUIT; " + startLoop + "echo '{}'; done", "here", time.Minute},
		"keeps logging": {"trap '' QUIT; " + startLoop + "echo more >&2; done", "", 0},
		"started by a shell": {
			`sh -c "trap 'sleep 0.2; echo here >&2; exit' QUIT; ` + startLoop + `done"; exit`,
			"here", time.Minute,
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			log, err := os.Create(filepath.Join(t.TempDir(), "log"))
			if err != nil {
				t.Fatal(err)
			}
			defer log.Close()
			ready := make(chan bool, 1)
			p, err := spawn("/bin/sh", []string{"-c", tc.script}, os.Environ(), log,
				func([]byte) {}, func(line []byte) {
					if string(line) == "ready" {
						ready <- true
					}
				})
			if err != nil {
				t.Fatal(err)
			}
			defer p.kill()
			<-ready
			if got := p.dumpStacks(log, tc.timeout); !strings.Contains(got, tc.want) || strings.Contains(got, "{") {
				t.Errorf("dumpStacks() = %.300q, want %q and no message", got, tc.want)
			}
		})
	}
}
