package text

import (
	"slices"
	"strings"
	"testing"
	"unicode"
	"unicode/utf8"

	"pgregory.net/rapid"
)

// syllables generates words from a small set of syllables, so that they often overlap.
func syllables(minLength, maxLength int) *rapid.Generator[string] {
	syllable := rapid.SampledFrom([]rune("가각갃고과구귀기나날낡다달닭라를마만바방밖밥사상아에서은을이자전값"))
	runes := rapid.SliceOfN(syllable, minLength, maxLength)
	return rapid.Map(runes, func(r []rune) string { return string(r) })
}

// A dictionary lookup by keys finds every word that matches the pattern.
func TestKeysFindEveryMatchingWord(t *testing.T) {
	mixed := rapid.StringOfN(rapid.SampledFrom([]rune("가고나자전거달닭를은ㄱㅈㄳㅋㅏab12é一👍")), 1, 8, -1)
	matched := 0
	check(t, func(t *rapid.T) {
		word := rapid.OneOf(mixed, syllables(1, 6)).Draw(t, "word")
		query := rapid.OneOf(mixed, syllables(1, 6), rapid.Just(word)).Draw(t, "sought")
		// To make many queries match, often derive the query from a part of the word. One of its
		// characters is then either replaced or reduced to its initial consonant.
		if rapid.Bool().Draw(t, "part") {
			runes := []rune(word)
			from := rapid.IntRange(0, len(runes)-1).Draw(t, "from")
			runes = slices.Clone(runes[from:rapid.IntRange(from+1, len(runes)).Draw(t, "to")])
			at := rapid.IntRange(0, len(runes)-1).Draw(t, "at")
			replacement := rapid.SampledFrom([]rune("가간강ㄱㅈab1")).Draw(t, "by")
			if rapid.Bool().Draw(t, "other") {
				runes[at] = replacement
			} else if i := initialConsonant(runes[at]); i != 0 {
				runes[at] = i
			}
			query = string(runes)
		}
		keys := AppendKeys(nil, []byte(word))
		if maxKeys := 5*utf8.RuneCountInString(word) + 3; len(keys) > maxKeys {
			t.Fatalf("AppendKeys(%q): %d keys, want at most %d", word, len(keys), maxKeys)
		}
		for mode := Whole; mode <= Similar; mode++ {
			p := Compile(query, mode)
			class := p.Match([]byte(word))
			if class == None {
				continue
			}
			matched++
			if !keysLeadTo(p, keys) {
				t.Fatalf("Compile(%q, %d) matches %q as %d, but none of its keys leads there",
					query, mode, word, class)
			}
		}
	})
	if matched == 0 {
		t.Error("no generated pattern matched its word, so the test checked nothing")
	}
}

// A query of two or more syllables matches every word that contains it.
func TestPartsAreFound(t *testing.T) {
	check(t, func(t *rapid.T) {
		word, query := syllables(1, 8).Draw(t, "word"), syllables(2, 3).Draw(t, "sought")
		if part := []rune(word); len(part) >= 2 && rapid.Bool().Draw(t, "part") {
			from := rapid.IntRange(0, len(part)-2).Draw(t, "from")
			query = string(part[from:rapid.IntRange(from+2, len(part)).Draw(t, "to")])
		}
		class := Compile(query, Parts).Match([]byte(word))
		if strings.Contains(word, query) && class < Part {
			t.Fatalf("Compile(%q, Parts).Match(%q) = %d, want at least Part", query, word, class)
		}
		if noun := string(stem([]byte(query))); !strings.Contains(word, noun) && class != None {
			t.Fatalf("Compile(%q, Parts).Match(%q) = %d, want None because the word lacks %q",
				query, word, class, noun)
		}
	})
}

// simulateKeyboard returns the text that a Korean two-set keyboard shows after the given
// keystrokes.
func simulateKeyboard(keys []rune) string {
	var out []rune
	for _, key := range keys {
		last := rune(0)
		if len(out) > 0 {
			last = out[len(out)-1]
		}
		syllableIndex := last - firstSyllable
		isVowelKey := key >= 'ㅏ'
		hasFinal := isSyllable(last) && syllableIndex%finals > 0
		compoundVowel := compoundVowels['ㅏ'+syllableIndex/finals%vowels][key]
		switch {
		case isVowelKey && hasFinal: // the last consonant moves to the next syllable
			rest, moved := splitLastConsonant(last)
			out = append(out[:len(out)-1], rest, syllableOf(moved, key))
		case isVowelKey && isSyllable(last) && compoundVowel != 0: // two vowels combine
			out[len(out)-1] = syllableOf(initialConsonant(last), compoundVowel)
		case isVowelKey && slices.Contains(leadJamo[:], last): // a new syllable starts
			out[len(out)-1] = syllableOf(last, key)
		case !isVowelKey && isSyllable(last) && syllableIndex%finals == 0 && slices.Contains(finalJamo[:], key):
			// The consonant becomes the syllable's final consonant.
			out[len(out)-1] += rune(slices.Index(finalJamo[:], key))
		case !isVowelKey && isSyllable(last) && compoundConsonant(finalJamo[syllableIndex%finals], key) != 0:
			// The consonant combines with the final consonant that the syllable already has.
			final := slices.Index(finalJamo[:], compoundConsonant(finalJamo[syllableIndex%finals], key))
			out[len(out)-1] += rune(final) - syllableIndex%finals
		default:
			out = append(out, key)
		}
	}
	return string(out)
}

