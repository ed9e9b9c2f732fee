package room

import (
	"fmt"
	"testing"
	"time"
)

// A silence is measured from the real time of its event, even if the event's ID is ahead of the
// clock.
func TestSilenceEnds(t *testing.T) {
	s := newState()
	event := Event{Kind: Silenced, ID: NewClock("n1").Next(now.Add(9 * time.Hour)), Target: "bo", Days: 7}
	event.Stamp(now)
	s.Apply(0, &event)
	expiry := now.AddDate(0, 0, 7)
	got := fmt.Sprint(s.CheckSilence("bo", expiry.Add(-time.Millisecond)))
	if want := "silenced until 2026-11-29T00:00:00.000Z"; got != want {
		t.Errorf("CheckSilence just before the end = %s, want %s", got, want)
	}
	if err := s.CheckSilence("bo", expiry); err != nil {
		t.Errorf("CheckSilence at the end = %v, want nil", err)
	}
}
