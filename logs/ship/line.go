package ship

import (
	"bytes"
	"regexp"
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

// contained is a line of a file that Kubernetes' container runtimes write (its CRI log format): time, stream, whether it is whole, and the text.
var contained = regexp.MustCompile(`^(\d{4}-\d\d-\d\dT[\d:.]+(?:Z|[+-]\d\d:\d\d)) (stdout|stderr) [FP] `)

// unwrapped returns the line that a container wrote, out of the one in which CRI or Docker (json-file) keeps it.
func (b *batch) unwrapped(raw []byte) (p pushed, ok bool) {
	if m := contained.FindSubmatch(raw); m != nil {
		ns, _ := line.Time(line.String, m[1])
		return pushed{ns, raw[len(m[0]):], []label{{"stream", appendString(nil, m[2])}}, nil}, true
	}
	if !bytes.HasPrefix(raw, []byte(`{"log":"`)) || !b.object(raw) {
		return p, false
	}
	for i, path := range line.Paths(raw, b.cells) {
		cell := b.cells[i]
		text := raw[cell.Start:cell.End]
		switch {
		case cell.Kind != line.String:
			return p, false
		case path == "log":
			p.text = bytes.TrimRight(line.Plain(text, nil), "\r\n")
		case path == "time":
			p.ns, _ = line.Time(line.String, text)
		case path == "stream" || strings.HasPrefix(path, "attrs."):
			p.labels = append(p.labels, label{path, raw[cell.Start-1 : cell.End+1]})
		default:
			return p, false
		}
	}
	return p, p.ns != 0 && len(p.labels) > 0
}

// exception is how Python's stack traces end.
var exception = regexp.MustCompile(`^[A-Za-z_][\w.]*(:|\s*$)`)

// joined returns how much of data is one text: its first line, of which n bytes are known, and those that belong to it.
func joined(data []byte, n int) int {
	traced := bytes.HasPrefix(data, []byte("Traceback"))
	for n < len(data) {
		next, _, _ := bytes.Cut(data[n:], []byte("\n"))
		object := bytes.HasPrefix(bytes.TrimSpace(next), []byte("{")) && bytes.HasSuffix(bytes.TrimSpace(next), []byte("}"))
		switch {
		case n+len(next) > line.BytesMax/2 || object: // in JSON it may be longer
			return n
		case format.Continues(next):
			traced = traced || bytes.HasPrefix(next, []byte("Traceback"))
		case traced && exception.Match(next):
			traced = false
		default:
			return n
		}
		n = min(n+len(next)+1, len(data))
	}
	return n
}
