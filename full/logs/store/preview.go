package store

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"sync"

	"dongne/full/logs/query"
	"dongne/full/logs/split"
)

const (
	// MaxPreviewValues is the maximum number of entries in Preview.Values. Further values are
	// omitted.
	MaxPreviewValues = 50

	maxPreviewSamples = 3
)

// Preview describes the lines that a deletion would remove.
type Preview struct {
	Lines    int64 `json:"lines"`
	Complete bool  `json:"complete"` // if false, the counts are lower bounds

	// Values counts the lines for each distinct value that the query matched. A key has the form of
	// a query term, such as user:="kim.lee".
	Values  map[string]int64  `json:"values,omitempty"`
	Samples []json.RawMessage `json:"samples,omitempty"`
}

// PreviewDelete describes the lines that Delete would delete now. It tests each line in the same
// way as Delete.
func (s *Store) PreviewDelete(ctx context.Context, q *query.Query, from, to int64) (*Preview, error) {
	if _, err := deletionText(q); err != nil {
		return nil, err
	}
	run, ctx, finish := s.startQuery(ctx, q.Root, from, to)
	defer finish()
	filters := []split.Filter{{Root: q.Root, From: from, To: to}}
	preview := &Preview{Values: map[string]int64{}}
	var mu sync.Mutex
	_, err := run.countBlocks(ctx, func(tgt target, _ *split.Tally) error {
		discarded, err := s.discardedLines(ctx, tgt.view, filters, []uint8{tgt.granules})
		mu.Lock()
		defer mu.Unlock()
		for _, raw := range discarded {
			preview.addLine(q, raw)
		}
		return err
	})
	preview.Complete = run.finalCoverage(ctx).Complete
	return preview, err
}

// addLine counts a line that a deletion with the query q would remove. It also counts each of the
// line's values that q matches.
func (p *Preview) addLine(q *query.Query, raw []byte) {
	p.Lines++
	if len(p.Samples) < maxPreviewSamples {
		p.Samples = append(p.Samples, raw)
	}
	values, level, _ := valuesOf(raw) // an invalid line has no values to show
	terms := map[string]bool{}        // a line counts once, even if it repeats a value
	for _, cell := range append(values, level...) {
		if matchesValue(q.Root, cell) {
			terms[cell.Path+":="+query.Quote(fmt.Sprintf("%.200s", cell.Plain))] = true
		}
	}
	for term := range terms {
		if p.Values[term] > 0 || len(p.Values) < MaxPreviewValues {
			p.Values[term]++
		}
	}
}

// matchesValue reports whether a value matches any term of the query n. It ignores negated terms.
func matchesValue(n *query.Node, cell query.Cell) bool {
	if n.Op == query.Term {
		return n.Leaf.AppliesTo(cell.Path) && n.Leaf.Match(cell.Kind, cell.Plain)
	}
	return n.Op != query.Not &&
		slices.ContainsFunc(n.Children, func(child *query.Node) bool { return matchesValue(child, cell) })
}
