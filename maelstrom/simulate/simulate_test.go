package simulate

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"reflect"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"dongne/internal/sim"
	"dongne/internal/testsize"
	"dongne/maelstrom/check"
	"dongne/maelstrom/history"
	"dongne/maelstrom/interpreter"
	"dongne/maelstrom/mutant"
	"dongne/maelstrom/network"
	"dongne/maelstrom/node"
	"dongne/maelstrom/workload"
)

// config is a run of five nodes, 10 ms from each other and with two clients each, that does some 200 operations in 10 s.
func config(t testing.TB, name string, spec node.Spec, seed uint64, kinds ...string) Config {
	t.Helper()
	nodes := []string{"n0", "n1", "n2", "n3", "n4"}
	topology, err := workload.Topology("grid", nodes)
	if err != nil {
		t.Fatal(err)
	}
	load, err := workload.New(name, workload.Options{Topology: topology})
	if err != nil {
		t.Fatal(err)
	}
	r := func(stream uint64) *rand.Rand { return rand.New(rand.NewPCG(seed, stream)) }
	return Config{Seed: seed, Spec: spec, Nodes: nodes, Services: network.Services(r(1), false), Latency: sim.Exponential(10 * time.Millisecond),
		Disk: 500 * time.Microsecond, Interpreter: interpreter.Config{Workload: load, Nodes: nodes, Concurrency: 10, Rate: 20,
			TimeLimit: 10 * time.Second, Timeout: 5 * time.Second, Recovery: 10 * time.Second, Kinds: kinds, Interval: 2 * time.Second,
			Rand: r(2), Faults: r(3)}}
}

// judge carries out a run and judges it.
func judge(t testing.TB, c Config, name string) (*history.Run, check.Results) {
	t.Helper()
	return judgeBy(t, c, name, check.Options{})
}

func judgeBy(t testing.TB, c Config, name string, o check.Options) (*history.Run, check.Results) {
	t.Helper()
	record, err := Run(c)
	if err != nil {
		t.Fatalf("seed %d: %v", c.Seed, err)
	}
	record.Workload, o.NemesisAsked = name, len(c.Interpreter.Kinds) > 0
	return record.Run, check.Check(record.Run, o)
}

// replay is the command that runs a seed again.
func replay(workload string, seed uint64, more string) string {
	return fmt.Sprintf("go run ./maelstrom sim -w %s --seed %d %s", workload, seed, more)
}

// seedsMax bounds what DONGNE_SEEDS wants: a seed takes 10 to 60 ms, for each program and each set of faults.
const seedsMax = 100

func seeds() uint64 {
	if n, err := strconv.ParseUint(os.Getenv("DONGNE_SEEDS"), 10, 64); err == nil {
		return min(n, seedsMax)
	}
	return uint64(testsize.Fewer(10))
}

// Each mutant is found, by the rule that is there for it; and its twin, which differs in nothing else, is right in the same
// runs.
func TestMutantsAreCaught(t *testing.T) {
	rules, all := map[string]bool{}, mutant.All()
	right := map[string]bool{} // runs of twins, which mutants share if they have a name
	for i, m := range all {
		if rules[m.Rule] = true; i%(len(all)/testsize.Cases(len(all))) != 0 {
			continue
		}
		t.Run(m.Name, func(t *testing.T) {
			var kinds []string
			if m.Nemesis != "" {
				kinds = []string{m.Nemesis}
			}
			for seed := uint64(1); seed <= 40; seed++ {
				_, results := judge(t, config(t, m.Workload, m.Spec, seed, kinds...), m.Workload)
				if run := fmt.Sprint(m.Twin.Name, m.Workload, kinds, seed); m.Twin.Name == "" || !right[run] {
					if _, twin := judge(t, config(t, m.Workload, m.Twin, seed, kinds...), m.Workload); twin.Ours == check.False {
						t.Fatalf("seed %d: its twin is wrong: %q", seed, twin.Reasons)
					}
					right[run] = true
				}
				if results.Breaks(m.Rule) {
					return
				}
			}
			t.Errorf("no seed found by rule %q that it %s", m.Rule, m.Wrong)
		})
	}
	for _, rule := range check.Rules() {
		if !rules[rule] {
			t.Errorf("no mutant breaks the rule %q", rule)
		}
	}
}

