package logql

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"math/big"
	"net/url"
	"reflect"
	"regexp"
	"regexp/syntax"
	"strconv"
	"strings"
	"text/template"
	"time"
	"unicode"
	"unicode/utf8"
)

const (
	maxTemplateRegexpInstructions = 2000
	maxCachedRegexps              = 32
	maxCachedLocations            = 32
)

// templateFunctions returns the functions in https://grafana.com/docs/loki/latest/query/template_functions/.
// Loki takes many of them from the library Sprig, whose argument order and lenient conversions we
// follow. text/template turns a panic, such as a division by zero, into an error.
func (p *Pipeline) templateFunctions() template.FuncMap {
	functions := template.FuncMap{
		meterFunction: p.meter,
		"__line__":    func() string { return string(p.text) },
		"default":     defaultValue,
		"fromJson":    fromJSON,
	}
	maps.Copy(functions, stringFunctions)
	maps.Copy(functions, numberFunctions)
	maps.Copy(functions, p.expandingFunctions())
	maps.Copy(functions, p.regexpFunctions())
	maps.Copy(functions, p.timeFunctions())
	return functions
}

var stringFunctions = template.FuncMap{
	"lower":      strings.ToLower,
	"upper":      strings.ToUpper,
	"title":      title,
	"trim":       strings.TrimSpace,
	"trimAll":    func(cutset, s string) string { return strings.Trim(s, cutset) },
	"trimPrefix": func(prefix, s string) string { return strings.TrimPrefix(s, prefix) },
	"trimSuffix": func(suffix, s string) string { return strings.TrimSuffix(s, suffix) },
	"contains":   func(part, s string) bool { return strings.Contains(s, part) },
	"hasPrefix":  func(prefix, s string) bool { return strings.HasPrefix(s, prefix) },
	"hasSuffix":  func(suffix, s string) bool { return strings.HasSuffix(s, suffix) },
	"trunc":      trunc,
	"substr":     substr,
	"urlencode":  url.QueryEscape,
	"urldecode":  url.QueryUnescape,
	"b64enc":     func(s string) string { return base64.StdEncoding.EncodeToString([]byte(s)) },
	"b64dec":     decodeBase64,

	// Loki has deprecated these.
	"ToLower":    strings.ToLower,
	"ToUpper":    strings.ToUpper,
	"Trim":       strings.Trim,
	"TrimLeft":   strings.TrimLeft,
	"TrimRight":  strings.TrimRight,
	"TrimPrefix": strings.TrimPrefix,
	"TrimSuffix": strings.TrimSuffix,
	"TrimSpace":  strings.TrimSpace,
}

// title converts the first letter of each word to title case.
func title(s string) string {
	inWord := false
	return strings.Map(func(r rune) rune {
		if !inWord {
			r = unicode.ToTitle(r)
		}
		inWord = isNameRune(r) || r >= utf8.RuneSelf && !unicode.IsSpace(r)
		return r
	}, s)
}

// trunc returns the first n bytes of s, or the last -n.
func trunc(n int, s string) string {
	if n < 0 {
		return s[max(len(s)+n, 0):]
	}
	return s[:min(n, len(s))]
}

func substr(start, end int, s string) string {
	if start >= 0 && (end < 0 || end > len(s)) {
		end = len(s)
	}
	return s[max(start, 0):end]
}

// decodeBase64 accepts missing padding. As in Loki, the result for invalid input is the error's text.
func decodeBase64(s string) string {
	data, err := base64.RawStdEncoding.DecodeString(strings.TrimRight(s, "="))
	if err != nil {
		return err.Error()
	}
	return string(data)
}

// defaultValue returns the fallback if the value is missing, zero or empty.
func defaultValue(fallback any, value ...any) any {
	if len(value) > 0 {
		if truth, _ := template.IsTrue(value[0]); truth {
			return value[0]
		}
	}
	return fallback
}

// fromJSON returns nil for invalid JSON.
func fromJSON(s string) any {
	var value any
	if json.Unmarshal([]byte(s), &value) != nil {
		return nil
	}
	return value
}

