package record

import (
	"bytes"

	"dongne/full/logs/line"
)

// Label is a field as LogQL sees it, with its LogQL name and its value as plain text.
type Label = struct{ Name, Value []byte }

// Entry is a decoded record. It is valid until the next call of [Viewer.View], and only while the
// record is unchanged.
type Entry struct {
	Text     []byte // the original line, byte for byte
	IsObject bool   // Text is a JSON object

	// Labels and Metadata are the fields that the shipper declared. They are empty in records of
	// earlier versions. If a field's value is an object, each of its members becomes a separate
	// label. If the value is an array, the label has the array's JSON text.
	Labels, Metadata []Label

	raw           []byte
	textEnd       int // the offset in raw after the quoted text, or 0
	envelopeStart int // raw[envelopeStart:envelopeEnd] holds the labels and the metadata
	envelopeEnd   int

	shape  *shape // nil until scan is called
	cells  []line.Cell
	shapes shapeCache
	// lastLabels caches the most recent labels section. The section's text is in lastLabels.raw,
	// and the parsed labels are in lastLabels.Labels.
	lastLabels *Entry
	fields     []Label
	buffer     []byte // holds names and values that are not slices of raw
}

// Viewer decodes records. The zero value is ready to use. It reuses its memory, so each goroutine
// needs its own.
type Viewer struct{ entry Entry }

// View returns the entry of a stored record, which must be a valid JSON object.
func (v *Viewer) View(raw []byte) *Entry {
	e := &v.entry
	e.raw, e.shape, e.buffer = raw, nil, e.buffer[:0]
	e.Labels, e.Metadata = e.Labels[:0], e.Metadata[:0]
	e.textEnd, e.envelopeStart, e.envelopeEnd = 0, 0, 0
	e.IsObject = true
	switch {
	case hasSections(raw):
		e.readSections()
	case raw[len(raw)-1] == bareMarker:
		e.Text = raw[:len(raw)-1]
	case bytes.HasPrefix(raw, []byte(textPrefix)):
		e.readQuotedText(textPrefix)
		e.IsObject = false
	default:
		e.Text = raw
	}
	return e
}

func (e *Entry) readSections() {
	var sections [derivedSection][]byte
	rest := e.raw
	for i := range sections {
		sections[i], rest, _ = bytes.Cut(rest, []byte{separator})
	}
	e.envelopeStart = len(sections[headSection]) + 1 + len(sections[objectSection])
	e.envelopeEnd = len(e.raw) - len(rest)

	switch {
	case bytes.HasPrefix(e.raw, []byte(textPrefix)):
		e.readQuotedText(textPrefix)
		e.IsObject = false
	case bytes.HasPrefix(e.raw, []byte(exactPrefix)):
		e.readQuotedText(exactPrefix)
	default:
		e.buffer = append(e.buffer, '{')
		e.buffer = append(e.buffer, sections[objectSection]...)
		e.buffer = append(e.buffer, '}')
		if bytes.HasSuffix(e.raw, []byte(newlineEnding)) {
			e.buffer = append(e.buffer, '\n')
		}
		e.Text = e.bufferFrom(0)
	}
	e.Labels = append(e.Labels, e.streamLabels(sections[labelsSection])...)
	e.Metadata = e.appendSection(e.Metadata, sections[metadataSection])
}

// streamLabels returns the labels in a labels section. Consecutive records usually belong to the
// same stream, so it parses a section only if it differs from the previous one.
func (e *Entry) streamLabels(section []byte) []Label {
	if e.lastLabels == nil {
		e.lastLabels = &Entry{}
	}
	if s := e.lastLabels; !bytes.Equal(s.raw, section) {
		s.raw, s.buffer = append(s.raw[:0], section...), s.buffer[:0]
		s.Labels = s.appendSection(s.Labels[:0], s.raw)
	}
	return e.lastLabels.Labels
}

// readQuotedText sets Text to the string whose opening quote is the last byte of prefix.
func (e *Entry) readQuotedText(prefix string) {
	quote := len(prefix) - 1
	e.textEnd = quote + stringLength(e.raw[quote:])
	e.Text = e.unescape(e.raw[quote+1 : e.textEnd-1])
}