// What upstream's checkers overlook, ours find; with Compat the verdict is upstream's.
func TestUpstreamOverlooks(t *testing.T) {
	for _, name := range []string{"broadcast-twice", "broadcast-phantom"} {
		i := slices.IndexFunc(mutant.All(), func(m mutant.Mutant) bool { return m.Name == name })
		run, results := judge(t, config(t, "broadcast", mutant.All()[i].Spec, 1), "broadcast")
		compat := check.Check(run, check.Options{Compat: true})
		if results.Valid != check.False || results.Upstream != check.True || compat.Valid != check.True || compat.Ours != check.False {
			t.Errorf("%s: ours %v, upstream %v; with Compat %v, ours %v", name, results.Valid, results.Upstream, compat.Valid, compat.Ours)
		}
	}
}

// promised is what counters promise beyond what everybody has to: no read lacks what was acknowledged a second before.
var promised = check.Options{Fresh: true, Staleness: time.Second}

// A counter that is told to show nothing old shows nothing old, over lin-kv too, and over upstream's seq-kv, which may go
// back in time; and one that is not does, though nothing that is older than it may be.
func TestCountersAreFresh(t *testing.T) {
	faults := []string{"partition", "kill", "pause", "loss", "stall"}
	for _, c := range []struct {
		workload string
		args     []string
		options  check.Options
		right    bool
		compat   bool // upstream's services
	}{
		{"g-counter", []string{"--staleness", "0s"}, check.Options{Fresh: true}, true, false},
		{"g-counter", []string{"--staleness", "0s"}, check.Options{Fresh: true}, true, true},
		{"pn-counter", []string{"--staleness", "0s", "--store", "lin-kv"}, check.Options{Fresh: true}, true, false},
		{"pn-counter", []string{"--store=lin-kv"}, promised, true, false},
		{"pn-counter", nil, promised, true, true},
		{"g-counter", nil, check.Options{Fresh: true}, false, false},
		{"g-counter", []string{"--staleness", "9s"}, promised, false, false},
	} {
		spec, _ := node.Find(c.workload)
		right, last := true, 10
		if c.right {
			last = testsize.Fewer(last)
		}
		for seed := uint64(1); seed <= uint64(last); seed++ {
			run := config(t, c.workload, spec, seed, faults...)
			run.Args, run.Services = c.args, network.Services(rand.New(rand.NewPCG(seed, 1)), c.compat)
			_, results := judgeBy(t, run, c.workload, c.options)
			if right = right && results.Ours != check.False; !right && !c.right {
				break
			}
			if results.Ours == check.False {
				t.Errorf("%s %q, seed %d: %q", c.workload, c.args, seed, results.Reasons)
			}
		}
		if right && !c.right {
			t.Errorf("%s %q: no read is older than %v", c.workload, c.args, c.options.Staleness)
		}
	}
}

// The programs that are right are right under every fault, alone and all together, and two runs of a seed are the same.
// DONGNE_SEEDS says how many.
func TestSeeds(t *testing.T) {
	sets := append([][]string{Kinds(), nil}, singles(Kinds())...)
	for _, spec := range node.Programs() {
		for _, kinds := range sets[:testsize.Fewer(len(sets))] {
			t.Run(spec.Name+" "+strings.Join(kinds, ","), func(t *testing.T) {
				t.Parallel()
				last := seeds()
				if len(kinds) == 1 {
					last = (last + 9) / 10 // alone they find less
				}
				for seed := uint64(1); seed <= last; seed++ {
					_, results := judgeBy(t, config(t, spec.Name, spec, seed, kinds...), spec.Name, promised)
					if results.Ours == check.False || results.Ours == check.Unknown && results.Vacuous == "" {
						t.Fatalf("%s\nreplay: %s", strings.Join(results.Reasons, "\n"), replay(spec.Name, seed, "--nemesis "+strings.Join(kinds, ",")))
					}
				}
			})
		}
	}
}

func singles(all []string) (lists [][]string) {
	for _, one := range all {
		lists = append(lists, []string{one})
	}
	return lists
}

