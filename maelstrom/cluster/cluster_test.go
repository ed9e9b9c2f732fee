package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	testnode "dongne/maelstrom/cluster/testdata/node"
	"dongne/maelstrom/history"
	"dongne/maelstrom/interpreter"
	"dongne/maelstrom/network"
	"dongne/maelstrom/workload"
)

// nodeVariable is set for whatever a test starts: there the program of the tests is the node of testdata.
const nodeVariable = "MAELSTROM_TEST_NODE"

func TestMain(m *testing.M) {
	if os.Getenv(nodeVariable) != "" {
		testnode.Main()
		return
	}
	os.Setenv(nodeVariable, "yes")
	os.Exit(m.Run())
}

// program returns the path of the node of testdata.
func program(t testing.TB) string {
	t.Helper()
	path, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// config is an echo run of two nodes that does 40 operations, or fewer where the machine is busy.
func config(t testing.TB, program, mode string) (Config, *lines) {
	t.Helper()
	load, err := workload.New("echo", workload.Options{})
	if err != nil {
		t.Fatal(err)
	}
	log := &lines{}
	nodes := []string{"n0", "n1"}
	r := func(n uint64) *rand.Rand { return rand.New(rand.NewPCG(1, n)) }
	return Config{Program: program, Args: []string{mode}, Nodes: nodes, Dir: t.TempDir(), Log: log.add, Fault: func(time.Duration, *interpreter.Fault) {},
		Network: network.New(0, network.Constant, r(1)), Services: network.Services(r(2), false),
		Interpreter: interpreter.Config{Workload: load, Nodes: nodes, Concurrency: 2, Rate: 100, TimeLimit: 400 * time.Millisecond,
			Timeout: time.Minute, Interval: 100 * time.Millisecond, Rand: r(3), Faults: r(4)}}, log
}

// until lets a run go on until enough answers have come to clients, of which the nodes' to init are two, or findings.
func until(t *testing.T, c *Config, enough func(answers, findings int) bool) context.Context {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	var mu sync.Mutex
	answers, findings := 0, 0
	count := func(what *int) {
		mu.Lock()
		defer mu.Unlock()
		if *what++; enough(answers, findings) {
			cancel()
		}
	}
	log := c.Log
	c.Log = func(line string) {
		if log(line); strings.HasPrefix(line, "! ") {
			count(&findings)
		}
	}
	c.Taken = func(m *network.Message) {
		if history.IsClient(m.Dest) {
			count(&answers)
		}
	}
	c.Interpreter.TimeLimit = time.Hour
	return ctx
}

type lines struct {
	mu  sync.Mutex
	all []string
}

func (l *lines) add(line string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.all = append(l.all, line)
}

func count(ops []history.Op, want history.Type) (n int) {
	for _, op := range ops {
		if op.Type == want && op.Process != history.Nemesis {
			n++
		}
	}
	return n
}

func TestRun(t *testing.T) {
	c, _ := config(t, program(t), "echo")
	var sent, taken, stderr lines
	c.Sent = func(m *network.Message) { sent.add(string(m.Body)) }
	c.Taken = func(m *network.Message) { taken.add(string(m.Body)) }
	c.Stderr = stderr.add
	statuses := 0
	c.Progress = func(s Status) { statuses++ }
	r, err := Run(t.Context(), c)
	if err != nil || len(r.Findings) > 0 {
		t.Fatalf("Run: %v, findings %+v", err, r.Findings)
	}
	asked := count(r.Ops, history.Invoke)
	if asked == 0 || count(r.Ops, history.OK) != asked {
		t.Errorf("%d operations, %d ok", asked, count(r.Ops, history.OK))
	}
	want := history.Count{Sent: 4 + 2*asked, Received: 4 + 2*asked} // two inits and their replies
	if r.Journal.All != want || r.Journal.Clients != want || len(sent.all) != want.Sent || len(taken.all) != want.Received {
		t.Errorf("journal %+v, told of %d sent and %d received; want %+v", r.Journal.All, len(sent.all), len(taken.all), want)
	}
	if r.Elapsed < c.Interpreter.TimeLimit || statuses == 0 || len(stderr.all) != 4 || !strings.HasPrefix(stderr.all[0], "n") {
		t.Errorf("elapsed %v, %d statuses, stderr %q", r.Elapsed, statuses, stderr.all)
	}
	for _, name := range c.Nodes {
		log, err := os.ReadFile(filepath.Join(c.Dir, "node-logs", name+".log"))
		if want := "started as " + name + "\nended as " + name + "\n"; err != nil || string(log) != want {
			t.Errorf("log of %s: %q, %v, want %q", name, log, err, want)
		}
	}
}

// What nodes do wrong is found, named, and does not keep the rest of the run from going on.
func TestFindings(t *testing.T) {
	program := program(t)
	for mode, want := range map[string]struct {
		kind history.Kind
		text string
		ok   bool // operations still succeed
	}{
		"chatty":   {history.BadLine, `printed a line on stdout that is no message: byte 1: no JSON`, true},
		"impostor": {history.BadAddress, `n0 sent a message in the name of "n1"`, true}, // n1 itself is right
		"nobody":   {history.BadAddress, `sent a message to "n77", which does not exist`, true},
		"quits":    {history.Exited, "ended by itself: exit status 3", true},
	} {
		t.Run(mode, func(t *testing.T) {
			c, log := config(t, program, mode)
			ctx := until(t, &c, func(answers, findings int) bool { // all but the last answer to each client have been heard
				return answers > 6 && findings > 0 || mode == "quits" && findings == len(c.Nodes)
			})
			r, err := Run(ctx, c)
			if err != nil && !errors.Is(err, context.Canceled) { // nil: no node was left
				t.Fatal(err)
			}
			if len(r.Findings) == 0 || r.Findings[0].Kind != want.kind || !strings.Contains(r.Findings[0].Text, want.text) {
				t.Fatalf("findings %+v, want %s: %s", r.Findings, want.kind, want.text)
			}
			if len(r.Findings) > 4*findingsMax {
				t.Errorf("%d findings", len(r.Findings))
			}
			if ok := count(r.Ops, history.OK) > 2; ok != want.ok {
				t.Errorf("operations: %d ok", count(r.Ops, history.OK))
			}
			if mode == "quits" && !strings.Contains(strings.Join(r.Findings[0].Tail, "\n"), "stderr: giving up") {
				t.Errorf("tail %q does not say why", r.Findings[0].Tail)
			}
			if len(log.all) == 0 || !strings.Contains(log.all[0], want.text[:20]) {
				t.Errorf("log %q says nothing of it", log.all)
			}
		})
	}
}

// With Compat a node that prints a bad line is heard no more, as upstream does not read it any more.
func TestMuted(t *testing.T) {
	c, _ := config(t, program(t), "chatty")
	c.Compat = true
	c.Interpreter.Timeout = 100 * time.Millisecond
	r, err := Run(t.Context(), c)
	if err != nil {
		t.Fatal(err)
	}
	if ok := count(r.Ops, history.OK); ok > 0 {
		t.Errorf("%d operations are ok, though both nodes were muted before their first answer", ok)
	}
}

// A reply to a client that has given up is noted. Upstream hears nothing of the node after it.
func TestLateReply(t *testing.T) {
	program := program(t)
	for _, compat := range []bool{false, true} {
		c, _ := config(t, program, "late")
		c.Compat = compat
		c.Interpreter.Timeout, c.Interpreter.TimeLimit = 50*time.Millisecond, time.Hour
		ctx, cancel := context.WithCancel(t.Context())
		var mu sync.Mutex
		answers := map[string]int{} // some may still be in time, where the machine holds up the client
		c.Stderr = func(line string) {
			mu.Lock()
			defer mu.Unlock()
			if answers[line]++; min(answers["n0: answered late"], answers["n1: answered late"]) > 9 {
				cancel()
			}
		}
		r, err := Run(ctx, c)
		if !errors.Is(err, context.Canceled) {
			t.Fatal(err)
		}
		late := map[string]int{}
		for _, f := range r.Findings {
			if f.Kind != history.LateReply {
				t.Errorf("finding %+v", f)
			}
			late[f.Node]++
		}
		if heardOn := late["n0"] > 1 && late["n1"] > 1; len(late) != 2 || heardOn == compat {
			t.Errorf("compat %v: late replies %v", compat, late)
		}
		if count(r.Ops, history.Info) == 0 {
			t.Error("no operation timed out")
		}
	}
}

// A node may ask services and other nodes before it answers init, also one of those that start last.
func TestAsksBeforeInitOK(t *testing.T) {
	c, _ := config(t, program(t), "asks")
	c.Nodes = nil
	for i := range startsMax + 2 {
		c.Nodes = append(c.Nodes, fmt.Sprintf("n%d", i))
	}
	c.Interpreter.Nodes = c.Nodes
	r, err := Run(t.Context(), c)
	if err != nil || len(r.Findings) > 0 || count(r.Ops, history.OK) == 0 {
		t.Errorf("Run: %v, findings %+v, %d operations ok", err, r.Findings, count(r.Ops, history.OK))
	}
}

// Nothing follows init until the node has said something, or had the time to: it may wait for what others tell it.
func TestListen(t *testing.T) {
	c, _ := config(t, "", "")
	n := &node{name: "n0", pump: &pump{name: "n0", wake: make(chan struct{}, 1)}, proc: &process{}}
	r := &cluster{Config: c, begun: time.Now(), nodes: map[string]*node{"n0": n}}
	c.Network.Start("n0")
	c.Network.Open("n1")
	if err := r.send(network.Message{Src: "n1", Dest: "n0", Body: json.RawMessage(`{}`)}); err != nil {
		t.Fatal(err)
	}
	if early, _ := r.take(n.pump, nil); len(early) > 0 {
		t.Errorf("before it said anything it was sent %s", early)
	}
	r.listen(n)
	if batch, _ := r.take(n.pump, nil); len(batch) == 0 {
		t.Error("it was not sent what others had sent it")
	}
	synctest.Test(t, func(t *testing.T) {
		c.Network.Start("n0")
		n.pump.wake, r.stop = make(chan struct{}, 1), make(chan struct{})
		replies := make(chan network.Message, 1)
		go func() {
			<-n.pump.wake
			replies <- network.Message{Body: json.RawMessage(`{"type":"init_ok","in_reply_to":1}`)}
		}()
		if err := r.awaitInit(n, &process{ended: make(chan struct{})}, replies); err != nil {
			t.Error(err)
		}
		if err := r.send(network.Message{Src: "n1", Dest: "n0", Body: json.RawMessage(`{}`)}); err != nil {
			t.Fatal(err)
		}
		if batch, _ := r.take(n.pump, nil); len(batch) == 0 {
			t.Error("a node that waits for others without a word is sent nothing")
		}
		p := &process{ended: make(chan struct{})}
		if _, err := p.half.Write([]byte("{}\n" + `{"src":"n0"}`)); err != nil {
			t.Fatal(err)
		}
		if err := r.awaitInit(n, p, replies); err == nil || !strings.Contains(err.Error(), "line without an end") {
			t.Errorf("an answer without a line feed: %v", err)
		}
	})
}

// script writes a file that can be executed, if the system finds out by what.
func script(t *testing.T, text string) (path string) {
	t.Helper()
	path = filepath.Join(t.TempDir(), "script")
	if err := os.WriteFile(path, []byte(text), 0o755); err != nil {
		t.Fatal(err)
	}
	return path
}

// A script that names no interpreter is the shell's.
func TestScript(t *testing.T) {
	c, _ := config(t, script(t, "exec "+program(t)+" $1"), "echo")
	r, err := Run(t.Context(), c)
	if err != nil || len(r.Findings) > 0 || count(r.Ops, history.OK) == 0 {
		t.Errorf("Run: %v, findings %+v, %d operations ok", err, r.Findings, count(r.Ops, history.OK))
	}
}

func TestDoesNotStart(t *testing.T) {
	program := program(t)
	for mode, want := range map[string][]string{
		"dies":    {"does not start: the process ended (exit status 1) before it answered init", "no configuration"},
		"refuses": {`answered init with {"code":10`},
	} {
		c, _ := config(t, program, mode)
		r, err := Run(t.Context(), c)
		for _, w := range want {
			if err == nil || !strings.Contains(err.Error(), w) {
				t.Errorf("%s: error %v, want one with %q", mode, err, w)
			}
		}
		if r == nil {
			t.Errorf("%s: nothing of the run is returned", mode)
		}
	}
	c, _ := config(t, script(t, "print('no interpreter is named')"), "echo")
	if _, err := Run(t.Context(), c); err == nil || !strings.Contains(err.Error(), "names no interpreter (#!/usr/bin/env python3), and so /bin/sh ran it") {
		t.Errorf("a script for another interpreter than the shell: %v", err)
	}
	c, _ = config(t, script(t, "\x7fELF\x02\x01\x01\x00"), "echo")
	if _, err := Run(t.Context(), c); !errors.Is(err, syscall.ENOEXEC) {
		t.Errorf("a program for another machine: %v", err)
	}
	c, _ = config(t, filepath.Join(t.TempDir(), "nowhere"), "echo")
	if _, err := Run(t.Context(), c); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("a program that does not exist: %v", err)
	}
}

