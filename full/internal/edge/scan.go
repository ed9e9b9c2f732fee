package edge

import "bytes"

// state is the scanner's position within a request.
type state uint8

const (
	atStart     state = iota // before a request's first byte
	atPreface                // at the start of a connection without TLS, which might be HTTP/2
	inHTTP2                  // after the HTTP/2 preface; all bytes are passed on
	inMethod                 // in the method; valid bytes are passed on immediately
	inHead                   // after "METHOD "; bytes are held until the head is complete
	inBody                   // in a body with a Content-Length
	atChunkSize              // at a chunk's size line
	inChunk                  // in a chunk's data
	atChunkEnd               // at the CRLF after a chunk's data
	inTrailer                // in the trailers; they are held together with the last chunk's size line
)

// fieldSet has a bit for each header field that may occur only once.
type fieldSet uint32

const (
	hasHost fieldSet = 1 << iota
	hasLength
	hasEncoding
	hasAuthorization
	hasExpect
	hasContentRange
	hasIfMatch
	hasIfNoneMatch
	hasIfModifiedSince
	hasIfUnmodifiedSince
	hasIfRange
	hasWebSocketKey
)

// span is a range of offsets in the held bytes. The zero value means that the element is absent.
type span struct{ from, to int }

// A scanner validates the stream of requests on one connection. It does no I/O. It takes bytes and
// returns how many of them may be passed on to net/http.
//
// The method is passed on as it arrives, so that net/http sees the start of a request and starts
// its header timeout. This is safe even if the request is rejected later. Whatever part of the
// method net/http has seen by then, scanner.substitute can extend it to a valid head.
type scanner struct {
	state   state
	refused *RequestError // once set, scanning stops

	method    [maxMethodBytes]byte
	methodLen int

	// Offsets into the held bytes. They stay valid between calls.
	lineStart int // start of the current line
	searched  int // there is no LF between lineStart and this offset

	http11     bool
	websocket  bool
	seenFields fieldSet
	fieldCount int
	authority  span  // host and port of an absolute-form target
	https      bool  // the absolute-form target uses https
	host       span  // the Host field's value
	remaining  int64 // bytes left in the body or chunk; while in the head, the Content-Length
}

// scan validates b, which starts at the first byte that has not been passed on, and returns how
// many bytes may be passed on now. If that is less than len(b), either s.refused is set or the
// remaining bytes are incomplete. In the second case, the next call must start with those remaining
// bytes, followed by more data.
func (s *scanner) scan(b []byte) int {
	n := 0
	for n < len(b) && s.refused == nil {
		k := s.step(b[n:])
		if k == 0 {
			break
		}
		n += k
	}
	return n
}

// step validates the next element of b and returns its length. It returns 0 if it needs more bytes
// or has set s.refused.
func (s *scanner) step(b []byte) int {
	switch s.state {
	case atStart:
		*s = scanner{state: inMethod}
		return s.scanMethod(b)
	case atPreface:
		return s.scanPreface(b)
	case inHTTP2:
		return len(b)
	case inMethod:
		return s.scanMethod(b)
	case inHead:
		return s.scanHead(b)
	case inBody:
		return s.passData(b, atStart)
	case atChunkSize:
		return s.scanChunkSize(b)
	case inChunk:
		return s.passData(b, atChunkEnd)
	case atChunkEnd:
		return s.scanChunkEnd(b)
	case inTrailer:
		return s.scanTrailer(b)
	}
	panic("edge: unknown state")
}

// refuse records the reason for a rejection and returns 0, so that no more bytes are passed on.
func (s *scanner) refuse(r *RequestError) int {
	s.refused = r
	return 0
}

// passData passes on the data of a body or chunk, and switches to nextState at the end of that
// data.
func (s *scanner) passData(b []byte, nextState state) int {
	n := int(min(int64(len(b)), s.remaining))
	s.remaining -= int64(n)
	if s.remaining == 0 {
		s.state = nextState
	}
	return n
}

func (s *scanner) scanMethod(b []byte) int {
	for i, c := range b {
		switch {
		case c == ' ' && s.methodLen > 0:
			s.state = inHead
			if s.methodIs("CONNECT") || s.methodIs("TRACE") {
				s.refused = methodNotAllowed
			}
			return i + 1
		case s.methodLen == maxMethodBytes || !isMethodByte(c):
			s.refused = badMethod
			return i
		}
		s.method[s.methodLen] = c
		s.methodLen++
	}
	return len(b)
}

