package check

import (
	"fmt"
	"strings"
)

const lateFew = 10 // one late message in so many changes no figure much

// run says what the run itself was short of, whatever nodes did: time, where its user ended it, and a machine that keeps up.
func (j *judge) run(ops *operations) {
	if ops.Interrupted {
		j.unclear(fmt.Sprintf("the run was interrupted after %s, and what would have come is not known", seconds(ops.Elapsed)))
	}
	timeouts := 0
	for _, op := range ops.ClientOps() {
		if op.Error.Name == timedOut {
			timeouts++
		}
	}
	var late []string
	lag, messages := ops.Lag, ops.Journal.Servers.Received
	if lag.Messages*lateFew > messages {
		late = append(late, fmt.Sprintf("%d of %d messages between nodes came more than %s late", lag.Messages, messages, seconds(lag.Allowed)))
	}
	if timeouts > 0 && lag.Worst > lag.Timeout/10 {
		late = append(late, fmt.Sprintf("%d of the requests timed out after %s, for which it may be to blame", timeouts, seconds(lag.Timeout)))
	}
	if late != nil {
		j.note("this machine was too slow for the run, which therefore proves little: the harness itself was up to %s late, and %s", seconds(lag.Worst),
			strings.Join(late, "; "))
	}
}
