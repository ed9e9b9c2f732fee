package text_test

import (
	"testing"

	"dongne/full/internal/text"
)

func TestKeyboardLayoutConversion(t *testing.T) {
	// Each entry maps QWERTY keystrokes to the text that they produce with the Korean layout.
	for keys, hangul := range map[string]string{
		"dkdlvhs14": "아이폰14", "dmlwk": "의자", "whRl": "조끼", "ekfrtkfy": "닭사료", "ekfrl": "달기",
		"rhoscksgdms": "괜찮은", "tlrP": "시계",
		"dkQk": "아빠", "wkwjsr": "자전ㄱ", "iphone": "ㅑㅔㅙㅜㄷ", "nike": "ㅜㅑㅏㄷ", "": "",
	} {
		if got := text.InHangul(keys); got != hangul {
			t.Errorf("InHangul(%q) = %q, want %q", keys, got, hangul)
		}
		if got := text.InLatin(hangul); got != keys {
			t.Errorf("InLatin(%q) = %q, want %q", hangul, got, keys)
		}
	}
	if got := text.InHangul("DKDLVHS"); got != "아이폰" {
		t.Errorf("InHangul(DKDLVHS) = %q, want 아이폰", got)
	}
	for r := '가'; r <= '힣'; r++ {
		word := string([]rune{r, r, '까', r})
		if got := text.InHangul(text.InLatin(word)); got != word {
			t.Fatalf("InLatin(%s) = %s, but InHangul of that = %s; want the original word",
				word, text.InLatin(word), got)
		}
	}
}
