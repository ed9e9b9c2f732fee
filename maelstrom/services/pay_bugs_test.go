//go:build system

package services

import (
	"testing"
	"testing/synctest"
)

// Each key is a bug that fakePay can have, and its value is part of the expected violation.
func TestChecksFindEachBugOfFakePay(t *testing.T) {
	for bug, want := range map[string]string{
		"done twice":                 "applied twice",
		"says not_applied":           "returned not_applied",
		"another replay":             "got a different response",
		"half a chain":               "only one of the two was applied",
		"held is available":          "overdrew account",
		"debit without credit":       "the events add up to",
		"refused and done":           "",
		"acknowledged and lost":      "has no event for it",
		"a gap in the statement":     "the statement of",
		"captured twice":             "which had 0 remaining",
		"a hold that stays":          "held",
		"refunded twice":             "was refunded in total",
		"events that one node skips": "polled a wrong event",
		"a stale node":               " at version ", // a stale read, or a state that the account did not have then
	} {
		t.Run(bug, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { expectViolation(t, bug, want, runAgainstFake(t, bug)) })
		})
	}
}
