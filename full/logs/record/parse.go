package record

import (
	"bytes"
	"cmp"
	"time"

	"dongne/full/logs/format"
	"dongne/full/logs/line"
)

// maxInnerObjects limits the depth to which JSON objects are parsed if each one is encoded as a
// string inside the previous object.
const maxInnerObjects = 3

// object is a JSON object that line.Scan has accepted.
type object struct {
	*shape
	raw   []byte
	cells []line.Cell
}

// content is a parsed line. It has a list of JSON objects, each encoded as a string inside the
// previous object, and at most one plain text. The text is the line itself, or a string in the last
// object.
type content struct {
	objects  []object
	fields   []format.Field // parsed from the text
	text     []byte         // set only if it was parsed
	textTime int64          // parsed from the text, or 0

	ownLevel string // the inner line's level, if it overrides a syslog envelope's level
}

// parse returns the content of an event's text. If derive is false, it only checks whether the text
// is an object. The content is valid until the next call.
func (b *Builder) parse(e *Event, derive bool) content {
	c := content{objects: b.objects[:0]}
	text, readFormats := e.Text, derive
	isEnvelope := false
	for text != nil && len(c.objects) < len(b.objects) {
		o, ok := b.scanObject(e, text, len(c.objects))
		if !ok {
			if readFormats {
				c.text = text
				c.fields, c.textTime = b.Reader.Read(text, b.Now)
			}
			break
		}
		if derive && len(c.objects) == 0 && o.isSyslog(e) {
			isEnvelope = true
			o = b.decodeMessage(o)
		}
		c.objects = append(c.objects, o)
		if !derive {
			break
		}
		text, readFormats = o.innerLine(e.IsDocument && len(c.objects) == 1)
	}
	if isEnvelope {
		b.preferOwnLevel(&c)
	}
	return c
}

// scanObject returns text as an object, if it is one. It reuses the memory of b.objects[depth].
func (b *Builder) scanObject(e *Event, text []byte, depth int) (o object, ok bool) {
	o.raw = bytes.TrimSpace(text)
	if len(o.raw) == 0 || o.raw[0] != '{' {
		return o, false
	}
	var err error
	o.cells = b.objects[depth].cells[:0]
	if depth == 0 && e.Cells != nil && len(o.raw) == len(text) {
		o.cells = append(o.cells, e.Cells...)
	} else {
		o.cells, err = line.Scan(o.raw, o.cells)
	}
	if err != nil {
		return o, false
	}
	o.shape = b.shapes.get(o.raw, o.cells)
	return o, true
}

// innerLine returns the line that an object carries in a string, or nil if there is none. If that
// line is not JSON, readFormats reports whether to parse it as text. Text in the field "msg" is
// parsed only if the object is an Elasticsearch document.
func (o object) innerLine(isDocument bool) (text []byte, readFormats bool) {
	for i, path := range o.paths {
		if o.cells[i].Kind != line.String || !line.CarriesLine(path) {
			continue
		}
		value := o.raw[o.cells[i].Start:o.cells[i].End]
		if isDocument { // rsyslog starts the message with the space after the syslog tag
			value = bytes.TrimLeft(value, " ")
		}
		isText := path != "msg" || isDocument
		if startsLikeObject(value) {
			return line.Unescape(value, nil), isText
		}
		if isText && (text == nil || path == "log") {
			text = line.Unescape(value, nil)
		}
	}
	return text, true
}

// memberValues returns the value of each top-level key, as JSON.
func (o object) memberValues() map[string][]byte {
	values := map[string][]byte{}
	for m := range members(o.raw) {
		values[string(m.key)] = m.value
	}
	return values
}

// startsLikeObject reports whether the content of a JSON string may be a JSON object.
func startsLikeObject(value []byte) bool {
	return len(value) > 0 && value[0] == '{'
}

// oddZone is one second ahead of UTC. It is used to detect whether a timestamp specifies its own
// zone. Such a timestamp parses to the same time with UTC and with oddZone as the default zone.
var oddZone = time.FixedZone("", 1)

// time returns the time of a record, or 0 if it has none. The package comment has the rules.
func (c *content) time(e *Event, clock line.Clock) int64 {
	for _, o := range c.objects {
		ns := o.time(clock)
		if ns != 0 && (e.Time == 0 || o.hasZone(clock)) {
			return ns
		}
	}
	if e.IsObservedTime && c.textHasZone(clock) {
		return c.textTime
	}
	return cmp.Or(e.Time, c.textTime)
}

// textHasZone reports whether the text has a timestamp that is the same in every zone.
func (c *content) textHasZone(clock line.Clock) bool {
	if c.textTime == 0 {
		return false
	}
	clock.Zone = oddZone
	found, _ := clock.Find(line.StripColors(c.text))
	return found.Time == c.textTime
}

// time returns the time in the object's fields, or 0 if there is none.
func (o object) time(clock line.Clock) int64 {
	ns, _ := clock.LineTime(o.raw, o.cells, o.stamps)
	return ns
}

// hasZone reports whether the object's time is the same in every zone.
func (o object) hasZone(clock line.Clock) bool {
	utc, odd := clock, clock
	utc.Zone, odd.Zone = nil, oddZone
	return o.time(utc) == o.time(odd)
}

// statedLevel returns the level in the first level field of the objects, or else in the given
// fields of a text. It returns "" if there is none.
func statedLevel(objects []object, fields []format.Field) string {
	for _, o := range objects {
		if level := line.Level(o.raw, o.cells, o.levelCells[:o.levelFieldCount]); level != "" {
			return level
		}
	}
	return format.Level(fields)
}
