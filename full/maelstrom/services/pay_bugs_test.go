//go:build system

package services

import (
	"testing"
	"testing/synctest"
)

// Each key is a bug that fakePay can have, and its value is part of the expected violation. An
// empty value accepts any violation.
func TestChecksFindEachBugOfFakePay(t *testing.T) {
	for bug, want := range map[string]string{
		"retry is applied again":              "applied twice",
		"applied but reported as not_applied": "returned not_applied",
		"replay differs":                      "got a different response",
		"chain is partly applied":             "only one of the two was applied",
		"held funds are spendable":            "overdrew account",
		"debit without credit":                "the events add up to",
		"unaffordable leg is skipped":         "",
		"acknowledged but lost":               "has no event for it",
		"a gap in the statement":              "the statement of",
		"captured twice":                      "which had 0 remaining",
		"void keeps funds held":               "held",
		"refunded twice":                      "was refunded in total",
		"one node skips events":               "polled a wrong event",
		// Two violations can reveal this bug: a version that decreases, and a state that the
		// account did not have during the read. Both contain this text.
		"a stale node": " at version ",
	} {
		t.Run(bug, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { expectViolation(t, bug, want, runAgainstFake(t, bug)) })
		})
	}
}
