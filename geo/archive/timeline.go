package archive

import (
	"cmp"
	"slices"
	"sort"
	"strings"

	"dongne/geo/dataset"
)

// Entry says from which day on a version holds, until that of the next entry.
type Entry struct {
	Version   string `json:"version"`
	ValidFrom string `json:"valid_from"`
}

// timeline is all entries, and which version was activated or withdrawn to make it so.
type timeline struct {
	Activated string  `json:"activated"`
	Entries   []Entry `json:"entries"` // by ValidFrom, each day once
}

// currentTimeline returns the last timeline; the zero value: there is none.
func currentTimeline(timelines []timeline) (last timeline) {
	if len(timelines) > 0 {
		last = timelines[len(timelines)-1]
	}
	return last
}

func compareStartDate(e Entry, day string) int { return strings.Compare(e.ValidFrom, day) }

// withEntry returns the entries with one more, which replaces that of the same day.
func withEntry(entries []Entry, e Entry) []Entry {
	i, same := slices.BinarySearchFunc(entries, e.ValidFrom, compareStartDate)
	after := entries[i:]
	if same {
		after = after[1:]
	}
	return slices.Concat(entries[:i], []Entry{e}, after)
}

// entryOn returns which entry holds on a day; -1: none.
func entryOn(entries []Entry, day string) int {
	return sort.Search(len(entries), func(i int) bool { return entries[i].ValidFrom > day }) - 1
}

// unchangedRange returns the first and the last of the editions, next to each other around the one at i, that have the same region. Each edition is the
// marks of its regions, by key.
func unchangedRange(editions [][]dataset.Mark, i int, m dataset.Mark) (first, last int) {
	hasRegion := func(edition []dataset.Mark) bool {
		j, found := slices.BinarySearchFunc(edition, m.Key, func(n dataset.Mark, key uint64) int { return cmp.Compare(n.Key, key) })
		return found && edition[j].Alike(&m.Facts)
	}
	for first = i; first > 0 && hasRegion(editions[first-1]); first-- {
	}
	for last = i; last+1 < len(editions) && hasRegion(editions[last+1]); last++ {
	}
	return first, last
}
