package serve

import (
	"net/http"
	"strconv"
	"strings"
)

// AcceptsGzip reports whether a request's Accept-Encoding allows gzip (RFC 9110, section 12.5.3).
func AcceptsGzip(r *http.Request) bool {
	acceptsAny := false
	for _, value := range r.Header["Accept-Encoding"] {
		for item := range strings.SplitSeq(value, ",") {
			coding, weight, hasWeight := strings.Cut(item, ";")
			accepted := true
			if hasWeight {
				_, number, _ := strings.Cut(weight, "=")
				q, err := strconv.ParseFloat(strings.TrimSpace(number), 64)
				accepted = err == nil && q > 0
			}
			coding = strings.TrimSpace(coding)
			switch {
			case strings.EqualFold(coding, "gzip"), strings.EqualFold(coding, "x-gzip"):
				return accepted
			case coding == "*":
				acceptsAny = accepted
			}
		}
	}
	return acceptsAny
}
