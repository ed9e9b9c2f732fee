package store

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"dongne/full/internal/testsize"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/logs/line"
	"dongne/full/logs/query"
)

// row is a fully parsed line, for the naive implementation of queries.
type row struct {
	raw        string
	time       int64
	cells      []query.Cell
	jsonValues []string     // the value of each cell as JSON
	levelField []query.Cell // the detected level, which only terms for the field "level" match
}

// rowOf parses a line. It uses arrival as the time if the line has no usable one.
func rowOf(t testing.TB, raw string, arrival int64) row {
	t.Helper()
	cells, err := line.Scan([]byte(raw), nil)
	if err != nil {
		t.Fatalf("Scan(%s) = %v, want no error", raw, err)
	}
	r := row{raw: raw, time: arrival}
	paths := line.Paths([]byte(raw), cells)
	for i, c := range cells {
		text := raw[c.Start:c.End]
		r.cells = append(r.cells, query.Cell{Path: paths[i], Kind: c.Kind, Plain: line.Unescape([]byte(text), nil)})
		if c.Kind == line.String {
			text = `"` + text + `"`
		} else if c.Kind == line.Empty {
			text = strings.Join(strings.Fields(text), "")
		}
		r.jsonValues = append(r.jsonValues, text)
	}
	if level := line.LevelOf([]byte(raw)); level != "" { // it takes precedence over a field named level
		r.levelField = []query.Cell{{Path: "level", Kind: line.String, Plain: []byte(level)}}
	}
	ns, ok := line.Clock{Now: arrival}.LineTime([]byte(raw), cells, line.TimeCells(paths))
	if ok && !line.IsTooFarAhead(ns, arrival) {
		r.time = ns
	}
	return r
}

// firstValue returns the first value of a field as JSON, or "" if the row has none.
func (r *row) firstValue(path string) string {
	if path == "level" && len(r.levelField) > 0 {
		return `"` + string(r.levelField[0].Plain) + `"`
	}
	if i := slices.IndexFunc(r.cells, func(c query.Cell) bool { return c.Path == path }); i >= 0 {
		return r.jsonValues[i]
	}
	return ""
}

// generator generates random lines and queries.
type generator struct{ *rand.Rand }

func (gen generator) pick(texts ...string) string { return texts[gen.IntN(len(texts))] }

const (
	firstTime = int64(1766000000_000_000_000)
	arrivedAt = firstTime + 900e9
)

func (gen generator) word() string {
	return gen.pick("buyer", "seller", "Paid", "PAID", "refused", "timeout", "listing", "chat",
		"room_7", "동네", "당근", "Ünïcode", `tab\there`, `quo\"ted`,
		`\u00e9clair`, "a.b-c/d", "x", "", "10.0.0.7", "404", `\ud83e\udd55`, `\ud800`, "ſtraße")
}

// value returns a random JSON value, often an unusual one.
func (gen generator) value() string {
	switch gen.IntN(12) {
	case 0:
		return gen.pick("true", "false", "null", "[]", "{}")
	case 1:
		return gen.pick("0", "-0", "-0.0", "1e3", "1E-2", "9007199254740993",
			"123456789012345678901234567890", "1e400", "-1.50")
	case 2, 3, 4:
		return strconv.Itoa(gen.IntN(500) - 50)
	case 5:
		return strconv.FormatFloat(gen.ExpFloat64()*100, 'f', 3, 64)
	case 6:
		return `"` + strconv.Itoa(gen.IntN(50)) + `"`
	}
	return `"` + gen.word() + gen.pick(" ", "-", ", ") + gen.word() + `"`
}

