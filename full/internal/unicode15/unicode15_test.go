package unicode15

import (
	"crypto/sha256"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"unicode"
)

// digest returns a hash of the descriptions of all code points.
func digest(describe func(r rune) string) string {
	sum := sha256.New()
	for r := range rune(unicode.MaxRune + 1) {
		sum.Write([]byte(describe(r)))
	}
	return fmt.Sprintf("%.8x", sum.Sum(nil))
}

// flags returns a digit for each of the values.
func flags(values ...bool) (digits string) {
	for _, isSet := range values {
		if isSet {
			digits += "1"
		} else {
			digits += "0"
		}
	}
	return digits
}

// Each digest was computed with the standard library of the given Go version. Stored data depends on
// them, so never update one. While such a version runs the test, it checks the digest itself.
func TestEveryCharacter(t *testing.T) {
	for _, tc := range []struct {
		name, version, want string
		fixed, standard     func(rune) string
	}{
		{
			"classes", "15.0.0", "d7f767231570c85d",
			func(r rune) string { return flags(IsWordRune(r), IsMark(r), IsNumber(r), IsPrint(r)) },
			func(r rune) string {
				isWordRune := unicode.In(r, unicode.L, unicode.M, unicode.N)
				return flags(isWordRune, unicode.IsMark(r), unicode.IsNumber(r), unicode.IsPrint(r))
			},
		},
		{
			"case", "15.0.0", "766cd3fff7b20c9e",
			func(r rune) string { return string([]rune{ToLower(r), ToUpper(r)}) },
			func(r rune) string { return string([]rune{unicode.ToLower(r), unicode.ToUpper(r)}) },
		},
		{
			"Quote", "15.0.0", "43460c814caca905",
			func(r rune) string { return Quote(string(r)) },
			func(r rune) string { return strconv.Quote(string(r)) },
		},
		{
			"Quote17", "17.0.0", "57d83ba2aab72d21",
			func(r rune) string { return Quote17(string(r)) },
			func(r rune) string { return strconv.Quote(string(r)) },
		},
		{
			"IsNewWordRune", "17.0.0", "b00bc27db1bfb475",
			func(r rune) string { return flags(IsWordRune(r) != IsNewWordRune(r)) },
			func(r rune) string { return flags(unicode.In(r, unicode.L, unicode.M, unicode.N)) },
		},
	} {
		if got := digest(tc.fixed); got != tc.want {
			t.Errorf("%s: digest = %s, want %s", tc.name, got, tc.want)
		}
		if unicode.Version != tc.version {
			continue
		}
		if got := digest(tc.standard); got != tc.want {
			t.Errorf("%s: the standard library's digest = %s, want %s", tc.name, got, tc.want)
		}
	}
}

// The services take a few small properties from package unicode, for example to trim a title, to
// parse a stored query or to normalize an address. They are the same in Unicode 15 and 17.
func TestOtherPropertiesHaveNotChanged(t *testing.T) {
	got := digest(func(r rune) string {
		foldsToASCII := unicode.SimpleFold(r) <= unicode.MaxASCII || unicode.ToLower(r) <= unicode.MaxASCII
		return flags(unicode.IsSpace(r), unicode.IsControl(r), unicode.Is(unicode.Cf, r),
			unicode.Is(unicode.Other_Default_Ignorable_Code_Point, r), foldsToASCII)
	})
	if want := "a771be68914cf02d"; got != want {
		t.Errorf("digest = %s, want %s; Unicode %s has changed one of these properties, so add it to "+
			"this package if stored data depends on it", got, want, unicode.Version)
	}
}

func TestStrings(t *testing.T) {
	for _, tc := range []struct{ text, lower, quoted string }{
		{"", "", `""`},
		{"A \"b\"\\\n", "a \"b\"\\\n", `"A \"b\"\\\n"`},
		{"É자전거\u00a0", "é자전거\u00a0", `"É자전거\u00a0"`},
		{"\ua7cb\U0001FAE9", "\ua7cb\U0001FAE9", `"\ua7cb\U0001fae9"`},
		{"A\xff\ufffd", "a\ufffd\ufffd", "\"A\\xff\ufffd\""},
	} {
		if got := Lower(tc.text); got != tc.lower {
			t.Errorf("Lower(%+q) = %+q, want %+q", tc.text, got, tc.lower)
		}
		if got := Quote(tc.text); got != tc.quoted {
			t.Errorf("Quote(%+q) = %+q, want %+q", tc.text, got, tc.quoted)
		}
	}
}

func TestIsVisible(t *testing.T) {
	for text, want := range map[string]bool{
		"a가1.€🚲\U0001FAE9\U0002EBF0\ua7cb":        true,
		" \n\u00a0\u0301\u200b\u3164\ue000\uffff": false,
	} {
		for _, r := range text {
			if got := IsVisible(r); got != want {
				t.Errorf("IsVisible(%U) = %t, want %t", r, got, want)
			}
		}
	}
}

func TestNewWordRuneClass(t *testing.T) {
	var all strings.Builder
	for r := range rune(tableEnd + 1) {
		all.WriteRune(r)
	}
	got := regexp.MustCompile("[^"+NewWordRuneClass()+"]+").ReplaceAllString(all.String(), "")
	want := strings.Join(strings.FieldsFunc(all.String(), func(r rune) bool { return !IsNewWordRune(r) }), "")
	if got != want {
		t.Errorf("the class matches %d characters, want %d", len([]rune(got)), len([]rune(want)))
	}
}
