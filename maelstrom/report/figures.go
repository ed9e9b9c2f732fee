package report

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"dongne/maelstrom/check"
	"dongne/maelstrom/edn"
	"dongne/maelstrom/history"
)

// function counts the operations of one f.
type function struct {
	Name                    string
	Invoked, OK, Fail, Info int
	Latencies               []string // median, 95 %, slowest, of those that were ok
}

// functions counts the clients' operations by f.
func functions(run *history.Run) []function {
	invoked := map[string]int{}
	for _, op := range run.Invocations() {
		invoked[op.F]++
	}
	all := completed(run)
	var list []function
	for _, f := range slices.Sorted(maps.Keys(invoked)) {
		fn := function{Name: f, Invoked: invoked[f], Latencies: []string{"–", "–", "–"}}
		for _, s := range all {
			switch {
			case s.f != f:
			case s.outcome == history.Fail:
				fn.Fail = len(s.points)
			case s.outcome == history.OK:
				fn.OK = len(s.points)
				fn.Latencies = latencies(s.points, 0.5, 0.95, 1)
			}
		}
		fn.Info = fn.Invoked - fn.OK - fn.Fail // what was never completed may have happened too
		list = append(list, fn)
	}
	return list
}

func latencies(points []point, ps ...float64) []string {
	sorted := make([]time.Duration, len(points))
	for i, pt := range points {
		sorted[i] = pt.latency
	}
	slices.Sort(sorted)
	var texts []string
	for _, p := range ps {
		texts = append(texts, millis(quantile(sorted, p)))
	}
	return texts
}

const headlineFigures = 3

// A figureList is named figures, in order.
type figureList []history.Setting

// add appends a figure, unless the list has one of that name.
func (l *figureList) add(name, format string, args ...any) {
	if !slices.ContainsFunc(*l, func(s history.Setting) bool { return s.Name == name }) {
		*l = append(*l, history.Setting{Name: name, Value: fmt.Sprintf(format, args...)})
	}
}

// totals returns how many operations the clients started, and those that succeeded.
func totals(run *history.Run) (invoked int, ok []point) {
	for range run.Invocations() {
		invoked++
	}
	for _, s := range completed(run) {
		if s.outcome == history.OK {
			ok = append(ok, s.points...)
		}
	}
	return invoked, ok
}

// Headline returns the three figures that matter most for the run's workload.
func Headline(run *history.Run, results check.Results) []history.Setting {
	load := results.Fields.In("workload")
	invoked, ok := totals(run)
	var list figureList
	perOperation := func() {
		if invoked > 0 && run.Journal.Servers.Sent > 0 {
			list.add("messages per operation", "%.2f", float64(run.Journal.Servers.Sent)/float64(invoked))
		}
	}
	if stable := load.In("stable-latencies"); len(stable) > 0 { // values that spread: broadcast, g-set
		perOperation()
		list.add("median until all have a value", "%s ms", count(stable.Int("0.5")))
		list.add("longest until all have a value", "%s ms", count(stable.Int("1")))
	}
	if reads, is := load.Get("read-count").(int); is && load.Get("stale-count") != nil { // a counter
		list.add("reads that were stale", "%s of %s", count(load.Int("stale-count")), count(reads))
		list.add("the stalest, by", "%v ms", load.Get("worst-stale-ms"))
		perOperation()
	}
	if lag, is := load.In("worst-realtime-lag").Get("lag").(float64); is { // kafka
		list.add("polls lag behind by, at worst", "%.2f s", lag)
		perOperation()
	}
	// What matters for any.
	list.add("operations that were ok", "%s of %s", count(len(ok)), count(invoked))
	if len(ok) > 0 {
		list.add("median latency", "%s", latencies(ok, 0.5)[0])
	}
	perOperation()
	if len(ok) > 0 {
		list.add("slowest", "%s", latencies(ok, 1)[0])
	}
	return list[:min(len(list), headlineFigures)]
}

// figures are the run's numbers, each with what it counts.
func figures(run *history.Run, results check.Results) (list figureList) {
	invoked, ok := totals(run)
	list.add("operations", "%s", count(invoked))
	if invoked > 0 {
		list.add("availability", "%.2f %%", 100*float64(len(ok))/float64(invoked))
	}
	if run.Journal.All.Sent > 0 {
		list.add("messages", "%s", count(run.Journal.All.Sent))
		list.add("dropped by faults", "%s", count(run.Journal.Dropped))
	}
	if invoked > 0 && run.Journal.All.Sent > 0 {
		list.add("messages per operation", "%.2f", float64(run.Journal.All.Sent)/float64(invoked))
		list.add("of them between servers", "%.2f", float64(run.Journal.Servers.Sent)/float64(invoked))
	}
	load := results.Fields.In("workload")
	stable := load.In("stable-latencies")
	for _, p := range stable {
		ms := stable.Int(fmt.Sprint(p.Key))
		list.add(fmt.Sprintf("stable latency, quantile %s", edn.Append(nil, p.Key)), "%s ms", count(ms))
	}
	if n, is := load.Get("read-count").(int); is { // of a counter
		list.add("reads", "%s", count(n))
		list.add("of them stale", "%v", load.Get("stale-count"))
		list.add("stale by, at worst", "%v ms", load.Get("worst-stale-ms"))
	}
	for _, name := range []string{"done", "refused", "unknown", "repeat"} { // of a bank
		if n, is := load.Get(name + "-count").(int); is {
			list.add("deeds, "+name, "%s", count(n))
		}
	}
	return list
}
