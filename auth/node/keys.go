package node

import (
	"context"
	"errors"
	"fmt"

	"dongne/auth/realm"
	"dongne/internal/token"
)

// ensureSigningKey makes sure that the keys that there are can be used, and makes one if there is none, or the newest is for another
// algorithm than the configuration says.
func (n *Node) ensureSigningKey(ctx context.Context) error {
	keys := n.publishedKeys()
	for _, k := range keys {
		if _, err := n.loadSigner(k); err != nil {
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
func (n *Node) addKey(ctx context.Context, req *realm.AddKey, private []byte) error {
	req.Sealed = n.sealer.seal("key "+req.ID, private)
	req.Cache = n.config.KeyCache.Milliseconds()
	_, err := n.Do(ctx, req)
	return err
}

// publishedKeys returns the keys for access tokens that are published now.
func (n *Node) publishedKeys() (keys []realm.Key) {
	n.Read(func(s *realm.State) { keys = s.Keys(n.config.Now().UnixMilli()) })
	return keys
}

// loadSigner returns a key that can sign: an *rsaKey for realm.IDAlg, and otherwise a *token.Private.
func (n *Node) loadSigner(k realm.Key) (signer, error) {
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

// signingKey returns the key that signs at a time of the log, in milliseconds.
func (n *Node) signingKey(at int64) (*token.Private, error) {
	var k realm.Key
	var known bool
	n.Read(func(s *realm.State) { k, known = s.SigningKey(at) })
	if !known {
		return nil, errors.New("auth: there is no signing key")
	}
	key, err := n.loadSigner(k)
	private, _ := key.(*token.Private)
	return private, err
}

// Keys returns the public keys that are published now.
func (n *Node) Keys() (set token.Set, err error) {
	for _, k := range n.publishedKeys() {
		keySet, err := token.ParseSet(k.Public)
		if err != nil {
			return nil, fmt.Errorf("auth: key %s: %w", k.ID, err)
		}
		set = append(set, keySet...)
	}
	return set, nil
}

// createSeedUsers makes the users that are to be there from the start.
func (n *Node) createSeedUsers(ctx context.Context) error {
	req := &realm.Seed{By: "start"}
	for _, s := range n.config.Seeds {
		exists := false
		n.Read(func(st *realm.State) { exists = !st.IsLoginAvailable(s.Login) || st.Retired(s.Login) }) // or the user has left
		if exists {
			continue
		}
		hash, err := n.workers.Hash(ctx, s.Password)
		if err != nil {
			return err
		}
		req.Users = append(req.Users, realm.SeedUser{User: n.userID(s.Login), Login: s.Login,
			Name: s.Name, Email: s.Email, Password: hash, Groups: s.Groups})
	}
	if len(req.Users) == 0 {
		return nil
	}
	_, err := n.Do(ctx, req)
	return err
}
