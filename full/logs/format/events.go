package format

import (
	"bytes"
	"iter"
	"slices"
	"time"

	"dongne/full/logs/line"
)

const (
	maxEventLines = 1000
	maxEventBytes = 256 << 10 // from the start of an event to its last line, including envelopes
	maxLineBytes  = 512 << 10 // for a line that a container runtime split into parts, including envelopes
	maxStreams    = 64        // the number of container streams that are tracked at the same time

	// maxPause is the longest pause between two lines of an event. It applies only to lines whose
	// times a container runtime recorded.
	maxPause = int64(5 * time.Second)

	// JSONSeparators may appear between JSON objects, so that arrays of objects are accepted too.
	JSONSeparators = " \t\r\n,[]"
)

var byteOrderMark = []byte("\uFEFF")

// Event is one log event of a file: a line, and the lines that continue it.
type Event struct {
	// Text has the event's lines, separated by "\n" and without container envelopes.
	Text []byte
	// Start and End are the offsets of the event in the file. The events of different container
	// streams can overlap.
	Start, End int
	// Time is the time that the container runtime recorded, in Unix ns. If no runtime recorded a
	// time and Text has no timestamp either, Time is the time of the previous event. In all other
	// cases, Time is 0.
	Time int64
	// Labels are the fields of the container envelope, such as stream.
	Labels []Field
	// JSON reports that Text looks like one or more JSON objects without an envelope. They have not
	// been validated.
	JSON bool
	// AmbiguousTime is the event's timestamp if the order of its day and month is unknown.
	AmbiguousTime []byte

	inheritsTime bool // Time is from the previous event
}

// Events splits text into events, and yields them in the order of their first lines. now is the
// time of arrival in Unix ns. The rules apply to each container stream separately:
//
//   - A JSON object on a line of its own is an event.
//   - A line with a timestamp starts an event, and so does the report of a crash, such as a panic.
//     As an exception, a Python traceback continues an event whose level is warn or higher.
//   - A line that starts with a level or a time of day also starts an event.
//   - Any other line continues an event that has a timestamp.
//   - It continues an event without a timestamp only if it is indented or part of a stack trace.
//   - An event ends at maxEventLines, maxEventBytes or maxPause.
//
// Blank lines between events are dropped.
func (r *Reader) Events(text []byte, now int64) iter.Seq[Event] {
	return func(yield func(Event) bool) {
		s := splitter{reader: r, file: text, now: now, yield: yield}
		s.split()
		s.flush(true)
	}
}

// Cut returns the length of a prefix of text that contains only complete events. An event is
// complete if no text that is appended later can continue it. If possible, Cut cuts just before an
// event with its own timestamp, so that no event is separated from the event whose time it
// inherits. Cut assumes that no container's line is older than the line before it.
//
// If there is no such prefix, Cut returns 0. If the text is also longer than any event can be, Cut
// instead returns the length of all its complete lines.
func (r *Reader) Cut(text []byte, now int64) int {
	lines := text[:bytes.LastIndexByte(text, '\n')+1]
	var cut, independentCut, end int
	consider := func(e Event) bool {
		// Cut only before an event that does not overlap an earlier one.
		if e.Start >= end {
			cut = e.Start
			if !e.inheritsTime {
				independentCut = e.Start
			}
		}
		end = max(end, e.End)
		return true
	}
	s := splitter{reader: r, file: lines, now: now, yield: consider, growing: true}
	s.split()
	if len(s.queue) > 0 {
		consider(s.queue[0].Event)
	}
	switch {
	case independentCut > 0:
		return independentCut
	case cut == 0 && len(text) >= maxLineBytes:
		return len(lines)
	}
	return cut
}

// HasPartialLine reports whether text has a line that a container runtime split into parts, and
// whose last part is still missing.
func (r *Reader) HasPartialLine(text []byte, now int64) bool {
	lines := text[:bytes.LastIndexByte(text, '\n')+1]
	s := splitter{reader: r, file: lines, now: now, yield: func(Event) bool { return true }}
	s.split()
	return slices.ContainsFunc(s.streams, func(source *stream) bool {
		return source.parts != nil && s.isOpen(source.parts)
	})
}

