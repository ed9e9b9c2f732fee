package token

import (
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"
)

const (
	maxDepth   = 8  // nesting depth of objects and arrays
	maxMembers = 64 // per object; bounds the search for duplicates
)

// scanner is a strict, single-pass JSON (RFC 8259) parser. The package comment lists the input that
// it rejects. Its errors include the byte offset.
type scanner struct {
	text  string
	pos   int
	depth int // current nesting depth
}

// scanObject parses text, which must be exactly one object. For each member, it calls readValue
// with the unescaped name, and readValue must consume the member's value. It fails if a name
// differs only in case from one of knownNames.
func scanObject(text string, knownNames []string, readValue func(s *scanner, name string) error) error {
	if !utf8.ValidString(text) {
		return errors.New("invalid UTF-8")
	}
	s := scanner{text: text}
	if err := s.readObject(knownNames, func(name string) error { return readValue(&s, name) }); err != nil {
		return err
	}
	s.peek() // skips white space
	if s.pos != len(s.text) {
		return s.errorf("unexpected data after the object")
	}
	return nil
}

// errorf returns an error whose message ends with " at byte N", where N is the current position.
func (s *scanner) errorf(format string, args ...any) error {
	return fmt.Errorf(format+" at byte %d", append(args, s.pos)...)
}

// peek skips white space and returns the next byte, or 0 at the end of the text. The 0 is
// unambiguous, because valid JSON never contains a NUL byte.
func (s *scanner) peek() byte {
	for ; s.pos < len(s.text); s.pos++ {
		switch c := s.text[s.pos]; c {
		case ' ', '\t', '\r', '\n':
		default:
			return c
		}
	}
	return 0
}

// consume skips white space and then the byte c. It fails if the next byte is different.
func (s *scanner) consume(c byte) error {
	if s.peek() != c {
		return s.errorf("want %q", c)
	}
	s.pos++
	return nil
}

// readList reads a comma-separated list between the delimiters open and end. It calls readItem for
// each element.
func (s *scanner) readList(open, end byte, readItem func() error) error {
	if err := s.consume(open); err != nil {
		return err
	}
	s.depth++
	if s.depth > maxDepth {
		return s.errorf("more than %d levels of nesting", maxDepth)
	}
	for first := true; s.peek() != end; first = false {
		if !first && s.consume(',') != nil {
			break // the final consume reports the missing delimiter
		}
		if err := readItem(); err != nil {
			return err
		}
	}
	s.depth--
	return s.consume(end)
}

// readObject reads an object at the current position. For each member, it calls readValue, which
// must consume the member's value. It fails if a name is duplicated, or differs only in case from
// one of knownNames.
func (s *scanner) readObject(knownNames []string, readValue func(name string) error) error {
	var buf [16]string
	seen := buf[:0]
	return s.readList('{', '}', func() error {
		name, err := s.readString()
		if err != nil {
			return err
		}
		if slices.Contains(seen, name) {
			return s.errorf("duplicate member %q", name)
		}
		if len(seen) == maxMembers {
			return s.errorf("more than %d members", maxMembers)
		}
		seen = append(seen, name)
		for _, k := range knownNames {
			if k != name && strings.EqualFold(k, name) {
				return s.errorf("member %q differs from %q only in case", name, k)
			}
		}
		if err := s.consume(':'); err != nil {
			return err
		}
		return readValue(name)
	})
}

// skipValue checks and discards a value of any type.
func (s *scanner) skipValue() error {
	switch c := s.peek(); {
	case c == '{':
		return s.readObject(nil, func(string) error { return s.skipValue() })
	case c == '[':
		return s.readList('[', ']', s.skipValue)
	case c == '"':
		_, err := s.readString()
		return err
	case c == '-' || '0' <= c && c <= '9':
		_, err := s.readNumber()
		return err
	}
	for _, word := range [...]string{"true", "false", "null"} {
		if strings.HasPrefix(s.text[s.pos:], word) {
			s.pos += len(word)
			return nil
		}
	}
	return s.errorf("want a value")
}

// readStrings reads an array of at most n strings.
func (s *scanner) readStrings(n int) ([]string, error) {
	var values []string
	err := s.readList('[', ']', func() error {
		if len(values) == n {
			return s.errorf("more than %d entries", n)
		}
		value, err := s.readString()
		values = append(values, value)
		return err
	})
	return values, err
}

// readString reads a string. If it has no escapes, the result is a substring of s.text.
func (s *scanner) readString() (string, error) {
	if err := s.consume('"'); err != nil {
		return "", err
	}
	start, escaped := s.pos, false
	for ; s.pos < len(s.text); s.pos++ {
		switch c := s.text[s.pos]; {
		case c == '"':
			s.pos++
			if escaped {
				return s.unescape(s.text[start-1 : s.pos])
			}
			return s.text[start : s.pos-1], nil
		case c == '\\' && s.pos+1 < len(s.text):
			escaped = true
			s.pos++
		case c < ' ':
			return "", s.errorf("control character in a string")
		}
	}
	return "", s.errorf("unterminated string")
}

// escapes matches each escape sequence in a JSON string. Its only capture group matches an unpaired
// surrogate.
var escapes = regexp.MustCompile(`(?i)\\(?:ud[89ab]..\\ud[c-f]..|(ud[89a-f])|.)`)

// unescape decodes a quoted string. It rejects half of a surrogate pair, which encoding/json would
// turn into U+FFFD.
func (s *scanner) unescape(quoted string) (string, error) {
	var decoded string
	if json.Unmarshal([]byte(quoted), &decoded) != nil {
		return "", fmt.Errorf("invalid escape sequence in the string that ends at byte %d", s.pos)
	}
	for _, match := range escapes.FindAllStringSubmatch(quoted, -1) {
		if match[1] != "" {
			return "", fmt.Errorf("unpaired surrogate in the string that ends at byte %d", s.pos)
		}
	}
	return decoded, nil
}

// readNumber reads a number and returns its text.
func (s *scanner) readNumber() (string, error) {
	s.peek() // skips white space
	start := s.pos
	for s.pos < len(s.text) && strings.IndexByte("0123456789+-.eE", s.text[s.pos]) >= 0 {
		s.pos++
	}
	number := s.text[start:s.pos]
	if !json.Valid([]byte(number)) {
		return "", fmt.Errorf("invalid number that ends at byte %d", s.pos)
	}
	return number, nil
}
