package check

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"dongne/full/maelstrom/edn"
	"dongne/full/maelstrom/elle"
	"dongne/full/maelstrom/history"
)

// A txnRun holds the transactions of a history.
type txnRun struct {
	*operations
	isRegisterWorkload bool
	txns               []elle.Txn // the requests' micro-operations, plus the results of reads
	upstreamTxns       []elle.Txn // the replies' micro-operations, even if they differ from the requests
	invocations        []int      // the history index of each transaction's invocation
	badRequests        []string   // reasons for operations that are not transactions (imported histories only)
	badReplies         []string   // reasons for replies that do not match their request
	hasGarbledReply    bool       // a reply is not a transaction, or has a non-integer that no client sent
	aliases            map[string]*alias

	opsBuf, fieldsBuf, listBuf [][]byte // reused by parseOps
}

// An alias is an integer that stands for a non-integer key or value, because package elle uses only
// integers. Our workloads need no aliases, but imported histories may contain any JSON.
type alias struct {
	number    int
	inRequest bool // the value appeared in a client's request
}

const firstAlias = math.MinInt + 1

// checkTxnLists and checkTxnRegisters require the transactions to satisfy the requested consistency
// models. They also require each reply to match its request. Upstream is more lenient: it does not
// compare replies with requests, it overlooks register values that were never written, and it
// infers less about a register's version order.
func checkTxnLists(ops *operations, j *judge) upstreamResult { return newTxnRun(ops, false).check(j) }
func checkTxnRegisters(ops *operations, j *judge) upstreamResult {
	return newTxnRun(ops, true).check(j)
}

func newTxnRun(ops *operations, registers bool) *txnRun {
	t := &txnRun{operations: ops, isRegisterWorkload: registers, aliases: map[string]*alias{}}
	for i := range ops.Invocations() {
		t.addTxn(i)
	}
	for _, n := range t.aliases {
		t.hasGarbledReply = t.hasGarbledReply || !n.inRequest
	}
	return t
}

// addTxn adds the transaction that is invoked at index i.
func (t *txnRun) addTxn(i int) {
	requested, ok := t.parseOps(t.Ops[i].Value, true)
	if !ok {
		t.badRequests = append(t.badRequests,
			fmt.Sprintf("the operation at %s is not a %s transaction: %s %s",
				t.at(i), t.Workload, t.Ops[i].F, truncate(t.Ops[i].Value)))
		return
	}
	txn := elle.Txn{
		Ops:     requested,
		Outcome: elle.Unknown,
		Process: t.Ops[i].Process,
		Invoked: i,
		Done:    t.partner[i],
	}
	upstreamTxn := txn
	if txn.Done >= 0 {
		switch completion := &t.Ops[txn.Done]; completion.Type {
		case history.Fail:
			txn.Outcome, upstreamTxn.Outcome = elle.Failed, elle.Failed
		case history.OK:
			replied, isTxn := t.parseOps(completion.Value, false)
			t.hasGarbledReply = t.hasGarbledReply || !isTxn
			upstreamTxn.Ops, upstreamTxn.Outcome = replied, elle.OK
			if isTxn && slices.EqualFunc(requested, replied, sameRequest) {
				txn = upstreamTxn
				break
			}
			t.badReplies = append(t.badReplies,
				fmt.Sprintf("%s's reply at %s does not match the transaction: "+
					"the request had %s, but the reply had %s",
					t.node(i), t.at(txn.Done), truncate(t.Ops[i].Value), truncate(completion.Value)))
		}
	}
	t.txns = append(t.txns, txn)
	t.upstreamTxns = append(t.upstreamTxns, upstreamTxn)
	t.invocations = append(t.invocations, i)
}

// sameRequest reports whether two micro-operations are equal apart from the result of a read.
func sameRequest(a, b elle.Op) bool {
	return a.Write == b.Write && a.Key == b.Key && a.Value == b.Value
}

// parseOps parses the micro-operations in an operation's value. It returns false if the value is
// not a transaction.
func (t *txnRun) parseOps(value []byte, inRequest bool) (ops []elle.Op, ok bool) {
	t.opsBuf, ok = appendElements(t.opsBuf[:0], value)
	if !ok {
		return nil, false
	}
	ops = make([]elle.Op, len(t.opsBuf))
	for i, text := range t.opsBuf {
		// A micro-operation is [kind, key, value].
		t.fieldsBuf, ok = appendElements(t.fieldsBuf[:0], text)
		if !ok || len(t.fieldsBuf) != 3 {
			return nil, false
		}
		op := &ops[i]
		op.Key = t.toInt(t.fieldsBuf[1], inRequest)
		switch kind := string(t.fieldsBuf[0]); {
		case kind == `"r"`:
			op.Found, ok = t.parseReadResult(t.fieldsBuf[2])
			if !ok {
				return nil, false
			}
		case kind == `"append"` && !t.isRegisterWorkload, kind == `"w"` && t.isRegisterWorkload:
			op.Write, op.Value = true, t.toInt(t.fieldsBuf[2], inRequest)
		default:
			return nil, false
		}
	}
	return ops, true
}

// parseReadResult parses the result of a read as a list. For a register, the list has at most one
// value.
func (t *txnRun) parseReadResult(value []byte) (found []int, ok bool) {
	if string(value) == "null" {
		return nil, true
	}
	t.listBuf = append(t.listBuf[:0], value)
	if !t.isRegisterWorkload {
		t.listBuf, ok = appendElements(t.listBuf[:0], value)
		if !ok {
			return nil, false
		}
	}
	found = make([]int, len(t.listBuf))
	for i, text := range t.listBuf {
		found[i] = t.toInt(text, false)
	}
	return found, true
}

