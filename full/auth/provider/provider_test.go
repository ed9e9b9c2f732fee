package provider

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"maps"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dongne/full/auth/provider/providertest"
	"dongne/full/internal/testutil/testhttp"
	"dongne/full/internal/token"
)

type object = map[string]any

func clock() time.Time { return time.Unix(1_790_000_000, 0) }

var flow = Flow{
	State:    "s",
	Nonce:    "n",
	Verifier: strings.Repeat("v", 43),
	Redirect: "http://127.0.0.1:1/login/callback",
}

// startProvider starts an upstream provider that logs everyone in as "kim". It returns that
// upstream, and a Provider that is configured as its client.
func startProvider(t *testing.T) (*providertest.Provider, *Provider) {
	upstream := providertest.Start(t, clock)
	upstream.Claims = object{"sub": "kim"}
	return upstream, must(New(Config{
		ID:         "work",
		Issuer:     upstream.URL + "/",
		ClientID:   providertest.ClientID,
		Secret:     providertest.Secret,
		TrustEmail: true,
	}, clock))
}

// authorize opens the provider's login page, and returns the parameters of the callback.
func authorize(t *testing.T, p *Provider) url.Values {
	t.Helper()
	reply := testhttp.NewClient(t, "").Get(must(p.LoginURL(t.Context(), flow)))
	return must(url.Parse(reply.Header.Get("Location"))).Query()
}

func logIn(t *testing.T, p *Provider) (Login, error) {
	t.Helper()
	return p.HandleCallback(t.Context(), flow, authorize(t, p))
}

func TestCodeIsBoundToFlow(t *testing.T) {
	_, p := startProvider(t)
	other := flow
	other.Verifier = "x"
	if login, err := p.HandleCallback(t.Context(), other, authorize(t, p)); err == nil {
		t.Errorf("HandleCallback with another verifier = %+v, want an error", login)
	}
	params := authorize(t, p)
	if login, err := p.HandleCallback(t.Context(), flow, params); login.Subject != "kim" {
		t.Errorf("HandleCallback = %+v, %v; want the subject kim", login, err)
	}
	if login, err := p.HandleCallback(t.Context(), flow, params); err == nil {
		t.Errorf("HandleCallback with a used code = %+v, want an error", login)
	}
}

func TestIDTokenValidation(t *testing.T) {
	twoClients := []string{"dongne", "another"}
	for name, test := range map[string]struct {
		header, claims object
		wantErr        string
	}{
		"no kid":               {header: object{"kid": nil}},
		"two audiences, azp":   {claims: object{"aud": twoClients, "azp": "dongne"}},
		"within the skew":      {claims: object{"exp": float64(clock().Unix()) - 30.5}},
		"two audiences":        {claims: object{"aud": twoClients}, wantErr: "another client"},
		"another audience":     {claims: object{"aud": "another"}, wantErr: "audience"},
		"another issuer":       {claims: object{"iss": "https://accounts.example"}, wantErr: "issuer"},
		"Google's bare issuer": {claims: object{"iss": "accounts.google.com"}, wantErr: "issuer"},
		"another nonce":        {claims: object{"nonce": "another"}, wantErr: "nonce"},
		"no nonce":             {claims: object{"nonce": nil}, wantErr: "nonce"},
		"expired":              {claims: object{"exp": clock().Unix() - 120}, wantErr: "expired"},
		"no exp":               {claims: object{"exp": nil}, wantErr: "expired"},
		"issued in the future": {claims: object{"iat": clock().Unix() + 120}, wantErr: "not valid yet"},
		"no subject":           {claims: object{"sub": ""}, wantErr: "user ID"},
		"long subject":         {claims: object{"sub": strings.Repeat("x", 256)}, wantErr: "user ID"},
		"unknown key":          {header: object{"kid": "2"}, wantErr: token.ErrUnknownKey.Error()},
		"alg none":             {header: object{"alg": "none"}, wantErr: token.ErrAlgorithm.Error()},
		"alg HS256":            {header: object{"alg": "HS256"}, wantErr: token.ErrAlgorithm.Error()},
	} {
		upstream, p := startProvider(t)
		upstream.Header = test.header
		maps.Copy(upstream.Claims, test.claims)
		if _, err := logIn(t, p); !matchesError(err, test.wantErr) {
			t.Errorf("%s: got error %v, want %q", name, err, test.wantErr)
		}
	}
}

