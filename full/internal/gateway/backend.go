package gateway

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"path"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"dongne/full/internal/wait"
)

// probeTimeout is the timeout of a readiness check.
const probeTimeout = time.Second

// A State is the state of a service's process, as the start page shows it.
type State string

// The states of a service. A service that the gateway does not supervise is always Up, and only a
// readiness check shows whether it works.
const (
	Starting   State = "starting"   // the process is not listening yet
	Up         State = "up"         // the service has an address
	Restarting State = "restarting" // the process has exited and will be started again
	Stopped    State = "stopped"    // the gateway has stopped the process
)

// A Backend is one of dongne's services behind the gateway. It tracks the service's address, which
// can change when the gateway restarts the process. Set the exported fields before you call Open.
type Backend struct {
	Name     string     // the first segment of the service's paths, such as "chat"
	Spec     []byte     // the service's openapi.yaml
	Off      bool       // the gateway neither starts the service nor routes requests to it
	Dir      string     // the directory of the main package, relative to the module
	Replicas []*url.URL // the configured URLs after the first

	info specInfo // read from Spec
	// operations returns the operations in Spec. It parses Spec on the first call, because the
	// result is needed only to retry a request or to choose the replica for a write.
	operations func() []operation
	supervised bool // no URL is configured, so the gateway starts the service unless Off is set
	transport  http.RoundTripper
	inFlight   atomic.Int64 // the number of proxied requests, not counting streams

	mu      sync.Mutex
	address *url.URL // nil while the process is not listening; guarded by mu
	state   State    // guarded by mu
}

// NewBackend returns a Backend without an address for the service whose main package is in dir.
func NewBackend(dir string, spec []byte) *Backend {
	return &Backend{
		Name:       path.Base(dir),
		Spec:       spec,
		Dir:        dir,
		info:       readSpecInfo(spec),
		operations: sync.OnceValue(func() []operation { return readOperations(spec) }),
		supervised: true,
		state:      Starting,
	}
}

// Address returns the service's base URL and its state. The URL is nil unless the state is Up.
func (b *Backend) Address() (*url.URL, State) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.address, b.state
}

func (b *Backend) setAddress(address *url.URL, state State) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.address, b.state = address, state
}

// setListening records that the service's process listens on addr, such as "127.0.0.1:41234".
func (b *Backend) setListening(addr string) {
	b.setAddress(&url.URL{Scheme: "http", Host: addr}, Up)
}

// setDown records that the service's process has exited.
func (b *Backend) setDown(state State) { b.setAddress(nil, state) }

// A notReadyError separates a public message from its cause, which may contain internal addresses
// and is shown only to operators.
type notReadyError struct {
	message string
	cause   error
}

// Error returns the public message.
func (e *notReadyError) Error() string { return e.message }

// Unwrap returns the cause.
func (e *notReadyError) Unwrap() error { return e.cause }

// Ready returns nil if /ready succeeds on at least one of the service's replicas. If a canary
// release has moved the service to another URL, pass that URL as primary, and Ready checks only
// that URL. Otherwise pass nil. The error message is safe to show to any caller.
func (b *Backend) Ready(ctx context.Context, primary *url.URL) error {
	if primary != nil {
		return b.probe(ctx, primary)
	}
	address, state := b.Address()
	if address == nil {
		return fmt.Errorf("%s is %s", b.Name, state)
	}
	err := b.probe(ctx, address)
	for _, replica := range b.Replicas {
		if err == nil {
			break
		}
		err = b.probe(ctx, replica)
	}
	return err
}

// probe requests /ready from one process, and fails unless the status is 200.
func (b *Backend) probe(ctx context.Context, base *url.URL) error {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	response, _, err := fetch(ctx, b.transport, base.JoinPath("ready"), nil, maxDrainBytes)
	if response == nil {
		return &notReadyError{b.Name + " is not responding", err}
	}
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("%s is not ready: %s", b.Name, response.Status)
	}
	return nil
}

// RoundTrip sends a request to the service's current address, and ignores the host in the request's
// URL. It fails while the service has no address.
func (b *Backend) RoundTrip(r *http.Request) (*http.Response, error) {
	address, state := b.Address()
	if address == nil {
		if r.Body != nil {
			r.Body.Close()
		}
		return nil, fmt.Errorf("%s is %s", b.Name, state)
	}
	out := r.Clone(r.Context())
	out.Host = ""
	out.URL.Scheme = address.Scheme
	out.URL.Host = address.Host
	out.URL.Path = strings.TrimSuffix(address.Path, "/") + r.URL.Path
	return b.transport.RoundTrip(out)
}

// Await waits until the service has an address and returns it. It returns "" if ctx is canceled.
func (b *Backend) Await(ctx context.Context) string {
	for {
		if address, _ := b.Address(); address != nil {
			return address.String()
		}
		if err := wait.Sleep(ctx, readyPollInterval); err != nil {
			return ""
		}
	}
}
