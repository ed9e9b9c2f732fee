package check

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"dongne/full/maelstrom/edn"
	"dongne/full/maelstrom/history"
)

// This file has the parts of upstream's results that all workloads share. The workload-specific
// parts are next to each checker.

func (c completionCounts) fields() edn.Map {
	return edn.Of(
		"count", c.total(),
		"ok-count", c[history.OK],
		"fail-count", c[history.Fail],
		"info-count", c[history.Info],
	)
}

// stats returns the result of upstream's stats checker, which requires each kind of operation to
// succeed at least once.
func (c opCounts) stats() upstreamResult {
	valid, byF := True, edn.Map{}
	for _, f := range slices.Sorted(maps.Keys(c.byF)) {
		fValid := verdictOf(c.succeeded[f])
		valid = min(valid, fValid)
		byF = byF.With(f, upstreamResult{fValid, c.byF[f].fields()}.edn())
	}
	return upstreamResult{valid, c.all.fields().With("by-f", byF)}
}

// Stats counts the outcomes of the clients' operations, in total and by kind of operation, without
// a verdict.
func Stats(run *history.Run) edn.Map {
	c, byF := countOps(&operations{Run: run}), edn.Map{}
	for _, f := range slices.Sorted(maps.Keys(c.byF)) {
		byF = byF.With(f, c.byF[f].fields())
	}
	return c.all.fields().With("by-f", byF)
}

// availability returns the result of upstream's availability checker. That checker counts the
// deliberate client crashes of the kafka workload as failures, so a kafka run is never totally
// available. It also rounds the fraction to a float32, so nine successes out of ten do not meet a
// minimum of 0.9.
func (c opCounts) availability(minFraction float64) upstreamResult {
	fraction := 1.0
	if c.invoked > 0 {
		fraction = float64(c.all[history.OK]) / float64(c.invoked)
	}
	valid := verdictOf(float64(float32(fraction)) >= minFraction)
	return upstreamResult{valid, edn.Of("ok-fraction", fraction)}
}

// network returns the message counts in the format of upstream's net checker.
func (c opCounts) network(journal history.Journal) edn.Map {
	stats := func(n history.Count, perOp bool) edn.Map {
		m := edn.Of("send-count", n.Sent, "recv-count", n.Received, "msg-count", n.Sent)
		if perOp && c.invoked > 0 {
			m = m.With("msgs-per-op", float64(n.Sent)/float64(c.invoked))
		}
		return m
	}
	return edn.Of(
		"all", stats(journal.All, true),
		"clients", stats(journal.Clients, false),
		"servers", stats(journal.Servers, true),
		"valid?", true,
	)
}

// exceptionsEDN lists the classes of exceptions, most frequent first. An exception's class is its
// text before the first colon.
func exceptionsEDN(ops *operations) edn.Map {
	type classCount struct {
		class          string
		count, example int
	}
	byClass := map[string]*classCount{}
	for i, op := range ops.Ops {
		if op.Type != history.Info || op.Exception == "" {
			continue
		}
		class, _, _ := strings.Cut(op.Exception, ":")
		if byClass[class] == nil {
			byClass[class] = &classCount{class: class, example: i}
		}
		byClass[class].count++
	}
	m := edn.Of("valid?", true)
	if len(byClass) == 0 {
		return m
	}
	classes := slices.SortedFunc(maps.Values(byClass), func(a, b *classCount) int {
		return cmp.Or(cmp.Compare(b.count, a.count), cmp.Compare(a.class, b.class))
	})
	var all edn.Vector
	for _, s := range classes {
		all = append(all, edn.Of("count", s.count, "class", s.class, "example", ops.Ops[s.example].EDN()))
	}
	return m.With("exceptions", all)
}

// abortReason returns why upstream would abort the test without a verdict, or "". It aborts if the
// run is interrupted, or if a node exits or ignores a setup request.
func abortReason(run *history.Run) string {
	if run.Interrupted {
		return "interrupted"
	}
	for _, f := range run.Findings {
		if f.Fatal() {
			return fmt.Sprintf("%s (%s): %s", f.Node, f.Kind, f.Text)
		}
	}
	return ""
}
