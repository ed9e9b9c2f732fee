package realm

import (
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"dongne/full/internal/sharedlog"
	"github.com/google/go-cmp/cmp"
)

// positionAt returns a log position ms milliseconds after startTime.
func positionAt(ms int64) sharedlog.Position {
	return sharedlog.Position{Slot: 1, Time: (startTime + ms) * int64(time.Millisecond)}
}

// A scenario applies requests to a state at explicit times.
type scenario struct {
	t     *testing.T
	state *State
}

// mustApply applies a request ms milliseconds after startTime. It checks the result's code and the
// state's invariants.
func (sc scenario) mustApply(ms int64, req Request, want Code) Result {
	sc.t.Helper()
	checkCopy := captureCopy(sc.state)
	sc.t.Cleanup(func() {
		if err := checkCopy(); err != nil {
			sc.t.Errorf("at %d ms: before %T: %v", ms, req, err)
		}
	})
	result := sc.state.Apply(positionAt(ms), req)
	if result.Code != want {
		sc.t.Errorf("at %d ms: Apply(%T%+v) = %v, want %v", ms, req, req, result.Code, want)
	}
	if err := sc.state.Check(); err != nil {
		sc.t.Errorf("at %d ms: after %T: %v", ms, req, err)
	}
	return result
}

// sessionNamed returns session parameters whose ID and first token are derived from name.
func sessionNamed(name string) SessionParams {
	hash := HashOf(name)
	return SessionParams{Session: SessionID(hash[:16]), Token: hash, Client: "web", Address: "192.0.2.1"}
}

// The first rotation is at 1000 ms, so its grace period ends at 11,000 ms.
func TestRefreshGrace(t *testing.T) {
	refresh := func(generation uint32, token, next string) *Refresh {
		return &Refresh{
			Session:    sessionNamed("one").Session,
			Generation: generation,
			Token:      HashOf(token),
			Next:       HashOf(next),
			Sealed:     []byte(next),
		}
	}
	setUp := func(t *testing.T) scenario {
		sc := scenario{t, New()}
		sc.mustApply(0, &SignUp{User: "u1", Login: "ana"}, Done)
		sc.mustApply(0, &LogIn{User: "u1", Checked: 1, SessionParams: sessionNamed("one")}, Done)
		sc.mustApply(1000, refresh(1, "one", "two"), Done)
		return sc
	}
	t.Run("within the grace period", func(t *testing.T) {
		sc := setUp(t)
		for _, next := range []string{"other", "another"} {
			got := sc.mustApply(10_999, refresh(1, "one", next), Same)
			if string(got.Sealed) != "two" || got.Generation != 2 {
				t.Errorf("the retry got successor %q and generation %d, want \"two\" and 2",
					got.Sealed, got.Generation)
			}
		}
		sc.mustApply(10_999, refresh(2, "two", "three"), Done)
		if got := sc.mustApply(10_999, refresh(2, "two", "four"), Same); string(got.Sealed) != "three" {
			t.Errorf("the retry got successor %q, want \"three\"", got.Sealed)
		}
		sc.mustApply(10_999, refresh(1, "one", "other"), Reuse)
	})
	t.Run("after the grace period", func(t *testing.T) {
		sc := setUp(t)
		sc.mustApply(11_000, &Note{Kind: "tick"}, Done)
		if sess, _ := sc.state.Session(sessionNamed("one").Session); sess.Sealed != nil {
			t.Error("the encrypted successor is still stored after the grace period")
		}
		sc.mustApply(11_000, refresh(1, "one", "other"), Reuse)
		sc.mustApply(11_000, refresh(2, "two", "three"), SessionEnded)
		items, seq, reset := sc.state.Revocations(0)
		if len(items) != 1 || seq != 1 || reset || items[0].Text() != sessionNamed("one").Session.String() ||
			items[0].Kind.String() != "session" {
			t.Errorf("Revocations(0) = %v, %d, %v; want only the session's revocation, 1, false", items, seq, reset)
		}
		events := sc.state.EventsBefore(0, Filter{Kind: EventReuse}, 9)
		if len(events) != 1 || events[0].User != "u1" {
			t.Errorf("reuse events = %+v, want one for u1", events)
		}
	})
	t.Run("unknown token", func(t *testing.T) {
		sc := setUp(t)
		sc.mustApply(1000, refresh(2, "guess", "other"), Unknown)
		sc.mustApply(1000, refresh(1, "guess", "other"), Unknown)
		sc.mustApply(1000, refresh(7, "guess", "other"), Unknown)
		sc.mustApply(1000, refresh(0, "guess", "other"), Invalid)
		sc.mustApply(1000, refresh(2, "two", "three"), Done)
	})
	t.Run("identical retry", func(t *testing.T) {
		sc := setUp(t)
		sc.mustApply(60_000, refresh(1, "one", "two"), Done)
		sc.mustApply(60_000, refresh(2, "two", "three"), Done)
	})
}

