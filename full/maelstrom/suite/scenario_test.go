package suite

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"dongne/full/maelstrom/check"
	"dongne/full/maelstrom/history"
)

func TestSeedsHaveDifferentScenarios(t *testing.T) {
	// For each check, these are the arguments, faults and other choices that some seed must have.
	// For the ledger, "1" and "7" are values of --shards.
	wanted := map[string][]string{
		"gossip": {"--message-bytes", "full-disk", "restored n0", "final writes false"},
		"log":    {"seq-kv", "lin-kv", "1 nodes", "reject", "damage"},
		"ledger": {"seq-kv", "lin-kv", "1", "7"},
	}
	for _, c := range All() {
		var seen []string
		for seed := range uint64(Seeds) {
			s, err := c.scenario(seed + 1)
			if err != nil {
				t.Fatal(err)
			}
			seen = slices.Concat(seen, s.Args, s.Kinds, []string{
				fmt.Sprint(len(s.Nodes), " nodes"), fmt.Sprint("rate ", s.Rate), fmt.Sprint("idle ", s.IdleFor),
				"restored " + s.Restored, fmt.Sprint("final writes ", s.FinalWrites),
			})
		}
		for _, want := range append(wanted[c.Part], "2 nodes", "5 nodes", "rate 2", "idle 4s", "kill") {
			if !slices.Contains(seen, want) {
				t.Errorf("%s: no scenario has %q", c.Name(), want)
			}
		}
	}
}

// No operation starts in the idle period, and every node gets writes after the main phase.
func TestIdlePeriodAndFinalWrites(t *testing.T) {
	for _, c := range All() {
		s, err := c.schedule(1, 3, 50)
		if err != nil {
			t.Fatal(err)
		}
		s.IdleAt, s.IdleFor = 2*time.Second, 4*time.Second
		s.Kinds = []string{"partition"}
		spec, err := s.Spec()
		if err != nil {
			t.Fatal(err)
		}
		outcome, err := s.Play(spec)
		if err != nil || outcome.Valid != check.True {
			t.Fatalf("%s: Play() = %v, %v, want a valid run", c.Name(), outcome.Reasons, err)
		}
		finalWrites := map[string]int{}
		for _, op := range outcome.ClientOps() {
			if op.Type == history.Invoke && op.Time > s.IdleAt && op.Time < s.IdleAt+s.IdleFor {
				t.Errorf("%s: a %s started at %v, want none in the idle period", c.Name(), op.F, op.Time)
			}
			if op.Type == history.OK && op.F != "read" && op.Time >= s.TimeLimit+s.Recovery {
				finalWrites[op.Node]++
			}
		}
		if len(finalWrites) != len(s.Nodes) {
			t.Errorf("%s: successful final writes = %v, want some on each of %v",
				c.Name(), finalWrites, s.Nodes)
		}
	}
}
