package main

import (
	"fmt"
	"maps"
	"strings"
	"testing"
)

// A fakeRegisters has one set of registers for all nodes. Its trait says how it runs a transaction.
type fakeRegisters struct {
	trait  string
	values map[any]any
}

func (r *fakeRegisters) handle(h *harness, m message) object {
	ops := field[[][]any](m, "txn")
	own := map[any]any{}
	for _, op := range ops {
		if strings.HasPrefix(r.trait, "interleaves") {
			h.sleep(pick(0, 0.01))
		}
		key := op[1]
		if r.trait == "does not replicate" {
			key = [2]any{m.Dest, key}
		}
		switch {
		case op[0] == "w" && r.trait == "interleaves writes":
			r.values[key] = op[2]
		case op[0] == "w":
			own[key] = op[2]
		case r.trait == "invents":
			op[2] = 7
		case own[key] != nil && r.trait != "interleaves and hides its writes":
			op[2] = own[key]
		case r.trait != "forgets":
			op[2] = r.values[key]
		}
	}
	maps.Copy(r.values, own)
	switch {
	case r.trait == "keeps first writes":
		for _, op := range ops {
			if op[0] == "w" {
				r.values[op[1]] = op[2]
				break
			}
		}
	case r.trait == "commits but rejects" && len(ops) == 2:
		h.sleep(0.05)
		return errorReply(codeConflict, "conflict")
	case r.trait == "commits and crashes" && len(ops) == 2:
		return errorReply(13, "crash")
	case r.trait == "omits an operation":
		ops = ops[1:]
	}
	return object{"txn": ops}
}

func TestRegisters(t *testing.T) {
	for trait, want := range map[string]struct{ uncommitted, committed string }{
		"correct":                          {valid, valid},
		"does not replicate":               {"another node's write: 0", valid},
		"commits and crashes":              {valid, valid},
		"interleaves reads":                {valid, valid},
		"interleaves and hides its writes": {blindReads, valid},

		"forgets":             {"UNKNOWN: The run tested nothing", "UNKNOWN"},
		"interleaves writes":  {"must have an order (G0)", "INVALID: "},
		"keeps first writes":  {valid, "(G1b)"},
		"commits but rejects": {valid, "(G1a)"},
		"invents":             {"A value must come from a client", ` txn_ok {`},
		"omits an operation":  {"must repeat the request's operations", ` txn {"msg_id"`},
	} {
		t.Run(trait, func(t *testing.T) {
			const options = "-w txn-rw-register --rate 1500 --concurrency 4n --consistency-models "
			for model, want := range map[string]string{
				readUncommitted: want.uncommitted, readCommitted: want.committed,
			} {
				wantVerdict(t, options+model, (&fakeRegisters{trait, map[any]any{}}).handle, want)
			}
		})
	}
}

// A history has transactions of operations such as w1=5 and r1=5, where 1 is the key, and 0 is null.
// They are all concurrent, except that each starts after those with a dot. A "!" marks a rejected
// one, and a "?" an open one.
func newHistory(t *testing.T, model, history string) (*harness, *registers) {
	h, w := newTestHarness(t, "-w txn-rw-register --consistency-models "+model)
	r := w.(*registers)
	for text := range strings.SplitSeq(history, ",") {
		x := &txn{number: len(r.txns), endedAt: 99, node: "n0", outcome: acknowledged}
		r.txns = append(r.txns, x)
		for word := range strings.FieldsSeq(text) {
			switch word {
			case ".":
				x.endedAt = len(r.txns)
			case "!":
				x.outcome = rejected
			case "?":
				x.outcome = open
			default:
				op := microOp{kind: word[:1]}
				fmt.Sscanf(word[1:], "%d=%d", &op.key, &op.value)
				x.ops = append(x.ops, op)
				if op.kind == "w" {
					r.writers[op.value] = x
				}
			}
		}
	}
	return h, r
}

func TestAnomalies(t *testing.T) {
	const ownRead = "w9=90 r9=90, "
	for _, c := range []struct{ history, uncommitted, committed string }{
		{"w1=1 ., r1=0, r1=1 w1=2, r1=1 w1=3", "", ""}, // a stale read and a lost update
		{"w1=1 w1=2 r1=2, r1=2", "", ""},
		{"w1=1 r1=1 w1=2", "", ""},
		{"w1=1 ?, r1=1", "", ""},
		{"w1=1, r2=1", "no client had written to the key 2", "no client"},
		{"w1=1 !, r1=1", "", "G1a"},
		{"w1=1 w1=2, r1=1", "", "G1b"},
		{"r1=1 w1=1", "", "read 1 before it wrote it"},
		{"w1=1 r2=2, w2=2 r1=1", "", "(G1c)"},
		{"w1=1 r3=3, w2=2 r1=1 w1=4, w3=3 r2=2", "", `T3 [["w",2,2],["r",1,1],["w",1,4]] on n0 overwrote T1's 1`},
		{"r1=2 w1=1, r1=1 w1=2", "(G0)", "(G0)"},
		{"r1=1 w1=3, r1=2 w1=1, r1=1 w1=2", "(G0)", "(G0)"}, // The first one only leads to the cycle.
		{"r1=2 w1=1, r1=1 w1=2 ?", "", ""},
		{"r1=0, r2=3 w2=4 w1=1, r1=1 w1=2 w2=3", "(G0)", "(G0)"},

		// The second write overwrites the first, but only if nodes show a transaction its own writes.
		{ownRead + "w1=1 r1=2 w1=3, w1=2", "(G0)", "(G0)"},
		{ownRead + "w1=1 r1=2, w1=2", "", "(G1c)"},
		{"w1=1 r1=2 w1=3, w1=2", "", ""},
		{ownRead + "w2=4 r2=0, w1=1 r1=2 w1=3, w1=2", "", ""},
		{ownRead + "w1=2 ., w1=1 r1=2 w1=3", "", ""},
		{ownRead + "w2=4 r2=0 ?, w1=1 r1=2 w1=3, w1=2", "(G0)", "(G0)"},
	} {
		for model, want := range map[string]string{readUncommitted: c.uncommitted, readCommitted: c.committed} {
			h, r := newHistory(t, model, c.history)
			r.finish()
			wantFailure(t, h, c.history+" under "+model, want)
		}
	}
}

func TestTransactionReplies(t *testing.T) {
	for reply, want := range map[string]string{
		`[["w",1,100001],["r",1,100001]]`:   "",
		`[["w", 1, 100001], ["r",1,null]]`:  "",
		`[["w",1,100001],["r",1,0]]`:        "or null if there is none",
		`[["w",1,100001],["r",1,"100001"]]`: "or null if there is none",
		`[["w",1,100001],["r",1]]`:          "must repeat",
		`[["w",1,null],["r",1,null]]`:       "must repeat",
		`[["w",1,100001],["r",2,null]]`:     "must repeat",
		`{}`:                                `must have the field "txn"`,
	} {
		h, w := newTestHarness(t, "-w txn-rw-register --consistency-models read-committed")
		ops := []microOp{{kind: "w", key: 1}, {kind: "r", key: 1}}
		w.(*registers).transact(replying("txn", reply), 0, "n0", ops)
		wantFailure(t, h, reply, want)
	}
}
