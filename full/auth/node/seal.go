package node

// This file encrypts the secrets that were stored without AUTH_KEY.

import (
	"context"
	"errors"
	"reflect"
	"slices"
	"sync"

	"dongne/full/auth/realm"
)

// sealBatchUsers is the number of users who are handled concurrently, so that they share writes.
const sealBatchUsers = 256

// sealSecrets encrypts all TOTP secrets that are stored in plaintext. It replaces such signing keys
// instead, because older backups would still reveal them. The old keys retire as after any rotation.
func (n *Node) sealSecrets(ctx context.Context) error {
	if n.config.Secret == nil {
		return nil
	}
	var users []realm.User
	var hasPlaintextKey bool
	n.Read(func(s *realm.State) {
		users = s.UsersWithTOTP()
		now := n.config.Now().UnixMilli()
		hasPlaintextKey = endsWithPlaintext(s.Keys(now)) || endsWithPlaintext(s.IDKeys(now))
	})
	unsealed := slices.DeleteFunc(slices.Clone(users), func(u realm.User) bool {
		return !isPlaintext(u.TOTP.Secret) && !isPlaintext(u.TOTP.Pending)
	})
	if len(unsealed) == 0 && !hasPlaintextKey {
		return nil
	}
	if err := n.checkSealedTOTP(users); err != nil {
		return err
	}
	n.config.Logger.Info("encrypting the stored secrets with AUTH_KEY", "users", len(unsealed))
	// The key comes first. If the start is interrupted, it shows the next one a different AUTH_KEY.
	if hasPlaintextKey {
		if _, err := n.RotateKey(ctx, "start"); err != nil {
			return err
		}
	}
	for batch := range slices.Chunk(unsealed, sealBatchUsers) {
		errs := make([]error, len(batch))
		var wg sync.WaitGroup
		for i, u := range batch {
			wg.Go(func() { errs[i] = n.sealTOTP(ctx, u.ID) })
		}
		wg.Wait()
		if err := errors.Join(errs...); err != nil {
			return err
		}
	}
	return n.erasePlaintext(ctx)
}

func endsWithPlaintext(keys []realm.Key) bool {
	return len(keys) > 0 && isPlaintext(keys[len(keys)-1].Sealed)
}

// checkSealedTOTP fails if some TOTP secrets are encrypted, and AUTH_KEY decrypts none of them. The
// signing keys can be older than AUTH_KEY, so they do not always reveal a wrong one.
func (n *Node) checkSealedTOTP(users []realm.User) (err error) {
	for _, u := range users {
		if u.TOTP.Secret == nil || isPlaintext(u.TOTP.Secret) {
			continue
		}
		_, err = n.sealer.open("totp "+u.ID, u.TOTP.Secret)
		if err == nil {
			return nil
		}
	}
	return err
}

// sealTOTP sets up a user's second factor again, with the same secret and recovery codes. A secret
// that awaits confirmation stays pending. It starts over if another process changes the user.
func (n *Node) sealTOTP(ctx context.Context, id string) error {
	for {
		u := n.User(id)
		var err error
		switch {
		case isPlaintext(u.TOTP.Secret):
			err = n.sealActiveTOTP(ctx, u)
		case isPlaintext(u.TOTP.Pending):
			add := &realm.AddTOTP{User: id, Secret: n.sealAgain(id, u.TOTP.Pending), By: "start"}
			_, err = n.Do(ifUnchanged(ctx, u), add)
		default:
			return nil
		}
		if err != nil && !errors.Is(err, ErrRightsLost) {
			return err
		}
	}
}

func (n *Node) sealActiveTOTP(ctx context.Context, u realm.User) error {
	pending := u.TOTP.Pending
	sealed := n.sealAgain(u.ID, u.TOTP.Secret)
	_, err := n.Do(ifUnchanged(ctx, u), &realm.AddTOTP{User: u.ID, Secret: sealed, By: "start"})
	if err != nil {
		return err
	}
	u.TOTP.Pending = sealed
	_, err = n.Do(ifUnchanged(ctx, u), &realm.ConfirmTOTP{
		User:     u.ID,
		Secret:   sealed,
		Step:     u.TOTP.Step,
		Recovery: u.Recovery,
		By:       "start",
	})
	if err != nil || pending == nil {
		return err
	}
	_, err = n.Do(ctx, &realm.AddTOTP{User: u.ID, Secret: n.sealAgain(u.ID, pending), By: "start"})
	return IgnoreRejection(err, realm.UserUnknown)
}

// sealAgain returns a user's stored TOTP secret in its encrypted form.
func (n *Node) sealAgain(user string, stored []byte) []byte {
	if !isPlaintext(stored) {
		return stored
	}
	return n.sealer.seal("totp "+user, stored[1:])
}

// ifUnchanged returns a context with which a request fails with ErrRightsLost unless the user's
// second factor is as in u. Otherwise a code that was just used could become valid again.
func ifUnchanged(ctx context.Context, u realm.User) context.Context {
	allows := func(s *realm.State) bool {
		current, _ := s.User(u.ID)
		return reflect.DeepEqual(current.TOTP, u.TOTP) && slices.Equal(current.Recovery, u.Recovery)
	}
	return context.WithValue(ctx, guardKey{}, &realm.Guard{User: u.ID, Allows: allows})
}

// erasePlaintext deletes the old entries of a log in files, so that the next backup lacks them. The
// first pass starts a new file, and the second deletes the old one. A shared store needs up to an
// hour, as for any deleted data.
func (n *Node) erasePlaintext(ctx context.Context) error {
	if err := n.log.Compact(ctx); err != nil {
		return err
	}
	if _, err := n.Do(ctx, &realm.Note{Kind: "secrets-sealed", By: "start"}); err != nil {
		return err
	}
	return n.log.Compact(ctx)
}
