package elle

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// parseTxns parses one transaction from each line, in this notation:
//
//	x+1 x+2     append 1 and 2 to the list x
//	x=1         write 1 to the register x
//	x:1,2 y:    read [1 2] from x and null from y; x:- reads []
//	2-5 x+1     invoked at 2 and completed at 5; by default all are concurrent
//	p1 x+1      run by process 1; by default each has its own process
//	fail x+1    the outcome, fail or unknown; the default is OK
func parseTxns(lines ...string) (txns []Txn) {
	for i, line := range lines {
		t := Txn{Process: -1 - i, Done: 1000}
		for word := range strings.FieldsSeq(line) {
			switch sign := strings.IndexAny(word, "+=:"); {
			case word == "fail":
				t.Outcome = Failed
			case word == "unknown":
				t.Outcome = Unknown
			case sign > 0:
				t.Ops = append(t.Ops, parseOp(word))
			case word[0] == 'p':
				t.Process, _ = strconv.Atoi(word[1:])
			default:
				fmt.Sscanf(word, "%d-%d", &t.Invoked, &t.Done)
			}
		}
		txns = append(txns, t)
	}
	slices.SortStableFunc(txns, func(a, b Txn) int { return a.Invoked - b.Invoked })
	return txns
}

func parseOp(word string) Op {
	op := Op{Write: word[1] != ':', Key: int(word[0])}
	if op.Write {
		op.Value, _ = strconv.Atoi(word[2:])
		return op
	}
	if word[2:] == "-" {
		op.Found = []int{}
	}
	for value := range strings.SplitSeq(word[2:], ",") {
		if v, err := strconv.Atoi(value); err == nil {
			op.Found = append(op.Found, v)
		}
	}
	return op
}

// strongSI names the two anomalies that the strong variants of snapshot isolation report when
// saturation finds a cycle. It starts with a space, so that test cases can append it to their own
// list.
const strongSI = " strong-session-snapshot-isolation-cycle-exists strong-snapshot-isolation-cycle-exists"

