package ledger

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"testing"

	"dongne/internal/sharedlog"
	"dongne/internal/testsize"
	"dongne/internal/testutil/testcheck"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"
)

// world is several shards, their logs, and drivers that take requests through them, step by step, in any order, each of
// which may vanish at any point. What was sent once may arrive again at any time.
type world struct {
	roll    dice
	apply   applier
	shards  []*State
	logs    [][]slotOf
	time    int64
	drivers []*driver
	late    []message
	asked   []*asking
	found   [][]string // accounts by shard
}

type message struct {
	shard int
	q     Request
}

// asking is a client's request and the first final answer that anybody got to it.
type asking struct {
	q     Request
	home  int
	final *Result
}

// driver takes one request, or what a crash left of it, to its end.
type driver struct {
	of         *asking // nil: it recovers
	next       func() bool
	home       int
	record     uint32
	cancel     bool
	settlement Settlement
	part       int
	decision   Request
	ending     Request
}

func newWorld(roll dice, apply applier, shards int) *world {
	w := &world{roll: roll, apply: apply, time: startTime, logs: make([][]slotOf, shards), found: make([][]string, shards)}
	for shard := range shards {
		w.shards = append(w.shards, NewState(shard, shards))
	}
	return w
}

// wrong is what the test found, on its way out of a step.
type wrong struct{ error }

func wrongf(format string, args ...any) wrong { return wrong{fmt.Errorf(format, args...)} }

// send applies a request at a shard as a slot of its own.
func (w *world) send(shard int, q Request) Result {
	if w.roll("comes again", 4) == 0 {
		w.late = append(w.late, message{shard, q})
	}
	return w.slot(shard, q)
}

func (w *world) slot(shard int, q Request) Result {
	w.time += pick(w.roll, "pause", 1e3, 1e6, 1e9, 60*int64(1e9))
	at := sharedlog.Position{Slot: uint64(len(w.logs[shard]) + 1), Time: w.time}
	command := Encode([]Request{q})
	w.logs[shard] = append(w.logs[shard], slotOf{at, command})
	requests, err := Decode(command)
	if err != nil {
		panic(wrongf("%w", err))
	}
	result := w.apply(w.shards[shard], at, requests)[0]
	if err := w.shards[shard].Check(); err != nil {
		panic(wrongf("shard %d, slot %d, %+v: %w", shard, at.Slot, q, err))
	}
	if err := checkDue(w.shards[shard]); err != nil {
		panic(wrongf("shard %d, slot %d, %+v: %w", shard, at.Slot, q, err))
	}
	return result
}

// setUp opens accounts in every shard and brings money into them.
func (w *world) setUp() {
	for n := 0; slices.ContainsFunc(w.found, func(ids []string) bool { return len(ids) < 4 }); n++ {
		id := "a" + strconv.Itoa(n)
		shard := ShardOf(id, len(w.shards))
		kind := len(w.found[shard])
		if kind == 4 {
			continue
		}
		c, settings := testKRW, Settings{}
		switch kind {
		case 0:
			settings = Settings{Asset: true}
		case 1:
			settings = Settings{Overdraft: w.roll("overdraft", 3) > 0}
		case 3:
			c = pick(w.roll, "currency", testKRW, testKRW, testUSD)
		}
		settings.Offset = pick(w.roll, "offset", 0, int16(540))
		w.found[shard] = append(w.found[shard], id)
		w.slot(shard, Request{Privileged: true, By: pick(w.roll, "owner", "ana", "bo"),
			Action: &OpenAccount{Account: id, Currency: c, Settings: settings}})
		if kind == 1 || kind == 2 {
			q := Request{Privileged: true, By: "bank", Key: NewKey("bank", id),
				Action: &Move{Currency: testKRW, Legs: []Leg{{w.found[shard][0], -500}, {id, 500}}}}
			a := &asking{q: q, home: shard}
			w.asked = append(w.asked, a)
			for w.start(a); !w.drivers[0].next(); {
			}
			w.drivers = nil
		}
	}
}

