// Package check computes the verdict of a run from its history. It implements the rules of Jepsen
// and upstream Maelstrom, and our own stricter rules. Its functions are pure.
//
// Start with [Check], which returns both verdicts in [Results]. The checks of a workload are in a
// file such as counter.go or kafka.go, and general.go has the checks that apply to all workloads.
package check

import (
	"fmt"
	"time"

	"dongne/maelstrom/edn"
	"dongne/maelstrom/history"
)

// A Verdict is what a checker says; the lowest of the parts is that of the whole.
type Verdict uint8

// False: what was promised did not hold. Unknown: nobody can say, as when nothing was put to the test.
const (
	False Verdict = iota
	Unknown
	True
)

// EDN returns true, false or :unknown, as Jepsen writes it.
func (v Verdict) EDN() any {
	switch v {
	case True:
		return true
	case False:
		return false
	}
	return edn.Keyword("unknown")
}

func (v Verdict) String() string { return [...]string{"false", "unknown", "true"}[v] }

// verdictOf is True if all is well, else False.
func verdictOf(valid bool) Verdict {
	if valid {
		return True
	}
	return False
}

// Options of Check.
type Options struct {
	Compat       bool    // upstream's verdict, with what it overlooks (specification section 9)
	Availability float64 // the least fraction of operations that must be ok; 0: any, 1: total
	NemesisAsked bool    // faults were wanted
	// Fresh: counters' reads must have everything that was acknowledged Staleness before them. Otherwise they need not
	// before the end, as upstream's counters are eventually consistent; how old they were is measured.
	Fresh     bool
	Staleness time.Duration
	Models    []string // of consistency, that transactions must keep; none: strict-serializable
	Wanted    int      // operations that clients were to make before the last phase; 0: any number

	// Causal and LoggedOnce add rules that only our own nodes have to follow. See builtin.go.
	Causal     bool `json:",omitempty"`
	LoggedOnce bool `json:",omitempty"`
	// Progress requires the nodes to accept writes while no fault is active. See progress.go.
	Progress bool `json:",omitempty"`
}

// Results are what is found in a run.
type Results struct {
	Valid       Verdict   // the verdict: ours, or with Options.Compat upstream's
	Ours        Verdict   // by our rules
	Upstream    Verdict   // by upstream's
	Vacuous     string    // why nothing was put to the test; "" if something was
	Reasons     []string  // why Ours is not True, a sentence each, the most telling first
	Fields      edn.Map   // results.edn
	Missing     []Missing // what nodes lack at the end
	Attachments []Attachment
	Options     Options // of Check

	Broken   []string        // names of the rules behind Reasons and the notes; see Rules
	Outcomes Outcomes        // by the same rules as Valid
	Counter  *CounterSummary // by the same rules as Valid; nil for other workloads
}

// Outcomes counts the clients' operations by how they ended.
type Outcomes struct{ OK, Failed, Unknown int }

// Notes returns the checkers' remarks, which do not affect the verdict.
func (r Results) Notes() edn.Vector {
	notes, _ := r.Fields.In("strict").Get("notes").(edn.Vector)
	return notes
}

// A upstreamResult is one of upstream's checkers' results.
type upstreamResult struct {
	valid  Verdict
	fields edn.Map // without :valid?
}

func (p upstreamResult) edn() edn.Map { return append(edn.Of("valid?", p.valid.EDN()), p.fields...) }

// checkers has for each workload what judges the operations: by our rules, into the judge, and by upstream's.
var checkers = map[string]func(*operations, *judge) upstreamResult{
	"echo":       checkEcho,
	"unique-ids": checkUniqueIDs,
	"broadcast":  checkBroadcast,
	"g-counter":  checkGCounter,
	"g-set":      checkGSet,
	"lin-kv":     checkLinKV,
	"pn-counter": checkPNCounter,
	"bank":       checkBank,
	"kafka":      checkKafka,

	"txn-list-append": checkTxnLists,
	"txn-rw-register": checkTxnRegisters,
}

func checkUnknownWorkload(ops *operations, j *judge) upstreamResult {
	problem := fmt.Sprintf("workload %q has no checker", ops.Workload)
	j.markUnknown(problem)
	return upstreamResult{Unknown, edn.Of("error", problem)}
}

// Check judges a run of one of the workloads
//   - echo: the value of an "echo" is what is sent, and when it is ok the body of the reply,
//   - unique-ids: the value of a "generate" that is ok is the id,
//   - broadcast: the value of a "broadcast" is the message, and of a "read" that is ok the array of messages,
//   - g-counter, pn-counter: the value of an "add" is the delta, and of a "read" that is ok the sum,
//   - g-set: the value of an "add" is the element, and of a "read" that is ok the array of elements,
//   - lin-kv: the value is the key and what belongs to it: of a "read" that is ok, and of a "write", a value, of a "cas" two,
//   - txn-list-append, txn-rw-register: the value of a "txn" is its micro-operations, when it is ok with what was read,
//   - bank: the value of a deed is what it was asked with, and of a "read" that is ok what each account has.
func Check(run *history.Run, o Options) Results {
	ops, j := newOperations(run, o), &judge{}
	ops.noteFewOperations(o.Wanted, j)
	j.addFindings(run)
	ops.checkUnanswered(j)
	counted := countOps(ops)
	counted.requireSuccess(o.NemesisAsked, j)
	checker := checkers[run.Workload]
	if checker == nil {
		checker = checkUnknownWorkload
	}
	workload := checker(ops, j)
	if o.Causal {
		checkCausalOrder(ops, j)
	}
	if o.LoggedOnce {
		checkLoggedOnce(ops, j)
	}
	if o.Progress {
		checkProgress(ops, j)
	}
	counted.requireAvailability(o.Availability, j)
	exposure := checkFaultExposure(ops, o.NemesisAsked, j)
	j.addRunConditions(ops)

	stats, available := counted.stats(), counted.availability(o.Availability)
	r := Results{Ours: j.verdict(), Upstream: min(stats.valid, available.valid, workload.valid), Vacuous: j.untestedReason, Reasons: j.reasons(),
		Missing: j.missing, Attachments: j.attachments, Options: o,
		Broken: j.brokenRules(), Outcomes: ops.countOutcomes(), Counter: j.counter}
	aborted := abortReason(run)
	if aborted != "" {
		r.Upstream = Unknown
	}
	r.Valid = r.Ours
	if o.Compat {
		r.Valid = r.Upstream
	}
	alwaysValid := edn.Of("valid?", true)
	r.Fields = edn.Of(
		"perf", edn.Of("latency-graph", alwaysValid, "rate-graph", alwaysValid, "valid?", true),
		"timeline", alwaysValid,
		"exceptions", exceptionsEDN(ops),
		"stats", stats.edn(),
		"availability", available.edn(),
		"net", counted.network(run.Journal),
		"workload", workload.edn(),
		"strict", j.edn(exposure),
		"upstream-valid?", r.Upstream.EDN(),
	)
	if aborted != "" {
		r.Fields = r.Fields.With("error", aborted)
	}
	// "valid?" comes last, where scripts look for it.
	r.Fields = r.Fields.With("findings", vector(run.Findings, findingEDN)).With("valid?", r.Valid.EDN())
	return r
}
