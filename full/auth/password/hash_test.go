package password

import (
	"crypto/sha256"
	"errors"
	"strings"
	"testing"

	"pgregory.net/rapid"

	_ "dongne/full/internal/testsize" // fixes the seed of rapid
)

const cheapRounds = 7 // for tests that check only the logic

// must is for setup that is not expected to fail.
func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func checkVerify(t *testing.T, h *Hasher, stored, password string, want bool) {
	t.Helper()
	if valid, err := h.Verify(stored, password); valid != want || err != nil {
		t.Errorf("Verify(%q, %q) = %v, %v; want %v", stored, password, valid, err, want)
	}
}

var peppers = map[string][]byte{
	"2025": []byte("an old pepper of the service"), "2026": []byte("the pepper of the service"),
}

func TestHashAndVerify(t *testing.T) {
	for _, c := range []Config{{Rounds: cheapRounds}, {Rounds: cheapRounds, Peppers: peppers, Pepper: "2026"}} {
		h := must(New(c))
		for _, password := range []string{
			"", "correct horse", "비밀번호 열다섯 글자는 되게", "\x00\xff", strings.Repeat("x", MaxBytes),
		} {
			stored := must(h.Hash(password))
			checkVerify(t, h, stored, password, true)
			if len(password) < MaxBytes {
				checkVerify(t, h, stored, password+"x", false)
			}
			if again := must(h.Hash(password)); again == stored {
				t.Errorf("Hash(%q) returned %q twice, want different salts", password, again)
			}
			if h.NeedsRehash(stored) {
				t.Errorf("NeedsRehash(%q) = true for a new hash, want false", stored)
			}
		}
	}
}

// Hashes are stored, so their format must never change.
func TestStoredFormatIsStable(t *testing.T) {
	h := must(New(Config{Rounds: 1000, Peppers: peppers, Pepper: "2026"}))
	const wantPrefix = "$dongne1$pbkdf2-sha256$i=1000,p=2026$"
	if stored := must(h.Hash("pass")); !strings.HasPrefix(stored, wantPrefix) {
		t.Errorf("Hash = %s, want the current rounds and pepper in its prefix", stored)
	}
	// Computed with Python's hashlib and hmac.
	checkVerify(t, h, wantPrefix+"c2FsdHNhbHRzYWx0c2FsdA$HQiwJ7od33OX_JeChExlwJutmPPAKLQNIMvmSbmNRSU", "pass", true)
	checkVerify(t, h,
		"$dongne1$pbkdf2-sha256$i=2$c2FsdHNhbHRzYWx0c2FsdA$MUFvslNIaC2mB54ONGUsbzVrRtPjExx7WxH5Mczychk", "pass", true)
}

func TestMalformedHashIsRejected(t *testing.T) {
	h := must(New(Config{Rounds: cheapRounds, Peppers: peppers, Pepper: "2026"}))
	good := must(h.Hash("pass"))
	const saltChars, keyChars = 22, 43 // in base64
	salt := good[len(prefix)+len("i=7,p=2026$"):][:saltChars]
	key := good[len(good)-keyChars:]
	for name, bad := range map[string]string{
		"empty":              "",
		"another version":    strings.Replace(good, "dongne1", "dongne2", 1),
		"another function":   strings.Replace(good, "sha256", "sha512", 1),
		"no rounds":          prefix + "i=$" + salt + "$" + key,
		"zero rounds":        prefix + "i=0$" + salt + "$" + key,
		"negative rounds":    prefix + "i=-7$" + salt + "$" + key,
		"signed rounds":      prefix + "i=+7$" + salt + "$" + key,
		"leading zero":       prefix + "i=07$" + salt + "$" + key,
		"too many rounds":    prefix + "i=10000001$" + salt + "$" + key,
		"far too many":       prefix + "i=99999999999999999999$" + salt + "$" + key,
		"empty pepper":       prefix + "i=7,p=$" + salt + "$" + key,
		"odd pepper":         prefix + "i=7,p=A$" + salt + "$" + key,
		"long pepper":        prefix + "i=7,p=" + strings.Repeat("a", 33) + "$" + salt + "$" + key,
		"another parameter":  prefix + "i=7,q=1$" + salt + "$" + key,
		"two peppers":        prefix + "i=7,p=2026,p=2026$" + salt + "$" + key,
		"short salt":         prefix + "i=7$" + salt[1:] + "$" + key,
		"short key":          prefix + "i=7$" + salt + "$" + key[4:],
		"line break":         prefix + "i=7$" + salt + "$" + key + "\n",
		"line break inside":  prefix + "i=7$" + salt[:4] + "\r\n" + salt[4:] + "$" + key,
		"padding":            prefix + "i=7$" + salt + "==$" + key,
		"the other alphabet": prefix + "i=7$" + salt + "$" + strings.Repeat("+", 43),
		"stray bits":         prefix + "i=7$" + salt[:21] + "B$" + key,
		"one more part":      good + "$",
		"space":              " " + good,
	} {
		if valid, err := h.Verify(bad, "pass"); valid || !errors.Is(err, ErrHash) {
			t.Errorf("%s: Verify(%q) = %v, %v; want ErrHash", name, bad, valid, err)
		}
		if h.NeedsRehash(bad) {
			t.Errorf("%s: NeedsRehash(%q) = true, want false", name, bad)
		}
	}
}

