package ledger

import (
	"fmt"
	"math"
	"strconv"
	"testing"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/testutil/testcheck"

	"github.com/google/go-cmp/cmp"
)

const statementLines = 5*markInterval + 3

// longStatementState returns a ledger with one transfer per minute from the account "float" to the
// account "debt". Transfer n happens n minutes after startTime, and its amount is n. The exception
// is every third transfer, which moves 1 in the opposite direction.
func longStatementState(t testing.TB) *State {
	s := NewState(0, 1)
	at := sharedlog.Position{Slot: 1, Time: startTime}
	s.Apply(at, setupCommands()[0])
	for n := 1; n <= statementLines; n++ {
		at.Slot++
		at.Time += 60 * 1e9
		amount := int64(n)
		if n%3 == 0 {
			amount = -1
		}
		legs := []Leg{{"float", -amount}, {"debt", amount}}
		move := &Move{Currency: testKRW, Memo: fmt.Sprint("n", n), Legs: legs}
		q := Request{Privileged: true, Action: move}
		if result := s.Apply(at, []Request{q})[0]; result.Rejection != 0 {
			t.Fatalf("transfer %d was rejected: %v", n, result.Rejection)
		}
	}
	return s
}

// TestStatementPages reads the statements of a liability and an asset account with various page
// sizes. Every entry must appear once and in order, with the right running, opening and closing
// balances.
func TestStatementPages(t *testing.T) {
	s := longStatementState(t)
	for _, account := range []string{"debt", "float"} {
		for _, limit := range []int{1, 2, 63, 64, 65, 100, statementLines - 1, statementLines, statementLines + 1} {
			nextEntry, balance := 1, int64(0)
			for after := uint32(0); ; {
				page, ok := s.Statement(account, after, 0, 0, limit)
				if !ok || page.Opening != strconv.FormatInt(balance, 10) || len(page.Items) > limit {
					t.Fatalf("page of %d entries of %q after %d: found = %v, %d items, opens with %s, want %d", limit, account, after, ok,
						len(page.Items), page.Opening, balance)
				}
				for _, e := range page.Items {
					amount := int64(nextEntry)
					if nextEntry%3 == 0 {
						amount = -1
					}
					balance += amount
					counterparty := map[string]string{"debt": "float", "float": "debt"}[account]
					want := Entry{
						Entry:          uint32(nextEntry),
						Transfer:       e.Transfer,
						Kind:           "transfer",
						Amount:         strconv.FormatInt(amount, 10),
						Balance:        strconv.FormatInt(balance, 10),
						Time:           formatTime(startTime + int64(nextEntry)*60*1e9),
						Memo:           fmt.Sprint("n", nextEntry),
						Counterparties: []string{counterparty},
						TransferKind:   "transfer",
					}
					if diff := cmp.Diff(want, e); diff != "" {
						t.Fatalf("entry %d of %q mismatch (-want +got):\n%s", nextEntry, account, diff)
					}
					nextEntry++
				}
				if page.Closing != strconv.FormatInt(balance, 10) {
					t.Fatalf("page of %d entries of %q after %d closes with %s, want %d",
						limit, account, after, page.Closing, balance)
				}
				after = page.Next
				if after == 0 {
					break
				}
			}
			if nextEntry != statementLines+1 {
				t.Errorf("pages of %d of %q have %d entries, want %d", limit, account, nextEntry-1, statementLines)
			}
		}
	}
}

