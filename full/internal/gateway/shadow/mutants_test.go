//go:build system

package shadow

import (
	"fmt"
	"testing"
)

func TestCheckDiffCatchesMutants(t *testing.T) {
	for name, mutant := range map[string]func(one, two []byte, asJSON bool) string{
		"compares bytes":   func(one, two []byte, _ bool) string { return diffBodies(one, two, false) },
		"compares nothing": func(_, _ []byte, _ bool) string { return "" },
		"reports no location": func(one, two []byte, _ bool) string {
			return min(diffBodies(one, two, true), "/")
		},
		"compares printed values": func(one, two []byte, _ bool) string { return diffPrinted(one, two) },
	} {
		caught := false
		for seed := range uint64(500) {
			caught = caught || checkDiff(mutant, seed) != nil
		}
		if !caught {
			t.Errorf("the mutant that %s was not caught", name)
		}
	}
}

// diffPrinted compares two JSON values by their printed form, so that 1 and 1.0 differ.
func diffPrinted(one, two []byte) string {
	a, _ := parseJSON(one)
	b, _ := parseJSON(two)
	if fmt.Sprint(a) == fmt.Sprint(b) {
		return ""
	}
	return "whole"
}
