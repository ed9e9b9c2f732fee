package yaml

import (
	"regexp"
	"slices"
	"strings"
)

// A line is a line of the document, or the part of it that is still unread.
type line struct {
	number int
	indent int // the column of text
	text   string
}

func (l line) isBlank() bool { return l.text == "" || l.text[0] == '#' }
func (l line) isItem() bool  { return l.text == "-" || strings.HasPrefix(l.text, "- ") }

func (l line) isEntry() bool {
	_, _, ok := l.cutKey()
	return ok
}

// skip returns the line without its first n bytes and the spaces after them.
func (l line) skip(n int) line {
	text := strings.TrimLeft(l.text[n:], " ")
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
	r := flowReader{text: l.text}
	key, ok = r.readKey("")
	return key, l.skip(r.at), ok
}

var simpleKey = regexp.MustCompile(`^( *)([^\s#"'-][^\s"']*):(?: .*)?$`)

// Key returns the key that starts a line, and its indentation. It recognizes only unquoted keys
// without spaces, and has no context, so it also finds them in the lines of a block scalar. It is
// for callers that edit a document as text.
func Key(line string) (indent int, key string, ok bool) {
	match := simpleKey.FindStringSubmatch(line)
	if match == nil {
		return 0, "", false
	}
	return len(match[1]), match[2], true
}

// parseBlock parses the value that lines contain. parent is the indentation of its key or dash.
func parseBlock(lines []line, parent int) *Node {
	lines = skipBlank(lines)
	switch {
	case len(lines) == 0:
		return &Node{}
	case lines[0].isItem():
		return parseCollection(lines, Sequence)
	case lines[0].isEntry():
		return parseCollection(lines, Mapping)
	}
	return parseValue(lines, parent)
}

func parseCollection(lines []line, kind Kind) *Node {
	n := &Node{Kind: kind, Line: lines[0].number}
	indent := lines[0].indent
	// A mapping's value may be a sequence with the same indentation as the key.
	startsChild := func(l line) bool {
		return l.indent <= indent && (l.isEntry() || kind == Sequence && l.isItem())
	}
	for len(lines) > 0 {
		end := 1
		for end < len(lines) && !startsChild(lines[end]) {
			end++
		}
		head, body := lines[0], lines[1:end]
		lines = lines[end:]
		switch {
		case head.indent != indent:
			n.fail(head.number, "%q is indented differently from the entries above it", head.text)
		case kind == Mapping:
			key, rest, _ := head.cutKey()
			n.addEntry(key, head.number, parseValue(slices.Concat([]line{rest}, body), indent))
		case head.isItem():
			item := parseBlock(slices.Concat([]line{head.skip(1)}, body), indent)
			item.Line = head.number
			n.children = append(n.children, item)
		default:
			n.fail(head.number, "expected a list item, found %q", head.text)
		}
	}
	return n
}

var (
	anchor      = regexp.MustCompile(`^&\S+`)
	blockHeader = regexp.MustCompile(`^([|>])([-+]?)( +#.*)?$`)
)

// parseValue is parseBlock for a value whose first line cannot start a block collection.
func parseValue(lines []line, parent int) *Node {
	head := lines[0].skip(len(anchor.FindString(lines[0].text)))
	body := lines[1:]
	if head.isBlank() {
		return parseBlock(body, parent)
	}
	if header := blockHeader.FindStringSubmatch(head.text); header != nil {
		n := parseBlockScalar(body, parent, header[1], header[2])
		n.Line = head.number
		return n
	}
	return parseFlow(head, body, parent)
}

// parseBlockScalar parses the lines below a header. style is "|" or ">". chomping is "-" to remove
// the final line breaks, "+" to keep them, or "" to keep one.
func parseBlockScalar(lines []line, parent int, style, chomping string) *Node {
	n := &Node{quoted: true}
	var text strings.Builder
	indent, breaks, previous := -1, 0, ""
	for i, l := range lines {
		if l.text == "" {
			breaks++
			continue
		}
		if indent < 0 {
			indent = max(l.indent, parent+1)
		}
		if l.indent < indent {
			if rest := skipBlank(lines[i:]); len(rest) > 0 {
				n.fail(rest[0].number, "%q is indented less than its block", rest[0].text)
			}
			break
		}
		content := strings.Repeat(" ", l.indent-indent) + l.text
		if style == ">" && previous != "" && previous[0] != ' ' && content[0] != ' ' {
			text.WriteString(fold(breaks))
		} else {
			text.WriteString(strings.Repeat("\n", breaks))
		}
		text.WriteString(content)
		breaks, previous = 1, content
	}
	switch {
	case chomping == "+":
		text.WriteString(strings.Repeat("\n", breaks))
	case chomping == "" && previous != "":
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