func (w *world) account() string {
	if w.roll("unknown", 30) == 0 {
		return "ghost" + strconv.Itoa(w.roll("ghost", 4))
	}
	return pick(w.roll, "account", w.found[w.roll("shard", len(w.shards))]...)
}

// request makes what a client may ask.
func (w *world) request() Request {
	q := Request{Key: NewKey("c", strconv.Itoa(len(w.asked))), Privileged: w.roll("any", 3) > 0,
		By: pick(w.roll, "by", "ana", "bo")}
	amount := int64(1 + w.roll("amount", 120))
	from, to := w.account(), w.account()
	if w.roll("huge", 25) == 0 {
		from, amount, q.Privileged = w.found[w.roll("shard", len(w.shards))][1], MaxAmount-100, true
	}
	m := Move{Currency: testKRW, Legs: []Leg{{from, -amount}, {to, amount}}}
	kind := w.roll("kind", 17)
	if w.moves() && w.roll("end it", 4) == 0 {
		kind = 6 // what moves may fail, and then comes back to something that was ended
	}
	switch kind {
	case 0, 1:
		q.Action = &Hold{Move: m, Expires: pick(w.roll, "expires", 0, w.time+100*int64(1e9))}
	case 2:
		m.Legs = m.Legs[:1:1]
		q.Action = &Claimable{Move: m, Recipient: q.By, Expires: pick(w.roll, "expires", 0, w.time+100*int64(1e9))}
	case 3, 4, 5:
		c := &Capture{Final: w.roll("final", 3) == 0, Transfer: w.target(recHold)}
		if r := w.shards[int(c.Transfer.Shard)].payments[c.Transfer.Record]; r != nil && r.remaining > 0 && w.roll("part", 4) > 0 {
			c.Amount = 1 + int64(w.roll("of what remains", int(min(r.remaining, 150))))
		}
		if c.Amount > 1 && w.roll("split", 2) == 0 {
			c.Legs = []Leg{{w.account(), c.Amount - 1}, {pick(w.roll, "fee", to, "ghost1", "ghost2"), 1}}
		}
		q.Privileged, q.Action = true, c
	case 6, 11:
		q.Privileged, q.Action = true, &Void{w.target(recHold, recClaimable)}
	case 7:
		q.Action = &Claim{Account: to, Transfer: w.target(recClaimable)}
	case 8, 9:
		q.Action = &Refund{Amount: pick(w.roll, "part", 0, amount),
			Transfer: w.target(recTransfer, recHold, recClaimable)}
	case 10:
		q.Privileged, q.Action = true,
			&ChangeAccount{Account: to, Set: SetClosed,
				Settings: Settings{Closed: w.roll("closed", 3) > 0}}
	default:
		if third := w.account(); w.roll("three", 4) > 0 {
			m.Legs = append(m.Legs, Leg{third, 5})
			m.Legs[w.roll("side", 2)].Amount -= 5
		}
		q.Action = &m
	}
	return q
}

// moves says whether a capture is on its way between shards, and more of its hold is open.
func (w *world) moves() bool {
	return slices.ContainsFunc(w.shards, func(s *State) bool {
		for _, r := range s.payments {
			if r.inTransit > 0 && r.remaining > 0 {
				return true
			}
		}
		return false
	})
}

func (w *world) target(kinds ...recordKind) ID {
	var ids, moving []ID
	for _, s := range w.shards {
		for n := uint32(1); int(n) < s.records.Len(); n++ {
			if slices.Contains(kinds, s.record(n).kind) {
				ids = append(ids, s.recordID(n))
				if r := s.payments[n]; r != nil && r.inTransit > 0 {
					moving = append(moving, s.recordID(n))
				}
			}
		}
	}
	if len(moving) > 0 && w.roll("moving", 3) > 0 {
		ids = moving
	}
	if len(ids) == 0 {
		return ID{Time: 1, Record: 1}
	}
	return pick(w.roll, "target", ids...)
}

