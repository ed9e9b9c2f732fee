package suite

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"dongne/full/internal/units"
	"dongne/full/maelstrom/check"
	"dongne/full/maelstrom/history"
	"dongne/full/maelstrom/rawjson"
	"dongne/full/maelstrom/report"
)

// Summary describes the result for the terminal and the report. Its numbers count what happened in
// the simulated runs and in the run with real processes. The summary lists the verified properties
// only if the check has passed.
func (r *Result) Summary() report.Section {
	s := report.Section{
		Title:   fmt.Sprintf("%s (%s workload)", r.Name(), r.workload),
		Verdict: r.Verdict(),
		Reports: r.reports,
	}
	add := func(label string, lines ...string) {
		if len(lines) > 0 {
			s.Facts = append(s.Facts, report.Fact{Label: label, Lines: lines})
		}
	}
	if r.processRun != nil {
		add("Cut off", describeFaults(r.processRun)...)
		add("Dropped", describeLosses(r.processRun))
	}
	if r.processRun != nil && s.Verdict == check.True {
		add("Verified", append(r.describeVerified(r.processRun),
			"every node accepted writes after the last partition")...)
	}
	if r.simulated.passed > 0 {
		add("Simulated", r.simulated.String())
	}
	for _, p := range r.problems {
		add("Problem", p.lines...)
		if p.replayCommand != "" {
			add("Again", p.replayCommand)
		}
	}
	if r.note != "" {
		add("Note", r.note)
	}
	// Name the source file only if the check passed. Next to a problem, readers would mistake the
	// file for the location of the bug.
	if s.Verdict == check.True {
		add("Source", r.source)
	}
	return s
}

func (s simulation) String() string {
	text := fmt.Sprintf("%s passed, with %s and %s", units.Count(s.passed, "seed"),
		units.Count(s.faults, "fault"), units.Count(s.dropped, "dropped network message"))
	if s.untested > 0 {
		text += "; " + units.Count(s.untested, "other seed") + " tested nothing"
	}
	return text
}

func describeFaults(run *history.Run) (lines []string) {
	for _, f := range run.Faults() {
		duration := f.To - f.From
		lines = append(lines, fmt.Sprintf("%s for %.1f s", describeCut(f.Targets().Cut), duration.Seconds()))
	}
	return lines
}

// describeCut describes a network partition between two groups, such as "n2 from n0 and n1". The
// given map lists, for each receiver, the senders that cannot reach that receiver. The description
// names the smaller group first, except that the key-value store always comes last.
func describeCut(cut map[string][]string) string {
	receivers := slices.Sorted(maps.Keys(cut))
	if len(receivers) == 0 {
		return "nothing"
	}
	b := cut[receivers[0]]
	a := cut[b[0]]
	switch {
	case len(a) == 0:
		// No link is cut in the other direction, so only replies are lost.
		return fmt.Sprintf("the replies of %s to %s", joinNames(b), joinNames(receivers))
	case len(b) < len(a) && b[0] != store:
		a, b = b, a
	}
	return joinNames(a) + " from " + joinNames(b)
}

func describeLosses(run *history.Run) string {
	text := fmt.Sprintf("%d of %s",
		run.Journal.Dropped, units.Count(run.Journal.Servers.Sent, "network message"))
	confirmations := 0
	for _, f := range run.Faults() {
		for _, e := range droppedBy(run, f) {
			if string(rawjson.Get(e.Body, "type")) == `"cas_ok"` {
				confirmations++
			}
		}
	}
	if confirmations > 0 {
		text += fmt.Sprintf("; %s applied %s whose reply was lost",
			store, units.Count(confirmations, "write"))
	}
	return text
}

// countOK returns the number of successful operations of each type.
func countOK(run *history.Run) map[string]int {
	counts := map[string]int{}
	for _, op := range run.ClientOps() {
		if op.Type == history.OK {
			counts[op.F]++
		}
	}
	return counts
}

// joinNames returns "a", "a and b" or "a, b and c".
func joinNames(names []string) string {
	last := len(names) - 1
	if last == 0 {
		return names[0]
	}
	return strings.Join(names[:last], ", ") + " and " + names[last]
}
