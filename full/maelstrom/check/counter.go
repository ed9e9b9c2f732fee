package check

import (
	"encoding/json"
	"fmt"
	"slices"
	"sort"
	"strconv"
	"time"

	"dongne/full/internal/units"
	"dongne/full/maelstrom/edn"
	"dongne/full/maelstrom/history"
	"dongne/full/maelstrom/rawjson"
)

// A counterRun holds the adds and reads of a counter history.
//
// The delta of each add is known, but not the moment at which it took effect, or whether an
// unacknowledged add took effect at all. A read must therefore return a sum between two bounds. It
// may include any add that was invoked before the read completed. If reads must be fresh, it must
// include every add that was acknowledged before the read was invoked. It never includes an add
// that got a definite error.
type counterRun struct {
	*operations
	// invoked lists the adds that may have taken effect, in order of invocation.
	invoked []addition
	// acked lists the acknowledged adds, in order of completion.
	acked []addition
	reads []counterRead // the successful reads, in order of completion
}

// An addition is an entry in the list counterRun.invoked or counterRun.acked. It has the delta of
// one add. It also has two running totals over the list, up to and including this entry: increases
// is the sum of the positive deltas, and decreases is the sum of the negative ones.
type addition struct {
	// The history index of the add's invocation (in invoked) or completion (in acked).
	at                   int
	delta                int64
	increases, decreases int64
}

// A counterRead is a successful read.
type counterRead struct {
	invoked, done int
	value         int64
	final         bool
}

func checkPNCounter(ops *operations, j *judge) upstreamResult { return checkCounter(ops, j, false) }
func checkGCounter(ops *operations, j *judge) upstreamResult  { return checkCounter(ops, j, true) }

// A CounterSummary compares the final reads of a counter with the sums that they may return.
type CounterSummary struct {
	FinalReads []int64
	Expected   string // "83", or "80 to 83 or 85" if the outcome of some adds is unknown
}

// checkCounter requires every read to return a sum that was possible at the time, and final reads
// to include every acknowledged add. If growOnly is set, no client may see the counter decrease.
func checkCounter(ops *operations, j *judge, growOnly bool) upstreamResult {
	c := newCounterRun(ops, j.newRule("reads"))
	finals := j.newRule("final reads", "wrong-sum")
	c.checkFinalReads(finals, j)
	if finals.count == 0 {
		c.checkFinalReadsAgree(finals)
	}
	c.checkBounds(j.newRule("reads", "impossible"))
	if growOnly {
		c.checkMonotonic(j.newRule("reads", "backwards"))
	}
	ops.requireFinal(j, "read", "final read")
	stalenessFields := c.checkStaleness(j)
	c.requireEvidence(j)
	j.counter = c.summary()
	upstream := c.upstream()
	upstream.fields = append(upstream.fields, stalenessFields...)
	return upstream
}

// summary returns the final reads and the acceptable sums. The sums follow upstream's rules if
// Options.Compat is set, and our rules otherwise.
func (c *counterRun) summary() *CounterSummary {
	s := &CounterSummary{Expected: c.acceptableSums(c.compat).String()}
	for _, r := range c.reads {
		if r.final {
			s.FinalReads = append(s.FinalReads, r.value)
		}
	}
	return s
}

func newCounterRun(ops *operations, malformed *rule) *counterRun {
	c := &counterRun{operations: ops}
	for i, op := range ops.ClientOps() {
		partner := ops.partner[i]
		switch {
		case op.F == "add" && op.Type == history.Invoke:
			// Skip an add that got a definite error, because it cannot have taken effect.
			if partner < 0 || ops.Ops[partner].Type == history.OK || !ops.Ops[partner].Error.Definite() {
				c.invoked = appendAddition(c.invoked, i, parseDelta(op.Value))
			}
		case op.Type != history.OK || partner < 0:
		case op.F == "add":
			c.acked = appendAddition(c.acked, i, parseDelta(ops.Ops[partner].Value))
		case op.F == "read":
			value, err := strconv.ParseInt(string(op.Value), 10, 64)
			if err != nil {
				ops.recordOpViolation(malformed, i, "read",
					"did not return an integer: it returned %s", truncate(op.Value))
				continue
			}
			final := op.Final || ops.Ops[partner].Final
			c.reads = append(c.reads, counterRead{partner, i, value, final})
		}
	}
	return c
}

// parseDelta parses a delta that the harness generated, which is always valid.
func parseDelta(value json.RawMessage) int64 {
	n, _ := rawjson.Integer(value)
	return n
}

