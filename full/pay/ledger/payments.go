package ledger

import (
	"cmp"
	"encoding/binary"
	"slices"

	"dongne/full/internal/wire"
)

// findTransfer returns the record of a transfer. It returns TransferUnknown if the ID does not
// identify a transfer in this shard. Records about accounts and the steps of two-phase commit do
// not count as transfers. It returns CurrencyMismatch if currency is set and differs from the
// transfer's currency.
func (s *State) findTransfer(id ID, currency Currency) (record, Code) {
	r, _ := s.findRecord(id) // if not found, r.kind is 0 and matches no case
	switch r.kind {
	case recTransfer, recHold, recClaimable, recCapture, recVoid, recRefund, recClaim, recReturn,
		recHoldExpired, recClaimableExpired:
	default:
		return record{}, TransferUnknown
	}
	if currency != (Currency{}) && currency != r.currency {
		return record{}, CurrencyMismatch
	}
	return r, 0
}

// mayActFor reports whether the caller is privileged or owns the account. This shard cannot see who
// owns another shard's account, so such an account requires a privileged request. See
// [State.AuthorizingAccount].
func (s *State) mayActFor(q *Request, account string) bool {
	if q.Privileged {
		return true
	}
	n := s.findAccount(account)
	return n != 0 && s.ownerName(s.accounts[n]) == q.By
}

// isOpen reports whether a record is a hold or claimable with an amount left to capture or claim.
func (s *State) isOpen(rec uint32) bool {
	p := s.payments[rec]
	return p != nil && p.hasOpenStatus() && p.remaining > 0
}

func (p *payment) hasOpenStatus() bool { return p.status == statusHeld || p.status == statusClaimable }

// findPayment returns the payment of a record, or nil if the record has none. If the payment is
// closed, the result is usually a copy from the history, so call savePayment after you change it.
// Code that needs only open payments can use State.payments instead.
func (s *State) findPayment(rec uint32) *payment {
	if p := s.payments[rec]; p != nil {
		return p
	}
	ref, found := s.closedPayments.Get(recordKey(rec))
	if !found {
		return nil
	}
	return readPayment(wire.NewReader(s.paymentBlobs.Get(u64(ref))))
}

// maxSavedShares is the most shares that a payment in the history can have. A payment has one share
// for each account that it paid, and a payment with more shares stays in memory. Every refund
// appends a new copy of the payment to the history, so without this limit, small refunds of a hold
// that paid thousands of accounts could fill the disk.
const maxSavedShares = 4 * MaxLegs

// savePayment moves a closed payment from memory to the history. If the history already has the
// payment, the new version replaces it. An open payment stays in memory.
func (s *State) savePayment(rec uint32, p *payment) {
	if p.hasOpenStatus() || len(p.shares) > maxSavedShares {
		// p is already in s.payments, because a payment can gain that many shares only while it is
		// open.
		return
	}
	delete(s.payments, rec)
	ref := s.paymentBlobs.Append(appendPayment(nil, p))
	s.closedPayments.Put(recordKey(rec), binary.LittleEndian.AppendUint64(nil, ref))
}

// updateStatus gives a hold or claimable its final status once no money remains and none is in
// transit. If any money was paid out, the final status is statusCaptured or statusClaimed.
// Otherwise it is p.endStatus.
func (s *State) updateStatus(p *payment) {
	if p.remaining > 0 || p.inTransit > 0 {
		return
	}
	s.countHold(p, -1)
	switch {
	case p.status == statusHeld && p.captured > 0:
		p.status = statusCaptured
	case p.status == statusClaimable && p.captured > 0:
		p.status = statusClaimed
	case p.status == statusHeld, p.status == statusClaimable:
		p.status = p.endStatus
	}
}

// shareIndex returns the index of the account's share, or -1 if the account has received nothing.
func (p *payment) shareIndex(account string) int {
	return slices.IndexFunc(p.shares, func(sh share) bool { return sh.account == account })
}

