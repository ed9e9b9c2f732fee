package books

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"
	"time"
)

// A ledgerEvent is an event, taken apart.
type ledgerEvent struct {
	event    *Event
	effect   *effect // the acknowledged request that made it; nil: none did
	transfer *Transfer
	account  *Account
	cross    *crossTransfer // of which it is a step
	sentAt   time.Duration  // when it was asked for, as far as that is known
}

// A accountState is an account after some fact about it.
type accountState struct {
	posted, held int64
	entries      int
}

func (s accountState) plus(delta accountState) accountState {
	return accountState{s.posted + delta.posted, s.held + delta.held, s.entries + delta.entries}
}

func (s accountState) available() int64 { return s.posted - s.held }

// An account's book is what became of it.
type accountHistory struct {
	account      Account
	events       []*ledgerEvent // about it, in order
	states       []accountState // after each of them
	entries      []Entry
	cachedBounds *timeBounds // made by the first call of bounds
}

func (b *accountHistory) current() accountState { return b.stateAfter(len(b.states)) }

// stateAfter returns the account's state after its first n facts.
func (b *accountHistory) stateAfter(n int) accountState {
	if n == 0 {
		return accountState{}
	}
	return b.states[n-1]
}

// A payment is a transfer with everything that was done with it.
type payment struct {
	kind         string
	payer        string // whose money a hold holds, or whoever wants a claimable claimed
	amount       int64
	captured     int64
	voided       int64
	refunded     int64
	inTransit    int64 // captured or claimed, and on its way to another shard
	payerIsAsset bool  // the payer is one: nothing is held
	closed       bool  // nothing more can be captured: what does not arrive is not held again
}

func (p *payment) remaining() int64 { return p.amount - p.captured - p.voided - p.inTransit }

// A ledger is the ledger that is kept of the events.
type ledger struct {
	events     []*ledgerEvent
	accounts   map[string]*accountHistory
	payments   map[string]*payment // by transfer
	hasTotals  map[string]bool     // transfers with a state of their own, that pay shows totals of
	violations Violations

	crossTransfers map[string]*crossTransfer // by transfer
	shards         shardMap
	changes        map[string]accountState // by account: what the current fact changes
}

// SystemPrefix is what the names of pay's own accounts begin with: they may owe, and nobody opens them.
const SystemPrefix = "@"

// replayEvents replays events into a ledger. Each shard has its own order, so play replays one shard at a
// time and then checks the transfers between them.
func replayEvents(events []Event, effects []*effect, rejections []rejection) *ledger {
	l := &ledger{accounts: map[string]*accountHistory{}, payments: map[string]*payment{}, hasTotals: map[string]bool{},
		crossTransfers: map[string]*crossTransfer{}, shards: newShardMap(events)}
	effectByID, rejectedByMemo := map[string]*effect{}, map[string]*Request{}
	for _, e := range effects {
		effectByID[e.id()] = e
	}
	for _, rejected := range rejections {
		rejectedByMemo[rejected.body.Memo] = rejected.request
	}
	for _, e := range sortBySource(events) {
		f := &ledgerEvent{event: e}
		if e.isAboutAccount() {
			f.account = new(Account)
			if json.Unmarshal(e.Data, f.account) != nil {
				l.violations.Add("event %s has malformed data: %.200q", e.ID, e.Data)
				continue
			}
			f.effect = effectByID["account "+f.account.ID]
		} else {
			f.transfer = new(Transfer)
			if json.Unmarshal(e.Data, f.transfer) != nil || f.transfer.ID == "" {
				l.violations.Add("event %s has malformed data: %.200q", e.ID, e.Data)
				continue
			}
			f.effect = effectByID[f.transfer.ID]
		}
		if rejected := rejectedByMemo[f.memo()]; f.effect != nil {
			f.sentAt = f.effect.request.SentAt
		} else if rejected != nil && f.memo() != "" {
			f.sentAt = rejected.SentAt
		}
		l.events = append(l.events, f)
		l.apply(f)
	}
	l.checkCrossTransfers()
	l.inheritMemos()
	return l
}

