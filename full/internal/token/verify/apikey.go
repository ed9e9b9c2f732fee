package verify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"
)

// API keys are long-lived secrets for clients that cannot refresh tokens. The verifier exchanges a
// key for an access token at the auth service, and caches that token until shortly before it
// expires. The cached token is checked against the revocations like any other token, so revoking
// the key takes effect immediately.
const (
	apiKeyPrefix    = "dk_"
	maxExchanges    = 16 // concurrent exchanges
	exchangeTimeout = 2 * time.Second
	// rejectionTTL is how long an invalid key is rejected without another request to auth.
	rejectionTTL = 30 * time.Second
	renewBefore  = time.Minute // how long before its expiry an access token is replaced
)

// ErrAPIKey means that auth rejected the API key.
var ErrAPIKey = errors.New("token: the API key is unknown, revoked or expired")

// APIKeys is implemented by a Source that can exchange API keys for access tokens.
type APIKeys interface {
	// Access returns an access token and its lifetime. The error wraps ErrAPIKey if the key is
	// invalid.
	Access(ctx context.Context, apiKey string) (access string, lifetime time.Duration, err error)
}

// An exchange is auth's response to an API key. It holds either an access token, or a rejection
// that wraps ErrAPIKey.
type exchange struct {
	accessToken string
	rejection   error
}

// IsAPIKey reports whether text has the prefix of an API key and a plausible length.
func IsAPIKey(text string) bool {
	return strings.HasPrefix(text, apiKeyPrefix) && len(text) <= maxCachedTokenBytes
}

// resolveAPIKey returns the access token for raw if raw is an API key. Otherwise it returns raw
// unchanged.
func (v *Verifier) resolveAPIKey(raw string) (string, error) {
	source, ok := v.source.(APIKeys)
	if !ok || !IsAPIKey(raw) {
		return raw, nil
	}
	e, err := v.apiKeys.Get(raw, v.options.Now(), func() (exchange, time.Duration, error) {
		return v.exchangeAPIKey(source, raw)
	})
	return e.accessToken, cmp.Or(err, e.rejection)
}

// exchangeAPIKey sends an API key to auth, and returns the response and how long it may be reused.
// A rejected key is a response, not an error. An error always wraps ErrUnavailable.
func (v *Verifier) exchangeAPIKey(source APIKeys, apiKey string) (exchange, time.Duration, error) {
	ctx, cancel := context.WithTimeout(context.Background(), exchangeTimeout)
	defer cancel()
	select {
	case v.exchangeSlots <- struct{}{}:
		defer func() { <-v.exchangeSlots }()
	case <-ctx.Done():
		return exchange{}, 0, fmt.Errorf("%w: too many API keys are being checked", ErrUnavailable)
	}
	accessToken, lifetime, err := source.Access(ctx, apiKey)
	switch {
	case errors.Is(err, ErrAPIKey):
		return exchange{rejection: err}, rejectionTTL, nil
	case err != nil:
		return exchange{}, 0, fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	return exchange{accessToken: accessToken}, lifetime - renewBefore, nil
}
