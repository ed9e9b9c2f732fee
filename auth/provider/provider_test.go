package provider

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dongne/auth/provider/providertest"
	"dongne/internal/testhttp"
	"dongne/internal/token"
)

func clock() time.Time { return time.Unix(1_790_000_000, 0) }

var flow = Flow{State: "s", Nonce: "n", Verifier: strings.Repeat("v", 43), Redirect: "http://127.0.0.1:1/login/callback"}

// visit logs in at a provider, and returns what it sends back.
func visit(t *testing.T, p *Provider) url.Values {
	t.Helper()
	reply := testhttp.NewClient(t, "").Get(must(p.Begin(t.Context(), flow)))
	return must(url.Parse(reply.Header.Get("Location"))).Query()
}

func setting(other *providertest.Provider) Setting {
	return Setting{ID: "own", Issuer: other.URL, ClientID: providertest.ClientID, Secret: providertest.Secret}
}

func TestLogIn(t *testing.T) {
	other := providertest.Start(t, clock)
	other.Claims = map[string]any{"sub": "1158", "name": "민지", "email": "minji@example.com", "email_verified": true}
	for believed, s := range map[bool]Setting{false: setting(other), true: {ID: "own", Issuer: other.URL + "/", ClientID: providertest.ClientID, Secret: providertest.Secret, EmailProven: true}} {
		p := must(New(s, clock))
		who, err := p.Finish(t.Context(), flow, visit(t, p).Get("code"))
		if want := (Person{"1158", "민지", "minji@example.com", believed}); err != nil || who != want {
			t.Errorf("it is %+v, %v, want %+v", who, err, want)
		}
	}
	p := must(New(setting(other), clock))
	code := visit(t, p).Get("code")
	if who, err := p.Finish(t.Context(), Flow{Nonce: "n", Verifier: "x", Redirect: flow.Redirect}, code); err == nil {
		t.Errorf("with another verifier it is %+v", who)
	}
	if who, err := p.Finish(t.Context(), flow, code); err == nil {
		t.Errorf("with a code that was used it is %+v", who)
	}
}

// TestIDTokenRefused: each claim of an ID token that is wrong, and a header that lies, keeps people out.
func TestIDTokenRefused(t *testing.T) {
	for name, wrong := range map[string]map[string]any{
		"another issuer": {"iss": "https://accounts.example"}, "another client": {"aud": "another"}, "two clients": {"aud": []string{"dongne", "another"}},
		"another log-in": {"nonce": "another"}, "an old one": {"exp": clock().Add(-2 * time.Minute).Unix()}, "one of tomorrow": {"iat": clock().Add(time.Hour).Unix()},
		"nobody": {"sub": ""}, "a subject without end": {"sub": strings.Repeat("x", 256)}, "no nonce": {"nonce": nil}, "none": {"alg": "none"}, "a symmetric one": {"alg": "HS256"},
	} {
		other := providertest.Start(t, clock)
		other.Claims = map[string]any{"sub": "1"}
		for claim, value := range wrong {
			other.Claims[claim] = value
		}
		other.Alg, _ = wrong["alg"].(string)
		p := must(New(setting(other), clock))
		if who, err := p.Finish(t.Context(), flow, visit(t, p).Get("code")); err == nil {
			t.Errorf("%s: it is %+v", name, who)
		}
	}
	other := providertest.Start(t, clock)
	other.Claims = map[string]any{"sub": "1", "aud": []string{"dongne", "another"}, "azp": "dongne"}
	p := must(New(setting(other), clock))
	if _, err := p.Finish(t.Context(), flow, visit(t, p).Get("code")); err != nil {
		t.Errorf("a token for two clients, above all ours: %v", err)
	}
}

