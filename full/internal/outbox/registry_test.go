package outbox

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"dongne/full/internal/sharedlog"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"pgregory.net/rapid"
)

// testLog drives a registry the way the shared log does. Each call to propose or proposeAll writes
// at most one slot.
type testLog struct {
	t        interface{ Fatalf(string, ...any) }
	registry *registry
	slot     uint64
	now      int64
	batches  []*sharedlog.Batch
}

func newTestLog(t interface{ Fatalf(string, ...any) }) *testLog {
	return &testLog{t: t, registry: &registry{}, now: time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC).UnixNano()}
}

// proposeAll prepares the commands for one slot, applies those that change something, and returns
// all results.
func (l *testLog) proposeAll(commands ...command) (results []result) {
	before := snapshotJSON(l.t, l.registry)
	at := sharedlog.Position{Slot: l.slot + 1, Time: l.now}
	prepared := l.registry.Prepare(at, commands)
	if diff := cmp.Diff(before, snapshotJSON(l.t, l.registry)); diff != "" {
		l.t.Fatalf("Prepare changed the registry (-before +after):\n%s", diff)
	}
	batch := &sharedlog.Batch{Slot: at.Slot, Time: at.Time}
	for _, p := range prepared {
		for _, c := range p.Commands {
			batch.Commands = append(batch.Commands, sharedlog.Command{Data: c})
		}
	}
	var applied []result
	if len(batch.Commands) > 0 {
		applied = l.registry.Apply(batch)
		l.batches = append(l.batches, batch)
		l.slot = at.Slot
	}
	for _, p := range prepared {
		if p.Done {
			results = append(results, p.Result)
			continue
		}
		results, applied = append(results, applied[0]), applied[1:]
	}
	l.now++
	return results
}

func (l *testLog) propose(c command) result { return l.proposeAll(c)[0] }

func snapshotJSON(t interface{ Fatalf(string, ...any) }, r *registry) string {
	state, ok := r.Snapshot()
	if !ok {
		t.Fatalf("Snapshot failed")
	}
	return string(state)
}

func createCommand(key string) command {
	return command{Kind: "create", User: "ann", Key: key, URL: "https://a.example/", Secret: "whsec_1", Cursor: "7"}
}

func wantErr(t *testing.T, name string, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Errorf("%s: error = %v, want %v", name, got, want)
	}
}

// An identical request with the same key gets the first result, regardless of later changes. A
// different request with that key is rejected.
func TestIdempotencyKeys(t *testing.T) {
	l := newTestLog(t)
	first := l.propose(createCommand("k1"))
	again := createCommand("k1")
	// Hooks.Create generates a new secret and cursor for every call, so the registry must not
	// compare them.
	again.Secret, again.Cursor = "whsec_2", "9"
	rotation := command{Kind: "rotate", User: "ann", Key: "k2", ID: first.endpoint.ID, Secret: "whsec_3"}
	rotated := l.propose(rotation)
	l.propose(command{Kind: "delete", User: "ann", ID: first.endpoint.ID})
	for name, c := range map[string]struct{ first, repeated result }{
		"create": {first, l.propose(again)},
		"rotate": {rotated, l.propose(rotation)},
	} {
		sameID := c.repeated.endpoint.ID == first.endpoint.ID
		if !c.repeated.replayed || !sameID ||
			c.repeated.endpoint.Secrets[0] != c.first.endpoint.Secrets[0] {
			t.Errorf("repeated %s = %+v, want a replay of %+v", name, c.repeated, c.first)
		}
	}
	other := createCommand("k1")
	other.URL = "https://b.example/"
	wantErr(t, "another URL", l.propose(other).err, ErrKeyReused)
	other = createCommand("k1")
	other.Types = []string{"a"}
	wantErr(t, "other types", l.propose(other).err, ErrKeyReused)
	other = rotation
	other.Key = "k1"
	wantErr(t, "a rotation with the key of a create", l.propose(other).err, ErrKeyReused)
	other = createCommand("k1")
	other.User = "bob"
	if a := l.propose(other); a.err != nil || a.replayed {
		t.Errorf("create with the same key by another user = %+v, want a new endpoint", a)
	}
	// The second command in a slot sees the effect of the first.
	both := l.proposeAll(createCommand("k3"), createCommand("k3"))
	if both[0].endpoint.ID != both[1].endpoint.ID || both[0].replayed || !both[1].replayed {
		t.Errorf("the same create twice in one slot = %+v, want the second to replay the first", both)
	}
	l.now += int64(KeyLifetime)
	if a := l.propose(createCommand("k1")); a.err != nil || a.replayed || a.endpoint.ID == first.endpoint.ID {
		t.Errorf("create after the key expired = %+v, want a new endpoint", a)
	}
	if len(l.registry.Keys) != 1 {
		t.Errorf("%d keys are stored, want 1", len(l.registry.Keys))
	}
}