func TestInterrupted(t *testing.T) {
	program := program(t)
	interrupted := func(mode string, when func(*network.Message) bool) (*history.Run, error) {
		c, _ := config(t, program, mode)
		c.Interpreter.TimeLimit = time.Hour
		interrupt := make(chan struct{})
		once := sync.OnceFunc(func() { close(interrupt) })
		c.Interrupt = interrupt
		c.Taken = func(m *network.Message) {
			if when(m) {
				once()
			}
		}
		return Run(t.Context(), c)
	}
	r, err := interrupted("echo", func(m *network.Message) bool { return m.ID == 20 })
	if err != nil || !r.Interrupted || count(r.Ops, history.OK) == 0 || count(r.Ops, history.OK) != count(r.Ops, history.Invoke) {
		t.Errorf("Run = %v, interrupted %v, %d of %d operations ok; want all that were begun", err, r.Interrupted, count(r.Ops, history.OK),
			count(r.Ops, history.Invoke))
	}
	if _, err := interrupted("silent", func(*network.Message) bool { return true }); !errors.Is(err, errInterrupted) {
		t.Errorf("while nodes start: Run = %v", err)
	}

	c, _ := config(t, program, "deaf") // it keeps its client waiting for a minute
	ctx, cancel := context.WithCancel(t.Context())
	c.Taken = func(m *network.Message) {
		if strings.Contains(string(m.Body), `"echo"`) {
			cancel()
		}
	}
	if _, err := Run(ctx, c); !errors.Is(err, context.Canceled) {
		t.Errorf("at once: Run = %v", err)
	}
}

