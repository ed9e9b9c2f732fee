package yaml

import (
	"encoding/json"
	"slices"
)

// A Kind is the type of a Node.
type Kind int

// The kinds of nodes. A missing value is a Scalar with empty text, which means null.
const (
	Scalar Kind = iota
	Sequence
	Mapping
)

// A Node is a value in a document. The methods that only read accept a nil Node.
type Node struct {
	Kind Kind
	Key  string // the key, if the node is an entry of a mapping
	Line int    // the line of the key, or else of the start of the value; the first line is 1
	Err  error  // the first error in this node, not counting its children

	errLine  int
	text     string
	literal  string // a null, boolean or number as JSON writes it; empty for a string
	children []*Node

	// Only the parser uses these.
	anchor  string
	isAlias bool // text is the name of the anchor
	isMerge bool // the key is an unquoted "<<"
}

// NewString returns a scalar that is a string, whatever its text looks like.
func NewString(text string) *Node { return &Node{text: text} }

// NewNull returns a scalar that is null.
func NewNull() *Node { return &Node{literal: "null"} }

// NewSequence returns a sequence of items.
func NewSequence(items ...*Node) *Node { return &Node{Kind: Sequence, children: items} }

// NewMapping returns a mapping of entries, which must have different keys.
func NewMapping(entries ...*Node) *Node { return &Node{Kind: Mapping, children: entries} }

// Entry returns a shallow copy of value that has the given key.
func Entry(key string, value *Node) *Node {
	entry := *value
	entry.Key = key
	return &entry
}

// Children returns the items of a sequence or the entries of a mapping, in document order.
func (n *Node) Children() []*Node {
	if n == nil {
		return nil
	}
	return n.children
}

// Get follows keys through nested mappings. It returns nil if a key is missing.
func (n *Node) Get(keys ...string) *Node {
	for _, key := range keys {
		i := n.index(key)
		if i < 0 {
			return nil
		}
		n = n.children[i]
	}
	return n
}

func (n *Node) index(key string) int {
	if n == nil || n.Kind != Mapping {
		return -1
	}
	return slices.IndexFunc(n.children, func(child *Node) bool { return child.Key == key })
}

// Text returns the content of a scalar, and "" for other nodes. For a malformed scalar, Text
// returns the scalar's first line as it is in the document.
func (n *Node) Text() string {
	if n == nil {
		return ""
	}
	return n.text
}

// Literal returns the JSON text of a null, boolean or number, and "" for other nodes.
func (n *Node) Literal() string {
	if n == nil {
		return ""
	}
	return n.literal
}

// Value converts the node to the types that encoding/json uses. It fails if the node contains an
// error, or a number that is too large for a float64.
func (n *Node) Value() (value any, err error) {
	if n == nil {
		return nil, nil
	}
	if err := n.firstFailure().Err; err != nil {
		return nil, err
	}
	err = json.Unmarshal(n.JSON(), &value)
	return value, err
}

// SetText changes a scalar into the given string.
func (n *Node) SetText(text string) { n.text, n.literal = text, "" }

// Set replaces the value of a key in a mapping, or adds the key at the end.
func (n *Node) Set(key string, value *Node) { n.SetAfter("", key, value) }

// SetAfter is like Set, but inserts a new key directly after afterKey, if the mapping has afterKey.
func (n *Node) SetAfter(afterKey, key string, value *Node) {
	entry := Entry(key, value)
	if i := n.index(key); i >= 0 {
		n.children[i] = entry
	} else if i := n.index(afterKey); i >= 0 {
		n.children = slices.Insert(n.children, i+1, entry)
	} else {
		n.Append(entry)
	}
}

// Append adds items to a sequence, or entries with new keys to a mapping.
func (n *Node) Append(children ...*Node) { n.children = append(n.children, children...) }

// Delete removes a key from a mapping, if it is there.
func (n *Node) Delete(key string) {
	if i := n.index(key); i >= 0 {
		// Build a new slice, because a caller might be iterating over the old one.
		n.children = slices.Concat(n.children[:i], n.children[i+1:])
	}
}

// Clone returns a deep copy.
func (n *Node) Clone() *Node {
	clone := *n
	clone.children = make([]*Node, len(n.children))
	for i, child := range n.children {
		clone.children[i] = child.Clone()
	}
	return &clone
}
