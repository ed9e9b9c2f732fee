package charset

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
)

const excerptBytes = 24

// Error reports text that cannot be decoded. [Explain] adds the option that declares an encoding.
type Error struct {
	Line     int64 // starting at 1; 0 if the text has no lines
	Encoding Encoding
	excerpt  []byte // a few bytes of the text, starting at the first invalid one
	marked   bool   // a byte order mark chose the encoding, so a declaration would not help
}

// NewError returns the error for a text whose first byte is invalid in the encoding e. Pass the
// remainder that Decode returned.
func NewError(e Encoding, rest []byte) *Error {
	rest = rest[:min(len(rest), excerptBytes)]
	if end := bytes.IndexAny(rest, "\r\n"); end > 0 {
		rest = rest[:end]
	}
	return &Error{Encoding: e, excerpt: bytes.Clone(rest)}
}

// Error implements error.
func (e *Error) Error() string {
	if e.Line == 0 {
		return e.Reason()
	}
	return fmt.Sprintf("line %d: %s", e.Line, e.Reason())
}

// Reason returns the message without the line number.
func (e *Error) Reason() string {
	name := strings.ToUpper(e.Encoding.name)
	switch {
	case !e.Encoding.IsSupported():
		return fmt.Sprintf("the encoding %s is not supported; convert the file: %s",
			name, iconvCommand(name))
	case e.isZeroByte():
		return "the text has a zero byte, which is not valid in " + name + " text"
	}
	var excerpt strings.Builder
	for _, c := range e.excerpt {
		if c < ' ' || c > '~' {
			fmt.Fprintf(&excerpt, `\x%02x`, c)
		} else {
			excerpt.WriteByte(c)
		}
	}
	reason := fmt.Sprintf(`the text at "%s" is not valid %s`, &excerpt, name)
	if e.marked {
		reason += ", which the file's byte order mark declares"
	}
	return reason
}

func (e *Error) isZeroByte() bool { return e.excerpt[0] == 0 && !e.Encoding.IsUTF16() }

// These are the usual options of [Explain].
const (
	FlagOption = "-encoding "
	HTTPOption = "Content-Type: text/plain; charset="
)

// Explain adds advice to an error that a declared encoding could fix, and returns any other error
// unchanged. option is the text that the user types before the name of an encoding, such as
// [FlagOption] or [HTTPOption].
func Explain(err error, option string) error {
	e, ok := errors.AsType[*Error](err)
	switch {
	case !ok || e.marked || !e.Encoding.IsSupported():
		return err
	case e.isZeroByte():
		return fmt.Errorf("%w; if it is UTF-16, add \"%sutf-16le\" (or utf-16be)", err, option)
	case e.Encoding != UTF8:
		return fmt.Errorf("%w; declare the right encoding with \"%sNAME\", such as utf-8, cp949, "+
			"windows-1252, utf-16le or utf-16be", err, option)
	}
	return fmt.Errorf("%w; declare its encoding, as in \"%scp949\" for Korean text "+
		"(or windows-1252 for Western European text)", err, option)
}

func iconvCommand(from string) string {
	return "iconv -f " + strings.ToUpper(from) + " -t UTF-8 FILE > NEW_FILE"
}
