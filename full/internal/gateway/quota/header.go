package quota

import (
	"fmt"
	"strconv"
	"time"
)

// The header names from "RateLimit header fields for HTTP"
// (draft-ietf-httpapi-ratelimit-headers-11), in the canonical form of http.Header.
const (
	policyField = "Ratelimit-Policy"
	limitField  = "Ratelimit"
)

// policyItem formats a policy as an item of RateLimit-Policy, with its quota q in requests and its
// window w in seconds. If the burst differs from the quota, it is added as a parameter with a vendor
// prefix, as the draft requires.
func policyItem(p Policy) string {
	item := fmt.Sprintf(`"%s";q=%d;w=%d`, p.Name, p.Requests, p.Window/time.Second)
	if p.Burst != p.Requests {
		item += ";dongne-burst=" + strconv.Itoa(p.Burst)
	}
	return item
}

// SetHeader sets the RateLimit-Policy and RateLimit headers from the results of Take, with one item
// for each check, in order. It returns the value for Retry-After, which is the longest wait among
// the policies that rejected the request.
//
// In RateLimit, the parameter r is the number of requests that the client may send immediately. The
// parameter t is the number of seconds that r requests take at the policy's rate, rounded up. The
// draft warns that clients might derive their rate by dividing r by t. With this t, that quotient
// never exceeds the policy's rate. If r is 0, t is the time until the next request is allowed, so
// Retry-After is never shorter than the t of a policy that rejected the request.
func (l *Limiter) SetHeader(header map[string][]string, checks []Check,
	results []Result) (wait time.Duration) {
	policies := make([]byte, 0, 256) // a constant size keeps the buffers on the stack
	limits := make([]byte, 0, 256)
	for i, check := range checks {
		rule, result := &l.rules[check.Policy], results[i]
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

// appendLimit appends the rule's item of the RateLimit header.
func (r *rule) appendLimit(b []byte, result Result) []byte {
	period := time.Duration(result.Remaining) * r.Interval
	if result.Remaining == 0 {
		period = result.RetryAfter
	}
	seconds := max(1, (period+time.Second-1)/time.Second)
	b = append(b, '"')
	b = append(b, r.name...)
	b = append(b, `";r=`...)
	b = strconv.AppendInt(b, int64(result.Remaining), 10)
	b = append(b, ";t="...)
	return strconv.AppendInt(b, int64(seconds), 10)
}
