package ledger

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"dongne/internal/sharedlog"
	"dongne/internal/testsize"
	"dongne/internal/testutil/testcheck"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"
)

// A chooser returns a random number in [0, n), and makes all of a test's random choices. It draws
// either from rapid, which can shrink a failure, or from a seed.
type chooser func(label string, n int) int

func rapidChooser(t *rapid.T) chooser {
	return func(label string, n int) int { return rapid.IntRange(0, n-1).Draw(t, label) }
}

func seededChooser(seed uint64) chooser {
	rng := rand.New(rand.NewPCG(seed, 4))
	return func(_ string, n int) int { return rng.IntN(n) }
}

func pick[T any](choose chooser, label string, options ...T) T {
	return options[choose(label, len(options))]
}

var (
	testKRW = Currency{'K', 'R', 'W'}
	testUSD = Currency{'U', 'S', 'D'}
)

const startTime = int64(1_790_000_000_000_000_000)

// An applier applies a command like State.Apply. A mutant is an applier with a deliberate bug.
type applier func(s *State, at sharedlog.Position, requests []Request) []Result

func applyCorrectly(s *State, at sharedlog.Position, requests []Request) []Result {
	return s.Apply(at, requests)
}

// A scenario applies random commands to a single shard and compares it with the model after each
// one.
type scenario struct {
	choose    chooser
	apply     applier
	restore   func(c saved) *State
	state     *State
	restored  *State // continues from a checkpoint
	model     *model
	at        sharedlog.Position
	log       []loggedSlot
	retryable []Request
	events    []Event // each event as it was right after its command
	keyCount  int
}

type loggedSlot struct {
	at      sharedlog.Position
	command []byte
}

func newScenario(choose chooser, apply applier) *scenario {
	return &scenario{choose: choose, apply: apply, restore: saved.load, state: NewState(0, 1), model: newModel(),
		at: sharedlog.Position{Time: startTime}}
}

// run applies the given number of random commands, and returns the first mismatch.
func (h *scenario) run(commands int) error {
	for _, requests := range setupCommands() {
		if err := h.applyAndCompare(requests); err != nil {
			return err
		}
	}
	for range commands {
		h.at.Time += pick(h.choose, "pause", 0, 1e6, 1e9, 1e9, 1e9, 60*1e9, 60*1e9, 1800*1e9, 1800*1e9, 1800*1e9,
			7*3600*int64(1e9), dayNanoseconds)
		if err := h.applyAndCompare(h.randomCommand()); err != nil {
			return err
		}
		if h.choose("checkpoint", 8) == 0 {
			if err := h.checkpoint(); err != nil {
				return err
			}
		}
	}
	return h.checkFinalState()
}

// setupCommands returns the first commands of every scenario. They open accounts with various
// settings and fund some of them.
func setupCommands() [][]Request {
	open := func(id string, owner string, c Currency, s Settings) Request {
		return Request{Privileged: true, By: owner, Action: &OpenAccount{Account: id, Currency: c, Settings: s}}
	}
	fund := func(from, to string, amount int64, c Currency) Request {
		return Request{Privileged: true, By: "bank",
			Action: &Move{Currency: c, Legs: []Leg{{from, -amount}, {to, amount}}}}
	}
	return [][]Request{{
		open("cash", "bank", testKRW, Settings{Asset: true}), open("float", "bank", testKRW, Settings{Asset: true,
			Overdraft: true}),
		open("a", "ana", testKRW, Settings{PerDay: 400, Offset: 540}), open("b", "bo", testKRW, Settings{PerTransfer: 500, PerDay: 900}),
		open("c", "cy", testKRW, Settings{}), open("debt", "cy", testKRW, Settings{Overdraft: true}),
		open("vault", "bank", testUSD, Settings{Asset: true, PerDay: 1200}), open("d", "ana", testUSD, Settings{}),
	}, {fund("cash", "a", 1000, testKRW), fund("cash", "b", 2000, testKRW), fund("vault", "d", 1000, testUSD)}}
}

