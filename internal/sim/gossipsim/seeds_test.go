package gossipsim

import (
	"flag"
	"math"
	"os"
	"strings"
	"testing"

	"dongne/internal/testsize"
)

// TestSeeds derives five scenarios from each seed, and runs each scenario twice. The runs must
// violate no invariant, and must have identical traces. To print the trace of a failing seed, set
// DONGNE_SEED and pass the flag -events.
func TestSeeds(t *testing.T) {
	for _, seed := range testsize.Seeds(t, 4, math.MaxInt) {
		for i := range uint64(5) {
			o := Random(5*seed + i)
			if *trace {
				o.Trace = os.Stdout
				t.Logf("%d nodes, %+v, faults %v", o.Nodes, o.Profile, o.Faults)
			}
			r := Run(o)
			if len(r.Violations) > 0 {
				t.Fatalf("%s\nreplay: DONGNE_SEED=%d go test ./internal/sim/gossipsim -run TestSeeds -v -args -events",
					strings.Join(r.Violations, "\n"), seed)
			}
			o.Trace = nil
			if again := Run(o); again.Hash != r.Hash {
				t.Fatalf("seed %d: two runs have the hashes %x and %x, want the same", seed, r.Hash, again.Hash)
			}
		}
	}
}

var trace = flag.Bool("events", false, "print every event")
