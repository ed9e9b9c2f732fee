//go:build system

package services

import (
	"testing"
	"testing/synctest"
)

// Each bug of pay is found.
func TestPaymentBugs(t *testing.T) {
	for bug, want := range map[string]string{
		"done twice":                 "done twice",
		"says not_applied":           "a node said that it was not",
		"another replay":             "and then 201",
		"half a chain":               "one of them alone was done",
		"held is available":          "less than nothing",
		"debit without credit":       "the events make it",
		"refused and done":           "",
		"acknowledged and lost":      "was acknowledged and is lost",
		"a gap in the statement":     "of the statement of",
		"captured twice":             "of which 0 remained",
		"a hold that stays":          "held",
		"refunded twice":             "that were paid",
		"events that one node skips": "stands at the end",
		"a stale node":               " at version ", // told again, or told at no moment when it was so
	} {
		t.Run(bug, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { judgeFake(t, bug, want, against(t, bug)) })
		})
	}
}
