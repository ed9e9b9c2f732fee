package archive

import (
	"fmt"
	"time"

	"dongne/geo/dataset"
)

// View is what holds when, as it is at one moment. It does not change: whoever answers a question with one view never mixes two versions.
type View struct {
	Today   string  // the day for which Present was chosen
	Entries []Entry // by ValidFrom; of versions that can be read. They are not to be changed

	archive     *Archive
	zone        *time.Location
	marks       [][]dataset.Mark // of each entry
	activeIndex int              // of the present one; -1: there is none
	active      *Edition
	undo        string             // the version that Rollback takes; empty: none
	spans       lruCache[[][]span] // of past versions
}

// maxCachedSpans is how many past versions have their spans kept, of 4 bytes a region.
const maxCachedSpans = 16

// Edition is a data set in its time.
type Edition struct {
	*dataset.Dataset
	From, To string // the first day, and the first one on which it does not hold any more; To is empty if no end is known
	entries  []Entry
	spans    [][]span
}

// span is the entries over which a region did not change.
type span struct{ first, last uint16 }

// Valid returns the first day on which a region was as it is, and the first on which it is not any more; empty if no end is known.
func (e *Edition) Valid(layer int, region int32) (from, to string) {
	s := e.spans[layer][region]
	return e.entries[s.first].ValidFrom, endDate(e.entries, int(s.last))
}

// endDate returns the first day on which an entry does not hold any more.
func endDate(entries []Entry, i int) string {
	if i+1 == len(entries) {
		return ""
	}
	return entries[i+1].ValidFrom
}

// View returns what holds when. It costs nothing.
func (a *Archive) View() *View { return a.view.Load() }

// On returns what holds at a time: a day such as 2026-01-31, a time as in RFC 3339, or nothing for the present, which costs nothing. A past
// edition is read from the disk, unless it was asked for just now.
func (v *View) On(at string) (*Edition, error) {
	i := v.activeIndex
	if at != "" {
		day, err := v.parseDate(at)
		if err != nil {
			return nil, err
		}
		i = entryOn(v.Entries, day)
	}
	switch {
	case i < 0 && len(v.Entries) > 0:
		return nil, fmt.Errorf("%w: the first dataset starts on %s", ErrNone, v.Entries[0].ValidFrom)
	case i < 0:
		return nil, ErrNone
	case i == v.activeIndex:
		return v.active, nil
	}
	return v.loadEdition(i)
}

func (v *View) parseDate(at string) (string, error) {
	if _, err := time.Parse(time.DateOnly, at); err == nil {
		return at, nil
	}
	t, err := time.Parse(time.RFC3339, at)
	if err != nil {
		return "", fmt.Errorf("%q: %w", at, ErrDay)
	}
	return t.In(v.zone).Format(time.DateOnly), nil
}

// loadEdition reads the one of an entry.
func (v *View) loadEdition(i int) (*Edition, error) {
	d, err := v.archive.Dataset(v.Entries[i].Version)
	if err != nil {
		return nil, err
	}
	spans, err := v.spans.get(d.Version, func() ([][]span, error) { return v.spansOf(i, d), nil })
	return &Edition{d, v.Entries[i].ValidFrom, endDate(v.Entries, i), v.Entries, spans}, err
}

func (v *View) spansOf(i int, d *dataset.Dataset) (all [][]span) {
	for layer, l := range d.Coverage.Layers() {
		spans := make([]span, len(l.Regions))
		for number := range spans {
			first, last := unchangedRange(v.marks, i, d.Mark(layer, int32(number)))
			spans[number] = span{uint16(first), uint16(last)}
		}
		all = append(all, spans)
	}
	return all
}

// newView returns the view of the last timeline at this moment. An entry that cannot be read is left out: the one before it holds on.
func (a *Archive) newView(timelines []timeline) *View {
	now, last := a.Now(), currentTimeline(timelines)
	for {
		v := &View{Today: now.Format(time.DateOnly), archive: a, zone: now.Location(), spans: lruCache[[][]span]{size: maxCachedSpans}}
		if len(timelines) > 1 {
			v.undo = last.Activated
		}
		a.mu.Lock()
		for _, e := range last.Entries {
			if k := a.versions[e.Version]; k != nil {
				v.Entries, v.marks = append(v.Entries, e), append(v.marks, k.Marks)
			}
		}
		a.mu.Unlock()
		if v.activeIndex = entryOn(v.Entries, v.Today); v.activeIndex < 0 {
			return v
		}
		var err error
		if v.active, err = v.loadEdition(v.activeIndex); err == nil {
			return v
		} // and the version is known no more
	}
}
