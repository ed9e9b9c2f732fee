package elastic

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"
)

// histogram is the aggregation date_histogram, which has a bucket for each interval of time.
type histogram struct {
	interval, origin int64 // nanoseconds: the length of every bucket, and the start of any one
	unit             byte  // instead, a calendar unit whose length varies; otherwise 0
	zone             *time.Location

	minDocCount int64
	bounds      []int64 // times that must have a bucket if empty buckets are included
	format      timeFormatter
	subs        []*aggregation
}

// calendarUnits are the values of calendar_interval, with their units in date math.
var calendarUnits = map[string]byte{
	"second": 's', "1s": 's', "minute": 'm', "1m": 'm', "hour": 'h', "1h": 'h',
	"day": 'd', "1d": 'd', "week": 'w', "1w": 'w', "month": 'M', "1M": 'M',
	"quarter": 'q', "1q": 'q', "year": 'y', "1y": 'y',
}

// unitLengths are the lengths of calendar units, while the offset of the time zone is constant.
var unitLengths = map[byte]time.Duration{
	's': time.Second, 'm': time.Minute, 'h': time.Hour, 'd': day, 'w': 7 * day,
}

type histogramOptions struct {
	Field, Interval, Format, Offset string
	FixedInterval                   string                             `json:"fixed_interval"`
	CalendarInterval                string                             `json:"calendar_interval"`
	MinDocCount                     int64                              `json:"min_doc_count"`
	TimeZone                        string                             `json:"time_zone"`
	Bounds                          struct{ Min, Max json.RawMessage } `json:"extended_bounds"`
	Keyed                           bool
}

func (p *parser) parseHistogram(raw json.RawMessage, subs []*aggregation) (*histogram, error) {
	var options histogramOptions
	if err := decode(raw, &options, "date_histogram"); err != nil {
		return nil, err
	}
	if !isTime(options.Field) {
		return nil, parseError("date_histogram: want the time field, not [%s]", options.Field)
	}
	if options.Keyed {
		return nil, parseError("date_histogram: keyed is not supported")
	}
	c, err := p.calendar.with(options.Format, options.TimeZone)
	if err != nil {
		return nil, err
	}
	h := &histogram{zone: c.zone, minDocCount: options.MinDocCount, subs: subs}
	h.format, err = c.formatter()
	within := p.span // if it is open, assume that the lines are from the last ten years
	if within.to == allTime.to {
		within.to = c.now.UnixNano()
	}
	if within.from == allTime.from {
		within.from = unixNano(time.Unix(0, within.to).AddDate(-10, 0, 0))
	}
	return h, cmp.Or(
		err,
		h.parseInterval(&options, within),
		h.parseOffset(options.Offset),
		h.parseBounds(c, options.Bounds.Min, options.Bounds.Max),
	)
}

// parseInterval sets the interval or the unit, for lines in a span.
func (h *histogram) parseInterval(options *histogramOptions, within span) error {
	text := cmp.Or(options.FixedInterval, options.CalendarInterval, options.Interval)
	interval, ok := parseDuration(text)
	var unit byte
	if options.FixedInterval == "" {
		unit = calendarUnits[text]
	}
	if unit != 0 {
		interval = unitLengths[unit]
	} else if !ok || interval < time.Millisecond {
		return parseError("date_histogram: want a fixed_interval such as 30s, "+
			"or a calendar_interval such as day or month, not [%s]", text)
	}
	offset, isRegular := zoneOffset(h.zone, within, interval)
	switch {
	case isRegular:
		h.interval = int64(interval)
		h.origin = -int64(offset)
		if unit == 'w' {
			h.origin += int64(4 * day) // the first Monday after the Unix epoch
		}
	case unit != 0:
		h.unit = unit
	default:
		return parseError("date_histogram: in the time zone [%s], a fixed_interval of [%s] "+
			"shifts with daylight saving time; use a calendar_interval", options.TimeZone, text)
	}
	return nil
}

