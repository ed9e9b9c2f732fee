package node

import (
	"context"
	"encoding/json"
	"fmt"
	"os"

	"dongne/full/auth/realm"
	"dongne/full/internal/authsetup"
)

// removeSamplePasswords locks out the sample users that a gateway created before data had the mark
// of a demo. It printed their passwords, so they are no secret. A user who has changed theirs is
// not affected. The check is repeated at every start, because a restore can bring the passwords back.
func (n *Node) removeSamplePasswords(ctx context.Context) error {
	path := authsetup.FindLogins(n.config.Dir)
	if n.config.Demo || path == "" {
		return nil
	}
	data, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	var samples []Seed
	if err := json.Unmarshal(data, &samples); err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	for _, sample := range samples {
		// The user may have been renamed, and may have got a generated ID.
		id, err := n.seedID(ctx, sample)
		if err != nil {
			return err
		}
		if err := n.removePassword(ctx, n.User(id), sample.Password); err != nil {
			return err
		}
	}
	return nil
}

// removePassword removes a user's password if it is the given one, and revokes their sessions.
func (n *Node) removePassword(ctx context.Context, u realm.User, password string) error {
	if u.Password == "" {
		return nil
	}
	matches, err := n.hashWorkers.Verify(ctx, u.Password, password)
	if err != nil || !matches {
		return err
	}
	n.config.Logger.Warn("removing the printed password of a sample user; "+
		"if you have no other administrator, add one with a new login to SEED", "user", u.ID)
	_, err = n.Do(ctx, &realm.SetPassword{User: u.ID, Checked: u.Version, By: "start"})
	return IgnoreRejection(err, realm.Stale, realm.UserUnknown)
}
