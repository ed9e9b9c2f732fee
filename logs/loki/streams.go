package loki

import (
	"bytes"
	"maps"
	"slices"
	"strconv"
	"strings"

	"dongne/logs/api"
	"dongne/logs/line"
	"dongne/logs/store"
)

// entry is a line as Loki's clients know it: a time, a text, and labels.
type entry struct {
	ns       int64
	text     string
	labels   map[string]string // of its stream
	metadata map[string]string // what stands beside a text
	parsed   map[string]string // what a parser took out of it
}

// viewer makes entries of lines.
type viewer struct {
	asked  *lines
	labels []string // fields that are labels, sorted
	cells  []line.Cell
}

// textKey begins a line that came as a text: package ship puts that first.
const textKey = `{"msg":"`

// entry returns what a client sees of a line: the text that was sent, or the object as it is.
func (v *viewer) entry(hit store.Hit) entry {
	e := entry{ns: hit.Time, text: string(hit.Line), labels: map[string]string{}, metadata: map[string]string{}, parsed: map[string]string{}}
	var err error
	if v.cells, err = line.Scan(hit.Line, v.cells[:0]); err != nil {
		return e // it was scanned when it came
	}
	isText := bytes.HasPrefix(hit.Line, []byte(textKey))
	all, paths := map[string]string{}, line.Paths(hit.Line, v.cells)
	for i, path := range paths {
		value, label := textOf(hit.Line, v.cells[i]), labelName(path)
		if _, twice := all[label]; twice {
			continue
		}
		all[label] = value
		_, isLabel := slices.BinarySearch(v.labels, path)
		switch {
		case i == 0 && isText:
			e.text = value
		case value == "" || path == level || v.asked.hidden(label) || slices.Contains(line.TimeFields, path):
		case isLabel:
			e.labels[label] = value
		case isText:
			e.metadata[label] = value
		case v.asked.extracted:
			e.parsed[label] = value
		}
	}
	if value := levelOf(hit.Line, v.cells, paths); value != "" {
		if all[level] = value; !v.asked.hidden(level) {
			e.labels[level] = value
		}
	}
	if v.asked.format != nil {
		e.text = v.format(all)
	}
	if v.asked.plain {
		e.text = string(line.Uncoloured([]byte(e.text)))
	}
	return e
}

func levelOf(raw []byte, cells []line.Cell, paths []string) string {
	which, texts := line.LevelCells(paths)
	return line.Level(raw, cells, which, texts)
}

// textOf returns what a value says; null, [] and {} say nothing.
func textOf(raw []byte, cell line.Cell) string {
	switch value := raw[cell.Start:cell.End]; cell.Kind {
	case line.String:
		return string(line.Plain(value, nil))
	case line.Null, line.Empty:
		return ""
	default:
		return string(value)
	}
}

// format makes the text of line_format.
func (v *viewer) format(all map[string]string) string {
	var b strings.Builder
	for _, p := range v.asked.format {
		b.WriteString(p.words)
		if value, ok := all[p.label]; ok {
			b.WriteString(value)
		} else if path, ok := v.asked.alias[p.label]; ok {
			b.WriteString(all[labelName(path)])
		}
	}
	return b.String()
}

// streams are entries by the labels of their streams, in the order in which these come first.
type streams struct {
	order  []string // labels as JSON
	values map[string][]byte
}

// streamsOf puts lines into streams. A client that asks for categories gets metadata and what was parsed beside each line; for all others
// they are labels, too.
func (v *viewer) streamsOf(hits []store.Hit, categories bool) *streams {
	s := &streams{values: map[string][]byte{}}
	for _, hit := range hits {
		e := v.entry(hit)
		if !categories {
			maps.Copy(e.labels, e.metadata)
			maps.Copy(e.labels, e.parsed)
		}
		key := key(e.labels)
		b, known := s.values[key]
		if !known {
			s.order = append(s.order, key)
		} else {
			b = append(b, ',')
		}
		b = strconv.AppendInt(append(b, `["`...), e.ns, 10)
		b = api.AppendJSON(append(b, `",`...), e.text)
		if categories {
			beside := map[string]map[string]string{"structuredMetadata": e.metadata, "parsed": e.parsed}
			maps.DeleteFunc(beside, func(_ string, labels map[string]string) bool { return len(labels) == 0 })
			b = api.AppendJSON(append(b, ','), beside)
		}
		s.values[key] = append(b, ']')
	}
	return s
}

// append appends them as JSON.
func (s *streams) append(b []byte) []byte {
	b = append(b, '[')
	for i, labels := range s.order {
		if i > 0 {
			b = append(b, ',')
		}
		b = append(append(b, `{"stream":`...), labels...)
		b = append(append(append(b, `,"values":[`...), s.values[labels]...), `]}`...)
	}
	return append(b, ']')
}
