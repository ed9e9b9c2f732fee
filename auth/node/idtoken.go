package node

import (
	"cmp"
	"context"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"dongne/auth/realm"
)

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

	key, err := n.signerFor(cmp.Or(app.Alg, realm.IDAlg), result.At)
	if err != nil {
		return "", err
	}
	return key.SignAs("JWT", must(json.Marshal(claims)))
}

// signerFor returns the key that signs ID tokens with an algorithm at a time of the log.
func (n *Node) signerFor(alg string, at int64) (signer, error) {
	if alg != realm.IDAlg {
		return n.signing(at)
	}
	var k realm.Key
	n.Read(func(s *realm.State) { k, _ = s.SigningID(at) })
	return n.unsealed(k)
}

// makeIDKey makes the first key for RS256, unless there is one. It takes longer than the others, and who has no client needs none.
func (n *Node) makeIDKey(ctx context.Context) error {
	if n.hasIDKey() {
		return nil
	}
	return n.rotateIDKey(ctx, "")
}

func (n *Node) hasIDKey() (known bool) {
	n.Read(func(s *realm.State) { _, known = s.SigningID(0) })
	return known
}

func (n *Node) rotateIDKey(ctx context.Context, by string) error {
	key, err := generateRSAKey(n.config.RSAKeyBits)
	if err != nil {
		return err
	}
	private := must(x509.MarshalPKCS8PrivateKey(key.private))
	return n.addKey(ctx, &realm.AddKey{ID: key.id, Alg: realm.IDAlg, Public: key.publicSet(), By: by}, private)
}

// KeySet returns the public keys that are published now, as a JWK Set.
func (n *Node) KeySet() ([]byte, error) {
	var keys []realm.Key
	now := n.config.Now().UnixMilli()
	n.Read(func(s *realm.State) { keys = slices.Concat(s.Keys(now), s.IDKeys(now)) })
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
	n.Read(func(s *realm.State) { keys = slices.Concat(s.Keys(0), s.IDKeys(0)) })
	for _, k := range keys {
		key, err := n.unsealed(k)
		if err != nil {
			continue
		}
		if again, err := key.SignAs("JWT", claims); err == nil && again == text {
			return h, true
		}
	}
	return Hint{}, false
}
