package serve

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"reflect"
	"strconv"
	"strings"
	"unicode/utf8"
)

// JSON responds with status and the JSON encoding of v. If v cannot be encoded, it writes nothing
// and returns an error, which the handler can return. Cache-Control defaults to no-store.
func JSON(w http.ResponseWriter, status int, v any) error {
	var buf bytes.Buffer
	enc := json.NewEncoder(&buf)
	enc.SetEscapeHTML(false) // with nosniff, browsers never treat application/json as HTML
	if err := enc.Encode(v); err != nil {
		return fmt.Errorf("serve: encode response: %w", err)
	}
	h := w.Header()
	h.Set("Content-Type", "application/json")
	h.Set("Content-Length", strconv.Itoa(buf.Len()))
	if h.Get("Cache-Control") == "" {
		h.Set("Cache-Control", "no-store")
	}
	w.WriteHeader(status)
	_, err := w.Write(buf.Bytes())
	return err
}

// Decode reads the request body, which must be a single JSON value, into the pointer v. It is
// stricter than encoding/json, and rejects:
//
//   - unknown keys, including keys that differ from a field only in case
//   - duplicate keys at any depth
//   - invalid UTF-8 and unpaired surrogate escapes
//   - nesting deeper than 64 levels
//   - more than 25,000 elements in all slices of structs or maps together
//   - a top-level null, and data after the value
//
// Decode's errors are of type *Error, so a handler can return them unchanged. The status is 400 for
// invalid JSON, with the field or the byte offset in the detail. It is 408 if the body times out,
// 413 if the body is too large, and 415 if the body is compressed or is not application/json.
func Decode(r *http.Request, v any) error {
	if err := checkJSONType(r.Header); err != nil {
		return err
	}
	data, err := io.ReadAll(r.Body)
	if err != nil {
		return bodyProblem(err)
	}
	return Unmarshal(data, v)
}

// checkJSONType returns a 415 problem unless the headers describe uncompressed JSON in UTF-8.
func checkJSONType(h http.Header) error {
	contentType := h.Get("Content-Type")
	media, params, err := mime.ParseMediaType(contentType)
	charset, hasCharset := params["charset"]
	isUTF8 := !hasCharset || strings.EqualFold(charset, "utf-8")
	if err != nil || media != "application/json" || !isUTF8 {
		return Problem(http.StatusUnsupportedMediaType, "content-type",
			"Content-Type %q is not supported; use application/json", contentType)
	}
	coding := h.Get("Content-Encoding")
	if coding != "" && coding != "identity" {
		return Problem(http.StatusUnsupportedMediaType, "content-encoding",
			"Content-Encoding %q is not supported; send the body uncompressed", coding).
			withHeader("Accept-Encoding", "identity")
	}
	return nil
}

// Unmarshal is like Decode, for JSON that is not a request body, such as a settings file. If the
// error concerns one field, the error's detail starts with the field's path in quotes.
func Unmarshal(data []byte, v any) error {
	trimmed := bytes.TrimSpace(data)
	if len(trimmed) == 0 {
		return badRequest("json-empty", "the body is empty; want JSON")
	}
	if i := indexInvalidUTF8(data); i >= 0 {
		return badRequest("json-encoding", "invalid UTF-8 at byte %d", i)
	}
	if !json.Valid(data) {
		return syntaxProblem(data)
	}
	if string(trimmed) == "null" {
		return badRequest("json-type", "the body must not be null")
	}
	target := reflect.TypeOf(v)
	walker := jsonWalker{data: data}
	if err := walker.checkValue(target, nil, 0); err != nil {
		return err
	}
	dec := json.NewDecoder(bytes.NewReader(data))
	dec.DisallowUnknownFields() // with embedded structs, the walker can miss an unknown field
	err := dec.Decode(v)
	if err == nil {
		return nil
	}
	if _, ok := errors.AsType[*json.InvalidUnmarshalError](err); ok {
		panic("serve: Decode: " + err.Error()) // v is not a pointer
	}
	// Walk the text again to locate the error. The location in an error of encoding/json depends on
	// the Go version, and is missing if it comes from an UnmarshalJSON or UnmarshalText method.
	walker = jsonWalker{data: data, decodeValues: true}
	if located := walker.checkValue(target, nil, 0); located != nil {
		return located
	}
	return valueProblem("", target, data, err)
}

// syntaxProblem returns the problem for data that is not valid JSON, with the offset of the error.
func syntaxProblem(data []byte) error {
	err := json.Unmarshal(data, new(json.RawMessage))
	if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
		return badRequest("json-syntax", "%v, at byte %d", err, max(syntax.Offset-1, 0))
	}
	return badRequest("json-syntax", "%v", err)
}

// valueProblem returns the problem for the JSON value at path, which could not be decoded into the
// type t. For the first three types, the error's type and text depend on the Go version.
func valueProblem(path string, t reflect.Type, value []byte, err error) *Error {
	t = dereference(t)
	isString := value[0] == '"'
	switch {
	case t == timeType:
		return badRequest("json-value", `%s: want an RFC 3339 string, such as "2026-01-31T09:30:00Z"`,
			fieldName(path))
	case isString && isBase64(t):
		return badRequest("json-value", "%s: the string is not valid base64", fieldName(path))
	case isString && t == numberType:
		return badRequest("json-value", "%s: the string is not a valid number", fieldName(path))
	}
	if mismatch, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		return badRequest("json-type", "%s: want %s, got %s",
			fieldName(path), kindName(mismatch.Type), mismatch.Value)
	}
	// The error is from an UnmarshalJSON or UnmarshalText method.
	return badRequest("json-value", "%s: %v", fieldName(path), err)
}

// isBase64 reports whether encoding/json decodes a string into t as base64.
func isBase64(t reflect.Type) bool {
	return inspectableType(t) != nil && t.Kind() == reflect.Slice && t.Elem().Kind() == reflect.Uint8
}

// indexInvalidUTF8 returns the offset of the first byte that is not valid UTF-8, or -1.
func indexInvalidUTF8(data []byte) int {
	if utf8.Valid(data) {
		return -1
	}
	for i := 0; ; {
		r, size := utf8.DecodeRune(data[i:])
		if r == utf8.RuneError && size <= 1 {
			return i
		}
		i += size
	}
}

// fieldName formats a path for an error message.
func fieldName(path string) string {
	if path == "" {
		return "the body"
	}
	return strconv.Quote(path)
}

// kindName describes the JSON values that decode into t, for an error message.
func kindName(t reflect.Type) string {
	t = dereference(t)
	switch {
	case reflect.PointerTo(t).Implements(textUnmarshaler):
		return "a string"
	case isBase64(t):
		return "a base64 string"
	case t == numberType:
		return "a number"
	}
	switch t.Kind() {
	case reflect.Bool:
		return "true or false"
	case reflect.String:
		return "a string"
	case reflect.Slice, reflect.Array:
		return "an array"
	case reflect.Struct, reflect.Map:
		return "an object"
	case reflect.Float32, reflect.Float64:
		return "a number"
	}
	if reflect.Int <= t.Kind() && t.Kind() <= reflect.Uint64 {
		return "an integer in range"
	}
	return "another type"
}