// toInt returns the integer in text, or an alias if text is any other JSON value.
func (t *txnRun) toInt(text []byte, inRequest bool) int {
	if n, err := strconv.Atoi(string(text)); err == nil {
		return n
	}
	known := t.aliases[string(text)]
	if known == nil {
		known = &alias{number: firstAlias + len(t.aliases)}
		t.aliases[string(text)] = known
	}
	known.inRequest = known.inRequest || inRequest
	return known.number
}

// replaceAliases replaces the aliases in text with the original values. If text is an SVG image, it
// escapes those values for XML.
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
	r, err := elle.Check(t.txns, elle.Options{Registers: t.isRegisterWorkload, Models: t.models})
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
		j.markUntested(
			"the checker knows no anomaly that %s forbids; try --consistency-models strict-serializable",
			joinWith(t.models, "or"))
	}
	if r.Reads == 0 && len(r.Bad) == 0 {
		j.markUntested("no transaction read a value that another transaction had written")
	}
	if len(r.Bad) == 0 {
		t.noteMissedOwnWrites(j)
	}
	t.noteMissingReplication(j)
	return t.upstream()
}

// noteMissedOwnWrites counts the transactions that did not read their own latest write to a key.
// Weak models allow that, so even a node that stores nothing can satisfy them.
func (t *txnRun) noteMissedOwnWrites(j *judge) {
	missed := 0
	for _, txn := range t.txns {
		written := map[int]int{}
		for _, op := range txn.Ops {
			value, wrote := written[op.Key]
			if op.Write {
				written[op.Key] = op.Value
			} else if wrote && txn.Outcome == elle.OK && !slices.Contains(op.Found, value) {
				missed++
				break
			}
		}
	}
	if missed > 0 {
		j.note("%d of %d transactions did not read their own writes, so the node may be losing writes. "+
			"--consistency-models read-atomic forbids this", missed, len(t.txns))
	}
}

func (t *txnRun) newExplainer(txns []elle.Txn) elle.Explainer {
	return elle.Explainer{Txns: txns, Registers: t.isRegisterWorkload, Where: func(txn int) string {
		i := t.invocations[txn]
		return strings.TrimPrefix(t.node(i), "the node of ") + " at " + t.at(i)
	}}
}

// reportAnomalies records the first anomaly of a type, and attaches files that illustrate it.
// Package elle keeps only a few examples of each type, so their number is not a count.
func (t *txnRun) reportAnomalies(j *judge, r elle.Result, kind string) {
	explainer := t.newExplainer(t.txns)
	broken := j.newRule("", kind)
	for _, a := range r.Anomalies {
		if a.Type != kind {
			continue
		}
		if a.Cycle != nil {
			j.attach("elle/"+kind+".svg",
				"A cycle of transactions, each of which must come before the next: "+kind,
				[]byte(t.replaceAliases(string(explainer.Draw(a)))))
		}
		j.attach("elle/"+kind+".txt", "The transactions behind "+kind,
			[]byte(t.replaceAliases(explainer.Details(a))))
		broken.record("", "%s", t.replaceAliases(explainer.Explain(a)))
		return
	}
}

// upstream returns the result that Jepsen's Elle would compute from the replies. Like upstream
// Maelstrom, it adjusts the verdict if the dependency graph is empty.
func (t *txnRun) upstream() upstreamResult {
	if t.hasGarbledReply || len(t.badRequests) > 0 {
		return upstreamResult{Unknown, edn.Of("error", "a reply is not a transaction")}
	}
	r, err := elle.Upstream(t.upstreamTxns, elle.Options{Registers: t.isRegisterWorkload, Models: t.models})
	if err != nil {
		return upstreamResult{Unknown, edn.Of("error", err.Error())}
	}
	valid := verdictOf(len(r.Bad) == 0)
	if r.Empty && (valid == False || t.isRegisterWorkload) {
		valid = False // for registers, Maelstrom treats even an empty graph as invalid
	} else if r.Empty {
		valid = Unknown
	}
	if valid == True {
		return upstreamResult{valid: True}
	}
	return upstreamResult{valid, t.resultFields(r)}
}

// resultFields returns the fields of Elle's result, with our own explanation of each anomaly.
func (t *txnRun) resultFields(r elle.Result) edn.Map {
	types := slices.Sorted(slices.Values(r.Bad))
	anomalies := edn.Map{}
	explainer := t.newExplainer(t.upstreamTxns)
	for _, kind := range types {
		explanations := edn.Vector{}
		for _, a := range r.Anomalies {
			if a.Type == kind {
				explanations = append(explanations, t.replaceAliases(explainer.Explain(a)))
			}
		}
		anomalies = anomalies.With(kind, explanations)
	}
	if r.Empty {
		types = append(types, "empty-transaction-graph")
		anomalies = anomalies.With("empty-transaction-graph", true)
	}
	return edn.Of(
		"anomaly-types", vector(types, asKeyword),
		"anomalies", anomalies,
		"not", edn.Set(vector(r.Not, asKeyword)),
		"also-not", edn.Set(vector(r.AlsoNot, asKeyword)),
	)
}