// addShares adds each credit in legs to the share that the leg's account has in the payment.
func (s *State) addShares(p *payment, legs []Leg) {
	for _, leg := range legs {
		if leg.Amount < 0 {
			continue
		}
		i := p.shareIndex(leg.Account)
		if i < 0 {
			i = len(p.shares)
			p.shares = append(p.shares, share{account: s.internAccountID(leg.Account)})
		}
		p.shares[i].received += leg.Amount
	}
}

// Capture pays out all or part of a hold. The payee captures an ordinary hold, and the payer
// captures an escrow.
type Capture struct {
	Transfer  ID       // the hold
	Currency  Currency // if set, it must be the hold's currency
	Amount    int64    // if 0, the remaining amount
	Legs      []Leg    // the accounts to pay; if empty, the hold's payee receives everything
	Final     bool     // void the rest of the hold after this capture
	Memo      string
	Reference string
}

func (ca *Capture) visitFields(c *coder) {
	c.currency(&ca.Currency)
	c.legs(&ca.Legs)
	c.varint(hasAmount, &ca.Amount)
	c.flag(isFinal, &ca.Final)
	c.transfer(&ca.Transfer)
	c.memo(&ca.Memo)
	c.reference(&ca.Reference)
}

func (ca *Capture) apply(s *State, q *Request) Result {
	r, code := s.findTransfer(ca.Transfer, ca.Currency)
	if code != 0 {
		return reject(code)
	}
	rec := r.number
	p := s.payments[rec]
	switch {
	case p == nil || p.status != statusHeld || p.remaining == 0:
		return reject(NotPending)
	case s.position.Time >= p.expires:
		return reject(HoldExpired)
	case !s.mayActFor(q, s.capturingAccount(rec, p)):
		return reject(Forbidden)
	}
	amount := cmp.Or(ca.Amount, p.remaining)
	if !q.Privileged && s.loadDetails(rec).Escrow && ca.divertsFunds(p, amount) {
		return reject(Forbidden)
	}
	legs := append([]Leg{{p.payer, -amount}}, ca.Legs...)
	if len(ca.Legs) == 0 {
		legs = append(legs, Leg{p.payee, amount})
	}
	hasInvalidCredit := slices.ContainsFunc(legs[1:], func(leg Leg) bool { return leg.Amount <= 0 })
	switch {
	case amount < 0 || hasInvalidCredit || !legsValid(legs):
		return reject(LegsInvalid)
	case amount > p.remaining:
		return reject(AmountExceeds)
	}
	// A capture has no If-Match version, so pass 0.
	if check := s.checkClientLegs(ca.Legs, 0); check.Rejection != 0 {
		return check
	}

	// Release the held funds first, so that moveMoney sees them as available. The hold has already
	// authorized the debit, so the caller need not own the payer's account.
	payer := s.accounts[s.findAccount(p.payer)]
	held := heldForHold(payer, amount)
	payer.held -= held
	authorized := *q
	authorized.Privileged = true
	result := s.moveMoney(&authorized, &movement{
		kind:     recCapture,
		parent:   rec,
		currency: r.currency,
		legs:     legs,
		details:  details{Memo: ca.Memo, Reference: ca.Reference},
	})
	if result.Rejection != 0 {
		payer.held += held
		// Count from the start of ca.Legs, which lacks the payer's leg.
		result.Leg = uint8(max(0, int(result.Leg)-1))
		return result
	}

	p.remaining -= amount
	if result.Settling {
		p.inTransit += amount
		t := s.settling[result.Record]
		t.payment = rec
		t.final = ca.Final
	} else {
		s.completeCapture(p, amount, legs, ca.Final)
		s.savePayment(rec, p)
	}
	return result
}

// capturingAccount returns the account whose owner may capture a hold.
func (s *State) capturingAccount(rec uint32, p *payment) string {
	if s.loadDetails(rec).Escrow {
		return p.payer
	}
	return p.payee
}

// divertsFunds reports whether the capture would withhold part of the hold from the payee, either by
// voiding the rest or by paying another account. The payer of an escrow must not do either.
func (ca *Capture) divertsFunds(p *payment, amount int64) bool {
	if ca.Final && amount < p.remaining {
		return true
	}
	return slices.ContainsFunc(ca.Legs, func(leg Leg) bool { return leg.Account != p.payee })
}

