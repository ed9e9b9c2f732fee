package text

import (
	"flag"
	"hash/fnv"
	"strconv"
	"strings"
	"testing"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"dongne/full/internal/testsize"
	"dongne/full/internal/unicode15"
)

func fold(s string) string { return string(Fold(nil, s)) }

// words returns the words that Next finds in a text.
func words[T string | []byte](text T) (all []string) {
	for start, end := Next(text, 0); start < len(text); start, end = Next(text, end) {
		all = append(all, string(text[start:end]))
	}
	return all
}

func TestFold(t *testing.T) {
	for s, want := range map[string]string{
		"삼천리 자전거 BIKE-26":       "삼천리 자전거 bike-26",
		"자전거":                   "자전거",
		"\u1100\u1161\u11a8":    "각",
		"가\u11a8나":              "각나",
		"ＩＰｈｏｎｅ　１４":             "iphone　14",
		"ﾊﾞｲｸ ﾡﾱ":               "バイク ㄱㅁ",
		"CAFE\u0301 Ångström":   "café ångström",
		"\u1e69 s\u0307\u0323":  "ṩ ṩ",
		"İstanbul I\u0307":      "istanbul i",
		"樂 \uf914 \uf95c":       "樂 樂 樂",
		"❤\ufe0f 1\ufe0f\u20e3": "❤ 1",
		"\u0958":                "क\u093c",
		"a\xed\xa0\x80b":        "a\ufffd\ufffd\ufffdb",
		"":                      "",
	} {
		if got := fold(s); got != want {
			t.Errorf("Fold(%+q) = %+q, want %+q", s, got, want)
		}
	}
}

// The test folds every character, both alone and between the letter e and a combining mark, and
// hashes the results. The expected digest was computed from the same inputs with golang.org/x/text
// v0.43.0, by applying norm.NFD, lowercasing and norm.NFC, with normal width and without variation
// selectors.
func TestFoldEveryCharacter(t *testing.T) {
	digest := fnv.New64a()
	for r := rune(1); r < 0x30000; r++ {
		isIdeograph := unicode.Is(unicode.Unified_Ideograph, r) && unicode15.IsWordRune(r)
		// Fold maps İ to i without a second dot, unlike x/text.
		if !utf16.IsSurrogate(r) && !isIdeograph && r != 'İ' {
			digest.Write(Fold(nil, string([]rune{r, ' ', 'e', r, 0x323})))
		}
	}
	if got := digest.Sum64(); got != 0x6da69d69e0618741 {
		t.Errorf("digest = %#x, want 0x6da69d69e0618741", got)
	}
}

// Indexes store these words. The expected digest is that of release 0.6.0, built with Go 1.26.
func TestWordsOfEveryCharacter(t *testing.T) {
	digest := fnv.New64a()
	for r := range rune(unicode.MaxRune + 1) {
		folded := Fold(nil, string([]rune{r, ' ', 'a', r, 'b'}))
		for start, end := Next(folded, 0); start < len(folded); start, end = Next(folded, end) {
			digest.Write(folded[start:end])
			digest.Write([]byte{' '})
		}
	}
	if got, want := digest.Sum64(), uint64(0xe6bb49c10a33ee08); got != want {
		t.Errorf("digest = %#x, want %#x", got, want)
	}
}

func TestNext(t *testing.T) {
	long := strings.Repeat("가", MaxWordRunes)
	// Each text maps to its words. U+200D is the zero-width joiner, U+0301 is a combining accent,
	// and U+1161 and U+11A8 are Hangul letters that combine with the previous character.
	for s, want := range map[string][]string{
		"":                            nil,
		strings.Repeat("👨\u200d", 40): {strings.Repeat("👨\u200d", 31) + "👨", strings.Repeat("👨\u200d", 7) + "👨"},
		"?\u1161 a":                   {"a"},
		" -·★ \u0301":                 nil,
		"삼천리자전거, 26인치(새것) A/S":             {"삼천리자전거", "26인치", "새것", "A", "S"},
		"급처ㅠㅠ ㅈㅈㄱ":                         {"급처ㅠㅠ", "ㅈㅈㄱ"},
		"자전거🚲팔아요👍🏽👍":                       {"자전거", "🚲", "팔아요", "👍🏽", "👍"},
		"👨‍👩‍👧🇰🇷🇺🇸❤️‍🔥☕x":                  {"👨‍👩‍👧", "🇰🇷", "🇺🇸", "❤️‍🔥", "☕", "x"},
		"cafe\u0301s <\u0338 b":            {"cafe\u0301s", "b"},
		"ภาษาไทย हिन्दी":                   {"ภาษาไทย", "हिन्दी"},
		"שלום, مرحبا \u202eabc\u202c":      {"שלום", "مرحبا", "abc"},
		"서울ㆍ경기 새것\u3164팝니다\u200b급해요\ufeff": {"서울", "경기", "새것", "팝니다", "급해요"},
		"1\ufe0f\u20e3번 #\ufe0f\u20e3":     {"1\ufe0f\u20e3번"},
		"a\xed\xa0\x80b\xff가\xea\xb0":      {"a", "b", "가"},
		long + "나다 " + long:                {long, "나다", long},
		long + "\u11a8나":                   {long + "\u11a8", "나"},
		strings.Repeat("e\u0301", 64):      {strings.Repeat("e\u0301", 63), "e\u0301"},
		"x" + strings.Repeat("\u0301", 99): {"x" + strings.Repeat("\u0301", 99)},
	} {
		if diff := cmp.Diff(want, words(s)); diff != "" {
			t.Errorf("words of %+q mismatch (-want +got):\n%s", s, diff)
		}
		if diff := cmp.Diff(want, words([]byte(s))); diff != "" {
			t.Errorf("words of %+q in bytes mismatch (-want +got):\n%s", s, diff)
		}
	}
}

