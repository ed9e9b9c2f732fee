package servetest

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"maps"
	"math"
	"math/big"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"dongne/full/internal/yaml"
)

// decodeJSON decodes one JSON value. Its numbers are json.Number, so they lose no precision.
func decodeJSON(text []byte) (value any, err error) {
	var raw json.RawMessage
	if err := json.Unmarshal(text, &raw); err != nil { // unlike a Decoder, this rejects a second value
		return nil, err
	}
	decoder := json.NewDecoder(bytes.NewReader(raw))
	decoder.UseNumber()
	err = decoder.Decode(&value)
	return value, err
}

func encodeJSON(value any) []byte {
	text, _ := json.Marshal(value) // never fails for a result of decodeJSON
	return text
}

// toNumber converts a json.Number to an exact fraction. It returns nil for any other value, and for
// a number whose exponent is too large to compute with.
func toNumber(value any) *big.Rat {
	text, _ := value.(json.Number)
	number, _ := new(big.Rat).SetString(string(text))
	return number
}

// equal compares JSON values. It compares numbers by value, so 1 equals 1.0.
func equal(a, b any) bool {
	switch a := a.(type) {
	case []any:
		b, ok := b.([]any)
		return ok && slices.EqualFunc(a, b, equal)
	case map[string]any:
		b, ok := b.(map[string]any)
		return ok && maps.EqualFunc(a, b, equal)
	}
	if x, y := toNumber(a), toNumber(b); x != nil && y != nil {
		return x.Cmp(y) == 0
	}
	return a == b
}

func equalsNode(value any, n *yaml.Node) bool {
	other, _ := decodeJSON(n.JSON()) // always valid
	return equal(value, other)
}

var typeNames = []string{"null", "boolean", "string", "number", "integer", "array", "object"}

func checkType(keyword *yaml.Node, value any, at location) error {
	names := keyword.Children()
	if keyword.Kind == yaml.Scalar {
		names = []*yaml.Node{keyword}
	}
	ok := false
	for _, name := range names {
		if name.Literal() != "" || !slices.Contains(typeNames, name.Text()) {
			return cannotCheck(keyword,
				`must be string, number, integer, boolean, array, object or "null" in quotes`)
		}
		ok = ok || hasType(value, name.Text())
	}
	return require(ok, keyword, value, at)
}

func hasType(value any, name string) bool {
	switch value.(type) {
	case nil:
		return name == "null"
	case bool:
		return name == "boolean"
	case string:
		return name == "string"
	case json.Number:
		number := toNumber(value)
		return name == "number" || name == "integer" && number != nil && number.IsInt()
	case []any:
		return name == "array"
	}
	return name == "object"
}

// checkBound checks a keyword that limits a number, or the size of a string, array or object.
func checkBound(keyword *yaml.Node, value any, at location) error {
	bound := toNumber(json.Number(keyword.Literal()))
	if bound == nil {
		return cannotCheck(keyword, "must be a number")
	}
	if keyword.Key == "multipleOf" && bound.Sign() <= 0 {
		return cannotCheck(keyword, "must be greater than 0")
	}
	if _, isNumber := value.(json.Number); isNumber && toNumber(value) == nil {
		return cannotCheck(keyword, "cannot be compared with "+at.path+", whose exponent is too large")
	}
	size := measure(keyword.Key, value)
	if size == nil {
		return nil
	}
	var ok bool
	switch {
	case keyword.Key == "multipleOf":
		ok = size.Quo(size, bound).IsInt()
	case keyword.Key == "exclusiveMinimum":
		ok = size.Cmp(bound) > 0
	case keyword.Key == "exclusiveMaximum":
		ok = size.Cmp(bound) < 0
	case strings.HasPrefix(keyword.Key, "min"):
		ok = size.Cmp(bound) >= 0
	default:
		ok = size.Cmp(bound) <= 0
	}
	return require(ok, keyword, value, at)
}

// measure returns the quantity that a keyword limits, or nil if it does not apply to the value.
func measure(keyword string, value any) *big.Rat {
	size, applies := 0, false
	switch keyword {
	case "minLength", "maxLength":
		text, ok := value.(string)
		size, applies = utf8.RuneCountInString(text), ok
	case "minItems", "maxItems":
		items, ok := value.([]any)
		size, applies = len(items), ok
	case "minProperties", "maxProperties":
		object, ok := value.(map[string]any)
		size, applies = len(object), ok
	default:
		return toNumber(value)
	}
	if !applies {
		return nil
	}
	return big.NewRat(int64(size), 1)
}

func checkPattern(keyword *yaml.Node, value any, at location) error {
	pattern, err := compilePattern(keyword, keyword.Text())
	if err != nil {
		return err
	}
	text, isText := value.(string)
	return require(!isText || pattern.MatchString(text), keyword, value, at)
}

var patternEscape = regexp.MustCompile(`\\(u[[:xdigit:]]{4}|.)`)

// compilePattern compiles a JavaScript regular expression, after translating its \uXXXX escapes. It
// fails if the expression uses a feature that Go lacks. The error names the given keyword, which is
// where the expression appears in the spec.
func compilePattern(keyword *yaml.Node, source string) (*regexp.Regexp, error) {
	source = patternEscape.ReplaceAllStringFunc(source, func(escape string) string {
		if len(escape) == len(`\u0000`) {
			return `\x{` + escape[2:] + `}`
		}
		return escape
	})
	pattern, err := regexp.Compile(source)
	if err != nil {
		return nil, cannotCheck(keyword, "must be a pattern that Go supports (no lookaround): "+err.Error())
	}
	return pattern, nil
}

var uuid = regexp.MustCompile(`^[[:xdigit:]]{8}(-[[:xdigit:]]{4}){3}-[[:xdigit:]]{12}$`)

// fullTime matches the grammar rule "full-time" of RFC 3339, section 5.6, except for leap seconds.
// time.Parse is too lenient for this check. For example, it accepts an hour with one digit.
var fullTime = regexp.MustCompile(
	`^([01]\d|2[0-3]):[0-5]\d:[0-5]\d(\.\d+)?([Zz]|[+-]([01]\d|2[0-3]):[0-5]\d)$`)

// hasFormat reports whether a value has the given format. It checks only the formats that generated
// clients parse into a typed value, such as date-time. All others pass, including email, because
// JSON Schema treats formats as mere annotations by default.
func hasFormat(value any, format string) bool {
	if number := toNumber(value); number != nil {
		isInt64 := number.IsInt() && number.Num().IsInt64()
		isInt32 := isInt64 && number.Num().Int64() >= math.MinInt32 && number.Num().Int64() <= math.MaxInt32
		return (format != "int64" || isInt64) && (format != "int32" || isInt32)
	}
	text, isText := value.(string)
	if !isText {
		return true
	}
	var err error
	switch format {
	case "date-time":
		date, clock, _ := strings.Cut(strings.ToUpper(text), "T")
		return hasFormat(date, "date") && hasFormat(clock, "time")
	case "date":
		_, err = time.Parse(time.DateOnly, text)
	case "time":
		return fullTime.MatchString(text)
	case "byte":
		_, err = base64.StdEncoding.DecodeString(text)
	case "uuid":
		return uuid.MatchString(text)
	case "uri":
		u, err := url.Parse(text)
		return err == nil && u.IsAbs()
	case "ipv4", "ipv6":
		address, err := netip.ParseAddr(text)
		return err == nil && address.Is4() == (format == "ipv4")
	}
	return err == nil
}
