package api

import (
	"cmp"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"dongne/internal/serve"
)

// query reads the parameters of a URL, and keeps the first problem with them.
type query struct {
	url.Values
	request *http.Request
	err     error
}

func newQuery(r *http.Request) *query { return &query{Values: r.URL.Query(), request: r} }

func (q *query) limit() int {
	limit, err := serve.Limit(q.request, pageSize, pageSizeMax)
	q.err = cmp.Or(q.err, err)
	return limit
}

// time reads a time of RFC 3339, or returns the zero time if the parameter is absent. A space in it
// is a plus that the client did not escape: 09:00+09:00.
func (q *query) time(name string) time.Time {
	text := q.Get(name)
	t, err := time.Parse(time.RFC3339, strings.Replace(text, " ", "+", 1))
	if text != "" && (err != nil || t.Year() > yearMax || t.Year() < yearMin) {
		q.fail(name, "%q is not a time of RFC 3339 with a year from %d to %d", text, yearMin, yearMax)
	}
	return t
}

// oneOf reads a parameter that is absent or has one of some values.
func (q *query) oneOf(name string, known ...string) string {
	value := q.Get(name)
	if value != "" && !slices.Contains(known, value) {
		q.fail(name, "%q is none of %s", value, strings.Join(known, ", "))
	}
	return value
}

func (q *query) fail(name, format string, args ...any) {
	q.err = cmp.Or[error](q.err, serve.Invalid(name, format, args...))
}
