package node

// maxRecent is how many entries a Recent keeps.
const maxRecent = 1 << 16

// A Recent is a map that keeps only the entries that were added last. Its zero value is empty.
type Recent[K comparable, V any] struct {
	values map[K]V
	order  []K
}

// Get returns the value of a key, and whether it is still known.
func (m *Recent[K, V]) Get(key K) (V, bool) {
	value, known := m.values[key]
	return value, known
}

// Add adds an entry, and drops the oldest one if there are too many.
func (m *Recent[K, V]) Add(key K, value V) {
	if m.values == nil {
		m.values = map[K]V{}
	}
	m.values[key] = value
	m.order = append(m.order, key)
	if len(m.order) > maxRecent {
		delete(m.values, m.order[0])
		m.order = m.order[1:]
	}
}
