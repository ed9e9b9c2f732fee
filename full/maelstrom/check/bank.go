package check

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"

	"dongne/full/maelstrom/edn"
	"dongne/full/maelstrom/history"
	"dongne/full/maelstrom/workload"
)

// bankRejection is the name of the error with which a bank rejects a request. A rejection is final,
// just like an ok reply: a retry of the request must get the same outcome.
const bankRejection = "precondition-failed"

// funds is an account's posted balance, and the part of it that is on hold.
type funds struct {
	Posted int64 `json:"posted"`
	Held   int64 `json:"held"`
}

func (f funds) available() int64 { return f.Posted - f.Held }

// balances are the funds of all accounts.
type balances [workload.BankAccounts]funds

func openingBalances() (b balances) {
	for i, amount := range workload.BankOpening() {
		b[i].Posted = amount
	}
	return b
}

func (b balances) total() (sum int64) {
	for _, f := range b {
		sum += f.Posted
	}
	return sum
}

// A bankRun holds the money operations and the reads of a bank history.
type bankRun struct {
	*operations
	moneyOps []*moneyOp // in order of their first invocation
	requests []*moneyOp // also has those whose attempts all definitely failed
	byID     map[string]*moneyOp
	numHolds int
	reads    []bankRead // the successful reads, in order of completion
	repeats  int        // invocations that repeat an earlier request
	steps    int        // the calls of canUndo so far
}

// A moneyOp is a request that moves or reserves money. It may be invoked several times, but it must
// have a single outcome and take effect at most once.
type moneyOp struct {
	kind         string
	id           string
	from, to     int // account numbers; a capture, void or refund copies them from its hold
	amount       int64
	hold         *moneyOp // the hold that a capture, void or refund refers to
	holdNumber   int      // holds are numbered from 0
	postedAmount int64    // the amount that it moves from the payer to the payee
	heldDelta    int64    // the change in the payer's held amount
	suspect      bool     // it would explain the first wrong read

	// The following integers are indexes in the history.
	invoked    int // the first invocation that may have taken effect
	done       int // the first completion with an outcome, or -1
	rejected   bool
	attempts   []int // all invocations
	ackedAt    []int // the completions that acknowledged it
	rejectedAt []int // the completions that rejected it
}

// isAcked and isUnknown report whether, at the end of the history, the request has been
// acknowledged or still has no outcome.
func (req *moneyOp) isAcked() bool   { return req.done >= 0 && !req.rejected }
func (req *moneyOp) isUnknown() bool { return req.done < 0 }

// A bankRead is a successful read of all balances.
type bankRead struct {
	invoked, done int
	balances
	final bool
}

// checkBank applies the rules of Jepsen's bank test: every read shows the same total, and no
// account is overdrawn, counting held funds as spent. It also applies these rules:
//   - A repeated request has a single outcome and a single effect.
//   - A hold is settled at most once.
//   - The final reads reflect the acknowledged requests.
//   - The whole history is strictly serializable.
func checkBank(ops *operations, j *judge) upstreamResult {
	b := newBankRun(ops)
	malformed := j.newRule("reads")
	torn := j.newRule("reads", "torn")
	overdrawn := j.newRule("reads", "overdrawn")
	settledTwice := j.newRule("holds", "ended-twice")
	b.parseReads(malformed)
	b.checkTotals(torn)
	b.checkOverdrafts(overdrawn)
	b.checkSettledOnce(settledTwice)
	badReads := malformed.count + torn.count + overdrawn.count
	// Apply the remaining rules only if the rules above found nothing. Otherwise they would report
	// the same bug again, and less clearly.
	if badReads+settledTwice.count == 0 {
		twoOutcomes := j.newRule("requests", "refused")
		finals := j.newRule("final reads", "wrong-effect")
		b.checkSingleOutcome(twoOutcomes)
		b.checkFinalReads(finals)
		if twoOutcomes.count+finals.count == 0 {
			b.checkSerializable(j)
		}
	}
	// A hold that was settled twice is already named, and leaves no correct balances to compare with.
	if j.verdict() == False && settledTwice.count == 0 {
		b.findWrongRead(j)
	}
	ops.requireFinal(j, "read", "final read")
	b.requireEvidence(j)
	// Upstream has no bank workload, so our own verdict also serves as the upstream verdict.
	return upstreamResult{j.verdict(), b.resultFields(badReads)}
}

