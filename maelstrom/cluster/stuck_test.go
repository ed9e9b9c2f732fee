package cluster

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dongne/maelstrom/history"
	"dongne/maelstrom/network"
)

// A node that runs and answers nothing more is found, and says what it was doing.
func TestStuck(t *testing.T) {
	program := program(t)
	for mode, want := range map[string]string{"deaf": "answered init and then nothing more", "hangs": "stopped answering, though its process still runs"} {
		c, _ := config(t, program, mode)
		c.Nodes = c.Nodes[:1] // of two, a busy machine may ask but one
		c.Interpreter.Nodes, c.Interpreter.Timeout, c.StuckAfter = c.Nodes, 100*time.Millisecond, 300*time.Millisecond
		if mode == "hangs" {
			askAround(&c) // it answers once
		}
		r, err := Run(t.Context(), c)
		if err != nil || len(r.Findings) != len(c.Nodes) {
			t.Fatalf("%s: Run: %v, findings %+v, want one a node", mode, err, r.Findings)
		}
		for _, f := range r.Findings {
			if f.Kind != history.Stuck || !strings.Contains(f.Text, want) || !strings.Contains(f.Line, `"type":"echo"`) {
				t.Errorf("%s: finding %+v, want stuck: %s", mode, f, want)
			}
			log, err := os.ReadFile(filepath.Join(c.Dir, "node-logs", f.Node+".log"))
			if err != nil || !strings.Contains(string(log), "SIGQUIT: quit") {
				t.Errorf("%s: the log of %s has no stacks: %v\n%s", mode, f.Node, err, log)
			}
		}
	}

	c, _ := config(t, program, "deaf") // upstream asks nobody again
	c.Compat, c.Interpreter.Timeout, c.StuckAfter = true, 100*time.Millisecond, time.Hour
	r, err := Run(t.Context(), c)
	if err != nil {
		t.Fatal(err)
	}
	for _, op := range r.Ops {
		if op.Type == history.Invoke && op.Time >= c.Interpreter.TimeLimit {
			t.Fatalf("as upstream: an operation began at %v, after the last", op.Time)
		}
	}
}

// Only a node that is asked for long in vain, after all faults, is stuck.
func TestDebt(t *testing.T) {
	const limit = time.Hour
	type step func(c *cluster, n *node)
	ask := func(c *cluster, n *node) {
		c.asks(&network.Message{Src: "c5", Dest: n.name, Body: json.RawMessage(`{}`)})
	}
	wait := func(c *cluster, n *node) { c.begun = c.begun.Add(-limit) }
	speak := func(c *cluster, n *node) { c.spoke(n, "") }
	another := func(c *cluster, _ *node) { c.told("c5") }
	fault := func(on bool) step { return func(c *cluster, n *node) { c.excuse("pause", on) } }
	for name, of := range map[string]struct {
		steps        []step
		again, stuck bool
	}{
		"never asked":              {},
		"asked once":               {steps: []step{ask, wait}, again: true},
		"asked in vain":            {steps: []step{ask, wait, ask}, stuck: true},
		"answered at last":         {steps: []step{ask, wait, ask, speak}},
		"another answers":          {steps: []step{ask, wait, ask, another}},
		"answered in between":      {steps: []step{ask, wait, speak, ask}, again: true},
		"during a fault":           {steps: []step{fault(true), ask, wait, ask}},
		"a fault in between":       {steps: []step{ask, wait, fault(true), fault(false), ask}, again: true},
		"in vain after a fault":    {steps: []step{fault(true), fault(false), ask, wait, ask}, stuck: true},
		"its process is gone":      {steps: []step{ask, wait, ask, func(_ *cluster, n *node) { n.proc = nil }}},
		"muted, as upstream would": {steps: []step{ask, wait, ask, func(_ *cluster, n *node) { n.muted = true }}},
	} {
		n := &node{name: "n0", proc: &process{}}
		c := &cluster{Config: Config{StuckAfter: limit}, begun: time.Now(), nodes: map[string]*node{"n0": n}, broken: map[string]bool{},
			asked: map[string]*node{}}
		for _, s := range of.steps {
			s(c, n)
		}
		again := c.again("n0")
		_, asked := c.owes("n0")
		if stuck := asked != nil && !again; again != of.again || stuck != of.stuck {
			t.Errorf("%s: again %v, stuck %v; want %v, %v", name, again, stuck, of.again, of.stuck)
		}
	}
}

// A node that lacks the handler of a request has not stopped.
func TestNeverDone(t *testing.T) {
	done := func(f string) history.Op { return history.Op{Type: history.OK, Node: "n0", F: f} }
	late := func(f string) history.Op {
		return history.Op{Type: history.Info, Node: "n0", F: f, Error: history.Error{Name: "net-timeout"}}
	}
	for want, all := range map[string][][]history.Op{
		"read": {{late("read"), done("add"), late("read"), late("read")}},
		"":     {{}, {late("read")}, {done("read"), late("read")}, {done("add"), late("read"), late("add")}},
	} {
		for _, ops := range all {
			if got := neverDone(ops, "n0"); got != want {
				t.Errorf("neverDone(%+v) = %q, want %q", ops, got, want)
			}
		}
	}
}

func TestCheckScript(t *testing.T) {
	for text, want := range map[string]string{
		"#!/usr/bin/env python3\nprint()\r\n": "",
		"#!/usr/bin/env python3\r\n":          "line ends of Windows",
		"\uFEFF#!/usr/bin/env python3\n":      "byte order mark",
	} {
		script := filepath.Join(t.TempDir(), "script")
		if err := os.WriteFile(script, []byte(text), 0o755); err != nil {
			t.Fatal(err)
		}
		if _, err := Program(script); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("Program of %q: %v, want %q", text, err, want)
		}
	}
}