// A killed node finds again what it wrote, is told init anew, and serves; a paused one goes on.
func TestKillAndPause(t *testing.T) {
	c, _ := config(t, program(t), "remember")
	askAround(&c)
	c.Interpreter.Kinds, c.Interpreter.TimeLimit, c.Interpreter.Timeout = []string{"kill", "pause"}, time.Second, time.Second
	r, err := Run(t.Context(), c)
	if err != nil || len(r.Findings) > 0 && r.Findings[0].Kind != history.LateReply {
		t.Fatalf("Run: %v, findings %+v", err, r.Findings)
	}
	last, kills, ends := map[string]int{"n0": 1, "n1": 1}, 0, map[string]bool{} // each was asked once before
	for _, op := range r.Ops {
		switch {
		case op.F == "kill" && op.Value != nil:
			kills++
		case op.Type == history.OK:
			ends[op.Node] = ends[op.Node] || op.Final
			var body struct{ Echo string }
			if err := json.Unmarshal(op.Value, &body); err != nil {
				t.Fatal(err)
			}
			var n int
			fmt.Sscan(body.Echo, &n)
			if n <= last[op.Node] {
				t.Errorf("%s counts %d after %d: its folder was lost", op.Node, n, last[op.Node])
			}
			last[op.Node] = n
		}
	}
	if kills == 0 || !ends["n0"] || !ends["n1"] {
		t.Errorf("%d kills; who answered after them: %v", kills, ends)
	}
}