// splitsEscrow reports whether the capture would leave part of an escrow open. The amount of a
// capture that is still settling counts as open, because an earlier command in the same slot might
// abort that capture.
func (ca *Capture) splitsEscrow(s *State) bool {
	r, code := s.findTransfer(ca.Transfer, ca.Currency)
	p := s.payments[r.number]
	if code != 0 || p == nil || !s.loadDetails(r.number).Escrow {
		return false
	}
	return ca.Amount > 0 && ca.Amount < p.remaining+p.inTransit
}

// completeCapture updates a hold's totals after the legs of a capture have been posted.
func (s *State) completeCapture(p *payment, amount int64, legs []Leg, final bool) {
	p.captured += amount
	s.addShares(p, legs)
	if final {
		s.releaseRemaining(p, statusVoided)
	}
	s.updateStatus(p)
}

// releaseRemaining voids the rest of a hold, which makes those funds available to the payer again.
func (s *State) releaseRemaining(p *payment, endStatus status) {
	payer := s.touchAccount(s.findAccount(p.payer))
	payer.held -= heldForHold(payer, p.remaining)
	p.voided += p.remaining
	p.remaining = 0
	p.endStatus = endStatus
}

// Void releases the rest of a hold, or returns a claimable to its payer. The payee voids a hold, and
// the payer voids a claimable.
type Void struct{ Transfer ID }

func (v *Void) visitFields(c *coder) { c.transfer(&v.Transfer) }

func (v *Void) apply(s *State, q *Request) Result {
	r, code := s.findTransfer(v.Transfer, Currency{})
	if code != 0 {
		return reject(code)
	}
	if !s.isOpen(r.number) {
		return reject(NotPending)
	}
	p := s.payments[r.number]
	if p.status == statusHeld {
		if !s.mayActFor(q, p.payee) {
			return reject(Forbidden)
		}
		return s.releaseHold(q, &r, recVoid, statusVoided)
	}
	if !s.mayActFor(q, p.payer) {
		return reject(Forbidden)
	}
	return s.returnClaimable(q, &r, recReturn, statusReturned)
}

// Expire is like [Void] for a hold or claimable whose expiry time has passed. It has no effect on any
// other transfer, so the service can submit it repeatedly and without an idempotency key.
type Expire struct{ Transfer ID }

func (e *Expire) visitFields(c *coder) { c.transfer(&e.Transfer) }

func (e *Expire) apply(s *State, q *Request) Result {
	r, code := s.findTransfer(e.Transfer, Currency{})
	if code != 0 || !s.isOpen(r.number) {
		return Result{}
	}
	p := s.payments[r.number]
	if s.position.Time < p.expires {
		return Result{}
	}
	if p.status == statusHeld {
		return s.releaseHold(q, &r, recHoldExpired, statusExpired)
	}
	return s.returnClaimable(q, &r, recClaimableExpired, statusExpired)
}

// releaseHold releases the rest of an open hold and appends a record of the given kind.
func (s *State) releaseHold(q *Request, hold *record, kind recordKind, endStatus status) Result {
	p := s.payments[hold.number]
	r := record{kind: kind, currency: hold.currency, amount: p.remaining, parent: hold.number}
	rec := s.appendRecord(q, r, nil, nil)
	s.releaseRemaining(p, endStatus)
	s.updateStatus(p)
	s.savePayment(hold.number, p)
	return Result{Record: rec}
}

// returnClaimable pays an open claimable back to its payer and appends a record of the given kind.
func (s *State) returnClaimable(q *Request, claimable *record, kind recordKind, endStatus status) Result {
	p := s.payments[claimable.number]
	amount := p.remaining
	payer := s.findAccount(p.payer)
	s.releaseReturnReserve(payer, amount)
	claims := s.ensureSystemAccount(roleClaims, claimable.currency)
	r := record{kind: kind, currency: claimable.currency, amount: amount, parent: claimable.number}
	rec := s.appendRecord(q, r, nil, []localLeg{{claims, -amount}, {payer, amount}})
	p.remaining = 0
	p.voided += amount
	p.endStatus = endStatus
	s.updateStatus(p)
	s.savePayment(claimable.number, p)
	return Result{Record: rec}
}

