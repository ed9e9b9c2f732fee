package yaml

import (
	"bytes"
	"encoding/json"
	"slices"
	"strconv"
	"strings"
)

// JSON returns the node as compact JSON, with keys in document order.
func (n *Node) JSON() []byte {
	var out bytes.Buffer
	writeJSON(&out, n)
	return out.Bytes()
}

func writeJSON(out *bytes.Buffer, n *Node) {
	if n.Kind == Scalar && n.literal != "" {
		out.WriteString(n.literal)
		return
	}
	if n.Kind == Scalar {
		writeJSONString(out, n.text)
		return
	}
	brackets := emptyCollection(n.Kind)
	out.WriteByte(brackets[0])
	for i, child := range n.children {
		if i > 0 {
			out.WriteByte(',')
		}
		if n.Kind == Mapping {
			writeJSONString(out, child.Key)
			out.WriteByte(':')
		}
		writeJSON(out, child)
	}
	out.WriteByte(brackets[1])
}

func writeJSONString(out *bytes.Buffer, text string) {
	quoted, _ := json.Marshal(text) // never fails for a string
	out.Write(quoted)
}

func emptyCollection(kind Kind) string {
	if kind == Mapping {
		return "{}"
	}
	return "[]"
}

// YAML returns the node as a document in block style. Keys are in document order, and multi-line
// strings are written as literal blocks. Strings that YAML 1.1 would read as another type are
// quoted, because many libraries still follow that version.
func (n *Node) YAML() []byte {
	var out bytes.Buffer
	if len(n.children) == 0 {
		return append(n.JSON(), '\n')
	}
	writeChildren(&out, n, "")
	return out.Bytes()
}

// maxImplicitKeyBytes is the length of the longest key that is written without "? " before it. See
// YAML 1.2.2, section 7.4.2.
const maxImplicitKeyBytes = 1000

// writeChildren writes a collection that is not empty. The first line is already indented.
func writeChildren(out *bytes.Buffer, n *Node, indent string) {
	inner := indent + "  "
	for i, child := range n.children {
		if i > 0 {
			out.WriteString(indent)
		}
		if n.Kind == Sequence {
			out.WriteString("-")
		} else if key := formatString(child.Key); len(key) > maxImplicitKeyBytes {
			out.WriteString("? " + key + "\n" + indent + ":")
		} else {
			out.WriteString(key + ":")
		}
		if n.Kind == Mapping && len(child.children) > 0 {
			out.WriteString("\n" + inner)
		} else {
			out.WriteString(" ")
		}
		writeValue(out, child, inner)
	}
}

func writeValue(out *bytes.Buffer, n *Node, indent string) {
	switch {
	case len(n.children) > 0:
		writeChildren(out, n, indent)
	case n.Kind != Scalar:
		out.WriteString(emptyCollection(n.Kind) + "\n")
	case n.literal != "":
		out.WriteString(n.literal + "\n")
	case fitsLiteralBlock(n.text):
		writeLiteralBlock(out, n.text, indent)
	default:
		out.WriteString(formatString(n.text) + "\n")
	}
}

// fitsLiteralBlock reports whether text has several lines, and needs neither escapes nor an
// indentation indicator.
func fitsLiteralBlock(text string) bool {
	needsEscape := func(c rune) bool { return c != '\n' && c != '\t' && !strconv.IsPrint(c) }
	return strings.Contains(text, "\n") && !isSpace(text[0]) && !strings.ContainsFunc(text, needsEscape)
}

func writeLiteralBlock(out *bytes.Buffer, text, indent string) {
	switch {
	case strings.HasSuffix(text, "\n\n"):
		out.WriteString("|+\n")
	case strings.HasSuffix(text, "\n"):
		out.WriteString("|\n")
	default:
		out.WriteString("|-\n")
		text += "\n"
	}
	for line := range strings.Lines(text) {
		if line != "\n" {
			out.WriteString(indent)
		}
		out.WriteString(line)
	}
}

// reservedWords are the words that YAML 1.1 reads as null or a boolean unless they are quoted.
var reservedWords = []string{"null", "true", "false", "y", "n", "yes", "no", "on", "off"}

// formatString returns text as a scalar on one line.
func formatString(text string) string {
	isVersion := strings.Count(text, ".") == 2 && strings.Trim(text, ".0123456789") == "" && text[0] != '.'
	isReserved := func(word string) bool { return len(word) == len(text) && strings.EqualFold(word, text) }
	switch {
	case isVersion: // such as 3.1.0
		return text
	case text == "",
		strings.Contains(indicators+" -?:<=~+.0123456789", text[:1]),
		strings.HasSuffix(text, " "), strings.HasSuffix(text, ":"),
		strings.Contains(text, ": "), strings.Contains(text, " #"),
		strings.ContainsFunc(text, func(c rune) bool { return !strconv.IsPrint(c) }),
		slices.ContainsFunc(reservedWords, isReserved):
		return strconv.Quote(text) // YAML has all of Go's escapes
	}
	return text
}
