// Package format splits log files into events, and parses text in the formats of common programs.
// Start with [New]. [Reader.Events] decides where an event ends, [Reader.Read] returns the fields
// and the time of an event, and [Table] handles CSV.
//
// A format is a regular expression whose group names are field names. Each event is parsed
// independently, with the first format that matches its first line. A group named "time" holds the
// event's time, and does not become a field. The value of a group named "level" is normalized. The
// value "-" means that a field is absent.
package format

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"dongne/full/logs/line"
)

// Field is a name and a value that were parsed from a line.
type Field struct {
	Name, Value string
	Number      bool // Value is a JSON number
}

// Reader parses lines. The zero value detects all formats, and assumes UTC for times without an
// offset.
type Reader struct {
	formatName string // "" means that the format is detected
	zone       *time.Location
	layout     *line.Layout
	table      *Table // nil unless the text is a table
}

// pairPattern matches a name and its value in logfmt, and in the structured data of syslog. The
// pair must follow a space, so that the parameters of a URL do not become fields.
var pairPattern = regexp.MustCompile(`(?:^|\s)([A-Za-z_][\w.@/-]*)=(?:"((?:[^"\\]|\\.)*)"|([^\s"\]]*))`)

// New returns a reader for the named format. With "" or "auto", the reader detects the format, and
// with "text", it parses no fields. The zone, such as Europe/Paris, applies to times without an
// offset, and "" means UTC. New fails if the format or the zone is unknown.
func New(name, zone string) (*Reader, error) {
	r := &Reader{formatName: name}
	if name == "auto" {
		r.formatName = ""
	}
	if known := Names(); r.formatName != "" && !slices.Contains(known, name) {
		return nil, fmt.Errorf("unknown format %q; want one of %s", name, strings.Join(known, ", "))
	}
	if zone != "" && zone != "UTC" {
		var err error
		r.zone, err = time.LoadLocation(zone)
		if err != nil || zone == "Local" {
			return nil, fmt.Errorf("unknown time zone %q; want a name such as Asia/Seoul", zone)
		}
	}
	return r, nil
}

// Names returns the format names that New accepts.
func Names() []string {
	names := []string{"auto", "text", "csv"}
	for _, f := range formats {
		if f.name != "" && !slices.Contains(names, f.name) {
			names = append(names, f.name)
		}
	}
	return names
}

// SetTimeLayout sets a strftime layout that is tried before all built-in layouts. An empty string
// removes the layout. SetTimeLayout fails if the layout is invalid.
func (r *Reader) SetTimeLayout(layout string) (err error) {
	r.layout = nil
	if layout != "" {
		r.layout, err = line.ParseLayout(layout)
	}
	return err
}

// HasTimeSettings reports whether the reader has a time zone or a time layout.
func (r *Reader) HasTimeSettings() bool { return r.zone != nil || r.layout != nil }

// Clock returns the settings for parsing the times of lines. now is the lines' arrival time in Unix
// ns.
func (r *Reader) Clock(now int64) line.Clock {
	return line.Clock{Zone: r.zone, Now: now, Layout: r.layout}
}

// Read returns the fields of an event, and the event's time in Unix ns. The time is 0 if the event
// has none. now is the event's arrival time.
func (r *Reader) Read(text []byte, now int64) (fields []Field, ns int64) {
	clock := r.Clock(now)
	if r.table != nil {
		return r.table.read(text, clock)
	}
	first, _, _ := bytes.Cut(text, []byte("\n"))
	first = line.StripColors(first)
	specified, hasSpecified := clock.FindLayout(first)
	if r.formatName == "text" {
		return nil, specified.Time
	}
	clock.Layout = nil // FindLayout has already tried it
	fields, ns = r.readFormat(first, clock)
	if fields == nil {
		fields = readLevelColumn(first)
	}
	fields = addPrefixedLevel(fields, first)
	switch {
	case hasSpecified:
		ns = specified.Time
	case ns == 0:
		found, _ := clock.Find(first)
		ns = found.Time
	}
	return fields, ns
}

// readFormat parses a line with the first format that matches it.
func (r *Reader) readFormat(text []byte, clock line.Clock) (fields []Field, ns int64) {
	if len(text) == 0 {
		return nil, 0
	}
	for _, f := range formatsByFirstByte[text[0]] {
		if r.formatName != "" && r.formatName != f.name || !f.mayMatch(text) {
			continue
		}
		if fields, ns, ok := f.read(text, clock); ok {
			return fields, ns
		}
	}
	return nil, 0
}

