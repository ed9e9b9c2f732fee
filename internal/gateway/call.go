package gateway

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"regexp"
	"strings"
	"time"

	"dongne/internal/serve"
)

// ErrServiceDown is in the error of a request that got no complete response from its service.
var ErrServiceDown = serve.Errorf(502, "service-down",
	"a service did not respond; the outcome is unknown")

var errPath = serve.Errorf(400, "path-invalid", "the path has an ambiguous part, such as %%2F or ..")

// ambiguousPath matches an encoded slash, backslash, escape or dot segment. A service might decode
// one into a path other than the one that the gateway has checked.
var ambiguousPath = regexp.MustCompile(`(?i)%2f|%5c|%25[0-9a-f]{2}|/(\.|%2e){1,2}(/|;|$)`)

func isAmbiguous(path string) bool {
	return strings.ContainsAny(path, "%.") && ambiguousPath.MatchString(path) // The pattern is slow.
}

// setUpClient sets the client for the services, and its transport.
func (g *Gateway) setUpClient() {
	g.transport = &http.Transport{
		DialContext:           g.dial,
		MaxIdleConns:          g.fileShare,
		MaxIdleConnsPerHost:   100,
		IdleConnTimeout:       30 * time.Second, // less than a service's, or a request could be lost
		ExpectContinueTimeout: time.Second,      // lets a service reject an upload before it is sent
	}
	g.Client = &http.Client{
		Transport: authWatcher{g},
		Timeout:   10 * time.Second,
		CheckRedirect: func(*http.Request, []*http.Request) error {
			return http.ErrUseLastResponse // The new path could name another user's data.
		},
	}
}

// Call sends a request such as "GET /rooms" to a service. It decodes the response into result,
// unless that is nil, and returns its header. If the service rejects the request, the error is its
// [serve.Problem].
func (g *Gateway) Call(
	ctx context.Context, service, route string, header http.Header, body string, result any,
) (http.Header, error) {
	method, path, _ := strings.Cut(route, " ")
	if _, exists := g.Services[service]; !exists || !strings.HasPrefix(path, "/") {
		const advice = "want a service and METHOD /path"
		return nil, fmt.Errorf("cannot call %q with %q; %s", service, route, advice)
	}
	target := "http://" + service + path
	request, err := http.NewRequestWithContext(ctx, method, target, strings.NewReader(body))
	if err != nil || isAmbiguous(request.URL.EscapedPath()) {
		return nil, errors.Join(errPath, err)
	}
	maps.Copy(request.Header, header)
	response, data, err := g.send(request)
	switch {
	case err != nil:
		return nil, errors.Join(ErrServiceDown, err)
	case response.StatusCode >= 300:
		var p serve.Problem
		if err := json.Unmarshal(data, &p); err != nil || p.Status != response.StatusCode {
			return nil, fmt.Errorf("%s responded to %s with %s", service, route, response.Status)
		}
		return response.Header, p
	case result != nil:
		return response.Header, json.Unmarshal(data, result)
	}
	return response.Header, nil
}

// send passes on the ID in a request's context, and returns the response and its body.
func (g *Gateway) send(request *http.Request) (*http.Response, []byte, error) {
	request.Header.Set(serve.RequestIDHeader, serve.RequestID(request.Context()))
	response, err := g.Client.Do(request)
	if err != nil {
		return nil, nil, err
	}
	defer response.Body.Close()
	data, err := io.ReadAll(response.Body)
	return response, data, err
}
