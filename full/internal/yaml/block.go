package yaml

import (
	"regexp"
	"slices"
	"strings"
)

// A line is a line of the document, or the part of it that is still unread. When the parser
// consumes the start of a line, it overwrites the line in the slice of lines with the remainder.
type line struct {
	number int
	indent int // the column of text
	text   string
}

func (l line) isBlank() bool {
	text := strings.TrimLeft(l.text, " \t")
	return text == "" || text[0] == '#'
}

// startsWith reports whether the line starts with an indicator, such as "-", that is followed by
// white space or by the end of the line.
func (l line) startsWith(indicator string) bool {
	rest, ok := strings.CutPrefix(l.text, indicator)
	return ok && (rest == "" || isSpace(rest[0]))
}

func (l line) isItem() bool { return l.startsWith("-") }

func (l line) isEntry() bool {
	_, _, ok := l.cutKey()
	return ok || l.startsWith("?")
}

// skip returns the line without its first n bytes and the white space after them.
func (l line) skip(n int) line {
	text := strings.TrimLeft(l.text[n:], " \t")
	return line{number: l.number, indent: l.indent + len(l.text) - len(text), text: text}
}

func skipBlank(lines []line) []line {
	for len(lines) > 0 && lines[0].isBlank() {
		lines = lines[1:]
	}
	return lines
}

// cutKey splits "key: rest".
func (l line) cutKey() (key string, rest line, ok bool) {
	if l.isBlank() || l.isItem() {
		return "", l, false
	}
	r := flowReader{text: l.text}
	key, ok = r.readKey("")
	return key, l.skip(r.at), ok
}

// parseBlock parses the value in lines. The argument parentIndent is the indentation of the key or
// dash that the value belongs to.
func parseBlock(lines []line, parentIndent, depth int) *Node {
	lines = skipBlank(lines)
	switch {
	case len(lines) == 0:
		return NewNull()
	case depth > maxDepth:
		return newFailure(lines[0], "this is nested too deeply")
	// A tab may separate a scalar from its indentation, but must not serve as the indentation of a
	// value or a mapping.
	case lines[0].text[0] == '\t' && (lines[0].indent <= parentIndent || lines[0].skip(0).isEntry()):
		return newFailure(lines[0], "indent with spaces, not tabs")
	case lines[0].isItem():
		return parseCollection(lines, Sequence, depth)
	case lines[0].isEntry():
		return parseCollection(lines, Mapping, depth)
	}
	return parseValue(lines, parentIndent, depth)
}

func newFailure(l line, message string) *Node {
	n := &Node{}
	n.fail(l.number, "%s (at %.80q)", message, l.text)
	return n
}

func parseCollection(lines []line, kind Kind, depth int) *Node {
	n := &Node{Kind: kind, Line: lines[0].number}
	indent := lines[0].indent
	// A line that starts with a dash does not end a mapping's entry, because the entry's value may
	// be a sequence with the same indentation as its key.
	startsChild := func(l line) bool {
		return l.indent <= indent && (l.isEntry() || kind == Sequence && l.isItem())
	}
	for len(lines) > 0 {
		end := 1
		for end < len(lines) && !startsChild(lines[end]) {
			end++
		}
		head, child := lines[0], lines[:end]
		lines = lines[end:]
		switch {
		case head.indent != indent:
			n.fail(head.number, "%.80q is indented differently from the entries above it", head.text)
		case kind == Mapping && head.startsWith("?"):
			n.Append(parseExplicitEntry(child, depth+1))
		case kind == Mapping:
			n.Append(parseEntry(child, depth+1))
		case head.isItem():
			child[0] = head.skip(1)
			item := parseBlock(child, indent, depth+1)
			item.Line = head.number
			n.Append(item)
		default:
			n.fail(head.number, "expected a list item, found %.80q", head.text)
		}
	}
	return n
}

// parseEntry parses "key: value".
func parseEntry(lines []line, depth int) *Node {
	head := lines[0]
	key, rest, _ := head.cutKey()
	lines[0] = rest
	n := parseValue(lines, head.indent, depth)
	n.Key, n.Line = key, head.number
	// Only an unquoted "<<" is a merge key.
	n.isMerge = key == "<<" && head.text[0] == '<'
	return n
}