func newBankRun(ops *operations) *bankRun {
	b := &bankRun{operations: ops, byID: map[string]*moneyOp{}}
	// The first pass adds the holds, and the second pass adds the other requests, which may refer
	// to a hold.
	for _, holdsPass := range []bool{true, false} {
		for i, op := range ops.Invocations() {
			var v workload.BankValue
			if op.F == "read" || (op.F == "hold") != holdsPass {
				continue
			}
			if json.Unmarshal(op.Value, &v) != nil { // the harness never generates invalid values
				continue
			}
			req := b.byID[v.ID]
			if req == nil {
				req = b.newMoneyOp(op.F, v)
				b.byID[v.ID] = req
				b.requests = append(b.requests, req)
			} else {
				b.repeats++
			}
			b.addAttempt(req, i)
		}
	}
	slices.SortFunc(b.requests, func(x, y *moneyOp) int { return x.attempts[0] - y.attempts[0] })
	b.moneyOps = slices.Clone(b.requests)
	// Drop the requests whose attempts all definitely failed.
	b.moneyOps = slices.DeleteFunc(b.moneyOps, func(req *moneyOp) bool { return req.invoked < 0 })
	slices.SortFunc(b.moneyOps, func(x, y *moneyOp) int { return cmp.Compare(x.invoked, y.invoked) })
	return b
}

func (b *bankRun) newMoneyOp(kind string, v workload.BankValue) *moneyOp {
	req := &moneyOp{
		kind:    kind,
		id:      v.ID,
		from:    parseAccount(v.From),
		to:      parseAccount(v.To),
		amount:  v.Amount,
		invoked: -1,
		done:    -1,
	}
	if h := b.byID[v.Hold]; v.Hold != "" && h != nil {
		req.hold, req.from, req.to, req.amount = h, h.from, h.to, h.amount
	}
	switch kind {
	case "transfer":
		req.postedAmount = req.amount
	case "hold":
		req.heldDelta, req.holdNumber = req.amount, b.numHolds
		b.numHolds++
	case "capture":
		req.postedAmount, req.heldDelta = req.amount, -req.amount
	case "void":
		req.heldDelta = -req.amount
	case "refund":
		req.postedAmount = -req.amount
	}
	return req
}

// parseAccount converts an account name that the harness generated to its number.
func parseAccount(name string) int {
	n, _ := strconv.Atoi(name)
	return min(max(n, 0), workload.BankAccounts-1)
}

// addAttempt records the invocation of req at index i, and its outcome. It ignores an attempt that
// definitely failed before the bank made a decision.
func (b *bankRun) addAttempt(req *moneyOp, i int) {
	req.attempts = append(req.attempts, i)
	done := b.partner[i]
	var completion *history.Op
	if done >= 0 {
		completion = &b.Ops[done]
	}
	decided := false
	switch {
	case completion == nil:
	case completion.Type == history.OK:
		req.ackedAt = append(req.ackedAt, done)
		decided = true
	case completion.Error.Name == bankRejection:
		req.rejectedAt = append(req.rejectedAt, done)
		decided = true
	case completion.Type == history.Fail:
		return
	}
	if req.invoked < 0 {
		req.invoked = i
	}
	if decided && (req.done < 0 || done < req.done) {
		req.done, req.rejected = done, completion.Type != history.OK
	}
}

// parseReads fills in b.reads, and records a violation for each malformed read.
func (b *bankRun) parseReads(violations *rule) {
	for i, op := range b.ClientOps() {
		if op.Type != history.OK || op.F != "read" || b.partner[i] < 0 {
			continue
		}
		read := bankRead{invoked: b.partner[i], done: i, final: op.Final}
		if problem := read.parse(op.Value); problem != "" {
			b.recordOpViolation(violations, i, "read", "%s: it returned %s", problem, truncate(op.Value))
			continue
		}
		b.reads = append(b.reads, read)
	}
}

