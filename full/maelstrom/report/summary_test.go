package report

import (
	"os"
	"testing"
	"time"

	"dongne/full/maelstrom/check"
)

// The list of runs shows a summary's verdict and reason, and does not offer to compare it.
func TestSummaryIsListed(t *testing.T) {
	store := t.TempDir()
	dir, err := Create(store, "check", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	if err := WriteSummary(dir, Summary{Verdict: check.False, Conclusion: "It failed."}); err != nil {
		t.Fatal(err)
	}
	runs := buildListing(os.DirFS(store), ".").Runs
	if len(runs) != 1 || runs[0].Verdict != verdicts[check.False] || runs[0].Reason != "It failed." ||
		runs[0].Comparable {
		t.Errorf("listed runs = %+v, want one failed run that has the reason and is not comparable", runs)
	}
}
