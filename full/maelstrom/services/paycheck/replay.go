package paycheck

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"
	"time"
)

// A ledgerEvent is a decoded event, linked to the request that caused it. Either transfer or
// account is set.
type ledgerEvent struct {
	event    *Event
	effect   *effect // what the acknowledged request that caused the event returned, or nil
	transfer *Transfer
	account  *Account
	cross    *crossTransfer // the transfer between shards that the event belongs to, or nil
	sentAt   time.Duration  // when its request was first sent, or 0 if that is unknown
}

// An accountState has an account's balances and its number of statement entries. The type is also
// used for a change to those values.
type accountState struct {
	posted, held int64
	entries      int
}

func (s accountState) plus(delta accountState) accountState {
	return accountState{
		posted:  s.posted + delta.posted,
		held:    s.held + delta.held,
		entries: s.entries + delta.entries,
	}
}

func (s accountState) available() int64 { return s.posted - s.held }

// An accountHistory lists the states that an account went through.
type accountHistory struct {
	account      Account
	events       []*ledgerEvent // the events that concern the account, in order
	states       []accountState // the state after each event
	entries      []Entry
	cachedBounds *timeBounds // set by the first call of bounds
}

func (acct *accountHistory) current() accountState { return acct.stateAfter(len(acct.states)) }

// stateAfter returns the account's state after its first n events.
func (acct *accountHistory) stateAfter(n int) accountState {
	if n == 0 {
		return accountState{}
	}
	return acct.states[n-1]
}

// A payment has the running totals of a plain transfer, a hold or a claimable. A claimable is a
// transfer whose recipient has no account yet, and can claim the money later.
type payment struct {
	kind         string
	payer        string // the account that funds a hold or a claimable
	amount       int64
	captured     int64
	voided       int64
	refunded     int64
	inTransit    int64 // captured or claimed, but not yet committed on another shard
	payerIsAsset bool  // a hold on an asset account reserves nothing
	closed       bool  // no more captures are possible, so an aborted capture is voided
}

func (p *payment) remaining() int64 { return p.amount - p.captured - p.voided - p.inTransit }

// A ledger is the reference model: the state that results from replaying pay's events.
type ledger struct {
	events     []*ledgerEvent
	accounts   map[string]*accountHistory
	payments   map[string]*payment // by transfer ID
	hasTotals  map[string]bool     // the IDs of the transfers for which pay reports totals
	violations Violations

	crossTransfers map[string]*crossTransfer // by transfer ID
	shards         shardMap
	changes        map[string]accountState // the changes that the current event makes, by account
}

// SystemPrefix starts the names of pay's system accounts. They exist without being opened, and may
// be overdrawn.
const SystemPrefix = "@"

// replayEvents replays events into a ledger. Events are ordered only within a shard, so it replays
// one shard at a time. It then checks the transfers between shards.
func replayEvents(events []Event, effects []*effect, rejections []rejection) *ledger {
	l := &ledger{
		accounts:       map[string]*accountHistory{},
		payments:       map[string]*payment{},
		hasTotals:      map[string]bool{},
		crossTransfers: map[string]*crossTransfer{},
		shards:         newShardMap(events),
	}
	effectByID, rejectedByMemo := map[string]*effect{}, map[string]*Request{}
	for _, e := range effects {
		effectByID[e.id()] = e
	}
	for _, rejected := range rejections {
		rejectedByMemo[rejected.body.Memo] = rejected.request
	}
	for _, e := range sortBySource(events) {
		ev := &ledgerEvent{event: e}
		if e.isAboutAccount() {
			ev.account = new(Account)
			if json.Unmarshal(e.Data, ev.account) != nil {
				l.violations.Add("event %s has malformed data: %.200q", e.ID, e.Data)
				continue
			}
			ev.effect = effectByID["account "+ev.account.ID]
		} else {
			ev.transfer = new(Transfer)
			if json.Unmarshal(e.Data, ev.transfer) != nil || ev.transfer.ID == "" {
				l.violations.Add("event %s has malformed data: %.200q", e.ID, e.Data)
				continue
			}
			ev.effect = effectByID[ev.transfer.ID]
		}
		if ev.effect != nil {
			ev.sentAt = ev.effect.request.SentAt
		} else if rejected := rejectedByMemo[ev.memo()]; rejected != nil && ev.memo() != "" {
			ev.sentAt = rejected.SentAt
		}
		l.events = append(l.events, ev)
		l.apply(ev)
	}
	l.checkCrossTransfers()
	l.inheritMemos()
	return l
}

// inheritMemos fills in the statement entries that have no memo. As in pay, such an entry shows the
// memo of its transfer's parent. For example, a capture shows the memo of its hold.
func (l *ledger) inheritMemos() {
	transfers := map[string]Transfer{}
	for _, ev := range l.events {
		if ev.transfer != nil && (ev.transfer.Memo != "" || ev.transfer.Parent != "") {
			transfers[ev.transfer.ID] = *ev.transfer
		}
	}
	for _, acct := range l.accounts {
		for i := range acct.entries {
			if e := &acct.entries[i]; e.Memo == "" {
				parent := transfers[e.Transfer].Parent
				e.Memo = transfers[parent].Memo
			}
		}
	}
}

// sortBySource returns the events grouped by source. The events of each source keep their order.
func sortBySource(events []Event) []*Event {
	all := make([]*Event, len(events))
	for i := range events {
		all[i] = &events[i]
	}
	slices.SortStableFunc(all, func(a, b *Event) int { return cmp.Compare(a.Source, b.Source) })
	return all
}

