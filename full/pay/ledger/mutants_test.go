//go:build system

package ledger

import (
	"strings"
	"testing"

	"dongne/full/internal/sharedlog"
)

// A mutant is a ledger with one deliberate bug. It alters requests before they are applied, alters
// the state afterward, or replaces Apply.
type mutant struct {
	before      func(q *Request)
	after       func(s *State, q *Request, result Result)
	customApply applier
}

func (m mutant) apply(s *State, at sharedlog.Position, requests []Request) []Result {
	if m.customApply != nil {
		return m.customApply(s, at, requests)
	}
	if m.before != nil {
		requests = cloneRequests(requests...)
		for i := range requests {
			m.before(&requests[i])
		}
	}
	results := s.Apply(at, requests)
	for i := range requests {
		if m.after != nil {
			m.after(s, &requests[i], results[i])
		}
	}
	return results
}

// before returns a mutant that alters actions of type A before they are applied.
func before[A Action](change func(q *Request, action A)) mutant {
	return mutant{before: func(q *Request) {
		if action, is := q.Action.(A); is {
			change(q, action)
		}
	}}
}

// after returns a mutant that corrupts the state after each action of type A.
func after[A Action](corrupt func(s *State, action A, result Result)) mutant {
	return mutant{after: func(s *State, q *Request, result Result) {
		if action, is := q.Action.(A); is {
			corrupt(s, action, result)
		}
	}}
}

// afterSuccess returns a mutant that corrupts the state after an action of type A succeeds, unless
// it is a replay.
func afterSuccess[A Action](corrupt func(s *State, action A, rec uint32)) mutant {
	return after(func(s *State, action A, result Result) {
		if result.Record != 0 && !result.Replayed {
			corrupt(s, action, result.Record)
		}
	})
}

// forgetKey removes a request's idempotency key from the state, as if the key had never been used.
func forgetKey(s *State, q *Request) {
	if _, known := s.findKey(q.Key); known {
		s.keys = indexWithout(s.keys, keyEntryBytes, q.Key.indexKey())
		s.keyCount--
	}
}

