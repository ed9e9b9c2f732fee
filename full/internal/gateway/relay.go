package gateway

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"sync"
	"time"
	"unicode/utf8"
)

// maxLineBytes limits the length of a log line, so that a service cannot fill the gateway's memory.
// The rest of a longer line is counted and dropped.
const maxLineBytes = 64 << 10

// Lines serializes writes, so that several relays can share one output without mixing their lines.
type Lines struct {
	mu  sync.Mutex
	out io.Writer // guarded by mu
}

// Write writes p to the output in a single call.
func (l *Lines) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.out.Write(p)
}

// A Relay copies the output of a service to the gateway's log, one line at a time. It adds a
// "service" field to each JSON object that has none, wraps any other line in such an object, and
// drops empty lines. A line may be split across several writes.
type Relay struct {
	out       *Lines
	service   string
	prefix    []byte            // the start of a labeled line: {"service":"chat"
	level     string            // the log level of wrapped lines
	listening func(addr string) // may be nil
	fromSlog  bool              // all lines come from a slog.JSONHandler, so they are valid JSON

	mu           sync.Mutex // guards the following fields
	line         []byte     // the current line, up to maxLineBytes
	droppedBytes int        // the number of bytes dropped from the current line
	buffer       []byte     // reused for each output line
}

// NewRelay returns a Relay that writes the lines of a service to out. Lines that are not JSON get
// the given level and the current time. For each line whose message is "listening", the Relay
// passes the line's address to the callback, unless the callback is nil.
func NewRelay(out *Lines, service, level string, listening func(addr string)) *Relay {
	return &Relay{
		out:       out,
		service:   service,
		prefix:    fmt.Appendf(nil, `{"service":%s`, encode(service)),
		level:     level,
		listening: listening,
	}
}

// Write relays the complete lines in p and buffers the rest. It fails only if writing to the output
// fails.
func (r *Relay) Write(p []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	n := len(p)
	for {
		piece, rest, hasNewline := bytes.Cut(p, []byte("\n"))
		r.appendToLine(piece)
		if !hasNewline {
			return n, nil
		}
		p = rest
		if err := r.flushLine(); err != nil {
			return n - len(p), err
		}
	}
}

// Close relays the last line if it had no newline.
func (r *Relay) Close() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.flushLine()
}

func (r *Relay) appendToLine(p []byte) {
	n := min(len(p), maxLineBytes-len(r.line))
	r.line = append(r.line, p[:n]...)
	r.droppedBytes += len(p) - n
}

// flushLine writes the current line and starts a new one.
func (r *Relay) flushLine() error {
	line := bytes.TrimSpace(r.line)
	droppedBytes := r.droppedBytes
	r.line = r.line[:0]
	r.droppedBytes = 0
	if len(line) == 0 {
		return nil
	}
	if droppedBytes == 0 && r.isOrdinaryJSON(line) {
		return r.writeLabeled(line)
	}
	if droppedBytes > 0 || !utf8.Valid(line) {
		return r.writeLine(r.wrap(line, droppedBytes))
	}
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(line, &fields); err != nil || fields == nil {
		return r.writeLine(r.wrap(line, 0))
	}
	if r.listening != nil && string(fields["msg"]) == `"listening"` {
		var addr string
		if err := json.Unmarshal(fields["addr"], &addr); err == nil {
			r.listening(addr)
		}
	}
	if _, ok := fields["service"]; ok {
		return r.writeLine(append(r.buffer[:0], line...))
	}
	return r.writeLabeled(line)
}

// isOrdinaryJSON reports whether a line is certainly a non-empty JSON object without a "service"
// field or the message "listening". That is true of almost all lines, which then need not be
// decoded. A line with a \u escape is not ordinary, because the escape could hide either word.
func (r *Relay) isOrdinaryJSON(line []byte) bool {
	for _, unusual := range []string{`"service"`, `"listening"`, `\u`} {
		if bytes.Contains(line, []byte(unusual)) {
			return false
		}
	}
	startsObject := len(line) > 2 && line[0] == '{' && line[1] == '"'
	return startsObject && utf8.Valid(line) && (r.fromSlog || json.Valid(line))
}

// writeLabeled writes a JSON object with the service's name added as its first field.
func (r *Relay) writeLabeled(object []byte) error {
	rest := object[1:]
	r.buffer = append(r.buffer[:0], r.prefix...)
	if bytes.TrimSpace(rest)[0] != '}' {
		r.buffer = append(r.buffer, ',')
	}
	return r.writeLine(append(r.buffer, rest...))
}

// writeLine writes a line and a newline. It reuses the line's memory as r.buffer.
func (r *Relay) writeLine(line []byte) error {
	r.buffer = append(line, '\n')
	_, err := r.out.Write(r.buffer)
	return err
}

// wrap returns a JSON log entry with the given line as its message. It is used for a line that was
// truncated or is not a JSON object.
func (r *Relay) wrap(line []byte, droppedBytes int) []byte {
	return encode(struct {
		Service string    `json:"service"`
		Time    time.Time `json:"time"`
		Level   string    `json:"level"`
		Msg     string    `json:"msg"`
		Lost    int       `json:"lost_bytes,omitempty"`
	}{r.service, time.Now().UTC(), r.level, string(line), droppedBytes})
}
