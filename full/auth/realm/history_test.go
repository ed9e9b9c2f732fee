package realm

import (
	"bytes"
	stdcmp "cmp"
	"errors"
	"fmt"
	"iter"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strconv"
	"testing"
	"time"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/testsize"
	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"
)

// A chooser returns a random number less than n. The numbers come either from the rapid package,
// which can shrink a failing case, or from a seeded generator.
type chooser func(label string, n int) int

func rapidChooser(t *rapid.T) chooser {
	return func(label string, n int) int { return rapid.IntRange(0, n-1).Draw(t, label) }
}

func seededChooser(seed uint64) chooser {
	rng := rand.New(rand.NewPCG(seed, 5))
	return func(_ string, n int) int { return rng.IntN(n) }
}

// pick returns one of the options at random. List an option several times to make it more likely.
// The label appears in rapid's failure reports.
func pick[T any](choose chooser, label string, options ...T) T {
	return options[choose(label, len(options))]
}

// must is for setup that is not expected to fail.
func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// fastDiff is cmp.Diff with a fast path for equal values.
func fastDiff[T any](want, got T) string {
	if reflect.DeepEqual(want, got) {
		return ""
	}
	return cmp.Diff(want, got, cmp.AllowUnexported(Method{}))
}

// ordered ranges over a map in the order of its keys.
func ordered[K stdcmp.Ordered, V any](m map[K]V) iter.Seq2[K, V] {
	return func(yield func(K, V) bool) {
		for _, k := range slices.Sorted(maps.Keys(m)) {
			if !yield(k, m[k]) {
				return
			}
		}
	}
}

const startTime = int64(1_790_000_000_000) // milliseconds

// These limits on the sessions per user and on the signing keys are low, so that random histories
// reach them.
const (
	testPerUser = 4
	testKeys    = 4
)

// An applier is State.Apply or a mutant of it.
type applier func(s *State, at sharedlog.Position, req Request) Result

func applyCorrectly(s *State, at sharedlog.Position, req Request) Result { return s.Apply(at, req) }

func newTestState() *State {
	s := New()
	s.limits.perUser, s.limits.keys = testPerUser, testKeys
	return s
}

// A history applies random requests to both a State and the model, and compares them.
type history struct {
	choose        chooser
	apply         applier
	restore       func(s *State, snapshot []byte) error
	state         *State
	restoredState *State // restored from a snapshot, and then given the same requests
	model         *model
	at            sharedlog.Position
	log           []logEntry
	idCounter     int // makes IDs and secrets unique
	requests      []Request
	withApps      bool // take half of the requests from model_apps_test.go
}

type logEntry struct {
	at      sharedlog.Position
	command []byte
}

func newHistory(choose chooser, apply applier) *history {
	return &history{
		choose:  choose,
		apply:   apply,
		restore: (*State).Restore,
		state:   newTestState(),
		model:   newModel(),
		at:      sharedlog.Position{Time: startTime * int64(time.Millisecond)},
	}
}

// run applies the given number of random requests, and returns the first mismatch.
func (h *history) run(requests int) error {
	for _, req := range initialRequests {
		if err := h.step(req); err != nil {
			return err
		}
	}
	var copies []func() error
	for range requests {
		copies = append(copies, captureCopy(h.state))
		h.advanceTime()
		if err := h.step(h.randomRequest()); err != nil {
			return err
		}
		if h.choose("snapshot", 8) == 0 {
			if err := h.snapshot(); err != nil {
				return err
			}
		}
	}
	for _, check := range copies {
		if err := check(); err != nil {
			return err
		}
	}
	return h.checkReplay()
}

// Every history starts with initialRequests.
var initialRequests = []Request{
	&Seed{Users: []SeedUser{
		{User: "u0", Login: "l0", Password: "p0"},
		{User: "u1", Login: "l1", Password: "p1", Groups: []string{"admin"}},
	}},
	&AddKey{ID: "k0", Alg: "ES256", Public: []byte{1}, Sealed: []byte{2}},
}

// advanceTime moves the clock forward by a random amount. Many of the amounts are exactly a
// lifetime, such as Grace or IdleLife, or differ from one by a millisecond.
func (h *history) advanceTime() {
	ms := pick(h.choose, "pause",
		0, 0, 0, 1, second, second, second, 3*second, 10*second-1, 10*second,
		minute, 5*minute, 6*minute, 6*minute+1, 60*minute)
	if h.choose("long pause", 12) == 0 {
		ms = pick(h.choose, "pause", day-1, day, 10*day, 30*day-1, 30*day, 180*day)
	}
	h.at.Time += ms*int64(time.Millisecond) + 1
	h.model.now = h.at.Time / int64(time.Millisecond)
}

