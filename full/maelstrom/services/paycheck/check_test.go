package paycheck

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

const step = time.Millisecond

// A historyBuilder builds the history of a correct run. Requests are sequential, each response
// arrives one step after its request, and two nodes return the same final state.
type historyBuilder struct {
	h      History
	now    time.Duration
	shard  int // the shard of the next event
	events []Event
}

func (hb *historyBuilder) tick() time.Duration { hb.now += step; return hb.now }

// addEvent appends an event to the outbox of the current shard.
func (hb *historyBuilder) addEvent(kind, subject, data string) {
	source := fmt.Sprint("/pay/shards/", hb.shard)
	n := int64(len(groupBySource(hb.events)[source]) + 1)
	hb.events = append(hb.events, Event{
		ID: fmt.Sprintf("%d-%d", hb.shard, n), Source: source, Type: "dongne.pay." + kind,
		Subject: subject, Sequence: n, Data: json.RawMessage(data),
	})
}

// addRequest appends a request with its final response.
func (hb *historyBuilder) addRequest(path, body string, status int, response string) *Request {
	r := &Request{
		User: "w0", Key: fmt.Sprint("k", len(hb.h.Requests)), Method: "POST", Path: path,
		Body: []byte(body), SentAt: hb.tick(),
	}
	r.Responses = []Response{
		{Node: "n1", SentAt: r.SentAt, ReceivedAt: hb.tick(), Status: status, Body: []byte(response)},
	}
	hb.h.Requests = append(hb.h.Requests, r)
	return r
}

func (hb *historyBuilder) openAccount(id, kind string) {
	data := fmt.Sprintf(`{"id":%q,"currency":"KRW","kind":%q}`, id, kind)
	hb.addEvent("account.opened", id, data)
	hb.addRequest(AccountsPath, fmt.Sprintf(`{"id":%q}`, id), 201, data)
}

// legsJSON encodes alternating accounts and amounts as an array of legs.
func legsJSON(pairs ...any) string {
	var all []string
	for i := 0; i < len(pairs); i += 2 {
		all = append(all, fmt.Sprintf(`{"account":%q,"amount":{"amount":"%d","currency":"KRW"}}`,
			pairs[i], pairs[i+1]))
	}
	return "[" + strings.Join(all, ",") + "]"
}

// addTransferEvent appends the event of a new transfer, and returns the transfer's ID and JSON.
func (hb *historyBuilder) addTransferEvent(kind, parent, memo string, amount int, legs string) (id, data string) {
	id = fmt.Sprint("tr_", len(hb.events)+1)
	data = fmt.Sprintf(
		`{"id":%q,"kind":%q,"parent":%q,"memo":%q,"amount":{"amount":"%d","currency":"KRW"},"legs":%s}`,
		id, kind, parent, memo, amount, legs)
	hb.addEvent("transfer."+kind, id, data)
	return id, data
}

// addPayment adds a successful request that moves or holds money, and returns the transfer's ID.
// The kind is "transfer" or "hold".
func (hb *historyBuilder) addPayment(kind, from, to, memo string, amount int) (id string) {
	id, data := hb.addTransferEvent(kind, "", memo, amount, legsJSON(from, -amount, to, amount))
	hb.addRequest(TransfersPath, payBody(from, to, memo, amount), 201, data)
	return id
}

func payBody(from, to, memo string, amount int) string {
	return fmt.Sprintf(`{"from":%q,"to":%q,"amount":{"amount":"%d","currency":"KRW"},"memo":%q}`,
		from, to, amount, memo)
}

// actOn adds a successful capture, void, refund or claim of an earlier transfer.
func (hb *historyBuilder) actOn(kind, parent, body string, amount int, legs string) {
	_, data := hb.addTransferEvent(kind, parent, "", amount, legs)
	hb.addRequest("/transfers/"+parent+"/"+kind, body, 201, data)
}

func (hb *historyBuilder) addRejection(path, body, code string) {
	hb.addRequest(path, body, 409,
		fmt.Sprintf(`{"code":%q,"status":409,"retryable":false,"outcome":"not_applied","trace_id":"ab12"}`, code))
}

// readAccount adds a read of an account and a read of its statement.
func (hb *historyBuilder) readAccount(id string) {
	effects, rejections, _, _ := parseOutcomes(&hb.h)
	acct := replayEvents(hb.events, effects, rejections).accounts[id]
	hb.h.Reads = append(hb.h.Reads, Read{
		Node: "n1", SentAt: hb.tick(), Account: acct.asAccount(), ReceivedAt: hb.tick(),
	})
	hb.h.StatementReads = append(hb.h.StatementReads, StatementRead{
		Node: "n1", SentAt: hb.tick(), Statement: acct.asStatement(), ReceivedAt: hb.tick(),
	})
}

