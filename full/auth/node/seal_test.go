package node

import (
	"bytes"
	"encoding/base32"
	"errors"
	"testing"
	"time"

	"dongne/full/auth/realm"
)

var laterKey = []byte("a key of thirty-two bytes or more")

// logInWithCode logs a user in with their password and a TOTP code or a recovery code.
func (s *testNode) logInWithCode(user, code string) error {
	_, err := s.LogIn(s.t.Context(), LogIn{Login: user, Password: testPassword, Code: code}, fromIP(1))
	return err
}

func TestFirstAuthKeySealsStoredSecrets(t *testing.T) {
	s := openTestNode(t, nil)
	before := s.logIn(ana)
	active, codes := s.enrollSecondFactor("bo")
	if err := s.logInWithCode("bo", codes[0]); err != nil {
		t.Fatal(err)
	}
	pending := map[string][]byte{}
	for _, user := range []string{"bo", "root"} {
		text := must(s.EnrollTOTP(t.Context(), user, testPassword, fromIP(1))).Secret
		pending[user] = must(base32.StdEncoding.WithPadding(base32.NoPadding).DecodeString(text))
	}
	oldKey := s.publishedKeys()[0]

	s.config.Secret = laterKey
	s.restart()
	files := readAllFiles(t, s.config.Dir) // as a backup would
	for _, secret := range [][]byte{active, pending["bo"], pending["root"], s.privateKeys()[1]} {
		if bytes.Contains(files, secret) {
			t.Errorf("the files contain the secret %x after the start with a key", secret)
		}
	}
	s.wantValid("a token from before the key", before.Access, true)
	if s.logInWithCode("bo", s.totpCode(active)) == nil || s.logInWithCode("bo", codes[0]) == nil {
		t.Error("a used code is valid again")
	}

	s.restart()
	if keys := s.publishedKeys(); len(keys) != 2 {
		t.Errorf("after a second start, there are %d keys, want the old and one new key", len(keys))
	}
	s.clock.advance(s.config.KeyCache + realm.AccessLife + realm.Skew + time.Second)
	if keys := s.publishedKeys(); len(keys) != 1 || keys[0].ID == oldKey.ID {
		t.Errorf("the published keys are %v, want only the new one", keys)
	}
	err := errors.Join(s.logInWithCode("bo", s.totpCode(active)), s.logInWithCode("bo", codes[1]))
	if err != nil {
		t.Errorf("the second factor no longer works: %v", err)
	}
	for user, secret := range pending {
		if _, err := s.ConfirmTOTP(t.Context(), user, s.totpCode(secret), fromIP(1)); err != nil {
			t.Errorf("%s cannot finish the setup from before the key: %v", user, err)
		}
	}
	s.config.Secret = nil
	s.wantOpenError("AUTH_KEY")
}

// Earlier releases encrypted only new secrets, so the signing key does not reveal a wrong AUTH_KEY.
func TestWrongKeySealsNothing(t *testing.T) {
	s := openTestNode(t, nil)
	s.sealer = newSealer(laterKey)
	secret, _ := s.enrollSecondFactor("bo")
	s.config.Secret = []byte("another key, which is long enough too")
	s.wantOpenError("AUTH_KEY")

	s.config.Secret = laterKey
	s.reopen()
	s.clock.advance(time.Minute)
	if err := s.logInWithCode("bo", s.totpCode(secret)); err != nil {
		t.Errorf("the login with the right key failed: %v", err)
	}
}

// On a shared store, another process may accept a code between the read and the write.
func TestSealingDoesNotReviveUsedCode(t *testing.T) {
	s := openTestNode(t, nil)
	_, codes := s.enrollSecondFactor("bo")
	stale := s.User("bo")
	if err := s.logInWithCode("bo", codes[0]); err != nil {
		t.Fatal(err)
	}
	s.sealer = newSealer(laterKey)
	wantError(t, "sealing a stale copy", s.sealActiveTOTP(t.Context(), stale), ErrRightsLost)
}
