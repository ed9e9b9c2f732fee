package api

import (
	"bytes"
	"fmt"
	"math"
	"net/http"
	"slices"

	"dongne/full/geo/plane"
	"dongne/full/internal/serve"
)

// batchOptions are the fields of a JSON batch request other than its points.
type batchOptions struct {
	Layers []string `json:"layers"`
	At     string   `json:"at"`
	Near   float64  `json:"near_m"`
}

// parseBatch parses {"points":[[lon,lat],…],…}. If the fast parser rejects the text, the slow
// parser reads it again, and either accepts it or explains the error.
func parseBatch(text []byte, points []plane.Point) ([]plane.Point, batchOptions, error) {
	points, opts, ok := parseBatchFast(text, points)
	if !ok {
		var err error
		if points, opts, err = parseBatchSlow(text, points[:0]); err != nil {
			return points, opts, err
		}
	}
	return points, opts, checkCount(len(points))
}

// parseBatchFast scans the array of points without encoding/json, because the array is nearly the
// entire body. It then replaces the array with null, and decodes the rest with serve.Unmarshal. The
// last result is false if either step fails.
func parseBatchFast(text []byte, points []plane.Point) ([]plane.Point, batchOptions, bool) {
	var opts struct {
		Points *struct{} `json:"points"`
		batchOptions
	}
	from := findPointsValue(text)
	points, to := scanPoints(text, from, points)
	if to == noMatch {
		return points, opts.batchOptions, false
	}
	err := serve.Unmarshal(slices.Concat(text[:from], []byte("null"), text[to:]), &opts)
	return points, opts.batchOptions, err == nil
}

// parseBatchSlow decodes the entire body with serve.Unmarshal, and validates each point.
func parseBatchSlow(text []byte, points []plane.Point) ([]plane.Point, batchOptions, error) {
	var opts struct {
		Points [][]*float64 `json:"points"`
		batchOptions
	}
	if err := serve.Unmarshal(text, &opts); err != nil {
		return points, opts.batchOptions, err
	}
	if opts.Points == nil {
		return points, opts.batchOptions,
			invalidPoint("points", "want an array of points such as [127.1,37.5]")
	}
	for i, pair := range opts.Points {
		p, problem := validatePoint(pair)
		if problem != "" {
			return points, opts.batchOptions, invalidPoint(fmt.Sprintf("points[%d]", i), problem)
		}
		points = append(points, p)
	}
	return points, opts.batchOptions, nil
}

// findPointsValue returns the position of the value of the top-level key "points", or noMatch.
func findPointsValue(text []byte) int {
	depth := 0
	for pos := 0; pos < len(text); pos++ {
		switch text[pos] {
		case '{', '[':
			depth++
		case '}', ']':
			depth--
		case '"':
			from := pos + 1
			for pos++; pos < len(text) && text[pos] != '"'; pos++ {
				if text[pos] == '\\' {
					pos++
				}
			}
			if depth == 1 && string(text[from:min(pos, len(text))]) == "points" {
				// The string is a key only if a colon follows it.
				if value := scanByte(text, pos+1, ':'); value != noMatch {
					return value
				}
			}
		}
	}
	return noMatch
}

// scanPoints reads a JSON array of points that starts at pos, and appends them to points. It also
// returns the position after the array, or noMatch.
func scanPoints(text []byte, pos int, points []plane.Point) ([]plane.Point, int) {
	pos = scanByte(text, pos, '[')
	if end := scanByte(text, pos, ']'); end != noMatch {
		return points, end
	}
	for pos != noMatch {
		var p plane.Point
		p, pos = scanPoint(text, pos)
		points = append(points, p)
		if end := scanByte(text, pos, ']'); end != noMatch {
			return points, end
		}
		pos = scanByte(text, pos, ',')
	}
	return points, noMatch
}

// parseNDJSON parses one point per line, either [lon,lat] or an object with lon and lat. It skips
// empty lines.
func parseNDJSON(text []byte, points []plane.Point) ([]plane.Point, error) {
	lineNumber := 0
	for line := range bytes.Lines(text) {
		lineNumber++
		p, end := scanPoint(line, 0)
		if skipSpace(line, end) == len(line) {
			points = append(points, p)
			continue
		}
		line = bytes.TrimSpace(line)
		if len(line) == 0 {
			continue
		}
		p, problem := parseLineSlow(line)
		if problem != "" {
			return points, invalidPoint(fmt.Sprintf("line %d", lineNumber), problem)
		}
		points = append(points, p)
	}
	return points, checkCount(len(points))
}

// parseLineSlow parses a line that scanPoint rejected. It returns the point, or a description of
// the problem.
func parseLineSlow(line []byte) (p plane.Point, problem string) {
	if line[0] == '[' {
		var pair []*float64
		if err := serve.Unmarshal(line, &pair); err != nil {
			return p, serve.Detail(err)
		}
		return validatePoint(pair)
	}
	if line[0] != '{' {
		return p, `want [127.1,37.5] or {"lon":127.1,"lat":37.5}`
	}
	var object struct {
		Lon *float64 `json:"lon"`
		Lat *float64 `json:"lat"`
	}
	if err := serve.Unmarshal(line, &object); err != nil {
		return p, serve.Detail(err)
	}
	return validatePoint([]*float64{object.Lon, object.Lat})
}

// validatePoint returns the point for a longitude and latitude, or a description of the problem.
func validatePoint(pair []*float64) (p plane.Point, problem string) {
	switch {
	case len(pair) != 2 || pair[0] == nil || pair[1] == nil:
		return p, "want two numbers, longitude and latitude"
	case math.Abs(*pair[0]) > 180:
		return p, fmt.Sprintf("longitude %v is not between -180 and 180", *pair[0])
	case math.Abs(*pair[1]) > 90:
		return p, fmt.Sprintf("latitude %v is not between -90 and 90; longitude comes first", *pair[1])
	}
	return plane.At(*pair[0], *pair[1]), ""
}

func invalidPoint(where, problem string) error {
	return serve.Problem(http.StatusBadRequest, "point-invalid", "%s: %s", where, problem)
}

func checkCount(points int) error {
	if points > maxBatchPoints {
		return serve.Problem(http.StatusRequestEntityTooLarge, "too-many-points",
			"the request has %d points; the limit is %d", points, maxBatchPoints)
	}
	return nil
}
