package metric

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"iter"
	"slices"
	"strings"

	"dongne/full/logs/logql"
)

// Labels is a set of labels, encoded so that it can be a map key. It is a sequence of names and
// values, sorted by name. Each name and each value is preceded by its length, in four big-endian
// bytes.
type Labels string

// AppendLabel appends a label to the encoding of a [Labels]. The name must sort after all names
// that are already in the encoding.
func AppendLabel[T string | []byte](labels []byte, name, value T) []byte {
	labels = binary.BigEndian.AppendUint32(labels, uint32(len(name)))
	labels = append(labels, name...)
	labels = binary.BigEndian.AppendUint32(labels, uint32(len(value)))
	return append(labels, value...)
}

// cut returns the first name or value, and the remainder.
func (l Labels) cut() (string, Labels) {
	end := 4 + binary.BigEndian.Uint32([]byte(l[:4]))
	return string(l[4:end]), l[end:]
}

// All returns the names and values, sorted by name.
func (l Labels) All() iter.Seq2[string, string] {
	return func(yield func(name, value string) bool) {
		for rest := l; rest != ""; {
			var name, value string
			name, rest = rest.cut()
			value, rest = rest.cut()
			if !yield(name, value) {
				return
			}
		}
	}
}

// Get returns the value of a label, or "" if the set does not have it.
func (l Labels) Get(name string) string {
	for n, value := range l.All() {
		if n == name {
			return value
		}
	}
	return ""
}

// Compare orders sets by their first differing name or value.
func (l Labels) Compare(other Labels) int {
	for l != "" && other != "" {
		var a, b string
		a, l = l.cut()
		b, other = other.cut()
		if a != b {
			return strings.Compare(a, b)
		}
	}
	return cmp.Compare(len(l), len(other))
}

// String formats the labels as a selector.
func (l Labels) String() string {
	var pairs []string
	for name, value := range l.All() {
		pairs = append(pairs, fmt.Sprintf("%s=%q", name, value))
	}
	return "{" + strings.Join(pairs, ", ") + "}"
}

// with returns a copy of the set in which the named label has the given value. An empty value
// removes the label.
func (l Labels) with(name, value string) Labels {
	var before, after []byte
	for n, v := range l.All() {
		if n < name {
			before = AppendLabel(before, n, v)
		} else if n > name {
			after = AppendLabel(after, n, v)
		}
	}
	if value != "" {
		before = AppendLabel(before, name, value)
	}
	return Labels(append(before, after...))
}

// group returns the labels that a grouping keeps.
func (l Labels) group(g logql.Grouping) Labels {
	if len(g.Labels) == 0 && g.Without {
		return l
	}
	var kept []byte
	for name, value := range l.All() {
		if slices.Contains(g.Labels, name) != g.Without {
			kept = AppendLabel(kept, name, value)
		}
	}
	return Labels(kept)
}
