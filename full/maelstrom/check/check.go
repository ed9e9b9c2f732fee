// Package check computes the verdict of a run from its history. It implements the rules of Jepsen
// and upstream Maelstrom, and our own stricter rules. Its functions are pure.
//
// Start with [Check], which returns both verdicts in [Results]. The checks of a workload are in a
// file such as counter.go or kafka.go, and general.go has the checks that apply to all workloads.
package check

import (
	"fmt"
	"time"

	"dongne/full/maelstrom/edn"
	"dongne/full/maelstrom/history"
)

// A Verdict is the result of a checker. Verdicts are ordered from False to True, and the verdict of
// a run is the minimum of its checkers' verdicts.
type Verdict uint8

// False means that a guarantee was violated. Unknown means that the history allows no conclusion,
// for example because the run tested nothing.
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

// verdictOf converts a bool to True or False.
func verdictOf(valid bool) Verdict {
	if valid {
		return True
	}
	return False
}

// Options configures Check. Reports store it as JSON under these field names.
type Options struct {
	Compat          bool    // use upstream's verdict, which misses some bugs (see compat_test.go)
	Availability    float64 // the minimum fraction of operations that must succeed, from 0 to 1
	FaultsRequested bool    `json:"NemesisAsked"` // the user requested faults
	// If Fresh is set, every read of a counter must include each add whose acknowledgment is older
	// than the duration Staleness. Otherwise only the final reads must include the acknowledged
	// adds, because upstream's counters are eventually consistent. In that case, stale reads are
	// counted but are not violations.
	Fresh      bool
	Staleness  time.Duration
	Models     []string // the consistency models for transactions; the default is strict-serializable
	PlannedOps int      `json:"Wanted"` // operations planned before the final phase; 0 for any number

	// Causal and LoggedOnce add rules that the workloads do not require. See builtin.go.
	Causal     bool `json:",omitempty"`
	LoggedOnce bool `json:",omitempty"`
	// Progress requires the nodes to accept writes while no fault is active. See progress.go.
	Progress bool `json:",omitempty"`
}

// Results holds the verdicts of a run and the evidence for them.
type Results struct {
	Valid       Verdict   // Strict, or Upstream if Options.Compat is set
	Strict      Verdict   // the verdict under our own, stricter rules
	Upstream    Verdict   // the verdict under upstream Maelstrom's rules
	Vacuous     string    // why the run tested nothing, or "" if it tested something
	Reasons     []string  // sentences on why Strict is not True, most informative first
	Fields      edn.Map   // the content of results.edn
	Missing     []Missing // the values that final reads did not return
	Attachments []Attachment
	Options     Options // the options that were passed to Check

	// Broken lists the names of the rules that produced a reason or a note. See Rules.
	Broken []string
	// Outcomes and Counter follow upstream's rules if Options.Compat is set, and our rules
	// otherwise. Counter is nil unless the workload is a counter.
	Outcomes Outcomes
	Counter  *CounterSummary
	// WrongRead is nil unless a bank returned balances that cannot result from the requests.
	WrongRead *WrongRead
}

// Outcomes counts the clients' operations by how they ended.
type Outcomes struct{ OK, Failed, Unknown int }

// Notes returns the checkers' remarks, which do not affect the verdict.
func (r Results) Notes() edn.Vector {
	notes, _ := r.Fields.In("strict").Get("notes").(edn.Vector)
	return notes
}

// An upstreamResult is the result of one of upstream's checkers.
type upstreamResult struct {
	valid  Verdict
	fields edn.Map // all fields except the key :valid?, which the method edn adds
}

func (p upstreamResult) edn() edn.Map { return append(edn.Of("valid?", p.valid.EDN()), p.fields...) }

// checkers maps each workload to its checker. A checker applies two sets of rules. It records
// violations of our rules in the judge, and it returns the result of upstream's rules.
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

// Check returns the verdicts of a run. The values of the operations depend on the workload:
//   - echo: an "echo" has the payload, and its ok completion has the body of the reply.
//   - unique-ids: an ok "generate" has the ID.
//   - broadcast: a "broadcast" has the message, and an ok "read" has the array of messages.
//   - g-counter, pn-counter: an "add" has the delta, and an ok "read" has the sum.
//   - g-set: an "add" has the element, and an ok "read" has the array of elements.
//   - lin-kv: the value is [key, v] for a "write" or an ok "read", and [key, [from, to]] for a
//     "cas".
//   - txn-list-append, txn-rw-register: a "txn" has its micro-operations, and its ok completion
//     includes the results of the reads.
//   - bank: a money operation has its request, and an ok "read" has the funds of each account.
func Check(run *history.Run, o Options) Results {
	ops, j := newOperations(run, o), &judge{}
	ops.noteFewOperations(o.PlannedOps, j)
	j.addFindings(run)
	ops.checkUnanswered(j)
	counted := countOps(ops)
	counted.requireSuccess(o.FaultsRequested, j)
	checker := checkers[run.Workload]
	if checker == nil {
		checker = checkUnknownWorkload
	}
	workloadResult := checker(ops, j)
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
	faultExposure := checkFaultExposure(ops, o.FaultsRequested, j)
	j.addRunConditions(ops)

	stats, available := counted.stats(), counted.availability(o.Availability)
	r := Results{
		Strict:      j.verdict(),
		Upstream:    min(stats.valid, available.valid, workloadResult.valid),
		Vacuous:     j.untestedReason,
		Reasons:     j.reasons(),
		Missing:     j.missing,
		Attachments: j.attachments,
		Options:     o,
		Broken:      j.brokenRules(),
		Outcomes:    ops.countOutcomes(),
		Counter:     j.counter,
		WrongRead:   j.wrongRead,
	}
	aborted := abortReason(run)
	if aborted != "" {
		r.Upstream = Unknown
	}
	r.Valid = r.Strict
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
		"workload", workloadResult.edn(),
		"strict", j.edn(faultExposure),
		"upstream-valid?", r.Upstream.EDN(),
	)
	if aborted != "" {
		r.Fields = r.Fields.With("error", aborted)
	}
	// "valid?" comes last, where scripts look for it.
	r.Fields = r.Fields.With("findings", vector(run.Findings, findingEDN)).With("valid?", r.Valid.EDN())
	return r
}
