package service

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"dongne/full/internal/testutil/testwait"
)

// A relyingParty is the app "shop", to which ana has logged in. Its back-channel logout endpoint
// sends each token that it receives to the channel logoutTokens.
type relyingParty struct {
	*testServer
	ana          *browser
	tokens       tokenResponse
	logoutTokens chan string
}

// startRelyingParty registers the app with an algorithm for its ID tokens, and logs ana in to it.
func startRelyingParty(t *testing.T, alg string) *relyingParty {
	rp := &relyingParty{logoutTokens: make(chan string, 10)}
	app := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		rp.logoutTokens <- r.PostFormValue("logout_token")
	}))
	t.Cleanup(app.Close)
	rp.testServer = startAuth(t, "CLIENTS", fmt.Sprintf(`[{"client_id":"shop","client_secret":%q,
		"redirect_uris":[%q],"post_logout_redirect_uris":[%[2]q],"id_token_signed_response_alg":%q,
		"backchannel_logout_uri":%q,"backchannel_logout_session_required":true}]`,
		clientSecret, shopRedirectURI, alg, app.URL))
	rp.ana = rp.browserOf("ana")
	rp.tokens = rp.ana.appTokens("shop", "openid")
	return rp
}

func (rp *relyingParty) sid() string { return claimsOf(rp.tokens.ID)["sid"].(string) }

func TestEverySessionEndSendsLogout(t *testing.T) {
	for name, endSession := range map[string]func(rp *relyingParty){
		"logout":            func(rp *relyingParty) { rp.ana.submitDialog("/logout", "", "yes") },
		"logout everywhere": func(rp *relyingParty) { rp.clientOf("ana").Delete("/sessions") },
		"revoked session":   func(rp *relyingParty) { rp.clientOf("ana").Delete("/sessions/" + rp.sid()) },
		"revoked token": func(rp *relyingParty) {
			rp.Post("/oauth2/revoke",
				form("token", rp.tokens.Refresh, "client_id", "shop", "client_secret", clientSecret))
		},
		"password change": func(rp *relyingParty) {
			rp.clientOf("ana").Post("/password", object{"password": testPassword, "new_password": otherPassword})
		},
		"password reset": func(rp *relyingParty) {
			code := created[object](rp.clientOf("root").Post("/users/ana/reset-code", object{}))["code"]
			rp.Post("/password/reset",
				object{"login": "ana", "code": code, "new_password": otherPassword}).Want(204)
		},
		"disabled user":     func(rp *relyingParty) { rp.clientOf("root").Put("/users/ana/disabled", nil) },
		"deleted user":      func(rp *relyingParty) { rp.clientOf("root").Delete("/users/ana") },
		"withdrawn consent": func(rp *relyingParty) { rp.clientOf("ana").Delete("/consents/shop") },
		"refresh token reuse": func(rp *relyingParty) {
			second := decodeTokens(rp.refreshAs("shop", rp.tokens.Refresh, ""))
			rp.refreshAs("shop", second.Refresh, "").Want(200)
			wantOAuthError(rp.refreshAs("shop", rp.tokens.Refresh, ""), "invalid_grant")
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			rp := startRelyingParty(t, "ES256")
			endSession(rp)
			claims := claimsOf(testwait.Receive(t, "a logout token", rp.logoutTokens))
			if claims["sid"] != rp.sid() || claims["sub"] != "ana" {
				t.Errorf("the logout token has %v, want ana's session %s", claims, rp.sid())
			}
		})
	}
}

// With ES256, the key that signs the logout token also signs access tokens. The logout token must
// still be useless as an access token or an ID token.
func TestLogoutToken(t *testing.T) {
	for _, alg := range []string{"RS256", "ES256"} {
		t.Run(alg, func(t *testing.T) {
			t.Parallel()
			rp := startRelyingParty(t, alg)
			rp.clientOf("ana").Delete("/sessions/" + rp.sid()).Want(204)
			token := testwait.Receive(t, "a logout token", rp.logoutTokens)

			want := strings.Replace(headerOf(rp.tokens.ID), `"JWT"`, `"logout+jwt"`, 1)
			if got := headerOf(token); got != want || !strings.Contains(got, alg) {
				t.Errorf("the header is %s, want %s", got, want)
			}
			claims, now := claimsOf(token), float64(rp.now().Unix())
			wantClaims := object{
				"iss": rp.URL, "aud": "shop", "sub": "ana", "sid": rp.sid(),
				"iat": now, "exp": now + 120, "jti": claims["jti"],
				"events": object{"http://schemas.openid.net/event/backchannel-logout": object{}},
			}
			if diff := cmp.Diff(wantClaims, claims); diff != "" {
				t.Errorf("claims mismatch (-want +got):\n%s", diff)
			}

			rp.wantRejected(token)
			rp.startVerifier().wantValid("a logout token", token, false)
			// As a hint, the logout token does not log ana out, but her real ID token does.
			rp.ana.Get("/logout?" + form("id_token_hint", token).Encode())
			rp.ana.Get("/userinfo").Want(200)
			rp.ana.Get("/logout?" + form("id_token_hint", rp.tokens.ID).Encode())
			rp.ana.Get("/userinfo").Want(401)
		})
	}
}

func headerOf(token string) string {
	header, _, _ := strings.Cut(token, ".")
	return string(must(base64.RawURLEncoding.DecodeString(header)))
}

func TestRegisterLogoutURI(t *testing.T) {
	const uri = "http://wiki.test/logout?a=b"
	a := startAuth(t)
	a.Get("/.well-known/openid-configuration").WantText(
		`"backchannel_logout_supported":true`, `"backchannel_logout_session_supported":true`)
	root := a.clientOf("root")
	register := func(uri, method string) reply {
		return root.Put("/clients/wiki", object{
			"redirect_uris":                       []string{shopRedirectURI},
			"token_endpoint_auth_method":          method,
			"backchannel_logout_uri":              uri,
			"backchannel_logout_session_required": true,
		})
	}
	want := `"backchannel_logout_uri":"` + uri + `","backchannel_logout_session_required":true`
	register(uri, "client_secret_basic").Want(200).WantText(want)

	register(uri, "none").WantProblem(400, "client-invalid").WantText("https:// for a public client")
	for _, invalid := range []string{
		"/logout", "com.example.app:/logout", "https://", "https://wiki.test/#a", "https://a:b@wiki.test/",
		"https://wiki.test:0/", "https://wiki.test/\n", "https://wiki.test/" + strings.Repeat("a", 1024),
	} {
		response := register(invalid, "client_secret_basic").WantProblem(400, "client-invalid")
		response.WantText("backchannel_logout_uri: ")
	}
	a.restart()
	root.Get("/clients").Want(200).WantText(want)

	if body := register("", "client_secret_basic").Want(200).Body; strings.Contains(body, "backchannel") {
		t.Errorf("the URI was not removed: %s", body)
	}
	service := `[{"client_id":"job","client_secret":"` + clientSecret + `","backchannel_logout_uri":"` + uri + `"}]`
	_, _, err := configure(map[string]string{"CLIENTS": service})
	if !strings.Contains(fmt.Sprint(err), "backchannel_logout_uri: only an app") {
		t.Errorf("configure with a logout URI for a service account = %v, want an error", err)
	}
}