// TestStatementTimeRanges uses ranges whose bounds are at, just before and just after the times of
// entries.
func TestStatementTimeRanges(t *testing.T) {
	s := longStatementState(t)
	// minute returns the time of entry n, plus some nanoseconds.
	minute := func(n int, nanoseconds int64) int64 { return startTime + int64(n)*60*1e9 + nanoseconds }
	for _, test := range []struct {
		from, to    int64
		after       uint32
		limit       int
		first, last int // the first and last entry expected, or 0 if there are none
		next        uint32
	}{
		{from: 0, to: 0, limit: 1000, first: 1, last: statementLines},
		{from: minute(10, 0), to: minute(20, 0), limit: 1000, first: 10, last: 19},
		{from: minute(10, 1), to: minute(20, 1), limit: 1000, first: 11, last: 20},
		{from: minute(10, -1), to: minute(20, -1), limit: 1000, first: 10, last: 19},
		{from: minute(100, 0), limit: 5, first: 100, last: 104, next: 104},
		{from: minute(100, 0), after: 104, limit: 5, first: 105, last: 109, next: 109},
		{from: minute(100, 0), to: minute(106, 0), after: 104, limit: 5, first: 105, last: 105},
		{to: minute(1, 0), limit: 5},
		{from: minute(statementLines, 1), limit: 5},
		{from: minute(20, 0), to: minute(10, 0), limit: 5},
		{after: statementLines, limit: 5},
		{after: statementLines + 100, limit: 5},
	} {
		page, _ := s.Statement("debt", test.after, test.from, test.to, test.limit)
		balanceAfter := func(n int) (sum int64) {
			for i := 1; i <= n; i++ {
				if i%3 == 0 {
					sum--
				} else {
					sum += int64(i)
				}
			}
			return sum
		}
		first, last := 0, 0
		if n := len(page.Items); n > 0 {
			first, last = int(page.Items[0].Entry), int(page.Items[n-1].Entry)
		}
		if first != test.first || last != test.last || page.Next != test.next {
			t.Errorf("Statement returned entries %d to %d with Next = %d, want %+v",
				first, last, page.Next, test)
		}
		opening, closing := balanceAfter(first-1), balanceAfter(last)
		if first == 0 {
			opening, _ = strconv.ParseInt(page.Closing, 10, 64)
			closing = opening
		}
		if page.Opening != strconv.FormatInt(opening, 10) || page.Closing != strconv.FormatInt(closing, 10) {
			t.Errorf("%+v: the balance goes from %s to %s, want %d to %d",
				test, page.Opening, page.Closing, opening, closing)
		}
	}
	if _, ok := s.Statement("ghost", 0, 0, 0, 5); ok {
		t.Error("Statement of an unknown account returned true")
	}
	page, ok := s.Statement("a", 0, 0, 0, 5)
	if !ok || page.Opening != "0" || page.Closing != "0" || len(page.Items) != 0 || page.Next != 0 {
		t.Errorf("Statement of an account without entries = %+v, %v, want an empty page", page, ok)
	}
}

// TestStatementAfterChainRollback rolls back a chain that is longer than markInterval, and checks
// that paging still works.
func TestStatementAfterChainRollback(t *testing.T) {
	s := longStatementState(t)
	at := s.Position()
	before := s.accounts[s.findAccount("debt")].entries
	for round := range 3 {
		var chain []Request
		for range markInterval + 5 {
			move := &Move{Currency: testKRW, Legs: []Leg{{"float", -1}, {"debt", 1}}}
			chain = append(chain, Request{Privileged: true, Linked: true, Action: move})
		}
		// Make the last request fail, by paying an account that does not exist.
		chain[len(chain)-1].Action.(*Move).Legs[1].Account = "ghost"
		chain[len(chain)-1].Linked = false
		at.Slot++
		for i, result := range s.Apply(at, chain) {
			want := LinkedFailed
			if i == len(chain)-1 {
				want = AccountUnknown
			}
			if result.Rejection != want {
				t.Fatalf("result %d = %+v, want %v", i, result, want)
			}
		}
		// Apply one of the valid transfers alone, so that a new posting follows the rollback.
		s.Apply(at, chain[len(chain)-2:len(chain)-1])
		testcheck.NoError(t, s.Check())
		restored := save(s).load()
		for after := uint32(0); after <= before; after += 31 {
			original, _ := s.Statement("debt", after, 0, 0, 40)
			got, _ := restored.Statement("debt", after, 0, 0, 40)
			if diff := cmp.Diff(original, got); diff != "" || original.Items[0].Entry != after+1 {
				t.Fatalf("round %d: the page after entry %d starts at the wrong entry or differs (-original +restored):\n%s", round, after, diff)
			}
		}
		before++
	}
}

// TestEventsPages checks that paging returns every event exactly once.
func TestEventsPages(t *testing.T) {
	s := longStatementState(t)
	n := uint32(0)
	for {
		page := s.Events(n, 7)
		if len(page) == 0 {
			break
		}
		for _, e := range page {
			n++
			if e.Number != n || e.Type == "" || e.Subject == "" {
				t.Fatalf("event %+v, want number %d", e, n)
			}
		}
	}
	if n != s.LastEvent() || n == 0 {
		t.Errorf("the pages have %d events, want %d", n, s.LastEvent())
	}
	if beyond := s.Events(math.MaxUint32, 7); len(beyond) > 0 {
		t.Errorf("Events(MaxUint32) = %+v, want none", beyond)
	}
	if beyond, _ := s.Accounts(math.MaxUint32, "bank", 7); len(beyond) > 0 {
		t.Errorf("Accounts(MaxUint32) = %+v, want none", beyond)
	}
}