// mutants returns bugs that a single shard could have, by name.
func mutants() map[string]mutant {
	return map[string]mutant{
		"debit without credit": afterSuccess(func(s *State, action *Move, rec uint32) {
			// Cancel the last posting of the transfer.
			editPosting(s, s.record(rec).firstPosting+uint32(s.record(rec).postingCount)-1, func(p *posting) {
				s.accounts[p.account].posted -= p.amount
				p.balance, p.amount = p.balance-p.amount, 0
			})
		}),
		"hold counted as available": afterSuccess(func(s *State, action *Hold, rec uint32) {
			a := s.accounts[s.findAccount(action.Legs[0].Account)]
			a.held -= heldForHold(a, action.Legs[1].Amount)
		}),
		"capture and void both win": afterSuccess(func(s *State, action *Capture, rec uint32) {
			payment, amount := s.findPayment(action.Transfer.Record), s.record(rec).amount
			s.payments[action.Transfer.Record] = payment
			payment.remaining, payment.status = payment.remaining+amount, statusHeld
			a := s.accounts[s.findAccount(payment.payer)]
			a.held += heldForHold(a, amount)
		}),
		"refund twice": afterSuccess(func(s *State, action *Refund, rec uint32) {
			editPayment(s, action.Transfer.Record, func(payment *payment) {
				payment.refunded = 0
				for i := range payment.shares {
					payment.shares[i].refunded = 0
				}
			})
		}),
		"claimed and returned": afterSuccess(func(s *State, action *Claim, rec uint32) {
			payment := s.findPayment(action.Transfer.Record)
			s.payments[action.Transfer.Record] = payment
			payment.remaining = payment.amount
			payment.captured = 0
			payment.status = statusClaimable
			payment.shares = nil
			a := s.accounts[s.findAccount(payment.payer)]
			a.incoming += payment.amount
			a.held += heldForClaimable(a, payment.amount)
		}),
		"a key with two effects": {after: func(s *State, q *Request, result Result) {
			if result.Record != 0 {
				forgetKey(s, q)
			}
		}},
		"a rejection is not final": {after: func(s *State, q *Request, result Result) {
			if result.Rejection != 0 {
				forgetKey(s, q)
			}
		}},
		"a reused key is accepted with another memo": {before: func(q *Request) {
			if memo := memoOf(q.Action); memo != nil {
				*memo = strings.TrimSuffix(*memo, "!")
			}
		}},
		"ownership is not checked": {before: func(q *Request) { q.Privileged = true }},
		"IfVersion is ignored": {before: func(q *Request) {
			if m := moveOf(q.Action); m != nil {
				m.IfVersion = 0
			} else if c, is := q.Action.(*ChangeAccount); is {
				c.IfVersion = 0
			}
		}},
		"Linked is ignored":       {before: func(q *Request) { q.Linked = false }},
		"holds that never expire": before(func(_ *Request, h *Hold) { h.Expires = startTime * 2 }),
		"anyone can open an account for another user": before(func(q *Request, o *OpenAccount) {
			if o.User != "" {
				q.By = o.User
			}
		}),
		"the payee can capture an escrow": before(func(_ *Request, h *Hold) { h.Escrow = false }),
		"Final is ignored":                before(func(_ *Request, c *Capture) { c.Final = false }),
		"daily spending is not recorded": {after: func(s *State, q *Request, _ Result) {
			for n := range len(s.accounts) {
				s.accounts[n].spent = 0
			}
		}},
		"UTC offsets are ignored": {before: func(q *Request) {
			switch action := q.Action.(type) {
			case *OpenAccount:
				action.Settings.Offset = 0
			case *ChangeAccount:
				action.Settings.Offset = 0
			}
		}},
		"days that begin at noon": {customApply: func(s *State, at sharedlog.Position,
			requests []Request) []Result {
			for n := range len(s.accounts) { // Reset the daily spending after noon.
				if a := s.accounts[n]; a.spent > 0 && int64(a.spentDay)*dayNanoseconds+dayNanoseconds/2 < at.Time {
					a.spent = 0
				}
			}
			return s.Apply(at, requests)
		}},
		"a failed chain counts toward the daily limit": {after: func(s *State, q *Request, result Result) {
			if legs := q.Subject().Legs; result.Rejection == LinkedFailed && len(legs) > 0 {
				if a := s.accounts[s.findAccount(legs[0].Account)]; a.openRecord != 0 && a.spentDay == s.today(a) {
					a.spent += max(0, -legs[0].Amount)
				}
			}
		}},
		"a failed chain increments versions": {after: func(s *State, q *Request, result Result) {
			if legs := q.Subject().Legs; result.Rejection == LinkedFailed && len(legs) > 0 {
				s.accounts[s.findAccount(legs[0].Account)].version++
			}
		}},
		"a hold does not increment the version": afterSuccess(func(s *State, action *Hold, rec uint32) {
			s.accounts[s.findAccount(action.Legs[0].Account)].version--
		}),
		"a void has no record": afterSuccess(func(s *State, action *Void, rec uint32) {
			s.records.Truncate(s.records.Len() - 1)
		}),
		"events that change": afterSuccess(func(s *State, action *Capture, rec uint32) {
			editRecord(s, action.Transfer.Record, func(r *record) { r.amount -= s.record(rec).amount })
		}),
		"a line counted twice": afterSuccess(func(s *State, action *Move, rec uint32) {
			s.accounts[s.findAccount(action.Legs[0].Account)].entries++
		}),
		"a closed account that is not empty": afterSuccess(func(s *State, action *Move, rec uint32) {
			s.accounts[s.findAccount(action.Legs[1].Account)].flags |= Settings{Closed: true}.flags()
		}),
		"asset accounts behave like liability accounts": afterSuccess(func(s *State, action *OpenAccount, rec uint32) {
			s.accounts[s.record(rec).account].flags &^= Settings{Asset: true}.flags()
		}),
	}
}

// checkpointMutants returns bugs that Load could have, by name.
func checkpointMutants() map[string]func(s *State) {
	return map[string]func(s *State){
		"forgets the keys": func(s *State) { s.keys = emptyIndex(keyEntryBytes) },
		"changes the results of keys": func(s *State) {
			editKeys(s, func(e *keyEntry) { e.record++ })
		},
		"forgets expiries":       func(s *State) { s.expiries = nil },
		"forgets a last posting": func(s *State) { s.accounts[1].lastPosting = 0 },
		"forgets UTC offsets": func(s *State) {
			for n := range len(s.accounts) {
				s.accounts[n].utcOffset = 0
			}
		},
		"changes daily spending": func(s *State) { s.accounts[uint32(len(s.accounts)-1)].spent++ },
		"forgets users":          func(s *State) { clear(s.userByName) },
	}
}

const maxMutantSeeds = 200

// firstSeeds returns a starting seed for each mutant that only a few seeds catch. Starting there
// saves time. All other mutants start at seed 0.
func firstSeeds() map[string]uint64 {
	return map[string]uint64{
		"Final is ignored":                            7,
		"a prepare skips the ownership check":         7,
		"an aborted refund counts as refunded":        14,
		"a participant commits an aborted transfer":   19,
		"an aborted capture reopens a closed hold":    20,
		"an aborted capture does not reopen its hold": 35,
		"an aborted final capture closes the hold":    40,
	}
}

// TestMutants checks that the random scenarios catch every mutant with at least one seed.
func TestMutants(t *testing.T) {
	for name, m := range mutants() {
		t.Run(name, func(t *testing.T) {
			requireCaught(t, firstSeeds()[name], func(seed uint64) error {
				return newScenario(seededChooser(seed), m.apply).run(120)
			})
		})
	}
	for name, damage := range checkpointMutants() {
		t.Run("checkpoint "+name, func(t *testing.T) {
			requireCaught(t, 0, func(seed uint64) error {
				sc := newScenario(seededChooser(seed), applyCorrectly)
				sc.restore = func(c savedState) *State {
					s := c.load()
					damage(s)
					return s
				}
				return sc.run(120)
			})
		})
	}
}

