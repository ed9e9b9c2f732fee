package check

import (
	"bytes"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"dongne/maelstrom/edn"
	"dongne/maelstrom/history"

	"github.com/anishathalye/porcupine"
)

// linKVRun is what lin-kv's history says of its keys.
type linKVRun struct {
	*operations
	keys      []*register
	valueIDs  interner // of values
	values    [][]byte // by number
	malformed []string // operations that are none of lin-kv
}

// A register is one key, with the accesses that say something about it, by their beginnings.
type register struct {
	key      []byte
	accesses []*access
	// What is known when they were judged, but for refusals.
	result         searchResult
	culprit        *access // the first answer that no order explains; nil: there is none
	possibleValues []int   // what the key can have had then
}

// checkLinKV wants every key to be linearizable. An operation of which nobody knows whether it happened may do so at any time
// after it began, or never; one that failed did not. A key that nobody wrote is null. An error may say what a key has, or has not:
// if that cannot be true it is noted.
func checkLinKV(ops *operations, j *judge) upstreamResult {
	l := newLinKVRun(ops)
	violations, undecided, falseErrors := j.newRule("keys", "not-linearizable"), j.newDoubtRule("keys"), &rule{subject: "keys"}
	for _, r := range l.keys {
		accepted := r.without(func(a *access) bool { return a.rejected })
		switch r.culprit, r.result = firstNonlinearizable(accepted.accesses); r.result {
		case searchValid:
			if rejection, result := firstNonlinearizable(r.accesses); result == searchInvalid {
				falseErrors.record("", "an error reply about key %s cannot be true: %s",
					truncate(r.key), l.describeCulprit(rejection, l.valuesPossibleAt(r, rejection)))
			}
		case searchGaveUp:
			undecided.record("", "key %s could not be checked for linearizability: "+
				"its operations have too many possible orders", truncate(r.key))
		case searchInvalid:
			r.possibleValues = l.valuesPossibleAt(accepted, r.culprit)
			violations.record("", "key %s is not linearizable: %s", truncate(r.key), l.describeCulprit(r.culprit, r.possibleValues))
			if r.culprit.kind == accessRead && r.culprit.from == 0 {
				violations.names = append(violations.names, "null-read")
			}
			l.attachVisualization(accepted, r.culprit, j)
		}
	}
	if falseErrors.count > 0 {
		j.note("%s", falseErrors)
	}
	j.markUnknown(l.malformed...)
	l.requireEvidence(violations, j)
	return l.upstream()
}

// upstream returns Knossos' results. There null is an answer to every read, so that some keys are linearizable that are not by our
// rules.
func (l *linKVRun) upstream() upstreamResult {
	valid, results, failures := True, edn.Map{}, edn.Vector{}
	for _, r := range l.keys {
		result, details := r.result, edn.Map(nil)
		if result == searchInvalid {
			_, result = firstNonlinearizable(r.without(func(a *access) bool { return a.rejected || a.kind == accessRead && a.from == 0 }).accesses)
			configs := edn.Vector{}
			for _, n := range r.possibleValues {
				configs = append(configs, edn.Of("model", edn.Of("value", edn.Raw(l.values[n]))))
			}
			details = edn.Of("op", l.Ops[r.culprit.done].EDN(), "configs", configs)
		}
		p := upstreamResult{map[searchResult]Verdict{searchValid: True, searchInvalid: False, searchGaveUp: Unknown}[result], details}
		if valid = min(valid, p.valid); p.valid != True {
			failures = append(failures, edn.Raw(r.key))
		}
		results = append(results, edn.Pair{Key: edn.Raw(r.key), Value: edn.Of(
			"linearizable", p.edn(),
			"timeline", edn.Of("valid?", true),
			"valid?", p.valid.EDN(),
		)})
	}
	return upstreamResult{valid, edn.Of("results", results, "failures", failures)}
}