func TestLoginWorksAfterKeyRotation(t *testing.T) {
	upstream, p := startProvider(t)
	must(logIn(t, p))
	upstream.KeyID = "2"
	if _, err := logIn(t, p); err != nil {
		t.Error(err)
	}
}

func TestGoogleIssuer(t *testing.T) {
	p := must(New(Config{ID: "google", ClientID: "g"}, clock))
	if !p.isIssuer("accounts.google.com") || p.isIssuer("http://accounts.google.com") {
		t.Error("Google's issuer must have the scheme https or none")
	}
}

// Logins work with either way of sending the client secret, no matter which methods the provider's
// metadata lists. If the client first tries the wrong method, the first login needs one extra
// request.
func TestClientAuthentication(t *testing.T) {
	both := []authMethod{secretBasic, secretPost}
	for _, test := range []struct {
		listed       []authMethod
		registered   authMethod
		wantRequests int32 // for two logins
	}{
		{listed: nil, registered: secretBasic, wantRequests: 2},
		{listed: nil, registered: secretPost, wantRequests: 3},
		{listed: []authMethod{secretPost}, registered: secretPost, wantRequests: 2},
		{listed: both, registered: secretPost, wantRequests: 2},
		{listed: both, registered: secretBasic, wantRequests: 3},
	} {
		upstream, p := startProvider(t)
		upstream.Metadata = object{"token_endpoint_auth_methods_supported": test.listed}
		upstream.SecretPost = test.registered == secretPost
		for range 2 {
			if _, err := logIn(t, p); err != nil {
				t.Errorf("%v: login failed: %v", test, err)
			}
		}
		if got := upstream.Requests.Load(); got != test.wantRequests {
			t.Errorf("%v: got %d requests, want %d", test, got, test.wantRequests)
		}
	}
	_, p := startProvider(t)
	p.Secret = "wrong"
	if _, err := logIn(t, p); !matchesError(err, "invalid_client; check the client's ID and secret") {
		t.Errorf("login with a wrong secret = %v, want invalid_client and a hint", err)
	}
}

// Some providers invalidate the code when they reject the client's authentication method. That
// login fails, but the next one must start with the right method.
func TestClientAuthenticationIsRememberedAfterInvalidCode(t *testing.T) {
	upstream, p := startProvider(t)
	upstream.SecretPost = true
	_, err := p.HandleCallback(t.Context(), flow, url.Values{"code": {"invalidated"}})
	if !matchesError(err, "invalid_grant") {
		t.Fatalf("got %v, want invalid_grant", err)
	}
	upstream.Requests.Store(0)
	if _, err := logIn(t, p); err != nil || upstream.Requests.Load() != 1 {
		t.Errorf("the next login: got %v after %d requests, want 1", err, upstream.Requests.Load())
	}
}

