package workload

import (
	"encoding/json"
	"math/rand/v2"
	"testing"
)

// The bank generates every kind of operation. A repeated ID has exactly the same request as before,
// and a capture, void or refund refers to an earlier hold.
func TestBankOperations(t *testing.T) {
	const seed = 7
	rng := rand.New(rand.NewPCG(seed, 1))
	w := &bank{}
	kinds := map[string]int{}
	requests := map[string]string{} // by ID
	holds := map[string]bool{}
	repeats := 0
	for range 4000 {
		inv := w.Next(rng, Worker{})
		kinds[inv.F]++
		if inv.F == "read" {
			continue
		}
		var v BankValue
		if err := json.Unmarshal(inv.Value, &v); err != nil {
			t.Fatal(err)
		}
		text := inv.F + string(inv.Value)
		if before, isRepeat := requests[v.ID]; isRepeat {
			repeats++
			if before != text {
				t.Errorf("seed %d: Next repeated an ID as %s, want %s", seed, text, before)
			}
			continue
		}
		requests[v.ID] = text
		switch inv.F {
		case "transfer", "hold":
			holds[v.ID] = inv.F == "hold"
			if v.From == v.To || v.Amount < 1 || v.Amount > maxBankAmount {
				t.Errorf("seed %d: Next = %s, want two different accounts and an amount from 1 to %d",
					seed, text, maxBankAmount)
			}
		default:
			if !holds[v.Hold] {
				t.Errorf("seed %d: Next = %s, want the ID of an earlier hold", seed, text)
			}
		}
	}
	for f, minCount := range map[string]int{
		"read": 1100, "transfer": 900, "hold": 400, "capture": 400, "void": 200, "refund": 200,
	} {
		if kinds[f] < minCount {
			t.Errorf("seed %d: generated %d operations of kind %s, want at least %d",
				seed, kinds[f], f, minCount)
		}
	}
	if repeats < 200 {
		t.Errorf("seed %d: generated %d repeats, want at least 200", seed, repeats)
	}
	if len(w.open) > maxOpenHolds || len(w.settled) > maxSettledHolds ||
		len(w.captured) > maxSettledHolds || len(w.recent) > maxRepeatable {
		t.Errorf("the bank remembers %d open, %d settled and %d captured holds and %d requests, "+
			"want each within its limit",
			len(w.open), len(w.settled), len(w.captured), len(w.recent))
	}
}