// parseExplicitEntry parses "? key" and the ": value" below it. Libraries write long keys this way.
func parseExplicitEntry(lines []line, depth int) *Node {
	head := lines[0]
	n := NewNull()
	colon := slices.IndexFunc(lines, func(l line) bool {
		return l.indent == head.indent && l.startsWith(":")
	})
	if colon >= 0 {
		lines[colon] = lines[colon].skip(1)
		n = parseBlock(lines[colon:], head.indent, depth)
		lines = lines[:colon]
	}
	lines[0] = head.skip(1)
	key := parseBlock(lines, head.indent, depth)
	if key.Kind != Scalar || key.isAlias || key.Err != nil {
		n.fail(head.number, "a key must be a string")
	}
	n.Key, n.Line = key.text, head.number
	return n
}

// parseValue is like parseBlock, for a value whose first line cannot start a block collection, such
// as the text after "key:".
func parseValue(lines []line, parentIndent, depth int) *Node {
	r := flowReader{text: lines[0].text}
	anchor, tag := r.readProperties()
	head, body := lines[0].skip(r.at), lines[1:]
	var n *Node
	switch {
	case head.isBlank() && r.at > 0:
		// The line has only an anchor or a tag. Increase the depth, so that maxDepth also limits
		// the recursion for a long series of such lines.
		n = parseBlock(body, parentIndent, depth+1)
	case head.isBlank():
		n = parseBlock(body, parentIndent, depth)
	case head.text[0] == '|' || head.text[0] == '>':
		n = parseBlockScalar(head, body, parentIndent)
	default:
		n = parseFlow(head, body, parentIndent, depth)
	}
	n.applyProperties(anchor, tag, head.number)
	return n
}

// blockHeader matches the first line of a block scalar: its style (| or >), and then the optional
// indicators for final line breaks (+ or -) and for indentation (a digit), in either order.
var blockHeader = regexp.MustCompile(`^([|>])([-+]?[1-9]?|[1-9][-+])(\s+#.*|\s*)$`)

// parseBlockScalar parses a literal ("|") or folded (">") scalar. See YAML 1.2.2, section 8.1.
func parseBlockScalar(head line, body []line, parentIndent int) *Node {
	n := &Node{Line: head.number}
	header := blockHeader.FindStringSubmatch(head.text)
	if header == nil {
		n.fail(head.number, "text must start on the line after %q; found %.80q", head.text[:1], head.text)
		return n
	}
	folded, options := header[1] == ">", header[2]
	// The content's indentation comes from the digit in the header, or else from the first line
	// that is not empty.
	indent := parentIndent + 1
	if digit := strings.Trim(options, "-+"); digit != "" {
		indent = max(parentIndent, 0) + int(digit[0]-'0')
	} else if first := slices.IndexFunc(body, func(l line) bool { return l.text != "" }); first >= 0 {
		indent = max(indent, body[first].indent)
	}
	var text strings.Builder
	// breaks counts the line breaks since the previous line of content.
	breaks, previous := 0, ""
	for i, l := range body {
		if l.text == "" && (l.indent <= indent || previous == "") {
			breaks++
			continue
		}
		if l.indent < indent {
			if rest := skipBlank(body[i:]); len(rest) > 0 {
				n.fail(rest[0].number, "%.80q is indented less than its block", rest[0].text)
			}
			break
		}
		content := strings.Repeat(" ", l.indent-indent) + l.text
		if folded && previous != "" && !isSpace(previous[0]) && !isSpace(content[0]) {
			text.WriteString(fold(breaks))
		} else {
			text.WriteString(strings.Repeat("\n", breaks))
		}
		text.WriteString(content)
		breaks, previous = 1, content
	}
	// With "+", all final line breaks are kept. With "-", none is kept. The default is to keep one.
	switch {
	case strings.Contains(options, "+"):
		text.WriteString(strings.Repeat("\n", breaks))
	case !strings.Contains(options, "-") && previous != "":
		text.WriteString("\n")
	}
	n.text = text.String()
	return n
}

// fold returns the replacement for consecutive line breaks in folded text.
func fold(breaks int) string {
	if breaks == 1 {
		return " "
	}
	return strings.Repeat("\n", breaks-1)
}
