package ledger

import (
	"fmt"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// matchesNaively is the reference implementation of a filter. It reports whether f matches the
// public view of a transfer.
func (f *Filter) matchesNaively(s *State, t *Transfer, created int64) bool {
	hasLeg := func(account string) bool {
		return slices.ContainsFunc(t.Legs, func(leg LegView) bool { return leg.Account == account })
	}
	isListed := t.Kind == "transfer" || t.Kind == "hold" || t.Kind == "claimable"
	if id, ok := ParseTransfer(t.Parent); ok && f.Reference != "" {
		parent, _ := s.Transfer(id)
		isListed = parent.Reference != f.Reference
	}
	matchesParty := len(f.Accounts) == 0 && f.Recipient == "" ||
		slices.ContainsFunc(f.Accounts, hasLeg) ||
		f.Recipient != "" && t.Recipient == f.Recipient
	return isListed && matchesParty &&
		(f.Counterparty == "" || hasLeg(f.Counterparty)) &&
		(f.Reference == "" || t.Reference == f.Reference) &&
		(f.Status == "" || t.Status == f.Status) &&
		created >= f.From && (f.To == 0 || created < f.To)
}

// compareFind pages through Find with a random filter, and compares the result with a scan of all
// transfers.
func (sc *scenario) compareFind() error {
	var f Filter
	for range sc.choose("accounts looked for", 3) {
		f.Accounts = append(f.Accounts, sc.randomAccount())
	}
	f.Recipient = pick(sc.choose, "recipient looked for", "", "", "bo", "dan")
	f.Counterparty = pick(sc.choose, "counterparty looked for", "", "", sc.randomAccount())
	f.Reference = pick(sc.choose, "reference looked for", "", "", "r-1")
	// The extra empty strings make a filter without a status more likely.
	f.Status = pick(sc.choose, "status looked for", append(Statuses(), "", "", "", "", "", "")...)
	if sc.choose("time looked for", 3) == 0 {
		f.From, f.To = sc.at.Time-dayNanoseconds, sc.at.Time
	}
	var want, got []string
	for n := sc.state.LastEvent(); n > 0; n-- {
		if t, ok := sc.state.Transfer(sc.state.recordID(n)); ok && f.matchesNaively(sc.state, &t, sc.state.record(n).time) {
			want = append(want, t.ID)
		}
	}
	for cursor := (ID{}); ; {
		page := sc.state.Find(&f, cursor, 1+sc.choose("page of transfers", 8))
		for i, t := range page.Transfers {
			if f.Reference != "" || t.Kind != "capture" && t.Kind != "claim" {
				got = append(got, t.ID)
				continue
			}
			// Without a reference, Find returns a capture or claim only if the filter has accounts.
			current, _ := sc.state.Transfer(page.IDs[i])
			if len(f.Accounts) == 0 || !cmp.Equal(current, t) {
				return fmt.Errorf("Find(%+v) returned the unexpected capture or claim %+v", f, t)
			}
		}
		cursor = page.LastScanned
		if !page.More {
			break
		}
	}
	if diff := cmp.Diff(want, got); diff != "" {
		return fmt.Errorf("Find(%+v) mismatch (-want +got):\n%s", f, diff)
	}
	return nil
}

// checkFind searches every shard for the transfers of every account, and compares the result with a
// scan.
func (sim *simulation) checkFind() error {
	for _, id := range slices.Concat(sim.accountIDs...) {
		f := Filter{Accounts: []string{id}}
		for shard, s := range sim.shards {
			var want, got []string
			for n := s.LastEvent(); n > 0; n-- {
				if t, ok := s.Transfer(s.recordID(n)); ok && f.matchesNaively(s, &t, s.record(n).time) {
					want = append(want, t.ID)
				}
			}
			for _, t := range s.Find(&f, ID{}, 1<<30).Transfers {
				if t.Kind != "capture" && t.Kind != "claim" {
					got = append(got, t.ID)
				}
			}
			if diff := cmp.Diff(want, got); diff != "" {
				return fmt.Errorf("transfers of %q in shard %d mismatch (-want +got):\n%s", id, shard, diff)
			}
		}
	}
	return nil
}

// TestTermCursor moves a cursor backward in small and large steps, through more records than the
// cursor reads ahead. The even record numbers have the reference "bicycle", and the odd ones do
// not.
func TestTermCursor(t *testing.T) {
	s := NewState(0, 1)
	const count = 10 * termReadAhead
	for n := uint32(1); n <= count; n++ {
		s.terms.Put(termKey(byReference, "bicycle", 2*n), nil)
		s.terms.Put(termKey(byReference, fmt.Sprint(n), 2*n+1), nil)
		if n%100 == 0 {
			save(s)
		}
	}
	for _, step := range []int{1, 3, 5 * termReadAhead} {
		seek := s.termCursor(byReference, "bicycle")
		for before := 2*count + 3; before > 0; before -= step {
			// want is the largest even record number that is less than before.
			want := uint32(min((before-1)/2*2, 2*count))
			if got := seek(uint32(before)); got != want {
				t.Fatalf("step %d: the newest record before %d is %d, want %d", step, before, got, want)
			}
		}
	}
}
