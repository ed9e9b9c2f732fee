package charset

import (
	"bytes"
	"fmt"
	"strings"
)

const excerptBytes = 24

// Error reports a line that cannot be decoded.
type Error struct {
	Line int64 // starting at 1
	Problem
}

// Error implements error. Its advice covers both the command-line tools and uploads over HTTP.
func (e *Error) Error() string {
	if e.IsUnsupported() {
		return fmt.Sprintf("line %d: %v. Convert the file: %s", e.Line, e.Problem, e.Iconv())
	}
	return fmt.Sprintf("line %d: %v. Declare the encoding, for example with -encoding windows-1252 "+
		"(over HTTP, with charset=windows-1252 in Content-Type), or convert the file, for example "+
		"from Shift JIS: %s", e.Line, e.Problem, iconvCommand("cp932"))
}

// Problem describes text that cannot be decoded.
type Problem struct {
	Encoding Encoding // the zero value if the encoding is uncertain
	Excerpt  string   // a few bytes of the text, starting at the first invalid one
}

// NewProblem returns the Problem for a text whose first byte is invalid in the encoding e. Pass the
// remainder that Decode returned.
func NewProblem(e Encoding, rest []byte) Problem {
	rest = rest[:min(len(rest), excerptBytes)]
	if end := bytes.IndexAny(rest, "\r\n"); end > 0 {
		rest = rest[:end]
	}
	return Problem{Encoding: e, Excerpt: string(rest)}
}

// IsUnsupported reports whether the encoding is known but cannot be decoded by this package.
func (p Problem) IsUnsupported() bool { return p.Encoding.IsDeclared() && !p.Encoding.isSupported() }

// Iconv returns an iconv command that converts the file to UTF-8. The command names the source
// encoding only if that encoding is known but unsupported. Otherwise the command has a placeholder
// for the user to fill in.
func (p Problem) Iconv() string {
	if p.IsUnsupported() {
		return iconvCommand(p.Encoding.name)
	}
	return iconvCommand("ENCODING")
}

// String describes the problem without advice.
func (p Problem) String() string {
	if p.IsUnsupported() {
		return fmt.Sprintf("the encoding %s is not supported", strings.ToUpper(p.Encoding.name))
	}
	var excerpt strings.Builder
	for _, c := range []byte(p.Excerpt) {
		if c < ' ' || c > '~' {
			fmt.Fprintf(&excerpt, `\x%02x`, c)
		} else {
			excerpt.WriteByte(c)
		}
	}
	if p.Encoding.IsDeclared() {
		return fmt.Sprintf(`the text at "%s" is not valid %s`, &excerpt, strings.ToUpper(p.Encoding.name))
	}
	return fmt.Sprintf(`unknown encoding: the text at "%s" is not UTF-8, and not clearly Korean CP949`,
		&excerpt)
}

func iconvCommand(from string) string {
	return "iconv -f " + strings.ToUpper(from) + " -t UTF-8 FILE > NEW_FILE"
}
