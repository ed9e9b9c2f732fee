package source

import (
	"math"
	"strconv"

	"dongne/geo/plane"
)

// readCoordinate reads a number of degrees, and rounds it to grid units. ok is false if the value
// is not a number or exceeds maxCoordinate.
func (s *scanner) readCoordinate() (units int64, ok bool) {
	c := s.peek()
	if c == '"' || c == '[' || c == '{' || c == 0 {
		s.skipValue()
		return 0, false
	}
	if isDelimiter(c) {
		s.failUnexpected("a number")
		return 0, false
	}
	s.fillForNumber()
	if units, n := parseFixedPoint(s.buf[s.pos:]); n > 0 {
		s.pos += n
		return units, true
	}
	degrees, err := strconv.ParseFloat(string(s.readLiteral()), 64)
	if err != nil || !(math.Abs(degrees) <= maxCoordinate) {
		return 0, false
	}
	return int64(math.Round(degrees * plane.Unit)), true
}

// maxCoordinate is the largest number that is read as a coordinate. It is large enough for
// projected coordinates in meters, so that they can be converted or shown in an error.
const maxCoordinate = 1e10

// parseFixedPoint parses the plain decimal number at the start of b to grid units (seven decimals),
// and returns the number's length in bytes as n. If the number has another form and needs
// strconv.ParseFloat, n is 0. parseFixedPoint rounds the decimal digits directly, which avoids the
// rounding error of a float64.
func parseFixedPoint(b []byte) (units int64, n int) {
	i, v, decimals := 0, uint64(0), 0
	if i < len(b) && b[i] == '-' {
		i++
	}
	first := i
	for ; i < len(b) && b[i]-'0' < 10; i++ {
		v = v*10 + uint64(b[i]-'0')
	}
	if i == first || i > first+10 {
		return 0, 0
	}
	if i < len(b) && b[i] == '.' {
		for i++; i < len(b) && b[i]-'0' < 10; i++ {
			decimals++
			if decimals <= 7 {
				v = v*10 + uint64(b[i]-'0')
			} else if decimals == 8 && b[i] >= '5' {
				v++
			}
		}
	}
	if i < len(b) && !isDelimiter(b[i]) {
		return 0, 0
	}
	for ; decimals < 7; decimals++ {
		v *= 10
	}
	if b[0] == '-' {
		return -int64(v), i
	}
	return int64(v), i
}