func TestCompleteProfile(t *testing.T) {
	const a, b = "a@example.com", "b@example.com"
	full := object{"name": "Kim", "preferred_username": "k", "email": a, "email_verified": true}
	fullProfile := Profile{Name: "Kim", Username: "k", Email: a, EmailVerified: true}
	for name, test := range map[string]struct {
		idToken, userInfo object
		want              Profile
		wantErr           string
	}{
		"complete ID token": {
			idToken:  full,
			userInfo: object{"name": "not requested"},
			want:     fullProfile,
		},
		"userinfo only": {userInfo: full, want: fullProfile},
		"no endpoint":   {idToken: object{"name": "Kim"}, want: Profile{Name: "Kim"}},
		"given and family": {
			idToken: object{"given_name": "Ana", "family_name": "Lee", "nickname": "x"},
			want:    Profile{Name: "Ana Lee"},
		},
		"Korean name": {
			idToken: object{"given_name": "민지", "family_name": "김"},
			want:    Profile{Name: "김민지"},
		},
		"nickname": {idToken: object{"nickname": "ana"}, want: Profile{Name: "ana"}},
		"verified as a string": {
			idToken: object{"email": a, "email_verified": "true"},
			want:    Profile{Email: a, EmailVerified: true},
		},
		"verified only in userinfo": {
			idToken:  object{"email": a},
			userInfo: object{"email": b, "email_verified": true},
			want:     Profile{Email: b, EmailVerified: true},
		},
		"flag without address in userinfo": {
			idToken:  object{"email": a},
			userInfo: object{"email_verified": true},
			want:     Profile{Email: a},
		},
		"flag without address in ID token": {
			idToken:  object{"email_verified": true},
			userInfo: object{"email": b},
			want:     Profile{Email: b},
		},
		"unverified in userinfo": {
			idToken:  object{"email": a, "email_verified": true},
			userInfo: object{"email": b},
			want:     Profile{Email: a, EmailVerified: true},
		},
		"another subject": {
			idToken:  object{"name": "Kim"},
			userInfo: object{"sub": "lee", "name": "Lee", "email": b},
			want:     Profile{Name: "Kim"},
			wantErr:  `"lee"`,
		},
		"no subject": {userInfo: object{"sub": nil, "name": "Lee"}, wantErr: "userinfo describes"},
		"error": {
			idToken:  object{"name": "Kim"},
			userInfo: object{"error": "server_error"},
			want:     Profile{Name: "Kim"},
			wantErr:  "server_error",
		},
	} {
		upstream, p := startProvider(t)
		maps.Copy(upstream.Claims, test.idToken)
		if test.userInfo != nil {
			userInfo := object{"sub": "kim"}
			maps.Copy(userInfo, test.userInfo)
			upstream.UserInfo = userInfo
		}
		got, err := p.CompleteProfile(t.Context(), must(logIn(t, p)))
		if got != test.want || !matchesError(err, test.wantErr) {
			t.Errorf("%s: got %+v, %v; want %+v, %q", name, got, err, test.want, test.wantErr)
		}
	}
}

func TestEmailIsUnverifiedWithoutTrustEmail(t *testing.T) {
	upstream, p := startProvider(t)
	p.TrustEmail = false
	upstream.Claims = object{"sub": "kim", "email": "a@example.com", "email_verified": true}
	if got := must(logIn(t, p)).Profile; got != (Profile{Email: "a@example.com"}) {
		t.Errorf("Profile = %+v, want only an unverified address", got)
	}
}

func TestGoogleVerifiesOnlyItsOwnAddresses(t *testing.T) {
	const google = `"id":"google"`
	const renamed = `"id":"work","issuer":"https://accounts.google.com/","email_proven":true`
	for _, test := range []struct {
		config, email, hd string
		claim, want       bool
	}{
		{google, "a@Gmail.com", "", true, true},
		{google, "a@example.com", "example.com", true, true},
		{google, "a@example.com", "example.com", false, false},
		{google, "a@example.com", "", true, false},
		{google, "a@notgmail.com", "", true, false},
		{renamed, "a@example.com", "", true, false},
		{renamed, "a@example.com", "example.com", true, true},
	} {
		p := must(Parse(`[{"client_id":"c",`+test.config+`}]`, clock))[0]
		got := p.readProfile(claims{"email": test.email, "email_verified": test.claim, "hd": test.hd})
		if got != (Profile{Email: test.email, EmailVerified: test.want, EmailStale: test.claim && !test.want}) {
			t.Errorf("%+v: readProfile = %+v", test, got)
		}
	}
}

func TestNaverNickname(t *testing.T) {
	p := must(New(Config{ID: "naver", ClientID: "c"}, clock))
	if got := p.readProfile(claims{"response": object{"nickname": "ana"}}); got.Name != "ana" {
		t.Errorf("readProfile = %+v, want the name ana", got)
	}
}

