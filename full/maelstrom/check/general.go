package check

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
	"unicode"

	"dongne/full/internal/units"
	"dongne/full/maelstrom/edn"
	"dongne/full/maelstrom/history"
)

// This file has the checks that apply to all workloads.

// opCounts counts the clients' operations. The maps are keyed by the kind of operation, such as
// "read", which Jepsen calls the function (history.Op.F).
type opCounts struct {
	invoked   int
	all       completionCounts
	byF       map[string]*completionCounts
	succeeded map[string]bool // whether any operation of the kind succeeded; see markBankOpsSucceeded

	rejectedAdds int // a counter's adds that got the error bankRejection
}

// completionCounts counts completions, indexed by history.Type.
type completionCounts [history.Info + 1]int

func (c completionCounts) total() int { return c[history.OK] + c[history.Fail] + c[history.Info] }

func countOps(ops *operations) opCounts {
	c := opCounts{byF: map[string]*completionCounts{}, succeeded: map[string]bool{}}
	for _, op := range ops.ClientOps() {
		if op.Type == history.Invoke {
			c.invoked++
			continue
		}
		if c.byF[op.F] == nil {
			c.byF[op.F] = &completionCounts{}
		}
		c.byF[op.F][op.Type]++
		// The kafka workload crashes its clients on purpose, so a crash counts as a success.
		c.succeeded[op.F] = c.succeeded[op.F] || op.Type == history.OK || op.F == "crash"
		c.all[op.Type]++
		if op.F == "add" && op.Error.Name == bankRejection && ops.Workload != "g-set" {
			c.rejectedAdds++
		}
	}
	if ops.Workload == "bank" {
		markBankOpsSucceeded(ops, c.succeeded)
	}
	return c
}

// A compare-and-set (cas) in the lin-kv workload expects one of five values, chosen at random, so
// it usually fails. With fewer than minCASAttempts attempts, all of them might fail by chance.
const minCASAttempts = 40

// mayFailByChance reports whether there were too few attempts of the operation f to expect a
// success. That can only be true for a cas. The number of attempts is the number of definite
// failures. If there are no definite failures, it is the number of all completions.
func (c completionCounts) mayFailByChance(f string) bool {
	return f == "cas" && cmp.Or(c[history.Fail], c.total()) < minCASAttempts
}

// requireSuccess requires every kind of operation to succeed at least once, unless another rule
// already explains the failures. If faults were requested, they may have caused the failures, so a
// violation makes the verdict unknown and not invalid.
func (c opCounts) requireSuccess(faultsRequested bool, j *judge) {
	var failures []string
	for _, f := range slices.Sorted(maps.Keys(c.byF)) {
		completions := c.byF[f]
		// A counter may be a ledger whose limits reject every deposit. That is no bug, and
		// counterRun.requireEvidence reports that the run tested nothing.
		isLimited := f == "add" && c.rejectedAdds == completions.total()
		if !c.succeeded[f] && !isLimited && !completions.mayFailByChance(f) {
			failures = append(failures, fmt.Sprintf("no %s succeeded in %s",
				f, units.Count(completions.total(), "attempt")))
		}
	}
	switch {
	case len(failures) == 0 || j.verdict() == False:
	case faultsRequested:
		j.markUntested("%s", joinAnd(failures))
	default:
		j.markInvalid("every kind of operation must succeed at least once: " + joinAnd(failures))
	}
	if c.invoked == 0 {
		j.markUntested("clients made no requests")
	} else if c.all[history.OK] == 0 {
		j.markUntested("no operation succeeded in %s", units.Count(c.invoked, "attempt"))
	}
}

// requireAvailability requires a fraction of the operations to succeed. The deliberate crashes of
// kafka's clients send no request, so they do not count.
func (c opCounts) requireAvailability(minFraction float64, j *judge) {
	requested := c.invoked
	if crashes := c.byF["crash"]; crashes != nil {
		requested -= crashes.total()
	}
	if float64(c.all[history.OK]) < minFraction*float64(requested) {
		j.markInvalid(fmt.Sprintf(
			"availability is too low: only %d of %s succeeded, but --availability requires %.6g%%",
			c.all[history.OK], units.Count(requested, "operation"), 100*minFraction))
	}
}