// expandingFunctions returns the functions whose result can be many times the size of their
// arguments. They charge for the result before they build it.
func (p *Pipeline) expandingFunctions() template.FuncMap {
	return template.FuncMap{
		"repeat":  p.repeat,
		"Replace": p.replace,
		"replace": func(old, new, s string) (string, error) { return p.replace(s, old, new, -1) },
		"indent":  p.indent,
		"nindent": func(spaces int, s string) (string, error) {
			indented, err := p.indent(spaces, s)
			return "\n" + indented, err
		},
		"alignLeft": func(width int, s string) (string, error) {
			runes := []rune(s)
			if width >= 0 && width < len(runes) {
				return string(runes[:width]), nil
			}
			padding, err := p.repeat(max(width, len(runes))-len(runes), " ")
			return s + padding, err
		},
		"alignRight": func(width int, s string) (string, error) {
			runes := []rune(s)
			if width >= 0 && width < len(runes) {
				return string(runes[len(runes)-width:]), nil
			}
			padding, err := p.repeat(max(width, len(runes))-len(runes), " ")
			return padding + s, err
		},
		"printf": p.printf,
	}
}

func (p *Pipeline) repeat(count int, s string) (string, error) {
	if err := p.charge(float64(count) * float64(len(s))); err != nil {
		return "", err
	}
	return strings.Repeat(s, count), nil
}

func (p *Pipeline) replace(s, old, new string, limit int) (string, error) {
	if err := p.charge(float64(strings.Count(s, old)) * float64(len(new))); err != nil {
		return "", err
	}
	return strings.Replace(s, old, new, limit), nil
}

func (p *Pipeline) indent(spaces int, s string) (string, error) {
	padding, err := p.repeat(spaces, " ")
	if err != nil {
		return "", err
	}
	indented, err := p.replace(s, "\n", "\n"+padding, -1)
	return padding + indented, err
}

// verbSyntax matches a formatting verb up to its letter, and captures the width and the precision.
var verbSyntax = regexp.MustCompile(`%[-+# 0]*(\d*)\.?(\d*)[\[\]\d.*]*`)

func (p *Pipeline) printf(layout string, args ...any) (string, error) {
	const maxFmtWidth = 1e6 // the package fmt rejects larger widths
	largest, mostValues := 0, 1
	for _, arg := range args {
		text := fmt.Sprint(arg)
		largest = max(largest, len(text))
		if kind := reflect.ValueOf(arg).Kind(); kind == reflect.Map || kind == reflect.Slice {
			mostValues = max(mostValues, len(text)) // a width applies to each element
		}
	}
	for _, verb := range verbSyntax.FindAllStringSubmatch(layout, -1) {
		width := toFloat(verb[1]) + toFloat(verb[2])
		if strings.ContainsAny(verb[0], "*[") {
			width = maxFmtWidth
		}
		if err := p.charge(float64(largest) + width*float64(mostValues)); err != nil {
			return "", err
		}
	}
	return fmt.Sprintf(layout, args...), nil
}

func (p *Pipeline) regexpFunctions() template.FuncMap {
	cache := map[string]*regexp.Regexp{}
	compile := func(expression string) (*regexp.Regexp, error) {
		if re := cache[expression]; re != nil {
			return re, nil
		}
		tree, err := syntax.Parse(expression, syntax.Perl)
		if err != nil {
			return nil, err
		}
		if estimateInstructions(tree) > maxTemplateRegexpInstructions {
			p.limitErr = errors.New("a regular expression in a template is too large; shorten it")
			return nil, p.limitErr
		}
		if len(cache) == maxCachedRegexps {
			clear(cache)
		}
		cache[expression], err = regexp.Compile(expression)
		return cache[expression], err
	}
	count := func(expression, s string) (int, error) {
		re, err := compile(expression)
		if err != nil {
			return 0, err
		}
		if err := p.charge(float64(len(s))); err != nil {
			return 0, err
		}
		matches := len(re.FindAllStringIndex(s, maxTemplateSteps))
		return matches, p.charge(float64(matches) * bytesPerStep)
	}
	replacer := func(replace func(re *regexp.Regexp, s, replacement string) string) any {
		return func(expression, s, replacement string) (string, error) {
			matches, err := count(expression, s)
			if err != nil {
				return "", err
			}
			references := float64(strings.Count(replacement, "$"))
			size := float64(matches)*float64(len(replacement)) + references*float64(len(s))
			if err := p.charge(size); err != nil {
				return "", err
			}
			return replace(cache[expression], s, replacement), nil
		}
	}
	return template.FuncMap{
		"count":                  count,
		"regexReplaceAll":        replacer((*regexp.Regexp).ReplaceAllString),
		"regexReplaceAllLiteral": replacer((*regexp.Regexp).ReplaceAllLiteralString),
	}
}

