package verify

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"dongne/full/internal/sse"
	"dongne/full/internal/token"
)

const (
	maxResponseBytes = 64 << 10
	maxEventBytes    = 64 << 10 // per event in the feed
	maxIDBytes       = 512
)

// HTTP returns a Source that sends these requests to the auth service at the URL base:
//
//	GET /.well-known/oauth-authorization-server     RFC 8414; only issuer is used
//	GET /.well-known/jwks.json                      RFC 7517; cached according to Cache-Control
//	GET /revocations?after=n                        Server-Sent Events
//	POST /oauth2/token                              RFC 6749, section 6, with an API key as refresh token
//
// The feed's events and their data are
//
//	revocation  {"seq":7,"kind":"session"|"token","id":"…","expires_at":"2026-01-02T15:04:05Z"}
//	reset       {"seq":7}
//	alive       {"seq":7}
//
// Unknown events and fields are ignored. An unknown kind of revocation is an error, because
// ignoring it would leave revoked tokens valid. Responses and events are limited to 64 KiB, and
// redirects are not followed. The transport should have a connect timeout. The Verifier sets all
// other timeouts.
func HTTP(base *url.URL, transport http.RoundTripper) Source {
	return newHTTPSource(base, transport)
}

func newHTTPSource(base *url.URL, transport http.RoundTripper) *httpSource {
	noRedirect := func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	return &httpSource{base, &http.Client{Transport: transport, CheckRedirect: noRedirect}}
}

type httpSource struct {
	base   *url.URL
	client *http.Client
}

// send sends a request and returns the response, whatever its status. For a GET, pass an empty
// body.
func (s *httpSource) send(
	ctx context.Context, method string, u *url.URL, header http.Header, body string,
) (*http.Response, error) {
	request, err := http.NewRequestWithContext(ctx, method, u.String(), strings.NewReader(body))
	if err != nil {
		return nil, fmt.Errorf("verify: %w", err)
	}
	request.Header = header
	response, err := s.client.Do(request)
	if err != nil {
		return nil, fmt.Errorf("verify: %w", err)
	}
	return response, nil
}

// errNotFound is wrapped by the error for status 404.
var errNotFound = errors.New("status 404")

// get returns the response to a GET, and fails unless its status is 200.
func (s *httpSource) get(ctx context.Context, u *url.URL, accept string) (*http.Response, error) {
	// Ask for an uncompressed response, because gzip would delay the events of the feed.
	header := http.Header{"Accept": {accept}, "Accept-Encoding": {"identity"}}
	response, err := s.send(ctx, http.MethodGet, u, header, "")
	if err != nil || response.StatusCode == http.StatusOK {
		return response, err
	}
	response.Body.Close()
	err = fmt.Errorf("unexpected status %d", response.StatusCode)
	if response.StatusCode == http.StatusNotFound {
		err = errNotFound
	}
	return nil, fmt.Errorf("verify: GET %s: %w", u.Redacted(), err)
}