// countOutcomes counts how operations ended. Upstream's clients of some workloads record a definite
// error reply as an unknown outcome, but our rules treat it as a failure.
func (o *operations) countOutcomes() Outcomes {
	var c Outcomes
	for _, op := range o.ClientOps() {
		switch {
		case op.Type == history.Invoke:
		case op.Type == history.OK:
			c.OK++
		case op.Type == history.Fail, op.Error.Definite() && !o.compat:
			c.Failed++
		default:
			c.Unknown++
		}
	}
	return c
}

// addFindings reports the problems that the harness observed while the nodes ran. A finding that
// violates the protocol makes the run invalid. Any other finding is called legal, and becomes a
// note. Findings with the same cause are reported once.
func (j *judge) addFindings(run *history.Run) {
	rules := map[string]*rule{}
	var legal []*rule
	for _, f := range run.Findings {
		cause := string(f.Kind)
		if !f.Kind.Legal() {
			cause += causeOf(f)
		}
		if rules[cause] == nil && f.Kind.Legal() {
			rules[cause] = &rule{}
			legal = append(legal, rules[cause])
		} else if rules[cause] == nil {
			rules[cause] = j.newRule("", string(f.Kind))
		}
		text := f.Text
		if !strings.HasPrefix(text, f.Node) {
			text = f.Node + ": " + text
		}
		rules[cause].record(f.Node, "at %s, %s", seconds(f.Time), text)
		rules[cause].count += f.More
	}
	for _, r := range legal {
		j.note("%s", r)
	}
}

// causeOf returns a key that is equal for findings with the same cause. The key is the finding's
// text before the first colon, without the node's name and without digits.
func causeOf(f history.Finding) string {
	cause, _, _ := strings.Cut(strings.ReplaceAll(f.Text, f.Node, ""), ":")
	return strings.Map(func(r rune) rune {
		if unicode.IsDigit(r) {
			return -1
		}
		return r
	}, cause)
}

func findingEDN(f history.Finding) any {
	return edn.Of("node", f.Node, "kind", edn.Keyword(f.Kind), "text", f.Text, "time", int64(f.Time))
}

// checkFaultExposure counts the operations that overlapped a fault, and returns the counts for
// results.edn. If the faults had no effect, it adds a note or marks the run as untested.
func checkFaultExposure(ops *operations, faultsRequested bool, j *judge) edn.Map {
	during, outside := 0, 0
	for i, op := range ops.Invocations() {
		overlapsOp := func(f history.Fault) bool { return overlaps(f, op.Time, ops.endTime(i)) }
		if slices.ContainsFunc(ops.faults, overlapsOp) {
			during++
		} else {
			outside++
		}
	}
	switch dropped := ops.Journal.Dropped; {
	case faultsRequested && len(ops.faults) == 0:
		j.markUntested("--nemesis was set, but no fault partitioned, killed or paused a node")
	case len(ops.faults) > 0 && during == 0:
		j.note("no operation was in progress during a fault, so the faults tested little")
	case dropped == 0 && slices.ContainsFunc(ops.faults, isPartition):
		j.note("the partitions dropped no messages, so they had no effect on the nodes")
	case ops.StoreLosses != nil && ops.StoreLosses.Acks == 0:
		j.note("no acknowledgment from a store was lost, so a write that is applied twice " +
			"could go unnoticed. Run longer, with --nemesis lost-reply")
	}
	return edn.Of(
		"faults", len(ops.faults),
		"dropped-messages", ops.Journal.Dropped,
		"ops-during-faults", during,
		"ops-outside", outside,
	)
}

// wasKilledOrPaused reports whether the node was killed or paused at any time between from and to.
func wasKilledOrPaused(faults []history.Fault, node string, from, to time.Duration) bool {
	return slices.ContainsFunc(faults, func(f history.Fault) bool {
		return (f.Name == "kill" || f.Name == "pause") &&
			overlaps(f, from, to) && slices.Contains(f.Targets().Nodes, node)
	})
}

func isPartition(f history.Fault) bool { return f.Name == "partition" || f.Name == "store-partition" }

func overlaps(f history.Fault, from, to time.Duration) bool { return from <= f.To && f.From <= to }

// hasTargets reports whether a fault affected any node or link.
func hasTargets(f history.Fault) bool {
	t := f.Targets()
	cutLinks := slices.Concat(slices.Collect(maps.Values(t.Cut))...)
	return t.Word != "" || len(t.Nodes) > 0 || len(cutLinks) > 0
}
