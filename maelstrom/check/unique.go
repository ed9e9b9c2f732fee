package check

import (
	"cmp"
	"fmt"
	"slices"

	"dongne/maelstrom/edn"
	"dongne/maelstrom/history"
)

// checkUniqueIDs wants no id twice.
func checkUniqueIDs(ops *operations, j *judge) part {
	var ids index
	var given [][]int // id → indexes of the operations that returned it
	acknowledged := 0
	for i, op := range ops.ClientOps() {
		if op.F == "generate" && op.Type == history.OK {
			acknowledged++
			n, isNew := ids.number(op.Value)
			if isNew {
				given = append(given, nil)
			}
			given[n] = append(given[n], i)
		}
	}
	if acknowledged < 2 {
		j.nothing("uniqueness needs two ids, and the nodes gave out %d", acknowledged)
	}
	given = slices.DeleteFunc(given, func(by []int) bool { return len(by) < 2 })
	wrong := j.rule("ids")
	for _, by := range given {
		var who []string
		for _, i := range by {
			who = append(who, fmt.Sprintf("by %s at %s", ops.node(i), ops.at(i)))
		}
		wrong.broken("", "the id %s was given out %d times: %s", cut(ops.Ops[by[0]].Value), len(by), list(who))
	}
	return ops.upstreamIDs(given)
}

const duplicatesMax = 48 // upstream's results name no more

// upstreamIDs says the same with upstream's figures. It cannot judge ids of which one cannot say which is greater.
func (o *operations) upstreamIDs(duplicated [][]int) part {
	attempted, all := 0, [][]byte(nil)
	for _, op := range o.ClientOps() {
		switch {
		case op.F != "generate":
		case op.Type == history.Invoke:
			attempted++
		case op.Type == history.OK:
			all = append(all, op.Value)
		}
	}
	if !sortByValue(all, func(id []byte) []byte { return id }) {
		return part{Unknown, edn.Of("error", "the ids are of several types, and cannot be compared")}
	}
	span := edn.Vector{nil, nil}
	if len(all) > 0 {
		span = edn.Vector{edn.Raw(all[0]), edn.Raw(all[len(all)-1])}
	}
	slices.SortStableFunc(duplicated, func(a, b []int) int { return cmp.Compare(len(b), len(a)) })
	most, counts := duplicated[:min(len(duplicated), duplicatesMax)], edn.Map{}
	sortByValue(most, func(by []int) []byte { return o.Ops[by[0]].Value })
	for _, by := range most {
		counts = append(counts, edn.Pair{Key: edn.Raw(o.Ops[by[0]].Value), Value: len(by)})
	}
	return part{verdict(len(duplicated) == 0), edn.Of(
		"attempted-count", attempted,
		"acknowledged-count", len(all),
		"duplicated-count", len(duplicated),
		"duplicated", counts,
		"range", span,
	)}
}
