package services

import (
	"math"
	"slices"
	"time"

	"dongne/full/maelstrom/check"
	"dongne/full/maelstrom/edn"
	"dongne/full/maelstrom/history"
	"dongne/full/maelstrom/services/paycheck"
)

// history returns the run in the form that package report takes.
func (r *run) history() *history.Run {
	ops := r.record.ops
	return &history.Run{
		Workload: r.Workload,
		Started:  r.record.started,
		Nodes:    r.cluster.allNames(),
		Settings: r.settings(),
		Ops:      ops,
		Findings: r.record.findings,
		Elapsed:  ops[len(ops)-1].Time,
	}
}

// results checks the run and returns the verdict. The reasons for the verdict are stored in the
// field "strict", where the results of the other Maelstrom workloads have them too.
func (r *run) results() check.Results {
	result := r.workload.check(r.recovery)
	res := check.Results{Strict: check.True, Vacuous: r.vacuousReason(result.acknowledged)}
	var found []string
	for _, f := range r.record.findings {
		found = append(found, f.Text)
	}
	res.Reasons = slices.Concat(paycheck.FirstFew(found), result.violations, r.verifyErrors)
	switch {
	case len(res.Reasons) > 0:
		res.Strict = check.False
	case res.Vacuous != "":
		res.Strict = check.Unknown
		res.Reasons = []string{res.Vacuous}
	}
	res.Valid, res.Upstream = res.Strict, res.Strict
	workloadFields := append(edn.Of("valid?", res.Strict.EDN()), result.fields...)
	reasons := edn.Vector{}
	for i := range res.Reasons {
		res.Reasons[i] += "."
		reasons = append(reasons, res.Reasons[i])
	}
	res.Fields = edn.Of(
		"valid?", res.Valid.EDN(),
		"stats", check.Stats(&history.Run{Ops: r.record.ops}),
		"workload", workloadFields,
		"faults", r.faultStats(),
		"strict", edn.Of("valid?", res.Strict.EDN(), "reasons", reasons),
	)
	return res
}

// vacuousReason returns the reason why the run proves nothing, or "" if it tested what was requested.
func (r *run) vacuousReason(acknowledged int) string {
	if acknowledged == 0 {
		return "no request was acknowledged"
	}
	s := &r.cluster.stats
	effects := map[string]int64{
		partition: s.Cut.Load() + s.Refused.Load() + s.DroppedBytes.Load(),
		kill:      int64(r.cluster.killed),
		pause:     int64(r.cluster.paused),
		delay:     s.DelayedBytes.Load(),
		clock:     int64(r.cluster.clockChanges),
		restore:   int64(r.nemesis.restoreCount),
	}
	if r.cluster.storage != nil {
		effects[storeFull] = int64(r.cluster.storage.fillCount)
		effects[storeRestart] = int64(r.cluster.storage.shutdownCount)
	}
	for _, kind := range r.Nemesis {
		if effects[kind] == 0 {
			return "no " + kind + " fault had any effect; raise --time-limit or lower --nemesis-interval"
		}
	}
	return ""
}

// faultStats returns the number of faults of each kind, and counters of their effects.
func (r *run) faultStats() edn.Map {
	m := edn.Map{}
	for _, kind := range r.Nemesis {
		m = m.With(kind, r.nemesis.faults[kind])
	}
	s := &r.cluster.stats
	return append(m, edn.Of(
		"connections-cut", s.Cut.Load(),
		"connections-refused", s.Refused.Load(),
		"bytes-swallowed", s.DroppedBytes.Load(),
		"bytes-held", s.DelayedBytes.Load(),
		"processes-started", r.cluster.starts,
		"processes-killed", r.cluster.killed,
		"processes-paused", r.cluster.paused,
	)...)
}

// quantiles returns the median, the 95th and 99th percentiles and the maximum of times, which must
// be sorted. The keys are 0.5, 0.95, 0.99 and 1, and the values are in milliseconds. As in Jepsen,
// each value is one of the samples, without interpolation. The map is empty if there are no times.
func quantiles(times []time.Duration) edn.Map {
	m := edn.Map{}
	if len(times) == 0 {
		return m
	}
	for _, quantile := range []float64{0.5, 0.95, 0.99} {
		m = append(m, edn.Pair{Key: quantile, Value: milliseconds(times[int(float64(len(times))*quantile)])})
	}
	return append(m, edn.Pair{Key: 1, Value: milliseconds(times[len(times)-1])})
}

// milliseconds converts d to milliseconds, rounded to two decimals.
func milliseconds(d time.Duration) float64 {
	return math.Round(float64(d)/float64(10*time.Microsecond)) / 100
}
