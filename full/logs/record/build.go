package record

import (
	"bytes"
	"cmp"
	"slices"
	"strings"
	"time"

	"dongne/full/logs/format"
	"dongne/full/logs/line"
)

// maxReusedNames is the size above which Builder.taken is replaced with a new map. Clearing a large
// map would slow down every later line.
const maxReusedNames = 1000

// Builder turns events into records. It reuses its memory, so each goroutine needs its own.
type Builder struct {
	Reader *format.Reader // required; parses text lines, and supplies the zone for times without one
	Now    int64          // when the events arrived, in Unix nanoseconds

	objects [1 + maxInnerObjects]object
	shapes  shapeCache
	derived []byte // the derived section of the current record

	outer    *shape          // the shape of the current line, or nil if it is not an object
	taken    map[string]bool // names in the current record, besides the names in outer
	hasTime  bool            // the current record has a time, so line.TimeFields are taken too
	hasIndex bool            // the current record is a document, so IndexField is taken too
}

// IsPlain reports whether [Builder.Append] would store a JSON object without adding a field. The
// object must have no envelope and no whitespace around it, and cells must be the result of
// line.Scan for it. If IsPlain returns true, the caller can use [AppendPlain], which avoids a
// second scan for most JSON lines.
func (b *Builder) IsPlain(object []byte, cells []line.Cell) bool {
	if b.Reader.HasTimeSettings() {
		return false
	}
	s := b.shapes.get(object, cells)
	if s.hasSyslogFields {
		return false
	}
	for i, cell := range cells {
		if cell.Kind != line.String || !line.CarriesLine(s.paths[i]) {
			continue
		}
		value := object[cell.Start:cell.End]
		if startsLikeObject(value) || s.paths[i] != "msg" && b.hasContent(value) {
			return false
		}
	}
	return true
}

// hasContent reports whether the content of a JSON string might yield fields or a time when it is
// parsed.
func (b *Builder) hasContent(value []byte) bool {
	text := line.Unescape(value, nil)
	fields, ns := b.Reader.Read(text, b.Now)
	return len(fields) > 0 || ns != 0 || startsLikeObject(bytes.TrimSpace(text))
}

// AppendPlain returns the record of an object for which [Builder.IsPlain] is true. If the record
// needs a marker, it is appended to the buffer. The second result is the buffer after that. For
// most objects, the record is the object itself, and the buffer is unchanged.
func AppendPlain(buffer, object []byte) (record, extended []byte) {
	if !needsBareMarker(object) {
		return object, buffer
	}
	extended = appendBare(buffer, object)
	return extended[len(buffer):], extended
}

// Append appends the record of an event to dst. The record may exceed line.MaxBytes or
// line.MaxDepth if the event does, so validate it with line.Scan.
func (b *Builder) Append(dst []byte, e Event) []byte {
	start := len(dst)
	dst = b.appendRecord(dst, &e, true)
	if len(dst)-start > line.MaxBytes {
		dst = b.appendRecord(dst[:start], &e, false)
	}
	return dst
}

// Release drops the Builder's references to events, and any large buffers. Call it before you put
// a Builder into a pool.
func (b *Builder) Release() {
	b.objects, b.derived = [1 + maxInnerObjects]object{}, nil
}

// appendRecord appends the record of an event. If derive is false, it leaves out the fields that
// are parsed from the event's text.
func (b *Builder) appendRecord(dst []byte, e *Event, derive bool) []byte {
	c := b.parse(e, derive)
	b.startRecord(&c, e)
	b.deriveFields(&c)
	b.deriveLevel(&c, e)
	timeKey, ns := b.deriveTime(&c, e)

	isObject := len(c.objects) > 0
	text, endsWithNewline := bytes.CutSuffix(e.Text, []byte("\n"))
	// isExact means that the object section reproduces the text, so the text is not stored twice.
	isExact := isObject && bytes.Equal(c.objects[0].raw, text) && bytes.IndexByte(text, '\n') < 0
	addsFields := timeKey != "" || len(e.Labels)+len(e.Metadata)+len(b.derived) > 0
	if isExact && !addsFields && !endsWithNewline {
		return appendBare(dst, text)
	}
	isExact = isExact && bytes.IndexByte(text, separator) < 0

	w := writer{buffer: append(dst, '{')}
	switch {
	case !isObject, !isExact && !derive:
		w.writeKey("msg")
		w.buffer = AppendString(w.buffer, e.Text)
		isObject = false
	case !isExact:
		b.taken["_text"] = true
		w.writeKey("_text")
		w.buffer = AppendString(w.buffer, e.Text)
	}
	if timeKey != "" {
		w.writeKey(timeKey)
		w.writeTime(ns)
	}
	if isObject {
		w.writeObjectSection(c.objects[0])
	} else {
		w.nextSection()
	}
	b.writeEnvelope(&w, e.Labels, Labels)
	b.writeEnvelope(&w, e.Metadata, Metadata)
	w.nextSection()
	if len(b.derived) > 0 {
		w.writeComma()
		w.buffer = append(w.buffer, b.derived...)
	}
	if isExact && endsWithNewline {
		return append(w.buffer, newlineEnding...)
	}
	return append(w.buffer, '}', separator)
}

