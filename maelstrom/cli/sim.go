package cli

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"strconv"
	"strings"
	"time"

	"dongne/maelstrom/history"
	"dongne/maelstrom/mutant"
	"dongne/maelstrom/node"
	"dongne/maelstrom/report"
	"dongne/maelstrom/shrink"
	"dongne/maelstrom/simulate"
)

const diskDefault = 500 * time.Microsecond // of a write and its sync

// simulation is what sim runs.
type simulation struct {
	options
	plan        simulate.Schedule // but for the seed
	spec        node.Spec
	first, last uint64
	jobs        int
	swarm       bool   // faults differ from seed to seed
	shrink      bool   // what fails is made smaller
	file        string // of the schedule, instead of seeds
}

// simulateCommand runs a built-in node in virtual time.
func simulateCommand(ctx context.Context, w world) (int, error) {
	s, err := readSimulation(w)
	if err != nil {
		return 0, err
	}
	if s.first == s.last {
		return s.report(w)
	}
	return s.sweep(ctx, w)
}

func readSimulation(w world) (*simulation, error) {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(400) // a seed keeps little and drops much: collecting that less often is worth 50 % of speed
	}
	var s simulation
	var f flags
	var seeds string
	set := flag.NewFlagSet("sim", flag.ContinueOnError)
	s.declare(&f, set, 10*time.Second, simulate.Kinds()...)
	for name, value := range map[string]string{"node-count": "5", "nemesis-interval": "2", "rate": "20", "latency": "10", "latency-dist": "exponential"} {
		option := set.Lookup(name) // in virtual time more is free
		option.Value.Set(value)
		option.DefValue = value
	}
	set.Uint64Var(&s.seed, "seed", 1, "run this seed, and write its report")
	set.StringVar(&seeds, "seeds", "", "run the seeds `A-B`, and write reports of those that fail")
	set.IntVar(&s.jobs, "jobs", runtime.GOMAXPROCS(0), "`N` seeds at once")
	set.BoolVar(&s.swarm, "swarm", true, "let each seed leave out some kinds of faults, and draw how often the others come")
	set.BoolVar(&s.shrink, "shrink", false, "reduce what fails to the fewest faults and operations, and write a Go test of it")
	set.StringVar(&s.file, "schedule", "", "run the schedule in `FILE`, or in a folder that --shrink left; other options but --store do not count")
	set.Var(mutantFlag{set, &s.mutant}, "mutant",
		"run the program `NAME`, which is wrong on purpose, under the faults that show it; maelstrom node lists them")
	if err := s.parse(&f, w); err != nil {
		return nil, err
	}
	if s.jobs < 1 {
		return nil, badArgument("--jobs %d: at least 1", s.jobs)
	}
	if s.file != "" {
		return &s, s.load()
	}
	if s.mutant == "" && s.workload == "broadcast" && s.topologySet {
		s.args = append([]string{"--profile", "topology"}, s.args...)
	}
	var err error
	if s.plan, err = s.schedule(); err != nil {
		return nil, err
	}
	if s.spec, err = s.plan.Spec(); err != nil {
		return nil, badArgument("%w; maelstrom node lists them", err)
	}
	return &s, s.readSeeds(seeds)
}

// A mutantFlag is the value of --mutant. It brings its workload and faults with it, where they are not given.
type mutantFlag struct {
	set  *flag.FlagSet
	name *string
}

// String implements flag.Value.
func (m mutantFlag) String() string {
	if m.name == nil {
		return "" // package flag asks that of a zero value
	}
	return *m.name
}

// Set implements flag.Value.
func (m mutantFlag) Set(name string) error {
	*m.name = name
	found, ok := mutant.Find(name)
	if !ok {
		return errors.New(instead(name, mutantNames()))
	}
	given := map[string]bool{}
	m.set.Visit(func(f *flag.Flag) { given[f.Name] = true })
	if !given["w"] && !given["workload"] {
		m.set.Lookup("w").Value.Set(found.Workload)
	}
	if !given["nemesis"] {
		m.set.Lookup("nemesis").Value.Set(found.Nemesis)
	}
	return nil
}