// Check must find exactly the listed anomalies in each history, under every model that forbids
// them. The histories come from the literature, or are minimal examples. See parseTxns for the
// notation.
func TestAnomalies(t *testing.T) {
	for _, c := range []struct {
		name  string
		types string // the expected anomalies, separated by spaces
		txns  []string
	}{
		{"a serial history", "", []string{"1-2 x+1", "3-4 x:1 x+2", "5-6 x:1,2"}},
		{"an append with an unknown outcome", "", []string{"1-2 unknown x+1", "3-4 x:", "5-6 x:1"}},
		{"dirty write", "G0", []string{"x+1 y+1", "x+2 y+2", "x:1,2 y:2,1"}},
		{"dirty write in process order", "G0-process G0-realtime",
			[]string{"p1 1-2 x+1", "p1 3-4 x+2", "5-6 x:2,1"}},
		{"dirty write in real-time order", "G0-realtime", []string{"1-2 x+1", "3-4 x+2", "5-6 x:2,1"}},
		{"a duplicate element", "duplicate-elements", []string{"x+1", "x:1,1"}},
		{"a value that was never written", "garbage-read", []string{"x+1", "x:7"}},
		{"circular information flow", "G1c", []string{"x+1 y:1", "x:1 y+1"}},
		{"circular information flow in process order", "G1c-process G1c-realtime",
			[]string{"p1 1-2 x:1", "p1 3-4 x+1"}},
		{"circular information flow in real-time order", "G1c-realtime", []string{"1-2 x:1", "3-4 x+1"}},
		{"aborted read", "G1a", []string{"fail x+1", "x:1"}},
		{"intermediate read", "G1b G-single-item", []string{"x+1 x+2", "x:1", "x:1,2"}},
		{"dirty update", "G1a dirty-update", []string{"fail x+1", "unknown x+2", "x+3", "x:1,2,3"}},
		{"future read", "future-read", []string{"x:1 x+1"}},
		{"incompatible orders", "incompatible-order", []string{"x+1", "x+2", "x:1,2", "x:2"}},
		{"a read misses its own append", "internal", []string{"x+1 x:"}},
		{"non-repeatable read", "internal G-single-item", []string{"x+1", "x: x:1"}},
		{"lost update", "lost-update G-single-item", []string{"x+1", "x:1 x+2", "x:1 x+3", "x:1,2,3"}},
		{"read skew", "G-single-item", []string{"x+1 y+1", "x:1 y:"}},
		{"stale read in a process", "G-single-item-process G-single-item-realtime",
			[]string{"p1 1-2 x+1", "p1 3-4 x:"}},
		{"stale read", "G-single-item-realtime", []string{"1-2 x+1", "3-4 x:"}},
		{"a later read returns an older state", "G-single-item-realtime", []string{"1-9 x+1", "2-3 x:1", "4-5 x:"}},
		{"long fork", "G-nonadjacent-item", []string{"x+1", "y+1", "x:1 y:", "x: y:1"}},
		{"long fork in a process", "G-nonadjacent-item-process G-nonadjacent-item-realtime",
			[]string{"p1 1-2 x+1", "p1 3-4 z:", "1-9 z+1", "1-9 x: z:1"}},
		{"write skew", "G2-item", []string{"x: y+1", "y: x+1"}},
		{"write skew in a process", "G2-item-process G2-item-realtime",
			[]string{"p1 1-2 y+1", "p1 3-4 x:", "1-9 x+1 y:"}},
		{"write skew with unread appends to a shared key", "G2-item PL-SI-cycle-exists" + strongSI,
			[]string{"x: y+1 z+1", "y: x+1 z+2"}},
		{"write skew with unread appends in process order", "G2-item-process G2-item-realtime" +
			strongSI, []string{"1-9 y: z+1 x+1", "p1 1-2 y+1", "p1 3-4 x: z+2"}},
	} {
		checkUnderAllModels(t, c.name, Check, c.txns, Options{}, c.types)
	}
}

