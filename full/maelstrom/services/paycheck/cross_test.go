package paycheck

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// accountShards has the shard of each account that these tests open.
var accountShards = map[string]int{"bank": 0, "a": 0, "b": 1, "c": 2}

// Special values for the argument rejectingShard of addCrossTransfer.
const (
	// No shard rejects the transfer, so it commits.
	noShard      = 0
	unknownShard = 9 // the shard of an account that was never opened
)

// addCrossTransfer appends the events of a transfer whose home is shard 0. It returns the
// transfer's ID and its final JSON. Shards 1 and 2 prepare their parts in that order, but
// rejectingShard and any later shard do not. The remaining arguments are the legs, as alternating
// accounts and amounts.
func (hb *historyBuilder) addCrossTransfer(
	kind, parent, memo string, amount, rejectingShard int, pairs ...any,
) (id, data string) {
	id = fmt.Sprint("tr_", len(hb.events)+1)
	encode := func(kind, status, parent string, amount int, legs string) string {
		return fmt.Sprintf(
			`{"id":%q,"kind":%q,"status":%q,"parent":%q,"memo":%q,"amount":{"amount":"%d","currency":"KRW"},"legs":%s}`,
			id, kind, status, parent, memo, amount, legs)
	}
	emit := func(shard int, eventType, data string) {
		hb.shard = shard
		hb.addEvent(eventType, id, data)
		hb.shard = 0
	}
	emit(0, settling, encode(kind, "settling", parent, amount, legsJSON(pairs...)))
	parts := map[int]string{}
	for shard := 1; shard <= 2 && shard != rejectingShard; shard++ {
		var shardLegs []any
		received := 0
		for i := 0; i < len(pairs); i += 2 {
			if home, opened := accountShards[pairs[i].(string)]; opened && home == shard {
				shardLegs = append(shardLegs, pairs[i], pairs[i+1])
				received += max(0, pairs[i+1].(int))
			}
		}
		if len(shardLegs) > 0 {
			parts[shard] = encode("portion", "posted", "", received, legsJSON(shardLegs...))
			emit(shard, prepared, parts[shard])
		}
	}
	partEvent := finished
	decision := map[string]string{
		"transfer": "posted", "capture": "captured", "refund": "refunded", "claim": "claimed",
	}[kind]
	data = encode(kind, "posted", parent, amount, legsJSON(pairs...))
	if rejectingShard != noShard {
		partEvent, decision = dropped, "failed"
		data = strings.Replace(data, `"status":"posted"`, `"status":"failed"`, 1)
	}
	emit(0, "transfer."+decision, data)
	for _, shard := range sortedKeys(parts) {
		emit(shard, partEvent, parts[shard])
	}
	return id, data
}

// shardedHistory returns a correct history on three shards, with every kind of transfer between
// them.
func shardedHistory() *History {
	hb := &historyBuilder{}
	hb.openAccount("bank", "asset")
	hb.openAccount("a", "liability")
	hb.shard = 1
	hb.openAccount("b", "liability")
	hb.shard = 2
	hb.openAccount("c", "liability")
	hb.shard = 0
	hb.addPayment("transfer", "bank", "a", "m0", 1000)
	hb.readAccount("b")
	payment, data := hb.addCrossTransfer("transfer", "", "x1", 100, noShard, "a", -100, "b", 100)
	hb.addRequest(TransfersPath, payBody("a", "b", "x1", 100), 201, data)
	hb.readAccount("a")
	hb.readAccount("b")
	_, data = hb.addCrossTransfer("transfer", "", "x2", 50, noShard, "bank", -50, "c", 50)
	hb.addRequest(TransfersPath, payBody("bank", "c", "x2", 50), 201, data)
	hb.addCrossTransfer("transfer", "", "x3", 70, unknownShard, "a", -70, "nobody1", 70)
	hb.addRejection(TransfersPath, payBody("a", "nobody1", "x3", 70), "account-unknown")
	// Shard 1 prepares its part, and then shard 2 rejects the transfer.
	hb.addCrossTransfer("transfer", "", "x4", 30, 2, "b", 10, "c", 20, "a", -30)
	hb.addRejection(TransfersPath, `{"legs":[],"memo":"x4"}`, "account-closed")
	hb.readAccount("a")
	hold := hb.addPayment("hold", "a", "b", "x5", 300)
	_, data = hb.addCrossTransfer("capture", hold, "", 120, noShard, "a", -120, "b", 120)
	hb.addRequest("/transfers/"+hold+"/capture", `{"amount":{"amount":"120","currency":"KRW"}}`, 201, data)
	hb.readAccount("a")
	// Shard 1 rejects this capture.
	hb.addCrossTransfer("capture", hold, "", 50, 1, "a", -50, "b", 50)
	hb.addRejection("/transfers/"+hold+"/capture", `{"amount":{"amount":"50","currency":"KRW"}}`, "account-closed")
	_, data = hb.addCrossTransfer("capture", hold, "", 60, noShard, "a", -60, "b", 60)
	hb.addRequest("/transfers/"+hold+"/capture",
		`{"amount":{"amount":"60","currency":"KRW"},"final":true}`, 201, data)
	_, data = hb.addCrossTransfer("refund", payment, "", 40, noShard, "b", -40, "a", 40)
	hb.addRequest("/transfers/"+payment+"/refund", `{"amount":{"amount":"40","currency":"KRW"}}`, 201, data)
	// Shard 1 rejects this refund.
	hb.addCrossTransfer("refund", payment, "", 60, 1, "b", -60, "a", 60)
	hb.addRejection("/transfers/"+payment+"/refund", `{}`, "insufficient-funds")
	claimable, data := hb.addTransferEvent("claimable", "", "x6", 30, legsJSON("a", -30, "@claims.KRW.0", 30))
	hb.addRequest(TransfersPath,
		`{"from":"a","amount":{"amount":"30","currency":"KRW"},"recipient":"x","memo":"x6"}`, 201, data)
	_, data = hb.addCrossTransfer("claim", claimable, "", 30, noShard, "@claims.KRW.0", -30, "c", 30)
	hb.addRequest("/transfers/"+claimable+"/claim", `{"account":"c"}`, 201, data)
	// A void request cancels this transfer before shard 1 has prepared it.
	id, data := hb.addCrossTransfer("transfer", "", "x7", 5, 1, "a", -5, "b", 5)
	hb.addRejection(TransfersPath, payBody("a", "b", "x7", 5), "cancelled")
	hb.addRequest("/transfers/"+id+"/void", `{}`, 201, data)
	hb.readAccount("a")
	hb.readAccount("b")
	hb.addFinalStates()
	return &hb.h
}

