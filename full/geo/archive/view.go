package archive

import (
	"fmt"
	"time"

	"dongne/full/geo/dataset"
)

// A View is an immutable snapshot of the timeline. A response that is computed from one View never
// mixes two versions.
type View struct {
	Today   string  // the date on which the view was created
	Entries []Entry // the readable entries, sorted by ValidFrom; read-only

	archive         *Archive
	zone            *time.Location
	marks           [][]dataset.Mark // one list per entry
	activeIndex     int              // the entry that is active today, or -1
	active          *Edition
	rollbackVersion string             // the version that Rollback accepts, or ""
	spans           lruCache[[][]span] // keyed by version; each value is indexed by layer and region
}

// maxCachedSpans is the number of versions whose spans a View caches. The spans of a version need 4
// bytes per region.
const maxCachedSpans = 16

// An Edition is a dataset together with its period in the timeline.
type Edition struct {
	*dataset.Dataset
	From, To string // From is the first day, and To is the day after the last, or "" if there is no end
	entries  []Entry
	spans    [][]span // indexed by layer and region
}

// A span is the range of timeline entries in which a region is unchanged.
type span struct{ first, last uint16 }

// Valid returns the period in which a region is unchanged. The end date is exclusive, and is "" if
// the period has no end.
func (e *Edition) Valid(layer int, region int32) (from, to string) {
	s := e.spans[layer][region]
	return e.entries[s.first].ValidFrom, endDate(e.entries, int(s.last))
}

// endDate returns the start date of the entry after i, or "" if i is the last.
func endDate(entries []Entry, i int) string {
	if i+1 == len(entries) {
		return ""
	}
	return entries[i+1].ValidFrom
}

// View returns the current snapshot of the timeline. It is a single atomic load.
func (a *Archive) View() *View { return a.view.Load() }

// On returns the edition that is active at the given time, which is a date such as 2026-01-31, an
// RFC 3339 time, or "" for today. It returns ErrInvalidDate if the time is invalid, and
// ErrNoDataset if no dataset is active then. Today's edition is in memory. Any other edition is
// read from disk unless it is cached.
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
		return nil, fmt.Errorf("%w: the first dataset starts on %s", ErrNoDataset, v.Entries[0].ValidFrom)
	case i < 0:
		return nil, ErrNoDataset
	case i == v.activeIndex:
		return v.active, nil
	}
	return v.loadEdition(i)
}

// parseDate converts a date or an RFC 3339 time to a date in the archive's time zone.
func (v *View) parseDate(at string) (string, error) {
	if _, err := time.Parse(time.DateOnly, at); err == nil {
		return at, nil
	}
	t, err := time.Parse(time.RFC3339, at)
	if err != nil {
		return "", fmt.Errorf("%q: %w", at, ErrInvalidDate)
	}
	return t.In(v.zone).Format(time.DateOnly), nil
}

// loadEdition returns the edition of entry i.
func (v *View) loadEdition(i int) (*Edition, error) {
	d, err := v.archive.Dataset(v.Entries[i].Version)
	if err != nil {
		return nil, err
	}
	spans, err := v.spans.get(d.Version, func() ([][]span, error) { return v.spansOf(i, d), nil })
	return &Edition{
		Dataset: d,
		From:    v.Entries[i].ValidFrom,
		To:      endDate(v.Entries, i),
		entries: v.Entries,
		spans:   spans,
	}, err
}

// spansOf returns the span of every region in d, which is the dataset of entry i.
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

// newView returns a view of the last timeline for the current date. The view omits any version
// whose file is unreadable, so the version before it stays active.
func (a *Archive) newView(timelines []timeline) *View {
	now, last := a.Now(), currentTimeline(timelines)
	for {
		v := &View{
			Today:   now.Format(time.DateOnly),
			archive: a,
			zone:    now.Location(),
			spans:   lruCache[[][]span]{capacity: maxCachedSpans},
		}
		if len(timelines) > 1 {
			v.rollbackVersion = last.Activated
		}
		a.mu.Lock()
		for _, e := range last.Entries {
			if info := a.versions[e.Version]; info != nil {
				v.Entries, v.marks = append(v.Entries, e), append(v.marks, info.Marks)
			}
		}
		a.mu.Unlock()
		v.activeIndex = entryOn(v.Entries, v.Today)
		if v.activeIndex < 0 {
			return v
		}
		var err error
		v.active, err = v.loadEdition(v.activeIndex)
		if err == nil {
			return v
		}
		// The failure marked the version as unreadable, so the next attempt omits it.
	}
}