func (h *scenario) randomAccount() string {
	if h.choose("odd account", 40) == 0 {
		return pick(h.choose, "which", "ghost", "@claims.KRW.0", "@transit.KRW.0", "", "acct_zzz")
	}
	return pick(h.choose, "account", h.accountIDs()...)
}

// compatibleAccount usually returns another open account with the same currency as from.
func (h *scenario) compatibleAccount(from string) string {
	a := h.model.accounts[from]
	if a == nil || h.choose("incompatible account", 12) == 0 {
		return h.randomAccount()
	}
	ids := slices.DeleteFunc(h.accountIDs(), func(id string) bool {
		b := h.model.accounts[id]
		return id == from || b.currency != a.currency || b.Closed
	})
	if len(ids) == 0 {
		return from
	}
	return pick(h.choose, "compatible account", ids...)
}

func (h *scenario) randomUser() string { return pick(h.choose, "user", "ana", "bo", "cy", "bank") }

func (h *scenario) randomAmount() int64 {
	switch h.choose("size", 20) {
	case 0:
		return pick(h.choose, "odd amount", int64(0), -5, MaxAmount, MaxAmount+1, MaxAmount/2, -MaxAmount)
	case 1:
		return 900
	}
	return int64(1 + h.choose("amount", 150))
}

// amountFrom usually returns a random amount. Sometimes it returns exactly the most that the
// account may pay, or one more.
func (h *scenario) amountFrom(account string) int64 {
	a := h.model.accounts[account]
	if a == nil || h.choose("edge", 3) > 0 {
		return h.randomAmount()
	}
	edges := []int64{h.model.available(a)}
	if a.PerTransfer > 0 {
		edges = append(edges, a.PerTransfer)
	}
	if left := a.PerDay - a.spent[a.dayOf(h.at.Time)]; a.PerDay > 0 && left > 0 {
		edges = append(edges, left, left)
	}
	return pick(h.choose, "which edge", edges...) + int64(h.choose("over", 2))
}

// randomCommand returns a single request, or a batch that may contain chains.
func (h *scenario) randomCommand() []Request {
	n := 1
	if h.choose("batch", 4) == 0 {
		n = 2 + h.choose("items", 4)
	}
	requests := make([]Request, n)
	for i := range requests {
		requests[i] = h.newOrRetriedRequest(i == 0)
		if n > 1 && i < n-1 && requests[i].Key == (Key{}) {
			requests[i].Linked = h.choose("linked", 6) == 0
		}
		// Add more chains, using only the actions that a chain supports.
		if n > 1 && h.choose("chained", 3) == 0 {
			for moveOf(requests[i].Action) == nil {
				requests[i] = h.newRequest(i == 0)
			}
			requests[i].Linked = i < n-1
			if h.choose("rejected earlier", 10) == 0 {
				requests[i] = RejectedRequest(&requests[i],
					Result{Rejection: pick(h.choose, "why", AccountUnknown, KeyReused)})
			}
		}
	}
	return requests
}

// newOrRetriedRequest returns a new request or repeats an earlier one, sometimes with a different
// memo. first reports whether this is the first request of its command.
func (h *scenario) newOrRetriedRequest(first bool) Request {
	if len(h.retryable) > 0 && h.choose("again", 8) == 0 {
		q := pick(h.choose, "which request", h.retryable...)
		if h.choose("changed", 3) == 0 {
			q = withChangedMemo(q)
		}
		return q
	}
	q := h.newRequest(first)
	if _, expires := q.Action.(*Expire); h.choose("key", 3) > 0 && !expires {
		h.keyCount++
		q.Key = NewKey("ana", strconv.Itoa(h.keyCount))
		if v := q.Subject().IfVersion; v == 0 || v == noVersion {
			h.retryable = append(h.retryable, q)
		}
	}
	return q
}

// noVersion is an IfVersion value that no account ever reaches.
const noVersion = 1 << 30

