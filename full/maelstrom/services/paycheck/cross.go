package paycheck

import (
	"slices"
	"strings"
)

// Types of the events of a transfer between shards, without the prefix "dongne.pay.".
const (
	settling = "transfer.settling"
	failed   = "transfer.failed"
	prepared = "portion.prepared"
	finished = "portion.finished"
	dropped  = "portion.dropped"
)

// TransitPrefix starts the names of the transit accounts, which contain the money that is moving
// between shards.
const TransitPrefix = SystemPrefix + "transit."

// A crossTransfer is a transfer between shards, which pay performs as a two-phase commit. One
// shard, called the home shard, starts the transfer, and later commits or aborts it. Every other
// shard that has one of the transfer's accounts either prepares its part of the transfer or rejects
// it. A shard that has prepared its part later commits or aborts that part, following the home
// shard's decision.
type crossTransfer struct {
	home            string // the event source of the home shard
	start, decision *ledgerEvent
	committed       bool
	parts           map[string]*part // by source
}

// A part is the share of a crossTransfer on a shard other than its home.
type part struct {
	prepared, completed *ledgerEvent
	committed           bool
}

// eventKind returns an event's type without the common prefix.
func eventKind(e *Event) string { return strings.TrimPrefix(e.Type, "dongne.pay.") }

// StartsCrossShard reports whether the event starts a transfer between shards.
func (e *Event) StartsCrossShard() bool { return eventKind(e) == settling }

// IsCrossShard reports whether the event has a type that only transfers between shards use. It
// returns false for a commit, because a commit has the same type as a transfer within one shard.
func (e *Event) IsCrossShard() bool {
	switch eventKind(e) {
	case settling, failed, prepared, finished, dropped:
		return true
	}
	return false
}

// CountCrossShard returns how many transfers between shards were started, and how many were
// aborted.
func CountCrossShard(events []Event) (started, aborted int) {
	for i := range events {
		switch eventKind(&events[i]) {
		case settling:
			started++
		case failed:
			aborted++
		}
	}
	return started, aborted
}

// isCrossShard reports whether an event belongs to a transfer between shards. [Event.IsCrossShard]
// checks only the event's type, which cannot identify a commit. This method recognizes a commit
// too, because the ledger has seen the transfer start on the same shard.
func (l *ledger) isCrossShard(ev *ledgerEvent) bool {
	if ev.event.IsCrossShard() {
		return true
	}
	c := l.crossTransfers[ev.transfer.ID]
	return c != nil && c.home == ev.event.Source
}

// createsSubject reports whether the event creates an account or a transfer. It returns false for
// every event of a transfer between shards except its start.
func (ev *ledgerEvent) createsSubject() bool {
	return ev.cross == nil || ev == ev.cross.start
}

// isAborted reports whether the event belongs to a transfer between shards that was aborted.
func (ev *ledgerEvent) isAborted() bool {
	return ev.cross != nil && ev.cross.decision != nil && !ev.cross.committed
}

// crossTransfer returns the transfer between shards that has the given ID, and creates it if
// necessary.
func (l *ledger) crossTransfer(id string) *crossTransfer {
	c := l.crossTransfers[id]
	if c == nil {
		c = &crossTransfer{parts: map[string]*part{}}
		l.crossTransfers[id] = c
	}
	return c
}

// applyCrossShard applies one event of a transfer between shards.
func (l *ledger) applyCrossShard(ev *ledgerEvent) {
	ev.cross = l.crossTransfer(ev.transfer.ID)
	switch kind := eventKind(ev.event); kind {
	case settling:
		l.applyStart(ev)
	case prepared, finished, dropped:
		l.applyPart(ev, kind)
	default:
		l.applyDecision(ev, kind != failed)
	}
}

// applyStart starts a transfer, and withdraws the money from its payers on the home shard.
func (l *ledger) applyStart(ev *ledgerEvent) {
	t, c := ev.transfer, ev.cross
	if c.start != nil {
		l.violations.Add("%s was started twice, in events %s and %s", t.ID, c.start.event.ID, ev.event.ID)
		return
	}
	c.home, c.start = ev.event.Source, ev
	l.checkBalanced(t)
	parent := l.payments[t.Parent]
	switch t.Kind {
	case "transfer":
	case "refund":
		l.applyRefund(t)
	case "capture", "claim":
		// A capture needs a hold as its parent, and a claim needs a claimable.
		if parent == nil || (t.Kind == "capture") != (parent.kind == "hold") ||
			parent.remaining() < max(1, t.Amount.Amount) {
			l.violations.Add("%s (%s) takes %d from %q, which does not have that much remaining",
				t.ID, t.Kind, t.Amount.Amount, t.Parent)
			return
		}
		parent.inTransit += t.Amount.Amount
		l.changeHeld(parent, -t.Amount.Amount)
	default:
		l.violations.Add("event %s starts a transfer between shards of the unexpected kind %q",
			ev.event.ID, t.Kind)
	}
	l.postViaTransit(ev, t.Kind, payingLegs, 1)
}