func appendAddition(adds []addition, at int, delta int64) []addition {
	last := runningTotals(adds, len(adds))
	return append(adds, addition{
		at:        at,
		delta:     delta,
		increases: last.increases + max(delta, 0),
		decreases: last.decreases + min(delta, 0),
	})
}

// countBefore returns how many of the additions come before the given index in the history.
func countBefore(adds []addition, index int) int {
	return sort.Search(len(adds), func(i int) bool { return adds[i].at >= index })
}

// runningTotals returns the totals of the first count additions.
func runningTotals(adds []addition, count int) addition {
	if count == 0 {
		return addition{}
	}
	return adds[count-1]
}

// ackedSum returns the sum of the acknowledged adds.
func (c *counterRun) ackedSum() int64 {
	totals := runningTotals(c.acked, len(c.acked))
	return totals.increases + totals.decreases
}

// bounds returns the lowest and the highest sum that the read r may return, assuming that it must
// include the first numAcked acknowledged adds.
func (c *counterRun) bounds(r counterRead, numAcked int) (low, high int64) {
	possible := runningTotals(c.invoked, countBefore(c.invoked, r.done))
	certain := runningTotals(c.acked, numAcked)
	// The lowest sum has every possible decrease but only the certain increases. The highest sum
	// has every possible increase but only the certain decreases.
	return certain.increases + possible.decreases, certain.decreases + possible.increases
}

// checkBounds finds reads whose sum is impossible even for a stale read. It skips the final reads,
// which have a stricter check.
func (c *counterRun) checkBounds(violations *rule) {
	for _, r := range c.reads {
		if low, high := c.bounds(r, 0); !r.final && (r.value < low || r.value > high) {
			c.recordOpViolation(violations, r.done, "read", "returned %d, but the adds sent until then "+
				"can only sum to between %d and %d",
				r.value, low, high)
		}
	}
}

// checkMonotonic finds reads that returned less than the same process's previous read.
func (c *counterRun) checkMonotonic(violations *rule) {
	last := map[int]counterRead{}
	for _, r := range c.reads {
		process := c.Ops[r.done].Process
		if previous, ok := last[process]; ok && r.value < previous.value {
			violations.record(c.node(r.done),
				"the grow-only counter decreased: %s returned %d at %s and then %d at %s "+
					"to the same client (process %d)",
				c.node(r.done), previous.value, c.at(previous.done), r.value, c.at(r.done), process)
		}
		last[process] = r
	}
}

// checkFinalReads finds final reads with a wrong sum. A correct sum includes all acknowledged adds,
// and any subset of the adds whose outcome is unknown.
func (c *counterRun) checkFinalReads(violations *rule, j *judge) {
	expected, withRejected := c.acceptableSums(false), c.acceptableSums(true)
	for _, r := range c.reads {
		if !r.final || expected.contains(r.value) {
			continue
		}
		details := ""
		if len(expected) > 1 || expected[0].low != expected[0].high {
			details = fmt.Sprintf(" (with the adds whose outcome is unknown, the sum can be %s)", expected)
		}
		if withRejected.contains(r.value) {
			details += " (adds that were rejected with a definite error must not be counted)"
		}
		c.recordOpViolation(violations, r.done, "final read",
			"returned %d, but the acknowledged adds sum to %d%s",
			r.value, c.ackedSum(), details)
		difference := strconv.AppendInt(nil, expected.nearest(r.value)-r.value, 10)
		j.addMissing(Missing{Node: c.node(r.done), Value: difference, Read: r.done})
	}
	if !slices.ContainsFunc(c.reads, func(r counterRead) bool { return r.value != 0 }) && len(c.reads) > 1 {
		violations.summarize("all %d reads returned 0, but the acknowledged adds sum to %d",
			len(c.reads), c.ackedSum())
	}
}

// checkFinalReadsAgree finds final reads that differ, even if each is acceptable on its own.
func (c *counterRun) checkFinalReadsAgree(violations *rule) {
	var first *counterRead
	for i := range c.reads {
		r := &c.reads[i]
		switch {
		case !r.final:
		case first == nil:
			first = r
		case first.value != r.value:
			violations.record("", "the final reads disagree: %s returned %d at %s, but %s returned %d at %s",
				c.node(first.done), first.value, c.at(first.done), c.node(r.done), r.value, c.at(r.done))
			return
		}
	}
}