// getBody returns the body and the header of the response to a GET.
func (s *httpSource) getBody(ctx context.Context, u *url.URL) ([]byte, http.Header, error) {
	response, err := s.get(ctx, u, "application/json")
	if err != nil {
		return nil, nil, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(io.LimitReader(response.Body, maxResponseBytes+1))
	if err == nil && len(body) > maxResponseBytes {
		err = fmt.Errorf("the response exceeds %d bytes", maxResponseBytes)
	}
	if err != nil {
		return nil, nil, fmt.Errorf("verify: GET %s: %w", u.Redacted(), err)
	}
	return body, response.Header, nil
}

// getJSON decodes the response to a GET into v. The path is relative to the base URL.
func (s *httpSource) getJSON(ctx context.Context, path string, v any) error {
	body, _, err := s.getBody(ctx, s.base.JoinPath(path))
	if err != nil {
		return err
	}
	if err := json.Unmarshal(body, v); err != nil {
		return fmt.Errorf("verify: GET %s: %w", path, err)
	}
	return nil
}

// getKeys fetches and parses a key set, and returns how long it may be cached.
func (s *httpSource) getKeys(
	ctx context.Context, u *url.URL, parse func([]byte) (token.Set, error),
) (token.Set, time.Duration, error) {
	body, header, err := s.getBody(ctx, u)
	if err != nil {
		return nil, 0, err
	}
	set, err := parse(body)
	return set, maxAge(header), err
}

// metadata is the part of an issuer's metadata that a verifier needs.
type metadata struct {
	Issuer  string `json:"issuer"`
	KeysURL string `json:"jwks_uri"`
}

func (s *httpSource) Metadata(ctx context.Context) (issuer string, err error) {
	var m metadata
	if err := s.getJSON(ctx, "/.well-known/oauth-authorization-server", &m); err != nil {
		return "", fmt.Errorf("%w (if AUTH_URL is another identity provider, set AUDIENCE)", err)
	}
	return m.Issuer, nil
}

func (s *httpSource) Keys(ctx context.Context) (token.Set, time.Duration, error) {
	return s.getKeys(ctx, s.base.JoinPath("/.well-known/jwks.json"), token.ParseSet)
}

// maxAge returns how long Cache-Control allows keys to be cached, or 0 if the header does not
// specify a time. Any other result is at least minKeysTTL, even for no-store and no-cache.
func maxAge(h http.Header) (ttl time.Duration) {
	for directive := range strings.SplitSeq(strings.Join(h.Values("Cache-Control"), ","), ",") {
		name, value, _ := strings.Cut(strings.ToLower(strings.TrimSpace(directive)), "=")
		switch name {
		case "no-store", "no-cache":
			return minKeysTTL
		case "max-age":
			if n, err := strconv.ParseUint(strings.Trim(value, `"`), 10, 31); err == nil {
				ttl = max(time.Duration(n)*time.Second, minKeysTTL)
			}
		}
	}
	return ttl
}

// Access implements APIKeys.
func (s *httpSource) Access(
	ctx context.Context, apiKey string,
) (access string, lifetime time.Duration, err error) {
	u := s.base.JoinPath("/oauth2/token")
	form := url.Values{"grant_type": {"refresh_token"}, "refresh_token": {apiKey}}.Encode()
	header := http.Header{"Content-Type": {"application/x-www-form-urlencoded"}}
	res, err := s.send(ctx, http.MethodPost, u, header, form)
	if err != nil {
		return "", 0, err
	}
	defer res.Body.Close()
	var body struct {
		Error            string `json:"error"`
		AccessToken      string `json:"access_token"`
		ExpiresInSeconds int    `json:"expires_in"`
	}
	err = json.NewDecoder(io.LimitReader(res.Body, maxResponseBytes)).Decode(&body)
	switch {
	case err == nil && body.Error == "invalid_grant":
		return "", 0, ErrAPIKey
	case err != nil || res.StatusCode != http.StatusOK || body.AccessToken == "":
		return "", 0, fmt.Errorf("verify: POST %s: no access token in the response (status %d, error %v)",
			u.Redacted(), res.StatusCode, err)
	}
	return body.AccessToken, time.Duration(body.ExpiresInSeconds) * time.Second, nil
}

func (s *httpSource) Follow(ctx context.Context, after uint64, handle func(Event)) error {
	u := s.base.JoinPath("/revocations")
	u.RawQuery = fmt.Sprint("after=", after)
	res, err := s.get(ctx, u, "text/event-stream")
	if err != nil {
		return err
	}
	defer res.Body.Close()
	contentType := res.Header.Get("Content-Type")
	mediaType, _, err := mime.ParseMediaType(contentType)
	if err != nil || mediaType != "text/event-stream" {
		return fmt.Errorf("verify: revocation feed: Content-Type is %q, want text/event-stream",
			contentType)
	}
	events := sse.NewReader(res.Body, maxEventBytes)
	for {
		next, err := events.Next()
		if err == io.EOF {
			return errFeedEnded
		}
		if err != nil {
			return fmt.Errorf("verify: revocation feed: %w", err)
		}
		e, err := parseEvent(next.Name, next.Data)
		if err != nil {
			return fmt.Errorf("verify: revocation feed: event %q: %w", next.Name, err)
		}
		if e.Kind != 0 {
			handle(e)
		}
	}
}

// parseEvent decodes one event. It returns Kind 0 for an unknown event, which the caller should
// skip.
func parseEvent(name, data string) (e Event, err error) {
	if name != "revocation" && name != "reset" && name != "alive" {
		return e, nil
	}
	var fields struct {
		Seq     *uint64   `json:"seq"`
		Kind    string    `json:"kind"`
		ID      string    `json:"id"`
		Expires time.Time `json:"expires_at"`
	}
	if err := json.Unmarshal([]byte(data), &fields); err != nil {
		return e, err
	}
	if fields.Seq == nil {
		return e, errors.New("seq is missing")
	}
	switch name {
	case "reset":
		return Event{Kind: Reset, Seq: *fields.Seq}, nil
	case "alive":
		return Event{Kind: Alive, Seq: *fields.Seq}, nil
	}
	kinds := map[string]Kind{"session": SessionRevoked, "token": TokenRevoked}
	e = Event{Kind: kinds[fields.Kind], Seq: *fields.Seq, ID: fields.ID, Expires: fields.Expires}
	switch {
	case e.Kind == 0:
		return e, fmt.Errorf("unknown kind %q", fields.Kind)
	case e.ID == "" || len(e.ID) > maxIDBytes:
		return e, fmt.Errorf("id has %d bytes, want 1 to %d", len(e.ID), maxIDBytes)
	case e.Expires.IsZero():
		return e, errors.New("expires_at is missing")
	}
	return e, nil
}
