package elastic

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"dongne/internal/testcheck"
	"dongne/internal/testsize"
	"dongne/logs/store"
)

// doc is a line as a query is judged by: the time, and the texts of the values that are not null.
type doc struct {
	n      int
	at     time.Time
	values map[string][]string
	json   map[string][]string // the same as they stand in the line
	line   string
}

// luck draws lines, and queries with what they mean.
type luck struct{ *rand.Rand }

func (l luck) pick(texts ...string) string { return texts[l.IntN(len(texts))] }

func (l luck) doc(n int) doc {
	d := doc{n: n, at: now.Add(-time.Duration(l.IntN(72*60)) * time.Minute), values: map[string][]string{"n": {strconv.Itoa(n)}}, json: map[string][]string{"n": {strconv.Itoa(n)}}}
	d.line = fmt.Sprintf(`{"time":%q,"n":%d`, d.at.Format(time.RFC3339), n)
	for _, field := range []string{"a", "b"} {
		value := l.pick("", "null", "[]", `"x"`, `"xy"`, `"x y"`, `"y, x"`, `"5"`, "5", "7.5", "true", `["x",7.5]`, `"z\"\\*"`)
		if value == "" {
			continue
		}
		d.line += fmt.Sprintf(`,"%s":%s`, field, value)
		var read any
		if err := json.Unmarshal([]byte(value), &read); err != nil {
			panic(err)
		}
		if _, several := read.([]any); !several {
			read = []any{read}
		}
		for _, one := range read.([]any) {
			if one != nil {
				text, _ := json.Marshal(one)
				d.values[field], d.json[field] = append(d.values[field], fmt.Sprint(one)), append(d.json[field], string(text))
			}
		}
	}
	d.line += "}"
	return d
}

// term draws a query of one field, and which values it finds.
func (l luck) term() (query string, holds func(*doc) bool) {
	field := l.pick("a", "b")
	value := l.pick("x", "xy", "x y", "5", "7.5", "true", "null", `z"\*`)
	quoted, _ := json.Marshal(value)
	any := func(test func(string) bool) func(*doc) bool {
		return func(d *doc) bool { return slices.ContainsFunc(d.values[field], test) }
	}
	hasWord := func(text, word string) bool {
		return slices.Contains(strings.FieldsFunc(text, func(r rune) bool { return strings.ContainsRune(` ,"\*.`, r) }), word)
	}
	switch l.IntN(8) {
	case 0:
		return fmt.Sprintf(`{"term":{%q:%s}}`, field, quoted), any(func(v string) bool { return v == value })
	case 1:
		return fmt.Sprintf(`{"terms":{%q:["x",%s],"boost":1}}`, field+".keyword", quoted), any(func(v string) bool { return v == value || v == "x" })
	case 2:
		return fmt.Sprintf(`{"exists":{"field":%q}}`, field), any(func(string) bool { return true })
	case 3:
		return fmt.Sprintf(`{"prefix":{%q:{"value":"X","case_insensitive":true}}}`, field), any(func(v string) bool { return v[0] == 'x' })
	case 4:
		if l.IntN(2) == 0 {
			return fmt.Sprintf(`{"wildcard":{%q:"*"}}`, field), any(func(string) bool { return true })
		}
		return fmt.Sprintf(`{"wildcard":{%q:{"value":"x*y"}}}`, field), any(func(v string) bool { return v[0] == 'x' && v[len(v)-1] == 'y' })
	case 5:
		return fmt.Sprintf(`{"match":{%q:"x, 5"}}`, field), any(func(v string) bool { return hasWord(v, "x") || v == "5" })
	case 6:
		return fmt.Sprintf(`{"match_phrase":{%q:"y x"}}`, field), any(func(v string) bool { return v == "y, x" })
	}
	return fmt.Sprintf(`{"range":{%q:{"gt":5,"lte":"7.50"}}}`, field), any(func(v string) bool { n, err := strconv.ParseFloat(v, 64); return err == nil && n > 5 && n <= 7.5 })
}

// query draws one of up to a depth.
func (l luck) query(depth int) (query string, holds func(*doc) bool) {
	if depth == 0 || l.IntN(3) == 0 {
		return l.term()
	}
	parts, tests := map[string][]string{}, map[string][]func(*doc) bool{}
	for _, part := range []string{"must", "filter", "should", "must_not"} {
		for range l.IntN(3) {
			one, test := l.query(depth - 1)
			parts[part], tests[part] = append(parts[part], one), append(tests[part], test)
		}
	}
	minimum := l.IntN(4) - 1 // -1: as it is without saying
	if minimum == 2 && len(parts["should"]) != 2 {
		minimum = 1
	}
	var b strings.Builder
	b.WriteString(`{"bool":{`)
	for _, part := range []string{"must", "filter", "should", "must_not"} {
		if len(parts[part]) > 0 {
			fmt.Fprintf(&b, `%q:[%s],`, part, strings.Join(parts[part], ","))
		}
	}
	if minimum >= 0 {
		fmt.Fprintf(&b, `"minimum_should_match":%d,`, minimum)
	} else if minimum = 0; len(tests["must"])+len(tests["filter"]) == 0 && len(tests["should"]) > 0 {
		minimum = 1
	}
	b.WriteString(`"boost":1}}`)
	return b.String(), func(d *doc) bool {
		hold := func(part string) (n int) {
			for _, test := range tests[part] {
				if test(d) {
					n++
				}
			}
			return n
		}
		return hold("must") == len(tests["must"]) && hold("filter") == len(tests["filter"]) && hold("must_not") == 0 && hold("should") >= minimum
	}
}

// lines draws some, and keeps them.
func (l luck) lines(t *testing.T, count int) ([]doc, *store.Store) {
	var docs []doc
	var lines []string
	for n := range count {
		docs = append(docs, l.doc(n))
		lines = append(lines, docs[n].line)
	}
	return docs, stored(t, lines...)
}

// TestQueries: random queries find the lines that they mean. DONGNE_SEED says which luck.
func TestQueries(t *testing.T) {
	seed := testsize.Seed(t)
	l := luck{rand.New(rand.NewPCG(seed, 1))}
	docs, s := l.lines(t, 300)
	h := &handlers{engine: s, now: func() time.Time { return now }, held: new(atomic.Int64)}
	some := 0
	for range 300 {
		query, holds := l.query(2)
		asked, err := h.read("", nil, []byte(`{"size":1000,"sort":"time","query":`+query+`}`))
		if err != nil {
			t.Fatalf("%s: %v", query, err)
		}
		a, err := h.find(t.Context(), asked)
		if err != nil {
			t.Fatalf("%s: %v", query, err)
		}
		var got, want []int
		for _, hit := range a.hits {
			var line struct{ N int }
			testcheck.NoError(t, json.Unmarshal(hit.Line, &line))
			got = append(got, line.N)
		}
		for i := range docs {
			if holds(&docs[i]) {
				want = append(want, i)
			}
		}
		slices.Sort(got)
		if len(want) > 0 && len(want) < len(docs) {
			some++
		}
		if diff := cmp.Diff(want, got); diff != "" || int(a.total) != len(want) {
			wrong := ""
			for i := range docs {
				if slices.Contains(want, i) != slices.Contains(got, i) {
					wrong = docs[i].line
				}
			}
			t.Fatalf("seed %d: %s\nas %s: total %d, want %d, such as %s", seed, query, asked.text, a.total, len(want), wrong)
		}
	}
	if some < 100 {
		t.Errorf("only %d of the queries find some lines and not all", some)
	}
}
