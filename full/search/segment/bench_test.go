package segment_test

import (
	"bytes"
	"context"
	"math/rand/v2"
	"sync"
	"testing"

	"dongne/full/internal/testsize"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/internal/text"
	"dongne/full/search/demo"
	"dongne/full/search/query"
	"dongne/full/search/segment"
)

const benchDocuments = 200_000

// measureCPU starts a measurement. The returned function stops the measurement, and reports the CPU
// time per item. Unlike wall time, CPU time hardly depends on other load on the machine.
func measureCPU(b *testing.B, unit string, itemsPerOp int) func() {
	start := testsize.CPUTime(b)
	return func() { b.ReportMetric(float64(testsize.CPUTime(b)-start)/float64(b.N*itemsPerOp), unit) }
}

// sampleSegment returns a segment of sample listings without bodies, and its lexicon.
var sampleSegment = sync.OnceValue(func() (m struct {
	versions []segment.Version
	data     []byte
	*segment.Segment
	lexicon *segment.Lexicon
}) {
	next := demo.Listings(1, demo.Regions(1, 500))
	for i := range benchDocuments {
		d := next()
		d.Body = ""
		m.versions = append(m.versions, segment.Version{Seq: uint64(i + 1), Document: d})
	}
	m.data = segment.Build(m.versions)
	m.Segment, _ = segment.Open(bytes.NewReader(m.data), int64(len(m.data)))
	m.lexicon, _ = m.Lexicon(segment.NewTombstones(m.Segment))
	return m
})

func BenchmarkBuild(b *testing.B) {
	versions := sampleSegment().versions[:20_000]
	titleBytes := 0
	for _, v := range versions {
		titleBytes += len(v.Document.Title)
	}
	size := 0
	report := measureCPU(b, "cpu-ns/document", len(versions))
	for b.Loop() {
		size = len(segment.Build(versions))
	}
	report()
	b.ReportMetric(float64(size)/float64(len(versions)), "B/document")
	b.ReportMetric(float64(titleBytes)/float64(len(versions)), "B/title")
}

// BenchmarkSearch searches for the first two words of a random title.
func BenchmarkSearch(b *testing.B) {
	for _, c := range []struct {
		name string
		op   query.Op
		mode text.Mode
	}{
		{"and", query.And, text.Whole}, {"or", query.Or, text.Whole},
		{"parts-and", query.And, text.Parts}, {"parts-or", query.Or, text.Parts},
	} {
		b.Run(c.name, func(b *testing.B) {
			m, rng := sampleSegment(), rand.New(rand.NewPCG(1, 2))
			tombstones := segment.NewTombstones(m.Segment)
			requests := make([]*segment.Request, 1000)
			for i := range requests {
				q := &query.Query{Root: &query.Node{Op: c.op}}
				title := text.Fold(nil, m.versions[rng.IntN(len(m.versions))].Document.Title)
				for at := 0; len(q.Patterns) < 2; {
					start, end := text.Next(title, at)
					if start == len(title) {
						break
					}
					p := text.Compile(string(title[start:end]), c.mode)
					q.Root.Children = append(q.Root.Children, &query.Node{
						Op: query.Match, Leaf: &query.Leaf{First: len(q.Patterns), Patterns: []*text.Pattern{p}},
					})
					q.Patterns = append(q.Patterns, p)
					at = end
				}
				requests[i] = &segment.Request{Query: q, Limit: 10, At: 1 << 40, Scoring: m.lexicon.Scoring(q)}
				if c.mode == text.Parts { // the settings of a real user's search
					requests[i].Scoring.Now, requests[i].Collapse = demo.Now.UnixMilli(), true
				}
			}
			defer measureCPU(b, "cpu-ns/op", 1)()
			for i := 0; b.Loop(); i++ {
				collector, err := segment.NewCollector(requests[i%len(requests)])
				if err == nil {
					err = m.Search(context.Background(), collector, tombstones)
				}
				testcheck.NoError(b, err)
			}
		})
	}
}
