package gateway

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"sync"
	"sync/atomic"

	"dongne/full/internal/peer"
	"dongne/full/internal/serve"
)

const (
	processQueryName    = "process" // the name of the peer query for process details
	maxProcessInfoBytes = 256 << 10 // limits a process's description of itself
)

// An InventoryItem describes one process. If the process does not respond, only its service and
// address are known.
type InventoryItem struct {
	serve.Process
	Address string `json:"address,omitempty"` // the URL at which this gateway reaches it
	Reason  string `json:"why,omitempty"`     // why details are missing
	// Differs is true if another process of the service has a different version or commit.
	Differs bool `json:"differs,omitempty"`
}

// An inventory lists the processes of this gateway, its peers and the services. It queries the
// services with the operator's token, which the services verify themselves. It signs its queries to
// other gateways with PEER_SECRET instead, because those gateways might use a different auth
// service.
type inventory struct {
	self     serve.Process
	addr     atomic.Value // the URL that this gateway listens on, as a string
	router   *Router
	backends []*Backend
	peers    *peer.Cluster
}

// serveList handles GET /admin/inventory.
func (i *inventory) serveList(w http.ResponseWriter, r *http.Request, _ string) error {
	return serve.List(w, i.list(r.Context(), r.Header.Get("Authorization")), "")
}

// servePeerQuery returns this gateway's process details to another gateway.
func (i *inventory) servePeerQuery(w http.ResponseWriter, r *http.Request) error {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return err
	}
	if _, err := i.peers.VerifyAsk(r.Header, processQueryName, body); err != nil {
		return errNotPeer
	}
	return serve.JSON(w, http.StatusOK, i.self)
}

// list queries all processes concurrently, so it takes at most about probeTimeout.
func (i *inventory) list(ctx context.Context, authorization string) []InventoryItem {
	var queries []func() InventoryItem
	for _, name := range i.peers.Names() {
		queries = append(queries, func() InventoryItem { return i.queryPeer(ctx, name) })
	}
	for _, b := range i.backends {
		for _, address := range i.upstreams(b) {
			queries = append(queries, func() InventoryItem {
				return b.queryProcess(ctx, address, authorization)
			})
		}
	}
	items := make([]InventoryItem, 1+len(queries))
	items[0].Process = i.self
	items[0].Address, _ = i.addr.Load().(string)
	var wg sync.WaitGroup
	for n, query := range queries {
		wg.Go(func() { items[1+n] = query() })
	}
	wg.Wait()
	markDifferentBuilds(items)
	return items
}

// markDifferentBuilds sets Differs on the processes whose service runs more than one build.
func markDifferentBuilds(items []InventoryItem) {
	for n, a := range items {
		items[n].Differs = slices.ContainsFunc(items, func(b InventoryItem) bool {
			bothKnown := a.Service == b.Service && a.Commit != "" && b.Commit != ""
			return bothKnown && (a.Commit != b.Commit || a.Version != b.Version)
		})
	}
}

// upstreams returns the addresses of a service's processes. The first address is nil while the
// service is down. The list includes both versions of a canary release: the current one (the
// primary) and the new one (the candidate). Operators can therefore check the candidate's build
// before it gets requests.
func (i *inventory) upstreams(b *Backend) []*url.URL {
	first, _ := b.Address()
	addresses := append([]*url.URL{first}, b.Replicas...)
	if i.router.Proxy(b.Name).Backend == nil {
		return addresses // the route leads to an app instead of the service
	}
	settings := i.router.Control().Route(b.Name)
	for _, text := range []string{settings.Canary.Primary, settings.Canary.Candidate} {
		u, err := url.Parse(text)
		isListed := func(o *url.URL) bool { return o != nil && o.String() == text }
		if text != "" && err == nil && !slices.ContainsFunc(addresses, isListed) {
			addresses = append(addresses, u)
		}
	}
	return addresses
}

// queryProcess requests the details of the service's process at address, which may be nil.
func (b *Backend) queryProcess(ctx context.Context, address *url.URL, authorization string) InventoryItem {
	if address == nil {
		_, state := b.Address()
		return InventoryItem{
			Process: serve.Process{Service: b.Name},
			Reason:  fmt.Sprintf("%s is %s", b.Name, state),
		}
	}
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	body, err := fetchProcessInfo(ctx, b.transport, address.JoinPath(serve.ProcessPath), authorization)
	return newInventoryItem(ctx, b.transport, b.Name, address, body, err)
}

func (i *inventory) queryPeer(ctx context.Context, name string) InventoryItem {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	address, _ := url.Parse(i.peers.URLs[name]) // peer.Parse has checked it
	body, err := i.peers.Ask(ctx, name, processQueryName, []byte("?"))
	return newInventoryItem(ctx, i.peers.Client.Transport, "gateway", address, body, err)
}

// newInventoryItem builds an item from the body or the error of a process query. If the query
// failed, newInventoryItem records the reason, and takes the details from the public /health
// endpoint instead. The query fails if the process is too old to support it, or if the process uses
// a different auth service and therefore rejects the operator's token.
func newInventoryItem(
	ctx context.Context, transport http.RoundTripper, service string, address *url.URL,
	body []byte, err error,
) InventoryItem {
	item := InventoryItem{Process: serve.Process{Service: service}, Address: address.Redacted()}
	if err == nil {
		err = decodeProcess(body, &item.Process)
	}
	if err != nil {
		item.Reason = err.Error()
		if errors.Is(err, context.DeadlineExceeded) {
			item.Reason = "the request timed out"
		}
		health, healthErr := fetchProcessInfo(ctx, transport, address.JoinPath("health"), "")
		if healthErr == nil {
			_ = decodeProcess(health, &item.Process) // after an error, the item just has no details
		}
	}
	return item
}

var errNotAService = errors.New("not a dongne service")

// decodeProcess decodes a process's details into *process. It fails if they are for a service other
// than process.Service.
func decodeProcess(body []byte, process *serve.Process) error {
	var reported serve.Process
	err := json.Unmarshal(body, &reported)
	switch {
	case err != nil || reported.Service == "":
		return errNotAService
	case reported.Service != process.Service:
		return fmt.Errorf("wrong service: %s responded", reported.Service)
	}
	*process = reported
	return nil
}

// fetchProcessInfo returns the body of a GET request with an optional Authorization header. It
// follows no redirects, because the token is meant only for this address.
func fetchProcessInfo(
	ctx context.Context, transport http.RoundTripper, target *url.URL, authorization string,
) ([]byte, error) {
	header := http.Header{}
	if authorization != "" {
		header.Set("Authorization", authorization)
	}
	response, body, err := fetch(ctx, transport, target, header, maxProcessInfoBytes)
	if response == nil {
		return nil, fmt.Errorf("no response: %w", err)
	}
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("unexpected status %s", response.Status)
	}
	return body, err
}

// A limitedTransport makes reading a response body fail after maxProcessInfoBytes.
type limitedTransport struct{ http.RoundTripper }

// RoundTrip implements http.RoundTripper.
func (t limitedTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := t.RoundTripper.RoundTrip(r)
	if err == nil {
		response.Body = http.MaxBytesReader(nil, response.Body, maxProcessInfoBytes)
	}
	return response, err
}