func TestProgram(t *testing.T) {
	dir := t.TempDir()
	script := filepath.Join(dir, "script")
	if err := os.WriteFile(script, []byte("x"), 0o644); err != nil {
		t.Fatal(err)
	}
	for path, want := range map[string]string{dir: "is a directory", script: "may not be executed", script + "2": "no such file"} {
		if _, err := Program(path); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("Program(%s) = %v, want %q", filepath.Base(path), err, want)
		}
	}
	if err := os.Chmod(script, 0o755); err != nil {
		t.Fatal(err)
	}
	link := filepath.Join(dir, "link")
	if err := os.Symlink(script, link); err != nil {
		t.Fatal(err)
	}
	got, err := Program(link)
	if real, _ := filepath.EvalSymlinks(script); err != nil || got != real {
		t.Errorf("Program of a link = %s, %v, want %s", got, err, real)
	}
}

// Why nobody hears a node's answers is named: when it starts, and later, without waiting until it counts as stuck.
func TestUnheard(t *testing.T) {
	program := program(t)
	for mode, want := range map[string]history.Finding{
		"endless": {Kind: history.BadLine, Text: "printed a line without an end"},
		"itself":  {Kind: history.BadAddress, Text: "answers itself, and no client"},
	} {
		c, _ := config(t, program, mode)
		c.Interpreter.Timeout, c.StuckAfter = 100*time.Millisecond, time.Hour
		r, err := Run(t.Context(), c)
		if err != nil || len(r.Findings) == 0 {
			t.Fatalf("%s: Run: %v, findings %+v", mode, err, r.Findings)
		}
		for _, f := range r.Findings {
			if f.Kind != want.Kind || !strings.Contains(f.Text, want.Text) || !strings.Contains(f.Line, `"type":"echo_ok"`) {
				t.Errorf("%s: finding %+v", mode, f)
			}
		}
	}

	replies, ignore := make(chan network.Message, 1), func([]byte) {}
	p, err := spawn(program, []string{"hoards"}, os.Environ(), io.Discard, func([]byte) { replies <- network.Message{} }, ignore)
	if err != nil {
		t.Fatal(err)
	}
	m := network.Init("c0", "n0", []string{"n0"})
	if _, err := p.stdin.Write(m.AppendLine(nil)); err != nil {
		t.Fatal(err)
	}
	if why := p.whyMute(replies); !strings.Contains(why, "the answer came only when its stdin was closed") {
		t.Errorf("a node that flushes nothing: %s", why)
	}
}

