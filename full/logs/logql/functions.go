package logql

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"net/url"
	"regexp"
	"strings"
	"text/template"
	"unicode"
	"unicode/utf8"
)

const (
	maxCachedRegexps = 32

	// maxTemplateRegexpSize limits a regular expression in a template. It applies both to the
	// length in bytes and to the number of compiled instructions. The limit is low because a
	// template can build and compile a different expression for each line.
	maxTemplateRegexpSize = 10_000
)

// templateFunctions returns the functions that templates can call. They are documented at
// https://grafana.com/docs/loki/latest/query/template_functions/. Loki takes many of them from the
// library Sprig, and we convert arguments as leniently as Sprig does. The functions are allowed to
// panic, for example on a division by zero, because text/template turns a panic into an error.
func (p *Pipeline) templateFunctions() template.FuncMap {
	functions := template.FuncMap{
		meterFunction: p.meter,
		"__line__":    func() string { return string(p.text) },
		"count":       p.countMatches,
		"default":     defaultValue,
		"fromJson":    fromJSON,
		"trimAll":     p.trimAll,
	}
	maps.Copy(functions, stringFunctions)
	maps.Copy(functions, numberFunctions)
	maps.Copy(functions, p.expandingFunctions())
	maps.Copy(functions, p.timeFunctions())
	return functions
}

var stringFunctions = template.FuncMap{
	"lower":      strings.ToLower,
	"upper":      strings.ToUpper,
	"title":      title,
	"trim":       strings.TrimSpace,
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

	// Loki no longer documents these older names, but still accepts them.
	"ToLower": strings.ToLower,
	"ToUpper": strings.ToUpper,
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

func (p *Pipeline) trimAll(cutset, s string) (string, error) {
	if !p.chargeScan(len(cutset), len(s)) {
		return "", p.limitErr
	}
	return strings.Trim(s, cutset), nil
}

// trunc returns the first n bytes of s. If n is negative, it returns the last -n bytes.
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
// arguments. They count the result's size against the limits (see chargeStep) before they build it.
func (p *Pipeline) expandingFunctions() template.FuncMap {
	return template.FuncMap{
		"repeat":  p.repeat,
		"replace": func(old, new, s string) (string, error) { return p.replace(s, old, new, -1) },
		"Replace": p.replace, // an older form, which Loki's query examples still use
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
		"printf":          p.printf,
		"regexReplaceAll": p.replaceMatches,
		"regexReplaceAllLiteral": func(expression, s, replacement string) (string, error) {
			return p.replaceMatches(expression, s, strings.ReplaceAll(replacement, "$", "$$"))
		},
	}
}

func (p *Pipeline) repeat(count int, s string) (string, error) {
	if err := p.chargeStep(float64(count) * float64(len(s))); err != nil {
		return "", err
	}
	return strings.Repeat(s, count), nil
}

func (p *Pipeline) replace(s, old, new string, n int) (string, error) {
	if err := p.chargeStep(float64(strings.Count(s, old)) * float64(len(new))); err != nil {
		return "", err
	}
	return strings.Replace(s, old, new, n), nil
}

func (p *Pipeline) indent(spaces int, s string) (string, error) {
	padding, err := p.repeat(spaces, " ")
	if err != nil {
		return "", err
	}
	indented, err := p.replace(s, "\n", "\n"+padding, -1)
	return padding + indented, err
}

// verbSyntax matches a formatting verb up to its letter.
var verbSyntax = regexp.MustCompile(`%[-+#.*\[\] \d]*`)

// printf is like fmt.Sprintf, but first counts the largest possible output against the limits.
func (p *Pipeline) printf(layout string, args ...any) (string, error) {
	const maxFmtWidth = 1e6 // the package fmt rejects larger widths
	isSeparator := func(r rune) bool { return !unicode.IsDigit(r) }
	size, values := measure(args)
	for _, verb := range verbSyntax.FindAllString(layout, -1) {
		width := float64(strings.Count(verb, "*")) * maxFmtWidth
		for digits := range strings.FieldsFuncSeq(verb, isSeparator) {
			width += toFloat(digits)
		}
		cost := width * float64(values)  // a width applies to each element of a list
		if strings.Contains(verb, "[") { // an explicit index, as in %[1]s, can repeat an argument
			cost += float64(size)
		}
		if err := p.chargeStep(cost); err != nil {
			return "", err
		}
	}
	return fmt.Sprintf(layout, args...), nil
}

// compileTemplateRegexp compiles an expression, or returns it from the cache.
func (p *Pipeline) compileTemplateRegexp(expression string) (sizedRegexp, error) {
	if re, ok := p.regexps[expression]; ok {
		return re, nil
	}
	if len(expression) > maxTemplateRegexpSize {
		p.limitErr = errRegexpTooLarge
		return sizedRegexp{}, p.limitErr
	}
	re, err := compileSized("", expression, "", maxTemplateRegexpSize)
	if err == errRegexpTooLarge {
		p.limitErr = err
	}
	if err != nil {
		return re, err
	}
	if p.regexps == nil || len(p.regexps) == maxCachedRegexps {
		p.regexps = map[string]sizedRegexp{}
	}
	p.regexps[expression] = re
	return re, nil
}

func (p *Pipeline) countMatches(expression, s string) (int, error) {
	re, err := p.compileTemplateRegexp(expression)
	if err != nil {
		return 0, err
	}
	if !p.chargeScan(re.instructions, len(s)) {
		return 0, p.limitErr
	}
	// A call of FindAllStringIndex cannot be interrupted, and finding a single match can read all
	// of s, as it does for the expression x*y|x. Therefore, ask for only a few matches at first,
	// and double that number in each round. Cancellation is checked between the rounds.
	limit := 1 + maxScannedBytes/(re.instructions*len(s)+1)
	for {
		limit = min(limit, maxTemplateSteps)
		matches := len(re.FindAllStringIndex(s, limit))
		if matches < limit || matches == maxTemplateSteps || p.hasFailed() {
			return matches, p.chargeStep(float64(matches) * bytesPerStep)
		}
		limit *= 2
	}
}

// replaceMatches replaces the matches of an expression, and expands references such as $1.
func (p *Pipeline) replaceMatches(expression, s, replacement string) (string, error) {
	matches, err := p.countMatches(expression, s)
	if err != nil {
		return "", err
	}
	references := float64(strings.Count(replacement, "$"))
	size := float64(matches)*float64(len(replacement)) + references*float64(len(s))
	if err := p.chargeStep(size); err != nil {
		return "", err
	}
	return p.regexps[expression].ReplaceAllString(s, replacement), nil
}
