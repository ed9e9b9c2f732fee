package charset

import (
	"io"
	"strings"
	"testing"
)

func TestDeprecated(t *testing.T) {
	const saebit = "\xbb\xf5\xba\xfb\xb5\xbf" // 새빛동 in CP949
	ascii := strings.Repeat("a", 2*windowBytes)
	for text, want := range map[string]string{
		ascii + saebit: ascii + "새빛동",
		"새빛동":          "새빛동",
		"a\x00b\x00":   "ab",      // UTF-16LE
		"K\xf6ln":      "K\xf6ln", // Latin-1 stays unchanged
		"":             "",
	} {
		if got, err := io.ReadAll(NewReader(strings.NewReader(text))); string(got) != want || err != nil {
			t.Errorf("NewReader(%.20q) reads %.20q, %v; want %.20q", text, got, err, want)
		}
	}
	if out, rest := FromCP949(nil, []byte(saebit+"\xff")); string(out) != "새빛동" || len(rest) != 1 {
		t.Errorf("FromCP949() = %q, %q; want 새빛동 and the invalid byte", out, rest)
	}
	if !IsCP949([]byte(saebit)) || IsCP949([]byte("21\xb0C")) {
		t.Error("IsCP949 is wrong for one of two texts; want true for Korean and false for Latin-1")
	}
	if got := FromWindows1252([]byte("\x80\x81\xe9")); got != "€\u0081é" {
		t.Errorf("FromWindows1252() = %q, want €, U+0081 and é", got)
	}
}
