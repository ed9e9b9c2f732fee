package elastic

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"
)

// histogram implements the date_histogram aggregation, which has a bucket for each interval of
// time.
type histogram struct {
	unit     byte  // the date math unit of a calendar_interval; otherwise 0
	interval int64 // nanoseconds, for a fixed_interval
	offset   int64 // nanoseconds by which all buckets are shifted
	zone     *time.Location

	minDocCount     int64
	bounds          []int64 // times that must have a bucket if empty buckets are included
	format          timeFormatter
	subAggregations []*aggregation
}

// calendarUnits are the values of calendar_interval, with their units in date math.
var calendarUnits = map[string]byte{
	"second": 's', "1s": 's', "minute": 'm', "1m": 'm', "hour": 'h', "1h": 'h',
	"day": 'd', "1d": 'd', "week": 'w', "1w": 'w', "month": 'M', "1M": 'M',
	"quarter": 'q', "1q": 'q', "year": 'y', "1y": 'y',
}

type histogramOptions struct {
	Field, Interval, Format, Offset string
	FixedInterval                   string                             `json:"fixed_interval"`
	CalendarInterval                string                             `json:"calendar_interval"`
	MinDocCount                     json.Number                        `json:"min_doc_count"`
	TimeZone                        string                             `json:"time_zone"`
	Bounds                          struct{ Min, Max json.RawMessage } `json:"extended_bounds"`
	Keyed                           bool
}

func (p *parser) parseHistogram(raw json.RawMessage, subAggregations []*aggregation) (*histogram, error) {
	options := histogramOptions{MinDocCount: "0"}
	if err := decode(raw, &options, "date_histogram"); err != nil {
		return nil, err
	}
	if !isTimeField(options.Field) {
		return nil, parseError("date_histogram: want the time field, not [%s]", options.Field)
	}
	if options.Keyed {
		return nil, parseError("date_histogram: keyed is not supported")
	}
	c, err := p.calendar.withOptions(options.Format, options.TimeZone)
	if err != nil {
		return nil, err
	}
	h := &histogram{zone: c.zone, subAggregations: subAggregations}
	var formatErr, countErr error
	h.format, formatErr = c.formatter()
	h.minDocCount, countErr = parseMinDocCount(options.MinDocCount)
	return h, cmp.Or(
		formatErr,
		countErr,
		h.parseInterval(&options),
		h.parseBounds(c, options.Bounds.Min, options.Bounds.Max),
	)
}

// parseInterval sets the offset, and the unit or the interval.
func (h *histogram) parseInterval(options *histogramOptions) error {
	offset, ok := parseDuration(cmp.Or(strings.TrimPrefix(options.Offset, "+"), "0"))
	if !ok {
		return parseError("date_histogram: want an offset such as +6h, not [%s]", options.Offset)
	}
	h.offset = int64(offset)
	text := cmp.Or(options.FixedInterval, options.CalendarInterval, options.Interval)
	if options.FixedInterval == "" && calendarUnits[text] != 0 {
		h.unit = calendarUnits[text]
		return nil
	}
	interval, ok := parseDuration(text)
	if !ok || interval < time.Millisecond {
		return parseError("date_histogram: want a fixed_interval such as 30s, "+
			"or a calendar_interval such as day or month, not [%s]", text)
	}
	h.interval = int64(interval)
	return nil
}

