package ledger

import (
	"cmp"
	"slices"
)

// HomeShard returns the shard that decides a request. If that is not the request's [KeyShard], the
// caller must first reserve the idempotency key in the key's shard with a [UseKey].
func HomeShard(q *Request, shards int) int {
	subject := q.Subject()
	switch {
	case subject.Transfer != (ID{}):
		return int(subject.Transfer.Shard) % shards
	case subject.Account != "":
		return ShardOf(subject.Account, shards)
	case len(subject.Legs) > 0:
		return ShardOf(cmp.Or(subject.Payer(), subject.Legs[0].Account), shards)
	}
	return q.Key.shardOf(shards)
}

// KeyShard returns the shard that stores a request's idempotency key.
func KeyShard(q *Request, shards int) int { return q.Key.shardOf(shards) }

// startTransit performs the first phase of a cross-shard transfer for this shard's legs. It counts
// every leg as incoming, so that none of the accounts can be closed before finishTransit. It
// returns the postings for the record. Only the legs that decrease a balance are posted now, and
// their funds go to the transit account.
func (s *State) startTransit(c Currency, legs []localLeg) []localLeg {
	for _, leg := range legs {
		a := s.touchAccount(leg.account)
		a.incoming += abs(leg.amount)
	}
	return s.transitPostings(c, legs, phaseStart)
}

// finishTransit performs the second phase of a cross-shard transfer, and returns the postings for
// the record. On commit, they post the legs that increase a balance. On abort, they reverse the
// postings of startTransit.
func (s *State) finishTransit(c Currency, legs []localLeg, commit bool) []localLeg {
	for _, leg := range legs {
		a := s.touchAccount(leg.account)
		a.incoming -= abs(leg.amount)
	}
	if commit {
		return s.transitPostings(c, legs, phaseCommit)
	}
	return s.transitPostings(c, legs, phaseAbort)
}

// transitPhase selects the legs that transitPostings returns.
type transitPhase uint8

const (
	phaseStart  transitPhase = iota // the legs that decrease a balance
	phaseCommit                     // the legs that increase a balance
	phaseAbort                      // the legs of phaseStart, negated
)

// transitPostings returns the legs to post in the given phase. It adds a leg for the transit
// account, so that the result sums to zero. It returns nil if the phase has no legs.
func (s *State) transitPostings(c Currency, legs []localLeg, phase transitPhase) []localLeg {
	var postings []localLeg
	sum := int64(0)
	for _, leg := range legs {
		increasesBalance := s.accounts[leg.account].natural(leg.amount) > 0
		if increasesBalance != (phase == phaseCommit) {
			continue
		}
		if phase == phaseAbort {
			leg.amount = -leg.amount
		}
		postings = append(postings, leg)
		sum += leg.amount
	}
	if len(postings) == 0 {
		return nil
	}
	transit := s.ensureSystemAccount(roleTransit, c)
	return append(postings, localLeg{transit, -sum})
}

func abs(x int64) int64 { return max(x, -x) }

// localLegs returns the legs whose accounts are in this shard. It does not check that the accounts
// exist or are open, so the legs must already have been validated.
func (s *State) localLegs(legs []Leg) []localLeg {
	var local []localLeg
	for _, leg := range legs {
		if s.isLocal(leg.Account) {
			local = append(local, localLeg{s.findAccount(leg.Account), leg.Amount})
		}
	}
	return local
}

// Prepare applies the first phase of another shard's transfer to this shard's accounts, or rejects
// the transfer permanently. A repeated Prepare returns the same result.
type Prepare struct {
	Transfer   ID
	Currency   Currency
	Legs       []Leg // only the legs in this shard
	SkipLimits bool  // spending limits do not apply, as for captures, claims and refunds
	Cancel     bool  // reject the transfer, unless it is already prepared
	Memo       string
	Reference  string
}

