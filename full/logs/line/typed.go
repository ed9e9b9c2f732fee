package line

// typedLayouts are the layouts that users type in queries, in addition to complete timestamps.
var typedLayouts = []*Layout{
	MustParseLayout("%F"),
	MustParseLayout("%Y/%m/%d"),
	MustParseLayout("%d %b %Y"),
	MustParseLayout("%d %b %R"),
	MustParseLayout("%d %b"),
	MustParseLayout("%T"),
	MustParseLayout("%R"),
}

// ParseUserTime parses a time that a user typed. A date without a time means the start of that day.
// A time of day without a date means its latest occurrence at or before clock.Now.
func (clock Clock) ParseUserTime(text string) (ns int64, ok bool) {
	if found, ok := clock.LeadingTimestamp([]byte(text)); ok && found.End == len(text) {
		return found.Time, !found.Ambiguous
	}
	for _, layout := range typedLayouts {
		if ns, ok := layout.Parse([]byte(text), clock); ok {
			return ns, true
		}
	}
	return 0, false
}
