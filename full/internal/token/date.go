package token

import (
	"errors"
	"math/big"
	"strconv"
	"strings"
	"time"
)

const (
	// maxUnixSeconds is the end of the year 9999, the latest time that RFC 3339 can represent.
	maxUnixSeconds = 253402300799
	maxNumberBytes = 64
	maxExponent    = 99
)

var errDateRange = errors.New("is not a time between 1970 and 9999")

// parseDate parses a JSON number as a NumericDate (RFC 7519). The result is exact, except that it
// is rounded up to the nanosecond.
func parseDate(number string) (time.Time, error) {
	if seconds, err := strconv.ParseUint(number, 10, 64); err == nil && seconds <= maxUnixSeconds {
		return time.Unix(int64(seconds), 0).UTC(), nil // fast path for whole seconds, which Sign writes
	}
	// The limits on the length and the exponent prevent a huge big.Rat. Atoi's error can be
	// ignored: Atoi returns the nearest int if the exponent overflows, and 0 if there is no
	// exponent.
	_, exponentText, _ := strings.Cut(strings.ToLower(number), "e")
	exponent, _ := strconv.Atoi(exponentText)
	exponentInRange := -maxExponent <= exponent && exponent <= maxExponent
	if len(number) > maxNumberBytes || number[0] == '-' || !exponentInRange {
		return time.Time{}, errDateRange
	}
	exact, _ := new(big.Rat).SetString(number) // every JSON number is valid
	billion := big.NewInt(1e9)
	nanos, remainder := new(big.Int).Mul(exact.Num(), billion), new(big.Int)
	nanos.DivMod(nanos, exact.Denom(), remainder)
	if remainder.Sign() > 0 {
		nanos.Add(nanos, big.NewInt(1))
	}
	seconds, nanos := new(big.Int).DivMod(nanos, billion, new(big.Int))
	if seconds.Cmp(big.NewInt(maxUnixSeconds)) > 0 {
		return time.Time{}, errDateRange
	}
	return time.Unix(seconds.Int64(), nanos.Int64()).UTC(), nil
}
