package realm

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"math"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"dongne/full/internal/testsize"
	"dongne/full/internal/wire"
)

// fillRandomly sets every field of v to a random value, recursively.
func fillRandomly(v reflect.Value, rng *rand.Rand) {
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			fillRandomly(v.Field(i), rng)
		}
	case reflect.Array:
		for i := range v.Len() {
			fillRandomly(v.Index(i), rng)
		}
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1+rng.IntN(3), 3))
		for i := range v.Len() {
			fillRandomly(v.Index(i), rng)
		}
	case reflect.String:
		choose := func(_ string, n int) int { return rng.IntN(n) }
		unit := pick(choose, "", "a", "동", "\x00", "Z9") // the first string is only a label
		v.SetString(strings.Repeat(unit, 1+rng.IntN(5)))
	case reflect.Bool:
		v.SetBool(true)
	case reflect.Int64:
		v.SetInt(rng.Int64N(math.MaxInt64) * int64(1-2*rng.IntN(2)))
	case reflect.Uint8:
		v.SetUint(1 + rng.Uint64N(math.MaxUint8))
	case reflect.Uint32:
		v.SetUint(1 + rng.Uint64N(math.MaxUint32))
	case reflect.Uint64:
		v.SetUint(max(1, rng.Uint64()))
	default:
		panic("a field of kind " + v.Kind().String())
	}
}

const numKinds = kind(len(requestTypes))

// randomRequest returns a request of kind k with a random value in every field.
func randomRequest(k kind, rng *rand.Rand) Request {
	req := emptyRequest(k)
	fillRandomly(reflect.ValueOf(req).Elem(), rng)
	return req
}

// For each kind, the test encodes the zero request, a random request, and random requests that each
// have one field cleared.
func TestEncodeDecodeRoundTrip(t *testing.T) {
	for seed := range uint64(testsize.Fewer(200)) {
		rng := rand.New(rand.NewPCG(seed, 1))
		for k := kind(1); k < numKinds; k++ {
			requests := []Request{emptyRequest(k), randomRequest(k, rng)}
			for field := range reflect.ValueOf(emptyRequest(k)).Elem().NumField() {
				req := randomRequest(k, rng)
				reflect.ValueOf(req).Elem().Field(field).SetZero()
				requests = append(requests, req)
			}
			for _, want := range requests {
				got, err := Decode(must(Encode(want)))
				if diff := cmp.Diff(want, got); err != nil || diff != "" {
					t.Fatalf("seed %d: Decode(Encode(…)): %v, mismatch (-want +got):\n%s", seed, err, diff)
				}
			}
		}
	}
	if emptyRequest(0) != nil || emptyRequest(numKinds) != nil {
		t.Error("emptyRequest returned a request for an invalid kind, want nil")
	}
}

// TestEncodingIsStable pins the encoding of the first 41 kinds of commands, including their kind
// numbers, and the encoding of a snapshot's sections. Existing logs contain these encodings, so the
// expected hash must never change. A new kind needs a test of its own.
func TestEncodingIsStable(t *testing.T) {
	rng, sum := rand.New(rand.NewPCG(3, 1)), sha256.New()
	for k := range kind(41) {
		req := randomRequest(k+1, rng)
		command, err := Encode(req)
		fmt.Fprintf(sum, "%T %x %v", req, command, err)
	}
	sum.Write(populatedState(t).Snapshot())
	if got := hex.EncodeToString(sum.Sum(nil)[:8]); got != "3abf08bf3c9718e7" {
		t.Errorf("the encoding has changed: its hash is %s", got)
	}
}

// Encode accepts a field that is exactly at its limit. It rejects a field that exceeds the limit,
// with an error that names the field.
func TestEncodeLimits(t *testing.T) {
	long := func(n int) string { return strings.Repeat("a", n) }
	for name, c := range map[string]struct {
		atLimit, beyond Request
	}{
		"login": {&SignUp{Login: long(MaxLoginBytes)}, &SignUp{Login: long(MaxLoginBytes + 1)}},
		"password": {&SetPassword{Password: long(MaxPasswordBytes)},
			&SetPassword{Password: long(MaxPasswordBytes + 1)}},
		"agent": {&LogIn{SessionParams: SessionParams{Agent: long(MaxAgentBytes)}},
			&Refresh{Agent: long(MaxAgentBytes + 1)}},
		"sealed": {&Refresh{Sealed: make([]byte, MaxSecretBytes)},
			&Refresh{Sealed: make([]byte, MaxSecretBytes+1)}},
		"groups": {&SetGroups{Groups: make([]string, MaxGroups)},
			&SetGroups{Groups: make([]string, MaxGroups+1)}},
		"tokens": {&ImportLegacy{Tokens: make([]LegacyToken, MaxRows)},
			&ImportLegacy{Tokens: make([]LegacyToken, MaxRows+1)}},
		"detail": {&Note{Detail: long(MaxDetailBytes)}, &Note{Detail: "\xff"}},
	} {
		if command, err := Encode(c.atLimit); err != nil {
			t.Errorf("Encode of %s at its limit: %v", name, err)
		} else if _, err := Decode(command); err != nil {
			t.Errorf("Decode of %s at its limit: %v", name, err)
		}
		if _, err := Encode(c.beyond); err == nil || !strings.Contains(err.Error(), name) {
			t.Errorf("Encode of %s beyond its limit = %v, want an error that names the field", name, err)
		}
	}
}