func FuzzParse(f *testing.F) {
	h := must(New(Config{Rounds: cheapRounds, Peppers: peppers, Pepper: "2026"}))
	f.Add(must(h.Hash("pass")))
	f.Add(h.dummyHash)
	f.Add(prefix + "i=7$$")
	f.Fuzz(func(t *testing.T, stored string) {
		if s, ok := parse(stored); ok && s.String() != stored {
			t.Errorf("parse(%q) accepted a non-canonical encoding of %q", stored, s)
		}
	})
}

func TestHashWithFlippedBitIsRejected(t *testing.T) {
	h := must(New(Config{Rounds: cheapRounds}))
	good := must(h.Hash("pass"))
	for i := range len(good) {
		for bit := range 8 {
			bad := []byte(good)
			bad[i] ^= 1 << bit
			if valid, _ := h.Verify(string(bad), "pass"); valid {
				t.Errorf("Verify(%q) = true, want false; the original hash is %q", bad, good)
			}
		}
	}
}

func TestPepperAndRoundsRotation(t *testing.T) {
	unpeppered := must(New(Config{Rounds: cheapRounds}))
	older := must(New(Config{Rounds: cheapRounds, Peppers: peppers, Pepper: "2025"}))
	current := must(New(Config{Rounds: cheapRounds, Peppers: peppers, Pepper: "2026"}))
	for _, stored := range []string{must(unpeppered.Hash("pass")), must(older.Hash("pass"))} {
		checkVerify(t, current, stored, "pass", true)
		checkVerify(t, current, stored, "word", false)
		if !current.NeedsRehash(stored) {
			t.Errorf("NeedsRehash(%q) = false, want true", stored)
		}
	}
	if valid, err := unpeppered.Verify(must(current.Hash("pass")), "pass"); valid || !errors.Is(err, ErrPepper) {
		t.Errorf("Verify without the pepper: %v, %v; want ErrPepper", valid, err)
	}
	moreRounds := must(New(Config{Rounds: cheapRounds + 1}))
	weaker, stronger := must(unpeppered.Hash("pass")), must(moreRounds.Hash("pass"))
	if !moreRounds.NeedsRehash(weaker) || unpeppered.NeedsRehash(stronger) {
		t.Error("NeedsRehash must be true for a hash with fewer rounds, and false for one with more")
	}
}

func TestNewRejectsInvalidConfig(t *testing.T) {
	// Each key is a text that the error must contain.
	for want, c := range map[string]Config{
		"Rounds":  {Rounds: -1},
		"Rounds:": {Rounds: MaxRounds + 1},
		"Pepper:": {Pepper: "none"},
		"Peppers": {Peppers: map[string][]byte{"a": []byte("too short")}},
		`"A"`:     {Peppers: map[string][]byte{"A": make([]byte, MinPepperBytes)}},
	} {
		if _, err := New(c); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("New(%+v): %v; want an error about %s", c, err, want)
		}
	}
}

// A countingHasher counts PBKDF2 rounds instead of running them.
type countingHasher struct {
	*Hasher
	roundsUsed int
}

func newCountingHasher(c Config) *countingHasher {
	s := &countingHasher{Hasher: must(New(c))}
	s.derive = func(password string, salt []byte, rounds int) []byte {
		s.roundsUsed += rounds
		sum := sha256.Sum256([]byte(password + string(salt)))
		return sum[:]
	}
	return s
}

func (s *countingHasher) roundsUsedBy(work func()) int {
	s.roundsUsed = 0
	work()
	return s.roundsUsed
}

