// This file finds a bank's first wrong read, and the requests that would explain it. It has no
// effect on the verdict.
//
// A correct read includes every request that was acknowledged before it started, and any subset of
// the requests that were open or have an unknown outcome. A request is a suspect if the read is
// correct for all accounts once we assume that the bank mishandled only that request. For example,
// if account 0 has 5 too little and account 3 has 5 too much, then a transfer of 5 from 0 to 3 may
// have been applied twice, or one from 3 to 0 may be missing. A capture may also be missing together
// with its hold; without that case, a rejected refund would get the blame.

package check

import (
	"fmt"
	"slices"
)

// A WrongRead is the first read of a bank whose balances cannot result from the requests.
type WrongRead struct {
	Text     string    // a sentence that describes the read
	Suspects []Suspect // the newest request comes first
}

// A Suspect is a request that would explain a WrongRead.
type Suspect struct {
	Request string // its name, accounts and amount
	Mistake Mistake
	History string // its attempts and their outcomes
}

// A Mistake says how often the bank applied the payer's and the payee's leg of a request.
type Mistake struct{ Payer, Payee int64 }

// findWrongRead sets j.wrongRead, and attaches the timeline of an account that the read got wrong.
// It does nothing if it finds no wrong read within maxSearchSteps.
func (b *bankRun) findWrongRead(j *judge) {
	first := slices.IndexFunc(b.reads, func(r bankRead) bool { return !b.fits(r, nil) })
	if first < 0 || b.steps > maxSearchSteps {
		return
	}
	r := b.reads[first]
	account, problem := b.findWrongAccount(r.balances, r.invoked, r.done)
	appliedTwice, appliedOnce, lost := Mistake{2, 2}, Mistake{1, 1}, Mistake{0, 0}
	onlyDebited, onlyCredited := Mistake{1, 0}, Mistake{0, 1}
	var suspects []Suspect
	for _, req := range slices.Backward(b.requests) {
		if req.attempts[0] > r.done {
			continue
		}
		if req.invoked < 0 && b.Ops[b.partner[req.attempts[0]]].Error.Name == "not-supported" {
			continue // the node has no code that could have applied it
		}
		// The correct outcome is among these, but cannot fit a wrong read.
		for _, m := range []Mistake{appliedTwice, lost, appliedOnce, onlyDebited, onlyCredited} {
			without := r
			without.undo(req, m)
			name := req.String()
			if req.kind == "capture" && m == lost && !b.fits(without, req) {
				without.balances[req.from].Held += req.amount // as if the hold had been applied
				name += ", together with its hold,"
			}
			if b.fits(without, req) {
				suspects = append(suspects, Suspect{name, m, b.describeAttempts(req)})
				req.suspect = true
				if problem == "" {
					account = req.from
				}
				break // a hold or a void has one leg, so it would fit again
			}
		}
	}
	if b.steps > maxSearchSteps {
		suspects = nil // the list may lack the true cause
	}
	if problem == "" {
		problem = "has balances that are possible separately, but not together"
	}
	text := fmt.Sprintf("The first read that does not add up is %s's at %s. It %s.",
		b.node(r.done), b.at(r.done), problem)
	next := slices.IndexFunc(b.reads, func(other bankRead) bool {
		return other.invoked > r.done && b.node(other.done) != b.node(r.done)
	})
	if next >= 0 && b.fits(b.reads[next], nil) {
		text += " The next read on another node adds up."
	}
	j.wrongRead = &WrongRead{text, suspects}
	j.attach("account.txt", fmt.Sprintf("Timeline of account %d", account), b.timeline(account, first))
}

// undo subtracts the legs of a request from the balances.
func (b *balances) undo(req *moneyOp, times Mistake) {
	b[req.from].Posted += times.Payer * req.postedAmount
	b[req.from].Held -= times.Payer * req.heldDelta
	b[req.to].Posted -= times.Payee * req.postedAmount
}

// fits reports whether the requests other than except can result in the read's balances.
func (b *bankRun) fits(r bankRead, except *moneyOp) bool {
	var open []*moneyOp
	for _, req := range b.moneyOps {
		switch {
		case req == except || req.rejected || req.invoked > r.done:
		case req.isAcked() && req.done < r.invoked:
			r.undo(req, Mistake{1, 1})
		default:
			open = append(open, req)
		}
	}
	return b.canUndo(r.balances, open)
}

// canUndo reports whether undoing a subset of the requests restores the opening balances. It
// corrects one account at a time, which rules out most subsets early. It reorders open.
func (b *bankRun) canUndo(got balances, open []*moneyOp) bool {
	b.steps++
	for account, want := range openingBalances() {
		if got[account] == want {
			continue
		}
		i := slices.IndexFunc(open, func(req *moneyOp) bool { return req.concerns(account, false) })
		if i < 0 || b.steps > maxSearchSteps {
			return false
		}
		open[0], open[i] = open[i], open[0]
		undone := got
		undone.undo(open[0], Mistake{1, 1})
		return b.canUndo(undone, open[1:]) || b.canUndo(got, open[1:])
	}
	return true
}

func (req *moneyOp) String() string {
	return fmt.Sprintf("%s %s (amount %d, from %d to %d)", req.kind, req.id, req.amount, req.from, req.to)
}

// describeAttempts lists each attempt at a request, with a fault that it overlapped and its outcome.
func (b *bankRun) describeAttempts(req *moneyOp) (text string) {
	verb := "sent"
	for _, i := range req.attempts {
		text += fmt.Sprintf("%s to %s at %s, ", verb, b.node(i), b.at(i))
		verb = "; sent again"
		for _, f := range b.faults {
			if overlaps(f, b.Ops[i].Time, b.endTime(i)) {
				text += "in flight during a " + f.Name + " fault, "
				break
			}
		}
		if b.succeeded(i) {
			text += "acknowledged at " + b.at(b.partner[i])
		} else {
			text += b.describeFailure(b.partner[i])
		}
	}
	return text
}

// timeline lists the read b.reads[wrong], its node's read before it, and the account's requests that
// are suspects or may have taken effect in between. Requests are in the order of their first attempts.
func (b *bankRun) timeline(account, wrong int) []byte {
	lines := make([][]byte, len(b.Ops))
	addRead := func(label string, r bankRead) {
		lines[r.done] = fmt.Appendf(nil, "%s read: balance %d, %d held\n  sent to %s at %s, returned at %s\n\n",
			label, r.balances[account].Posted, r.balances[account].Held,
			b.node(r.done), b.at(r.invoked), b.at(r.done))
	}
	last := b.reads[wrong]
	addRead("WRONG", last)
	since := 0
	for _, r := range slices.Backward(b.reads[:wrong]) {
		if r.done < last.invoked && b.node(r.done) == b.node(last.done) {
			addRead("this node's last good", r)
			since = r.invoked
			break
		}
	}
	for _, req := range b.requests {
		isRecent := req.invoked >= 0 && (req.isUnknown() || b.partner[slices.Max(req.attempts)] > since)
		if req.suspect || isRecent && req.concerns(account, false) {
			change, _ := req.effectOn(account)
			lines[req.attempts[0]] = fmt.Appendf(nil, "%+d %s\n  %s\n\n", change, req, b.describeAttempts(req))
		}
	}
	return slices.Concat(lines[:last.done+1]...)
}
