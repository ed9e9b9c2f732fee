package query

import (
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
)

// The size limits of a filter.
const (
	MaxFilterBytes = 64 << 10
	MaxConditions  = 32
	MaxValues      = 100 // per condition
)

// A Filter is a list of conditions that must all hold. The zero value matches every listing.
type Filter []Condition

// A Condition restricts one attribute of a listing.
type Condition struct {
	Field    string   // "category", "region", "price", "created_at", or "fields.<name>"
	Not      bool     // negates the condition
	Values   []string // for category, region and fields.<name>: the attribute must equal one of these
	Min, Max int64    // for price and created_at (Unix ms): an inclusive range
}

// ParseFilter parses conditions that are separated by white space. Its errors are of type *Error.
// Examples:
//
//   - category:자전거,킥보드 matches either value exactly. The same syntax applies to region.
//   - -fields.brand:"삼천리 자전거" excludes a value. Within quotes, only \ and " must be escaped with \.
//   - fields."frame size":"55 cm" has a quoted field name.
//   - price:10000..200000 is an inclusive range. Either bound may be omitted, so price:.. matches
//     any listing with a price. price:10000 matches only that price.
//   - created_at:2026-01-01..2026-02-01 includes all of both days in the given time zone. A bound
//     may also be an RFC 3339 time, with millisecond precision.
func ParseFilter(filter string, zone *time.Location) (Filter, error) {
	if err := checkText(filter, MaxFilterBytes, "filter"); err != nil {
		return nil, err
	}
	r := filterReader{text: filter, zone: zone}
	var f Filter
	r.skipSpace()
	for r.pos < len(filter) {
		if len(f) == MaxConditions {
			return nil, r.fail(r.pos, "the filter exceeds the limit of %d conditions", MaxConditions)
		}
		c, err := r.readCondition()
		if err != nil {
			return nil, err
		}
		f = append(f, c)
		end := r.pos
		spaced := r.skipSpace()
		if end < len(filter) && !spaced {
			return nil, r.fail(end,
				"expected a space before the next condition, or quotes around the entire value")
		}
	}
	return f, nil
}

// numericRange matches a range or a comparison of numbers or dates, such as ..50000 or >2018.
var numericRange = regexp.MustCompile(`^([<>]=?|\.\.)-?\d|^-?\d.*\.\.`)

type filterReader struct {
	text string
	pos  int
	zone *time.Location
}

func (r *filterReader) fail(pos int, format string, args ...any) error {
	return errorAt(r.text, pos, format, args...)
}

// skipSpace skips white space, and reports whether there was any.
func (r *filterReader) skipSpace() bool {
	start := r.pos
	r.pos = len(r.text) - len(strings.TrimLeftFunc(r.text[start:], unicode.IsSpace))
	return r.pos > start
}

// consume reports whether the remaining text starts with s. If so, it skips s.
func (r *filterReader) consume(s string) bool {
	ok := strings.HasPrefix(r.text[r.pos:], s)
	if ok {
		r.pos += len(s)
	}
	return ok
}

func (r *filterReader) readCondition() (c Condition, err error) {
	c.Not = r.consume("-")
	start := r.pos
	if r.consume("fields.") {
		name, err := r.readValue(":")
		if err != nil {
			return c, err
		}
		c.Field = "fields." + name
	} else if c.Field, err = r.readValue(":"); err != nil {
		return c, err
	}
	builtIn := slices.Contains([]string{"category", "region", "price", "created_at"}, c.Field)
	if !builtIn && !strings.HasPrefix(c.Field, "fields.") {
		return c, r.fail(start,
			"unknown attribute %.100q; use category, region, price, created_at or fields.<name>", c.Field)
	}
	if !r.consume(":") {
		return c, r.fail(r.pos, "expected a colon and a value after %s", c.Field)
	}
	if c.Field == "price" || c.Field == "created_at" {
		return c, r.readRange(&c)
	}
	for {
		if len(c.Values) == MaxValues {
			return c, r.fail(r.pos, "the condition exceeds the limit of %d values", MaxValues)
		}
		start = r.pos
		value, err := r.readValue(",")
		if err != nil {
			return c, err
		}
		if numericRange.MatchString(r.text[start:r.pos]) {
			return c, r.fail(start, "only price and created_at support ranges; "+
				"list the values with commas, or write %.100q in quotes to match that text", value)
		}
		c.Values = append(c.Values, value)
		if !r.consume(",") {
			return c, nil
		}
	}
}

