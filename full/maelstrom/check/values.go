package check

import (
	"bytes"
	"cmp"
	"encoding/json"
	"math/big"
	"slices"
	"strings"

	"dongne/full/maelstrom/edn"
	"dongne/full/maelstrom/rawjson"
)

// This file compares JSON values as Clojure does, because upstream is written in Clojure. For
// example, 1 differs from 1.0, and the order of an object's members does not matter.

func parseBigInt(n json.Number) (*big.Int, bool) { return new(big.Int).SetString(string(n), 10) }

// compareValues orders decoded JSON values as Clojure does, with null first. It returns false for
// objects and for values of different types.
func compareValues(a, b any) (order int, ok bool) {
	switch x := a.(type) {
	case nil:
		if b == nil {
			return 0, true
		}
		return -1, true
	case bool:
		if y, ok := b.(bool); ok {
			return cmp.Compare(boolInt(x), boolInt(y)), true
		}
	case string:
		if y, ok := b.(string); ok {
			return strings.Compare(x, y), true
		}
	case json.Number:
		if y, ok := b.(json.Number); ok {
			return compareNumbers(x, y), true
		}
	case []any:
		if y, ok := b.([]any); ok {
			return compareArrays(x, y)
		}
	}
	// The values are not comparable, unless b is null, which comes first.
	return 1, b == nil
}

func boolInt(b bool) int {
	if b {
		return 1
	}
	return 0
}

// compareArrays orders arrays by length, and then by their elements.
func compareArrays(a, b []any) (order int, ok bool) {
	if len(a) != len(b) {
		return cmp.Compare(len(a), len(b)), true
	}
	for i := range a {
		if order, ok := compareValues(a[i], b[i]); order != 0 || !ok {
			return order, ok
		}
	}
	return 0, true
}

func compareNumbers(a, b json.Number) int {
	x, errX := a.Int64()
	y, errY := b.Int64()
	if errX == nil && errY == nil {
		return cmp.Compare(x, y)
	}
	if x, ok := parseBigInt(a); ok {
		if y, ok := parseBigInt(b); ok {
			return x.Cmp(y)
		}
	}
	f, _ := a.Float64()
	g, _ := b.Float64()
	return cmp.Compare(f, g)
}

// sortByValue sorts items by their JSON values. It returns false if the values are not comparable,
// and the order is then unspecified.
func sortByValue[T any](items []T, value func(T) []byte) (ok bool) {
	type pair struct {
		decoded any
		item    T
	}
	pairs := make([]pair, len(items))
	for i, item := range items {
		decoded, err := edn.Decode(value(item))
		if err != nil {
			return false
		}
		pairs[i] = pair{decoded, item}
	}
	ok = true
	slices.SortStableFunc(pairs, func(a, b pair) int {
		order, comparable := compareValues(a.decoded, b.decoded)
		ok = ok && comparable
		return order
	})
	for i, p := range pairs {
		items[i] = p.item
	}
	return ok
}

// appendElements appends the elements of a JSON array to dst. It returns false for any other JSON
// value.
func appendElements(dst [][]byte, array []byte) ([][]byte, bool) {
	for element := range rawjson.Elements(array) {
		dst = append(dst, element)
	}
	return dst, bytes.HasPrefix(array, []byte("["))
}

// An interner assigns consecutive numbers, starting at 0, to distinct JSON values.
type interner struct {
	// small is a fast path for the JSON values that are integers from 0 to maxSmallInt-1. small[i]
	// is 0 if the integer i has not been seen. Otherwise it is one more than the number that was
	// assigned to i.
	small  []int
	others map[string]int
	count  int
}

const maxSmallInt = 1 << 20

// intern returns the value's number, and whether it is new.
func (x *interner) intern(value []byte) (n int, isNew bool) {
	if i, ok := rawjson.Integer(value); ok && 0 <= i && i < maxSmallInt {
		if missing := int(i) + 1 - len(x.small); missing > 0 {
			x.small = append(x.small, make([]int, missing)...)
		}
		if x.small[i] == 0 {
			x.count++
			x.small[i] = x.count
			return x.count - 1, true
		}
		return x.small[i] - 1, false
	}
	key := edn.Canonical(value)
	n, known := x.others[key]
	if known {
		return n, false
	}
	if x.others == nil {
		x.others = map[string]int{}
	}
	x.others[key] = x.count
	x.count++
	return x.count - 1, true
}
