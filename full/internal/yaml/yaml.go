// Package yaml reads and writes the part of YAML 1.2 that has a JSON equivalent, which is what
// OpenAPI allows: block and flow collections, all styles of scalars, comments, anchors, aliases and
// merge keys ("<<"). A file contains one document in UTF-8. Keys are strings. The parser rejects
// custom tags, the numbers .inf and .nan, and keys that have an anchor or are an alias.
//
// Parse returns a tree of Nodes, which you can edit and write as YAML or JSON. The tree has no
// comments, and its aliases are replaced by copies.
//
// Indentation alone determines where an entry ends, so an error affects only the node that contains
// it. A caller that needs only a part of a document can ignore the errors in the other parts.
package yaml

import (
	"fmt"
	"strings"
	"unicode/utf8"
)

// maxDepth limits the nesting of collections, including the nesting that aliases add.
const maxDepth = 200

// Parse returns the root of a document, and the first error if there is one. Errors start with
// "line N: ". The root is never nil, and contains everything that could be read.
func Parse(text []byte) (*Node, error) {
	lines := splitLines(string(text))
	var file Node // collects the errors that belong to no value
	checkEncoding(&file, lines)
	const noParentIndent = -1
	root := parseBlock(cutDocument(&file, lines), noParentIndent, 0)
	resolveAliases(root)
	first := root.firstFailure()
	if file.Err != nil && (first.Err == nil || file.errLine <= first.errLine) {
		root.Err, root.errLine = file.Err, file.errLine
		return root, root.Err
	}
	return root, first.Err
}

func splitLines(text string) []line {
	text = strings.TrimPrefix(text, "\ufeff")
	text = strings.ReplaceAll(text, "\r\n", "\n")
	text = strings.ReplaceAll(text, "\r", "\n")
	lines := make([]line, 0, strings.Count(text, "\n")+1)
	for raw := range strings.Lines(text) {
		raw = strings.TrimSuffix(raw, "\n")
		content := strings.TrimLeft(raw, " ")
		lines = append(lines, line{number: len(lines) + 1, indent: len(raw) - len(content), text: content})
	}
	return lines
}

func checkEncoding(file *Node, lines []line) {
	for _, l := range lines {
		if !utf8.ValidString(l.text) {
			file.fail(l.number, "invalid UTF-8; save the file as UTF-8")
		}
		for _, c := range []byte(l.text) {
			if c < ' ' && c != '\t' {
				file.fail(l.number, "control character %U; remove it, or save the file as UTF-8", c)
			}
		}
	}
}

// cutDocument returns the lines of the document, without directives and without the markers "---"
// and "..." around it. If a second document follows, it records an error in file.
func cutDocument(file *Node, lines []line) []line {
	isMarker := func(l line) bool { return l.indent == 0 && (l.startsWith("---") || l.startsWith("...")) }
	lines = skipBlank(lines)
	for len(lines) > 0 && lines[0].text[0] == '%' {
		lines = skipBlank(lines[1:])
	}
	if len(lines) > 0 && lines[0].startsWith("---") {
		lines[0] = lines[0].skip(len("---"))
	}
	for end := range lines {
		if !isMarker(lines[end]) {
			continue
		}
		for _, l := range lines[end:] {
			if isMarker(l) {
				l = l.skip(len("---"))
			}
			if !l.isBlank() {
				file.fail(l.number, "a second document starts here; a file may contain only one")
			}
		}
		return lines[:end]
	}
	return lines
}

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
