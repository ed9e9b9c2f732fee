package paycheck

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"dongne/full/internal/units"
)

// An analysis is a history together with the data that the checks derive from it.
type analysis struct {
	*History
	effects     []*effect
	rejections  []rejection
	cancelled   []cancellation
	violations  Violations   // violations that concern a single response
	finalStates []FinalState // only those that were fetched completely
	outbox      []Event      // the events in the first of finalStates
	ledger      *ledger
}

func analyze(h *History) *analysis {
	run := &analysis{History: h}
	run.effects, run.rejections, run.cancelled, run.violations = parseOutcomes(h)
	for _, v := range h.FinalStates {
		if v.Err == nil {
			run.finalStates = append(run.finalStates, v)
		}
	}
	if len(run.finalStates) > 0 {
		run.outbox = run.finalStates[0].Events
	}
	run.ledger = replayEvents(run.outbox, run.effects, run.rejections)
	return run
}

// checksWithoutEvents names the checks that need no events. They run even if no node returned its
// final state.
var checksWithoutEvents = []string{"fetched", "decided", "replayed"}

// Check returns the violations in a history, with the most informative ones first.
func Check(h *History) []string {
	run := analyze(h)
	var reasons []string
	for _, c := range checks() {
		if len(run.finalStates) == 0 && !slices.Contains(checksWithoutEvents, c.name) {
			continue // an empty ledger would contradict every response
		}
		reasons = append(reasons, FirstFew(c.run(run))...)
	}
	return reasons
}

// A check is a function that finds violations. Its name lets a test run that check without the
// others.
type check struct {
	name string
	run  func(*analysis) Violations
}

func checks() []check {
	return []check{
		{"fetched", checkFetched},
		{"decided", checkDecided},
		{"answers", checkResponses},
		{"lost", checkLost},
		{"phantoms", checkPhantoms},
		{"replayed", checkReplayed},
		{"ledger", checkLedger},
		{"conserved", checkConserved},
		{"transit", checkTransit},
		{"cancelled", checkCancelled},
		{"balances", checkBalances},
		{"statements", checkStatements},
		{"totals", checkTotals},
		{"agreement", checkAgreement},
		{"sequence", checkSequence},
		{"order", checkOrder},
		{"reads", checkReads},
		{"pages", checkStatementReads},
		{"polls", checkPolls},
		{"refusals", checkInsufficientFunds},
	}
}

func sortedKeys[K cmp.Ordered, V any](m map[K]V) []K { return slices.Sorted(maps.Keys(m)) }

// allKeys returns the keys that are in either map, sorted.
func allKeys[V any](a, b map[string]V) []string {
	all := maps.Clone(a)
	maps.Copy(all, b)
	return sortedKeys(all)
}

// checkFetched checks that every node returned its final state.
func checkFetched(run *analysis) (violations Violations) {
	for _, v := range run.FinalStates {
		if v.Err != nil {
			violations.Add("%s did not return its final state: %v", v.Node, v.Err)
		}
	}
	if len(run.FinalStates) == 0 {
		violations.Add("no node was queried for its final state")
	}
	return violations
}

// checkDecided checks that every request has a final response, except those that a client
// abandoned.
func checkDecided(run *analysis) (violations Violations) {
	for _, r := range run.Requests {
		if r.Decision() == Undecided {
			violations.Add("%s has no final response after %s, although all faults had ended",
				r, units.Count(r.UnknownAttempts+r.DeclinedAttempts, "attempt"))
		}
	}
	return violations
}

// checkResponses checks that each response matches its request, and that each rejection has a
// plausible code.
func checkResponses(run *analysis) Violations {
	violations := slices.Clone(run.violations)
	for _, r := range run.rejections {
		if crossShardCodes[r.problem.Code] && len(run.ledger.shards.byNumber) == 1 {
			violations.Add("%s was rejected with %q, which is impossible with only one shard",
				r.request, r.problem.Code)
		}
	}
	return violations
}

