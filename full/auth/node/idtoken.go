package node

import (
	"cmp"
	"context"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"dongne/full/auth/realm"
	"dongne/full/internal/token"
)

// idTokenType is the typ in the header of an ID token.
const idTokenType = "JWT"

// A signer is a private key that signs JWTs.
type signer interface {
	SignAs(typ string, claims []byte) (string, error)
	Key() *token.Key
}

// appAgent returns the Agent field for a new app session: the app's name, a line break, and the
// time of the user's login in Unix seconds. The time is stored in this field because refreshed ID
// tokens must repeat it in the claim auth_time, even if the login session is gone by then. The time
// can be read back reliably, because an app's name has no line break, and a refresh does not change
// an app session's Agent.
func appAgent(app *realm.Client, login *realm.Session) string {
	return fmt.Sprintf("%s\n%d", cmp.Or(app.Name, app.ID), login.Created/1000)
}

// idToken returns the ID token for an app's session (OpenID Connect Core, section 2). The last
// argument is the session's Agent field, which holds the login time. For a refresh, grant is nil,
// and the token has no nonce (section 12.2).
func (n *Node) idToken(
	app *realm.Client, user *realm.User, scope []string,
	result realm.Result, grant *realm.Grant, agent string,
) (string, error) {
	issued := time.UnixMilli(min(result.At, n.config.Now().UnixMilli()))
	claims := n.UserClaims(user, scope)
	claims["iss"] = n.config.Issuer
	claims["aud"] = app.ID
	claims["sid"] = result.Session.String()
	claims["iat"] = issued.Unix()
	claims["exp"] = issued.Add(realm.AccessLife).Unix()
	// The login time is missing if an older release opened the session.
	if _, loggedIn, found := strings.Cut(agent, "\n"); found {
		claims["auth_time"] = json.Number(loggedIn)
	}
	if grant != nil && grant.Nonce != "" {
		claims["nonce"] = grant.Nonce
	}

	key, err := n.signerFor(cmp.Or(app.Alg, realm.IDAlg), result.At)
	if err != nil {
		return "", err
	}
	return key.SignAs(idTokenType, must(json.Marshal(claims)))
}

// signerFor returns the key that signs ID tokens with the given algorithm at the given log time, in
// Unix milliseconds.
func (n *Node) signerFor(alg string, at int64) (signer, error) {
	if alg != realm.IDAlg {
		return n.signingKey(at)
	}
	var k realm.Key
	n.Read(func(s *realm.State) { k, _ = s.SigningIDKey(at) })
	return n.loadSigner(k)
}

// ensureIDKey generates the first RS256 key, unless there already is one. Generating the key is
// slow, so callers put it off until an app is registered.
func (n *Node) ensureIDKey(ctx context.Context) error {
	if n.hasIDKey() {
		return nil
	}
	return n.rotateIDKey(ctx, "")
}

func (n *Node) hasIDKey() (known bool) {
	n.Read(func(s *realm.State) { _, known = s.SigningIDKey(0) })
	return known
}

// rotateIDKey generates and publishes an RS256 key. The audit log records the given actor as the
// one who rotated it. The actor is "" if auth creates the key on its own.
func (n *Node) rotateIDKey(ctx context.Context, actor string) error {
	key, err := generateRSAKey(n.config.RSAKeyBits)
	if err != nil {
		return err
	}
	private := must(x509.MarshalPKCS8PrivateKey(key.private))
	add := &realm.AddKey{ID: key.id, Alg: realm.IDAlg, Public: key.publicSet(), By: actor}
	return n.addKey(ctx, add, private)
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
		var keySet set
		if err := json.Unmarshal(k.Public, &keySet); err != nil {
			return nil, err
		}
		all.Keys = append(all.Keys, keySet.Keys...)
	}
	return json.Marshal(all)
}
