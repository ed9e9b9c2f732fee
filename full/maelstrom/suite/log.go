package suite

import (
	"math/rand/v2"

	"dongne/full/internal/units"
	"dongne/full/maelstrom/check"
	"dongne/full/maelstrom/history"
	"dongne/full/maelstrom/interpreter"
	"dongne/full/maelstrom/sim"
	"dongne/full/maelstrom/simulate"
)

func logCheck() Check {
	return Check{
		Service: "pay", Part: "log",
		workload:         "g-counter",
		nodes:            3,
		args:             []string{"--staleness", "0s"},
		rules:            check.Options{Fresh: true, LoggedOnce: true},
		kinds:            []string{"partition", "store-partition"},
		realFaults:       payFaults(),
		source:           "internal/sharedlog/replica.go",
		note:             "Here the log is in seq-kv or lin-kv. Pay itself stores it in files or a database.",
		describeVerified: verifiedCounter,
		vary:             varyLog,
	}
}

// payFaults returns the faults of the real runs of pay's log and ledger.
func payFaults() []interpreter.ScriptedFault {
	return []interpreter.ScriptedFault{
		cutAt(1, "partition", bothWays([]string{"n2"}, []string{"n0", "n1"})),
		cutAt(6, "store-partition", sim.Cut{"n0": {store}}), // writes are applied, but replies are lost
		cutAt(11, "store-partition", bothWays([]string{"n0", "n1"}, []string{store})),
	}
}

// varyStore chooses the key-value service in which pay's log is stored. It also adds lost replies
// and one fault that affects timing.
func varyStore(rng *rand.Rand, s *simulate.Schedule) {
	s.Args = append(s.Args, "--store", pick(rng, "seq-kv", "lin-kv"))
	s.Kinds = append(s.Kinds, "lost-reply", pick(rng, "slow", "reorder", "clock"))
}

// varyLog calls varyStore, and then picks one more kind of fault, the batch size, and how often the
// log is trimmed.
func varyLog(rng *rand.Rand, s *simulate.Schedule) {
	varyStore(rng, s)
	s.Kinds = append(s.Kinds, pick(rng, "loss", "reject", "damage"))
	s.Args = append(s.Args,
		"--batch-bytes", pick(rng, "140", "4096"),
		// 1000 disables trimming, because no run has that many slots.
		"--trim", pick(rng, "1", "4", "1000", "1000"))
	if rng.IntN(10) == 0 {
		// A single node on lin-kv knows that it is the log's only writer. That is how pay runs when
		// it stores its log in files.
		s.Nodes = s.Nodes[:1]
	}
}

func verifiedCounter(run *history.Run) []string {
	ok := countOK(run)
	return []string{
		"the final sum on every node included all " + units.Count(ok["add"], "acknowledged add"),
		"none of " + units.Count(ok["read"], "read") +
			" was stale, and no node wrote an add to the log twice",
	}
}
