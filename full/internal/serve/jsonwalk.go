package serve

import (
	"bytes"
	"cmp"
	"encoding"
	"encoding/json"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
	"unicode/utf16"
	"unicode/utf8"
)

// maxJSONDepth limits the nesting of arrays and objects in a request.
const maxJSONDepth = 64

// maxJSONListObjects limits the structs and maps in all lists of a request together. Such an element
// can be two bytes of JSON, but hundreds of bytes in memory. The limit is above every route's limit,
// so that a list which is slightly too long gets the route's own error.
const maxJSONListObjects = 25_000

// A jsonWalker walks a JSON text together with its target Go type, to find the mistakes that
// encoding/json lets through, such as duplicate keys (see Decode). The text must have passed
// json.Valid, because the walker does not check syntax or bounds.
type jsonWalker struct {
	data []byte
	pos  int

	listObjects int // the elements so far that count toward maxJSONListObjects

	// decodeValues makes the walker also decode each value separately, to find the first one that
	// does not match its type.
	decodeValues bool
}

// skipToToken skips white space and at most one delimiter, and returns the next byte without
// consuming it. A delimiter of 0 skips only white space.
func (j *jsonWalker) skipToToken(delimiter byte) byte {
	for ; ; j.pos++ {
		switch c := j.data[j.pos]; c {
		case ' ', '\t', '\r', '\n':
		case delimiter:
			delimiter = 0
		default:
			return c
		}
	}
}

// checkValue checks and consumes the next value. Its Go type is t, or unknown if t is nil.
func (j *jsonWalker) checkValue(t reflect.Type, path *jsonPath, depth int) error {
	if depth > maxJSONDepth {
		return badRequest("json-depth", "nested more than %d levels deep at byte %d", maxJSONDepth, j.pos)
	}
	first := j.skipToToken(0)
	start := j.pos
	if err := j.scanValue(first, jsonTypeOf(t), path, depth); err != nil {
		return err
	}
	// In this mode, the values nested in this one were already decoded without an error. An error
	// here is therefore about this value itself.
	if j.decodeValues && t != nil {
		value := j.data[start:j.pos]
		if err := json.Unmarshal(value, reflect.New(t).Interface()); err != nil {
			return valueProblem(path.String(), t, value, err)
		}
	}
	return nil
}

// checkQuoted is like checkValue with decodeValues, for a field that has the option "string".
func (j *jsonWalker) checkQuoted(t reflect.Type, path *jsonPath, depth int) error {
	start := j.pos
	if err := j.checkValue(nil, path, depth); err != nil {
		return err
	}
	holder := reflect.StructOf([]reflect.StructField{{Name: "V", Type: t, Tag: `json:",string"`}})
	object := slices.Concat([]byte(`{"V":`), j.data[start:j.pos], []byte("}"))
	if json.Unmarshal(object, reflect.New(holder).Interface()) != nil {
		return badRequest("json-value", "%s: want a string that contains %s",
			fieldName(path.String()), kindName(t))
	}
	return nil
}

// scanValue consumes the value at j.pos, which starts with firstByte, and checks its contents.
func (j *jsonWalker) scanValue(firstByte byte, t *jsonType, path *jsonPath, depth int) error {
	switch firstByte {
	case '{':
		return j.scanObject(t, path, depth)
	case '[':
		return j.scanArray(t, path, depth)
	case '"':
		_, _, err := j.scanString()
		return err
	}
	for ; j.pos < len(j.data); j.pos++ { // a number, true, false or null
		switch j.data[j.pos] {
		case ' ', '\t', '\r', '\n', ',', ']', '}':
			return nil
		}
	}
	return nil
}

// scanArray consumes the array at pos and checks its elements.
func (j *jsonWalker) scanArray(t *jsonType, path *jsonPath, depth int) error {
	var elemType reflect.Type
	if !t.isMap {
		elemType = t.elem
	}
	child := jsonPath{parent: path}
	for c := j.skipToToken('['); c != ']'; c = j.skipToToken(',') {
		if t.isObjectList {
			j.listObjects++
		}
		if j.listObjects > maxJSONListObjects {
			return badRequest("json-value", "%s: too many items; all lists together may have %d objects",
				fieldName(path.String()), maxJSONListObjects)
		}
		if err := j.checkValue(elemType, &child, depth+1); err != nil {
			return err
		}
		child.index++
	}
	j.pos++
	return nil
}