func TestSignedUserInfo(t *testing.T) {
	upstream, p := startProvider(t)
	valid := upstream.Sign(object{"sub": "kim", "name": "Kim"})
	other := upstream.Sign(object{"sub": "kim", "name": "Kim", "aud": "another"})
	// The forged JWT has the header and payload of the valid one, and the signature of the other.
	forged := valid[:strings.LastIndex(valid, ".")] + other[strings.LastIndex(other, "."):]
	for jwt, wantErr := range map[string]string{
		valid: "", other: "audience", forged: token.ErrSignature.Error(),
	} {
		upstream.UserInfo = jwt
		got, err := p.CompleteProfile(t.Context(), must(logIn(t, p)))
		if !matchesError(err, wantErr) || (got.Name == "Kim") != (wantErr == "") {
			t.Errorf("CompleteProfile = %+v, %v; want error %q", got, err, wantErr)
		}
	}
}

// Config.Claims can select a claim other than sub as the user's ID. The sub claim in userinfo must
// then still be compared with the sub claim of the ID token.
func TestMappedSubject(t *testing.T) {
	upstream, p := startProvider(t)
	p.Claims = map[string]string{"sub": "oid"}
	upstream.Claims["oid"] = "7"
	upstream.UserInfo = object{"sub": "kim", "name": "Kim"}
	login := must(logIn(t, p))
	if got, err := p.CompleteProfile(t.Context(), login); login.Subject != "7" || got.Name != "Kim" {
		t.Errorf("got subject %q and profile %+v, %v; want subject 7 and name Kim", login.Subject, got, err)
	}
}

func TestPlainOAuth(t *testing.T) {
	upstream := providertest.Start(t, clock)
	upstream.SecretPost = true
	upstream.UserInfo = object{
		"response": object{"id": 12345678901234567, "email": "minji@example.com", "name": "민지"},
	}
	p := must(New(Config{
		ID:               "naver",
		ClientID:         providertest.ClientID,
		Secret:           providertest.Secret,
		AuthorizationURL: upstream.URL + "/authorize?tenant=1",
		TokenURL:         upstream.URL + "/token",
		UserInfoURL:      upstream.URL + "/userinfo",
	}, clock))
	params := authorize(t, p)
	params.Set("iss", "https://other.example")
	if _, err := p.HandleCallback(t.Context(), flow, params); !matchesError(err, "another issuer") {
		t.Errorf("HandleCallback with another issuer = %v, want an error about the issuer", err)
	}
	params.Set("iss", upstream.URL+"/oauth")
	login := must(p.HandleCallback(t.Context(), flow, params))
	got := must(p.CompleteProfile(t.Context(), login))
	if login.Subject != "12345678901234567" || got != (Profile{Name: "민지", Email: "minji@example.com"}) {
		t.Errorf("got subject %q and profile %+v, want the values in the userinfo response", login.Subject, got)
	}
	if got := upstream.Requests.Load(); got != 2 {
		t.Errorf("got %d requests, want one for tokens and one for userinfo", got)
	}
}

func TestDiscoveryValidatesAndCaches(t *testing.T) {
	upstream, p := startProvider(t)
	now := clock()
	p.now = func() time.Time { return now }
	for _, step := range []struct {
		metadata object
		advance  time.Duration
		wantErr  string
	}{
		// Each step sets the provider's metadata, advances the clock, and names the expected error.
		{object{"issuer": "https://other.example"}, 0, "different issuer"},
		{nil, time.Second, "different issuer"}, // the failure is cached
		{object{"token_endpoint": "http://other.example"}, discoveryRetryDelay, "not an https URL"},
		{nil, discoveryRetryDelay, ""},
		{object{"issuer": "https://other.example"}, metadataLifetime, ""}, // the old metadata is kept
	} {
		upstream.Metadata = step.metadata
		now = now.Add(step.advance)
		if _, err := p.LoginURL(t.Context(), flow); !matchesError(err, step.wantErr) {
			t.Errorf("step %v: LoginURL = %v, want the error %q", step, err, step.wantErr)
		}
	}
}

