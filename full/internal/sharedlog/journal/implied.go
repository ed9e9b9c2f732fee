package journal

import (
	"maps"
	"reflect"
	"slices"
)

// An implied value is the result of a [Convert] step for a field that is null or not stored.
//
// Such a field usually stands for its zero value, which the step must convert like a stored value.
// But the field might also have been a nil pointer, which has nothing to convert. Only the old Go
// type could tell the two cases apart, and that type no longer exists. The step therefore converts
// the zero value, and resolveImplied drops the result if the field is a pointer in the new type.
type implied struct {
	value       any
	err         error // the error of the conversion
	absent      bool  // the field is not stored, as opposed to null
	isContainer bool  // value is an object that was created only to hold other implied values
}

var anyType = reflect.TypeFor[any]()

// hasKnownZero reports whether a Convert step can pass the zero value of a type in place of a
// missing value. It returns false for a pointer, because nil needs no conversion. It also returns
// false for an interface or a map of interfaces, because the concrete type is unknown.
func hasKnownZero(t reflect.Type) bool {
	isUntyped := t.Kind() == reflect.Interface || isUntypedMap(t)
	return t.Kind() != reflect.Pointer && !isUntyped
}

func isUntypedMap(t reflect.Type) bool {
	return t.Kind() == reflect.Map && t.Elem().Kind() == reflect.Interface
}

// resolveImplied replaces each implied value in a document with the converted value, or drops it.
// The document will be decoded into the type t. resolveImplied fails if the conversion of a value
// that it keeps has failed.
func resolveImplied(document any, t reflect.Type) (_ any, err error) {
	if v, ok := document.(*implied); ok {
		if t.Kind() == reflect.Pointer || v.isContainer && t.Kind() != reflect.Struct {
			return nil, nil
		}
		if v.err != nil {
			return nil, v.err
		}
		document = v.value
	}
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	object, _ := document.(map[string]any)
	for _, name := range slices.Sorted(maps.Keys(object)) {
		inner, isField := elementType(t, name)
		if v, ok := object[name].(*implied); ok && v.absent && !isField {
			delete(object, name) // a step must not add a key to a map, or a field that t lacks
			continue
		}
		object[name], err = resolveImplied(object[name], inner)
		if err != nil {
			return nil, err
		}
	}
	list, _ := document.([]any)
	for i := range list {
		inner, _ := elementType(t, "")
		list[i], err = resolveImplied(list[i], inner)
		if err != nil {
			return nil, err
		}
	}
	return document, nil
}

// elementType looks up the named element of a value of the type t, and returns the Go type that the
// element is decoded into. The name is empty for an element of a list. isField is true if the
// element is a field of a struct. It is also true if the structure of t is unknown, because the
// element could then be such a field.
func elementType(t reflect.Type, name string) (_ reflect.Type, isField bool) {
	switch {
	case decodesItself(t) || isUntypedMap(t):
		return anyType, true
	case t.Kind() == reflect.Map || t.Kind() == reflect.Slice || t.Kind() == reflect.Array:
		return t.Elem(), false
	case t.Kind() == reflect.Struct:
		fields := fieldsOf(t)
		if i := slices.IndexFunc(fields, hasJSONName(name)); i >= 0 {
			return fields[i].Type, true
		}
		return anyType, false
	}
	return anyType, true
}
