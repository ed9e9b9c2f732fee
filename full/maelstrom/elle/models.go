package elle

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// The consistency models, their hierarchy and the anomalies that each forbids come from Elle
// (src/elle/consistency_model.clj, version 0.2.2), which cites Adya, Bailis, Cerone, Daudjee and
// others. The tables here are shorter, but equivalent for every model and anomaly
// (testdata/models.txt). They differ from Elle's in these ways:
//   - Models have descriptive names, and Adya's names are aliases. Elle does the opposite.
//   - Entries that follow from others are omitted. An example is "serializable forbids G1".
//   - Elle spells one anomaly both GSIb and G-SIb. It is always G-SIb here.
//   - garbage-read is new. Elle gives no verdict if a list has a value that was never written, and
//     overlooks such a value in a register.

// A relation maps each name to the space-separated names that it directly implies.
type relation map[string]string

// aliases maps alternative names of models, mostly Adya's, to the names that are used here.
var aliases = map[string]string{
	"PL-1":                  "read-uncommitted",
	"PL-2":                  "read-committed",
	"PL-CS":                 "cursor-stability",
	"PL-2L":                 "monotonic-view",
	"PL-MSR":                "monotonic-snapshot-read",
	"PL-2+":                 "consistent-view",
	"PL-FCV":                "forward-consistent-view",
	"PL-SI":                 "snapshot-isolation",
	"PL-2.99":               "repeatable-read",
	"PL-3U":                 "update-serializable",
	"PL-3":                  "serializable",
	"conflict-serializable": "serializable",
	"PL-SS":                 "strict-serializable",
	"strong-serializable":   "strict-serializable",
	"strong-session-PL-1":   "strong-session-read-uncommitted",
	"strong-session-PL-2":   "strong-session-read-committed",
	"strong-PL-1":           "strong-read-uncommitted",
	"strong-PL-2":           "strong-read-committed",
}

// weakerModels maps each model to the weaker models that it directly implies.
var weakerModels = relation{
	"read-committed":                    "read-uncommitted",
	"cursor-stability":                  "read-committed",
	"monotonic-view":                    "read-committed",
	"monotonic-snapshot-read":           "read-committed",
	"monotonic-atomic-view":             "read-committed",
	"read-atomic":                       "monotonic-atomic-view",
	"update-atomic":                     "read-atomic",
	"causal-cerone":                     "read-atomic",
	"prefix":                            "causal-cerone",
	"parallel-snapshot-isolation":       "causal-cerone update-atomic",
	"consistent-view":                   "cursor-stability monotonic-view",
	"forward-consistent-view":           "consistent-view",
	"update-serializable":               "forward-consistent-view",
	"repeatable-read":                   "cursor-stability monotonic-atomic-view",
	"snapshot-isolation":                "forward-consistent-view monotonic-atomic-view monotonic-snapshot-read parallel-snapshot-isolation prefix",
	"serializable":                      "repeatable-read snapshot-isolation update-serializable view-serializable",
	"session-serializable":              "1SR",
	"strong-session-read-uncommitted":   "read-uncommitted",
	"strong-session-read-committed":     "read-committed strong-session-read-uncommitted",
	"strong-session-snapshot-isolation": "snapshot-isolation strong-session-read-committed",
	"strong-session-serializable":       "serializable strong-session-snapshot-isolation",
	"strong-read-uncommitted":           "strong-session-read-uncommitted",
	"strong-read-committed":             "strong-session-read-committed strong-read-uncommitted",
	"strong-snapshot-isolation":         "strong-session-snapshot-isolation strong-read-committed",
	"strict-serializable":               "serializable session-serializable strong-session-serializable strong-snapshot-isolation linearizable",
	"linearizable":                      "sequential",
	"sequential":                        "causal",
	"causal":                            "writes-follow-reads PRAM",
	"PRAM":                              "monotonic-reads monotonic-writes read-your-writes",
}

// forbids maps each model to the anomalies that it forbids in addition to those that its weaker
// models forbid.
var forbids = relation{
	"read-uncommitted":                  "G0 duplicate-elements cyclic-versions PL-1-cycle-exists garbage-read",
	"read-committed":                    "G1 PL-2-cycle-exists",
	"cursor-stability":                  "G-cursor lost-update",
	"monotonic-view":                    "G-monotonic",
	"monotonic-snapshot-read":           "G-MSR",
	"consistent-view":                   "G-single",
	"forward-consistent-view":           "G-SIb",
	"update-serializable":               "G-update",
	"read-atomic":                       "internal",
	"update-atomic":                     "lost-update",
	"repeatable-read":                   "G2-item PL-2.99-cycle-exists",
	"snapshot-isolation":                "G-SI G-nonadjacent PL-SI-cycle-exists",
	"serializable":                      "G2 predicate-read-miss PL-3-cycle-exists",
	"strong-session-read-uncommitted":   "G0-process strong-session-PL-1-cycle-exists",
	"strong-session-read-committed":     "G1c-process strong-session-PL-2-cycle-exists",
	"strong-session-snapshot-isolation": "G1-process G-nonadjacent-process strong-session-snapshot-isolation-cycle-exists",
	"strong-session-serializable":       "G2-process strong-session-serializable-cycle-exists",
	"strong-read-uncommitted":           "G0-realtime strong-PL-1-cycle-exists",
	"strong-read-committed":             "G1c-realtime strong-PL-2-cycle-exists",
	"strong-snapshot-isolation":         "G1-realtime G-nonadjacent-realtime strong-snapshot-isolation-cycle-exists",
	"strict-serializable":               "G2-realtime PL-SS-cycle-exists",
}