// releaseReturnReserve undoes the reservation that a claimable made in its payer's account. The
// claimable had increased the incoming and held amounts, so that the money could always be
// returned.
func (s *State) releaseReturnReserve(payer uint32, amount int64) {
	a := s.touchAccount(payer)
	a.incoming -= amount
	a.held -= heldForClaimable(a, amount)
}

// Claim pays a claimable into an account that the recipient chooses.
type Claim struct {
	Transfer ID // the claimable
	Account  string
}

func (cl *Claim) visitFields(c *coder) {
	c.account(&cl.Account)
	c.transfer(&cl.Transfer)
}

func (cl *Claim) apply(s *State, q *Request) Result {
	r, code := s.findTransfer(cl.Transfer, Currency{})
	if code != 0 {
		return reject(code)
	}
	rec := r.number
	p := s.payments[rec]
	switch {
	case p == nil || p.status != statusClaimable || p.remaining == 0:
		return reject(NotPending)
	case s.position.Time >= p.expires:
		return reject(HoldExpired)
	case !q.Privileged && s.loadDetails(rec).Recipient != q.By:
		return reject(Forbidden)
	case isSystemAccount(cl.Account):
		return reject(AccountUnknown)
	}

	amount := p.remaining
	claims := s.ensureSystemAccount(roleClaims, r.currency)
	legs := []Leg{{s.accounts[claims].id, -amount}, {cl.Account, amount}}
	result := s.moveMoney(q, &movement{kind: recClaim, parent: rec, currency: r.currency, legs: legs})
	if result.Rejection != 0 {
		result.Leg = 0 // a Claim has no legs that the index could refer to
		return result
	}

	p.remaining = 0
	if result.Settling {
		p.inTransit = amount
		s.settling[result.Record].payment = rec
	} else {
		s.completeClaim(p, amount, legs)
		s.savePayment(rec, p)
	}
	return result
}

// completeClaim updates a claimable's totals after the legs of a claim have been posted.
func (s *State) completeClaim(p *payment, amount int64, legs []Leg) {
	s.releaseReturnReserve(s.findAccount(p.payer), amount)
	p.captured += amount
	s.addShares(p, legs)
	s.updateStatus(p)
}

// reopenPayment undoes a cross-shard capture or claim that was aborted, so that its amount is open
// again. If the rest of the hold was released in the meantime, the amount is voided instead.
func (s *State) reopenPayment(rec uint32, p *payment, amount int64) {
	payer := s.touchAccount(s.findAccount(p.payer))
	p.inTransit -= amount
	switch {
	case p.status == statusClaimable:
		p.remaining += amount
		s.scheduleExpiry(rec, p.expires)
	case p.endStatus != statusPosted:
		// endStatus is set, so the rest of the hold has been voided or has expired.
		p.voided += amount
	default:
		payer.held += heldForHold(payer, amount)
		p.remaining += amount
		s.scheduleExpiry(rec, p.expires)
	}
	s.updateStatus(p)
}

// Refund pays back all or part of a transfer. For a hold or claimable, it can pay back only the
// amount that was captured or claimed.
type Refund struct {
	Transfer ID
	Currency Currency // if set, it must be the transfer's currency
	Amount   int64    // if 0, everything that has not been refunded yet

	// Legs lists how much each account pays back, as positive amounts. It is required only for a
	// partial refund of a transfer that paid several accounts.
	Legs []Leg

	Memo      string
	Reference string
}

func (re *Refund) visitFields(c *coder) {
	c.currency(&re.Currency)
	c.legs(&re.Legs)
	c.varint(hasAmount, &re.Amount)
	c.transfer(&re.Transfer)
	c.memo(&re.Memo)
	c.reference(&re.Reference)
}

