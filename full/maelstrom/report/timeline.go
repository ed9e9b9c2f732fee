package report

import (
	"bufio"
	"cmp"
	"fmt"
	"maps"
	"slices"
	"sort"
	"strings"
	"time"

	"dongne/full/internal/units"
	"dongne/full/maelstrom/history"
)

const (
	maxTimelineOps      = 10_000
	processWidth        = 106 // pixels
	entryHeight         = 16
	timelineLeft        = 64 + 160 // the columns for times and faults
	timelineTop         = 24
	entriesPerTimeLabel = 5
	maxOpLabelChars     = 60
)

const timelineHead = `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>Timeline: %[1]s</title>
<link rel="icon" href="data:,">
<style>%[3]s</style>
</head>
<body>
<h1>Timeline: %[1]s</h1>
<p>Time runs downward. Faults are on the left. Each column is a client process. An arrow in its heading
points to the node that it sends requests to. Hover over an operation for details.
<span class="key ok">ok</span> succeeded, <span class="key fail">fail</span> did not happen,
<span class="key info">info</span> has an unknown outcome and may take effect at any later time.
<a href="%[2]sindex.html">Back to the report</a></p>
`

// timelineFile returns the file timeline.html. rootPath is the relative path from that file to the
// run's directory.
func timelineFile(rootPath string) file {
	return file{"timeline.html", func(w *bufio.Writer, run *history.Run) error {
		return writeTimeline(w, run, rootPath)
	}}
}

func writeTimeline(w *bufio.Writer, run *history.Run, rootPath string) error {
	rows, processes := timelineExtent(run)
	fmt.Fprintf(w, timelineHead, escape(run.Workload), rootPath, style("timeline.css"))
	if rows < len(run.Ops) {
		fmt.Fprintf(w, "<p>The timeline shows only the first %s operations.</p>\n",
			units.Grouped(maxTimelineOps))
	}
	fmt.Fprintf(w, `<div id="ops" style="width:%dpx;height:%dpx">`+"\n",
		timelineLeft+processWidth*len(processes), entryTop(rows+1))
	writeFaultBands(w, run, rows)
	w.WriteString(`<div class="processes"><b style="left:70px">faults</b>`)
	column, labels := map[int]int{}, processLabels(run)
	for i, process := range processes {
		column[process] = timelineLeft + processWidth*i
		fmt.Fprintf(w, `<b style="left:%dpx">%s</b>`, column[process], escape(labels[process]))
	}
	w.WriteString("</div>\n")
	counterpart := history.Completions(run.Ops)
	for i, op := range run.Ops[:rows] {
		if i%entriesPerTimeLabel == 0 {
			fmt.Fprintf(w, `<div class="time" style="top:%dpx">%.3f s</div>`+"\n",
				entryTop(i), op.Time.Seconds())
		}
		if op.Process != history.Nemesis && op.Type == history.Invoke {
			writeOperation(w, run.Ops, i, counterpart[i], rows, column[op.Process])
		}
	}
	w.WriteString("</div>\n</body>\n</html>\n")
	return nil
}

// timelineExtent returns how many history entries the timeline shows, and the sorted process
// numbers of their operations.
func timelineExtent(run *history.Run) (rows int, processes []int) {
	seen := map[int]bool{}
	operations := 0
	for i, op := range run.Invocations() {
		if operations == maxTimelineOps {
			return i, slices.Sorted(maps.Keys(seen))
		}
		operations++
		seen[op.Process] = true
	}
	return len(run.Ops), slices.Sorted(maps.Keys(seen))
}

// processLabels returns the column heading of each process: its number and, if the history records
// it, the node that the process sent its requests to.
func processLabels(run *history.Run) map[int]string {
	nodes := map[int]string{}
	for _, op := range run.Invocations() {
		if node, seen := nodes[op.Process]; seen && node != op.Node {
			nodes[op.Process] = "several"
		} else {
			nodes[op.Process] = op.Node
		}
	}
	labels := map[int]string{}
	for process, node := range nodes {
		labels[process] = strings.TrimSuffix(fmt.Sprintf("%d → %s", process, node), " → ")
	}
	return labels
}

func entryTop(row int) int { return timelineTop + entryHeight*row }

// writeOperation writes the box of an operation, from the row of its invocation to the row of its
// completion. If the outcome is unknown, the box extends to the last row. The arguments invocation
// and completion are indexes into ops. The latter is negative if the operation never completed.
func writeOperation(w *bufio.Writer, ops []history.Op, invocation, completion, rows, left int) {
	invoked, done := &ops[invocation], &ops[invocation]
	outcome, endRow := history.Info, rows
	tooltip := fmt.Sprintf("%s by process %d", invoked.F, invoked.Process)
	if invoked.Node != "" {
		tooltip += " on " + invoked.Node
	}
	tooltip += fmt.Sprintf("\ninvoked %.6f s: %s",
		invoked.Time.Seconds(), valueText(invoked, maxTooltipChars))
	if completion < 0 {
		tooltip += "\nnever completed"
	} else {
		done = &ops[completion]
		outcome = done.Type
		tooltip += fmt.Sprintf("\n%s %.6f s, after %s: %s",
			outcome, done.Time.Seconds(), formatLatency(done.Time-invoked.Time),
			valueText(done, maxTooltipChars))
		if text := errorText(done); text != "" {
			tooltip += "\n" + truncate(text, maxTooltipChars)
		}
	}
	if outcome != history.Info {
		endRow = min(completion+1, rows)
	}
	label := invoked.F + " " + cmp.Or(valueText(done, maxOpLabelChars), valueText(invoked, maxOpLabelChars))
	fmt.Fprintf(w, `<div class="op %s" style="left:%dpx;top:%dpx;height:%dpx" title="%s">%s</div>`+"\n",
		outcome, left, entryTop(invocation), entryHeight*(endRow-invocation), escape(tooltip), escape(label))
}

// valueText returns the start of an operation's value, or "" if it has none.
func valueText(op *history.Op, maxChars int) string {
	if string(op.Value) == "null" {
		return ""
	}
	return truncate(op.Value, maxChars)
}

// writeFaultBands shades the rows during which each fault was active, and labels them.
func writeFaultBands(w *bufio.Writer, run *history.Run, rows int) {
	rowAt := func(at time.Duration) int {
		return sort.Search(rows, func(i int) bool { return run.Ops[i].Time >= at })
	}
	labelRow := -1 // the row of the previous label
	for _, f := range run.Faults() {
		from, to := rowAt(f.From), rowAt(f.To)
		if from == rows {
			continue
		}
		fmt.Fprintf(w, `<div class="fault" style="top:%dpx;height:%dpx;background:%s"></div>`+"\n",
			entryTop(from), entryHeight*max(1, to-from), faultColor(f.Name))
		labelRow = max(from, labelRow+1) // faults may start in the same row
		label := escape(f.Name + ": " + describeFault(f, run.Nodes))
		fmt.Fprintf(w, `<div class="why" style="top:%dpx" title="%s">%[2]s</div>`+"\n",
			entryTop(labelRow), label)
	}
}
