package check

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"dongne/maelstrom/edn"
	"dongne/maelstrom/elle"
	"dongne/maelstrom/history"
)

// txnRun is what a history says of transactions.
type txnRun struct {
	*operations
	registers bool
	txns      []elle.Txn // as they were asked for, with what was found
	answered  []elle.Txn // as upstream takes them: what was answered, whatever had been asked
	begun     []int      // by transaction: its invocation
	foreign   []string   // operations that are no transactions: the harness makes none such
	strange   []string   // answers that do not fit what was asked
	garbled   bool       // one of them is no transaction at all, or has a text that nobody wrote
	names     map[string]*name

	outer, inner, list [][]byte // of read, to be used again
}

// name is a number for a key or a value that is none. The workloads have integers alone, other histories may have any JSON.
type name struct {
	number int
	asked  bool // a client said it
}

const firstName = math.MinInt + 1

// checkTxnLists and checkTxnRegisters want the transactions to keep the consistency models that were asked for, and the answers to fit
// the questions. Upstream does not compare the two, overlooks values of registers that nobody wrote, and knows less of their order.
func checkTxnLists(ops *operations, j *judge) part     { return newTxnRun(ops, false).check(j) }
func checkTxnRegisters(ops *operations, j *judge) part { return newTxnRun(ops, true).check(j) }

func newTxnRun(ops *operations, registers bool) *txnRun {
	t := &txnRun{operations: ops, registers: registers, names: map[string]*name{}}
	for i := range ops.Invocations() {
		t.add(i)
	}
	for _, n := range t.names {
		t.garbled = t.garbled || !n.asked
	}
	return t
}

// add takes the transaction that begins at i.
func (t *txnRun) add(i int) {
	asked, ok := t.read(t.Ops[i].Value, true)
	if !ok {
		t.foreign = append(t.foreign, fmt.Sprintf("the operation at %s is not a %s transaction: %s %s",
			t.at(i), t.Workload, t.Ops[i].F, cut(t.Ops[i].Value)))
		return
	}
	txn := elle.Txn{Ops: asked, Outcome: elle.Unknown, Process: t.Ops[i].Process, Invoked: i, Done: t.other[i]}
	answered := txn
	if txn.Done >= 0 {
		switch answer := &t.Ops[txn.Done]; answer.Type {
		case history.Fail:
			txn.Outcome, answered.Outcome = elle.Failed, elle.Failed
		case history.OK:
			found, isTxn := t.read(answer.Value, false)
			t.garbled = t.garbled || !isTxn
			answered.Ops, answered.Outcome = found, elle.OK
			if isTxn && slices.EqualFunc(asked, found, sameQuestion) {
				txn = answered
				break
			}
			t.strange = append(t.strange, fmt.Sprintf("%s's reply at %s does not match the transaction: "+
				"the request had %s, but the reply had %s",
				t.node(i), t.at(txn.Done), cut(t.Ops[i].Value), cut(answer.Value)))
		}
	}
	t.txns, t.answered, t.begun = append(t.txns, txn), append(t.answered, answered), append(t.begun, i)
}

// sameQuestion says whether two micro-operations differ in nothing but what was found.
func sameQuestion(a, b elle.Op) bool {
	return a.Write == b.Write && a.Key == b.Key && a.Value == b.Value
}

// read returns the micro-operations of a value; false if it is no transaction.
func (t *txnRun) read(value []byte, asked bool) (ops []elle.Op, ok bool) {
	if t.outer, ok = split(t.outer[:0], value); !ok {
		return nil, false
	}
	ops = make([]elle.Op, len(t.outer))
	for i, text := range t.outer {
		if t.inner, ok = split(t.inner[:0], text); !ok || len(t.inner) != 3 {
			return nil, false
		}
		op := &ops[i]
		op.Key = t.number(t.inner[1], asked)
		switch kind := string(t.inner[0]); {
		case kind == `"r"`:
			if op.Found, ok = t.found(t.inner[2]); !ok {
				return nil, false
			}
		case kind == `"append"` && !t.registers, kind == `"w"` && t.registers:
			op.Write, op.Value = true, t.number(t.inner[2], asked)
		default:
			return nil, false
		}
	}
	return ops, true
}

// found returns what a read found: a list, or of a register one value or none.
func (t *txnRun) found(value []byte) (found []int, ok bool) {
	if string(value) == "null" {
		return nil, true
	}
	t.list = append(t.list[:0], value)
	if !t.registers {
		if t.list, ok = split(t.list[:0], value); !ok {
			return nil, false
		}
	}
	found = make([]int, len(t.list))
	for i, text := range t.list {
		found[i] = t.number(text, false)
	}
	return found, true
}

