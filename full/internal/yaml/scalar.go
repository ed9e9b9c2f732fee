package yaml

import (
	"cmp"
	"math/big"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// indicators are the characters that cannot start a plain scalar.
const indicators = "\"'#&*!|>%@`{}[],\t"

func (r *flowReader) readScalar(n *Node, terminators string) {
	switch {
	case r.rest() == "":
		r.fail(n, "missing value")
	case r.nextIs(`"'`):
		r.readQuoted(n)
	case r.startsPlain():
		n.setPlain(r.readPlain(terminators), n.Line)
	default:
		r.fail(n, "a value cannot start with this character; quote it if it is text")
	}
}

func (r *flowReader) startsPlain() bool {
	if r.nextIs("-?:") {
		return r.at+1 < len(r.text) && !isSpace(r.text[r.at+1])
	}
	return r.rest() != "" && !r.nextIs(indicators)
}

// readPlain reads an unquoted scalar, up to ": ", a comment, or one of the characters in
// terminators.
func (r *flowReader) readPlain(terminators string) string {
	start := r.at
	for ; r.at < len(r.text) && !r.nextIs(terminators); r.at++ {
		c, isLast := r.text[r.at], r.at+1 == len(r.text)
		isKeyEnd := c == ':' && (isLast || isSpace(r.text[r.at+1]))
		startsComment := c == '#' && isSpace(r.text[r.at-1])
		if isKeyEnd || startsComment {
			break
		}
	}
	text := strings.TrimRight(r.text[start:r.at], space)
	if !strings.Contains(text, "\n") {
		return text
	}
	return lineBreaks.ReplaceAllStringFunc(text, foldSpace)
}

var lineBreaks = regexp.MustCompile(`[ \t]*\n[ \t\n]*`)

// foldSpace returns what a run of white space means in a plain or quoted scalar.
func foldSpace(run string) string {
	if breaks := strings.Count(run, "\n"); breaks > 0 {
		return fold(breaks)
	}
	return run
}

func (r *flowReader) readQuoted(n *Node) {
	start := r.at
	quote, special := `'`, `'`+space
	if r.nextIs(`"`) {
		quote, special = `"`, `"\`+space
	}
	r.at++
	var text strings.Builder
	for n.Err == nil {
		text.WriteString(r.readUntil(special))
		switch {
		case r.rest() == "":
			r.at = start
			r.fail(n, "missing closing quote")
		case r.nextIs(space):
			text.WriteString(foldSpace(r.readWhile(space)))
		case r.nextIs(`\`):
			text.WriteString(r.readEscape(n))
		case quote == `'` && strings.HasPrefix(r.rest(), `''`):
			text.WriteString(quote)
			r.at += 2
		default:
			r.at++
			n.text = text.String()
			return
		}
	}
}

// escapes are the escape sequences of YAML 1.2.2, section 5.7, that have no digits.
var escapes = map[byte]string{
	'0': "\x00", 'a': "\a", 'b': "\b", 't': "\t", '\t': "\t", 'n': "\n", 'v': "\v", 'f': "\f",
	'r': "\r", 'e': "\x1b", ' ': " ", '"': `"`, '/': "/", '\\': `\`,
	'N': "\u0085", '_': "\u00a0", 'L': "\u2028", 'P': "\u2029",
}

// readEscape reads a backslash and what follows it, and returns the text that they stand for.
func (r *flowReader) readEscape(n *Node) string {
	if strings.HasPrefix(r.rest(), "\\\n") { // joins two lines
		r.at += 2
		return strings.Repeat("\n", strings.Count(r.readWhile(space), "\n"))
	}
	if rest := r.rest(); len(rest) > 1 && escapes[rest[1]] != "" {
		r.at += 2
		return escapes[rest[1]]
	}
	start := r.at
	c := r.readCodePoint()
	if utf16.IsSurrogate(c) { // JSON writes a character above U+FFFF as two escapes
		c = utf16.DecodeRune(c, r.readCodePoint())
		if c == utf8.RuneError {
			// The surrogate has no partner. -1 is an invalid rune, which the next check rejects.
			c = -1
		}
	}
	if !utf8.ValidRune(c) {
		r.at = start
		r.fail(n, "invalid escape; use single quotes for text that contains backslashes")
	}
	return string(c)
}

var codePoint = regexp.MustCompile(`^\\(x[[:xdigit:]]{2}|u[[:xdigit:]]{4}|U00[[:xdigit:]]{6})`)

// readCodePoint reads an escape with hexadecimal digits. It returns -1 if there is none.
func (r *flowReader) readCodePoint() rune {
	escape := codePoint.FindString(r.rest())
	if escape == "" {
		return -1
	}
	r.at += len(escape)
	c, _ := strconv.ParseInt(escape[2:], 16, 32) // the pattern has checked the digits
	return rune(c)
}

// These patterns match the number formats of YAML 1.2.2, section 10.3.2. The groups of decimal are
// the minus sign, the integer without leading zeros, the fraction and the exponent.
var (
	decimal    = regexp.MustCompile(`^(?:\+|(-))?0*([0-9]*)(?:\.([0-9]*))?([eE][-+]?[0-9]+)?$`)
	hasDigits  = regexp.MustCompile(`^[-+]?\.?[0-9]`)
	octalOrHex = regexp.MustCompile(`^(0o[0-7]{1,100}|0x[0-9a-fA-F]{1,100})$`)
	notFinite  = regexp.MustCompile(`^([-+]?\.(inf|Inf|INF)|\.(nan|NaN|NAN))$`)
)

// setPlain sets the text of an unquoted scalar, and determines its type.
func (n *Node) setPlain(text string, line int) {
	n.text = text
	switch text {
	case "", "~", "null", "Null", "NULL":
		n.literal = "null"
		return
	case "true", "True", "TRUE", "false", "False", "FALSE":
		n.literal = strings.ToLower(text)
		return
	}
	switch {
	case !strings.Contains("+-.0123456789", text[:1]): // not a number, so a string
	case notFinite.MatchString(text):
		n.fail(line, "%s is not a number in JSON; quote it if it is text", text)
	case octalOrHex.MatchString(text):
		number, _ := new(big.Int).SetString(text, 0)
		n.literal = number.String()
	case hasDigits.MatchString(text) && decimal.MatchString(text):
		parts := decimal.FindStringSubmatch(text)
		sign, integer, fraction, exponent := parts[1], cmp.Or(parts[2], "0"), parts[3], parts[4]
		n.literal = sign + strings.TrimSuffix(integer+"."+fraction, ".") + exponent
	}
}
