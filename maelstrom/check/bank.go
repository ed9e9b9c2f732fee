package check

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"

	"dongne/maelstrom/edn"
	"dongne/maelstrom/history"
	"dongne/maelstrom/workload"
)

// bankRejection is the error that answers what cannot be done: a bank's word, as an ok is.
const bankRejection = "precondition-failed"

// funds are what an account has, and how much of it is held.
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

// bankRun is what a history says of a bank.
type bankRun struct {
	*operations
	moneyOps []*moneyOp // by the first time that each was asked for
	byID     map[string]*moneyOp
	numHolds int
	reads    []bankRead // ok, by completion
	repeats  int        // deeds asked for again
}

// A moneyOp moves or reserves money. However often it is asked for, it has one effect at most, and one outcome.
type moneyOp struct {
	kind         string
	id           string
	from, to     int // accounts; for capture, void and refund those of the hold
	amount       int64
	hold         *moneyOp // of capture, void and refund
	holdNumber   int      // of a hold, from 0
	postedAmount int64    // from payer to payee, if it happens
	heldDelta    int64    // of what the payer has

	invoked    int // the first time, in the history; of those that may have been taken
	done       int // the first time that the outcome was said; -1: never
	rejected   bool
	okAt       []int // completions
	rejectedAt []int // "
}

// isAcked and unsure say what is known when all is over.
func (d *moneyOp) isAcked() bool   { return d.done >= 0 && !d.rejected }
func (d *moneyOp) isUnknown() bool { return d.done < 0 }

// bankRead is an ok read.
type bankRead struct {
	invoked, done int
	balances
	final bool
}

// checkBank wants what Jepsen's test of a bank wants: every read shows the same total, and no account that has paid more
// than it had, with what is held counted as paid. And more: a deed has one outcome and one effect however often it is asked
// for; a hold ends once; final reads show what was acknowledged; and all operations together are strictly serializable.
func checkBank(ops *operations, j *judge) upstreamResult {
	b := newBankRun(ops)
	malformed, torn := j.newRule("reads"), j.newRule("reads", "torn")
	overdrawn, settledTwice := j.newRule("reads", "overdrawn"), j.newRule("holds", "ended-twice")
	b.parseReads(malformed)
	b.checkTotals(torn)
	b.checkOverdrafts(overdrawn)
	b.checkSettledOnce(settledTwice)
	badReads := malformed.count + torn.count + overdrawn.count
	if badReads+settledTwice.count == 0 { // otherwise it is known what is wrong, in clearer words
		twoOutcomes, finals := j.newRule("requests", "refused"), j.newRule("final reads", "wrong-effect")
		b.checkSingleOutcome(twoOutcomes)
		b.checkFinalReads(finals)
		if twoOutcomes.count+finals.count == 0 {
			b.checkSerializable(j)
		}
	}
	ops.requireFinal(j, "read", "final read")
	b.requireEvidence(j)
	return upstreamResult{j.verdict(), b.resultFields(badReads)} // upstream has no bank: its word is ours
}

func newBankRun(ops *operations) *bankRun {
	b := &bankRun{operations: ops, byID: map[string]*moneyOp{}}
	for _, holds := range []bool{true, false} { // holds first: others refer to them
		for i, op := range ops.Invocations() {
			var v workload.BankValue
			if op.F == "read" || (op.F == "hold") != holds ||
				json.Unmarshal(op.Value, &v) != nil { // the harness makes none such
				continue
			}
			d := b.byID[v.ID]
			if d == nil {
				d = b.newMoneyOp(op.F, v)
				b.byID[v.ID] = d
				b.moneyOps = append(b.moneyOps, d)
			} else {
				b.repeats++
			}
			b.addAttempt(d, i)
		}
	}
	b.moneyOps = slices.DeleteFunc(b.moneyOps, func(d *moneyOp) bool { return d.invoked < 0 })
	slices.SortFunc(b.moneyOps, func(x, y *moneyOp) int { return cmp.Compare(x.invoked, y.invoked) })
	return b
}

func (b *bankRun) newMoneyOp(kind string, v workload.BankValue) *moneyOp {
	d := &moneyOp{kind: kind, id: v.ID, from: parseAccount(v.From), to: parseAccount(v.To), amount: v.Amount, invoked: -1, done: -1}
	if h := b.byID[v.Hold]; v.Hold != "" && h != nil {
		d.hold, d.from, d.to, d.amount = h, h.from, h.to, h.amount
	}
	switch kind {
	case "transfer":
		d.postedAmount = d.amount
	case "hold":
		d.heldDelta, d.holdNumber = d.amount, b.numHolds
		b.numHolds++
	case "capture":
		d.postedAmount, d.heldDelta = d.amount, -d.amount
	case "void":
		d.heldDelta = -d.amount
	case "refund":
		d.postedAmount = -d.amount
	}
	return d
}

// parseAccount returns the number of an account that the harness named.
func parseAccount(name string) int {
	n, _ := strconv.Atoi(name)
	return min(max(n, 0), workload.BankAccounts-1)
}

// addAttempt notes that a deed was asked for. An answer that says that nothing was decided makes it as if it had not been.
func (b *bankRun) addAttempt(d *moneyOp, i int) {
	done := b.partner[i]
	var completion *history.Op
	if done >= 0 {
		completion = &b.Ops[done]
	}
	decided := false
	switch {
	case completion == nil:
	case completion.Type == history.OK:
		d.okAt = append(d.okAt, done)
		decided = true
	case completion.Error.Name == bankRejection:
		d.rejectedAt = append(d.rejectedAt, done)
		decided = true
	case completion.Type == history.Fail:
		return
	}
	if d.invoked < 0 {
		d.invoked = i
	}
	if decided && (d.done < 0 || done < d.done) {
		d.done, d.rejected = done, completion.Type != history.OK
	}
}