// check runs rapid.Check. It multiplies the usual 100 cases by DONGNE_SEEDS, if that is set.
func check(t *testing.T, f func(*rapid.T)) {
	t.Helper()
	flag.Set("rapid.checks", strconv.Itoa(100*testsize.Number(t, "DONGNE_SEEDS", 1)))
	rapid.Check(t, f)
}

// randomTexts generates texts that mix arbitrary characters with those that matter for folding and
// word splitting.
func randomTexts() *rapid.Generator[string] {
	special := []rune(
		"가각힣ㄱㅏㄳㅤ一 -<aZİéĆ0９Ａﾡｶﾞ★❤☕🚲👍🏽🇰🇷\u1100\u1161\u11a8\u0300\u0301\u0323\u0338\u0344\u0345\u3099\u093c\u0958\u0f73\u0e31\u200d\ufe0f\u20e3\U000e0067\U0001d15e\ufffd")
	character := rapid.OneOf(rapid.SampledFrom(special), rapid.SampledFrom(special), rapid.Rune())
	return rapid.Map(rapid.SliceOfN(character, 0, 100), func(r []rune) string { return string(r) })
}

// Fold is idempotent, and folding a text does not change its word boundaries. Searching and
// highlighting depend on both.
func TestFoldPreservesWordBoundaries(t *testing.T) {
	check(t, func(t *rapid.T) {
		s := randomTexts().Draw(t, "text")
		folded := fold(s)
		if again := fold(folded); again != folded {
			t.Fatalf("Fold is not idempotent: it returned %+q, and then %+q", folded, again)
		}
		var want []string
		for _, word := range words(s) {
			want = append(want, fold(word))
		}
		got := words([]byte(folded))
		if diff := cmp.Diff(want, got); diff != "" {
			t.Fatalf("word mismatch (-split and then folded +folded and then split):\n%s", diff)
		}
		for _, word := range got {
			if n := utf8.RuneCountInString(word); n == 0 || n > MaxWordRunes {
				t.Fatalf("Next returned a word of %d characters, want 1 to MaxWordRunes: %+q", n, word)
			}
		}
	})
}

// The test folds and splits a long text of worst-case input. That must finish in reasonable time,
// and folding must not change the number of words.
func TestWorstCaseTextKeepsItsWords(t *testing.T) {
	var s string
	pieces := []string{"가", "*", "\u0301", "a\u0301", "\u1161", "👨\u200d", "🇰", "🏽", "\xed\xa0\x80", "\u202e", "ㄳ"}
	for _, piece := range pieces {
		s += strings.Repeat(piece, testsize.Fewer(1<<20)/len(pieces)/len(piece)) + " "
	}
	if got, want := len(words(Fold(nil, s))), len(words(s)); got != want {
		t.Errorf("the text has %d words, but %d after folding; want the same number", want, got)
	}
}

func BenchmarkFold(b *testing.B) {
	for name, s := range map[string]string{
		"korean": "삼천리 자전거 팝니다 거의새것", "mixed": "아이폰14 Pro 256GB 팝니다 ㅋㅋ 👍",
		"latin": "Giant Escape 2 City Bike, Size M, almost new", "accents": "Café Crème Brûlée",
	} {
		b.Run(name, func(b *testing.B) {
			buf := make([]byte, 0, 1024)
			for b.Loop() {
				Fold(buf, s)
			}
		})
	}
}

func BenchmarkNext(b *testing.B) {
	for name, s := range map[string]string{
		"korean": "삼천리 자전거 팝니다 거의 새것", "mixed": "아이폰14 Pro 256GB 팝니다 ㅋㅋ 👍", "latin": "Giant Escape 2 City Bike",
	} {
		b.Run(name, func(b *testing.B) {
			text := []byte(s)
			for b.Loop() {
				for start, end := Next(text, 0); start < len(text); start, end = Next(text, end) {
				}
			}
		})
	}
}

func BenchmarkMatch(b *testing.B) {
	for _, c := range []struct {
		name, query string
		mode        Mode
		word        string
		want        Class
	}{
		{"part", "자전거", Parts, "전기자전거를", Part},
		{"particle", "자전거", Parts, "자전거에서", Inflected},
		{"miss", "자전거", Parts, "자전차용품", None},
		{"initials", "ㅈㅈㄱ", Parts, "전기자전거", Part},
		{"prefix", "자저", Prefix, "자전거", Part},
		{"alike", "자잔거", Similar, "자전거", Alike},
		{"not alike", "자잔거", Similar, "자전차용품", None},
		{"latin", "phone", Parts, "smartphones", Compound},
	} {
		b.Run(c.name, func(b *testing.B) {
			p, word := Compile(c.query, c.mode), []byte(c.word)
			for b.Loop() {
				if p.Match(word) != c.want {
					b.Fatalf("Match(%q) = %d, want %d", word, p.Match(word), c.want)
				}
			}
		})
	}
}
