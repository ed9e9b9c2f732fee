package cli

import (
	"slices"
	"strings"
	"testing"
)

// Help shows what one can use, and a mistake is not buried under it.
func TestHelp(t *testing.T) {
	t.Parallel()
	for _, command := range []string{"test", "sim", "serve", "analyze", "services"} {
		code, text, _ := inProcess(t, command, "-h")
		if code != exitValid || !strings.HasPrefix(text, "usage: maelstrom "+command) || !strings.Contains(text, "  -store ") ||
			strings.Contains(text, "\n  -no-ssh") || strings.Contains(text, "\n  -workload") {
			t.Errorf("%s -h: exit code %d\n%s", command, code, text)
		}
		if code, _, errs := inProcess(t, command, "--speed", "1"); code != exitArguments || strings.Count(errs, "\n") != 1 {
			t.Errorf("%s --speed 1: exit code %d, %s", command, code, errs)
		}
	}
	if code, _, errs := inProcess(t, "test", "echo", "--time-limit", "1"); code != exitArguments || !strings.Contains(errs, "-w echo") {
		t.Errorf("test echo: exit code %d, %s", code, errs)
	}
}

func TestTelling(t *testing.T) {
	long := strings.Split(strings.Repeat("stderr: at somewhere\n", 30), "\n")[:30]
	rust := slices.Insert(slices.Clone(long), 10, "stderr: thread 'main' panicked at node.rs:38")
	if got := telling(rust); len(got) != tailShown || got[0] != rust[10] {
		t.Errorf("of a panic: %q", got)
	}
	python := append(slices.Clone(long), "stderr: KeyError: 'x'")
	if got := telling(python); len(got) != tailShown || got[tailShown-1] != python[30] {
		t.Errorf("of an exception: %q", got)
	}
	if got := telling(python[29:]); len(got) != 2 {
		t.Errorf("of two lines: %q", got)
	}
}
