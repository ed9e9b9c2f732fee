package interpreter

import (
	"time"

	"dongne/full/maelstrom/history"
)

// This file implements the phase that Config.FinalWrites enables. The phase shows whether the nodes
// still accept writes after all faults have ended.

const (
	// wantedWrites is the number of successful writes after which a worker stops.
	wantedWrites = 2
	// maxWriteAttempts is how many writes a worker tries at most. It is generous, because a correct
	// node of the bank workload rejects many random requests.
	maxWriteAttempts = 30
)

// finalWrites counts a worker's writes in phaseFinalWrites.
type finalWrites struct {
	attempted, succeeded int
	timedOut             bool
}

func (f *finalWrites) record(result history.Op) {
	f.attempted++
	f.timedOut = result.Error.Name == history.TimedOut
	if result.Type == history.OK {
		f.succeeded++
	}
}

func (f *finalWrites) isDone() bool {
	return f.succeeded == wantedWrites || f.attempted == maxWriteAttempts || f.timedOut
}

// sendFinalWrites sends the next write of each worker that is free and not done. It reports
// whether any write is outstanding.
func (p *Interpreter) sendFinalWrites(now time.Duration) bool {
	for _, w := range p.workers {
		if w.busy || w.writes.isDone() {
			continue
		}
		next := p.Workload.Next(p.Rand, w.identity())
		for next.F == "read" {
			next = p.Workload.Next(p.Rand, w.identity())
		}
		p.invoke(now, w, next, false)
	}
	return p.anyBusy()
}
