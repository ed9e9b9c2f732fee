package gateway

import (
	"net/http"
	"net/netip"
	"time"

	"dongne/full/internal/gateway/quota"
	"dongne/full/internal/serve"
)

// checkRates counts a request against the route's rate limits and sets the RateLimit headers. It
// returns a 429 problem if a limit is exceeded. The subject is empty for an anonymous caller.
func (p *Proxy) checkRates(w http.ResponseWriter, r *http.Request, subject string,
	now time.Time) error {
	limiter := p.router.limiter
	var checks [quota.MaxChecks]quota.Check // arrays, so that a request allocates nothing here
	var results [quota.MaxChecks]quota.Result
	n := 0
	for i, rate := range p.Rates {
		check := quota.Check{Policy: p.policies[i]}
		switch rate.By {
		case ByAddress:
			address, _ := netip.ParseAddr(clientAddress(r))
			check.Key = limiter.AddressKey(address)
		case BySubject:
			if subject == "" {
				continue
			}
			check.Key = limiter.Key(subject)
		default:
			check.Key = limiter.Key(p.Name)
		}
		checks[n] = check
		n++
	}
	if n == 0 {
		return nil
	}
	allowed := limiter.Take(now, checks[:n], results[:n])
	delay := limiter.SetHeader(w.Header(), checks[:n], results[:n])
	if allowed {
		return nil
	}
	p.stats.limited.Add(1)
	problem := serve.Problem(http.StatusTooManyRequests, "rate-limited",
		"too many requests to %s", p.Name)
	return withOutcome(r, "not_applied", problem.RetryAfter(delay))
}

// limitRefresh counts a session refresh against refreshPolicy. It returns a 429 problem if the
// client's address has exceeded the limit.
func (rt *Router) limitRefresh(r *http.Request) error {
	address, _ := netip.ParseAddr(clientAddress(r))
	result := rt.limiter.TakeOne(time.Now(), refreshPolicyIndex, rt.limiter.AddressKey(address))
	if result.Allowed {
		return nil
	}
	return serve.Problem(http.StatusTooManyRequests, "rate-limited",
		"too many session refreshes from this address").RetryAfter(result.RetryAfter)
}
