package testhttp

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
)

// A Reply is a complete response that a Client received.
type Reply struct {
	T       testing.TB
	Request *http.Request
	Status  int
	Header  http.Header
	Body    string
}

// String describes the request and the response for a failure message.
func (r *Reply) String() string {
	return fmt.Sprintf("%s %.300s: %d %.2000s",
		r.Request.Method, r.Request.URL.RequestURI(), r.Status, strings.TrimSpace(r.Body))
}

// Want stops the test unless the response has the given status.
func (r *Reply) Want(status int) *Reply {
	r.T.Helper()
	if r.Status != status {
		r.T.Fatalf("%v; want status %d", r, status)
	}
	return r
}

// WantProblem stops the test unless the response has the given status and problem code. An empty
// code matches a response that is not application/problem+json, so a table of test cases can mix
// successes and errors.
func (r *Reply) WantProblem(status int, code string) *Reply {
	r.T.Helper()
	if r.Status != status || r.Code() != code {
		r.T.Fatalf("%v; want status %d and problem code %q", r, status, code)
	}
	return r
}

// Code returns the problem code, or "" if the response is not application/problem+json.
func (r *Reply) Code() string {
	var problem struct{ Code string }
	isProblem := r.Header.Get("Content-Type") == "application/problem+json"
	if !isProblem || json.Unmarshal([]byte(r.Body), &problem) != nil {
		return ""
	}
	return problem.Code
}

// WantBody fails the test unless the body is want. It ignores white space around the body.
func (r *Reply) WantBody(want string) *Reply {
	r.T.Helper()
	if strings.TrimSpace(r.Body) != strings.TrimSpace(want) {
		r.T.Errorf("%v\nwant the body %s", r, want)
	}
	return r
}

// WantText fails the test unless the body contains every part.
func (r *Reply) WantText(parts ...string) *Reply {
	r.T.Helper()
	for _, part := range parts {
		if !strings.Contains(r.Body, part) {
			r.T.Errorf("%v\nwant it to contain %s", r, part)
		}
	}
	return r
}

// WantHeader fails the test unless the header has the given value. "" matches a missing header.
func (r *Reply) WantHeader(name, want string) *Reply {
	r.T.Helper()
	if got := r.Header.Get(name); got != want {
		r.T.Errorf("%v\n%s is %q, want %q", r, name, got, want)
	}
	return r
}

// Decode returns the JSON body of r as a T. It stops the test if the body cannot be decoded.
func Decode[T any](r *Reply) T {
	r.T.Helper()
	var value T
	if err := json.Unmarshal([]byte(r.Body), &value); err != nil {
		r.T.Fatalf("%v: %v", r, err)
	}
	return value
}
