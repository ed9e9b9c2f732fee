package cli

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"dongne/maelstrom/explain"
)

func TestDescribeCauses(t *testing.T) {
	got := describeCauses([]explain.Cause{
		{Text: "n1 lacks 2.", More: "The same happened once more, on n2.", Advice: "Send it again."},
		{Text: "n1 lacks 3.", Advice: "Keep it."},
	})
	want := strings.Split(
		"  Why: n1 lacks 2.\n       The same happened once more, on n2.\n       To do: Send it again.\n  Why: n1 lacks 3.\n       To do: Keep it.", "\n")
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("causes mismatch (-want +got):\n%s", diff)
	}
}
