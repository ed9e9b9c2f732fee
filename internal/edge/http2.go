package edge

import (
	"bytes"
	"fmt"
	"net/http"
)

// preface starts every HTTP/2 connection (RFC 9113, section 3.4).
const preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"

// scanPreface holds back the first bytes of a plain connection until they show its protocol.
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

// checkHTTP2 scans the HTTP/1.1 form of an HTTP/2 request, and returns why it is rejected, or nil.
// An upstream might receive the request in that form, and net/http accepts values in HTTP/2 that
// mean something else in HTTP/1.1, such as a space in the method or the query. net/http does reject
// CR and LF, so no value can add a line to the head that is built here.
func checkHTTP2(r *http.Request) *Refusal {
	var head bytes.Buffer
	fmt.Fprintf(&head, "%s %s HTTP/1.1\r\n", r.Method, r.RequestURI)
	if r.Header.Get("Host") != r.Host { // a client may repeat :authority in Host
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