// asAccount returns the account as pay would return it. Its version is the number of its changes.
func (acct *accountHistory) asAccount() Account {
	a, s := acct.account, acct.current()
	krw := func(amount int64) *Money { return &Money{amount, "KRW"} }
	a.Posted, a.Held, a.Available = krw(s.posted), krw(s.held), krw(s.posted-s.held)
	a.Entries = s.entries
	a.Version = len(acct.states)
	return a
}

func (acct *accountHistory) asStatement() Statement {
	return Statement{Account: acct.account.ID, Closing: acct.current().posted, Items: slices.Clone(acct.entries)}
}

// healthyHistory returns a correct history with every kind of request. Each call builds a new one,
// so tests can corrupt it. Tests refer to its requests by their memos, m0 to m9. A transfer's ID is
// "tr_" followed by the number of its event.
func healthyHistory() *History {
	hb := &historyBuilder{}
	hb.openAccount("bank", "asset")
	hb.openAccount("a", "liability")
	hb.openAccount("b", "liability")
	hb.readAccount("a")
	hb.addPayment("transfer", "bank", "a", "m0", 1000)
	hb.readAccount("a")
	hb.addPayment("transfer", "a", "b", "m1", 100)
	hb.readAccount("a")
	hold := hb.addPayment("hold", "a", "b", "m2", 300)
	hb.readAccount("a")
	hb.actOn("capture", hold, `{"amount":{"amount":"120","currency":"KRW"}}`, 120, legsJSON("a", -120, "b", 120))
	hb.actOn("capture", hold, `{"amount":{"amount":"80","currency":"KRW"},"final":true}`, 80,
		legsJSON("a", -80, "b", 80))
	hb.readAccount("b")
	hb.addRejection("/transfers/"+hold+"/void", `{}`, "not-pending")
	hb.actOn("refund", hold, `{"amount":{"amount":"50","currency":"KRW"}}`, 50, legsJSON("b", -50, "a", 50))
	hb.addPayment("hold", "a", "b", "m3", 10) // tr_10
	hb.addTransferEvent("expire", "tr_10", "", 10, "[]")
	void := hb.addPayment("hold", "a", "b", "m4", 20)
	hb.actOn("void", void, `{}`, 20, "[]")
	claim, data := hb.addTransferEvent("claimable", "", "m5", 30, legsJSON("a", -30, "@claims.KRW.0", 30))
	hb.addRequest(TransfersPath,
		`{"from":"a","amount":{"amount":"30","currency":"KRW"},"recipient":"x","memo":"m5"}`, 201, data)
	hb.readAccount("a")
	hb.actOn("claim", claim, `{"account":"b"}`, 30, legsJSON("@claims.KRW.0", -30, "b", 30))
	hb.readAccount("a") // a new version with the same balances
	_, data = hb.addTransferEvent("claimable", "", "m6", 40, legsJSON("a", -40, "@claims.KRW.0", 40))
	hb.addRequest(TransfersPath,
		`{"from":"a","amount":{"amount":"40","currency":"KRW"},"recipient":"x","memo":"m6"}`, 201, data)
	hb.addRejection(TransfersPath, payBody("b", "a", "m7", 5000), "insufficient-funds")
	// A batch of three items. The first two are linked and succeed, and the third is rejected.
	_, one := hb.addTransferEvent("transfer", "", "m8/0", 1, legsJSON("a", -1, "b", 1))
	_, two := hb.addTransferEvent("transfer", "", "m8/1", 2, legsJSON("a", -2, "b", 2))
	hb.addRequest(BatchPath, fmt.Sprintf(`{"items":[%s,%s,%s]}`,
		strings.Replace(payBody("a", "b", "m8/0", 1), "{", `{"linked":true,`, 1),
		payBody("a", "b", "m8/1", 2), payBody("b", "a", "m8/2", 9999)), 200,
		fmt.Sprintf(`{"items":[{"status":201,"replayed":false,"transfer":%s},`+
			`{"status":201,"replayed":false,"transfer":%s},`+
			`{"status":409,"replayed":false,"problem":{"code":"insufficient-funds","outcome":"not_applied"}}]}`,
			one, two))
	// A request that its client abandoned after two attempts that returned not_applied.
	hb.h.Requests = append(hb.h.Requests, &Request{
		User: "w0", Key: "declined", Method: "POST", Path: TransfersPath,
		Body: []byte(payBody("a", "b", "m9", 1)), SentAt: hb.tick(), DeclinedAttempts: 2,
	})
	hb.readAccount("a")
	hb.readAccount("b")
	hb.addFinalStates()
	return &hb.h
}

