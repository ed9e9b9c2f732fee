package check

import (
	"slices"
	"time"

	"dongne/full/internal/units"
	"dongne/full/maelstrom/history"
)

// settleTime is how long a node may need after a fault to retry and catch up.
const settleTime = 2 * time.Second

// checkProgress verifies that the nodes serve requests while no fault is active. Without this
// check, a node that rejects everything would pass, because it breaks no safety rule. In a
// simulation, a violation makes the run invalid. With real processes it only makes the verdict
// unknown, because a busy machine can cause it.
func checkProgress(ops *operations, j *judge) {
	newRule := j.newDoubtRule
	if ops.Simulated {
		newRule = func(subject string) *rule { return j.newRule(subject) }
	}
	unservedRequests, stoppedNodes, rejectingNodes := newRule("requests"), newRule("nodes"), newRule("nodes")
	writes := map[string][]int{} // the invocations, by node
	for i, op := range ops.Invocations() {
		if !ops.isUndisturbed(i) {
			continue
		}
		node := ops.node(i)
		if ops.gotNoReply(i) || op.Final && !ops.succeeded(i) {
			ops.recordOpViolation(unservedRequests, i, op.F, "%s, although no fault was active",
				ops.describeFailure(ops.partner[i]))
		} else if op.F != "read" {
			writes[node] = append(writes[node], i)
		}
	}
	healedAt := ops.faultFreeSince(ops.Elapsed)
	for _, node := range ops.Nodes {
		nodeWrites := writes[node]
		afterFaults := slices.DeleteFunc(slices.Clone(nodeWrites), func(i int) bool {
			return ops.Ops[i].Time < healedAt
		})
		failed := slices.DeleteFunc(slices.Clone(nodeWrites), ops.isDecided)
		if len(afterFaults) > 0 && !slices.ContainsFunc(afterFaults, ops.succeeded) {
			// Choose a write to show as the example. Prefer one that the bank did not reject for a
			// normal reason.
			undecided := func(i int) bool { return !ops.isDecided(i) }
			example := afterFaults[max(0, slices.IndexFunc(afterFaults, undecided))]
			stoppedNodes.record(node, "a node stopped accepting writes: none of %s on %s succeeded "+
				"after the last fault had ended. One %s",
				units.Count(len(afterFaults), "write"), node, ops.describeFailure(ops.partner[example]))
		} else if 2*len(failed) > len(nodeWrites) {
			rejectingNodes.record(node, "a node rejects most writes: %d of %s on %s failed "+
				"while no fault was active. The first %s",
				len(failed), units.Count(len(nodeWrites), "write"), node,
				ops.describeFailure(ops.partner[failed[0]]))
		}
	}
	if !ops.Simulated && unservedRequests.count+stoppedNodes.count+rejectingNodes.count > 0 {
		j.note("a lack of progress is invalid only in a simulation, because a busy machine can cause it")
	}
}

// isUndisturbed reports whether no fault was active during the operation invoked at i, or shortly
// before it.
func (o *operations) isUndisturbed(i int) bool {
	return !slices.ContainsFunc(o.faults, func(f history.Fault) bool {
		return f.From <= o.endTime(i) && o.Ops[i].Time < f.To+settleTime
	})
}

// isDecided reports whether the operation invoked at i succeeded, or is a bank request that was
// rejected for a normal reason, such as missing funds or a conflict with another payment.
func (o *operations) isDecided(i int) bool {
	reason := o.Ops[o.partner[i]].Error.Name
	return o.succeeded(i) || o.Workload == "bank" && (reason == bankRejection || reason == "txn-conflict")
}
