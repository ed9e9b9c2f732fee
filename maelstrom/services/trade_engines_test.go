//go:build system

package services

import (
	"testing"
	"time"

	"dongne/maelstrom/check"
	"dongne/maelstrom/edn"
)

// TestTrade: the example market and all that it asks keep their promises under faults. It needs five programs, of which a tree of somebody else may lack some.
func TestTrade(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("builds and starts processes")
	}
	r, err := perform(t.Context(), Options{Workload: "market", TimeLimit: 4 * time.Second, Recovery: time.Minute, Nemesis: []string{kill, partition}, Interval: time.Second, Seed: 4,
		Dir: t.TempDir(), Log: t.Logf})
	if err != nil {
		t.Fatal(err)
	}
	results := r.results()
	t.Logf("%s", edn.AppendIndented(nil, results.Fields))
	if results.Valid != check.True {
		t.Fatalf("verdict %v, vacuous: %q, reasons %q", results.Valid, results.Vacuous, results.Reasons)
	}
}