// inheritMemos has what was written to a payment stand on each line of what was done with it.
func (l *ledger) inheritMemos() {
	transfers := map[string]Transfer{}
	for _, f := range l.events {
		if f.transfer != nil && (f.transfer.Memo != "" || f.transfer.Parent != "") {
			transfers[f.transfer.ID] = *f.transfer
		}
	}
	for _, b := range l.accounts {
		for i := range b.entries {
			if e := &b.entries[i]; e.Memo == "" {
				e.Memo = transfers[transfers[e.Transfer].Parent].Memo
			}
		}
	}
}

// sortBySource sorts events by their sources, and leaves those of each in order.
func sortBySource(events []Event) []*Event {
	all := make([]*Event, len(events))
	for i := range events {
		all[i] = &events[i]
	}
	slices.SortStableFunc(all, func(a, b *Event) int { return cmp.Compare(a.Source, b.Source) })
	return all
}

func (l *ledger) apply(f *ledgerEvent) {
	l.changes = map[string]accountState{}
	switch {
	case f.account != nil:
		b := l.account(f.account.ID)
		b.account = *f.account
		b.appendState(f, b.current())
		return
	case l.isCrossShard(f):
		l.applyCrossShard(f)
	default:
		l.applyLocal(f)
	}
	l.commitChanges(f)
}

// applyLocal is a transfer within one shard.
func (l *ledger) applyLocal(f *ledgerEvent) {
	t := f.transfer
	switch t.Kind {
	case "hold":
		l.applyHold(t)
		return
	case "capture", "void", "expire":
		l.releaseHold(f)
	case "claim", "return":
		l.applyClaim(t)
	case "refund":
		l.applyRefund(t)
	case "claimable":
		l.payments[t.ID], l.hasTotals[t.ID] = &payment{kind: t.Kind, amount: t.Amount.Amount, payer: firstPayer(t)}, true
	case "transfer":
		l.payments[t.ID] = &payment{kind: t.Kind, amount: t.Amount.Amount, captured: t.Amount.Amount}
	default:
		l.violations.Add("event %s has the unknown transfer kind %q", f.event.ID, t.Kind)
	}
	l.postLegs(t)
}

func (l *ledger) account(id string) *accountHistory {
	b := l.accounts[id]
	if b == nil {
		b = &accountHistory{account: Account{ID: id, Overdraft: strings.HasPrefix(id, SystemPrefix)}}
		l.accounts[id] = b
	}
	return b
}

func (b *accountHistory) appendState(f *ledgerEvent, s accountState) {
	b.events = append(b.events, f)
	b.states = append(b.states, s)
}

// signedAmount is a credit as the account counts it.
func (b *accountHistory) signedAmount(credit int64) int64 {
	if b.account.Kind == "asset" {
		return -credit
	}
	return credit
}

func (l *ledger) applyHold(t *Transfer) {
	p := &payment{kind: t.Kind, amount: t.Amount.Amount, payer: firstPayer(t)}
	p.payerIsAsset = l.account(p.payer).account.Kind == "asset"
	l.payments[t.ID], l.hasTotals[t.ID] = p, true
	l.changeHeld(p, p.amount)
}

// firstPayer is the first who pays.
func firstPayer(t *Transfer) string {
	for _, leg := range t.Legs {
		if leg.Amount.Amount < 0 {
			return leg.Account
		}
	}
	return ""
}

// changeHeld lets a hold hold so much more, or less.
func (l *ledger) changeHeld(p *payment, amount int64) {
	if p.kind != "hold" || p.payer == "" {
		return
	}
	if p.payerIsAsset {
		amount = 0
	}
	l.change(p.payer, accountState{held: amount})
}

// change adds a difference to what the current fact changes in an account.
func (l *ledger) change(account string, delta accountState) {
	l.changes[account] = l.changes[account].plus(delta)
}

// releaseHold applies a capture, void or expiry to the remainder of a hold. The expiry of a claimable
// returns its money.
func (l *ledger) releaseHold(f *ledgerEvent) {
	t := f.transfer
	parent := l.payments[t.Parent]
	if parent == nil || parent.kind != "hold" && !(parent.kind == "claimable" && t.Kind == "expire") {
		l.violations.Add("%s (%s) refers to %q, which is not a hold", t.ID, t.Kind, t.Parent)
		return
	}
	if parent.remaining() <= 0 || t.Amount.Amount > parent.remaining() {
		l.violations.Add("%s (%s) takes %d from %s, which had %d remaining",
			t.ID, t.Kind, t.Amount.Amount, t.Parent, parent.remaining())
	}
	if t.Kind == "capture" {
		parent.captured += t.Amount.Amount
	} else {
		parent.voided += t.Amount.Amount
	}
	l.changeHeld(parent, -t.Amount.Amount)
	parent.closed = parent.closed || t.Kind != "capture"
	l.voidRemainder(f, parent)
}

