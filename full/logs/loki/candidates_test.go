package loki

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"
	"sync"
	"testing"

	"dongne/full/internal/testsize"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/logs/format"
	"dongne/full/logs/line"
	"dongne/full/logs/logql"
	"dongne/full/logs/record"
	"dongne/full/logs/store"
)

// These are the pieces of random lines, as JSON source text. They are chosen so that the stored
// form of a line differs from the form that LogQL sees. For example, some keys become the same
// label name, and some strings contain escape sequences.
var (
	testKeys = []string{
		"app", "host", "http.status", "http_status", "http-status", "http", "status", "labels.host",
		"level", "severity", "msg", "log", "time", "@timestamp", "1st", " app ", "", `k\u0065y`,
		`a\nb`, "이름", "app_extracted", "_text",
	}
	testStrings = []string{
		"", "pay", "Pay", "pay-eu", "500", "0", "1.5s", "error", "ERROR", "warning", "a b", "a  b",
		`line\nfeed`, `tab\there`, `caf\u00e9`, "café", `\u0070ay`, `say \"hi\"`, `C:\\new`, `a\/b`,
		`\u001b[31mred\u001b[0m x`, "결제가", "\u1112\u1161\u11ab", "\u212aelvin", `\ud800!`, "*", "[1]",
		"2025-12-17T19:33:20Z", "ERROR: no funds", `{\"status\":503}`, "k=v status=404",
	}
	testScalars = []string{"500", "503", "200", "0", "-1.5e3", "true", "null", "[]", "{}"}
)

type generator struct{ *rand.Rand }

func pick[T any](g generator, items ...T) T { return items[g.IntN(len(items))] }

func (g generator) value(depth int) string {
	switch n := g.IntN(10); {
	case n == 0 && depth < 2:
		return g.object(depth + 1)
	case n == 1 && depth < 2:
		return "[" + g.value(depth+1) + "," + g.value(depth+1) + "]"
	case n < 4:
		return pick(g, testScalars...)
	}
	return `"` + pick(g, testStrings...) + `"`
}

func (g generator) object(depth int) string {
	var members []string
	for range 1 + g.IntN(4) {
		members = append(members, `"`+pick(g, testKeys...)+pick(g, `":`, `": `)+g.value(depth))
	}
	return "{" + strings.Join(members, pick(g, ",", ", ", ",\t")) + "}"
}

func unescape(text string) string { return string(line.Unescape([]byte(text), nil)) }

func (g generator) text() string {
	switch g.IntN(5) {
	case 0:
		return g.object(0) + pick(g, "", " and more")
	case 1:
		return strings.TrimSuffix(g.object(0), "}")
	case 2:
		return fmt.Sprintf(`status=%s app="%s"`, pick(g, testScalars...), pick(g, testStrings...))
	case 3:
		return unescape(pick(g, testStrings...) + " " + pick(g, testStrings...))
	}
	return g.object(0)
}

func (g generator) fields() (fields []record.Field) {
	for range g.IntN(3) {
		value := strings.ReplaceAll(g.value(1), "\t", "")
		fields = append(fields, record.Field{Name: unescape(pick(g, testKeys...)), Value: []byte(value)})
	}
	return fields
}

// record returns a random stored record. Half of the records come from the builder, and the others
// are plain JSON objects, as earlier releases stored them.
func (g generator) record(builder *record.Builder) []byte {
	switch g.IntN(6) {
	case 0:
		return []byte(g.object(0))
	case 2: // The meaning of a numeric level depends on the other fields.
		return fmt.Appendf(nil, `{%q:%d,%s}`, pick(g, "level", "PRIORITY"), g.IntN(12),
			pick(g, `"facility":1`, `"reqId":1,"remoteAddr":1`, `"a":1`))
	case 1:
		return fmt.Appendf(nil, `{"msg":%s,%s`, record.AppendString(nil, g.text()), g.object(0)[1:])
	}
	event := record.Event{Time: now * 1e9, Text: []byte(g.text()), Labels: g.fields(), Metadata: g.fields()}
	return builder.Append(nil, event)
}

