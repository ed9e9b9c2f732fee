package services

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"

	"dongne/full/maelstrom/rawjson"
	"dongne/full/maelstrom/services/paycheck"
)

// A fakePay is a small in-memory implementation of pay, which all nodes share. It can lose requests
// and responses, and can have one deliberate bug.
type fakePay struct {
	bug string

	mu               sync.Mutex
	lossy            bool // randomly lose requests and responses
	rng              *rand.Rand
	accounts         map[string]*paycheck.Account
	entries          map[string][]paycheck.Entry
	events           []paycheck.Event
	transfers        map[string]*paycheck.Transfer
	payees           map[string]string // the payee of each hold
	responses        map[string]savedResponse
	opportunities    int    // how often the bug could have been triggered
	triggered        int    // how often it was triggered
	onEnoughTriggers func() // called whenever the bug has been triggered often enough
	// staleAccounts has the accounts as they were before the clients started. With the bug "a stale
	// node", one node returns these.
	staleAccounts map[string]paycheck.Account
}

// A savedResponse is the response that is stored under an idempotency key.
type savedResponse struct {
	status int
	body   []byte
	lost   bool // the client got a 503 instead
}

// A fakeRequest is the body of any request of pay.
type fakeRequest struct {
	ID, Currency, Kind, From, To, Memo, Recipient, Account string
	Overdraft, Hold, Final, Linked                         bool
	Amount                                                 *paycheck.Money
	Legs                                                   []paycheck.Leg
	Items                                                  []fakeRequest
}

func newFakePay(bug string) *fakePay {
	return &fakePay{
		bug:              bug,
		rng:              rand.New(rand.NewPCG(1, 2)),
		accounts:         map[string]*paycheck.Account{},
		entries:          map[string][]paycheck.Entry{},
		transfers:        map[string]*paycheck.Transfer{},
		payees:           map[string]string{},
		responses:        map[string]savedResponse{},
		staleAccounts:    map[string]paycheck.Account{},
		onEnoughTriggers: func() {},
	}
}

// triggerSometimes reports whether the named bug should occur now. If f has that bug, it returns
// true for every third opportunity, and counts the occurrence.
func (f *fakePay) triggerSometimes(bug string) bool {
	if f.bug != bug {
		return false
	}
	f.opportunities++
	return f.opportunities%3 == 0 && f.trigger(bug)
}

// triggersNeeded returns how often a bug must be triggered so that the checks are sure to see it.
func triggersNeeded(bug string) int {
	switch bug {
	case "applied but reported as not_applied":
		return 20 // the bug is visible only if the client then abandons the request
	case "chain is partly applied":
		return 2 // it is rare, but always visible
	}
	return 4
}

// trigger reports whether f has the named bug. If so, it counts one occurrence, and calls
// onEnoughTriggers once there have been enough.
func (f *fakePay) trigger(bug string) bool {
	if f.bug != bug {
		return false
	}
	f.triggered++
	if f.triggered >= triggersNeeded(bug) {
		f.onEnoughTriggers()
	}
	return true
}

// handler returns the HTTP handler of one node.
func (f *fakePay) handler(nodeIndex int) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		f.mu.Lock()
		defer f.mu.Unlock()
		if r.Method == http.MethodGet {
			f.get(nodeIndex, w, r)
			return
		}
		f.post(w, r)
	})
}

func writeJSON(w http.ResponseWriter, status int, v any) {
	w.WriteHeader(status)
	w.Write(rawjson.Marshal(v))
}

func reject(status int, code, outcome string) (int, any) {
	return status, paycheck.Problem{Code: code, Status: status, Outcome: outcome, Retryable: status == 503}
}