// checkLost checks that every node has an event for each acknowledged request. For a transfer, the
// event's data must equal the transfer in the response.
func checkLost(run *analysis) (violations Violations) {
	for _, v := range run.finalStates {
		dataBySubject := map[string]json.RawMessage{}
		for _, e := range v.Events {
			switch eventKind(&e) {
			case settling, prepared, finished, dropped:
			// Skip these steps of a transfer between shards. Only the event that decides it
			// has the content of the response.
			default:
				dataBySubject[subjectOf(&e)] = e.Data
			}
		}
		for _, e := range run.effects {
			data, known := dataBySubject[e.id()]
			if !known {
				violations.Add("%s was acknowledged, but %s has no event for it; it was created by %s",
					e.id(), v.Node, e.request)
				continue
			}
			diff := Difference(e.raw, data, "in the response", "in the event on "+v.Node)
			if e.transfer.ID != "" && diff != "" {
				violations.Add("%s changed after it was acknowledged: %s; it was created by %s",
					e.id(), diff, e.request)
			}
		}
	}
	return violations
}

// subjectOf returns the ID of an event's transfer, or "account " followed by the ID of its account.
// The method effect.id uses the same format.
func subjectOf(e *Event) string {
	if e.isAboutAccount() {
		return "account " + e.Subject
	}
	return e.Subject
}

// checkPhantoms checks that each event belongs to exactly one acknowledged request, unless it is an
// expiry or part of an aborted transfer. It follows that no rejected request was applied, and that
// no request was applied twice.
func checkPhantoms(run *analysis) (violations Violations) {
	violations = slices.Concat(
		findDuplicates(run.ledger.events, "the memo", (*ledgerEvent).memo),
		findDuplicates(run.ledger.events, "the subject", func(ev *ledgerEvent) string {
			return subjectOf(ev.event)
		}),
	)
	rejectedMemos := run.rejectedMemos()
	// If an event has the memo of a rejected or abandoned request, the violation can name that
	// request. Those violations are more informative, so they come first.
	var explained, unexplained []string
	for _, ev := range run.ledger.events {
		isExpiry := ev.transfer != nil && ev.transfer.Kind == "expire"
		if ev.effect != nil || !ev.createsSubject() || ev.isAborted() || isExpiry {
			continue
		}
		text := fmt.Sprintf("%s was applied but never acknowledged (event %s, %s)",
			subjectOf(ev.event), ev.event.ID, eventKind(ev.event))
		if reason := rejectedMemos[ev.memo()]; reason != "" {
			explained = append(explained, text+reason)
		} else {
			unexplained = append(unexplained, text)
		}
	}
	violations = slices.Concat(violations, explained, unexplained)
	owners := map[string]*Request{}
	for _, e := range run.effects {
		if other := owners[e.id()]; other != nil {
			violations.Add("%s and %s both returned %s", other, e.request, e.id())
		}
		owners[e.id()] = e.request
	}
	return violations
}

// findDuplicates reports events for which valueOf returns the same value. It ignores empty values,
// and events that create no account or transfer. The label describes the value in a violation, such
// as "the memo".
func findDuplicates(
	events []*ledgerEvent, label string, valueOf func(*ledgerEvent) string,
) (violations Violations) {
	first := map[string]string{}
	for _, ev := range events {
		value := valueOf(ev)
		if value == "" || !ev.createsSubject() {
			continue
		}
		if before := first[value]; before != "" {
			violations.Add("a request was applied twice: events %s and %s both have %s %q",
				before, ev.event.ID, label, value)
		}
		first[value] = ev.event.ID
	}
	return violations
}

func (ev *ledgerEvent) memo() string {
	if ev.transfer == nil {
		return ""
	}
	return ev.transfer.Memo
}