// An idle session expires after 30 days, and a refreshed one after 180 days.
func TestSessionExpires(t *testing.T) {
	sc := scenario{t, New()}
	refresh := func(generation int) *Refresh {
		name := func(n int) string { return "t" + strconv.Itoa(n) }
		return &Refresh{
			Session:    sessionNamed("t1").Session,
			Generation: uint32(generation),
			Token:      HashOf(name(generation)),
			Next:       HashOf(name(generation + 1)),
			Sealed:     []byte{1},
		}
	}
	sc.mustApply(0, &SignUp{User: "u1", Login: "ana"}, Done)
	sc.mustApply(0, &LogIn{User: "u1", Checked: 1, SessionParams: sessionNamed("t1")}, Done)
	sc.mustApply(0, &LogIn{User: "u1", Checked: 1, SessionParams: sessionNamed("idle")}, Done)
	idle := &Refresh{
		Session: sessionNamed("idle").Session, Generation: 1, Token: sessionNamed("idle").Token, Next: Hash{1},
	}
	for n := 1; n <= 6; n++ {
		if n == 2 {
			sc.mustApply(30*day, idle, SessionExpired)
			sc.mustApply(31*day-1, idle, SessionExpired)
			sc.mustApply(31*day, idle, Unknown)
		}
		sc.mustApply(int64(n)*29*day, refresh(n), Done)
	}
	if got := sc.state.Sessions("u1", startTime+180*day-1); len(got) != 1 || got[0].Expires != startTime+180*day {
		t.Errorf("Sessions just before day 180 = %+v, want one that expires on day 180", got)
	}
	if got := sc.state.Sessions("u1", startTime+180*day); got != nil {
		t.Errorf("Sessions on day 180 = %+v, want none", got)
	}
	sc.mustApply(180*day, refresh(7), SessionExpired)
}

// A key is published first, signs once the caches have expired, and retires after its last token
// has expired.
func TestKeyRotationSchedule(t *testing.T) {
	sc := scenario{t, New()}
	if k, ok := sc.state.SigningKey(startTime); ok {
		t.Errorf("SigningKey without keys = %+v, true; want false", k)
	}
	sc.mustApply(0, &AddKey{ID: "a", Cache: 10 * minute}, Done)
	sc.mustApply(day, &AddKey{ID: "b", Cache: 10 * minute}, Done)
	sc.mustApply(day, &AddKey{ID: "b", Cache: 10 * minute}, Same)
	// describeKeys lists the one-letter IDs of the published keys, and then names the signing key.
	// For example, "ab, a signs" means that a and b are published, and that a signs.
	describeKeys := func(ms int64) (all string) {
		for _, k := range sc.state.Keys(startTime + ms) {
			all += k.ID
		}
		k, _ := sc.state.SigningKey(startTime + ms)
		return all + ", " + k.ID + " signs"
	}
	for _, c := range []struct {
		ms   int64
		want string
	}{
		{-minute, "ab, a signs"},
		{day, "ab, a signs"},
		{day + 10*minute - 1, "ab, a signs"},
		{day + 10*minute, "ab, b signs"},
		{day + 16*minute - 1, "ab, b signs"},
		{day + 16*minute, "b, b signs"},
	} {
		if got := describeKeys(c.ms); got != c.want {
			t.Errorf("keys at %d ms = %s, want %s", c.ms, got, c.want)
		}
	}
	sc.mustApply(day+16*minute, &Note{Kind: "tick"}, Done)
	if n := sc.state.Counts().Keys; n != 1 {
		t.Errorf("Counts().Keys = %d after the retirement, want 1", n)
	}
	for n := range MaxKeys - 1 {
		sc.mustApply(2*day, &AddKey{ID: strconv.Itoa(n)}, Done)
	}
	sc.mustApply(2*day, &AddKey{ID: "one too many"}, Full)
	sc.mustApply(3*day, &AddKey{ID: "then"}, Done)
}

