package main

import (
	"context"
	"fmt"
	"net/url"
	"strings"

	"dongne/full/bench/logs/day"
)

// A querySpec is one query in the language of every system, with its expected result.
type querySpec struct {
	name       string
	goalMillis float64 // the latency goal of the logs service; 0 if there is none
	path       string  // the request to the logs service
	logsql     string  // the query for VictoriaLogs, which must print expected.rows() lines
	expected   expectation
}

// An expectation computes the correct result of a query. Its add method is called with every line
// of the dataset.
type expectation interface {
	add(e *entry)
	check(response *queryResponse) error // verifies a response of the logs service
	rows() int                           // the number of rows in a peer's response
}

// A dataset describes the lines of a run and the queries on them.
type dataset struct {
	seed         uint64
	newSource    func() lineSource // returns the same lines each time
	lines        int
	bytes        int
	usesLokiPush bool // the lines are sent with labels to Loki's push API
	queries      []*querySpec
}

// A lineSource generates log lines. Append appends the next line and a newline. A line is a JSON
// object with a time on day.Date and a service.
type lineSource interface{ Append(dst []byte) []byte }

const (
	queryHour   = "14" // for queries that cover one hour
	searchLimit = 10_000
	newestLimit = 100
)

// generateDataset generates the lines of a day, and computes the expected results.
func generateDataset(ctx context.Context, seed uint64, lines int) (*dataset, error) {
	// Search for the trace ID of a request in the middle of the day.
	traceID := day.TraceID(seed, uint64(lines/5))
	d := &dataset{seed: seed, lines: lines, queries: generatedQueries(traceID)}
	d.newSource = func() lineSource { return day.New(seed, lines) }
	return d, d.computeExpected(ctx)
}

// computeExpected passes every line to each query's expectation, and sums the sizes of the lines.
func (d *dataset) computeExpected(ctx context.Context) error {
	var e entry
	return d.forEachLine(func(line []byte) error {
		d.bytes += len(line)
		e.parse(line[:len(line)-1])
		for _, q := range d.queries {
			q.expected.add(&e)
		}
		return ctx.Err()
	})
}

// forEachLine calls f with every line, including its newline. The line is valid until f returns.
func (d *dataset) forEachLine(f func(line []byte) error) error {
	source := d.newSource()
	var line []byte
	for range d.lines {
		line = source.Append(line[:0])
		if err := f(line); err != nil {
			return err
		}
	}
	return nil
}

// generatedQueries returns the queries for the generated lines. The first one searches for the
// given trace ID.
func generatedQueries(trace string) []*querySpec {
	const missingWord = "xylophone"
	return []*querySpec{
		{
			name:       "trace ID",
			goalMillis: 2,
			path:       searchPath(trace, entireDay),
			logsql:     "trace_id:" + trace,
			expected:   &matchingLines{match: func(e *entry) bool { return e.containsPhrase(trace) }},
		},
		{
			name:       "2 words and level in 1 h",
			goalMillis: 6,
			path:       searchPath("level:error AND payment AND timeout", onlyQueryHour),
			logsql:     "level:error payment timeout _time:" + day.Date + "T" + queryHour + "Z",
			expected: &matchingLines{match: func(e *entry) bool {
				return string(e.get("level")) == "error" &&
					strings.HasPrefix(string(e.get("time")), day.Date+"T"+queryHour) &&
					e.containsPhrase("payment") && e.containsPhrase("timeout")
			}},
		},
		{
			name:       "phrase",
			goalMillis: 20,
			path:       searchPath(`"connection refused"`, entireDay),
			logsql:     `"connection refused"`,
			expected: &matchingLines{match: func(e *entry) bool {
				return e.containsPhrase("connection", "refused")
			}},
		},
		{
			name:   "common phrase",
			path:   searchPath(`"bank timeout"`, entireDay),
			logsql: `"bank timeout"`,
			expected: &matchingLines{match: func(e *entry) bool {
				return e.containsPhrase("bank", "timeout")
			}},
		},
		{
			name:       "count by level and hour",
			goalMillis: 20,
			path:       aggregatePath("by=level&interval=1h"),
			logsql:     "* | stats by (_time:1h, level) count()",
			expected:   &groupCounts{intervalMinutes: 60, field: "level"},
		},
		{
			name:     "count by level and 5 min",
			path:     aggregatePath("by=level&interval=5m"),
			logsql:   "* | stats by (_time:5m, level) count()",
			expected: &groupCounts{intervalMinutes: 5, field: "level"},
		},
		{
			name:       "newest 100",
			goalMillis: 3,
			path:       fmt.Sprintf("/search?limit=%d", newestLimit),
			logsql:     fmt.Sprintf("* | sort by (_time desc) limit %d", newestLimit),
			expected:   &newestLines{},
		},
		{
			name:     "count by service",
			path:     aggregatePath("by=service"),
			logsql:   "* | stats by (service) count()",
			expected: &groupCounts{field: "service"},
		},
		{
			name: "percentiles",
			path: aggregatePath("of=latency_ms&p=50,95,99"),
			logsql: "* | stats min(latency_ms), max(latency_ms), sum(latency_ms), " +
				"quantile(0.5, latency_ms), quantile(0.95, latency_ms), quantile(0.99, latency_ms)",
			expected: &distribution{key: "latency_ms"},
		},
		{
			name:     "word that does not occur",
			path:     searchPath(missingWord, entireDay),
			logsql:   missingWord,
			expected: &matchingLines{match: func(e *entry) bool { return e.containsPhrase(missingWord) }},
		},
	}
}

// The values of searchPath's oneHour argument.
const entireDay, onlyQueryHour = false, true

// searchPath returns the request path for a search over the entire day, or over queryHour if
// oneHour is set.
func searchPath(query string, oneHour bool) string {
	from, to := day.Date+"T00:00:00Z", day.Date+"T23:59:59.999999999Z"
	if oneHour {
		from, to = day.Date+"T"+queryHour+":00:00Z", day.Date+"T"+queryHour+":59:59.999999999Z"
	}
	return fmt.Sprintf("/search?limit=%d&q=%s&from=%s&to=%s", searchLimit, url.QueryEscape(query), from, to)
}

func aggregatePath(params string) string {
	return fmt.Sprintf("/aggregate?limit=%d&%s", searchLimit, params)
}