// Two runs of a seed are the same, on one processor and on two.
func TestDeterministic(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))
	for _, spec := range node.Programs() {
		var records []Record
		for _, processors := range []int{1, 2, 2} {
			runtime.GOMAXPROCS(processors)
			record, err := Run(config(t, spec.Name, spec, 7, Kinds()...))
			if err != nil {
				t.Fatal(err)
			}
			records = append(records, record)
		}
		for _, again := range records[1:] {
			if !reflect.DeepEqual(records[0], again) { // cmp.Diff takes a second for thousands of messages
				t.Errorf("%s: two runs of a seed differ:\n%s", spec.Name, cmp.Diff(records[0], again))
			}
		}
	}
}

// The faults happen: each kind leaves its mark on a run.
func TestFaultsTakeEffect(t *testing.T) {
	spec, _ := node.Find("broadcast")
	calm, _ := judge(t, config(t, "broadcast", spec, 4), "broadcast")
	if calm.Journal.Dropped != 0 || calm.Journal.Servers.Sent != calm.Journal.Servers.Received {
		t.Errorf("without faults: %+v, %d dropped", calm.Journal.Servers, calm.Journal.Dropped)
	}
	for _, kind := range Kinds() {
		workload, calm, spec := "broadcast", calm, spec
		if kind == "stall" || kind == "lost-reply" { // it takes a program that asks a service
			workload = "g-counter"
			spec, _ = node.Find(workload)
			calm, _ = judge(t, config(t, workload, spec, 4), workload)
		}
		run, _ := judge(t, config(t, workload, spec, 4, kind), workload)
		if len(run.Faults()) == 0 {
			t.Errorf("%s: no fault", kind)
		}
		lost, more, late := run.Journal.Dropped, run.Journal.Servers.Received-run.Journal.Servers.Sent, longest(run.Journal.Events)
		switch kind {
		case "partition", "one-way", "loss", "lost-reply":
			if lost == 0 {
				t.Errorf("%s dropped nothing", kind)
			}
		case "duplicate":
			if more <= 0 {
				t.Errorf("%d sent, %d received, though some are doubled", run.Journal.Servers.Sent, run.Journal.Servers.Received)
			}
		case "kill":
			if failed := count(run.Ops, history.Fail) + count(run.Ops, history.Info); failed == 0 {
				t.Errorf("%s: every operation is ok", kind)
			}
		case "slow", "reorder":
			if calm := longest(calm.Journal.Events); late < 2*calm {
				t.Errorf("%s: the slowest message took %v, without it %v", kind, late, calm)
			}
		case "pause", "slow-disk", "stall":
			if a, b := slowest(calm.Ops), slowest(run.Ops); b < a+5*time.Millisecond {
				t.Errorf("%s: the slowest operation took %v, without it %v", kind, b, a)
			}
		}
	}
}

func count(ops []history.Op, want history.Type) (n int) {
	for _, op := range ops {
		if op.Process != history.Nemesis && op.Type == want {
			n++
		}
	}
	return n
}

// longest is how long a message was under way, at worst.
func longest(events []history.Event) (worst time.Duration) {
	sent := map[int64]time.Duration{}
	for _, e := range events {
		if e.Received {
			worst = max(worst, e.Time-sent[e.ID])
		}
		sent[e.ID] = e.Time
	}
	return worst
}

// slowest is how long a client waited, at worst.
func slowest(ops []history.Op) (worst time.Duration) {
	for i, other := range history.Completions(ops) {
		if other > i && ops[i].Process != history.Nemesis {
			worst = max(worst, ops[other].Time-ops[i].Time)
		}
	}
	return worst
}

// A node that asks a service is answered, over the network.
func TestServices(t *testing.T) {
	c := config(t, "echo", storing("lin-kv"), 1)
	run, results := judge(t, c, "echo")
	if results.Ours != check.True || run.Journal.Servers.Sent < 2*count(run.Ops, history.OK) {
		t.Errorf("%v: %v; %+v", results.Ours, results.Reasons, run.Journal.Servers)
	}
}