// scanObject consumes the object at pos and checks its values. It rejects unknown and duplicate keys.
func (j *jsonWalker) scanObject(t *jsonType, path *jsonPath, depth int) error {
	var valueType reflect.Type
	if t.isMap {
		valueType = t.elem
	}
	var seen keySet
	child := jsonPath{parent: path, index: -1}
	for c := j.skipToToken('{'); c != '}'; c = j.skipToToken(',') {
		raw, escaped, err := j.scanString()
		if err != nil {
			return err
		}
		key := unquote(raw, escaped)
		field := t.fields[string(key)]
		if field != nil {
			child.key = field.name // equal to key, but needs no allocation
			valueType = field.typ
		} else {
			child.key = string(key)
			if t.fields != nil {
				return badRequest("json-unknown-field", "%q is not a known field", child.String())
			}
		}
		isNew := seen.add(child.key)
		if !isNew {
			return badRequest("json-duplicate", "%q appears more than once", child.String())
		}
		j.skipToToken(':')
		if j.decodeValues && field != nil && field.isQuoted {
			err = j.checkQuoted(valueType, &child, depth+1)
		} else {
			err = j.checkValue(valueType, &child, depth+1)
		}
		if err != nil {
			return err
		}
	}
	j.pos++
	return nil
}

// scanString consumes the string at pos. It returns the string with its quotes, and whether it
// contains escapes. It rejects an unpaired surrogate, because encoding/json replaces those with
// U+FFFD, which would make two different strings equal.
func (j *jsonWalker) scanString() (raw []byte, escaped bool, err error) {
	start := j.pos
	for j.pos++; j.data[j.pos] != '"'; j.pos++ {
		if j.data[j.pos] != '\\' {
			continue
		}
		escaped = true
		escapeStart := j.pos
		j.pos++
		if j.data[j.pos] != 'u' {
			continue
		}
		r := j.scanHex4()
		if !utf16.IsSurrogate(r) {
			continue
		}
		var low rune
		if bytes.HasPrefix(j.data[j.pos+1:], []byte(`\u`)) {
			j.pos += 2
			low = j.scanHex4()
		}
		if utf16.DecodeRune(r, low) == utf8.RuneError {
			return nil, false, badRequest("json-encoding", "unpaired surrogate at byte %d", escapeStart)
		}
	}
	j.pos++
	return j.data[start:j.pos], escaped, nil
}

// scanHex4 decodes the four hex digits of a \u escape. j.pos must be at the letter u, and is left
// at the last digit.
func (j *jsonWalker) scanHex4() rune {
	n, _ := strconv.ParseUint(string(j.data[j.pos+1:j.pos+5]), 16, 16) // checked by json.Valid
	j.pos += 4
	return rune(n)
}

// unquote returns the contents of a valid JSON string.
func unquote(raw []byte, escaped bool) []byte {
	if !escaped {
		return raw[1 : len(raw)-1]
	}
	var s string
	json.Unmarshal(raw, &s) // checked by json.Valid
	return []byte(s)
}

// A jsonPath is the location of a value, for error messages. The top-level value has a nil path.
type jsonPath struct {
	parent *jsonPath
	key    string // the value's key, if the parent is an object
	index  int    // the value's index, if the parent is an array; otherwise -1
}

// String returns the path in the form items[2].name.
func (p *jsonPath) String() string {
	if p == nil {
		return ""
	}
	parent := p.parent.String()
	switch {
	case p.key == "" && p.index >= 0:
		return parent + "[" + strconv.Itoa(p.index) + "]"
	case parent == "":
		return p.key
	}
	return parent + "." + p.key
}

// A keySet holds the keys of an object. It allocates a map only if the object has more than eight
// keys.
type keySet struct {
	few  [8]string
	n    int // the number of keys in few
	many map[string]bool
}