func TestRegistryLimits(t *testing.T) {
	l := newTestLog(t)
	var ids []string
	for i := range MaxEndpoints {
		ids = append(ids, l.propose(createCommand(fmt.Sprint(i))).endpoint.ID)
	}
	if !slices.IsSorted(ids) || len(slices.Compact(slices.Clone(ids))) != MaxEndpoints {
		t.Errorf("IDs = %q, want strictly increasing", ids)
	}
	wantErr(t, "one more endpoint", l.propose(createCommand("more")).err, ErrLimit)
	if a := l.propose(createCommand("3")); !a.replayed {
		t.Errorf("repeated create at the limit = %+v, want a replay", a)
	}
	for i := range MaxSecrets - 1 {
		rotation := command{Kind: "rotate", User: "ann", Key: fmt.Sprint("r", i), ID: ids[0], Secret: "s"}
		if a := l.propose(rotation); a.err != nil {
			t.Fatal(a.err)
		}
	}
	extraRotation := command{Kind: "rotate", User: "ann", Key: "r more", ID: ids[0], Secret: "s"}
	wantErr(t, "one more rotation", l.propose(extraRotation).err, ErrLimit)
	l.now += int64(RotationOverlap)
	if a := l.propose(extraRotation); a.err != nil || len(a.endpoint.Secrets) != 2 {
		t.Errorf("rotate a day later = %+v, want success and 2 secrets", a)
	}
	for i := len(l.registry.unexpiredKeys(l.now)); i < MaxKeys; i++ {
		l.registry.Keys = append(l.registry.Keys, idempotencyRecord{User: "bob", Key: fmt.Sprint(i), At: l.now})
	}
	l.propose(command{Kind: "delete", User: "ann", ID: ids[0]})
	wantErr(t, "one more key", l.propose(createCommand("more")).err, ErrLimit)
}

// A command for an unknown endpoint fails and changes nothing. A command for another user's
// endpoint succeeds.
func TestAnyAuthorizedUserManagesAnyEndpoint(t *testing.T) {
	l := newTestLog(t)
	id := l.propose(createCommand("k")).endpoint.ID
	before := snapshotJSON(t, l.registry)
	for _, c := range []command{
		{Kind: "delete", User: "ann", ID: id + "0"}, {Kind: "enable", User: "ann"},
		{Kind: "rotate", User: "ann", Key: "x", ID: "wh_"},
		{Kind: "skip", User: "ann", Key: "y", ID: "wh_", Event: "e"},
		{Kind: "attempted", ID: "wh_", Attempts: []attempt{{Event: "e"}}},
	} {
		wantErr(t, c.Kind+" of an unknown endpoint", l.propose(c).err, ErrUnknown)
	}
	if diff := cmp.Diff(before, snapshotJSON(t, l.registry)); diff != "" {
		t.Errorf("the registry changed (-before +after):\n%s", diff)
	}
	for _, c := range []command{
		{Kind: "enable", User: "bob", ID: id},
		{Kind: "rotate", User: "bob", Key: "k", ID: id, Secret: "s"},
		{Kind: "delete", User: "bob", ID: id},
	} {
		wantErr(t, c.Kind+" by bob", l.propose(c).err, nil)
	}
	if len(l.registry.Endpoints) != 0 {
		t.Errorf("endpoints after bob deleted ann's = %+v, want none", l.registry.Endpoints)
	}
}

