//go:build system

package ledger

import (
	"fmt"
	"testing"

	"dongne/full/internal/sharedlog"
)

// TestModelSeeds is a longer version of TestModel with fixed seeds. It fails unless every kind of
// request succeeds and every rejection code occurs.
func TestModelSeeds(t *testing.T) {
	var wanted []string
	for _, c := range Codes() {
		if c != LinkedAcross && c != Cancelled {
			wanted = append(wanted, c.String())
		}
	}
	// A case is named "kind N: CODE", where N is the kind of action. For a successful request, CODE
	// is empty.
	for kind := kindOpenAccount; kind <= kindUseKey; kind++ {
		wanted = append(wanted, fmt.Sprintf("kind %d: ", kind))
	}
	wanted = append(wanted, fmt.Sprintf("kind %d: %v", kindReject, AccountUnknown))
	runSeedsUntilCovered(t, 60, wanted, func(seed uint64, seen map[string]int) error {
		count := func(s *State, at sharedlog.Position, requests []Request) []Result {
			results := s.Apply(at, requests)
			for i, result := range results {
				seen[fmt.Sprintf("kind %d: %v", kindOf(requests[i].Action), result.Rejection)]++
				seen[result.Rejection.String()]++
			}
			return results
		}
		return newScenario(seededChooser(seed), count).run(150)
	})
}

// TestShardsSeeds is a longer version of TestShards with fixed seeds. It fails unless every outcome
// of a cross-shard transfer occurs.
func TestShardsSeeds(t *testing.T) {
	wanted := []string{
		// These cases name the kind of the transfer, followed by true for a commit or false for an
		// abort.
		"decided transfer true", "decided transfer false",
		"decided capture true", "decided capture false",
		"decided claim true", "decided claim false",
		"decided refund true", "decided refund false",
		"decided capture of a closed hold true", "decided capture of a closed hold false",
		// These cases name the kind of action and its rejection. Kind 12 is Prepare, and 11 is
		// UseKey.
		"kind 12: account-unknown", "kind 12: account-closed", "kind 12: currency-mismatch",
		"kind 12: insufficient-funds", "kind 12: balance-overflow", "kind 12: cancelled",
		"kind 12: forbidden", "kind 11: idempotency-key-reused",
	}
	runSeedsUntilCovered(t, 100, wanted, func(seed uint64, seen map[string]int) error {
		count := func(s *State, at sharedlog.Position, requests []Request) []Result {
			results := s.Apply(at, requests)
			seen[fmt.Sprintf("kind %d: %v", kindOf(requests[0].Action), results[0].Rejection)]++
			if d, r := decidedNow(s, &requests[0], results[0]); r != nil {
				seen[fmt.Sprintf("decided %v %v", kindNames[r.kind], d.Commit)]++
				if r.kind == recCapture && s.findPayment(r.parent).endStatus != statusPosted {
					seen[fmt.Sprintf("decided capture of a closed hold %v", d.Commit)]++
				}
			}
			return results
		}
		return newSimulation(seededChooser(seed), count, 2+int(seed%3)).run(400)
	})
}

// decidedNow returns the Decide action and the transfer's record if the request has just decided a
// cross-shard transfer. Otherwise it returns nil for both.
func decidedNow(s *State, q *Request, result Result) (*Decide, *record) {
	if d, is := q.Action.(*Decide); is && result.Record != 0 {
		switch r := s.record(result.Record); r.kind {
		case recCommitted, recAborted:
			transfer := s.record(r.parent)
			return d, &transfer
		}
	}
	return nil, nil
}
