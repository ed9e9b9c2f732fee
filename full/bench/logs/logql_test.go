package main

import (
	"strings"
	"testing"

	"dongne/full/bench/proc"
)

// The logs service's results for the dashboard panels must pass the check, and an empty result must
// fail it.
func TestPanelsAreVerified(t *testing.T) {
	program, err := proc.Build(t.Context(), t.TempDir(), "dongne/full/logs")
	if err != nil {
		t.Fatal(err)
	}
	d, err := generatePanelDataset(t.Context(), 1, 3000)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := measureSystem(t.Context(), dongneSystem(program), t.TempDir(), d, tinyOptions); err != nil {
		t.Fatal(err)
	}
	for _, q := range d.queries {
		err := q.check([]byte(`{"status":"success","data":{"result":[]}}`))
		if err == nil || !strings.Contains(err.Error(), "expected points") {
			t.Errorf("check of %s with an empty result: error %v, want one about the expected points", q.name, err)
		}
	}
}
