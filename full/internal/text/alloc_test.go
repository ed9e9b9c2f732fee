//go:build system

package text

import "testing"

func TestHotPathsDoNotAllocate(t *testing.T) {
	const title = "삼천리 자전거 26인치 팝니다 CAFE\u0301 👨‍👩‍👧 ㅋㅋ"
	buf, bytes := make([]byte, 0, 1024), []byte(title)
	keys := make([]uint32, 0, 1024)
	similar, prefix := Compile("자전고", Similar), Compile("자전ㄱ", Prefix)
	word := []byte("전기자전거를")
	for name, f := range map[string]func(){
		"Fold": func() { Fold(buf, title) },
		"Next": func() {
			for start, end := Next(title, 0); start < len(title); start, end = Next(title, end) {
			}
			for start, end := Next(bytes, 0); start < len(bytes); start, end = Next(bytes, end) {
			}
		},
		"Match":      func() { similar.Match(word); prefix.Match(word) },
		"AppendKeys": func() { AppendKeys(keys, word) },
	} {
		if n := testing.AllocsPerRun(100, f); n != 0 {
			t.Errorf("%s allocates %v times, want 0", name, n)
		}
	}
}
