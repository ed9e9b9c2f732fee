package journal

import (
	"cmp"
	"encoding"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"
)

// This file matches the fields of Go types with stored JSON, by the rules in the documentation of
// json.Marshal.

// A field is a field of a struct, or of a struct that is embedded in it.
type field struct {
	reflect.StructField
	jsonName string // empty if the field is not encoded
}

func (f field) derived() bool { return f.Tag.Get("journal") == "derived" }

func (f field) hasOption(option string) bool {
	options := strings.Split(f.Tag.Get("json"), ",")[1:]
	return slices.Contains(options, option)
}

var fieldCache sync.Map // reflect.Type to []field

// fieldsOf returns the fields of a struct, with embedded structs flattened.
func fieldsOf(t reflect.Type) []field {
	if cached, ok := fieldCache.Load(t); ok {
		return cached.([]field)
	}
	fields := collectFields(t, nil, nil)
	fieldCache.Store(t, fields)
	return fields
}

// collectFields returns the flattened fields of the struct t. The argument index is the sequence of
// field indexes that leads to t, as in reflect.StructField.Index. The argument outer lists the
// structs that embed t, so that the recursion can stop if a struct embeds itself.
func collectFields(t reflect.Type, index []int, outer []reflect.Type) (fields []field) {
	outer = append(slices.Clip(outer), t)
	for f := range t.Fields() {
		f.Index = slices.Concat(index, f.Index)
		tag := f.Tag.Get("json")
		name := nameInTag(tag)
		inner := f.Type
		if inner.Kind() == reflect.Pointer && f.IsExported() {
			inner = inner.Elem()
		}
		embedded := f.Anonymous && inner.Kind() == reflect.Struct
		switch {
		case embedded && name == "" && !slices.Contains(outer, inner):
			fields = append(fields, collectFields(inner, f.Index, outer)...)
		case tag == "-" || !f.IsExported() && !embedded:
			fields = append(fields, field{StructField: f})
		default:
			fields = append(fields, field{StructField: f, jsonName: cmp.Or(name, f.Name)})
		}
	}
	return fields
}

// nameInTag returns the name that a json tag gives its field, or "" if it gives none. It encodes a
// field to find out, because the rules depend on the version of Go. For example, Go 1.27 accepts
// the name "price€", but Go 1.26 ignores it.
func nameInTag(tag string) string {
	const untagged = "FieldWithoutJSONName"
	name, _, _ := strings.Cut(tag, ",")
	probe := reflect.StructOf([]reflect.StructField{{
		Name: untagged,
		Type: reflect.TypeFor[int](),
		Tag:  reflect.StructTag(fmt.Sprintf("json:%q", name+",")), // "-," is the name "-"
	}})
	data, _ := json.Marshal(reflect.Zero(probe).Interface()) // an integer always encodes
	members, _ := parseJSON[map[string]int](data)
	for encoded := range members {
		if encoded != untagged {
			return encoded
		}
	}
	return ""
}

// encodesItself reports whether a type has its own JSON or text encoding, as time.Time does.
func encodesItself(t reflect.Type) bool {
	return implements[json.Marshaler](t) || implements[encoding.TextMarshaler](t)
}

func decodesItself(t reflect.Type) bool {
	return implements[json.Unmarshaler](t) || implements[encoding.TextUnmarshaler](t)
}

func implements[I any](t reflect.Type) bool {
	return reflect.PointerTo(t).Implements(reflect.TypeFor[I]())
}

// unreadFields has the paths of the stored fields that a type lacks, and the most that each holds.
type unreadFields map[string]content

// A content classifies a stored value by how much is lost without it.
type content int

const (
	nullContent content = iota
	zeroContent         // the same as a missing value, unless the field was a pointer
	dataContent
)

func contentOf(value json.RawMessage) content {
	switch string(value) {
	case `null`:
		return nullContent
	case `0`, `false`, `""`, `[]`, `{}`, `"0001-01-01T00:00:00Z"`:
		return zeroContent
	}
	return dataContent
}

