// Package journaltest tests a function for journal.Config.Copy. Use both checks: [CheckFields]
// notices a field that was added to the state later, and [CheckChanges] notices a change that
// modifies a value that the copy shares.
package journaltest

import (
	"encoding/json"
	"reflect"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// CheckFields copies a state in which every exported field has a value. It fails, and names the
// field, if the copy lacks a value, or shares a map, slice or pointer with the state.
//
// The argument immutable lists what may be shared, because Apply never modifies its content.
// Appending to a slice is not a modification. "Listing.Rooms" is the field Rooms of the type
// Listing, and "state.Listings[]" stands for the elements of a map or slice.
func CheckFields[S any](t testing.TB, copyState func(*S) *S, immutable ...string) {
	t.Helper()
	state := new(S)
	original := reflect.ValueOf(state)
	fill(original.Elem(), nil)
	copied := reflect.ValueOf(copyState(state))

	var c comparison
	c.compare(reflect.TypeFor[S]().Name(), original, copied)
	for _, name := range c.missing {
		t.Errorf("the copy lacks the value of %s", name)
	}
	slices.Sort(c.shared)
	for _, name := range slices.Compact(c.shared) {
		if !slices.Contains(immutable, name) {
			t.Errorf("the copy shares %s with the state; clone it, or list it in this test if "+
				"no change modifies it in place", name)
		}
	}
}

// CheckChanges copies the state several times. While each copy is being encoded, it repeatedly
// calls applyRandomChange, which must change the state as Apply does. It fails if that affects the
// copy.
func CheckChanges[S any](t testing.TB, state *S, copyState func(*S) *S, applyRandomChange func()) {
	t.Helper()
	const copies, changesPerCopy = 10, 5
	encode := func(s *S) string {
		data, err := json.Marshal(s)
		if err != nil {
			t.Errorf("encode the state: %v", err)
		}
		return string(data)
	}
	for range copies {
		want := encode(state)
		copied := copyState(state)
		var encoding sync.WaitGroup
		encoding.Go(func() { encode(copied) }) // The race detector also sees a change that is undone.
		for range changesPerCopy {
			applyRandomChange()
		}
		encoding.Wait()
		if got := encode(copied); got != want {
			t.Errorf("later changes have modified the copy (-want +got):\n%s", cmp.Diff(want, got))
			return
		}
	}
}

// isStored reports whether JSON includes a field, or the fields that it embeds.
func isStored(f reflect.StructField) bool {
	return f.IsExported() || f.Anonymous && f.Type.Kind() == reflect.Struct
}

// fill gives v a value that is not zero, with one element in each map and slice. The argument outer
// has the types that contain v, and limits the depth of a recursive type.
func fill(v reflect.Value, outer []reflect.Type) {
	t := v.Type()
	isRecursive := slices.Contains(outer, t)
	filled := func(inner reflect.Type) reflect.Value {
		value := reflect.New(inner).Elem()
		if !isRecursive {
			fill(value, append(outer, t))
		}
		return value
	}
	switch t.Kind() {
	case reflect.Struct:
		if t == reflect.TypeFor[time.Time]() {
			v.Set(reflect.ValueOf(time.Unix(1, 0)))
		}
		for field, value := range v.Fields() {
			if isStored(field) {
				fill(value, outer)
			}
		}
	case reflect.Pointer:
		v.Set(filled(t.Elem()).Addr())
	case reflect.Map:
		v.Set(reflect.MakeMap(t))
		v.SetMapIndex(filled(t.Key()), filled(t.Elem()))
	case reflect.Slice:
		v.Set(reflect.Append(v, filled(t.Elem())))
	case reflect.Array:
		for _, element := range v.Seq2() {
			fill(element, outer)
		}
	case reflect.Bool:
		v.SetBool(true)
	case reflect.String:
		v.SetString("1")
	default: // a number, because the journal rejects all other types
		v.Set(reflect.ValueOf(1).Convert(t))
	}
}

// A comparison collects the names of the fields that a copy lacks or shares.
type comparison struct{ missing, shared []string }

func (c *comparison) compare(name string, original, copied reflect.Value) {
	if original.IsZero() {
		return
	}
	if !copied.IsValid() || copied.IsZero() {
		c.missing = append(c.missing, name)
		return
	}
	kind := original.Kind()
	isReference := kind == reflect.Pointer || kind == reflect.Map || kind == reflect.Slice
	if isReference && original.Pointer() == copied.Pointer() {
		c.shared = append(c.shared, name)
	}
	switch kind {
	case reflect.Struct:
		if typeName := original.Type().Name(); typeName != "" {
			name = typeName
		}
		for field, value := range original.Fields() {
			if isStored(field) {
				c.compare(name+"."+field.Name, value, copied.FieldByIndex(field.Index))
			}
		}
	case reflect.Pointer:
		c.compare(name, original.Elem(), copied.Elem())
	case reflect.Map:
		for key, element := range original.Seq2() {
			c.compare(name+"[]", element, copied.MapIndex(key))
		}
	case reflect.Slice, reflect.Array:
		if copied.Len() != original.Len() {
			c.missing = append(c.missing, name)
			return
		}
		c.compare(name+"[]", original.Index(0), copied.Index(0))
	}
}