func (re *Refund) apply(s *State, q *Request) Result {
	r, code := s.findTransfer(re.Transfer, re.Currency)
	if code != 0 {
		return reject(code)
	}
	rec := r.number
	p := s.refundablePayment(&r)
	if p == nil {
		return reject(NotPending)
	}
	refundable := p.captured - p.refunded
	if re.Amount < 0 || re.Amount > refundable {
		return reject(AmountExceeds)
	}
	amount := cmp.Or(re.Amount, refundable)
	if amount == 0 {
		return reject(NotPending)
	}
	legs, code := s.refundLegs(re.Legs, rec, p, amount)
	if code != 0 {
		return reject(code)
	}
	result := s.moveMoney(q, &movement{
		kind:     recRefund,
		parent:   rec,
		currency: r.currency,
		legs:     legs,
		details:  details{Memo: re.Memo, Reference: re.Reference},
	})
	if result.Rejection != 0 {
		return result
	}

	// Count the refund even while it is settling, so that the amount cannot be refunded twice.
	if result.Settling {
		s.settling[result.Record].payment = rec
	}
	p.refunded += amount
	p.addShareRefunds(legs, 1)
	s.savePayment(rec, p)
	return result
}

// refundablePayment returns a record's payment. For a plain transfer's first refund, it builds the
// payment without storing it. It returns nil if that transfer is settling or was aborted, and for
// any other record without a payment.
func (s *State) refundablePayment(r *record) *payment {
	if p := s.findPayment(r.number); p != nil {
		return p
	}
	o := s.outcome(r)
	posted := o == outcomeLocal || o == outcomeCommitted
	if r.kind != recTransfer || !posted {
		return nil
	}
	p := &payment{amount: r.amount, captured: r.amount}
	legs := s.recordLegs(r.number)
	payers := 0
	for _, leg := range legs {
		if leg.Amount < 0 {
			p.payer = s.internAccountID(leg.Account)
			payers++
		}
	}
	if payers > 1 {
		p.payer = ""
	}
	s.addShares(p, legs)
	return p
}

// refundLegs returns the legs of a refund of the given amount, or a rejection code. The parameter
// requested contains the legs that the client specified, if any. rec is the record to refund, and p
// is its payment.
func (s *State) refundLegs(requested []Leg, rec uint32, p *payment, amount int64) ([]Leg, Code) {
	// Debit the accounts that received the money.
	var legs []Leg
	switch {
	case len(requested) > 0:
		for _, leg := range requested {
			i := p.shareIndex(leg.Account)
			if i < 0 || leg.Amount <= 0 {
				return nil, LegsInvalid
			}
			if leg.Amount > p.shares[i].received-p.shares[i].refunded {
				return nil, AmountExceeds
			}
			legs = append(legs, Leg{leg.Account, -leg.Amount})
		}
	case amount == p.captured-p.refunded:
		for _, sh := range p.shares {
			if sh.received > sh.refunded {
				legs = append(legs, Leg{sh.account, sh.refunded - sh.received})
			}
		}
	case len(p.shares) == 1:
		legs = append(legs, Leg{p.shares[0].account, -amount})
	default:
		return nil, RefundLegsNeeded
	}

	// Credit the payer. If the transfer had several payers, p.payer is empty and only a full refund
	// is allowed. A partial refund then gets no credits here, so legsValid rejects it.
	if p.payer != "" {
		legs = append(legs, Leg{p.payer, amount})
	} else if len(requested) == 0 && amount == p.captured {
		for _, leg := range s.recordLegs(rec) {
			if leg.Amount < 0 {
				legs = append(legs, Leg{leg.Account, -leg.Amount})
			}
		}
	}
	if !legsValid(legs) {
		return nil, LegsInvalid
	}
	return legs, 0
}

// addShareRefunds adds each debit of a refund to the refunded amount of its account's share. sign is
// 1 to apply the refund, or -1 to undo it.
func (p *payment) addShareRefunds(legs []Leg, sign int64) {
	for _, leg := range legs {
		if leg.Amount > 0 {
			continue
		}
		if i := p.shareIndex(leg.Account); i >= 0 {
			p.shares[i].refunded -= sign * leg.Amount
		}
	}
}