// line returns a random line with the number i. Most lines have the same shape.
func (gen generator) line(i int) string {
	timestamp := time.Unix(0, firstTime+int64(i)*1e9-gen.Int64N(5e9)).UTC()
	timeField := fmt.Sprintf(`"time":%q`, timestamp.Format(time.RFC3339Nano))
	commonFields := fmt.Sprintf(`"level":%q,"service":%q,"ms":%d,"msg":"%s %s %s"`,
		gen.pick("info", "info", "info", "warn", "error"), gen.pick("pay", "chat", "geo"),
		gen.IntN(300), gen.word(), gen.word(), gen.word())
	switch gen.IntN(16) {
	case 0:
		return fmt.Sprintf(`{%s,"ms":%s,"extra":{"a":%s,"b":[%s,{"c":%s}]},"level":%s}`,
			timeField, gen.value(), gen.value(), gen.value(), gen.value(), gen.value())
	case 1:
		return fmt.Sprintf(`{ "ts" : %d , %s }`, timestamp.UnixMilli(), commonFields)
	case 2:
		return fmt.Sprintf(`{"time":%s,"ts":%d,"odd %d":%s,%s}`,
			gen.value(), timestamp.Unix(), gen.IntN(5), gen.value(), commonFields)
	case 3:
		return gen.pick(`{}`, fmt.Sprintf(`{%s}`, commonFields), fmt.Sprintf(`{"":%s,"level":null}`, gen.value()))
	case 4:
		return fmt.Sprintf(`{%s,%s,"many":[%s%d]}`,
			// One in eight of these lines has an array of 291 elements, which is too wide for
			// columns.
			timeField, commonFields, strings.Repeat("7,", 290*(gen.IntN(8)/7)), i)
	case 5:
		return fmt.Sprintf(`{%s,"ok":%s,"ok":%s,%s}`, timeField, gen.value(), gen.value(), commonFields)
	}
	return fmt.Sprintf(`{%s,%s,"n":%d}`, timeField, commonFields, i)
}

// term returns a random query term, usually for a value in one of the rows.
func (gen generator) term(rows []row) string {
	r := &rows[gen.IntN(len(rows))]
	cells := slices.Concat(r.levelField, r.cells)
	if len(cells) == 0 {
		return "*"
	}
	c := cells[gen.IntN(len(cells))]
	words := strings.FieldsFunc(string(c.Plain), func(r rune) bool {
		return strings.ContainsRune(" \t\"\\-/,.:(){}[]", r)
	})
	word := gen.pick(append(words, "refused")...)
	field := gen.pick("", "", "level:", "msg:", "service:", "ms:")
	if c.Path != "" && !strings.Contains(c.Path, " ") && gen.IntN(2) == 0 {
		field = c.Path + ":"
	}
	quoted := strconv.Quote(strings.ToValidUTF8(string(c.Plain), ""))
	number := strconv.Itoa(gen.IntN(400) - 50)
	switch gen.IntN(10) {
	case 0:
		return gen.pick("level", "ok", "extra.b.c", "many", "n", "time") + ":*"
	case 1:
		return gen.pick("ms:", "n:", "extra.a:") + gen.pick(">", ">=", "<", "<=") + number
	case 2:
		return "ms:" + gen.pick("[", "{") + number + " TO " + strconv.Itoa(gen.IntN(400)) + gen.pick("]", "}")
	case 3:
		return gen.pick("level", "service") + ":IN [error pay " + strconv.Quote(word) + "]"
	case 4:
		return field + quoted
	case 5:
		return field + quoted + "~" + strconv.Itoa(gen.IntN(3))
	case 6:
		if runes := []rune(word); len(runes) > 2 {
			return field + gen.pick(string(runes[:2])+"*", "*"+string(runes[1:]),
				string(runes[:1])+"?"+string(runes[2:]))
		}
	case 7:
		if c.Path != "" {
			return strconv.Quote(c.Path) + ":=" + quoted
		}
	}
	return field + strconv.Quote(word)
}

// queryText returns a random query that combines the results of term with NOT, AND and OR, nested
// up to the given depth.
func (gen generator) queryText(rows []row, term func([]row) string, depth int) string {
	if depth == 0 || gen.IntN(3) == 0 {
		return gen.pick("", "", "", "NOT ") + term(rows)
	}
	left, right := gen.queryText(rows, term, depth-1), gen.queryText(rows, term, depth-1)
	return gen.pick("", "", "NOT ") + "(" + left + gen.pick(" ", " AND ", " OR ") + right + ")"
}

// queryCase is a search and an aggregation for the same query. want holds the matching rows, oldest
// first.
type queryCase struct {
	Search
	Aggregation
	text string
	want []*row
}