// compoundVowels maps two consecutive vowel keys to the vowel that they form.
var compoundVowels = map[rune]map[rune]rune{
	'ㅗ': {'ㅏ': 'ㅘ', 'ㅐ': 'ㅙ', 'ㅣ': 'ㅚ'}, 'ㅜ': {'ㅓ': 'ㅝ', 'ㅔ': 'ㅞ', 'ㅣ': 'ㅟ'}, 'ㅡ': {'ㅣ': 'ㅢ'},
}

func compoundConsonant(a, b rune) rune {
	for whole, pair := range consonantPairs {
		if pair == [2]rune{a, b} {
			return whole
		}
	}
	return 0
}

func syllableOf(lead, vowel rune) rune {
	return firstSyllable + (rune(slices.Index(leadJamo[:], lead))*vowels+vowel-'ㅏ')*finals
}

// keystrokes returns the keys that type a word.
func keystrokes(word string) (keys []rune) {
	for _, letter := range splitConsonantPairs(appendLetters(nil, []byte(word))) {
		for first, seconds := range compoundVowels {
			for second, whole := range seconds {
				if whole == letter {
					keys = append(keys, first)
					letter = second
				}
			}
		}
		keys = append(keys, letter)
	}
	return keys
}

// After every keystroke of a word, the text typed so far matches that word as a prefix.
func TestPrefixMatchesAfterEveryKeystroke(t *testing.T) {
	if got := simulateKeyboard(keystrokes("닭갈비과자값이")); got != "닭갈비과자값이" {
		t.Fatalf("simulateKeyboard(keystrokes(word)) = %q, want the original word", got)
	}
	hangul := &unicode.RangeTable{R16: []unicode.Range16{{Lo: firstSyllable, Hi: lastSyllable, Stride: 1}}}
	anySyllables := rapid.StringOfN(rapid.RuneFrom(nil, hangul), 1, 4, -1)
	check(t, func(t *rapid.T) {
		word := rapid.OneOf(syllables(1, 5), anySyllables).Draw(t, "word")
		keys := keystrokes(word)
		for n := 1; n <= len(keys); n++ {
			if typed := simulateKeyboard(keys[:n]); Compile(typed, Prefix).Match([]byte(word)) == None {
				t.Fatalf("Compile(%q, Prefix).Match(%q) = None, want a match", typed, word)
			}
		}
	})
}

// withinOneEdit agrees with a naive search through all single edits of a word.
func TestWithinOneEdit(t *testing.T) {
	letters := rapid.SliceOfN(rapid.SampledFrom([]rune("abc1")), minTypoLetters, 6)
	check(t, func(t *rapid.T) {
		a, b := letters.Draw(t, "a"), letters.Draw(t, "b")
		want := slices.Equal(a, b)
		// try takes the result of one edit of the word a, and sets want if that result equals b.
		// touched lists the letters that the edit changed, none of which may be a digit.
		try := func(changed []rune, touched ...rune) {
			want = want || slices.Equal(changed, b) && !slices.ContainsFunc(touched, isDigit)
		}
		for i := range len(a) + 1 {
			for _, r := range "abc" {
				try(slices.Insert(slices.Clone(a), i, r))
			}
			if i == len(a) {
				break
			}
			try(slices.Delete(slices.Clone(a), i, i+1), a[i])
			for _, r := range "abc" {
				other := slices.Clone(a)
				other[i] = r
				try(other, a[i])
			}
			if i > 0 {
				other := slices.Clone(a)
				other[i-1], other[i] = a[i], a[i-1]
				try(other, a[i], a[i-1])
			}
		}
		if got := withinOneEdit(a, b); got != want {
			t.Fatalf("withinOneEdit(%q, %q) = %v, want %v", string(a), string(b), got, want)
		}
	})
}