func TestOnlyTheFailingEventCanBeSkipped(t *testing.T) {
	l := newTestLog(t)
	id := l.propose(createCommand("k")).endpoint.ID
	l.propose(command{Kind: "lease", Holder: "a", TTL: int64(time.Hour)})
	reportFailure := func(event string) {
		p := progress{Cursor: "8", DeliveredIDs: []string{"e1"}, Failures: 3, NextAttemptAt: 5, FailingEvent: event}
		l.propose(command{
			Kind: "progress", Epoch: l.registry.Lease.Epoch, Reports: []progressReport{
				{ID: id, Generation: l.registry.Endpoints[0].Generation, Progress: p, DisabledReason: "failed"},
			},
		})
	}
	skip := func(key, event string) command {
		return command{Kind: "skip", User: "ann", Key: key, ID: id, Event: event}
	}
	wantErr(t, "skip while no event is failing", l.propose(skip("s0", "e2")).err, ErrNotFailing)
	wantErr(t, "skip with an empty event ID", l.propose(skip("s0", "")).err, ErrNotFailing)
	reportFailure("e2")
	wantErr(t, "skip of e3 while e2 is failing", l.propose(skip("s1", "e3")).err, ErrNotFailing)
	wantErr(t, "skip of the failing event e2", l.propose(skip("s1", "e2")).err, nil)
	want := progress{Cursor: "8", DeliveredIDs: []string{"e1", "e2"}}
	if e := l.registry.Endpoints[0]; !cmp.Equal(want, e.Progress) || e.DisabledReason != "" {
		t.Errorf("endpoint after the skip = %+v, want enabled with e1 and e2 done", e)
	}
	reportFailure("e3")
	before := snapshotJSON(t, l.registry)
	if a := l.propose(skip("s1", "e2")); a.err != nil || !a.replayed {
		t.Errorf("repeated skip = %+v, want a replay", a)
	}
	wantErr(t, "skip of another event with the same key", l.propose(skip("s1", "e3")).err, ErrKeyReused)
	if diff := cmp.Diff(before, snapshotJSON(t, l.registry)); diff != "" {
		t.Errorf("the registry changed (-before +after):\n%s", diff)
	}
}

// The registry stores only the most recent attempts. It stores each attempt once, even though
// consecutive commands report the same attempt.
func TestAttemptsAreBounded(t *testing.T) {
	l := newTestLog(t)
	id := l.propose(createCommand("k")).endpoint.ID
	var all []attempt
	for i := range 2*MaxAttempts + 1 {
		all = append(all, attempt{Event: fmt.Sprint(i), At: int64(i)})
	}
	for i := range all[:2*MaxAttempts] {
		l.propose(command{Kind: "attempted", ID: id, Attempts: all[i : i+2]})
	}
	if diff := cmp.Diff(all[MaxAttempts+1:], l.registry.Endpoints[0].Attempts); diff != "" {
		t.Errorf("attempts (-want +got):\n%s", diff)
	}
	rotation := command{Kind: "rotate", User: "ann", Key: "r", ID: id, Secret: "s"}
	if a := l.propose(rotation); a.endpoint.Attempts != nil {
		t.Errorf("the result of a rotation has %d attempts, want none", len(a.endpoint.Attempts))
	}
}

func TestRotationOverlap(t *testing.T) {
	l := newTestLog(t)
	id := l.propose(createCommand("k")).endpoint.ID
	e := l.propose(command{Kind: "rotate", User: "ann", Key: "r", ID: id, Secret: "whsec_2"}).endpoint
	rotatedAt := e.Secrets[1].Until - int64(RotationOverlap)
	for _, test := range []struct {
		after time.Duration
		want  []string
	}{
		{0, []string{"whsec_2", "whsec_1"}},
		{RotationOverlap - 1, []string{"whsec_2", "whsec_1"}},
		{RotationOverlap, []string{"whsec_2"}},
	} {
		if diff := cmp.Diff(test.want, e.activeSecrets(rotatedAt+int64(test.after))); diff != "" {
			t.Errorf("secrets that sign %v after the rotation (-want +got):\n%s", test.after, diff)
		}
	}
}