// attachVisualization draws the last operations on a key, up to the one that no order explains.
func (l *linKVRun) attachVisualization(accepted *register, culprit *access, j *judge) {
	if len(j.attachments) < maxVisualizedKeys {
		j.attach("independent/"+url.PathEscape(string(accepted.key))+"/linear.html",
			fmt.Sprintf("The longest valid order of the operations on key %s", truncate(accepted.key)),
			l.visualize(recentAccesses(accepted.accesses, culprit, minVisualizedOps)))
	}
}

const (
	maxVisualizedKeys  = 8  // keys whose operations are drawn
	minVisualizedOps   = 50 // operations, up to the one that no order explains
	maxCandidateValues = 16 // values that are tried in the place of a wrong one; with more none is
)

func newLinKVRun(ops *operations) *linKVRun {
	l := &linKVRun{operations: ops}
	l.valueID([]byte("null"))
	var keys interner
	for i := range ops.Invocations() {
		key, a := l.parseAccess(i)
		if a == nil {
			continue
		}
		n, isNew := keys.intern(key)
		if isNew {
			l.keys = append(l.keys, &register{key: key})
		}
		l.keys[n].accesses = append(l.keys[n].accesses, a)
	}
	return l
}

func (l *linKVRun) valueID(value []byte) int {
	n, isNew := l.valueIDs.intern(value)
	if isNew {
		l.values = append(l.values, value)
	}
	return n
}

// parseAccess returns what the operation says that begins at i; nil: nothing.
func (l *linKVRun) parseAccess(i int) (key []byte, a *access) {
	op, completion := &l.Ops[i], &history.Op{Type: history.Info}
	a = &access{invoked: i, done: neverCompleted}
	if done := l.partner[i]; done >= 0 {
		completion, a.done = &l.Ops[done], done
	}
	value := op.Value
	switch {
	case completion.Type == history.OK && op.F == "read":
		value = completion.Value
	case completion.Type == history.OK:
	case completion.Error.Name == "key-does-not-exist" && op.F != "write", completion.Error.Name == "precondition-failed" && op.F == "cas":
		a.rejected = true
	case completion.Type == history.Fail || op.F == "read":
		return nil, nil
	default:
		a.done = neverCompleted
	}
	pair, isPair := splitPair(value)
	if !isPair || !l.parseArguments(a, op.F, pair[1], completion.Error.Name) {
		l.malformed = append(l.malformed, fmt.Sprintf("the operation at %s is not a lin-kv operation: %s %s",
			l.at(i), op.F, truncate(value)))
		return nil, nil
	}
	return pair[0], a
}

// parseArguments takes what an operation saw and wrote from the part of its value that stands behind the key.
func (l *linKVRun) parseArguments(a *access, f string, value []byte, errorName string) bool {
	switch {
	case errorName == "key-does-not-exist": // it is null
	case f == "read":
		a.from = l.valueID(value)
	case f == "write":
		a.kind, a.to = accessWrite, l.valueID(value)
	case f == "cas":
		pair, isPair := splitPair(value)
		if !isPair {
			return false
		}
		if a.kind, a.from, a.to = accessCAS, l.valueID(pair[0]), l.valueID(pair[1]); a.rejected {
			a.kind = accessFailedCAS
		}
	default:
		return false
	}
	return true
}

func splitPair(array []byte) (pair [][]byte, ok bool) {
	pair, ok = appendElements(nil, array)
	return pair, ok && len(pair) == 2
}

func (r *register) without(exclude func(*access) bool) *register {
	return &register{key: r.key, accesses: slices.DeleteFunc(slices.Clone(r.accesses), exclude)}
}

// valuesPossibleAt returns what the key can have had when the access took place, by all answers before its own.
func (l *linKVRun) valuesPossibleAt(r *register, culprit *access) (values []int) {
	if len(l.values) > maxCandidateValues {
		return nil
	}
	others := r.without(func(a *access) bool { return a == culprit || a.invoked > culprit.done }).accesses
	for n := range l.values {
		substitute := &access{from: n, invoked: culprit.invoked, done: culprit.done}
		if first, result := firstNonlinearizable(append(others, substitute)); result == searchValid || result == searchInvalid && first.done > culprit.done {
			values = append(values, n)
		}
	}
	return values
}