// parse fills in the balances from a read's value. It returns a description of the problem if the
// value is malformed, and otherwise "".
func (r *bankRead) parse(value json.RawMessage) string {
	var byAccount map[string]*funds
	dec := json.NewDecoder(bytes.NewReader(value))
	dec.DisallowUnknownFields()
	if dec.Decode(&byAccount) != nil {
		return "did not return balances"
	}
	for i := range r.balances {
		f := byAccount[strconv.Itoa(i)]
		if f == nil {
			return fmt.Sprintf("is missing account %d", i)
		}
		r.balances[i] = *f
	}
	if len(byAccount) > len(r.balances) {
		return "contains an account that does not exist"
	}
	return ""
}

// checkTotals finds reads whose balances do not add up to the opening total.
func (b *bankRun) checkTotals(violations *rule) {
	want := openingBalances().total()
	for _, r := range b.reads {
		if sum := r.total(); sum != want {
			b.recordOpViolation(violations, r.done, r.name(),
				"returned a total of %d, but the bank holds %d: "+
					"the balances by account were %s",
				sum, want, r.balances)
		}
	}
}

func (r *bankRead) name() string {
	if r.final {
		return "final read"
	}
	return "read"
}

// String lists each account's posted balance and held amount, in order.
func (b balances) String() string {
	text := ""
	for i, f := range b {
		text += fmt.Sprintf(" %d:%d", i, f.Posted)
		if f.Held != 0 {
			text += fmt.Sprintf("(%d held)", f.Held)
		}
	}
	return text[1:]
}

// checkOverdrafts finds reads in which an available or held amount is negative.
func (b *bankRun) checkOverdrafts(violations *rule) {
	for _, r := range b.reads {
		i := slices.IndexFunc(r.balances[:], func(f funds) bool { return f.available() < 0 || f.Held < 0 })
		if i >= 0 {
			f := r.balances[i]
			b.recordOpViolation(violations, r.done, r.name(),
				"shows that account %d is overdrawn: its balance is %d, with %d on hold",
				i, f.Posted, f.Held)
		}
	}
}

// checkSingleOutcome finds requests that were acknowledged in one attempt and rejected in another.
func (b *bankRun) checkSingleOutcome(violations *rule) {
	for _, req := range b.moneyOps {
		if len(req.ackedAt) > 0 && len(req.rejectedAt) > 0 {
			ackedAt, rejectedAt := req.ackedAt[0], req.rejectedAt[0]
			violations.record("",
				"%s %s has two outcomes: %s acknowledged it at %s, and %s rejected it at %s",
				req.kind, req.id, b.node(ackedAt), b.at(ackedAt), b.node(rejectedAt), b.at(rejectedAt))
		}
	}
}

// checkSettledOnce finds holds that were both captured and voided, or that were captured, voided or
// refunded twice.
func (b *bankRun) checkSettledOnce(violations *rule) {
	type settlement struct {
		hold     *moneyOp
		refunded bool
	}
	first := map[settlement]*moneyOp{}
	for _, req := range b.moneyOps {
		if req.hold == nil || !req.isAcked() {
			continue
		}
		key := settlement{req.hold, req.kind == "refund"}
		if previous := first[key]; previous != nil {
			describe := func(req *moneyOp) string {
				return fmt.Sprintf("%s acknowledged %s %s at %s",
					b.node(req.done), req.kind, req.id, b.at(req.done))
			}
			violations.record("", "hold %s was settled twice: %s, and %s",
				req.hold.id, describe(previous), describe(req))
			continue
		}
		first[key] = req
	}
}

// effectOn returns the changes that a successful request makes to an account's posted and held
// amounts.
func (req *moneyOp) effectOn(account int) (posted, held int64) {
	switch account {
	case req.from:
		return -req.postedAmount, req.heldDelta
	case req.to:
		return req.postedAmount, 0
	}
	return 0, 0
}