func TestHealthyShardedHistoryHasNoViolations(t *testing.T) {
	h := shardedHistory()
	if violations := Check(h); len(violations) > 0 {
		t.Errorf("Check(healthy history) returned violations, want none:\n%s", strings.Join(violations, "\n"))
	}
	// The expected balances are 1000-100-120-60+40-30 for a, 100+120+60-40 for b, and 50+30 for c.
	// Shard 0 sent 100+50+120+60-40+30 through its transit account.
	got := map[string]int64{}
	for id, a := range h.FinalStates[0].Accounts {
		got[id] = a.Posted.Amount
	}
	want := map[string]int64{
		"bank": 1050, "a": 730, "b": 240, "c": 80, "@claims.KRW.0": 0, "@transit.KRW.0": 320,
		"@transit.KRW.1": -240, "@transit.KRW.2": -80,
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("final posted balances (-want +got):\n%s", diff)
	}
	if a := h.FinalStates[1].Accounts["a"]; a.Held.Amount != 0 {
		t.Errorf("a has %d held, want 0", a.Held.Amount)
	}
	var lines []string
	for _, page := range h.FinalStates[0].Statements["a"] {
		for _, e := range page.Items[:min(5, len(page.Items))] {
			lines = append(lines, fmt.Sprint(e.Kind, " ", e.Amount, " ", e.Memo))
		}
	}
	wantFirst := []string{
		"transfer 1000 m0", "transfer -100 x1", "transfer -70 x3", "abort 70 x3", "transfer -30 x4",
	}
	if diff := cmp.Diff(wantFirst, lines[:5]); diff != "" {
		t.Errorf("first entries of the statement of a (-want +got):\n%s", diff)
	}
	if started, aborted := CountCrossShard(h.FinalStates[0].Events); started != 11 || aborted != 5 {
		t.Errorf("CountCrossShard() = %d, %d, want 11, 5", started, aborted)
	}
}

// replaceEvent finds the first event of the given kind whose data has a JSON string equal to text,
// such as a memo. It replaces that event with the result of change, on all nodes.
func (h *History) replaceEvent(kind, text string, change func(*Event) []Event) {
	for i := range h.FinalStates {
		v := &h.FinalStates[i]
		index := slices.IndexFunc(v.Events, func(e Event) bool {
			return eventKind(&e) == kind && strings.Contains(string(e.Data), `"`+text+`"`)
		})
		v.Events = slices.Replace(v.Events, index, index+1, change(&v.Events[index])...)
		v.renumber()
	}
}

func removed(*Event) []Event      { return nil }
func duplicated(e *Event) []Event { return []Event{*e, *e} }

// withKind returns a function that changes an event's kind.
func withKind(kind string) func(*Event) []Event {
	return func(e *Event) []Event {
		changed := *e
		changed.Type = "dongne.pay." + kind
		return []Event{changed}
	}
}

