package journal

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"io"
	"reflect"
	"slices"
	"strings"
)

// pieceElements is how many elements of a slice or map are encoded together.
const pieceElements = 16

// A pieceEncoder writes the JSON of a state in small pieces, because json.Marshal needs several
// times the memory of its result. It splits structs, and the slices and maps in their fields.
// Package json still encodes every name and value.
type pieceEncoder struct {
	out    io.Writer // must not fail
	verify bool      // also check that each piece can be decoded
	size   int       // the number of bytes written
	err    error     // the first error
}

// hashJSON returns the SHA-256 of the JSON of the value that a pointer points to.
func hashJSON(pointer any) ([sha256.Size]byte, error) {
	hash := sha256.New()
	e := pieceEncoder{out: hash}
	err := e.encode(pointer)
	return [sha256.Size]byte(hash.Sum(nil)), err
}

// encode writes the value that a pointer points to.
func (e *pieceEncoder) encode(pointer any) error {
	return catchPanic(func() error {
		e.writeValue(reflect.ValueOf(pointer).Elem())
		return e.err
	})
}

// canSplit reports whether a value can be encoded in pieces, and might be large.
func canSplit(v reflect.Value) bool {
	if encodesItself(v.Type()) || decodesItself(v.Type()) {
		return false
	}
	switch v.Kind() {
	case reflect.Struct:
		// Reflection cannot copy an embedded struct that is unexported but has a JSON name.
		isHidden := func(f field) bool { return f.jsonName != "" && !f.IsExported() }
		return !slices.ContainsFunc(fieldsOf(v.Type()), isHidden)
	case reflect.Slice:
		return v.Len() > pieceElements && v.Type().Elem().Kind() != reflect.Uint8
	case reflect.Map:
		return v.Len() > pieceElements
	}
	return false
}

func (e *pieceEncoder) writeValue(v reflect.Value) {
	switch {
	case !canSplit(v):
		e.write("", e.marshal(v.Addr()))
	case v.Kind() == reflect.Struct:
		e.writeStruct(v)
	case v.Kind() == reflect.Map:
		e.writeMap(v)
	default:
		separator := "["
		for i := 0; i < v.Len(); i += pieceElements {
			e.write(separator, e.marshalContent(v.Slice(i, min(i+pieceElements, v.Len()))))
			separator = ","
		}
		e.write("]", nil)
	}
}

func (e *pieceEncoder) writeStruct(v reflect.Value) {
	e.write("{", nil)
	separator := ""
	for _, f := range fieldsOf(v.Type()) {
		value, err := v.FieldByIndexErr(f.Index)
		if f.jsonName == "" || err != nil { // not stored, or in an embedded nil pointer
			continue
		}
		if canSplit(value) && !value.IsZero() {
			placeholder := e.marshalField(f, reflect.ValueOf([]int{0}))
			e.write(separator, bytes.TrimSuffix(placeholder, []byte("[0]")))
			e.writeValue(value)
			separator = ","
		} else if member := e.marshalField(f, value); len(member) > 0 {
			e.write(separator, member)
			separator = ","
		}
	}
	e.write("}", nil)
}

// writeMap sorts the keys, so that equal maps have the same encoding.
func (e *pieceEncoder) writeMap(v reflect.Value) {
	type namedKey struct {
		name string
		key  reflect.Value
	}
	keys := make([]namedKey, 0, v.Len())
	for key := range v.Seq() {
		if key.Kind() == reflect.String {
			keys = append(keys, namedKey{key.String(), key})
		} else {
			keys = append(keys, namedKey{string(e.marshal(key)), key})
		}
	}
	slices.SortFunc(keys, func(a, b namedKey) int { return strings.Compare(a.name, b.name) })
	piece := reflect.MakeMap(v.Type())
	separator := "{"
	for chunk := range slices.Chunk(keys, pieceElements) {
		piece.Clear()
		for _, k := range chunk {
			piece.SetMapIndex(k.key, v.MapIndex(k.key))
		}
		e.write(separator, e.marshalContent(piece))
		separator = ","
	}
	e.write("}", nil)
}

// marshalField returns "name":value for a field, or nothing if the field's tag omits the value.
func (e *pieceEncoder) marshalField(f field, value reflect.Value) []byte {
	fields := []reflect.StructField{{Name: f.Name, Type: value.Type(), Tag: f.Tag}}
	holder := reflect.New(reflect.StructOf(fields))
	holder.Elem().Field(0).Set(value)
	return e.marshalContent(holder)
}

// marshalContent returns a JSON object or array without its brackets.
func (e *pieceEncoder) marshalContent(v reflect.Value) []byte {
	data := e.marshal(v)
	if e.err != nil {
		return nil
	}
	return data[1 : len(data)-1]
}

func (e *pieceEncoder) marshal(v reflect.Value) (data []byte) {
	if e.err == nil {
		data, e.err = json.Marshal(v.Interface())
	}
	if e.err == nil && e.verify {
		e.err = json.Unmarshal(data, reflect.New(v.Type()).Interface())
	}
	return data
}

func (e *pieceEncoder) write(punctuation string, data []byte) {
	io.WriteString(e.out, punctuation)
	e.out.Write(data)
	e.size += len(punctuation) + len(data)
}
