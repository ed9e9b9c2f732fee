package realm

import (
	"testing"
	"time"

	"dongne/internal/sharedlog"
)

// A realm that was written to by a clock that was ahead is a whole one after the correction, and sessions end in their time.
func TestClockThatWasAhead(t *testing.T) {
	const day = 24 * time.Hour
	start := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	m, slot := Machine{New()}, uint64(0)
	do := func(at time.Duration, q Request) Result {
		t.Helper()
		command := must(Encode(q))
		slot++
		result := m.Apply(&sharedlog.Batch{Slot: slot, Time: start.Add(at).UnixNano(), Commands: []sharedlog.Command{{Data: command}}})[0]
		if err := m.State.Check(); err != nil {
			t.Fatalf("after %T: %v", q, err)
		}
		return result
	}
	open := func(at time.Duration, id byte) {
		t.Helper()
		if r := do(at, &LogIn{User: "u0", Checked: 1, Opening: Opening{Session: SessionID{id}, Key: FamilyKey{id}, Token: Hash{id}, Client: "web"}}); r.Code != Done {
			t.Fatalf("log-in %d: %v", id, r.Code)
		}
	}
	do(0, &Seed{Users: []SeedUser{{User: "u0", Login: "u0", Password: "p"}}})
	do(0, &AddKey{ID: "one"})
	open(time.Second, 1)
	const ahead = 20 * day
	open(ahead, 2)
	do(ahead, &AddKey{ID: "two", Cache: time.Hour.Milliseconds()})
	do(ahead, &EndSession{Session: SessionID{2}, Any: true})
	open(ahead, 3)

	last, right := start.Add(ahead), start.Add(time.Minute)
	by := int64(last.Sub(right)) + 1
	m.Correct(right.UnixNano(), by)
	m.SetClock(sharedlog.Clock{{From: last.UnixNano() + 1, Ahead: by}})
	if err := m.State.Check(); err != nil {
		t.Fatalf("after the correction: %v", err)
	}
	if got, want := m.State.Now(), right.UnixMilli(); got != want {
		t.Errorf("it is %d ms, want %d", got, want)
	}
	if key, known := m.State.Signing(right.Add(day + time.Hour).UnixMilli()); !known || key.ID != "two" {
		t.Errorf("a day later %q signs", key.ID)
	}
	for id, ends := range map[byte]time.Duration{1: IdleLife + time.Second, 3: IdleLife + time.Minute} {
		x, known := m.State.Session(SessionID{id})
		if !known || x.Expires != start.Add(ends).UnixMilli() {
			t.Errorf("session %d ends %v after the start, want %v", id, time.UnixMilli(x.Expires).Sub(start), ends)
		}
	}
	open(ahead+2, 4)
}
