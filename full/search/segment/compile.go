package segment

import (
	"slices"

	"dongne/full/internal/text"
	"dongne/full/internal/wire"
	"dongne/full/search/query"
)

// buildIterator returns an iterator over the documents that match the query, the regions and the
// filter's keyword conditions.
func (r *search) buildIterator() iterator {
	var parts []iterator
	if root := r.request.Query.Root; root != nil {
		parts = append(parts, r.nodeIterator(root))
	}
	if r.request.Regions != nil {
		parts = append(parts, r.keywordIterator("region", r.request.Regions))
	}
	for _, c := range r.request.Filter {
		if c.Values == nil {
			continue // matchesRanges checks numeric conditions
		}
		it := r.keywordIterator(c.Field, c.Values)
		if c.Not {
			parts = append(parts, newNot(it, uint32(r.Len())))
		} else {
			parts = append(parts, it)
		}
	}
	if len(parts) == 0 {
		return &allIterator{end: uint32(r.Len())}
	}
	w, isWord := parts[0].(*wordIterator)
	if len(parts) == 1 && isWord && w.second != nil && w.bits != nil {
		// The query is a single common word that matches several words of the dictionary. Wrap its
		// iterator in an orIterator, although there is nothing to combine. An orIterator has a
		// wordFilter, which skips the titles that are too long to score well enough.
		return newOr(r.Segment, parts)
	}
	return newAnd(parts)
}

func (r *search) nodeIterator(n *query.Node) iterator {
	if n.Op == query.Match {
		return r.leafIterator(n.Leaf)
	}
	children := make([]iterator, len(n.Children))
	for i, child := range n.Children {
		children[i] = r.nodeIterator(child)
		if n.Op == query.And && children[i].doc() == noDoc {
			return children[i] // nothing matches, so the other lists need not be opened
		}
	}
	switch n.Op {
	case query.And:
		return newAnd(children)
	case query.Or:
		return newOr(r.Segment, children)
	}
	return newNot(children[0], uint32(r.Len()))
}

func (r *search) leafIterator(l *query.Leaf) iterator {
	words := make([]*wordIterator, len(l.Patterns))
	for i, p := range l.Patterns {
		words[i] = r.patternIterator(p, l.First+i)
	}
	if len(words) == 1 {
		return words[0]
	}
	return newPhrase(r, l, words)
}

// patternIterator returns an iterator over the documents with a word that matches p. The argument
// patternIndex is the index of p in the query.
func (r *search) patternIterator(p *text.Pattern, patternIndex int) *wordIterator {
	w := &wordIterator{}
	if p.Mode == text.Whole {
		if n, ok := r.dictionary.find([]byte(p.Word)); ok && int(n) < r.words {
			w.open(r, r.postingList(n), patternIndex, text.Exact.Eighths())
		} else {
			w.first.openMerged(r, &mergedPostings{}, patternIndex)
		}
		return w
	}
	e := r.expansions.get(r.Segment, patternKey{p.Word, p.Mode}, func() *expansion { return r.expand(p) })
	// A weight of 0 means that no word matches. e.rest is then empty, and so is the iterator.
	if e.weight == 0 {
		w.first.openMerged(r, &e.rest, patternIndex)
		return w
	}
	w.open(r, e.longest, patternIndex, e.weight)
	if len(e.rest.docs) > 0 {
		r.countSteps(len(e.rest.docs))
		w.second, w.bits = &cursor{}, e.bits
		w.second.openMerged(r, &e.rest, patternIndex)
	}
	return w
}

// keywordIterator returns an iterator over the documents whose field has one of the values. It does
// not score them.
func (r *search) keywordIterator(field string, values []string) iterator {
	w := &wordIterator{}
	if len(values) == 1 {
		if n, ok := r.dictionary.find(keywordTerm(field, values[0])); ok {
			w.open(r, r.postingList(n), unscored, exactWeight)
			return w
		}
	}
	// The union of several values is cached like the expansion of a pattern.
	key := wire.AppendString(nil, field)
	for _, v := range values {
		key = wire.AppendString(key, v)
	}
	build := func() *expansion { return &expansion{rest: r.mergeKeywordPostings(field, values)} }
	e := r.expansions.get(r.Segment, patternKey{word: string(key)}, build)
	w.first.openMerged(r, &e.rest, unscored)
	return w
}

func (r *search) mergeKeywordPostings(field string, values []string) mergedPostings {
	var lists []postingList
	total := 0
	for _, v := range values {
		if n, ok := r.dictionary.find(keywordTerm(field, v)); ok {
			lists = append(lists, r.postingList(n))
			total += lists[len(lists)-1].count
		}
	}
	r.countSteps(total)
	return mergePostings(lists, slices.Repeat([]int{exactWeight}, len(lists)))
}

// keywordTerm returns the term under which builder.addKeyword indexes a field's value.
func keywordTerm(field, value string) []byte { return []byte("\x01" + field + "\x01" + value) }
