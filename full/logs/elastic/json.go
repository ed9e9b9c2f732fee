package elastic

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"slices"
	"strings"
)

// Several functions in this file have a parameter named "part". It names the part of the request
// that is being decoded, for error messages.

// decode decodes JSON into v. It rejects unknown members, so that no option is silently ignored.
func decode(raw []byte, v any, part string) error {
	d := json.NewDecoder(bytes.NewReader(raw))
	d.DisallowUnknownFields()
	if err := d.Decode(v); err != nil {
		return parseError("%s: %s", part, strings.TrimPrefix(err.Error(), "json: "))
	}
	if _, err := d.Token(); !errors.Is(err, io.EOF) {
		return parseError("%s: unexpected data after the JSON value", part)
	}
	return nil
}

// decodeMember returns the name and value of an object's only member. It first removes the members
// whose names are listed in ignored.
func decodeMember(raw []byte, part string, ignored ...string) (string, json.RawMessage, error) {
	var object map[string]json.RawMessage
	if err := decode(raw, &object, part); err != nil {
		return "", nil, err
	}
	for _, name := range ignored {
		delete(object, name)
	}
	if len(object) != 1 {
		return "", nil, parseError("%s: want an object with exactly one key, not %d", part, len(object))
	}
	name := slices.Collect(maps.Keys(object))[0]
	return name, object[name], nil
}

// decodeList returns the elements of an array. It returns no elements for null, and treats any
// other value as an array with one element.
func decodeList(raw json.RawMessage, part string) ([]json.RawMessage, error) {
	if isAbsent(raw) {
		return nil, nil
	}
	if raw[0] != '[' {
		return []json.RawMessage{raw}, nil
	}
	var elements []json.RawMessage
	err := decode(raw, &elements, part)
	return elements, err
}

// decodeScalar returns the text of a string, number or boolean.
func decodeScalar(raw json.RawMessage, part string) (string, error) {
	if isAbsent(raw) || raw[0] == '{' || raw[0] == '[' {
		return "", parseError("%s: want a string, a number, true or false", part)
	}
	if raw[0] != '"' {
		return string(raw), nil
	}
	var text string
	err := decode(raw, &text, part)
	return text, err
}

func isAbsent(raw json.RawMessage) bool { return len(raw) == 0 || string(raw) == "null" }

func isObject(raw json.RawMessage) bool { return len(raw) > 0 && raw[0] == '{' }

// firstPresent returns the first value that is neither missing nor null. It is used for options
// that have alternative names, such as aggs and aggregations.
func firstPresent(values ...json.RawMessage) json.RawMessage {
	for _, raw := range values {
		if !isAbsent(raw) {
			return raw
		}
	}
	return nil
}

// A nameList is a comma-separated list of names. In JSON, it can also be an array.
type nameList string

// UnmarshalJSON implements json.Unmarshaler.
func (n *nameList) UnmarshalJSON(text []byte) error {
	if text[0] != '[' {
		return json.Unmarshal(text, (*string)(n))
	}
	var names []string
	err := json.Unmarshal(text, &names)
	*n = nameList(strings.Join(names, ","))
	return err
}

// A boolOption is a boolean option. In JSON, it can also be the string "true" or "false".
type boolOption bool

// UnmarshalJSON implements json.Unmarshaler.
func (f *boolOption) UnmarshalJSON(text []byte) error {
	return json.Unmarshal(bytes.Trim(text, `"`), (*bool)(f))
}
