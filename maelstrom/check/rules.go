package check

import (
	"maps"
	"slices"
	"strings"
)

// rules has the rules that mutants break, and words of the reasons that each gives: any of them will do.
var rules = map[string][]string{
	"wrong-echo":             {" to echo "},
	"unanswered":             {"did not answer echo", " never answered "},
	"failed":                 {"did not answer echo"},
	"bad-reply":              {"that the protocol does not know", "was committed, which nobody asked for"},
	"duplicate":              {" was given out ", " copies of ", " times in key "},
	"phantom":                {"which nobody had broadcast by then", "which nobody had sent by then"},
	"lost":                   {"'s final read at", " was lost: ", "and no poll ever showed it", " show nothing"},
	"missing-final":          {"'s final read at", "never agreed on", "'s last polls lack "},
	"wrong-sum":              {"'s final read at"},
	"impossible":             {"what was added by then makes"},
	"backwards":              {"the counter went back from"},
	"torn":                   {" in all accounts, and there are "},
	"overdrawn":              {" overdrawn: it has "},
	"ended-twice":            {" was ended twice: by the "},
	"wrong-effect":           {"what was acknowledged makes "},
	"no-order":               {"no order of all operations explains"},
	"not-linearizable":       {" is not linearizable: "},
	"null-read":              {" shows null; ", " reads show null"},
	"refused":                {", whose send failed at ", " refused "},
	"conflict":               {" is that of "},
	"back":                   {" went back between its polls ", " went back within its poll "},
	"skipped":                {" skipped "},
	"misordered":             {"and these got the offsets "},
	"G0":                     {"G0 ("},
	"G1a":                    {"G1a: "},
	"G1b":                    {"G1b: "},
	"G1c":                    {"G1c ("},
	"G-single-item":          {"G-single-item ("},
	"G-single-item-realtime": {"G-single-item-realtime ("},
	"G-nonadjacent-item":     {"G-nonadjacent-item ("},
	"G2-item":                {"G2-item ("},
	"internal":               {"internal: "},
	"future-read":            {"future-read: "},
	"dirty-update":           {"dirty-update: "},
	"duplicate-elements":     {"duplicate-elements: "},
	"incompatible-order":     {"incompatible-order: "},
	"garbage-read":           {"garbage-read: "},
	"lost-update":            {"lost-update: "},
	"other-answer":           {" does not fit the transaction: "},
	"bad-line":               {"printed a line on stdout that is no message"},
	"bad-address":            {"in the name of", "which does not exist"},
	"exited":                 {"ended by itself"},
}

// Rules returns the names of all rules that a mutant can break.
func Rules() []string { return slices.Sorted(maps.Keys(rules)) }

// Breaks says whether the run was found wrong by that rule.
func (r Results) Breaks(rule string) bool {
	return r.Ours == False && slices.ContainsFunc(r.Reasons, func(reason string) bool {
		return slices.ContainsFunc(rules[rule], func(words string) bool { return strings.Contains(reason, words) })
	})
}
