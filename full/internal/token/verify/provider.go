package verify

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"time"

	"dongne/full/internal/token"
	"dongne/full/internal/wait"
)

// Provider returns a Source for an identity provider other than auth. Use it with Options.Foreign.
// It finds the keys as described in OpenID Connect Discovery, section 4:
//
//	GET <issuer>/.well-known/openid-configuration      only issuer and jwks_uri are used
//	GET <jwks_uri>                                     RFC 7517; cached according to Cache-Control
//
// The URL that you pass may differ from the issuer in the discovery document and in the tokens,
// because services might reach the provider at an internal address. Providers do not publish
// revocations, so every token stays valid until it expires. API keys are not supported.
func Provider(issuer *url.URL, transport http.RoundTripper) Source {
	return provider{newHTTPSource(issuer, transport)}
}

type provider struct{ http *httpSource }

func (p provider) discover(ctx context.Context) (m metadata, err error) {
	err = p.http.getJSON(ctx, "/.well-known/openid-configuration", &m)
	return m, err
}

// Metadata implements Source.
func (p provider) Metadata(ctx context.Context) (issuer string, err error) {
	discovered, err := p.discover(ctx)
	return discovered.Issuer, err
}

// Keys implements Source.
func (p provider) Keys(ctx context.Context) (token.Set, time.Duration, error) {
	discovered, err := p.discover(ctx)
	if err != nil {
		return nil, 0, err
	}
	keysURL, err := url.Parse(discovered.KeysURL)
	isAbsolute := err == nil && keysURL.Host != ""
	if !isAbsolute || keysURL.Scheme != "https" && keysURL.Scheme != p.http.base.Scheme {
		return nil, 0, errors.New("verify: the provider's jwks_uri must be an absolute URL, " +
			"and must use https if the issuer does")
	}
	return p.http.getKeys(ctx, keysURL, token.ParseForeignSet)
}

// Follow implements Source. It reports every second that there are no revocations.
func (p provider) Follow(ctx context.Context, after uint64, handle func(Event)) error {
	for {
		handle(Event{Kind: Alive, Seq: after})
		if err := wait.Sleep(ctx, time.Second); err != nil {
			return err
		}
	}
}
