package realm

import (
	"testing"
	"time"

	"dongne/full/internal/sharedlog"
)

// A clock runs 20 days ahead and is then corrected. Afterwards, the invariants hold, and keys and
// sessions follow the correct time.
func TestCorrectRepairsStateAfterClockWasAhead(t *testing.T) {
	const day = 24 * time.Hour
	start := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	m, slot := Machine{New()}, uint64(0)
	apply := func(at time.Duration, req Request) Result {
		t.Helper()
		command := must(Encode(req))
		slot++
		result := m.Apply(&sharedlog.Batch{
			Slot: slot, Time: start.Add(at).UnixNano(), Commands: []sharedlog.Command{{Data: command}},
		})[0]
		if err := m.State.Check(); err != nil {
			t.Fatalf("after %T: %v", req, err)
		}
		return result
	}
	logIn := func(at time.Duration, id byte) {
		t.Helper()
		params := SessionParams{Session: SessionID{id}, Key: FamilyKey{id}, Token: Hash{id}, Client: "web"}
		if r := apply(at, &LogIn{User: "u0", Checked: 1, SessionParams: params}); r.Code != Done {
			t.Fatalf("LogIn(session %d) = %v, want Done", id, r.Code)
		}
	}
	apply(0, &Seed{Users: []SeedUser{{User: "u0", Login: "u0", Password: "p"}}})
	apply(0, &AddKey{ID: "one"})
	logIn(time.Second, 1)
	const ahead = 20 * day
	logIn(ahead, 2)
	apply(ahead, &AddKey{ID: "two", Cache: time.Hour.Milliseconds()})
	apply(ahead, &EndSession{Session: SessionID{2}, Any: true})
	logIn(ahead, 3)

	// Correct the clock to one minute after the start.
	last, correctTime := start.Add(ahead), start.Add(time.Minute)
	skew := int64(last.Sub(correctTime)) + 1
	m.Correct(correctTime.UnixNano(), skew)
	m.SetClock(sharedlog.Clock{{From: last.UnixNano() + 1, Ahead: skew}})
	if err := m.State.Check(); err != nil {
		t.Fatalf("after the correction: %v", err)
	}
	if got, want := m.State.Now(), correctTime.UnixMilli(); got != want {
		t.Errorf("Now() = %d, want %d", got, want)
	}
	if key, known := m.State.SigningKey(correctTime.Add(day + time.Hour).UnixMilli()); !known || key.ID != "two" {
		t.Errorf("SigningKey a day later = %q, want \"two\"", key.ID)
	}
	// Session 1 was opened one second after the start. Session 3 was opened while the clock was
	// ahead, so it now counts as opened at the corrected time.
	for id, expiry := range map[byte]time.Duration{1: IdleLife + time.Second, 3: IdleLife + time.Minute} {
		sess, known := m.State.Session(SessionID{id})
		if !known || sess.Expires != start.Add(expiry).UnixMilli() {
			t.Errorf("session %d ends %v after the start, want %v",
				id, time.UnixMilli(sess.Expires).Sub(start), expiry)
		}
	}
	logIn(ahead+2, 4)
}