// rejectedMemos returns the memos of the rejected and abandoned requests, which must not appear in
// any event. It maps each memo to a clause that explains why, for appending to a violation.
func (run *analysis) rejectedMemos() map[string]string {
	reasons := map[string]string{}
	for _, r := range run.rejections {
		if r.body.Memo != "" {
			reasons[r.body.Memo] = fmt.Sprintf("; %s was rejected with %q", r.request, r.problem.Code)
		}
	}
	for _, r := range run.Requests {
		var body requestBody
		if r.Decision() == Abandoned && json.Unmarshal(r.Body, &body) == nil && body.Memo != "" {
			reasons[body.Memo] = fmt.Sprintf("; every attempt of %s returned not_applied", r)
		}
	}
	return reasons
}

// checkReplayed checks that all final responses to a request are identical, and that at most one
// successful response is not marked as a replay.
func checkReplayed(run *analysis) (violations Violations) {
	for _, r := range run.Requests {
		for _, response := range r.Responses {
			if diff := responseDifference(r, r.Responses[0], response); diff != "" {
				violations.Add("%s got a different response when it was repeated: %s", r, diff)
			}
		}
		if n := countOriginals(r); n > 1 {
			violations.Add("%s has %d successful responses that are not marked as replays", r, n)
		}
	}
	return violations
}

// responseDifference describes how a later response differs from the first, or returns "".
func responseDifference(r *Request, first, later Response) string {
	whereFirst, whereLater := "at first on "+first.Node, "later on "+later.Node
	if first.Status != later.Status {
		return fmt.Sprintf("the status is %d %s, but %d %s",
			first.Status, whereFirst, later.Status, whereLater)
	}
	a, b := normalize(r, first.Body), normalize(r, later.Body)
	if bytes.Equal(a, b) {
		return ""
	}
	return cmp.Or(Difference(a, b, whereFirst, whereLater),
		fmt.Sprintf("%s and %s returned the same JSON in different formatting", first.Node, later.Node))
}

// countOriginals counts the successful responses that are not marked as replays. For a batch, it
// counts for each item, and returns the highest count.
//
// Rejections are not counted, because pay does not store all of them under the idempotency key. For
// example, a request for a hold whose expiry time has passed is rejected afresh on each attempt, so
// none of its responses is a replay.
func countOriginals(r *Request) (highest int) {
	type result struct {
		Status   int
		Replayed bool
	}
	count := map[int]int{} // by item
	for _, response := range r.Responses {
		var batch struct{ Items []result }
		if r.Path != BatchPath || json.Unmarshal(response.Body, &batch) != nil {
			batch.Items = []result{{Status: response.Status, Replayed: response.Replayed}}
		}
		for i, item := range batch.Items {
			if item.Status/100 == 2 && !item.Replayed {
				count[i]++
				highest = max(highest, count[i])
			}
		}
	}
	return highest
}

// normalize blanks out the parts of a response body that can differ between attempts: the trace ID,
// and the field "replayed" of each item in a batch.
func normalize(r *Request, body []byte) json.RawMessage {
	if before, after, found := bytes.Cut(body, []byte(`"trace_id":"`)); found {
		_, after, _ = bytes.Cut(after, []byte(`"`))
		body = slices.Concat(before, []byte(`"trace_id":""`), after)
	}
	if r.Path == BatchPath {
		body = bytes.ReplaceAll(body, []byte(`"replayed":true`), []byte(`"replayed":false`))
	}
	return body
}

// checkLedger checks that the events form a valid ledger: transfers balance, no account is
// overdrawn, and nothing is captured, voided, claimed or refunded beyond its amount.
func checkLedger(run *analysis) Violations { return run.ledger.violations }

