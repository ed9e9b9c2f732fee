package nodelog

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func tailOf(text string) []string {
	var tail Tail
	for line := range strings.SplitSeq(text, "\n") {
		tail.Add([]byte(line))
	}
	return tail.Lines()
}

func TestTailSkipsRoutineLines(t *testing.T) {
	routine := strings.Repeat(`2026/03/05 14:03:05 Received {c1 n1 {"type":"read","msg_id":2}}
2026/03/05 14:03:05 Sent {"src":"n1","dest":"c1","body":{"type":"read_ok"}}
`, 100)
	got := tailOf("2026/03/05 14:03:05 Node n1 initialized\nReceived {garbage}\n" + routine +
		"retry 9\n" + routine + "retry 10\n" + routine)
	want := []string{"stderr: Received {garbage}", "stderr: (2 similar lines) retry 10"}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("tail mismatch (-want +got):\n%s", diff)
	}
}

func TestTailLimit(t *testing.T) {
	stacks := strings.Repeat("main.handle()\n\tnode.go:7\n", 100)
	if got := tailOf(stacks + "last"); len(got) != maxTailLines || got[maxTailLines-1] != "stderr: last" {
		t.Errorf("tail of a long log = %q, want its last %d lines", got, maxTailLines)
	}
	const cause = "fatal error: concurrent map writes"
	if got := tailOf(stacks + cause + "\n" + stacks); len(got) != maxTailLines || got[0] != Prefix+cause {
		t.Errorf("tail of a crash = %q, want %d lines that start with %q", got, maxTailLines, cause)
	}
}

func TestIndented(t *testing.T) {
	if got, want := Indented("a\r\nReport: b"), "a\uFFFD\n    | Report: b"; got != want {
		t.Errorf("Indented = %q, want %q", got, want)
	}
}

func TestPrintable(t *testing.T) {
	for text, want := range map[string]string{
		"\x1b[1;31mred\x1b[0m\t한글\n": "red\t한글\n",
		"\x1b]0;title\a":             "\uFFFD]0;title\uFFFD",
		"a\rb\u009bc\u202ed\xff":     "a\uFFFDb\uFFFDc\uFFFDd\uFFFD",
	} {
		if got := Printable(text); got != want {
			t.Errorf("Printable(%q) = %q, want %q", text, got, want)
		}
	}
}
