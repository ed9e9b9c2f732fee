package ledger

import (
	"slices"
	"strings"
	"testing"

	"dongne/full/internal/sharedlog"
	"github.com/google/go-cmp/cmp"
)

// accountsAndSpending returns all accounts except the system accounts, and the amount that each has spent
// today.
func accountsAndSpending(s *State) (views []Account, spent []int64) {
	for n := 1; n < len(s.accounts); n++ {
		if a := s.accounts[n]; a.openRecord != 0 {
			view, _ := s.Account(a.id)
			views, spent = append(views, view), append(spent, a.spent)
		}
	}
	return views, spent
}

// TestFailedChainIsRolledBack makes a chain of five requests fail at each position in turn.
// Accounts, records, open payments, expiries and daily spending must be unchanged afterward. The
// chain's only effect is that its idempotency keys now store the rejections.
func TestFailedChainIsRolledBack(t *testing.T) {
	const chainLength = 5
	for failing := range chainLength {
		s := NewState(0, 1)
		at := sharedlog.Position{Slot: 1, Time: startTime}
		for _, requests := range setupCommands() {
			s.Apply(at, requests)
		}
		var chain []Request
		for i := range chainLength {
			amount := int64(100)
			if i == failing {
				amount = 501 // account "b" has a per-transfer limit of 500
			}
			q := Request{Linked: i < chainLength-1, Privileged: true, By: "bo", Key: NewKey("bo", string(rune('a'+i)))}
			m := Move{Currency: testKRW, Legs: []Leg{{"b", -amount}, {"c", amount}}}
			// Mix in a hold and a claimable, so that the rollback must undo those too.
			switch i {
			case 1:
				q.Action = &Hold{Move: m}
			case 2:
				m.Legs = m.Legs[:1]
				q.Action = &Claimable{Move: m, Recipient: "dan"}
			default:
				q.Action = &m
			}
			chain = append(chain, q)
		}
		views, spent := accountsAndSpending(s)
		records, postings, expiryCount := s.records.Len(), s.postings.Len(), len(s.expiries)
		for i, result := range s.Apply(at, chain) {
			want := LinkedFailed
			if i == failing {
				want = LimitExceeded
			}
			if result != (Result{Rejection: want}) {
				t.Errorf("failing at %d: result %d = %+v, want %v", failing, i, result, want)
			}
		}
		viewsAfter, spentAfter := accountsAndSpending(s)
		if diff := cmp.Diff(views, viewsAfter) + cmp.Diff(spent, spentAfter); diff != "" {
			t.Errorf("failing at %d: accounts changed (-before +after):\n%s", failing, diff)
		}
		newRecords, newPostings := s.records.Len()-records, s.postings.Len()-postings
		if newRecords != 0 || newPostings != 0 || len(s.expiries) != expiryCount || len(s.payments) != 0 {
			t.Errorf("failing at %d: the chain left %d records, %d postings, %d expiries and %d open payments, want none",
				failing, newRecords, newPostings, len(s.expiries), len(s.payments))
		}
		for i, result := range s.Apply(at, chain) {
			if !result.Replayed || result.Rejection == 0 {
				t.Errorf("failing at %d: result %d of the retry = %+v, want a replayed rejection",
					failing, i, result)
			}
		}
		if err := s.Check(); err != nil {
			t.Error(err)
		}
	}
}

// TestFailedChainDoesNotTouchExpiries checks that a failed chain leaves the expiry heap exactly as
// it was, so that its cost does not depend on the number of holds.
func TestFailedChainDoesNotTouchExpiries(t *testing.T) {
	s, at := NewState(0, 1), sharedlog.Position{Slot: 1, Time: startTime}
	s.Apply(at, setupCommands()[0])
	hold := func(to string, expires int64) Request {
		m := Move{Currency: testKRW, Legs: []Leg{{"float", -1}, {to, 1}}}
		return Request{Privileged: true, Action: &Hold{Move: m, Expires: startTime + expires}}
	}
	for i := range 100 {
		s.Apply(at, []Request{hold("debt", int64(1000+i))})
	}
	before := slices.Clone(s.expiries)
	first := hold("debt", 1)
	first.Linked = true
	// The account "ghost" does not exist, so this chain fails.
	if got := s.Apply(at, []Request{first, hold("ghost", 1)}); got[1].Rejection != AccountUnknown {
		t.Fatalf("Apply = %+v, want AccountUnknown for the second request", got)
	}
	if diff := cmp.Diff(before, s.expiries, cmp.AllowUnexported(expiry{})); diff != "" {
		t.Errorf("expiries changed (-before +after):\n%s", diff)
	}
	s.Apply(at, []Request{first, hold("debt", 1)})
	if len(s.expiries) != 102 {
		t.Errorf("there are %d expiries after a chain of two holds, want 102", len(s.expiries))
	}
}