func withReplaced(old, new string) func(*Event) []Event {
	return func(e *Event) []Event {
		changed := *e
		changed.Data = json.RawMessage(strings.Replace(string(e.Data), old, new, 1))
		return []Event{changed}
	}
}

// Each case changes a healthy history on three shards, and then runs the named check. The check
// must report a violation that contains want. If want is empty, the change is legal and the check
// must report nothing.
//
// The cases refer to transfers by memo. The transfer x1 pays 100 from a to b, and commits. The
// transfer x3 pays 70 to an unknown account, and aborts. The transfer x4 aborts after shard 1 has
// prepared its part. The last request cancels a transfer.
func TestChecksFindViolationsBetweenShards(t *testing.T) {
	for _, c := range []struct {
		name   string
		check  string
		mutate func(*History)
		want   string // part of the expected violation, or "" if there must be none
	}{
		{"a part finished twice", "ledger",
			func(h *History) { h.replaceEvent(finished, "x1", duplicated) }, "was completed twice"},
		{"a part dropped and finished", "ledger", func(h *History) {
			h.replaceEvent(dropped, "x4", func(e *Event) []Event { return append(withKind(finished)(e), *e) })
		}, "was completed twice"},
		{"a part prepared twice", "ledger",
			func(h *History) { h.replaceEvent(prepared, "x1", duplicated) }, "was prepared twice"},
		{"a part never finished", "ledger",
			func(h *History) { h.replaceEvent(finished, "x1", removed) }, "was never completed"},
		{"a part never dropped", "ledger", func(h *History) { h.replaceEvent(dropped, "x4", removed) },
			"was never completed"},
		{"a part finished and never prepared", "ledger",
			func(h *History) { h.replaceEvent(prepared, "x1", removed) }, "but was never prepared"},
		{"committed without a part", "ledger", func(h *History) {
			h.replaceEvent(prepared, "x1", removed)
			h.replaceEvent(finished, "x1", removed)
		}, "/pay/shards/1 never prepared its part"},
		{"committed at home and dropped elsewhere", "ledger",
			func(h *History) { h.replaceEvent(finished, "x1", withKind(dropped)) },
			"logged transfer.posted, but shard /pay/shards/1 logged portion.dropped"},
		{"aborted at home and finished elsewhere", "ledger",
			func(h *History) { h.replaceEvent(dropped, "x4", withKind(finished)) },
			"logged transfer.failed, but shard /pay/shards/1 logged portion.finished"},
		{"part has a different amount", "ledger", func(h *History) {
			h.replaceEvent(prepared, "x1", withReplaced(`"amount":{"amount":"100","currency":"KRW"}}]`,
				`"amount":{"amount":"101","currency":"KRW"}}]`))
		}, "has the legs b +101 KRW, but the transfer has b +100 KRW there"},
		{"part of a transfer that was never started", "ledger",
			func(h *History) { h.replaceEvent(settling, "x1", removed) }, "but was never started"},
		{"never decided", "ledger", func(h *History) { h.replaceEvent(failed, "x3", removed) },
			"never committed or aborted"},
		{"decided twice", "ledger", func(h *History) { h.replaceEvent(failed, "x3", duplicated) },
			"was decided twice"},
		{"started twice", "ledger", func(h *History) { h.replaceEvent(settling, "x1", duplicated) },
			"was started twice"},
		{"legs change before the decision", "ledger", func(h *History) {
			h.replaceEvent("transfer.posted", "x1", withReplaced(`"-100"`, `"-99"`))
		}, "changed between its start"},
		{"unbalanced", "ledger",
			func(h *History) { h.replaceEvent(settling, "x1", withReplaced(`"-100"`, `"-99"`)) },
			"its legs add up to 1"},
		{"overdraft", "ledger",
			func(h *History) { h.replaceEvent(settling, "x1", withReplaced(`"-100"`, `"-1100"`)) },
			"left with -100"},
		{"captured more than is held", "ledger", func(h *History) {
			h.replaceEvent(settling, "capture", withReplaced(`"amount":"120"`, `"amount":"301"`))
		}, "does not have that much remaining"},
		{"an aborted transfer whose payer is not paid back", "balances", func(h *History) {
			h.editAccount("a", func(a *Account) { a.Posted.Amount -= 70; a.Available.Amount -= 70 })
		}, "n1 returned account a with 660 posted"},
		{"abort is missing from the statement", "statements", func(h *History) {
			p := h.FinalStates[0].Statements["a"]
			at := slices.IndexFunc(p[0].Items, func(e Entry) bool { return e.Kind == "abort" })
			p[0].Items = slices.Delete(p[0].Items, at, at+1)
		}, "the statement of a is wrong"},
		{"an aborted capture that is not held again", "balances", func(h *History) {
			h.editAccount("a", func(a *Account) { a.Held.Amount += 50; a.Available.Amount -= 50 })
		}, "50 held"},
		{"aborted refund counts in the totals", "totals", func(h *History) {
			h.editTotals("x1", func(t *Transfer) { t.Refunded = &Money{100, "KRW"} })
		}, "100 refunded, but the events add up to 100 and 40"},
		{"money stays in transit", "transit", func(h *History) {
			h.editAccount("@transit.KRW.0", func(a *Account) { a.Posted.Amount += 70; a.Available.Amount += 70 })
		}, "70 KRW is still in transit"},
		{"money that vanishes between shards", "conserved", func(h *History) {
			h.editAccount("@transit.KRW.1", func(a *Account) { a.Posted.Amount -= 40; a.Available.Amount -= 40 })
		}, "add up to -40 KRW"},
		{"rejected but committed", "phantoms",
			func(h *History) { h.replaceEvent(failed, "x3", withKind("transfer.posted")) },
			"applied but never acknowledged"},
		{"acknowledged and aborted", "lost", func(h *History) {
			h.replaceEvent("transfer.posted", "x1", withReplaced(`"status":"posted"`, `"status":"failed"`))
		}, `status is "posted" in the response, but "failed" in the event`},
		{"acknowledged but only started", "lost",
			func(h *History) { h.replaceEvent("transfer.posted", "x1", removed) }, "has no event for it"},
		{"cancelled but committed", "cancelled", func(h *History) {
			last := h.Requests[len(h.Requests)-1]
			posted := string(h.findRequest("x1").Responses[0].Body)
			last.Responses[0].Body = []byte(strings.Replace(posted, `"status":"posted"`, `"status":"failed"`, 1))
		}, "the events do not abort it"},
		{"cancellation is replayed", "replayed", func(h *History) {
			last := h.Requests[len(h.Requests)-1]
			again := last.Responses[0]
			again.Replayed = true
			last.Responses = append(last.Responses, again)
		}, ""},
		{"cancellation is applied twice", "replayed", func(h *History) {
			last := h.Requests[len(h.Requests)-1]
			last.Responses = append(last.Responses, last.Responses[0])
		}, "2 successful responses that are not marked"},
		{"linked across shards", "answers", func(h *History) {
			h.findRequest("x3").Responses[0].Body = []byte(
				`{"code":"linked-across-shards","outcome":"not_applied"}`)
		}, ""},
		{"existing account is reported as unknown", "answers", func(h *History) {
			h.findRequest("x3").Body = []byte(payBody("a", "b", "x3", 70))
		}, `rejected with "account-unknown"`},
		{"payee's read misses an acknowledged transfer", "reads",
			func(h *History) { h.nthRead("b", 1).Account = h.nthRead("b", 0).Account },
			"not in that state during the read"},
		{"payee's read reflects a future request", "reads",
			func(h *History) { h.nthRead("b", 0).Account = h.nthRead("b", 1).Account },
			"not in that state during the read"},
		{"nodes interleave the shards differently", "agreement", func(h *History) {
			h.FinalStates[1].Events = sortedBySource(h.FinalStates[1].Events)
		}, ""},
		{"one node lacks an event", "agreement",
			func(h *History) { v := &h.FinalStates[1]; v.Events = v.Events[:len(v.Events)-1] },
			"events on n1, but"},
		{"poll interleaves the shards differently", "polls", func(h *History) {
			h.Polls = []Poll{{Node: "n1", Poller: "r0", Events: sortedBySource(h.FinalStates[0].Events)}}
		}, ""},
		{"poll skips an event of one shard", "polls", func(h *History) {
			all := sortedBySource(h.FinalStates[0].Events)
			at := slices.IndexFunc(all, func(e Event) bool { return e.ID == "1-2" })
			h.Polls = []Poll{{Node: "n1", Poller: "r0", Events: slices.Delete(all, at, at+1)}}
		}, `id is "1-3" in the poll, but "1-2" at the end`},
		{"a gap in one shard", "sequence", func(h *History) {
			v := &h.FinalStates[0]
			v.Events = slices.DeleteFunc(v.Events, func(e Event) bool { return e.ID == "1-2" })
		}, "event 3 of /pay/shards/1 directly follows event 1"},
	} {
		t.Run(c.name, func(t *testing.T) {
			h := shardedHistory()
			c.mutate(h)
			expectViolation(t, h, c.check, c.want)
		})
	}
}

func sortedBySource(events []Event) []Event {
	var sorted []Event
	for _, e := range sortBySource(events) {
		sorted = append(sorted, *e)
	}
	return sorted
}