// BenchmarkSeeds reports simulated seconds a second, on one core, with journal and checker, each seed with faults of its own.
func BenchmarkSeeds(b *testing.B) {
	for _, spec := range node.Programs() {
		b.Run(spec.Name, func(b *testing.B) {
			var simulated time.Duration
			for seed := uint64(1); b.Loop(); seed++ {
				s := schedule(spec.Name, seed, Kinds()...).Swarm()
				outcome, err := s.Play(spec)
				if err != nil {
					b.Fatal(err)
				}
				simulated += outcome.Elapsed
			}
			b.ReportMetric(simulated.Seconds()/b.Elapsed().Seconds(), "simulated_s/s")
			b.ReportMetric(float64(b.N)/b.Elapsed().Hours(), "seeds/h")
		})
	}
}

// A node may talk to services and to all other nodes from its first moment on.
func TestTalksAtOnce(t *testing.T) {
	spec, _ := node.Find("echo")
	echo := spec.New
	spec.New = func(s node.Start) (node.Program, error) {
		p, err := echo(s)
		return &greeter{p, append([]string{"seq-kv"}, s.Nodes...)}, err
	}
	if run, _ := judge(t, config(t, "echo", spec, 1), "echo"); len(run.Findings) > 0 || run.Journal.Servers.Received < 5*6 {
		t.Errorf("findings %+v, %+v between nodes and services", run.Findings, run.Journal.Servers)
	}
}

// greeter is a program that first says hello.
type greeter struct {
	node.Program
	to []string
}

func (g *greeter) Ready(now time.Duration) node.Output {
	out := g.Program.Ready(now)
	for _, to := range g.to {
		out.Send = append(out.Send, node.Message{To: to, Body: members{"type": "hello"}})
	}
	g.to = nil
	return out
}

// Any integer is a msg_id, of an answer too.
func TestLargeNumbers(t *testing.T) {
	for _, name := range workload.Names() {
		spec, _ := node.Find(name)
		create := spec.New
		spec.New = func(s node.Start) (node.Program, error) {
			p, err := create(s)
			return &numberer{p}, err
		}
		run, results := judge(t, config(t, name, spec, 1), name)
		if len(run.Findings) > 0 || results.Ours != check.True {
			t.Errorf("%s: %v, %q, findings %+v", name, results.Ours, results.Reasons, run.Findings)
		}
	}
}

// numberer is a program whose answers to clients have a msg_id that int64 does not hold.
type numberer struct{ node.Program }

func (n *numberer) Ready(now time.Duration) node.Output {
	out := n.Program.Ready(now)
	for _, m := range out.Send {
		if history.IsClient(m.To) {
			m.Body.(members)["msg_id"] = uint64(1 << 63)
		}
	}
	return out
}

// A node may hand a client's request on in its name, to another node or to a service, which answers the client itself.
func TestHandsOn(t *testing.T) {
	for to, name := range map[string]string{"n0": "echo", "lin-kv": "lin-kv"} {
		spec, _ := node.Find(name)
		create := spec.New
		spec.New = func(s node.Start) (node.Program, error) {
			p, err := create(s)
			return &proxy{Program: p, self: s.ID, to: to}, err
		}
		run, results := judge(t, config(t, name, spec, 1), name)
		handed := 0
		for _, f := range run.Findings {
			if f.Kind == history.HandedOn {
				handed++
			}
		}
		if results.Ours != check.True || handed == 0 || handed != len(run.Findings) || run.Journal.Servers.Received < handed {
			t.Errorf("to %s: %v, %q, %d of %d findings are of requests handed on, %+v between nodes and services", to, results.Ours, results.Reasons,
				handed, len(run.Findings), run.Journal.Servers)
		}
	}
}

// proxy is a program that hands on what clients ask, but for one node.
type proxy struct {
	node.Program
	self, to string
	print    []string
}

func (p *proxy) Receive(now time.Duration, src string, body json.RawMessage) {
	if p.self == p.to || !history.IsClient(src) {
		p.Program.Receive(now, src, body)
		return
	}
	p.print = append(p.print, fmt.Sprintf(`{"src":%q,"dest":%q,"body":%s}`, src, p.to, body))
}

func (p *proxy) Ready(now time.Duration) node.Output {
	out := p.Program.Ready(now)
	out.Print, p.print = append(out.Print, p.print...), nil
	return out
}
