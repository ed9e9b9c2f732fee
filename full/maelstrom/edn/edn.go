// Package edn reads and writes extensible data notation (github.com/edn-format/edn), the format of
// Jepsen's histories and results. It can write the same values as JSON, and a [Reader] accepts both
// formats.
//
// A value is nil, a bool, string, int, int64 or float64, or a Keyword, Map, Vector, Set or Raw. A
// Raw holds JSON text, and is written as the equivalent EDN.
package edn

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"dongne/full/maelstrom/rawjson"
)

type (
	// A Keyword is written with a leading colon in EDN, and as a plain string in JSON.
	Keyword string
	// A Map keeps the order of its pairs. In JSON its keys are strings.
	Map []Pair
	// A Pair is one entry of a Map.
	Pair struct{ Key, Value any }
	// A Vector is a sequence.
	Vector []any
	// A Set holds distinct values. In JSON it is an array.
	Set []any
	// Raw is JSON text, which must be valid. A nil Raw stands for null.
	Raw []byte
)

// Of builds a Map from alternating keys and values. Each key must be a string, and becomes a
// Keyword. Of panics if a key has another type.
func Of(keysAndValues ...any) Map {
	m := make(Map, 0, len(keysAndValues)/2)
	for pair := range slices.Chunk(keysAndValues, 2) {
		m = m.With(pair[0].(string), pair[1])
	}
	return m
}

// Get returns the value for the keyword with the given name, or nil if there is none.
func (m Map) Get(key string) any {
	for _, p := range m {
		if p.Key == Keyword(key) {
			return p.Value
		}
	}
	return nil
}

// In returns a nested map. It looks up each keyword of path in turn, and returns nil if one of the
// values is missing or is not a Map.
func (m Map) In(path ...string) Map {
	for _, key := range path {
		m, _ = m.Get(key).(Map)
	}
	return m
}

// Int returns the integer part of the number that is stored under key, or 0 if there is no such
// number. The map's keys are formatted with fmt.Sprint for the comparison, so "0.5" finds the
// numeric key 0.5.
func (m Map) Int(key string) int {
	for _, p := range m {
		if fmt.Sprint(p.Key) == key {
			n, _ := strconv.ParseFloat(fmt.Sprint(p.Value), 64)
			return int(n)
		}
	}
	return 0
}

// With appends a pair to the map and returns the result. The key is stored as a Keyword.
func (m Map) With(key string, value any) Map { return append(m, Pair{Keyword(key), value}) }

// Append appends the value in EDN, on one line. It panics on an unsupported type.
func Append(b []byte, value any) []byte { return appendEDN(b, value, -1) }

// AppendIndented appends the value in EDN. A map that does not fit on a line is written with one
// pair per line, and a long sequence of maps with one map per line.
func AppendIndented(b []byte, value any) []byte { return appendEDN(b, value, 0) }

const maxLineWidth = 100 // longer maps are split over several lines

// appendEDN appends a value. indent is the column at which the value starts, so that further lines
// can be aligned with it. If indent is -1, it writes everything on one line.
func appendEDN(b []byte, value any, indent int) []byte {
	switch v := value.(type) {
	case nil:
		return append(b, "nil"...)
	case bool:
		return strconv.AppendBool(b, v)
	case string:
		return appendString(b, v)
	case int:
		return strconv.AppendInt(b, int64(v), 10)
	case int64:
		return strconv.AppendInt(b, v, 10)
	case float64:
		return appendFloat(b, v)
	case Keyword:
		return append(append(b, ':'), v...)
	case Map:
		return appendMap(b, v, indent)
	case Vector:
		return appendSequence(b, "[", v, ']', indent)
	case Set:
		return appendSequence(b, "#{", v, '}', indent)
	case Raw:
		return appendRaw(b, v)
	}
	panic(fmt.Sprintf("edn: cannot write a %T", value))
}

// appendFloat always writes a decimal point or an exponent, so that the number is read back as a
// float.
func appendFloat(b []byte, f float64) []byte {
	switch {
	case math.IsNaN(f):
		return append(b, "##NaN"...)
	case math.IsInf(f, 1):
		return append(b, "##Inf"...)
	case math.IsInf(f, -1):
		return append(b, "##-Inf"...)
	}
	start := len(b)
	b = strconv.AppendFloat(b, f, 'g', -1, 64)
	if bytes.ContainsAny(b[start:], ".e") {
		return b
	}
	return append(b, ".0"...)
}