// A renewal does not change the epoch. A new holder starts a new epoch, so the previous holder's
// reports are rejected.
func TestLeaseHasOneHolderAndFencesOldReports(t *testing.T) {
	l := newTestLog(t)
	id := l.propose(createCommand("k")).endpoint.ID
	generation := l.registry.Endpoints[0].Generation
	acquire := func(holder string) error {
		return l.propose(command{Kind: "lease", Holder: holder, TTL: int64(time.Second)}).err
	}
	reportCursor := func(epoch, generation uint64, cursor string) error {
		p := progressReport{ID: id, Generation: generation, Progress: progress{Cursor: cursor}}
		return l.propose(command{Kind: "progress", Epoch: epoch, Reports: []progressReport{p}}).err
	}
	wantErr(t, "a acquires", acquire("a"), nil)
	epoch := l.registry.Lease.Epoch
	wantErr(t, "b acquires while a holds the lease", acquire("b"), errLeaseHeld)
	l.now += int64(time.Second) / 2
	wantErr(t, "a renews", acquire("a"), nil)
	l.now += int64(time.Second) / 2
	wantErr(t, "b acquires while a's renewed lease is valid", acquire("b"), errLeaseHeld)
	wantErr(t, "a reports", reportCursor(epoch, generation, "8"), nil)
	l.now += int64(time.Second)
	wantErr(t, "a reports after expiry, before a takeover", reportCursor(epoch, generation, "9"), nil)
	wantErr(t, "b acquires after expiry", acquire("b"), nil)
	wantErr(t, "a reports after the takeover", reportCursor(epoch, generation, "10"), errLeaseLost)
	wantErr(t, "b reports for an earlier generation", reportCursor(l.registry.Lease.Epoch, generation-1, "11"), nil)
	if got := l.registry.Endpoints[0].Progress.Cursor; got != "9" {
		t.Errorf("cursor = %q, want 9 because stale reports must be ignored", got)
	}
	l.propose(command{Kind: "release", Holder: "a"})
	wantErr(t, "a acquires after it tried to release b's lease", acquire("a"), errLeaseHeld)
	l.propose(command{Kind: "release", Holder: "b"})
	wantErr(t, "a acquires after b's release", acquire("a"), nil)
	forced := l.propose(command{Kind: "lease", Holder: "c", TTL: 1, Force: true})
	if forced.err != nil || l.registry.Lease.Holder != "c" {
		t.Errorf("lease with Force = %+v, lease %+v; want c to hold it", forced, l.registry.Lease)
	}
}

// The lease in a log that is stored in files lasts for years. It must not block delivery after the
// log is moved to a shared store.
func TestExclusiveLeaseIsTakenOverOnce(t *testing.T) {
	l := newTestLog(t)
	acquire := func(holder string, ttl time.Duration) error {
		return l.propose(command{Kind: "lease", Holder: holder, TTL: int64(ttl)}).err
	}
	wantErr(t, "the process with files", acquire("files", exclusiveLeaseTTL), nil)
	wantErr(t, "the first process after the move", acquire("a", leaseTTL), nil)
	wantErr(t, "the second process", acquire("b", leaseTTL), errLeaseHeld)
}

func TestEnableIgnoresReportsOfEarlierGeneration(t *testing.T) {
	l := newTestLog(t)
	id := l.propose(createCommand("k")).endpoint.ID
	l.propose(command{Kind: "lease", Holder: "a", TTL: int64(time.Hour)})
	disabling := progressReport{
		ID: id, Generation: l.registry.Endpoints[0].Generation,
		Progress: progress{Cursor: "8", Failures: 3, NextAttemptAt: 5}, DisabledReason: "gone",
	}
	l.propose(command{Kind: "progress", Epoch: l.registry.Lease.Epoch, Reports: []progressReport{disabling}})
	if e := l.registry.Endpoints[0]; e.DisabledReason != "gone" || e.Progress.Cursor != "8" {
		t.Errorf("endpoint after the report = %+v, want disabled as gone at cursor 8", e)
	}
	l.propose(command{Kind: "enable", User: "ann", ID: id})
	// The same report now belongs to the previous generation.
	l.propose(command{Kind: "progress", Epoch: l.registry.Lease.Epoch, Reports: []progressReport{disabling}})
	// The enable command was in slot 4, which is therefore the new generation.
	want := endpoint{
		ID: id, User: "ann", URL: "https://a.example/", Generation: 4,
		Secrets: []secret{{Text: "whsec_1"}}, Progress: progress{Cursor: "8"},
	}
	if diff := cmp.Diff(want, l.registry.Endpoints[0], cmpopts.IgnoreFields(endpoint{}, "Created")); diff != "" {
		t.Errorf("after Enable (-want +got):\n%s", diff)
	}
}

