package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/url"
	"strconv"
	"strings"
	"time"

	"dongne/full/bench/logs/day"
)

const (
	panelStep     = 5 * time.Minute
	accessPattern = `<ip> - <user> [<_>] "<method> <path> <_>" <status> <size> "<_>" "<agent>"`
)

// panelQueries returns the queries of two dashboard panels, in LogQL for dongne and in LogsQL for
// VictoriaLogs. VictoriaLogs splits JSON lines into fields when it receives them, so its version of
// the first query needs no JSON parser. In the second query, VictoriaLogs can use its index for the
// "/listings" filter.
func panelQueries() []*querySpec {
	return []*querySpec{
		{
			name: "json",
			path: rangeQuery(`sum by (service, status) (count_over_time(` +
				`{job="app"} | json | status >= 400 [5m]))`),
			logsql: `{job="app"} status:>=400 | stats by (_time:5m, service, status) count() lines`,
			expected: newPanel([]string{"service", "status"}, func(e *entry) bool {
				return !isAccessLine(e) && string(e.get("status")) >= "400"
			}),
		},
		{
			name: "pattern",
			path: rangeQuery(`sum by (status) (count_over_time({job="nginx"} |= "/listings" ` +
				"| pattern `" + accessPattern + "` " + `| method = "GET" [5m]))`),
			logsql: `{job="nginx"} "/listings" | extract '` + accessPattern + `' ` +
				`| filter method:=GET | stats by (_time:5m, status) count() lines`,
			expected: newPanel([]string{"status"}, func(e *entry) bool {
				return isAccessLine(e) && string(e.get("method")) == "GET" &&
					bytes.Contains(e.get("path"), []byte("/listings"))
			}),
		},
	}
}

// rangeQuery returns the path of a LogQL query whose windows cover the day.
func rangeQuery(query string) string {
	midnight, _ := time.Parse(time.DateOnly, day.Date)
	return fmt.Sprintf("/loki/api/v1/query_range?start=%d&end=%d&step=%s&query=%s",
		midnight.UnixNano(), midnight.Add(24*time.Hour).UnixNano(), panelStep, url.QueryEscape(query))
}

// generatePanelDataset returns a dataset of generated lines, which are sent with labels through
// Loki's push API. The dataset includes the panels' queries and their expected results.
func generatePanelDataset(ctx context.Context, seed uint64, lines int) (*dataset, error) {
	d := &dataset{seed: seed, lines: lines, usesLokiPush: true, queries: panelQueries()}
	d.newSource = func() lineSource { return day.New(seed, lines) }
	return d, d.computeExpected(ctx)
}

// runLogQLPart compares the CPU time of LogQL queries and their equivalents in VictoriaLogs.
func (b *benchmark) runLogQLPart(ctx context.Context) error {
	d, err := generatePanelDataset(ctx, b.seed, b.lines)
	if err != nil {
		return err
	}
	b.compareWithVictoria(ctx, d)
	return nil
}

// A panel is the expected result of a query that counts lines by time interval and by some fields.
// The two systems treat a line on an interval's boundary differently. An interval in LogQL (a
// window) includes its end, but an interval in VictoriaLogs (a bucket) includes its start. The
// panel therefore counts the lines both ways.
type panel struct {
	by               []string
	match            func(e *entry) bool
	windows, buckets map[point]int
}

// point identifies one count of a panel.
type point struct {
	unixSeconds int64  // the end of a window, or the start of a bucket
	series      string // the values of the fields
}

func newPanel(by []string, match func(e *entry) bool) *panel {
	return &panel{by: by, match: match, windows: map[point]int{}, buckets: map[point]int{}}
}

// series joins the values of the panel's fields with spaces. It calls get for each field's value.
func (p *panel) series(get func(field string) string) string {
	var values []string
	for _, field := range p.by {
		values = append(values, get(field))
	}
	return strings.Join(values, " ")
}

func (p *panel) add(e *entry) {
	if !p.match(e) {
		return
	}
	// The error can be ignored here, because pushBody reports a line with an invalid time.
	timestamp, _ := time.Parse(time.RFC3339Nano, string(e.get("time")))
	series := p.series(func(field string) string { return string(e.get(field)) })
	// Round the time up for the window, and down for the bucket.
	p.windows[point{timestamp.Add(panelStep - 1).Truncate(panelStep).Unix(), series}]++
	p.buckets[point{timestamp.Truncate(panelStep).Unix(), series}]++
}

func (p *panel) rows() int { return len(p.buckets) }

// check compares a response of Loki's API with the expected result.
func (p *panel) check(response *queryResponse) error {
	got := map[point]int{}
	for _, result := range response.Data.Result {
		series := p.series(func(field string) string { return result.Metric[field] })
		for _, value := range result.Values {
			seconds, _ := value[0].Int64() // An invalid number fails the comparison.
			count, _ := value[1].Int64()
			got[point{seconds, series}] += int(count)
		}
	}
	return comparePoints(got, p.windows)
}

// checkVictoria compares a response of VictoriaLogs with the expected result.
func (p *panel) checkVictoria(body []byte) error {
	got := map[point]int{}
	for line := range bytes.Lines(body) {
		var row map[string]string
		if err := json.Unmarshal(line, &row); err != nil {
			return fmt.Errorf("decode %q: %w", line, err)
		}
		start, _ := time.Parse(time.RFC3339, row["_time"]) // An invalid value fails the comparison.
		count, _ := strconv.Atoi(row["lines"])
		got[point{start.Unix(), p.series(func(field string) string { return row[field] })}] += count
	}
	return comparePoints(got, p.buckets)
}

func comparePoints(got, want map[point]int) error {
	if !maps.Equal(got, want) {
		return fmt.Errorf("got %d points, which differ from the %d expected points", len(got), len(want))
	}
	return nil
}
