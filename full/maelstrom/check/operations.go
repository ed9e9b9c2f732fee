package check

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"dongne/full/maelstrom/history"
)

// operations holds a run's history, and the derived data and options that all checkers need.
type operations struct {
	*history.Run
	partner      []int           // the index of the matching completion or invocation, or -1
	faults       []history.Fault // only the faults that affected a node or a link
	fresh        bool            // Options.Fresh
	maxStaleness time.Duration   // Options.Staleness
	models       []string        // Options.Models
	compat       bool            // Options.Compat
	unanswered   []request       // caches unansweredRequests; nil until it is needed
}

func newOperations(run *history.Run, o Options) *operations {
	faults := slices.DeleteFunc(run.Faults(), func(f history.Fault) bool { return !hasTargets(f) })
	return &operations{Run: run, partner: history.Completions(run.Ops), faults: faults,
		fresh: o.Fresh, maxStaleness: o.Staleness, models: o.Models, compat: o.Compat}
}

// isFaultFreeUntil reports whether no fault had started by the given time.
func (o *operations) isFaultFreeUntil(until time.Duration) bool {
	return len(o.faults) == 0 || until < o.faults[0].From
}

// faultFreeSince returns when the last fault before the given time ended. It returns 0 if there was
// no such fault, and the given time if a fault is still active then.
func (o *operations) faultFreeSince(at time.Duration) time.Duration {
	var since time.Duration
	for _, f := range o.faults {
		if f.From <= at {
			since = max(since, min(f.To, at))
		}
	}
	return since
}

// node returns the name of the node that received the operation whose invocation or completion is
// at index i.
func (o *operations) node(i int) string {
	if name := o.Ops[i].Node; name != "" {
		return name
	}
	if partner := o.partner[i]; partner >= 0 && o.Ops[partner].Node != "" {
		return o.Ops[partner].Node
	}
	return "the node of process " + strconv.Itoa(o.Ops[i].Process)
}

// at formats the time of the history's entry i for a reason.
func (o *operations) at(i int) string { return seconds(o.Ops[i].Time) }

// recordOpViolation records that the operation at index i breaks the rule r. The reason starts with
// the node, the given name of the operation and the time, as in "n1's read at 3 s", and continues
// with the formatted text.
func (o *operations) recordOpViolation(r *rule, i int, name, format string, args ...any) {
	r.record(o.node(i), "%s's %s at %s %s", o.node(i), name, o.at(i), fmt.Sprintf(format, args...))
}

// endTime returns when the operation invoked at i completed, or the end of the run if it never did.
func (o *operations) endTime(i int) time.Duration {
	if done := o.partner[i]; done >= 0 {
		return o.Ops[done].Time
	}
	return max(o.Elapsed, o.Ops[i].Time)
}

// succeeded reports whether the operation invoked at i completed with ok.
func (o *operations) succeeded(i int) bool {
	return o.partner[i] >= 0 && o.Ops[o.partner[i]].Type == history.OK
}

// timedOut is the error name of an operation that got no reply in time.
const timedOut = "net-timeout"

// describeFailure describes how an unsuccessful operation ended. done is -1 if it never ended.
func (o *operations) describeFailure(done int) string {
	if done < 0 {
		return "never got a reply"
	}
	switch op := o.Ops[done]; {
	case op.Error.Name == timedOut:
		return "timed out at " + o.at(done)
	case op.Error != (history.Error{}):
		text := strings.Trim(op.Error.Name+": "+op.Error.Text, ": ")
		return fmt.Sprintf("failed at %s (%s)", o.at(done), truncate(text))
	default:
		return fmt.Sprintf("failed at %s (%s)", o.at(done), truncate(cmp.Or(op.Exception, "no reason given")))
	}
}

// requireFinal reports the nodes on which no final operation of kind f succeeded. The reasons refer
// to the operation by the given name, such as "final read".
//
// In a run without faults, an error reply makes the run invalid. A timeout only makes the verdict
// unknown, because a busy machine can cause it. In a simulation, the machine's speed does not
// matter, so a timeout makes the run invalid too.
func (o *operations) requireFinal(j *judge, f, name string) {
	faultFree := len(o.faults) == 0 && o.Journal.Dropped == 0
	failed := j.newRule(name + "s")
	undecided := j.newDoubtRule(name + "s")
	var unchecked []string // nodes that received no final operation
	for _, node := range o.Nodes {
		i, isOK := o.findFinal(node, f)
		if i < 0 {
			unchecked = append(unchecked, node)
		}
		if i < 0 || isOK {
			continue
		}
		done := o.partner[i]
		if faultFree && (!o.gotNoReply(i) || o.Simulated) {
			failed.record(node, "%s's %s %s, although no fault had occurred",
				node, name, o.describeFailure(done))
		} else {
			undecided.record(node, "the final state of %s is unknown: its %s %s",
				node, name, o.describeFailure(done))
		}
	}
	switch len(unchecked) {
	case len(o.Nodes):
		j.markUnknown("the final state of the nodes is unknown: the run had no " + name)
	case 0:
	default:
		j.note("the final state of %s was not checked, because no client sent a %s there. "+
			"Use --concurrency 1n or more", joinAnd(unchecked), name)
	}
}

// findFinal returns the index of the invocation of a successful final operation of kind f on the
// node. If none succeeded, it returns the last attempt, or -1 if there was no attempt.
func (o *operations) findFinal(node, f string) (invoked int, isOK bool) {
	invoked = -1
	for i, op := range o.Invocations() {
		if !op.Final || op.F != f || o.node(i) != node {
			continue
		}
		invoked = i
		if o.succeeded(i) {
			return i, true
		}
	}
	return invoked, false
}

// seconds formats a duration for a reason, as in "1.5 s".
func seconds(duration time.Duration) string {
	millis := duration.Round(time.Millisecond).Milliseconds()
	return strconv.FormatFloat(float64(millis)/1000, 'f', -1, 64) + " s"
}

const (
	maxQuotedBytes = 80 // the length of a quoted value in a reason
	maxListed      = 5  // the number of values that a reason lists
)

// truncate shortens a value to maxQuotedBytes, so that a reason can quote it.
func truncate[T ~string | ~[]byte](text T) string {
	if len(text) <= maxQuotedBytes {
		return string(text)
	}
	return strings.ToValidUTF8(string(text[:maxQuotedBytes]), "") + "…"
}

// joinAnd returns "a, b and c", or "a, b, c, d, e and 7 more".
func joinAnd(items []string) string { return joinWith(items, "and") }

// joinWith is like joinAnd, with the given conjunction.
func joinWith(items []string, conjunction string) string {
	if len(items) > maxListed+1 {
		items = append(items[:maxListed:maxListed], fmt.Sprintf("%d more", len(items)-maxListed))
	}
	last := len(items) - 1
	if last < 1 {
		return strings.Join(items, "")
	}
	return strings.Join(items[:last], ", ") + " " + conjunction + " " + items[last]
}
