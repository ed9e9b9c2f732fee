package loki

import (
	"fmt"
	"math/rand/v2"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"dongne/full/internal/testsize"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/logs/format"
	"dongne/full/logs/logql"
	"dongne/full/logs/logql/metric"
	"dongne/full/logs/record"
	"dongne/full/logs/store"
)

// aggregation returns a metric query that is likely to produce a sample from the given record.
func (g generator) aggregation(raw []byte) string {
	name := func() string {
		key := record.LabelName(unescape(pick(g, testKeys...)))
		return pick(g, key, key, key+"_extracted", "detected_level", "__error__", "x")
	}
	query := pick(g, g.query(raw), "{}", "{} | json", "{} | json") + pick(g, "", "", "", "",
		`| json x="http.status"`, `| json x="app[0].host"`, "| unpack", "| keep "+name(),
		"| drop "+name(), "| drop __error__", `| label_format x="{{__timestamp__}}"`,
		fmt.Sprintf(`| %s != "pay" or %s > 200`, name(), name()))
	query += pick(g, "", `| __error__=""`, `| __error__=""`)
	by := strings.Join([]string{name(), name()}[:g.IntN(3)], ",")
	return pick(g,
		fmt.Sprintf("sum by (%s) (count_over_time(%s [1h]))", by, query),
		fmt.Sprintf("sum by (%s) (count_over_time(%s [1h]))", by, query),
		fmt.Sprintf("sum by (%s) (bytes_over_time(%s [1h]))", by, query),
		fmt.Sprintf(`sum by (%s) (sum_over_time(%s | unwrap status %s | __error__="" [1h]))`,
			by, query, pick(g, "", "", `|= "pay"`, "| json", "| logfmt")))
}

// TestSamplesMatchPlainEvaluation checks that readSamples returns the same samples as running the
// pipeline on every complete record. readSamples differs in that it skips unneeded columns and
// caches samples.
func TestSamplesMatchPlainEvaluation(t *testing.T) {
	const twoClashes = 655931809 // has a query that matches app_extracted_extracted
	for _, seed := range append(testsize.Seeds(t, 1, 64), twoClashes) {
		g := generator{rand.New(rand.NewPCG(seed, 1))}
		lines := openStore(t)
		records := g.fillStore(t, lines)
		found, err := lines.Search(t.Context(), store.Search{
			Query: candidateQuery(&logql.LogQuery{}), Limit: maxLimit,
		})
		testcheck.NoError(t, err)
		r := &request{server: &server{engine: lines}, http: httptest.NewRequest("GET", "/", nil)}

		queries := 600
		if testsize.Racing {
			queries = 60
		}
		var optimized int
		for range queries {
			text := g.aggregation(pick(g, records...))
			expr, err := logql.Parse(text)
			if err != nil {
				t.Fatalf("Parse(%q) failed: %v", text, err)
			}
			s := sampleQuery{times: timeRange{-1 << 62, 1 << 62}}
			s.aggregation = expr.(*logql.VectorAggregation).Operand.(*logql.RangeAggregation)
			if g.IntN(4) == 0 {
				s.aggregation.Grouping = pick(g, nil, &logql.Grouping{Without: true, Labels: []string{"host"}})
				s.inferred, s.streamsOnly = []string{"app", "level"}, g.IntN(2) == 0
			}
			want, wantErrors := plainSamples(s, found.Hits)
			got, err := collectSamples(r, s)
			if err != nil || len(wantErrors) > 0 {
				if err == nil || !slices.Contains(wantErrors, err.Error()) {
					t.Fatalf("seed %d: %s: got error %v, want one of %q", seed, text, err, wantErrors)
				}
				continue
			}
			if !slices.Equal(want, got) {
				t.Fatalf("seed %d: %s (-want +got):\n%s", seed, text, cmp.Diff(want, got))
			}
			if s.needs() != nil && len(want) > 0 {
				optimized++
			}
		}
		if optimized < queries/4 {
			t.Errorf("%d queries skip columns and have samples, want at least a quarter of them", optimized)
		}
	}
}

