package gateway

import (
	"bytes"
	"context"
	"io"
	"maps"
	"net"
	"net/http"
	"net/url"
	"time"
)

const (
	dialTimeout         = 2 * time.Second
	responseTimeout     = 30 * time.Second // from the request's last byte to the response's header
	idleTimeout         = 30 * time.Second // shorter than in services, so the gateway closes first
	maxIdleConnsPerHost = 256
	maxDrainBytes       = 4 << 10 // how much of an unused body is read to reuse the connection
)

// newTransport returns the transport for the gateway's own requests. It uses neither compression
// nor the environment's proxy.
func newTransport() *http.Transport {
	return &http.Transport{
		DialContext:           (&net.Dialer{Timeout: dialTimeout}).DialContext,
		ResponseHeaderTimeout: responseTimeout,
		IdleConnTimeout:       idleTimeout,
		MaxIdleConnsPerHost:   maxIdleConnsPerHost,
		DisableCompression:    true,
	}
}

// fetch sends a GET request, and returns the response and at most maxBytes of its body.
func fetch(ctx context.Context, transport http.RoundTripper, target *url.URL, header http.Header,
	maxBytes int64) (*http.Response, []byte, error) {
	return send(ctx, transport, http.MethodGet, target.String(), header, nil, maxBytes)
}

// send returns the response to a request and at most maxBytes of its body. It follows no redirects,
// because credentials in the header are meant only for the target URL. If only reading the body
// fails, it returns the response together with the error.
func send(ctx context.Context, transport http.RoundTripper, method, target string, header http.Header,
	body []byte, maxBytes int64) (*http.Response, []byte, error) {
	r, err := http.NewRequestWithContext(ctx, method, target, bytes.NewReader(body))
	if err != nil {
		return nil, nil, err
	}
	maps.Copy(r.Header, header)
	response, err := transport.RoundTrip(r)
	if err != nil {
		return nil, nil, err
	}
	defer response.Body.Close()
	data, err := io.ReadAll(io.LimitReader(response.Body, maxBytes))
	return response, data, err
}
