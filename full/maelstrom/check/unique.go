package check

import (
	"bytes"
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"

	"dongne/full/maelstrom/edn"
	"dongne/full/maelstrom/history"
	"dongne/full/maelstrom/rawjson"
)

// checkUniqueIDs requires all generated IDs to be different.
func checkUniqueIDs(ops *operations, j *judge) upstreamResult {
	var ids interner
	var returnedBy [][]int // by ID number, the indexes of the operations that returned it
	acknowledged := 0
	for i, op := range ops.ClientOps() {
		if op.F == "generate" && op.Type == history.OK {
			acknowledged++
			n, isNew := ids.intern(op.Value)
			if isNew {
				returnedBy = append(returnedBy, nil)
			}
			returnedBy[n] = append(returnedBy[n], i)
		}
	}
	if acknowledged < 2 {
		j.markUntested("checking uniqueness takes at least two IDs, but the nodes returned %d", acknowledged)
	}
	returnedBy = slices.DeleteFunc(returnedBy, func(completions []int) bool { return len(completions) < 2 })
	violations := j.newRule("IDs", "duplicate")
	for _, completions := range returnedBy {
		var sources []string
		for _, i := range completions {
			sources = append(sources, fmt.Sprintf("by %s at %s", ops.node(i), ops.at(i)))
		}
		violations.record("", "an ID is not unique: %s was returned %d times, %s",
			truncate(ops.Ops[completions[0]].Value), len(completions), joinAnd(sources))
	}
	if looksRounded(ops, returnedBy) {
		j.note("every duplicate ID is above 2^53 and looks rounded to a float64, as happens in Reply of " +
			"Maelstrom's Go library and in JavaScript, so send large IDs as strings")
	}
	return ops.upstreamIDs(returnedBy)
}

// looksRounded reports whether rounding to a float64 can explain the duplicate IDs. That requires
// at least one duplicate, and all duplicates must be large (see classifyNumber). In addition, every
// large ID of the run must be written exactly as a float64 would be.
//
// This is a common cause, because Node.Reply in upstream's Go library (maelstrom/demo/go) rounds
// large numbers when it decodes the body into a map[string]any.
func looksRounded(ops *operations, duplicates [][]int) bool {
	for _, completions := range duplicates {
		if large, _ := classifyNumber(ops.Ops[completions[0]].Value); !large {
			return false
		}
	}
	for _, op := range ops.ClientOps() {
		if large, rounded := classifyNumber(op.Value); large && !rounded {
			return false
		}
	}
	return len(duplicates) > 0
}

// classifyNumber examines a JSON value. large reports whether it is a number of at least 2^53,
// above which a float64 cannot represent every integer. rounded reports whether such a number
// survives a round trip through a float64 unchanged.
func classifyNumber(value []byte) (large, rounded bool) {
	f, err := strconv.ParseFloat(string(value), 64)
	if err != nil || math.Abs(f) < 1<<53 {
		return false, false
	}
	return true, bytes.Equal(rawjson.Marshal(f), value)
}

const maxListedDuplicates = 48 // the limit in upstream's results

// upstreamIDs returns the result of upstream's unique-ids checker. Its verdict is unknown if the
// IDs cannot be sorted.
func (o *operations) upstreamIDs(duplicated [][]int) upstreamResult {
	attempted, ids := 0, [][]byte(nil)
	for _, op := range o.ClientOps() {
		switch {
		case op.F != "generate":
		case op.Type == history.Invoke:
			attempted++
		case op.Type == history.OK:
			ids = append(ids, op.Value)
		}
	}
	if !sortByValue(ids, func(id []byte) []byte { return id }) {
		const problem = "the IDs have different types, so they cannot be sorted"
		return upstreamResult{Unknown, edn.Of("error", problem)}
	}
	idRange := edn.Vector{nil, nil}
	if len(ids) > 0 {
		idRange = edn.Vector{edn.Raw(ids[0]), edn.Raw(ids[len(ids)-1])}
	}
	slices.SortStableFunc(duplicated, func(a, b []int) int { return cmp.Compare(len(b), len(a)) })
	mostFrequent, counts := duplicated[:min(len(duplicated), maxListedDuplicates)], edn.Map{}
	sortByValue(mostFrequent, func(completions []int) []byte { return o.Ops[completions[0]].Value })
	for _, completions := range mostFrequent {
		counts = append(counts, edn.Pair{Key: edn.Raw(o.Ops[completions[0]].Value), Value: len(completions)})
	}
	return upstreamResult{verdictOf(len(duplicated) == 0), edn.Of(
		"attempted-count", attempted,
		"acknowledged-count", len(ids),
		"duplicated-count", len(duplicated),
		"duplicated", counts,
		"range", idRange,
	)}
}
