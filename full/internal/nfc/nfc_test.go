package nfc

import (
	"testing"
	"unicode/utf8"
)

func TestString(t *testing.T) {
	for s, want := range map[string]string{
		"":            "",
		"서울 Ångström": "서울 Ångström",
		// Hangul letters compose to syllables, also if the first part is already a syllable.
		"\u1109\u1162\u11a8\u1107\u1175\u11be\u1103\u1169\u11bc": "색빛동",
		"가\u11a8나": "각나",
		// Accents compose with lowercase and uppercase letters.
		"Ange\u0301 E\u0301cole": "Angé École",
		// The dot below (U+0323) sorts before the accent, and so composes first.
		"\u00e9\u0323 E\u0301\u0323": "ẹ\u0301 Ẹ\u0301",
		// İ exists only in uppercase, and ẖ only in lowercase.
		"I\u0307 i\u0307 İ\u0323": "İ i\u0307 Ị\u0307",
		"H\u0331h\u0331":          "H\u0331ẖ",
		// Kana compose with the voicing mark.
		"か\u3099": "が",
		// Combining characters without a base stay unchanged, and so does a singleton (U+F914).
		"\u0301\u11a8x": "\u0301\u11a8x",
		"樂 \uf914":      "樂 \uf914",
		// Only one of several marks composes, a symbol composes, and U+0958 is excluded from
		// composition.
		"a\u0328\u0301\u0308 <\u0338 \u0958": "ą\u0301\u0308 ≮ \u0915\u093c",
	} {
		if got := String(s); got != want {
			t.Errorf("String(%+q) = %+q, want %+q", s, got, want)
		}
	}
}

// The test decomposes each character and composes the parts again. The result must be the original
// character, an equivalent character, or the unchanged parts.
func TestEveryDecompositionRecomposes(t *testing.T) {
	composed := 0
	for r := range rune(0x30000) {
		if Parts(r) == ([3]rune{}) {
			continue
		}
		parts := string(appendDecomposed(nil, r))
		recomposed := String(parts)
		if recomposed == string(r) {
			composed++
			continue
		}
		first, size := utf8.DecodeRuneInString(recomposed)
		isEquivalent := size == len(recomposed) && string(appendDecomposed(nil, first)) == parts
		if recomposed != parts && !isEquivalent {
			t.Errorf("%U %c decomposes to %+q, which composes to %+q; want an equivalent character",
				r, r, parts, recomposed)
		}
	}
	// All Hangul syllables and at least 938 other characters must survive the round trip.
	if want := syllables + 938; composed < want {
		t.Errorf("%d characters recompose to themselves, want at least %d", composed, want)
	}
}
