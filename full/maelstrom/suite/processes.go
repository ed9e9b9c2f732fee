package suite

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"dongne/full/internal/units"
	"dongne/full/maelstrom/check"
	"dongne/full/maelstrom/cluster"
	"dongne/full/maelstrom/history"
	"dongne/full/maelstrom/interpreter"
	"dongne/full/maelstrom/network"
	"dongne/full/maelstrom/sim"
)

const (
	realRate      = 50               // operations per second
	realTimeLimit = 16 * time.Second // the last partition ends a second earlier
	realRecovery  = 2 * time.Second  // before and after the final writes
	realTimeout   = 30 * time.Second // per request; long enough that a busy machine causes no timeouts

	// RealDuration is about how long a real run takes.
	RealDuration = realTimeLimit + 2*realRecovery

	maxAttempts = 3
	// minRealOps is the number of successful operations that a real run needs in order to pass.
	minRealOps = 100
	// The machine counts as overloaded if the harness delivers a message or runs a timer more than
	// maxLag late.
	maxLag = 250 * time.Millisecond
)

// RunProcesses runs the check with real processes of the given program, which is the maelstrom
// binary. It calls log when a partition starts and when a run is repeated. It returns an error if
// ctx is canceled or a report cannot be written.
//
// An overloaded machine can stall the processes for so long that a run proves nothing. Such a run
// is repeated with more time to recover.
func (r *Result) RunProcesses(ctx context.Context, program string, log func(string)) error {
	for attempt := 1; ; attempt++ {
		run, err := r.runOnce(ctx, program, attempt, log)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		reason := fmt.Sprint(err)
		if err == nil {
			reason = whyInconclusive(run.Run, run.results, r.kinds)
		}
		if reason != "" && attempt < maxAttempts && r.Verdict() == check.True {
			log(fmt.Sprintf("%s: repeating the run, because %s", r.Name(), reason))
			continue
		}
		if err != nil {
			r.Abort("The real run did not finish: " + reason)
			return nil
		}
		if reason != "" && run.results.Valid == check.True {
			r.Abort("The real run is inconclusive, because " + reason + ".")
		}
		r.processRun = run.Run
		return r.record(run)
	}
}

func (r *Result) runOnce(
	ctx context.Context, program string, attempt int, log func(string),
) (judgedRun, error) {
	s, err := r.schedule(uint64(time.Now().UnixNano()), r.nodes, realRate)
	if err != nil {
		return judgedRun{}, err
	}
	s.TimeLimit, s.Timeout = realTimeLimit, realTimeout
	s.Recovery = realRecovery * time.Duration(attempt*attempt)
	interpConfig, err := s.Interpreter()
	if err != nil {
		return judgedRun{}, err
	}
	interpConfig.ScriptedFaults = r.realFaults
	run, err := cluster.Run(ctx, cluster.Config{
		Program:     program,
		Args:        append([]string{"node", r.workload}, r.args...),
		Nodes:       s.Nodes,
		Services:    network.Services(sim.Stream(s.Seed, "services"), false),
		Network:     network.New(s.Latency, s.LatencyDistribution, sim.Stream(s.Seed, "network")),
		Interpreter: interpConfig,
		Dir:         filepath.Join(r.Dir, r.Part),
		Log:         func(string) {}, // findings become reasons of the verdict
		Fault: func(at time.Duration, f *interpreter.Fault) {
			if f.Begin {
				log(fmt.Sprintf("%4.1f s  %s: cutting off %s", at.Seconds(), r.Name(), describeCut(f.Cut)))
			}
		},
	})
	if err != nil {
		return judgedRun{}, err
	}
	run.Workload, run.Settings = r.workload, settings(s)
	return judgedRun{
		Run:           run,
		results:       s.Judge(run),
		title:         "The real run",
		dir:           r.Part,
		replayCommand: r.Command + " " + r.Service,
	}, nil
}

// whyInconclusive returns why a real run proves nothing about the nodes, or "" if its verdict is
// reliable. A valid run is reliable only if enough operations succeeded, and each of the given
// kinds of partition dropped at least one message.
func whyInconclusive(run *history.Run, results check.Results, kinds []string) string {
	mayBeTooSlow := run.Lag.Worst > maxLag && run.Workload == "broadcast"
	switch {
	case results.Valid == check.Unknown:
		return results.Reasons[0]
	case results.Valid == check.False && mayBeTooSlow && hasOnlyLateValues(results):
		stall := run.Lag.Worst.Seconds()
		return fmt.Sprintf("values had not arrived yet, and the machine stalled for %.1f s", stall)
	case results.Valid == check.False:
		return ""
	case results.Outcomes.OK < minRealOps:
		return fmt.Sprintf("only %s succeeded", units.Count(results.Outcomes.OK, "operation"))
	}
	for _, kind := range kinds {
		dropped := func(f history.Fault) bool { return f.Name == kind && len(droppedBy(run, f)) > 0 }
		if !slices.ContainsFunc(run.Faults(), dropped) {
			return "no " + kind + " dropped a message"
		}
	}
	return ""
}

// hasOnlyLateValues reports whether all violations are broadcast values that are missing from a
// final read. A stalled machine can cause those, because gossip needs time to deliver values. Any
// other violation is a bug, however slow the machine is.
func hasOnlyLateValues(results check.Results) bool {
	late := 0
	for _, rule := range results.Broken {
		if rule == "missing-final" {
			late++
		}
	}
	return late == len(results.Reasons)
}

// droppedBy returns the messages that were sent over a cut link during a partition, and never
// arrived.
func droppedBy(run *history.Run, f history.Fault) []history.Event {
	cut := f.Targets().Cut
	return slices.DeleteFunc(run.Journal.Lost(), func(e history.Event) bool {
		return e.Time < f.From || e.Time > f.To || !slices.Contains(cut[e.Dest], e.Src)
	})
}
