package interpreter

import (
	"encoding/json"
	"slices"
	"time"

	"dongne/maelstrom/history"
	"dongne/maelstrom/network"
	"dongne/maelstrom/workload"
)

// A Script is what is done in a run, as data. A run without one draws what it does, and can say it as a Script afterwards.
// Times count from the begin of the main phase.
type Script struct {
	Faults []ScriptedFault // by time
	Ops    []ScriptedOp    // by time
	Last   []int           // workers that have operations in the last phase
}

// A ScriptedFault is a fault and its end. If For is 0 it goes on until everything is healed.
type ScriptedFault struct {
	At  time.Duration
	For time.Duration `json:",omitempty"`
	Fault
}

// A ScriptedOp is an operation of a worker. It waits while the worker has another.
type ScriptedOp struct {
	At     time.Duration
	Worker int
	F      string
	Value  json.RawMessage `json:",omitempty"`
}

// invokeScriptedOps invokes the operations of the script whose time has come.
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

// nextScriptedOpAt returns when the next operation of the script can be invoked.
func (p *Interpreter) nextScriptedOpAt() time.Duration {
	for _, op := range p.remainingOps {
		if !p.workers[op.Worker].busy {
			return p.mainStart + op.At
		}
	}
	return network.Never
}

// recordFault remembers what the nemesis did in the main phase.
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

// Performed returns as a script what was done.
func (p *Interpreter) Performed() *Script {
	s := &Script{Faults: p.injectedFaults, Ops: []ScriptedOp{}, Last: []int{}}
	for _, op := range p.ops {
		if op.Process == history.Nemesis || op.Type != history.Invoke {
			continue
		}
		worker := op.Process % p.Concurrency
		switch {
		case !op.Final:
			s.Ops = append(s.Ops, ScriptedOp{op.Time, worker, op.F, op.Value})
		case !slices.Contains(s.Last, worker):
			s.Last = append(s.Last, worker)
		}
	}
	return s
}
