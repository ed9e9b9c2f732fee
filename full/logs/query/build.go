package query

import (
	"slices"

	"dongne/full/logs/line"
)

// The functions in this file build queries without Parse, for implementations of other query
// languages. A path of "" stands for every field except the timestamp fields, as in a term without
// a field.

// Has returns a term that matches lines that have the field, whatever its value.
func Has(path string) *Node { return newTerm(Leaf{Path: path, test: testExists}) }

// Equals returns a term that matches a string, number, true, false or null that is written exactly
// as the given text. The term uses the index.
func Equals(path, text string) *Node {
	return newTerm(Leaf{Path: path, test: testEquals, low: bound{text: text}})
}

// Contains returns a term that matches a string, number, true, false or null that contains the
// given text. The match is case-sensitive and ignores word boundaries. Escapes in a string are
// resolved first. The term cannot use the index, but a search skips the columns that lack one of
// the text's letters.
func Contains(path, text string) *Node {
	return newTerm(Leaf{Path: path, test: testContains, low: bound{text: text}})
}

// Satisfies returns a term that matches the values for which accept returns true. The function
// accept has the same arguments as [Leaf.Match], and is not called for [] and {}. It must be
// deterministic and safe for concurrent use, and must not retain the byte slice that it receives.
func Satisfies(path string, accept func(kind line.Kind, plain []byte) bool) *Node {
	return newTerm(Leaf{Path: path, test: testFunc, Accept: accept})
}

// Shape returns a term that selects candidate lines by their keys and layout, without reading their
// values. The term calls accept with a blank line, which is a line with placeholders for its
// values. Every string is empty, every number is 0, and null replaces true, false, [] and {}.
// accept must be deterministic and safe for concurrent use.
//
// If no blank line is available, as for a line that is stored verbatim, the term matches. Never
// negate the term, because the negation would lose those lines.
func Shape(accept func(blank []byte) bool) *Node {
	return newTerm(Leaf{test: testFunc, AcceptShape: accept})
}

// Level returns a term that selects candidate lines by their level (see line.Level). accept is not
// called for lines without a level, and must be deterministic and safe for concurrent use.
//
// If the stored level is not available, as in an old split, the term matches every line. Never
// negate the term, because the negation would lose those lines.
func Level(accept func(level []byte) bool) *Node {
	term := Satisfies("", func(_ line.Kind, level []byte) bool { return accept(level) })
	term.Leaf.IsLevel = true
	return term
}

// InFields returns a copy of a term that tests every stored field for which include returns true,
// instead of the term's own field. The copy never tests the level that is derived from a line.
// Timestamp fields are not indexed, so the copy cannot use the index if include accepts one of
// them. include must be deterministic and safe for concurrent use.
func InFields(term *Node, include func(path string) bool) *Node {
	leaf := *term.Leaf
	leaf.Path = ""
	leaf.include = include
	if slices.ContainsFunc(line.TimeFields, include) {
		leaf.words, leaf.wordsWithoutPrefixes = nil, nil
	} else {
		leaf.words, leaf.wordsWithoutPrefixes = leaf.requiredWords(true), leaf.requiredWords(false)
	}
	return &Node{Op: Term, Leaf: &leaf}
}

// Join returns a node that matches if all nodes match (And) or if any does (Or). Without nodes, it
// matches every line.
func Join(op Op, nodes ...*Node) *Node {
	if len(nodes) == 0 {
		return EveryLine()
	}
	return join(op, nodes)
}

// EveryLine returns a node that matches every line.
func EveryLine() *Node { return &Node{Op: All} }

// IsEveryLine reports whether a node is like the result of [EveryLine].
func IsEveryLine(n *Node) bool { return n.Op == All }

// AllOf is like [Join] with And, but removes the nodes that match every line from its argument.
func AllOf(nodes ...*Node) *Node { return Join(And, slices.DeleteFunc(nodes, IsEveryLine)...) }

// AnyOf is like [Join] with Or, but returns [EveryLine] if that is one of the nodes.
func AnyOf(nodes ...*Node) *Node {
	if slices.ContainsFunc(nodes, IsEveryLine) {
		return EveryLine()
	}
	return Join(Or, nodes...)
}

// Negate returns a node that matches the lines that n does not match.
func Negate(n *Node) *Node {
	if n.Op == Not {
		return n.Children[0]
	}
	return &Node{Op: Not, Children: []*Node{n}}
}

func newTerm(leaf Leaf) *Node {
	leaf.prepare()
	return &Node{Op: Term, Leaf: &leaf}
}

func isTimeField(path string) bool { return slices.Contains(line.TimeFields, path) }
