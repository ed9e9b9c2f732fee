package interpreter

import (
	"encoding/json"
	"slices"
	"time"

	"dongne/full/maelstrom/history"
	"dongne/full/maelstrom/network"
	"dongne/full/maelstrom/workload"
)

// A Script lists the faults and operations of a run. A run without a script picks them at random,
// and [Interpreter.RecordedScript] returns those choices as a Script afterward. Times count from the
// start of the main phase.
type Script struct {
	Faults       []ScriptedFault // sorted by time
	Ops          []ScriptedOp    // sorted by time
	FinalWorkers []int           `json:"Last"` // the workers that run operations in the final phase
}

// A ScriptedFault is a fault with its start time and duration. If For is 0, the fault lasts until
// the healing phase.
type ScriptedFault struct {
	At  time.Duration
	For time.Duration `json:",omitempty"`
	Fault
}

// A ScriptedOp is an operation for a given worker. If that worker is busy when the operation is
// due, the operation waits.
type ScriptedOp struct {
	At     time.Duration
	Worker int
	F      string
	Value  json.RawMessage `json:",omitempty"`
}

// invokeScriptedOps invokes the script's operations that are due and whose workers are free.
func (p *Interpreter) invokeScriptedOps(now time.Duration) {
	for i := 0; i < len(p.remainingOps) && p.mainStart+p.remainingOps[i].At <= now; {
		op := p.remainingOps[i]
		if p.workers[op.Worker].busy {
			i++
			continue
		}
		p.remainingOps = slices.Delete(p.remainingOps, i, i+1)
		p.invoke(now, p.workers[op.Worker], workload.Invocation{F: op.F, Value: op.Value}, false)
	}
}

// nextScriptedOpAt returns the time of the script's next operation whose worker is free, or
// network.Never.
func (p *Interpreter) nextScriptedOpAt() time.Duration {
	for _, op := range p.remainingOps {
		if !p.workers[op.Worker].busy {
			return p.mainStart + op.At
		}
	}
	return network.Never
}

// recordFault remembers when a fault started or ended, so that RecordedScript can return it. It ignores
// faults outside the main phase.
func (p *Interpreter) recordFault(at time.Duration, f Fault) {
	if p.phase != phaseMain {
		return
	}
	if f.Begin {
		p.injectedFaults = append(p.injectedFaults, ScriptedFault{At: at, Fault: f})
		return
	}
	for i := range p.injectedFaults {
		if s := &p.injectedFaults[i]; s.Kind == f.Kind && s.For == 0 {
			s.For = at - s.At
		}
	}
}

// RecordedScript returns the faults and operations of the run as a script.
func (p *Interpreter) RecordedScript() *Script {
	s := &Script{Faults: p.injectedFaults, Ops: []ScriptedOp{}, FinalWorkers: []int{}}
	for _, op := range p.ops {
		if op.Process == history.Nemesis || op.Type != history.Invoke {
			continue
		}
		worker := op.Process % p.Concurrency
		switch {
		case !op.Final:
			s.Ops = append(s.Ops, ScriptedOp{At: op.Time, Worker: worker, F: op.F, Value: op.Value})
		case !slices.Contains(s.FinalWorkers, worker):
			s.FinalWorkers = append(s.FinalWorkers, worker)
		}
	}
	return s
}