// TestChainAcrossShardsIsRejected checks that a chain cannot span shards, and that the same
// transfers succeed when they are not linked.
func TestChainAcrossShardsIsRejected(t *testing.T) {
	sim := newSimulation(seededChooser(1), applyCorrectly, 2)
	sim.setUp()
	// Account 1 of shard 0 is local to the payer, and account 1 of shard 1 is remote.
	local, remote := sim.accountIDs[0][1], sim.accountIDs[1][1]
	move := func(to string, linked bool) Request {
		return Request{Linked: linked, Privileged: true,
			Action: &Move{Currency: testKRW, Legs: []Leg{{sim.accountIDs[0][0], -1}, {to, 1}}}}
	}
	got := sim.shards[0].Apply(sim.shards[0].Position(), []Request{
		move(local, true), move(remote, false), // a chain
		move(local, false),
		move(remote, false), // starts a cross-shard transfer
	})
	want := []Result{
		{Rejection: LinkedFailed}, {Rejection: LinkedAcross, Leg: 1},
		{Record: got[2].Record},
		{Record: got[3].Record, Settling: true},
	}
	if diff := cmp.Diff(want, got); diff != "" || got[2].Record == 0 {
		t.Errorf("results mismatch (-want +got):\n%s", diff)
	}
}

// TestFieldSizeLimits checks that fields that are too long to store are rejected, and that the
// largest valid transfer is stored intact.
func TestFieldSizeLimits(t *testing.T) {
	sim := newSimulation(seededChooser(1), applyCorrectly, 2)
	sim.setUp()
	from, to := sim.accountIDs[0][0], sim.accountIDs[0][1]
	for name, change := range map[string]func(q *Request, m *Move){
		"memo":      func(_ *Request, m *Move) { m.Memo = strings.Repeat("가", MaxMemoChars+1) },
		"long memo": func(_ *Request, m *Move) { m.Memo = strings.Repeat("x", 1<<17) },
		"reference": func(_ *Request, m *Move) { m.Reference = strings.Repeat("가", MaxReferenceChars+1) },
		"user":      func(q *Request, _ *Move) { q.By = strings.Repeat("x", MaxUserBytes+1) },
		"recipient": func(q *Request, m *Move) {
			m.Legs = m.Legs[:1]
			q.Action = &Claimable{Move: *m, Recipient: strings.Repeat("x", MaxUserBytes+1)}
		},
		"account": func(_ *Request, m *Move) { m.Legs[1].Account = strings.Repeat("x", 1<<15) },
	} {
		m := Move{Currency: testKRW, Legs: []Leg{{from, -1}, {to, 1}}}
		q := Request{Privileged: true, Action: &m}
		change(&q, &m)
		got := sim.shards[0].Apply(sim.shards[0].Position(), []Request{q})[0]
		if got != (Result{Rejection: LegsInvalid}) {
			t.Errorf("Apply with an oversized %s = %+v, want LegsInvalid", name, got)
		}
	}
	m := Move{Currency: testKRW, Memo: strings.Repeat("𝄞", MaxMemoChars),
		Reference: strings.Repeat("𝄞", MaxReferenceChars), Legs: []Leg{{from, -(MaxLegs - 1)}}}
	q := Request{Privileged: true, By: strings.Repeat("u", MaxUserBytes), Action: &m}
	// The record is largest when all payees are in another shard. For each payee, search for an ID
	// of the maximum length that hashes to shard 1.
	for i := range MaxLegs - 1 {
		id := strings.Repeat("x", MaxAccountChars-2)
		for n := 'a'; ; n++ {
			if candidate := id + string(rune('a'+i)) + string(n); ShardOf(candidate, 2) == 1 {
				id = candidate
				break
			}
		}
		m.Legs = append(m.Legs, Leg{id, 1})
	}
	result := sim.shards[0].Apply(sim.shards[0].Position(), []Request{q})[0]
	if !result.Settling {
		t.Fatalf("Apply of the largest transfer = %+v, want it to be settling", result)
	}
	created := sim.shards[0].TransferAsCreated(result.Record)
	if len(created.Legs) != MaxLegs || created.Memo != m.Memo || created.Reference != m.Reference ||
		created.By != q.By {
		t.Errorf("the largest transfer is stored as %+v, want the request's legs, memo, reference and user", created)
	}
}