// describeCulprit describes the reply that no order explains, and the values that the key could have had.
func (l *linKVRun) describeCulprit(culprit *access, possibleValues []int) string {
	op := &l.Ops[culprit.done]
	request, outcome := op.F, "succeeded"
	if op.F == "cas" && culprit.kind != accessRead { // otherwise the key did not exist
		request = fmt.Sprintf("cas from %s to %s", l.valueText(culprit.from), l.valueText(culprit.to))
	}
	switch {
	case culprit.rejected:
		outcome = "was rejected with " + op.Error.Name
	case op.F == "read":
		outcome = "returned " + l.valueText(culprit.from)
	}
	conflict := "no order of the earlier operations explains that"
	if len(possibleValues) > 0 {
		var values []string
		for _, n := range possibleValues {
			values = append(values, l.valueText(n))
		}
		conflict = "after the earlier replies the value could only be " + strings.Join(values, " or ")
	}
	return fmt.Sprintf("%s's %s at %s %s, but %s", l.node(culprit.done), request, l.at(culprit.done), outcome, conflict)
}

func (l *linKVRun) valueText(value int) string { return truncate(l.values[value]) }

// requireEvidence says whether there was anything to find. Where all reads show null, that explains what is wrong.
func (l *linKVRun) requireEvidence(violations *rule, j *judge) {
	writes, reads, nulls, observed := 0, 0, 0, false
	for _, r := range l.keys {
		for _, a := range r.accesses {
			if a.done == neverCompleted || a.rejected {
				continue
			}
			switch observed = observed || a.kind != accessWrite; a.kind {
			case accessRead:
				reads++
				if a.from == 0 {
					nulls++
				}
			default:
				writes++
			}
		}
	}
	if reads > 1 && reads == nulls {
		violations.summarize("all %d reads returned null, although writes had been acknowledged", reads)
	}
	switch {
	case writes == 0:
		j.markUntested("no write was acknowledged")
	case !observed:
		j.markUntested("no read succeeded")
	}
}

// visualize returns porcupine's page of what was done to a key that had a value. Its search is another one, exponential in the
// operations that never end: if it takes too many steps the page shows how far it came.
func (l *linKVRun) visualize(value int, accesses []*access) []byte {
	const maxSteps = 1 << 20
	clients, stepsLeft := interner{}, maxSteps
	var ops []porcupine.Operation
	for _, a := range accesses {
		client, _ := clients.intern(fmt.Append(nil, l.Ops[a.invoked].Process))
		ops = append(ops, porcupine.Operation{ClientId: client, Input: a, Call: int64(a.invoked), Return: int64(a.done), Metadata: l.node(a.invoked)})
	}
	model := l.porcupineModel(value)
	bounded := model
	bounded.Step = func(state, input, output any) (bool, any) {
		if stepsLeft--; stepsLeft < 0 {
			return false, state
		}
		return model.Step(state, input, output)
	}
	_, info := porcupine.CheckOperationsVerbose(bounded, ops, 0)
	var page bytes.Buffer
	if err := porcupine.Visualize(model, info, &page); err != nil {
		panic("check: " + err.Error()) // it is given numbers and texts
	}
	return page.Bytes()
}

// porcupineModel is a key that had a value, for porcupine.
func (l *linKVRun) porcupineModel(value int) porcupine.Model {
	return porcupine.Model{
		Init: func() any { return value },
		Step: func(state, input, _ any) (bool, any) {
			a := input.(*access)
			if after, ok := a.apply(state.(int)); ok {
				return true, after
			}
			return a.done == neverCompleted, state // it did not take place
		},
		DescribeOperation: func(input, _ any) string {
			a := input.(*access)
			op := &l.Ops[a.invoked]
			switch {
			case op.F == "read":
				return "read " + l.valueText(a.from)
			case op.F == "write":
				return "write " + l.valueText(a.to)
			}
			return fmt.Sprintf("cas %s to %s", l.valueText(a.from), l.valueText(a.to))
		},
		DescribeState:             func(state any) string { return l.valueText(state.(int)) },
		DescribeOperationMetadata: func(node any) string { return node.(string) },
	}
}