// ask starts a driver for a new request, or for one that was asked before.
func (w *world) ask() {
	if len(w.asked) > 0 && w.roll("retry", 3) == 0 {
		a := pick(w.roll, "which", w.asked...)
		if w.roll("reuse", 8) == 0 { // its key for something else: only what comes first has an effect
			a = &asking{q: louder(a.q), home: a.home}
			w.asked = append(w.asked, a)
		}
		w.start(a)
		return
	}
	q := w.request()
	a := &asking{q: q, home: HomeShard(&q, len(w.shards))}
	w.asked = append(w.asked, a)
	w.start(a)
}

func (w *world) start(a *asking) {
	d := &driver{of: a, home: a.home}
	d.next = func() bool { return w.useKey(d) }
	w.drivers = append(w.drivers, d)
}

func (w *world) useKey(d *driver) bool {
	if keeper := KeyShard(&d.of.q, len(w.shards)); keeper != d.home {
		if w.send(keeper, Request{Key: d.of.q.Key, Action: &UseKey{Fingerprint: d.of.q.Fingerprint()}}).Rejection != 0 {
			return true
		}
	}
	d.next = func() bool { return w.atHome(d) }
	return false
}

func (w *world) atHome(d *driver) bool {
	result := w.send(d.home, d.of.q)
	if !result.Settling {
		w.answered(d.of, result)
		return true
	}
	d.record = result.Record
	return w.resume(d)
}

// resume begins with what is left of a transfer between shards.
func (w *world) resume(d *driver) bool {
	settlement, open := w.shards[d.home].Settlement(d.record)
	d.settlement = settlement
	d.next = func() bool { return w.prepare(d) }
	return !open
}

func (w *world) prepare(d *driver) bool {
	if d.part == len(d.settlement.Prepares) {
		d.decision = Request{Action: &Decide{Transfer: d.settlement.Transfer, Commit: true}}
		d.next = func() bool { return w.decide(d) }
		return false
	}
	result := w.send(d.settlement.Shards[d.part], d.settlement.PrepareRequest(d.part, d.cancel))
	if d.part++; result.Rejection != 0 {
		d.decision = Request{Action: &Decide{Transfer: d.settlement.Transfer, Code: result.Rejection,
			Leg: d.settlement.LegIndexes[d.part-1][result.Leg], Unspend: !d.settlement.Prepares[0].SkipLimits}}
		d.next = func() bool { return w.decide(d) }
	}
	return false
}

func (w *world) decide(d *driver) bool {
	w.send(d.home, d.decision)
	ending, decided := w.shards[d.home].FinishRequest(d.settlement.Transfer)
	if !decided {
		panic(wrongf("not decided after Decide"))
	}
	d.ending, d.part = ending, 0
	if d.of != nil {
		result, _ := w.shards[d.home].Replay(&d.of.q)
		w.answered(d.of, result)
	}
	d.next = func() bool { return w.finish(d) }
	return false
}

func (w *world) finish(d *driver) bool {
	others := w.shards[d.home].Participants(d.settlement.Transfer)
	if !slices.Equal(others, d.settlement.Shards) {
		panic(wrongf("others %v of a settlement with %v", others, d.settlement.Shards))
	}
	w.send(others[d.part], d.ending)
	d.part++
	return d.part == len(others)
}

// answered notes a final answer, which must never be another later.
func (w *world) answered(a *asking, result Result) {
	result.Replayed = false
	if a.final != nil && *a.final != result {
		panic(wrongf("%+v was answered with %+v and then with %+v", a.q, *a.final, result))
	}
	a.final = &result
}

// recover starts drivers for what nobody drives any more, as far as that can be known: it is known to be old.
func (w *world) recover() {
	for home, s := range w.shards {
		for _, rec := range s.Settling(w.time + 1) {
			w.take(&driver{home: home, record: rec, cancel: w.roll("cancel", 3) == 0})
		}
		for _, id := range s.Unfinished(w.time + 1) {
			if ending, decided := w.shards[id.Shard].FinishRequest(id); decided {
				w.send(home, ending)
			}
		}
		expire, _ := s.Due(w.time, 100)
		for _, q := range expire {
			w.send(home, q)
		}
	}
}