// voidRemainder voids what remains behind the last capture.
func (l *ledger) voidRemainder(f *ledgerEvent, p *payment) {
	if remainder := p.remaining(); f.transfer.Kind == "capture" && f.effect != nil && f.effect.body.Final {
		p.closed = true
		p.voided += remainder
		l.changeHeld(p, -remainder)
	}
}

// applyClaim ends a claimable. That is a fact about its payer too, and makes another version of that account.
func (l *ledger) applyClaim(t *Transfer) {
	parent := l.payments[t.Parent]
	if parent == nil || parent.kind != "claimable" {
		l.violations.Add("%s (%s) refers to %q, which is not a claimable", t.ID, t.Kind, t.Parent)
		return
	}
	if t.Amount.Amount != parent.remaining() {
		l.violations.Add("%s (%s) takes %d from %s, which had %d remaining",
			t.ID, t.Kind, t.Amount.Amount, t.Parent, parent.remaining())
	}
	l.touch(parent.payer)
	if t.Kind == "claim" {
		parent.captured += t.Amount.Amount
	} else {
		parent.voided += t.Amount.Amount
	}
}

func (l *ledger) applyRefund(t *Transfer) {
	parent := l.payments[t.Parent]
	if parent == nil {
		l.violations.Add("%s refunds %q, which is not a known payment", t.ID, t.Parent)
		return
	}
	l.hasTotals[t.Parent] = true
	parent.refunded += t.Amount.Amount
	if parent.refunded > parent.captured {
		l.violations.Add("%s refunds %d of %s, so %d was refunded in total, but only %d was paid",
			t.ID, t.Amount.Amount, t.Parent, parent.refunded, parent.captured)
	}
}

// postLegs enters the legs, which must balance.
func (l *ledger) postLegs(t *Transfer) {
	l.checkBalanced(t)
	for _, leg := range t.Legs {
		l.addEntry(t, leg.Account, t.Kind, leg.Amount.Amount)
	}
}

func (l *ledger) checkBalanced(t *Transfer) {
	sum, paid := int64(0), int64(0)
	for _, leg := range t.Legs {
		sum += leg.Amount.Amount
		paid -= min(0, leg.Amount.Amount)
	}
	if sum != 0 {
		l.violations.Add("%s does not balance: its legs add up to %d", t.ID, sum)
	}
	if len(t.Legs) > 0 && paid != t.Amount.Amount {
		l.violations.Add("%s has the amount %d, but its legs pay %d", t.ID, t.Amount.Amount, paid)
	}
}

// addEntry adds a line to an account's statement.
func (l *ledger) addEntry(t *Transfer, account, kind string, credit int64) {
	b := l.account(account)
	amount := b.signedAmount(credit)
	l.change(account, accountState{posted: amount, entries: 1})
	after := b.current().plus(l.changes[account])
	b.entries = append(b.entries, Entry{Entry: after.entries, Transfer: t.ID, Kind: kind, Amount: amount,
		Balance: after.posted, Memo: t.Memo})
}

// commitChanges applies the current fact's changes to the accounts, and reports any that it overdraws.
func (l *ledger) commitChanges(f *ledgerEvent) {
	for _, id := range sortedKeys(l.changes) {
		b, delta := l.account(id), l.changes[id]
		s := b.current().plus(delta)
		b.appendState(f, s)
		if s.available() < 0 && delta.available() < 0 && !b.account.Overdraft {
			l.violations.Add("%s overdrew account %s, which was left with %d posted and %d held",
				f.transfer.ID, id, s.posted, s.held)
		}
		if s.held < 0 {
			l.violations.Add("%s left account %s with a negative held amount of %d",
				f.transfer.ID, id, s.held)
		}
	}
}