// checkConserved checks that all balances add up to 0 on every node. The money of a claimable
// transfer is in a system account until somebody claims it. If pay does not expose that account,
// the check adds the remaining amounts of the claimable transfers instead.
func checkConserved(run *analysis) (violations Violations) {
	for _, v := range run.finalStates {
		sum, hasClaimsAccount := map[string]int64{}, map[string]bool{}
		for id, a := range v.Accounts {
			if a.Posted == nil {
				continue
			}
			amount := a.Posted.Amount
			if a.Kind == "asset" {
				amount = -amount
			}
			sum[a.Posted.Currency] += amount
			if strings.HasPrefix(id, SystemPrefix) && !strings.HasPrefix(id, TransitPrefix) {
				hasClaimsAccount[a.Posted.Currency] = true
			}
		}
		for _, transfer := range v.Transfers {
			if transfer.Kind == "claimable" && transfer.Remaining != nil &&
				!hasClaimsAccount[transfer.Amount.Currency] {
				sum[transfer.Amount.Currency] += transfer.Remaining.Amount
			}
		}
		for _, currency := range sortedKeys(sum) {
			if sum[currency] != 0 {
				violations.Add("the balances on %s add up to %d %s instead of 0",
					v.Node, sum[currency], currency)
			}
		}
	}
	return violations
}

// checkBalances checks that every node returns the balances that follow from the events.
func checkBalances(run *analysis) (violations Violations) {
	for _, v := range run.finalStates {
		for _, id := range sortedKeys(run.ledger.accounts) {
			acct := run.ledger.accounts[id]
			a, found := v.Accounts[id]
			if !found && strings.HasPrefix(id, SystemPrefix) {
				continue
			}
			if !found {
				violations.Add("account %s is missing on %s", id, v.Node)
				continue
			}
			violations = append(violations, checkAccount(v.Node, &a)...)
			if got := stateOf(&a); got != acct.current() {
				violations.Add("%s returned account %s with %v, but the events add up to %v",
					v.Node, id, got, acct.current())
			}
		}
	}
	return violations
}

func (s accountState) String() string {
	return fmt.Sprintf("%d posted, %d held, entry count %d", s.posted, s.held, s.entries)
}

func stateOf(a *Account) accountState {
	return accountState{posted: amountOrZero(a.Posted), held: amountOrZero(a.Held), entries: a.Entries}
}

// checkAccount checks that the amounts of an account, as a node returned it, are consistent.
func checkAccount(node string, a *Account) (violations Violations) {
	switch {
	case a.Posted == nil || a.Held == nil || a.Available == nil:
		return Violations{fmt.Sprintf("%s returned account %s without its balances", node, a.ID)}
	case a.Available.Amount != a.Posted.Amount-a.Held.Amount:
		violations.Add("%s returned account %s with %d available, which is not %d posted minus %d held",
			node, a.ID, a.Available.Amount, a.Posted.Amount, a.Held.Amount)
	case a.Held.Amount < 0 || (a.Available.Amount < 0 && !a.Overdraft):
		violations.Add("%s returned account %s with a negative amount: %d available, %d held",
			node, a.ID, a.Available.Amount, a.Held.Amount)
	}
	return violations
}

// checkStatements checks each final statement. Its pages must be consecutive, their amounts must
// add up, and their entries must be those that result from replaying the events.
func checkStatements(run *analysis) (violations Violations) {
	for _, v := range run.FinalStates {
		for _, id := range sortedKeys(v.Statements) {
			var all []Entry
			closing := int64(0)
			for _, page := range v.Statements[id] {
				violations = append(violations, checkPage(v.Node, id, &page, len(all), closing)...)
				all = append(all, page.Items...)
				closing = page.Closing
			}
			acct := run.ledger.accounts[id]
			if acct == nil {
				acct = new(accountHistory)
			}
			if index := firstMismatch(all, acct.entries); index >= 0 {
				diff := entryDifference(all, acct.entries, index, "on "+v.Node, "according to the events")
				violations.Add("entry %d of the statement of %s is wrong: %s", index+1, id, diff)
			}
		}
	}
	return violations
}

