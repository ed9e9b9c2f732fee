package serve

import (
	"context"
	"log/slog"
	"net/http"

	"dongne/full/internal/token"
	"dongne/full/internal/token/verify"
)

// StartProvider starts a verifier for the tokens of an external identity provider. It is for a
// program that needs the verifier before it calls New. It returns nil if AUDIENCE is unset or a
// common variable is invalid.
func StartProvider(getenv func(string) string, log *slog.Logger) *verify.Verifier {
	env := Settings{getenv: getenv, OptionalAuthURL: true}
	c := env.readCommon()
	if env.readErr() != nil || c.audience == "" {
		return nil
	}
	return c.startVerifier(log)
}

// Sessions returns a client that checks with the auth service whether a session is still active. It
// returns nil in open mode and with an external identity provider. SessionActive on a
// nil client returns verify.ErrNoSessionStatus.
func (s *Settings) Sessions() *verify.Sessions {
	auth := s.URL("AUTH_URL")
	if auth == nil || s.String("AUDIENCE") != "" {
		return nil
	}
	return verify.NewSessions(auth, Transport(&http.Transport{}))
}

// startVerifier starts a verifier for the tokens of the auth service or of an external identity
// provider. For an external provider, it logs a warning about the features that are unavailable.
func (c *config) startVerifier(log *slog.Logger) *verify.Verifier {
	if c.audience == "" {
		source := verify.HTTP(c.authURL, Transport(&http.Transport{}))
		options := verify.Options{Audience: Audience, Limited: true}
		return verify.Start(context.Background(), source, options)
	}
	log.Warn("using an external identity provider: revoked tokens stay valid on all routes until "+
		"they expire, API keys are not accepted, and pages have no login",
		"issuer", c.authURL.Redacted(), "audience", c.audience, "rights", c.groupClaims)
	source := verify.Provider(c.authURL, Transport(&http.Transport{Proxy: http.ProxyFromEnvironment}))
	options := verify.Options{Audience: c.audience, Foreign: &token.Foreign{Groups: c.groupClaims}}
	return verify.Start(context.Background(), source, options)
}
