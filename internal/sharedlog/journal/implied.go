package journal

import (
	"maps"
	"reflect"
	"slices"
)

// An implied value is the result of a [Convert] step for a field that is null or not stored.
//
// Such a field usually has its zero value, which the step must convert like a stored value. But the
// field may also have been a nil pointer, which has nothing to convert, and the old type no longer
// exists to tell the two cases apart. The step therefore converts the zero value, and
// resolveImplied drops the result if the field is a pointer in the new type.
type implied struct {
	value       any
	err         error // the error of the conversion
	absent      bool  // the field is not stored, as opposed to null
	isContainer bool  // value is an object that was created only to hold other implied values
}

var anyType = reflect.TypeFor[any]()

// hasKnownZero reports whether a Convert step can pass the zero value of a type in place of a missing
// value. A nil pointer needs no conversion, and an interface does not show which type it stands for.
func hasKnownZero(t reflect.Type) bool {
	isUntyped := t.Kind() == reflect.Interface || isUntypedMap(t)
	return t.Kind() != reflect.Pointer && !isUntyped
}

func isUntypedMap(t reflect.Type) bool {
	return t.Kind() == reflect.Map && t.Elem().Kind() == reflect.Interface
}

// resolveImplied replaces each implied value in a document of the type t with its JSON, or drops it.
// It fails if a value that it needs could not be converted.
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

// elementType returns the type into which the named element of a value of the type t is decoded.
// name is empty for an element of a list. isField is true if the element is a field of a struct, or
// could be one because t does not reveal its structure.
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
