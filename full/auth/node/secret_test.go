package node

import (
	"bytes"
	"crypto/x509"
	"encoding/base32"
	"encoding/base64"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dongne/full/auth/password"
	"dongne/full/auth/realm"
	"dongne/full/internal/token"
)

// readAllFiles returns the concatenated contents of all files under dir.
func readAllFiles(t *testing.T, dir string) (all []byte) {
	t.Helper()
	err := filepath.WalkDir(dir, func(path string, d os.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		b, err := os.ReadFile(path)
		all = append(all, b...)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// privateKeys returns the node's published signing keys in DER form.
func (s *testNode) privateKeys() (secrets [][]byte) {
	for _, k := range s.publishedKeys() {
		der := must(must(s.loadSigner(k)).(*token.Private).Marshal())
		must(x509.ParsePKCS8PrivateKey(der))
		secrets = append(secrets, der)
	}
	return secrets
}

// enrollSecondFactor gives a user a second factor, and returns its TOTP secret and the recovery
// codes.
func (s *testNode) enrollSecondFactor(user string) (secret []byte, codes []string) {
	e := must(s.EnrollTOTP(s.t.Context(), user, testPassword, fromIP(1)))
	secret = must(base32.StdEncoding.WithPadding(base32.NoPadding).DecodeString(e.Secret))
	return secret, must(s.ConfirmTOTP(s.t.Context(), user, s.totpCode(secret), fromIP(1)))
}

// totpCode returns the code that an authenticator app shows now.
func (s *testNode) totpCode(secret []byte) string {
	return password.TOTPCode(secret, password.TOTPStep(s.clock.now()))
}

// joseHeader returns the decoded header of a token.
func joseHeader(raw string) string {
	head, _, _ := strings.Cut(raw, ".")
	return string(must(base64.RawURLEncoding.DecodeString(head)))
}

// Passwords and tokens are never stored in plain text. Private keys and TOTP secrets are stored in
// plain text only if AUTH_KEY is unset. The run without AUTH_KEY also shows that searching the
// files can find a secret that is there.
func TestSecretsAtRest(t *testing.T) {
	for _, key := range []string{"", "a key of thirty-two bytes or more"} {
		s := openTestNode(t, func(c *Config) {
			if key != "" {
				c.Secret = []byte(key)
			}
		})
		p := s.logIn(ana)
		next := s.rotate(p.Refresh)
		totp, codes := s.enrollSecondFactor("bo")
		must(s.RotateKey(t.Context(), "root"))
		nodeSecrets := append(s.privateKeys(), totp)
		s.close() // stores a snapshot too
		all := readAllFiles(t, s.config.Dir)
		if !bytes.Contains(all, []byte(ana)) {
			t.Fatal("the stored files do not contain the login, so this test cannot find secrets in them")
		}
		for i, secret := range nodeSecrets {
			if found := bytes.Contains(all, secret); found != (key == "") {
				t.Errorf("AUTH_KEY %q: secret %d is stored in plain text = %v, want that only without a key",
					key, i, found)
			}
		}
		neverStored := map[string][]byte{
			"password":                 []byte(testPassword),
			"key":                      []byte("a key of thirty-two bytes or more"),
			"recovery code":            []byte(codes[0]),
			"access token":             []byte(p.Access),
			"access token's signature": []byte(p.Access[strings.LastIndex(p.Access, "."):]),
		}
		for _, text := range []string{p.Refresh, next.Refresh} {
			raw, ok := realm.ParseToken(text)
			if !ok {
				t.Fatalf("ParseToken(%q) = false, want true", text)
			}
			neverStored["refresh token "+text[:12]] = []byte(text)
			neverStored["raw refresh token "+text[:12]] = raw[20:36] // the token's random bytes
		}
		for label, secret := range neverStored {
			if bytes.Contains(all, secret) {
				t.Errorf("AUTH_KEY %q: the %s is in the log", key, label)
			}
		}
	}
}

// With a missing or wrong key, Open fails with an error that names the AUTH_KEY setting.
func TestOpenFailsWithWrongAuthKey(t *testing.T) {
	correctKey := []byte("the right key, which is long enough")
	s := openTestNode(t, func(c *Config) { c.Secret = correctKey })
	p := s.logIn(ana)
	for _, wrong := range [][]byte{nil, []byte("another key, which is long enough too")} {
		s.config.Secret = wrong
		s.wantOpenError("AUTH_KEY")
	}
	s.config.Secret = correctKey
	s.reopen()
	s.wantValid("with the right key", p.Access, true)
}

// A login rehashes the password with the current pepper. If the pepper of the stored hash is no
// longer configured, the login fails with ErrPepper.
func TestLoginRehashesWithCurrentPepper(t *testing.T) {
	s := openTestNode(t, nil)
	first := map[string][]byte{"p1": []byte("a pepper of enough bytes")}
	s.config.Hasher = password.Config{Rounds: rounds, Peppers: first, Pepper: "p1"}
	s.restart()

	before := s.User(ana).Password
	s.logIn(ana)
	if after := s.User(ana).Password; before == after || !strings.Contains(after, "p=p1") {
		t.Errorf("hash after the login = %q, want a new one with pepper p1", after)
	}
	s.config.Hasher.Pepper = "p2"
	s.config.Hasher.Peppers = map[string][]byte{"p1": first["p1"], "p2": []byte("another pepper, long enough")}
	s.restart()
	s.logIn(ana)
	if after := s.User(ana).Password; !strings.Contains(after, "p=p2") {
		t.Errorf("hash after the login = %q, want one with pepper p2", after)
	}
	s.logIn(ana)
	s.config.Hasher = password.Config{Rounds: rounds, Peppers: first, Pepper: "p1"}
	s.restart()
	wantError(t, "a log-in whose pepper is gone", s.tryLogIn(ana, testPassword, 1), password.ErrPepper)
	s.logIn("bo")
	s.config.Hasher.Peppers = map[string][]byte{"p1": []byte("short")}
	s.wantOpenError("PEPPERS")
}

// A new key is published before it is used for signing. The old key stays published until the last
// token that it signed has expired.
func TestKeyRotation(t *testing.T) {
	for _, alg := range []token.Alg{token.ES256, token.EdDSA} {
		s := openTestNode(t, func(c *Config) { c.Alg = alg })
		kids := func() (ids []string) {
			for _, k := range must(s.Keys()) {
				ids = append(ids, k.ID)
			}
			return ids
		}
		// signingKeyID returns the ID of the published key that signed p.
		signingKeyID := func(p Pair) string {
			for _, k := range must(s.Keys()) {
				if strings.Contains(joseHeader(p.Access), k.ID) {
					return k.ID
				}
			}
			t.Fatalf("no published key signed %s", joseHeader(p.Access))
			return ""
		}
		old := s.logIn(ana)
		first := signingKeyID(old)
		second, err := s.RotateKey(t.Context(), "root")
		if err != nil || len(kids()) != 2 {
			t.Fatalf("RotateKey = %v and the keys are %v, want nil and two keys", err, kids())
		}
		s.clock.advance(s.config.KeyCache - time.Millisecond)
		last := s.logIn(ana)
		if signingKeyID(last) != first {
			t.Error("the new key was used for signing before KeyCache had passed, want the old key")
		}
		s.clock.advance(time.Millisecond)
		if signingKeyID(s.logIn(ana)) != second {
			t.Error("the new key does not sign after the verifiers' cache has expired")
		}
		s.clock.advance(realm.AccessLife - 2*time.Second) // token times are whole seconds
		s.wantValid("the old key's last token", last.Access, true)
		s.clock.advance(realm.Skew + 2*time.Second)
		if got := kids(); len(got) != 1 || got[0] != second {
			t.Errorf("after the old key's last token has expired, the keys are %v, want only %s", got, second)
		}
		s.wantValid("the old key's last token, after its expiry", last.Access, false)
		if signingKeyID(s.logIn(ana)) != second {
			t.Error("after the old key has expired, a token was not signed with the new key")
		}
	}
}
