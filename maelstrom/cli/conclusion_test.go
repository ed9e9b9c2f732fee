package cli

import (
	"strings"
	"testing"

	"dongne/maelstrom/explain"

	"github.com/google/go-cmp/cmp"
)

// Each mutant does one thing wrong, and is told so.
func TestWhy(t *testing.T) {
	t.Parallel()
	for mutant, want := range map[string][]string{
		"broadcast-once":          {"it was told of it once, at ", " were cut off from each other, and never again.", "Send a value again"},
		"broadcast-island":        {"the nodes never send each other anything", "pass it on"},
		"broadcast-hasty":         {" was killed at ", "must outlive it"},
		"broadcast-forgetful":     {" told it at ", " does not show it", `a message of type "gossip"`},
		"counter-stale":           {`seq-kv answered its last read of "sum" at `, " had been written ", "Write something new to seq-kv"},
		"counter-read-then-write": {`"sum" of seq-kv was `, " over it, and had last seen there ", "Write with cas"},
	} {
		said(t, exitInvalid, append(want, "  Why: ", "       To do: "), "sim", "--mutant", mutant, "--seed", "1", "--store", t.TempDir())
	}
}

func TestCauses(t *testing.T) {
	got := causes([]explain.Cause{{Text: "n1 lacks 2.", More: "The same happened once more, on n2.", Advice: "Send it again."}, {Text: "n1 lacks 3.", Advice: "Keep it."}})
	want := strings.Split("  Why: n1 lacks 2.\n       The same happened once more, on n2.\n       To do: Send it again.\n  Why: n1 lacks 3.\n       To do: Keep it.", "\n")
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("causes mismatch (-want +got):\n%s", diff)
	}
}
