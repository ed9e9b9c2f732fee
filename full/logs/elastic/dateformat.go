package elastic

import (
	"slices"
	"strconv"
	"strings"
	"time"
)

const defaultLayout = "2006-01-02T15:04:05.000Z07:00"

// namedLayouts are the Go layouts for Elasticsearch's built-in date formats.
var namedLayouts = map[string]string{
	"":                                defaultLayout,
	"date_optional_time":              defaultLayout,
	"date_time":                       defaultLayout,
	"iso8601":                         defaultLayout,
	"strict_date_optional_time":       defaultLayout,
	"strict_date_time":                defaultLayout,
	"strict_date_optional_time_nanos": "2006-01-02T15:04:05.000000000Z07:00",
}

// A patternPart is a part of a pattern of Java's DateTimeFormatter, with its Go equivalent.
type patternPart struct{ java, layout string }

var patternParts = []patternPart{
	{"yyyy", "2006"}, {"uuuu", "2006"}, {"MM", "01"}, {"dd", "02"},
	{"HH", "15"}, {"mm", "04"}, {"ss", "05"},
	{"SSSSSSSSS", "000000000"}, {"SSSSSS", "000000"}, {"SSS", "000"},
	{"XXX", "Z07:00"}, {"'T'", "T"}, {"'Z'", "Z"},
	{"-", "-"}, {"/", "/"}, {".", "."}, {":", ":"}, {",", ","}, {" ", " "}, {"T", "T"},
}

// goLayout translates a Java date pattern, such as yyyy-MM-dd HH:mm, to a Go layout. It returns
// false if the pattern is not supported.
func goLayout(pattern string) (layout string, ok bool) {
	var b strings.Builder
	for pattern != "" {
		i := slices.IndexFunc(patternParts, func(part patternPart) bool {
			return strings.HasPrefix(pattern, part.java)
		})
		if i < 0 {
			return "", false
		}
		b.WriteString(patternParts[i].layout)
		pattern = pattern[len(patternParts[i].java):]
	}
	return b.String(), b.Len() > 0
}

// A timeFormatter formats Unix nanoseconds.
type timeFormatter func(ns int64) string

// formatter returns a formatter for c.format. If c.format lists several formats, separated by ||,
// the first one is used.
func (c calendar) formatter() (timeFormatter, error) {
	format, _, _ := strings.Cut(c.format, "||")
	switch format {
	case "epoch_millis":
		return func(ns int64) string { return strconv.FormatInt(unixMilli(ns), 10) }, nil
	case "epoch_second":
		return func(ns int64) string { return strconv.FormatInt(time.Unix(0, ns).Unix(), 10) }, nil
	}
	layout, ok := namedLayouts[format]
	if !ok {
		layout, ok = goLayout(format)
	}
	if !ok {
		return nil, parseError("the date format [%s] is not supported", format)
	}
	return func(ns int64) string { return time.Unix(0, ns).In(c.zone).Format(layout) }, nil
}

func unixMilli(ns int64) int64 { return time.Unix(0, ns).UnixMilli() }
