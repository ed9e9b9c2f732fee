package simulate

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"time"

	"dongne/internal/sim"
	"dongne/maelstrom/check"
	"dongne/maelstrom/history"
	"dongne/maelstrom/interpreter"
	"dongne/maelstrom/mutant"
	"dongne/maelstrom/network"
	"dongne/maelstrom/node"
	"dongne/maelstrom/workload"
)

// A Schedule is all that a run and its verdict follow from, as data that JSON keeps. What it does not say the seed draws.
type Schedule struct {
	Workload string
	Mutant   string   `json:",omitempty"` // runs instead of the workload's program
	Args     []string `json:",omitempty"` // of every node
	Nodes    []string
	Options  workload.Options
	Rules    check.Options
	Compat   bool `json:",omitempty"` // services and partitions as upstream's

	Seed        uint64
	FaultSeed   uint64 `json:",omitempty"` // draws the faults; 0: Seed does
	Concurrency int
	Rate        float64 // operations per second
	TimeLimit   time.Duration
	Timeout     time.Duration // of a request
	Recovery    time.Duration
	Kinds       []string // of faults
	Interval    time.Duration
	Latency     time.Duration
	Spread      network.Distribution
	Disk        time.Duration // of a write
	Restored    string        `json:",omitempty"` // the node that restarts from old backups

	// These are the fields of interpreter.Config.
	IdleAt, IdleFor time.Duration `json:",omitempty"`
	FinalWrites     bool          `json:",omitempty"`

	Script *interpreter.Script `json:",omitempty"` // nil: operations and faults are drawn
	Late   []Late              `json:",omitempty"` // messages that do not take what they would
}

// A Late is a message between nodes that takes a latency of its own.
type Late struct {
	sim.Message
	Latency time.Duration
}

// Spec returns the program that all nodes run.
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

// An Outcome is a run and what the checkers say of it.
type Outcome struct {
	*history.Run
	check.Results
	Script *interpreter.Script // what clients and nemesis did
	Hash   uint64              // of all that happened
}

// Play carries out the run with that program on every node, and judges it.
func (s *Schedule) Play(spec node.Spec) (Outcome, error) {
	w, err := newWorld(s, spec)
	if err != nil {
		return Outcome{}, err
	}
	return w.run()
}

// Judge checks a run of the schedule, also one that another driver carried out.
func (s *Schedule) Judge(run *history.Run) check.Results {
	rules := s.Rules
	rules.NemesisAsked = len(s.Kinds) > 0
	if s.Script == nil {
		rules.Wanted = int(s.Rate * s.TimeLimit.Seconds())
	}
	return check.Check(run, rules)
}

// Interpreter returns the part of clients and nemesis, for other drivers too.
func (s *Schedule) Interpreter() (interpreter.Config, error) {
	load, err := workload.New(s.Workload, s.Options)
	faultSeed := cmp.Or(s.FaultSeed, s.Seed)
	return interpreter.Config{Workload: load, Nodes: s.Nodes, Concurrency: s.Concurrency, Rate: s.Rate, TimeLimit: s.TimeLimit,
		Timeout: s.Timeout, Recovery: s.Recovery, Kinds: s.Kinds, Interval: s.Interval, Compat: s.Compat, Script: s.Script,
		IdleAt: s.IdleAt, IdleFor: s.IdleFor, FinalWrites: s.FinalWrites,
		Rand: sim.Stream(s.Seed, "clients"), Faults: sim.Stream(faultSeed, "nemesis")}, err
}

// validate finds what would not run: a schedule may come from a file.
func (s *Schedule) validate() error {
	if len(s.Nodes) == 0 || s.Concurrency < 1 {
		return errors.New("at least one node and one worker are required")
	}
	if s.Script == nil {
		return nil
	}
	for _, op := range s.Script.Ops {
		if op.Worker < 0 || op.Worker >= s.Concurrency {
			return fmt.Errorf("an operation belongs to worker %d, but the concurrency is %d", op.Worker, s.Concurrency)
		}
	}
	return nil
}

func (s *Schedule) latency() sim.Latency {
	draw := map[network.Distribution]func(time.Duration) sim.Latency{
		network.Constant: sim.Constant, network.Uniform: sim.Uniform, network.Exponential: sim.Exponential}[s.Spread](s.Latency)
	if len(s.Late) == 0 {
		return draw
	}
	late := map[sim.Message]time.Duration{}
	for _, l := range s.Late {
		late[l.Message] = l.Latency
	}
	return func(rng *rand.Rand, m sim.Message) time.Duration {
		if d, ok := late[m]; ok {
			return d
		}
		return draw(rng, m)
	}
}

// Swarm leaves out some kinds of faults, and draws how often those that stay come, both by the seed: where every fault is always
// there, some hide what others would show (Groce and others, Swarm Testing, 2012).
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
	s.Interval = time.Duration(float64(s.Interval) * math.Exp2(3*rng.Float64()-1.5))
	return s
}
