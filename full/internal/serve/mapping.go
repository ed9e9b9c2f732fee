package serve

import (
	"errors"
	"net/http"
)

// An ErrorMapping converts a service's own error to a problem response. It lets the code that
// handlers call return plain errors without depending on HTTP. See Service.ErrorMappings.
type ErrorMapping struct {
	err    error
	status int
	code   string
}

// MapError maps err, and every error that wraps it, to a problem with the given status and code.
// The full text of the handler's error becomes the detail, so it must be safe to show to clients.
// Responses with status 429 or 503 get a Retry-After of one second.
func MapError(err error, status int, code string) ErrorMapping {
	return ErrorMapping{err: err, status: status, code: code}
}

// applyErrorMappings returns the problem for the first mapping that matches err. If none matches,
// it returns err.
func applyErrorMappings(err error, mappings []ErrorMapping) error {
	for _, mapping := range mappings {
		if !errors.Is(err, mapping.err) {
			continue
		}
		p := Problem(mapping.status, mapping.code, "%v", err).Because(err)
		if p.status == http.StatusTooManyRequests || p.status == http.StatusServiceUnavailable {
			return p.RetryAfter(defaultRetryAfter)
		}
		return p
	}
	return err
}
