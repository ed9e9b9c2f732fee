package cli

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"dongne/full/maelstrom/mutant"
	"dongne/full/maelstrom/node"
	"dongne/full/maelstrom/shrink"
	"dongne/full/maelstrom/simulate"
)

const defaultDiskLatency = 500 * time.Microsecond // the duration of a write, including its fsync

// A simulation has the settings of the sim command.
type simulation struct {
	options
	spec                node.Spec
	firstSeed, lastSeed uint64
	jobs                int
	swarm               bool   // each seed chooses its own faults
	shrink              bool   // shrink failed runs
	schedulePath        string // the schedule to replay instead of seeds, or ""
}

// simulateCommand runs a built-in node in virtual time.
func simulateCommand(ctx context.Context, inv invocation) (int, error) {
	s, err := parseSimulation(inv)
	if err != nil {
		return 0, err
	}
	if s.firstSeed == s.lastSeed {
		return s.runSingleSeed(inv)
	}
	return s.runSweep(ctx, inv)
}

func parseSimulation(inv invocation) (*simulation, error) {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(400) // a simulation has a small heap and much garbage; this makes it 50% faster
	}
	var s simulation
	var f rawFlags
	var seeds string
	set := flag.NewFlagSet("sim", flag.ContinueOnError)
	s.declareFlags(&f, set, 10*time.Second, simulate.Kinds()...)
	// The shared flags have the defaults of the test command, so override them. A simulation can
	// afford a heavier load, because it runs in virtual time.
	for name, value := range map[string]string{
		"node-count":       "5",
		"nemesis-interval": "2",
		"rate":             "20",
		"latency":          "10",
		"latency-dist":     "exponential",
	} {
		option := set.Lookup(name)
		option.Value.Set(value)
		option.DefValue = value
	}
	set.Uint64Var(&s.Seed, "seed", 1, "run this `SEED` and write its report")
	set.StringVar(&seeds, "seeds", "", "run the seeds `A-B` and write reports for the first few that fail")
	set.IntVar(&s.jobs, "jobs", runtime.GOMAXPROCS(0), "run `N` seeds in parallel")
	set.BoolVar(&s.swarm, "swarm", true, "let each seed choose a subset of the faults and their frequency")
	set.BoolVar(&s.shrink, "shrink", false,
		"reduce a failing run to the fewest faults and operations, and write a Go test for it")
	set.StringVar(&s.schedulePath, "schedule", "",
		"replay the schedule that --shrink wrote to `PATH`; the schedule overrides the run's settings")
	set.Var(mutantFlag{set: set, name: &s.Mutant}, "mutant",
		"run the deliberately broken node `NAME` under the faults that expose it; maelstrom node lists them")
	if err := s.parse(&f, inv); err != nil {
		return nil, err
	}
	if s.jobs < 1 {
		return nil, badArgument("--jobs %d: must be at least 1", s.jobs)
	}
	if s.schedulePath != "" {
		return &s, s.loadSchedule()
	}
	// The broadcast node's default profile would ignore --topology.
	if s.Mutant == "" && s.Workload == "broadcast" && s.topologySet {
		s.Args = append([]string{"--profile", "topology"}, s.Args...)
	}
	var err error
	if s.spec, err = s.Spec(); err != nil {
		return nil, badArgument("%w; maelstrom node lists them", err)
	}
	return &s, s.parseSeeds(seeds)
}

// A mutantFlag is the value of --mutant. It also selects the mutant's workload and faults, unless
// the command line sets them.
type mutantFlag struct {
	set  *flag.FlagSet
	name *string
}

// String implements flag.Value.
func (m mutantFlag) String() string {
	if m.name == nil {
		return "" // package flag calls String on a zero value
	}
	return *m.name
}

// Set implements flag.Value.
func (m mutantFlag) Set(name string) error {
	*m.name = name
	found, ok := mutant.Find(name)
	if !ok {
		return errors.New(suggestProgram(name, mutantNames()))
	}
	if !isSet(m.set, "w", "workload") {
		m.set.Lookup("w").Value.Set(found.Workload)
	}
	if !isSet(m.set, "nemesis") {
		m.set.Lookup("nemesis").Value.Set(found.Nemesis)
	}
	return nil
}

