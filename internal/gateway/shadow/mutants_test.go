//go:build system

package shadow

import (
	"fmt"
	"testing"
)

func TestJudgeCatchesMutants(t *testing.T) {
	for name, mutant := range map[string]func(one, two []byte, asJSON bool) string{
		"compares bytes":          func(one, two []byte, _ bool) string { return difference(one, two, false) },
		"compares nothing":        func(_, _ []byte, _ bool) string { return "" },
		"does not know where":     func(one, two []byte, _ bool) string { return min(difference(one, two, true), "/") },
		"compares what it prints": func(one, two []byte, _ bool) string { return printed(one, two) },
	} {
		caught := false
		for seed := range uint64(500) {
			caught = caught || judge(mutant, seed) != nil
		}
		if !caught {
			t.Errorf("the mutant that %s passes", name)
		}
	}
}

// printed compares two values by their printed form, numbers as they stand.
func printed(one, two []byte) string {
	a, _ := parse(one)
	b, _ := parse(two)
	if fmt.Sprint(a) == fmt.Sprint(b) {
		return ""
	}
	return "whole"
}
