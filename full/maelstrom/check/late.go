package check

import (
	"fmt"
	"strconv"
	"strings"

	"dongne/full/internal/units"
	"dongne/full/maelstrom/history"
)

// Late messages barely affect the measured latencies, as long as at most one message in every
// lateMessageRatio is late.
const lateMessageRatio = 10

// addRunConditions reports problems of the run that are not the nodes' fault: an interruption, or a
// machine that was too slow. It notes a slow machine only if the harness's delays could have
// affected the latency targets, a timeout or the staleness check.
func (j *judge) addRunConditions(ops *operations) {
	if ops.Interrupted {
		j.markUnknown(fmt.Sprintf("the run was interrupted after %s, so its results are incomplete",
			seconds(ops.Elapsed)))
	}
	timeouts := 0
	for _, op := range ops.ClientOps() {
		if op.Error.Name == timedOut && op.Error.Text == "" { // a text names another cause
			timeouts++
		}
	}
	var effects []string
	lag, messages := ops.Lag, ops.Journal.Servers.Received
	if HasChallengeSettings(ops.Run) && lag.Messages*lateMessageRatio > messages {
		effects = append(effects, fmt.Sprintf("%d of %d messages between nodes arrived more than %s late",
			lag.Messages, messages, seconds(lag.Allowed)))
	}
	if timeouts > 0 && lag.Worst > lag.Timeout/10 {
		effects = append(effects, fmt.Sprintf("%s timed out after %s, possibly because of that delay",
			units.Count(timeouts, "request"), seconds(lag.Timeout)))
	}
	if ops.maxStaleness > 0 && lag.Worst > ops.maxStaleness/10 && j.verdict() == False {
		effects = append(effects, "that delay can make reads stale")
	}
	if effects != nil {
		j.note("this machine was too slow, so the run proves little. The harness itself was up to %s late, and %s",
			seconds(lag.Worst), strings.Join(effects, ", and "))
	}
}

// HasChallengeSettings reports whether the latency targets of challenges 3d and 3e of Gossip
// Glomers (fly.io/dist-sys) apply. They apply to a broadcast run with 25 nodes, 100 ms of latency
// and at least 100 operations per second.
func HasChallengeSettings(run *history.Run) bool {
	number, _, _ := strings.Cut(run.Setting("rate"), " ")
	rate, _ := strconv.ParseFloat(number, 64)
	return run.Workload == "broadcast" && len(run.Nodes) == 25 && rate >= 100 &&
		run.Setting("latency") == "100ms, constant"
}
