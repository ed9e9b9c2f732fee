package e2e

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/zitadel/oidc/v3/example/server/exampleop"
	"github.com/zitadel/oidc/v3/example/server/storage"
	"github.com/zitadel/oidc/v3/pkg/op"
)

// roles says what its users may do in the access tokens of zitadel/oidc's example server, which has it sign JWTs.
type roles struct{ *storage.Storage }

type jwtClient struct{ op.Client }

func (jwtClient) AccessTokenType() op.AccessTokenType { return op.AccessTokenTypeJWT }

func (r roles) ClientCredentials(ctx context.Context, id, secret string) (op.Client, error) {
	client, err := r.Storage.ClientCredentials(ctx, id, secret)
	return jwtClient{client}, err
}

func (r roles) GetPrivateClaimsFromScopes(context.Context, string, string, []string) (map[string]any, error) {
	return map[string]any{"realm_access": map[string]any{"roles": []string{"pay:write"}}}, nil
}

// The client of the example server that may have tokens by its secret; they are made out to itself.
const serviceUser, serviceSecret = "sid1", "verysecret"

// startProvider starts zitadel/oidc's example server, and returns its issuer.
func startProvider(t *testing.T) (issuer string) {
	t.Helper()
	server := httptest.NewUnstartedServer(nil)
	issuer = "http://" + server.Listener.Addr().String()
	server.Config.Handler = exampleop.SetupServer(issuer, roles{storage.NewStorage(storage.NewUserStore(issuer))},
		slog.New(slog.NewTextHandler(io.Discard, nil)), false)
	server.Start()
	t.Cleanup(server.Close)
	return issuer
}

// foreignToken gets an access token at the provider.
func foreignToken(t *testing.T, issuer string) string {
	t.Helper()
	form := url.Values{"grant_type": {"client_credentials"}, "scope": {"openid"}}
	r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, issuer+"/oauth/token", strings.NewReader(form.Encode()))
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	r.SetBasicAuth(serviceUser, serviceSecret)
	answer, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	var pair tokens
	if err := json.NewDecoder(answer.Body).Decode(&pair); err != nil || strings.Count(pair.Access, ".") != 2 {
		t.Fatalf("%s: no token but %q, %v", answer.Status, pair.Access, err)
	}
	return pair.Access
}

// TestOtherProvider: a service, and the gateway before it, take the tokens of a provider that others wrote.
func TestOtherProvider(t *testing.T) {
	issuer := startProvider(t)
	env := []string{"AUTH_URL=" + issuer, "AUDIENCE=" + serviceUser, "GROUPS_CLAIM=realm_access.roles"}
	pay := start(t, build(t, "./pay"), append(env, "DATA_DIR="+t.TempDir())...)
	routes := filepath.Join(t.TempDir(), "routes.json")
	if err := os.WriteFile(routes, []byte(`{"routes": {"chat": false, "geo": false, "logs": false, "search": false}}`), 0o600); err != nil {
		t.Fatal(err)
	}
	gateway := start(t, build(t, "."), append(env, gatewayData(t), "PAY_URL=http://"+pay.addr, "ROUTES="+routes)...)
	token := foreignToken(t, issuer)
	for _, test := range []struct {
		base, token string
		status      int
	}{
		{pay.addr, token, 201}, {gateway.addr + "/pay", token, 201},
		{pay.addr, token + "x", 401}, {gateway.addr + "/pay", token[:len(token)-9], 401}, {gateway.addr + "/pay", "", 401},
	} {
		eventually(t, "keys are there", patience, func() bool {
			status, said := openAccount(t, test.base, test.token)
			if status != 503 && status != test.status {
				t.Fatalf("%s: status %d, want %d: %s", test.base, status, test.status, said)
			}
			return status != 503
		})
	}
	if text := "tokens are those of another provider"; !strings.Contains(pay.output.String(), text) {
		t.Errorf("it does not say at the start that %s", text)
	}
}

// openAccount is a request to a strict route of pay. Nobody is believed to be who X-User says.
func openAccount(t *testing.T, base, token string) (status int, said string) {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://"+base+"/accounts", strings.NewReader(`{"currency":"KRW"}`))
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("X-User", "minji")
	r.Header.Set("Idempotency-Key", rand.Text())
	if token != "" {
		r.Header.Set("Authorization", "Bearer "+token)
	}
	answer, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	body, err := io.ReadAll(answer.Body)
	if err != nil {
		t.Fatal(err)
	}
	return answer.StatusCode, string(body)
}