// checkFinalReads finds final reads with wrong balances. Correct balances result from applying each
// acknowledged request once, and any subset of the requests whose outcome is unknown.
func (b *bankRun) checkFinalReads(violations *rule) {
	for _, r := range b.reads {
		if !r.final || r.total() != openingBalances().total() { // checkTotals reports a wrong total
			continue
		}
		if _, problem := b.findWrongAccount(r.balances, len(b.Ops), len(b.Ops)); problem != "" {
			b.recordOpViolation(violations, r.done, "final read", "%s", problem)
		}
	}
}

// findWrongAccount returns the first account with impossible funds in a read that lasted from the
// index invoked to the index done. The problem is "" if there is no such account.
func (b *bankRun) findWrongAccount(read balances, invoked, done int) (account int, problem string) {
	for i, f := range read {
		posted, held := b.possibleFunds(i, invoked, done)
		// Compare the posted balance first. If it is correct, compare the held amount.
		got, field, want := f.Posted, "balance", posted
		if want.contains(got) {
			got, field, want = f.Held, "held amount", held
		}
		if !want.contains(got) {
			return i, fmt.Sprintf("is wrong about account %d: its %s is %d, "+
				"but the acknowledged requests result in %s", i, field, got, want)
		}
	}
	return 0, ""
}

// possibleFunds returns the sets of posted and held amounts that a correct bank could show for an
// account between two indexes of the history.
func (b *bankRun) possibleFunds(account, invoked, done int) (posted, held intervals) {
	initial := openingBalances()[account]
	posted, held = intervals{{initial.Posted, initial.Posted}}, intervals{{initial.Held, initial.Held}}
	for _, req := range b.moneyOps {
		postedChange, heldChange := req.effectOn(account)
		switch {
		case req.rejected || req.invoked > done:
		case req.isAcked() && req.done < invoked:
			posted, held = posted.shifted(postedChange), held.shifted(heldChange)
		case postedChange != 0 || heldChange != 0:
			posted, held = posted.unionShifted(postedChange), held.unionShifted(heldChange)
		}
	}
	return posted, held
}

// markBankOpsSucceeded relaxes the rule that each kind of operation must succeed at least once. If
// the bank acknowledged or rejected any money operation, it marks every kind of money operation as
// succeeded. Some kinds are so rare, or so often rejected for a good reason, that even a correct
// bank may never acknowledge one.
func markBankOpsSucceeded(ops *operations, succeeded map[string]bool) {
	decided := false
	for _, op := range ops.ClientOps() {
		decided = decided || op.F != "read" && (op.Type == history.OK || op.Error.Name == bankRejection)
	}
	for _, f := range []string{"transfer", "hold", "capture", "void", "refund"} {
		succeeded[f] = decided
	}
}

// requireEvidence marks the run as untested if it has no acknowledged request or no successful
// read.
func (b *bankRun) requireEvidence(j *judge) {
	switch {
	case !slices.ContainsFunc(b.moneyOps, (*moneyOp).isAcked):
		j.markUntested("no transfer or hold was acknowledged")
	case len(b.reads) == 0:
		j.markUntested("no read succeeded")
	}
}

// resultFields returns the fields of Jepsen's bank checker, and some of our own.
func (b *bankRun) resultFields(badReads int) edn.Map {
	var acked, rejected, unknown, holds int
	for _, req := range b.moneyOps {
		switch {
		case req.isUnknown():
			unknown++
		case req.rejected:
			rejected++
		default:
			acked++
		}
		if req.kind == "hold" && req.isAcked() {
			holds++
		}
	}
	return edn.Of(
		"reads-ok", len(b.reads),
		"error-count", badReads,
		"total-amount", openingBalances().total(),
		"done-count", acked,
		"refused-count", rejected,
		"unknown-count", unknown,
		"hold-count", holds,
		"repeat-count", b.repeats,
	)
}
