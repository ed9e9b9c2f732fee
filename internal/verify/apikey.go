package verify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"
)

// API keys: secrets that are good for months, for programs that cannot renew tokens. auth gives an access token for one, which is then
// verified like any other, so its end is known at once, and kept until it is nearly over.
const (
	apiKeyPrefix    = "dk_"
	maxExchanges    = 16 // API keys that are being exchanged at the same time
	exchangeTimeout = 2 * time.Second
	rejectionTTL    = 30 * time.Second // how long a key that is none is refused without asking again
	renewBefore     = time.Minute      // the end of an access token
)

// ErrAPIKey: auth does not know the API key, or no longer.
var ErrAPIKey = errors.New("token: the API key is unknown, revoked or expired")

// APIKeys is a Source that gives access tokens for API keys.
type APIKeys interface {
	// Access returns one that expires after a while. The error wraps ErrAPIKey if the key is none.
	Access(ctx context.Context, apiKey string) (access string, expires time.Duration, err error)
}

// An exchange is auth's response to an API key: an access token, or ErrAPIKey.
type exchange struct {
	accessToken string
	rejection   error
}

// IsAPIKey says whether a text looks like an API key.
func IsAPIKey(text string) bool {
	return strings.HasPrefix(text, apiKeyPrefix) && len(text) <= maxCachedTokenBytes
}

// resolveAPIKey returns the access token for an API key, and any other token unchanged.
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

// exchangeAPIKey sends an API key to auth, and returns the response and how long it may be reused. The
// error wraps ErrUnavailable.
func (v *Verifier) exchangeAPIKey(source APIKeys, apiKey string) (exchange, time.Duration, error) {
	ctx, cancel := context.WithTimeout(context.Background(), exchangeTimeout)
	defer cancel()
	select {
	case v.exchanging <- struct{}{}:
		defer func() { <-v.exchanging }()
	case <-ctx.Done():
		return exchange{}, 0, fmt.Errorf("%w: too many API keys are being checked", ErrUnavailable)
	}
	accessToken, expires, err := source.Access(ctx, apiKey)
	switch {
	case errors.Is(err, ErrAPIKey):
		return exchange{rejection: err}, rejectionTTL, nil
	case err != nil:
		return exchange{}, 0, fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	return exchange{accessToken: accessToken}, expires - renewBefore, nil
}