// readValue reads a quoted string, or an unquoted one that ends at white space, a quote or a
// character in stop.
func (r *filterReader) readValue(stop string) (string, error) {
	start, rest := r.pos, r.text[r.pos:]
	if !r.consume(`"`) {
		end := strings.IndexFunc(rest, func(c rune) bool {
			return unicode.IsSpace(c) || strings.ContainsRune(stop+`"`, c)
		})
		if end < 0 {
			end = len(rest)
		}
		if end == 0 {
			return "", r.fail(start, `expected a name or value; write "" for an empty value`)
		}
		r.pos += end
		return rest[:end], nil
	}
	var b strings.Builder
	escaped := false
	for i, c := range rest[1:] {
		switch {
		case !escaped && c == '\\':
			escaped = true
		case !escaped && c == '"':
			r.pos += i + 1
			return b.String(), nil
		default:
			b.WriteRune(c)
			escaped = false
		}
	}
	return "", r.fail(start, `unclosed quote; add a closing ", or write \" for a literal quote`)
}

// readRange reads the value of a price or created_at condition, which is a single value or a range.
// It sets c.Min and c.Max.
func (r *filterReader) readRange(c *Condition) error {
	start := r.pos
	typed, err := r.readValue("")
	if err != nil {
		return err
	}
	low, high, isRange := strings.Cut(typed, "..")
	if !isRange {
		high = low
	}
	parseBound := priceBounds
	if c.Field == "created_at" {
		parseBound = func(s string) (first, last int64, ok bool) { return timeBounds(s, r.zone) }
	}
	var lowOK, highOK bool
	c.Min, _, lowOK = parseBound(low)
	_, c.Max, highOK = parseBound(high)
	switch {
	case !lowOK || !highOK || typed == "":
		example := "10000..200000"
		if c.Field == "created_at" {
			example = "2026-01-01..2026-02-01 or 2026-01-01T09:00:00Z"
		}
		return r.fail(start, "%.100q is not a valid %s value or range, such as %s",
			typed, c.Field, example)
	case c.Min > c.Max:
		return r.fail(start, "the range %.100q ends before it starts", typed)
	}
	return nil
}

// priceBounds parses one bound of a price range, and returns that price in both results. For an
// empty string, it returns the lowest and the highest possible price.
func priceBounds(s string) (low, high int64, ok bool) {
	if s == "" {
		return 0, math.MaxInt64, true
	}
	n, err := strconv.ParseUint(s, 10, 63)
	return int64(n), int64(n), err == nil
}

// timeBounds parses one bound of a time range. For a date, it returns the first and the last
// millisecond of that day. For an RFC 3339 time, both results are that time. For an empty string,
// it returns the earliest and the latest possible time.
func timeBounds(s string, zone *time.Location) (first, last int64, ok bool) {
	if s == "" {
		return math.MinInt64, math.MaxInt64, true
	}
	if day, err := time.ParseInLocation(time.DateOnly, s, zone); err == nil {
		return day.UnixMilli(), day.AddDate(0, 0, 1).UnixMilli() - 1, true
	}
	t, err := time.Parse(time.RFC3339, s)
	year := t.UTC().Year()
	return t.UnixMilli(), t.UnixMilli(), err == nil && year >= 0 && year <= 9999
}

// HasTimeCondition reports whether the filter has a condition on created_at.
func (f Filter) HasTimeCondition() bool {
	return slices.ContainsFunc(f, func(c Condition) bool { return c.Field == "created_at" })
}

// String returns the filter in canonical form. ParseFilter parses the result to an equal filter,
// unless it exceeds MaxFilterBytes.
func (f Filter) String() string {
	var conditions []string
	for _, c := range f {
		conditions = append(conditions, c.String())
	}
	return strings.Join(conditions, " ")
}

// String returns the condition in the syntax of ParseFilter.
func (c Condition) String() string {
	var b strings.Builder
	if c.Not {
		b.WriteByte('-')
	}
	if name, ok := strings.CutPrefix(c.Field, "fields."); ok {
		b.WriteString("fields." + quote(name) + ":")
	} else {
		b.WriteString(c.Field + ":")
	}
	switch c.Field {
	case "price":
		b.WriteString(formatRange(c.Min, c.Max, 0, func(n int64) string { return strconv.FormatInt(n, 10) }))
	case "created_at":
		b.WriteString(formatRange(c.Min, c.Max, math.MinInt64, func(n int64) string {
			return time.UnixMilli(n).UTC().Format(time.RFC3339Nano)
		}))
	default:
		for i, value := range c.Values {
			if i > 0 {
				b.WriteByte(',')
			}
			b.WriteString(quote(value))
		}
	}
	return b.String()
}

// formatRange formats the range from low to high. It omits low if that equals lowest, and omits
// high if that is math.MaxInt64, because such bounds restrict nothing.
func formatRange(low, high, lowest int64, format func(int64) string) string {
	if low == high {
		return format(low)
	}
	s := ".."
	if low != lowest {
		s = format(low) + s
	}
	if high != math.MaxInt64 {
		s += format(high)
	}
	return s
}

// quote quotes and escapes s if necessary.
func quote(s string) string {
	needsQuotes := func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("-_.", r)
	}
	if s != "" && !strings.ContainsFunc(s, needsQuotes) && !numericRange.MatchString(s) {
		return s
	}
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(s) + `"`
}
