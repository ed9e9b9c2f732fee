package serve

import (
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
)

// List responds with status 200 and one page of a list, as {"items": […], "next": "…"}. The
// argument next is the cursor of the following page. Pass "" for the last page, and the field is
// omitted.
func List[T any](w http.ResponseWriter, items []T, next string) error {
	return JSON(w, http.StatusOK, struct {
		Items []T    `json:"items"`
		Next  string `json:"next,omitempty"`
	}{
		Items: append([]T{}, items...), // a nil slice would be encoded as null
		Next:  next,
	})
}

// Limit returns the page size in the query parameter limit, or defaultLimit if it is absent. It
// returns a 400 problem unless the value is an integer from 1 to maxLimit.
func Limit(r *http.Request, defaultLimit, maxLimit int) (int, error) {
	text := r.URL.Query().Get("limit")
	if text == "" {
		return defaultLimit, nil
	}
	limit, err := strconv.Atoi(text)
	if err != nil || limit < 1 || limit > maxLimit {
		return 0, Invalid("limit", "%q is not a number from 1 to %d", text, maxLimit)
	}
	return limit, nil
}

// Invalid returns the 400 problem for an invalid query parameter. Its detail is the parameter's
// name, followed by the formatted text.
func Invalid(name, format string, args ...any) *Error {
	return badRequest("query-invalid", "%s: %s", name, fmt.Sprintf(format, args...))
}

// Parameters returns the query parameters of r. Each name in known may appear once, and each name in
// repeatable any number of times. Anything else is a 400 problem that names the parameter, because
// ignoring it would return results for a different query than the client intended.
func Parameters(r *http.Request, known []string, repeatable ...string) (url.Values, error) {
	values, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return nil, badRequest("query-invalid", "cannot parse the query string: %v", err)
	}
	for _, name := range slices.Sorted(maps.Keys(values)) {
		switch {
		case slices.Contains(repeatable, name):
		case !slices.Contains(known, name):
			supported := strings.Join(slices.Concat(known, repeatable), ", ")
			return nil, Invalid(name, "there is no such parameter; want %s", supported)
		case len(values[name]) > 1:
			return nil, Invalid(name, "may appear only once, but appears %d times", len(values[name]))
		}
	}
	return values, nil
}
