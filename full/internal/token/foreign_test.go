package token

import (
	"crypto"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"
)

var testRSAKey = sync.OnceValue(func() *rsa.PrivateKey {
	key, err := rsa.GenerateKey(rand.Reader, minRSABits)
	if err != nil {
		panic(err)
	}
	return key
})

// foreignSign returns a token signed with RS256, as other providers issue them.
func foreignSign(t testing.TB, header, payload string) string {
	t.Helper()
	signed := b64(header) + "." + b64(payload)
	digest := sha256.Sum256([]byte(signed))
	signature, err := rsa.SignPKCS1v15(nil, testRSAKey(), crypto.SHA256, digest[:])
	if err != nil {
		t.Fatal(err)
	}
	return signed + "." + base64.RawURLEncoding.EncodeToString(signature)
}

func rsaJWK(extraMembers string) string {
	public := testRSAKey().PublicKey
	return fmt.Sprintf(`{"kty":"RSA","n":%q,"e":"AQAB"%s}`,
		base64.RawURLEncoding.EncodeToString(public.N.Bytes()), extraMembers)
}

var foreignNow = time.Unix(1_800_000_000, 0)

const (
	foreignHeader = `{"alg":"RS256","typ":"JWT","kid":"k1"}`
	foreignTimes  = `"iat":1799999900,"exp":1800000300`
)

// The tokens have the formats shown in each provider's documentation.
func TestForeignReadsUserAndPermissions(t *testing.T) {
	keys, err := ParseForeignSet([]byte(`{"keys":[` + rsaJWK(`,"kid":"k1","use":"sig","x5c":["MIIC"]`) + `]}`))
	if err != nil || len(keys) != 1 {
		t.Fatalf("ParseForeignSet = %d keys, %v; want 1 key", len(keys), err)
	}
	// In each case, groupClaims is the comma-separated value of Foreign.Groups, and claims holds
	// the JSON members that the token has in addition to iss, iat and exp.
	for _, test := range []struct {
		name, groupClaims, claims, wantUser string
		wantPermissions                     []string
	}{
		{"Keycloak realm roles", "realm_access.roles",
			`"aud":["account","dongne"],"sub":"71f150d0-41f6","typ":"Bearer","azp":"shop",
			"realm_access":{"roles":["pay:write","offline_access"]},"scope":"email profile"`,
			"71f150d0-41f6", []string{"offline_access", "pay:write"}},
		{"Keycloak roles of a client with dots in its name", "resource_access.dongne.example.roles",
			`"aud":"dongne","sub":"a",
			"resource_access":{"dongne.example":{"roles":["admin"]},"account":{"roles":["view-profile"]}}`,
			"a", []string{"admin"}},
		{"Auth0", "https://dongne.example/roles,permissions",
			`"aud":["dongne","https://x.auth0.com/userinfo"],"sub":"auth0|5f7c","azp":"c",
			"https://dongne.example/roles":["logs:read"],"permissions":["pay:read"],"scope":"openid admin"`,
			"auth0.7C5f7c", []string{"logs:read", "pay:read"}},
		{"Microsoft Entra", "roles",
			`"aud":"dongne","sub":"2am_-CVY","appid":"22f","nbf":1799999900,"ver":"1.0",
			"scp":"pay:read logs:read","roles":["admin","Domain Users"]`,
			"2am_-CVY", []string{"admin"}},
		{"space-separated claim", "rights", `"aud":"dongne","sub":"1","rights":"pay:read admin"`,
			"1", []string{"admin", "pay:read"}},
		{"Zitadel", "urn:zitadel:iam:org:project:roles", `"aud":"dongne","sub":"1",
			"urn:zitadel:iam:org:project:roles":{"admin":{"2":"x.example"}}`, "1", []string{"admin"}},
		{"groups claim missing", "groups", `"aud":"dongne","sub":"1","scope":"admin"`, "1", nil},
	} {
		f := &Foreign{Groups: strings.Split(test.groupClaims, ",")}
		raw := foreignSign(t, foreignHeader, `{"iss":"https://x.example/",`+foreignTimes+`,`+test.claims+`}`)
		expect := Expect{Issuer: "https://x.example/", Audience: "dongne"}
		if kid, err := f.Peek(raw, expect, foreignNow); kid != "k1" || err != nil {
			t.Errorf("%s: Peek = %q, %v; want k1", test.name, kid, err)
		}
		c, err := f.Verify(raw, keys.Find, expect, foreignNow)
		if err != nil {
			t.Errorf("%s: Verify: %v", test.name, err)
			continue
		}
		if diff := cmp.Diff(test.wantPermissions, c.Scope); diff != "" || c.Subject != test.wantUser {
			t.Errorf("%s: user = %q, want %q; permissions (-want +got):\n%s",
				test.name, c.Subject, test.wantUser, diff)
		}
	}
}

