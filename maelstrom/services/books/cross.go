package books

import (
	"slices"
	"strings"
)

// Types of events about transfers between shards, behind "dongne.pay.".
const (
	settling = "transfer.settling"
	failed   = "transfer.failed"
	prepared = "portion.prepared"
	finished = "portion.finished"
	dropped  = "portion.dropped"
)

// TransitPrefix is what the names of those accounts begin with in which shards note what is on its way between them.
const TransitPrefix = SystemPrefix + "transit."

// A crossTransfer is a transfer between shards. At home, where it was asked for, it is begun and then committed or aborted;
// every other shard of its accounts has a part, which it prepares, or refuses, and ends as the home decides.
type crossTransfer struct {
	home            string // source
	start, decision *ledgerEvent
	committed       bool
	parts           map[string]*part // by source
}

// A part is what one shard does of another's transfer.
type part struct {
	prepared, completed *ledgerEvent
	committed           bool
}

// eventKind is an event's type without what all have in common.
func eventKind(e *Event) string { return strings.TrimPrefix(e.Type, "dongne.pay.") }

// StartsCrossShard says that the event is the beginning of a transfer between shards.
func (e *Event) StartsCrossShard() bool { return eventKind(e) == settling }

// IsCrossShard says that the event is a step of a transfer between shards, of those that go through transit.
func (e *Event) IsCrossShard() bool {
	switch eventKind(e) {
	case settling, failed, prepared, finished, dropped:
		return true
	}
	return false
}

// CountCrossShard counts the transfers between shards, and those of them that were aborted.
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

// isCrossShard says whether a fact is a step of a transfer between shards.
func (l *ledger) isCrossShard(f *ledgerEvent) bool {
	if f.event.IsCrossShard() {
		return true
	}
	c := l.crossTransfers[f.transfer.ID]
	return c != nil && c.home == f.event.Source
}

// createsSubject says that a fact is a transfer of its own, be it only begun, and not what became of one.
func (f *ledgerEvent) createsSubject() bool {
	return f.cross == nil || f == f.cross.start
}

// isAborted says that a fact is a step of a transfer between shards that was aborted.
func (f *ledgerEvent) isAborted() bool {
	return f.cross != nil && f.cross.decision != nil && !f.cross.committed
}

func (l *ledger) crossTransfer(id string) *crossTransfer {
	c := l.crossTransfers[id]
	if c == nil {
		c = &crossTransfer{parts: map[string]*part{}}
		l.crossTransfers[id] = c
	}
	return c
}

// applyCrossShard applies one step.
func (l *ledger) applyCrossShard(f *ledgerEvent) {
	f.cross = l.crossTransfer(f.transfer.ID)
	switch kind := eventKind(f.event); kind {
	case settling:
		l.applyStart(f)
	case prepared, finished, dropped:
		l.applyPart(f, kind)
	default:
		l.applyDecision(f, kind != failed)
	}
}

// applyStart takes what is paid at home out of the accounts.
func (l *ledger) applyStart(f *ledgerEvent) {
	t, c := f.transfer, f.cross
	if c.start != nil {
		l.violations.Add("%s was started twice, in events %s and %s", t.ID, c.start.event.ID, f.event.ID)
		return
	}
	c.home, c.start = f.event.Source, f
	l.checkBalanced(t)
	parent := l.payments[t.Parent]
	switch t.Kind {
	case "transfer":
	case "refund":
		l.applyRefund(t)
	case "capture", "claim":
		if parent == nil || (t.Kind == "capture") != (parent.kind == "hold") || parent.remaining() < max(1, t.Amount.Amount) {
			l.violations.Add("%s (%s) takes %d from %q, which does not have that much remaining",
				t.ID, t.Kind, t.Amount.Amount, t.Parent)
			return
		}
		parent.inTransit += t.Amount.Amount
		l.changeHeld(parent, -t.Amount.Amount)
	default:
		l.violations.Add("event %s starts a transfer between shards of the unexpected kind %q",
			f.event.ID, t.Kind)
	}
	l.postViaTransit(f, t.Kind, payingLegs, 1)
}

// applyDecision ends a transfer at home.
func (l *ledger) applyDecision(f *ledgerEvent, commit bool) {
	t, c := f.transfer, f.cross
	switch {
	case c.start == nil || c.home != f.event.Source:
		l.violations.Add("%s was decided in event %s, but that shard never started it", t.ID, f.event.ID)
		return
	case c.decision != nil:
		l.violations.Add("%s was decided twice, in events %s and %s", t.ID, c.decision.event.ID, f.event.ID)
		return
	case !slices.Equal(t.Legs, c.start.transfer.Legs):
		l.violations.Add("the legs of %s changed between its start (%s) and its decision in event %s (%s)",
			t.ID, describeLegs(c.start.transfer.Legs), f.event.ID, describeLegs(t.Legs))
	}
	c.decision, c.committed = f, commit
	l.updateTotals(f, commit)
	l.completeLegs(f, commit)
}

// updateTotals tells what a transfer between shards acted on how it ended.
func (l *ledger) updateTotals(f *ledgerEvent, commit bool) {
	t := f.transfer
	parent := l.payments[t.Parent]
	switch {
	case t.Kind == "transfer" && commit:
		l.payments[t.ID] = &payment{kind: t.Kind, amount: t.Amount.Amount, captured: t.Amount.Amount}
	case t.Kind == "transfer" || parent == nil:
	case t.Kind == "refund":
		if !commit {
			parent.refunded -= t.Amount.Amount
		}
	case commit:
		parent.inTransit -= t.Amount.Amount
		parent.captured += t.Amount.Amount
		l.voidRemainder(f, parent)
	case parent.closed: // meanwhile
		parent.inTransit -= t.Amount.Amount
		parent.voided += t.Amount.Amount
		l.changeHeld(parent, 0)
	default:
		parent.inTransit -= t.Amount.Amount
		l.changeHeld(parent, t.Amount.Amount)
	}
	if parent != nil && t.Kind == "claim" { // makes another version of that account
		l.touch(parent.payer)
	}
}

