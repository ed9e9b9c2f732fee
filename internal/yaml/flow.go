package yaml

import (
	"encoding/json"
	"regexp"
	"strings"
)

// maxFlowDepth limits the nesting of brackets and braces.
const maxFlowDepth = 100

// indicators are the characters that cannot start a plain scalar.
const indicators = "\"'#&*!|>%@`{}[],\t"

// parseFlow parses a plain or quoted scalar, or a collection in brackets or braces.
func parseFlow(head line, body []line, parent int) *Node {
	texts := []string{head.text}
	for _, l := range body {
		texts = append(texts, l.text)
	}
	r := flowReader{text: strings.Join(texts, "\n"), firstLine: head.number}
	n := r.readValue("", 0)
	r.skipSpace()
	if r.at < len(r.text) {
		r.fail(n, "unexpected text after the value")
	}
	if n.Kind != Scalar {
		return n
	}
	for _, l := range append([]line{head}, body...) {
		if !n.quoted && !l.isBlank() && l.indent <= parent {
			n.fail(l.number, `expected "key: value", indented with spaces, not tabs; found %q`, l.text)
		}
	}
	if n.Err != nil {
		n.text = head.text
	}
	return n
}

// A flowReader reads text in which indentation has no meaning.
type flowReader struct {
	text      string
	at        int
	firstLine int
}

func (r *flowReader) rest() string { return r.text[r.at:] }
func (r *flowReader) line() int    { return r.firstLine + strings.Count(r.text[:r.at], "\n") }

// fail sets n.Err, and skips the remaining text.
func (r *flowReader) fail(n *Node, message string) {
	near, _, _ := strings.Cut(r.rest(), "\n")
	n.fail(r.line(), "%s: %q", message, near)
	r.at = len(r.text)
}

// accept skips prefix if the text continues with it.
func (r *flowReader) accept(prefix string) bool {
	if !strings.HasPrefix(r.rest(), prefix) {
		return false
	}
	r.at += len(prefix)
	return true
}

var (
	space       = regexp.MustCompile(`^(\s|#.*)*`)
	lineBreaks  = regexp.MustCompile(`[ \t]*\n\s*`)
	plainEnd    = regexp.MustCompile(`\s#|:(\s|$)`)
	unsupported = regexp.MustCompile(`^[-?](\s|$)`)
	singleQuote = regexp.MustCompile(`^'(''|[^'])*'`)
	doubleQuote = regexp.MustCompile(`(?s)^"(\\.|[^"\\])*"`)
)

// skipSpace skips white space and comments.
func (r *flowReader) skipSpace() { r.at += len(space.FindString(r.rest())) }

// readValue reads any value. ends are the characters that end a plain scalar.
func (r *flowReader) readValue(ends string, depth int) *Node {
	n := &Node{Line: r.line()}
	switch {
	case depth > maxFlowDepth:
		r.fail(n, "nested too deeply")
	case r.accept("["):
		n.Kind = Sequence
		r.readCollection(n, "]", depth)
	case r.accept("{"):
		n.Kind = Mapping
		r.readCollection(n, "}", depth)
	default:
		r.readScalar(n, ends)
	}
	return n
}

func (r *flowReader) readCollection(n *Node, closer string, depth int) {
	for r.skipSpace(); !r.accept(closer); r.skipSpace() {
		if n.Kind == Sequence {
			n.children = append(n.children, r.readValue(","+closer, depth+1))
		} else {
			line := r.line()
			key, ok := r.readKey(",}")
			if !ok {
				r.fail(n, `expected "key: value" or "}"`)
				return
			}
			r.skipSpace()
			n.addEntry(key, line, r.readValue(","+closer, depth+1))
		}
		r.skipSpace()
		if !r.accept(",") && !strings.HasPrefix(r.rest(), closer) {
			r.fail(n, `expected "," or "`+closer+`"`)
			return
		}
	}
}

// readKey reads a scalar and the colon after it.
func (r *flowReader) readKey(ends string) (key string, ok bool) {
	var n Node
	r.readScalar(&n, ends)
	return n.text, n.Err == nil && r.accept(":")
}

func (r *flowReader) readScalar(n *Node, ends string) {
	rest := r.rest()
	switch {
	case rest == "":
		r.fail(n, "missing value")
	case rest[0] == '"' || rest[0] == '\'':
		r.readQuoted(n)
	case strings.IndexByte(indicators, rest[0]) >= 0 || unsupported.MatchString(rest):
		r.fail(n, "unsupported syntax; quote it if it is a string")
	default:
		if i := strings.IndexAny(rest, ends); i >= 0 {
			rest = rest[:i]
		}
		if end := plainEnd.FindStringIndex(rest); end != nil {
			rest = rest[:end[0]]
		}
		r.at += len(rest)
		n.text = foldLines(strings.TrimSpace(rest))
	}
}

func (r *flowReader) readQuoted(n *Node) {
	n.quoted = true
	if raw := singleQuote.FindString(r.rest()); raw != "" {
		r.at += len(raw)
		n.text = foldLines(strings.ReplaceAll(raw[1:len(raw)-1], "''", "'"))
		return
	}
	raw := doubleQuote.FindString(r.rest())
	// JSON has the common escapes of YAML. An escaped line break joins two lines.
	literal := foldLines(strings.ReplaceAll(raw, "\\\n", ""))
	if json.Unmarshal([]byte(strings.ReplaceAll(literal, "\n", `\n`)), &n.text) != nil {
		r.fail(n, "missing closing quote, or unsupported escape")
		return
	}
	r.at += len(raw)
}

func foldLines(text string) string {
	return lineBreaks.ReplaceAllStringFunc(text, func(s string) string {
		return fold(strings.Count(s, "\n"))
	})
}