// generalizations maps each anomaly to the more general anomalies of which it is a special case.
var generalizations = relation{
	"G0":                          "G1c G0-process",
	"G0-process":                  "G1c-process G0-realtime",
	"G0-realtime":                 "G1c-realtime",
	"G1a":                         "G1",
	"G1b":                         "G1",
	"G1c":                         "G1 G1c-process",
	"G1c-process":                 "G1-process G1c-realtime",
	"G1c-realtime":                "G1-realtime",
	"G1":                          "G1-process",
	"G1-process":                  "G1-realtime",
	"G-single-item":               "G-single G-nonadjacent-item G-single-item-process",
	"G-single-item-process":       "G-single-process G-nonadjacent-item-process G-single-item-realtime",
	"G-single-item-realtime":      "G-single-realtime G-nonadjacent-item-realtime",
	"G-single":                    "G-nonadjacent G-SIb G-single-process",
	"G-single-process":            "G-nonadjacent-process G-single-realtime",
	"G-single-realtime":           "G-nonadjacent-realtime",
	"G-nonadjacent-item":          "G-nonadjacent G2-item G-nonadjacent-item-process",
	"G-nonadjacent-item-process":  "G-nonadjacent-process G2-item-process G-nonadjacent-item-realtime",
	"G-nonadjacent-item-realtime": "G-nonadjacent-realtime G2-item-realtime",
	"G-nonadjacent":               "G2 G-nonadjacent-process",
	"G-nonadjacent-process":       "G2-process G-nonadjacent-realtime",
	"G-nonadjacent-realtime":      "G2-realtime",
	"G2-item":                     "G2 G2-item-process",
	"G2-item-process":             "G2-process G2-item-realtime",
	"G2-item-realtime":            "G2-realtime",
	"G2":                          "G2-process",
	"G2-process":                  "G2-realtime",
	"incompatible-order":          "G1a",
	"dirty-update":                "G1a",
	"future-read":                 "G1c",
	"lost-update":                 "write-skew G2-item",
	"write-skew":                  "G2",
}

// impliedBy returns the given names and all names that they imply, directly or indirectly.
func (r relation) impliedBy(names ...string) map[string]bool {
	all := map[string]bool{}
	for todo := names; len(todo) > 0; todo = todo[1:] {
		if !all[todo[0]] {
			all[todo[0]] = true
			// The three-index slice keeps append from writing to the caller's array.
			todo = append(todo[:len(todo):len(todo)], strings.Fields(r[todo[0]])...)
		}
	}
	return all
}

// implying returns the given names and all names that imply one of them, directly or indirectly.
func (r relation) implying(names map[string]bool) map[string]bool {
	all := maps.Clone(names)
	inResult := func(name string) bool { return all[name] }
	for changed := true; changed; {
		changed = false
		for name, others := range r {
			impliesOne := slices.ContainsFunc(strings.Fields(others), inResult)
			if impliesOne && !all[name] {
				all[name], changed = true, true
			}
		}
	}
	return all
}

// Models returns the sorted names of all models that Check supports.
func Models() []string {
	all := map[string]bool{}
	for name, others := range weakerModels {
		all[name] = true
		for _, other := range strings.Fields(others) {
			all[other] = true
		}
	}
	for alias := range aliases {
		all[alias] = true
	}
	return slices.Sorted(maps.Keys(all))
}

// Forbidden returns the types of anomalies that any of the models forbids. It fails if a model is
// unknown.
func Forbidden(models ...string) (map[string]bool, error) {
	known, names := Models(), slices.Clone(models)
	for i, name := range names {
		if !slices.Contains(known, name) {
			return nil, fmt.Errorf("unknown consistency model %q; available: %s",
				name, strings.Join(known, ", "))
		}
		if canonical := aliases[name]; canonical != "" {
			names[i] = canonical
		}
	}
	direct := map[string]bool{}
	for model := range weakerModels.impliedBy(names...) {
		for _, anomaly := range strings.Fields(forbids[model]) {
			direct[anomaly] = true
		}
	}
	return generalizations.implying(direct), nil
}

// RuledOut returns the models that the anomalies violate, split into the weakest ones and the rest.
func RuledOut(anomalies ...string) (weakest, others []string) {
	present, violated := generalizations.impliedBy(anomalies...), map[string]bool{}
	isPresent := func(anomaly string) bool { return present[anomaly] }
	for model, forbidden := range forbids {
		if slices.ContainsFunc(strings.Fields(forbidden), isPresent) {
			violated[model] = true
		}
	}
	violated = weakerModels.implying(violated)
	isViolated := func(model string) bool { return violated[model] }
	for _, model := range slices.Sorted(maps.Keys(violated)) {
		if slices.ContainsFunc(strings.Fields(weakerModels[model]), isViolated) {
			others = append(others, model)
		} else {
			weakest = append(weakest, model)
		}
	}
	return weakest, others
}

// severities lists the types of anomalies that Check finds, most severe first.
var severities = strings.Fields(`
	garbage-read duplicate-elements G0 G1a dirty-update incompatible-order G1b future-read G1c
	internal lost-update G-single-item G-nonadjacent-item G2-item
	G0-process G1c-process G-single-item-process G-nonadjacent-item-process G2-item-process
	G0-realtime G1c-realtime G-single-item-realtime G-nonadjacent-item-realtime G2-item-realtime`)

// severity returns the rank of a type of anomaly. A lower rank is more severe.
func severity(anomaly string) int {
	if i := slices.Index(severities, anomaly); i >= 0 {
		return i
	}
	return len(severities)
}