// addFinalStates adds the final states of two nodes, and polls that return all events.
func (hb *historyBuilder) addFinalStates() {
	effects, rejections, _, _ := parseOutcomes(&hb.h)
	for _, node := range []string{"n1", "n2"} {
		replayed := replayEvents(hb.events, effects, rejections)
		v := FinalState{
			Node: node, Accounts: map[string]Account{}, Statements: map[string][]Statement{},
			Events: slices.Clone(hb.events), Transfers: map[string]Transfer{},
		}
		for id, b := range replayed.accounts {
			v.Accounts[id] = b.asAccount()
			page := b.asStatement()
			half := len(page.Items) / 2 // split the statement into two pages
			first, second := page, page
			first.Items, second.Items = page.Items[:half:half], page.Items[half:]
			if half > 0 {
				first.Closing = page.Items[half-1].Balance
				second.Opening = first.Closing
			} else {
				first.Closing = 0
			}
			v.Statements[id] = []Statement{first, second}
		}
		for _, ev := range replayed.events {
			if ev.transfer == nil || !ev.createsSubject() || !replayed.hasTotals[ev.transfer.ID] {
				continue
			}
			totals, t := replayed.payments[ev.transfer.ID], *ev.transfer
			krw := func(amount int64) *Money { return &Money{amount, "KRW"} }
			t.Captured, t.Refunded = krw(totals.captured), krw(totals.refunded)
			t.Voided, t.Remaining = krw(totals.voided), krw(totals.remaining())
			v.Transfers[t.ID] = t
		}
		hb.h.FinalStates = append(hb.h.FinalStates, v)
	}
	hb.h.Polls = []Poll{
		{Node: "n1", Poller: "r0", Events: slices.Clone(hb.events[:4])},
		{Node: "n2", Poller: "r0", Events: slices.Clone(hb.events[4:])},
	}
}

func TestHealthyHistoryHasNoViolations(t *testing.T) {
	h := healthyHistory()
	if violations := Check(h); len(violations) > 0 {
		t.Errorf("Check(healthy history) returned violations, want none:\n%s", strings.Join(violations, "\n"))
	}
	// The expected balances are 1000-100-120-80+50-30-40-1-2 for a, and 100+120+80-50+30+1+2 for b.
	got := map[string]int64{}
	for id, a := range h.FinalStates[0].Accounts {
		got[id] = a.Posted.Amount
	}
	if diff := cmp.Diff(map[string]int64{"bank": 1000, "a": 677, "b": 283, "@claims.KRW.0": 40}, got); diff != "" {
		t.Errorf("final posted balances (-want +got):\n%s", diff)
	}
	if b := h.FinalStates[1].Accounts["a"]; b.Held.Amount != 0 || b.Entries != 9 {
		t.Errorf("a has %d held and %d entries, want 0 and 9", b.Held.Amount, b.Entries)
	}
}

// findRequest returns the first request whose memo equals key, or whose path ends with key.
func (h *History) findRequest(key string) *Request {
	return h.Requests[slices.IndexFunc(h.Requests, func(r *Request) bool {
		return strings.Contains(string(r.Body), `"memo":"`+key+`"`) || strings.HasSuffix(r.Path, key)
	})]
}

// replaceInEvent replaces text in the data of the event that findEvent returns for the key, on all
// nodes.
func (h *History) replaceInEvent(key, old, new string) {
	for i := range h.FinalStates {
		e := h.FinalStates[i].findEvent(key)
		e.Data = json.RawMessage(strings.ReplaceAll(string(e.Data), old, new))
	}
}

func (v *FinalState) findEvent(key string) *Event { return &v.Events[v.eventIndex(key)] }

// eventIndex returns the index of the first event whose memo equals key, or whose type ends with
// key.
func (v *FinalState) eventIndex(key string) int {
	return slices.IndexFunc(v.Events, func(e Event) bool {
		return strings.Contains(string(e.Data), `"memo":"`+key+`"`) || strings.HasSuffix(e.Type, key)
	})
}

// dropEvent removes the event that matches key from all nodes, and renumbers the rest.
func (h *History) dropEvent(key string) {
	for i := range h.FinalStates {
		v := &h.FinalStates[i]
		index := v.eventIndex(key)
		v.Events = slices.Delete(v.Events, index, index+1)
		v.renumber()
	}
}

func (v *FinalState) renumber() {
	last := map[string]int64{}
	for k := range v.Events {
		e := &v.Events[k]
		last[e.Source]++
		e.Sequence = last[e.Source]
		e.ID = fmt.Sprintf("%s-%d", strings.TrimPrefix(e.Source, "/pay/shards/"), e.Sequence)
	}
}

// applyTwice appends a copy of the event that matches key, with a new transfer ID, on all nodes.
func (h *History) applyTwice(key string) {
	for i := range h.FinalStates {
		v := &h.FinalStates[i]
		e := *v.findEvent(key)
		e.Data = json.RawMessage(strings.Replace(string(e.Data), `"id":"tr_`, `"id":"tr_9`, 1))
		e.Subject = strings.Replace(e.Subject, "tr_", "tr_9", 1)
		v.Events = append(v.Events, e)
		v.renumber()
	}
}

// nthRead returns read number n of an account, counting from 0.
func (h *History) nthRead(id string, n int) *Read {
	for i := range h.Reads {
		if h.Reads[i].Account.ID == id {
			if n == 0 {
				return &h.Reads[i]
			}
			n--
		}
	}
	return nil
}

