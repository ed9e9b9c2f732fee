package ship

import (
	"cmp"
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"dongne/full/internal/serve"
	"dongne/full/logs/line"
	"dongne/full/logs/record"
)

var (
	errLokiValue    = errors.New(`want ["Unix ns","text"]`)
	errLokiMetadata = errors.New("want an object with structured metadata after the text")
)

// loki handles Loki's push API. Like Loki with auth_enabled: false, it ignores X-Scope-OrgID.
func (h *handlers) loki(w http.ResponseWriter, r *http.Request, b *batch) error {
	body, err := b.decodeProtoOrJSONBody(r)
	if err != nil {
		return err
	}
	read := b.readLokiJSON
	if isProto(r) {
		read = b.readLokiProto
	}
	var timestamps timeRange
	if err := read(body, b.eventAdder(&timestamps)); err != nil {
		return err
	}
	if _, err := h.storeBatch(r, b, timestamps.idempotencyKey(b)); err != nil {
		return err
	}
	if b.accepted() == 0 {
		return b.noLinesError(`{"streams":[{"stream":{},"values":[["Unix ns","text"]]}]}`)
	}
	if b.rejected > 0 {
		// Loki's distributor also responds with 400 after it has stored the valid lines. Loki's
		// clients log the reason. They do not retry after any 4xx status except 429, so no line is
		// stored twice.
		return serve.Problem(http.StatusBadRequest, "lines-rejected",
			"%d lines were stored, and the rest were rejected; the first error is in line %d: %s",
			b.accepted(), b.lineErrors[0].Line, b.lineErrors[0].Reason).Outcome("applied")
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}

// readLokiJSON reads {"streams":[{"stream":{label: value},"values":[["ns","text",{name: value}]]}]}.
func (b *batch) readLokiJSON(body []byte, onEvent eventFunc) error {
	var request struct {
		Streams []struct {
			Stream map[string]json.RawMessage
			Values [][]json.RawMessage
		}
	}
	typeWarning, err := b.readJSON(body, &request)
	if err != nil {
		return err
	}
	for _, stream := range request.Streams {
		labels := sortedFields(stream.Stream)
		for _, value := range stream.Values {
			if err := onEvent(parseLokiValue(value, labels)); err != nil {
				return err
			}
		}
	}
	if typeWarning != nil {
		return onEvent(record.Event{}, typeWarning)
	}
	return nil
}

// parseLokiValue parses the elements of ["ns","text",{name: value}]. The last one is optional.
func parseLokiValue(value []json.RawMessage, labels []record.Field) (record.Event, error) {
	if len(value) < 2 {
		return record.Event{}, errLokiValue
	}
	ns, err := strconv.ParseInt(trimQuotes(value[0]), 10, 64)
	if err != nil {
		return record.Event{}, errLokiValue
	}
	event := record.Event{Time: ns, Text: value[1], Labels: labels}
	if event.Text[0] == '"' {
		event.Text = line.Unescape(event.Text[1:len(event.Text)-1], nil)
	}
	if len(value) > 2 {
		var metadata map[string]json.RawMessage
		if err := json.Unmarshal(value[2], &metadata); err != nil {
			return record.Event{}, errLokiMetadata
		}
		event.Metadata = sortedFields(metadata)
	}
	return event, nil
}

// sortedFields returns fields in the order of their names, so that a retry produces the same lines.
func sortedFields(values map[string]json.RawMessage) (fields []record.Field) {
	for _, name := range slices.Sorted(maps.Keys(values)) {
		fields = append(fields, record.Field{Name: name, Value: values[name]})
	}
	return fields
}

// readLokiProto reads a Snappy-compressed PushRequest, as defined in Loki's push.proto.
func (b *batch) readLokiProto(body []byte, onEvent eventFunc) error {
	message, err := decodeSnappy(body, func(n int) error { return b.reserve(n, maxBatchBytes) })
	if err == nil {
		// Field 1 of a PushRequest is the list of streams.
		err = forEachMessage(message, 1, func(stream []byte) error { return readLokiStream(stream, onEvent) })
	}
	return protoProblem(err)
}

// readLokiStream reads a StreamAdapter, which has the labels in field 1 and the entries in field 2.
// If the labels are invalid, only this stream's lines are rejected.
func readLokiStream(message []byte, onEvent eventFunc) error {
	var labels []record.Field
	labelsErr := forEachMessage(message, 1, func(data []byte) (err error) {
		// Escape invalid bytes first, because strconv.Unquote would replace them with U+FFFD.
		labels, err = parseLokiLabels(string(appendEscaped(nil, data, `\x`, false)))
		return err
	})
	return forEachMessage(message, 2, func(data []byte) error {
		event := record.Event{Labels: labels}
		err := readLokiEntry(&event, data)
		return onEvent(event, cmp.Or(labelsErr, err))
	})
}

// readLokiEntry reads an EntryAdapter into event.
func readLokiEntry(event *record.Event, message []byte) error {
	return forEachLineField(message, func(field int, _ uint64, data []byte) error {
		switch field {
		case 1: // the timestamp
			return forEachField(data, func(field int, number uint64, _ []byte) error {
				if field == 1 { // the seconds of a google.protobuf.Timestamp
					number *= 1e9
				}
				event.Time += int64(number)
				return nil
			})
		case 2: // the line
			event.Text = data
		case 3: // structured metadata, as a name and a value
			var name, value []byte
			err := forEachField(data, func(field int, _ uint64, data []byte) error {
				if field == 1 {
					name = data
				} else {
					value = data
				}
				return nil
			})
			event.Metadata = append(event.Metadata, record.StringField(string(name), value))
			return err
		}
		return nil
	})
}

// parseLokiLabels parses {name="value", name="value"}, in which the values are quoted as in Go.
func parseLokiLabels(text string) (labels []record.Field, err error) {
	if len(text) > line.MaxBytes {
		return nil, errLineTooLong
	}
	for {
		text = strings.TrimLeft(text, "{,} ")
		if text == "" {
			return labels, nil
		}
		name, rest, _ := strings.Cut(text, "=")
		quoted, err := strconv.QuotedPrefix(rest)
		if err != nil {
			return nil, errInvalidProtobuf
		}
		value, _ := strconv.Unquote(quoted)
		labels = append(labels, record.StringField(name, value))
		text = rest[len(quoted):]
	}
}