// step applies a request, and compares the result and the state with the model's.
func (h *history) step(req Request) error {
	h.at.Slot++
	command := must(Encode(req))
	decoded := must(Decode(command))
	h.log = append(h.log, logEntry{h.at, command})
	h.requests = append(h.requests, req)
	got := h.apply(h.state, h.at, decoded)
	want := h.model.apply(h.at.Time/int64(time.Millisecond), req)
	if diff := fastDiff(want, got); diff != "" {
		return fmt.Errorf("result of %T%+v mismatch (-want +got):\n%s", req, req, diff)
	}
	if err := h.compare(); err != nil {
		return fmt.Errorf("after %T%+v: %w", req, req, err)
	}
	if err := h.state.Check(); err != nil {
		return fmt.Errorf("after %T%+v: %w", req, req, err)
	}
	if h.restoredState != nil {
		h.apply(h.restoredState, h.at, decoded)
		if !bytes.Equal(h.restoredState.Snapshot(), h.state.Snapshot()) {
			return fmt.Errorf("after %T%+v: the state that was restored from a snapshot has diverged", req, req)
		}
	}
	return nil
}

// compare checks the results of the state's read methods against the model.
func (h *history) compare() error {
	m, s := h.model, h.state
	for _, u := range m.users {
		got, _ := s.UserByLogin(u.Login)
		if diff := fastDiff(u.view(), got); diff != "" {
			return fmt.Errorf("UserByLogin(%q) mismatch (-want +got):\n%s", u.Login, diff)
		}
		if got := got.Methods.Contact().TrustedEmail; got != u.trustedEmail {
			return fmt.Errorf("TrustedEmail(%q) = %q, want %q", u.ID, got, u.trustedEmail)
		}
		if err := h.compareSessions(u); err != nil {
			return err
		}
	}
	for _, sess := range m.sessions {
		got, known := s.Session(sess.ID)
		if known != m.isRetained(sess) {
			return fmt.Errorf("Session(%v) reports known = %v, but the model disagrees", sess.ID, known)
		}
		if !known {
			continue
		}
		if diff := fastDiff(sess.view(m.now), got); diff != "" {
			return fmt.Errorf("Session(%v) mismatch (-want +got):\n%s", sess.ID, diff)
		}
	}
	later := m.now + int64(h.choose("later", 10))*minute
	if diff := fastDiff(m.publishedKeys(later), s.Keys(later)); diff != "" {
		return fmt.Errorf("Keys(%d) mismatch (-want +got):\n%s", later, diff)
	}
	if got, ok := s.SigningKey(later); ok != (len(m.keys) > 0) || ok && got.ID != m.signingKeyID(later) {
		return fmt.Errorf("SigningKey(%d) = %q, %v, want %q", later, got.ID, ok, m.signingKeyID(later))
	}
	return errors.Join(h.compareRevocations(), h.compareLegacyStagesAndEvents())
}

func (m *model) signingKeyID(now int64) (id string) {
	for _, k := range m.keys {
		if k.Signs <= now {
			id = k.ID
		}
	}
	return id
}

func (h *history) compareSessions(u *modelUser) error {
	var want []Session
	for _, sess := range h.model.sessionsOf(u.ID) {
		if h.model.now < sess.Expires {
			want = append(want, sess.view(h.model.now))
		}
	}
	if diff := fastDiff(want, h.state.Sessions(u.ID, h.model.now)); diff != "" {
		return fmt.Errorf("Sessions(%q) mismatch (-want +got):\n%s", u.ID, diff)
	}
	return nil
}

func (h *history) compareRevocations() error {
	m, s := h.model, h.state
	var unexpired []Revocation
	for _, r := range m.revoked {
		if m.now <= r.Expires {
			unexpired = append(unexpired, r)
		}
	}
	after := uint64(h.choose("after", len(m.revoked)+2))
	// Revocations must return the complete list if the sequence number is too new, or if
	// revocations after that number have expired.
	want := unexpired
	reset := after > uint64(len(m.revoked)) || after < uint64(len(m.revoked)-len(unexpired))
	if !reset {
		want = m.revoked[after:]
	}
	got, seq, wasReset := s.Revocations(after)
	if !slices.Equal(got, want) || seq != uint64(len(m.revoked)) || wasReset != reset {
		return fmt.Errorf("Revocations(%d) = %v, %d, %v, want %v, %d, %v",
			after, got, seq, wasReset, want, len(m.revoked), reset)
	}
	for _, r := range m.revoked {
		if r.Kind == RevokedToken && s.RevokedToken(r.ID) != m.tokenRevoked(r.ID) {
			return fmt.Errorf("RevokedToken(%v) = %v at %d, but the model disagrees",
				r.Text(), s.RevokedToken(r.ID), m.now)
		}
	}
	return nil
}