// splitter holds the state of one call to Events or Cut.
type splitter struct {
	reader  *Reader
	file    []byte
	now     int64
	growing bool // more text may be appended to file
	yield   func(Event) bool
	stopped bool // yield returned false

	offset       int             // the end of the current line
	noJSONBefore int             // no JSON starts between the current line and this offset
	latestTime   int64           // the last time that a container runtime recorded
	queue        []*pendingEvent // events that were not yielded yet, in the order of their first lines
	streams      []*stream
	cells        []line.Cell
}

// stream holds the state of one container stream. The lines without an envelope form a stream too,
// whose name is "".
type stream struct {
	name  string
	event *pendingEvent // the last event
	parts *pendingEvent // a line whose last part has not arrived

	// previous is the text of the last event that might have a timestamp. That text is parsed only
	// when a later event needs to inherit its time. The time is then stored in previousTime, and
	// previous becomes nil.
	previous     []byte
	previousTime int64
}

// pendingEvent is an event that later lines may continue.
type pendingEvent struct {
	Event
	closed       bool
	partial      bool // Text is the first parts of a line
	copied       bool // Text is not a slice of the file
	lines        int
	blanks       int   // blank lines after the last line
	lastLineTime int64 // the time that the container runtime recorded for the last line
	stamp        stamp
	trace        trace
}

func (s *splitter) split() {
	afterJSON := false
	source := s.findStream("")
	for s.offset < len(s.file) && !s.stopped {
		start := s.offset
		text, _, _ := bytes.Cut(s.file[start:], []byte("\n"))
		s.offset = min(start+len(text)+1, len(s.file))
		text = bytes.TrimSuffix(bytes.TrimPrefix(text, byteOrderMark), []byte("\r"))
		out := s.unwrap(text, start)
		if out.stream == "" && s.continuesNamed(source, text) {
			out.stream = source.name
		}
		source = s.findStream(out.stream)
		trimmed := bytes.TrimSpace(text)
		switch {
		case out.stream != "":
			s.addPart(source, out, start)
		case afterJSON && string(trimmed) == "]": // it closes an array that started in an earlier batch
		case s.addJSON(source, text, start):
			afterJSON = true
		case s.growing && string(trimmed) == "{" && len(s.file)-start < maxEventBytes:
			s.addLine(source, out, start)
			return // the rest of the object may not have been written yet
		default:
			s.addLine(source, out, start)
			afterJSON = afterJSON && len(trimmed) == 0
		}
		s.flush(false)
	}
}

// findStream returns the stream with the given name, and creates the stream if necessary.
func (s *splitter) findStream(name string) *stream {
	for _, known := range s.streams {
		if known.name == name {
			return known
		}
	}
	if len(s.streams) == maxStreams {
		s.streams = slices.Delete(s.streams, 0, 1)
	}
	created := &stream{name: name}
	s.streams = append(s.streams, created)
	return created
}

// flush yields the complete events at the head of the queue. If includeOpen is true, it also yields
// the events that are still open.
func (s *splitter) flush(includeOpen bool) {
	done := 0
	for _, e := range s.queue {
		// Only Cut trusts the time of another stream, or a quiet stream would hold back the rest.
		isComplete := !s.isOpen(e) || s.growing && s.hasPaused(e)
		if s.stopped || !includeOpen && !isComplete {
			break
		}
		e.closed = true
		if e.lines > 0 {
			s.stopped = !s.yield(e.Event)
		}
		done++
	}
	if done == len(s.queue) {
		s.queue = s.queue[:0]
	} else {
		s.queue = s.queue[done:]
	}
}

// isOpen reports whether the event has not been closed, and has room for the current line.
func (s *splitter) isOpen(e *pendingEvent) bool {
	switch {
	case e.closed:
		return false
	case e.partial:
		return s.offset-e.Start <= maxLineBytes
	}
	return e.lines+e.blanks < maxEventLines && s.offset-e.Start <= maxEventBytes
}