func (pr *Prepare) visitFields(c *coder) {
	c.currency(&pr.Currency)
	c.legs(&pr.Legs)
	// SkipLimits is stored in the bit that a Capture uses for Final.
	c.flag(isFinal, &pr.SkipLimits)
	c.transfer(&pr.Transfer)
	c.memo(&pr.Memo)
	c.reference(&pr.Reference)
	c.flag(isCancel, &pr.Cancel)
}

func (pr *Prepare) apply(s *State, q *Request) Result {
	p := s.findPart(pr.Transfer)
	if p.state == partUnknown {
		p = pr.preparePart(s, q)
		s.putPart(pr.Transfer, p)
	}
	return Result{Record: p.record, Rejection: p.code, Leg: p.leg}
}

// preparePart validates the legs and performs the first phase of the transfer in this shard. It
// returns a part that is either pending or rejected.
func (pr *Prepare) preparePart(s *State, q *Request) part {
	if pr.Cancel {
		return part{state: partRejected, code: Cancelled}
	}
	local, check := s.resolveLegs(pr.Currency, pr.Legs)
	if check.Rejection == 0 {
		check = s.checkLegs(q, pr.Legs, local, !pr.SkipLimits)
	}
	if check.Rejection != 0 {
		return part{state: partRejected, code: check.Rejection, leg: check.Leg}
	}
	if !pr.SkipLimits {
		s.addSpentLegs(local)
	}
	postings := s.startTransit(pr.Currency, local)
	r := record{kind: recPrepared, currency: pr.Currency, amount: totalCredits(pr.Legs)}
	d := details{Legs: pr.Legs, Transfer: pr.Transfer, Memo: pr.Memo, Reference: pr.Reference}
	return part{state: partPending, record: s.appendRecord(q, r, &d, postings)}
}

// findPart returns this shard's part in another shard's transfer. If this shard has no such part,
// the result has the state partUnknown.
func (s *State) findPart(transfer ID) part {
	if rec, pending := s.pendingParts[transfer]; pending {
		return part{state: partPending, record: rec}
	}
	value, found := s.endedParts.Get(transferKey(transfer))
	if !found {
		return part{}
	}
	return decodePart(value)
}

// putPart stores this shard's part in another shard's transfer. A pending part is stored in memory,
// and any other part is stored in the history.
func (s *State) putPart(transfer ID, p part) {
	if p.state == partPending {
		s.pendingParts[transfer] = p.record
		return
	}
	delete(s.pendingParts, transfer)
	value := p.encode()
	s.endedParts.Put(transferKey(transfer), value[:])
}

// outcome returns the state of the cross-shard transfer that a record starts.
func (s *State) outcome(r *record) outcome {
	if !r.crossShard {
		return outcomeLocal
	}
	if s.settling[r.number] != nil {
		return outcomeSettling
	}
	if _, aborted := s.aborted.Get(recordKey(r.number)); aborted {
		return outcomeAborted
	}
	return outcomeCommitted
}

// Decide commits or aborts a cross-shard transfer in its home shard. It has no effect if the
// transfer is already decided.
type Decide struct {
	Transfer ID
	Commit   bool // false to abort

	// Unspend subtracts an aborted transfer from the payers' daily totals. It is a separate flag
	// because older releases left the totals unchanged after an abort, and replaying their logs
	// must give the same result.
	Unspend bool

	Code Code  // the reason for an abort
	Leg  uint8 // the index of the leg that caused the abort
}

func (d *Decide) visitFields(c *coder) {
	c.transfer(&d.Transfer)
	c.flag(isCommit, &d.Commit)
	c.rejection(&d.Code, &d.Leg)
	c.flag(isUnspend, &d.Unspend)
}

