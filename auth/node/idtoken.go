package node

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"slices"
	"strings"
	"sync"
	"time"

	"dongne/auth/realm"
)

// idKeys are the keys for RS256 that were unsealed, by kid.
type idKeys struct{ known sync.Map }

// signer signs ID tokens.
type signer interface {
	SignAs(typ string, claims []byte) (string, error)
}

// idToken tells a client who has logged in, and when (OpenID Connect Core, section 2). One that comes with a refreshed session says neither
// when nor for which nonce (section 12.2).
func (n *Node) idToken(app *realm.Client, u *realm.User, scope []string, result realm.Result, g *realm.Grant, loggedIn int64) (string, error) {
	issued := time.UnixMilli(min(result.At, n.config.Now().UnixMilli()))
	claims := n.Known(u, scope)
	claims["iss"], claims["aud"], claims["sid"] = n.config.Issuer, app.ID, result.Session.String()
	claims["iat"], claims["exp"] = issued.Unix(), issued.Add(realm.AccessLife).Unix()
	if g != nil {
		claims["auth_time"] = loggedIn / 1000
		if g.Nonce != "" {
			claims["nonce"] = g.Nonce
		}
	}
	text, err := json.Marshal(claims)
	if err != nil {
		return "", err
	}
	key, err := n.signerFor(cmp.Or(app.Alg, realm.IDAlg), result.At)
	if err != nil {
		return "", err
	}
	return key.SignAs("JWT", text)
}

// signerFor returns the key that signs ID tokens with an algorithm at a time of the log.
func (n *Node) signerFor(alg string, at int64) (signer, error) {
	if alg != realm.IDAlg {
		return n.signing(at)
	}
	var k realm.Key
	n.read(func(s *realm.State) { k, _ = s.SigningID(at) })
	return n.idKey(k)
}

func (n *Node) idKey(k realm.Key) (*Key, error) {
	if known, ok := n.idKeys.known.Load(k.ID); ok {
		return known.(*Key), nil
	}
	der, err := n.sealer.open("key "+k.ID, k.Sealed)
	if err != nil {
		return nil, err
	}
	key, err := Parse(der)
	if err == nil {
		n.idKeys.known.Store(k.ID, key)
	}
	return key, err
}

// makeIDKey makes the first key for RS256, unless there is one. It takes longer than the others, and who has no client needs none.
func (n *Node) makeIDKey(ctx context.Context) error {
	known := false
	n.read(func(s *realm.State) { _, known = s.SigningID(0) })
	if known {
		return nil
	}
	return n.rotateIDKey(ctx, "")
}

func (n *Node) rotateIDKey(ctx context.Context, by string) error {
	key, err := Generate()
	if err != nil {
		return err
	}
	public, err1 := key.Set()
	private, err2 := key.Marshal()
	if err := cmp.Or(err1, err2); err != nil {
		return err
	}
	_, err = n.do(ctx, &realm.AddKey{ID: key.ID(), Alg: realm.IDAlg, Public: public, Sealed: n.sealer.seal("key "+key.ID(), private),
		Cache: n.config.KeyCache.Milliseconds(), By: by})
	return err
}

// KeySet returns the public keys that are published now, as a JWK Set.
func (n *Node) KeySet() ([]byte, error) {
	var keys []realm.Key
	now := n.config.Now().UnixMilli()
	n.read(func(s *realm.State) { keys = slices.Concat(s.Keys(now), s.IDKeys(now)) })
	type set struct {
		Keys []json.RawMessage `json:"keys"`
	}
	all := set{[]json.RawMessage{}}
	for _, k := range keys {
		var one set
		if err := json.Unmarshal(k.Public, &one); err != nil {
			return nil, err
		}
		all.Keys = append(all.Keys, one.Keys...)
	}
	return json.Marshal(all)
}

// Hint is what an ID token of ours says that a client brings back; its time may be over.
type Hint struct {
	User    string `json:"sub"`
	Client  string `json:"aud"`
	Session string `json:"sid"`
}

// Hint reads an ID token. As the same claims always give the same token, it is ours if one of our keys would write it so.
func (n *Node) Hint(text string) (h Hint, ours bool) {
	parts := strings.Split(text, ".")
	if len(parts) != 3 {
		return h, false
	}
	claims, err := base64.RawURLEncoding.DecodeString(parts[1])
	if err != nil || json.Unmarshal(claims, &h) != nil {
		return h, false
	}
	var keys []realm.Key
	n.read(func(s *realm.State) { keys = slices.Concat(s.Keys(0), s.IDKeys(0)) })
	for _, k := range keys {
		var key signer
		if k.Alg == realm.IDAlg {
			key, err = n.idKey(k)
		} else {
			key, err = n.unsealed(k)
		}
		if err != nil {
			continue
		}
		if again, err := key.SignAs("JWT", claims); err == nil && again == text {
			return h, true
		}
	}
	return Hint{}, false
}
