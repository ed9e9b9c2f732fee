package logql

import (
	"fmt"
	"math"
	"math/big"
	"strconv"
	"strings"
	"text/template"
)

var numberFunctions = template.FuncMap{
	"int":     func(v any) int { return int(toInt(v)) },
	"float64": toFloat,

	"add": fold(toInt, func(a, b int64) int64 { return a + b }),
	"mul": fold(toInt, func(a, b int64) int64 { return a * b }),
	"max": fold(toInt, func(a, b int64) int64 { return max(a, b) }),
	"min": fold(toInt, func(a, b int64) int64 { return min(a, b) }),
	"sub": func(a, b any) int64 { return toInt(a) - toInt(b) },
	"div": func(a, b any) int64 { return toInt(a) / toInt(b) },
	"mod": func(a, b any) int64 { return toInt(a) % toInt(b) },

	"addf":  foldDecimal((*big.Rat).Add),
	"subf":  foldDecimal((*big.Rat).Sub),
	"mulf":  foldDecimal((*big.Rat).Mul),
	"divf":  foldDecimal(divideDecimal),
	"maxf":  fold(toFloat, math.Max),
	"minf":  fold(toFloat, math.Min),
	"ceil":  func(v any) float64 { return math.Ceil(toFloat(v)) },
	"floor": func(v any) float64 { return math.Floor(toFloat(v)) },
	"round": round,

	"bytes":            func(s string) (float64, error) { return convertBytes([]byte(s)) },
	"duration":         func(s string) (float64, error) { return convertDuration([]byte(s)) },
	"duration_seconds": func(s string) (float64, error) { return convertDuration([]byte(s)) },
}

// toFloat converts a template value to a float. It returns 1 for true, and 0 for any other value
// that is not a number.
func toFloat(v any) float64 {
	if v == true {
		return 1
	}
	n, err := strconv.ParseFloat(fmt.Sprint(v), 64)
	if err != nil {
		return 0
	}
	return n
}

// toInt drops any fraction, and returns 0 for a value that is not a number.
func toInt(v any) int64 {
	switch v.(type) {
	case float64, bool:
		return int64(toFloat(v))
	}
	whole, fraction, _ := strings.Cut(fmt.Sprint(v), ".")
	n, err := strconv.ParseInt(whole, 0, 64)
	if err != nil || strings.Trim(fraction, "0123456789") != "" {
		return 0
	}
	return n
}

// fold returns a function that converts its arguments and combines them from left to right.
func fold[T any](convert func(any) T, combine func(a, b T) T) func(any, ...any) T {
	return func(first any, rest ...any) T {
		result := convert(first)
		for _, v := range rest {
			result = combine(result, convert(v))
		}
		return result
	}
}

// foldDecimal is like fold, but uses decimal arithmetic, in which 0.1 + 0.2 is exactly 0.3.
func foldDecimal(operation func(result, a, b *big.Rat) *big.Rat) func(any, ...any) float64 {
	toDecimal := func(v any) *big.Rat {
		r, _ := new(big.Rat).SetString(fmt.Sprint(toFloat(v)))
		return r
	}
	combine := fold(toDecimal, func(a, b *big.Rat) *big.Rat { return operation(a, a, b) })
	return func(first any, rest ...any) float64 {
		result, _ := combine(first, rest...).Float64()
		return result
	}
}

// divideDecimal rounds the quotient to 16 decimal places, as Sprig does.
func divideDecimal(result, a, b *big.Rat) *big.Rat {
	result.SetString(result.Quo(a, b).FloatString(16))
	return result
}

// round rounds v to the given number of decimal places. It rounds up if the remaining fraction is
// at least threshold, which defaults to 0.5.
func round(v any, places int, threshold ...float64) float64 {
	threshold = append(threshold, 0.5)
	scale := math.Pow10(places)
	scaled := toFloat(v) * scale
	if _, fraction := math.Modf(scaled); fraction >= threshold[0] {
		return math.Ceil(scaled) / scale
	}
	return math.Floor(scaled) / scale
}
