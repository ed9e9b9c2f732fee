package main

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"dongne/full/bench/load"
	"dongne/full/bench/proc"
	"dongne/full/bench/report"
	"dongne/full/search/demo"
)

const (
	visibilityGoalMillis = 1000.0 // maximum p99, in ms, until an acknowledged write is searchable
	slowQueryGoal        = 2.0    // maximum ratio of the p99 with slow queries to the p99 without
	bulkLines            = 5000   // maximum lines per bulk request
	maxBulkBytes         = 6 << 20
)

// slowQueryPaths returns deliberately expensive queries. The service is allowed to reject them.
func slowQueryPaths() []string {
	// Build prefix queries for 32 different Hangul syllables. The step of 571 only spreads them
	// out.
	words := make([]string, 0, 32)
	for i := range cap(words) {
		words = append(words, string(rune('가'+i*571))+"*")
	}
	searchPath := func(q, params string) string { return "/search?all=true&q=" + url.QueryEscape(q) + params }
	return []string{
		searchPath(strings.Join(words, " OR "), ""),
		searchPath(strings.Repeat("(", 1000)+"가", ""),
		searchPath("****", ""),
		searchPath("ㅇ*", "&count=true"),
		searchPath("ㅇ OR ㅅ OR ㄱ OR ㅈ",
			"&count=true&facet=category&facet=region&facet=fields.brand&limit=100"),
		searchPath(strings.Repeat("팝니다 ", 600), ""),
		searchPath("\"가 나 다 라 마 바 사\" OR 가 OR 나 OR 이", "&facet=id"),
		searchPath("", "&sort=cheapest&count=true&limit=100"),
	}
}

// generate returns the output of "search generate". dataKind is "listings" or "regions". Listings
// are returned as JSON lines.
func (b *benchmark) generate(ctx context.Context, dataKind string, n int) ([]byte, error) {
	text, err := exec.CommandContext(ctx, b.program, "generate", "-what", dataKind,
		"-n", strconv.Itoa(n), "-seed", strconv.FormatUint(b.seed, 10)).Output()
	if err != nil {
		err = fmt.Errorf("search generate: %w", err)
	}
	return text, err
}

// A service is a running search service.
type service struct {
	*proc.Server
	searches *atomic.Int64 // lets each measurement continue with new queries
}

func (b *benchmark) startService(ctx context.Context, dir string) (service, error) {
	env := []string{"NODE_ID=n1", "ENGINE=", "SHARDS=16"}
	server, err := proc.StartService(ctx, dir, env, b.program)
	return service{server, new(atomic.Int64)}, err
}

// postBulk sends lines of listings, and fails if one is rejected.
func (s service) postBulk(ctx context.Context, lines []byte) error {
	response, err := load.Send(ctx, s.Addr, http.StatusOK, "POST", "/documents:bulk", ndjson, lines)
	if err == nil && !bytes.Contains(response, []byte(`"rejected_total":0`)) {
		err = fmt.Errorf("listings were rejected: %.300s", response)
	}
	return err
}

// loadListings uploads the regions, and then the listings in bulk requests.
func (s service) loadListings(ctx context.Context, regions, lines []byte) error {
	_, err := load.Send(ctx, s.Addr, http.StatusNoContent, "PUT", "/regions", load.JSON, regions)
	for err == nil && len(lines) > 0 {
		end := 0
		for range bulkLines {
			lineBytes := bytes.IndexByte(lines[end:], '\n') + 1
			if lineBytes == 0 || end+lineBytes > maxBulkBytes {
				break
			}
			end += lineBytes
		}
		err = s.postBulk(ctx, lines[:end])
		lines = lines[end:]
	}
	return err
}

const ndjson = "Content-Type: application/x-ndjson\r\n"

// An activity is a request that an additional client repeats during a measurement. The argument i
// counts the repetitions.
type activity func(conn *load.HTTP, i int) error

// measureSearches measures clients that search in a closed loop for the duration d. Meanwhile, each
// of the activities is repeated by an additional client.
func (s service) measureSearches(ctx context.Context, paths []string, clients int, d time.Duration,
	activities ...activity) (figures report.Figures, err error) {
	conns, err := load.DialAll(ctx, s.Addr, len(activities))
	if err != nil {
		return nil, err
	}
	defer conns.Close()
	search := func(conn *load.HTTP, _, _ int) error {
		path := paths[s.searches.Add(1)%int64(len(paths))]
		response, err := conn.Get(path)
		if err == nil && !bytes.Contains(response, []byte(`"complete":true`)) {
			err = fmt.Errorf("%s: the response is incomplete: %.300s", path, response)
		}
		return err
	}
	measure := func(ctx context.Context) (err error) {
		figures, err = s.MeasureClients(ctx, clients, d, search)
		return err
	}
	// The measurement is the window of this Repeat, so the activities run until it ends.
	_, err = load.Repeat(ctx, len(activities), measure, func(activityIndex, i int) error {
		return activities[activityIndex](conns[activityIndex], i)
	})
	return figures, err
}

