package serve

import (
	"context"
	"log/slog"
	"net/http"

	"dongne/internal/token"
	"dongne/internal/verify"
)

// StartProvider starts the verifier of another provider's tokens, for a program that needs it
// before New. It returns nil if AUDIENCE is unset or a common variable is invalid.
func StartProvider(getenv func(string) string, log *slog.Logger) *verify.Verifier {
	env := Settings{getenv: getenv, AnyHost: true}
	c := env.readCommon()
	if env.readErr() != nil || c.audience == "" {
		return nil
	}
	return c.startVerifier(log)
}

// Sessions returns the client with which a service checks whether a session is still active. In
// open development mode and with another provider's tokens it is nil, and its SessionActive returns
// verify.ErrNoSessionStatus.
func (s *Settings) Sessions() *verify.Sessions {
	auth := s.URL("AUTH_URL")
	if auth == nil || s.String("AUDIENCE") != "" {
		return nil
	}
	return verify.NewSessions(auth, Transport(&http.Transport{}))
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
