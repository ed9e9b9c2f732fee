package node

import (
	"encoding/json"
	"testing"

	"github.com/google/go-cmp/cmp"

	"dongne/full/internal/sharedlog"
)

func TestRegisterAndTransactionReplies(t *testing.T) {
	const keyMissing, casFailed, malformed, unsupported = "error 20", "refused", "error 12", "error 10"
	// Each line is "node request". For each line, want has the value or transaction in the reply,
	// one of the errors above, or "ok" for a reply without data.
	for _, c := range []struct {
		name  string
		spec  Spec
		lines []string
		want  []string
	}{
		{"registers", linKVSpec(),
			[]string{`n0 {"type":"read","key":1}`, `n1 {"type":"write","key":1,"value":3}`,
				`n2 {"type":"read","key":1}`, `n0 {"type":"read","key":"1"}`,
				`n0 {"type":"cas","key":1,"from":2,"to":4}`,
				`n1 {"type":"cas","key":1,"from":3,"to":null}`,
				`n2 {"type":"cas","key":1,"from":null,"to":{"a": [1 ]}}`, `n0 {"type":"read","key":1}`},
			[]string{keyMissing, "ok", "3", keyMissing, casFailed, "ok", "ok", `{"a":[1]}`}},
		{"cas of a missing key", linKVSpec(), []string{
			`n0 {"type":"cas","key":1,"from":0,"to":1}`,
			`n0 {"type":"cas","key":1,"from":0,"to":1,"create_if_not_exists":true}`, `n1 {"type":"read","key":1}`,
		},
			[]string{keyMissing, "ok", "1"}},
		{"malformed", linKVSpec(), []string{
			`n0 {"type":"read"}`, `n0 {"type":"write","key":1}`, `n0 {"type":"cas","key":1,"to":1}`,
			`n0 {"type":"cas","key":1,"from":1}`, `n0 {"type":"txn"}`,
		},
			[]string{malformed, malformed, malformed, malformed, unsupported}},
		{"lists", listAppendSpec(),
			[]string{
				`n0 {"type":"txn","txn":[["r",1,null],["append",1,5],["append",1,6],["r",1,null],["append",2,7]]}`,
				`n1 {"type":"txn","txn":[["r",2,null],["append",1,8]]}`,
				`n2 {"type":"txn","txn":[["r",1,null],["r",3,null]]}`,
				`n2 {"type":"txn","txn":[]}`,
			},
			[]string{
				`[["r",1,null],["append",1,5],["append",1,6],["r",1,[5,6]],["append",2,7]]`,
				`[["r",2,[7]],["append",1,8]]`, `[["r",1,[5,6,8]],["r",3,null]]`, `[]`,
			}},
		{"malformed lists", listAppendSpec(), []string{
			`n0 {"type":"txn"}`, `n0 {"type":"txn","txn":[["w",1,2]]}`,
			`n0 {"type":"txn","txn":[["r",1]]}`, `n0 {"type":"txn","txn":[[1,1,1]]}`,
			`n0 {"type":"txn","txn":3}`, `n0 {"type":"read"}`,
		},
			[]string{malformed, malformed, malformed, malformed, malformed, unsupported}},
		{"values", rwRegisterSpec(), []string{
			`n0 {"type":"txn","txn":[["w",1,5],["r",1,null],["w",1,6]]}`,
			`n1 {"type":"txn","txn":[["r",1,null],["r",2,null]]}`, `n1 {"type":"txn","txn":[["append",1,2]]}`,
		},
			[]string{`[["w",1,5],["r",1,5],["w",1,6]]`, `[["r",1,6],["r",2,null]]`, malformed}},
		{"available", Spec{New: newAvailable},
			[]string{`n0 {"type":"txn","txn":[["w",1,5],["r",1,null],["w",1,6]]}`,
				`n0 {"type":"txn","txn":[["r",1,null],["r",2,null]]}`,
				`n1 {"type":"txn","txn":[["append",1,2]]}`, `n1 {"type":"read"}`},
			[]string{`[["w",1,5],["r",1,5],["w",1,6]]`, `[["r",1,6],["r",2,null]]`, malformed, unsupported}},
	} {
		t.Run(c.name, func(t *testing.T) {
			if diff := cmp.Diff(c.want, newTestCluster(t, c.spec, 1).runScript(c.lines...)); diff != "" {
				t.Errorf("replies mismatch (-want +got):\n%s", diff)
			}
		})
	}
}

// A transaction that two nodes have proposed is applied once, and both get the same outcome.
func TestRepeatedTransactionIsAppliedOnce(t *testing.T) {
	m := NewTable()
	q := Transaction{CallID{"c1", 1}, []Step{{Do: DoRead, Key: json.RawMessage("1")},
		{Do: DoAppend, Key: json.RawMessage("1"), Value: json.RawMessage("5")}}}
	other := Transaction{CallID{"c2", 1}, q.Steps}
	var found []string
	for slot, q := range []Transaction{q, other, q} {
		command := m.Prepare(sharedlog.Position{}, []Transaction{q})[0].Commands[0]
		outcomes := m.Apply(&sharedlog.Batch{
			Slot: uint64(slot + 1), Commands: []sharedlog.Command{{Data: command}},
		})
		found = append(found, string(outcomes[0].Reads[0]))
	}
	if diff := cmp.Diff([]string{"", "[5]", ""}, found); diff != "" || string(m.get("1")) != "[5,5]" {
		t.Errorf("the list is %s, want [5,5]; reads mismatch (-want +got):\n%s", m.get("1"), diff)
	}
}
