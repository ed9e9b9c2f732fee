package check

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"dongne/full/maelstrom/history"

	"pgregory.net/rapid"
)

// An atomicSet generates the history of a linearizable broadcast. It has one set, and applies each
// operation atomically between its invocation and its completion.
type atomicSet struct {
	run  *history.Run
	now  time.Duration
	set  []int
	next int // the next value
}

// A client has at most one open operation on an atomicSet.
type client struct {
	process int
	op      history.Op
	open    bool
	applied bool
	reply   json.RawMessage
}

func (a *atomicSet) record(op history.Op) {
	a.now += time.Millisecond
	op.Index, op.Time = len(a.run.Ops), a.now
	a.run.Ops = append(a.run.Ops, op)
	a.run.Elapsed = a.now
}

// step advances the client by one step: it invokes, applies or completes an operation. When it
// invokes one, write selects a broadcast instead of a read, and final puts the operation in the
// final phase. When it completes one, lost makes the operation time out.
func (a *atomicSet) step(c *client, write, final, lost bool) {
	switch {
	case !c.open:
		c.op = history.Op{
			Process: c.process, F: "read", Node: a.run.Nodes[c.process%len(a.run.Nodes)], Final: final,
		}
		if write {
			c.op.F, c.op.Value = "broadcast", json.RawMessage(strconv.Itoa(a.next))
			a.next++
		}
		c.open, c.applied = true, false
		a.record(c.op)
	case !c.applied:
		c.applied = true
		c.reply = setJSON(a.set)
		if c.op.F == "broadcast" {
			value, _ := strconv.Atoi(string(c.op.Value))
			c.reply = c.op.Value
			a.set = append(a.set, value)
		}
	default:
		c.open = false
		c.op.Type = history.OK
		c.op.Value = c.reply
		if lost {
			c.op.Type, c.op.Value, c.op.Error = history.Info, nil, history.Error{Name: "net-timeout"}
		}
		a.record(c.op)
	}
}

// finish completes the open operation of each client successfully.
func (a *atomicSet) finish(clients []*client) {
	for _, c := range clients {
		for c.open {
			const write, final, lost = false, false, false
			a.step(c, write, final, lost)
		}
	}
}

func setJSON(set []int) json.RawMessage {
	text, _ := json.Marshal(slices.Clone(set))
	if set == nil {
		return json.RawMessage("[]")
	}
	return text
}

// drawLinearizableRun returns a linearizable run with at least one acknowledged broadcast.
func drawLinearizableRun(t *rapid.T) *history.Run {
	a := &atomicSet{run: &history.Run{Workload: "broadcast"}}
	var clients []*client
	for i := range rapid.IntRange(1, 4).Draw(t, "nodes") {
		a.run.Nodes = append(a.run.Nodes, fmt.Sprint("n", i))
		clients = append(clients, &client{process: i})
	}
	const write, final, lost = true, false, false
	a.step(clients[0], write, final, lost)
	a.finish(clients)
	for range rapid.IntRange(0, 60).Draw(t, "steps") {
		c := rapid.SampledFrom(clients).Draw(t, "client")
		write := rapid.Bool().Draw(t, "write")
		lost := rapid.IntRange(0, 9).Draw(t, "lost") == 0
		a.step(c, write, final, lost)
	}
	a.finish(clients)
	// Run one final read on each client. A read takes three steps, which are interleaved randomly.
	for range 3 {
		for _, c := range rapid.Permutation(clients).Draw(t, "order") {
			isOwnFinalOp := func(op history.Op) bool { return op.Final && op.Process == c.process }
			if c.open || !slices.ContainsFunc(a.run.Ops, isOwnFinalOp) {
				const write, final = false, true
				a.step(c, write, final, lost)
			}
		}
	}
	a.finish(clients)
	return a.run
}

func TestLinearizableBroadcastIsValid(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		run := drawLinearizableRun(t)
		r := Check(run, Options{})
		if r.Strict != True || r.Upstream != True || r.Vacuous != "" {
			t.Fatalf("Check: Strict = %v, Upstream = %v, want both true; reasons: %q; history:\n%s",
				r.Strict, r.Upstream, r.Reasons, formatHistory(run))
		}
	})
}

// Corrupting one final read of a valid run makes our verdict false. Upstream overlooks two of the
// corruptions: a duplicate, and a phantom (a value that no client sent).
func TestOneCorruptReadIsInvalid(t *testing.T) {
	for name, corrupt := range map[string]func(*rapid.T, *history.Op){
		"drop an acknowledged value": func(t *rapid.T, op *history.Op) {
			values, _ := appendElements(nil, op.Value)
			// The first value is always acknowledged.
			at := slices.IndexFunc(values, func(v []byte) bool { return string(v) == "0" })
			op.Value = joinJSONArray(slices.Delete(values, at, at+1))
		},
		"add a phantom": func(t *rapid.T, op *history.Op) {
			values, _ := appendElements(nil, op.Value)
			at := rapid.IntRange(0, len(values)).Draw(t, "at")
			op.Value = joinJSONArray(slices.Insert(values, at,
				[]byte(rapid.SampledFrom([]string{`"ghost"`, "-1", "1000", "0.0"}).Draw(t, "ghost"))))
		},
		"duplicate": func(t *rapid.T, op *history.Op) {
			values, _ := appendElements(nil, op.Value)
			op.Value = joinJSONArray(append(values, rapid.SampledFrom(values).Draw(t, "value")))
		},
	} {
		t.Run(name, func(t *testing.T) {
			rapid.Check(t, func(t *rapid.T) {
				run := drawLinearizableRun(t)
				var finals []*history.Op
				for i := range run.Ops {
					if op := &run.Ops[i]; op.Final && op.Type == history.OK {
						finals = append(finals, op)
					}
				}
				corrupt(t, rapid.SampledFrom(finals).Draw(t, "read"))
				r := Check(run, Options{})
				if r.Strict != False || len(r.Reasons) == 0 {
					t.Fatalf("Check: Strict = %v with reasons %q, want false with a reason; history:\n%s",
						r.Strict, r.Reasons, formatHistory(run))
				}
				if name != "drop an acknowledged value" && r.Upstream != True {
					t.Fatalf("Check: Upstream = %v, want true; history:\n%s",
						r.Upstream, formatHistory(run))
				}
			})
		})
	}
}

func joinJSONArray(values [][]byte) json.RawMessage {
	var texts []string
	for _, v := range values {
		texts = append(texts, string(v))
	}
	return json.RawMessage("[" + strings.Join(texts, ",") + "]")
}

func formatHistory(run *history.Run) string {
	var b strings.Builder
	history.WriteJSON(&b, run.Ops)
	return b.String()
}

// BenchmarkBroadcast checks 1,000 values that are broadcast, and then read 1,000 times.
func BenchmarkBroadcast(b *testing.B) {
	for _, c := range []struct {
		name    string
		missing int // how many values the later reads lack
	}{{"all", 0}, {"some missing", 1}} {
		b.Run(c.name, func(b *testing.B) {
			a := &atomicSet{run: &history.Run{Workload: "broadcast", Nodes: []string{"n1"}}}
			worker := &client{}
			for i := range 2000 {
				write, final, lost := i < 1000, i == 1999, false
				for range 3 {
					a.step(worker, write, final, lost)
				}
				if i == 1000 {
					a.set = a.set[c.missing:]
				}
			}
			for b.Loop() {
				if r := Check(a.run, Options{}); (r.Strict == True) != (c.missing == 0) {
					b.Fatalf("Check = %v with reasons %q, want valid only if no value is missing",
						r.Strict, r.Reasons)
				}
			}
		})
	}
}