// parseReads parses the reads, and says which show something else than funds of the accounts.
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

// parse returns what is wrong with the value of a read; "": nothing.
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
			b.recordOpViolation(violations, r.done, r.name(), "returned a total of %d, but the bank holds %d: "+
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

// String shows the accounts in order: what each has, and of that what is held.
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
			b.recordOpViolation(violations, r.done, r.name(), "shows that account %d is overdrawn: its balance is %d, with %d on hold",
				i, f.Posted, f.Held)
		}
	}
}

// checkSingleOutcome finds requests that were acknowledged in one attempt and rejected in another.
func (b *bankRun) checkSingleOutcome(violations *rule) {
	for _, d := range b.moneyOps {
		if len(d.okAt) > 0 && len(d.rejectedAt) > 0 {
			yes, no := d.okAt[0], d.rejectedAt[0]
			violations.record("", "%s %s has two outcomes: %s acknowledged it at %s, and %s rejected it at %s",
				d.kind, d.id, b.node(yes), b.at(yes), b.node(no), b.at(no))
		}
	}
}

// checkSettledOnce says which holds were captured and voided, or captured, voided or refunded twice.
func (b *bankRun) checkSettledOnce(violations *rule) {
	type settlement struct {
		hold     *moneyOp
		refunded bool
	}
	first := map[settlement]*moneyOp{}
	for _, d := range b.moneyOps {
		if d.hold == nil || !d.isAcked() {
			continue
		}
		key := settlement{d.hold, d.kind == "refund"}
		if previous := first[key]; previous != nil {
			describe := func(d *moneyOp) string {
				return fmt.Sprintf("%s acknowledged %s %s at %s", b.node(d.done), d.kind, d.id, b.at(d.done))
			}
			violations.record("", "hold %s was settled twice: %s, and %s", d.hold.id, describe(previous), describe(d))
			continue
		}
		first[key] = d
	}
}

// effectOn is what a deed that happens adds to an account's funds.
func (d *moneyOp) effectOn(account int) (posted, held int64) {
	switch account {
	case d.from:
		return -d.postedAmount, d.heldDelta
	case d.to:
		return d.postedAmount, 0
	}
	return 0, 0
}

// checkFinalReads says which final reads show something else than the effects of what was acknowledged, each once, with or
// without any of those deeds of which nobody knows.
func (b *bankRun) checkFinalReads(violations *rule) {
	var posted, held [workload.BankAccounts]intervals
	for i := range posted {
		posted[i], held[i] = b.possibleFinalFunds(i)
	}
	for _, r := range b.reads {
		if !r.final || r.total() != openingBalances().total() { // that is said elsewhere
			continue
		}
		for i, f := range r.balances {
			got, field, want := f.Posted, "balance", posted[i]
			if want.contains(got) {
				got, field, want = f.Held, "held amount", held[i]
			}
			if !want.contains(got) {
				b.recordOpViolation(violations, r.done, "final read", "is wrong about account %d: its %s is %d, "+
					"but the acknowledged requests result in %s",
					i, field, got, want)
				break // other accounts will be wrong too
			}
		}
	}
}

// possibleFinalFunds is what an account can have when all is over.
func (b *bankRun) possibleFinalFunds(account int) (posted, held intervals) {
	initial := openingBalances()[account]
	posted, held = intervals{{initial.Posted, initial.Posted}}, intervals{{initial.Held, initial.Held}}
	for _, d := range b.moneyOps {
		p, h := d.effectOn(account)
		switch {
		case d.isAcked():
			posted, held = posted.shifted(p), held.shifted(h)
		case d.isUnknown() && (p != 0 || h != 0):
			posted, held = posted.unionShifted(p), held.unionShifted(h)
		}
	}
	return posted, held
}

// markBankOpsSucceeded says of all kinds of deeds that they were done if one of them was done or refused: some are so rare, or refused
// so often, that the bank is not to blame.
func markBankOpsSucceeded(ops *operations, succeeded map[string]bool) {
	decided := false
	for _, op := range ops.ClientOps() {
		decided = decided || op.F != "read" && (op.Type == history.OK || op.Error.Name == bankRejection)
	}
	for _, f := range []string{"transfer", "hold", "capture", "void", "refund"} {
		succeeded[f] = decided
	}
}

// requireEvidence says whether there was anything to find.
func (b *bankRun) requireEvidence(j *judge) {
	switch {
	case !slices.ContainsFunc(b.moneyOps, (*moneyOp).isAcked):
		j.markUntested("no transfer or hold was acknowledged")
	case len(b.reads) == 0:
		j.markUntested("no read succeeded")
	}
}

// resultFields are as of Jepsen's checker of a bank, and some of ours.
func (b *bankRun) resultFields(badReads int) edn.Map {
	var acked, rejected, unknown, held int
	for _, d := range b.moneyOps {
		switch {
		case d.isUnknown():
			unknown++
		case d.rejected:
			rejected++
		default:
			acked++
		}
		if d.kind == "hold" && d.isAcked() {
			held++
		}
	}
	return edn.Of(
		"reads-ok", len(b.reads),
		"error-count", badReads,
		"total-amount", openingBalances().total(),
		"done-count", acked,
		"refused-count", rejected,
		"unknown-count", unknown,
		"hold-count", held,
		"repeat-count", b.repeats,
	)
}