func (h *scenario) newRequest(first bool) Request {
	q := Request{Privileged: h.choose("any", 3) > 0, By: h.randomUser()}
	currency := pick(h.choose, "currency", testKRW, testKRW, testKRW, testUSD)
	switch kind := h.choose("kind", 20); {
	case kind < 6:
		h.setRandomMove(&q, currency, first)
	case kind == 6:
		open := &OpenAccount{Currency: currency, Account: pick(h.choose, "id", "", "e", "f", "a", "acct_x", "?")}
		open.Settings = Settings{Asset: h.choose("asset", 4) == 0, Overdraft: h.choose("overdraft", 4) == 0,
			PerDay: pick(h.choose, "per day", 0, 0, int64(300)), Offset: pick(h.choose, "offset", 0, int16(540), -210)}
		if h.choose("by name", 3) == 0 {
			open.User = pick(h.choose, "whose", q.By, h.randomUser())
			open.Account = UserAccount(open.User, pick(h.choose, "named", currency, currency, testKRW))
		}
		q.Action = open
	case kind == 7:
		change := &ChangeAccount{Account: h.randomAccount(), Set: SettingMask(1 + h.choose("set", 31)),
			Settings: Settings{Overdraft: h.choose("overdraft", 2) == 0, Closed: h.choose("closed", 2) == 0,
				PerTransfer: pick(h.choose, "per transfer", 0, int64(200)), PerDay: pick(h.choose, "per day", 0, int64(700)),
				Offset: pick(h.choose, "offset", 0, int16(540), -600)}}
		change.IfVersion = h.randomIfVersion(change.Account, first)
		q.Action = change
	case kind == 8:
		if next := h.state.expiries; len(next) > 0 && h.choose("due", 2) == 0 {
			return Request{Action: &Expire{h.state.recordID(next[0].record)}}
		}
		return Request{Action: &Expire{h.randomTarget("hold", "claimable")}}
	case kind == 9:
		return Request{Action: &UseKey{Fingerprint{byte(h.choose("print", 3) + 1)}}}
	default:
		h.setRandomFollowUp(&q)
	}
	return q
}

// setRandomMove sets q's action to a random Move, Hold or Claimable.
func (h *scenario) setRandomMove(q *Request, currency Currency, first bool) {
	m := Move{Currency: currency, Memo: pick(h.choose, "memo", "", "rent"), Reference: pick(h.choose, "reference", "", "r-1")}
	from := h.randomAccount()
	amount := h.amountFrom(from)
	to := h.compatibleAccount(from)
	if a := h.model.accounts[from]; a != nil && h.choose("odd currency", 20) > 0 {
		m.Currency = a.currency
	}
	if a := h.model.accounts[from]; a != nil && h.choose("owner", 2) == 0 {
		q.By = a.owner
	}
	m.Legs = []Leg{{from, -amount}, {to, amount}}
	m.IfVersion = h.randomIfVersion(from, first)
	expires := pick(h.choose, "expires", 0, h.at.Time+3600*1e9, h.at.Time+2*dayNanoseconds)
	switch h.choose("form", 8) {
	case 0, 1:
		q.Action = &Hold{Move: m, Expires: expires, Escrow: h.choose("escrow", 3) == 0}
	case 2, 3:
		m.Legs = m.Legs[:1:1]
		q.Action = &Claimable{Move: m, Expires: expires, Recipient: pick(h.choose, "recipient", "bo", "dan", "dan", "")}
	case 4, 5:
		for range h.choose("more legs", 4) {
			id, more := h.compatibleAccount(from), h.randomAmount()
			m.Legs = append(m.Legs, Leg{id, pick(h.choose, "sign", more, -more)})
		}
		sum := int64(0)
		for _, leg := range m.Legs {
			sum += leg.Amount
		}
		m.Legs[1].Amount -= sum
		if h.choose("unbalanced", 20) == 0 {
			m.Legs[1].Amount++
		}
		q.Action = &m
	default:
		q.Action = &m
	}
}

func (h *scenario) randomIfVersion(account string, first bool) uint32 {
	switch v := h.choose("version", 30); {
	case v == 0:
		return noVersion
	case v < 4 && first:
		view, _ := h.state.Account(account)
		return view.Version
	}
	return 0
}

