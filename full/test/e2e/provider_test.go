package e2e

import (
	"context"
	"crypto/rand"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testwait"

	"github.com/zitadel/oidc/v3/example/server/exampleop"
	"github.com/zitadel/oidc/v3/example/server/storage"
	"github.com/zitadel/oidc/v3/pkg/op"
)

// storageWithRoles makes zitadel/oidc's example server issue JWT access tokens that contain roles.
type storageWithRoles struct{ *storage.Storage }

type jwtClient struct{ op.Client }

func (jwtClient) AccessTokenType() op.AccessTokenType { return op.AccessTokenTypeJWT }

func (r storageWithRoles) ClientCredentials(ctx context.Context, id, secret string) (op.Client, error) {
	client, err := r.Storage.ClientCredentials(ctx, id, secret)
	return jwtClient{client}, err
}

func (r storageWithRoles) GetPrivateClaimsFromScopes(
	context.Context, string, string, []string,
) (map[string]any, error) {
	return map[string]any{"realm_access": map[string]any{"roles": []string{"pay:write"}}}, nil
}

// These are the example server's credentials for the client credentials grant. The audience of the
// resulting tokens is the client ID, serviceUser.
const serviceUser, serviceSecret = "sid1", "verysecret"

// startProvider starts zitadel/oidc's example server, and returns its issuer.
func startProvider(t *testing.T) (issuer string) {
	t.Helper()
	server := httptest.NewUnstartedServer(nil)
	issuer = "http://" + server.Listener.Addr().String()
	server.Config.Handler = exampleop.SetupServer(issuer,
		storageWithRoles{storage.NewStorage(storage.NewUserStore(issuer))},
		slog.New(slog.NewTextHandler(io.Discard, nil)), false)
	server.Start()
	t.Cleanup(server.Close)
	return issuer
}

// providerToken gets an access token from the provider.
func providerToken(t *testing.T, issuer string) string {
	t.Helper()
	form := url.Values{"grant_type": {"client_credentials"}, "scope": {"openid"}}
	c := servetest.NewClient(t, issuer)
	c.Prepare = func(r *http.Request) { r.SetBasicAuth(serviceUser, serviceSecret) }
	return servetest.Decode[tokens](c.Post("/oauth/token", form).Want(200)).Access
}

// TestThirdPartyIdentityProvider checks that pay and the gateway accept a third-party provider's
// tokens.
func TestThirdPartyIdentityProvider(t *testing.T) {
	issuer := startProvider(t)
	env := []string{"AUTH_URL=" + issuer, "AUDIENCE=" + serviceUser, "GROUPS_CLAIM=realm_access.roles"}
	pay := startWithoutDemo(t, "pay", env...)
	routes := filepath.Join(t.TempDir(), "routes.json")
	const config = `{"routes": {"chat": false, "geo": false, "logs": false, "search": false}}`
	if err := os.WriteFile(routes, []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	gateway := startGateway(t, append(env, "PAY_URL=http://"+pay.Addr, "ROUTES="+routes)...)
	token := providerToken(t, issuer)
	for _, test := range []struct {
		base, token string
		status      int
	}{
		{base: pay.Addr, token: token, status: 201},
		{base: gateway.Addr + "/pay", token: token, status: 201},
		{base: pay.Addr, token: token + "x", status: 401},
		{base: gateway.Addr + "/pay", token: token[:len(token)-9], status: 401}, // truncated
		{base: gateway.Addr + "/pay", token: "", status: 401},
	} {
		testwait.Eventually(t, "the provider's keys are loaded", func() bool {
			// This route also checks for revoked tokens. The method As sets the header X-User,
			// which the service must ignore.
			c := servetest.NewClient(t, "http://"+test.base).As("minji").Bearer(test.token)
			reply := c.Post("/accounts", `{"currency":"KRW"}`, "Idempotency-Key", rand.Text())
			if reply.Status != 503 {
				reply.Want(test.status)
			}
			return reply.Status != 503
		})
	}
	if text := "using an external identity provider"; !strings.Contains(pay.Stdout(), text) {
		t.Errorf("pay did not log %q at startup", text)
	}
}
