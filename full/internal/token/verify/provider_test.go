package verify

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/internal/token"
)

// The fake provider serves only a discovery document and a changing key set. The tests of package
// token cover the token formats.
func TestProviderDiscoversAndRefreshesKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newFakeAuth()
		base, transport := listen(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch r.URL.RequestURI() {
			case "/auth/.well-known/openid-configuration":
				fmt.Fprintf(w, `{"issuer":%q,"jwks_uri":"http://%s/keys?p=x"}`, issuer, r.Host)
			case "/keys?p=x":
				keys, _, _ := a.Keys(r.Context())
				text, _ := keys.Encode()
				w.Write(text)
			default:
				http.NotFound(w, r)
			}
		}))
		options := Options{Foreign: &token.Foreign{Groups: []string{"scope"}}}
		wantNotReady(t, startVerifier(t, Provider(base.JoinPath("other"), transport), options), "status 404")
		v := startVerifier(t, Provider(base, transport), options)
		wantNotReady(t, v, "the key set has no usable key")

		first, second := newKey(t, token.ES256, 1), newKey(t, token.EdDSA, 2)
		a.update(func() { a.keys = append(a.keys, first.Key()) })
		advance(time.Minute)
		if c, err := v.Verify(mint(t, first, 0)); err != nil || !c.Has("chat") || c.Session != "" {
			t.Errorf("Verify = %+v, %v; want the scope chat and no session", c, err)
		}
		if v.Ready() != nil || v.Age() > time.Second {
			t.Errorf("Ready() = %v, Age() = %v; want nil and at most 1s, so that revocation-checked routes work",
				v.Ready(), v.Age())
		}
		a.update(func() { a.keys = append(a.keys, second.Key()) })
		checkVerify(t, "second key", v, mint(t, second, 1), nil)
		checkVerify(t, "first key after the second was added", v, mint(t, first, 2), nil)
		checkVerify(t, "an API key", v, "dk_"+strings.Repeat("A", 70), token.ErrMalformed)
	})
}
