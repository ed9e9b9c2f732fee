package node

import (
	"cmp"
	"context"
	"fmt"

	"dongne/full/auth/realm"
)

// createSeedUsers creates the users in SEED that have never existed.
func (n *Node) createSeedUsers(ctx context.Context) error {
	req := &realm.Seed{By: "start"}
	for _, s := range n.config.Seeds {
		id, err := n.seedID(ctx, s)
		if err != nil {
			return err
		}
		var existed, isLoginFree bool
		n.Read(func(st *realm.State) {
			_, exists := st.User(id)
			existed = exists || st.Retired(id)
			isLoginFree = st.IsLoginAvailable(s.Login)
		})
		if !existed && !isLoginFree && s.ID != "" {
			return fmt.Errorf("cannot create the user %q, because the login %q is taken or reserved; "+
				"choose another login", s.ID, s.Login)
		}
		if existed && s.ID != "" && n.User(id).Login != s.Login {
			n.config.Logger.Warn("a user in SEED is skipped, because the ID has another login or was deleted",
				"id", id)
		}
		if existed || !isLoginFree {
			continue
		}
		n.config.Logger.Info("creating a user from SEED", "id", id)
		hash, err := n.hashWorkers.Hash(ctx, s.Password)
		if err != nil {
			return err
		}
		req.Users = append(req.Users, realm.SeedUser{
			User:     id,
			Login:    s.Login,
			Name:     s.Name,
			Email:    s.Email,
			Password: hash,
			Groups:   s.Groups,
		})
	}
	if len(req.Users) == 0 {
		return nil
	}
	_, err := n.Do(ctx, req)
	return err
}

// seedID returns the ID of an entry of SEED. It stores a generated ID, so that the entry still means
// the same user after they were renamed or deleted.
func (n *Node) seedID(ctx context.Context, s Seed) (string, error) {
	id := cmp.Or(s.ID, s.Login)
	var holder realm.User
	var existed bool
	n.Read(func(st *realm.State) {
		holder, _ = st.UserByLogin(s.Login)
		_, exists := st.User(id)
		existed = exists || st.Retired(id)
	})
	if existed {
		return id, nil
	}
	formerClient, err := n.store.ReadSetting(ctx, settingFor("client", id))
	_, isClient := n.clients[id]
	switch {
	case err != nil:
		return "", err
	case s.ID != "" && (isClient || formerClient != ""):
		return "", fmt.Errorf("%q is or was the ID of a client; choose another id", id)
	case s.ID != "" || formerClient == "" && n.canBeID(id):
		return id, nil
	}
	return n.remember(ctx, settingFor("seed", s.Login), cmp.Or(holder.ID, n.newUserID()))
}