// post executes a request at most once for each idempotency key. If f is lossy, it sometimes
// returns 503, either before or after executing the request.
func (f *fakePay) post(w http.ResponseWriter, r *http.Request) {
	key := r.Header.Get("X-User") + " " + r.Header.Get("Idempotency-Key")
	body, _ := io.ReadAll(r.Body)
	s, known := f.responses[key]
	if !known && f.lossy && f.rng.IntN(10) == 0 {
		outcome := []string{paycheck.NotApplied, paycheck.Unknown}[f.rng.IntN(2)]
		status, problem := reject(503, "unavailable", outcome)
		writeJSON(w, status, problem)
		return
	}
	runsAgain := known && s.lost && f.lossy && f.trigger("retry is applied again")
	isReplay := known && !runsAgain
	if !isReplay {
		var request fakeRequest
		json.Unmarshal(body, &request)
		status, v := f.execute(r.URL.Path, &request)
		f.opportunities++
		if f.bug == "" && f.opportunities > 600 {
			f.trigger("") // ends a run without a bug after enough requests
		}
		s = savedResponse{status: status, body: rawjson.Marshal(v), lost: f.lossy && f.rng.IntN(10) == 0}
		f.responses[key] = s
		if s.lost {
			outcome := paycheck.Unknown
			// The check needs the memo to match the event with the request.
			if request.Memo != "" && f.trigger("applied but reported as not_applied") {
				outcome = paycheck.NotApplied
			}
			status, problem := reject(503, "outcome-unknown", outcome)
			writeJSON(w, status, problem)
			return
		}
	}
	if isReplay {
		w.Header().Set("Idempotency-Replayed", "true")
		s.body = bytes.ReplaceAll(s.body, []byte(`"replayed":false`), []byte(`"replayed":true`))
		if f.triggerSometimes("replay differs") {
			s.body = append(s.body, ' ')
		}
	}
	w.WriteHeader(s.status)
	w.Write(s.body)
}

func (f *fakePay) execute(path string, request *fakeRequest) (int, any) {
	parts := strings.Split(strings.Trim(path, "/"), "/")
	switch {
	case path == "/accounts":
		return f.openAccount(request)
	case path == "/transfers":
		return f.createTransfer(request)
	case path == "/transfers:batch":
		return 200, map[string]any{"items": f.applyBatch(request.Items)}
	// Any other path is /transfers/ID/ACTION.
	case f.transfers[parts[1]] == nil:
		return reject(404, "transfer-unknown", paycheck.NotApplied)
	}
	return f.actOn(f.transfers[parts[1]], parts[2], request)
}

func (f *fakePay) openAccount(request *fakeRequest) (int, any) {
	if f.accounts[request.ID] != nil {
		return reject(409, "account-exists", paycheck.NotApplied)
	}
	a := &paycheck.Account{
		ID: request.ID, Currency: request.Currency, Kind: request.Kind, Overdraft: request.Overdraft,
	}
	f.addEvent("account.opened", request.ID, a)
	a.Posted = &paycheck.Money{Currency: currency}
	a.Held = &paycheck.Money{Currency: currency}
	a.Available = &paycheck.Money{Currency: currency}
	a.Version = 1
	f.accounts[request.ID] = a
	return 201, a
}

func (f *fakePay) addEvent(kind, subject string, v any) {
	n := int64(len(f.events) + 1)
	f.events = append(f.events, paycheck.Event{ID: fmt.Sprint("0-", n), Source: "/pay/shards/0",
		Type: "dongne.pay." + kind, Subject: subject, Sequence: n, Data: rawjson.Marshal(v)})
}

func (f *fakePay) applyBatch(items []fakeRequest) []any {
	var results []any
	for i := 0; i < len(items); {
		end := i + 1
		for items[end-1].Linked {
			end++
		}
		results = append(results, f.applyChain(items[i:end])...)
		i = end
	}
	for _, a := range results {
		a.(map[string]any)["replayed"] = false
	}
	return results
}

// applyChain applies linked items atomically: if one fails, it rolls back the others. With the bug
// "chain is partly applied", it keeps the items before the failed one.
func (f *fakePay) applyChain(items []fakeRequest) (results []any) {
	before := f.snapshot()
	failed := -1
	for i := range items {
		status, v := f.createTransfer(&items[i])
		if status != 201 {
			failed = i
			results = append(results, map[string]any{"status": status, "problem": v})
			break
		}
		results = append(results, map[string]any{"status": status, "transfer": v})
	}
	if failed < 0 {
		return results
	}
	if failed > 0 && f.trigger("chain is partly applied") {
		for range items[failed+1:] {
			status, p := reject(409, "linked-failed", paycheck.NotApplied)
			results = append(results, map[string]any{"status": status, "problem": p})
		}
		return results
	}
	f.restore(before)
	status, p := reject(409, "linked-failed", paycheck.NotApplied)
	rolledBack := make([]any, len(items))
	for i := range rolledBack {
		rolledBack[i] = map[string]any{"status": status, "problem": p}
	}
	rolledBack[failed] = results[failed]
	return rolledBack
}

