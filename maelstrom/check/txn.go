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
	registers    bool
	txns         []elle.Txn // as they were asked for, with what was found
	upstreamTxns []elle.Txn // as upstream takes them: what was answered, whatever had been asked
	invocations  []int      // by transaction: its invocation
	badRequests  []string   // operations that are no transactions: the harness makes none such
	badReplies   []string   // answers that do not fit what was asked
	garbled      bool       // one of them is no transaction at all, or has a text that nobody wrote
	aliases      map[string]*alias

	opsBuf, fieldsBuf, listBuf [][]byte // of read, to be used again
}

// alias is a number for a key or a value that is none. The workloads have integers alone, other histories may have any JSON.
type alias struct {
	number    int
	inRequest bool // a client said it
}

const firstAlias = math.MinInt + 1

// checkTxnLists and checkTxnRegisters want the transactions to keep the consistency models that were asked for, and the answers to fit
// the questions. Upstream does not compare the two, overlooks values of registers that nobody wrote, and knows less of their order.
func checkTxnLists(ops *operations, j *judge) upstreamResult { return newTxnRun(ops, false).check(j) }
func checkTxnRegisters(ops *operations, j *judge) upstreamResult {
	return newTxnRun(ops, true).check(j)
}

func newTxnRun(ops *operations, registers bool) *txnRun {
	t := &txnRun{operations: ops, registers: registers, aliases: map[string]*alias{}}
	for i := range ops.Invocations() {
		t.addTxn(i)
	}
	for _, n := range t.aliases {
		t.garbled = t.garbled || !n.inRequest
	}
	return t
}

// addTxn takes the transaction that begins at i.
func (t *txnRun) addTxn(i int) {
	requested, ok := t.parseOps(t.Ops[i].Value, true)
	if !ok {
		t.badRequests = append(t.badRequests, fmt.Sprintf("the operation at %s is not a %s transaction: %s %s",
			t.at(i), t.Workload, t.Ops[i].F, truncate(t.Ops[i].Value)))
		return
	}
	txn := elle.Txn{Ops: requested, Outcome: elle.Unknown, Process: t.Ops[i].Process, Invoked: i, Done: t.partner[i]}
	upstreamTxn := txn
	if txn.Done >= 0 {
		switch completion := &t.Ops[txn.Done]; completion.Type {
		case history.Fail:
			txn.Outcome, upstreamTxn.Outcome = elle.Failed, elle.Failed
		case history.OK:
			replied, isTxn := t.parseOps(completion.Value, false)
			t.garbled = t.garbled || !isTxn
			upstreamTxn.Ops, upstreamTxn.Outcome = replied, elle.OK
			if isTxn && slices.EqualFunc(requested, replied, sameRequest) {
				txn = upstreamTxn
				break
			}
			t.badReplies = append(t.badReplies, fmt.Sprintf("%s's reply at %s does not match the transaction: "+
				"the request had %s, but the reply had %s",
				t.node(i), t.at(txn.Done), truncate(t.Ops[i].Value), truncate(completion.Value)))
		}
	}
	t.txns, t.upstreamTxns, t.invocations = append(t.txns, txn), append(t.upstreamTxns, upstreamTxn), append(t.invocations, i)
}

// sameRequest says whether two micro-operations differ in nothing but what was found.
func sameRequest(a, b elle.Op) bool {
	return a.Write == b.Write && a.Key == b.Key && a.Value == b.Value
}

// parseOps returns the micro-operations of a value; false if it is no transaction.
func (t *txnRun) parseOps(value []byte, inRequest bool) (ops []elle.Op, ok bool) {
	if t.opsBuf, ok = appendElements(t.opsBuf[:0], value); !ok {
		return nil, false
	}
	ops = make([]elle.Op, len(t.opsBuf))
	for i, text := range t.opsBuf {
		if t.fieldsBuf, ok = appendElements(t.fieldsBuf[:0], text); !ok || len(t.fieldsBuf) != 3 {
			return nil, false
		}
		op := &ops[i]
		op.Key = t.toInt(t.fieldsBuf[1], inRequest)
		switch kind := string(t.fieldsBuf[0]); {
		case kind == `"r"`:
			if op.Found, ok = t.parseReadResult(t.fieldsBuf[2]); !ok {
				return nil, false
			}
		case kind == `"append"` && !t.registers, kind == `"w"` && t.registers:
			op.Write, op.Value = true, t.toInt(t.fieldsBuf[2], inRequest)
		default:
			return nil, false
		}
	}
	return ops, true
}

// parseReadResult returns what a read found: a list, or of a register one value or none.
func (t *txnRun) parseReadResult(value []byte) (found []int, ok bool) {
	if string(value) == "null" {
		return nil, true
	}
	t.listBuf = append(t.listBuf[:0], value)
	if !t.registers {
		if t.listBuf, ok = appendElements(t.listBuf[:0], value); !ok {
			return nil, false
		}
	}
	found = make([]int, len(t.listBuf))
	for i, text := range t.listBuf {
		found[i] = t.toInt(text, false)
	}
	return found, true
}