// query returns a query that is likely to match the given record.
func (g generator) query(raw []byte) string {
	view := new(record.Viewer).View(raw)
	parser := pick(g, "", "", "| json", "| json", "| logfmt", `| pattern "<app> <status>"`)
	labels := append(view.Fields(), view.Labels...)
	labels = append(labels, view.Metadata...)
	for _, name := range []string{"level", levelLabel, serviceLabel} {
		value, _ := fieldOrDefault(view, name)
		labels = append(labels, record.Label{Name: []byte(name), Value: value})
	}
	if parser != "" {
		q, _ := parseLogQuery("{}" + parser)
		reader := newRecordReader(logql.NewPipeline(q, logql.Env{}), nil)
		reader.load(0, raw)
		reader.process()
		for _, label := range reader.pipeline.Labels() {
			// Add each parsed label twice, so that it is more likely to be picked.
			labels = append(labels, label.Label, label.Label)
		}
	}
	label := pick(g, labels...)
	quoted := regexp.QuoteMeta(string(label.Value))
	matcher := string(label.Name) + pick(g,
		fmt.Sprintf("=%q", label.Value), fmt.Sprintf("=%q", label.Value), `!=""`, `!="pay"`, `=~".+"`,
		fmt.Sprintf("=~%q", "x|"+quoted), fmt.Sprintf("=~%q", "(?i)"+strings.ToUpper(quoted)))

	text := []rune(string(view.Text) + " ")
	start := g.IntN(len(text))
	part := string(text[start:min(len(text), start+1+g.IntN(12))])
	return pick(g,
		"{"+matcher+"}", "{}"+parser+"|"+matcher, "{}"+parser+"|"+matcher,
		fmt.Sprintf("{} %s | %s %s", parser, label.Name, pick(g, ">= 500", "< 1", "> 1s", "!= 0")),
		fmt.Sprintf("{} |= %q", part), fmt.Sprintf(`{} |= "absent" or %q`, part),
		fmt.Sprintf("{} != %q", part),
		fmt.Sprintf("{} |~ %q", "(?i)"+regexp.QuoteMeta(strings.ToUpper(part))),
		fmt.Sprintf(`{} | json | line_format "{{.app}}" |= %q`, part))
}

// TestCandidatesIncludeEveryMatch checks that the index selects every record that the pipeline
// keeps. Half of the records are in a split, and half are in memory.
func TestCandidatesIncludeEveryMatch(t *testing.T) {
	for _, seed := range testsize.Seeds(t, 1, 64) {
		g := generator{rand.New(rand.NewPCG(seed, 0))}
		lines := openStore(t)
		reader, err := format.New("", "")
		testcheck.NoError(t, err)
		builder := record.Builder{Reader: reader, Now: now * 1e9}
		var records [][]byte
		for batch := range 2 {
			var entries []store.Entry
			for range 150 {
				raw := g.record(&builder)
				records = append(records, raw)
				entries = append(entries, store.Entry{Line: raw})
			}
			_, err := lines.Append(t.Context(), "", entries)
			testcheck.NoError(t, err)
			if batch == 0 {
				testcheck.NoError(t, lines.Compact(t.Context()))
			}
		}
		const queries = 400
		var queriesWithMatches, narrowedQueries int
		for range queries {
			text := g.query(pick(g, records...))
			q, err := parseLogQuery(text)
			if err != nil {
				t.Fatalf("parseLogQuery(%q) failed: %v", text, err)
			}
			selected := selectCandidates(t, lines, q)
			reader := newRecordReader(logql.NewPipeline(q, logql.Env{}), nil)
			anyMatch := false
			for _, raw := range records {
				reader.load(0, raw)
				matches, _ := reader.process()
				if matches && !selected[string(raw)] {
					t.Fatalf("seed %d: the index excludes a match of %s:\n%q", seed, text, raw)
				}
				anyMatch = anyMatch || matches
			}
			if anyMatch {
				queriesWithMatches++
			}
			if len(selected) < len(records)/2 {
				narrowedQueries++
			}
		}
		// The test is only meaningful if enough queries match, and if the index excludes records
		// for enough of them.
		if queriesWithMatches < queries/2 || narrowedQueries < queries/5 {
			t.Errorf("of %d queries, %d have matches and %d are narrowed by the index; "+
				"want at least a half and a fifth", queries, queriesWithMatches, narrowedQueries)
		}
	}
}

func selectCandidates(t *testing.T, lines *store.Store, q *logql.LogQuery) map[string]bool {
	var mu sync.Mutex
	selected := map[string]bool{}
	scan := store.Scan{Query: candidateQuery(q)}
	_, err := lines.ScanValues(t.Context(), scan, func() func([]int64, []byte) error {
		return func(_ []int64, raw []byte) error {
			mu.Lock()
			defer mu.Unlock()
			selected[string(raw)] = true
			return nil
		}
	})
	testcheck.NoError(t, err)
	return selected
}
