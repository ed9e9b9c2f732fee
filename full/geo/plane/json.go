package plane

import "strconv"

// AppendDegrees appends a coordinate in degrees, exactly and without trailing zeros.
func AppendDegrees(buf []byte, units int32) []byte {
	if units < 0 {
		buf, units = append(buf, '-'), -units
	}
	buf = strconv.AppendInt(buf, int64(units/Unit), 10)
	rest := units % Unit
	if rest == 0 {
		return buf
	}
	buf = append(buf, '.')
	for digit := int32(Unit / 10); rest > 0; digit /= 10 {
		buf = append(buf, byte('0'+rest/digit))
		rest %= digit
	}
	return buf
}

// AppendPoint appends a GeoJSON position.
func AppendPoint(buf []byte, p Point) []byte {
	buf = AppendDegrees(append(buf, '['), p.X)
	buf = AppendDegrees(append(buf, ','), p.Y)
	return append(buf, ']')
}

// AppendLine appends an array of GeoJSON positions.
func AppendLine(buf []byte, line []Point) []byte { return AppendArray(buf, line, AppendPoint) }

// AppendArray appends a JSON array, and calls appendItem for each of its items.
func AppendArray[T any](buf []byte, items []T, appendItem func([]byte, T) []byte) []byte {
	buf = append(buf, '[')
	for i, item := range items {
		if i > 0 {
			buf = append(buf, ',')
		}
		buf = appendItem(buf, item)
	}
	return append(buf, ']')
}

// ParseDegrees parses the decimal number at the start of b to grid units, and returns its length in
// bytes as n. It stops before an exponent, and n is 0 unless there are one to ten digits before the
// point. It rounds the decimal digits directly, which avoids the rounding error of a float64.
func ParseDegrees(b []byte) (units int64, n int) {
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
	for ; decimals < 7; decimals++ {
		v *= 10
	}
	if b[0] == '-' {
		return -int64(v), i
	}
	return int64(v), i
}
