package node

import (
	"encoding/json"
	"errors"
	"slices"

	"dongne/full/auth/realm"
	"dongne/full/internal/token"
)

// A Hint holds the claims of an ID token that an app sends back as id_token_hint.
type Hint struct {
	Issuer  string `json:"iss"`
	User    string `json:"sub"`
	Client  string `json:"aud"`
	Session string `json:"sid"`

	// Verified is false if the token's signing key is unknown. Apps keep ID tokens for much longer
	// than auth keeps a rotated key, so an unverified token is usually genuine. But anyone can
	// forge one, so its claims must be used only to restrict a request, and never to authorize a
	// request.
	Verified bool `json:"-"`
}

// ParseHint returns the claims of an ID token. It accepts an expired token. It reports false if the
// token is malformed, has a wrong signature, or is from another issuer.
func (n *Node) ParseHint(raw string) (Hint, bool) {
	claims, err := token.VerifySignature(raw, idTokenType, n.findPublicKey)
	if err != nil && !errors.Is(err, token.ErrUnknownKey) {
		return Hint{}, false
	}
	hint := Hint{Verified: err == nil}
	if json.Unmarshal(claims, &hint) != nil || hint.User == "" {
		return Hint{}, false
	}
	if !hint.Verified && hint.Issuer != n.config.Issuer {
		return Hint{}, false
	}
	return hint, true
}

// findPublicKey returns the stored key with the given ID, even if that key is no longer published.
// It returns nil if there is no such key.
func (n *Node) findPublicKey(id string) *token.Key {
	var keys []realm.Key
	n.Read(func(s *realm.State) { keys = slices.Concat(s.Keys(0), s.IDKeys(0)) })
	i := slices.IndexFunc(keys, func(k realm.Key) bool { return k.ID == id })
	if i < 0 {
		return nil
	}
	key, err := n.loadSigner(keys[i])
	if err != nil {
		return nil
	}
	return key.Key()
}
