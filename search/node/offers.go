package node

import (
	"context"
	"slices"

	"dongne/search/segment"
)

// offered counts how many other documents answer of each offer that was found. The first of all belongs on the page, so an offer whose first document was
// on an earlier page is left out, and others take its place.
func (n *Node) offered(ctx context.Context, q *question, f *findings, spots []spot) (*findings, error) {
	for {
		asked := *q
		asked.After, asked.Count, asked.Facets = nil, false, nil
		for _, h := range f.Hits {
			if h.CollapseKey != 0 {
				asked.Others = append(asked.Others, segment.CollapseGroup{Number: h.CollapseKey, Seller: sellerOf(&h.Document), Seq: h.Seq})
			}
		}
		if asked.Others == nil {
			return f, nil
		}
		told, err := n.spread(ctx, &asked, spots, nil)
		if err != nil {
			return nil, err
		}
		f.Others = told.Others
		f.lose(told)
		next := *q
		next.Count, next.Facets = false, nil
		for _, h := range f.Hits {
			if others, ok := told.Others[h.CollapseKey]; ok && others.First.Compare(h.Key) < 0 {
				next.Except = append(next.Except, h.CollapseKey)
			}
		}
		if len(next.Except) == len(q.Except) {
			return f, nil
		}
		q = &next
		more, err := n.spread(ctx, q, spots, nil)
		if err != nil {
			return nil, err
		}
		f.lose(more)
		f.Hits = more.Hits
	}
}

// lose notes which shards did not answer a later question, either.
func (f *findings) lose(o *findings) {
	f.Busy = f.Busy || o.Busy
	for _, key := range o.Missing {
		if !slices.Contains(f.Missing, key) {
			f.Missing = append(f.Missing, key)
		}
	}
}

// once leaves the first hit of each offer.
func once(hits []segment.Hit) (left []segment.Hit) {
	left = hits[:0]
	for _, h := range hits {
		if h.CollapseKey == 0 || !slices.ContainsFunc(left, func(l segment.Hit) bool { return l.CollapseKey == h.CollapseKey }) {
			left = append(left, h)
		}
	}
	return left
}

func sellerOf(d *segment.Document) string {
	for _, f := range d.Fields {
		if f.Name == segment.SellerField {
			return f.Value
		}
	}
	return ""
}
