package password

import (
	"errors"
	"strings"
	"testing"
	"unicode/utf8"

	"pgregory.net/rapid"
)

// codeOf returns the code of a *FieldError, the text of any other error, or "" for nil.
func codeOf(err error) string {
	var fieldErr *FieldError
	if errors.As(err, &fieldErr) {
		return fieldErr.Code
	}
	if err != nil {
		return err.Error()
	}
	return ""
}

var policy Policy

func TestCheck(t *testing.T) {
	const login = "minsu.kim@example.com"
	for _, c := range []struct {
		password        string
		hasSecondFactor bool
		want            string
	}{
		// Each case has a password, whether the user has a second factor, and the expected code. An
		// empty code means that the password is accepted.
		{"", false, CodeShort},
		{"x9#kQv2!mZ7@wL", false, CodeShort}, // 14 characters
		{"x9#kQv2!mZ7@wLe", false, ""},       // 15 characters
		{"x9#kQv2", true, CodeShort},
		{"x9#kQv2!", true, ""},
		{"가나다라 산들바람 종이비행기", false, ""},     // 15 code points, 39 bytes
		{"산들바람 종이비행기 셋", false, CodeShort}, // many bytes, 12 code points
		// 동네 동네 산, decomposed into 15 code points.
		{"\u1103\u1169\u11bc\u1102\u1166 \u1103\u1169\u11bc\u1102\u1166 \u1109\u1161\u11ab", false, CodeShort},
		{"quilt " + strings.Repeat("🙂🙃", 125), false, ""}, // 256 characters
		{"quilt  " + strings.Repeat("🙂🙃", 125), false, CodeLong},
		{strings.Repeat("x", 1<<20), false, CodeLong},
		{"river cardboard \xff window", false, CodeInvalid},
		{"aaaaaaaaaaaaaaa", false, CodeCommon},
		{"               ", false, CodeCommon},
		{"abcabcabcabcabcabc", false, CodeCommon},
		{"1234567890123456", false, CodeCommon},
		{"9876543210987654", false, CodeCommon},
		{"abcdefghijklmnopq", false, CodeCommon},
		{"ladder-quilt.ladder-quilt.", false, CodeCommon}, // 13 characters, repeated
		{"ladder-quilt.ladder-quilt.", true, ""},
		{"PasswordPassword", false, CodeCommon},
		{"password!password!", false, CodeCommon},
		{"Password123456789", false, CodeCommon},
		{"!!!!password2026!!!!", false, CodeCommon},
		{"QwertyUiopAsdfghjkl", false, CodeCommon},
		{"1q2w3e4r5t6y7u8i", false, CodeCommon},
		{"qlalfqjsgh", true, CodeCommon}, // 비밀번호 ("password"), typed with a Latin layout
		{"비밀번호12345678901", false, CodeCommon},
		{"Dongne2026", true, CodeCommon},
		{"dongne123456789", false, CodeCommon},
		{"dongne 2026 river cardboard", false, ""},
		{"password river cardboard", false, ""},
		{"\u212Aim \u212Aardashian 77", false, ""},
		{"river minsu.kim cardboard", false, CodeLogin},
		{"river MINSU.KIM@example.com", false, CodeLogin},
		{"river example.com cardboard", false, ""},
		{"correct horse 7 staple", false, ""},
	} {
		if got := codeOf(policy.Check("password", login, c.password, c.hasSecondFactor)); got != c.want {
			t.Errorf("Check(%.40q, %v) = %q, want %q", c.password, c.hasSecondFactor, got, c.want)
		}
	}
}

func TestCheckRejectsPasswordContainingLogin(t *testing.T) {
	for _, c := range []struct{ login, password, want string }{
		{"kim", "kimkimkim-2026-12-31", CodeLogin},
		{"kim", "2026-12-31-KIM-12345", CodeLogin},
		{"kim", "kimono river cardboard", ""},
		{"kim", "2026-12-31-77-12345", ""},
		{"kims", "kimsono river cardboard", CodeLogin},
		{"", "river cardboard window", ""},
		{"@", "river @ cardboard window", ""},
		{"민수", "민수 민수 2026 12 31 77", CodeLogin},
		{"김민수네집", "우리 김민수네집 종이비행기 하나", CodeLogin},
	} {
		if got := codeOf(policy.Check("password", c.login, c.password, false)); got != c.want {
			t.Errorf("Check(login %q, %q) = %q, want %q", c.login, c.password, got, c.want)
		}
	}
}

