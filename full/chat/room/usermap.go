package room

import (
	"cmp"
	"iter"
	"slices"
)

// A userMap maps user numbers to values. It is a sorted slice, because most rooms have two members
// and a Go map of that size needs five times as much memory. The zero value is an empty map.
type userMap[V any] []userEntry[V]

type userEntry[V any] struct {
	number uint32
	value  V
}

func (m userMap[V]) search(number uint32) (int, bool) {
	return slices.BinarySearchFunc(m, number, func(e userEntry[V], number uint32) int {
		return cmp.Compare(e.number, number)
	})
}

// get returns a user's value, or the zero value if there is none.
func (m userMap[V]) get(number uint32) (value V) {
	if i, found := m.search(number); found {
		return m[i].value
	}
	return value
}

func (m userMap[V]) has(number uint32) bool {
	_, found := m.search(number)
	return found
}

func (m *userMap[V]) set(number uint32, value V) {
	i, found := m.search(number)
	if found {
		(*m)[i].value = value
		return
	}
	*m = slices.Insert(*m, i, userEntry[V]{number, value})
}

func (m *userMap[V]) delete(number uint32) {
	if i, found := m.search(number); found {
		*m = slices.Delete(*m, i, i+1)
	}
}

// all returns the entries in the order of their user numbers.
func (m userMap[V]) all() iter.Seq2[uint32, V] {
	return func(yield func(uint32, V) bool) {
		for _, e := range m {
			if !yield(e.number, e.value) {
				return
			}
		}
	}
}
