package cli

import (
	"fmt"
	"strings"
	"time"

	"dongne/full/internal/units"
	"dongne/full/maelstrom/check"
	"dongne/full/maelstrom/edn"
	"dongne/full/maelstrom/history"
	"dongne/full/maelstrom/report"
)

// summarize returns the labeled lines that are printed above the verdict. Scripts search for the
// labels, so do not change them.
func summarize(run *history.Run, results check.Results) (lines []string) {
	add := func(label string, texts ...string) { lines = append(lines, labeled(label, texts...)...) }
	workload := results.Fields.In("workload")
	add("operations", describeOperations(results.Outcomes))
	add("errors", report.ErrorReplies(run)...)
	add("timeouts", report.Timeouts(run))
	add("messages", describeMessages(run, results))
	if lost := run.StoreLosses; lost != nil {
		add("store", fmt.Sprintf("lost %s and %s of writes",
			units.Count(lost.Requests, "request"), units.Count(lost.Acks, "acknowledgment")))
	}
	add("faults", countFaults(run.Faults()))
	add("propagation", describePropagation(results))
	add("counter", describeCounter(results.Counter, workload))
	add("bank", describeBank(workload))
	for _, line := range describeChallenge(run, results) {
		add("challenge", line)
	}
	return lines
}

// labeled returns an indented line for each text that is not empty. Only the first line has the
// label.
func labeled(label string, texts ...string) (lines []string) {
	for _, text := range texts {
		if text != "" {
			lines = append(lines, fmt.Sprintf("  %-12s %s", label, text))
			label = ""
		}
	}
	return lines
}

func describeOperations(o check.Outcomes) string {
	return fmt.Sprintf("%d: %d ok, %d failed, %d unknown", o.OK+o.Failed+o.Unknown, o.OK, o.Failed, o.Unknown)
}

// messagesPerOperation returns the number of messages between nodes, divided by the number of
// operations. The Gossip Glomers challenges 3d and 3e set a limit on this figure. The second result
// is false if there were no operations.
func messagesPerOperation(results check.Results) (perOp float64, ok bool) {
	perOp, ok = results.Fields.In("net", "servers").Get("msgs-per-op").(float64)
	return perOp, ok
}

func describeMessages(run *history.Run, results check.Results) string {
	if run.Journal.All.Sent == 0 { // a history from another program has no messages
		return ""
	}
	text := fmt.Sprintf("%d with clients, %d between nodes",
		run.Journal.Clients.Sent, run.Journal.Servers.Sent)
	if perOp, ok := messagesPerOperation(results); ok {
		text += fmt.Sprintf(" (%.2f per operation)", perOp)
	}
	return fmt.Sprintf("%s, %d dropped by faults", text, run.Journal.Dropped)
}

func countFaults(faults []history.Fault) string {
	var names []string
	count, total := map[string]int{}, map[string]time.Duration{}
	for _, f := range faults {
		if count[f.Name] == 0 {
			names = append(names, f.Name)
		}
		count[f.Name]++
		total[f.Name] += f.To - f.From
	}
	for i, name := range names {
		names[i] = fmt.Sprintf("%d × %s, %.1f s in total", count[name], name, total[name].Seconds())
	}
	return strings.Join(names, "; ")
}

func describePropagation(results check.Results) string {
	latencies, complete := report.Propagation(results)
	switch {
	case !complete:
		return "incomplete: some values never reached every node"
	case latencies == nil:
		return ""
	}
	// The keys of latencies are quantiles: "0.5" is the median, and "1" is the maximum.
	return fmt.Sprintf("median %d ms, maximum %d ms until a value is on every node (stable-latencies)",
		latencies.Int("0.5"), latencies.Int("1"))
}

func describeCounter(counter *check.CounterSummary, workload edn.Map) string {
	if counter == nil {
		return ""
	}
	text := fmt.Sprintf("final reads %v, expected %s; %d of %d reads lacked an add",
		counter.FinalReads, counter.Expected, workload.Int("stale-count"), workload.Int("read-count"))
	if workload.Int("stale-count") > 0 {
		text += fmt.Sprintf(", acknowledged up to %v ms earlier", workload.Get("worst-stale-ms"))
	}
	return text
}

func describeBank(workload edn.Map) string {
	done, ok := workload.Get("done-count").(int)
	if !ok {
		return ""
	}
	return fmt.Sprintf(
		"payment requests: %d committed, %d rejected, %d unknown; %d sent again with the same ID",
		done, workload.Int("refused-count"), workload.Int("unknown-count"), workload.Int("repeat-count"))
}

// describeChallenge compares a run with the targets of the Gossip Glomers challenges 3d and 3e
// (fly.io/dist-sys). It returns nothing unless the run used the settings of those challenges.
func describeChallenge(run *history.Run, results check.Results) (lines []string) {
	latencies, complete := report.Propagation(results)
	if !check.HasChallengeSettings(run) || complete && latencies == nil {
		return nil
	}
	if !complete {
		return []string{"3d and 3e: missed, because some values never reached every node"}
	}
	perOp, _ := messagesPerOperation(results)
	// The keys of latencies are quantiles, and the values are milliseconds.
	median, worst := latencies.Int("0.5"), latencies.Int("1")
	for _, target := range []struct {
		name          string
		perOp         float64
		median, worst int
	}{
		{name: "3d", perOp: 30, median: 400, worst: 600},
		{name: "3e", perOp: 20, median: 1000, worst: 2000},
	} {
		verdict := "met"
		if perOp >= target.perOp || median >= target.median || worst >= target.worst {
			verdict = "missed"
		}
		lines = append(lines, fmt.Sprintf(
			"%s: %.2f messages per operation (limit %v), median %d ms (limit %d), maximum %d ms (limit %d): %s",
			target.name, perOp, target.perOp, median, target.median, worst, target.worst, verdict))
	}
	return lines
}
