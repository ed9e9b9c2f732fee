package ship

import (
	"bytes"
	"cmp"
	"net/http"
	"unicode/utf8"

	"dongne/full/internal/serve"
	"dongne/full/logs/line"
	"dongne/full/logs/record"
	"dongne/full/logs/store"
)

// The methods in this file turn the lines of every route into records. If a line is rejected, they
// return the reason. Their parameter id is the line's ID for deduplication, or "" if it has none.

// add counts a JSON object as a line, and adds it to the batch. The object has no envelope, which
// means that no shipper supplied a timestamp, labels or metadata. The batch might keep a reference
// to raw.
func (b *batch) add(raw []byte, id string) error {
	b.countLine()
	return b.addObject(raw, id)
}

// addObject is like add, but does not count the line. It is the fast path for plain JSON.
func (b *batch) addObject(raw []byte, id string) error {
	raw, err := b.scanObject(raw)
	if err != nil {
		return err
	}
	raw = bytes.TrimRight(raw, " \t\r\n")
	b.builder.Reader, b.builder.Now = b.reader, b.now
	if len(b.labels) > 0 || !b.builder.IsPlain(raw, b.cells) {
		if bytes.IndexByte(raw, '\n') >= 0 { // the indentation is not part of the line
			replaceWithSpaces(raw, '\n')
			replaceWithSpaces(raw, '\t')
		}
		event := record.Event{Text: bytes.TrimSpace(raw)}
		if len(event.Text) == len(raw) {
			event.Cells = b.cells
		}
		return b.buildRecord(event, id)
	}
	raw, b.records = record.AppendPlain(b.records, raw)
	return b.appendEntry(raw, id)
}

// addRecord counts and adds a line of any format, with its envelope. The text may be invalid UTF-8.
func (b *batch) addRecord(event record.Event, id string) error {
	if len(event.Text) > line.MaxBytes {
		return b.add(event.Text, id) // add rejects it with an error that states the limit
	}
	event.Text = b.escapeInvalid(event.Text)
	b.countLine()
	return b.buildRecord(event, id)
}

// eventFunc receives each event of a request, or the reason why the event is invalid. It returns an
// error only if the entire request has failed.
type eventFunc func(record.Event, error) error

// eventAdder returns a function that adds events to the batch, and extends t to include their
// timestamps.
func (b *batch) eventAdder(t *timeRange) eventFunc {
	number := 0
	return func(event record.Event, err error) error {
		number++
		if err == nil {
			t.add(event.Time)
			err = b.addRecord(event, "")
		} else {
			b.countLine()
		}
		if err != nil {
			b.reject(number, err)
		}
		return b.err
	}
}

// buildRecord adds the record of an event whose text is valid UTF-8.
func (b *batch) buildRecord(event record.Event, id string) error {
	if len(b.labels) > 0 {
		b.mergedLabels = append(b.mergedLabels[:0], b.labels...)
		b.mergedLabels = append(b.mergedLabels, event.Labels...)
		event.Labels = b.mergedLabels
	}
	start := len(b.records)
	b.builder.Reader, b.builder.Now = b.reader, b.now
	b.records = b.builder.Append(b.records, event)
	raw, err := b.scanObject(b.records[start:]) // the envelope has not been validated yet
	if err != nil {
		b.reserveRecords()
		return err
	}
	return b.appendEntry(raw, id)
}

// scanObject validates a JSON object, and leaves its scalars in b.cells. If the object is not valid UTF-8,
// it returns a copy with escapes.
func (b *batch) scanObject(raw []byte) (_ []byte, err error) {
	b.cells, err = line.Scan(raw, b.cells[:0])
	if err == nil || len(raw) > line.MaxBytes || utf8.Valid(raw) {
		return raw, err
	}
	b.recordEncodingWarning(b.lines, warningEscaped)
	start := len(b.records)
	b.records = append(b.records, escapeJSON(raw)...)
	b.reserveRecords()
	raw = b.records[start:]
	b.cells, err = line.Scan(raw, b.cells[:0])
	return raw, err
}

// escapeInvalid replaces each byte of text that is not valid UTF-8 with an escape such as \xb0.
func (b *batch) escapeInvalid(text []byte) []byte {
	if utf8.Valid(text) {
		return text
	}
	b.recordEncodingWarning(b.lines+1, warningEscaped)
	if object := escapeJSON(text); b.isObject(object) {
		return object
	}
	return appendEscaped(nil, text, `\x`, false)
}

// appendEntry adds a record whose scalars are in b.cells. If b.check rejects the record, the record
// is still added, but marked as Rejected. The store computes a checksum over all entries, and this
// keeps the checksum the same if a retry of the batch has a different result for the check.
func (b *batch) appendEntry(raw []byte, id string) error {
	b.reserveRecords()
	err := b.check(raw, b.cells)
	b.entries = append(b.entries, store.Entry{Line: raw, ID: id, Rejected: err != nil})
	if err != nil {
		b.failedCheck++
	}
	return err
}

// reserveRecords counts the bytes that were added to b.records against the memory limits, and fails
// the batch if a limit is exceeded. Limiting the body is not enough, because a small body can
// expand into many lines with long labels.
func (b *batch) reserveRecords() {
	if n := len(b.records) - b.reservedRecordBytes; n > 0 {
		b.reservedRecordBytes += n
		b.err = cmp.Or(b.err, b.reserve(n, maxBatchBytes))
	}
}

// noLinesError returns the error for a batch that has no line to store. The argument describes a
// valid body, for the error message.
func (b *batch) noLinesError(want string) error {
	if b.rejected > 0 {
		return serve.Problem(http.StatusBadRequest, "no-lines",
			"all lines (%d) were rejected; the first error is: %s", b.rejected, b.lineErrors[0].Reason)
	}
	return serve.Problem(http.StatusBadRequest, "no-lines",
		"the request contains no lines; want %s", want)
}
