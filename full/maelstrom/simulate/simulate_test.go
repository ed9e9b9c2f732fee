package simulate

import (
	"encoding/json"
	"fmt"
	"reflect"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"dongne/full/internal/testsize"
	"dongne/full/maelstrom/check"
	"dongne/full/maelstrom/history"
	"dongne/full/maelstrom/node"
	"dongne/full/maelstrom/workload"
)

// counterFreshness is the extra guarantee of the built-in counters. A read includes every add that
// was acknowledged at least a second earlier.
var counterFreshness = check.Options{Fresh: true, Staleness: time.Second}

// Two runs with the same seed are identical, and so is a replay of the recorded script.
func TestSameSeedOrScriptGivesSameRun(t *testing.T) {
	for _, name := range workload.Names() {
		s := schedule(name, testsize.Seed(t), Kinds()...)
		s.TimeLimit = 5 * time.Second
		first := play(t, s)
		if again := play(t, s); !reflect.DeepEqual(first, again) { // cmp.Diff is slow with thousands of messages
			t.Errorf("%s: two runs of a seed differ:\n%s", name, cmp.Diff(first, again))
		}
		s.Script = first.Script
		if scripted := play(t, s); first.Hash != scripted.Hash {
			t.Errorf("%s: the run of the script differs:\n%s", name, cmp.Diff(first.Ops, scripted.Ops))
		}
	}
}

func TestProgramsPassUnderAllFaults(t *testing.T) {
	checkPrograms(t, testsize.Seeds(t, 1, 100), Kinds()...)
}

func checkPrograms(t *testing.T, seeds []uint64, kinds ...string) {
	for _, name := range workload.Names() {
		for _, seed := range seeds {
			s := schedule(name, seed, kinds...)
			s.Rules = counterFreshness
			o := play(t, s)
			inconclusive := o.Strict == check.Unknown && o.Vacuous == ""
			if o.Strict == check.False || inconclusive {
				t.Errorf("%s, seed %d, faults %q: the run failed with %q, want it to pass",
					name, seed, kinds, o.Reasons)
			}
		}
	}
}

// wrapProgram returns a workload's built-in program, wrapped by the given function.
func wrapProgram(name string, wrap func(node.Program, node.Start) node.Program) node.Spec {
	spec, _ := node.Find(name)
	return node.Spec{New: func(s node.Start) (node.Program, error) {
		p, err := spec.New(s)
		return wrap(p, s), err
	}}
}

// Each kind of fault has a measurable effect on a run.
func TestFaultsTakeEffect(t *testing.T) {
	baseline := play(t, schedule("broadcast", 4))
	if baseline.Journal.Dropped != 0 || baseline.Journal.Servers.Sent != baseline.Journal.Servers.Received {
		t.Errorf("without faults, the journal has %+v and %d dropped, want every message delivered",
			baseline.Journal.Servers, baseline.Journal.Dropped)
	}
	for _, kind := range Kinds() {
		name, baseline := "broadcast", baseline
		// These faults need a program that uses a service.
		if kind == "stall" || kind == "lost-reply" || kind == "store-partition" {
			name = "g-counter"
			baseline = play(t, schedule(name, 4))
		}
		run := play(t, schedule(name, 4, kind))
		if len(run.Faults()) == 0 {
			t.Errorf("%s: the run has no fault, want at least one", kind)
		}
		dropped := run.Journal.Dropped
		duplicates := run.Journal.Servers.Received - run.Journal.Servers.Sent
		delay := maxMessageDelay(run.Journal.Events)
		switch kind {
		case "partition", "one-way", "loss", "lost-reply", "store-partition":
			if dropped == 0 {
				t.Errorf("%s dropped nothing", kind)
			}
		case "duplicate":
			if duplicates <= 0 {
				t.Errorf("duplicate: %d sent and %d received, want more received than sent",
					run.Journal.Servers.Sent, run.Journal.Servers.Received)
			}
		case "kill":
			if failed := countOps(run.Ops, history.Fail) + countOps(run.Ops, history.Info); failed == 0 {
				t.Errorf("%s: every operation succeeded, want some failures", kind)
			}
		case "slow", "reorder":
			baselineDelay := maxMessageDelay(baseline.Journal.Events)
			if delay < 2*baselineDelay {
				t.Errorf("%s: the slowest message took %v, want at least twice the %v without the fault",
					kind, delay, baselineDelay)
			}
		case "pause", "slow-disk", "stall":
			normal, slowed := maxOpLatency(baseline.Ops), maxOpLatency(run.Ops)
			if slowed < normal+5*time.Millisecond {
				t.Errorf("%s: the slowest operation took %v, "+
					"want at least 5ms more than the %v without the fault", kind, slowed, normal)
			}
		}
	}
}

func countOps(ops []history.Op, want history.Type) (n int) {
	for _, op := range ops {
		if op.Process != history.Nemesis && op.Type == want {
			n++
		}
	}
	return n
}

// maxMessageDelay returns the longest time that a message was in transit.
func maxMessageDelay(events []history.Event) (worst time.Duration) {
	sent := map[int64]time.Duration{}
	for _, e := range events {
		if e.Received {
			worst = max(worst, e.Time-sent[e.ID])
		}
		sent[e.ID] = e.Time
	}
	return worst
}

