package serve

import (
	"context"
	"log/slog"
	"net/http"
	"net/url"
	"strings"

	"dongne/internal/token"
	"dongne/internal/verify"
)

// readProvider reads what says that tokens are another provider's than auth's.
func readProvider(getenv func(string) string, auth *url.URL) (audience string, groups []string, err error) {
	audience = getenv("AUDIENCE")
	if audience == "" {
		return "", nil, nil
	}
	if auth == nil {
		return "", nil, badValue("AUDIENCE", audience, "it is for tokens of the provider whose issuer AUTH_URL names, which is empty")
	}
	for name := range strings.SplitSeq(getenv("GROUPS_CLAIM"), ",") {
		if name = strings.TrimSpace(name); name != "" {
			groups = append(groups, name)
		}
	}
	return audience, groups, nil
}

// StartProvider starts the verifier of another provider's tokens, for who needs one before New; nil: they are auth's. Check has seen getenv.
func StartProvider(getenv func(string) string, log *slog.Logger) *verify.Verifier {
	c, err := readConfig(getenv, false)
	if err != nil || c.audience == "" {
		return nil
	}
	return c.startVerifier(log)
}

// Sessions returns the client with which a service checks whether a session is still active. In
// open development mode and with another provider's tokens it is nil, and its SessionActive returns
// verify.ErrNoSessionStatus. The error names an invalid variable.
func Sessions(getenv func(string) string) (*verify.Sessions, error) {
	c, err := readConfig(getenv, false)
	if err != nil || c.auth == nil || c.audience != "" {
		return nil, err
	}
	return verify.NewSessions(c.auth, Transport(&http.Transport{})), nil
}

// startVerifier starts the verifier of the tokens of auth, or of another provider, and then says what does not work.
func (c *config) startVerifier(log *slog.Logger) *verify.Verifier {
	if c.audience == "" {
		source := verify.HTTP(c.auth, Transport(&http.Transport{}))
		return verify.Start(context.Background(), source, verify.Options{Audience: Audience, Limited: true})
	}
	log.Warn("tokens are those of another provider: each is good until it expires, also where it was revoked and on strict routes; "+
		"API keys of auth are not taken, and pages have no log-in", "issuer", c.auth.Redacted(), "audience", c.audience, "rights", c.groups)
	outside := &http.Transport{Proxy: http.ProxyFromEnvironment}
	return verify.Start(context.Background(), verify.Provider(c.auth, Transport(outside)),
		verify.Options{Audience: c.audience, Foreign: &token.Foreign{Groups: c.groups}})
}
