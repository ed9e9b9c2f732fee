package report

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"dongne/full/internal/units"
	"dongne/full/maelstrom/check"
	"dongne/full/maelstrom/edn"
	"dongne/full/maelstrom/history"
)

// operationStats are the statistics of one kind of operation, such as "read". The field names are
// stored in test.json.
type operationStats struct {
	Name                    string
	Invoked, OK, Fail, Info int
	Latencies               []string // the median, 95th percentile and maximum of the successful operations
}

// computeOperationStats counts the clients' operations by kind. An error reply is definite if it
// guarantees that the operation had no effect. Such a reply counts as a failure, as it does in
// check.Results.Outcomes. If compat is set, upstream Maelstrom's rules apply instead, under which
// some definite replies count as an unknown outcome.
func computeOperationStats(run *history.Run, compat bool) []operationStats {
	invoked := map[string]int{}
	for _, op := range run.Invocations() {
		invoked[op.F]++
	}
	rejected := map[string]int{}
	for _, op := range run.ClientOps() {
		if op.Type == history.Info && op.Error.Definite() && !compat {
			rejected[op.F]++
		}
	}
	all := completedSeries(run)
	var list []operationStats
	for _, f := range slices.Sorted(maps.Keys(invoked)) {
		stats := operationStats{Name: f, Invoked: invoked[f], Latencies: []string{"–", "–", "–"}}
		for _, s := range all {
			switch {
			case s.operation != f:
			case s.outcome == history.Fail:
				stats.Fail = len(s.points)
			case s.outcome == history.OK:
				stats.OK = len(s.points)
				stats.Latencies = formatQuantiles(s.points, 0.5, 0.95, 1)
			}
		}
		stats.Fail += rejected[f]
		stats.Info = stats.Invoked - stats.OK - stats.Fail // includes operations that never completed
		list = append(list, stats)
	}
	return list
}

func formatQuantiles(points []point, quantiles ...float64) []string {
	sorted := make([]time.Duration, len(points))
	for i, pt := range points {
		sorted[i] = pt.latency
	}
	slices.Sort(sorted)
	var texts []string
	for _, p := range quantiles {
		texts = append(texts, formatLatency(quantile(sorted, p)))
	}
	return texts
}

const headlineFigures = 3

// A figureList is an ordered list of named figures.
type figureList []history.Setting

// add appends a figure, unless the list has one of that name.
func (l *figureList) add(name, format string, args ...any) {
	if !slices.ContainsFunc(*l, func(s history.Setting) bool { return s.Name == name }) {
		*l = append(*l, history.Setting{Name: name, Value: fmt.Sprintf(format, args...)})
	}
}

// countOperations returns how many operations the clients started, and the latencies of those that
// succeeded.
func countOperations(run *history.Run) (invoked int, succeeded []point) {
	for range run.Invocations() {
		invoked++
	}
	for _, s := range completedSeries(run) {
		if s.outcome == history.OK {
			succeeded = append(succeeded, s.points...)
		}
	}
	return invoked, succeeded
}

// Propagation returns the quantiles of the time that values took to reach every node, or nil if the
// workload does not measure that time. If some values never arrived, complete is false and there
// are no quantiles. They would be misleading: they would either leave out the missing values, or
// merely reflect the length of the run.
func Propagation(results check.Results) (latencies edn.Map, complete bool) {
	workload := results.Fields.In("workload")
	measured := workload.Get("stable-count") != nil || workload.Get("stable-latencies") != nil
	if measured && (len(results.Missing) > 0 || workload.Int("lost-count") > 0) {
		return nil, false
	}
	return workload.In("stable-latencies"), true
}

// addMessagesPerOperation adds the number of messages between servers, divided by the number of
// operations. Messages to or from clients do not count. The Gossip Glomers challenges 3d and 3e set
// a target for this figure.
func (l *figureList) addMessagesPerOperation(run *history.Run, invoked int) {
	l.add("messages per operation", "%.2f", float64(run.Journal.Servers.Sent)/float64(invoked))
}