func (w *world) take(d *driver) {
	if !w.resume(d) {
		w.drivers = append(w.drivers, d)
	}
}

// step does one thing anywhere.
func (w *world) step() {
	switch r := w.roll("step", 20); {
	case r < 4:
		w.ask()
	case r == 4 && len(w.late) > 0:
		m := pick(w.roll, "again", w.late...)
		w.slot(m.shard, m.q)
	case r == 5:
		w.recover()
	case r == 6:
		w.restart(w.roll("restart", len(w.shards)))
	case len(w.drivers) > 0:
		i := w.roll("driver", len(w.drivers))
		if w.drivers[i].next() || w.roll("crash", 12) == 0 {
			w.drivers = slices.Delete(w.drivers, i, i+1)
		}
	}
}

// restart replaces a shard with one that is loaded from its checkpoint.
func (w *world) restart(shard int) {
	hash := w.shards[shard].Hash()
	s := save(w.shards[shard]).load()
	if s.Hash() != hash {
		panic(wrongf("a restored shard has another hash"))
	}
	for _, rec := range w.shards[shard].Settling(math.MaxInt64) {
		went, _ := w.shards[shard].Settlement(rec)
		read, _ := s.Settlement(rec)
		if diff := cmp.Diff(went, read); diff != "" {
			panic(wrongf("a settlement is another in a restored shard (-was +restored):\n%s", diff))
		}
	}
	w.shards[shard] = s
}

// run does so many steps, lets everything end, and judges. What goes wrong on the way panics.
func (w *world) run(steps int) (err error) {
	defer func() {
		switch p := recover().(type) {
		case nil:
		case wrong:
			err = p
		default:
			panic(p)
		}
	}()
	w.setUp()
	for range steps {
		w.step()
		if err := CheckShards(w.shards); err != nil {
			return err
		}
	}
	for w.drivers = nil; ; {
		w.recover()
		for _, d := range w.drivers {
			for !d.next() {
			}
		}
		if len(w.drivers) == 0 {
			break
		}
		w.drivers = nil
	}
	w.recover() // what was unfinished and nothing else
	for _, m := range w.late {
		w.slot(m.shard, m.q)
	}
	return w.judge()
}

func (w *world) judge() error {
	transit := map[Currency]int64{}
	for shard, s := range w.shards {
		if n, m := len(s.Settling(w.time+1)), len(s.Unfinished(w.time+1)); n+m > 0 {
			// A late Home request may have begun one more transfer, if it was never asked before: no.
			return fmt.Errorf("shard %d is settling %d and has %d unfinished at the end", shard, n, m)
		}
		for c, sum := range s.TransitBalances() {
			transit[c] += sum
		}
		full := NewState(shard, len(w.shards))
		for _, slot := range w.logs[shard] {
			requests, _ := Decode(slot.command)
			w.apply(full, slot.at, requests)
		}
		if full.Hash() != s.Hash() {
			return fmt.Errorf("a full replay of shard %d is another state", shard)
		}
	}
	for c, sum := range transit {
		if sum != 0 {
			return fmt.Errorf("%d %v are in transit and nobody settles", sum, c)
		}
	}
	for _, judge := range []func() error{w.judgeParts, w.judgePayments, w.judgeBooks, w.judgeStatements, w.judgeLimits, w.judgeFound} {
		if err := judge(); err != nil {
			return err
		}
	}
	return nil
}

// judgeParts says whether every transfer between shards ended the same everywhere, once.
func (w *world) judgeParts() error {
	for _, s := range w.shards {
		for n := uint32(1); int(n) < s.records.Len(); n++ {
			f := outcomeOf(s, n)
			if f == outcomeLocal {
				continue
			}
			for _, shard := range s.Participants(s.recordID(n)) {
				prepared, finished, dropped := w.shards[shard].partOf(s.recordID(n))
				ok := prepared == 1 && finished == 1 && dropped == 0
				if f == outcomeAborted {
					ok = prepared <= 1 && finished == 0 && dropped == prepared
				}
				if !ok {
					return fmt.Errorf("transfer %v has outcome %d at home; shard %d prepared %d, finished %d, dropped %d", s.recordID(n),
						f, shard, prepared, finished, dropped)
				}
			}
		}
	}
	return nil
}

