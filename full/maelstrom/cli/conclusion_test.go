package cli

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"dongne/full/maelstrom/explain"
)

func TestDescribeCauses(t *testing.T) {
	got := describeCauses([]explain.Cause{
		{Text: "n1 lacks 2.", More: "The same happened once more, on n2.", Advice: "Send it again."},
		{Text: "n1 lacks 3.", Advice: "Keep it."},
	})
	want := []string{
		"  Why: n1 lacks 2.",
		"       The same happened once more, on n2.",
		"       To do: Send it again.",
		"  Why: n1 lacks 3.",
		"       To do: Keep it.",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("causes mismatch (-want +got):\n%s", diff)
	}
}
