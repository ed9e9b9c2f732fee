// Package load generates the load for the benchmarks.
//
// [HTTP] is a minimal HTTP/1.1 client, and [Repeat] runs concurrent clients in a closed loop. A
// [StreamGroup] reads thousands of streams cheaply in a separate process. It counts and verifies
// the numbered messages that [AppendMessage] generates.
package load

import (
	"bytes"
	"fmt"
	"strconv"
)

const (
	// MessageBytes is the length of every published message.
	MessageBytes = 100
	// endMarker is the last byte of every message, and appears nowhere else in a server's output.
	// Counting it therefore counts deliveries, in the same way for every protocol.
	endMarker    = '~'
	numberDigits = 10
)

// filler pads every message to MessageBytes. It needs no escaping in JSON.
var filler = bytes.Repeat(
	[]byte("the quick brown fox jumps over the lazy dog "), 3,
)[:MessageBytes-numberDigits-1]

// AppendMessage appends message number n, which consists of the number, filler and endMarker.
func AppendMessage(dst []byte, n int) []byte {
	dst = fmt.Appendf(dst, "%0*d", numberDigits, n)
	dst = append(dst, filler...)
	return append(dst, endMarker)
}

// A streamChecker verifies the content of one stream. Every message must arrive intact and exactly
// once.
type streamChecker struct {
	partial []byte // the bytes received after the last endMarker
	seen    []bool // indexed by message number
	count   int
	err     error // the first failure
}

// consume processes the next bytes of the stream.
func (s *streamChecker) consume(p []byte) {
	s.partial = append(s.partial, p...)
	for {
		end := bytes.IndexByte(s.partial, endMarker)
		if end < 0 {
			break
		}
		s.checkMessage(s.partial[:end])
		s.partial = s.partial[end+1:]
	}
	// Copy the remainder, so that the processed bytes can be garbage collected.
	s.partial = append([]byte(nil), s.partial...)
}

// checkMessage verifies and records the message at the end of p. p holds the bytes between two end
// markers, so it may start with protocol framing.
func (s *streamChecker) checkMessage(p []byte) {
	// Keep only the message. It is one byte shorter than MessageBytes, because p has no end marker.
	p = p[max(0, len(p)-MessageBytes+1):]
	digits := p[:min(len(p), numberDigits)]
	n, err := strconv.Atoi(string(digits))
	switch {
	case err != nil || n < 0 || !bytes.Equal(p[len(digits):], filler):
		s.fail("received a corrupt message: %q", p)
		return
	case n < len(s.seen) && s.seen[n]:
		s.fail("received message %d twice", n)
	}
	for n >= len(s.seen) {
		s.seen = append(s.seen, false)
	}
	s.seen[n] = true
	s.count++
}

// finish returns an error unless the stream received exactly the messages 0 to n-1, each once.
func (s *streamChecker) finish(n int) error {
	if s.err == nil && s.count != n {
		s.fail("received %d messages, but %d were published", s.count, n)
	}
	if s.err == nil && len(s.seen) != n {
		s.fail("received message %d, but only %d were published", len(s.seen)-1, n)
	}
	return s.err
}

func (s *streamChecker) fail(format string, args ...any) {
	if s.err == nil {
		s.err = fmt.Errorf(format, args...)
	}
}