// zoneOffset returns the offset of a zone at the start of a span. It also reports whether intervals
// of a length are regular in the span, which means that the offset changes only by their multiples.
func zoneOffset(zone *time.Location, within span, interval time.Duration) (time.Duration, bool) {
	if interval == 0 {
		return 0, false
	}
	t := time.Unix(0, within.from).In(zone)
	_, first := t.Zone()
	for ; !t.IsZero() && unixNano(t) < within.to; _, t = t.ZoneBounds() {
		if _, current := t.Zone(); time.Duration(current-first)*time.Second%interval != 0 {
			return 0, false
		}
	}
	return time.Duration(first) * time.Second, true
}

func (h *histogram) parseOffset(text string) error {
	if text == "" {
		return nil
	}
	offset, ok := parseDuration(strings.TrimPrefix(text, "+"))
	if !ok || h.unit != 0 {
		return parseError("date_histogram: unsupported offset [%s]; want one such as +6h, "+
			"and no offset with a calendar_interval that varies in length", text)
	}
	h.origin += int64(offset)
	return nil
}

func (h *histogram) parseBounds(c calendar, bounds ...json.RawMessage) error {
	for _, raw := range slices.DeleteFunc(bounds, isAbsent) {
		text, err := decodeScalar(raw, "extended_bounds")
		if err != nil {
			return err
		}
		own := c
		if raw[0] != '"' {
			own = calendar{now: c.now, zone: time.UTC, format: "epoch_millis"}
		}
		s, err := own.parse(text)
		if err != nil {
			return err
		}
		if year := time.Unix(0, s.from).Year(); year < 1800 || year > 2100 {
			return illegalArgument("extended_bounds: want a year from 1800 to 2100, not [%s]", text)
		}
		h.bounds = append(h.bounds, s.from)
	}
	if !slices.IsSorted(h.bounds) {
		return illegalArgument("[extended_bounds.min] cannot be greater than [extended_bounds.max]")
	}
	return nil
}

// startOf returns the start of the bucket that contains a time.
func (h *histogram) startOf(ns int64) int64 {
	if h.unit != 0 {
		return unixNano(startOfUnit(time.Unix(0, ns).In(h.zone), h.unit))
	}
	return ns - ((ns-h.origin)%h.interval+h.interval)%h.interval
}

// next returns the start of the following bucket.
func (h *histogram) next(start int64) int64 {
	if h.unit == 0 {
		return start + h.interval
	}
	next := unixNano(addUnits(time.Unix(0, start).In(h.zone), h.unit, 1))
	if rounded := h.startOf(next); rounded > start { // daylight saving time can skip a midnight
		return rounded
	}
	return next
}

func (h *histogram) newCollector() collector {
	return &histogramCollector{h, map[int64]*bucket{}}
}

type histogramCollector struct {
	*histogram
	buckets map[int64]*bucket // by start
}

func (c *histogramCollector) typeName() string { return "date_histogram" }

// bucketAt returns the bucket that contains a time, and creates it if necessary.
func (c *histogramCollector) bucketAt(ns int64, state *aggregationState) *bucket {
	start := c.startOf(ns)
	b := c.buckets[start]
	if b == nil {
		b = state.newBucket(c.subs, entryBytes)
		c.buckets[start] = b
	}
	return b
}

func (c *histogramCollector) collect(d *document, state *aggregationState) {
	c.bucketAt(d.time, state).collect(d, state)
}

func (c *histogramCollector) result(state *aggregationState) map[string]any {
	if c.minDocCount == 0 {
		c.addEmptyBuckets(state)
	}
	results := []map[string]any{}
	for _, start := range slices.Sorted(maps.Keys(c.buckets)) {
		if b := c.buckets[start]; b.count >= c.minDocCount && state.err == nil {
			result := b.result(state)
			result["key"] = unixMilli(start)
			result["key_as_string"] = c.format(start)
			results = append(results, result)
		}
	}
	return map[string]any{"buckets": results}
}

// addEmptyBuckets fills the gaps between the buckets, and extends them to the bounds.
func (c *histogramCollector) addEmptyBuckets(state *aggregationState) {
	times := slices.AppendSeq(slices.Clone(c.bounds), maps.Keys(c.buckets))
	if len(times) == 0 {
		return
	}
	last := c.startOf(slices.Max(times))
	c.bucketAt(last, state)
	for start := c.startOf(slices.Min(times)); start < last; start = c.next(start) {
		if state.err != nil || len(c.buckets) > maxResponseBuckets { // the search will be rejected
			return
		}
		c.bucketAt(start, state)
	}
}
