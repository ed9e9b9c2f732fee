// Package sse writes and reads Server-Sent Events (HTML Living Standard, section 9.2). The Append
// functions allocate only if dst is too small. serve.SetEventStream sets the response headers.
package sse

import (
	"bytes"
	"strconv"
	"strings"
	"time"
)

// Append appends one event to dst. It leaves out an empty id or name.
//
// Data may hold any bytes. Each of its lines (ended by \n, \r\n or \r) becomes a data field of its
// own, so it cannot inject a field or end the event, and the client sees every line break as \n.
// Invalid UTF-8 passes unchanged, and a browser replaces it.
//
// Append panics if id or name contains a line break or NUL, which is a bug in the caller.
func Append(dst []byte, id, name string, data []byte) []byte {
	dst = appendField(dst, "id: ", id)
	dst = appendField(dst, "event: ", name)
	// Most data is a single line, and two calls of IndexByte are faster than one of IndexAny.
	if bytes.IndexByte(data, '\n') >= 0 || bytes.IndexByte(data, '\r') >= 0 {
		for end := bytes.IndexAny(data, "\r\n"); end >= 0; end = bytes.IndexAny(data, "\r\n") {
			dst = append(dst, "data: "...)
			dst = append(dst, data[:end]...)
			dst = append(dst, '\n')
			if bytes.HasPrefix(data[end:], []byte("\r\n")) {
				end++
			}
			data = data[end+1:]
		}
	}
	dst = append(dst, "data: "...)
	dst = append(dst, data...)
	return append(dst, "\n\n"...)
}

// AppendID appends an id without data. This sets the position from which the client resumes, and
// dispatches no event. AppendID panics if id contains a line break or NUL.
func AppendID(dst []byte, id string) []byte {
	return append(appendField(dst, "id: ", id), '\n')
}

// AppendReady appends the event "ready", which gives a client its first position. AppendID is not
// enough for that, because versions 3 and 4 of npm's eventsource ignore an id without data.
func AppendReady(dst []byte, id string) []byte {
	return Append(dst, id, "ready", []byte("{}"))
}

// AppendRetry appends a retry field, which sets how long the client waits before it reconnects, in
// whole milliseconds. It dispatches no event.
func AppendRetry(dst []byte, wait time.Duration) []byte {
	dst = append(dst, "retry: "...)
	dst = strconv.AppendInt(dst, max(0, wait.Milliseconds()), 10)
	return append(dst, "\n\n"...)
}

func appendField(dst []byte, field, value string) []byte {
	if value == "" {
		return dst
	}
	if strings.ContainsAny(value, "\r\n\x00") {
		panic("sse: line break or NUL in " + field + strconv.Quote(value))
	}
	dst = append(dst, field...)
	dst = append(dst, value...)
	return append(dst, '\n')
}