// randomCase returns a random valid query, along with the rows that a naive scan finds for it.
func (gen generator) randomCase(rows []row, term func([]row) string) (tc queryCase) {
	for {
		tc.text = gen.queryText(rows, term, gen.IntN(3))
		if gen.IntN(20) == 0 {
			tc.text = ""
		}
		var err error
		// A word from a line may cause a syntax error. In that case, try another query.
		if tc.Search.Query, err = query.Parse(tc.text); err == nil {
			break
		}
	}
	if gen.IntN(2) == 0 {
		tc.Search.From = firstTime + gen.Int64N(1400e9)
		tc.Search.To = tc.Search.From + gen.Int64N(1000e9)
	}
	tc.Ascending = gen.IntN(2) == 0
	tc.Aggregation = Aggregation{
		Query: tc.Search.Query, From: tc.Search.From, To: tc.Search.To, Of: gen.pick("", "ms", "n"), Limit: 1 << 20,
	}
	for range gen.IntN(5) {
		tc.By = append(tc.By, gen.pick("level", "service", "extra.a", "nothing", "msg"))
	}
	// Use an interval only with a time range. Some lines are dated 1970, so a range of all time
	// would have too many buckets.
	if tc.Search.To != 0 && gen.IntN(3) > 0 {
		tc.Interval = []int64{60e9, 7e9, 3600e9}[gen.IntN(3)]
		tc.Origin = []int64{0, tc.Search.From, -1}[gen.IntN(3)]
	}
	tc.Percentiles = []float64{0, 50, 99, 100}
	for i := range rows {
		r := &rows[i]
		if (tc.Search.To == 0 || tc.Search.From <= r.time && r.time < tc.Search.To) &&
			tc.Search.Query.MatchRow(r.cells, r.levelField...) {
			tc.want = append(tc.want, r)
		}
	}
	slices.SortStableFunc(tc.want, func(a, b *row) int { return cmp.Compare(a.time, b.time) })
	tc.Search.Limit = 1 + len(tc.want)/(1+gen.IntN(3)) // a few pages
	return tc
}

// check compares the results of the search and of the aggregation with the naive ones.
func (tc *queryCase) check(t testing.TB, s *Store) {
	t.Helper()
	tc.checkLines(t, s)
	tc.checkScan(t, s)
	tc.checkGroups(t, s)
}

// checkLines compares the lines on all pages of the search with the naive result.
func (tc *queryCase) checkLines(t testing.TB, s *Store) {
	t.Helper()
	got := searchAllPages(t, s, tc.Search)
	if !tc.Ascending {
		slices.Reverse(got)
	}
	for i := range max(len(got), len(tc.want)) {
		if i >= len(got) || i >= len(tc.want) || got[i] != tc.want[i].raw {
			t.Errorf("Search(%q) from %d to %d in pages of %d = %d lines, want %d; the first difference is line %d: %.300s",
				tc.text, tc.Search.From, tc.Search.To,
				tc.Search.Limit, len(got), len(tc.want), i, append(got, "(none)")[i])
			return
		}
	}
}

type groupKey struct {
	time int64
	by   string
}

// checkGroups compares the groups of the aggregation with the naive result. Percentiles may be off
// by 1%.
func (tc *queryCase) checkGroups(t testing.TB, s *Store) {
	t.Helper()
	got, err := s.Aggregate(t.Context(), tc.Aggregation)
	if err != nil || !got.Coverage.Complete {
		t.Fatalf("Aggregate(%q) error = %v, coverage = %+v, want a complete result",
			tc.text, err, got.Coverage)
	}
	want := map[groupKey][]*row{}
	for _, r := range tc.want {
		var key groupKey
		if tc.Interval > 0 {
			key.time = tc.Origin + (r.time-tc.Origin)/tc.Interval*tc.Interval
		}
		for _, path := range tc.By {
			key.by += r.firstValue(path) + "\n"
		}
		want[key] = append(want[key], r)
	}
	if got.Total != int64(len(tc.want)) || len(got.Groups) != len(want) {
		t.Errorf("Aggregate(%q) by %q with interval %d = %d lines in %d groups, want %d in %d",
			tc.text, tc.By, tc.Interval, got.Total, len(got.Groups), len(tc.want), len(want))
		return
	}
	for _, g := range got.Groups {
		key := groupKey{time: g.Time}
		for _, text := range g.By {
			key.by += text + "\n"
		}
		if problem := tc.compareGroup(&g, want[key]); problem != "" {
			t.Errorf("Aggregate(%q) by %q with interval %d: group %q at %d, field %q: %s",
				tc.text, tc.By, tc.Interval, g.By, g.Time, tc.Of, problem)
			return
		}
	}
}

