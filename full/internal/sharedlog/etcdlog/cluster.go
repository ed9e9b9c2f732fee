package etcdlog

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"slices"
	"sync/atomic"
	"time"

	"dongne/full/internal/sharedlog"
)

// Config contains the addresses of an etcd cluster and the credentials for it.
type Config struct {
	Endpoints []string      // 1 to 16 client addresses, as "host:port"
	Timeout   time.Duration // for one attempt, not counting the transfer time; the default is 1 s
	TLS       *tls.Config   // nil for plain HTTP; a client certificate does not select a user
	User      string        // empty if etcd has no authentication
	Password  string

	// Client sends the requests. If it is set, it is responsible for TLS, and it must report dial
	// errors as *net.OpError, which proves that nothing was sent. The default uses no proxy.
	Client *http.Client
}

// Cluster is a client for an etcd cluster. It is safe for concurrent use. All logs that are opened
// from one Cluster share the same connections and auth token.
type Cluster struct {
	endpoints []string
	scheme    string
	timeout   time.Duration
	client    *http.Client
	preferred atomic.Uint32 // index of the endpoint that responded last
	session   session
}

// Connect validates the configuration and returns a client. It sends no request.
func Connect(config Config) (*Cluster, error) {
	if n := len(config.Endpoints); n == 0 || n > maxEndpoints {
		return nil, fmt.Errorf("etcdlog: there are %d endpoints, but there must be 1 to %d", n, maxEndpoints)
	}
	for _, e := range config.Endpoints {
		if host, port, err := net.SplitHostPort(e); err != nil || host == "" || port == "" {
			return nil, fmt.Errorf("etcdlog: invalid endpoint %q; use host:port", e)
		}
	}
	c := &Cluster{
		endpoints: config.Endpoints,
		scheme:    "http",
		timeout:   cmp.Or(config.Timeout, defaultTimeout),
		client:    config.Client,
		session:   newSession(config.User, config.Password),
	}
	if config.TLS != nil {
		c.scheme = "https"
	}
	if c.client == nil {
		dialer := &net.Dialer{Timeout: c.timeout}
		transport := &http.Transport{
			DialContext:         dialer.DialContext,
			DialTLSContext:      dialTLS(&tls.Dialer{NetDialer: dialer, Config: config.TLS}),
			MaxIdleConnsPerHost: maxIdleConns,
			IdleConnTimeout:     idleTimeout,
			DisableCompression:  true,
		}
		// etcd never redirects, so a redirect is from another server.
		noRedirect := func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
		c.client = &http.Client{Transport: transport, CheckRedirect: noRedirect}
	}
	return c, nil
}

// call sends an idempotent request to each endpoint in turn, until one succeeds. It stops early if
// an endpoint returns sharedlog.ErrRefused, because the other endpoints would reject the request
// too.
func (c *Cluster) call(ctx context.Context, path string, request, reply any) error {
	body := encode(request)
	var errs []error
	for _, e := range c.orderedEndpoints() {
		err := c.post(ctx, e, path, body, reply)
		if err == nil {
			c.prefer(e)
			return nil
		}
		errs = append(errs, err)
		if errors.Is(err, sharedlog.ErrRefused) {
			break
		}
	}
	return joinEndpointErrors(errs)
}

// orderedEndpoints returns the endpoints, starting with the one that responded last.
func (c *Cluster) orderedEndpoints() []string {
	n := int(c.preferred.Load())
	return slices.Concat(c.endpoints[n:], c.endpoints[:n])
}

func (c *Cluster) prefer(endpoint string) {
	c.preferred.Store(uint32(slices.Index(c.endpoints, endpoint)))
}

// post sends an authenticated request to one endpoint and decodes the response. If etcd rejects the
// token, post gets a new one and retries once.
//
// The error names the endpoint. It wraps errUnsent if nothing was sent, errToken if the new token
// was rejected too, and sharedlog.ErrFull, ErrTooLarge or ErrRefused if etcd reports that.
func (c *Cluster) post(ctx context.Context, endpoint, path string, body []byte, reply any) error {
	token, err := c.token(ctx, endpoint)
	if err != nil {
		return err
	}
	err = c.send(ctx, endpoint, path, token, body, reply)
	// The token is empty if etcd had authentication disabled when we requested a token. If
	// authentication has been enabled since then, the request fails with ErrRefused.
	needsToken := token != nil && *token == "" && errors.Is(err, sharedlog.ErrRefused)
	if !needsToken && !errors.Is(err, errToken) {
		return err
	}
	if token, err = c.renewToken(ctx, endpoint, token); err != nil {
		return err
	}
	return c.send(ctx, endpoint, path, token, body, reply)
}