// The version order of a register is inferred from what its writers read. Check infers more than
// Upstream does, so each case lists the anomalies that each of them finds. See parseTxns for the
// notation.
func TestAnomaliesOfRegisters(t *testing.T) {
	for _, c := range []struct {
		name            string
		types, upstream string
		txns            []string
	}{
		{
			name:     "a serial history",
			types:    "",
			upstream: "",
			txns:     []string{"1-2 x=1", "3-4 x:1 x=2", "5-6 x:2"},
		},
		{
			name:     "cyclic version order",
			types:    "G0",
			upstream: "G0",
			txns:     []string{"x:2 x=1", "x:1 x=2"},
		},
		{
			name:     "dirty write",
			types:    "G0",
			upstream: "G0",
			txns:     []string{"x=1 y:2 y=3", "x:1 x=2 y=2"},
		},
		{
			name:     "a read of another transaction's write between two own writes",
			types:    "G0 internal",
			upstream: "internal",
			txns:     []string{"x=1 x:2 x=3", "x=2", "z=1 z:1"},
		},
		{
			name:     "mutual overwrites on two keys",
			types:    "G0 internal",
			upstream: "internal",
			txns:     []string{"x=1 x:2 y:2 y=1", "x=2 y=2", "z=1 z:1"},
		},
		{
			name:     "mutual overwrites, but no transaction reads its own write",
			types:    "internal",
			upstream: "internal",
			txns:     []string{"x=1 x:2 y:2 y=1", "x=2 y=2"},
		},
		{
			name:     "mutual overwrites, but another transaction misses its own write",
			types:    "internal",
			upstream: "internal",
			txns:     []string{"x=1 x:2 y:2 y=1", "x=2 y=2", "z=1 z:1", "1-2 v=1", "3-4 v=2 v:1"},
		},
		{
			name:     "a value that was never written",
			types:    "garbage-read",
			upstream: "",
			txns:     []string{"x=1", "x:7"},
		},
		{
			name:     "an overwrite of a value that was never written",
			types:    "garbage-read",
			upstream: "G-single-item",
			txns:     []string{"x:7 x=1 y=1", "x:7 y:1"},
		},
		{
			name:     "non-repeatable read",
			types:    "internal G-single-item",
			upstream: "",
			txns:     []string{"x=1", "x: x:1"},
		},
		{name: "aborted read", types: "G1a", upstream: "G1a", txns: []string{"fail x=1", "x:1"}},
		{
			name:     "intermediate read",
			types:    "G1b",
			upstream: "G1b",
			txns:     []string{"x=1 x=2", "x:1"},
		},
		{
			name:     "circular information flow",
			types:    "G1c",
			upstream: "G1c",
			txns:     []string{"x=1 y:1", "x:1 y=1"},
		},
		{
			name:     "a read misses its own write",
			types:    "internal",
			upstream: "internal",
			txns:     []string{"x=1 x:"},
		},
		{
			name:     "lost update",
			types:    "lost-update G2-item",
			upstream: "lost-update G2-item",
			txns:     []string{"x=1", "x:1 x=2", "x:1 x=3"},
		},
		{
			name:     "read skew",
			types:    "G-single-item",
			upstream: "G-single-item",
			txns:     []string{"x=1 y=1", "x:1 y:"},
		},
		{
			name:     "long fork",
			types:    "G-nonadjacent-item",
			upstream: "G-nonadjacent-item",
			txns:     []string{"x=1", "y=1", "x:1 y:", "x: y:1"},
		},
		{
			name:     "write skew",
			types:    "G2-item",
			upstream: "G2-item",
			txns:     []string{"x: y=1", "y: x=1"},
		},
		{
			name:     "a stale read of null",
			types:    "G-single-item-realtime",
			upstream: "G-single-item-realtime",
			txns:     []string{"1-2 x=1", "3-4 x:"},
		},
		{
			name:     "a stale read",
			types:    "G-single-item-realtime",
			upstream: "",
			txns:     []string{"1-2 x=1", "3-4 x=2", "5-6 x:1"},
		},
		{
			name:     "read skew on a write with an unknown outcome",
			types:    "G-single-item",
			upstream: "",
			txns:     []string{"1-2 unknown x=1 y=1", "3-4 x:1 y:"},
		},
		{
			name:     "write skew after a write with an unknown outcome",
			types:    "G2-item",
			upstream: "G2-item",
			txns:     []string{"unknown x=1", "x:1 x=2 y:", "x:1 y=1"},
		},
		{
			name: "a stale read that is inferred from another key",
			types: "PL-2.99-cycle-exists PL-3-cycle-exists PL-SS-cycle-exists PL-SI-cycle-exists " +
				"strong-session-serializable-cycle-exists" + strongSI,
			upstream: "",
			txns:     []string{"x=1 y=1", "y:1 x=2 z=1", "z:1 x:1"},
		},
	} {
		checkUnderAllModels(t, c.name, Check, c.txns, Options{Registers: true}, c.types)
		checkUnderAllModels(t, "upstream: "+c.name, Upstream, c.txns, Options{Registers: true}, c.upstream)
	}
}

// These are the histories of lists for which Elle's result differs from Check's.
func TestUpstreamAnomaliesOfLists(t *testing.T) {
	for _, c := range []struct {
		name, types string
		txns        []string
	}{
		{"a read of null does not constrain later reads", "G-single-item", []string{"x+1", "x: x:1"}},
		{"a read of [] constrains later reads", "internal G-single-item", []string{"x+1", "x:- x:1"}},
		{"both have read []", "lost-update G2-item", []string{"x:- x+1", "x:- x+2"}},
		{"null is not []", "G2-item", []string{"x:- x+1", "x: x+2"}},
		{"a failed append between mutual overwrites", "G1a dirty-update",
			[]string{"x+1 y+2", "x+2 y+1", "fail x+9", "x:1,9,2 y:1,2"}},
	} {
		checkUnderAllModels(t, c.name, Upstream, c.txns, Options{}, c.types)
	}
	if _, err := Upstream(parseTxns("x+1", "x:7"), Options{}); err == nil {
		t.Error("Upstream succeeded on a list with an unwritten value, want an error")
	}
}

