package paycheck

import (
	"cmp"
	"fmt"
	"slices"
	"sort"
	"time"
)

// This file checks that each account is linearizable (Herlihy and Wing, 1990).
//
// The events of an account are totally ordered. Each event took effect after its request was first
// sent, and before the first final response arrived. So a read that started after that response
// must reflect the event, and a read that finished before the request was sent must not.
//
// The checks sort the reads by the account version that they returned, and try to place each read
// between two events without breaking those rules. They report a violation exactly when no such
// placement exists. No search is needed, so they are about as fast as sorting.

// A timeBounds gives the minimum and maximum number of an account's events that can have been
// applied at a given time. Such a number n also identifies a state: the account's state after its
// first n events.
type timeBounds struct {
	ackTimes []time.Duration // the times of the acknowledgements, sorted
	maxAcked []int           // for each of ackTimes, the highest event number acknowledged so far
	// maxSentAt has, for each event, the latest send time among the requests of that event and of
	// all earlier events.
	maxSentAt []time.Duration
}

func newTimeBounds(events []*ledgerEvent) *timeBounds {
	type acknowledgement struct {
		at          time.Duration
		eventNumber int
	}
	var acks []acknowledgement
	b := &timeBounds{}
	sentAt := time.Duration(0)
	for i, ev := range events {
		if e := ev.effect; e != nil {
			acks = append(acks, acknowledgement{at: e.acknowledgedAt(), eventNumber: i + 1})
		}
		sentAt = max(sentAt, ev.sentAt)
		b.maxSentAt = append(b.maxSentAt, sentAt)
	}
	slices.SortFunc(acks, func(a, b acknowledgement) int { return cmp.Compare(a.at, b.at) })
	latest := 0
	for _, a := range acks {
		latest = max(latest, a.eventNumber)
		b.ackTimes = append(b.ackTimes, a.at)
		b.maxAcked = append(b.maxAcked, latest)
	}
	return b
}

// minApplied returns how many events must have been applied at the given time, because they or a
// later event had been acknowledged by then.
func (b *timeBounds) minApplied(at time.Duration) int {
	i := sort.Search(len(b.ackTimes), func(i int) bool { return b.ackTimes[i] >= at })
	if i == 0 {
		return 0
	}
	return b.maxAcked[i-1]
}

// maxApplied returns the most events that can have been applied at the given time. The count stops
// at the first event whose request had not been sent by then.
func (b *timeBounds) maxApplied(at time.Duration) int {
	return sort.Search(len(b.maxSentAt), func(i int) bool { return b.maxSentAt[i] > at })
}

// bounds returns the account's time bounds. Call it only after all events were replayed.
func (acct *accountHistory) bounds() *timeBounds {
	if acct.cachedBounds == nil {
		acct.cachedBounds = newTimeBounds(acct.events)
	}
	return acct.cachedBounds
}

// checkOrder checks that the order of an account's events respects real time. If one request was
// acknowledged before another was sent, its event must come first.
func checkOrder(run *analysis) (violations Violations) {
	for _, id := range sortedKeys(run.ledger.accounts) {
		latestSentAt := time.Duration(-1)
		var latest *ledgerEvent // the event that was requested at latestSentAt
		for _, ev := range run.ledger.accounts[id].events {
			if ev.effect == nil {
				continue
			}
			if ev.effect.acknowledgedAt() < latestSentAt {
				violations.Add("event %s of account %s was acknowledged before event %s was requested, "+
					"but follows it in the ledger", ev.event.ID, id, latest.event.ID)
			}
			if ev.effect.request.SentAt > latestSentAt {
				latestSentAt, latest = ev.effect.request.SentAt, ev
			}
		}
	}
	return violations
}