// checkPage checks that the amounts on a statement page add up, and that the page continues the
// earlier pages. earlierEntries is the number of entries on those pages, and opening is the balance
// with which they end.
func checkPage(node, id string, page *Statement, earlierEntries int, opening int64) (violations Violations) {
	balance := page.Opening
	if balance != opening {
		violations.Add("on %s, a page of the statement of %s opens with %d instead of %d",
			node, id, balance, opening)
	}
	for i, e := range page.Items {
		balance += e.Amount
		if e.Entry != earlierEntries+i+1 {
			violations.Add("on %s, the statement of %s has entry %d where entry %d should be",
				node, id, e.Entry, earlierEntries+i+1)
			break
		}
		if e.Balance != balance {
			violations.Add("on %s, entry %d of the statement of %s has the balance %d instead of %d",
				node, e.Entry, id, e.Balance, balance)
			break
		}
	}
	if balance != page.Closing {
		violations.Add("on %s, a page of the statement of %s closes with %d instead of %d",
			node, id, page.Closing, balance)
	}
	return violations
}

// checkTotals checks the totals of holds, claimables and refunded transfers. The captured, voided
// and remaining amounts must add up to the original amount, and must follow from the events.
func checkTotals(run *analysis) (violations Violations) {
	for _, v := range run.finalStates {
		for _, id := range sortedKeys(run.ledger.hasTotals) {
			totals, got := run.ledger.payments[id], v.Transfers[id]
			captured, refunded := amountOrZero(got.Captured), amountOrZero(got.Refunded)
			voided, remaining := amountOrZero(got.Voided), amountOrZero(got.Remaining)
			wantRemaining := totals.remaining() + totals.inTransit
			switch {
			case got.ID == "":
				violations.Add("transfer %s is missing on %s", id, v.Node)
			case captured != totals.captured || refunded != totals.refunded:
				violations.Add("%s returned %s with %d captured and %d refunded, but the events add up to "+
					"%d and %d", v.Node, id, captured, refunded, totals.captured, totals.refunded)
			case totals.kind == "transfer": // only holds and claimables have a remainder
			case captured+voided+remaining != totals.amount:
				violations.Add("%s returned %s with %d captured, %d voided and %d remaining, which do not "+
					"add up to its amount of %d", v.Node, id, captured, voided, remaining, totals.amount)
			case remaining != wantRemaining:
				violations.Add("%s returned %s with %d remaining, but the events add up to %d",
					v.Node, id, remaining, wantRemaining)
			}
		}
	}
	return violations
}

func amountOrZero(m *Money) int64 {
	if m == nil {
		return 0
	}
	return m.Amount
}

// checkAgreement checks that all nodes return the same accounts, statements, transfers and events.
func checkAgreement(run *analysis) (violations Violations) {
	for i := 1; i < len(run.finalStates); i++ {
		a, b := run.finalStates[0], run.finalStates[i]
		violations = slices.Concat(violations,
			compareMaps(a.Node, b.Node, "account", a.Accounts, b.Accounts),
			compareMaps(a.Node, b.Node, "the statement of", joinPages(a), joinPages(b)),
			compareMaps(a.Node, b.Node, "transfer", a.Transfers, b.Transfers),
			compareEvents(a, b),
		)
	}
	return violations
}

// A joinedStatement has the entries of all pages of a statement, followed by the pages themselves.
// Difference reports the first field that differs. With this order of fields, it reports a wrong
// entry rather than the wrong closing balance that the entry causes.
type joinedStatement struct {
	Entries []Entry     `json:"entries"`
	Pages   []Statement `json:"pages"`
}

func joinPages(v FinalState) map[string]joinedStatement {
	all := map[string]joinedStatement{}
	for id, pages := range v.Statements {
		joined := joinedStatement{Entries: []Entry{}, Pages: pages}
		for _, page := range pages {
			joined.Entries = append(joined.Entries, page.Items...)
		}
		all[id] = joined
	}
	return all
}

