// Package reporttest runs a benchmark in a test and checks its output.
package reporttest

import (
	"context"
	"os"
	"strings"
	"testing"

	"dongne/full/bench/report"
)

// Run runs a benchmark, and fails the test unless the benchmark measures every system and its
// output contains all the given strings. The benchmark is allowed to skip a system that is not
// installed, unless the environment variable CI is set.
func Run(t *testing.T, run func(context.Context, *report.Report) error, wants ...string) {
	t.Helper()
	var out strings.Builder
	err := run(t.Context(), &report.Report{Out: &out, Dir: t.TempDir()})
	text := out.String()
	t.Log(text)
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range wants {
		if !strings.Contains(text, want) {
			t.Errorf("the benchmark did not print %q", want)
		}
	}
	unwanted := []string{"failed: ", "NaN", "Inf"}
	if os.Getenv("CI") != "" || !strings.Contains(text, "skipped: ") {
		unwanted = append(unwanted, "skipped: ", "not measured")
	}
	for _, bad := range unwanted {
		if strings.Contains(text, bad) {
			t.Errorf("the benchmark printed %q", bad)
		}
	}
}
