package report

import "testing"

func TestHashIgnoresLineEndings(t *testing.T) {
	want := hashInline("a\n\nb\n")
	for _, text := range []string{"a\r\n\r\nb\r\n", "a\r\rb\r", "a\r\r\nb\n"} {
		if got := hashInline(text); got != want {
			t.Errorf("hashInline(%q) = %s, want %s", text, got, want)
		}
	}
}
