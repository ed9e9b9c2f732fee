package ship

import (
	"errors"
	"net/http"
	"strings"

	"dongne/full/logs/format"
)

// newReader returns a format.Reader that is configured by the request's query parameters format,
// time_zone and time_layout. It fails if one of them is invalid.
func newReader(r *http.Request) (*format.Reader, error) {
	query := r.URL.Query()
	// URL.Query silently drops a parameter with an invalid percent escape, such as an unencoded %Y
	// in a layout. Detect that by looking at the raw query.
	if !query.Has("time_layout") && strings.Contains("&"+r.URL.RawQuery, "&time_layout=") {
		return nil, errors.New("time_layout is not URL-encoded; write %25 for each %, as in %25Y")
	}
	reader, err := format.New(query.Get("format"), query.Get("time_zone"))
	if err != nil {
		return nil, err
	}
	return reader, reader.SetTimeLayout(query.Get("time_layout"))
}
