package edn

import (
	"bytes"
	"encoding/json"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"dongne/full/maelstrom/rawjson"
)

// Canonical returns a canonical form of a JSON value. Two values have the same canonical form if
// and only if Clojure, the language of upstream Maelstrom, considers them equal:
//   - The order of an object's members does not matter.
//   - Integers have any number of digits, and other numbers are compared as float64. An integer
//     never equals a float.
//   - A number that is out of range for float64 is compared as text.
//   - An empty value is null, and invalid JSON is equal only to itself.
func Canonical(value []byte) string {
	if len(value) == 0 {
		return "null"
	}
	if isCanonical(value) {
		return string(value)
	}
	return reencode(value)
}

// reencode decodes JSON and encodes it again in canonical form. It returns invalid JSON unchanged.
func reencode(text []byte) string {
	value, err := Decode(text)
	if err != nil {
		return string(text)
	}
	var b strings.Builder
	encoder := json.NewEncoder(&b) // sorts the members of objects
	encoder.SetEscapeHTML(false)
	encoder.Encode(withCanonicalNumbers(value)) // cannot fail for a value that was just decoded
	return strings.TrimSuffix(b.String(), "\n")
}

// Decode decodes JSON with numbers as json.Number, so that they lose no digits.
func Decode(text []byte) (value any, err error) {
	if _, ok := rawjson.Integer(text); ok {
		return json.Number(text), nil // fast path for the most common values
	}
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	err = decoder.Decode(&value)
	return value, err
}

// isCanonical reports whether value is an ASCII string without escapes or a non-negative integer.
// Such values are common, and are canonical without being decoded.
func isCanonical(value []byte) bool {
	switch value[0] {
	case '"':
		return value[len(value)-1] == '"' &&
			!slices.ContainsFunc(value, func(c byte) bool { return c == '\\' || c >= utf8.RuneSelf })
	case '0', '1', '2', '3', '4', '5', '6', '7', '8', '9':
		return !bytes.ContainsAny(value, ".eE \t\r\n")
	}
	return false
}

func withCanonicalNumbers(value any) any {
	switch v := value.(type) {
	case map[string]any:
		for name, member := range v {
			v[name] = withCanonicalNumbers(member)
		}
	case []any:
		for i, element := range v {
			v[i] = withCanonicalNumbers(element)
		}
	case json.Number:
		return canonicalNumber(v)
	}
	return value
}

func canonicalNumber(n json.Number) json.Number {
	if n == "-0" {
		return "0"
	}
	if !strings.ContainsAny(string(n), ".eE") {
		return n
	}
	f, err := strconv.ParseFloat(string(n), 64)
	if err != nil {
		return n
	}
	if f == 0 {
		f = 0 // turns -0 into 0
	}
	return json.Number(appendFloat(nil, f))
}
