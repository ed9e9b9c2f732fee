package webpush

import (
	"io"
	"net/http"
	"path"
	"strings"
)

const (
	maxReasonBytes = 512
	minSecretBytes = 8 // minimum length to redact; shorter text might be an ordinary word
)

// reasonRecorder is the transport of one request. If the response is an error, it records the start
// of the body, because package webhook discards the body.
type reasonRecorder struct {
	next   http.RoundTripper
	reason string
}

// RoundTrip implements http.RoundTripper.
func (t *reasonRecorder) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := t.next.RoundTrip(r)
	if err != nil || response.StatusCode/100 == 2 {
		return response, err
	}
	// The status determines the outcome, so a truncated body is not an error.
	body, _ := io.ReadAll(io.LimitReader(response.Body, maxReasonBytes))
	// Microsoft explains an error in a header instead.
	if text := response.Header.Get("X-WNS-Error-Description"); text != "" {
		body = []byte(text[:min(len(text), maxReasonBytes)])
	}
	t.reason = strings.TrimSpace(strings.ToValidUTF8(string(body), ""))
	// The reason is logged, and a subscription's URL is a secret. Redact the URL's last path
	// segment and its query, in case the push service repeats them.
	for _, secret := range []string{path.Base(r.URL.Path), r.URL.RawQuery} {
		if len(secret) >= minSecretBytes {
			t.reason = strings.ReplaceAll(t.reason, secret, "[redacted]")
		}
	}
	return response, nil
}
