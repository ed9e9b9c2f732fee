// Package query implements the query language of the logs service, and matches values against its
// terms. [Parse] returns a [Query], which is a tree of [Node] values with a [Leaf] for each term.
// The package does no I/O.
//
//	level:error AND "connection refused" service:pay* latency_ms:>=500 NOT path:/health
//
// # Terms
//
//	refused                a word, in any field
//	127.0.0.1:5432         text without whitespace, which must start and end at word boundaries
//	"connection refused"   a phrase, which may contain any text
//	"buyer paid"~3         the words in order, with any punctuation and up to 3 other words between
//	http.status:503        a term in one field, by its dotted path; also "a name":x and a\:name:x
//	service:pay*           * matches any characters in a word, and ? matches one character
//	path:/users/*          users, followed by any word
//	*fus*                  part of a word
//	~"time(d )?out"        a case-sensitive regular expression in Go's syntax (RE2)
//	user:="Kim, J."        an exact value
//	latency_ms:>=500       a comparison; also >, < and <=
//	time:[2026-03 TO *}    a range; [ and ] are inclusive, { and } are exclusive, * is unbounded
//	level:IN [warn error]  any of several terms; commas are optional
//	user:*                 the field exists, even if it is null or empty
//	*                      every line, like the empty query
//
// Adjacent terms, and terms joined by AND, must all match. NOT binds tighter than AND, which binds
// tighter than OR, so the query `a b OR NOT c` means `(a AND b) OR (NOT c)`. Parentheses group
// terms. `-x` means `NOT x`, and `status:(500 OR 503)` applies both terms to one field. AND, OR,
// NOT, TO and IN are keywords only in upper case. A backslash escapes the punctuation character
// after it. In quotes, only \ and " are special, and \n, \r and \t have the same meaning as in
// JSON.
//
// # Pasted text
//
// Users often paste part of a log line as their query, so the parser accepts such text:
//
//   - A name before a colon is a field if a line in the time range has that field, and is text
//     otherwise (see [Read]). The name is also text if // follows the colon, as in a URL.
//   - An unmatched quote or parenthesis is literal text. So are f(x), [main], <b>, =>, and a minus
//     sign before a space.
//   - The wildcards * and ? also match a literal * or ?. A backslash before a letter or a digit is
//     literal, as in C:\Users.
//
// # Matching
//
// A term matches a line if it matches one of the line's values. Each element of an array is a
// separate value. A term without a field searches all fields except timestamp fields
// (line.TimeFields). NOT status:200 also matches lines that have no status.
//
//   - A word is a run of letters, digits, marks and underscores (see package line). Matching
//     ignores case, and treats composed and decomposed Hangul (NFC and NFD) as equal. The JSON
//     literals true, false and null are matched as words.
//   - A word that ends with a Hangul syllable also matches as a prefix. See [Prefixes].
//   - Punctuation must match exactly, but whitespace matches any run of whitespace.
//   - A number matches only as a complete value: status:200 matches 200 and "200", but not 200.5 or
//     -200. Wildcards apply to numbers too, so 5* matches 503.
//   - With the operator =, the value's text must be identical to the term. The value can be a
//     string, a number, true, false or null.
//   - Comparisons and ranges with numeric bounds match numbers, and strings that contain only a
//     number. They are exact for any number of digits, except that exponents are capped at 10¹⁷.
//   - Comparisons and ranges with a non-numeric bound match only strings, which are compared byte
//     by byte. This orders timestamps correctly if they have the same format.
//   - An empty array or object matches only the existence test, field:*.
package query

import (
	"fmt"
	"slices"
	"strings"

	"dongne/full/logs/line"
)

// Error is a syntax error in a query.
type Error struct {
	Column int // the position of the invalid character, starting at 1
	Text   string
}

// Error returns the column and the message.
func (e *Error) Error() string { return fmt.Sprintf("column %d: %s", e.Column, e.Text) }

// Query is a parsed query. It is immutable and safe for concurrent use.
type Query struct{ Root *Node }

// Op is the operator of a node.
type Op uint8

// All matches every line. And matches if all children match, Or if any child matches, and Not if
// its only child does not. Term matches if one of the line's values matches its leaf.
const (
	All Op = iota
	And
	Or
	Not
	Term
)

// Node is a part of a query. And and Or have at least two children. A child never has the same
// operator as its parent.
type Node struct {
	Op       Op
	Children []*Node
	Leaf     *Leaf // set only for a Term
}

// Cell is one value of a line.
type Cell struct {
	Path  string
	Kind  line.Kind
	Plain []byte // the result of line.Unescape for a string, and otherwise the JSON token
}

// MatchRow reports whether a line matches the query. The parameter row holds the line's values.
// extraCells holds additional values, such as the detected level. A term can match one of those
// only if it names that value's field.
func (q *Query) MatchRow(row []Cell, extraCells ...Cell) bool { return q.Root.match(row, extraCells) }

func (n *Node) match(row, extraCells []Cell) bool {
	switch n.Op {
	case All:
		return true
	case Not:
		return !n.Children[0].match(row, extraCells)
	case Term:
		// Shape and Level terms only narrow down the candidates. They cannot be evaluated on a row
		// of values, so they must not reject the line here.
		if n.Leaf.AcceptShape != nil || n.Leaf.IsLevel {
			return true
		}
		for i := range row {
			if c := &row[i]; n.Leaf.AppliesTo(c.Path) && n.Leaf.Match(c.Kind, c.Plain) {
				return true
			}
		}
		return slices.ContainsFunc(extraCells, func(c Cell) bool {
			return n.Leaf.Path == c.Path && n.Leaf.Match(c.Kind, c.Plain)
		})
	}
	// An Or stops at the first match, and an And at the first mismatch.
	for _, child := range n.Children {
		if child.match(row, extraCells) == (n.Op == Or) {
			return n.Op == Or
		}
	}
	return n.Op == And
}

// String returns the canonical form of the query. Parse reads that text as the same query, unless
// the text is longer than MaxTextBytes.
func (q *Query) String() string {
	var b strings.Builder
	q.Root.write(&b)
	return b.String()
}

func (n *Node) write(b *strings.Builder) {
	switch n.Op {
	case All:
		b.WriteByte('*')
	case Not:
		b.WriteString("NOT ")
		n.Children[0].writeWithin(b, n.Op)
	case Term:
		n.Leaf.write(b)
	default:
		for i, child := range n.Children {
			if i > 0 {
				b.WriteString(map[Op]string{And: " ", Or: " OR "}[n.Op])
			}
			child.writeWithin(b, n.Op)
		}
	}
}

// writeWithin writes the node, in parentheses if the enclosing operator binds more tightly.
func (n *Node) writeWithin(b *strings.Builder, parent Op) {
	if n.Op == Or || n.Op == And && parent == Not {
		b.WriteByte('(')
		defer b.WriteByte(')')
	}
	n.write(b)
}