func (l *ledger) apply(ev *ledgerEvent) {
	l.changes = map[string]accountState{}
	switch {
	case ev.account != nil:
		acct := l.account(ev.account.ID)
		acct.account = *ev.account
		acct.appendState(ev, acct.current())
		return
	case l.isCrossShard(ev):
		l.applyCrossShard(ev)
	default:
		l.applyLocal(ev)
	}
	l.commitChanges(ev)
}

// applyLocal applies a transfer within one shard.
func (l *ledger) applyLocal(ev *ledgerEvent) {
	t := ev.transfer
	switch t.Kind {
	case "hold":
		l.applyHold(t)
		return
	case "capture", "void", "expire":
		l.releaseHold(ev)
	case "claim", "return":
		l.applyClaim(t)
	case "refund":
		l.applyRefund(t)
	case "claimable":
		l.payments[t.ID] = &payment{kind: t.Kind, amount: t.Amount.Amount, payer: firstPayer(t)}
		l.hasTotals[t.ID] = true
	case "transfer":
		l.payments[t.ID] = &payment{kind: t.Kind, amount: t.Amount.Amount, captured: t.Amount.Amount}
	default:
		l.violations.Add("event %s has the unknown transfer kind %q", ev.event.ID, t.Kind)
	}
	l.postLegs(t)
}

// account returns the history of an account, and creates it if necessary.
func (l *ledger) account(id string) *accountHistory {
	acct := l.accounts[id]
	if acct == nil {
		acct = &accountHistory{account: Account{ID: id, Overdraft: strings.HasPrefix(id, SystemPrefix)}}
		l.accounts[id] = acct
	}
	return acct
}

func (acct *accountHistory) appendState(ev *ledgerEvent, s accountState) {
	acct.events = append(acct.events, ev)
	acct.states = append(acct.states, s)
}

// signedAmount converts a credit to the change in the account's balance. A credit lowers the
// balance of an asset account.
func (acct *accountHistory) signedAmount(credit int64) int64 {
	if acct.account.Kind == "asset" {
		return -credit
	}
	return credit
}

func (l *ledger) applyHold(t *Transfer) {
	p := &payment{kind: t.Kind, amount: t.Amount.Amount, payer: firstPayer(t)}
	p.payerIsAsset = l.account(p.payer).account.Kind == "asset"
	l.payments[t.ID] = p
	l.hasTotals[t.ID] = true
	l.changeHeld(p, p.amount)
}

// firstPayer returns the first account that pays in t, or "" if there is none.
func firstPayer(t *Transfer) string {
	for _, leg := range t.Legs {
		if leg.Amount.Amount < 0 {
			return leg.Account
		}
	}
	return ""
}

// changeHeld adds amount, which may be negative, to the held funds of a hold's payer. It does
// nothing for other payments.
func (l *ledger) changeHeld(p *payment, amount int64) {
	if p.kind != "hold" || p.payer == "" {
		return
	}
	if p.payerIsAsset {
		amount = 0
	}
	l.change(p.payer, accountState{held: amount})
}

// change adds delta to the changes that the current event makes to an account.
func (l *ledger) change(account string, delta accountState) {
	l.changes[account] = l.changes[account].plus(delta)
}

// releaseHold applies a capture, void or expiry to the remaining amount of a hold. It also handles
// the expiry of a claimable, which returns the money to the payer.
func (l *ledger) releaseHold(ev *ledgerEvent) {
	t := ev.transfer
	parent := l.payments[t.Parent]
	isHold := parent != nil && parent.kind == "hold"
	isExpiredClaimable := parent != nil && parent.kind == "claimable" && t.Kind == "expire"
	if !isHold && !isExpiredClaimable {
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
	l.voidRemainder(ev, parent)
}

// voidRemainder voids the rest of a hold if the event is a capture that was marked as final.
func (l *ledger) voidRemainder(ev *ledgerEvent, p *payment) {
	if ev.transfer.Kind == "capture" && ev.effect != nil && ev.effect.body.Final {
		remainder := p.remaining()
		p.closed = true
		p.voided += remainder
		l.changeHeld(p, -remainder)
	}
}

// applyClaim applies the claim of a claimable, or the return of its money to the payer. Both create
// a new version of the payer's account, even if the payer's balance does not change.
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

// postLegs checks that the legs of t balance, and adds them to the statements.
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

// addEntry posts a credit to an account, and adds an entry to its statement.
func (l *ledger) addEntry(t *Transfer, account, kind string, credit int64) {
	acct := l.account(account)
	amount := acct.signedAmount(credit)
	l.change(account, accountState{posted: amount, entries: 1})
	after := acct.current().plus(l.changes[account])
	acct.entries = append(acct.entries, Entry{
		Entry:    after.entries,
		Transfer: t.ID,
		Kind:     kind,
		Amount:   amount,
		Balance:  after.posted,
		Memo:     t.Memo,
	})
}

// commitChanges applies the current event's changes to the accounts, and reports each account that
// the event overdraws.
func (l *ledger) commitChanges(ev *ledgerEvent) {
	for _, id := range sortedKeys(l.changes) {
		acct, delta := l.account(id), l.changes[id]
		s := acct.current().plus(delta)
		acct.appendState(ev, s)
		if s.available() < 0 && delta.available() < 0 && !acct.account.Overdraft {
			l.violations.Add("%s overdrew account %s, which was left with %d posted and %d held",
				ev.transfer.ID, id, s.posted, s.held)
		}
		if s.held < 0 {
			l.violations.Add("%s left account %s with a negative held amount of %d",
				ev.transfer.ID, id, s.held)
		}
	}
}
