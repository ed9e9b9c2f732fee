package journal

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
)

// locateError takes the error from decoding data into the type t, and returns an error that names
// the first value that does not fit. The name is in the notation of a Step, such as "items.*.text",
// and path is the name of data itself.
//
// It decodes each element again, because the location in an error of encoding/json depends on the
// Go version, and is missing if the error is from an UnmarshalJSON or UnmarshalText method.
func locateError(err error, data []byte, t reflect.Type, path string) error {
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	decoder := json.NewDecoder(bytes.NewReader(data))
	opening, _ := decoder.Token()
	if !json.Valid(data) || !opensElements(opening, t) {
		return mismatchError(err, path)
	}
	// The decoder cannot fail, because the data is valid.
	for index := 0; decoder.More(); index++ {
		var key json.Token
		if opening == json.Delim('{') {
			key, _ = decoder.Token()
		}
		var value json.RawMessage
		decoder.Decode(&value)
		if found := checkElement(value, t, key, index, path); found != nil {
			return found
		}
	}
	return mismatchError(err, path) // such as a map key that does not fit
}

// opensElements reports whether a token starts a value that t decodes element by element.
func opensElements(token json.Token, t reflect.Type) bool {
	if decodesItself(t) {
		return false
	}
	switch t.Kind() {
	case reflect.Struct, reflect.Map:
		return token == json.Delim('{')
	case reflect.Slice, reflect.Array:
		return token == json.Delim('[')
	}
	return false
}

// checkElement returns a located error if value does not fit the element of t that has the given
// key or index.
func checkElement(value json.RawMessage, t reflect.Type, key json.Token, index int, path string) error {
	if t.Kind() == reflect.Struct {
		return checkField(value, t, key.(string), path)
	}
	name, element := findElement(t, key, index)
	if element == nil {
		return nil
	}
	err := json.Unmarshal(value, reflect.New(element).Interface())
	if err == nil {
		return nil
	}
	return locateError(err, value, element, joinPath(path, name))
}

// checkField is like checkElement for a struct. It decodes an object that has only the given key,
// so that the field's options apply.
func checkField(value json.RawMessage, t reflect.Type, key, path string) error {
	object, _ := json.Marshal(map[string]json.RawMessage{key: value}) // value is valid
	err := json.Unmarshal(object, reflect.New(t).Interface())
	if err == nil {
		return nil
	}
	path = joinPath(path, key)
	fields := fieldsOf(t)
	i := slices.IndexFunc(fields, hasJSONName(key))
	if i < 0 {
		i = slices.IndexFunc(fields, func(f field) bool { return strings.EqualFold(f.jsonName, key) })
	}
	switch {
	case i < 0:
		return mismatchError(err, path)
	case fields[i].hasOption("string"):
		return fmt.Errorf("field %q is %.40s, which does not fit the type %s with the option \"string\"",
			path, value, fields[i].Type)
	}
	return locateError(err, value, fields[i].Type, path)
}

// mismatchError returns the error for the value at path, which could not be decoded.
func mismatchError(err error, path string) error {
	e, isTypeError := errors.AsType[*json.UnmarshalTypeError](err)
	switch {
	case isTypeError && path == "":
		return fmt.Errorf("a JSON %s does not fit the type %s", e.Value, e.Type)
	case isTypeError:
		return fmt.Errorf("field %q is a JSON %s, which does not fit the type %s", path, e.Value, e.Type)
	case path == "":
		return err
	}
	return fmt.Errorf("field %q: %w", path, err)
}
