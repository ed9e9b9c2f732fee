package password

import (
	"cmp"
	_ "embed"
	"fmt"
	"strings"
	"sync"
	"unicode"
	"unicode/utf8"

	"dongne/internal/nfc"
)

// Lengths of a password in Unicode code points.
const (
	MinRunes                 = 15 // alone
	MinRunesWithSecondFactor = 8  // beside a second factor
	MaxRunes                 = 256

	minLoginRunes = 4 // a shorter login is too likely to stand in a password by chance
)

// The codes of a [Weak].
const (
	CodeInvalid = "password-invalid" // not UTF-8
	CodeShort   = "password-short"
	CodeLong    = "password-long"
	CodeCommon  = "password-common"
	CodeLogin   = "password-has-login"
)

// WeakError says why a password is not taken. Its text is for whoever chose it.
type WeakError struct {
	Field  string // of the request
	Code   string // one of the Code constants
	Detail string
}

// Error is the field and the detail.
func (w *WeakError) Error() string { return w.Field + ": " + w.Detail }

// Policy is what new passwords must be like. The zero value asks for what NIST SP 800-63B-4, section 3.1.1, does.
type Policy struct {
	MinRunes int // of a password alone; 0: MinRunes
}

// Min returns how many code points a password has at least.
func (p Policy) Min(secondFactor bool) int {
	configured := cmp.Or(p.MinRunes, MinRunes)
	if secondFactor {
		return min(configured, MinRunesWithSecondFactor)
	}
	return configured
}

// Check says whether a new password may be taken: nil, or a *[Weak] that names the field. It wants valid UTF-8 of Min to
// 256 code points; any characters will do. Refused are
//
//   - the commonest passwords: those of the list in blocklist.txt, also with digits, spaces and punctuation before or
//     after, and runs such as 123456789012345; what is a shorter text over and over is judged as that text, once;
//   - those that contain the login, or the part of it before '@', when that has at least 4 characters, and those that
//     are a shorter login, any number of times, with nothing but digits and punctuation beside it.
//
// All comparisons ignore case. The cost is bounded: at most 1 KiB is looked at.
func (p Policy) Check(field, login, password string, secondFactor bool) error {
	weak := func(code, format string, args ...any) error {
		return &WeakError{Field: field, Code: code, Detail: fmt.Sprintf(format, args...)}
	}
	minRunes, condition := p.Min(secondFactor), ""
	if minRunes > p.Min(true) {
		condition = " without a second factor"
	}
	if len(password) > MaxBytes {
		return weak(CodeLong, "must have at most %d characters", MaxRunes)
	}
	if !utf8.ValidString(password) {
		return weak(CodeInvalid, "must be valid UTF-8")
	}
	password = nfc.String(password)
	switch n := utf8.RuneCountInString(password); {
	case n > MaxRunes:
		return weak(CodeLong, "must have at most %d characters", MaxRunes)
	case n < minRunes:
		return weak(CodeShort, "must have at least %d characters%s", minRunes, condition)
	}
	folded := foldCase(password)
	if isCommon(folded, minRunes) {
		return weak(CodeCommon, "too common; a few unrelated words are easier to remember and harder to guess")
	}
	login = foldCase(login)
	name, _, _ := strings.Cut(login, "@")
	if containsLogin(folded, login) || containsLogin(folded, name) {
		return weak(CodeLogin, "must not contain the login")
	}
	return nil
}

// isCommon: folded is one of the commonest, or one of them in disguise, or too short but for its repetition.
func isCommon(folded string, minRunes int) bool {
	runes := []rune(folded)
	if n := period(runes); n <= len(runes)/2 {
		if n < minRunes {
			return true
		}
		runes = runes[:n]
	}
	unit, list := string(runes), blocklist()
	return list[folded] || list[unit] || list[trimToLetters(unit)] || isSequence(runes)
}

// period returns the length of the shortest beginning of runes that, repeated and cut off, gives all of them.
func period(runes []rune) int {
	border := make([]int, len(runes)+1) // border[n]: the longest proper beginning of runes[:n] that also ends it
	for n, b := 1, 0; n < len(runes); n++ {
		for b > 0 && runes[n] != runes[b] {
			b = border[b]
		}
		if runes[n] == runes[b] {
			b++
		}
		border[n+1] = b
	}
	return len(runes) - border[len(runes)]
}

// isSequence: each of runes follows the one before, all upwards or all downwards, and 0 follows 9.
func isSequence(runes []rune) bool {
	up, down := true, true
	follows := func(a, b rune) bool { return b == a+1 || a == '9' && b == '0' }
	for i := 1; i < len(runes); i++ {
		up = up && follows(runes[i-1], runes[i])
		down = down && follows(runes[i], runes[i-1])
	}
	return up || down
}

// trimToLetters is a text without the digits, spaces and punctuation around its letters.
func trimToLetters(text string) string {
	return strings.TrimFunc(text, func(r rune) bool { return !unicode.IsLetter(r) })
}

// containsLogin: see Check. Both texts are folded.
func containsLogin(password, login string) bool {
	if login == "" || !strings.Contains(password, login) {
		return false
	}
	return utf8.RuneCountInString(login) >= minLoginRunes || trimToLetters(strings.ReplaceAll(password, login, "")) == ""
}

// foldCase maps texts that differ in case alone to one text (Unicode simple folding, as strings.EqualFold).
func foldCase(text string) string {
	return strings.Map(func(r rune) rune {
		smallest := r
		for next := unicode.SimpleFold(r); next != r; next = unicode.SimpleFold(next) {
			smallest = min(smallest, next)
		}
		return unicode.ToLower(smallest)
	}, text)
}

//go:embed blocklist.txt
var blocklistText string

// blocklist returns the folded passwords of blocklist.txt, one a line; '#' begins a line of comment.
var blocklist = sync.OnceValue(func() map[string]bool {
	list := map[string]bool{}
	for line := range strings.Lines(blocklistText) {
		line = strings.TrimSpace(line)
		if line != "" && !strings.HasPrefix(line, "#") {
			list[foldCase(line)] = true
		}
	}
	return list
})