func (h *history) compareLegacyStagesAndEvents() error {
	m, s := h.model, h.state
	for n := range legacyPoolSize {
		got, known := s.Legacy(legacyHash(n))
		l := m.findLegacy(legacyHash(n))
		if known != (l != nil) {
			return fmt.Errorf("Legacy(%d) = %+v, %v, want %+v", n, got, known, l)
		}
		if l == nil {
			continue
		}
		want := Legacy{User: l.User, Expires: l.Expires, Revoked: m.legacyRevoked(l)}
		if l.session != nil {
			want.Session, want.Exchanged = l.session.ID, l.exchangedAt
		}
		if got != want {
			return fmt.Errorf("Legacy(%d) = %+v, want %+v", n, got, want)
		}
	}
	for _, route := range routePool {
		if s.Stage(route) != m.stages[route] {
			return fmt.Errorf("Stage(%q) = %v, want %v", route, s.Stage(route), m.stages[route])
		}
	}
	after := h.choose("after", len(m.events)+1)
	got := s.EventsBefore(0, Filter{}, len(m.events)-after)
	slices.Reverse(got)
	if !slices.Equal(m.events[after:], got) || len(s.events) != len(m.events) {
		return fmt.Errorf("events after %d mismatch (-want +got):\n%s", after, cmp.Diff(m.events[after:], got))
	}
	return nil
}

// snapshot sets restoredState from a snapshot of the state.
func (h *history) snapshot() error {
	snapshot := h.state.Snapshot()
	h.restoredState = newTestState()
	if err := h.restore(h.restoredState, snapshot); err != nil {
		return err
	}
	if !bytes.Equal(h.restoredState.Snapshot(), snapshot) {
		return errors.New("the restored state has a different snapshot")
	}
	return nil
}

// checkReplay applies the logged commands to a new state, which must equal the original.
func (h *history) checkReplay() error {
	replay := newTestState()
	for _, p := range h.log {
		h.apply(replay, p.at, must(Decode(p.command)))
	}
	if !bytes.Equal(replay.Snapshot(), h.state.Snapshot()) {
		return errors.New("replaying the log gives a different state")
	}
	return nil
}

// Random requests draw their legacy tokens, users and routes from small pools, so that they often
// collide.
const legacyPoolSize = 6

var (
	userPool  = []string{"u0", "u1", "u2", "u3"}
	routePool = []string{"chat", "pay/transfers"}
)

func legacyHash(n int) Hash { return HashOf("legacy " + strconv.Itoa(n)) }

// userOf returns the user that a request changes. It returns "" for the kinds of request that
// model.changeUser does not handle.
func userOf(req Request) string {
	switch req := req.(type) {
	case *EndSessions:
		return req.User
	case *SetPassword:
		return req.User
	case *Rehash:
		return req.User
	case *SetDisabled:
		return req.User
	case *SetGroups:
		return req.User
	case *AddTOTP:
		return req.User
	case *ConfirmTOTP:
		return req.User
	case *RemoveTOTP:
		return req.User
	}
	return ""
}

// sessionParamsOf returns the parameters of the session that a request opens, or nil if it opens
// none.
func sessionParamsOf(req Request) *SessionParams {
	switch req := req.(type) {
	case *LogIn:
		return &req.SessionParams
	case *ExchangeLegacy:
		return &req.SessionParams
	case *AddLimitedKey:
		return &req.SessionParams
	case *AddGrant:
		return &SessionParams{Session: req.Session}
	}
	return nil
}

// uniqueBytes returns a different value on each call.
func (h *history) uniqueBytes() (b [16]byte) {
	h.idCounter++
	copy(b[:], fmt.Sprintf("%016d", h.idCounter))
	return b
}

func (h *history) uniqueHash() Hash   { b := h.uniqueBytes(); return HashOf(string(b[:])) }
func (h *history) randomUser() string { return pick(h.choose, "user", userPool...) }
func (h *history) rarely() bool       { return h.choose("rarely", 10) == 0 }
func (h *history) randomAddress() string {
	return pick(h.choose, "address", "", "192.0.2.1", "2001:db8::1")
}

// randomVersion returns a value for a request's Checked field, which is usually the user's current
// Version. If allowZero is true, it often returns 0, which means that no password was checked.
func (h *history) randomVersion(user string, allowZero bool) uint32 {
	u := h.model.user(user)
	if u == nil || h.rarely() {
		return uint32(h.choose("version", 3))
	}
	if allowZero && h.choose("unchecked", 3) == 0 {
		return 0
	}
	return u.Version
}

