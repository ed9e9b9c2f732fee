package webhook

import (
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"dongne/full/internal/serve/servetest"
)

func TestIsPublic(t *testing.T) {
	for _, address := range []string{
		"127.0.0.1", "127.8.8.8", "0.0.0.0", "0.1.2.3", "10.0.0.1", "10.255.255.255", "172.16.0.1",
		"172.31.255.255", "192.168.1.1", "169.254.169.254", "169.254.0.1", "100.64.0.1",
		"100.100.100.200", "100.127.255.255", "168.63.129.16", "192.0.0.192", "192.0.2.1",
		"198.18.0.1", "198.51.100.1", "203.0.113.9", "224.0.0.1", "240.0.0.1", "255.255.255.255",
		"::", "::1", "::127.0.0.1", "::ffff:127.0.0.1", "::ffff:10.0.0.1", "::ffff:169.254.169.254",
		"fe80::1", "fe80::1%eth0", "fc00::1", "fd00:ec2::254", "fec0::1", "ff02::1",
		"64:ff9b::7f00:1", "64:ff9b:1::1", "2001::1", "2001:db8::1", "2002:7f00:1::1", "3fff::1",
		"100::1", "4000::1", "2600::1%eth0",
	} {
		if isPublic(netip.MustParseAddr(address)) {
			t.Errorf("isPublic(%s) = true, want false", address)
		}
	}
	for _, address := range []string{
		"8.8.8.8", "1.1.1.1", "9.255.255.255", "11.0.0.1", "172.15.255.255", "172.32.0.1",
		"100.63.255.255", "100.128.0.1", "169.253.1.1",
		"192.167.1.1", "223.255.255.254", "::ffff:8.8.8.8", "2600::1", "2606:4700:4700::1111",
		"2a00:1450:4001::1", "2001:4860:4860::8888",
	} {
		if !isPublic(netip.MustParseAddr(address)) {
			t.Errorf("isPublic(%s) = false, want true", address)
		}
	}
}

// The transport must fail before it connects, both for a literal private address and for a name
// that resolves to one.
func TestTransportNeverDialsPrivateAddresses(t *testing.T) {
	var connections atomic.Int32
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	server.Config.ConnState = func(_ net.Conn, s http.ConnState) {
		if s == http.StateNew {
			connections.Add(1)
		}
	}
	server.Start()
	defer server.Close()
	_, port, err := net.SplitHostPort(server.Listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	guarded, unguarded := NewTransport(false), NewTransport(true)
	defer guarded.CloseIdleConnections()
	defer unguarded.CloseIdleConnections()
	post := func(transport *http.Transport, host string) error {
		ctx, cancel := context.WithTimeout(t.Context(), AttemptTimeout)
		defer cancel()
		r, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+net.JoinHostPort(host, port), nil)
		if err != nil {
			return err
		}
		response, err := (&http.Client{Transport: transport}).Do(r)
		if err == nil {
			response.Body.Close()
		}
		return err
	}
	// Use only loopback addresses with this test's port. TestIsPublic covers the others without
	// dialing.
	for _, host := range []string{"127.0.0.1", "localhost", "::1", "::ffff:127.0.0.1"} {
		if err := post(guarded, host); !errors.Is(err, ErrNotPublic) {
			t.Errorf("POST to %s = %v, want %v", host, err, ErrNotPublic)
		}
	}
	if n := connections.Load(); n != 0 {
		t.Errorf("%d connections were made, want 0", n)
	}
	// As a control, check that the same request reaches the server if private addresses are
	// allowed.
	if err := post(unguarded, "localhost"); err != nil || connections.Load() != 1 {
		t.Errorf("POST to localhost with allowPrivate = %v with %d connections, want nil and 1",
			err, connections.Load())
	}
	if guarded.Proxy != nil || unguarded.Proxy != nil {
		t.Error("the transport has a Proxy, which would bypass the address check")
	}
}

func TestCheckURL(t *testing.T) {
	for _, text := range []string{
		"https://a.example", "https://a.example:8443/hook?x=1", "https://[2600::1]/", "https://8.8.8.8/",
	} {
		if err := CheckURL(text, false); err != nil {
			t.Errorf("CheckURL(%s, false) = %v, want nil", text, err)
		}
	}
	private := []string{
		"http://a.example/", "https://127.0.0.1/", "https://[::1]/", "https://[::ffff:7f00:1]/",
		"https://169.254.169.254/latest/", "https://10.0.0.8:80/",
	}
	for _, text := range private {
		if err := CheckURL(text, false); err == nil {
			t.Errorf("CheckURL(%s, false) = nil, want an error", text)
		}
		if err := CheckURL(text, true); err != nil {
			t.Errorf("CheckURL(%s, true) = %v, want nil", text, err)
		}
	}
	for _, text := range []string{
		"", "a.example", "//a.example/", "ftp://a.example/", "file:///etc/passwd", "https:///x",
		"https://:443/", "https://u:p@a.example/",
		"https://a.example/#x", "https://a.example:0/", "https://a.example:70000/",
		"https://a.example/\n", "https:a.example", "javascript:1",
		"https://a.example/" + strings.Repeat("x", maxURLBytes),
	} {
		if err := CheckURL(text, true); err == nil {
			t.Errorf("CheckURL(%.40q, true) = nil, want an error", text)
		}
	}
}

