package query

import (
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
)

// What a filter may have at most.
const (
	MaxFilterBytes = 64 << 10
	MaxConditions  = 32
	MaxValues      = 100 // of a condition
)

// Filter is conditions that must all hold. The zero value lets everything through.
type Filter []Condition

// Condition is about one attribute of a document.
type Condition struct {
	Field    string   // "category", "region", "price", "created_at", or "fields.<name>"
	Not      bool     // it must not hold
	Values   []string // of category, region and fields.<name>: one of these, exactly
	Min, Max int64    // of price and created_at (Unix ms): from Min to Max, both included
}

// ParseFilter reads conditions, with white space between them, that must all hold. The error is an *Error.
//
//	category:자전거,킥보드              one of these texts, to the letter; also region
//	-fields.brand:"삼천리 자전거"       not this one; in quotes only \ and " need a \ before them
//	fields."frame size":"55 cm"       the name of a field may be quoted too
//	price:10000..200000               both included; also 10000.. and ..50000, and 10000 for just that. price:.. has a price at all
//	created_at:2026-01-01..2026-02-01 days in a time zone, all of the last one included, or times as in RFC 3339, to the millisecond
func ParseFilter(filter string, zone *time.Location) (Filter, error) {
	if err := checkText(filter, MaxFilterBytes, "filter"); err != nil {
		return nil, err
	}
	r := filterReader{text: filter, zone: zone}
	var f Filter
	for r.skipSpace(); r.pos < len(filter); {
		if len(f) == MaxConditions {
			return nil, r.fail(r.pos, "the filter exceeds the limit of %d conditions", MaxConditions)
		}
		c, err := r.readCondition()
		if err != nil {
			return nil, err
		}
		f = append(f, c)
		if end := r.pos; end < len(filter) && !r.skipSpace() {
			return nil, r.fail(end, "expected a space before the next condition, or quotes around the entire value")
		}
	}
	return f, nil
}

type filterReader struct {
	text string
	pos  int
	zone *time.Location
}

func (r *filterReader) fail(pos int, format string, args ...any) error {
	return errorAt(r.text, pos, format, args...)
}

// skipSpace goes past white space, and says whether there was some.
func (r *filterReader) skipSpace() bool {
	start := r.pos
	r.pos = len(r.text) - len(strings.TrimLeftFunc(r.text[start:], unicode.IsSpace))
	return r.pos > start
}

// consume goes past a text if it comes next.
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
	if !slices.Contains([]string{"category", "region", "price", "created_at"}, c.Field) && !strings.HasPrefix(c.Field, "fields.") {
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
		value, err := r.readValue(",")
		if err != nil {
			return c, err
		}
		c.Values = append(c.Values, value)
		if !r.consume(",") {
			return c, nil
		}
	}
}

// readValue reads a text in quotes, or one up to white space or a stop.
func (r *filterReader) readValue(stop string) (string, error) {
	start, rest := r.pos, r.text[r.pos:]
	if !r.consume(`"`) {
		end := strings.IndexFunc(rest, func(c rune) bool { return unicode.IsSpace(c) || strings.ContainsRune(stop+`"`, c) })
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

// readRange reads a value or a range of price or created_at.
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
		return r.fail(start, "%.100q is not a valid %s value or range, such as %s", typed, c.Field,
			map[string]string{"price": "10000..200000", "created_at": "2026-01-01..2026-02-01 or 2026-01-01T09:00:00Z"}[c.Field])
	case c.Min > c.Max:
		return r.fail(start, "the range %.100q ends before it starts", typed)
	}
	return nil
}

// priceBounds returns the lowest and the highest price that a text stands for.
func priceBounds(s string) (low, high int64, ok bool) {
	if s == "" {
		return 0, math.MaxInt64, true
	}
	n, err := strconv.ParseUint(s, 10, 63)
	return int64(n), int64(n), err == nil
}

// timeBounds returns the first and the last millisecond that a text stands for.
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

// HasTimeCondition says whether the filter has a condition on when documents were created.
func (f Filter) HasTimeCondition() bool {
	return slices.ContainsFunc(f, func(c Condition) bool { return c.Field == "created_at" })
}

// String returns the filter in one way of writing it, which ParseFilter reads as the same filter if it is not longer than MaxFilterBytes.
func (f Filter) String() string {
	var conditions []string
	for _, c := range f {
		conditions = append(conditions, c.String())
	}
	return strings.Join(conditions, " ")
}

// String returns the condition as ParseFilter reads it.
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
		b.WriteString(formatRange(c.Min, c.Max, math.MinInt64, func(n int64) string { return time.UnixMilli(n).UTC().Format(time.RFC3339Nano) }))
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

// formatRange leaves out what is no bound.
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

// quote puts a text in quotes if it needs some.
func quote(s string) string {
	needsQuotes := func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("-_.", r)
	}
	if s != "" && !strings.ContainsFunc(s, needsQuotes) {
		return s
	}
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(s) + `"`
}