// appendBare appends the record of an object to which nothing is added.
func appendBare(dst, object []byte) []byte {
	dst = append(dst, object...)
	if needsBareMarker(object) {
		dst = append(dst, bareMarker)
	}
	return dst
}

// needsBareMarker reports whether an object needs bareMarker to be recognized as an object. That is
// the case if it starts with textPrefix, because earlier versions stored text lines in that form.
// An object of the maximum length has no space for the marker. Such an object is read as a text
// line, and LogQL shows only its message.
func needsBareMarker(object []byte) bool {
	return bytes.HasPrefix(object, []byte(textPrefix)) && len(object) < line.MaxBytes
}

// startRecord resets the set of taken names, so that only the names of the line's own fields are
// taken. For a document, it also reserves IndexField, so that a field in the document's message
// cannot put the document into a second index.
func (b *Builder) startRecord(c *content, e *Event) {
	if b.taken == nil || len(b.taken) > maxReusedNames {
		b.taken = map[string]bool{}
	}
	clear(b.taken)
	b.outer, b.hasTime = nil, false
	if len(c.objects) > 0 {
		b.outer = c.objects[0].shape
	} else {
		b.taken["msg"] = true
	}
	b.hasIndex = e.IsDocument
}

func (b *Builder) isTaken(name string) bool {
	return b.taken[name] || b.outer != nil && b.outer.hasName(name) ||
		b.hasIndex && name == IndexField ||
		b.hasTime && slices.Contains(line.TimeFields, name)
}

// reserveName reserves a name and returns it. If the name is already taken, it is prefixed with the
// group and a dot.
func (b *Builder) reserveName(group Group, name string) string {
	if b.isTaken(name) {
		name = string(group) + "." + name
	}
	b.taken[name] = true
	return name
}

// deriveFields starts the derived section with the members of the inner objects and the fields of
// the text. It skips a field if the outer object has the same name and value, because that shows
// that the shipper has already parsed the field.
func (b *Builder) deriveFields(c *content) {
	w := writer{buffer: b.derived[:0]}
	var outer map[string][]byte // the members of the outer object; parsed at the first name clash
	add := func(name string, value []byte) {
		if b.outer != nil && b.outer.hasName(name) {
			if outer == nil {
				outer = c.objects[0].memberValues()
			}
			if bytes.Equal(outer[name], value) {
				return
			}
		}
		w.writeKey(b.reserveName("text", name))
		w.buffer = appendJSON(w.buffer, value)
	}
	for i := 1; i < len(c.objects); i++ {
		for m := range members(c.objects[i].raw) {
			add(string(m.key), m.value)
		}
	}
	var value []byte
	for _, f := range c.fields {
		if f.Number {
			value = append(value[:0], f.Value...)
		} else {
			value = AppendString(value[:0], strings.ToValidUTF8(f.Value, "\uFFFD"))
		}
		add(f.Name, value)
	}
	b.derived = w.buffer
}

// deriveLevel adds a level to the derived section. It usually adds the shipper's level. For a line
// in a syslog envelope, it adds the line's own level if that overrides the envelope's level. If the
// line already has a level field, deriveLevel only reserves the name "level", so that a label
// cannot override that field.
func (b *Builder) deriveLevel(c *content, e *Event) {
	level := cmp.Or(c.ownLevel, e.Level)
	isLevel := func(f Field) bool { return f.Name == "level" }
	if level == "" && !slices.ContainsFunc(e.Labels, isLevel) &&
		!slices.ContainsFunc(e.Metadata, isLevel) {
		return
	}
	overridesEnvelope := c.ownLevel != "" && !b.isTaken("level")
	if !overridesEnvelope && statedLevel(c.objects, c.fields) != "" {
		b.taken["level"] = true
		return
	}
	if level == "" {
		return
	}
	name := "level"
	if b.isTaken(name) { // the name is used by a field that is not a log level, such as a water level
		name = "severity"
	}
	w := writer{buffer: b.derived, hasMembers: len(b.derived) > 0}
	w.writeKey(b.reserveName(Metadata, name))
	b.derived = AppendString(w.buffer, level)
}