// applyDecision commits or aborts a transfer on its home shard.
func (l *ledger) applyDecision(ev *ledgerEvent, commit bool) {
	t, c := ev.transfer, ev.cross
	switch {
	case c.start == nil || c.home != ev.event.Source:
		l.violations.Add("%s was decided in event %s, but that shard never started it", t.ID, ev.event.ID)
		return
	case c.decision != nil:
		l.violations.Add("%s was decided twice, in events %s and %s", t.ID, c.decision.event.ID, ev.event.ID)
		return
	case !slices.Equal(t.Legs, c.start.transfer.Legs):
		l.violations.Add("the legs of %s changed between its start (%s) and its decision in event %s (%s)",
			t.ID, describeLegs(c.start.transfer.Legs), ev.event.ID, describeLegs(t.Legs))
	}
	c.decision, c.committed = ev, commit
	l.updateTotals(ev, commit)
	l.completeLegs(ev, commit)
}

// updateTotals updates a payment's totals when a transfer between shards is committed or aborted. A
// plain transfer is a payment of its own. A capture, claim or refund changes the totals of its
// parent.
func (l *ledger) updateTotals(ev *ledgerEvent, commit bool) {
	t := ev.transfer
	parent := l.payments[t.Parent]
	switch {
	case t.Kind == "transfer" && commit:
		l.payments[t.ID] = &payment{kind: t.Kind, amount: t.Amount.Amount, captured: t.Amount.Amount}
	case t.Kind == "transfer" || parent == nil: // there are no totals to update
	case t.Kind == "refund":
		if !commit {
			parent.refunded -= t.Amount.Amount
		}
	case commit:
		parent.inTransit -= t.Amount.Amount
		parent.captured += t.Amount.Amount
		l.voidRemainder(ev, parent)
	case parent.closed: // the hold was closed while the aborted capture was in transit
		parent.inTransit -= t.Amount.Amount
		parent.voided += t.Amount.Amount
		l.changeHeld(parent, 0)
	default: // the amount of an aborted capture or claim is available again
		parent.inTransit -= t.Amount.Amount
		l.changeHeld(parent, t.Amount.Amount)
	}
	if parent != nil && t.Kind == "claim" { // a claim creates a new version of the payer's account
		l.touch(parent.payer)
	}
}

// applyPart applies an event from a shard other than the transfer's home.
func (l *ledger) applyPart(ev *ledgerEvent, kind string) {
	t := ev.transfer
	p := ev.cross.parts[ev.event.Source]
	switch {
	case kind == prepared && p != nil:
		l.violations.Add("%s was prepared twice, in events %s and %s", t.ID, p.prepared.event.ID, ev.event.ID)
	case kind == prepared:
		ev.cross.parts[ev.event.Source] = &part{prepared: ev}
		l.postViaTransit(ev, "portion", payingLegs, 1)
	case p == nil:
		l.violations.Add("a part of %s was completed in event %s, but was never prepared", t.ID, ev.event.ID)
	case p.completed != nil:
		l.violations.Add("a part of %s was completed twice, in events %s and %s",
			t.ID, p.completed.event.ID, ev.event.ID)
	default:
		p.completed, p.committed = ev, kind == finished
		l.completeLegs(ev, p.committed)
	}
}

// completeLegs finishes a transfer on one shard. A commit credits the payees, and an abort returns
// the money to the payers.
func (l *ledger) completeLegs(ev *ledgerEvent, commit bool) {
	kind := "portion"
	if ev == ev.cross.decision {
		kind = "abort"
		if commit {
			kind = "commit"
		}
	}
	if commit {
		l.postViaTransit(ev, kind, receivingLegs, 1)
	} else {
		l.postViaTransit(ev, kind, payingLegs, -1)
	}
}

// touch gives an account a new state for the current event, even if the event changes none of its
// amounts. This mirrors the cases in which pay increases the account's version.
func (l *ledger) touch(account string) { l.change(account, accountState{}) }

// Values for the parameter paying of postViaTransit. Paying legs lower a balance, and receiving
// legs are all others.
const (
	payingLegs    = true
	receivingLegs = false
)

// postViaTransit posts either the paying or the receiving legs of a transfer, for the accounts on
// the event's shard. It balances them with an entry in the shard's transit account. The sign is 1
// to post the legs, and -1 to reverse them. The kind labels the statement entries.
//
// Every account of the transfer on this shard gets a new version, even if its leg is not posted
// now. The reason is that pay also tracks the money that is on its way to an account.
func (l *ledger) postViaTransit(ev *ledgerEvent, kind string, paying bool, sign int64) {
	sum := int64(0)
	for _, leg := range ev.transfer.Legs {
		if l.shards.sourceOf(leg.Account) != ev.event.Source {
			continue
		}
		acct := l.account(leg.Account)
		l.touch(leg.Account)
		if (acct.signedAmount(leg.Amount.Amount) < 0) == paying {
			l.addEntry(ev.transfer, leg.Account, kind, sign*leg.Amount.Amount)
			sum += sign * leg.Amount.Amount
		}
	}
	if sum != 0 {
		l.addEntry(ev.transfer, l.shards.transitAccount(ev), kind, -sum)
	}
}

