package clients

import (
	"errors"
	"strings"
	"testing"

	"golang.org/x/oauth2"

	"dongne/test/checks/internal/product"
)

func TestAuthWithGoOAuth2(t *testing.T) {
	t.Parallel()
	for name, style := range map[string]oauth2.AuthStyle{
		"detected":   oauth2.AuthStyleAutoDetect,
		"parameters": oauth2.AuthStyleInParams,
		"header":     oauth2.AuthStyleInHeader,
	} {
		t.Run(name, func(t *testing.T) {
			auth, first := openSession(t)
			refresh := func(token string) (*oauth2.Token, error) {
				endpoint := oauth2.Endpoint{TokenURL: auth.URL + "/oauth2/token", AuthStyle: style}
				config := oauth2.Config{ClientID: "app", Endpoint: endpoint}
				return config.TokenSource(t.Context(), &oauth2.Token{RefreshToken: token}).Token()
			}
			second, err := refresh(first.Refresh)
			product.Must(t, err)
			auth.Bearer(second.AccessToken).Post("/logout", nil).Want(204)
			_, err = refresh(second.RefreshToken)
			rejection, ok := errors.AsType[*oauth2.RetrieveError](err)
			if !ok || rejection.ErrorCode != "invalid_grant" {
				t.Errorf("a refresh after the logout: got %v, want invalid_grant", err)
			}
		})
	}
}

func TestAuthWithOpenIDClient(t *testing.T) {
	t.Parallel()
	dir := product.NodeDir(t)
	auth, session := openSession(t)
	got := product.Run(t, dir, nil, "node", "refresh.mjs", auth.URL, session.Refresh)
	if want := "admin\ninvalid_token\ninvalid_grant\n"; !strings.HasPrefix(got, want) {
		t.Errorf("refresh.mjs printed %q, want %q", got, want)
	}
}

// openSession returns a client for a new auth behind nginx, and the administrator's tokens.
func openSession(t *testing.T) (auth product.Client, session product.Tokens) {
	t.Helper()
	unused := "http://" + product.ReserveAddress(t)
	site := product.StartSite(t, t.TempDir(), unused, unused)
	return product.NewClient(t, site+"/auth"), product.NewClient(t, site).LogIn("admin")
}
