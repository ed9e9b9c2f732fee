package ship

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"

	"dongne/full/internal/serve"
	"dongne/full/logs/store"
)

// readJSON reserves memory for the decoded values, and then decodes body into v. It skips values of
// the wrong type, and returns a warning about the first of them.
func (b *batch) readJSON(body []byte, v any) (warning, err error) {
	body, err = b.escapeBody(body)
	if err != nil {
		return nil, err
	}
	n := estimateValues(body)
	if n > maxJSONValues {
		return nil, serve.Problem(http.StatusRequestEntityTooLarge, "too-many-parts",
			"the JSON has more than %d values", maxJSONValues)
	}
	b.jsonValues = n
	reserved := b.totalReserved.Add(int64(n * bytesPerJSONValue))
	if reserved > maxTotalBytes {
		return nil, store.ErrBusy
	}
	err = json.Unmarshal(body, v)
	if typeErr, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		return fmt.Errorf("%s: unexpected JSON %s", cmp.Or(typeErr.Field, "the body"), typeErr.Value), nil
	}
	if err != nil {
		return nil, serve.Problem(http.StatusBadRequest, "json-invalid", "%v", err)
	}
	return nil, nil
}

// estimateValues returns an upper bound for the number of nested values in a JSON text.
func estimateValues(text []byte) (n int) {
	for i := 0; i < len(text); i++ {
		switch text[i] {
		case '"':
			i = findClosingQuote(text, i)
		case ',', '{', '[':
			n++
		}
	}
	return n
}

// findClosingQuote returns the position of the closing quote of the string that starts at i. The result is
// at least len(text) if the string does not end.
func findClosingQuote(text []byte, i int) int {
	for i++; i < len(text) && text[i] != '"'; i++ {
		if text[i] == '\\' {
			i++
		}
	}
	return i
}

// trimQuotes returns a JSON value without its quotes, if it has any.
func trimQuotes(value json.RawMessage) string {
	if len(value) >= 2 && value[0] == '"' {
		value = value[1 : len(value)-1]
	}
	return string(value)
}

// replaceWithSpaces replaces each occurrence of the given byte with a space. That byte must be a
// newline or a tab. The function modifies raw, which must be valid JSON. The JSON value does not
// change, because a string cannot contain either byte unescaped.
func replaceWithSpaces(raw []byte, whitespace byte) {
	for {
		i := bytes.IndexByte(raw, whitespace)
		if i < 0 {
			return
		}
		raw[i] = ' '
		raw = raw[i+1:]
	}
}