func (s *scanner) methodIs(method string) bool { return string(s.method[:s.methodLen]) == method }

// nextLine returns the next line of b without its CRLF, and the offset after the CRLF. The offset
// is 0 if the line is incomplete.
func (s *scanner) nextLine(b []byte) (line []byte, end int, refused *RequestError) {
	i := bytes.IndexByte(b[s.searched:], '\n')
	if i < 0 {
		s.searched = len(b)
		return nil, 0, nil
	}
	i += s.searched
	if i == s.lineStart || b[i-1] != '\r' {
		return nil, 0, bareLF
	}
	s.searched = i + 1
	return b[s.lineStart : i-1], i + 1, nil
}

// scanHead validates the head, from the target to the empty line.
func (s *scanner) scanHead(b []byte) int {
	for {
		line, end, refused := s.nextLine(b)
		if refused != nil {
			return s.refuse(refused)
		}
		if end > maxHeadBytes || end == 0 && len(b) >= maxHeadBytes {
			return s.refuse(headTooLarge)
		}
		switch {
		case end == 0:
			return 0
		case s.lineStart == 0:
			refused = s.checkRequestLine(line)
		case len(line) > 0:
			refused = s.checkField(b, line)
		default:
			refused = s.finishHead(b)
		}
		if refused != nil {
			return s.refuse(refused)
		}
		if len(line) == 0 {
			s.lineStart, s.searched = 0, 0
			return end
		}
		s.lineStart = end
	}
}

// checkRequestLine validates the rest of the request line after the method: the target and the
// version.
func (s *scanner) checkRequestLine(line []byte) *RequestError {
	space := bytes.IndexByte(line, ' ')
	if space <= 0 {
		return badRequestLine // includes HTTP/0.9, which has no version
	}
	target, version := line[:space], line[space+1:]
	if refused := s.checkTarget(target); refused != nil {
		return refused
	}
	switch string(version) {
	case "HTTP/1.1":
		s.http11 = true
		return nil
	case "HTTP/1.0":
		return nil
	}
	switch {
	case bytes.ContainsAny(version, " \t"):
		return badRequestLine
	case isVersion(version):
		return unknownVersion
	}
	return badVersion
}

// checkTarget validates a request target. It accepts the origin form, the absolute form with http
// or https, and "*" for OPTIONS.
func (s *scanner) checkTarget(target []byte) *RequestError {
	for _, c := range target {
		if c == '\t' {
			return badRequestLine
		}
		if c >= 0x80 {
			return nonASCIITarget
		}
		if c <= ' ' || c == 0x7f || c == '#' {
			return badTarget
		}
	}
	path := target
	switch {
	case string(target) == "*":
		if !s.methodIs("OPTIONS") {
			return badTarget
		}
		return nil
	case target[0] != '/':
		from := schemeLen(target)
		if from == 0 {
			return badTarget
		}
		authority := target[from:]
		if i := bytes.IndexAny(authority, "/?"); i >= 0 {
			authority = authority[:i]
		}
		if !isHost(authority) || bytes.HasPrefix(target[from+len(authority):], []byte("?")) {
			return badTarget // HAProxy treats a query without a path as part of the authority
		}
		s.authority = span{from, from + len(authority)}
		s.https = from == len("https://")
		path = target[s.authority.to:]
	}
	if !hasValidEscapes(path) {
		return badTarget
	}
	return nil
}

// splitField returns the name and the trimmed value of a header line.
func splitField(line []byte) (name, value []byte, refused *RequestError) {
	if line[0] == ' ' || line[0] == '\t' {
		return nil, nil, obsFold
	}
	i := 0
	for i < len(line) && isToken[line[i]] {
		i++
	}
	switch {
	case i == len(line):
		return nil, nil, badFieldName // no colon
	case i > 0 && (line[i] == ' ' || line[i] == '\t'):
		return nil, nil, spaceBeforeColon
	case i == 0 || line[i] != ':':
		return nil, nil, badFieldName
	}
	value = line[i+1:]
	if c := firstControlByte(value); c == '\r' {
		return nil, nil, bareCR
	} else if c >= 0 {
		return nil, nil, badFieldValue
	}
	return line[:i], trim(value), nil
}