func TestSubscribesTo(t *testing.T) {
	for _, test := range []struct {
		types []string
		event string
		want  bool
	}{
		{nil, "anything", true},
		{[]string{"a.b"}, "a.b", true},
		{[]string{"a.b"}, "a.b.c", false},
		{[]string{"a.b.*"}, "a.b.c", true},
		{[]string{"a.b.*"}, "a.b.c.d", true},
		{[]string{"a.b.*"}, "a.b", false},
		{[]string{"a.b.*"}, "a.bc.d", false},
		{[]string{"x", "a.*"}, "a.b", true},
	} {
		if got := (endpoint{Types: test.types}).subscribesTo(test.event); got != test.want {
			t.Errorf("with the filters %q, subscribesTo(%q) = %v, want %v",
				test.types, test.event, got, test.want)
		}
	}
}

// An entry from a newer version must not change the registry.
func TestUnknownEntriesStopTheLog(t *testing.T) {
	r := &registry{}
	for _, entry := range []string{`{"kind":"new"}`, "?"} {
		b := &sharedlog.Batch{Slot: 1, Time: 1, Commands: []sharedlog.Command{{Data: []byte(entry)}}}
		r.Apply(b)
		if b.Unreadable == nil {
			t.Errorf("Apply(%s) did not set Unreadable", entry)
		}
	}
	if got := snapshotJSON(t, r); got != "{}" {
		t.Errorf("state %s, want {}", got)
	}
	if err := r.Restore([]byte("?")); err == nil {
		t.Error("Restore accepted invalid JSON")
	}
}

// drawCommand generates a random command, which might be invalid.
func drawCommand(t *rapid.T, r *registry) command {
	id := "wh_0"
	var generation uint64
	if len(r.Endpoints) > 0 {
		e := rapid.SampledFrom(r.Endpoints).Draw(t, "endpoint")
		id, generation = e.ID, e.Generation
	}
	kinds := []string{
		"create", "rotate", "delete", "enable", "skip", "attempted", "progress", "lease", "release",
	}
	c := command{
		Kind:   rapid.SampledFrom(kinds).Draw(t, "kind"),
		User:   rapid.SampledFrom([]string{"ann", "bob"}).Draw(t, "user"),
		Holder: rapid.SampledFrom([]string{"p", "q"}).Draw(t, "holder"),
		ID:     id,
		TTL:    int64(time.Hour),
		Epoch:  r.Lease.Epoch,
	}
	switch c.Kind {
	case "create":
		c.ID, c.URL = "", rapid.SampledFrom([]string{"https://a.example/", "https://b.example/"}).Draw(t, "url")
		fallthrough
	case "rotate":
		c.Key = rapid.SampledFrom([]string{"1", "2", "3", "4"}).Draw(t, "key")
		c.Secret = rapid.StringMatching("[a-z]{4}").Draw(t, "secret")
	case "skip":
		c.Key, c.Event = rapid.SampledFrom([]string{"1", "5"}).Draw(t, "key"), "e3"
	case "attempted":
		c.Attempts = []attempt{{Event: "e1", At: int64(rapid.IntRange(1, 3).Draw(t, "at")), Status: 204}}
	case "progress":
		p := progress{
			Cursor:   rapid.StringMatching("[0-9]{2}").Draw(t, "cursor"),
			Failures: rapid.IntRange(0, 3).Draw(t, "attempts"),
		}
		if p.Failures > 0 {
			p.LastFailure, p.FailingEvent = &failure{At: 1, Error: "answered 500", Status: 500}, "e3"
		} else {
			p.DeliveredIDs = []string{"e1", "e2"}
		}
		disabled := rapid.SampledFrom([]string{"", "", "gone"}).Draw(t, "disabled")
		c.Reports = []progressReport{{ID: id, Generation: generation, Progress: p, DisabledReason: disabled}}
	}
	return c
}

// Two ways to build the state must give the same result. One replays all slots. The other restores
// a snapshot that was taken after any slot, and applies the later slots.
func TestSnapshotAndTailEqualReplay(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		l := newTestLog(t)
		for range rapid.IntRange(1, 30).Draw(t, "slots") {
			var commands []command
			for range rapid.IntRange(1, 3).Draw(t, "commands") {
				commands = append(commands, drawCommand(t, l.registry))
			}
			l.proposeAll(commands...)
			l.now += int64(rapid.SampledFrom([]time.Duration{0, time.Hour, 25 * time.Hour}).Draw(t, "later"))
		}
		want := snapshotJSON(t, l.registry)
		for snapshotAfter := range len(l.batches) + 1 {
			r := &registry{}
			for _, batch := range l.batches[:snapshotAfter] {
				r.Apply(batch)
			}
			restored := &registry{}
			if err := restored.Restore([]byte(snapshotJSON(t, r))); err != nil {
				t.Fatal(err)
			}
			for _, batch := range l.batches[snapshotAfter:] {
				restored.Apply(batch)
			}
			if diff := cmp.Diff(want, snapshotJSON(t, restored)); diff != "" {
				t.Fatalf("state from a snapshot after %d of %d slots and the later slots (-replay +snapshot):\n%s",
					snapshotAfter, len(l.batches), diff)
			}
		}
	})
}

