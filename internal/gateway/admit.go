package gateway

import (
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"time"

	"dongne/internal/gateway/quota"
	"dongne/internal/serve"
	"dongne/internal/session"
)

// pattern is by what the shell, its log and its metrics know the route.
func (l *Lane) pattern() string { return l.Host + l.Path }

// guardRoute is guard for a request of a route: who calls is settled, and what a page of another origin may do.
func (f *Front) guardRoute(w http.ResponseWriter, r *http.Request, l *Lane) error {
	if l.Auth == None {
		session.Strip(r.Header)
		return l.guardOrigin(w, r, false)
	}
	byCookie, err := f.logIn(w, r)
	_, _, byPassword := r.BasicAuth()
	if refused := l.guardOrigin(w, r, byCookie || byPassword); refused != nil { // first: a page must be able to read why its request fails
		return refused
	}
	return err
}

// serve is the handler of a route. Without the slash at the end of its own folder, links on its pages would lead elsewhere. An app that gets
// paths as they came may have it otherwise, and lead back.
func (l *Lane) serve(w http.ResponseWriter, r *http.Request) error {
	if !strings.HasPrefix(r.URL.Path, l.Path) && !(l.KeepPrefix && l.RawPaths) {
		to := url.URL{Path: l.Path, RawQuery: r.URL.RawQuery}
		http.Redirect(w, r, to.String(), http.StatusTemporaryRedirect)
		return nil
	}
	return l.Handler(w, r)
}

// identify returns who sent a request, or the zero Identity. An invalid token passes only on a route
// that checks no tokens, and on auth's route, where clients and older systems send other credentials.
func (l *Lane) identify(r *http.Request) (serve.Identity, error) {
	if l.Auth == None || len(r.Header["Authorization"]) == 0 && l.Auth != Required || l.hasTicket(r) {
		return serve.Identity{}, nil
	}
	caller, err := l.authenticate(r)
	if err != nil && l.Auth == Optional && (l.Name == authName || l.front.Sessions.Verify == nil) {
		return serve.Identity{}, nil
	}
	if err == nil {
		err = l.belongs(caller)
	}
	if err == nil {
		err = l.introduce(r, caller)
	}
	return caller, err
}

// hasTicket says whether a request comes without a token, but with a ticket for a stream of chat, which chat alone can read. Who has one
// was let in when he got it.
func (l *Lane) hasTicket(r *http.Request) bool {
	return l.Backend != nil && l.Name == "chat" && r.Method == http.MethodGet && behindPrefix(r.URL.Path) == "/stream" && r.URL.Query().Has("ticket") &&
		len(r.Header["Authorization"]) == 0
}

// belongs refuses a caller who is in none of the groups that the route asks for. Where nobody can know who calls, everybody is in all.
func (l *Lane) belongs(caller serve.Identity) error {
	if len(l.Groups) == 0 || caller.Claims == nil || slices.ContainsFunc(l.Groups, func(g string) bool { return slices.Contains(caller.Claims.Groups, g) }) {
		return nil
	}
	return serve.Problem(http.StatusForbidden, "group-missing", "%s is for members of %s", l.Name, strings.Join(l.Groups, " or "))
}

// admit counts the request against the rates, and refuses it when one is used up.
func (l *Lane) admit(w http.ResponseWriter, r *http.Request, subject string, now time.Time) error {
	limiter := l.front.limiter
	var asks [quota.AsksMax]quota.Ask
	var results [quota.AsksMax]quota.Result
	n := 0
	for i, rate := range l.Rates {
		ask := quota.Ask{Policy: l.policies[i]}
		switch {
		case rate.By == ByAddress:
			address, _ := netip.ParseAddr(addressOf(r))
			ask.Key = limiter.AddressKey(address)
		case rate.By == BySubject && subject == "":
			continue
		case rate.By == BySubject:
			ask.Key = limiter.Key(subject)
		default:
			ask.Key = limiter.Key(l.Name)
		}
		asks[n] = ask
		n++
	}
	if n == 0 {
		return nil
	}
	passes := limiter.Take(now, asks[:n], results[:n])
	wait := limiter.SetHeader(w.Header(), asks[:n], results[:n])
	if passes {
		return nil
	}
	l.stats.limited.Add(1)
	limited := serve.Problem(http.StatusTooManyRequests, "rate-limited", "too many requests to %s", l.Name)
	return outcome(r, "not_applied", limited.RetryAfter(wait))
}
