package api

import (
	"bytes"
	"math"
	"strconv"
	"strings"

	"dongne/full/geo/plane"
)

// The scanning functions in this file start at a position in a text, and return the position after
// the token that they read. They return noMatch if the token is not there. They also return noMatch
// if their starting position is noMatch, so a sequence of calls needs only one check at the end.
const noMatch = -1

// skipSpace returns the position after any white space.
func skipSpace(text []byte, pos int) int {
	for pos >= 0 && pos < len(text) &&
		(text[pos] == ' ' || text[pos] == '\n' || text[pos] == '\r' || text[pos] == '\t') {
		pos++
	}
	return pos
}

// scanByte reads optional white space, followed by the byte c.
func scanByte(text []byte, pos int, c byte) int {
	pos = skipSpace(text, pos)
	if pos < 0 || pos >= len(text) || text[pos] != c {
		return noMatch
	}
	return pos + 1
}

// gridDecimals is the number of decimal places of a degree that coordinates keep. Coordinates are
// integers in grid units, and one degree has 10^gridDecimals of them (plane.Unit).
const gridDecimals = 7

// scanDegrees reads optional white space and a JSON number, and rounds it to grid units. It stops
// before an exponent.
func scanDegrees(text []byte, pos int) (units int64, end int) {
	pos = skipSpace(text, pos)
	if pos == noMatch {
		return 0, noMatch
	}
	units, n := plane.ParseDegrees(text[pos:])
	digits := bytes.TrimPrefix(text[pos:pos+n], []byte("-"))
	hasLeadingZero := len(digits) > 1 && digits[0] == '0' && digits[1] != '.'
	if n == 0 || hasLeadingZero || text[pos+n-1] == '.' { // JSON forbids 01 and 1.
		return 0, noMatch
	}
	return units, pos + n
}

// scanPoint reads optional white space and [lon,lat]. It returns noMatch if a coordinate is out of
// range.
func scanPoint(text []byte, pos int) (plane.Point, int) {
	x, pos := scanDegrees(text, scanByte(text, pos, '['))
	y, pos := scanDegrees(text, scanByte(text, pos, ','))
	if x < plane.MinX || x > plane.MaxX || y < plane.MinY || y > plane.MaxY {
		pos = noMatch
	}
	return plane.Point{X: int32(x), Y: int32(y)}, scanByte(text, pos, ']')
}

// parseDecimal is like strconv.ParseFloat, but rejects Go syntax such as 1_0 and 0x1p3.
func parseDecimal(text string) (float64, error) {
	if strings.ContainsAny(text, "_xX") {
		return 0, strconv.ErrSyntax
	}
	return strconv.ParseFloat(text, 64)
}

// parseCoordinate converts degrees in any decimal notation to grid units. The result ok is false if
// text is not a number, or if the number's absolute value exceeds limit.
func parseCoordinate(text string, limit float64) (units int64, ok bool) {
	units, end := scanDegrees([]byte(text), 0)
	if end != len(text) {
		v, err := parseDecimal(text)
		if err != nil || !(math.Abs(v) <= limit) {
			return 0, false
		}
		units = int64(math.Round(v * plane.Unit))
	}
	return units, math.Abs(float64(units)) <= limit*plane.Unit
}