// TestMapping: a provider of OAuth 2 says who it is in its own words.
func TestMapping(t *testing.T) {
	other := providertest.Start(t, clock)
	other.Claims = map[string]any{"id": 12345678901234567, "email": "minji@example.com", "name": "민지"}
	p := must(New(Setting{ID: "naver", ClientID: providertest.ClientID, Secret: providertest.Secret,
		Authorize: other.URL + "/authorize", Token: other.URL + "/token", UserInfo: other.URL + "/me"}, clock))
	who, err := p.Finish(t.Context(), flow, visit(t, p).Get("code"))
	if want := (Person{"12345678901234567", "민지", "minji@example.com", false}); err != nil || who != want {
		t.Errorf("it is %+v, %v, want %+v", who, err, want)
	}
}

// TestAway: of a provider that does not answer what it said before holds, and it is not asked again at once.
func TestAway(t *testing.T) {
	now := clock()
	other := providertest.Start(t, clock)
	known := must(New(setting(other), func() time.Time { return now }))
	must(known.Begin(t.Context(), flow))
	other.Close()
	now = now.Add(2 * time.Hour)
	if _, err := known.Begin(t.Context(), flow); err != nil {
		t.Errorf("when it is away: %v", err)
	}
	unknown := must(New(setting(other), clock))
	if to, err := unknown.Begin(t.Context(), flow); err == nil {
		t.Errorf("nobody has said where to send people, but they go to %s", to)
	}
}

// TestSignedSecret: Apple's clients sign their secret.
func TestSignedSecret(t *testing.T) {
	private := must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	der := must(x509.MarshalPKCS8PrivateKey(private))
	file := filepath.Join(t.TempDir(), "AuthKey.p8")
	if err := os.WriteFile(file, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}), 0o600); err != nil {
		t.Fatal(err)
	}
	p := must(New(Setting{ID: "apple", ClientID: "com.example.dongne", TeamID: "DEF123GHIJ",
		KeyID: "ABC123DEFG", Key: file}, clock))
	secret := must(p.secret(clock()))
	var header, claims map[string]any
	parts := strings.Split(secret, ".")
	if err := decode(parts[0], &header); err != nil || header["kid"] != "ABC123DEFG" || header["alg"] != "ES256" {
		t.Errorf("header %v, %v", header, err)
	}
	if err := decode(parts[1], &claims); err != nil || claims["iss"] != "DEF123GHIJ" || claims["sub"] != "com.example.dongne" || claims["aud"] != "https://appleid.apple.com" {
		t.Errorf("claims %v, %v", claims, err)
	}
	public := must(token.NewKey(private.Public()))
	set := must(token.Set{public}.Encode())
	var keys struct{ Keys []key }
	if err := decode(encode(set), &keys); err != nil {
		t.Fatal(err)
	}
	signature, err := base64url.DecodeString(parts[2])
	if err != nil || !keys.Keys[0].signed("ES256", parts[0]+"."+parts[1], signature) {
		t.Errorf("the secret's signature is wrong: %v", err)
	}
}

func TestRead(t *testing.T) {
	all, err := Read(`[{"id":"google","client_id":"g","client_secret":"x"},{"id":"kakao","client_id":"k"},{"id":"naver","client_id":"n"},{"id":"work","name":"Work","issuer":"https://sso.example","client_id":"w"}]`, clock)
	if err != nil || len(all) != 4 || all[0].Issuer != "https://accounts.google.com" || all[1].Name != "카카오" || all[3].Scope != "openid email profile" {
		t.Errorf("%+v, %v", all, err)
	}
	for _, text := range []string{"{}", "/nowhere", `[{"id":"google"}]`, `[{"id":"x","client_id":"s3cret"}]`, `[{"id":"x","issuer":"http://sso.example","client_id":"s3cret"}]`,
		`[{"id":"mailto","issuer":"https://sso.example","client_id":"x"}]`, `[{"id":"google","client_id":"x"},{"id":"google","client_id":"x"}]`, `[{"id":"google","client_id":"x","secret":"s3cret"}]`,
		`[{"id":"apple","client_id":"x","key":"s3cret"}]`, `[{"id":"Google","client_id":"x"}]`} {
		if all, err := Read(text, clock); err == nil || strings.Contains(err.Error(), "s3cret") {
			t.Errorf("%s: %+v, %v", text, all, err)
		}
	}
}

// must is for setup that is not expected to fail.
func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