// deriveTime returns the record's time, and the key under which to write it in the head section.
// The key is empty if there is no time, or if parsing the line's own fields gives the same time.
// deriveTime also reserves the field names that could override the time.
func (b *Builder) deriveTime(c *content, e *Event) (key string, ns int64) {
	hasStamps := slices.ContainsFunc(c.objects, func(o object) bool { return len(o.stamps) > 0 })
	if e.Time == 0 && c.textTime == 0 && len(b.derived) == 0 && !b.Reader.HasTimeSettings() {
		b.hasTime = hasStamps // only the object can have a time, so there is no need to parse it
		return "", 0
	}
	ns = c.time(e, b.Reader.Clock(b.Now))
	switch {
	case ns == 0 || b.ownFieldsHaveTime(c, ns): // the head needs no time
	case hasStamps || b.isTaken("time") || b.isTaken("@timestamp"):
		// "@timestamp" has the highest precedence among the time fields. If the line has that field
		// too, the key in the head wins because it comes first.
		key = "@timestamp"
	default:
		key = "time"
	}
	b.hasTime = ns != 0
	return key, ns
}

// ownFieldsHaveTime reports whether parsing the line's own fields in UTC gives the time ns, and no
// derived field can override that time.
func (b *Builder) ownFieldsHaveTime(c *content, ns int64) bool {
	if len(c.objects) == 0 || c.objects[0].time(line.Clock{Now: b.Now}) != ns {
		return false
	}
	outer := c.objects[0]
	if len(b.derived) == 0 {
		return true
	}
	paths := slices.Clone(outer.paths)
	for _, o := range c.objects[1:] {
		paths = append(paths, o.paths...)
	}
	for _, f := range c.fields {
		paths = append(paths, f.Name)
	}
	stamps := line.TimeCells(paths)
	// The time field with the highest precedence must belong to the outer object.
	if stamps[0].Index >= len(outer.paths) || stamps[0].Nanos >= len(outer.paths) {
		return false
	}
	first, _ := line.Clock{Now: b.Now}.LineTime(outer.raw, outer.cells, stamps[:1])
	return first == ns
}

// writeEnvelope writes the next section, which holds the labels or the metadata.
func (b *Builder) writeEnvelope(w *writer, fields []Field, section Group) {
	w.nextSection()
	for _, f := range fields {
		name := f.Name
		if name != IndexField || section != Metadata {
			name = b.reserveName(cmp.Or(f.Group, section), name)
		}
		w.writeComma()
		// A space before the key marks the field as renamed.
		if name != f.Name {
			w.buffer = append(w.buffer, ' ')
		}
		w.buffer = append(AppendString(w.buffer, name), ':')
		w.buffer = appendJSON(w.buffer, f.Value)
	}
}

// writer appends the members of an object, and the commas between them.
type writer struct {
	buffer     []byte
	hasMembers bool
}

// writeComma writes the comma before a member, unless it is the first member.
func (w *writer) writeComma() {
	if w.hasMembers {
		w.buffer = append(w.buffer, ',')
	}
	w.hasMembers = true
}

func (w *writer) writeKey(name string) {
	w.writeComma()
	w.buffer = append(AppendString(w.buffer, name), ':')
}

func (w *writer) writeTime(ns int64) {
	w.buffer = append(w.buffer, '"')
	w.buffer = time.Unix(0, ns).UTC().AppendFormat(w.buffer, time.RFC3339Nano)
	w.buffer = append(w.buffer, '"')
}

func (w *writer) nextSection() {
	w.buffer = append(w.buffer, separator)
}

// writeObjectSection ends the head section and writes the members of o. The comma before them is
// written in the head, so that the object section has only the line's own bytes.
func (w *writer) writeObjectSection(o object) {
	if len(o.cells) > 0 {
		w.writeComma()
	}
	w.nextSection()
	w.buffer = appendJSON(w.buffer, o.raw[1:len(o.raw)-1])
}
