package segment

import (
	"slices"
	"sync"

	"dongne/internal/text"
)

// run is ascending documents with their tallies, put together from several lists.
type run struct {
	docs    []uint32
	tallies []tally
	bound   bound // in eighths; zero where it adds to no score
}

// group is the documents of the words that answer a pattern: the longest list as it is, the others as a run. For a document that is in both, the
// run has the tally of both.
type group struct {
	longest list
	eighths int // what an occurrence in longest counts; 0: no word answers
	rest    run
	has     set // all of these; nil: there are few
}

// groups remembers groups: people look for the same words, for the same again with another filter, and always around the same neighbourhood.
type groups struct {
	mu    sync.Mutex
	known map[groupKey]*group
	size  int // bytes of the runs and sets, and some for each group
}

type groupKey struct {
	word string // or a field and values, see search.keyword
	mode text.Mode
}

const (
	groupSize  = 512 // counted for a group besides its documents
	groupBytes = 64  // that all groups may take for each document of the segment
)

// of returns the group of a key, which find finds if nobody asked for it of late.
func (g *groups) of(s *Segment, key groupKey, find func() *group) *group {
	g.mu.Lock()
	known := g.known[key]
	g.mu.Unlock()
	if known != nil {
		return known
	}
	made := find()
	g.mu.Lock()
	defer g.mu.Unlock()
	size := groupSize + len(key.word) + 8*len(made.rest.docs) + 8*len(made.has)
	if g.size += size; g.known == nil || g.size > groupBytes*s.Len()+64*groupSize { // forgets all at once, and begins anew
		g.known, g.size = map[groupKey]*group{}, size
	}
	g.known[key] = made
	return made
}

func (s *Segment) group(p *text.Pattern) *group {
	answers := s.dictionary.answers(nil, p, s.words)
	if len(answers) == 0 {
		return &group{}
	}
	lists, eighths := make([]list, len(answers)), make([]int, len(answers))
	longest := 0
	for i, a := range answers {
		if lists[i], eighths[i] = s.list(a.term), a.class.Eighths(); lists[i].count > lists[longest].count {
			longest = i
		}
	}
	g := &group{longest: lists[longest], eighths: eighths[longest]}
	if len(answers) == 1 {
		return g
	}
	g.rest = gather(slices.Delete(lists, longest, longest+1), slices.Delete(eighths, longest, longest+1))
	if s.many(g.longest.count + len(g.rest.docs)) {
		g.has = newSet(s.Len())
		for _, doc := range g.rest.docs {
			g.has.add(doc)
		}
	}
	at := 0
	for doc, n := range g.longest.all() {
		if at = gallop(g.rest.docs, at, doc); at < len(g.rest.docs) && g.rest.docs[at] == doc {
			g.rest.tallies[at] = g.rest.tallies[at].plus(n.tally(g.eighths))
		}
		if g.has != nil {
			g.has.add(doc)
		}
	}
	for i, doc := range g.rest.docs {
		g.rest.bound.add(g.rest.tallies[i].eighths(), widened(s.lengths[doc]))
	}
	return g
}

// gather puts the postings of several terms together, each with what one of its occurrences counts.
func gather(lists []list, eighths []int) run {
	total := 0
	for _, l := range lists {
		total += l.count
	}
	all := make([]uint64, 0, total)
	for i, l := range lists {
		for doc, n := range l.all() {
			all = append(all, uint64(doc)<<32|uint64(n.tally(eighths[i])))
		}
	}
	r := run{docs: make([]uint32, 0, total), tallies: make([]tally, 0, total)}
	for _, p := range sortByDoc(all) {
		doc, t := uint32(p>>32), tally(p)
		if last := len(r.docs) - 1; last >= 0 && r.docs[last] == doc {
			r.tallies[last] = r.tallies[last].plus(t)
			continue
		}
		r.docs, r.tallies = append(r.docs, doc), append(r.tallies, t)
	}
	return r
}

// sortByDoc sorts by the upper halves: by counting, 11 bits at a time, if there are many.
func sortByDoc(all []uint64) []uint64 {
	if len(all) < 256 {
		slices.Sort(all)
		return all
	}
	highest := uint64(0)
	for _, p := range all {
		highest = max(highest, p>>32)
	}
	other := make([]uint64, len(all))
	for shift := 32; highest>>(shift-32) > 0; shift += 11 {
		var next [1 << 11]int
		for _, p := range all {
			next[p>>shift&(1<<11-1)]++
		}
		sum := 0
		for i, n := range next {
			next[i] = sum
			sum += n
		}
		for _, p := range all {
			digit := p >> shift & (1<<11 - 1)
			other[next[digit]] = p
			next[digit]++
		}
		all, other = other, all
	}
	return all
}