// Headline returns the three figures that matter most for the run's workload. It adds the figures
// in order of importance, and keeps the first three.
func Headline(run *history.Run, results check.Results) []history.Setting {
	workload := results.Fields.In("workload")
	invoked, succeeded := countOperations(run)
	var list figureList
	addMessageFigure := func() {
		if invoked > 0 && run.Journal.Servers.Sent > 0 {
			list.addMessagesPerOperation(run, invoked)
		}
	}
	if stable, complete := Propagation(results); !complete {
		addMessageFigure()
		list.add("propagation", "incomplete")
	} else if len(stable) > 0 {
		addMessageFigure()
		list.add("median propagation time", "%s ms", units.Grouped(stable.Int("0.5")))
		list.add("maximum propagation time", "%s ms", units.Grouped(stable.Int("1")))
	}
	// Only the counter workloads have these fields.
	if reads, found := workload.Get("read-count").(int); found && workload.Get("stale-count") != nil {
		list.add("stale reads", "%s of %s", units.Grouped(workload.Int("stale-count")), units.Grouped(reads))
		list.add("maximum staleness", "%v ms", workload.Get("worst-stale-ms"))
		addMessageFigure()
	}
	if lag, found := workload.In("worst-realtime-lag").Get("lag").(float64); found { // the kafka workload
		list.add("maximum poll lag", "%.2f s", lag)
		addMessageFigure()
	}
	// These apply to every workload.
	list.add("successful operations", "%s of %s", units.Grouped(len(succeeded)), units.Grouped(invoked))
	if len(succeeded) > 0 {
		list.add("median latency", "%s", formatQuantiles(succeeded, 0.5)[0])
	}
	addMessageFigure()
	if len(succeeded) > 0 {
		list.add("maximum latency", "%s", formatQuantiles(succeeded, 1)[0])
	}
	return list[:min(len(list), headlineFigures)]
}

// allFigures returns the figures for the report's statistics section.
func allFigures(run *history.Run, results check.Results) (list figureList) {
	invoked, succeeded := countOperations(run)
	list.add("operations", "%s", units.Grouped(invoked))
	if invoked > 0 {
		list.add("availability", "%.2f %%", 100*float64(len(succeeded))/float64(invoked))
	}
	if run.Journal.All.Sent > 0 {
		list.add("messages", "%s", units.Grouped(run.Journal.All.Sent))
		list.add("dropped by faults", "%s", units.Grouped(run.Journal.Dropped))
	}
	if invoked > 0 && run.Journal.All.Sent > 0 {
		list.addMessagesPerOperation(run, invoked)
		list.add("including client messages", "%.2f", float64(run.Journal.All.Sent)/float64(invoked))
	}
	workload := results.Fields.In("workload")
	stable, _ := Propagation(results)
	for _, p := range stable {
		ms := stable.Int(fmt.Sprint(p.Key))
		name := fmt.Sprintf("stable latency, quantile %s", edn.Append(nil, p.Key))
		list.add(name, "%s ms", units.Grouped(ms))
	}
	if n, found := workload.Get("read-count").(int); found { // the counter workloads
		list.add("reads", "%s", units.Grouped(n))
		list.add("stale reads", "%v", workload.Get("stale-count"))
		list.add("maximum staleness", "%v ms", workload.Get("worst-stale-ms"))
	}
	for _, f := range []struct{ field, name string }{ // the bank workload
		{"done-count", "payments committed"}, {"refused-count", "payments rejected"},
		{"unknown-count", "payments with unknown outcome"}, {"repeat-count", "payments sent again"},
	} {
		if n, found := workload.Get(f.field).(int); found {
			list.add(f.name, "%s", units.Grouped(n))
		}
	}
	return list
}

// releasedFigures maps the names under which released versions stored figures to today's names.
var releasedFigures = map[string]string{
	"messages per operation":  "including client messages",
	"of them between servers": "messages per operation",
	"of them stale":           "stale reads",
	"stale by, at worst":      "maximum staleness",
	"deeds, done":             "payments committed",
	"deeds, refused":          "payments rejected",
	"deeds, unknown":          "payments with unknown outcome",
	"deeds, repeat":           "payments sent again",
}

// renameReleasedFigures gives the current names to figures that a released version stored. A
// comparison of an old and a new run then shows the same quantity in one row.
func renameReleasedFigures(list []history.Setting) {
	// Only the released versions stored a figure with this name, so its presence identifies a list
	// that needs renaming.
	isOldFigure := func(s history.Setting) bool { return s.Name == "of them between servers" }
	if !slices.ContainsFunc(list, isOldFigure) {
		return
	}
	for i, s := range list {
		list[i].Name = cmp.Or(releasedFigures[s.Name], s.Name)
	}
}
