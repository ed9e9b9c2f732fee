// Package query parses search queries and filters. It does no I/O. Parse returns a Query for the
// text of a search box, ParseFilter returns a Filter, and Query.Highlight finds the matches in a
// text.
//
// # Syntax
//
//	자전거 헬멧               both words, anywhere in a listing
//	자전거 OR 킥보드          either word; | is the same as OR
//	자전거 -아동용            the first word but not the second; NOT is the same as -
//	(자전거 OR 킥보드) 헬멧   a group; - has the highest precedence, and OR the lowest
//	"접이식 자전거"           a phrase: exactly these words, in this order, in one field
//	자전*                    words with this prefix
//
// # Punctuation
//
// Users often paste text, so a query that contains a word is never rejected for its punctuation:
//
//   - Punctuation that does not fit the syntax above is ignored. This includes a lone - or *, an OR
//     with a missing operand, empty parentheses, the inch mark in 27", an unclosed quote, and an
//     extra closing parenthesis. An unclosed parenthesis extends to the end. *급처* and --급처-- both
//     mean 급처.
//   - Words that are joined by punctuation form a phrase, so 아이폰-14 means "아이폰 14" (see also
//     Leaf.Joined). Lists are an exception: 냉장고,세탁기/건조기 is three separate words, while 10,000
//     and 1/2 are phrases.
//   - OR, AND and NOT are operators only in upper case. If the query contains nothing else, they
//     are ordinary words, so that a user can type NOTEBOOK letter by letter.
//   - Full-width punctuation and curly quotes are treated as their ASCII equivalents.
//
// Parsing fails if the query has punctuation but no word, is not valid UTF-8, or exceeds a size
// limit.
package query

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"dongne/full/internal/text"
)

// An Error is a syntax error in a query or a filter.
type Error struct {
	Column int // the position of the offending character, starting at 1
	Text   string
}

// Error returns the column and the message.
func (e *Error) Error() string { return fmt.Sprintf("column %d: %s", e.Column, e.Text) }

// An Op is the kind of a Node.
type Op uint8

// The kinds of nodes. A Match has a Leaf instead of children, and a Not has one child.
const (
	And Op = 1 + iota
	Or
	Not
	Match
)

// A Node is a node of a query's syntax tree. A node whose Op is And or Or has at least two
// children. No child has the same Op as its parent.
type Node struct {
	Op       Op
	Children []*Node
	Leaf     *Leaf
}

// A Leaf is a word or a phrase. The words of a phrase must be adjacent in one field of a listing.
// They must match exactly, except that an asterisk makes the last one a prefix, and that a Joined
// phrase may have a Korean word attached to each end, as in 프로12.9인치.
type Leaf struct {
	Patterns []*text.Pattern // one for each word
	First    int             // the index of the first pattern in Query.Patterns

	// Joined is the folded text of a phrase such as t-shirts or 12.9. It is set only if the
	// phrase was typed without quotes, and the match mode is text.Parts. Package interpret uses it
	// to add the phrase's other spellings.
	Joined string

	// Separator, if set, must match the listing's text between two digits of the phrase, so that
	// 1.2 does not find 1~2.
	Separator *regexp.Regexp
}

// Words returns the words of the leaf's patterns.
func (l *Leaf) Words() (words []string) {
	for _, p := range l.Patterns {
		words = append(words, p.Word)
	}
	return words
}

// A Query is a parsed query. It is immutable.
type Query struct {
	Root     *Node           // nil matches every listing
	Patterns []*text.Pattern // the patterns of all leaves in text order, including negated ones
}

// PositivePatterns returns the indexes of the patterns that are not under a Not.
func (q *Query) PositivePatterns() []int { return q.Root.appendWanted(nil) }

func (n *Node) appendWanted(indexes []int) []int {
	if n == nil || n.Op == Not {
		return indexes
	}
	for _, child := range n.Children {
		indexes = child.appendWanted(indexes)
	}
	if n.Op == Match {
		for i := range n.Leaf.Patterns {
			indexes = append(indexes, n.Leaf.First+i)
		}
	}
	return indexes
}

// Plain reports whether the query is only a list of words, without quotes, OR or negation.
func (q *Query) Plain() bool {
	hasOperator := func(n *Node) bool {
		isQuoted := n.Op == Match && n.Leaf.Patterns[0].Mode == text.Whole
		return n.Op == Or || n.Op == Not || isQuoted
	}
	return q.Root != nil && !hasOperator(q.Root) && !slices.ContainsFunc(q.Root.Children, hasOperator)
}

// Reworded formats the query like String, but replaces some of its words. The map replacements has
// the new query text for each word to replace, by the index of the word's pattern.
func (q *Query) Reworded(replacements map[int]string) string {
	if q.Root == nil {
		return ""
	}
	return q.Root.Reworded(replacements)
}

// Reworded is like Query.Reworded for a subtree.
func (n *Node) Reworded(replacements map[int]string) string {
	var b strings.Builder
	n.write(&b, replacements)
	return b.String()
}

// String returns the subtree in query syntax.
func (n *Node) String() string { return n.Reworded(nil) }

// String returns the query in canonical form. Parsing the result in the same mode gives an equal
// query, unless it exceeds MaxQueryBytes.
func (q *Query) String() string {
	return q.Reworded(nil)
}

func (n *Node) write(b *strings.Builder, replacements map[int]string) {
	switch n.Op {
	case Match:
		n.Leaf.write(b, replacements)
	case Not:
		b.WriteByte('-')
		n.Children[0].writeOperand(b, n.Op, replacements)
	default:
		for i, child := range n.Children {
			if i > 0 {
				b.WriteString(map[Op]string{And: " ", Or: " OR "}[n.Op])
			}
			child.writeOperand(b, n.Op, replacements)
		}
	}
}

// writeOperand writes n as an operand of parent, in parentheses if precedence requires them.
func (n *Node) writeOperand(b *strings.Builder, parent Op, replacements map[int]string) {
	if n.Op == Or || n.Op == And && parent == Not {
		b.WriteByte('(')
		defer b.WriteByte(')')
	}
	n.write(b, replacements)
}

func (l *Leaf) write(b *strings.Builder, replacements map[int]string) {
	last := l.Patterns[len(l.Patterns)-1]
	switch {
	case replacements[l.First] != "":
		b.WriteString(replacements[l.First])
	case last.Mode == text.Prefix: // an underscore forms a phrase that is not Joined
		b.WriteString(cmp.Or(l.Joined, strings.Join(l.Words(), "_")) + "*")
	case l.Joined != "":
		b.WriteString(l.Joined)
	case last.Mode == text.Whole:
		b.WriteString(`"` + strings.Join(l.Words(), " ") + `"`)
	case last.Mode == text.Similar:
		b.WriteString(last.Word + FuzzySuffix)
	default:
		b.WriteString(last.Word)
	}
}
