package simulate

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"time"

	"dongne/full/maelstrom/check"
	"dongne/full/maelstrom/history"
	"dongne/full/maelstrom/interpreter"
	"dongne/full/maelstrom/mutant"
	"dongne/full/maelstrom/network"
	"dongne/full/maelstrom/node"
	"dongne/full/maelstrom/sim"
	"dongne/full/maelstrom/workload"
)

// A Schedule holds everything that determines a run and its verdict, and can be stored as JSON. All
// choices that it leaves open are derived from the seed.
type Schedule struct {
	Workload string
	Mutant   string   `json:",omitempty"` // the mutant to run instead of the workload's program
	Args     []string `json:",omitempty"` // command-line arguments of every node
	Nodes    []string
	Options  workload.Options
	Rules    check.Options
	Compat   bool `json:",omitempty"` // services and partitions behave as in upstream Maelstrom

	Seed                uint64
	FaultSeed           uint64 `json:",omitempty"` // the seed of the faults; 0 means Seed
	Concurrency         int
	Rate                float64 // operations per second
	TimeLimit           time.Duration
	Timeout             time.Duration // how long a client waits for a reply
	Recovery            time.Duration
	Kinds               []string             // kinds of faults
	Interval            time.Duration        // mean time between two operations of the nemesis
	Latency             time.Duration        // mean latency of a message
	LatencyDistribution network.Distribution `json:"Spread"` // how latencies vary around the mean
	Disk                time.Duration        // duration of a disk write
	Restored            string               `json:",omitempty"` // the node that restarts from old backups

	// The clients are idle for the duration IdleFor, starting at the time IdleAt. FinalWrites makes
	// them write again after the recovery. See interpreter.Config for details.
	IdleAt, IdleFor time.Duration `json:",omitempty"`
	FinalWrites     bool          `json:",omitempty"`

	Script           *interpreter.Script `json:",omitempty"`     // if nil, operations and faults are random
	LatencyOverrides []LatencyOverride   `json:"Late,omitempty"` // messages with a fixed latency
}

// A LatencyOverride sets the latency of one message between nodes.
type LatencyOverride struct {
	sim.Message
	Latency time.Duration
}

// Spec returns the program that all nodes run. It fails if the workload or the mutant is unknown.
func (s *Schedule) Spec() (node.Spec, error) {
	if s.Mutant == "" {
		if spec, ok := node.Find(s.Workload); ok {
			return spec, nil
		}
		return node.Spec{}, fmt.Errorf("there is no built-in node for the workload %q", s.Workload)
	}
	m, ok := mutant.Find(s.Mutant)
	if !ok || m.Workload != s.Workload {
		return node.Spec{}, fmt.Errorf("--mutant %q is not a mutant of the workload %s", s.Mutant, s.Workload)
	}
	return m.Spec, nil
}

// An Outcome is a run together with the checkers' results.
type Outcome struct {
	*history.Run
	check.Results
	Script *interpreter.Script // the operations and faults of the run
	Hash   uint64              // hash of all simulated events
}

// Play simulates the schedule with the given program on every node, and checks the history. It
// fails if the schedule is invalid, a node does not start, or a node violates Rules.Progress.
func (s *Schedule) Play(spec node.Spec) (Outcome, error) {
	w, err := newWorld(s, spec)
	if err != nil {
		return Outcome{}, err
	}
	return w.run()
}

// Judge checks a run against the schedule's rules. The run does not have to be simulated. For
// example, it can come from the real processes of package cluster.
func (s *Schedule) Judge(run *history.Run) check.Results {
	rules := s.Rules
	rules.FaultsRequested = len(s.Kinds) > 0
	if s.Script == nil {
		rules.PlannedOps = int(s.Rate * s.TimeLimit.Seconds())
	}
	return check.Check(run, rules)
}

// Interpreter returns the configuration of the clients and the nemesis. Runs with real processes
// use it too. It fails if the workload or its options are invalid.
func (s *Schedule) Interpreter() (interpreter.Config, error) {
	load, err := workload.New(s.Workload, s.Options)
	faultSeed := cmp.Or(s.FaultSeed, s.Seed)
	return interpreter.Config{
		Workload:    load,
		Nodes:       s.Nodes,
		Concurrency: s.Concurrency,
		Rate:        s.Rate,
		TimeLimit:   s.TimeLimit,
		Timeout:     s.Timeout,
		Recovery:    s.Recovery,
		Kinds:       s.Kinds,
		Interval:    s.Interval,
		Compat:      s.Compat,
		Script:      s.Script,
		IdleAt:      s.IdleAt,
		IdleFor:     s.IdleFor,
		FinalWrites: s.FinalWrites,
		Rand:        sim.Stream(s.Seed, "clients"),
		Faults:      sim.Stream(faultSeed, "nemesis"),
	}, err
}

// validate returns an error if the schedule cannot run. The check is needed because a schedule can
// come from a file.
func (s *Schedule) validate() error {
	if len(s.Nodes) == 0 || s.Concurrency < 1 {
		return errors.New("at least one node and one worker are required")
	}
	if s.Script == nil {
		return nil
	}
	for _, op := range s.Script.Ops {
		if op.Worker < 0 || op.Worker >= s.Concurrency {
			return fmt.Errorf("an operation belongs to worker %d, but the concurrency is %d",
				op.Worker, s.Concurrency)
		}
	}
	return nil
}

// latency returns the function that chooses each message's latency.
func (s *Schedule) latency() sim.Latency {
	distributions := map[network.Distribution]func(time.Duration) sim.Latency{
		network.Constant:    sim.Constant,
		network.Uniform:     sim.Uniform,
		network.Exponential: sim.Exponential,
	}
	draw := distributions[s.LatencyDistribution](s.Latency)
	if len(s.LatencyOverrides) == 0 {
		return draw
	}
	late := map[sim.Message]time.Duration{}
	for _, l := range s.LatencyOverrides {
		late[l.Message] = l.Latency
	}
	return func(rng *rand.Rand, m sim.Message) time.Duration {
		if d, ok := late[m]; ok {
			return d
		}
		return draw(rng, m)
	}
}

// Swarm returns the schedule with a random subset of its fault kinds and a random interval, both
// derived from the seed. If every run had all kinds of faults, some kinds would hide the bugs that
// other kinds expose (Groce et al., "Swarm Testing", 2012).
func (s Schedule) Swarm() Schedule {
	if len(s.Kinds) == 0 {
		return s
	}
	rng := sim.Stream(s.Seed, "swarm")
	var subset []string
	for _, kind := range s.Kinds {
		if rng.IntN(2) == 0 {
			subset = append(subset, kind)
		}
	}
	if subset == nil {
		subset = []string{s.Kinds[rng.IntN(len(s.Kinds))]}
	}
	s.Kinds = subset
	// Scale the interval by a factor from about 1/3 to 3, uniformly on a log scale.
	s.Interval = time.Duration(float64(s.Interval) * math.Exp2(3*rng.Float64()-1.5))
	return s
}
