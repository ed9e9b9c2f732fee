package journal

import (
	"cmp"
	"encoding"
	"fmt"
	"reflect"
	"strings"
	"unicode/utf8"
)

// This file rejects the types and values that encoding/json would alter without an error.

// A typeChecker rejects types whose values do not survive encoding and decoding.
type typeChecker struct {
	kind         kind
	allowDerived bool
	seen         map[reflect.Type]bool
}

// checkType checks a stored type. allowDerived permits fields that Config.Index fills.
func checkType(t reflect.Type, k kind, allowDerived bool) error {
	checker := typeChecker{kind: k, allowDerived: allowDerived, seen: map[reflect.Type]bool{}}
	return checker.check(t, t.String())
}

func (c typeChecker) check(t reflect.Type, path string) error {
	if c.seen[t] {
		return nil
	}
	c.seen[t] = true
	if encodesItself(t) && !decodesItself(t) {
		return fmt.Errorf("%s has the type %s, which can be marshaled but not unmarshaled; "+
			"add the Unmarshal method", path, t)
	}
	if encodesItself(t) {
		return checkPromotedEncoding(t, path)
	}
	switch t.Kind() {
	case reflect.Struct:
		return c.checkStruct(t, path)
	case reflect.Map:
		if !isMapKey(t.Key()) {
			return fmt.Errorf("%s has keys of the type %s, which JSON cannot store; "+
				"use strings or integers", path, t.Key())
		}
		return c.check(t.Elem(), path)
	case reflect.Pointer, reflect.Slice, reflect.Array:
		return c.check(t.Elem(), path)
	case reflect.Interface, reflect.Chan, reflect.Func, reflect.Complex64, reflect.Complex128,
		reflect.UnsafePointer:
		return fmt.Errorf("%s has the type %s, which JSON cannot restore; "+
			"use a concrete data type or json.RawMessage", path, t)
	}
	return nil
}

func (c typeChecker) checkStruct(t reflect.Type, path string) error {
	names := map[string]bool{}
	for _, f := range fieldsOf(t) {
		path := path + "." + f.Name
		switch {
		case f.derived() && !c.allowDerived:
			return fmt.Errorf("%s is derived, but nothing fills it; "+
				"derived fields belong in the state and need Config.Index", path)
		case f.derived() && f.jsonName != "":
			return fmt.Errorf("%s is derived, but would be stored; make it unexported", path)
		case f.derived() || f.Name == "_":
			continue
		case f.jsonName == "":
			return fmt.Errorf("%s would be lost, because it is unexported or has the tag json:\"-\"; "+
				"export it, or tag it journal:\"derived\" and fill it in Config.Index", path)
		case names[f.jsonName]:
			return fmt.Errorf("%s would be lost, because another field has the JSON name %q; "+
				"rename one of them", path, f.jsonName)
		case f.hasOption("embed"):
			return fmt.Errorf("%s has the option embed, which Go 1.26 ignores and Go 1.27 applies; "+
				"remove it, and embed the struct in Go if you want its fields inline", path)
		case c.kind == stateKind && f.Type.Kind() == reflect.Map && f.hasOption("omitempty"):
			return fmt.Errorf("%s has the option omitempty, so an empty map would be nil after a "+
				"restart; use omitzero", path)
		}
		names[f.jsonName] = true
		if err := c.check(f.Type, path); err != nil {
			return err
		}
	}
	return nil
}

// checkPromotedEncoding rejects a struct such as struct{ time.Time; Text string }, which inherits
// MarshalJSON from an embedded field and so loses its other fields.
func checkPromotedEncoding(t reflect.Type, path string) error {
	if t.Kind() != reflect.Struct || t.NumField() < 2 {
		return nil
	}
	for f := range t.Fields() {
		if f.Anonymous && encodesItself(f.Type) {
			return fmt.Errorf("%s embeds %s, whose encoding would hide the other fields; "+
				"give that field a name", path, f.Type)
		}
	}
	return nil
}

func isMapKey(t reflect.Type) bool {
	isInteger := t.Kind() >= reflect.Int && t.Kind() <= reflect.Uintptr
	isText := t.Implements(reflect.TypeFor[encoding.TextMarshaler]()) &&
		implements[encoding.TextUnmarshaler](t)
	return t.Kind() == reflect.String || isInteger || isText
}

// A valueChecker rejects values that encoding would alter. It is the set of struct pointers seen so
// far, which lets it detect two pointers to the same struct. A nil valueChecker skips that check,
// and only checks strings.
type valueChecker map[sharedPointer]bool

type sharedPointer struct {
	address uintptr
	typ     reflect.Type
}

// A valueError describes an invalid value. Its path is built from the inside out, as the recursive
// calls return.
type valueError struct{ path, problem string }

// checkValue rejects strings with invalid UTF-8, because encoding/json would replace the invalid
// bytes. If the value is a state, checkValue also rejects two pointers to the same struct, which
// would be decoded as two separate structs. The value must not have cycles.
func checkValue(value any, k kind) error {
	// A nil checker allows two pointers to the same struct. They are a problem only in a state,
	// where an update through one pointer is visible through the other until a restart separates
	// them.
	var checker valueChecker
	if k == stateKind {
		checker = valueChecker{}
	}
	if e := checker.check(reflect.ValueOf(value)); e != nil {
		return fmt.Errorf("field %q %s", strings.TrimSuffix(e.path, "."), e.problem)
	}
	return nil
}

func (c valueChecker) check(v reflect.Value) *valueError {
	switch v.Kind() {
	case reflect.String:
		if !utf8.ValidString(v.String()) {
			return &valueError{problem: "is not valid UTF-8"}
		}
	case reflect.Pointer:
		return c.checkPointer(v)
	case reflect.Struct:
		return c.checkStruct(v)
	case reflect.Map:
		for key, element := range v.Seq2() {
			if e := cmp.Or(c.check(key), c.check(element)); e != nil {
				return e.withParent("*")
			}
		}
	case reflect.Slice, reflect.Array:
		if v.Type().Elem().Kind() == reflect.Uint8 {
			return nil
		}
		for i := range v.Len() {
			if e := c.check(v.Index(i)); e != nil {
				return e.withParent("*")
			}
		}
	}
	return nil
}

func (c valueChecker) checkPointer(v reflect.Value) *valueError {
	if v.IsNil() {
		return nil
	}
	t := v.Type().Elem()
	// If c is nil, the check for shared pointers is turned off.
	if c != nil && t.Kind() == reflect.Struct && t.Size() > 0 && !encodesItself(t) {
		pointer := sharedPointer{v.Pointer(), t}
		if c[pointer] {
			return &valueError{problem: "points to a struct that is also stored elsewhere; " +
				"store a copy or an ID, or make it a derived field"}
		}
		c[pointer] = true
	}
	return c.check(v.Elem())
}

func (c valueChecker) checkStruct(v reflect.Value) *valueError {
	for _, f := range fieldsOf(v.Type()) {
		element, err := v.FieldByIndexErr(f.Index)
		if f.jsonName == "" || err != nil { // not stored, or in an embedded nil pointer
			continue
		}
		if e := c.check(element); e != nil {
			return e.withParent(f.jsonName)
		}
	}
	return nil
}

// withParent returns e with name prepended to its path.
func (e *valueError) withParent(name string) *valueError {
	return &valueError{name + "." + e.path, e.problem}
}
