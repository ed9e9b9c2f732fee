package ship

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"strings"

	"dongne/full/internal/csvtable"
	"dongne/full/internal/serve"
	"dongne/full/logs/format"
	"dongne/full/logs/line"
	"dongne/full/logs/record"
	"dongne/full/logs/store"
)

// ingestResponse is the response to POST /ingest.
type ingestResponse struct {
	Accepted      int         `json:"accepted"`
	Duplicates    int         `json:"duplicates"` // accepted lines that were already stored
	Rejected      []lineError `json:"rejected"`
	RejectedTotal int         `json:"rejected_total"`
	WithoutTime   int         `json:"without_time,omitempty"`
	NotUTF8       *lineError  `json:"not_utf8,omitempty"`
	AmbiguousTime *lineError  `json:"ambiguous_time,omitempty"`
}

// ingest handles POST /ingest.
func (h *handlers) ingest(w http.ResponseWriter, r *http.Request, b *batch) error {
	labels, err := readLabelParameters(r)
	if err != nil {
		return err
	}
	b.labels = labels
	body, err := b.decodeBody(r, '\n')
	if err != nil {
		return err
	}
	body = bytes.TrimLeft(body, "\uFEFF\x00") // logrotate's copytruncate can leave NUL bytes
	// Classic Mac OS and serial ports end lines with CR. A CSV cell can still contain LF.
	if !bytes.Contains(body, []byte("\n")) || csvtable.HasCRLineEndings(body) {
		body = bytes.ReplaceAll(body, []byte("\r"), []byte("\n"))
	}
	var ambiguousTime *lineError
	table := b.reader.Table(body, b.now)
	switch {
	case table != nil:
		ambiguousTime = b.addTable(body, table)
	case r.URL.Query().Get("format") == "csv" && len(bytes.TrimSpace(body)) > 0:
		return serve.Problem(http.StatusBadRequest, "csv-header",
			"no CSV header found; want a row of column names near the top, followed by the records")
	default:
		ambiguousTime = b.addEvents(body)
	}
	appended, err := h.storeBatch(r, b, "")
	if errors.Is(err, store.ErrKeyReused) && len(body) > 0 && hasCommandKey(r) {
		appended, err = store.AppendResult{Replayed: true}, nil
	}
	if err != nil {
		return err
	}
	if b.accepted() == 0 {
		return b.noLinesError("JSON objects or lines of text")
	}
	response := ingestResponse{
		Accepted:      b.accepted(),
		Rejected:      append([]lineError{}, b.lineErrors...),
		RejectedTotal: b.rejected,
		WithoutTime:   appended.Untimed,
		NotUTF8:       b.encodingWarning,
		AmbiguousTime: ambiguousTime,
	}
	if appended.Replayed {
		w.Header().Set("Idempotency-Replayed", "true")
		response.Duplicates = response.Accepted
	}
	return serve.JSON(w, http.StatusOK, response)
}

// commandKey matches the idempotency keys that the command "logs ingest" sends.
var commandKey = regexp.MustCompile(`^cli:[0-9a-f]{64}$`)

// hasCommandKey reports whether a request has an idempotency key from the command "logs ingest".
// Those keys are hashes of the body, so a reused key always means a retry, even if an earlier
// release built different records from that body.
func hasCommandKey(r *http.Request) bool {
	return commandKey.MatchString(r.Header.Get("Idempotency-Key"))
}

// addEvents adds the events of a body that is not a table. It returns a warning about the first
// timestamp that was not used because it is ambiguous, or nil.
func (b *batch) addEvents(body []byte) (ambiguousTime *lineError) {
	text := b.addLeadingArrays(body)
	skipped := len(body) - len(text)
	for event := range b.reader.Events(text, b.now) {
		err := b.addEvent(event)
		if err != nil {
			b.rejectAt(body, skipped+event.Start, err)
		}
		if event.AmbiguousTime != nil && ambiguousTime == nil {
			ambiguousTime = ambiguousTimeWarning(lineNumber(body, skipped+event.Start), event.AmbiguousTime)
		}
		if b.err != nil {
			break
		}
	}
	return ambiguousTime
}

func ambiguousTimeWarning(number int, timestamp []byte) *lineError {
	reason := fmt.Sprintf("the order of day, month and year in %q is ambiguous, so the "+
		"line is indexed by its arrival time; specify a layout, for example with -time-layout "+
		"'%%d/%%m/%%Y %%H:%%M:%%S' (over HTTP, with time_layout)", timestamp)
	return &lineError{Line: number, Reason: reason}
}