// randomTarget returns the ID of a transfer of one of these kinds, preferring open ones.
// Occasionally it returns the ID of another record, or an unknown ID.
func (h *scenario) randomTarget(kinds ...string) ID {
	var found, open []uint32
	for rec, t := range h.model.transfers {
		if slices.Contains(kinds, t.kind) {
			found = append(found, rec)
			if t.remaining > 0 {
				open = append(open, rec)
			}
		}
	}
	if len(open) > 0 && h.choose("open", 4) > 0 {
		found = open
	}
	if len(found) == 0 || h.choose("odd target", 15) == 0 {
		id := ID{Time: startTime / 1e6, Record: uint32(1 + h.choose("record", int(h.model.records)+1))}
		if h.choose("real", 2) == 0 && id.Record <= h.model.records {
			return h.state.recordID(id.Record)
		}
		return ID{Time: 1, Shard: uint16(h.choose("shard", 2)), Record: id.Record + 1<<20}
	}
	slices.Sort(found)
	return h.state.recordID(pick(h.choose, "transfer", found...))
}

// setRandomFollowUp sets q's action to a random capture, void, claim or refund.
func (h *scenario) setRandomFollowUp(q *Request) {
	amount, memo := pick(h.choose, "part", 0, h.randomAmount(), h.randomAmount()), pick(h.choose, "memo", "", "", "thanks")
	switch h.choose("act", 9) {
	case 0, 1, 2:
		c := &Capture{Amount: amount, Memo: memo, Final: h.choose("final", 3) == 0, Transfer: h.randomTarget("hold")}
		if t := h.model.transfers[c.Transfer.Record]; t != nil && h.choose("split", 3) == 0 {
			if amount == 0 {
				amount = t.remaining
			}
			fee := amount / 10
			c.Legs = []Leg{{t.payee, amount - fee}, {h.compatibleAccount(t.payee), fee}}
		}
		q.Action = c
	case 3:
		q.Action = &Void{h.randomTarget("hold", "claimable")}
	case 4, 5:
		c := &Claim{Transfer: h.randomTarget("claimable")}
		c.Account = h.randomAccount()
		if t := h.model.transfers[c.Transfer.Record]; t != nil {
			c.Account = h.compatibleAccount(t.payer)
		}
		q.Action = c
		q.By = pick(h.choose, "claimer", "dan", q.By)
	default:
		r := &Refund{Amount: amount, Memo: memo, Transfer: h.randomTarget("transfer", "hold", "claimable")}
		q.Action = r
		t := h.model.transfers[r.Transfer.Record]
		if t != nil && len(t.receivedBy) > 1 && t.captured-t.refunded() > 1 && h.choose("partial refund without legs", 4) == 0 {
			r.Amount = 1
			return
		}
		if t != nil && len(t.receivedBy) > 0 && h.choose("by legs", 2) == 0 {
			left := amount
			for account, received := range ordered(t.receivedBy) {
				refund := received - t.refundedBy[account]
				if amount != 0 {
					refund = min(refund, left)
					left -= refund
				}
				if refund != 0 || h.choose("zero leg", 10) == 0 {
					r.Legs = append(r.Legs, Leg{account, refund})
				}
			}
		}
	}
}

// applyAndCompare applies a command to the state and its restored copy, and compares the results
// and the state with the model.
func (h *scenario) applyAndCompare(requests []Request) error {
	h.at.Slot++
	command := Encode(requests)
	h.log = append(h.log, loggedSlot{h.at, command})
	h.model.versions = map[string]uint32{}
	before := map[string]Account{}
	for id := range h.model.accounts {
		before[id], _ = h.state.Account(id)
		h.model.versions[id] = before[id].Version
	}
	decoded, err := Decode(command)
	if err != nil {
		return err
	}
	original := cloneRequests(decoded...)
	got := h.apply(h.state, h.at, decoded)
	if err := h.model.checkCommand(h.at.Time, original, got); err != nil {
		return fmt.Errorf("slot %d: %w", h.at.Slot, err)
	}
	if h.restored != nil {
		again, _ := Decode(command)
		if diff := cmp.Diff(got, h.apply(h.restored, h.at, again)); diff != "" {
			return fmt.Errorf("slot %d: results differ after restoring a checkpoint (-original +restored):\n%s", h.at.Slot, diff)
		}
	}
	if err := h.state.Check(); err != nil {
		return fmt.Errorf("slot %d: %w", h.at.Slot, err)
	}
	if err := checkExpiries(h.state); err != nil {
		return fmt.Errorf("slot %d: %w", h.at.Slot, err)
	}
	if err := h.compareViews(before); err != nil {
		return fmt.Errorf("slot %d: %w", h.at.Slot, err)
	}
	return nil
}

