package main

import (
	"context"
	"fmt"
	"net/url"
	"strings"

	"dongne/bench/logs/day"
)

// question is one query in the language of every system, with its true result.
type question struct {
	name string
	goal float64 // the latency goal of the logs service in ms, or 0
	path string  // the request to the logs service
	// grep is a shell command that can use $READ, which searches compressed files, $DAY, $HOUR and
	// $LAST. sql is for SQLite, and logsql for VictoriaLogs. Each prints truth.rows lines. A system
	// is skipped if its query is empty.
	grep, sql, logsql string
	truth             truth
}

// truth computes the expected result of a query from all lines.
type truth interface {
	add(e *entry)
	check(a *answer) error // verifies a response of the logs service
	rows() int             // the number of rows in a peer's response
}

// dataset is the lines of a run and the questions on them.
type dataset struct {
	seed      uint64
	source    func() source // returns the same lines each time
	lines     int
	bytes     int
	pushed    bool // the lines are sent with labels, by Loki's push API
	questions []*question
}

// source appends the next line, which is JSON with a time on day.Date and a service, and its newline.
type source interface{ Append(dst []byte) []byte }

const (
	hour      = "14" // for queries that cover one hour
	foundMax  = 10_000
	newestMax = 100
	wordsFrom = " from words join log on log.rowid = words.rowid where words match "
)

// gather generates the lines of a day, and computes the expected results.
func gather(ctx context.Context, seed uint64, lines int) (*dataset, error) {
	d := &dataset{seed: seed, lines: lines, questions: questions(day.TraceID(seed, uint64(lines/5)))}
	d.source = func() source { return day.New(seed, lines) }
	return d, d.learn(ctx)
}

func (d *dataset) learn(ctx context.Context) error {
	var e entry
	return d.each(func(line []byte) error {
		d.bytes += len(line)
		e.read(line[:len(line)-1])
		for _, q := range d.questions {
			q.truth.add(&e)
		}
		return ctx.Err()
	})
}

// each calls f with every line, which is valid until f returns and ends with its newline.
func (d *dataset) each(f func(line []byte) error) error {
	source := d.source()
	var line []byte
	for range d.lines {
		line = source.Append(line[:0])
		if err := f(line); err != nil {
			return err
		}
	}
	return nil
}

// questions returns the queries for the generated lines.
func questions(trace string) []*question {
	const absent = "xylophone"
	return []*question{
		{name: "trace ID", goal: 2, path: search(trace, false),
			grep: "$READ " + trace + " $DAY", sql: "select line" + wordsFrom + "'" + trace + "'",
			logsql: "trace_id:" + trace,
			truth:  &found{match: func(e *entry) bool { return e.says(trace) }}},
		{name: "2 words and level in 1 h", goal: 6, path: search("level:error AND payment AND timeout", true),
			grep: `$READ '"level":"error"' $HOUR | grep -iw payment | grep -iw timeout`,
			sql: "select line" + wordsFrom + "'payment timeout' and level = 'error' and time >= '" +
				day.Date + "T" + hour + "' and time < '" + day.Date + "T" + hour + "~'",
			logsql: "level:error i(payment) i(timeout) _time:" + day.Date + "T" + hour + "Z",
			truth: &found{match: func(e *entry) bool {
				return string(e.get("level")) == "error" && strings.HasPrefix(string(e.get("time")), day.Date+"T"+hour) &&
					e.says("payment") && e.says("timeout")
			}}},
		{name: "phrase", goal: 20, path: search(`"connection refused"`, false),
			grep: "$READ -iw 'connection refused' $DAY", sql: "select line" + wordsFrom + `'"connection refused"'`,
			logsql: `i("connection refused")`,
			truth:  &found{match: func(e *entry) bool { return e.says("connection", "refused") }}},
		{name: "common phrase", path: search(`"bank timeout"`, false),
			grep: "$READ -iw 'bank timeout' $DAY", sql: "select line" + wordsFrom + `'"bank timeout"'`,
			logsql: `i("bank timeout")`,
			truth:  &found{match: func(e *entry) bool { return e.says("bank", "timeout") }}},
		{name: "count by level and hour", goal: 20, path: aggregate("by=level&interval=1h"),
			grep:   `for file in $DAY; do $READ -o '"level":"[a-z]*"' $file | sort | uniq -c; done`,
			sql:    "select substr(time, 1, 13), level, count(*) from log group by 1, 2",
			logsql: "* | stats by (_time:1h, level) count()",
			truth:  &groups{interval: 60, by: "level"}},
		{name: "count by level and 5 min", path: aggregate("by=level&interval=5m"),
			sql:    "select substr(time, 1, 13), substr(time, 15, 2) / 5, level, count(*) from log group by 1, 2, 3",
			logsql: "* | stats by (_time:5m, level) count()",
			truth:  &groups{interval: 5, by: "level"}},
		{name: "newest 100", goal: 3, path: fmt.Sprintf("/search?limit=%d", newestMax),
			grep: fmt.Sprintf("$READ '' $LAST | sort | tail -n %d", newestMax),
			sql:  fmt.Sprintf("select line from log order by time desc limit %d", newestMax), logsql: fmt.Sprintf("* | sort by (_time desc) limit %d", newestMax),
			truth: &newest{}},
		{name: "count by service", path: aggregate("by=service"),
			grep: `$READ -o '"service":"[a-z]*"' $DAY | sort | uniq -c`, sql: "select service, count(*) from log group by 1",
			logsql: "* | stats by (service) count()",
			truth:  &groups{by: "service"}},
		{name: "percentiles", path: aggregate("of=latency_ms&p=50,95,99"), logsql: "* | stats min(latency_ms), max(latency_ms), sum(latency_ms), quantile(0.5, latency_ms), quantile(0.95, latency_ms), quantile(0.99, latency_ms)",
			truth: &spread{key: "latency_ms"}},
		{name: "word that does not occur", path: search(absent, false), grep: "$READ -iw " + absent + " $DAY",
			sql: "select line" + wordsFrom + "'" + absent + "'", logsql: "i(" + absent + ")",
			truth: &found{match: func(e *entry) bool { return e.says(absent) }}},
	}
}

// search is the path of a query over the day, or over the one hour.
func search(query string, within bool) string {
	from, to := day.Date+"T00:00:00Z", day.Date+"T23:59:59.999999999Z"
	if within {
		from, to = day.Date+"T"+hour+":00:00Z", day.Date+"T"+hour+":59:59.999999999Z"
	}
	return fmt.Sprintf("/search?limit=%d&q=%s&from=%s&to=%s", foundMax, url.QueryEscape(query), from, to)
}

func aggregate(what string) string { return fmt.Sprintf("/aggregate?limit=%d&%s", foundMax, what) }