// add adds a key. It returns false if the set already contains it.
func (s *keySet) add(key string) bool {
	if s.many[key] || slices.Contains(s.few[:s.n], key) {
		return false
	}
	switch {
	case s.n < len(s.few):
		s.few[s.n] = key
		s.n++
	case s.many == nil:
		s.many = map[string]bool{key: true}
	default:
		s.many[key] = true
	}
	return true
}

// A jsonType describes the values that a Go type contains. The zero value allows anything.
type jsonType struct {
	fields map[string]*jsonField // the fields of a struct by JSON key; nil allows any key
	elem   reflect.Type          // the element type of a map, slice or array
	isMap  bool

	isObjectList bool // whether it is a list of structs or maps, or of pointers to them
}

type jsonField struct {
	name     string // the JSON key
	typ      reflect.Type
	isQuoted bool // whether the option "string" puts its value in a string
}

var (
	jsonUnmarshaler = reflect.TypeFor[json.Unmarshaler]()
	textUnmarshaler = reflect.TypeFor[encoding.TextUnmarshaler]()
	timeType        = reflect.TypeFor[time.Time]()
	numberType      = reflect.TypeFor[json.Number]()
	anyJSON         = &jsonType{}

	// jsonTypes caches a *jsonType for each reflect.Type. It needs no size limit, because a program
	// has a fixed number of types.
	jsonTypes sync.Map
)

// jsonTypeOf returns the jsonType of t. If t is nil, it returns anyJSON.
func jsonTypeOf(t reflect.Type) *jsonType {
	if t == nil {
		return anyJSON
	}
	if cached, ok := jsonTypes.Load(t); ok {
		return cached.(*jsonType)
	}
	result := &jsonType{}
	if inner := inspectableType(t); inner != nil {
		switch inner.Kind() {
		case reflect.Struct:
			result.fields = jsonFields(inner)
		case reflect.Map:
			result.elem, result.isMap = inner.Elem(), true
		case reflect.Slice, reflect.Array:
			result.elem = inner.Elem()
			kind := dereference(result.elem).Kind()
			result.isObjectList = kind == reflect.Struct || kind == reflect.Map
		}
	}
	jsonTypes.Store(t, result)
	return result
}

// dereference returns the type that t points to, or t itself if it is not a pointer.
func dereference(t reflect.Type) reflect.Type {
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return t
}

// inspectableType is like dereference, but returns nil for a type with an UnmarshalJSON or
// UnmarshalText method, because the structure of such a type does not determine its JSON.
func inspectableType(t reflect.Type) reflect.Type {
	t = dereference(t)
	pointer := reflect.PointerTo(t)
	if pointer.Implements(jsonUnmarshaler) || pointer.Implements(textUnmarshaler) {
		return nil
	}
	return t
}

// jsonFields returns the fields of a struct that encoding/json decodes, by JSON key.
func jsonFields(t reflect.Type) map[string]*jsonField {
	fields := map[string]*jsonField{}
	for _, f := range reflect.VisibleFields(t) {
		tag := f.Tag.Get("json")
		name, options, _ := strings.Cut(tag, ",")
		inner := inspectableType(f.Type)
		// Skip an embedded struct itself, because VisibleFields lists its promoted fields
		// separately.
		isEmbeddedStruct := f.Anonymous && name == "" && inner != nil && inner.Kind() == reflect.Struct
		if isEmbeddedStruct || !f.IsExported() || tag == "-" {
			continue
		}
		name = cmp.Or(name, f.Name)
		isQuoted := slices.Contains(strings.Split(options, ","), "string") && isScalar(inner)
		fields[name] = &jsonField{name: name, typ: f.Type, isQuoted: isQuoted}
	}
	return fields
}

// isScalar reports whether t, which may be nil, is a boolean, a number or a string.
func isScalar(t reflect.Type) bool {
	if t == nil {
		return false
	}
	return (reflect.Bool <= t.Kind() && t.Kind() <= reflect.Float64) || t.Kind() == reflect.String
}
