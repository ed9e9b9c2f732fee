package api

import (
	"math"
	"strconv"
	"strings"

	"dongne/geo/plane"
)

// The scanning functions in this file start at a position in a text, and return the position after
// the token that they read. They return noMatch if the token is not there. They also return noMatch
// if their starting position is noMatch, so a sequence of calls needs only one check at the end.
const noMatch = -1

// skipSpace returns the position after any white space.
func skipSpace[T string | []byte](text T, pos int) int {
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

// scanDegrees reads optional white space and a JSON number, and rounds it to grid units. The number
// must have at most three digits before the point, and no exponent.
func scanDegrees[T string | []byte](text T, pos int) (units, end int) {
	pos = skipSpace(text, pos)
	negative := pos >= 0 && pos < len(text) && text[pos] == '-'
	if negative {
		pos++
	}
	start := pos
	for ; pos >= 0 && pos < len(text) && text[pos]-'0' <= 9; pos++ {
		units = units*10 + int(text[pos]-'0')
	}
	// Reject a number without digits, with more than three, or with a leading zero.
	if n := pos - start; n == 0 || n > 3 || n > 1 && text[start] == '0' {
		return 0, noMatch
	}
	decimals := 0
	if pos < len(text) && text[pos] == '.' {
		pos++
		for start = pos; pos < len(text) && text[pos]-'0' <= 9; pos++ {
			if decimals < gridDecimals {
				units = units*10 + int(text[pos]-'0')
				decimals++
			} else if pos == start+gridDecimals && text[pos] >= '5' {
				units++ // round up, according to the first digit that is dropped
			}
		}
		if pos == start {
			return 0, noMatch
		}
	}
	// Reject an exponent. Setting bit 0x20 converts E to e.
	if pos < len(text) && text[pos]|0x20 == 'e' {
		return 0, noMatch
	}
	for ; decimals < gridDecimals; decimals++ {
		units *= 10
	}
	if negative {
		units = -units
	}
	return units, pos
}

// scanPoint reads optional white space and [lon,lat]. It returns noMatch if a coordinate is out of
// range.
func scanPoint(text []byte, pos int) (plane.Point, int) {
	x, pos := scanDegrees(text, scanByte(text, pos, '['))
	y, pos := scanDegrees(text, scanByte(text, pos, ','))
	p, ok := pointFromUnits(x, y)
	if !ok {
		pos = noMatch
	}
	return p, scanByte(text, pos, ']')
}

// pointFromUnits returns a point, and whether its coordinates are in range.
func pointFromUnits(x, y int) (plane.Point, bool) {
	inRange := x >= plane.MinX && x <= plane.MaxX && y >= plane.MinY && y <= plane.MaxY
	return plane.Point{X: int32(x), Y: int32(y)}, inRange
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
func parseCoordinate(text string, limit float64) (units int, ok bool) {
	units, end := scanDegrees(text, 0)
	if end != len(text) {
		v, err := parseDecimal(text)
		if err != nil || !(math.Abs(v) <= limit) {
			return 0, false
		}
		units = int(math.Round(v * plane.Unit))
	}
	return units, math.Abs(float64(units)) <= limit*plane.Unit
}