// The test covers truncated commands, trailing bytes and non-canonical encodings.
func TestDecodeRejectsMalformedCommands(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 1))
	for k := kind(1); k < numKinds; k++ {
		command := must(Encode(randomRequest(k, rng)))
		for n := range command {
			if got, err := Decode(command[:n]); err == nil {
				t.Fatalf("Decode(first %d of %d bytes) = %+v, want an error", n, len(command), got)
			}
		}
		if got, err := Decode(append(slices.Clone(command), 0)); err == nil {
			t.Fatalf("Decode with a trailing byte = %+v, want an error", got)
		}
	}
	rehash := must(Encode(&Rehash{User: "u", Checked: 1, Password: "p"}))
	const setDisabled, importLegacy, note = 9, 15, 20 // the numbers of these kinds
	// A command is the version (1), the kind, and the fields. In the rehash command, the bytes 'u'
	// and 1 are the fields User and Checked. Numbers and lengths are uvarints.
	for name, junk := range map[string][]byte{
		"another version":    {2, note},
		"no kind":            {1, 0},
		"an unknown kind":    {1, byte(numKinds)},
		"a long number":      bytes.Replace(rehash, []byte{'u', 1}, []byte{'u', 0x81, 0}, 1),
		"a number too large": bytes.Replace(rehash, []byte{'u', 1}, []byte{'u', 0xff, 0xff, 0xff, 0xff, 0x1f}, 1),
		"not UTF-8":          bytes.Replace(rehash, []byte{'u'}, []byte{0xff}, 1),
		"a flag of 2":        append([]byte{1, setDisabled, 0}, 2, 0, 0),
		"a length of 2^63":   {1, note, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x7f},
		"a million rows":     {1, importLegacy, 0xc0, 0x84, 0x3d},
		"999 absent rows":    {1, importLegacy, 0xe7, 0x07},
		"endless number":     append([]byte{1, note}, bytes.Repeat([]byte{0xff}, 20)...),
	} {
		if got, err := Decode(junk); err == nil {
			t.Errorf("Decode(%s) = %+v, want an error", name, got)
		}
	}
}

// FuzzDecode checks that Decode never panics, that it accepts only canonical encodings, and that
// applying the decoded request preserves the invariants.
func FuzzDecode(f *testing.F) {
	rng := rand.New(rand.NewPCG(2, 1))
	for k := kind(1); k < numKinds; k++ {
		f.Add(must(Encode(randomRequest(k, rng))))
	}
	for _, req := range raceStart() {
		f.Add(must(Encode(req)))
	}
	f.Fuzz(func(t *testing.T, command []byte) {
		req, err := Decode(command)
		if err != nil {
			return
		}
		again, err := Encode(req)
		if err != nil || !bytes.Equal(again, command) {
			t.Fatalf("Encode(%+v) = %x, %v; want the input %x", req, again, err, command)
		}
		s := raceStartState(t)
		for range 2 {
			s.Apply(s.position, req)
			if err := s.Check(); err != nil {
				t.Fatalf("after %T%+v: %v", req, req, err)
			}
		}
		if err := New().Restore(s.Snapshot()); err != nil {
			t.Fatalf("after %T%+v: Restore: %v", req, req, err)
		}
	})
}

// raceStartState returns the state after the requests of raceStart.
func raceStartState(t testing.TB) *State {
	t.Helper()
	s := New()
	for i, req := range raceStart() {
		if result := s.Apply(positionAt(int64(i)*second), req); result.Code != Done {
			t.Fatalf("Apply(%T) = %v, want Done", req, result.Code)
		}
	}
	return s
}

