package query

import "cmp"

// maxExponent is the value at which exponents are capped.
const maxExponent = 100_000_000_000_000_000

// decimal is a number of any size. Its value is sign × 0.DIGITS × 10^magnitude, where DIGITS are
// the digits in the field digits.
type decimal struct {
	sign      int
	magnitude int64
	digits    []byte // the text from the first to the last nonzero digit; it may include the decimal point
}

// parseDecimal parses a JSON number, but also allows leading zeros. The result shares memory with
// text.
func parseDecimal(text []byte) (d decimal, ok bool) {
	i, sign := 0, 1
	if len(text) > 0 && text[0] == '-' {
		i, sign = 1, -1
	}
	// first and last are the positions of the first and last nonzero digit, and point is the
	// position of the decimal point. Each is -1 until it is found.
	start, first, last, point := i, -1, -1, -1
	for ; i < len(text); i++ {
		if c := text[i]; '1' <= c && c <= '9' {
			if first < 0 {
				first = i
			}
			last = i
		} else if c == '.' && point < 0 {
			point = i
		} else if c != '0' {
			break
		}
	}
	// Reject a text without digits, or without digits on both sides of the point.
	if i == start || point == start || point == i-1 {
		return d, false
	}
	if i < len(text) {
		if text[i]|0x20 != 'e' {
			return d, false
		}
		if d.magnitude, ok = parseExponent(text[i+1:]); !ok {
			return d, false
		}
	}
	if first < 0 {
		return decimal{}, true
	}
	if point < 0 {
		point = i
	}
	d.sign, d.digits = sign, text[first:last+1]
	d.magnitude += int64(point - first)
	if first > point {
		d.magnitude++ // the decimal point is not a digit
	}
	return d, true
}

// parseExponent parses the signed integer after the e of a number, and caps it at maxExponent.
func parseExponent(text []byte) (n int64, ok bool) {
	negative := false
	if len(text) > 0 && (text[0] == '-' || text[0] == '+') {
		negative = text[0] == '-'
		text = text[1:]
	}
	for _, c := range text {
		digit := c - '0'
		if digit > 9 {
			return 0, false
		}
		n = min(n*10+int64(digit), maxExponent)
	}
	if negative {
		n = -n
	}
	return n, len(text) > 0
}

// compare returns -1 if d is less than e, 0 if they are equal, and 1 if d is greater.
func (d *decimal) compare(e *decimal) int {
	if d.sign != e.sign || d.sign == 0 {
		return cmp.Compare(d.sign, e.sign)
	}
	if d.magnitude != e.magnitude {
		return d.sign * cmp.Compare(d.magnitude, e.magnitude)
	}
	for i, j := 0, 0; ; i, j = i+1, j+1 {
		if i < len(d.digits) && d.digits[i] == '.' {
			i++
		}
		if j < len(e.digits) && e.digits[j] == '.' {
			j++
		}
		switch {
		// The number with more digits has the larger absolute value.
		case i == len(d.digits) || j == len(e.digits):
			return d.sign * cmp.Compare(len(d.digits)-i, len(e.digits)-j)
		case d.digits[i] != e.digits[j]:
			return d.sign * cmp.Compare(d.digits[i], e.digits[j])
		}
	}
}
