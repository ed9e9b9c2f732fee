package check

import "slices"

// Rules returns the names of the rules that have a mutant, which is a node with a deliberate bug
// that the rule must catch. The documentation of mutant.Mutant describes the rules.
func Rules() []string {
	return []string{
		"G-nonadjacent-item", "G-single-item", "G-single-item-realtime", "G0", "G1a", "G1b", "G1c",
		"G2-item", "back", "backwards", "bad-address", "bad-line", "bad-reply", "commits-lost",
		"commits-not-shared", "conflict", "dirty-update", "duplicate", "duplicate-elements",
		"ended-twice", "exited", "failed", "future-read", "garbage-read", "impossible",
		"incompatible-order", "internal", "lost", "lost-update", "misordered", "missing-final",
		"no-order", "not-linearizable", "not-replicated", "null-read", "other-answer", "overdrawn",
		"phantom", "refused", "skipped", "torn", "unanswered", "wrong-echo", "wrong-effect",
		"wrong-sum",
	}
}

// Breaks reports whether the named rule produced one of the reasons or notes.
func (r Results) Breaks(rule string) bool { return slices.Contains(r.Broken, rule) }