// number returns an integer, or one that stands for something else.
func (t *txnRun) number(text []byte, asked bool) int {
	if n, err := strconv.Atoi(string(text)); err == nil {
		return n
	}
	n := t.names[string(text)]
	if n == nil {
		n = &name{number: firstName + len(t.names)}
		t.names[string(text)] = n
	}
	n.asked = n.asked || asked
	return n.number
}

// named puts names for their numbers; in SVG they are escaped.
func (t *txnRun) named(text string) string {
	escaped := strings.HasPrefix(text, "<")
	var pairs []string
	for text, n := range t.names {
		if escaped {
			text = strings.NewReplacer("&", "&amp;", "<", "&lt;", `"`, "&quot;").Replace(text)
		}
		pairs = append(pairs, strconv.Itoa(n.number), text)
	}
	return strings.NewReplacer(pairs...).Replace(text)
}

func (t *txnRun) check(j *judge) part {
	j.rule("replies", "other-answer").all(t.strange)
	j.unclear(t.foreign...)
	r, err := elle.Check(t.txns, elle.Options{Registers: t.registers, Models: t.models})
	if err != nil {
		j.unclear(t.named(err.Error()))
		return part{Unknown, edn.Of("error", t.named(err.Error()))}
	}
	for _, kind := range r.Bad {
		t.explain(j, r, kind)
	}
	if len(r.Bad) > 0 {
		j.note("these anomalies rule out %s, and every stronger consistency model", list(r.Not))
	}
	if forbidden, _ := elle.Forbidden(t.models...); len(t.models) > 0 && len(forbidden) == 0 {
		j.untested("the checker knows no anomaly that %s forbids; try --consistency-models strict-serializable",
			joinWith(t.models, "or"))
	}
	if r.Reads == 0 && len(r.Bad) == 0 {
		j.untested("no transaction read a value that another transaction had written")
	}
	t.noteMissingReplication(j)
	return t.upstream()
}

func (t *txnRun) speaker(txns []elle.Txn) elle.Explainer {
	return elle.Explainer{Txns: txns, Registers: t.registers, Where: func(txn int) string {
		return strings.TrimPrefix(t.node(t.begun[txn]), "the node of ") + " at " + t.at(t.begun[txn])
	}}
}

// explain reports the anomalies of one type, and adds exhibits for the first.
func (t *txnRun) explain(j *judge, r elle.Result, kind string) {
	s := t.speaker(t.txns)
	var reasons []string
	for _, a := range r.Anomalies {
		if a.Type != kind {
			continue
		}
		if len(reasons) == 0 {
			if a.Cycle != nil {
				j.show("elle/"+kind+".svg", "A cycle of transactions, each of which must come before the next: "+kind,
					[]byte(t.named(string(s.Draw(a)))))
			}
			j.show("elle/"+kind+".txt", "The transactions behind "+kind, []byte(t.named(s.Details(a))))
		}
		reasons = append(reasons, t.named(s.Explain(a)))
	}
	j.rule("anomalies", kind).all(reasons)
}

// upstream returns Elle's verdict on what was answered, with Maelstrom's changes.
func (t *txnRun) upstream() part {
	if t.garbled || len(t.foreign) > 0 {
		return part{Unknown, edn.Of("error", "a reply is not a transaction")}
	}
	r, err := elle.Upstream(t.answered, elle.Options{Registers: t.registers, Models: t.models})
	if err != nil {
		return part{Unknown, edn.Of("error", err.Error())}
	}
	valid := verdict(len(r.Bad) == 0)
	if r.Empty && (valid == False || t.registers) {
		valid = False // of registers Maelstrom wants to hear of no anomaly at all
	} else if r.Empty {
		valid = Unknown
	}
	if valid == True {
		return part{valid: True}
	}
	return part{valid, t.figures(r)}
}

// figures are the members of Elle's result, each anomaly in our words.
func (t *txnRun) figures(r elle.Result) edn.Map {
	types, anomalies, s := slices.Sorted(slices.Values(r.Bad)), edn.Map{}, t.speaker(t.answered)
	for _, kind := range types {
		all := edn.Vector{}
		for _, a := range r.Anomalies {
			if a.Type == kind {
				all = append(all, t.named(s.Explain(a)))
			}
		}
		anomalies = anomalies.With(kind, all)
	}
	if r.Empty {
		types, anomalies = append(types, "empty-transaction-graph"), anomalies.With("empty-transaction-graph", true)
	}
	return edn.Of(
		"anomaly-types", vector(types, asKeyword),
		"anomalies", anomalies,
		"not", edn.Set(vector(r.Not, asKeyword)),
		"also-not", edn.Set(vector(r.AlsoNot, asKeyword)),
	)
}