// maxOpLatency returns the longest time from an invocation to its completion.
func maxOpLatency(ops []history.Op) (worst time.Duration) {
	for i, other := range history.Completions(ops) {
		if other > i && ops[i].Process != history.Nemesis {
			worst = max(worst, ops[other].Time-ops[i].Time)
		}
	}
	return worst
}

// BenchmarkSeeds reports the simulated seconds per real second on one core, including the journal
// and the checker. Each seed has a different subset of the faults.
func BenchmarkSeeds(b *testing.B) {
	for _, spec := range node.Programs() {
		b.Run(spec.Name, func(b *testing.B) {
			var simulated time.Duration
			for seed := uint64(1); b.Loop(); seed++ {
				simulated += playWith(b, schedule(spec.Name, seed, Kinds()...).Swarm(), spec).Elapsed
			}
			b.ReportMetric(simulated.Seconds()/b.Elapsed().Seconds(), "simulated_s/s")
			b.ReportMetric(float64(b.N)/b.Elapsed().Hours(), "seeds/h")
		})
	}
}

// A node may send to services and to all other nodes as soon as it starts.
func TestNodeMaySendImmediatelyAfterStart(t *testing.T) {
	spec := wrapProgram("echo", func(p node.Program, s node.Start) node.Program {
		return &greeter{p, append([]string{"seq-kv"}, s.Nodes...)}
	})
	const greetings = 5 * 6 // each of the 5 nodes greets all 5 nodes and seq-kv
	run := playWith(t, schedule("echo", 1), spec)
	if len(run.Findings) > 0 || run.Journal.Servers.Received < greetings {
		t.Errorf("got findings %+v and server messages %+v, want no findings and at least 30 received",
			run.Findings, run.Journal.Servers)
	}
}

// A greeter is a program that sends hello messages when it starts.
type greeter struct {
	node.Program
	to []string
}

func (g *greeter) Ready(now time.Duration) node.Output {
	out := g.Program.Ready(now)
	for _, to := range g.to {
		out.Send = append(out.Send, node.Message{To: to, Body: jsonObject{"type": "hello"}})
	}
	g.to = nil
	return out
}

func TestReplyMayHaveHugeMsgID(t *testing.T) {
	for _, name := range workload.Names() {
		s := schedule(name, 1)
		s.TimeLimit = 2 * time.Second
		run := playWith(t, s, wrapProgram(name, func(p node.Program, _ node.Start) node.Program {
			return &hugeIDReplier{p}
		}))
		if len(run.Findings) > 0 || run.Strict != check.True {
			t.Errorf("%s: got the verdict %v, reasons %q and findings %+v; "+
				"want a valid run without findings",
				name, run.Strict, run.Reasons, run.Findings)
		}
	}
}

// A hugeIDReplier is a program whose replies to clients have a msg_id beyond the range of int64.
type hugeIDReplier struct{ node.Program }

func (n *hugeIDReplier) Ready(now time.Duration) node.Output {
	out := n.Program.Ready(now)
	for _, m := range out.Send {
		if history.IsClient(m.To) {
			m.Body.(jsonObject)["msg_id"] = uint64(1 << 63)
		}
	}
	return out
}

// A node may forward a request with the client as its sender, to another node or to a service. The
// receiver then replies to the client directly.
func TestNodeMayForwardClientRequests(t *testing.T) {
	// Each key is the endpoint to which requests are forwarded, and its value is the workload.
	for to, name := range map[string]string{"n0": "echo", "lin-kv": "lin-kv"} {
		run := playWith(t, schedule(name, 1), wrapProgram(name, func(p node.Program, s node.Start) node.Program {
			return &proxy{Program: p, self: s.ID, target: to}
		}))
		forwarded := 0
		for _, f := range run.Findings {
			if f.Kind == history.ForwardedRequest {
				forwarded++
			}
		}
		if run.Strict != check.True || forwarded == 0 || forwarded != len(run.Findings) ||
			run.Journal.Servers.Received < forwarded {
			t.Errorf("forwarding to %s: got the verdict %v, reasons %q, "+
				"%d of %d findings about forwarding, and server messages %+v; "+
				"want a valid run with only such findings",
				to, run.Strict, run.Reasons,
				forwarded, len(run.Findings), run.Journal.Servers)
		}
	}
}

// A proxy is a program that forwards client requests to the target endpoint, unless it is the
// target itself.
type proxy struct {
	node.Program
	self, target string
	print        []string
}

func (p *proxy) Receive(now time.Duration, src string, body json.RawMessage) {
	if p.self == p.target || !history.IsClient(src) {
		p.Program.Receive(now, src, body)
		return
	}
	p.print = append(p.print, fmt.Sprintf(`{"src":%q,"dest":%q,"body":%s}`, src, p.target, body))
}

func (p *proxy) Ready(now time.Duration) node.Output {
	out := p.Program.Ready(now)
	out.Print, p.print = append(out.Print, p.print...), nil
	return out
}

type jsonObject = map[string]any