// requireCaught calls run with successive seeds, starting with the given one. It fails the test
// unless one of the calls returns an error or panics.
func requireCaught(t *testing.T, first uint64, run func(seed uint64) error) {
	t.Helper()
	for seed := first; seed < first+maxMutantSeeds; seed++ {
		var err error
		panicked := func() (p any) {
			defer func() { p = recover() }()
			err = run(seed)
			return nil
		}()
		if err != nil || panicked != nil {
			text := "panic"
			if err != nil {
				text = err.Error()
			}
			t.Logf("caught with seed %d: %.200s", seed, text)
			return
		}
	}
	t.Errorf("none of %d seeds caught the mutant", maxMutantSeeds)
}

// afterAbort returns a mutant that calls corrupt after a cross-shard transfer of the given kind is
// aborted. The arguments of corrupt include the transfer's record and the payment of the transfer's
// parent. The payment is nil if the transfer has no parent.
func afterAbort(kind recordKind, corrupt func(s *State, d *Decide, r *record, payment *payment)) mutant {
	return mutant{after: func(s *State, q *Request, result Result) {
		if d, r := decidedNow(s, q, result); r != nil && !d.Commit && r.kind == kind {
			if r.parent == 0 {
				corrupt(s, d, r, nil)
				return
			}
			editPayment(s, r.parent, func(p *payment) { corrupt(s, d, r, p) })
		}
	}}
}

// shardMutants returns bugs that cross-shard transfers could have, by name.
func shardMutants() map[string]mutant {
	return map[string]mutant{
		"a rejected transfer is committed": before(func(_ *Request, d *Decide) {
			d.Commit = true
		}),
		"a participant commits an aborted transfer": before(func(_ *Request, f *Finish) {
			f.Commit = true
		}),
		"a participant drops a committed transfer": before(func(_ *Request, f *Finish) {
			f.Commit = false
		}),
		"an aborted transfer counts toward the daily limit": before(func(_ *Request, d *Decide) {
			d.Unspend = false
		}),
		"a prepare skips the ownership check": before(func(q *Request, _ *Prepare) {
			q.Privileged = true
		}),
		"a finished transfer can be prepared again": after(func(s *State, f *Finish, _ Result) {
			s.putPart(f.Transfer, part{})
		}),
		"a prepared transfer can be canceled": after(func(s *State, prepare *Prepare, _ Result) {
			if prepare.Cancel && s.findPart(prepare.Transfer).state == partPending {
				s.putPart(prepare.Transfer, part{state: partRejected, code: Cancelled})
			}
		}),
		"the key of an aborted transfer reports success": afterAbort(recTransfer,
			func(s *State, d *Decide, r *record, _ *payment) {
				editKeys(s, func(k *keyEntry) {
					if k.code == d.Code && k.record == 0 {
						k.code, k.record = 0, d.Transfer.Record
					}
				})
			}),
		"an aborted capture reopens a closed hold": afterAbort(recCapture,
			func(s *State, d *Decide, r *record, payment *payment) {
				if payment.endStatus != statusPosted && payment.remaining == 0 {
					payment.voided -= r.amount
					payment.remaining = r.amount
					payment.status = statusHeld
					a := s.accounts[s.findAccount(payment.payer)]
					a.held += heldForHold(a, r.amount)
				}
			}),
		"an aborted capture does not reopen its hold": afterAbort(recCapture,
			func(s *State, d *Decide, r *record, payment *payment) {
				if payment.remaining > 0 {
					s.releaseRemaining(payment, statusVoided)
					s.updateStatus(payment)
				}
			}),
		"an aborted final capture closes the hold": after(func(s *State, c *Capture, result Result) {
			if hold := s.payments[c.Transfer.Record]; c.Final && result.Settling && !result.Replayed && hold != nil {
				s.releaseRemaining(hold, statusVoided)
			}
		}),
		"an aborted refund counts as refunded": afterAbort(recRefund,
			func(s *State, d *Decide, r *record, payment *payment) {
				if len(payment.shares) == 1 {
					payment.refunded += r.amount
					payment.shares[0].refunded += r.amount
				}
			}),
	}
}

// TestShardMutants checks that the multi-shard simulation catches every mutant with at least one
// seed.
func TestShardMutants(t *testing.T) {
	for name, m := range shardMutants() {
		t.Run(name, func(t *testing.T) {
			requireCaught(t, firstSeeds()[name], func(seed uint64) error {
				return newSimulation(seededChooser(seed), m.apply, 2+int(seed%3)).run(400)
			})
		})
	}
}
