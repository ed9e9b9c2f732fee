// Package yaml reads the subset of YAML 1.2 that OpenAPI specs use: block and flow collections,
// plain, quoted, literal and folded scalars, and comments. It ignores anchors. Aliases, tags,
// explicit keys ("? ") and indentation indicators ("|2") are errors.
//
// Indentation alone determines where an entry ends, so an error affects only the node that contains
// it. A caller that needs only a part of a document can ignore the errors in the other parts.
package yaml

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// A Kind is the type of a Node.
type Kind int

// The kinds of nodes. A missing value is a Scalar with empty text.
const (
	Scalar Kind = iota
	Sequence
	Mapping
)

// A Node is a value in a document. All methods accept a nil Node.
type Node struct {
	Kind Kind
	Key  string // of an entry in a mapping
	Line int    // of the key, or else of the start of the value; the first line is 1
	Err  error  // the first syntax error in this node, not counting its children

	errLine  int
	text     string
	quoted   bool // or a block scalar: the text is a string, whatever it looks like
	children []*Node
}

// Parse returns the root of a document, and the first syntax error if there is one. Errors start with
// "line N: ". The root is never nil, and contains everything that could be read.
func Parse(text []byte) (*Node, error) {
	var lines []line
	for raw := range strings.Lines(strings.TrimPrefix(string(text), "\ufeff")) {
		raw = strings.TrimRight(raw, " \r\n")
		content := strings.TrimLeft(raw, " ")
		lines = append(lines, line{len(lines) + 1, len(raw) - len(content), content})
	}
	lines = skipBlank(lines)
	for len(lines) > 0 && documentHeader.MatchString(lines[0].text) {
		lines = skipBlank(lines[1:])
	}
	root := parseBlock(lines, -1)
	return root, root.firstFailure().Err
}

var documentHeader = regexp.MustCompile(`^(%|---( +#|$))`)

// firstFailure returns the node whose error is on the earliest line, or n if there are no errors.
func (n *Node) firstFailure() *Node {
	first := n
	for _, child := range n.children {
		failure := child.firstFailure()
		if failure.Err != nil && (first.Err == nil || failure.errLine < first.errLine) {
			first = failure
		}
	}
	return first
}

func (n *Node) fail(line int, format string, args ...any) {
	if n.Err == nil {
		n.Err = fmt.Errorf("line %d: %s", line, fmt.Sprintf(format, args...))
		n.errLine = line
	}
}

// addEntry adds child to a mapping, or sets n.Err if the key is a duplicate.
func (n *Node) addEntry(key string, line int, child *Node) {
	if n.Get(key) != nil {
		n.fail(line, "duplicate key %q", key)
		return
	}
	child.Key, child.Line = key, line
	n.children = append(n.children, child)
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
	if len(keys) == 0 {
		return n
	}
	for _, child := range n.Children() {
		if n.Kind == Mapping && child.Key == keys[0] {
			return child.Get(keys[1:]...)
		}
	}
	return nil
}

// Text returns the content of a scalar, and "" for other nodes. If the scalar is malformed, it
// returns its first line as written.
func (n *Node) Text() string {
	if n == nil {
		return ""
	}
	return n.text
}

var (
	jsonNumber = regexp.MustCompile(`^-?(0|[1-9][0-9]*)(\.[0-9]+)?([eE][-+]?[0-9]+)?$`)
	// notString matches the other numbers, booleans and nulls of YAML 1.2.2, section 10.3.2.
	notString = regexp.MustCompile(`^([-+]?(\.[0-9]+|[0-9]+(\.[0-9]*)?)([eE][-+]?[0-9]+)?|` +
		`0o[0-7]+|0x[0-9a-fA-F]+|[-+]?\.(inf|Inf|INF)|\.(nan|NaN|NAN)|` +
		`~|Null|NULL|True|TRUE|False|FALSE)$`)
)

// Value converts the node to the types that encoding/json uses. It fails if the node contains a
// syntax error, or a number, boolean or null that is not written as in JSON.
func (n *Node) Value() (any, error) {
	if n == nil {
		return nil, nil
	}
	if err := n.firstFailure().Err; err != nil {
		return nil, err
	}
	if n.Kind == Scalar {
		return n.scalarValue()
	}
	list, object := []any{}, map[string]any{}
	for _, child := range n.children {
		value, err := child.Value()
		if err != nil {
			return nil, err
		}
		list = append(list, value)
		object[child.Key] = value
	}
	if n.Kind == Sequence {
		return list, nil
	}
	return object, nil
}

func (n *Node) scalarValue() (any, error) {
	switch {
	case n.quoted:
		return n.text, nil
	case n.text == "", n.text == "null":
		return nil, nil
	case n.text == "true", n.text == "false":
		return n.text == "true", nil
	case jsonNumber.MatchString(n.text):
		number, err := strconv.ParseFloat(n.text, 64)
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", n.Line, err)
		}
		return number, nil
	case notString.MatchString(n.text):
		return nil, fmt.Errorf("line %d: write %s as in JSON, or quote it", n.Line, n.text)
	}
	return n.text, nil
}