// partOf counts the records of this shard's part in a transfer.
func (s *State) partOf(id ID) (prepared, finished, dropped int) {
	for n := uint32(1); int(n) < s.records.Len(); n++ {
		of := n
		if k := s.record(n).kind; k == recFinished || k == recDropped {
			of = s.record(n).parent
		}
		if s.record(of).kind != recPrepared || s.loadDetails(of).Transfer != id {
			continue
		}
		switch s.record(n).kind {
		case recPrepared:
			prepared++
		case recFinished:
			finished++
		case recDropped:
			dropped++
		}
	}
	return prepared, finished, dropped
}

func isFinalCapture(q *Request) bool {
	c, is := q.Action.(*Capture)
	return is && c.Final
}

// judgePayments adds up what was done with each hold, claimable and refunded transfer, from the records.
func (w *world) judgePayments() error {
	final := map[ID]bool{}
	for _, a := range w.asked {
		if result, _ := w.shards[a.home].Replay(&a.q); result.Record != 0 && isFinalCapture(&a.q) {
			final[w.shards[a.home].recordID(result.Record)] = true
		}
	}
	for _, s := range w.shards {
		type sums struct {
			captured, refunded int64
			ended              bool
		}
		done := map[uint32]*sums{}
		for n := uint32(1); int(n) < s.records.Len(); n++ {
			r := s.record(n)
			if r.parent == 0 || s.outcome(&r) == outcomeAborted {
				continue
			}
			if done[r.parent] == nil {
				done[r.parent] = &sums{}
			}
			d := done[r.parent]
			switch r.kind {
			case recCapture, recClaim:
				d.captured += r.amount
				d.ended = d.ended || final[s.recordID(n)]
			case recRefund:
				d.refunded += r.amount
			case recVoid, recHoldExpired, recReturn, recClaimableExpired:
				d.ended = true
			}
		}
		for rec, payment := range allPayments(s) {
			d := done[rec]
			if d == nil {
				d = &sums{}
			}
			if s.record(rec).kind == recTransfer {
				d.captured = payment.amount
			}
			remaining := payment.amount - d.captured
			if d.ended {
				remaining = 0
			}
			got := [4]int64{payment.captured, payment.refunded, payment.remaining, payment.inTransit}
			if want := [4]int64{d.captured, d.refunded, remaining, 0}; got != want {
				return fmt.Errorf("record %v: captured, refunded, remaining, moving are %d, its records say %d (ended %v)",
					s.recordID(rec), got, want, d.ended)
			}
		}
	}
	return nil
}

// judgeBooks adds up, account by account, what the requests that succeeded moved, in one book for all shards.
func (w *world) judgeBooks() error {
	books, done := map[string]int64{}, map[ID]bool{}
	add := func(legs []LegView) {
		for _, leg := range legs {
			n, _ := strconv.ParseInt(leg.Amount.Amount, 10, 64)
			books[leg.Account] += n
		}
	}
	for _, a := range w.asked {
		s := w.shards[a.home]
		result, known := s.Replay(&a.q)
		if a.final != nil {
			result.Replayed = false
			if diff := cmp.Diff(*a.final, result); !known || diff != "" {
				return fmt.Errorf("%+v: the answer changed (-first +now):\n%s", a.q, diff)
			}
		}
		id := ID{Shard: uint16(a.home), Record: result.Record}
		if done[id] { // the same was asked twice
			continue
		}
		done[id] = true
		switch a.q.Action.(type) {
		case *Hold, *Void, *ChangeAccount:
			continue
		}
		if result.Record == 0 {
			continue
		}
		made := s.TransferAsCreated(result.Record)
		add(made.Legs)
		if err := w.allowed(a, made); err != nil {
			return err
		}
	}
	for _, s := range w.shards {
		for n := uint32(1); int(n) < s.records.Len(); n++ {
			if k := s.record(n).kind; k == recReturn || k == recClaimableExpired {
				add(s.TransferAsCreated(n).Legs)
			}
		}
		for n := 1; n < len(s.accounts); n++ {
			a := s.accounts[n]
			if what, _, _ := parseSystemAccount(a.id); what != roleTransit && (a.posted != books[a.id] || a.incoming != 0 && what == roleClaims) {
				return fmt.Errorf("account %q has %d, what succeeded adds up to %d", a.id, a.posted, books[a.id])
			}
		}
	}
	return nil
}