// readLevelColumn returns a level field if the first or second of several tab-separated columns is
// a level, as in the console format of the logger zap. This case is special because a lowercase
// word such as "error" does not otherwise count as a level.
func readLevelColumn(text []byte) []Field {
	for range 2 {
		column, rest, found := bytes.Cut(text, []byte("\t"))
		if !found {
			break
		}
		if len(column) >= 3 && !isDigit(column[0]) {
			if level := line.ParseLevel(string(column)); level != "" {
				return []Field{{Name: "level", Value: level}}
			}
		}
		text = rest
	}
	return nil
}

// Level returns the level that one of the fields states, or "" if none does.
func Level(fields []Field) string {
	names := make([]string, len(fields))
	for i, f := range fields {
		names[i] = f.Name
	}
	cells, count := line.LevelCells(names)
	for _, cell := range cells[:count] {
		if level := line.ParseLevel(fields[cell.Index].Value); level != "" {
			return level
		}
	}
	return ""
}

// Syslog parses the header of a syslog message. It returns the header's fields, its time, and the
// text that follows the header. If there is no header, the text is the entire message.
func Syslog(message []byte, clock line.Clock) (fields []Field, ns int64, text []byte) {
	for _, f := range append(slices.Clip(formats), priorityOnly) {
		if f.name != "syslog" || !f.mayMatch(message) {
			continue
		}
		if fields, ns, ok := f.read(message, clock); ok {
			text = bytes.TrimPrefix(message[len(f.pattern.Find(message)):], []byte(" "))
			return fields, ns, bytes.TrimPrefix(text, byteOrderMark)
		}
	}
	return nil, 0, message
}

// mayMatch is a cheap test that is false for most lines that the pattern does not match.
func (f *format) mayMatch(text []byte) bool {
	if len(text) == 0 || f.firstBytes != "" && strings.IndexByte(f.firstBytes, text[0]) < 0 {
		return false
	}
	if f.check != nil && !f.check(text) {
		return false
	}
	return f.contains == "" || bytes.Contains(text, []byte(f.contains))
}

// read parses a line. It fails if the pattern does not match or the time is invalid.
func (f *format) read(text []byte, clock line.Clock) (fields []Field, ns int64, ok bool) {
	m := f.pattern.FindSubmatch(text)
	if m == nil {
		return nil, 0, false
	}
	if f.name == "logfmt" {
		fields, ns = parsePairs(text, clock)
		return fields, ns, true
	}
	for i, name := range f.pattern.SubexpNames() {
		if name == "" {
			continue
		}
		value := string(m[i])
		switch {
		case value == "" || value == "-":
		case name == "time":
			ns, ok = f.parseTime(m[i], clock)
			if !ok {
				return nil, 0, false
			}
		case name == "priority":
			n, _ := strconv.Atoi(value)
			fields = append(fields,
				Field{Name: "level", Value: line.SyslogLevel(n)},
				Field{Name: "facility", Value: strconv.Itoa(n / 8), Number: true})
		case name == "data":
			more, _ := parsePairs(m[i], clock)
			fields = append(fields, more...)
		default:
			fields = appendField(fields, name, value)
		}
	}
	return fields, ns, true
}

func (f *format) parseTime(text []byte, clock line.Clock) (ns int64, ok bool) {
	if f.layout != nil {
		return f.layout.Parse(text, clock)
	}
	if ns, ok := clock.Time(line.String, text); ok {
		return ns, true
	}
	return clock.ParseUserTime(string(text)) // logback's default format has only a time of day
}

// parsePairs parses name=value pairs, one of which may be the time.
func parsePairs(text []byte, clock line.Clock) (fields []Field, ns int64) {
	for _, m := range pairPattern.FindAllSubmatch(text, -1) {
		// Group 1 is the name, group 2 is a quoted value, and group 3 is an unquoted value.
		name, value := string(m[1]), string(m[3])
		if m[2] != nil {
			value = string(m[2])
			if strings.Contains(value, `\`) {
				if plain, err := strconv.Unquote(`"` + value + `"`); err == nil {
					value = plain
				}
			}
		}
		if slices.Contains(line.TimeFields, name) && ns == 0 {
			if at, ok := clock.Time(line.String, []byte(value)); ok {
				ns = at
				continue
			}
		}
		if name != "msg" && value != "" { // the line's text already has the message
			fields = appendField(fields, name, value)
		}
	}
	return fields, ns
}

var decimalPattern = regexp.MustCompile(`^-?(0|[1-9]\d{0,15})(\.\d{1,15})?$`)

// appendField appends a field, and normalizes its value if it is the level.
func appendField(fields []Field, name, value string) []Field {
	if name == "level" {
		if level := line.ParseLevel(value); level != "" {
			value = level
		}
	}
	isNumber := value != "" && value[0] <= '9' && decimalPattern.MatchString(value)
	return append(fields, Field{Name: name, Value: value, Number: isNumber})
}