// checkReads checks that every read returned a state that the account had between the request and
// the response, that versions never decrease, and that each version has one state.
func checkReads(run *analysis) (violations Violations) {
	byAccount := map[string][]Read{}
	for _, r := range run.Reads {
		byAccount[r.Account.ID] = append(byAccount[r.Account.ID], r)
		violations = append(violations, checkAccount(r.Node, &r.Account)...)
	}
	for _, id := range sortedKeys(byAccount) {
		acct := run.ledger.accounts[id]
		if acct == nil {
			violations.Add("%s returned account %s, which was never opened", byAccount[id][0].Node, id)
			continue
		}
		violations = append(violations, checkVersions(byAccount[id])...)
		violations = append(violations, linearizeReads(byAccount[id], acct, acct.bounds())...)
	}
	return violations
}

// linearizeReads goes through an account's reads in the order of their versions, and matches each
// version with the earliest state that its reads can have returned. All reads of one version must
// match the same state, and each version must match a later state than the previous version.
func linearizeReads(reads []Read, acct *accountHistory, bounds *timeBounds) (violations Violations) {
	slices.SortStableFunc(reads, func(a, b Read) int {
		return cmp.Compare(a.Account.Version, b.Account.Version)
	})
	// States are numbered from 1: state n is the account after its first n events. previous is the
	// state that the preceding version matched.
	previous := 0
	for len(reads) > 0 {
		n := 1
		for n < len(reads) && reads[n].Account.Version == reads[0].Account.Version {
			n++
		}
		sameVersion := reads[:n]
		reads = reads[n:]
		earliest, latest := previous+1, len(acct.states)
		for i := range sameVersion {
			r := &sameVersion[i]
			if stateOf(&r.Account) != stateOf(&sameVersion[0].Account) {
				violations.Add("version %d of account %s has two states: %s returned %v, and %s returned %v",
					r.Account.Version, r.Account.ID, sameVersion[0].Node, stateOf(&sameVersion[0].Account),
					r.Node, stateOf(&r.Account))
			}
			earliest = max(earliest, bounds.minApplied(r.SentAt))
			latest = min(latest, bounds.maxApplied(r.ReceivedAt))
		}
		position := earliest
		for position <= latest && acct.states[position-1] != stateOf(&sameVersion[0].Account) {
			position++
		}
		if position > latest {
			violations = append(violations, explainMisplacedRead(sameVersion, acct, bounds, previous))
			continue
		}
		previous = position
	}
	return violations
}

// explainMisplacedRead describes one of the reads of a version that could not be linearized.
// previous is the number of the state that the preceding version matched.
func explainMisplacedRead(sameVersion []Read, acct *accountHistory, bounds *timeBounds, previous int) string {
	r := &sameVersion[0]
	for i := range sameVersion { // prefer a read that is impossible on its own
		s := &sameVersion[i]
		latest := bounds.maxApplied(s.ReceivedAt)
		earliest := min(latest, max(0, bounds.minApplied(s.SentAt)-1))
		if !slices.Contains(acct.states[earliest:latest], stateOf(&s.Account)) {
			r = s
		}
	}
	return fmt.Sprintf("%s returned account %s at version %d with %v, but the account was not in "+
		"that state during the read (%.3f s to %.3f s). At that time it had reached change %d to %d "+
		"out of %d, and the previous version that was read matches change %d",
		r.Node, r.Account.ID, r.Account.Version, stateOf(&r.Account), r.SentAt.Seconds(),
		r.ReceivedAt.Seconds(),
		bounds.minApplied(r.SentAt), bounds.maxApplied(r.ReceivedAt), len(acct.states), previous)
}