// checkCrossTransfers checks that each transfer between shards was committed or aborted, and that
// each shard involved applied its part exactly once.
func (l *ledger) checkCrossTransfers() {
	for _, id := range sortedKeys(l.crossTransfers) {
		c := l.crossTransfers[id]
		switch {
		case c.start == nil:
			l.violations.Add("%s has parts in the shards %q, but was never started", id, sortedKeys(c.parts))
			continue
		case c.decision == nil:
			l.violations.Add("%s was started in event %s, but was never committed or aborted",
				id, c.start.event.ID)
		}
		expected := l.shards.legsByShard(c.start.transfer)
		for _, source := range sortedKeys(expected) {
			if p := c.parts[source]; source != c.home && p == nil && c.committed {
				l.violations.Add("%s was committed, but shard %s never prepared its part", id, source)
			}
		}
		for _, source := range sortedKeys(c.parts) {
			p := c.parts[source]
			switch legs := p.prepared.transfer.Legs; {
			case source == c.home || !slices.Equal(legs, expected[source]):
				l.violations.Add("the part of %s in shard %s has the legs %s, but the transfer has %s there",
					id, source, describeLegs(legs), describeLegs(expected[source]))
			case p.completed == nil:
				l.violations.Add(
					"the part of %s in shard %s was prepared in event %s, but was never completed",
					id, source, p.prepared.event.ID)
			case c.decision != nil && p.committed != c.committed:
				l.violations.Add("the shards disagree about %s: the shard that started it logged %s, but "+
					"shard %s logged %s", id, eventKind(c.decision.event), source,
					eventKind(p.completed.event))
			}
		}
	}
}

// A shardMap finds the shard of an account. A shard is identified by the source of its events.
type shardMap struct {
	byAccount map[string]string // for accounts that were opened
	byNumber  map[string]string // by shard number, which is the last part of a system account's name
}

func newShardMap(events []Event) shardMap {
	s := shardMap{byAccount: map[string]string{}, byNumber: map[string]string{}}
	for i := range events {
		e := &events[i]
		shardNumber := e.Source[strings.LastIndexByte(e.Source, '/')+1:]
		s.byNumber[shardNumber] = e.Source
		if e.isAboutAccount() {
			s.byAccount[e.Subject] = e.Source
		}
	}
	return s
}

// sourceOf returns the shard of an account, or "" if the account was never opened.
func (s *shardMap) sourceOf(account string) string {
	if strings.HasPrefix(account, SystemPrefix) {
		return s.byNumber[account[strings.LastIndexByte(account, '.')+1:]]
	}
	return s.byAccount[account]
}

// transitAccount returns the name of the transit account for an event's shard and currency.
func (s *shardMap) transitAccount(ev *ledgerEvent) string {
	return TransitAccount(ev.transfer.Amount.Currency, ev.event.Source)
}

// TransitAccount returns the name of the transit account for a currency, on the shard with the
// given event source.
func TransitAccount(currency, source string) string {
	return TransitPrefix + currency + "." + source[strings.LastIndexByte(source, '/')+1:]
}

// legsByShard groups the legs of t by shard, and keeps their order.
func (s *shardMap) legsByShard(t *Transfer) map[string][]Leg {
	legs := map[string][]Leg{}
	for _, leg := range t.Legs {
		if source := s.sourceOf(leg.Account); source != "" {
			legs[source] = append(legs[source], leg)
		}
	}
	return legs
}

// checkTransit checks that no money is in transit between shards at the end.
func checkTransit(run *analysis) (violations Violations) {
	for _, v := range run.finalStates {
		sum := map[string]int64{}
		for id, a := range v.Accounts {
			if strings.HasPrefix(id, TransitPrefix) && a.Posted != nil {
				sum[a.Posted.Currency] += a.Posted.Amount
			}
		}
		for _, currency := range sortedKeys(sum) {
			if sum[currency] != 0 {
				violations.Add("on %s, %d %s is still in transit between shards at the end",
					v.Node, sum[currency], currency)
			}
		}
	}
	return violations
}

// A cancellation is an acknowledged request to void a transfer between shards. Pay accepts it only
// before all shards have prepared their parts.
type cancellation struct {
	request  *Request
	transfer Transfer
}

// checkCancelled checks that the events abort every transfer that a client successfully canceled.
func checkCancelled(run *analysis) (violations Violations) {
	for _, c := range run.cancelled {
		cross := run.ledger.crossTransfers[c.transfer.ID]
		if cross == nil || cross.decision == nil || cross.committed {
			violations.Add("%s reported that %s was cancelled, but the events do not abort it",
				c.request, c.transfer.ID)
		}
	}
	return violations
}