// judgeStatements says whether every entry is of a transfer that the account has a leg in, wherever its home is.
func (w *world) judgeStatements() error {
	for _, s := range w.shards {
		for n := 1; n < len(s.accounts); n++ {
			id := s.accounts[n].id
			if what, _, _ := parseSystemAccount(id); what == roleTransit {
				continue
			}
			page, _ := s.Statement(id, 0, 0, 0, math.MaxInt32)
			for _, e := range page.Items {
				transfer, _ := ParseTransfer(e.Transfer)
				made, ok := w.shards[transfer.Shard].Transfer(transfer)
				if !ok || !slices.ContainsFunc(made.Legs, func(leg LegView) bool { return leg.Account == id }) {
					return fmt.Errorf("entry %+v of %q is of %+v, %v", e, id, made, ok)
				}
			}
		}
	}
	return nil
}

// judgeLimits adds up what counts towards each account's limit of its last day, from the records.
func (w *world) judgeLimits() error {
	for _, s := range w.shards {
		spent := map[string]int64{}
		for n := uint32(1); int(n) < s.records.Len(); n++ {
			r, counts := s.record(n), false
			switch r.kind {
			case recTransfer, recHold, recClaimable:
				counts = s.outcome(&r) != outcomeAborted
			case recPrepared:
				id := s.loadDetails(n).Transfer
				home := w.shards[id.Shard]
				counts = home.record(id.Record).kind == recTransfer && outcomeOf(home, id.Record) == outcomeCommitted
			}
			for _, leg := range s.recordLegs(n) {
				account := s.accounts[s.findAccount(leg.Account)]
				if counts && leg.Amount < 0 && account.spentDay == s.dayAt(account, r.time) {
					spent[leg.Account] -= leg.Amount
				}
			}
		}
		for n := 1; n < len(s.accounts); n++ {
			if a := s.accounts[n]; a.spent != spent[a.id] && a.spent < math.MaxInt64 {
				return fmt.Errorf("account %q has spent %d on its last day, its records say %d", a.id, a.spent, spent[a.id])
			}
		}
	}
	return nil
}

// allowed says whether what a request did was asked for, and its caller's to do.
func (w *world) allowed(a *asking, made Transfer) error {
	sum := int64(0)
	move, moves := a.q.Action.(*Move)
	_, refunds := a.q.Action.(*Refund)
	for i, leg := range made.Legs {
		n, _ := strconv.ParseInt(leg.Amount.Amount, 10, 64)
		sum += n
		if moves && (move.Legs[i] != Leg{leg.Account, n}) {
			return fmt.Errorf("%+v moved %+v", a.q, made.Legs)
		}
		owner, known := w.shards[ShardOf(leg.Account, len(w.shards))].Owner(leg.Account)
		if !known || (moves || refunds) && n < 0 && !a.q.Privileged && owner != a.q.By {
			return fmt.Errorf("%+v of %q moved %d of account %q, known %v, of %q", a.q, a.q.By, n, leg.Account, known, owner)
		}
	}
	if sum != 0 {
		return fmt.Errorf("%+v moved legs that add up to %d", a.q, sum)
	}
	return nil
}

// TestShards takes random requests through two to four shards.
func TestShards(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		roll := rapidDice(t)
		testcheck.NoError(t, newWorld(roll, rightly, 2+roll("shards", 3)).run(roll("steps", testsize.Fewer(150))))
	})
}
