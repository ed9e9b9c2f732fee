package password

import (
	"cmp"
	_ "embed"
	"fmt"
	"strings"
	"sync"
	"unicode"
	"unicode/utf8"

	"dongne/full/internal/nfc"
)

// These are the limits on the length of a password, in Unicode code points.
const (
	MinRunes                 = 15 // if the password is the only factor
	MinRunesWithSecondFactor = 8  // if the user has a second factor
	MaxRunes                 = 256

	minLoginRunes = 4 // a shorter login is too likely to occur in a password by chance
)

// These are the values of [FieldError.Code] for a rejected password.
const (
	CodeInvalid = "password-invalid" // not UTF-8
	CodeShort   = "password-short"
	CodeLong    = "password-long"
	CodeCommon  = "password-common"
	CodeLogin   = "password-has-login"
)

// A FieldError explains why a new password is rejected. Package node also uses it for other invalid
// fields of a request. Its text is meant for the user.
type FieldError struct {
	Field  string // the name of the request's field
	Code   string // the problem code, such as CodeShort
	Detail string
}

// Error returns the field name and the detail.
func (w *FieldError) Error() string { return w.Field + ": " + w.Detail }

// A Policy holds the requirements for new passwords. The zero value follows NIST SP 800-63B-4,
// section 3.1.1.
type Policy struct {
	MinRunes int // minimum length without a second factor; 0 selects the constant MinRunes
}

// Min returns the minimum length of a password in code points.
func (p Policy) Min(hasSecondFactor bool) int {
	configured := cmp.Or(p.MinRunes, MinRunes)
	if hasSecondFactor {
		return min(configured, MinRunesWithSecondFactor)
	}
	return configured
}

// Check returns nil if a new password is acceptable, and otherwise a *[FieldError] for the given
// field. A password must be valid UTF-8 and have from [Policy.Min] to 256 code points of any kind.
// Check also rejects:
//
//   - common passwords. These are the entries of blocklist.txt, with or without surrounding digits,
//     spaces and punctuation. Sequences such as 123456789012345 are common too. If a password
//     repeats a shorter string, that string must pass the checks for length and commonness.
//   - passwords that contain the login, or the part of the login before '@'. If the login or that
//     part has fewer than 4 characters, the password is rejected only if it has no other letters.
//
// All comparisons ignore case. Check examines at most 1 KiB, so its cost is bounded.
func (p Policy) Check(field, login, password string, hasSecondFactor bool) error {
	fieldErr := func(code, format string, args ...any) error {
		return &FieldError{Field: field, Code: code, Detail: fmt.Sprintf(format, args...)}
	}
	// Mention the second factor in the message only if it would lower the minimum.
	minRunes, condition := p.Min(hasSecondFactor), ""
	if minWithFactor := p.Min(true); minRunes > minWithFactor {
		condition = " without a second factor"
	}
	if len(password) > MaxBytes {
		return fieldErr(CodeLong, "must have at most %d characters", MaxRunes)
	}
	if !utf8.ValidString(password) {
		return fieldErr(CodeInvalid, "must be valid UTF-8")
	}
	password = nfc.String(password)
	switch n := utf8.RuneCountInString(password); {
	case n > MaxRunes:
		return fieldErr(CodeLong, "must have at most %d characters", MaxRunes)
	case n < minRunes:
		return fieldErr(CodeShort, "must have at least %d characters%s", minRunes, condition)
	}
	folded := foldCase(password)
	if isCommon(folded, minRunes) {
		return fieldErr(CodeCommon,
			"too common; a few unrelated words are easier to remember and harder to guess")
	}
	login = foldCase(login)
	name, _, _ := strings.Cut(login, "@")
	if containsLogin(folded, login) || containsLogin(folded, name) {
		return fieldErr(CodeLogin, "must not contain the login")
	}
	return nil
}

// isCommon reports whether a case-folded password is too easy to guess. That is the case if it:
//
//   - is on the blocklist, possibly repeated or padded with non-letters
//   - is a sequence of consecutive characters
//   - repeats a string of fewer than minRunes characters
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

// period returns the length of the shortest prefix whose repetition produces runes. The last
// repetition may be incomplete. It uses the Knuth-Morris-Pratt failure function.
func period(runes []rune) int {
	// border[n] is the length of the longest proper prefix of runes[:n] that is also its suffix.
	border := make([]int, len(runes)+1)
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

// isSequence reports whether runes are consecutive, in ascending or descending order. The digit 0
// counts as the successor of 9.
func isSequence(runes []rune) bool {
	up, down := true, true
	follows := func(a, b rune) bool { return b == a+1 || a == '9' && b == '0' }
	for i := 1; i < len(runes); i++ {
		up = up && follows(runes[i-1], runes[i])
		down = down && follows(runes[i], runes[i-1])
	}
	return up || down
}

// trimToLetters removes all leading and trailing characters that are not letters.
func trimToLetters(text string) string {
	return strings.TrimFunc(text, func(r rune) bool { return !unicode.IsLetter(r) })
}

// containsLogin reports whether a password contains the login. A login of fewer than minLoginRunes
// characters counts only if the password has no other letters. Both arguments must be case-folded.
func containsLogin(password, login string) bool {
	if login == "" || !strings.Contains(password, login) {
		return false
	}
	return utf8.RuneCountInString(login) >= minLoginRunes ||
		trimToLetters(strings.ReplaceAll(password, login, "")) == ""
}

// foldCase maps strings that differ only in case to the same string. Like strings.EqualFold, it
// uses Unicode simple folding.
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

// blocklist returns the case-folded passwords in blocklist.txt. The file has one password per line,
// and lines that start with '#' are comments.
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