// editAccount changes an account in the final state of all nodes.
func (h *History) editAccount(id string, change func(*Account)) {
	for i := range h.FinalStates {
		a := h.FinalStates[i].Accounts[id]
		posted, held, available := *a.Posted, *a.Held, *a.Available
		a.Posted, a.Held, a.Available = &posted, &held, &available
		change(&a)
		h.FinalStates[i].Accounts[id] = a
	}
}

// editTotals changes the transfer that matches key in the final state of all nodes.
func (h *History) editTotals(key string, change func(*Transfer)) {
	for i := range h.FinalStates {
		v := &h.FinalStates[i]
		id := v.findEvent(key).Subject
		t := v.Transfers[id]
		change(&t)
		v.Transfers[id] = t
	}
}

// Each case changes a healthy history, and then runs the named check. The check must report a
// violation that contains want. If want is empty, the change is legal and the check must report
// nothing.
//
// The cases refer to these requests of healthyHistory by memo or by transfer ID:
//   - m0 (tr_4) deposits 1000 in account a, and m1 (tr_5) pays 100 from a to b.
//   - m2 (tr_6) is a hold of 300, of which 200 is captured and 50 is then refunded.
//   - m3 (tr_10) is a hold that expires, and m4 (tr_12) is a hold that is voided.
//   - m5 (tr_14) is a claimable that is claimed, and m6 is one that is not.
//   - m7 is rejected, m8/0 to m8/2 are the items of a batch, and m9 is abandoned.
func TestEachCheckFindsItsViolations(t *testing.T) {
	for _, c := range []struct {
		name   string
		check  string
		mutate func(*History)
		want   string // part of the expected violation, or "" if there must be none
	}{
		{"final state cannot be fetched", "fetched",
			func(h *History) { h.FinalStates[1].Err = errors.New("refused") }, "n2 did not return its final state"},
		{"no final states", "fetched", func(h *History) { h.FinalStates = nil }, "no node was queried"},
		{"no final response", "decided", func(h *History) { h.findRequest("m9").UnknownAttempts = 1 },
			"(key declined, user w0) has no final response after 3 attempts"},
		{"empty response body", "answers",
			func(h *History) { h.findRequest("m1").Responses[0].Body = []byte(`{}`) }, "malformed response"},
		{"response has a different amount", "answers", func(h *History) {
			r := h.findRequest("m1")
			r.Responses[0].Body = []byte(strings.ReplaceAll(string(r.Responses[0].Body), `100"`, `10"`))
		}, "should move 100 KRW from a to b, but the response has"},
		{"response swaps payer and payee", "answers", func(h *History) {
			r := h.findRequest("m1")
			r.Responses[0].Body = []byte(strings.Replace(string(r.Responses[0].Body),
				legsJSON("a", -100, "b", 100), legsJSON("b", -100, "a", 100), 1))
		}, "should move 100 KRW from a to b, but the response has"},
		{"response has a different memo", "answers", func(h *History) {
			r := h.findRequest("m1")
			r.Responses[0].Body = []byte(strings.Replace(string(r.Responses[0].Body), `m1`, `m2`, 1))
		}, `the memo "m1", but the response has "m2"`},
		{"batch response lacks items", "answers",
			func(h *History) { h.findRequest("m8/0").Responses[0].Body = []byte(`{"items":[]}`) },
			"has 3 items, but"},
		{"linked items are partly applied", "answers", func(h *History) {
			r := h.findRequest("m8/0")
			r.Body = []byte(strings.Replace(string(r.Body),
				`{"from":"a","to":"b","amount":{"amount":"2"`,
				`{"linked":true,"from":"a","to":"b","amount":{"amount":"2"`, 1))
		}, "links item 1 to the next item, but only one"},
		{"implausible rejection code", "answers", func(h *History) {
			h.findRequest("m7").Responses[0].Body = []byte(`{"code":"account-unknown","outcome":"not_applied"}`)
		}, `rejected with "account-unknown"`},
		{"cross-shard rejection with one shard", "answers", func(h *History) {
			h.findRequest("m7").Responses[0].Body = []byte(
				`{"code":"linked-across-shards","outcome":"not_applied"}`)
		}, "with only one shard"},
		{"rejection with the outcome applied", "answers", func(h *History) {
			h.findRequest("m7").Responses[0].Body = []byte(`{"code":"insufficient-funds","outcome":"applied"}`)
		}, `its outcome is "applied"`},
		{"status 500", "answers",
			func(h *History) { h.findRequest("m1").ServerErrors = []string{"n1 answered 500"} }, "n1 answered 500"},
		{"acknowledged transfer is lost", "lost", func(h *History) { h.dropEvent("m1") },
			"tr_5 was acknowledged, but n1 has no event"},
		{"lost on one node", "lost",
			func(h *History) { v := &h.FinalStates[1]; v.Events = v.Events[:len(v.Events)-1] }, "n2 has no event"},
		{"a lost account", "lost", func(h *History) { h.dropEvent("account.opened") },
			"account bank was acknowledged, but n1 has no event"},
		{"event differs from the response", "lost",
			func(h *History) { h.replaceInEvent("m1", "100", "101") },
			`amount.amount is "100" in the response, but "101" in the event on n1`},
		{"JSON members in a different order", "lost", func(h *History) {
			h.replaceInEvent("m1", `"kind":"transfer","parent":"",`, ` "parent":"","kind":"transfer",`)
		}, ""},
		{"unacknowledged transfer is applied", "phantoms", func(h *History) {
			r := h.findRequest("m1")
			r.Responses, r.DeclinedAttempts = nil, 1
		}, "applied but never acknowledged"},
		{"transfer is applied twice", "phantoms", func(h *History) { h.applyTwice("m1") }, `have the memo "m1"`},
		{"captured twice", "phantoms", func(h *History) { h.applyTwice("transfer.capture") },
			"applied but never acknowledged"},
		{"rejected transfer is applied", "phantoms", func(h *History) {
			h.applyTwice("m1")
			for i := range h.FinalStates {
				e := &h.FinalStates[i].Events[len(h.FinalStates[i].Events)-1]
				e.Data = json.RawMessage(strings.Replace(string(e.Data), "m1", "m7", 1))
			}
		}, `was rejected with "insufficient-funds"`},
		{"not_applied transfer is applied", "phantoms", func(h *History) {
			h.applyTwice("m1")
			for i := range h.FinalStates {
				e := &h.FinalStates[i].Events[len(h.FinalStates[i].Events)-1]
				e.Data = json.RawMessage(strings.Replace(string(e.Data), "m1", "m9", 1))
			}
		}, "returned not_applied"},
		{"duplicate event", "phantoms", func(h *History) {
			v := &h.FinalStates[0]
			v.Events = append(v.Events, *v.findEvent("m1"))
		}, `have the subject "tr_5"`},
		{"two requests return the same transfer", "phantoms", func(h *History) {
			h.findRequest("m1").Responses[0].Body = h.findRequest("m2").Responses[0].Body
		}, "both returned tr_6"},
		{"a replay that differs", "replayed", func(h *History) {
			r := h.findRequest("m1")
			a := r.Responses[0]
			a.Body, a.Replayed = []byte(strings.Replace(string(a.Body), "100", "101", 1)), true
			r.Responses = append(r.Responses, a)
		}, `amount.amount is "100" at first on n1, but "101" later on n1`},
		{"a replay in other formatting", "replayed", func(h *History) {
			r := h.findRequest("m1")
			a := r.Responses[0]
			a.Body, a.Replayed = append([]byte(" "), a.Body...), true
			r.Responses = append(r.Responses, a)
		}, "in different formatting"},
		{"a replay with another status", "replayed", func(h *History) {
			r := h.findRequest("m7")
			a := r.Responses[0]
			a.Status, a.Replayed = 422, true
			r.Responses = append(r.Responses, a)
		}, "but 422 later"},
		{"rejected request succeeds when repeated", "replayed", func(h *History) {
			r := h.findRequest("m7")
			a := h.findRequest("m1").Responses[0]
			a.Replayed = true
			r.Responses = append(r.Responses, a)
		}, "but 201 later"},
		{"two responses are not marked as replays", "replayed", func(h *History) {
			r := h.findRequest("m1")
			r.Responses = append(r.Responses, r.Responses[0])
		}, "2 successful responses that are not marked"},
		{"two results of a batch item are not marked as replays", "replayed", func(h *History) {
			r := h.findRequest("m8/0")
			r.Responses = append(r.Responses, r.Responses[0])
		}, "2 successful responses that are not marked"},
		{"batch items are applied by different attempts", "replayed", func(h *History) {
			r := h.findRequest("m8/0")
			all := strings.ReplaceAll(string(r.Responses[0].Body), `"replayed":false`, `"replayed":true`)
			first := r.Responses[0]
			first.Body = []byte(strings.Replace(all, `"replayed":true`, `"replayed":false`, 1))
			r.Responses[0].Body = []byte(strings.Replace(string(r.Responses[0].Body),
				`"replayed":false`, `"replayed":true`, 1))
			r.Responses = append(r.Responses, first)
		}, ""},
		{"correct replays", "replayed", func(h *History) {
			for _, key := range []string{"m1", "m7", "m8/0"} {
				r := h.findRequest(key)
				a := r.Responses[0]
				a.Replayed = true
				a.Body = []byte(strings.ReplaceAll(strings.ReplaceAll(string(a.Body),
					`"replayed":false`, `"replayed":true`), "ab12", "cd34"))
				r.Responses = append(r.Responses, a)
			}
		}, ""},
		{"legs that do not balance", "ledger",
			func(h *History) { h.replaceInEvent("m1", `"-100"`, `"-99"`) }, "its legs add up to 1"},
		{"a debit without a credit", "ledger", func(h *History) {
			h.replaceInEvent("m1", legsJSON("a", -100, "b", 100), legsJSON("a", -100))
		}, "its legs add up to -100"},
		{"amount differs from the legs", "ledger", func(h *History) {
			h.replaceInEvent("m1", `"amount":{"amount":"100"`, `"amount":{"amount":"90"`)
		}, "its legs pay 100"},
		{"overdraft", "ledger", func(h *History) { h.replaceInEvent("m1", "100", "1001") },
			"overdrew account a, which was left with -1"},
		{"held money is spent", "ledger", func(h *History) { h.replaceInEvent("m1", "100", "701") },
			"posted and 300 held"},
		{"captured too much", "ledger",
			func(h *History) { h.replaceInEvent("transfer.capture", "120", "290") }, "which had 10 remaining"},
		{"voided after it was captured", "ledger",
			func(h *History) { h.replaceInEvent("transfer.void", "tr_12", "tr_6") }, "which had 0 remaining"},
		{"refund exceeds the captured amount", "ledger",
			func(h *History) { h.replaceInEvent("transfer.refund", "50", "201") },
			"refunds 201 of tr_6, so 201 was refunded in total, but only 200"},
		{"refund of an unknown transfer", "ledger",
			func(h *History) { h.replaceInEvent("transfer.refund", "tr_6", "tr_999") }, "not a known payment"},
		{"claimed twice", "ledger", func(h *History) { h.applyTwice("transfer.claim") }, "which had 0 remaining"},
		{"a claim of a hold", "ledger",
			func(h *History) { h.replaceInEvent("transfer.claim", "tr_14", "tr_6") }, "not a claimable"},
		{"capture of a transfer that is not a hold", "ledger", func(h *History) {
			h.replaceInEvent("transfer.capture", `"parent":"tr_6"`, `"parent":"tr_5"`)
		}, "not a hold"},
		{"unknown transfer kind", "ledger",
			func(h *History) { h.replaceInEvent("m1", "transfer", "gift") }, `kind "gift"`},
		{"malformed event data", "ledger", func(h *History) { h.replaceInEvent("m1", "{", "[") },
			"event 0-5 has malformed data"},
		{"money is created", "conserved",
			func(h *History) { h.editAccount("b", func(a *Account) { a.Posted.Amount++ }) }, "add up to 1 KRW"},
		{"claims account is not returned", "conserved", func(h *History) {
			for i := range h.FinalStates {
				delete(h.FinalStates[i].Accounts, "@claims.KRW.0")
			}
		}, ""},
		{"claims account is not returned and unclaimed money is lost", "conserved", func(h *History) {
			for i := range h.FinalStates {
				delete(h.FinalStates[i].Accounts, "@claims.KRW.0")
			}
			h.editTotals("m6", func(t *Transfer) { t.Remaining = &Money{0, "KRW"} })
		}, "add up to -40 KRW"},
		{"a wrong balance", "balances", func(h *History) {
			h.editAccount("b", func(a *Account) { a.Posted.Amount++; a.Available.Amount++ })
		}, "n1 returned account b with 284 posted"},
		{"hold is never released", "balances", func(h *History) {
			h.editAccount("a", func(a *Account) { a.Held.Amount = 100; a.Available.Amount -= 100 })
		}, "100 held"},
		{"held money counts as available", "balances",
			func(h *History) { h.editAccount("a", func(a *Account) { a.Held.Amount = 100 }) },
			"account a with 677 available"},
		{"negative balance", "balances", func(h *History) {
			h.editAccount("a", func(a *Account) { a.Posted.Amount, a.Available.Amount = -1, -1 })
		}, "negative amount: -1 available"},
		{"an account is missing", "balances",
			func(h *History) { delete(h.FinalStates[1].Accounts, "b") }, "account b is missing on n2"},
		{"wrong entry count", "balances",
			func(h *History) { h.editAccount("a", func(a *Account) { a.Entries++ }) }, "entry count 10"},
		{"a gap in a statement", "statements", func(h *History) {
			p := &h.FinalStates[0].Statements["a"][1]
			p.Items = slices.Concat(p.Items[:1], p.Items[2:])
		}, "has entry 7 where entry 6 should be"},
		{"a statement that does not add up", "statements",
			func(h *History) { h.FinalStates[0].Statements["a"][1].Items[0].Balance++ }, "has the balance"},
		{"wrong closing balance", "statements",
			func(h *History) { h.FinalStates[0].Statements["a"][1].Closing++ }, "closes with 678"},
		{"wrong opening balance", "statements",
			func(h *History) { h.FinalStates[0].Statements["a"][1].Opening++ }, "opens with"},
		{"entry names the wrong transfer", "statements",
			func(h *History) { h.FinalStates[0].Statements["b"][0].Items[0].Transfer = "tr_1" },
			`transfer is "tr_1" on n1, but "tr_5" according to the events`},
		{"last entry is missing", "statements", func(h *History) {
			p := &h.FinalStates[0].Statements["a"][1]
			last := p.Items[len(p.Items)-1]
			p.Items, p.Closing = p.Items[:len(p.Items)-1], last.Balance-last.Amount
		}, "it is missing on n1"},
		{"totals exceed the amount", "totals", func(h *History) {
			h.editTotals("m2", func(t *Transfer) { t.Voided = &Money{101, "KRW"} })
		}, "200 captured, 101 voided"},
		{"a hold that stays open", "totals", func(h *History) {
			h.editTotals("m2", func(t *Transfer) { t.Voided, t.Remaining = &Money{0, "KRW"}, &Money{100, "KRW"} })
		}, "100 remaining, but the events add up to 0"},
		{"refund is missing from the totals", "totals",
			func(h *History) { h.editTotals("m2", func(t *Transfer) { t.Refunded = nil }) }, "0 refunded"},
		{"hold is missing on one node", "totals",
			func(h *History) { clear(h.FinalStates[1].Transfers) }, "is missing on n2"},
		{"accounts differ", "agreement", func(h *History) {
			a := h.FinalStates[1].Accounts["a"]
			a.Version++
			h.FinalStates[1].Accounts["a"] = a
		}, "disagree about account a: version is"},
		{"events differ", "agreement", func(h *History) { h.FinalStates[1].Events[3].Type += "x" },
			"disagree about event 4 of /pay/shards/0: type is"},
		{"fewer events", "agreement",
			func(h *History) { h.FinalStates[1].Events = h.FinalStates[1].Events[:2] },
			"events on n1, but 2 on n2"},
		{"statements differ", "agreement",
			func(h *History) { h.FinalStates[1].Statements["b"][0].Items[0].Memo = "x" },
			`the statement of b: entries[0].memo is "m1" on n1, but "x" on n2`},
		{"transfers differ", "agreement",
			func(h *History) { delete(h.FinalStates[0].Transfers, "tr_6") },
			"transfer tr_6 exists on n2, but is missing on n1"},
		{"a gap in the events", "sequence",
			func(h *History) { v := &h.FinalStates[0]; v.Events = slices.Delete(v.Events, 4, 5) },
			"event 6 of /pay/shards/0 directly follows event 4"},
		{"duplicate event ID", "sequence", func(h *History) { h.FinalStates[0].Events[4].ID = "0-4" },
			"two events have the ID 0-4"},
		{"event order contradicts real time", "order", func(h *History) {
			h.findRequest("m0").SentAt = h.findRequest("m1").Responses[0].ReceivedAt + step
		}, "0-5 of account a was acknowledged before event 0-4 was requested"},
		{"concurrent requests have any order", "order", func(h *History) {
			h.findRequest("m0").SentAt = h.findRequest("m1").Responses[0].ReceivedAt
		}, ""},
		{"a stale read", "reads",
			func(h *History) { h.nthRead("a", 2).Account = h.nthRead("a", 1).Account },
			"not in that state during the read"},
		{"read reflects a future request", "reads",
			func(h *History) { h.nthRead("a", 1).Account = h.nthRead("a", 2).Account },
			"not in that state during the read"},
		{"read misses a concurrent write", "reads", func(h *History) {
			h.nthRead("a", 2).Account = h.nthRead("a", 1).Account
			h.findRequest("m1").Responses[0].ReceivedAt = h.nthRead("a", 2).SentAt
		}, ""},
		{"read returns a state that never existed", "reads", func(h *History) {
			a := &h.nthRead("a", 1).Account
			a.Posted, a.Available = &Money{999, "KRW"}, &Money{999, "KRW"}
		}, "999 posted"},
		{"version decreases", "reads", func(h *History) { h.nthRead("a", 2).Account.Version = 1 },
			"after n1 had returned version 2"},
		{"one version, two states", "reads",
			func(h *History) { h.nthRead("a", 2).Account.Version = 2 },
			"n1 returned 1000 posted, 0 held, entry count 1, and n1 returned 900 posted"},
		{"two versions, one state", "reads", func(h *History) {
			r := *h.nthRead("a", 4)
			r.Account.Version++
			r.SentAt, r.ReceivedAt = r.ReceivedAt+step, r.ReceivedAt+2*step
			h.Reads = append(h.Reads, r)
		}, "not in that state during the read"},
		{"read lacks the balances", "reads",
			func(h *History) { h.nthRead("a", 1).Account.Posted = nil }, "without its balances"},
		{"read of an account that was never opened", "reads",
			func(h *History) { h.nthRead("a", 1).Account.ID = "z" }, "never opened"},
		{"a stale statement", "pages",
			func(h *History) { h.StatementReads[2].Statement = h.StatementReads[1].Statement },
			"its last entry was between 2 and 2"},
		{"statement reflects a future request", "pages",
			func(h *History) { h.StatementReads[1].Statement = h.StatementReads[2].Statement },
			"its last entry was between 1 and 1"},
		{"partial statement with a next page", "pages", func(h *History) {
			p := &h.StatementReads[2].Statement
			p.Items, p.Next, p.Closing = p.Items[:1], "more", 1000
		}, ""},
		{"an entry that changes", "pages",
			func(h *History) { h.StatementReads[2].Statement.Items[0].Memo = "x" },
			`changed: memo is "x" in a read from`},
		{"a statement that does not add up", "pages",
			func(h *History) { h.StatementReads[2].Statement.Closing++ }, "closes with"},
		{"statement of an account that was never opened", "pages",
			func(h *History) { h.StatementReads[2].Statement.Account = "z" }, "never opened"},
		{"a poll that skips", "polls", func(h *History) { h.Polls[1].Events = h.Polls[1].Events[1:] },
			`id is "0-6" in the poll, but "0-5" at the end`},
		{"a poll that repeats", "polls", func(h *History) { h.Polls = append(h.Polls, h.Polls[1]) },
			"which has only"},
		{"an event that changes", "polls", func(h *History) { h.Polls[0].Events[1].Subject = "x" },
			`subject is "x" in the poll`},
		{"two independent pollers", "polls", func(h *History) {
			p := h.Polls[0]
			p.Poller = "r1"
			h.Polls = append(h.Polls, p)
		}, ""},
		{"rejected despite sufficient funds", "refusals", func(h *History) {
			h.findRequest("m7").Body = []byte(payBody("b", "a", "m7", 100))
		}, "b had at least 100 available"},
	} {
		t.Run(c.name, func(t *testing.T) {
			h := healthyHistory()
			c.mutate(h)
			expectViolation(t, h, c.check, c.want)
		})
	}
}

