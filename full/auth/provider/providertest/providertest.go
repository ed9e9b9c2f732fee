// Package providertest runs a small OpenID Connect provider on loopback for tests. It logs in every
// visitor immediately, signs ID tokens with RS256, and checks its client's requests as strictly as
// the specifications allow.
package providertest

import (
	"crypto"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"io"
	"maps"
	"math/big"
	"net/http"
	"net/http/httptest"
	"net/url"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// The credentials of the provider's only client.
const (
	ClientID = "dongne"
	Secret   = "a secret & more"
)

const accessToken = "opaque"

// A Provider is a running provider. Set its fields before a login, not during one.
type Provider struct {
	*httptest.Server
	Claims     map[string]any // added to the ID token; they override its standard claims
	Header     map[string]any // added to the header of every JWT
	KeyID      string         // the ID of the signing key
	Metadata   map[string]any // added to the discovery document
	SecretPost bool           // the client must use client_secret_post, not client_secret_basic

	// UserInfo is the userinfo response. A string must be a JWT, and is sent as it is. Any other
	// value is sent as JSON. If UserInfo is nil, the provider has no userinfo endpoint.
	UserInfo any

	// Requests counts the requests to the token and userinfo endpoints.
	Requests atomic.Int32

	t     testing.TB
	now   func() time.Time
	key   *rsa.PrivateKey
	mu    sync.Mutex
	codes map[string]url.Values // the authorization request of each unused code; guarded by mu
}

var generateKey = sync.OnceValues(func() (*rsa.PrivateKey, error) {
	return rsa.GenerateKey(rand.Reader, 2048)
})

// Start starts a provider that stops at the end of the test.
func Start(t testing.TB, now func() time.Time) *Provider {
	t.Helper()
	key, err := generateKey()
	if err != nil {
		t.Fatal(err)
	}
	p := &Provider{KeyID: "1", t: t, now: now, key: key, codes: map[string]url.Values{}}
	routes := http.NewServeMux()
	routes.HandleFunc("GET /.well-known/openid-configuration", p.serveMetadata)
	routes.HandleFunc("GET /authorize", p.serveAuthorize)
	routes.HandleFunc("POST /token", p.serveToken)
	routes.HandleFunc("GET /keys", p.serveKeys)
	routes.HandleFunc("GET /userinfo", p.serveUserInfo)
	p.Server = httptest.NewServer(routes)
	t.Cleanup(p.Close)
	return p
}

// Sign returns a JWT that has the given claims. Unless they specify otherwise, its issuer is this
// provider and its audience is ClientID.
func (p *Provider) Sign(claims map[string]any) string {
	header := map[string]any{"alg": "RS256", "kid": p.KeyID, "typ": "JWT"}
	maps.Copy(header, p.Header)
	payload := map[string]any{"iss": p.URL, "aud": ClientID}
	maps.Copy(payload, claims)
	signed := p.encodeJSON(header) + "." + p.encodeJSON(payload)
	digest := sha256.Sum256([]byte(signed))
	signature, err := rsa.SignPKCS1v15(nil, p.key, crypto.SHA256, digest[:])
	if err != nil {
		p.t.Error(err)
	}
	return signed + "." + encode(signature)
}

func (p *Provider) serveMetadata(w http.ResponseWriter, _ *http.Request) {
	// The parameter tenant=1 tests that the client keeps the query of the endpoint's URL.
	metadata := map[string]any{
		"issuer":                 p.URL,
		"authorization_endpoint": p.URL + "/authorize?tenant=1",
		"token_endpoint":         p.URL + "/token",
		"jwks_uri":               p.URL + "/keys",
	}
	if p.UserInfo != nil {
		metadata["userinfo_endpoint"] = p.URL + "/userinfo"
	}
	maps.Copy(metadata, p.Metadata)
	writeJSON(w, http.StatusOK, metadata)
}

func (p *Provider) serveAuthorize(w http.ResponseWriter, r *http.Request) {
	query := r.URL.Query()
	for name, want := range map[string]string{
		"client_id": ClientID, "response_type": "code", "code_challenge_method": "S256", "tenant": "1",
	} {
		if query.Get(name) != want {
			p.t.Errorf("authorization request: %s is %q, want %q", name, query.Get(name), want)
		}
	}
	code := rand.Text()
	p.mu.Lock()
	p.codes[code] = query
	p.mu.Unlock()
	params := url.Values{"code": {code}, "state": {query.Get("state")}}
	http.Redirect(w, r, query.Get("redirect_uri")+"?"+params.Encode(), http.StatusFound)
}

func (p *Provider) serveToken(w http.ResponseWriter, r *http.Request) {
	p.Requests.Add(1)
	if !p.isClient(r) {
		writeJSON(w, http.StatusUnauthorized, map[string]string{"error": "invalid_client"})
		return
	}
	code := r.PostFormValue("code")
	p.mu.Lock()
	request := p.codes[code]
	delete(p.codes, code)
	p.mu.Unlock()
	challenge := sha256.Sum256([]byte(r.PostFormValue("code_verifier")))
	if encode(challenge[:]) != request.Get("code_challenge") ||
		r.PostFormValue("redirect_uri") != request.Get("redirect_uri") {
		writeJSON(w, http.StatusBadRequest, map[string]string{"error": "invalid_grant"})
		return
	}
	claims := map[string]any{
		"iat":   p.now().Unix(),
		"exp":   p.now().Add(time.Hour).Unix(),
		"nonce": request.Get("nonce"),
	}
	maps.Copy(claims, p.Claims)
	writeJSON(w, http.StatusOK, map[string]string{
		"access_token": accessToken, "token_type": "Bearer", "id_token": p.Sign(claims),
	})
}

// isClient reports whether a request has the client's credentials, and sends them only by the
// method that SecretPost selects.
func (p *Provider) isClient(r *http.Request) bool {
	user, password, isBasic := r.BasicAuth()
	if p.SecretPost {
		return !isBasic &&
			r.PostFormValue("client_id") == ClientID && r.PostFormValue("client_secret") == Secret
	}
	return user == ClientID && password == url.QueryEscape(Secret) &&
		r.PostFormValue("client_secret") == ""
}

func (p *Provider) serveKeys(w http.ResponseWriter, _ *http.Request) {
	writeJSON(w, http.StatusOK, map[string]any{"keys": []map[string]string{
		{"kty": "oct", "kid": "0"}, // a kind of key that the client must skip
		{
			"kty": "RSA", "use": "sig", "kid": p.KeyID,
			"n": encode(p.key.N.Bytes()), "e": encode(big.NewInt(int64(p.key.E)).Bytes()),
		},
	}})
}

func (p *Provider) serveUserInfo(w http.ResponseWriter, r *http.Request) {
	p.Requests.Add(1)
	if r.Header.Get("Authorization") != "Bearer "+accessToken {
		writeJSON(w, http.StatusUnauthorized, map[string]string{"error": "invalid_token"})
		return
	}
	if jwt, ok := p.UserInfo.(string); ok {
		w.Header().Set("Content-Type", "application/jwt")
		_, _ = io.WriteString(w, jwt) // the client may have disconnected
		return
	}
	writeJSON(w, http.StatusOK, p.UserInfo)
}

func (p *Provider) encodeJSON(v any) string {
	data, err := json.Marshal(v)
	if err != nil {
		p.t.Error(err)
	}
	return encode(data)
}

func encode(data []byte) string { return base64.RawURLEncoding.EncodeToString(data) }

func writeJSON(w http.ResponseWriter, status int, v any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(v) // the client may have disconnected
}
