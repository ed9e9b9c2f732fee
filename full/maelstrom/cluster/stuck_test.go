package cluster

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dongne/full/maelstrom/history"
	"dongne/full/maelstrom/network"
)

// A node is stuck only if its requests go unanswered for StuckAfter while no fault is in effect.
func TestRetryAndStuckDetection(t *testing.T) {
	const limit = time.Hour
	type step func(c *cluster, n *node)
	request := func(c *cluster, n *node) {
		c.recordRequest(&network.Message{Src: "c5", Dest: n.name, Body: json.RawMessage(`{}`)})
	}
	// wait moves the cluster's clock forward by StuckAfter.
	wait := func(c *cluster, n *node) { c.startTime = c.startTime.Add(-limit) }
	reply := func(c *cluster, n *node) { c.recordNodeOutput(n, "") }
	otherNodeReplies := func(c *cluster, _ *node) { c.recordClientReply("c5") }
	fault := func(on bool) step { return func(c *cluster, n *node) { c.setFaultActive("pause", on) } }
	for name, tc := range map[string]struct {
		steps        []step
		retry, stuck bool
	}{
		"no request":             {},
		"one request":            {steps: []step{request, wait}, retry: true},
		"no reply for too long":  {steps: []step{request, wait, request}, stuck: true},
		"late reply":             {steps: []step{request, wait, request, reply}},
		"another node replies":   {steps: []step{request, wait, request, otherNodeReplies}},
		"reply in between":       {steps: []step{request, wait, reply, request}, retry: true},
		"during a fault":         {steps: []step{fault(true), request, wait, request}},
		"a fault in between":     {steps: []step{request, wait, fault(true), fault(false), request}, retry: true},
		"no reply after a fault": {steps: []step{fault(true), fault(false), request, wait, request}, stuck: true},
		"process has exited": {
			steps: []step{request, wait, request, func(_ *cluster, n *node) { n.proc = nil }},
		},
		"muted in compat mode": {
			steps: []step{request, wait, request, func(_ *cluster, n *node) { n.muted = true }},
		},
	} {
		n := &node{name: "n0", proc: &process{}}
		c := &cluster{Config: Config{StuckAfter: limit}, startTime: time.Now(),
			nodes: map[string]*node{"n0": n}, activeFaults: map[string]bool{},
			clientNodes: map[string]*node{}}
		for _, s := range tc.steps {
			s(c, n)
		}
		retry := c.shouldRetry("n0")
		_, proc := c.unansweredBy("n0")
		if stuck := proc != nil && !retry; retry != tc.retry || stuck != tc.stuck {
			t.Errorf("%s: retry = %v, stuck = %v; want %v, %v", name, retry, stuck, tc.retry, tc.stuck)
		}
	}
}

// A node that only lacks the handler for one request type is distinguished from one that has
// stopped.
func TestUnhandledTypes(t *testing.T) {
	done := func(f string) history.Op { return history.Op{Type: history.OK, Node: "n0", F: f} }
	timedOut := func(f string) history.Op {
		return history.Op{Type: history.Info, Node: "n0", F: f, Error: history.Error{Name: "net-timeout"}}
	}
	for want, histories := range map[string][][]history.Op{
		"read": {{timedOut("read"), done("add"), timedOut("read"), timedOut("read")}},
		"": {
			{},                               // no requests
			{timedOut("read")},               // the node has never replied
			{done("read"), timedOut("read")}, // it handles read
			{done("add"), timedOut("read"), timedOut("add")}, // a type that it handles also times out
		},
	} {
		for _, ops := range histories {
			if got := unhandledTypes(ops, "n0"); got != want {
				t.Errorf("unhandledTypes(%+v) = %q, want %q", ops, got, want)
			}
		}
	}
}

func TestCheckScript(t *testing.T) {
	for text, want := range map[string]string{
		"#!/usr/bin/env python3\nprint()\r\n": "",
		"#!/usr/bin/env python3\r\n":          "Windows line endings",
		"\uFEFF#!/usr/bin/env python3\n":      "byte order mark",
	} {
		script := filepath.Join(t.TempDir(), "script")
		if err := os.WriteFile(script, []byte(text), 0o755); err != nil {
			t.Fatal(err)
		}
		_, err := Program(script)
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("Program() of the script %q = %v, want an error with %q", text, err, want)
		}
	}
}

func TestExplainStuck(t *testing.T) {
	const stacks = "goroutine 1 gp=0x1 [chan receive]:\n"
	for _, c := range []struct {
		dump            string
		loggedException bool
		want, without   string
	}{
		{loggedException: true, want: "logged an exception", without: "SIGQUIT"},
		{dump: "timer fired\n", want: "SIGQUIT", without: "stack traces are"},
		{dump: stacks, want: "stack traces are", without: "SIGQUIT"},
	} {
		got := explainStuck("n0", unanswered{hasReplied: true}, "", c.dump, c.loggedException)
		if !strings.Contains(got, c.want) || strings.Contains(got, c.without) {
			t.Errorf("explainStuck(%q, %v) = %q, want %q without %q",
				c.dump, c.loggedException, got, c.want, c.without)
		}
	}
}
