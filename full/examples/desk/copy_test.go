package main

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"dongne/full/internal/sharedlog/journal/journaltest"
	"dongne/full/internal/testsize"
)

func TestCopyHasEveryField(t *testing.T) {
	journaltest.CheckFields(t, (*state).copyForSnapshot,
		"state.Cases[]", "state.Trail", "Report.Values", "Report.Columns",
		"Case.Copies", "Case.Copies[]", "Case.Trail")
}

func TestChangesDoNotAffectACopy(t *testing.T) {
	random := rand.New(rand.NewPCG(testsize.Seed(t), 0))
	for range 10 {
		s := &state{Deleted: map[string]bool{}}
		journaltest.CheckChanges(t, s, (*state).copyForSnapshot, func() {
			s.apply(time.Unix(0, 0), randomChange(random, s)) // many changes are rejected
		})
	}
}

// randomChange returns an erasure or a step of any type.
func randomChange(random *rand.Rand, s *state) change {
	pick := func(choices ...string) string { return choices[random.IntN(len(choices))] }
	users := []string{"minji", "junho", "sora"}
	if random.IntN(8) == 0 {
		return change{Erase: pick(users...)}
	}
	listing := fmt.Appendf(nil, `{"seller":%q}`, pick(users...))
	ch := change{
		Step: Step{Do: stepReport, By: pick(users...), Action: "hide", Note: pick("", "note")},
		Report: &Case{
			Report: Report{Values: map[string]string{"text": pick("spam", "fraud")}},
			Copies: map[string]json.RawMessage{pick("listing", "other"): listing},
		},
	}
	if len(s.Cases) > 0 {
		ch.Case = 1 + random.IntN(len(s.Cases))
		ch.Do = pick(stepReport, stepTake, stepAnswer, stepDecide, stepBegin, stepDone, stepRejected)
	}
	return ch
}