func (f *fakePay) snapshot() *fakePay {
	c := newFakePay("")
	for id, a := range f.accounts {
		b := cloneAccount(a)
		c.accounts[id] = &b
	}
	c.entries, c.events, c.transfers = maps.Clone(f.entries), slices.Clone(f.events), maps.Clone(f.transfers)
	return c
}

func (f *fakePay) restore(c *fakePay) {
	f.accounts, f.entries, f.events, f.transfers = c.accounts, c.entries, c.events, c.transfers
}

// changeBalance credits an account with the value of posted, and adds the value of held to the
// account's held funds. It returns false if the account does not exist or has insufficient funds.
func (f *fakePay) changeBalance(id string, posted, held int64) bool {
	a := f.accounts[id]
	if a == nil {
		return false
	}
	if _, ok := f.staleAccounts[id]; !ok && f.lossy {
		f.staleAccounts[id] = cloneAccount(a)
	}
	if a.Kind == "asset" {
		posted = -posted
	}
	available := a.Posted.Amount + posted - a.Held.Amount - held
	overdraws := available < 0 && posted-held < 0 && !a.Overdraft
	coveredByHeld := available+a.Held.Amount >= 0
	if overdraws && coveredByHeld && f.trigger("held funds are spendable") {
		overdraws = false
	}
	if overdraws {
		return false
	}
	a.Posted.Amount += posted
	a.Held.Amount += held
	a.Available.Amount = a.Posted.Amount - a.Held.Amount
	a.Version++
	return true
}

// createTransfer creates a transfer, a hold or a claimable.
func (f *fakePay) createTransfer(request *fakeRequest) (int, any) {
	t := &paycheck.Transfer{Kind: "transfer", Memo: request.Memo, Legs: request.Legs}
	if request.Amount != nil {
		t.Amount = *request.Amount
	}
	leg := func(account string, amount int64) paycheck.Leg {
		return paycheck.Leg{Account: account, Amount: paycheck.Money{Amount: amount, Currency: currency}}
	}
	switch {
	case request.Recipient != "":
		t.Kind = "claimable"
		if f.accounts["@claims.KRW.0"] == nil {
			f.accounts["@claims.KRW.0"] = &paycheck.Account{
				ID: "@claims.KRW.0", Overdraft: true, Posted: &paycheck.Money{Currency: currency},
				Held: &paycheck.Money{}, Available: &paycheck.Money{},
			}
		}
		t.Legs = []paycheck.Leg{leg(request.From, -t.Amount.Amount), leg("@claims.KRW.0", t.Amount.Amount)}
	case request.From != "":
		t.Legs = []paycheck.Leg{leg(request.From, -t.Amount.Amount), leg(request.To, t.Amount.Amount)}
	default:
		for _, l := range request.Legs {
			t.Amount.Amount += max(0, l.Amount.Amount)
			t.Amount.Currency = currency
		}
	}
	if !request.Hold {
		return f.postLegs(t, nil, 0)
	}
	t.Kind = "hold"
	if !f.changeBalance(request.From, 0, t.Amount.Amount) {
		return reject(409, "insufficient-funds", paycheck.NotApplied)
	}
	return f.recordTransfer(t)
}

// postLegs posts the legs of t and adds them to the statements. For a capture, hold is the captured
// hold, and released is the amount that is no longer held. Otherwise hold is nil.
func (f *fakePay) postLegs(t *paycheck.Transfer, hold *paycheck.Transfer, released int64) (int, any) {
	before := f.snapshot()
	if hold != nil {
		f.accounts[hold.Legs[0].Account].Held.Amount -= released
	}
	for i, l := range t.Legs {
		if i > 0 && f.triggerSometimes("debit without credit") {
			continue
		}
		if !f.changeBalance(l.Account, l.Amount.Amount, 0) {
			if f.triggerSometimes("unaffordable leg is skipped") {
				continue
			}
			f.restore(before)
			return reject(409, "insufficient-funds", paycheck.NotApplied)
		}
	}
	if f.triggerSometimes("acknowledged but lost") {
		f.restore(before)
		t.ID = fmt.Sprint("tr_lost", f.opportunities)
		return 201, t
	}
	status, v := f.recordTransfer(t)
	memo := t.Memo
	if parent := f.transfers[t.Parent]; parent != nil {
		memo = cmp.Or(memo, parent.Memo)
	}
	for _, l := range t.Legs {
		a := f.accounts[l.Account]
		amount := l.Amount.Amount
		if a.Kind == "asset" {
			amount = -amount
		}
		a.Entries++
		number := a.Entries
		if f.triggerSometimes("a gap in the statement") {
			number++
		}
		f.entries[l.Account] = append(f.entries[l.Account], paycheck.Entry{
			Entry: number, Transfer: t.ID, Kind: t.Kind, Amount: amount, Balance: a.Posted.Amount, Memo: memo,
		})
	}
	return status, v
}