// hasPaused reports whether the latest line from a container is too late to continue the event.
func (s *splitter) hasPaused(e *pendingEvent) bool {
	return e.lastLineTime != 0 && s.latestTime-e.lastLineTime > maxPause
}

// addJSON adds the JSON objects that start on the current line, which has no envelope, and reports
// whether there are any. An object can span several lines, except while an event with a timestamp
// is open.
func (s *splitter) addJSON(source *stream, text []byte, start int) bool {
	trimmed := bytes.TrimSpace(text)
	if len(trimmed) == 0 || trimmed[0] != '{' && trimmed[0] != '[' {
		return false
	}
	inEvent := source.event != nil && s.isOpen(source.event) && source.event.stamp != noStamp
	if inEvent && text[0] != '{' {
		return false
	}
	// In a file of JSON lines, the next line starts an object too. Skipping findObjectsEnd in that
	// case avoids scanning each line twice.
	rest := s.file[s.offset:]
	isSingleLineObject := looksLikeObject(trimmed) && (len(rest) == 0 || rest[0] == '{')
	if !isSingleLineObject {
		first := len(s.file) - len(bytes.TrimPrefix(s.file[start:], byteOrderMark))
		end := s.findObjectsEnd(first)
		switch {
		case end > s.offset && !inEvent:
			trimmed = bytes.TrimSpace(s.file[first:end])
			s.offset = end
		case end != s.offset && !looksLikeObject(trimmed):
			return false
		}
	}
	source.closeEvent()
	source.previous = trimmed
	event := Event{Text: trimmed, Start: start, End: s.offset, JSON: true}
	if len(s.queue) == 0 {
		s.stopped = !s.yield(event)
	} else {
		s.queue = append(s.queue, &pendingEvent{Event: event, closed: true, lines: 1})
	}
	return true
}

// findObjectsEnd measures the JSON objects at the file offset start, and returns their end offset.
// It returns start if no object begins there. It remembers how far a failed scan got, because
// repeating that scan from each of the following lines would take quadratic time.
func (s *splitter) findObjectsEnd(start int) int {
	if start < s.noJSONBefore {
		return start
	}
	length, ok := measureObjects(s.file[start:])
	if !ok {
		s.noJSONBefore = start + length
		return start
	}
	return start + length
}

// looksLikeObject reports whether text starts and ends like a JSON object, or like one in an array.
func looksLikeObject(text []byte) bool {
	text = bytes.TrimSuffix(text, []byte(","))
	if len(text) < 2 || text[0] != '{' || text[len(text)-1] != '}' {
		return false
	}
	first := bytes.TrimSpace(text[1:])[0]
	return first == '"' || first == '}'
}

// IsJSONObjects reports whether text consists of valid JSON objects and separators.
func IsJSONObjects(text []byte) bool {
	length, ok := measureObjects(text)
	return ok && length == len(text)
}

// measureObjects returns the length of the JSON objects at the start of text. It stops at the first
// line break that directly follows an object. A line can have several objects, because curl -d
// removes newlines. If measureObjects finds anything other than objects and separators first, it
// returns the offset of that unexpected text, and false.
func measureObjects(text []byte) (length int, ok bool) {
	for rest := text; ; {
		rest = bytes.TrimLeft(rest, JSONSeparators)
		n := line.ObjectLength(rest)
		if n == 0 {
			return len(text) - len(rest), false
		}
		rest = bytes.TrimLeft(rest[n:], " \t\r,]")
		if len(rest) == 0 || rest[0] == '\n' {
			return min(len(text)-len(rest)+1, len(text)), true
		}
	}
}

// addPart adds a line from a container, or a part of such a line. Until the last part arrives, the
// earlier parts wait in the queue as a separate event. If the file ends before the last part, that
// incomplete event is yielded.
func (s *splitter) addPart(source *stream, out unwrappedLine, start int) {
	s.latestTime = out.time
	parts := source.parts
	if parts == nil || !s.isOpen(parts) {
		if !out.partial {
			s.addLine(source, out, start)
			return
		}
		parts = &pendingEvent{partial: true, lines: 1}
		parts.Event = Event{Start: start, Time: out.time, Labels: out.labels}
		source.parts = parts
		s.queue = append(s.queue, parts)
	}
	parts.Text = append(parts.Text, out.text...)
	parts.End = s.offset
	if out.partial {
		return
	}
	parts.closed = true
	parts.lines = 0 // so that it is not yielded
	out.text, out.time = parts.Text, parts.Time
	queued := len(s.queue)
	s.addLine(source, out, parts.Start)
	if len(s.queue) > queued { // the line started an event, which takes the place of its parts
		s.queue[slices.Index(s.queue, parts)] = source.event
		s.queue = s.queue[:queued]
	}
}