func TestStateLimitsAreEnforced(t *testing.T) {
	sc := scenario{t, New()}
	sc.state.limits = limits{
		users: 2, sessions: 4, perUser: 2, keys: 1, revocations: 3, legacy: 1, routes: 1, events: 5,
	}
	sc.mustApply(0, &SignUp{User: "u1", Login: "ana"}, Done)
	sc.mustApply(0, &Seed{Users: []SeedUser{{User: "u2", Login: "bo"}, {User: "u3", Login: "cy"},
		{User: "u4", Login: "Not normal"}}}, Done)
	sc.mustApply(0, &SignUp{User: "u3", Login: "cy"}, Full)
	for n := range 3 {
		result := sc.mustApply(int64(n), &LogIn{
			User: "u1", Checked: 1, SessionParams: sessionNamed(strconv.Itoa(n)),
		}, Done)
		// The limit is two sessions per user, so only the third login evicts one.
		if want := n / 2; result.Ended != want {
			t.Errorf("login %d evicted %d sessions, want %d", n, result.Ended, want)
		}
	}
	_, known := sc.state.Session(sessionNamed("0").Session)
	if !known || !sc.state.RevokedSession(sessionNamed("0").Session) {
		t.Error("the oldest session was not revoked to make space for a new one")
	}
	sc.mustApply(3, &LogIn{User: "u2", Checked: 1, SessionParams: sessionNamed("3")}, Done)
	sc.mustApply(3, &LogIn{User: "u2", Checked: 1, SessionParams: sessionNamed("4")}, Full)
	sc.mustApply(3, &RevokeToken{ID: TokenID{1}, Expires: startTime + 1000}, Done)
	sc.mustApply(3, &RevokeToken{ID: TokenID{2}, Expires: startTime + 1000}, Done)
	sc.mustApply(3, &RevokeToken{ID: TokenID{3}, Expires: startTime + 1000}, Full)
	sc.mustApply(4, &EndSessions{User: "u1"}, Done) // the limit on revocations does not apply to sessions
	sc.mustApply(10*minute, &LogIn{User: "u2", Checked: 1, SessionParams: sessionNamed("4")}, Done)
	sc.mustApply(10*minute, &SetStage{Route: "chat", Stage: StageDual}, Done)
	sc.mustApply(10*minute, &SetStage{Route: "pay", Stage: StageDual}, Full)
	sc.mustApply(10*minute, &SetStage{Route: "chat", Stage: StageUnset}, Done)
	sc.mustApply(10*minute, &SetStage{Route: "pay", Stage: StageNew}, Done)
	tokens := []LegacyToken{
		{Hash: Hash{1}, User: "u1", Expires: startTime + day},
		{Hash: Hash{2}, User: "u1", Expires: startTime + day},
	}
	if got := sc.mustApply(10*minute, &ImportLegacy{Tokens: tokens}, Done); got.Added != 1 || got.Refused != 1 {
		t.Errorf("ImportLegacy beyond the limit = %+v, want 1 added and 1 refused", got)
	}
	sc.mustApply(10*minute, &RevokeLegacy{Hash: Hash{3}, Expires: startTime + day}, Full)
	if c := sc.state.Counts(); c.Events != 5 {
		t.Errorf("%d events in memory, want 5", c.Events)
	}
}

func TestMalformedRequestsAreInvalid(t *testing.T) {
	sc := scenario{t, raceStartState(t)}
	for _, req := range []Request{
		&SignUp{User: "", Login: "x"},
		&SignUp{User: "a/b", Login: "x"},
		&SignUp{User: "..", Login: "x"},
		&SignUp{User: "u9", Login: "X"},
		&SignUp{User: "u9"},
		&SignUp{User: "u9", Login: "a b"},
		&LogIn{User: "ana", Checked: 1},
		&LogIn{User: "ana", Checked: 1, SessionParams: SessionParams{Session: raceSession, Token: Hash{1}}},
		&AddTOTP{User: "ana"},
		&AddKey{},
		&AddKey{ID: "k", Cache: -1},
		&AddKey{ID: "k", Cache: 25 * 60 * minute},
		&SetStage{Stage: StageNew},
		&SetStage{Route: "a b", Stage: StageNew},
		&SetStage{Route: "a", Stage: numStages},
		&Note{},
		&Note{Kind: "A"},
		&Refresh{Session: raceSession, Generation: 3, Token: raceTokens[2]},
		&RevokeToken{ID: TokenID{1}, Expires: startTime + 2*60*minute},
	} {
		sc.mustApply(4*second, req, Invalid)
	}
}

