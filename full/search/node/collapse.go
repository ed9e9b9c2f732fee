package node

import (
	"context"
	"slices"

	"dongne/full/search/segment"
)

// resolveGroups counts the other matches in each hit's collapse group, which consists of the
// listings with the same seller and title. A group is shown only on the page of its best match. If
// that match was on an earlier page, resolveGroups repeats the search without the group, so that
// other hits take its place.
func (n *Node) resolveGroups(
	ctx context.Context, q *shardRequest, result *shardResult, targets []shardTarget,
) (*shardResult, error) {
	for {
		groupRequest := *q
		groupRequest.After, groupRequest.Count, groupRequest.Facets = nil, false, nil
		for _, h := range result.Hits {
			if h.CollapseKey != 0 {
				groupRequest.Groups = append(groupRequest.Groups, segment.CollapseGroup{
					Number: h.CollapseKey,
					Seller: sellerOf(&h.Document),
					Seq:    h.Seq,
				})
			}
		}
		if groupRequest.Groups == nil {
			return result, nil
		}
		counts, err := n.fanOut(ctx, &groupRequest, targets, nil)
		if err != nil {
			return nil, err
		}
		result.GroupMatches = counts.GroupMatches
		result.addMissing(counts)
		next := *q
		next.Count, next.Facets = false, nil
		for _, h := range result.Hits {
			if others, ok := counts.GroupMatches[h.CollapseKey]; ok && others.First.Compare(h.Key) < 0 {
				next.SkipGroups = append(next.SkipGroups, h.CollapseKey)
			}
		}
		if len(next.SkipGroups) == len(q.SkipGroups) {
			return result, nil
		}
		q = &next
		more, err := n.fanOut(ctx, q, targets, nil)
		if err != nil {
			return nil, err
		}
		result.addMissing(more)
		result.Hits = more.Hits
	}
}

// addMissing extends r.Missing with the shards that did not respond to a follow-up request.
func (r *shardResult) addMissing(followUp *shardResult) {
	r.Busy = r.Busy || followUp.Busy
	for _, key := range followUp.Missing {
		if !slices.Contains(r.Missing, key) {
			r.Missing = append(r.Missing, key)
		}
	}
}

// collapseHits keeps only the first hit of each collapse group. It modifies hits in place.
func collapseHits(hits []segment.Hit) (kept []segment.Hit) {
	kept = hits[:0]
	for _, h := range hits {
		sameGroup := func(earlier segment.Hit) bool { return earlier.CollapseKey == h.CollapseKey }
		if h.CollapseKey == 0 || !slices.ContainsFunc(kept, sameGroup) {
			kept = append(kept, h)
		}
	}
	return kept
}

func sellerOf(d *segment.Document) string {
	for _, f := range d.Fields {
		if f.Name == segment.SellerField {
			return f.Value
		}
	}
	return ""
}
