package token

import (
	"errors"
	"math/big"
	"strconv"
	"strings"
	"time"
)

const (
	secondsMax     = 253402300799 // the last second of the year 9999, the last that RFC 3339 can write
	numberBytesMax = 64
	exponentMax    = 99
)

var errDateRange = errors.New("is not a time between 1970 and 9999")

// parseDate reads a JSON number as a NumericDate. It is exact, except that it rounds up to a whole
// nanosecond.
func parseDate(number string) (time.Time, error) {
	if seconds, err := strconv.ParseUint(number, 10, 64); err == nil && seconds <= secondsMax {
		return time.Unix(int64(seconds), 0).UTC(), nil // as Sign writes it
	}
	// These limits keep the arithmetic small. Atoi saturates, and returns 0 if there is no exponent.
	_, exponentText, _ := strings.Cut(strings.ToLower(number), "e")
	exponent, _ := strconv.Atoi(exponentText)
	if len(number) > numberBytesMax || number[0] == '-' || exponent > exponentMax || exponent < -exponentMax {
		return time.Time{}, errDateRange
	}
	exact, _ := new(big.Rat).SetString(number) // every JSON number is valid
	billion := big.NewInt(1e9)
	nanos, rest := new(big.Int).Mul(exact.Num(), billion), new(big.Int)
	nanos.DivMod(nanos, exact.Denom(), rest)
	if rest.Sign() > 0 {
		nanos.Add(nanos, big.NewInt(1))
	}
	seconds, nanos := new(big.Int).DivMod(nanos, billion, new(big.Int))
	if seconds.Cmp(big.NewInt(secondsMax)) > 0 {
		return time.Time{}, errDateRange
	}
	return time.Unix(seconds.Int64(), nanos.Int64()).UTC(), nil
}
