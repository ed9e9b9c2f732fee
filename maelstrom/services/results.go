package services

import (
	"math"
	"slices"
	"time"

	"dongne/maelstrom/check"
	"dongne/maelstrom/edn"
	"dongne/maelstrom/history"
	"dongne/maelstrom/services/books"
)

// history returns the run in the form that package report takes.
func (r *run) history() *history.Run {
	ops := r.record.ops
	return &history.Run{Workload: r.Workload, Started: r.record.started, Nodes: r.cluster.all(), Settings: r.settings(),
		Ops: ops, Findings: r.record.findings, Elapsed: ops[len(ops)-1].Time}
}

// results checks the run. Its reasons are stored under "strict", as in every other run.
func (r *run) results() check.Results {
	j := r.load.judge(r.recovery)
	res := check.Results{Ours: check.True, Vacuous: r.vacuous(j.acknowledged)}
	var found []string
	for _, f := range r.record.findings {
		found = append(found, f.Text)
	}
	res.Reasons = slices.Concat(books.FirstFew(found), j.wrong, r.verified)
	switch {
	case len(res.Reasons) > 0:
		res.Ours = check.False
	case res.Vacuous != "":
		res.Ours = check.Unknown
		res.Reasons = []string{res.Vacuous}
	}
	res.Valid, res.Upstream = res.Ours, res.Ours
	load := append(edn.Of("valid?", res.Ours.EDN()), j.fields...)
	reasons := edn.Vector{}
	for i := range res.Reasons {
		res.Reasons[i] += "."
		reasons = append(reasons, res.Reasons[i])
	}
	res.Fields = edn.Of(
		"valid?", res.Valid.EDN(),
		"stats", check.Stats(&history.Run{Ops: r.record.ops}),
		"workload", load,
		"faults", r.exposure(),
		"strict", edn.Of("valid?", res.Ours.EDN(), "reasons", reasons),
	)
	return res
}

// vacuous returns the reason why the run proves nothing, or "" if it tested what was requested.
func (r *run) vacuous(acknowledged int) string {
	if acknowledged == 0 {
		return "no request was acknowledged"
	}
	s := &r.cluster.stats
	hit := map[string]int64{
		partition: s.Cut.Load() + s.Refused.Load() + s.Swallowed.Load(),
		kill:      int64(r.cluster.killed),
		pause:     int64(r.cluster.paused),
		delay:     s.Held.Load(),
		clock:     int64(r.cluster.set),
		restore:   int64(r.nemesis.restored),
	}
	if r.cluster.storage != nil {
		hit[storeFull] = int64(r.cluster.storage.filled)
		hit[storeRestart] = int64(r.cluster.storage.stopped)
	}
	for _, kind := range r.Nemesis {
		if hit[kind] == 0 {
			return "no " + kind + " fault had any effect; raise --time-limit or lower --nemesis-interval"
		}
	}
	return ""
}

// exposure is what was done to the nodes.
func (r *run) exposure() edn.Map {
	m := edn.Map{}
	for _, kind := range r.Nemesis {
		m = m.With(kind, r.nemesis.faults[kind])
	}
	s := &r.cluster.stats
	return append(m, edn.Of(
		"connections-cut", s.Cut.Load(),
		"connections-refused", s.Refused.Load(),
		"bytes-swallowed", s.Swallowed.Load(),
		"bytes-held", s.Held.Load(),
		"processes-started", r.cluster.starts,
		"processes-killed", r.cluster.killed,
		"processes-paused", r.cluster.paused,
	)...)
}

// quantiles of sorted times in milliseconds, as Jepsen takes them; none of none.
func quantiles(times []time.Duration) edn.Map {
	m := edn.Map{}
	if len(times) == 0 {
		return m
	}
	for _, q := range []float64{0.5, 0.95, 0.99} {
		m = append(m, edn.Pair{Key: q, Value: milliseconds(times[int(float64(len(times))*q)])})
	}
	return append(m, edn.Pair{Key: 1, Value: milliseconds(times[len(times)-1])})
}

// milliseconds with two decimals.
func milliseconds(d time.Duration) float64 {
	return math.Round(float64(d)/float64(10*time.Microsecond)) / 100
}
