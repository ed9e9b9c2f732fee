package source

import (
	"math"
	"strconv"

	"dongne/geo/plane"
)

// readCoordinate reads a number of degrees, rounded to units of the plane. It is not ok if it is no number, or far beyond any place.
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

// maxCoordinate is the largest number that is read as a coordinate: those of projected data are read, to say what they are.
const maxCoordinate = 1e10

// parseFixedPoint reads a plain decimal number and returns how many bytes it has, or 0 if it has to be read in another way. The digits are rounded, not a
// float64 of them: equal texts are equal places.
func parseFixedPoint(b []byte) (units int64, n int) {
	i, v, digits := 0, uint64(0), 0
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
			if digits++; digits <= 7 {
				v = v*10 + uint64(b[i]-'0')
			} else if digits == 8 && b[i] >= '5' {
				v++
			}
		}
	}
	if i < len(b) && !isDelimiter(b[i]) {
		return 0, 0
	}
	for ; digits < 7; digits++ {
		v *= 10
	}
	if b[0] == '-' {
		return -int64(v), i
	}
	return int64(v), i
}