// send makes one attempt at a request, with the token unless it is nil.
func (c *Cluster) send(
	ctx context.Context, endpoint, path string, token *string, body []byte, reply any,
) error {
	if err := ctx.Err(); err != nil {
		return fmt.Errorf("%s: %w: %w", endpoint, errUnsent, err)
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	limit := c.timeout + time.Duration(len(body))*time.Second/minBytesPerSecond
	if path == authenticatePath {
		limit += hashTimeout
	}
	timer := time.AfterFunc(limit, func() { cancel(context.DeadlineExceeded) })
	defer timer.Stop()
	var connected atomic.Bool
	trace := httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { connected.Store(true) }}
	traced := httptrace.WithClientTrace(ctx, &trace)
	url := c.scheme + "://" + endpoint + path
	r, err := http.NewRequestWithContext(traced, http.MethodPost, url, bytes.NewReader(body))
	if err != nil {
		return fmt.Errorf("%s: %w: %w", endpoint, errUnsent, err)
	}
	r.Header.Set("Content-Type", "application/json")
	if token != nil && *token != "" {
		r.Header.Set("Authorization", *token)
	}
	response, err := c.client.Do(r)
	if err != nil {
		return fmt.Errorf("%s: %w", endpoint, classifyTransportError(err, connected.Load()))
	}
	defer response.Body.Close()
	replyReader := idleTimeoutReader{response.Body, timer, c.timeout}
	replyBody, err := io.ReadAll(io.LimitReader(replyReader, maxReplyBytes+1))
	switch {
	case len(replyBody) > maxReplyBytes, err != nil && ctx.Err() != nil:
		return fmt.Errorf("%s: %w: still incomplete after %d bytes",
			endpoint, errReplyTooLong, len(replyBody))
	case err != nil:
		return fmt.Errorf("%s: read the response: %w", endpoint, err)
	case response.StatusCode != http.StatusOK:
		return fmt.Errorf("%s: %w", endpoint, parseErrorResponse(response.StatusCode, replyBody))
	}
	if err := json.Unmarshal(replyBody, reply); err != nil {
		return fmt.Errorf("%s: read the response: %w", endpoint, err)
	}
	return nil
}

// idleTimeoutReader reads a response body and restarts the timeout on each read, so that a large response
// can complete on a slow network.
type idleTimeoutReader struct {
	io.Reader
	timer   *time.Timer
	timeout time.Duration
}

func (a idleTimeoutReader) Read(p []byte) (int, error) {
	a.timer.Reset(a.timeout)
	return a.Reader.Read(p)
}

// classifyTransportError wraps the error of a request that got no response. It adds errHandshake if
// TLS failed, and errUnsent if dialing failed before the request had any connection.
func classifyTransportError(err error, connected bool) error {
	if isHandshakeError(err) {
		return fmt.Errorf("%w: %w", errHandshake, err)
	}
	if dial, ok := errors.AsType[*net.OpError](err); ok && dial.Op == "dial" && !connected {
		return fmt.Errorf("%w: %w", errUnsent, dial)
	}
	if errors.Is(err, io.EOF) { // etcd closes the connection if only one side uses TLS
		return fmt.Errorf("%w (check that both sides use TLS, or neither)", err)
	}
	return err
}

// joinEndpointErrors joins the errors of several endpoints. The result wraps sharedlog.ErrRefused if at least
// one endpoint is misconfigured, and the request did not reach any of the others.
func joinEndpointErrors(errs []error) error {
	all := errors.Join(errs...)
	reached := func(err error) bool { return !errors.Is(err, errUnsent) && !misconfigured(err) }
	if misconfigured(all) && !slices.ContainsFunc(errs, reached) {
		return fmt.Errorf("%w: %w", sharedlog.ErrRefused, all)
	}
	return all
}
