package edge

import (
	"bytes"
	"fmt"
	"net/http"
)

// preface starts every HTTP/2 connection (RFC 9113, section 3.4).
const preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"

// scanPreface holds back the first bytes of a connection without TLS until they show whether the
// client uses HTTP/2.
func (s *scanner) scanPreface(b []byte) int {
	if bytes.HasPrefix(b, []byte(preface)) {
		s.state = inHTTP2
	} else if bytes.HasPrefix([]byte(preface), b) {
		return 0
	} else {
		s.state = atStart
	}
	return s.step(b)
}

// checkHTTP2 returns the reason why an HTTP/2 request must be rejected, or nil. It formats the
// request's head as HTTP/1.1 and scans that, because an upstream server might receive the request
// in that form. In HTTP/2, net/http accepts values that would mean something else in HTTP/1.1, such
// as a space in the method or the query. It does reject CR and LF, so no value can add a line to
// the head that is built here.
func checkHTTP2(r *http.Request) *RequestError {
	var head bytes.Buffer
	fmt.Fprintf(&head, "%s %s HTTP/1.1\r\n", r.Method, r.RequestURI)
	// r.Host comes from the pseudo-header :authority. If the client also sent an equal Host header,
	// writing both would look like a duplicate.
	if r.Header.Get("Host") != r.Host {
		fmt.Fprintf(&head, "Host: %s\r\n", r.Host)
	}
	for name := range r.Trailer {
		fmt.Fprintf(&head, "Trailer: %s\r\n", name)
	}
	r.Header.Write(&head)
	head.WriteString("\r\n")
	var s scanner
	s.scan(head.Bytes())
	return s.refused
}
