package node

import (
	"context"
	"errors"
	"fmt"

	"dongne/auth/realm"
	"dongne/internal/token"
)

// checkKeys makes sure that the keys that there are can be used, and makes one if there is none, or the newest is for another
// algorithm than the configuration says.
func (n *Node) checkKeys(ctx context.Context) error {
	keys := n.published()
	for _, k := range keys {
		if _, err := n.unsealed(k); err != nil {
			return err
		}
	}
	if len(keys) > 0 && keys[len(keys)-1].Alg == string(n.config.Alg) {
		return nil
	}
	_, err := n.RotateKey(ctx, "")
	return err
}

// RotateKey publishes a new key, which signs once every verifier has it, and returns its id. So it does for RS256, if there is one.
func (n *Node) RotateKey(ctx context.Context, by string) (string, error) {
	if n.hasIDKey() {
		if err := n.rotateIDKey(ctx, by); err != nil {
			return "", err
		}
	}
	key, err := token.Generate(n.config.Alg, n.config.Rand)
	if err != nil {
		return "", err
	}
	public := key.Key()
	add := &realm.AddKey{ID: public.ID, Alg: string(public.Alg), Public: must(token.Set{public}.Encode()), By: by}
	return public.ID, n.addKey(ctx, add, must(key.Marshal()))
}

// addKey completes q with the encrypted private key and the cache time, and writes it to the log.
func (n *Node) addKey(ctx context.Context, q *realm.AddKey, private []byte) error {
	q.Sealed = n.sealer.seal("key "+q.ID, private)
	q.Cache = n.config.KeyCache.Milliseconds()
	_, err := n.Do(ctx, q)
	return err
}

// published returns the keys for access tokens that are published now.
func (n *Node) published() (keys []realm.Key) {
	n.Read(func(s *realm.State) { keys = s.Keys(n.config.Now().UnixMilli()) })
	return keys
}

// unsealed returns a key that can sign: an *rsaKey for realm.IDAlg, and otherwise a *token.Private.
func (n *Node) unsealed(k realm.Key) (signer, error) {
	n.keysMu.Lock()
	defer n.keysMu.Unlock()
	if key := n.signers[k.ID]; key != nil {
		return key, nil
	}
	der, err := n.sealer.open("key "+k.ID, k.Sealed)
	if err != nil {
		return nil, err
	}
	var key signer
	if k.Alg == realm.IDAlg {
		key, err = parseRSAKey(der)
	} else {
		key, err = token.ParsePrivate(der)
	}
	if err != nil {
		return nil, fmt.Errorf("auth: key %s: %w", k.ID, err)
	}
	if len(n.signers) >= 2*realm.MaxKeys { // so some of them are retired
		clear(n.signers)
	}
	n.signers[k.ID] = key
	return key, nil
}

// signing returns the key that signs at a time of the log, in milliseconds.
func (n *Node) signing(at int64) (*token.Private, error) {
	var k realm.Key
	var known bool
	n.Read(func(s *realm.State) { k, known = s.SigningKey(at) })
	if !known {
		return nil, errors.New("auth: there is no signing key")
	}
	key, err := n.unsealed(k)
	private, _ := key.(*token.Private)
	return private, err
}

// Keys returns the public keys that are published now.
func (n *Node) Keys() (set token.Set, err error) {
	for _, k := range n.published() {
		one, err := token.ParseSet(k.Public)
		if err != nil {
			return nil, fmt.Errorf("auth: key %s: %w", k.ID, err)
		}
		set = append(set, one...)
	}
	return set, nil
}

// seed makes the users that are to be there from the start.
func (n *Node) seed(ctx context.Context) error {
	q := &realm.Seed{By: "start"}
	for _, s := range n.config.Seeds {
		known := false
		n.Read(func(st *realm.State) { known = !st.IsLoginAvailable(s.Login) || st.Retired(s.Login) }) // or the user has left
		if known {
			continue
		}
		hash, err := n.workers.Hash(ctx, s.Password)
		if err != nil {
			return err
		}
		q.Users = append(q.Users, realm.SeedUser{User: n.userID(s.Login), Login: s.Login,
			Name: s.Name, Email: s.Email, Password: hash, Groups: s.Groups})
	}
	if len(q.Users) == 0 {
		return nil
	}
	_, err := n.Do(ctx, q)
	return err
}