// appendSection appends the labels in a section, under the names that the shipper gave them.
func (e *Entry) appendSection(labels []Label, section []byte) []Label {
	for m := range members(section) {
		if m.afterSpace {
			_, m.key, _ = bytes.Cut(m.key, []byte("."))
		}
		start := len(e.buffer)
		e.buffer = appendLabelName(e.buffer, m.key, true)
		labels = e.appendLabel(labels, e.bufferFrom(start), m.value)
	}
	return labels
}

// appendLabel appends the label for a JSON value, or one label for each member of an object.
func (e *Entry) appendLabel(labels []Label, name, value []byte) []Label {
	switch value[0] {
	case '{':
		for m := range members(value) {
			start := len(e.buffer)
			e.buffer = append(e.buffer, name...)
			e.buffer = append(e.buffer, '_')
			e.buffer = appendLabelName(e.buffer, m.key, false)
			labels = e.appendLabel(labels, e.bufferFrom(start), m.value)
		}
		return labels
	case '"':
		value = e.unescape(value[1 : len(value)-1])
	case 'n': // null
		value = nil
	}
	return append(labels, Label{name, value})
}

// Level returns the level of the line, which is one of line.Levels, or "" if it has none.
func (e *Entry) Level() string {
	e.scan()
	return line.Level(e.raw, e.cells, e.shape.levelCells)
}

// Field returns the value of the first field with the given LogQL name. It ignores the labels and
// the metadata. For the names "level" and "detected_level", it returns [Entry.Level] if the line
// has a level. The values null, [] and {} count as missing.
func (e *Entry) Field(name string) (value []byte, ok bool) {
	e.scan()
	if name == "level" || name == "detected_level" {
		if level := e.Level(); level != "" {
			return e.copyToBuffer(level), true
		}
	}
	for i, candidate := range e.shape.labelNames() {
		if candidate == name && e.isField(e.cells[i]) {
			return e.cellValue(e.cells[i]), true
		}
	}
	return nil, false
}

// Fields returns the record's values in their stored order, except for the labels, the metadata and
// the quoted text. A name occurs several times if it has several values, as in an array.
func (e *Entry) Fields() []Label {
	e.scan()
	e.fields = e.fields[:0]
	for i, name := range e.shape.labelNames() {
		if cell := e.cells[i]; int(cell.Start) >= e.textEnd && e.isField(cell) {
			e.fields = append(e.fields, Label{e.copyToBuffer(name), e.cellValue(cell)})
		}
	}
	return e.fields
}

func (e *Entry) scan() {
	if e.shape == nil {
		e.cells, _ = line.Scan(e.raw, e.cells[:0]) // the record was validated before it was stored
		e.shape = e.shapes.get(e.raw, e.cells)
	}
}

// isField reports whether a cell has a value, and is outside the envelope.
func (e *Entry) isField(cell line.Cell) bool {
	inEnvelope := int(cell.Start) >= e.envelopeStart && int(cell.Start) < e.envelopeEnd
	return !inEnvelope && cell.Kind != line.Null && cell.Kind != line.Empty
}

func (e *Entry) cellValue(cell line.Cell) []byte {
	return e.unescape(e.raw[cell.Start:cell.End])
}

// unescape resolves the escapes in the content of a JSON string.
func (e *Entry) unescape(text []byte) []byte {
	if bytes.IndexByte(text, '\\') < 0 {
		return text
	}
	start := len(e.buffer)
	e.buffer = append(e.buffer, line.Unescape(text, e.buffer[start:])...)
	return e.bufferFrom(start)
}

func (e *Entry) copyToBuffer(text string) []byte {
	start := len(e.buffer)
	e.buffer = append(e.buffer, text...)
	return e.bufferFrom(start)
}

// bufferFrom returns the buffer from start to its end. The result has no spare capacity, so
// appending to it cannot overwrite bytes that are added to the buffer later.
func (e *Entry) bufferFrom(start int) []byte {
	return e.buffer[start:len(e.buffer):len(e.buffer)]
}