func TestAppleProfile(t *testing.T) {
	upstream := providertest.Start(t, clock)
	upstream.Claims = object{"sub": "001", "email": "relay@example.com"}
	p := must(New(Config{
		ID: "apple", Issuer: upstream.URL, ClientID: providertest.ClientID, Secret: providertest.Secret,
	}, clock))
	loginURL := must(p.LoginURL(t.Context(), flow))
	if !strings.Contains(loginURL, "&scope=name%20email&") ||
		!strings.Contains(loginURL, "&response_mode=form_post&") {
		t.Errorf("LoginURL = %s, want the scopes name and email and response_mode=form_post", loginURL)
	}
	for user, wantName := range map[string]string{
		`{"name":{"firstName":"Ana","lastName":"Lee"},"email":"forged@example.com"}`: "Ana Lee",
		`{"name":[]}`: "",
		`{`:           "",
		``:            "",
	} {
		params := authorize(t, p)
		params.Set("user", user)
		got := must(p.HandleCallback(t.Context(), flow, params)).Profile
		if got != (Profile{Name: wantName, Email: "relay@example.com"}) {
			t.Errorf("user %s: Profile = %+v, want only the name %q and the ID token's address",
				user, got, wantName)
		}
	}
}

func TestAppleSecret(t *testing.T) {
	private := must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	block := &pem.Block{Type: "PRIVATE KEY", Bytes: must(x509.MarshalPKCS8PrivateKey(private))}
	file := filepath.Join(t.TempDir(), "AuthKey.p8")
	if err := os.WriteFile(file, pem.EncodeToMemory(block), 0o600); err != nil {
		t.Fatal(err)
	}
	p := must(New(Config{
		ID: "apple", ClientID: "com.example.dongne", TeamID: "TEAM", KeyID: "KEY", Key: file,
	}, clock))
	secret := must(p.clientSecret())
	header := must(base64.RawURLEncoding.DecodeString(strings.Split(secret, ".")[0]))
	if want := `{"alg":"ES256","kid":"KEY"}`; string(header) != want {
		t.Errorf("got header %s, want %s", header, want)
	}
	keys := token.Set{{ID: "KEY", Alg: token.ES256, Public: private.Public()}}
	payload, err := keys.VerifyJWS(secret)
	const want = `{"aud":"https://appleid.apple.com","exp":1790000300,"iat":1790000000,` +
		`"iss":"TEAM","sub":"com.example.dongne"}`
	if string(payload) != want {
		t.Errorf("got %s, %v; want %s", payload, err, want)
	}
}

func TestParse(t *testing.T) {
	all := must(Parse(`[
		{"id":"google","client_id":"g","client_secret":"x"},
		{"id":"kakao","client_id":"k"},
		{"id":"naver","client_id":"n"},
		{"id":"work","issuer":"https://sso.example","client_id":"w"}]`, clock))
	if all[0].Issuer != googleIssuer || all[1].Name != "카카오" || all[2].Scope != "" ||
		all[3].Scope != defaultScope {
		t.Errorf("Parse = %+v, want the presets and the default scope applied", all)
	}
	for _, text := range []string{
		`{}`,
		`/nowhere`,
		`[{"id":"google"}]`,
		`[{"id":"Google","client_id":"x"}]`,
		`[{"id":"x","client_id":"s3cret"}]`,
		`[{"id":"x","client_id":"s3cret","claims":{"sub":"id"}}]`,
		`[{"id":"x","issuer":"http://sso.example","client_id":"s3cret"}]`,
		`[{"id":"mailto","issuer":"https://sso.example","client_id":"x"}]`,
		`[{"id":"google","client_id":"x"},{"id":"google","client_id":"x"}]`,
		`[{"id":"google","client_id":"x","secret":"s3cret"}]`,
		`[{"id":"google","client_id":"x","response_mode":"fragment"}]`,
		`[{"id":"apple","client_id":"x","key":"s3cret","team_id":"t","key_id":"k"}]`,
	} {
		if all, err := Parse(text, clock); err == nil || strings.Contains(err.Error(), "s3cret") {
			t.Errorf("Parse(%s) = %+v, %v; want an error without the secret", text, all, err)
		}
	}
}

// matchesError reports whether the error's text contains the given string. If that string is empty,
// it reports whether the error is nil.
func matchesError(err error, want string) bool {
	if want == "" {
		return err == nil
	}
	return err != nil && strings.Contains(err.Error(), want)
}

// must is for setup that is not expected to fail.
func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