// checkUnderAllModels runs check on the history under every model. types lists the history's
// anomalies, separated by spaces. Under each model, the history must be invalid if and only if the
// model forbids one of those anomalies. Taken together, the runs must report exactly those
// anomalies.
func checkUnderAllModels(
	t *testing.T, name string, check func([]Txn, Options) (Result, error), txns []string, o Options, types string,
) {
	t.Helper()
	reported, wantTypes := map[string]bool{}, strings.Fields(types)
	for model, forbidden := range loadModels(t) {
		o.Models = []string{model}
		r, err := check(parseTxns(txns...), o)
		if err != nil {
			t.Fatalf("%s: Check returned the error %v, want none", name, err)
		}
		for _, found := range r.Bad {
			reported[found] = true
			if !forbidden[found] {
				t.Errorf("%s: Check(%q) reported %s, which %s allows", name, txns, found, model)
			}
		}
		isForbidden := func(anomaly string) bool { return forbidden[anomaly] }
		if want := slices.ContainsFunc(wantTypes, isForbidden); want != (len(r.Bad) > 0) {
			t.Errorf("%s: Check(%q) reported %v under %s for a history with %q, want invalid = %v",
				name, txns, r.Bad, model, types, want)
		}
	}
	slices.Sort(wantTypes)
	if found := slices.Sorted(maps.Keys(reported)); !slices.Equal(found, wantTypes) {
		t.Errorf("%s: Check(%q) reported %q across all models, want %q", name, txns, found, wantTypes)
	}
}

// Explain describes the shortest cycle, with its transactions and their operations. Key 120 is "x",
// because parseTxns uses a letter's character code as the key.
func TestExplain(t *testing.T) {
	txns := parseTxns("1-2 x+1", "3-4 y+1", "5-6 z+1 y:1", "7-8 x: z:1")
	r, err := Check(txns, Options{})
	if err != nil || len(r.Anomalies) != 1 {
		t.Fatalf("Check = %v, %v, want one anomaly", r, err)
	}
	explainer := Explainer{Txns: txns, Where: func(txn int) string { return fmt.Sprint("number ", txn) }}
	want := "G-single-item-realtime (stale read): T1 (number 3) read [] from key 120, so it missed the 1 that T2 (number 0) appended. " +
		"T2 finished before T1 started. No order of these transactions explains this"
	if got := explainer.Explain(r.Anomalies[0]); got != want {
		t.Errorf("Explain = %q, want %q", got, want)
	}
	registers := Explainer{
		Txns: parseTxns("x=1 x:2 x=3", "x=2", "z=1 z:1"), Registers: true, Where: explainer.Where,
	}
	dirty, err := Check(registers.Txns, Options{Registers: true, Models: []string{"read-uncommitted"}})
	if err != nil || len(dirty.Anomalies) == 0 {
		t.Fatalf("Check = %v, %v, want a dirty write", dirty, err)
	}
	want = "G0 (dirty write): T1 (number 1) wrote 2 to key 120 before T2 (number 0) wrote 3. " +
		"T2 wrote 1 to key 120, and then read 2, which T1 wrote. No order of these transactions explains this"
	if got := registers.Explain(dirty.Anomalies[0]); got != want {
		t.Errorf("Explain = %q, want %q", got, want)
	}
	svg := string(explainer.Draw(r.Anomalies[0]))
	if strings.Count(svg, "marker-end") != 2 || !strings.Contains(svg, "r 120 []") {
		t.Errorf("Draw = %s, want two arrows and the read r 120 []", svg)
	}
}