// addEvent adds one event, or returns why it is rejected.
func (b *batch) addEvent(event format.Event) error {
	if !event.JSON {
		return b.addFileText(event)
	}
	if bytes.IndexByte(event.Text, '\n') < 0 {
		err := b.addObject(bytes.TrimSuffix(event.Text, []byte(",")), "")
		if err == nil || errors.Is(err, store.ErrTooOld) || errors.Is(err, store.ErrDeleted) {
			b.countLine()
			return err
		}
	}
	if format.IsJSONObjects(event.Text) {
		b.addValues(event.Text)
		return nil
	}
	return b.addFileText(event)
}

// addFileText adds an event that is not a bare JSON object.
func (b *batch) addFileText(event format.Event) error {
	var labels []record.Field
	for _, field := range event.Labels {
		labels = append(labels, record.StringField(field.Name, field.Value))
	}
	return b.addRecord(record.Event{Time: event.Time, Text: event.Text, Labels: labels}, "")
}

// addTable adds the records of a CSV table. It returns a warning about the first timestamp that was
// not used because it is ambiguous, or nil.
func (b *batch) addTable(body []byte, table *format.Table) (ambiguousTime *lineError) {
	for offset := table.Start; offset < len(body) && b.err == nil; {
		length := table.Next(body[offset:], false)
		text := body[offset:][:length]
		if !table.Blank(text) {
			row := bytes.ReplaceAll(bytes.TrimRight(text, "\r\n"), []byte("\r\n"), []byte("\n"))
			if err := b.addFileText(format.Event{Text: row}); err != nil {
				b.rejectAt(body, offset, err)
			}
			timestamp := table.AmbiguousTime(row, b.reader.Clock(b.now))
			if timestamp != nil && ambiguousTime == nil {
				ambiguousTime = ambiguousTimeWarning(lineNumber(body, offset), timestamp)
			}
		}
		offset += len(text)
	}
	return ambiguousTime
}

// rejectAt rejects the line that starts at an offset of body.
func (b *batch) rejectAt(body []byte, offset int, reason error) {
	number := 0
	// Counting lines is slow, so skip it if the error is not reported.
	if len(b.lineErrors) < maxReportedErrors {
		number = lineNumber(body, offset)
	}
	b.reject(number, reason)
}

func lineNumber(body []byte, offset int) int { return 1 + bytes.Count(body[:offset], []byte("\n")) }

// isObject reports whether raw is a JSON object, and leaves its scalars in b.cells.
func (b *batch) isObject(raw []byte) bool {
	var err error
	b.cells, err = line.Scan(raw, b.cells[:0])
	return err == nil
}

// arrayStart matches an array that is empty or starts with an object. It does not match text such
// as [main] or [{'a': 1}].
var arrayStart = regexp.MustCompile(`^\[\s*(\]|\{\s*["}])`)

// addLeadingArrays adds the elements of the JSON arrays that body starts with, and returns the rest.
func (b *batch) addLeadingArrays(body []byte) []byte {
	for b.err == nil {
		start := bytes.TrimLeft(body, " \t\r\n,")
		if !startsWithArray(start) {
			break
		}
		array, rest := splitJSONValue(start)
		if rest == nil { // the array is not closed, so use only its first line
			array, rest, _ = bytes.Cut(start, []byte("\n"))
			b.addValues(array)
			return rest
		}
		next := bytes.TrimLeft(rest, " \t\r,")
		if len(next) > 0 && !bytes.ContainsAny(next[:1], "\n[{") {
			break // a line of text that starts like an array
		}
		b.addValues(array)
		body = rest
	}
	return body
}

func startsWithArray(text []byte) bool {
	if !bytes.HasPrefix(text, []byte("[")) {
		return false
	}
	return arrayStart.Match(text) || bytes.Contains(text, []byte("{")) && json.Valid(text)
}

// addValues adds a sequence or an array of JSON values, each as one line.
func (b *batch) addValues(data []byte) {
	before := len(b.entries)
	for number := 1; b.err == nil; number++ {
		data = bytes.TrimLeft(data, format.JSONSeparators)
		if len(data) == 0 {
			break
		}
		var raw []byte
		raw, data = splitJSONValue(data)
		if err := b.add(raw, ""); err != nil {
			b.reject(number, err)
		}
	}
	for _, entry := range b.entries[before:] {
		replaceWithSpaces(entry.Line, '\n')
	}
}

// splitJSONValue splits data after its first JSON value, which it finds by counting brackets. rest is nil if
// the value does not end.
func splitJSONValue(data []byte) (raw, rest []byte) {
	depth := 0
	for i := 0; i < len(data); i++ {
		c := data[i]
		switch {
		case c == '"':
			i = findClosingQuote(data, i)
		case depth == 0 && i > 0 && strings.IndexByte(format.JSONSeparators, c) >= 0:
			return data[:i], data[i:]
		case c == '{' || c == '[':
			depth++
		case c == '}' || c == ']':
			depth--
			if depth <= 0 {
				return data[:i+1], data[i+1:]
			}
		}
	}
	return data, nil
}
