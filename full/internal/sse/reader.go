package sse

import (
	"bufio"
	"cmp"
	"fmt"
	"io"
	"strings"
)

// An Event holds the fields between two empty lines. A field that was absent is empty.
type Event struct {
	ID   string
	Name string // the field "event"
	Data string // the data fields, joined by \n
}

// A Reader reads a stream whose lines end in \n or \r\n.
type Reader struct {
	lines    *bufio.Scanner
	maxBytes int
}

// NewReader returns a Reader for r. maxBytes limits both the length of a line and the total data of
// one event.
func NewReader(r io.Reader, maxBytes int) *Reader {
	lines := bufio.NewScanner(r)
	lines.Buffer(nil, maxBytes)
	return &Reader{lines, maxBytes}
}

// Next returns the next event that has an id, a name or data. It skips comments and other fields.
// At the end of the stream it returns io.EOF, and drops an event that lacks its final empty line.
// It also returns an error if reading fails or if the event is too large.
func (r *Reader) Next() (Event, error) {
	var e Event
	var data []byte
	for r.lines.Scan() {
		line := r.lines.Text()
		field, value, _ := strings.Cut(line, ":")
		value = strings.TrimPrefix(value, " ")
		switch {
		case line == "":
			e.Data = strings.TrimSuffix(string(data), "\n")
			if e != (Event{}) {
				return e, nil
			}
			data = nil
		case field == "id":
			e.ID = value
		case field == "event":
			e.Name = value
		case field == "data":
			data = append(data, value...)
			data = append(data, '\n')
			if len(data) > r.maxBytes {
				return Event{}, fmt.Errorf("sse: an event exceeds the limit of %d bytes", r.maxBytes)
			}
		}
	}
	return Event{}, cmp.Or(r.lines.Err(), io.EOF)
}
