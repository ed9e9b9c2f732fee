// Package gateway is a client for the parts of the gateway's admin API that a release needs.
// docs/gateway-releases.md describes the API.
package gateway

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
)

const maxResponseBytes = 16 << 20

// ErrInvalid means that the gateway rejected a request as malformed, so a retry cannot succeed.
var ErrInvalid = errors.New("the gateway rejected the request")

// A Client calls the admin API.
type Client struct {
	URL  string
	HTTP *http.Client // must add a token with the "admin" scope to each request
	User string       // the token's subject, which the gateway reports as the holder of a lock
}

// A Route is the state of a route's release.
type Route struct {
	Name   string
	Canary struct {
		Phase      string // idle, locked, staged, canary or all
		Holder     string
		Candidate  string
		Weight     float64
		Primary    string // set if a finished release has replaced the configured upstream
		Previous   string // the primary that a rollback would restore
		RolledBack string `json:"rolled_back"` // the reason for the last rollback
	}
	Verdict string // pending, pass or fail; set only in the phase "canary"
	// Stamps.Canary is the version of the release's state. Apply sends it as If-Match.
	Stamps struct{ Canary string }
}

// A Change is a request to move a route's release to another phase or weight.
type Change struct {
	Do        string `json:"do"`
	Candidate string `json:"candidate,omitempty"`
	Guard     any    `json:"guard,omitempty"`
	Weight    int32  `json:"weight,omitempty"`
	Reason    string `json:"reason,omitempty"`
}

// A Process is an item of the gateway's inventory. It describes the process at one address of a
// service.
type Process struct {
	Service  string
	Address  string
	Why      string    // why the process could not be inspected, or ""
	Settings []Setting // only those that differ from their defaults
}

// A Setting is an environment variable that a process uses.
type Setting struct{ Name string }

// Route returns the named route, or the zero Route if there is none.
func (c *Client) Route(ctx context.Context, name string) (Route, error) {
	var list struct{ Items []Route }
	if err := c.call(ctx, http.MethodGet, "/admin/routes", nil, "", &list); err != nil {
		return Route{}, err
	}
	for _, route := range list.Items {
		if route.Name == name {
			return route, nil
		}
	}
	return Route{}, nil
}

// Apply requests a change to a route's release. It fails if the release has changed since the given
// Route was read.
func (c *Client) Apply(ctx context.Context, route Route, change Change) error {
	body, err := json.Marshal(change)
	if err != nil {
		return err
	}
	path := "/admin/routes/" + route.Name + "/canary"
	return c.call(ctx, http.MethodPost, path, body, `"`+route.Stamps.Canary+`"`, new(any))
}

// Inspect returns a service's process at the given address. An empty address selects the address
// that the gateway is configured with for the service. Inspect fails if the gateway cannot reach
// the process.
func (c *Client) Inspect(ctx context.Context, service, address string) (Process, error) {
	var list struct{ Items []Process }
	if err := c.call(ctx, http.MethodGet, "/admin/inventory", nil, "", &list); err != nil {
		return Process{}, err
	}
	i := slices.IndexFunc(list.Items, func(p Process) bool {
		return p.Service == service && (address == "" || p.Address == address)
	})
	if i < 0 {
		return Process{}, fmt.Errorf("the gateway's inventory has no process of %s", service)
	}
	process := list.Items[i]
	if process.Why != "" {
		return Process{}, fmt.Errorf("the gateway cannot reach %s: %s", process.Address, process.Why)
	}
	return process, nil
}

// call sends a request, and decodes a successful response into result. It sends ifMatch as the
// If-Match header if the request has a body.
func (c *Client) call(ctx context.Context, method, path string, body []byte, ifMatch string,
	result any) error {
	request, err := http.NewRequestWithContext(ctx, method, c.URL+path, bytes.NewReader(body))
	if err != nil {
		return err
	}
	if body != nil {
		request.Header.Set("Content-Type", "application/json")
		request.Header.Set("If-Match", ifMatch)
	}
	response, err := c.HTTP.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	decoder := json.NewDecoder(io.LimitReader(response.Body, maxResponseBytes))
	if response.StatusCode == http.StatusOK {
		return decoder.Decode(result)
	}
	var problem struct{ Detail string }
	_ = decoder.Decode(&problem) // a response without details still has a status
	if response.StatusCode == http.StatusBadRequest {
		return fmt.Errorf("%w: %s", ErrInvalid, problem.Detail)
	}
	return fmt.Errorf("%s %s: %s: %s", method, path, response.Status, problem.Detail)
}
