package ship

import (
	"bytes"
	"strings"

	"dongne/logs/format"
	"dongne/logs/line"
)

// pushed is a line as senders have it who know more than its text: its time, the labels of its stream, and structured metadata of its own.
type pushed struct {
	ns           int64 // Unix; 0: not known
	text         []byte
	labels, meta []label
}

// label has its value as JSON.
type label struct {
	name  string
	value []byte
}

// lineOf makes a line of p: the text if it is an object, or else one with the text as msg, and with what format.Reader reads in it. The labels and
// the metadata are fields of it; one whose name is taken goes to labels.name or metadata.name, and what the text says to text.name. An object's own
// time comes before p's, but that before a text's, which may be of any zone.
func (b *batch) lineOf(p pushed) []byte {
	begin := len(b.made)
	p.text = b.decodeText(p.text)
	object := escapeJSON(bytes.TrimSpace(p.text))
	var said []format.Field
	if b.object(object) {
		b.names()
		timed := b.takeNames(object, line.Paths(object, b.cells))
		if timed {
			p.ns = 0
		}
		b.made = appendOpen(b.made, object)
	} else {
		b.names("msg")
		b.made = appendText(append(b.made, `{"msg":`...), p.text)
		var ns int64
		if said, ns = b.reader.Read(p.text, b.now); p.ns == 0 {
			p.ns = ns
		}
	}
	if p.ns != 0 {
		key := "time"
		if b.keys[key] { // with something else in it
			key = "@timestamp"
		}
		b.keys[key] = true
		b.made = appendTime(appendKey(b.made, key), p.ns)
	}
	for _, l := range p.labels {
		b.made = append(appendKey(b.made, b.name("labels", l.name)), l.value...)
	}
	for _, l := range p.meta {
		b.made = append(appendKey(b.made, b.name("metadata", l.name)), l.value...)
	}
	b.appendSaid(said)
	b.made = append(b.made, '}')
	return oneLine(b.made[begin:])
}

// takeNames reserves the top-level names of the object that was scanned last, and reports whether
// the object contains its time.
func (b *batch) takeNames(object []byte, paths []string) (timed bool) {
	for _, path := range paths {
		top, _, _ := strings.Cut(path, ".")
		b.keys[top] = true
	}
	_, timed = b.clock().Written(object, b.cells, line.Stamps(paths))
	return timed
}

// appendSaid adds what a text says to the line that is being made.
func (b *batch) appendSaid(fields []format.Field) {
	for _, f := range fields {
		b.made = appendKey(b.made, b.name("text", f.Name))
		if f.Number {
			b.made = append(b.made, f.Value...)
		} else {
			b.made = appendText(b.made, []byte(f.Value))
		}
	}
}

func (b *batch) clock() line.Clock { return line.Clock{Zone: b.reader.Zone(), Now: b.now} }

// zoned returns a line with the time that it says, if that is of the sender's zone without saying so, at its head in UTC.
func (b *batch) zoned(raw []byte) []byte {
	stamps := line.Stamps(line.Paths(raw, b.cells))
	there, ok := b.clock().Written(raw, b.cells, stamps)
	if here, _ := (line.Clock{Now: b.now}).Written(raw, b.cells, stamps); !ok || here == there {
		return raw
	}
	begin := len(b.made)
	b.made = appendTime(append(b.made, `{"@timestamp":`...), there)
	b.made = append(append(b.made, ','), bytes.TrimLeft(raw, "{ \t\r\n")...)
	return b.made[begin:]
}
