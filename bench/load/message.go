// Package load generates the load for the benchmarks.
//
// [HTTP] is a minimal HTTP/1.1 client, and [Repeat] runs concurrent clients in a closed loop. A
// [Crowd] reads thousands of streams cheaply in a separate process. It counts and verifies the
// numbered messages that [AppendMessage] generates.
package load

import (
	"bytes"
	"fmt"
	"strconv"
)

const (
	// MessageBytes is the length of every published text.
	MessageBytes = 100
	// endMarker ends every text and is nowhere else in what a server sends, so that counting it counts deliveries, the same
	// way for every protocol.
	endMarker    = '~'
	numberDigits = 10
)

// filler is the same in every text; nothing in it needs an escape in JSON.
var filler = bytes.Repeat([]byte("the quick brown fox jumps over the lazy dog "), 3)[:MessageBytes-numberDigits-1]

// AppendMessage appends text number n, which is MessageBytes long.
func AppendMessage(dst []byte, n int) []byte {
	dst = fmt.Appendf(dst, "%0*d", numberDigits, n)
	dst = append(dst, filler...)
	return append(dst, endMarker)
}

// A streamChecker checks one stream in full: every text must be whole, and come once.
type streamChecker struct {
	partial []byte // the end of what was read, not yet with its mark
	seen    []bool // by number
	count   int
	err     error // the first
}

// consume takes what the stream sent next.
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
	s.partial = append([]byte(nil), s.partial...)
}

// checkMessage takes all that came since the last mark.
func (s *streamChecker) checkMessage(p []byte) {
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

// finish reports whether texts 0 to n-1 came, each once, and nothing else.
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
