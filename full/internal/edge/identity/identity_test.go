package identity

import (
	"encoding/base64"
	"errors"
	"net/http"
	"strings"
	"testing"

	"dongne/full/internal/serve"
	"dongne/full/internal/token"
)

// jwt returns a token with the given claims, an empty header and a fake signature.
func jwt(claims string) string {
	return "e30." + base64.RawURLEncoding.EncodeToString([]byte(claims)) + ".c2ln"
}

// basic returns a Basic Authorization header with the given password.
func basic(password string) string {
	return "Basic " + base64.StdEncoding.EncodeToString([]byte("user:"+password))
}

func TestCredential(t *testing.T) {
	// These are dongne's credentials: an API key, a refresh token, and tokens for its audiences.
	for _, credential := range []string{
		"dk_1", "dr_" + strings.Repeat("A", 70),
		jwt(`{"aud":"dongne"}`), jwt(`{"aud":["a","dongne"],"exp":1}`), jwt(`{"aud":"dongne:limited"}`),
	} {
		for _, value := range []string{
			"Bearer " + credential, "token  " + credential, credential, basic(credential),
		} {
			if got := Credential(http.Header{"Authorization": {value}}); got != credential {
				t.Errorf("Credential(%q) = %q, want %q", value, got, credential)
			}
		}
	}
	for _, value := range []string{"", "Bearer", "Bearer dr_of-the-app", "Bearer a.b.c", basic("secret"),
		"Bearer " + jwt(`{"aud":"wiki"}`), "Bearer " + jwt(`{"aud":[7]}`), "Bearer " + jwt(`[]`)} {
		if got := Credential(http.Header{"Authorization": {value}}); got != "" {
			t.Errorf("Credential(%q) = %q, want none because the header belongs to the app", value, got)
		}
	}
}

func TestNeedsLoginAndIsCrossOriginWrite(t *testing.T) {
	for _, c := range []struct {
		method, headerLines     string
		needsLogin, crossOrigin bool
	}{
		// Each case has the method, the headers, and the expected results of NeedsLogin and
		// IsCrossOriginWrite. The request's host is shop.example:8443.
		{"GET", "Sec-Fetch-Mode: navigate, Sec-Fetch-Site: cross-site", true, false},
		{"GET", "Accept: text/html, Authorization: " + basic("saved"), true, false},
		{"GET", "Accept: text/html, Authorization: " + basic("dk_1"), false, false},
		{"GET", "Accept: text/html, Authorization: Bearer x", false, false},
		{"GET", "Accept: */*", false, false},
		{"POST", "Sec-Fetch-Mode: navigate, Sec-Fetch-Site: same-origin", true, false},
		{"POST", "Sec-Fetch-Mode: cors, Sec-Fetch-Site: same-site", false, true},
		{"POST", "Origin: https://shop.example:8443", false, false},
		{"POST", "Origin: https://shop.example", false, true},
		{"GET", "Sec-Fetch-Site: same-site, Sec-WebSocket-Key: x", false, true},
		{"GET", "Origin: https://evil.example, Upgrade: websocket", false, true},
		{"GET", "Origin: https://shop.example:8443, Sec-WebSocket-Key: x", false, false},
		{"GET", "Origin: https://shop.example, Sec-WebSocket-Version: 13", false, true},
		{"GET", "Origin: https://shop.example:8443, Sec-WebSocket-Version: 13", false, false},
	} {
		h := http.Header{}
		for line := range strings.SplitSeq(c.headerLines, ", ") {
			name, value, _ := strings.Cut(line, ": ")
			h.Set(name, value)
		}
		needsLogin, crossOrigin := NeedsLogin(h), IsCrossOriginWrite(c.method, "shop.example:8443", h)
		if needsLogin != c.needsLogin || crossOrigin != c.crossOrigin {
			t.Errorf("%s with %s: NeedsLogin = %v, IsCrossOriginWrite = %v; want %v, %v",
				c.method, c.headerLines, needsLogin, crossOrigin, c.needsLogin, c.crossOrigin)
		}
	}
}

func TestAdmit(t *testing.T) {
	user := FromClaims(&token.Claims{Groups: []string{"admin", "staff"}})
	limitedKey := FromClaims(&token.Claims{
		Audience: []string{token.LimitedAudience}, Scope: []string{"staff"}, Groups: []string{"staff"},
	})
	for _, c := range []struct {
		caller           Caller
		groups, wantCode string
	}{
		// Each case has the caller, the required groups separated by spaces, and the expected
		// problem code. An empty code means that the caller is admitted.
		{user, "", ""},
		{user, "books staff", ""},
		{user, "staffing", "group-missing"},
		{limitedKey, "books staff", ""},
		{limitedKey, "", "scope-missing"},
		{limitedKey, "books", "scope-missing"},
	} {
		got := ""
		if problem, ok := errors.AsType[*serve.Error](c.caller.Admit(strings.Fields(c.groups), "")); ok {
			got = problem.Code()
		}
		if got != c.wantCode {
			t.Errorf("caller %+v: Admit(%q) returned the code %q, want %q", c.caller, c.groups, got, c.wantCode)
		}
	}
}

func TestValue(t *testing.T) {
	for _, c := range []struct {
		caller    Caller
		attribute Attribute
		want      string
	}{
		{Caller{Login: "김 100%\r\n"}, Name, "%EA%B9%80%20100%25%0D%0A"},
		{Caller{Login: "a@b.c", TrustedEmail: "A@b.c"}, Name, "a@b.c"},
		{Caller{Login: "boss@b.c", TrustedEmail: "eve@b.c"}, Name, ""},
		{Caller{TrustedEmail: "a+b@c.d"}, Email, "a+b@c.d"},
		{Caller{Groups: []string{"a,b", "pay:write"}}, Groups, "a%2Cb,pay:write"},
		{Caller{}, Groups, ""},
	} {
		if got := c.caller.Value(c.attribute); got != c.want {
			t.Errorf("caller %+v: Value(%s) = %q, want %q", c.caller, c.attribute, got, c.want)
		}
	}
}