func TestForeignRejectsInvalidTokens(t *testing.T) {
	keys, err := ParseForeignSet([]byte(`{"keys":[` + rsaJWK(`,"kid":"k1"`) + `]}`))
	if err != nil {
		t.Fatal(err)
	}
	es := generate(t, ES256, 1)
	mixed := append(Set{{ID: "es", Alg: ES256, Public: es.Key().Public}}, keys...)
	const good = `{"iss":"i","aud":"a","sub":"s",` + foreignTimes + `}`
	sign := func(header, payload string) string { return foreignSign(t, header, payload) }
	validToken := sign(foreignHeader, good)
	otherSubject := strings.Replace(good, `"s"`, `"t"`, 1)
	for _, test := range []struct {
		name, raw string
		want      error
	}{
		{"good", validToken, nil},
		{"without typ", sign(`{"alg":"RS256","kid":"k1"}`, good), nil},
		{"corrupt payload", strings.Replace(validToken, ".", "."+b64(" "), 1), ErrMalformed},
		{"unsigned", b64(`{"alg":"none","kid":"k1"}`) + "." + b64(good) + ".", ErrAlgorithm},
		{"HMAC under the public key", sign(`{"alg":"HS256","kid":"k1"}`, good), ErrAlgorithm},
		{"RS512", sign(`{"alg":"RS512","kid":"k1"}`, good), ErrAlgorithm},
		{"RS256 under a key for ES256", sign(`{"alg":"RS256","kid":"es"}`, good), ErrAlgorithm},
		{"ES256 under a key for RS256", sign(`{"alg":"ES256","kid":"k1"}`, good), ErrAlgorithm},
		{"embedded key", sign(`{"alg":"RS256","kid":"k1","jwk":{}}`, good), ErrHeader},
		{"unknown key", sign(`{"alg":"RS256","kid":"k2"}`, good), ErrUnknownKey},
		{"a signature of other claims", strings.Replace(validToken, b64(good), b64(otherSubject), 1), ErrSignature},
		{"logout token", sign(`{"alg":"RS256","kid":"k1","typ":"logout+jwt"}`, good), ErrHeader},
		{"ID token of Keycloak", sign(foreignHeader, strings.Replace(good, `{`, `{"typ":"ID",`, 1)), ErrHeader},
		{"another issuer", sign(foreignHeader, strings.Replace(good, `"i"`, `"j"`, 1)), ErrIssuer},
		{"another audience", sign(foreignHeader, strings.Replace(good, `"aud":"a"`, `"aud":["b"]`, 1)),
			ErrAudience},
		{"no audience", sign(foreignHeader, strings.Replace(good, `"aud":"a",`, ``, 1)), ErrAudience},
		{"expired", sign(foreignHeader, strings.Replace(good, `1800000300`, `1800000000`, 1)), ErrExpired},
		{"no exp", sign(foreignHeader, `{"iss":"i","aud":"a","sub":"s"}`), ErrMalformed},
		{"exp out of range", sign(foreignHeader, strings.Replace(good, `1800000300`, `1e99`, 1)), ErrMalformed},
		{"no sub", sign(foreignHeader, strings.Replace(good, `"sub":"s",`, ``, 1)), ErrMalformed},
		{"not yet", sign(foreignHeader, strings.Replace(good, `{`, `{"nbf":1800000200,`, 1)), ErrNotYet},
		{"an opaque token", "dr_abc", ErrMalformed},
		{"null", sign("null", "null"), ErrUnknownKey},
	} {
		_, err := (&Foreign{}).Verify(test.raw, mixed.Find, Expect{Issuer: "i", Audience: "a"}, foreignNow)
		if !errors.Is(err, test.want) {
			t.Errorf("%s: Verify = %v, want %v", test.name, err, test.want)
		}
	}
}