// toInt returns an integer, or one that stands for something else.
func (t *txnRun) toInt(text []byte, inRequest bool) int {
	if n, err := strconv.Atoi(string(text)); err == nil {
		return n
	}
	n := t.aliases[string(text)]
	if n == nil {
		n = &alias{number: firstAlias + len(t.aliases)}
		t.aliases[string(text)] = n
	}
	n.inRequest = n.inRequest || inRequest
	return n.number
}

// replaceAliases puts names for their numbers; in SVG they are escaped.
func (t *txnRun) replaceAliases(text string) string {
	isSVG := strings.HasPrefix(text, "<")
	var pairs []string
	for original, n := range t.aliases {
		if isSVG {
			original = strings.NewReplacer("&", "&amp;", "<", "&lt;", `"`, "&quot;").Replace(original)
		}
		pairs = append(pairs, strconv.Itoa(n.number), original)
	}
	return strings.NewReplacer(pairs...).Replace(text)
}

func (t *txnRun) check(j *judge) upstreamResult {
	j.newRule("replies", "other-answer").recordAll(t.badReplies)
	j.markUnknown(t.badRequests...)
	r, err := elle.Check(t.txns, elle.Options{Registers: t.registers, Models: t.models})
	if err != nil {
		j.markUnknown(t.replaceAliases(err.Error()))
		return upstreamResult{Unknown, edn.Of("error", t.replaceAliases(err.Error()))}
	}
	for _, kind := range r.Bad {
		t.reportAnomalies(j, r, kind)
	}
	if len(r.Bad) > 0 {
		j.note("these anomalies rule out %s, and every stronger consistency model", joinAnd(r.Not))
	}
	if forbidden, _ := elle.Forbidden(t.models...); len(t.models) > 0 && len(forbidden) == 0 {
		j.markUntested("the checker knows no anomaly that %s forbids; try --consistency-models strict-serializable",
			joinWith(t.models, "or"))
	}
	if r.Reads == 0 && len(r.Bad) == 0 {
		j.markUntested("no transaction read a value that another transaction had written")
	}
	t.noteMissingReplication(j)
	return t.upstream()
}

func (t *txnRun) newExplainer(txns []elle.Txn) elle.Explainer {
	return elle.Explainer{Txns: txns, Registers: t.registers, Where: func(txn int) string {
		return strings.TrimPrefix(t.node(t.invocations[txn]), "the node of ") + " at " + t.at(t.invocations[txn])
	}}
}

// reportAnomalies reports the anomalies of one type, and adds exhibits for the first.
func (t *txnRun) reportAnomalies(j *judge, r elle.Result, kind string) {
	s := t.newExplainer(t.txns)
	var reasons []string
	for _, a := range r.Anomalies {
		if a.Type != kind {
			continue
		}
		if len(reasons) == 0 {
			if a.Cycle != nil {
				j.attach("elle/"+kind+".svg", "A cycle of transactions, each of which must come before the next: "+kind,
					[]byte(t.replaceAliases(string(s.Draw(a)))))
			}
			j.attach("elle/"+kind+".txt", "The transactions behind "+kind, []byte(t.replaceAliases(s.Details(a))))
		}
		reasons = append(reasons, t.replaceAliases(s.Explain(a)))
	}
	j.newRule("anomalies", kind).recordAll(reasons)
}

// upstream returns Elle's verdict on what was answered, with Maelstrom's changes.
func (t *txnRun) upstream() upstreamResult {
	if t.garbled || len(t.badRequests) > 0 {
		return upstreamResult{Unknown, edn.Of("error", "a reply is not a transaction")}
	}
	r, err := elle.Upstream(t.upstreamTxns, elle.Options{Registers: t.registers, Models: t.models})
	if err != nil {
		return upstreamResult{Unknown, edn.Of("error", err.Error())}
	}
	valid := verdictOf(len(r.Bad) == 0)
	if r.Empty && (valid == False || t.registers) {
		valid = False // of registers Maelstrom wants to hear of no anomaly at all
	} else if r.Empty {
		valid = Unknown
	}
	if valid == True {
		return upstreamResult{valid: True}
	}
	return upstreamResult{valid, t.resultFields(r)}
}

// resultFields are the members of Elle's result, each anomaly in our words.
func (t *txnRun) resultFields(r elle.Result) edn.Map {
	types, anomalies, s := slices.Sorted(slices.Values(r.Bad)), edn.Map{}, t.newExplainer(t.upstreamTxns)
	for _, kind := range types {
		explanations := edn.Vector{}
		for _, a := range r.Anomalies {
			if a.Type == kind {
				explanations = append(explanations, t.replaceAliases(s.Explain(a)))
			}
		}
		anomalies = anomalies.With(kind, explanations)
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