func (h *history) randomSessionParams() SessionParams {
	params := SessionParams{
		Session: h.uniqueBytes(),
		Key:     h.uniqueBytes(),
		Token:   h.uniqueHash(),
		Client:  pick(h.choose, "client", "", "web", "app"),
		Scope:   pick(h.choose, "scope", "", "chat pay"),
		Agent:   pick(h.choose, "agent", "", "curl"),
		Address: h.randomAddress(),
	}
	if len(h.model.sessions) > 0 && h.rarely() {
		sess := pick(h.choose, "session", h.model.sessions...)
		if h.model.isRetained(sess) { // reuse an ID, as a retry does
			params.Session, params.Token = sess.ID, sess.tokens[0].hash
		}
	}
	return params
}

// randomSession returns an existing session, usually an active one. If there are none, it returns a
// session that the state does not know.
func (h *history) randomSession() *modelSession {
	var alive []*modelSession
	for _, sess := range h.model.sessions {
		if sess.revocation == nil && h.model.isRetained(sess) {
			alive = append(alive, sess)
		}
	}
	switch {
	case len(h.model.sessions) == 0:
		return &modelSession{tokens: []modelToken{{hash: h.uniqueHash()}}}
	case len(alive) == 0 || h.choose("any", 5) == 0:
		return pick(h.choose, "session", h.model.sessions...)
	}
	return pick(h.choose, "session", alive...)
}

// randomRequest returns a request of any kind, and sometimes repeats an earlier one.
func (h *history) randomRequest() Request {
	if h.withApps && h.choose("apps", 2) == 0 {
		return h.appRequest()
	}
	if len(h.requests) > 0 && h.choose("again", 15) == 0 {
		req := pick(h.choose, "which", h.requests...)
		if params := sessionParamsOf(req); params == nil || h.model.session(params.Session) != nil {
			return req
		}
	}
	if req := h.randomResetFollowUp(); req != nil {
		return req
	}
	// The width of each range is the weight of that kind of request, out of 42.
	switch n := h.choose("kind", 42); {
	case n < 12:
		return h.randomRefresh()
	case n < 18:
		return h.randomLogIn()
	case n < 20:
		sess := h.randomSession()
		return &EndSession{
			Session: sess.ID,
			Any:     h.choose("any", 2) == 0,
			By:      pick(h.choose, "by", sess.User, sess.User, "u9"),
			Address: h.randomAddress(),
		}
	case n < 22:
		id := TokenID(h.uniqueBytes())
		if len(h.model.revoked) > 0 && h.rarely() {
			id = h.model.revoked[h.choose("revoked", len(h.model.revoked))].ID
		}
		lifetime := pick(h.choose, "expires", 5*minute, minute, 0, -minute, 61*minute, 10*minute)
		return &RevokeToken{
			ID: id, Expires: h.model.now + lifetime, User: h.randomUser(), By: "admin", Address: h.randomAddress(),
		}
	case n < 27:
		return h.randomLegacyRequest()
	case n < 32:
		return h.randomTOTPRequest()
	case n < 34:
		return h.randomAddReset()
	}
	return h.randomChange()
}

func (h *history) randomRefresh() Request {
	sess := h.randomSession()
	last := len(sess.tokens) - 1
	tokenIndex := pick(h.choose, "token", last, last, last, last, last-1, last-1, last-2, 0)
	tokenIndex = max(0, tokenIndex)
	req := &Refresh{
		Session:    sess.ID,
		Generation: uint32(tokenIndex + 1),
		Token:      sess.tokens[tokenIndex].hash,
		Next:       h.uniqueHash(),
		Agent:      pick(h.choose, "agent", "", "wget"),
		Address:    h.randomAddress(),
	}
	sealed := h.uniqueBytes()
	req.Sealed = sealed[:]
	if h.choose("not current", 12) == 0 {
		req.Token = h.uniqueHash()
	}
	if h.choose("other generation", 20) == 0 {
		req.Generation = uint32(1 + h.choose("generation", 4))
	}
	return req
}

func (h *history) randomLogIn() *LogIn {
	user := h.randomUser()
	req := &LogIn{User: user, Checked: h.randomVersion(user, false), SessionParams: h.randomSessionParams(),
		Rehash: pick(h.choose, "rehash", "", "", "again")}
	u := h.model.user(user)
	if u == nil || u.TOTP.Secret == nil {
		return req
	}
	switch h.choose("factor", 4) {
	case 0:
		if len(u.Recovery) > 0 {
			req.Recovery = pick(h.choose, "recovery", u.Recovery...)
		}
	case 1:
		req.Step = slices.Max(u.usedSteps)
	default:
		req.Step = slices.Max(u.usedSteps) + uint64(h.choose("step", 3))
	}
	return req
}