func TestParseForeignSetSkipsUnusableKeys(t *testing.T) {
	es, err := Set{generate(t, ES256, 1).Key()}.Encode()
	if err != nil {
		t.Fatal(err)
	}
	ec := strings.TrimSuffix(strings.TrimPrefix(string(es), `{"keys":[`), `]}`)
	set, err := ParseForeignSet([]byte(keySetJSON(
		rsaJWK(`,"kid":"enc","use":"enc","alg":"RSA-OAEP"`),
		rsaJWK(`,"kid":"512","alg":"RS512"`),
		rsaJWK(`,"kid":"1","alg":"RS256"`), // usable
		rsaJWK(`,"kid":"1"`),
		`{"kty":"RSA","kid":"small","n":"AQAB","e":"AQAB"}`,
		`{"kty":"oct","kid":"o","k":"AA"}`,
		`7`,
		`{"kty":"OKP","crv":"X25519","kid":"x","x":"`+strings.Repeat("A", 43)+`"}`,
		`{"kty":"EC","crv":"P-384","kid":"384"}`,
		ec, // usable
	)))
	if err != nil || len(set) != 2 || set[0].ID != "1" || set[0].Alg != RS256 || set[1].Alg != ES256 {
		t.Errorf("ParseForeignSet = %v, %v; want RS256 key 1 and an ES256 key", describeKeys(set), err)
	}
	if _, err := ParseForeignSet([]byte("<html>")); err == nil {
		t.Error("ParseForeignSet accepted HTML, want an error")
	}
}

func TestUserOfReturnsValidDistinctIDs(t *testing.T) {
	for sub, want := range map[string]string{
		"71f150d0-41f6": "71f150d0-41f6", "auth0|5f7c": "auth0.7C5f7c",
		"auth0.7C5f7c": "auth0.2E7C5f7c", "a.b@c": "a.b.40c", "": "", "민": ".EB.AF.BC",
		strings.Repeat("x", 65): "sha256-" + hashOf(strings.Repeat("x", 65)),
		"sha256-a":              "sha256-" + hashOf("sha256-a"),
	} {
		if got := UserOf(sub); got != want {
			t.Errorf("UserOf(%q) = %q, want %q", sub, got, want)
		}
	}
	rapid.Check(t, func(t *rapid.T) {
		sub := rapid.OneOf(rapid.String(), rapid.StringMatching(`[A-F0-9.|]{0,9}`))
		a, b := sub.Draw(t, "a"), sub.Draw(t, "b")
		idA, idB := UserOf(a), UserOf(b)
		if len(idA) > maxUserIDBytes || (a == b) != (idA == idB) {
			t.Fatalf("UserOf(%q) = %q, UserOf(%q) = %q; "+
				"want distinct IDs of at most 64 bytes for distinct subjects", a, idA, b, idB)
		}
	})
}

func hashOf(s string) string {
	sum := sha256.Sum256([]byte(s))
	return base64.RawURLEncoding.EncodeToString(sum[:])
}

// FuzzForeign checks that no input causes a panic or is accepted without a valid signature.
func FuzzForeign(f *testing.F) {
	f.Add(foreignHeader, `{"iss":"i","aud":"a","sub":"s",`+foreignTimes+`,"groups":["x"]}`)
	f.Fuzz(func(t *testing.T, header, payload string) {
		raw := b64(header) + "." + b64(payload) + "." + b64("signature")
		key := &Key{Alg: RS256, Public: &testRSAKey().PublicKey}
		foreign := &Foreign{Groups: []string{"groups", "a.b"}}
		expect := Expect{Issuer: "i", Audience: "a"}
		c, err := foreign.Verify(raw, func(string) *Key { return key }, expect, foreignNow)
		if err == nil {
			t.Errorf("Verify accepted %v without a valid signature", c)
		}
		_, err = foreign.Peek(raw, expect, foreignNow)
		if err == nil && !json.Valid([]byte(payload)) {
			t.Errorf("Peek accepted the invalid JSON %q", payload)
		}
	})
}
