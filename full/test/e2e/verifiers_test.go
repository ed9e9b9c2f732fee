package e2e

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"dongne/full/internal/testutil/testwait"

	"github.com/coreos/go-oidc/v3/oidc"
)

// These tests verify our access tokens with third-party libraries, which are given only the
// issuer's URL.

const audience = "dongne"

// A tokenVerifier verifies a token, and returns its subject and the ID of the key that signed it.
type tokenVerifier func(raw string) (subject, kid string, err error)

// newGoOIDCVerifier returns a verifier that uses github.com/coreos/go-oidc.
func newGoOIDCVerifier(t *testing.T, issuer, audience string) tokenVerifier {
	t.Helper()
	provider, err := oidc.NewProvider(t.Context(), issuer)
	if err != nil {
		t.Fatalf("discovery by go-oidc: %v", err)
	}
	verifier := provider.VerifierContext(context.WithoutCancel(t.Context()), &oidc.Config{ClientID: audience})
	return func(raw string) (subject, kid string, err error) {
		token, err := verifier.Verify(t.Context(), raw)
		if err != nil {
			return "", "", err
		}
		return token.Subject, kidOf(t, raw), nil
	}
}

// kidOf returns the key ID from a token's header.
func kidOf(t *testing.T, raw string) string {
	t.Helper()
	header, _, _ := strings.Cut(raw, ".")
	var h struct{ Kid string }
	text, err := base64.RawURLEncoding.DecodeString(header)
	if err == nil {
		err = json.Unmarshal(text, &h)
	}
	if err != nil || h.Kid == "" {
		t.Fatalf("reading the key ID from the header %q: %v", header, err)
	}
	return h.Kid
}

// newJoseVerifier returns a verifier that uses npm's jose, which is installed in dir. See
// jose/verify.mjs.
func newJoseVerifier(t *testing.T, dir, issuer, audience string) tokenVerifier {
	t.Helper()
	node, input, stop := launchNode(t, dir, "verify.mjs", issuer, audience)
	t.Cleanup(stop)
	return func(raw string) (subject, kid string, err error) {
		fmt.Fprintln(input, raw)
		line := node.AwaitLine(t, `^\{.*`)[0]
		var result struct {
			Kid, Error string
			Claims     struct{ Sub string }
		}
		if err := json.Unmarshal([]byte(line), &result); err != nil {
			return "", "", err
		}
		if result.Error != "" {
			return "", "", fmt.Errorf("jose: %s", result.Error)
		}
		return result.Claims.Sub, result.Kid, nil
	}
}

// TestThirdPartyVerifiers checks that each verifier accepts old and new tokens before, during and
// after a key rotation. Each verifier must also reject a token that was altered or has another
// audience.
func TestThirdPartyVerifiers(t *testing.T) {
	t.Parallel()
	dir := installNode(t, "jose")
	for _, alg := range []string{"ES256", "EdDSA"} {
		t.Run(alg, func(t *testing.T) {
			t.Parallel()
			auth := startAuth(t, "TOKEN_ALG="+alg, "KEY_CACHE=1s")
			verifiers := map[string]tokenVerifier{
				"go-oidc": newGoOIDCVerifier(t, auth.issuer, audience),
				"jose":    newJoseVerifier(t, dir, auth.issuer, audience),
			}
			verify := func(raw string) {
				t.Helper()
				for name, f := range verifiers {
					if subject, kid, err := f(raw); err != nil || subject != "minji" || kid != kidOf(t, raw) {
						t.Fatalf("%s: subject %q, key %q, %v; want minji, by %s",
							name, subject, kid, err, kidOf(t, raw))
					}
				}
			}
			first := auth.logIn(t, "minji", minjiPassword)
			verify(first.Access)
			auth.mustPost(t, "/keys/rotate", auth.logIn(t, "admin", adminPassword).Access)
			current, refreshes := first, 0
			testwait.Eventually(t, "the new key signs", func() bool {
				current = auth.refresh(t, current)
				verify(current.Access)
				refreshes++
				return kidOf(t, current.Access) != kidOf(t, first.Access)
			})
			t.Logf("the new key was first used after %d refreshes", refreshes)
			verify(first.Access)
			verify(current.Access)

			verifiers = map[string]tokenVerifier{
				"go-oidc, new": newGoOIDCVerifier(t, auth.issuer, audience),
				"jose, new":    newJoseVerifier(t, dir, auth.issuer, audience),
			}
			verify(first.Access)
			verify(current.Access)
			// These two expect another audience, so they must reject even an intact token.
			verifiers["go-oidc, others"] = newGoOIDCVerifier(t, auth.issuer, "others")
			verifiers["jose, others"] = newJoseVerifier(t, dir, auth.issuer, "others")
			for name, f := range verifiers {
				raw := current.Access
				if !strings.HasSuffix(name, "others") {
					raw = corruptSignature(raw)
				}
				if subject, _, err := f(raw); err == nil {
					t.Errorf("%s accepted an invalid token for %q", name, subject)
				} else {
					t.Logf("%s: %v", name, err)
				}
			}
		})
	}
}

// corruptSignature returns the token with one character of its signature changed.
func corruptSignature(raw string) string {
	i := strings.LastIndexByte(raw, '.') + 10
	other := "A"
	if raw[i] == 'A' {
		other = "B"
	}
	return raw[:i] + other + raw[i+1:]
}
