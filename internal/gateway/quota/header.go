package quota

import (
	"strconv"
	"time"
)

// The header fields of "RateLimit header fields for HTTP"
// (draft-ietf-httpapi-ratelimit-headers-11), by their names in an http.Header.
const (
	policyField = "Ratelimit-Policy"
	limitField  = "Ratelimit"
)

// policyItem is a policy as an item of RateLimit-Policy: its quota q in requests
// and its window w in seconds. A burst other than the quota is a parameter of our
// own, under a prefix as the draft asks.
func policyItem(p Policy) string {
	item := `"` + p.Name + `";q=` + strconv.Itoa(p.Requests) + ";w=" + strconv.Itoa(int(p.Window/time.Second))
	if p.Burst != p.Requests {
		item += ";dongne-burst=" + strconv.Itoa(p.Burst)
	}
	return item
}

// SetHeader writes into an http.Header what Take found: RateLimit-Policy and
// RateLimit with one item for each ask, in their order. It returns the longest wait
// of the policies that rejected the request, for Retry-After.
//
// In RateLimit, r is the number of requests that could follow at once, and t is
// the time in seconds, rounded up, for which they last at the policy's rate (so
// that no client reads more than that rate out of r and t, as the draft warns),
// or with r=0 the time until the next one could pass. So Retry-After never ends
// before a refusing policy's t.
func (l *Limiter) SetHeader(header map[string][]string, asks []Ask, results []Result) (wait time.Duration) {
	policies := make([]byte, 0, 64*len(asks))
	limits := make([]byte, 0, 64*len(asks))
	for i, a := range asks {
		rule, result := &l.rules[a.Policy], results[i]
		if i > 0 {
			policies = append(policies, ", "...)
			limits = append(limits, ", "...)
		}
		policies = append(policies, rule.item...)
		limits = rule.appendLimit(limits, result)
		if !result.Allowed {
			wait = max(wait, result.RetryAfter)
		}
	}
	header[policyField] = []string{string(policies)}
	header[limitField] = []string{string(limits)}
	return wait
}

// appendLimit appends an item of RateLimit.
func (r *rule) appendLimit(b []byte, result Result) []byte {
	lasts := time.Duration(result.Remaining) * r.Interval
	if result.Remaining == 0 {
		lasts = result.RetryAfter
	}
	b = append(append(append(b, '"'), r.name...), '"')
	b = strconv.AppendInt(append(b, ";r="...), int64(result.Remaining), 10)
	seconds := max(1, (lasts+time.Second-1)/time.Second)
	return strconv.AppendInt(append(b, ";t="...), int64(seconds), 10)
}