func appendMap(b []byte, m Map, indent int) []byte {
	line := appendPairs(nil, m, -1, ", ")
	if indent < 0 || len(line)+indent < maxLineWidth {
		return append(b, line...)
	}
	return appendPairs(b, m, indent+1, ",\n"+strings.Repeat(" ", indent+1))
}

// appendPairs appends a map with separator between its pairs. indent is the column at which the
// keys start, or -1 to write everything on one line.
func appendPairs(b []byte, m Map, indent int, separator string) []byte {
	b = append(b, '{')
	for i, p := range m {
		if i > 0 {
			b = append(b, separator...)
		}
		keyStart := len(b)
		b = append(appendEDN(b, p.Key, -1), ' ')
		valueIndent := indent
		if indent >= 0 {
			valueIndent += len(b) - keyStart
		}
		b = appendEDN(b, p.Value, valueIndent)
	}
	return append(b, '}')
}

// appendSequence appends a vector or a set. It writes one item per line if the items include a map
// and do not fit on one line.
func appendSequence(b []byte, open string, items []any, end byte, indent int) []byte {
	line := append(appendItems(append([]byte(nil), open...), items, -1, " "), end)
	hasMaps := slices.ContainsFunc(items, func(v any) bool { _, ok := v.(Map); return ok })
	if indent < 0 || !hasMaps || len(line)+indent < maxLineWidth {
		return append(b, line...)
	}
	indent += len(open)
	b = append(b, open...)
	b = appendItems(b, items, indent, "\n"+strings.Repeat(" ", indent))
	return append(b, end)
}

func appendItems(b []byte, items []any, indent int, separator string) []byte {
	for i, v := range items {
		if i > 0 {
			b = append(b, separator...)
		}
		b = appendEDN(b, v, indent)
	}
	return b
}

// appendString appends a quoted string, using only escapes that both EDN and Clojure's reader
// accept.
func appendString(b []byte, s string) []byte {
	b = append(b, '"')
	for _, r := range s {
		switch r {
		case '"', '\\':
			b = append(b, '\\', byte(r))
		case '\n':
			b = append(b, `\n`...)
		case '\r':
			b = append(b, `\r`...)
		case '\t':
			b = append(b, `\t`...)
		default:
			if r < ' ' || r == 0x7f {
				b = fmt.Appendf(b, `\u%04x`, r)
			} else {
				b = utf8.AppendRune(b, r)
			}
		}
	}
	return append(b, '"')
}

// appendRaw appends JSON text as EDN. It drops white space, replaces commas and colons with a space
// and null with nil, and escapes strings by EDN's rules.
func appendRaw(b []byte, text []byte) []byte {
	if text == nil {
		return append(b, "nil"...)
	}
	for i := 0; i < len(text); {
		switch c := text[i]; c {
		case '"':
			end := rawjson.SkipValue(text, i)
			s, _ := rawjson.Text(text[i:end])
			b = appendString(b, s)
			i = end
			continue
		case ' ', '\t', '\r', '\n':
		case ',', ':':
			b = append(b, ' ')
		case 'n':
			b = append(b, "nil"...)
			i += len("null")
			continue
		default:
			b = append(b, c)
		}
		i++
	}
	return b
}

// MarshalJSON returns the map as a JSON object, with the keys in the map's order.
func (m Map) MarshalJSON() ([]byte, error) {
	b := []byte{'{'}
	for i, p := range m {
		if i > 0 {
			b = append(b, ',')
		}
		value, err := json.Marshal(p.Value)
		if err != nil {
			return nil, err
		}
		b = append(append(rawjson.Append(b, keyText(p.Key)), ':'), value...)
	}
	return append(b, '}'), nil
}

func keyText(key any) string {
	switch k := key.(type) {
	case string:
		return k
	case Keyword:
		return string(k)
	}
	return string(Append(nil, key))
}

// MarshalJSON returns the text itself.
func (r Raw) MarshalJSON() ([]byte, error) {
	if r == nil {
		return []byte("null"), nil
	}
	return r, nil
}
