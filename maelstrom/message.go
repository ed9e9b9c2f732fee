// This file has the protocol's messages and error codes.

package main

import (
	"encoding/json"
	"maps"
	"strconv"
	"strings"
)

// These error codes are from Maelstrom's resources/errors.edn.
const (
	codeTimeout      = 0
	codeNodeMissing  = 1
	codeNotSupported = 10
	codeUnavailable  = 11
	codeMalformed    = 12
	codeAbort        = 14
	codeKeyMissing   = 20
	codeKeyExists    = 21
	codePrecondition = 22
	codeConflict     = 30
)

// definiteCodes promise that a request had no effect. Any other code leaves that open.
var definiteCodes = []int{
	codeNodeMissing, codeNotSupported, codeUnavailable, codeMalformed, codeAbort,
	codeKeyMissing, codeKeyExists, codePrecondition, codeConflict,
}

// A message is a line of a node's stdout.
type message struct {
	ID   int    `json:"id"` // The harness ignores it, and numbers the messages itself.
	Src  string `json:"src"`
	Dest string `json:"dest"`
	Body body   `json:"body"`
}

// The harness writes JSON from an object. It reads JSON into a body, and decodes only the fields
// that it needs.
type (
	object map[string]any
	body   map[string]json.RawMessage
)

func (o object) toBody() body {
	b := body{}
	for name, value := range o {
		b[name] = json.RawMessage(encode(value))
	}
	return b
}

func (b body) kind() string { return strings.Trim(string(b["type"]), `"`) }

// code returns an error's code. Maelstrom's Go library omits the field if it is 0.
func (b body) code() int {
	code, err := strconv.Atoi(string(b["code"]))
	if err != nil {
		return codeTimeout
	}
	return code
}

// String returns the type, and then the other fields.
func (b body) String() string { return b.kind() + " " + encode(b.without("type")) }

func (b body) without(names ...string) body {
	rest := maps.Clone(b)
	for _, name := range names {
		delete(rest, name)
	}
	return rest
}

func encode(value any) string {
	data, _ := json.Marshal(value) // All values here are plain data.
	return string(data)
}

// canonical returns the same text for JSON values that differ only in spacing or field order.
func canonical(data json.RawMessage) string {
	decoder := json.NewDecoder(strings.NewReader(string(data)))
	decoder.UseNumber() // A float64 would round large integers.
	var value any
	if err := decoder.Decode(&value); err != nil {
		return "null" // The field is missing.
	}
	return encode(value)
}

func errorReply(code int, text string) object {
	return object{"type": "error", "code": code, "text": text}
}