// casesWithWrongCost returns the names of the cases in which Verify does not use exactly as many
// rounds as a new hash.
func casesWithWrongCost(s *countingHasher) (names []string) {
	old := newCountingHasher(Config{Rounds: cheapRounds})
	for name, work := range map[string]func(){
		"wrong password": func() {
			s.Verify(must(s.Hash("pass")), "word")
			s.roundsUsed -= s.Hasher.rounds // do not count the call of Hash
		},
		"wrong password, old hash": func() { s.Verify(must(old.Hash("pass")), "word") },
		"unknown user":             func() { s.Verify(s.dummyHash, "word") },
		"correct password": func() {
			s.Verify(must(s.Hash("pass")), "pass")
			s.roundsUsed -= s.Hasher.rounds // do not count the call of Hash
		},
		"unknown user, empty password": func() { s.Verify(s.dummyHash, "") },
	} {
		if got := s.roundsUsedBy(work); got != s.Hasher.rounds {
			names = append(names, name)
		}
	}
	return names
}

// A password in composed form matches a hash of its decomposed form, and vice versa. A hash from an
// older version, which did not normalize, still verifies.
func TestUnicodeFormsAreEquivalent(t *testing.T) {
	h := must(New(Config{Rounds: cheapRounds}))
	const composed, decomposed = "café 동네", "cafe\u0301 \u1103\u1169\u11bc\u1102\u1166"
	for _, chosen := range []string{composed, decomposed} {
		stored := must(h.Hash(chosen))
		checkVerify(t, h, stored, composed, true)
		checkVerify(t, h, stored, decomposed, true)
		checkVerify(t, h, stored, decomposed+"x", false)
	}
	old := hash{rounds: cheapRounds, salt: make([]byte, saltBytes)}
	old.key = derive(decomposed, old.salt, old.rounds)
	checkVerify(t, h, old.String(), decomposed, true)
	s := newCountingHasher(Config{})
	stored := must(s.Hash(composed + "x"))
	knownUserRounds := s.roundsUsedBy(func() { s.Verify(stored, decomposed) })
	unknownUserRounds := s.roundsUsedBy(func() { s.Verify(s.dummyHash, decomposed) })
	if knownUserRounds != unknownUserRounds {
		t.Errorf("Verify used %d rounds for a known user and %d for an unknown one, want the same",
			knownUserRounds, unknownUserRounds)
	}
}

func TestEveryVerificationCostsTheSame(t *testing.T) {
	peppered := newCountingHasher(Config{Peppers: peppers, Pepper: "2026"})
	if names := casesWithWrongCost(peppered); names != nil {
		t.Errorf("Verify used the wrong number of rounds in the cases %q", names)
	}
	// Check that the test can fail, by using a dummy hash that has one round too many.
	mutant := newCountingHasher(Config{})
	mutant.dummyHash = strings.Replace(mutant.dummyHash, "i=600000", "i=600001", 1)
	if names := casesWithWrongCost(mutant); len(names) != 2 {
		t.Errorf("with a dummy hash of the wrong rounds, the failing cases are %q, "+
			"want the two for unknown users", names)
	}
}

func TestLongPasswordIsRejectedWithoutHashing(t *testing.T) {
	s := newCountingHasher(Config{})
	stored := must(s.Hash("pass"))
	for _, long := range []string{strings.Repeat("x", MaxBytes+1), strings.Repeat("x", 1<<20)} {
		rounds := s.roundsUsedBy(func() {
			if _, err := s.Hash(long); !errors.Is(err, ErrTooLong) {
				t.Errorf("Hash(long password) = %v, want ErrTooLong", err)
			}
			if _, err := s.Verify(stored, long); !errors.Is(err, ErrTooLong) {
				t.Errorf("Verify(long password) = %v, want ErrTooLong", err)
			}

		})
		if rounds != 0 {
			t.Errorf("used %d rounds for a password of %d bytes, want 0", rounds, len(long))
		}
	}
}

func TestNoPasswordMatchesDummyHash(t *testing.T) {
	h := must(New(Config{Rounds: 1}))
	rapid.Check(t, func(t *rapid.T) {
		password := rapid.StringN(0, 64, MaxBytes).Draw(t, "password")
		if valid, err := h.Verify(h.dummyHash, password); valid || err != nil {
			t.Errorf("Verify(dummy hash) = %v, %v; want false, nil", valid, err)
		}
	})
}
