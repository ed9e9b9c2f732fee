package source

import (
	"math"
	"strconv"

	"dongne/full/geo/plane"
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
	rest := s.buf[s.pos:]
	if units, n := plane.ParseDegrees(rest); n > 0 && (n == len(rest) || isDelimiter(rest[n])) {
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