// compareViews compares the state's accounts, transfers and statements with the model. before holds
// the accounts from before the command.
func (h *scenario) compareViews(before map[string]Account) error {
	if last := h.state.LastEvent(); last != h.model.records {
		return fmt.Errorf("%d records, want %d", last, h.model.records)
	}
	eventsBefore := len(h.events)
	h.events = append(h.events, h.state.Events(uint32(len(h.events)), 1<<20)...)
	for id, a := range ordered(h.model.accounts) {
		got, ok := h.state.Account(id)
		if !ok {
			return fmt.Errorf("account %q does not exist", id)
		}
		want := h.model.view(a)
		want.Version, want.CreatedAt = got.Version, got.CreatedAt
		if diff := cmp.Diff(want, got); diff != "" {
			return fmt.Errorf("Account(%q) mismatch (-want +got):\n%s", id, diff)
		}
		// The version never decreases. It must change if the account does, and only with an event.
		old, existed := before[id]
		versionChanged := got.Version != old.Version
		unchanged := old
		unchanged.Version = got.Version
		missedChange := !versionChanged && !cmp.Equal(unchanged, got)
		missedEvent := versionChanged && len(h.events) == eventsBefore
		if existed && (got.Version < old.Version || missedChange || missedEvent) {
			return fmt.Errorf("account %q went from version %d to %d and from %+v to %+v", id, old.Version, got.Version, old, got)
		}
	}
	for rec, t := range ordered(h.model.transfers) {
		if err := h.compareTransfer(rec, t); err != nil {
			return err
		}
	}
	if err := errors.Join(h.compareFind(), h.compareTrialBalance()); err != nil {
		return err
	}
	return h.compareStatement(pick(h.choose, "statement", h.accountIDs()...))
}

func (h *scenario) accountIDs() (ids []string) {
	for id := range ordered(h.model.accounts) {
		ids = append(ids, id)
	}
	return ids
}

// view converts a model account to the form that State.Account returns.
func (m *model) view(a *modelAccount) Account {
	show := func(amount int64) Money { return money(amount, a.currency) }
	info := AccountInfo{ID: a.id, Currency: a.currency.String(), Kind: "liability", Owner: a.owner,
		Overdraft: a.Overdraft,
		Closed:    a.Closed}
	v := Account{AccountInfo: info,
		Posted: show(a.balanceChange(a.netCredits)), Held: show(m.held(a)), Available: show(m.available(a)),
		Entries: uint32(len(a.lines))}
	if a.Asset {
		v.Kind = "asset"
	}
	v.UTCOffset = map[int16]string{540: "+09:00", -210: "-03:30", -600: "-10:00"}[a.Offset]
	if a.PerTransfer > 0 {
		v.Limits.PerTransfer = strconv.FormatInt(a.PerTransfer, 10)
	}
	if a.PerDay > 0 {
		v.Limits.PerDay = strconv.FormatInt(a.PerDay, 10)
	}
	return v
}

func (h *scenario) compareTransfer(rec uint32, t *modelTransfer) error {
	got, ok := h.state.Transfer(h.state.recordID(rec))
	type totals struct{ Status, Amount, Captured, Voided, Remaining, Refunded string }
	text := func(m *Money) string {
		if m == nil {
			return "0"
		}
		return m.Amount
	}
	gotTotals := totals{got.Status, got.Amount.Amount, text(got.Captured), text(got.Voided), text(got.Remaining),
		text(got.Refunded)}
	number := func(n int64) string { return strconv.FormatInt(n, 10) }
	want := totals{t.status(), number(t.amount), "0", "0", "0", number(t.refunded())}
	switch {
	case t.kind == "hold" || t.kind == "claimable":
		want.Captured, want.Voided, want.Remaining = number(t.captured), number(t.voided), number(t.remaining)
	case t.refunded() > 0:
		want.Captured = number(t.captured)
	}
	if diff := cmp.Diff(want, gotTotals); !ok || diff != "" {
		return fmt.Errorf("Transfer(record %d): found = %v, mismatch (-want +got):\n%s", rec, ok, diff)
	}
	return nil
}

