//go:build system

package control

import (
	"math/rand/v2"
	"testing"
	"time"

	"dongne/full/internal/gossip"
)

func TestGuardScenariosCatchMutants(t *testing.T) {
	for name, mutant := range map[string]func(g Guard, primary, candidate *sample) string{
		"no minimum of samples": func(g Guard, primary, candidate *sample) string {
			g.MinSamples = 1
			return g.rollbackReason(primary, candidate)
		},
		"minimum applies only to the candidate": func(g Guard, primary, candidate *sample) string {
			if candidate.requests() >= uint64(g.withDefaults().MinSamples) {
				g.MinSamples = 1
			}
			return g.rollbackReason(primary, candidate)
		},
		"ignores the primary": func(g Guard, _, candidate *sample) string {
			return g.rollbackReason(newSample(1_000_000, 0, time.Millisecond, 2*time.Millisecond), candidate)
		},
		"any difference": func(g Guard, primary, candidate *sample) string {
			return g.rollbackReason(primary, candidate) + g.rollbackReason(candidate, primary)
		},
		"ignores latency": func(g Guard, primary, candidate *sample) string {
			g.LatencyFactor = maxGuardValue
			return g.rollbackReason(primary, candidate)
		},
	} {
		if len(wrongDecisions(mutant)) == 0 {
			t.Errorf("the mutant %q was not caught", name)
		}
	}
}

func TestStickinessCheckCatchesMutants(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 1))
	for name, mutant := range map[string]func(salt uint64, percent float64, key string) bool{
		"salted by the weight": func(salt uint64, percent float64, key string) bool {
			return goesToCandidate(salt+uint64(percent*100), percent, key)
		},
		"random choice": func(_ uint64, percent float64, _ string) bool { return rng.Float64()*100 < percent },
	} {
		if findUnstickyKey(mutant, 3) == "" {
			t.Errorf("the mutant %q was not caught", name)
		}
	}
}

func TestCompactionCheckCatchesMutant(t *testing.T) {
	// This mutant compacts as if every peer had every entry.
	compactTooEarly := func(h *history, _ gossip.Vector) { h.compact(h.vector.Clone) }
	if diffAfterWriterLoss(t, compactTooEarly) == "" {
		t.Error("the mutant that ignores the peers' acknowledgments was not caught")
	}
}

func TestOrderCheckCatchesMutants(t *testing.T) {
	for name, mutant := range map[string]func(*State, Entry){
		"the last entry to arrive wins": func(s *State, e Entry) {
			delete(s.registers, e.register())
			s.Apply(e)
		},
		"the first entry with a stamp wins": func(s *State, e Entry) {
			if previous, ok := s.registers[e.register()]; !ok || previous.Stamp != e.Stamp {
				s.Apply(e)
			}
		},
		"duplicates are added to the audit log": func(s *State, e Entry) {
			s.Apply(e)
			s.audit = append(s.audit, e.withoutValue())
		},
	} {
		if findOrderDependence(mutant, 1) == "" {
			t.Errorf("the mutant %q was not caught", name)
		}
	}
}
