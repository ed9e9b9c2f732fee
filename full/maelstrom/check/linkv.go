package check

import (
	"bytes"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"dongne/full/maelstrom/edn"
	"dongne/full/maelstrom/history"

	"github.com/anishathalye/porcupine"
)

// A linKVRun holds the accesses to each key of a lin-kv history.
type linKVRun struct {
	*operations
	keys      []*register
	valueIDs  interner
	values    [][]byte // indexed by the number from valueIDs
	malformed []string // reasons that describe operations which are not valid in lin-kv
}

// A register is one key and the accesses that constrain its value, in order of invocation.
type register struct {
	key      []byte
	accesses []*access
	// The remaining fields are the result of the linearizability check. That check ignores the
	// accesses that were rejected with an error.
	result         searchResult
	culprit        *access // the first reply that no order explains, or nil
	possibleValues []int   // the values that the key could have had at the culprit
}

// checkLinKV requires every key to be linearizable. An operation with an unknown outcome may take
// effect at any time after its invocation, or never. A failed operation has no effect, and an
// unwritten key is null.
//
// An error reply such as key-does-not-exist also makes a claim about the key's value. If that claim
// cannot be true, checkLinKV adds a note but no violation.
func checkLinKV(ops *operations, j *judge) upstreamResult {
	l := newLinKVRun(ops)
	violations := j.newRule("keys", "not-linearizable")
	undecided := j.newDoubtRule("keys")
	falseErrors := &rule{subject: "keys"}
	for _, r := range l.keys {
		accepted := r.without(func(a *access) bool { return a.rejected })
		r.culprit, r.result = firstNonlinearizable(accepted.accesses)
		switch r.result {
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
			violations.record("", "key %s is not linearizable: %s",
				truncate(r.key), l.describeCulprit(r.culprit, r.possibleValues))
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

// upstream returns the result of Knossos, upstream's linearizability checker. Knossos accepts null
// as the result of any read, so it passes some keys that our rules reject.
func (l *linKVRun) upstream() upstreamResult {
	valid, results, failures := True, edn.Map{}, edn.Vector{}
	for _, r := range l.keys {
		result, details := r.result, edn.Map(nil)
		if result == searchInvalid {
			ignored := func(a *access) bool { return a.rejected || a.kind == accessRead && a.from == 0 }
			_, result = firstNonlinearizable(r.without(ignored).accesses)
			configs := edn.Vector{}
			for _, n := range r.possibleValues {
				configs = append(configs, edn.Of("model", edn.Of("value", edn.Raw(l.values[n]))))
			}
			details = edn.Of("op", l.Ops[r.culprit.done].EDN(), "configs", configs)
		}
		verdicts := map[searchResult]Verdict{searchValid: True, searchInvalid: False, searchGaveUp: Unknown}
		keyResult := upstreamResult{verdicts[result], details}
		valid = min(valid, keyResult.valid)
		if keyResult.valid != True {
			failures = append(failures, edn.Raw(r.key))
		}
		results = append(results, edn.Pair{Key: edn.Raw(r.key), Value: edn.Of(
			"linearizable", keyResult.edn(),
			"timeline", edn.Of("valid?", true),
			"valid?", keyResult.valid.EDN(),
		)})
	}
	return upstreamResult{valid, edn.Of("results", results, "failures", failures)}
}

// attachVisualization attaches a page that shows the last operations on a key, up to the culprit.
func (l *linKVRun) attachVisualization(accepted *register, culprit *access, j *judge) {
	if len(j.attachments) < maxVisualizedKeys {
		j.attach("independent/"+url.PathEscape(string(accepted.key))+"/linear.html",
			fmt.Sprintf("The longest valid order of the operations on key %s", truncate(accepted.key)),
			l.visualize(recentAccesses(accepted.accesses, culprit, minVisualizedOps)))
	}
}

const (
	maxVisualizedKeys  = 8
	minVisualizedOps   = 50
	maxCandidateValues = 16 // if a run has more distinct values, reasons omit the possible values
)

func newLinKVRun(ops *operations) *linKVRun {
	l := &linKVRun{operations: ops}
	// Intern null first, so that its number is 0.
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

// parseAccess converts the operation invoked at i to an access. It returns nil if the operation
// does not constrain the key's value, or is malformed.
func (l *linKVRun) parseAccess(i int) (key []byte, a *access) {
	op := &l.Ops[i]
	completion := &history.Op{Type: history.Info} // a missing completion is an unknown outcome
	a = &access{invoked: i, done: neverCompleted}
	if done := l.partner[i]; done >= 0 {
		completion, a.done = &l.Ops[done], done
	}
	value := op.Value
	switch {
	case completion.Type == history.OK && op.F == "read":
		value = completion.Value
	case completion.Type == history.OK:
	case completion.Error.Name == "key-does-not-exist" && op.F != "write",
		completion.Error.Name == "precondition-failed" && op.F == "cas":
		a.rejected = true
	case completion.Type == history.Fail || op.F == "read":
		return nil, nil
	default:
		a.done = neverCompleted
	}
	pair, isPair := splitPair(value)
	ok := isPair && l.parseArguments(a, op.F, pair[1], completion.Error.Name)
	if !ok {
		l.malformed = append(l.malformed, fmt.Sprintf("the operation at %s is not a lin-kv operation: %s %s",
			l.at(i), op.F, truncate(value)))
		return nil, nil
	}
	return pair[0], a
}

// parseArguments sets the kind and the values of an access. The argument value is the second
// element of the operation's pair [key, value]. parseArguments returns false if that element is
// malformed.
func (l *linKVRun) parseArguments(a *access, f string, value []byte, errorName string) bool {
	switch {
	case errorName == "key-does-not-exist": // equivalent to a read of null
	case f == "read":
		a.from = l.valueID(value)
	case f == "write":
		a.kind, a.to = accessWrite, l.valueID(value)
	case f == "cas":
		pair, isPair := splitPair(value)
		if !isPair {
			return false
		}
		a.kind = accessCAS
		a.from, a.to = l.valueID(pair[0]), l.valueID(pair[1])
		if a.rejected {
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

// valuesPossibleAt returns the values that a read in the culprit's place could have returned, given
// all earlier replies. It returns nil if there are too many values to try.
func (l *linKVRun) valuesPossibleAt(r *register, culprit *access) (values []int) {
	if len(l.values) > maxCandidateValues {
		return nil
	}
	others := r.without(func(a *access) bool { return a == culprit || a.invoked > culprit.done }).accesses
	for n := range l.values {
		substitute := &access{from: n, invoked: culprit.invoked, done: culprit.done}
		otherCulprit, result := firstNonlinearizable(append(others, substitute))
		if result == searchValid || result == searchInvalid && otherCulprit.done > culprit.done {
			values = append(values, n)
		}
	}
	return values
}

// describeCulprit describes the reply that no order explains, and the values that the key could have had.
func (l *linKVRun) describeCulprit(culprit *access, possibleValues []int) string {
	op := &l.Ops[culprit.done]
	request, outcome := op.F, "succeeded"
	if op.F == "cas" && culprit.kind != accessRead { // a cas on a missing key counts as a read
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
	return fmt.Sprintf("%s's %s at %s %s, but %s",
		l.node(culprit.done), request, l.at(culprit.done), outcome, conflict)
}

func (l *linKVRun) valueText(value int) string { return truncate(l.values[value]) }

// requireEvidence marks the run as untested if no write or no read succeeded. If all reads returned
// null, it replaces the violations with that simpler explanation.
func (l *linKVRun) requireEvidence(violations *rule, j *judge) {
	writes, reads, nulls := 0, 0, 0
	observed := false // a read or a cas succeeded
	for _, r := range l.keys {
		for _, a := range r.accesses {
			if a.done == neverCompleted || a.rejected {
				continue
			}
			observed = observed || a.kind != accessWrite
			switch a.kind {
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

// visualize returns an HTML page, rendered by package porcupine, that shows the accesses to a key.
// Porcupine runs its own search, whose cost is exponential in the number of operations that never
// complete. If that search exceeds maxSteps, the page shows how far it got.
func (l *linKVRun) visualize(initialValue int, accesses []*access) []byte {
	const maxSteps = 1 << 20
	clients, stepsLeft := interner{}, maxSteps
	var ops []porcupine.Operation
	for _, a := range accesses {
		client, _ := clients.intern(fmt.Append(nil, l.Ops[a.invoked].Process))
		ops = append(ops, porcupine.Operation{
			ClientId: client,
			Input:    a,
			Call:     int64(a.invoked),
			Return:   int64(a.done),
			Metadata: l.node(a.invoked),
		})
	}
	model := l.porcupineModel(initialValue)
	bounded := model
	bounded.Step = func(state, input, output any) (bool, any) {
		stepsLeft--
		if stepsLeft < 0 {
			return false, state
		}
		return model.Step(state, input, output)
	}
	_, info := porcupine.CheckOperationsVerbose(bounded, ops, 0)
	var page bytes.Buffer
	if err := porcupine.Visualize(model, info, &page); err != nil {
		panic("check: " + err.Error()) // numbers and strings always encode
	}
	return page.Bytes()
}

// porcupineModel returns the model of a register with the given initial value.
func (l *linKVRun) porcupineModel(initialValue int) porcupine.Model {
	return porcupine.Model{
		Init: func() any { return initialValue },
		Step: func(state, input, _ any) (bool, any) {
			a := input.(*access)
			if after, ok := a.apply(state.(int)); ok {
				return true, after
			}
			return a.done == neverCompleted, state // an access with an unknown outcome may have no effect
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