func (h *history) randomLegacyRequest() Request {
	n := h.choose("token", legacyPoolSize)
	expires := h.model.now + pick(h.choose, "expires", day, day, 20*day, 20*day, -1, 400*day)
	switch h.choose("migration", 8) {
	case 0, 1:
		return &ImportLegacy{By: "admin", Tokens: []LegacyToken{
			{Hash: legacyHash(n), User: h.randomUser(), Expires: expires, Revoked: h.rarely()},
			{Hash: legacyHash((n + 1) % legacyPoolSize), User: h.randomUser(), Expires: expires},
		}}
	case 2:
		return &RevokeLegacy{Hash: legacyHash(n), Expires: pick(h.choose, "expires", 0, expires), By: "admin",
			Address: h.randomAddress()}
	case 3:
		return &SetStage{
			Route: pick(h.choose, "route", routePool...),
			Stage: Stage(h.choose("stage", int(numStages))), By: "admin",
		}
	}
	sealed := h.uniqueBytes()
	return &ExchangeLegacy{Hash: legacyHash(n), Sealed: sealed[:], SessionParams: h.randomSessionParams()}
}

func (h *history) randomTOTPRequest() Request {
	user := h.randomUser()
	u := h.model.user(user)
	switch n := h.choose("factor", 8); {
	case n == 0:
		return &RemoveTOTP{User: user, Checked: h.randomVersion(user, true), By: user, Address: h.randomAddress()}
	case n < 4 || u == nil:
		secret := h.uniqueBytes()
		return &AddTOTP{
			User: user, Checked: h.randomVersion(user, true), Secret: secret[:], By: user,
			Address: h.randomAddress(),
		}
	default:
		req := &ConfirmTOTP{User: user, Secret: u.TOTP.Pending, Step: uint64(1 + h.choose("step", 5)), By: user,
			Address: h.randomAddress()}
		if h.rarely() {
			req.Secret = []byte("another")
		}
		for range h.choose("recovery", 3) {
			req.Recovery = append(req.Recovery, h.uniqueHash())
		}
		return req
	}
}

func (h *history) randomChange() Request {
	user, by, address := h.randomUser(), pick(h.choose, "by", "", "admin"), h.randomAddress()
	keep := SessionID{}
	if sess := h.randomSession(); h.choose("keep", 2) == 0 {
		keep = sess.ID
	}
	password := fmt.Sprintf("p%d", h.choose("password", 100))
	switch h.choose("change", 12) {
	case 0, 1:
		return &SignUp{User: user, Login: "l" + strconv.Itoa(h.choose("login", 4)), Name: "이름", Email: "e@x",
			Password: password, Short: h.rarely(), By: by, Address: address}
	case 2:
		return &EndSessions{User: user, Keep: keep, By: by, Address: address}
	case 3, 4:
		return &SetPassword{
			User: user, Checked: h.randomVersion(user, true), Password: password,
			Short: h.choose("short", 3) == 0, Keep: keep, By: by, Address: address,
		}
	case 5:
		return &Rehash{User: user, Checked: h.randomVersion(user, true), Password: password}
	case 6:
		return &SetDisabled{User: user, Disabled: true, By: by, Address: address}
	case 7, 8:
		return &SetDisabled{User: user, By: by, Address: address}
	case 9:
		groups := pick(h.choose, "groups", nil, []string{"a"}, []string{"admin", "b"})
		return &SetGroups{User: user, Groups: groups, By: by, Address: address}
	case 10:
		return &AddKey{ID: fmt.Sprint("k", h.choose("key", 40)), Alg: "ES256", Public: []byte{1},
			Cache: pick(h.choose, "cache", 0, minute, 10*minute), By: by}
	}
	return &Note{Kind: "log-in-failed", User: user, Address: address, Detail: "비밀번호"}
}

// TestModel compares State with the model on histories that rapid generates.
func TestModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		if err := newHistory(rapidChooser(t), applyCorrectly).run(60); err != nil {
			t.Fatal(err)
		}
	})
}

// TestModelSeeds compares State with the model on longer, seeded histories.
func TestModelSeeds(t *testing.T) {
	for seed := range uint64(testsize.Fewer(60)) {
		if err := newHistory(seededChooser(seed), applyCorrectly).run(400); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
}