func TestLines(t *testing.T) {
	long := strings.Repeat("x", 200<<10)
	var got []string
	readLines(strings.NewReader("a\r\n\n"+long+"\nlast"), func(line []byte, whole bool) {
		if got = append(got, string(line)); whole != (len(got) < 4) {
			t.Errorf("line %d: whole %v", len(got), whole)
		}
	})
	if len(got) != 4 || got[0] != "a" || got[1] != "" || got[2] != long || got[3] != "last" {
		t.Errorf("%d lines, %.10q", len(got), got)
	}
	var kept tail
	for i := range 100 {
		kept.add(fmt.Appendf(nil, "line %d", i))
	}
	if all := kept.lines(); len(all) != tailLines || all[0] != "line 68" || all[31] != "line 99" {
		t.Errorf("the tail is %q", all)
	}
}

// BenchmarkMessages is the process network at its limit: nodes that send back what they get, as fast as they can.
func BenchmarkMessages(b *testing.B) {
	program := program(b)
	for _, nodes := range []int{2, 5} {
		b.Run(fmt.Sprintf("%dnodes", nodes), func(b *testing.B) {
			var messages int
			var elapsed time.Duration
			for b.Loop() {
				c, _ := config(b, program, "relay")
				c.Nodes = nil
				for i := range nodes {
					c.Nodes = append(c.Nodes, fmt.Sprintf("n%d", i))
				}
				c.Interpreter.Nodes, c.Interpreter.Rate, c.Interpreter.TimeLimit = c.Nodes, 0, 2*time.Second
				r, err := Run(b.Context(), c)
				if err != nil || len(r.Findings) > 0 {
					b.Fatal(err, r.Findings)
				}
				messages += r.Journal.All.Received
				elapsed += r.Elapsed
			}
			b.ReportMetric(float64(messages)/elapsed.Seconds(), "messages/s")
		})
	}
}

// askAround makes a run also ask each node once before all faults, and once after them.
func askAround(c *Config) {
	c.Interpreter.Workload.Setup = map[string]string{"type": "echo", "echo": "before"}
	c.Interpreter.Workload.Final = workload.Invocation{F: "echo", Value: []byte(`"after"`)}
}