// collect reads the next value, which must fit the type t, and adds the fields that t lacks. If t is
// nil, the value itself is such a field. It reads tokens, because a snapshot can be large.
func (u unreadFields) collect(decoder *json.Decoder, t reflect.Type, path string) error {
	for t != nil && t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	containers := []reflect.Kind{reflect.Struct, reflect.Map, reflect.Slice, reflect.Array}
	if t == nil || !slices.Contains(containers, t.Kind()) || decodesItself(t) {
		var value json.RawMessage
		err := decoder.Decode(&value)
		if t == nil {
			u[path] = max(u[path], contentOf(value))
		}
		return err
	}
	opening, err := decoder.Token()
	if _, ok := opening.(json.Delim); !ok { // null, or the string of a []byte
		return err
	}
	for index := 0; decoder.More(); index++ {
		var key json.Token
		if opening == json.Delim('{') {
			key, err = decoder.Token()
			if err != nil {
				return err
			}
		}
		name, element := findElement(t, key, index)
		if err := u.collect(decoder, element, joinPath(path, name)); err != nil {
			return err
		}
	}
	_, err = decoder.Token()
	return err
}

// findElement returns the name in a path, and the type, of the element of t that has the given key
// or index. The type is nil if decoding drops the element.
func findElement(t reflect.Type, key json.Token, index int) (string, reflect.Type) {
	if t.Kind() == reflect.Array && index >= t.Len() {
		return fmt.Sprint(t.Len()), nil
	}
	if t.Kind() != reflect.Struct {
		return "*", t.Elem()
	}
	name, _ := key.(string)
	fields := fieldsOf(t)
	i := slices.IndexFunc(fields, hasJSONName(name))
	if i < 0 || name == "" {
		return name, nil
	}
	return name, fields[i].Type
}

// A fieldList describes the stored fields of some types.
type fieldList struct {
	paths []string
	// optional counts the fields in which a stored zero can differ from a missing value.
	optional int
}

// add adds all stored fields of the type t. The argument outer lists the types that contain t, so
// that the recursion can stop if a type contains itself.
func (l *fieldList) add(t reflect.Type, path string, outer []reflect.Type) {
	if t.Kind() == reflect.Pointer || decodesItself(t) && t != reflect.TypeFor[time.Time]() {
		l.optional++
	}
	if encodesItself(t) || slices.Contains(outer, t) {
		return
	}
	outer = append(slices.Clip(outer), t)
	switch t.Kind() {
	case reflect.Pointer, reflect.Map, reflect.Slice:
		l.add(t.Elem(), path, outer)
	case reflect.Array:
		// The length is part of the path, so that a longer array counts as a different set of
		// fields.
		path = joinPath(path, fmt.Sprint(t.Len()))
		l.paths = append(l.paths, path)
		l.add(t.Elem(), path, outer)
	case reflect.Struct:
		for _, f := range fieldsOf(t) {
			if f.jsonName != "" {
				path := joinPath(path, f.jsonName)
				l.paths = append(l.paths, path)
				l.add(f.Type, path, outer)
			}
		}
	}
}

func hasJSONName(name string) func(field) bool {
	return func(f field) bool { return f.jsonName == name }
}

func joinPath(path, name string) string { return strings.TrimPrefix(path+"."+name, ".") }

// createMaps replaces the nil maps among the stored fields of a struct, and of the structs that it
// contains directly, with empty ones.
func createMaps(v reflect.Value) {
	for _, f := range fieldsOf(v.Type()) {
		element, err := v.FieldByIndexErr(f.Index)
		switch {
		case f.jsonName == "" || err != nil:
		case element.Kind() == reflect.Struct:
			createMaps(element)
		case element.Kind() == reflect.Map && element.IsNil():
			element.Set(reflect.MakeMap(f.Type))
		}
	}
}
