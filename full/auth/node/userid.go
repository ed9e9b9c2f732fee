package node

// This file chooses the IDs of new users. Other services store money and messages under these IDs,
// so an ID must never come to mean another person. Auth cannot know every ID that it has given out,
// because its data may have been restored or lost. It therefore generates them, except in a demo.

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
)

// userID returns the ID for someone who signs up with the given login. In a demo, that is the login
// itself, unless it is reserved or has identified someone else.
func (n *Node) userID(login string) string {
	if n.config.Demo && !isReservedID(login) && n.canBeID(login) {
		return login
	}
	return n.newUserID()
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

// rememberClients records the IDs in CLIENTS, so that SEED cannot give one to a user later. Older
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
