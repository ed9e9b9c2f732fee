package journal

import (
	"cmp"
	"encoding"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync"
)

// This file matches the fields of Go types with stored JSON, by the rules in the documentation of
// json.Marshal.

// A field is a field of a struct, or of a struct that is embedded in it.
type field struct {
	reflect.StructField
	jsonName string // empty if the field is not encoded
}

func (f field) derived() bool { return f.Tag.Get("journal") == "derived" }

func (f field) omitEmpty() bool {
	options := strings.Split(f.Tag.Get("json"), ",")[1:]
	return slices.Contains(options, "omitempty")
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
		name, _, _ := strings.Cut(tag, ",")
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

// unreadFields returns the sorted paths of the fields in a document that a type does not have.
func unreadFields(document any, t reflect.Type) []string {
	unread := map[string]bool{}
	collectUnread(document, t, "", unread)
	return slices.Sorted(maps.Keys(unread))
}

// collectUnread adds to unread the paths of the fields in value that the type t does not have.
func collectUnread(value any, t reflect.Type, path string, unread map[string]bool) {
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	if decodesItself(t) {
		return
	}
	object, _ := value.(map[string]any)
	list, _ := value.([]any)
	switch t.Kind() {
	case reflect.Struct:
		fields := fieldsOf(t)
		for name, element := range object {
			i := slices.IndexFunc(fields, hasJSONName(name))
			if i < 0 || name == "" {
				unread[joinPath(path, name)] = true
				continue
			}
			collectUnread(element, fields[i].Type, joinPath(path, name), unread)
		}
	case reflect.Map:
		for _, element := range object {
			collectUnread(element, t.Elem(), joinPath(path, "*"), unread)
		}
	case reflect.Slice, reflect.Array:
		// Decoding drops the elements that do not fit into an array.
		if t.Kind() == reflect.Array && len(list) > t.Len() {
			unread[joinPath(path, fmt.Sprint(t.Len()))] = true
		}
		for _, element := range list {
			collectUnread(element, t.Elem(), joinPath(path, "*"), unread)
		}
	}
}

// appendFieldPaths appends the paths of all stored fields of the type t. The argument outer lists
// the types that contain t, so that the recursion can stop if a type contains itself.
func appendFieldPaths(paths []string, t reflect.Type, path string, outer []reflect.Type) []string {
	if encodesItself(t) || slices.Contains(outer, t) {
		return paths
	}
	outer = append(slices.Clip(outer), t)
	switch t.Kind() {
	case reflect.Pointer, reflect.Map, reflect.Slice:
		return appendFieldPaths(paths, t.Elem(), path, outer)
	case reflect.Array:
		// The length is part of the path, so that a longer array counts as a different set of
		// fields.
		path = joinPath(path, fmt.Sprint(t.Len()))
		return appendFieldPaths(append(paths, path), t.Elem(), path, outer)
	case reflect.Struct:
		for _, f := range fieldsOf(t) {
			if f.jsonName != "" {
				path := joinPath(path, f.jsonName)
				paths = appendFieldPaths(append(paths, path), f.Type, path, outer)
			}
		}
	}
	return paths
}

// mismatchPath returns the path of the field that failed to decode, in the notation of a Step, such
// as "items.*.text". It cannot simply return e.Field, which has no "*" for slices and maps, and
// includes the names of embedded structs.
func mismatchPath(e *json.UnmarshalTypeError, t reflect.Type) (path string) {
	names := strings.FieldsFunc(e.Field, func(r rune) bool { return r == '.' })
	const maxDepth = 100 // a type may contain itself
	for depth := 0; depth < maxDepth && (len(names) > 0 || t != e.Type); depth++ {
		switch kind := t.Kind(); {
		case kind == reflect.Pointer:
			t = t.Elem()
		case kind == reflect.Map || kind == reflect.Slice || kind == reflect.Array:
			t = t.Elem()
			path = joinPath(path, "*")
		case kind == reflect.Struct && len(names) > 0:
			fields := fieldsOf(t)
			if i := slices.IndexFunc(fields, hasJSONName(names[0])); i >= 0 {
				t = fields[i].Type
				path = joinPath(path, names[0])
			}
			names = names[1:]
		default:
			return path
		}
	}
	return path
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