// populatedState returns a state with data for the snapshot's lists and sections.
func populatedState(t testing.TB) *State {
	t.Helper()
	h := newHistory(seededChooser(1), applyCorrectly)
	if err := h.run(60); err != nil {
		t.Fatal(err)
	}
	s := h.state
	key := sessionNamed("key")
	key.Client = APIKeyClient
	for _, req := range []Request{
		&Seed{Users: []SeedUser{
			{User: "ana", Login: "ana", Name: "아나", Email: "e@x", Password: "p", Groups: []string{"a", "b"}},
		}},
		&AddTOTP{User: "ana", Secret: []byte{1}},
		&ConfirmTOTP{User: "ana", Secret: []byte{1}, Step: 5, Recovery: []Hash{{1}, {2}}},
		&LogIn{User: "ana", Checked: 2, Step: 6, SessionParams: sessionNamed("kept")},
		&LogIn{User: "ana", Checked: 2, Step: 7, SessionParams: sessionNamed("ended")},
		&Refresh{
			Session: sessionNamed("kept").Session, Generation: 1, Token: sessionNamed("kept").Token,
			Next: Hash{3}, Sealed: []byte{4},
		},
		&EndSession{Session: sessionNamed("ended").Session, By: "ana"},
		&RevokeToken{ID: TokenID{5}, Expires: s.now + minute},
		&AddKey{ID: "k", Alg: "ES256", Public: []byte{6}, Sealed: []byte{7}},
		&AddKey{ID: "l", Cache: 9},
		&ImportLegacy{Tokens: []LegacyToken{{Hash: Hash{8}, User: "ana", Expires: s.now + day}}},
		&ExchangeLegacy{Hash: Hash{8}, Sealed: []byte{9}, SessionParams: sessionNamed("legacy")},
		&SetStage{Route: "chat", Stage: StageDual},
		&AddReset{User: "ana", Code: Hash{10}, RemoveTOTP: true},
		&AddAPIKey{User: "ana", Expires: s.now + day, SessionParams: key},
		&PutClient{
			Client: Client{
				ID: "shop", Name: "가게", Secret: Hash{11},
				Redirects: []string{"https://shop.example/back"}, Alg: IDAlg,
			},
		},
		&PutClient{Client: Client{ID: "app", PostLogoutRedirects: []string{"app:/"}, FirstParty: true}},
		&AddGrant{
			Session:   SessionID{12},
			Grant:     Grant{User: "ana", LogIn: sessionNamed("kept").Session, Client: "shop", Scope: "openid"},
			Consented: true,
		},
		&AddGrant{
			Session: SessionID{13},
			Grant:   Grant{User: "ana", LogIn: sessionNamed("kept").Session, Client: "app", Challenge: Hash{14}},
		},
		&AddGrant{
			Session: GrantSession("bound"),
			Grant:   Grant{User: "ana", LogIn: sessionNamed("kept").Session, Client: "shop"},
		},
		&UseBoundGrant{*useGrantRequest("bound", "shop", "bound")},
		&Seed{Users: []SeedUser{{User: "bo", Login: "bo"}}},
		&ChangeUser{User: "ana", Login: "anna", Reserved: 5},
		&RemoveUser{User: "bo", Reserved: 5},
		&Invite{Invitation: Invitation{Code: Hash{18}, Groups: []string{"a"}, By: "ana", Expires: s.now + day}},
		&AddKey{ID: "i", Alg: IDAlg, Public: []byte{15}, Sealed: []byte{16}},
		&AddKey{ID: "j", Alg: IDAlg, Cache: 17},
		&AddCode{ID: Hash{11}, Identity: "tel:+8210", Code: Hash{12}},
		&AddIdentity{User: "ana", Proof: Proof{Hash{11}, Hash{12}}},
		&AddCode{ID: Hash{13}, Sealed: []byte{1}},
	} {
		if result := s.Apply(h.at, req); result.Code != Done {
			t.Fatalf("Apply(%T%+v) = %v, want Done", req, req, result.Code)
		}
	}
	s.limits.events = 30
	s.Apply(h.at, &Note{Kind: "older-ones-are-dropped"})
	return s
}

// This test needs the race detector. Snapshot must not write to the state, because other goroutines
// read the state concurrently.
func TestSnapshotOnlyReads(t *testing.T) {
	s := populatedState(t)
	var snapshots sync.WaitGroup
	for range 2 {
		snapshots.Go(func() { s.Snapshot() })
	}
	snapshots.Wait()
}

// Restore rejects every truncation and every flipped bit, and leaves the state unchanged.
func TestRestoreRejectsDamagedSnapshot(t *testing.T) {
	snapshot := populatedState(t).Snapshot()
	fresh := newTestState()
	empty := fresh.Snapshot()
	wantRejected := func(damage string, position int, damaged []byte) {
		t.Helper()
		if err := fresh.Restore(damaged); err == nil {
			t.Fatalf("Restore accepted a snapshot %s %d", damage, position)
		}
	}
	for n := range snapshot {
		wantRejected("cut at byte", n, snapshot[:n])
	}
	wantRejected("with trailing bytes:", 1, append(slices.Clone(snapshot), 0))
	for bit := range 8 * len(snapshot) {
		damaged := slices.Clone(snapshot)
		damaged[bit/8] ^= 1 << (bit % 8)
		wantRejected("with a flip of bit", bit, damaged)
	}
	if !bytes.Equal(fresh.Snapshot(), empty) {
		t.Fatal("a rejected snapshot changed the state")
	}
	if err := fresh.Restore(snapshot); err != nil || !bytes.Equal(fresh.Snapshot(), snapshot) {
		t.Errorf("Restore(intact snapshot) = %v, want nil and an identical state", err)
	}
}