// compareMaps reports each ID for which two nodes returned different values. The noun describes the
// values in a violation.
func compareMaps[V any](nodeA, nodeB, noun string, valuesA, valuesB map[string]V) (violations Violations) {
	for _, id := range allKeys(valuesA, valuesB) {
		_, onA := valuesA[id]
		_, onB := valuesB[id]
		diff := Difference(valuesA[id], valuesB[id], "on "+nodeA, "on "+nodeB)
		switch {
		case !onA:
			violations.Add("%s %s exists on %s, but is missing on %s", noun, id, nodeB, nodeA)
		case !onB:
			violations.Add("%s %s exists on %s, but is missing on %s", noun, id, nodeA, nodeB)
		case diff != "":
			violations.Add("%s and %s disagree about %s %s: %s", nodeA, nodeB, noun, id, diff)
		}
	}
	return violations
}

// compareEvents reports the first event of each source about which two nodes disagree.
func compareEvents(a, b FinalState) (violations Violations) {
	onA, onB := groupBySource(a.Events), groupBySource(b.Events)
	for _, source := range allKeys(onA, onB) {
		x, y := onA[source], onB[source]
		for k := range max(len(x), len(y)) {
			if k >= len(x) || k >= len(y) {
				violations.Add("%s has %s on %s, but %d on %s",
					source, units.Count(len(x), "event"), a.Node, len(y), b.Node)
				break
			}
			if !sameJSON(x[k], y[k]) {
				violations.Add("%s and %s disagree about event %d of %s: %s",
					a.Node, b.Node, k+1, source, eventDifference(x[k], y[k], "on "+a.Node, "on "+b.Node))
				break
			}
		}
	}
	return violations
}

// eventDifference describes the difference between two events whose encodings are not identical.
func eventDifference(a, b Event, whereA, whereB string) string {
	return cmp.Or(Difference(a, b, whereA, whereB), "its data is the same JSON in different formatting")
}

// checkSequence checks that the events of each source are numbered from 1 without gaps, and that
// their IDs are unique.
func checkSequence(run *analysis) (violations Violations) {
	for _, v := range run.FinalStates {
		last, ids := map[string]int64{}, map[string]bool{}
		for _, e := range v.Events {
			if e.Sequence != last[e.Source]+1 {
				violations.Add("on %s, event %d of %s directly follows event %d",
					v.Node, e.Sequence, e.Source, last[e.Source])
			}
			if ids[e.ID] {
				violations.Add("on %s, two events have the ID %s", v.Node, e.ID)
			}
			last[e.Source] = e.Sequence
			ids[e.ID] = true
		}
	}
	return violations
}

// groupBySource returns the events of each source, that is, of each shard. Only the order within a
// source can be compared, because a node might lag behind on one shard but not on another.
func groupBySource(events []Event) map[string][]Event {
	groups := map[string][]Event{}
	for _, e := range events {
		groups[e.Source] = append(groups[e.Source], e)
	}
	return groups
}

// checkPolls checks the events that each client received by polling. For each source, they must be
// a prefix of the events at the end of the run, with identical content.
func checkPolls(run *analysis) (violations Violations) {
	all := groupBySource(run.outbox)
	received := map[[2]string]int{} // the number of events so far, by poller and source
	for _, p := range run.Polls {
		for _, e := range p.Events {
			key := [2]string{p.Poller, e.Source}
			k := received[key]
			received[key]++
			final := all[e.Source]
			if k >= len(final) {
				violations.Add("%s polled event %s from %s as number %d of %s, which has only %s at the end",
					p.Poller, e.ID, p.Node, k+1, e.Source, units.Count(len(final), "event"))
				break
			}
			if !sameJSON(final[k], e) {
				violations.Add("%s polled a wrong event from %s as number %d of %s: %s",
					p.Poller, p.Node, k+1, e.Source,
					eventDifference(e, final[k], "in the poll", "at the end"))
				break
			}
		}
	}
	return violations
}

// sameJSON reports whether a and b have identical JSON encodings.
func sameJSON[V any](a, b V) bool {
	x, errA := json.Marshal(a)
	y, errB := json.Marshal(b)
	return errA == nil && errB == nil && bytes.Equal(x, y)
}