// compareStatement pages through an account's statement and compares it with the model.
func (h *scenario) compareStatement(id string) error {
	a, balance, after := h.model.accounts[id], int64(0), uint32(0)
	if err := h.compareNewestFirst(id); err != nil {
		return err
	}
	for i := 0; ; {
		page, ok := h.state.Statement(id, after, 0, 0, 1+h.choose("page", 5))
		if !ok || page.Opening != strconv.FormatInt(balance, 10) {
			return fmt.Errorf("statement of %q after entry %d opens with %q, want %d", id, after, page.Opening, balance)
		}
		for _, e := range page.Items {
			if i >= len(a.lines) {
				return fmt.Errorf("statement of %q has an unexpected line %d", id, i+1)
			}
			line := a.lines[i]
			i++
			balance += line.amount
			want := Entry{Entry: uint32(i), Transfer: "tr_" + h.state.recordID(line.record).String(),
				Kind: e.Kind, Time: e.Time,
				Amount: strconv.FormatInt(line.amount, 10), Balance: strconv.FormatInt(balance, 10), Memo: e.Memo,
				Reference: e.Reference, Counterparties: e.Counterparties, Recipient: e.Recipient, TransferKind: e.Kind}
			if diff := cmp.Diff(want, e); diff != "" {
				return fmt.Errorf("line %d of %q mismatch (-want +got):\n%s", i, id, diff)
			}
		}
		if page.Closing != strconv.FormatInt(balance, 10) || (page.Next == 0) != (i == len(a.lines)) {
			return fmt.Errorf("statement of %q closes at line %d of %d with %q, want %d", id, i, len(a.lines),
				page.Closing, balance)
		}
		after = page.Next
		if after == 0 {
			return nil
		}
	}
}

// compareNewestFirst pages backward through a statement, and compares it with the same statement
// read forward.
func (h *scenario) compareNewestFirst(id string) error {
	from, to := int64(0), int64(0)
	if h.choose("range", 2) == 0 {
		from, to = h.at.Time-int64(h.choose("days", 9))*dayNanoseconds, h.at.Time+int64(h.choose("now", 2))
	}
	all, _ := h.state.Statement(id, 0, from, to, 1<<30)
	var items []Entry
	for before, closing := uint32(0), all.Closing; ; {
		page, _ := h.state.StatementNewestFirst(id, before, from, to, 1+h.choose("page", 5))
		if page.Closing != closing || page.Range != all.Range {
			return fmt.Errorf("newest statement of %q before %d closes with %s, want %s; range %+v, want %+v", id, before, page.Closing, closing, page.Range, all.Range)
		}
		items, closing = append(items, page.Items...), page.Opening
		before = page.Next
		if before == 0 {
			break
		}
	}
	slices.Reverse(items)
	if diff := cmp.Diff(all.Items, items); diff != "" || all.Range != (Range{all.Opening, all.Closing, len(items)}) {
		return fmt.Errorf("newest statement of %q, range %+v, mismatch (-oldest first +newest):\n%s", id, all.Range, diff)
	}
	return nil
}

