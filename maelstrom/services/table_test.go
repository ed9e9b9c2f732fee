//go:build system

package services

import (
	"strings"
	"testing"
	"time"

	"dongne/maelstrom/check"
	"dongne/maelstrom/edn"
)

// TestOnTable: both services keep their promises on a DynamoDB that is hit by faults, too.
func TestOnTable(t *testing.T) {
	for _, workload := range []string{"pay", "chat"} {
		t.Run(workload, func(t *testing.T) {
			t.Parallel()
			r, err := perform(t.Context(), Options{Workload: workload, Store: tableStore, TimeLimit: 8 * time.Second, Recovery: time.Minute,
				Nemesis: []string{partition, kill, pause, delay}, Interval: 2 * time.Second, Seed: 3, Binary: buildService(t, workload), Dir: t.TempDir(), Log: t.Logf})
			if err != nil {
				t.Fatal(err)
			}
			results := r.results()
			t.Logf("%s", edn.AppendIndented(nil, results.Fields))
			if results.Valid != check.True {
				t.Errorf("verdict %v, vacuous: %q, reasons\n%s", results.Valid, results.Vacuous, strings.Join(results.Reasons, "\n"))
			}
		})
	}
}