// recordTransfer assigns an ID to a transfer, stores it and emits its event. The response does not
// include the totals.
func (f *fakePay) recordTransfer(t *paycheck.Transfer) (int, any) {
	t.ID = fmt.Sprint("tr_", len(f.events)+1)
	f.addEvent("transfer."+t.Kind, t.ID, t)
	response := *t
	krw := func(amount int64) *paycheck.Money { return &paycheck.Money{Amount: amount, Currency: currency} }
	switch t.Kind {
	case "hold", "claimable":
		t.Captured, t.Voided, t.Remaining, t.Refunded = krw(0), krw(0), krw(t.Amount.Amount), krw(0)
	case "transfer":
		t.Captured, t.Refunded = krw(t.Amount.Amount), krw(0)
	}
	f.transfers[t.ID] = t
	return 201, response
}

// actOn applies a capture, void, claim or refund to an earlier transfer.
func (f *fakePay) actOn(parent *paycheck.Transfer, action string, request *fakeRequest) (int, any) {
	pending := parent.Remaining != nil && parent.Remaining.Amount > 0
	t := &paycheck.Transfer{Parent: parent.ID, Amount: parent.Amount}
	leg := func(l paycheck.Leg, amount int64) paycheck.Leg {
		return paycheck.Leg{Account: l.Account, Amount: paycheck.Money{Amount: amount, Currency: currency}}
	}
	if action == "refund" {
		return f.refund(parent, t, request, leg)
	}
	canOvercapture := action == "capture" && parent.Kind == "hold" && f.bug == "captured twice"
	isHold := parent.Kind == "hold"
	wrongKind := (isHold && action == "claim") ||
		(!isHold && action != "claim") ||
		(parent.Kind == "claimable" && action == "capture")
	if (!pending && !canOvercapture) || wrongKind {
		return reject(409, "not-pending", paycheck.NotApplied)
	}
	t.Amount = *parent.Remaining
	if action == "capture" && request.Amount != nil {
		t.Amount = *request.Amount
	}
	if !pending {
		t.Amount.Amount = 1
	} else if t.Amount.Amount > parent.Remaining.Amount {
		return reject(409, "amount-exceeds", paycheck.NotApplied)
	}
	amount := t.Amount.Amount
	var status int
	var v any
	switch {
	case action == "capture":
		t.Kind, t.Legs = "capture", []paycheck.Leg{leg(parent.Legs[0], -amount), leg(parent.Legs[1], amount)}
		rest := int64(0)
		if request.Final {
			rest = parent.Remaining.Amount - amount
		}
		status, v = f.postLegs(t, parent, amount+rest)
		if status == 201 {
			*parent.Captured = plus(parent.Captured, amount)
			*parent.Remaining = plus(parent.Remaining, -amount-rest)
			*parent.Voided = plus(parent.Voided, rest)
			if !pending {
				f.trigger("captured twice")
			}
		}
	case action == "claim":
		t.Kind, t.Legs = "claim", []paycheck.Leg{
			leg(parent.Legs[1], -amount), leg(paycheck.Leg{Account: request.Account}, amount),
		}
		status, v = f.postLegs(t, nil, 0)
		if status == 201 {
			*parent.Captured = plus(parent.Captured, amount)
			*parent.Remaining = plus(parent.Remaining, -amount)
			// The money can no longer return to the payer. As in pay, that changes the version of
			// the payer's account.
			f.accounts[parent.Legs[0].Account].Version++
		}
	case parent.Kind == "claimable":
		t.Kind, t.Legs = "return", []paycheck.Leg{leg(parent.Legs[1], -amount), leg(parent.Legs[0], amount)}
		status, v = f.postLegs(t, nil, 0)
		if status == 201 {
			*parent.Voided = plus(parent.Voided, amount)
			*parent.Remaining = plus(parent.Remaining, -amount)
		}
	default:
		t.Kind = "void"
		if !f.triggerSometimes("void keeps funds held") {
			f.changeBalance(parent.Legs[0].Account, 0, -amount)
		}
		*parent.Voided = plus(parent.Voided, amount)
		*parent.Remaining = plus(parent.Remaining, -amount)
		status, v = f.recordTransfer(t)
	}
	return status, v
}