// The metadata renames the extracted label to user_extracted, which replaces that stream label.
func TestMetadataAffectsStreamLabels(t *testing.T) {
	reader, err := format.New("", "")
	testcheck.NoError(t, err)
	builder := record.Builder{Reader: reader, Now: now * 1e9}
	var entries []store.Entry
	for i := range 50 {
		entries = append(entries, store.Entry{Line: builder.Append(nil, record.Event{
			Time:     now * 1e9,
			Text:     []byte("user=minji"),
			Labels:   []record.Field{{Name: "user_extracted", Value: []byte(`"junho"`)}},
			Metadata: []record.Field{{Name: "user", Value: fmt.Appendf(nil, `"u%d"`, i)}},
		})})
	}
	lines := openStore(t)
	_, err = lines.Append(t.Context(), "", entries)
	testcheck.NoError(t, err)
	testcheck.NoError(t, lines.Compact(t.Context())) // only a split has columns to skip

	query, err := parseLogQuery("{} | logfmt")
	testcheck.NoError(t, err)
	r := &request{server: &server{engine: lines}, http: httptest.NewRequest("GET", "/", nil)}
	got, err := collectSamples(r, sampleQuery{
		aggregation: &logql.RangeAggregation{Op: "count_over_time", Query: query},
		times:       timeRange{-1 << 62, 1 << 62},
		streamsOnly: true,
	})
	testcheck.NoError(t, err)
	if len(got) != len(entries) {
		t.Fatalf("got %d samples, want %d", len(got), len(entries))
	}
	for _, sample := range got {
		if strings.Contains(sample, "junho") {
			t.Fatalf("the sample %s has the replaced stream label", sample)
		}
	}
}

// fillStore stores random records, some in a split and some in memory. It stores up to five copies
// of each record, with slightly different values, so that the split encodes its columns with
// dictionaries.
func (g generator) fillStore(t *testing.T, lines *store.Store) (records [][]byte) {
	reader, err := format.New("", "")
	testcheck.NoError(t, err)
	builder := record.Builder{Reader: reader, Now: now * 1e9}
	for batch := range 2 {
		var entries []store.Entry
		for range 70 {
			raw := string(g.record(&builder))
			for range 1 + g.IntN(5) {
				// Replace every occurrence, because a record can have a value both in a field and
				// in a quoted copy of its text, and those always agree.
				similar := strings.ReplaceAll(raw, `"pay`, pick(g, `"pay`, `"warn`))
				similar = strings.ReplaceAll(similar, ":500", pick(g, ":500", ":404"))
				similar = strings.ReplaceAll(similar, "20:33:20Z", pick(g, "20:33:20Z", "20:33:19Z"))
				records = append(records, []byte(similar))
				entries = append(entries, store.Entry{Line: []byte(similar)})
			}
		}
		_, err := lines.Append(t.Context(), "", entries)
		testcheck.NoError(t, err)
		if batch == 0 {
			testcheck.NoError(t, lines.Compact(t.Context()))
		}
	}
	return records
}

// plainSamples runs the pipeline on each complete record, and returns the sorted samples and any
// errors.
func plainSamples(s sampleQuery, hits []store.Hit) (samples, errors []string) {
	reader := newRecordReader(logql.NewSampler(s.aggregation, logql.Env{}), s.inferred)
	for _, hit := range hits {
		reader.load(hit.Time, hit.Line)
		matches, err := reader.process()
		if err != nil {
			errors = append(errors, err.Error())
		}
		if !matches {
			continue
		}
		var labels []byte
		for _, label := range reader.pipeline.Labels() {
			if !s.streamsOnly || label.Kind == logql.Stream {
				labels = metric.AppendLabel(labels, label.Name, label.Value)
			}
		}
		samples = append(samples, fmt.Sprintf("%d %q %v", hit.Time, labels, reader.pipeline.Value()))
	}
	slices.Sort(samples)
	return samples, errors
}

func collectSamples(r *request, s sampleQuery) ([]string, error) {
	var byWorker []*[]string
	err := r.readSamples(s, func() sampleVisitor {
		samples := new([]string)
		byWorker = append(byWorker, samples)
		return func(times []int64, s sample) error {
			for _, time := range times {
				*samples = append(*samples, fmt.Sprintf("%d %q %v", time, s.labels, s.value))
			}
			return nil
		}
	})
	var all []string
	for _, samples := range byWorker {
		all = append(all, *samples...)
	}
	slices.Sort(all)
	return all, err
}