// The test corrupts one byte of a snapshot and recomputes the checksum. Restore must not panic, and
// any state that it accepts must satisfy the invariants.
func TestRestoreForged(t *testing.T) {
	snapshot := populatedState(t).Snapshot()
	accepted := 0
	for offset := len(snapshotMagic); offset < len(snapshot)-wire.ChecksumBytes; offset++ {
		values := []byte{0, 0x7f, 0xff, snapshot[offset] + 1}
		for i := range testsize.Fewer(len(values)) {
			damaged := slices.Clone(snapshot)
			damaged[offset] = values[(offset+i)%len(values)]
			if restoreForged(t, damaged) {
				accepted++
			}
		}
	}
	if accepted == 0 {
		t.Error("Restore accepted no forged snapshot, so the test probably computes the wrong checksum")
	}
}

// restoreForged replaces the checksum of body with the correct one, and reports whether Restore
// accepts the result.
func restoreForged(t testing.TB, body []byte) bool {
	t.Helper()
	body = body[:max(0, len(body)-wire.ChecksumBytes)]
	s := newTestState()
	if s.Restore(wire.AppendChecksum(slices.Clip(body), 0)) != nil {
		return false
	}
	if err := s.Check(); err != nil {
		t.Fatalf("Restore accepted a state that fails Check: %v", err)
	}
	if err := newTestState().Restore(s.Snapshot()); err != nil {
		t.Fatalf("Restore accepted a state whose own snapshot it rejects: %v", err)
	}
	return true
}

// FuzzRestore restores arbitrary bytes with a correct checksum.
func FuzzRestore(f *testing.F) {
	f.Add(populatedState(f).Snapshot())
	f.Add(New().Snapshot())
	f.Fuzz(func(t *testing.T, snapshot []byte) { restoreForged(t, snapshot) })
}

func TestIDsAndTokensRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var b [16]byte
		copy(b[:], rapid.SliceOfN(rapid.Byte(), 16, 16).Draw(t, "bytes"))
		if got, ok := ParseSession(SessionID(b).String()); !ok || got != b {
			t.Fatalf("ParseSession(%v) = %v, %v; want the same ID, true", SessionID(b), got, ok)
		}
		if got, ok := ParseTokenID(TokenID(b).String()); !ok || got != b {
			t.Fatalf("ParseTokenID(%v) = %v, %v; want the same ID, true", TokenID(b), got, ok)
		}
		generation := rapid.Uint32().Draw(t, "generation")
		token := MakeToken(FamilyKey{1}, b, generation, [16]byte{3})
		got, ok := ParseToken(token.String())
		if !ok || got != token || got.Session() != b || got.Generation() != generation ||
			got.Hash() != HashOf(token.String()) {
			t.Fatalf("ParseToken(%v) = %v, %v; want the same token, true", token, got, ok)
		}
	})
	good := SessionID{9}.String()
	// Each text damages the valid ID in one way: a wrong prefix or length, stray bits in the last
	// character, or a character that is not in base64url.
	for _, text := range []string{
		"", "s_", good[2:], "S_" + good[2:], good + "A", good[:23], good[:23] + "B",
		good[:22] + "\n" + good[23:], good[:22] + "=" + good[23:],
		good[:20] + "\r\n" + good[22:], good[:10] + "+" + good[11:],
	} {
		if id, ok := ParseSession(text); ok {
			t.Errorf("ParseSession(%q) = %v, true; want false", text, id)
		}
	}
}

// IsAuthentic rejects a token with any flipped bit, and a token of another key.
func TestTokenGenuine(t *testing.T) {
	token := MakeToken(FamilyKey{1}, SessionID{2}, 3, [16]byte{4})
	if !token.IsAuthentic(FamilyKey{1}) || token.IsAuthentic(FamilyKey{2}) {
		t.Error("IsAuthentic must be true for the token's key, and false for another key")
	}
	for bit := range 8 * len(token) {
		other := token
		other[bit/8] ^= 1 << (bit % 8)
		if other.IsAuthentic(FamilyKey{1}) {
			t.Errorf("IsAuthentic = true after flipping bit %d, want false", bit)
		}
	}
	// The expected token was computed with another implementation of HMAC-SHA256.
	if want := "dr_AgAAAAAAAAAAAAAAAAAAAAAAAAMEAAAAAAAAAAAAAAAAAAAAGnccA_jOKXUOxtla89c3Rg"; token.String() != want {
		t.Errorf("token is %v, want %s", token, want)
	}
}
