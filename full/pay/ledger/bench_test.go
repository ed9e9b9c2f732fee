package ledger

import (
	"flag"
	"fmt"
	"runtime"
	"strconv"
	"testing"

	"dongne/full/internal/sharedlog"
)

const benchAccounts = 1 << 16

// benchState returns a ledger whose accounts all allow overdraft, and their IDs.
func benchState(accounts int) (*State, []string) {
	s, ids := NewState(0, 1), make([]string, accounts)
	for i := range ids {
		ids[i] = "user:" + strconv.Itoa(i)
		s.Apply(sharedlog.Position{Slot: 1, Time: startTime}, []Request{{Privileged: true, By: "bank",
			Action: &OpenAccount{Account: ids[i], Currency: testKRW, Settings: Settings{Overdraft: true}}}})
	}
	return s, ids
}

// benchRequest returns the i-th transfer, with a unique key. If hot is set, the first account pays
// every transfer. Otherwise the payer is chosen by multiplying i by the prime 7919, which spreads
// the transfers over all accounts.
func benchRequest(ids []string, i int, hot bool) Request {
	from, to := ids[i*7919%len(ids)], ids[(i*7919+1)%len(ids)]
	if hot {
		from, to = ids[0], ids[1+i%(len(ids)-1)]
	}
	// Derive the key from i without hashing. Setting key[8] keeps it from being the zero Key.
	var key Key
	for b := range 8 {
		key[b], key[15-b] = byte(i>>(8*b)), byte(i*31>>(8*b))
	}
	key[8] = 1
	return Request{Key: key, Privileged: true, By: "bank",
		Action: &Move{Currency: testKRW, Legs: []Leg{{from, -1}, {to, 1}}}}
}

// BenchmarkApply measures decoding and applying commands that contain one transfer each.
func BenchmarkApply(b *testing.B) {
	for _, hot := range []bool{false, true} {
		b.Run(fmt.Sprintf("hot=%v", hot), func(b *testing.B) {
			s, ids := benchState(benchAccounts)
			commands := make([][]byte, b.N)
			for i := range commands {
				commands[i] = Encode([]Request{benchRequest(ids, i, hot)})
			}
			b.ResetTimer()
			b.ReportAllocs()
			for i, command := range commands {
				requests, _ := Decode(command)
				if s.Apply(sharedlog.Position{Slot: uint64(i), Time: startTime}, requests)[0].Record == 0 {
					b.Fatal("Apply rejected the transfer")
				}
			}
		})
	}
}

var findTransfers = flag.Int("transfers", 100_000, "number of transfers that BenchmarkFind searches")

// BenchmarkFind measures fetching a page of 50 transfers from a large ledger, with various filters.
// Each transfer has a unique reference, and every tenth one is a hold. The search starts either at
// the newest record or halfway through the ledger.
func BenchmarkFind(b *testing.B) {
	s, ids := benchState(benchAccounts)
	for i := range *findTransfers {
		q := benchRequest(ids, i, false)
		move := q.Action.(*Move)
		move.Reference = "item-" + strconv.Itoa(i)
		if i%10 == 0 {
			q.Action = &Hold{Move: *move}
		}
		s.Apply(sharedlog.Position{Slot: uint64(i), Time: startTime + int64(i)*1e6}, []Request{q})
	}
	half := s.recordID(uint32(s.records.Len() / 2))
	for name, f := range map[string]Filter{
		"account":             {Accounts: ids[7:8]},
		"account held":        {Accounts: ids[7:8], Status: "held"},
		"account counterpart": {Accounts: ids[7:8], Counterparty: ids[8]},
		"account nothing":     {Accounts: ids[7:8], Status: "failed"},
		"reference":           {Reference: "item-4711"},
		"all":                 {},
	} {
		for _, cursor := range []ID{{}, half} {
			b.Run(fmt.Sprintf("%s/half=%v", name, cursor != ID{}), func(b *testing.B) {
				for b.Loop() {
					s.Find(&f, cursor, 50)
				}
			})
		}
	}
}

func heapBytes() float64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return float64(m.HeapAlloc)
}

// BenchmarkWallets measures the trial balance of 200,000 wallets. It also reports the heap for each,
// without the history that a checkpoint moves to files.
func BenchmarkWallets(b *testing.B) {
	const wallets = 200_000
	before := heapBytes()
	s := NewState(0, 1)
	for i := range wallets {
		user := fmt.Sprintf("u_%020d", i)
		open := &OpenAccount{Account: UserAccount(user, testKRW), User: user, Currency: testKRW}
		result := s.Apply(sharedlog.Position{Slot: 1, Time: startTime}, []Request{{By: user, Action: open}})
		if result[0].Rejection != 0 {
			b.Fatalf("Apply(%+v) = %v, want no rejection", open, result[0].Rejection)
		}
	}
	heap := heapBytes() - before - float64(s.store.UnsavedBytes())
	for b.Loop() {
		s.TrialBalance(startTime)
	}
	b.ReportMetric(heap/wallets, "heap-B/wallet")
}