// parseBounds parses the min and max of the option extended_bounds into h.bounds.
func (h *histogram) parseBounds(c calendar, bounds ...json.RawMessage) error {
	for _, raw := range slices.DeleteFunc(bounds, isAbsent) {
		text, err := decodeScalar(raw, "extended_bounds")
		if err != nil {
			return err
		}
		boundCalendar := c
		if raw[0] != '"' { // a JSON number is a Unix time in milliseconds
			boundCalendar.format = "epoch_millis"
		}
		s, err := boundCalendar.parse(text)
		if err != nil {
			return err
		}
		if year := time.Unix(0, s.from).Year(); year < 1800 || year > 2100 {
			return illegalArgument("extended_bounds: want a year from 1800 to 2100, not [%s]", text)
		}
		// OpenSearch does not apply the offset to the bounds. startOf will subtract the offset, so
		// add it here to cancel that.
		h.bounds = append(h.bounds, s.from+h.offset)
	}
	if !slices.IsSorted(h.bounds) {
		return illegalArgument("[extended_bounds.min] cannot be greater than [extended_bounds.max]")
	}
	return nil
}

// startOf returns the start of the bucket that contains a time.
func (h *histogram) startOf(ns int64) int64 {
	if h.unit == 0 {
		return startOfInterval(ns-h.offset, h.interval, h.zone) + h.offset
	}
	return unixNano(startOfUnit(time.Unix(0, ns-h.offset).In(h.zone), h.unit)) + h.offset
}

// startOfInterval returns the start of the fixed interval that contains ns. That is the latest time
// at or before ns at which the local time is a multiple of the interval. If the clocks skip that
// multiple when daylight saving time starts, the interval starts at the moment when the clocks
// change. OpenSearch's TimeIntervalRounding does the same.
func startOfInterval(ns, interval int64, zone *time.Location) int64 {
	t := time.Unix(0, ns).In(zone)
	_, offset := t.Zone()
	local := ns + int64(offset)*1e9
	start := ns - (local%interval+interval)%interval
	zoneStart, _ := t.ZoneBounds()
	if zoneStart.IsZero() || start >= unixNano(zoneStart) {
		return start
	}
	// The zone's offset changed after start, so start was computed with the wrong offset.
	_, previousOffset := zoneStart.Add(-1).Zone()
	if start+int64(offset-previousOffset)*1e9 >= unixNano(zoneStart) {
		return unixNano(zoneStart)
	}
	return startOfInterval(unixNano(zoneStart)-1, interval, zone)
}

func (h *histogram) newCollector() collector {
	return &histogramCollector{h, map[int64]*bucket{}}
}

type histogramCollector struct {
	*histogram
	buckets map[int64]*bucket // keyed by start time
}

func (c *histogramCollector) typeName() string { return "date_histogram" }

// bucketAt returns the bucket that starts at a time, and creates it if necessary.
func (c *histogramCollector) bucketAt(start int64, state *aggregationState) *bucket {
	b := c.buckets[start]
	if b == nil {
		b = state.newBucket(c.subAggregations, entryBytes)
		c.buckets[start] = b
	}
	return b
}

// collect recursively splits times in half until each part falls into one bucket. The times are
// usually sorted, so this computes far fewer bucket starts than there are times.
func (c *histogramCollector) collect(d *document, times []int64, state *aggregationState) {
	start := c.startOf(slices.Max(times))
	if slices.Min(times) >= start || len(times) == 1 {
		c.bucketAt(start, state).collect(d, times, state)
		return
	}
	c.collect(d, times[:len(times)/2], state)
	c.collect(d, times[len(times)/2:], state)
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

// addEmptyBuckets fills the gaps between the buckets with empty buckets. It also adds empty buckets
// at both ends, up to c.bounds.
func (c *histogramCollector) addEmptyBuckets(state *aggregationState) {
	times := slices.AppendSeq(slices.Clone(c.bounds), maps.Keys(c.buckets))
	if len(times) == 0 {
		return
	}
	first := c.startOf(slices.Min(times))
	start := c.startOf(slices.Max(times))
	c.bucketAt(start, state)
	// Stop at the limits, because a search that exceeds them will be rejected anyway.
	for start > first && state.err == nil && len(c.buckets) <= maxResponseBuckets {
		previous := c.startOf(start - 1)
		if previous >= start { // Unix nanoseconds cannot represent an earlier time
			return
		}
		start = previous
		c.bucketAt(start, state)
	}
}
