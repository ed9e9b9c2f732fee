package archive

import (
	"cmp"
	"slices"
	"sort"
	"strings"

	"dongne/full/geo/dataset"
)

// An Entry makes a version active from a date until the next entry's date.
type Entry struct {
	Version   string `json:"version"`
	ValidFrom string `json:"valid_from"`
}

// A timeline is a list of entries, and the version whose activation or withdrawal produced it.
type timeline struct {
	Activated string  `json:"activated"`
	Entries   []Entry `json:"entries"` // sorted by ValidFrom, which is unique
}

// currentTimeline returns the last timeline, or an empty one if there is none.
func currentTimeline(timelines []timeline) (last timeline) {
	if len(timelines) > 0 {
		last = timelines[len(timelines)-1]
	}
	return last
}

func compareStartDate(e Entry, day string) int { return strings.Compare(e.ValidFrom, day) }

// withEntry returns a copy of entries that includes e. It replaces an entry with the same start
// date.
func withEntry(entries []Entry, e Entry) []Entry {
	i, same := slices.BinarySearchFunc(entries, e.ValidFrom, compareStartDate)
	after := entries[i:]
	if same {
		after = after[1:]
	}
	return slices.Concat(entries[:i], []Entry{e}, after)
}

// entryOn returns the index of the entry that is active on a day, or -1.
func entryOn(entries []Entry, day string) int {
	return sort.Search(len(entries), func(i int) bool { return entries[i].ValidFrom > day }) - 1
}

// unchangedRange returns the indexes of the first and the last dataset in which a region is
// unchanged, searching in both directions from dataset i. The region is given by its mark m, which
// summarizes its identity and shape. Each element of datasets holds the marks of one dataset in the
// timeline, sorted by key.
func unchangedRange(datasets [][]dataset.Mark, i int, m dataset.Mark) (first, last int) {
	hasRegion := func(marks []dataset.Mark) bool {
		j, found := slices.BinarySearchFunc(marks, m.Key, func(n dataset.Mark, key uint64) int {
			return cmp.Compare(n.Key, key)
		})
		return found && marks[j].SimilarTo(&m.Measurements)
	}
	first, last = i, i
	for first > 0 && hasRegion(datasets[first-1]) {
		first--
	}
	for last+1 < len(datasets) && hasRegion(datasets[last+1]) {
		last++
	}
	return first, last
}
