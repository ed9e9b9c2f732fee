package main

import (
	"cmp"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"dongne/full/internal/serve"
)

const (
	upstreamTimeout  = 5 * time.Second
	maxUpstreamBytes = 8 << 20 // in one response
)

// A caller has the credentials, budgets and cached results of one query. Queries share nothing, so
// one user's data cannot reach another.
type caller struct {
	api            *api
	user           string
	authorization  string
	cost, requests budget
	profiles       loader[profile]
	listings       loader[listing]
}

type callerKey struct{}

func callerFrom(ctx context.Context) *caller { return ctx.Value(callerKey{}).(*caller) }

func (a *api) newCaller(r *http.Request, user string, cancel context.CancelCauseFunc) *caller {
	return &caller{
		api:           a,
		user:          user,
		authorization: r.Header.Get("Authorization"),
		cost:          budget{limit: maxCost, unit: "cost points", cancel: cancel},
		requests:      budget{limit: maxUpstreamRequests, unit: "upstream requests", cancel: cancel},
		profiles:      loader[profile]{path: "/auth/people", cache: map[string]*profile{}},
		listings:      loader[listing]{path: "/market/listings", cache: map[string]*listing{}},
	}
}

// get sends a GET request through the gateway as the caller, and decodes the response. If the
// service responds with an error, the queryError has the service's problem code. If the service is
// unavailable, the code is its name followed by "-away", such as "chat-away".
func get[T any](ctx context.Context, path string, query url.Values) (*T, error) {
	c := callerFrom(ctx)
	c.requests.spend(1) // if this cancels ctx, nothing is sent
	target := c.api.gateway.JoinPath(path)
	target.RawQuery = query.Encode()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, target.String(), nil)
	if err != nil {
		return nil, err
	}
	request.Header.Set("Authorization", c.authorization)

	service, _, _ := strings.Cut(path[1:], "/")
	response, err := c.api.client.Do(request)
	if err != nil {
		return nil, unavailable(ctx, service, err)
	}
	defer response.Body.Close()
	decoder := json.NewDecoder(io.LimitReader(response.Body, maxUpstreamBytes))
	if response.StatusCode != http.StatusOK {
		problem := &queryError{service: service}
		if err := decoder.Decode(problem); err != nil || problem.Code == "" {
			return nil, unavailable(ctx, service, response.Status)
		}
		problem.Detail = cmp.Or(problem.Detail, response.Status)
		return nil, problem
	}
	result := new(T)
	if err := decoder.Decode(result); err != nil {
		return nil, unavailable(ctx, service, err)
	}
	return result, nil
}

// unavailable returns the error for a service that is unavailable. The cause might contain internal
// addresses, so it is logged but not included in the error.
func unavailable(ctx context.Context, service string, cause any) error {
	if ctx.Err() == nil {
		serve.Logger(ctx).Warn("upstream request failed", "upstream", service, "error", cause)
	}
	return &queryError{Code: service + "-away", Retryable: true, service: service,
		Detail: "the " + service + " service is unavailable; try again later"}
}