// sendSlowQuery sends one of slowQueryPaths. It fails on any server error except 503.
func sendSlowQuery(conn *load.HTTP, i int) error {
	paths := slowQueryPaths()
	status, response, err := conn.Do("GET", paths[i%len(paths)], "", nil)
	if err == nil && status >= 500 && status != http.StatusServiceUnavailable {
		err = fmt.Errorf("%.100s: %d: %.300s", paths[i%len(paths)], status, response)
	}
	return err
}

// writeUniqueListing writes a listing, and returns a word that no other listing contains.
func writeUniqueListing(conn *load.HTTP) (word string, err error) {
	word = "x" + strconv.FormatInt(time.Now().UnixNano(), 36)
	body := fmt.Sprintf(`{"id":%q,"title":"%s 자전거","region":"r0001"}`, word, word)
	_, err = conn.Post("/documents:bulk", ndjson, []byte(body))
	return word, err
}

// timeUntilSearchable writes a listing, and returns the time from the acknowledgment until a search
// finds it.
func timeUntilSearchable(conn *load.HTTP) (time.Duration, error) {
	word, err := writeUniqueListing(conn)
	acknowledged := time.Now()
	var response []byte
	for err == nil && !bytes.Contains(response, []byte(`"id":"`+word)) {
		response, err = conn.Get("/search?all=true&q=" + word)
	}
	return time.Since(acknowledged), err
}

// runServicePart measures the search executable over HTTP.
func (b *benchmark) runServicePart(ctx context.Context) error {
	regions, err := b.generate(ctx, "regions", 0)
	if err != nil {
		return err
	}
	lines, err := b.generate(ctx, "listings", b.documents)
	if err != nil {
		return err
	}
	s, err := b.startService(ctx, filepath.Join(b.Dir, "service"))
	if err != nil {
		return err
	}
	defer s.Stop()
	b.Step("sending %s listings", report.FormatCount(b.documents))
	start := time.Now()
	if err := s.loadListings(ctx, regions, lines); err != nil {
		return err
	}
	cpu, err := s.CPU()
	if err != nil {
		return err
	}
	fmt.Fprintf(b.Out, "the service ingested %s listings (%d MB) in %.1f s, using %.1f s of CPU\n\n",
		report.FormatCount(b.documents), len(lines)/1e6, time.Since(start).Seconds(), cpu.Seconds())
	// The first searches after the load are slow, so a concurrent one could get 429.
	if _, err := s.measureSearches(ctx, b.searchBoxPaths(), 1, b.Duration()); err != nil {
		return err
	}
	b.compareWithSlowQueries(ctx, s)
	return nil
}

// compareWithSlowQueries measures searches with 1 and 8 clients, and with an additional client that
// sends slow queries. In each case, another client measures how soon its writes become searchable.
func (b *benchmark) compareWithSlowQueries(ctx context.Context, s service) {
	const foundAfter = "p99 until a write is searchable"
	rows := report.Rows("1 client", "8 clients", "8 clients, plus one with slow queries")
	paths := b.searchBoxPaths()
	clientsByRow := []int{1, 8, 8}
	measure := func(ctx context.Context, i int, _ string) (report.Figures, error) {
		var delays []time.Duration
		activities := []activity{func(conn *load.HTTP, _ int) error {
			delay, err := timeUntilSearchable(conn)
			delays = append(delays, delay)
			return err
		}}
		if i == 2 { // the row with slow queries
			activities = append(activities, sendSlowQuery)
		}
		figures, err := s.measureSearches(ctx, paths, clientsByRow[i], b.Duration(), activities...)
		if err != nil {
			return nil, err
		}
		figures[foundAfter] = report.Latency(delays)["p99"]
		return figures, nil
	}
	results := b.Compare(ctx, b.Rounds, rows, measure)
	results.Table("search box text over HTTP, with concurrent writes",
		report.Integer("searches/s").Of(proc.Rate),
		report.Millis("p99"), report.Millis(foundAfter))
	b.Goal("p99 delay until an acknowledged write is searchable, ms", "≤",
		results.Median(rows[1].Name, foundAfter), visibilityGoalMillis)
	b.Goal("p99 with deliberately slow queries ÷ without them", "≤",
		results.Ratio(rows[2].Name, rows[1].Name, "p99"), slowQueryGoal)
}

// searchBoxPaths returns the request paths for sample queries, as users would type them.
func (b *benchmark) searchBoxPaths() (paths []string) {
	next := demo.Queries(b.seed, demo.Regions(b.seed, demo.DefaultRegions))
	for len(paths) < timedQueries {
		q := next()
		path := "/search?q=" + url.QueryEscape(q.Text)
		if q.Near != nil {
			path += fmt.Sprintf("&lon=%g&lat=%g&km=%g", q.Near.Lon, q.Near.Lat, q.Near.Km)
		} else {
			path += "&region=" + strings.Join(q.Regions, ",")
		}
		paths = append(paths, path)
	}
	return paths
}
