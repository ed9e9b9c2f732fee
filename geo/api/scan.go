package api

import (
	"math"
	"strconv"
	"strings"

	"dongne/geo/plane"
)

// The functions of this file read JSON from a place of a text on, and return where what they read ends. That is wrong if something else is
// there; from wrong on everything is wrong.
const noMatch = -1

// skipSpace returns where white space ends.
func skipSpace[T string | []byte](text T, pos int) int {
	for pos >= 0 && pos < len(text) && (text[pos] == ' ' || text[pos] == '\n' || text[pos] == '\r' || text[pos] == '\t') {
		pos++
	}
	return pos
}

// scanByte reads a character, perhaps after white space.
func scanByte(text []byte, pos int, c byte) int {
	if pos = skipSpace(text, pos); pos < 0 || pos >= len(text) || text[pos] != c {
		return noMatch
	}
	return pos + 1
}

// gridDecimals is how many digits a coordinate has behind its point on the grid: plane.Unit is 1 with as many zeros.
const gridDecimals = 7

// scanDegrees reads a number without an exponent, perhaps after white space, and rounds it to the grid.
func scanDegrees[T string | []byte](text T, pos int) (units, end int) {
	pos = skipSpace(text, pos)
	negative := pos >= 0 && pos < len(text) && text[pos] == '-'
	if negative {
		pos++
	}
	first := pos
	for ; pos >= 0 && pos < len(text) && text[pos]-'0' <= 9; pos++ {
		units = units*10 + int(text[pos]-'0')
	}
	if n := pos - first; n == 0 || n > 3 || n > 1 && text[first] == '0' {
		return 0, noMatch
	}
	digits := 0
	if pos < len(text) && text[pos] == '.' {
		pos++
		for first = pos; pos < len(text) && text[pos]-'0' <= 9; pos++ {
			if digits < gridDecimals {
				units = units*10 + int(text[pos]-'0')
				digits++
			} else if pos == first+gridDecimals && text[pos] >= '5' {
				units++
			}
		}
		if pos == first {
			return 0, noMatch
		}
	}
	if pos < len(text) && text[pos]|0x20 == 'e' {
		return 0, noMatch
	}
	for ; digits < gridDecimals; digits++ {
		units *= 10
	}
	if negative {
		units = -units
	}
	return units, pos
}

// scanPoint reads [lon,lat], perhaps after white space; what is not on Earth is wrong.
func scanPoint(text []byte, pos int) (plane.Point, int) {
	x, pos := scanDegrees(text, scanByte(text, pos, '['))
	y, pos := scanDegrees(text, scanByte(text, pos, ','))
	p, ok := pointFromUnits(x, y)
	if !ok {
		pos = noMatch
	}
	return p, scanByte(text, pos, ']')
}

// pointFromUnits returns the point of two coordinates in units, if it is on Earth.
func pointFromUnits(x, y int) (plane.Point, bool) {
	return plane.Point{X: int32(x), Y: int32(y)}, x >= plane.MinX && x <= plane.MaxX && y >= plane.MinY && y <= plane.MaxY
}

// parseDecimal reads a number. Go would also take 1_0 and 0x1p3.
func parseDecimal(text string) (float64, error) {
	if strings.ContainsAny(text, "_xX") {
		return 0, strconv.ErrSyntax
	}
	return strconv.ParseFloat(text, 64)
}

// parseCoordinate reads a number of degrees however it is written; ok is false if it is none, or beyond most.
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