// Leases, secrets and idempotency keys were stored while the clock was ahead. After the log
// corrects its time, they must expire according to the correct time.
func TestCorrectUndoesClockThatWasAhead(t *testing.T) {
	l := newTestLog(t)
	correctTime := l.now
	l.now += int64(9 * time.Hour)
	e := l.propose(command{
		Kind: "create", User: "minji", Key: "k", URL: "https://example.test/", Secret: "a",
	}).endpoint
	l.propose(command{Kind: "rotate", User: "minji", Key: "l", ID: e.ID, Secret: "b"})
	l.propose(command{Kind: "lease", Holder: "p", TTL: int64(time.Minute)})
	l.registry.Correct(correctTime, 0)
	l.registry.clock = sharedlog.Clock{{From: l.now, Ahead: l.now - correctTime}}
	if a := l.propose(command{Kind: "lease", Holder: "q", TTL: int64(time.Minute)}); a.err != nil {
		t.Errorf("lease after the correction = %v, want nil", a.err)
	}
	l.now += int64(RotationOverlap)
	rotated := l.propose(command{Kind: "rotate", User: "minji", Key: "m", ID: e.ID, Secret: "c"})
	if got := rotated.endpoint.Secrets; len(got) != 2 {
		t.Errorf("a day later, %d secrets are active, want 2", len(got))
	}
	if got := len(l.registry.unexpiredKeys(correctTime + int64(KeyLifetime) + 1)); got != 1 {
		t.Errorf("a day later, %d keys are stored, want 1", got)
	}
}

func TestCheckTypes(t *testing.T) {
	long := strings.Repeat("a", maxTypeBytes+1)
	for _, types := range [][]string{
		{""}, {"*"}, {"a*"}, {"a.*.b"}, {".a"}, {"a."}, {"a b"}, {"a..b"}, {"ok", long}, {"a", "a"},
		make([]string, maxTypes+1),
	} {
		if err := checkTypes(types, nil); !errors.Is(err, ErrInvalid) {
			t.Errorf("checkTypes(%.60q) = %v, want %v", types, err, ErrInvalid)
		}
	}
	if err := checkTypes([]string{"a", "a.b_c.d-e", "a.*", "a.b.*"}, nil); err != nil {
		t.Error(err)
	}
}

// This snapshot was written by a version in which endpoints did not store their attempts and their
// failing event.
func TestOlderSnapshotRoundTrips(t *testing.T) {
	const earlier = `{"lease":{"holder":"p","epoch":2,"until":9},"endpoints":[{"id":"wh_1","user":"ann","url":"https://a.example/","created":1,"turn":1,` +
		`"secrets":[{"text":"whsec_1"}],"disabled":"10 attempts in a row failed","progress":{"cursor":"5","done":["e6"],"attempts":10,` +
		`"last_event":"e6","last_success":3,"last_failure":{"at":4,"status":500,"error":"answered 500"}}}],` +
		`"keys":[{"user":"ann","key":"k","kind":"create","at":1,"endpoint":{"id":"wh_1","user":"ann","url":"https://a.example/","created":1,"turn":1,` +
		`"secrets":[{"text":"whsec_1"}],"progress":{"cursor":""}}}]}`
	l := newTestLog(t)
	if err := l.registry.Restore([]byte(earlier)); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(earlier, snapshotJSON(t, l.registry)); diff != "" {
		t.Errorf("written again (-earlier +now):\n%s", diff)
	}
	a := l.propose(command{Kind: "enable", User: "bob", ID: "wh_1"})
	if a.err != nil || l.registry.Endpoints[0].DisabledReason != "" {
		t.Errorf("enable = %+v, endpoint %+v; want it enabled", a, l.registry.Endpoints[0])
	}
}