func (s *simulation) parseSeeds(seeds string) error {
	s.firstSeed, s.lastSeed = s.Seed, s.Seed
	if seeds == "" {
		return nil
	}
	first, last, _ := strings.Cut(normalizeDashes(seeds), "-")
	var err error
	s.firstSeed, err = strconv.ParseUint(first, 10, 64)
	if err == nil {
		s.lastSeed, err = strconv.ParseUint(last, 10, 64)
	}
	if err != nil || s.lastSeed < s.firstSeed {
		return badArgument("--seeds %q: must be a range such as 1-1000", seeds)
	}
	return nil
}

// loadSchedule reads the schedule from s.schedulePath, which is either the schedule file or its
// directory.
func (s *simulation) loadSchedule() error {
	if path, err := filepath.EvalSymlinks(s.schedulePath); err == nil {
		s.schedulePath = path // resolve store/latest now, because the next run changes it
	}
	file := s.schedulePath
	if info, err := os.Stat(file); err == nil && info.IsDir() {
		file = filepath.Join(file, scheduleFile)
	}
	text, err := os.ReadFile(file)
	if err != nil {
		return badArgument("--schedule: %w", err)
	}
	s.Schedule, err = shrink.Parse(text)
	if err == nil {
		s.spec, err = s.Spec()
	}
	s.firstSeed, s.lastSeed = s.Seed, s.Seed
	s.swarm = false
	if err != nil {
		return badArgument("--schedule %s: %w", s.schedulePath, err)
	}
	return nil
}

// withSeed returns the options for a run with the given seed.
func (s *simulation) withSeed(seed uint64) *options {
	o := s.options
	o.Seed = seed
	if s.swarm {
		o.Schedule = o.Swarm()
	}
	return &o
}

// play simulates the run of one seed.
func (s *simulation) play(o *options) (simulate.Outcome, error) {
	outcome, err := o.Play(s.spec)
	if err == nil {
		outcome.Settings = o.settings(s.spec.Name, o.Args)
	}
	return outcome, err
}

// forEachSeed calls runSeed with the options of each seed, concurrently. It stops at the first
// error.
func (s *simulation) forEachSeed(parent context.Context, runSeed func(*options) error) error {
	ctx, stop := context.WithCancelCause(parent)
	defer stop(nil)
	var started atomic.Uint64
	var workers sync.WaitGroup
	for range s.jobs {
		workers.Go(func() {
			for ctx.Err() == nil {
				n := started.Add(1) - 1
				if n > s.lastSeed-s.firstSeed {
					return
				}
				if err := runSeed(s.withSeed(s.firstSeed + n)); err != nil {
					stop(err)
				}
			}
		})
	}
	workers.Wait()
	return cmp.Or(parent.Err(), context.Cause(ctx))
}

// runSingleSeed runs one seed, writes its report and prints its conclusion.
func (s *simulation) runSingleSeed(inv invocation) (int, error) {
	console, err := newConsole(inv.stdout, s.store, s.Workload)
	if err != nil {
		return 0, err
	}
	defer console.close()
	o := s.withSeed(s.firstSeed)
	outcome, err := s.play(o)
	if err != nil {
		return 0, err // a node failed to start, so there is no history to report
	}
	console.printf("%s: %s, simulated, %s; seed %d, trace %016x",
		s.Workload, describeNodeCount(len(s.Nodes)), describeFaultKinds(o.Kinds), o.Seed, outcome.Hash)
	var code int
	if s.schedulePath == "" {
		code, err = o.finishRun(console, outcome.Run, outcome.Results)
	} else {
		code, err = reportRun(console, outcome.Run, outcome.Results, scheduleCommand(s.schedulePath))
	}
	if err == nil && s.shrink {
		err = s.shrinkRun(console.println, console.dir, *o, outcome)
	}
	return code, err
}