func (s *simulation) readSeeds(seeds string) error {
	s.first, s.last = s.seed, s.seed
	if seeds == "" {
		return nil
	}
	a, b, ok := strings.Cut(plain(seeds), "-")
	first, err := strconv.ParseUint(a, 10, 64)
	last, err2 := strconv.ParseUint(b, 10, 64)
	if s.first, s.last = first, last; !ok || err != nil || err2 != nil || last < first {
		return badArgument("--seeds %q: the first and the last, as in 1-1000", seeds)
	}
	return nil
}

// load reads the schedule from its file.
func (s *simulation) load() error {
	if path, err := filepath.EvalSymlinks(s.file); err == nil {
		s.file = path // store/latest is soon another run
	}
	file := s.file
	if info, err := os.Stat(file); err == nil && info.IsDir() {
		file = filepath.Join(file, scheduleFile)
	}
	text, err := os.ReadFile(file)
	if err != nil {
		return badArgument("--schedule: %w", err)
	}
	if s.plan, err = shrink.Parse(text); err != nil {
		return badArgument("--schedule %s: %w", s.file, err)
	}
	p := &s.plan
	s.workload, s.mutant, s.args, s.nodes, s.nemesis, s.seed, s.compat = p.Workload, p.Mutant, p.Args, p.Nodes, p.Kinds, p.Seed, p.Compat
	s.concurrency, s.rate, s.timeLimit, s.latency, s.spread = p.Concurrency, p.Rate, p.TimeLimit, p.Latency, p.Spread
	s.recovery, s.interval = p.Recovery, p.Interval
	s.first, s.last, s.swarm = p.Seed, p.Seed, false
	if s.spec, err = p.Spec(); err != nil {
		return badArgument("--schedule %s: %w", s.file, err)
	}
	return nil
}

// of returns the schedule of a seed, and the options that say the same.
func (s *simulation) of(seed uint64) (simulate.Schedule, options) {
	plan, o := s.plan, s.options
	plan.Seed, o.seed = seed, seed
	if s.swarm {
		plan = plan.Swarm()
	}
	return plan, o
}

// play carries out a schedule.
func (s *simulation) play(plan simulate.Schedule, o *options) (simulate.Outcome, error) {
	outcome, err := plan.Play(s.spec)
	if outcome.Run != nil {
		s.label(outcome.Run, &plan, o)
	}
	return outcome, err
}

// label says in the run what it was.
func (s *simulation) label(run *history.Run, plan *simulate.Schedule, o *options) {
	shown := *o
	shown.nemesis, shown.interval = plan.Kinds, plan.Interval
	run.Settings = shown.settings(history.Setting{Name: "program", Value: strings.Join(append([]string{s.spec.Name}, plan.Args...), " ")})
}

// report runs one seed and says all about it.
func (s *simulation) report(w world) (int, error) {
	began := time.Now()
	dir, err := report.Create(s.store, s.workload, began)
	if err != nil {
		return 0, err
	}
	console, err := newConsole(w.stdout, filepath.Join(dir, "jepsen.log"), true)
	if err != nil {
		return 0, err
	}
	defer console.close()
	plan, o := s.of(s.first)
	outcome, err := s.play(plan, &o)
	if err != nil {
		return 0, err // it says which node does not start; nothing has happened yet
	}
	console.line(fmt.Sprintf("%s: %s, simulated, %s; seed %d, trace %016x", s.workload, nodesInWords(len(s.nodes)), faultsInWords(plan.Kinds),
		plan.Seed, outcome.Hash))
	var code int
	if s.file == "" {
		code, err = o.conclude(console, dir, outcome.Run, outcome.Results)
	} else {
		code, err = conclude(console, dir, outcome.Run, outcome.Results, replaySchedule(s.file))
	}
	if err == nil && s.shrink {
		err = s.reduce(console.line, dir, plan, outcome)
	}
	return code, err
}