func TestErrorNamesFieldAndMinimum(t *testing.T) {
	for hasSecondFactor, want := range map[bool]string{
		false: "new_password: must have at least 15 characters without a second factor",
		true:  "new_password: must have at least 8 characters",
	} {
		err := policy.Check("new_password", "", "short", hasSecondFactor)
		if err == nil || err.Error() != want {
			t.Errorf("Check with hasSecondFactor %v = %v, want %q", hasSecondFactor, err, want)
		}
	}
}

// Every blocklist entry must be case-folded, trimmed and valid UTF-8. Check must reject three
// variants of each entry: the entry in upper case, the entry repeated, and the entry surrounded by
// digits.
func TestBlocklistEntriesAreRejected(t *testing.T) {
	list := blocklist()
	if len(list) < 1000 {
		t.Fatalf("the blocklist has %d entries, want at least 1000", len(list))
	}
	for entry := range list {
		if entry != foldCase(entry) || strings.TrimSpace(entry) != entry || !utf8.ValidString(entry) {
			t.Errorf("%q is not folded, or has space around it, or is not UTF-8", entry)
		}
		padded := entry
		if trimToLetters(entry) == entry {
			padded = "7" + strings.ToUpper(entry) + "20261231!"
		}
		for _, password := range []string{
			strings.ToUpper(entry), strings.Repeat(entry, 15/utf8.RuneCountInString(entry)+2), padded,
		} {
			if n := utf8.RuneCountInString(password); n < MinRunesWithSecondFactor || n > MaxRunes {
				continue
			}
			if got := codeOf(policy.Check("password", "", password, true)); got != CodeCommon {
				t.Errorf("Check(%q) = %q, want %q", password, got, CodeCommon)
			}
		}
	}
}

func TestPeriod(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		runes := rapid.SliceOfN(rapid.SampledFrom([]rune("ab")), 1, 24).Draw(t, "runes")
		want := 1
		for !repeats(runes, want) {
			want++
		}
		if got := period(runes); got != want {
			t.Errorf("period(%q) = %d, want %d", string(runes), got, want)
		}
	})
}

// repeats reports whether runes consists of repetitions of its prefix of the given length.
func repeats(runes []rune, length int) bool {
	for i := length; i < len(runes); i++ {
		if runes[i] != runes[i-length] {
			return false
		}
	}
	return true
}

// Strings that are equal under strings.EqualFold have the same folded form.
func TestFoldCaseAgreesWithEqualFold(t *testing.T) {
	letters := rapid.SampledFrom([]rune("aAkK\u212AsSſßéÉσςΣяЯ가힣1!ıİ"))
	rapid.Check(t, func(t *rapid.T) {
		a := string(rapid.SliceOfN(letters, 1, 3).Draw(t, "a"))
		b := string(rapid.SliceOfN(letters, 1, 3).Draw(t, "b"))
		if strings.EqualFold(a, b) && foldCase(a) != foldCase(b) {
			t.Errorf("foldCase(%q) = %q, foldCase(%q) = %q; want them equal", a, foldCase(a), b, foldCase(b))
		}
	})
}

// A passphrase of unrelated words is never rejected.
func TestPassphrasesAreAccepted(t *testing.T) {
	words := rapid.SampledFrom([]string{
		"river", "cardboard", "window", "ladder", "종이비행기", "산들바람", "Möbel", "quilt",
	})
	rapid.Check(t, func(t *rapid.T) {
		phrase := strings.Join(rapid.SliceOfNDistinct(words, 4, 6, rapid.ID[string]).Draw(t, "words"), " ")
		if err := policy.Check("password", "minsu", phrase, false); err != nil {
			t.Errorf("Check(%q) = %v, want nil", phrase, err)
		}
	})
}
