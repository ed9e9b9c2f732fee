package rawjson

import (
	"bytes"
	"encoding/json"
	"slices"
	"strconv"
	"unicode/utf8"
)

// An Appender is a value that can append its own JSON encoding.
type Appender interface{ AppendJSON(b []byte) []byte }

// Append appends the JSON encoding of value to b. The encoding is the same as json.Marshal returns,
// but Append has fast paths for the types that are common in messages. It panics if json.Marshal
// would fail. As an exception, it does not always detect an invalid json.RawMessage.
func Append(b []byte, value any) []byte {
	switch v := value.(type) {
	case nil:
		return append(b, "null"...)
	case string:
		if needsNoEscaping(v) {
			return append(append(append(b, '"'), v...), '"')
		}
	case int:
		return strconv.AppendInt(b, int64(v), 10)
	case int64:
		return strconv.AppendInt(b, v, 10)
	case json.RawMessage:
		if v != nil && IsCompact(v) {
			return append(b, v...)
		}
	case Appender:
		return v.AppendJSON(b)
	case []json.RawMessage:
		if v != nil {
			return appendArray(b, v)
		}
	case map[string]any:
		if v != nil {
			return appendObject(b, v)
		}
	}
	return append(b, Marshal(value)...)
}

// Marshal is like json.Marshal, but panics instead of returning an error. Use it for values that
// can always be encoded. If the value is a json.RawMessage that is already compact, Marshal returns
// it without copying.
func Marshal[T any](value T) json.RawMessage {
	if text, ok := any(value).(json.RawMessage); ok && text != nil && IsCompact(text) {
		return text
	}
	text, err := json.Marshal(value)
	if err != nil {
		panic("raw: " + err.Error())
	}
	return text
}

// Unmarshal is like json.Unmarshal, but panics instead of returning an error. Use it for text that
// the caller has written or validated.
func Unmarshal[T any](text []byte) (value T) {
	if err := json.Unmarshal(text, &value); err != nil {
		panic("raw: " + err.Error())
	}
	return value
}

func appendArray(b []byte, elements []json.RawMessage) []byte {
	b = append(b, '[')
	for i, element := range elements {
		if i > 0 {
			b = append(b, ',')
		}
		b = Append(b, element)
	}
	return append(b, ']')
}

func appendObject(b []byte, members map[string]any) []byte {
	var stackBuf [8]string // avoids an allocation for small objects
	names := stackBuf[:0]
	for name := range members {
		names = append(names, name)
	}
	slices.Sort(names)
	b = append(b, '{')
	for i, name := range names {
		if i > 0 {
			b = append(b, ',')
		}
		b = append(Append(b, name), ':')
		b = Append(b, members[name])
	}
	return append(b, '}')
}

// IsCompact reports whether json.Marshal would leave a json.RawMessage unchanged. The check is
// quick and conservative. For example, it returns false for a space inside a string.
func IsCompact(text []byte) bool {
	for _, c := range text {
		if c <= ' ' || c == '<' || c == '>' || c == '&' || c >= utf8.RuneSelf {
			return false
		}
	}
	return true
}

// Compact returns text without white space between its tokens. It returns invalid JSON unchanged.
func Compact(text json.RawMessage) json.RawMessage {
	var b bytes.Buffer
	if IsCompact(text) || json.Compact(&b, text) != nil {
		return text
	}
	return b.Bytes()
}

// needsNoEscaping reports whether s has only ASCII characters that json.Marshal does not escape.
func needsNoEscaping(s string) bool {
	for i := range len(s) {
		if c := s[i]; c < ' ' || c == '"' || c == '\\' || c == '<' || c == '>' || c == '&' || c >= 0x7f {
			return false
		}
	}
	return true
}