// compareGroup describes how a group differs from the statistics of its rows, or returns "".
func (tc *queryCase) compareGroup(g *Group, rows []*row) string {
	if g.Count != int64(len(rows)) {
		return fmt.Sprintf("%d lines, want %d", g.Count, len(rows))
	}
	var numbers []float64
	for _, r := range rows {
		for i, c := range r.cells {
			if c.Path == tc.Of && tc.Of != "" && c.Kind == line.Number {
				if n, err := strconv.ParseFloat(r.jsonValues[i], 64); err == nil {
					numbers = append(numbers, n)
					break
				}
			}
		}
	}
	if g.Numbers != int64(len(numbers)) {
		return fmt.Sprintf("%d numbers, want %d", g.Numbers, len(numbers))
	}
	if len(numbers) == 0 {
		if !math.IsNaN(g.Min) || !math.IsNaN(g.Max) || !math.IsNaN(g.Sum) || !math.IsNaN(g.Percentiles[0]) {
			return fmt.Sprintf("got %+v, want NaN because the group has no numbers", g)
		}
		return ""
	}
	slices.Sort(numbers)
	sum := 0.0
	for _, n := range numbers {
		sum += n
	}
	near := func(a, b, tolerance float64) bool { return math.Abs(a-b) <= tolerance*math.Abs(b)+1e-9 }
	if g.Min != numbers[0] || g.Max != numbers[len(numbers)-1] || !near(g.Sum, sum, 1e-9) {
		return fmt.Sprintf("%v to %v, sum %v, want %v to %v, sum %v",
			g.Min, g.Max, g.Sum, numbers[0], numbers[len(numbers)-1], sum)
	}
	for i, p := range tc.Percentiles {
		rank := max(1, int(math.Ceil(p/100*float64(len(numbers)))))
		if !near(g.Percentiles[i], numbers[rank-1], 0.0101) {
			return fmt.Sprintf("percentile %v is %v, want %v", p, g.Percentiles[i], numbers[rank-1])
		}
	}
	return ""
}

// maxRandomQueries caps DONGNE_SEEDS, because each query takes about 20 ms.
const maxRandomQueries = 400

// TestRandomQueriesMatchFullScan compares the results of random queries with a naive scan, for
// lines in memory, in splits and in merged splits. DONGNE_SEEDS sets the number of queries (default
// 100), and DONGNE_SEED sets the seed.
func TestRandomQueriesMatchFullScan(t *testing.T) {
	count := min(testsize.Number(t, "DONGNE_SEEDS", testsize.Fewer(100)), maxRandomQueries)
	gen := generator{rand.New(rand.NewPCG(testsize.Seed(t), 1))}
	var rows []row
	for i := range 1600 {
		rows = append(rows, rowOf(t, gen.line(i), arrivedAt))
	}
	var cases []queryCase
	for range count {
		cases = append(cases, gen.randomCase(rows, gen.term))
	}
	dir := t.TempDir()
	fixedClock := func(o *Options) { o.Now = func() time.Time { return time.Unix(0, arrivedAt) } }
	s := open(t, dir, fixedClock)
	check := func(when string) {
		t.Run(when, func(t *testing.T) {
			for i := range cases {
				cases[i].check(t, s)
			}
		})
	}
	publish(t, s, rawLines(rows[:400])...)
	for batch := range slices.Chunk(rows[400:], 700) {
		appendLines(t, s, rawLines(batch)...)
	}
	check("one split and memory")
	testcheck.NoError(t, s.Close())
	s = open(t, dir, fixedClock)
	check("restarted")
	publish(t, s)
	check("published")
	testcheck.NoError(t, s.Compact(t.Context()))
	if n := s.Stats().Splits; n != 1 {
		t.Fatalf("Stats().Splits after Compact = %d, want 1", n)
	}
	check("merged")
	shared := s.options.Bucket
	s = open(t, t.TempDir(), func(o *Options) { o.Bucket = shared })
	check("another process")
}