// staleness reports whether a read is stale, which means that its sum is possible only if the read
// missed an acknowledged add. If so, firstMissing is the index in c.acked of the latest add that
// can be the first one missed. age is the time from that add's acknowledgment until the read's
// invocation, so the read was at least that much out of date.
func (c *counterRun) staleness(r counterRead) (age time.Duration, firstMissing int, stale bool) {
	acked := countBefore(c.acked, r.invoked)
	canInclude := func(count int) bool {
		low, high := c.bounds(r, count)
		return low <= r.value && r.value <= high
	}
	firstMissing = acked
	for firstMissing > 0 && !canInclude(firstMissing) {
		firstMissing--
	}
	if firstMissing == acked || !canInclude(0) { // another rule covers impossible reads
		return 0, 0, false
	}
	return c.Ops[r.invoked].Time - c.Ops[c.acked[firstMissing].at].Time, firstMissing, true
}

// checkStaleness counts the stale reads, and returns the statistics for results.edn. If reads must
// be fresh, it records a violation for each read that is too stale. Otherwise it only adds a note.
// It omits the note if the run is not valid, because the missing adds might then be lost and not
// just late.
func (c *counterRun) checkStaleness(j *judge) edn.Map {
	violations := j.newRule("reads")
	count := 0
	var worst counterRead
	var worstAge time.Duration
	for _, r := range c.reads {
		age, firstMissing, stale := c.staleness(r)
		if !stale {
			continue
		}
		count++
		if age > worstAge {
			worst, worstAge = r, age
		}
		if c.fresh && age > c.maxStaleness && !r.final { // final reads have their own rule
			a := c.acked[firstMissing]
			problem := "is stale"
			if c.maxStaleness > 0 {
				problem += " by more than the allowed " + seconds(c.maxStaleness)
			}
			c.recordOpViolation(violations, r.done, "read", "%s: it returned %d, "+
				"as if it missed the add of %d that %s acknowledged at %s, %s earlier",
				problem, r.value, a.delta, c.node(a.at), c.at(a.at), seconds(age))
		}
	}
	if count > 0 && !c.fresh && j.verdict() == True {
		stalest := ""
		if worstAge >= time.Millisecond {
			stalest = fmt.Sprintf(". The stalest was %s's read at %s, which was at least %s out of date",
				c.node(worst.done), c.at(worst.done), seconds(worstAge))
		}
		j.note("%d of %s returned a stale value, which this workload allows%s",
			count, units.Count(len(c.reads), "read"), stalest)
	}
	return edn.Of("read-count", len(c.reads), "stale-count", count, "worst-stale-ms", worstAge.Milliseconds())
}

// requireEvidence marks the run as untested if no acknowledged add changed the counter, or if no
// read succeeded.
func (c *counterRun) requireEvidence(j *judge) {
	switch total := runningTotals(c.acked, len(c.acked)); {
	case len(c.acked) == 0:
		j.markUntested("no add was acknowledged")
	case total.increases == 0 && total.decreases == 0:
		j.markUntested("every acknowledged add had a delta of 0")
	case len(c.reads) == 0:
		j.markUntested("no read succeeded")
	}
}

// upstream returns the result of upstream's pn-counter checker. It checks only the final reads, and
// passes if there are none.
func (c *counterRun) upstream() upstreamResult {
	acceptable := c.acceptableSums(true)
	finals, ranges, errors := edn.Vector{}, edn.Vector{}, edn.Vector(nil)
	for _, op := range c.ClientOps() {
		if op.F != "read" || op.Type != history.OK || !op.Final {
			continue
		}
		finals = append(finals, edn.Raw(op.Value))
		value, err := strconv.ParseInt(string(op.Value), 10, 64)
		if err != nil || !acceptable.contains(value) {
			errors = append(errors, op.EDN())
		}
	}
	for _, v := range acceptable {
		ranges = append(ranges, edn.Vector{v.low, v.high})
	}
	fields := edn.Of("errors", nil)
	if errors != nil {
		fields = edn.Of("errors", errors)
	}
	fields = fields.With("final-reads", finals).With("acceptable", ranges)
	return upstreamResult{verdictOf(errors == nil), fields}
}

// acceptableSums returns the sums that a final read may return. Each includes all acknowledged
// adds, and some subset of the adds whose outcome is unknown. If withRejected is set, an add that
// got a definite error reply is treated as having an unknown outcome too, as upstream does.
func (c *counterRun) acceptableSums(withRejected bool) intervals {
	sums := intervals{{c.ackedSum(), c.ackedSum()}}
	for i, op := range c.Invocations() {
		done := c.partner[i]
		if op.F != "add" {
			continue
		}
		if done < 0 || c.Ops[done].Type == history.Info && (withRejected || !c.Ops[done].Error.Definite()) {
			sums = sums.unionShifted(parseDelta(op.Value))
		}
	}
	return sums
}