// checkVersions checks that a read that starts after another has finished does not return an older
// version.
func checkVersions(reads []Read) (violations Violations) {
	type endpoint struct {
		at         time.Duration
		isResponse bool
		read       *Read
	}
	var endpoints []endpoint
	for i := range reads {
		endpoints = append(endpoints,
			endpoint{at: reads[i].SentAt, read: &reads[i]},
			endpoint{at: reads[i].ReceivedAt, isResponse: true, read: &reads[i]},
		)
	}
	slices.SortStableFunc(endpoints, func(a, b endpoint) int {
		if c := cmp.Compare(a.at, b.at); c != 0 || a.isResponse == b.isResponse {
			return c
		} else if b.isResponse { // at equal times, requests come first, so the reads count as concurrent
			return -1
		}
		return 1
	})
	var newest *Read // the finished read with the highest version
	newestAtStart := map[*Read]*Read{}
	for _, point := range endpoints {
		switch {
		case !point.isResponse:
			newestAtStart[point.read] = newest
		case newest == nil || point.read.Account.Version > newest.Account.Version:
			newest = point.read
		}
		before := newestAtStart[point.read]
		if point.isResponse && before != nil && point.read.Account.Version < before.Account.Version {
			violations.Add(
				"stale read: %s returned account %s at version %d after %s had returned version %d",
				point.read.Node, point.read.Account.ID, point.read.Account.Version,
				before.Node, before.Account.Version)
		}
	}
	return violations
}

// checkStatementReads checks the statements that clients read during the run. Each must be a prefix
// of the final statement. Unless more pages follow, its last entry must have been the account's
// newest entry at some time during the read.
func checkStatementReads(run *analysis) (violations Violations) {
	for i := range run.StatementReads {
		read := &run.StatementReads[i]
		id := read.Statement.Account
		acct := run.ledger.accounts[id]
		if acct == nil {
			violations.Add("%s returned a statement of account %s, which was never opened", read.Node, id)
			continue
		}
		violations = append(violations, checkPage(read.Node, id, &read.Statement, 0, 0)...)
		n := len(read.Statement.Items)
		finalEntries := acct.entries[:min(n, len(acct.entries))]
		if index := firstMismatch(read.Statement.Items, finalEntries); index >= 0 {
			diff := entryDifference(read.Statement.Items, acct.entries, index,
				"in a read from "+read.Node, "at the end")
			violations.Add("entry %d of the statement of %s changed: %s", index+1, id, diff)
			continue
		}
		minEntries := acct.stateAfter(acct.bounds().minApplied(read.SentAt)).entries
		maxEntries := acct.stateAfter(acct.bounds().maxApplied(read.ReceivedAt)).entries
		isLastPage := read.Statement.Next == ""
		if n > maxEntries || (n < minEntries && isLastPage) {
			violations.Add("%s returned the statement of %s up to entry %d, but during the read (%.3f s "+
				"to %.3f s) its last entry was between %d and %d",
				read.Node, id, n, read.SentAt.Seconds(), read.ReceivedAt.Seconds(), minEntries, maxEntries)
		}
	}
	return violations
}

// checkInsufficientFunds checks that a payment was rejected for insufficient funds only if the payer lacked
// the money at some time during the request. It skips the items of a batch, because earlier items
// may have spent the money.
func checkInsufficientFunds(run *analysis) (violations Violations) {
	for i := range run.rejections {
		r := &run.rejections[i]
		payer := run.ledger.accounts[r.body.From]
		payee := run.ledger.accounts[r.body.To]
		// Paying an asset account lowers that account's balance. In that case the rejection might
		// be due to the payee's funds instead of the payer's.
		payeeIsAsset := payee != nil && payee.account.Kind == "asset"
		isSinglePayment := !r.inBatch && r.request.Path == TransfersPath && payer != nil
		if !isSinglePayment || r.problem.Code != "insufficient-funds" || payeeIsAsset {
			continue
		}
		earliest := payer.bounds().minApplied(r.request.SentAt)
		latest := payer.bounds().maxApplied(r.request.Responses[0].ReceivedAt)
		lackedFunds := false
		for n := earliest; n <= latest; n++ {
			lackedFunds = lackedFunds || payer.stateAfter(n).available() < r.body.Amount.Amount
		}
		if !lackedFunds {
			violations.Add("%s was rejected for insufficient funds, but %s had at least %d available "+
				"throughout the request", r.request, r.body.From, r.body.Amount.Amount)
		}
	}
	return violations
}

// TransfersPath is the path at which pay creates transfers, holds and claimables.
const TransfersPath = "/transfers"
