//go:build system

package control

import (
	"math/rand/v2"
	"testing"
	"time"

	"dongne/internal/gossip"
)

func TestJudgeCatchesMutants(t *testing.T) {
	for name, mutant := range map[string]func(g Guard, primary, candidate *sample) string{
		"no minimum of samples": func(g Guard, primary, candidate *sample) string {
			g.SamplesMin = 1
			return g.judge(primary, candidate)
		},
		"a minimum of the candidate's samples alone": func(g Guard, primary, candidate *sample) string {
			if candidate.requests() >= uint64(g.withDefaults().SamplesMin) {
				g.SamplesMin = 1
			}
			return g.judge(primary, candidate)
		},
		"the candidate alone": func(g Guard, _, candidate *sample) string {
			return g.judge(of(1_000_000, 0, time.Millisecond, 2*time.Millisecond), candidate)
		},
		"any difference": func(g Guard, primary, candidate *sample) string {
			return g.judge(primary, candidate) + g.judge(candidate, primary)
		},
		"errors alone": func(g Guard, primary, candidate *sample) string {
			g.LatencyFactor = guardSamplesMax
			return g.judge(primary, candidate)
		},
	} {
		if len(misjudged(mutant)) == 0 {
			t.Errorf("the mutant %q was not caught", name)
		}
	}
}

func TestSticksCatchesMutants(t *testing.T) {
	dice := rand.New(rand.NewPCG(1, 1))
	for name, mutant := range map[string]func(salt uint64, percent float64, key string) bool{
		"salted by the weight": func(salt uint64, percent float64, key string) bool {
			return goesToCandidate(salt+uint64(percent*100), percent, key)
		},
		"by chance": func(_ uint64, percent float64, _ string) bool { return dice.Float64()*100 < percent },
	} {
		if sticks(mutant, 3) == "" {
			t.Errorf("the mutant %q was not caught", name)
		}
	}
}

func TestDivergesCatchesMutant(t *testing.T) {
	forgetful := func(h *history, _ gossip.Vector) { h.compact(h.have.Clone) } // as if all peers had all
	if diverges(t, forgetful) == "" {
		t.Error("the mutant that asks no peer was not caught")
	}
}

func TestOrderMattersCatchesMutants(t *testing.T) {
	for name, mutant := range map[string]func(*State, Entry){
		"the last to come wins": func(s *State, e Entry) {
			delete(s.registers, e.register())
			s.Apply(e)
		},
		"of one stamp the first to come wins": func(s *State, e Entry) {
			if was, ok := s.registers[e.register()]; !ok || was.Stamp != e.Stamp {
				s.Apply(e)
			}
		},
		"what comes again is noted again": func(s *State, e Entry) {
			s.Apply(e)
			s.audit = append(s.audit, e.stripped())
		},
	} {
		if orderMatters(mutant, 1) == "" {
			t.Errorf("the mutant %q was not caught", name)
		}
	}
}