// timeFunctions returns the functions for times, which are in UTC unless they name a zone.
func (p *Pipeline) timeFunctions() template.FuncMap {
	cache := map[string]*time.Location{}
	loadLocation := func(name string) *time.Location {
		if cache[name] != nil {
			return cache[name]
		}
		if len(cache) == maxCachedLocations {
			clear(cache)
		}
		cache[name] = time.UTC // as in Loki, also for an unknown zone
		if p.env.LoadLocation != nil {
			if location, err := p.env.LoadLocation(name); err == nil {
				cache[name] = location
			}
		}
		return cache[name]
	}
	parseTime := func(layout, zone, s string) time.Time {
		t, _ := time.ParseInLocation(layout, s, loadLocation(zone)) // as in Loki, zero if invalid
		return t
	}
	return template.FuncMap{
		"__timestamp__":   func() time.Time { return time.Unix(0, p.entry.Time).UTC() },
		"now":             func() time.Time { return p.env.Now.UTC() },
		"date":            p.formatTime,
		"toDate":          func(layout, s string) time.Time { return parseTime(layout, "UTC", s) },
		"toDateInZone":    parseTime,
		"unixEpoch":       func(t time.Time) string { return strconv.FormatInt(t.Unix(), 10) },
		"unixEpochMillis": func(t time.Time) string { return strconv.FormatInt(t.UnixMilli(), 10) },
		"unixEpochNanos":  func(t time.Time) string { return strconv.FormatInt(t.UnixNano(), 10) },
		"unixToTime":      unixToTime,
	}
}

// formatTime formats a time or Unix seconds. As in Loki, any other value stands for the current time.
func (p *Pipeline) formatTime(layout string, value any) string {
	t := p.env.Now
	switch value := value.(type) {
	case time.Time:
		t = value
	case int, int64:
		t = time.Unix(toInt(value), 0)
	}
	return t.UTC().Format(layout)
}

// unixToTime parses a Unix time, whose unit depends on the number of digits.
func unixToTime(s string) (time.Time, error) {
	n, err := strconv.ParseInt(s, 10, 64)
	switch {
	case err != nil:
	case len(s) == 5:
		return time.Unix(n*int64(day/time.Second), 0).UTC(), nil
	case len(s) == 10:
		return time.Unix(n, 0).UTC(), nil
	case len(s) == 13:
		return time.UnixMilli(n).UTC(), nil
	case len(s) == 16:
		return time.UnixMicro(n).UTC(), nil
	case len(s) == 19:
		return time.Unix(0, n).UTC(), nil
	}
	return time.Time{}, fmt.Errorf("%q is not a Unix time of 5, 10, 13, 16 or 19 digits", s)
}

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

// toFloat returns 0 for a value that is not a number.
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

// foldDecimal is fold in decimal arithmetic, in which 0.1 + 0.2 is 0.3.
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

// round rounds to some decimal places. It rounds up from the given fraction, by default 0.5.
func round(v any, places int, threshold ...float64) float64 {
	threshold = append(threshold, 0.5)
	scale := math.Pow10(places)
	scaled := toFloat(v) * scale
	if _, fraction := math.Modf(scaled); fraction >= threshold[0] {
		return math.Ceil(scaled) / scale
	}
	return math.Floor(scaled) / scale
}