// expectViolation checks that the named check reports a violation that contains want. If want is
// "", the check must report nothing.
func expectViolation(t *testing.T, h *History, name, want string) {
	t.Helper()
	all := checks()
	check := all[slices.IndexFunc(all, func(c check) bool { return c.name == name })]
	switch violations := check.run(analyze(h)); {
	case want == "" && len(violations) > 0:
		t.Errorf("the check returned %q, want no violations", violations)
	case want != "" && !slices.ContainsFunc(violations, func(w string) bool { return strings.Contains(w, want) }):
		t.Errorf("the check returned %q, want a violation that contains %q", violations, want)
	case want != "" && len(Check(h)) == 0:
		t.Error("Check() returned no violations, want it to include the violation from this check")
	}
}

// If no node returned its final state, the checks that need the events are skipped.
func TestOnlyFetchErrorsAreReportedWithoutFinalState(t *testing.T) {
	h := healthyHistory()
	var want []string
	for i := range h.FinalStates {
		h.FinalStates[i].Err = errors.New("EOF")
		want = append(want, h.FinalStates[i].Node+" did not return its final state: EOF")
	}
	if diff := cmp.Diff(want, Check(h)); diff != "" {
		t.Errorf("reasons (-want +got):\n%s", diff)
	}
}

func TestClassify(t *testing.T) {
	for _, c := range []struct {
		status              int
		body                string
		final, maybeApplied bool
	}{
		{status: 201, final: true},
		{status: 409, body: `{"code":"insufficient-funds","outcome":"not_applied"}`, final: true},
		{
			status:       409,
			body:         `{"code":"idempotency-key-in-flight","retryable":true,"outcome":"unknown"}`,
			maybeApplied: true,
		},
		{
			status:       503,
			body:         `{"code":"outcome-unknown","retryable":true,"outcome":"unknown"}`,
			maybeApplied: true,
		},
		{status: 503, body: `{"code":"unavailable","retryable":true,"outcome":"not_applied"}`},
		{status: 503, body: `{"code":"unavailable","retryable":true}`, maybeApplied: true},
		{status: 429, body: `{"code":"too-many","retryable":true,"outcome":"not_applied"}`},
		{
			status: 200,
			body: `{"items":[{"status":201,"transfer":{}},` +
				`{"status":409,"problem":{"code":"insufficient-funds","outcome":"not_applied"}}]}`,
			final: true,
		},
		{
			status: 200,
			body: `{"items":[{"status":201,"transfer":{}},{"status":503,` +
				`"problem":{"code":"unavailable","retryable":true,"outcome":"not_applied"}}]}`,
			maybeApplied: true,
		},
		{
			status: 200,
			body: `{"items":[{"status":503,` +
				`"problem":{"code":"outcome-unknown","retryable":true,"outcome":"unknown"}}]}`,
			maybeApplied: true,
		},
		{status: 502, body: `<html>`, maybeApplied: true},
		{status: 500, body: `{"code":"internal"}`, maybeApplied: true},
	} {
		final, maybeApplied := Classify(c.status, []byte(c.body))
		if final != c.final || maybeApplied != c.maybeApplied {
			t.Errorf("Classify(%d, %s) = %v, %v, want %v, %v",
				c.status, c.body, final, maybeApplied, c.final, c.maybeApplied)
		}
	}
}

func TestFirstFew(t *testing.T) {
	got := FirstFew([]string{"a", "b", "c", "d", "e"})
	if !slices.Equal(got, []string{"a", "b", "c", "and 2 more from the same check"}) {
		t.Errorf("FirstFew(5 violations) = %q, want the first 3 and a count of the rest", got)
	}
}