func (f *fakePay) refund(
	parent, t *paycheck.Transfer, request *fakeRequest, leg func(paycheck.Leg, int64) paycheck.Leg,
) (int, any) {
	if parent.Captured == nil || len(parent.Legs) != 2 || parent.Captured.Amount == 0 ||
		parent.Kind == "claimable" {
		return reject(409, "not-pending", paycheck.NotApplied)
	}
	refundable := parent.Captured.Amount - parent.Refunded.Amount
	limit := refundable
	if f.bug == "refunded twice" {
		limit = parent.Captured.Amount
	}
	t.Kind, t.Amount = "refund", paycheck.Money{Amount: limit, Currency: currency}
	if request.Amount != nil {
		t.Amount = *request.Amount
	}
	if t.Amount.Amount > limit || limit == 0 {
		return reject(409, "amount-exceeds", paycheck.NotApplied)
	}
	t.Legs = []paycheck.Leg{leg(parent.Legs[1], -t.Amount.Amount), leg(parent.Legs[0], t.Amount.Amount)}
	status, v := f.postLegs(t, nil, 0)
	if status == 201 {
		*parent.Refunded = plus(parent.Refunded, t.Amount.Amount)
		if t.Amount.Amount > refundable {
			f.trigger("refunded twice")
		}
	}
	return status, v
}

func plus(m *paycheck.Money, amount int64) paycheck.Money {
	return paycheck.Money{Amount: m.Amount + amount, Currency: currency}
}

func (f *fakePay) get(node int, w http.ResponseWriter, r *http.Request) {
	parts := strings.Split(strings.Trim(r.URL.Path, "/"), "/")
	query := r.URL.Query()
	pageRange := func(name string, count int) (int, int) {
		start, _ := strconv.Atoi(query.Get(name))
		limit, _ := strconv.Atoi(query.Get("limit"))
		return start, min(start+limit, count)
	}
	switch {
	case parts[0] == "metrics":
		fmt.Fprintln(w, `pay_due{shard="0"} 0`)
	case parts[0] == "events":
		start, end := pageRange("after", len(f.events))
		page := map[string]any{"items": f.events[start:end], "next": fmt.Sprint(end)}
		if node == 2 && start < end && f.trigger("one node skips events") {
			page["items"] = f.events[start+1 : end]
		}
		writeJSON(w, 200, page)
	case parts[0] == "transfers":
		writeJSON(w, 200, f.transfers[parts[1]])
	case f.accounts[parts[1]] == nil:
		status, p := reject(404, "account-unknown", paycheck.NotApplied)
		writeJSON(w, status, p)
	// The path is /accounts/ID/entries.
	case len(parts) == 3:
		entries := f.entries[parts[1]]
		start, end := pageRange("cursor", len(entries))
		s := paycheck.Statement{Account: parts[1], Items: entries[start:end]}
		if start > 0 {
			s.Opening = entries[start-1].Balance
		}
		s.Closing = s.Opening
		if end > start {
			s.Closing = entries[end-1].Balance
		}
		if end < len(entries) {
			s.Next = fmt.Sprint(end)
		}
		writeJSON(w, 200, s)
	default:
		a := *f.accounts[parts[1]]
		if old, ok := f.staleAccounts[parts[1]]; ok && node == 2 && f.triggerSometimes("a stale node") {
			a = old
		}
		writeJSON(w, 200, a)
	}
}

// cloneAccount returns a deep copy of an account.
func cloneAccount(a *paycheck.Account) paycheck.Account {
	b, posted, held, available := *a, *a.Posted, *a.Held, *a.Available
	b.Posted, b.Held, b.Available = &posted, &held, &available
	return b
}
