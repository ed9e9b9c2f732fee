package yaml

import "strings"

// parseFlow parses an alias, a plain or quoted scalar, or a collection in brackets or braces.
func parseFlow(head line, body []line, parentIndent, depth int) *Node {
	texts := []string{head.text}
	for _, l := range body {
		texts = append(texts, l.text)
	}
	r := flowReader{text: strings.Join(texts, "\n"), lineNumber: head.number}
	r.skipSpace()
	n := r.readValue("", depth)
	r.skipSpace()
	if strings.HasPrefix(r.rest(), ":") {
		r.fail(n, `unexpected ":"; check the indentation, or quote text that contains ": "`)
	} else if r.rest() != "" {
		r.fail(n, "unexpected text after the value; quote the whole value if it is text")
	}
	if n.Kind != Scalar {
		return n
	}
	isQuoted := head.text[0] == '"' || head.text[0] == '\''
	for _, l := range append([]line{head}, body...) {
		if !isQuoted && !l.isBlank() && l.indent <= parentIndent {
			n.Err = nil // bad indentation explains any other error, so report it instead
			n.fail(l.number, `expected "key: value", indented with spaces, not tabs; found %.80q`, l.text)
			break
		}
	}
	if n.Err != nil {
		n.SetText(strings.TrimSpace(head.text))
		n.isAlias = false
	}
	return n
}

// A flowReader reads text in which indentation has no meaning.
type flowReader struct {
	text string
	at   int

	// lineNumber is the number of the line that contains the offset countedTo. The method line
	// advances both, so that it counts each line break only once.
	lineNumber int
	countedTo  int
}

func (r *flowReader) rest() string { return r.text[r.at:] }

func (r *flowReader) line() int {
	r.lineNumber += strings.Count(r.text[r.countedTo:r.at], "\n")
	r.countedTo = r.at
	return r.lineNumber
}

// fail sets n.Err, and skips the remaining text.
func (r *flowReader) fail(n *Node, message string) {
	near, _, _ := strings.Cut(r.rest(), "\n")
	n.fail(r.line(), "%s (at %.80q)", message, near)
	r.at = len(r.text)
}

// nextIs reports whether the next character is one of the given characters.
func (r *flowReader) nextIs(characters string) bool {
	return r.at < len(r.text) && strings.IndexByte(characters, r.text[r.at]) >= 0
}

// accept skips the next character if it is one of the given characters, and reports whether it did.
func (r *flowReader) accept(characters string) bool {
	if !r.nextIs(characters) {
		return false
	}
	r.at++
	return true
}

// readUntil reads until the next character is one of the given characters, or the text ends.
func (r *flowReader) readUntil(characters string) string {
	start := r.at
	for r.at < len(r.text) && !r.nextIs(characters) {
		r.at++
	}
	return r.text[start:r.at]
}

// readWhile reads as long as the next character is one of the given characters.
func (r *flowReader) readWhile(characters string) string {
	start := r.at
	for r.nextIs(characters) {
		r.at++
	}
	return r.text[start:r.at]
}

const (
	space    = " \t\n"
	nameEnds = space + ",[]{}" // the characters that end the name of an anchor or a tag
)

func isSpace(c byte) bool { return c == ' ' || c == '\t' || c == '\n' }

// skipSpace skips white space and comments.
func (r *flowReader) skipSpace() {
	r.readWhile(space)
	for r.nextIs("#") {
		r.readUntil("\n")
		r.readWhile(space)
	}
}

// readProperties reads the anchor ("&name") and the tag ("!!str") that may precede a value.
func (r *flowReader) readProperties() (anchor, tag string) {
	for {
		switch {
		case anchor == "" && r.nextIs("&"):
			anchor = r.readUntil(nameEnds)
		case tag == "" && r.nextIs("!"):
			tag = r.readUntil(nameEnds)
		default:
			return anchor, tag
		}
		r.skipSpace()
	}
}

// applyProperties applies the anchor and the tag that readProperties returned to n.
func (n *Node) applyProperties(anchor, tag string, line int) {
	if anchor == "&" {
		n.fail(line, `"&" starts an anchor; quote it if it is text`)
	} else if anchor != "" {
		n.anchor = anchor[1:]
	}
	switch tag {
	case "", "!!map", "!!seq":
	case "!!str":
		// A node without a literal is a string.
		n.literal = ""
	case "!!int", "!!float", "!!bool", "!!null":
		n.setPlain(n.text, line)
	default:
		n.fail(line, "the tag %.80q is not supported; quote it if it is text", tag)
	}
}

// readValue reads any value. A plain scalar ends at any of the characters in terminators.
func (r *flowReader) readValue(terminators string, depth int) *Node {
	n := &Node{Line: r.line()}
	anchor, tag := r.readProperties()
	switch {
	case depth > maxDepth:
		r.fail(n, "nested too deeply")
	case r.accept("["):
		n.Kind = Sequence
		r.readCollection(n, "]", depth)
	case r.accept("{"):
		n.Kind = Mapping
		r.readCollection(n, "}", depth)
	case r.accept("*"):
		n.isAlias = true
		n.text = r.readUntil(nameEnds)
	default:
		r.readScalar(n, terminators)
	}
	n.applyProperties(anchor, tag, n.Line)
	return n
}

func (r *flowReader) readCollection(n *Node, closer string, depth int) {
	terminators := "," + closer
	for r.skipSpace(); !r.accept(closer); r.skipSpace() {
		start := *r
		entry := r.readEntry(terminators, depth+1)
		switch {
		case n.Kind == Mapping && entry == nil:
			*r = start
			r.fail(n, `expected "key: value" or "}"; quote text that contains a comma`)
			return
		case n.Kind == Mapping:
			n.Append(entry)
		case entry != nil: // [key: value] is short for [{key: value}]
			n.Append(&Node{Kind: Mapping, Line: entry.Line, children: []*Node{entry}})
		default:
			*r = start
			n.Append(r.readValue(terminators, depth+1))
		}
		r.skipSpace()
		if !r.accept(",") && !r.nextIs(closer) {
			r.fail(n, `expected "," or "`+closer+`"`)
			return
		}
	}
}

// readEntry reads "key: value". If there is no key, it returns nil, and the caller must restore the
// reader's position.
func (r *flowReader) readEntry(terminators string, depth int) *Node {
	line, isUnquotedMerge := r.line(), r.nextIs("<")
	key, ok := r.readKey(terminators)
	if !ok {
		return nil
	}
	r.skipSpace()
	n := NewNull()
	if !r.nextIs(terminators) {
		n = r.readValue(terminators, depth)
	}
	n.Key, n.Line, n.isMerge = key, line, isUnquotedMerge && key == "<<"
	return n
}

// readKey reads a scalar and the colon after it.
func (r *flowReader) readKey(terminators string) (key string, ok bool) {
	var n Node
	switch {
	case r.nextIs(`"'`):
		r.readQuoted(&n)
		r.readWhile(space)
	case r.startsPlain():
		n.text = r.readPlain(terminators)
	default:
		return "", false
	}
	return n.text, n.Err == nil && r.accept(":")
}
