package journal

import (
	"encoding"
	"encoding/json"
	"fmt"
	"reflect"
)

// checkFields fails if a value of type t can have an unexported field, which package json would
// silently omit. It skips a field with the tag `json:"-"`, and a type that encodes itself.
func checkFields(t reflect.Type, seen map[reflect.Type]bool) error {
	if seen[t] || encodesItself(t) {
		return nil
	}
	seen[t] = true
	switch t.Kind() {
	case reflect.Array, reflect.Map, reflect.Pointer, reflect.Slice:
		return checkFields(t.Elem(), seen)
	case reflect.Struct:
		for field := range t.Fields() {
			if field.Tag.Get("json") == "-" || field.Name == "_" {
				continue
			}
			isPromoted := field.Anonymous && field.Type.Kind() == reflect.Struct
			if !field.IsExported() && !isPromoted {
				return fmt.Errorf("the field %s of %s would not be stored; start its name with a "+
					"capital letter, or give it the tag `json:\"-\"`", field.Name, t)
			}
			if err := checkFields(field.Type, seen); err != nil {
				return err
			}
		}
	}
	return nil
}

func encodesItself(t reflect.Type) bool {
	pointer := reflect.PointerTo(t)
	return pointer.Implements(reflect.TypeFor[json.Marshaler]()) ||
		pointer.Implements(reflect.TypeFor[encoding.TextMarshaler]())
}
