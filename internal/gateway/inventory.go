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

	"dongne/internal/peer"
	"dongne/internal/serve"
)

const (
	peerProcess         = "process" // what gateways ask each other
	maxProcessInfoBytes = 256 << 10 // of what a process says of itself
)

// A InventoryItem is a process in the inventory. Of one that does not answer no more is known than its service and address.
type InventoryItem struct {
	serve.Process
	Address string `json:"address,omitempty"` // by which this gateway reaches it
	Reason  string `json:"why,omitempty"`     // so little is known
	Differs bool   `json:"differs,omitempty"` // in version or commit from another process of its service
}

// inventory is what runs where: this gateway, its peers, and the services. Services are asked with the token of the operator
// who wants to know, and verify it by themselves; other gateways may have an auth of their own, and are asked by PEER_SECRET.
type inventory struct {
	self     serve.Process
	addr     atomic.Value // string; where this gateway listens
	router   *Router
	backends []*Backend
	peers    *peer.Cluster
}

// serveList is GET /admin/inventory.
func (i *inventory) serveList(w http.ResponseWriter, r *http.Request, _ string) error {
	return serve.List(w, i.list(r.Context(), r.Header.Get("Authorization")), "")
}

// servePeerQuery is what another gateway is told.
func (i *inventory) servePeerQuery(w http.ResponseWriter, r *http.Request) error {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return err
	}
	if _, err := i.peers.VerifyAsk(r.Header, peerProcess, body); err != nil {
		return errNotPeer
	}
	return serve.JSON(w, http.StatusOK, i.self)
}

// list asks all processes at once. Each has its own time to answer, so that it is as quick as the slowest, or as probeTimeout.
func (i *inventory) list(ctx context.Context, authorization string) []InventoryItem {
	var queries []func() InventoryItem
	for _, name := range i.peers.Names() {
		queries = append(queries, func() InventoryItem { return i.queryPeer(ctx, name) })
	}
	for _, b := range i.backends {
		for _, address := range i.upstreams(b) {
			queries = append(queries, func() InventoryItem { return b.queryProcess(ctx, address, authorization) })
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

// markDifferentBuilds marks processes of one service that are of different builds.
func markDifferentBuilds(items []InventoryItem) {
	for n, a := range items {
		items[n].Differs = slices.ContainsFunc(items, func(b InventoryItem) bool {
			return a.Service == b.Service && a.Commit != "" && b.Commit != "" && (a.Commit != b.Commit || a.Version != b.Version)
		})
	}
}

// upstreams are the addresses of a service: its own, nil while it has none, and those that operators gave it by a release, of which
// a candidate shows its build before it gets requests.
func (i *inventory) upstreams(b *Backend) []*url.URL {
	own, _ := b.Address()
	addresses := append([]*url.URL{own}, b.Replicas...)
	if i.router.Proxy(b.Name).Backend == nil {
		return addresses // the route's upstreams are somebody else's
	}
	settings := i.router.Control().Route(b.Name)
	for _, text := range []string{settings.Canary.Primary, settings.Canary.Candidate} {
		u, err := url.Parse(text)
		if text != "" && err == nil && !slices.ContainsFunc(addresses, func(o *url.URL) bool { return o != nil && o.String() == text }) {
			addresses = append(addresses, u)
		}
	}
	return addresses
}

// queryProcess asks the process at an address of the service.
func (b *Backend) queryProcess(ctx context.Context, address *url.URL, authorization string) InventoryItem {
	if address == nil {
		_, state := b.Address()
		return InventoryItem{Process: serve.Process{Service: b.Name}, Reason: fmt.Sprintf("%s is %s", b.Name, state)}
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
	body, err := i.peers.Ask(ctx, name, peerProcess, []byte("?"))
	return newInventoryItem(ctx, i.peers.Client.Transport, "gateway", address, body, err)
}

// newInventoryItem is what a process has said, or why it has not, and then what everybody is told at /health: an earlier version, or a
// service that takes the tokens of another auth, says no more.
func newInventoryItem(ctx context.Context, transport http.RoundTripper, service string, address *url.URL, body []byte, err error) InventoryItem {
	item := InventoryItem{Process: serve.Process{Service: service}, Address: address.Redacted()}
	if err == nil {
		err = decodeProcess(body, &item.Process)
	}
	if err != nil {
		item.Reason = err.Error()
		if errors.Is(err, context.DeadlineExceeded) {
			item.Reason = "the request timed out"
		}
		if body, err := fetchProcessInfo(ctx, transport, address.JoinPath("health"), ""); err == nil {
			_ = decodeProcess(body, &item.Process) // then nothing more is known
		}
	}
	return item
}

var errNotAService = errors.New("not a dongne service")

// decodeProcess takes over what a process says, if that is of the service that it should be.
func decodeProcess(body []byte, process *serve.Process) error {
	var reported serve.Process
	switch err := json.Unmarshal(body, &reported); {
	case err != nil || reported.Service == "":
		return errNotAService
	case reported.Service != process.Service:
		return fmt.Errorf("wrong service: %s responded", reported.Service)
	}
	*process = reported
	return nil
}

// fetchProcessInfo gets what a URL has, with a token if there is one. No redirection is followed: the token is for this address.
func fetchProcessInfo(ctx context.Context, transport http.RoundTripper, target *url.URL, authorization string) ([]byte, error) {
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

// limitedTransport is a transport whose answers end with an error after maxProcessInfoBytes.
type limitedTransport struct{ http.RoundTripper }

// RoundTrip implements http.RoundTripper.
func (b limitedTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := b.RoundTripper.RoundTrip(r)
	if err == nil {
		response.Body = http.MaxBytesReader(nil, response.Body, maxProcessInfoBytes)
	}
	return response, err
}