func TestEventsFilter(t *testing.T) {
	sc := scenario{t, New()}
	// Event n+1 has the time n. The kind tells whether its sequence number is odd or even.
	for n := range 20 {
		kind := []string{"odd", "even"}[n%2]
		sc.mustApply(int64(n), &Note{Kind: kind, User: "u" + strconv.Itoa(n%3), By: "u9"}, Done)
	}
	for _, c := range []struct {
		before uint64
		filter Filter
		want   []uint64
	}{
		{want: []uint64{20, 19, 18, 17}},
		{before: 4, want: []uint64{3, 2, 1}},
		{before: 1, want: nil},
		{before: 6, filter: Filter{Kind: "odd"}, want: []uint64{5, 3, 1}},
		{filter: Filter{User: "u2"}, want: []uint64{18, 15, 12, 9}},
		{before: 3, filter: Filter{User: "u9"}, want: []uint64{2, 1}},
		{filter: Filter{Since: startTime + 5, Until: startTime + 8}, want: []uint64{8, 7, 6}},
	} {
		var got []uint64
		for _, e := range sc.state.EventsBefore(c.before, c.filter, 4) {
			got = append(got, e.Seq)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("EventsBefore(%d, %+v) = %v, want %v", c.before, c.filter, got, c.want)
		}
	}
}

// Values that the read methods have returned must not change when later requests are applied.
func TestReturnedValuesNeverChange(t *testing.T) {
	h := newHistory(seededChooser(3), applyCorrectly)
	type view struct {
		returned, copied any
	}
	var views []view
	record := func(returned, copied any) { views = append(views, view{returned, copied}) }
	for range 300 {
		if err := h.run(3); err != nil {
			t.Fatal(err)
		}
		items, _, _ := h.state.Revocations(0)
		record(items, slices.Clone(items))
		for _, id := range userPool {
			if u, ok := h.state.User(id); ok {
				copied := u
				copied.Recovery, copied.Groups = slices.Clone(u.Recovery), slices.Clone(u.Groups)
				copied.Methods = slices.Clone(u.Methods)
				copied.TOTP.Secret, copied.TOTP.Pending = slices.Clone(u.TOTP.Secret), slices.Clone(u.TOTP.Pending)
				record(u, copied)
			}
		}
	}
	for _, v := range views {
		if diff := cmp.Diff(v.copied, v.returned, cmp.AllowUnexported(Method{})); diff != "" {
			t.Fatalf("a value that a read method returned has changed (-before +after):\n%s", diff)
		}
	}
}

func TestCodeAndStageNames(t *testing.T) {
	seen := map[string]bool{}
	for c := range numCodes {
		text := c.String()
		if text == "" || seen[text] || strings.HasPrefix(text, "code-") {
			t.Errorf("Code(%d).String() = %q, want a unique name", c, text)
		}
		seen[text] = true
	}
	for g := StageLegacy; g < numStages; g++ {
		if got, ok := ParseStage(g.String()); !ok || got != g {
			t.Errorf("ParseStage(%q) = %v, %v; want that stage, true", g.String(), got, ok)
		}
	}
	for _, text := range []string{"", "New", "stage-9"} {
		if got, ok := ParseStage(text); ok {
			t.Errorf("ParseStage(%q) = %v, true; want false", text, got)
		}
	}
}

// NormalizeLogin converts ASCII letters to lower case, and rejects Unicode lookalikes.
func TestNormalizeLogin(t *testing.T) {
	for login, want := range map[string]string{"Ana": "ana", "a.b-c_d+e@F9": "a.b-c_d+e@f9",
		strings.Repeat("A", MaxLoginBytes): strings.Repeat("a", MaxLoginBytes)} {
		if got, err := NormalizeLogin(login); err != nil || got != want {
			t.Errorf("NormalizeLogin(%q) = %q, %v, want %q", login, got, err, want)
		}
	}
	// U+212A is the Kelvin sign, and the entry after it starts with a Cyrillic letter.
	for _, login := range []string{"", "a b", "\u212Ab", "аna", "a\n", "동네", strings.Repeat("a", MaxLoginBytes+1)} {
		if got, err := NormalizeLogin(login); err == nil {
			t.Errorf("NormalizeLogin(%q) = %q, want an error", login, got)
		}
	}
}
