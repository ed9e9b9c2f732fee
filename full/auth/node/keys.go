package node

import (
	"context"
	"errors"
	"fmt"

	"dongne/full/auth/realm"
	"dongne/full/internal/token"
)

// checkKeys fails unless the published keys can be decrypted.
func (n *Node) checkKeys() error {
	for _, k := range n.publishedKeys() {
		if _, err := n.loadSigner(k); err != nil {
			return err
		}
	}
	return nil
}

// ensureSigningKey creates a key if there is none, or if the newest one does not use the configured
// algorithm.
func (n *Node) ensureSigningKey(ctx context.Context) error {
	keys := n.publishedKeys()
	if len(keys) > 0 && keys[len(keys)-1].Alg == string(n.config.Alg) {
		return nil
	}
	_, err := n.RotateKey(ctx, "")
	return err
}

// RotateKey publishes a new key for access tokens and returns its ID. The key is used for signing
// only after all verifiers have had time to fetch it. If there is an RS256 key for ID tokens,
// RotateKey rotates that key too.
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
	add := &realm.AddKey{
		ID:     public.ID,
		Alg:    string(public.Alg),
		Public: must(token.Set{public}.Encode()),
		By:     by,
	}
	return public.ID, n.addKey(ctx, add, must(key.Marshal()))
}

// addKey completes req with the encrypted private key and with the time for which verifiers cache
// keys. It then writes req to the log.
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

// loadSigner decrypts a key and caches it. It returns an *rsaKey for realm.IDAlg, and otherwise a
// *token.Private.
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
	// The realm holds at most MaxKeys keys for access tokens, and as many for ID tokens. Clear the
	// cache when it reaches that total, so that retired keys do not accumulate.
	if len(n.signers) >= 2*realm.MaxKeys {
		clear(n.signers)
	}
	n.signers[k.ID] = key
	return key, nil
}

// signingKey returns the key that signs access tokens at the given log time, in Unix milliseconds.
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
