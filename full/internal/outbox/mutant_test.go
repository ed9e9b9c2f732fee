//go:build system

package outbox

import (
	"net/http"
	"testing"
)

// skipOnFailure is a mutant transport that reports a failed delivery as successful.
type skipOnFailure struct{ http.RoundTripper }

func (s skipOnFailure) RoundTrip(req *http.Request) (*http.Response, error) {
	response, err := s.RoundTripper.RoundTrip(req)
	if err == nil && response.StatusCode/100 == 5 {
		response.StatusCode = http.StatusOK
	}
	return response, err
}

func TestSkippingIsCaught(t *testing.T) {
	mutate := func(r http.RoundTripper) http.RoundTripper { return skipOnFailure{r} }
	for seed := range uint64(3) {
		if findViolations(t, seed, mutate) == nil {
			t.Errorf("seed %d: the mutant that skips an event on failure was not caught", seed)
		}
	}
}