// compareTrialBalance compares the trial balance at a random past time with the model.
func (h *scenario) compareTrialBalance() error {
	at := h.at.Time + 1 - int64(h.choose("hours ago", 48))*3600*1e9
	sums := map[[2]string]int64{}
	for _, a := range h.model.accounts {
		currencyAndKind := [2]string{a.currency.String(), map[bool]string{true: "asset", false: "liability"}[a.Asset]}
		for _, line := range a.lines {
			if h.state.record(line.record).time < at {
				sums[currencyAndKind] += a.balanceChange(line.amount)
			}
		}
	}
	t := h.state.TrialBalance(at)
	for t.Rewind(h.state, 1+h.choose("postings", 20)) {
	}
	total := map[string]int64{}
	for _, line := range t.Lines() {
		balance, _ := strconv.ParseInt(line.Balance, 10, 64)
		total[line.Currency] += balance
		if want := sums[[2]string{line.Currency, line.Kind}]; line.Kind != roleClaims && balance != want {
			return fmt.Errorf("trial balance at %d: %+v, want %d", at, line, want)
		}
	}
	for c, sum := range total {
		if sum != 0 {
			return fmt.Errorf("trial balance at %d: %s sums to %d, want 0", at, c, sum)
		}
	}
	return nil
}

// checkpoint saves the state, and compares a restored copy with it. That copy then receives the
// later commands too.
func (h *scenario) checkpoint() error {
	hash := h.state.Hash()
	if h.restored != nil && hash != h.restored.Hash() {
		return fmt.Errorf("slot %d: the copy that continued from a checkpoint has a different hash", h.at.Slot)
	}
	h.restored = h.restore(save(h.state))
	if hash != h.restored.Hash() {
		return fmt.Errorf("slot %d: a restored state has another hash", h.at.Slot)
	}
	if err := h.restored.Check(); err != nil {
		return fmt.Errorf("slot %d: restored: %w", h.at.Slot, err)
	}
	return compareExpiries(h.state, h.restored, h.at.Time+3*dayNanoseconds)
}

// compareExpiries returns an error if two states would expire different payments by now.
func compareExpiries(a, b *State, now int64) error {
	x, nextX := a.Due(now, 1<<20)
	y, nextY := b.Due(now, 1<<20)
	sorted := func(requests []Request) (ids []ID) {
		for _, q := range requests {
			ids = append(ids, q.Subject().Transfer)
		}
		slices.SortFunc(ids, ID.Compare)
		return slices.Compact(ids)
	}
	if diff := cmp.Diff(sorted(x), sorted(y)); diff != "" || nextX != nextY {
		return fmt.Errorf("the next expiries are at %d and %d; due payments (-original +restored):\n%s", nextX, nextY, diff)
	}
	return nil
}

// checkFinalState compares the state with a full replay of the log, and checks that no event has
// changed since it was created.
func (h *scenario) checkFinalState() error {
	if err := h.checkpoint(); err != nil {
		return err
	}
	replayed := NewState(0, 1)
	for _, slot := range h.log {
		requests, _ := Decode(slot.command)
		h.apply(replayed, slot.at, requests)
	}
	if replayed.Hash() != h.state.Hash() {
		return fmt.Errorf("a full replay results in a different state")
	}
	events := h.state.Events(0, 1<<30)
	for i, e := range events {
		if e.Number != uint32(i+1) {
			return fmt.Errorf("event %d has number %d", i+1, e.Number)
		}
	}
	if diff := cmp.Diff(h.events, events); diff != "" {
		return fmt.Errorf("events changed after they were created (-created +now):\n%s", diff)
	}
	return nil
}

// TestModel compares a state with the model on random sequences of requests.
func TestModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		choose := rapidChooser(t)
		testcheck.NoError(t, newScenario(choose, applyCorrectly).run(choose("commands", testsize.Fewer(80))))
	})
}

// runSeedsUntilCovered calls run with successive seeds, and fails if one of the wanted cases never
// occurs. A long run uses all seeds. A normal run stops early once it has seen every wanted case.
func runSeedsUntilCovered(t *testing.T, seeds int, wanted []string, run func(seed uint64, seen map[string]int) error) {
	t.Helper()
	seen := map[string]int{}
	unseen := func(name string) bool { return seen[name] == 0 }
	for seed := range seeds {
		if seed >= testsize.Fewer(seeds) && !slices.ContainsFunc(wanted, unseen) {
			break
		}
		if err := run(uint64(seed), seen); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
	for _, name := range wanted {
		if unseen(name) {
			t.Errorf("no seed produced the case %q", name)
		}
	}
	t.Log(seen)
}
