package api

import (
	"cmp"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"dongne/full/internal/serve"
)

// queryParser parses query parameters and records the first error in err, so that a handler can
// read all of its parameters and then check once.
type queryParser struct {
	url.Values
	request *http.Request
	err     error
}

func newQueryParser(r *http.Request) *queryParser {
	return &queryParser{Values: r.URL.Query(), request: r}
}

// limit returns the page size from the limit parameter, or the default if it is absent.
func (q *queryParser) limit() int {
	limit, err := serve.Limit(q.request, defaultPageSize, maxPageSize)
	q.err = cmp.Or(q.err, err)
	return limit
}

// time parses the named parameter as an RFC 3339 time or as a date. A date means the start of that
// day in the given zone. It returns the zero time if the parameter is absent.
func (q *queryParser) time(name string, zone *time.Location) time.Time {
	text := q.Get(name)
	layout := time.RFC3339
	if q.isDate(name) {
		layout = time.DateOnly
	}
	// Clients often forget to escape the "+" in an offset like +09:00, which then becomes a space.
	t, err := time.ParseInLocation(layout, strings.Replace(text, " ", "+", 1), zone)
	if text != "" && (err != nil || !inYearRange(t)) {
		q.fail(name, "%q is not a date (YYYY-MM-DD) or an RFC 3339 time with a year from %d to %d",
			text, minYear, maxYear)
	}
	return t
}

// isDate reports whether a time parameter looks like a date (YYYY-MM-DD). It checks only the
// length.
func (q *queryParser) isDate(name string) bool { return len(q.Get(name)) == len(time.DateOnly) }

// oneOf returns a parameter that must be absent or have one of the allowed values.
func (q *queryParser) oneOf(name string, allowed ...string) string {
	value := q.Get(name)
	if value != "" && !slices.Contains(allowed, value) {
		q.fail(name, "%q is not valid; use one of %s", value, strings.Join(allowed, ", "))
	}
	return value
}

// fail records an error for a parameter, unless there already is an error.
func (q *queryParser) fail(name, format string, args ...any) {
	q.err = cmp.Or[error](q.err, serve.Invalid(name, format, args...))
}