// checkField validates one header line. b is the entire head, of which the line is a part.
func (s *scanner) checkField(b, line []byte) *RequestError {
	name, value, refused := splitField(line)
	if refused != nil {
		return refused
	}
	s.fieldCount++
	if s.fieldCount > maxFields {
		return tooManyFields
	}
	// Switching on the length first avoids most name comparisons.
	switch len(name) {
	case len("host"):
		if equalsLower(name, "host") {
			// Record where the value is within b, so that sameHost can compare it later.
			valueStart := s.lineStart + bytes.IndexByte(line, ':') + 1
			for len(value) > 0 && b[valueStart] == ' ' {
				valueStart++
			}
			s.host = span{valueStart, valueStart + len(value)}
			valid := isHost(value) && !hasTab(line)
			return s.checkSingleField(hasHost, duplicateHost, valid, badHost)
		}
	case len("content-length"):
		if equalsLower(name, "content-length") {
			length, ok := parseLength(value)
			s.remaining = length
			return s.checkSingleField(hasLength, duplicateLength, ok && !hasTab(line), badLength)
		}
	case len("transfer-encoding"):
		if equalsLower(name, "transfer-encoding") {
			valid := equalsLower(value, "chunked") && !hasTab(line)
			return s.checkSingleField(hasEncoding, badEncoding, valid, badEncoding)
		}
	}
	return s.checkOtherField(name, value)
}

// checkSingleField records a field that may occur only once. It returns ifDuplicate if the field
// has already occurred, and ifInvalid if valid is false.
func (s *scanner) checkSingleField(
	field fieldSet, ifDuplicate *RequestError, valid bool, ifInvalid *RequestError,
) *RequestError {
	if s.seenFields&field != 0 {
		return ifDuplicate
	}
	s.seenFields |= field
	if !valid {
		return ifInvalid
	}
	return nil
}

// checkOtherField validates the fields that do not affect framing but must still be unambiguous.
// Most of them are only checked for duplicates, and can have any value. For those, the last two
// arguments of checkSingleField are valid = true and ifInvalid = nil.
func (s *scanner) checkOtherField(name, value []byte) *RequestError {
	switch len(name) {
	case len("expect"):
		if equalsLower(name, "expect") {
			valid := equalsLower(value, "100-continue")
			return s.checkSingleField(hasExpect, duplicateField, valid, badExpect)
		}
	case len("trailer"): // "upgrade" has the same length
		switch {
		case equalsLower(name, "trailer"):
			return checkTrailerHeader(value)
		case equalsLower(name, "upgrade"):
			// HAProxy requires Sec-WebSocket-Key if any of the listed protocols is websocket.
			for protocol := range bytes.SplitSeq(value, []byte(",")) {
				s.websocket = s.websocket || equalsLower(trim(protocol), "websocket")
			}
		}
	case len("if-match"): // "if-range" has the same length
		switch {
		case equalsLower(name, "if-match"):
			return s.checkSingleField(hasIfMatch, duplicateField, true, nil)
		case equalsLower(name, "if-range"):
			return s.checkSingleField(hasIfRange, duplicateField, true, nil)
		}
	case len(refusedFieldLower):
		if equalsLower(name, refusedFieldLower) {
			return reservedField
		}
	case len("authorization"): // "if-none-match" and "content-range" have the same length
		switch {
		case equalsLower(name, "authorization"):
			return s.checkSingleField(hasAuthorization, duplicateAuth, true, nil)
		case equalsLower(name, "if-none-match"):
			return s.checkSingleField(hasIfNoneMatch, duplicateField, true, nil)
		case equalsLower(name, "content-range"):
			return s.checkSingleField(hasContentRange, duplicateField, true, nil)
		}
	case len("if-modified-since"): // "sec-websocket-key" has the same length
		switch {
		case equalsLower(name, "if-modified-since"):
			return s.checkSingleField(hasIfModifiedSince, duplicateField, true, nil)
		case equalsLower(name, "sec-websocket-key"):
			return s.checkSingleField(hasWebSocketKey, duplicateField, len(value) > 0, badUpgrade)
		}
	case len("if-unmodified-since"):
		if equalsLower(name, "if-unmodified-since") {
			return s.checkSingleField(hasIfUnmodifiedSince, duplicateField, true, nil)
		}
	}
	return nil
}