func (d *Decide) apply(s *State, q *Request) Result {
	r, _ := s.findRecord(d.Transfer)
	settling := s.settling[r.number]
	if settling == nil {
		return Result{Record: r.number}
	}
	decision := record{kind: recAborted, currency: r.currency, amount: r.amount, parent: r.number}
	if d.Commit {
		decision.kind = recCommitted
	}
	local := s.localLegs(settling.legs)
	postings := s.finishTransit(r.currency, local, d.Commit)
	rec := s.appendRecord(q, decision, nil, postings)
	if d.Unspend {
		s.subtractSpentLegs(local, r.time)
	}
	delete(s.settling, r.number)
	if !d.Commit {
		s.aborted.Put(recordKey(r.number), nil)
		if settling.key != (Key{}) { // from now on, a retry of the request gets the rejection
			entry, _ := s.findKey(settling.key)
			entry.record = 0
			entry.code = cmp.Or(d.Code, Cancelled)
			entry.leg = d.Leg
			s.putKey(settling.key, entry)
		}
	}
	if settling.payment != 0 {
		s.settlePayment(settling, &r, d.Commit)
	}
	return Result{Record: rec}
}

// settlePayment updates the totals of a hold, claimable or transfer after one of its cross-shard
// captures, claims or refunds is decided. r is the record of that capture, claim or refund.
func (s *State) settlePayment(t *settlement, r *record, commit bool) {
	p := s.findPayment(t.payment)
	switch {
	case r.kind == recRefund:
		if !commit { // the refund was counted when it started
			p.refunded -= r.amount
			p.addShareRefunds(t.legs, -1)
		}
	case !commit:
		s.reopenPayment(t.payment, p, r.amount)
	case r.kind == recClaim:
		p.inTransit -= r.amount
		s.completeClaim(p, r.amount, t.legs)
	default:
		p.inTransit -= r.amount
		s.completeCapture(p, r.amount, t.legs, t.final)
	}
	s.savePayment(t.payment, p)
}

// Finish commits or aborts this shard's part in another shard's transfer. Aborting a transfer that
// was never prepared here rejects it permanently, so that a delayed [Prepare] has no effect.
type Finish struct {
	Transfer ID
	Commit   bool // false to abort
	Unspend  bool // subtract an aborted transfer from the payers' daily totals
}

func (f *Finish) visitFields(c *coder) {
	c.transfer(&f.Transfer)
	c.flag(isCommit, &f.Commit)
	c.flag(isUnspend, &f.Unspend)
}

func (f *Finish) apply(s *State, q *Request) Result {
	p := s.findPart(f.Transfer)
	switch {
	case p.state == partUnknown && f.Commit:
		return reject(NotPending) // the home shard commits only after every shard has prepared
	case p.state == partUnknown:
		s.putPart(f.Transfer, part{state: partRejected, code: Cancelled})
		return Result{}
	case p.state != partPending:
		return Result{}
	}
	r := s.record(p.record)
	ending := record{kind: recDropped, currency: r.currency, amount: r.amount, parent: p.record}
	p.state = partDropped
	if f.Commit {
		ending.kind = recFinished
		p.state = partFinished
	}
	local := s.localLegs(s.decodeDetails(r.detailsRef).Legs)
	postings := s.finishTransit(r.currency, local, f.Commit)
	rec := s.appendRecord(q, ending, nil, postings)
	if f.Unspend {
		s.subtractSpentLegs(local, r.time)
	}
	s.putPart(f.Transfer, p)
	return Result{Record: rec}
}

// Settlement describes what the other shards must prepare for an undecided cross-shard transfer. The
// three slices have one element for each of those shards.
type Settlement struct {
	Transfer   ID
	By         string // the caller who requested the transfer
	Privileged bool   // whether that request was privileged
	Prepares   []Prepare
	Shards     []int     // the shard for each Prepare, in ascending order
	LegIndexes [][]uint8 // for each leg of each Prepare, its index in the original request
}

// PrepareRequest returns the request to send to Shards[i]. If cancel is true, that shard rejects the
// transfer unless it has already prepared it.
func (t *Settlement) PrepareRequest(i int, cancel bool) Request {
	prepare := t.Prepares[i]
	prepare.Cancel = cancel
	return Request{By: t.By, Privileged: t.Privileged, Action: &prepare}
}