func TestExplainHidesInternalDetails(t *testing.T) {
	wrap := func(err error) error { return &url.Error{Op: "Post", URL: "https://a.example", Err: err} }
	dnsErr := &net.DNSError{Err: "no such host", Name: "a", Server: "10.0.0.53:53"}
	resetErr := errors.New("read tcp 10.0.0.7:4711: connection reset by peer")
	for want, o := range map[string]Outcome{
		"responded with status 500":                             {Status: 500},
		"responded with status 302: redirects are not followed": {Status: 302},

		"the address is not public":           {Err: wrap(&net.OpError{Op: "dial", Err: ErrNotPublic})},
		"the host name could not be resolved": {Err: wrap(dnsErr)},
		"no response within 15s":              {Err: wrap(context.DeadlineExceeded)},
		"the connection failed":               {Err: wrap(resetErr)},
		"the URL must start with https://":    {Err: &urlError{CheckURL("http://a.example", false)}},
	} {
		if got := o.Explain(); got != want {
			t.Errorf("Explain() of %v = %q, want %q", o.Err, got, want)
		}
	}
}

// followRedirects is a mutant transport that follows one redirect.
type followRedirects struct{ http.RoundTripper }

func (f followRedirects) RoundTrip(req *http.Request) (*http.Response, error) {
	response, err := f.RoundTripper.RoundTrip(req)
	if err != nil || response.StatusCode/100 != 3 {
		return response, err
	}
	response.Body.Close()
	next, err := http.NewRequestWithContext(req.Context(), http.MethodPost,
		response.Header.Get("Location"), http.NoBody)
	if err != nil {
		return nil, err
	}
	return f.RoundTripper.RoundTrip(next)
}

// The test also runs with the mutant followRedirects, to show that it would notice if a redirect
// were followed.
func TestRedirectIsAFailureAndIsNotFollowed(t *testing.T) {
	sendToRedirects := func(transport http.RoundTripper) (o Outcome, reached bool) {
		var targetReached atomic.Bool
		target := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
			targetReached.Store(true)
		}))
		defer target.Close()
		for _, status := range []int{301, 302, 303, 307, 308} {
			server := httptest.NewServer(http.RedirectHandler(target.URL, status))
			o = attemptOnce(t, transport, server.URL)
			server.Close()
			if o.Delivered() || targetReached.Load() {
				break
			}
		}
		return o, targetReached.Load()
	}
	transport := NewTransport(true)
	defer transport.CloseIdleConnections()
	if o, reached := sendToRedirects(transport); o.Delivered() || reached {
		t.Errorf("Send to a redirect = %+v, target reached: %v; want neither delivered nor reached", o, reached)
	}
	if o, reached := sendToRedirects(followRedirects{transport}); !o.Delivered() || !reached {
		t.Errorf("Send with the mutant = %+v, target reached: %v; want delivered and reached", o, reached)
	}
}

// attemptOnce sends one event to a URL.
func attemptOnce(t *testing.T, transport http.RoundTripper, target string) Outcome {
	t.Helper()
	secret, err := NewSecret(rand.NewChaCha8([32]byte{1}))
	if err != nil {
		t.Fatal(err)
	}
	return NewClient(transport, true).Send(t.Context(), target, []string{secret},
		Event{ID: "e1", Body: []byte("{}")}, time.Now())
}

// endlessTransport returns responses with an infinite body, and counts the bytes read from them.
type endlessTransport struct{ bytesRead int }

func (e *endlessTransport) RoundTrip(*http.Request) (*http.Response, error) {
	return &http.Response{StatusCode: 200, Header: http.Header{}, Body: io.NopCloser(e)}, nil
}

func (e *endlessTransport) Read(p []byte) (int, error) {
	e.bytesRead += len(p)
	return len(p), nil
}

func TestEndlessResponseBodyIsCutOff(t *testing.T) {
	var e endlessTransport
	if o := attemptOnce(t, &e, "http://a.example"); !o.Delivered() || e.bytesRead != maxResponseBytes {
		t.Errorf("Send = %+v after reading %d bytes, want delivered after %d", o, e.bytesRead, maxResponseBytes)
	}
}

func TestOutcomeClassifiesStatusesAndErrors(t *testing.T) {
	transport := NewTransport(true)
	defer transport.CloseIdleConnections()
	for _, status := range []int{200, 201, 202, 204, 299, 300, 304, 400, 401, 404, 409, 410, 429, 500, 503} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Retry-After", "77")
			w.WriteHeader(status)
		}))
		o := attemptOnce(t, transport, server.URL)
		server.Close()
		if o.Status != status || o.Delivered() != (status < 300) || o.Gone() != (status == 410) ||
			o.RetryAfter != 77*time.Second {
			t.Errorf("status %d: Send = %+v, Delivered() = %v, Gone() = %v; want only 2xx delivered, only 410 gone, and RetryAfter 77s",
				status, o, o.Delivered(), o.Gone())
		}
	}
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		panic(http.ErrAbortHandler)
	}))
	defer server.Close()
	if o := attemptOnce(t, transport, server.URL); o.Err == nil || o.Delivered() {
		t.Errorf("Send with an aborted connection = %+v, want an error", o)
	}
	if o := attemptOnce(t, transport, "http://"+servetest.Nobody(t)); o.Explain() != "the connection was refused" {
		t.Errorf("Send to a closed port: Explain() = %q for %v, want a refused connection", o.Explain(), o.Err)
	}
}