// finishHead checks the head's fields against each other, and selects the next state from the
// body's framing.
func (s *scanner) finishHead(b []byte) *RequestError {
	chunked := s.seenFields&hasEncoding != 0
	sized := s.seenFields&hasLength != 0
	switch {
	case chunked && sized:
		return lengthAndEncoding
	case chunked && !s.http11:
		return encodingInHTTP10
	case s.http11 && s.seenFields&hasHost == 0:
		return missingHost
	case s.authority.to > 0 && s.seenFields&hasHost != 0 && !s.sameHost(b):
		return hostMismatch // the target is an absolute URL with another host
	case !s.http11 && s.remaining > 0 && (s.methodIs("GET") || s.methodIs("HEAD") || s.methodIs("DELETE")):
		return bodyInHTTP10
	case s.websocket && s.seenFields&hasWebSocketKey == 0:
		return badUpgrade
	case chunked:
		s.state = atChunkSize
	case s.remaining > 0:
		s.state = inBody
	default:
		s.state = atStart
	}
	return nil
}

// sameHost reports whether the target's authority matches the Host header, ignoring case and the
// scheme's default port.
func (s *scanner) sameHost(b []byte) bool {
	port := ":80"
	if s.https {
		port = ":443"
	}
	authority := bytes.TrimSuffix(b[s.authority.from:s.authority.to], []byte(port))
	host := bytes.TrimSuffix(b[s.host.from:s.host.to], []byte(port))
	return bytes.EqualFold(authority, host)
}

// scanChunkSize validates a chunk's size line. For the last chunk, it continues with the trailers.
func (s *scanner) scanChunkSize(b []byte) int {
	line, end, refused := s.nextLine(b)
	if refused != nil {
		return s.refuse(refused)
	}
	if end > maxChunkLineBytes || end == 0 && len(b) >= maxChunkLineBytes {
		return s.refuse(badChunk)
	}
	if end == 0 {
		return 0
	}
	size, ok := parseChunkSize(line)
	if !ok {
		return s.refuse(badChunk)
	}
	if size > 0 {
		s.state = inChunk
		s.remaining = size
		s.lineStart, s.searched = 0, 0
		return end
	}
	s.state, s.lineStart = inTrailer, end
	return s.scanTrailer(b)
}

// scanChunkEnd validates the CRLF after a chunk's data.
func (s *scanner) scanChunkEnd(b []byte) int {
	switch {
	case b[0] != '\r', len(b) > 1 && b[1] != '\n':
		return s.refuse(badChunk)
	case len(b) == 1:
		return 0
	}
	s.state = atChunkSize
	return 2
}

// scanTrailer validates b from the last chunk's size line to the empty line.
func (s *scanner) scanTrailer(b []byte) int {
	for {
		line, end, refused := s.nextLine(b)
		if refused != nil {
			return s.refuse(refused)
		}
		if end > maxTrailerBytes || end == 0 && len(b) >= maxTrailerBytes {
			return s.refuse(trailerTooLarge)
		}
		if end == 0 {
			return 0
		}
		s.lineStart = end
		if len(line) == 0 {
			s.state = atStart
			return end
		}
		name, _, refused := splitField(line)
		if refused == nil && !allowedInTrailer(name) {
			refused = badTrailer
		}
		if refused != nil {
			return s.refuse(refused)
		}
	}
}

// substitute appends to b the bytes that net/http reads in place of the rejected ones. If the error
// was in a head, the new bytes complete a valid head that contains the reason. If it was in a
// chunked body, the new bytes are neither a valid chunk nor the CRLF after a chunk, so reading the
// body fails.
func (s *scanner) substitute(b []byte) []byte {
	switch s.state {
	case inMethod:
		if s.methodLen == 0 {
			b = append(b, "GET"...)
		}
		b = append(b, ' ')
	case inHead:
		// The method and the space after it have already been passed on.
	default:
		return append(b, "\x00\r\n\r\n"...)
	}
	// The host is localhost because package serve rejects unknown hosts, to prevent DNS rebinding.
	// It accepts localhost, so this request reaches the handler.
	b = append(b, "/ HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n"+refusedField+": "...)
	b = append(b, s.refused.Detail...)
	return append(b, "\r\n\r\n"...)
}
