package node

// This file chooses the IDs of new users. Other services store money and messages under these IDs,
// so an ID must never come to mean another person. A login becomes the ID only as long as auth knows
// every ID that it has given out.
//
// The facts behind that decision are settings of the store, and not entries of the log. They can
// therefore be written while the log cannot be opened, and older releases ignore them.

import (
	"context"
	"encoding/base32"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"

	"dongne/full/auth/realm"
	"dongne/full/internal/disk"
	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/store"
)

// UserIDs is the setting USER_IDS, which decides whether a new user's login becomes their ID.
type UserIDs string

// The values of USER_IDS besides the default, "login".
const (
	UserIDsGenerated        UserIDs = "generated"
	UserIDsGeneratedIfEmpty UserIDs = "generated-if-empty" // an empty auth has lost its users
)

// userID returns the ID for someone who signs up with the given login. That is the login itself,
// unless it is reserved or might have identified someone else.
func (n *Node) userID(ctx context.Context, login string) (string, error) {
	if n.config.UserIDs == UserIDsGenerated || isReservedID(login) || !n.canBeID(login) {
		return n.newUserID(), nil
	}
	ctx, cancel := context.WithTimeout(ctx, n.config.WriteTimeout)
	defer cancel()
	for _, name := range []string{store.LostUsersSetting, settingFor("client", login)} {
		value, err := n.store.ReadSetting(ctx, name)
		if err != nil {
			return "", &sharedlog.Error{Outcome: sharedlog.NotApplied, Err: err}
		}
		if value != "" {
			return n.newUserID(), nil
		}
	}
	return login, nil
}

// isReservedID reports whether only SEED can give an ID to a user.
func isReservedID(id string) bool {
	id = strings.ToLower(id)
	return id == "admin" || id == "system" || id == "support" || strings.HasPrefix(id, "dongne-")
}

// canBeID reports whether a login is public and valid as an ID, and is not the ID of a current
// client or a deleted user. It must not be confusable either, which covers providers' usernames.
func (n *Node) canBeID(login string) bool {
	taken := false
	n.Read(func(s *realm.State) { taken = n.findClient(s, login).App.ID != "" || s.Retired(login) })
	taken = taken || n.isLoginConfusable(login, "")
	return !taken && realm.IsPublicLogin(login) && realm.ValidUser(login) == nil
}

// newUserID returns a random user ID that sorts by time.
func (n *Node) newUserID() string {
	var id [12]byte // a timestamp of 6 bytes, and 6 random bytes
	binary.BigEndian.PutUint64(id[:], uint64(n.config.Now().UnixMilli())<<16)
	n.random(id[6:])
	encoding := base32.HexEncoding.WithPadding(base32.NoPadding)
	return realm.GeneratedIDPrefix + strings.ToLower(encoding.EncodeToString(id[:]))
}

// settingFor returns the name of a setting about an ID or a login, which may have characters that
// such a name cannot have.
func settingFor(kind, key string) string {
	hash := realm.HashOf(key)
	return fmt.Sprintf("%s-%x", kind, hash[:16])
}

// remember stores a setting at startup unless it has a value, and returns its value. A full store
// is not an error, because auth must still verify tokens. The next start tries again.
func (n *Node) remember(ctx context.Context, name, value string) (string, error) {
	stored, err := n.store.ReadSetting(ctx, name)
	if err == nil && stored == "" {
		stored, err = n.store.Setting(ctx, name, value)
	}
	if disk.IsFull(err) || errors.Is(err, sharedlog.ErrFull) {
		return value, nil
	}
	return stored, err
}

// rememberClients records the IDs in CLIENTS, so that no user gets one after it is removed. Older
// releases did not do that, so it also records every service that has a token in the audit trail.
func (n *Node) rememberClients(ctx context.Context) error {
	var ids []string
	for _, c := range n.config.Clients {
		ids = append(ids, c.ID)
	}
	n.Read(func(s *realm.State) {
		for _, e := range s.EventsBefore(0, realm.Filter{Kind: serviceTokenEvent}, realm.MaxEvents) {
			ids = append(ids, e.By)
		}
	})
	slices.Sort(ids)
	for _, id := range slices.DeleteFunc(slices.Compact(ids), isReservedID) {
		if _, err := n.remember(ctx, settingFor("client", id), id); err != nil {
			return err
		}
	}
	return nil
}

// record stores a setting within the time limit of a write.
func (n *Node) record(ctx context.Context, name, value string) error {
	ctx, cancel := context.WithTimeout(ctx, n.config.WriteTimeout)
	defer cancel()
	if err := n.store.Record(ctx, name, value); err != nil {
		return &sharedlog.Error{Outcome: sharedlog.NotApplied, Err: err}
	}
	return nil
}

const lostUsersMessage = "auth may have lost users, so new users get generated IDs"

// recordLoss makes all processes generate the IDs of new users from now on.
func (n *Node) recordLoss(ctx context.Context, reason string) error {
	if err := n.record(ctx, store.LostUsersSetting, reason); err != nil {
		return fmt.Errorf("cannot record that %s; set USER_IDS=generated: %w", reason, err)
	}
	n.config.Logger.Warn(lostUsersMessage, "reason", reason)
	return nil
}

// recordLostWrites calls recordLoss if err means that the store has lost writes, because the
// operator must delete the evidence before auth starts again.
func (n *Node) recordLostWrites(err error) error {
	if !errors.Is(err, sharedlog.ErrAhead) || n.lostWritesRecorded.Load() {
		return nil
	}
	err = n.recordLoss(context.Background(), "the store lost writes")
	n.lostWritesRecorded.Store(err == nil)
	return err
}

// checkHistory records a loss if auth is unexpectedly empty, and logs any earlier loss. It must run
// before the first write.
func (n *Node) checkHistory(ctx context.Context) error {
	isEmpty := false
	n.Read(func(s *realm.State) { isEmpty = s.Position().Slot == 0 })
	if isEmpty && n.config.UserIDs == UserIDsGeneratedIfEmpty {
		return n.recordLoss(ctx, "auth started without data, although other services had data")
	}
	reason, err := n.store.ReadSetting(ctx, store.LostUsersSetting)
	if reason != "" && n.config.UserIDs != UserIDsGenerated {
		n.config.Logger.Warn(lostUsersMessage, "reason", reason)
	}
	return err
}

// CheckFollower records a loss if a service has seen an event that auth no longer has. The caller
// must have called CatchUp.
func (n *Node) CheckFollower(ctx context.Context, client string, seen realm.AuditPosition) error {
	lost := false
	n.Read(func(s *realm.State) { lost = s.HasLost(seen) })
	if !lost {
		return nil
	}
	return n.recordLoss(ctx, "the service "+client+" had seen events that auth does not have")
}
