package clients

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync"
	"testing"
)

// An exchange is a request, and its response's status, header and body.
type exchange struct {
	request *http.Request
	status  int
	header  http.Header
	body    string
}

// A recordingProxy adds no forwarding headers, so the demo accepts its requests.
type recordingProxy struct {
	*httptest.Server
	target *url.URL

	mu        sync.Mutex
	exchanges []exchange // guarded by mu
}

func startRecordingProxy(t *testing.T, address string) *recordingProxy {
	p := &recordingProxy{target: &url.URL{Scheme: "http", Host: address}}
	p.Server = httptest.NewServer(http.HandlerFunc(p.forward))
	t.Cleanup(p.Close)
	return p
}

func (p *recordingProxy) forward(w http.ResponseWriter, r *http.Request) {
	requestBody, err := io.ReadAll(r.Body)
	if err != nil {
		panic(http.ErrAbortHandler)
	}
	r.Body = io.NopCloser(bytes.NewReader(requestBody))
	e := exchange{request: r.Clone(context.Background())}
	e.request.Body = io.NopCloser(bytes.NewReader(requestBody))

	var responseBody strings.Builder
	defer func() { // ReverseProxy panics when a client closes its stream.
		e.body = responseBody.String()
		p.mu.Lock()
		defer p.mu.Unlock()
		p.exchanges = append(p.exchanges, e)
	}()
	proxy := httputil.ReverseProxy{
		Rewrite: func(request *httputil.ProxyRequest) { request.SetURL(p.target) },
		ModifyResponse: func(response *http.Response) error {
			e.status, e.header = response.StatusCode, response.Header.Clone()
			response.Body = struct {
				io.Reader
				io.Closer
			}{io.TeeReader(response.Body, &responseBody), response.Body}
			return nil
		},
	}
	proxy.ServeHTTP(w, r)
}

// stop waits for the open requests, and returns all exchanges.
func (p *recordingProxy) stop() []exchange {
	p.Close()
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.exchanges
}