// applyPart is a step of a shard that is not the transfer's home.
func (l *ledger) applyPart(f *ledgerEvent, kind string) {
	t := f.transfer
	p := f.cross.parts[f.event.Source]
	switch {
	case kind == prepared && p != nil:
		l.violations.Add("%s was prepared twice, in events %s and %s", t.ID, p.prepared.event.ID, f.event.ID)
	case kind == prepared:
		f.cross.parts[f.event.Source] = &part{prepared: f}
		l.postViaTransit(f, "portion", payingLegs, 1)
	case p == nil:
		l.violations.Add("a part of %s was completed in event %s, but was never prepared", t.ID, f.event.ID)
	case p.completed != nil:
		l.violations.Add("a part of %s was completed twice, in events %s and %s",
			t.ID, p.completed.event.ID, f.event.ID)
	default:
		p.completed, p.committed = f, kind == finished
		l.completeLegs(f, p.committed)
	}
}

// completeLegs ends what a shard does of a transfer: it is received, or what was paid comes back.
func (l *ledger) completeLegs(f *ledgerEvent, commit bool) {
	kind := "portion"
	if f == f.cross.decision {
		kind = map[bool]string{true: "commit", false: "abort"}[commit]
	}
	if commit {
		l.postViaTransit(f, kind, !payingLegs, 1)
	} else {
		l.postViaTransit(f, kind, payingLegs, -1)
	}
}

// touch records that the current fact concerns an account, even if it changes no amount.
func (l *ledger) touch(account string) { l.change(account, accountState{}) }

const payingLegs = true // of a leg by which its account has less

// postViaTransit enters those legs of the shard that pay, or the others, or with the sign -1 their opposites; transit has the
// balance. All accounts of the shard are changed, if only in what they may expect.
func (l *ledger) postViaTransit(f *ledgerEvent, kind string, paying bool, sign int64) {
	sum := int64(0)
	for _, leg := range f.transfer.Legs {
		if l.shards.sourceOf(leg.Account) != f.event.Source {
			continue
		}
		b := l.account(leg.Account)
		l.touch(leg.Account)
		if (b.signedAmount(leg.Amount.Amount) < 0) == paying {
			l.addEntry(f.transfer, leg.Account, kind, sign*leg.Amount.Amount)
			sum += sign * leg.Amount.Amount
		}
	}
	if sum != 0 {
		l.addEntry(f.transfer, l.shards.transitAccount(f), kind, -sum)
	}
}

// checkCrossTransfers checks that each transfer between shards was decided, and that each of its shards
// applied its part once.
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
				l.violations.Add("the part of %s in shard %s was prepared in event %s, but was never completed",
					id, source, p.prepared.event.ID)
			case c.decision != nil && p.committed != c.committed:
				l.violations.Add("the shards disagree about %s: the shard that started it logged %s, but "+
					"shard %s logged %s", id, eventKind(c.decision.event), source, eventKind(p.completed.event))
			}
		}
	}
}

// A shardMap says which source the events about an account are of.
type shardMap struct {
	byAccount map[string]string // by account
	byNumber  map[string]string // by the number behind the names of pay's own accounts
}

func newShardMap(events []Event) shardMap {
	s := shardMap{byAccount: map[string]string{}, byNumber: map[string]string{}}
	for i := range events {
		e := &events[i]
		s.byNumber[e.Source[strings.LastIndexByte(e.Source, '/')+1:]] = e.Source
		if e.isAboutAccount() {
			s.byAccount[e.Subject] = e.Source
		}
	}
	return s
}

// sourceOf is "" for an account that nobody opened.
func (s *shardMap) sourceOf(account string) string {
	if strings.HasPrefix(account, SystemPrefix) {
		return s.byNumber[account[strings.LastIndexByte(account, '.')+1:]]
	}
	return s.byAccount[account]
}

// transitAccount is the account of what is on its way from or to the shard of a fact.
func (s *shardMap) transitAccount(f *ledgerEvent) string {
	return TransitAccount(f.transfer.Amount.Currency, f.event.Source)
}

// TransitAccount is the account of what is on its way from or to a shard, which is named by its source.
func TransitAccount(currency, source string) string {
	return TransitPrefix + currency + "." + source[strings.LastIndexByte(source, '/')+1:]
}

// legsByShard are those of each shard, in order.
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
func checkTransit(t *analysis) (violations Violations) {
	for _, v := range t.finalStates {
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

// A cancellation is a request that took back a transfer between shards before all shards had prepared it.
type cancellation struct {
	request  *Request
	transfer Transfer
}

// checkCancelled checks that each transfer whose cancellation was acknowledged was aborted.
func checkCancelled(t *analysis) (violations Violations) {
	for _, c := range t.cancelled {
		if cross := t.ledger.crossTransfers[c.transfer.ID]; cross == nil || cross.decision == nil || cross.committed {
			violations.Add("%s reported that %s was cancelled, but the events do not abort it",
				c.request, c.transfer.ID)
		}
	}
	return violations
}