// Settlement returns the Settlement for record rec. It returns false if the record is not settling.
func (s *State) Settlement(rec uint32) (Settlement, bool) {
	settling := s.settling[rec]
	if settling == nil {
		return Settlement{}, false
	}
	r := s.record(rec)
	d := s.decodeDetails(r.detailsRef)
	out := Settlement{Transfer: s.idOf(&r), By: s.users[r.by], Privileged: settling.privileged}
	firstClientLeg := 0
	if r.kind == recCapture {
		firstClientLeg = 1 // a capture's first leg is the payer's, which the ledger added
	}
	for shard := range s.shards {
		if shard == s.shard {
			continue
		}
		var legs []Leg
		var indexes []uint8
		for i, leg := range settling.legs {
			if ShardOf(leg.Account, s.shards) == shard {
				legs = append(legs, leg)
				indexes = append(indexes, uint8(i-firstClientLeg))
			}
		}
		if len(legs) == 0 {
			continue
		}
		out.Prepares = append(out.Prepares, Prepare{
			Transfer:   out.Transfer,
			Currency:   r.currency,
			Legs:       legs,
			SkipLimits: r.kind != recTransfer,
			Memo:       d.Memo,
			Reference:  d.Reference,
		})
		out.Shards = append(out.Shards, shard)
		out.LegIndexes = append(out.LegIndexes, indexes)
	}
	return out, true
}

// Settling returns the sorted record numbers of this shard's undecided transfers that started before
// the given log time.
func (s *State) Settling(before int64) []uint32 {
	var found []uint32
	for rec := range s.settling {
		if s.record(rec).time < before {
			found = append(found, rec)
		}
	}
	slices.Sort(found)
	return found
}

// Unfinished returns the sorted IDs of other shards' transfers that this shard prepared before the
// given log time and has not finished.
func (s *State) Unfinished(before int64) []ID {
	var found []ID
	for id, rec := range s.pendingParts {
		if s.record(rec).time < before {
			found = append(found, id)
		}
	}
	slices.SortFunc(found, ID.Compare)
	return found
}

// Pending reports whether this shard might still need a [Finish] for another shard's transfer. It
// also returns true for an unknown transfer, because this replica might not have applied the
// Prepare yet.
func (s *State) Pending(id ID) bool {
	state := s.findPart(id).state
	return state == partUnknown || state == partPending
}

// Decided returns the outcome of a cross-shard transfer whose home is this shard. decided is false
// if the transfer is still settling or if there is no such transfer.
func (s *State) Decided(id ID) (commit, decided bool) {
	r, _ := s.findRecord(id)
	o := s.outcome(&r)
	return o == outcomeCommitted, o == outcomeCommitted || o == outcomeAborted
}

// FinishRequest returns the [Finish] request for the other shards in a transfer whose home is this
// shard. Send it only if decided is true. See [State.Decided].
func (s *State) FinishRequest(id ID) (finish Request, decided bool) {
	commit, decided := s.Decided(id)
	// Only a plain transfer needs Unspend. Captures, claims and refunds do not count toward daily
	// limits.
	unspend := decided && !commit && s.record(id.Record).kind == recTransfer
	return Request{Action: &Finish{Transfer: id, Commit: commit, Unspend: unspend}}, decided
}

// Participants returns the other shards that have a leg in a transfer, in ascending order. It
// returns nil if this shard is not the transfer's home.
func (s *State) Participants(id ID) []int {
	r, found := s.findRecord(id)
	if !found {
		return nil
	}
	var shards []int
	for _, leg := range s.decodeDetails(r.detailsRef).Legs { // Legs is empty if all legs are local
		shard := ShardOf(leg.Account, s.shards)
		if shard != s.shard && !slices.Contains(shards, shard) {
			shards = append(shards, shard)
		}
	}
	slices.Sort(shards)
	return shards
}
