package suite

import (
	"math/rand/v2"

	"dongne/full/internal/units"
	"dongne/full/maelstrom/history"
	"dongne/full/maelstrom/simulate"
)

func ledgerCheck() Check {
	return Check{
		Service: "pay", Part: "ledger",
		workload:         "bank",
		nodes:            3,
		kinds:            []string{"partition", "store-partition"},
		realFaults:       payFaults(),
		source:           "pay/ledger/move.go",
		describeVerified: verifiedBank,
		vary:             varyLedger,
	}
}

// varyLedger calls varyStore, and then uses several shards for half of the seeds. It limits the
// rate, because a transfer between shards takes up to ten log entries. It also limits the number of
// clients, because each request with an unknown outcome multiplies the number of operation orders
// that the checker must try.
func varyLedger(rng *rand.Rand, s *simulate.Schedule) {
	varyStore(rng, s)
	s.Args = append(s.Args, "--shards", pick(rng, "1", "1", "1", "2", "4", "7"))
	s.Rate = min(s.Rate, 25)
	s.Concurrency = max(4, len(s.Nodes))
}

func verifiedBank(run *history.Run) []string {
	ok := countOK(run)
	payments := ok["transfer"] + ok["hold"] + ok["capture"] + ok["void"] + ok["refund"]
	return []string{
		units.Count(payments, "acknowledged request") +
			" to move or hold money took effect once, even if repeated",
		units.Count(ok["read"], "read") + " showed the same total and no overdrawn account",
	}
}