// addLine adds a whole line to the last event of its stream, or starts an event with it.
func (s *splitter) addLine(source *stream, out unwrappedLine, start int) {
	e := source.event
	open := e != nil && s.isOpen(e) && !s.hasPaused(e)
	trimmed := bytes.TrimSpace(out.text)
	if len(trimmed) == 0 {
		if open {
			e.blanks++
		}
		return
	}
	// An indented line continues an event even if the line has a timestamp, so do not search it for
	// one. The exceptions are an event that starts with an indented line itself, and a line that
	// follows a blank line.
	var found stamp
	var ambiguous []byte
	if !open || !isIndented(out.text) || isIndented(e.Text) || e.blanks > 0 {
		found, ambiguous = s.reader.findStamp(out.text, s.now)
	}
	// An indented object within an event with a timestamp is part of that event's message.
	isObject := looksLikeObject(trimmed) && (!open || e.stamp == noStamp || !isIndented(out.text))
	if open && !isObject && s.continuesEvent(e, out.text, found) {
		e.appendLine(out, s.offset)
		return
	}
	source.closeEvent()
	e = &pendingEvent{lines: 1, lastLineTime: out.time, stamp: found, closed: isObject}
	e.Event = Event{Text: out.text, Start: start, End: s.offset, Time: out.time, Labels: out.labels}
	e.trace = noTrace.after(out.text)
	switch {
	case out.time != 0:
	case found != noStamp || isObject:
		e.AmbiguousTime = ambiguous
		source.previous = out.text
	default:
		e.Time = s.previousTime(source)
		e.inheritsTime = e.Time != 0
	}
	source.event = e
	s.queue = append(s.queue, e)
}

// previousTime returns the time of the last event of a stream that had a timestamp or was JSON. It
// returns 0 if that event had no usable time.
func (s *splitter) previousTime(source *stream) int64 {
	if source.previous == nil {
		return source.previousTime
	}
	text := bytes.Trim(source.previous, " \t\r\n,")
	cells, err := line.Scan(text, nil)
	var ns int64
	ok := true
	if err == nil {
		ns, ok = s.reader.Clock(s.now).LineTime(text, cells, line.TimeCells(line.Paths(text, cells)))
	} else {
		_, ns = s.reader.Read(source.previous, s.now)
	}
	if !ok {
		ns = 0
	}
	source.previous, source.previousTime = nil, ns
	return ns
}

func (source *stream) closeEvent() {
	if source.event != nil {
		source.event.closed = true
	}
}

// continuesEvent reports whether a line that is neither blank nor JSON belongs to an event.
func (s *splitter) continuesEvent(e *pendingEvent, text []byte, found stamp) bool {
	switch {
	case found == labeledStamp && e.stamp == plainStamp: // such as "Date: ..." in an HTTP response
		return true
	case found != noStamp:
		return continuesPostgres(e.Text, text)
	case line.StartsCrash(text):
		return s.ownsTraceback(e, text)
	case e.stamp != noStamp:
		return !e.startsMessage(text)
	}
	return s.continuesTrace(e, text)
}

func (e *pendingEvent) appendLine(out unwrappedLine, end int) {
	if !e.copied {
		e.Text = slices.Clone(e.Text)
		e.copied = true
	}
	for range e.blanks + 1 {
		e.Text = append(e.Text, '\n')
	}
	e.Text = append(e.Text, out.text...)
	e.lines += e.blanks + 1
	e.blanks = 0
	e.End = end
	e.lastLineTime = out.time
	e.trace = e.trace.after(out.text)
}
