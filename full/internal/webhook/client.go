// Package webhook signs and sends webhook requests as specified by Standard Webhooks 1.0.0.
//
// Start reading at [Client.Send], which makes one attempt and returns an [Outcome]. The package
// does not retry, but [RetryDelay] computes when the caller should. [NewSecret] and [Sign] implement
// the signatures, and [NewCloudEvent] builds the body. For durable, ordered delivery, use package
// internal/outbox.
//
// Users supply the URLs, so by default [CheckURL] and [NewTransport] allow only public addresses.
// This prevents server-side request forgery.
package webhook

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"syscall"
	"time"
)

// Limits of one attempt.
const (
	AttemptTimeout     = 15 * time.Second // from the DNS lookup to the last byte read
	maxResponseBytes   = 64 << 10         // the rest of the body is not read
	maxHeaderBytes     = 64 << 10
	maxURLBytes        = 2048
	maxIdleConnections = 100
)

// ErrNotPublic means that the endpoint's host is, or resolves to, an address that is not globally
// routable. Its text is the end of a sentence whose subject the caller supplies.
var ErrNotPublic = errors.New("is not public")

// reservedIPv4 lists the networks in IANA's registry of special-purpose addresses, plus one cloud
// metadata address that is outside of them.
var reservedIPv4 = mustParsePrefixes(
	"0.0.0.0/8", "10.0.0.0/8", "100.64.0.0/10", "127.0.0.0/8", "168.63.129.16/32",
	"169.254.0.0/16", "172.16.0.0/12", "192.0.0.0/24", "192.0.2.0/24", "192.31.196.0/24",
	"192.52.193.0/24", "192.88.99.0/24", "192.168.0.0/16", "192.175.48.0/24", "198.18.0.0/15",
	"198.51.100.0/24", "203.0.113.0/24", "224.0.0.0/4", "240.0.0.0/4")

// globalIPv6 is the global unicast range. reservedIPv6 lists its non-public parts: IETF protocol
// assignments (including Teredo), documentation, and 6to4, which maps to IPv4 addresses.
var (
	globalIPv6   = netip.MustParsePrefix("2000::/3")
	reservedIPv6 = mustParsePrefixes("2001::/23", "2001:db8::/32", "2002::/16", "3fff::/20")
)

func mustParsePrefixes(texts ...string) (all []netip.Prefix) {
	for _, text := range texts {
		all = append(all, netip.MustParsePrefix(text))
	}
	return all
}

// isPublic reports whether an address is globally routable, so that it is safe to connect to on a
// user's behalf.
func isPublic(a netip.Addr) bool {
	within := func(networks []netip.Prefix) bool {
		return slices.ContainsFunc(networks, func(n netip.Prefix) bool { return n.Contains(a) })
	}
	a = a.Unmap()
	if a.Is4() {
		return !within(reservedIPv4)
	}
	return a.Zone() == "" && globalIPv6.Contains(a) && !within(reservedIPv6)
}

// rejectNonPublic is a net.Dialer Control function that fails for non-public addresses. It checks
// the address that is actually dialed, so DNS rebinding cannot bypass it.
func rejectNonPublic(_, address string, _ syscall.RawConn) error {
	a, err := netip.ParseAddrPort(address)
	if err != nil || !isPublic(a.Addr()) {
		return ErrNotPublic
	}
	return nil
}

// NewTransport returns a transport that connects only to public addresses, unless allowPrivate is
// set. It never uses a proxy, because the address check would then apply to the proxy instead of
// the endpoint.
func NewTransport(allowPrivate bool) *http.Transport {
	dialer := &net.Dialer{Timeout: AttemptTimeout}
	if !allowPrivate {
		dialer.Control = rejectNonPublic
	}
	return &http.Transport{
		DialContext:            dialer.DialContext,
		ForceAttemptHTTP2:      true,
		TLSHandshakeTimeout:    AttemptTimeout,
		DisableCompression:     true,
		MaxIdleConns:           maxIdleConnections,
		IdleConnTimeout:        time.Minute,
		MaxResponseHeaderBytes: maxHeaderBytes,
	}
}

// CheckURL returns an error if no webhook can ever be delivered to the URL. The error does not
// contain the URL. If the URL has a host name, its address is checked later, when it is dialed.
func CheckURL(text string, allowPrivate bool) error {
	if len(text) > maxURLBytes {
		return fmt.Errorf("must be at most %d bytes long", maxURLBytes)
	}
	u, err := url.Parse(text)
	if err != nil {
		return errors.New("is not a valid URL")
	}
	port, portErr := strconv.ParseUint(u.Port(), 10, 16)
	ip, ipErr := netip.ParseAddr(u.Hostname()) // fails for a host name
	switch {
	case u.Scheme != "https" && !(u.Scheme == "http" && allowPrivate):
		return errors.New("must start with https://")
	case u.Hostname() == "":
		return errors.New("has no host")
	case u.Port() != "" && (portErr != nil || port == 0):
		return errors.New("has an invalid port")
	case u.User != nil:
		return errors.New("must not contain a username or password")
	case u.Fragment != "":
		return errors.New("must not contain a fragment")
	case ipErr == nil && !allowPrivate && !isPublic(ip):
		return fmt.Errorf("points to an address that %w", ErrNotPublic)
	}
	return nil
}

// Client sends webhooks. It does not follow redirects, and is safe for concurrent use.
type Client struct {
	http         http.Client
	allowPrivate bool
}

// NewClient returns a client. allowPrivate allows non-public addresses and http:// URLs. The
// transport usually comes from [NewTransport].
func NewClient(transport http.RoundTripper, allowPrivate bool) *Client {
	return &Client{
		http: http.Client{
			Transport:     transport,
			CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		},
		allowPrivate: allowPrivate,
	}
}

// CloseIdleConnections closes the transport's idle connections.
func (c *Client) CloseIdleConnections() { c.http.CloseIdleConnections() }

// Event is the payload of a webhook.
type Event struct {
	ID   string // unique, at most 64 visible ASCII characters, no dots; sent as webhook-id
	Body []byte // the complete CloudEvents JSON, sent unchanged
}

// Outcome is the result of one attempt.
type Outcome struct {
	Status     int // 0 if there was no response
	Err        error
	RetryAfter time.Duration // from the Retry-After header, or 0
}

// Delivered reports whether the endpoint responded with 2xx.
func (o Outcome) Delivered() bool { return o.Status/100 == 2 }

// Gone reports whether the endpoint responded with 410, which asks the sender to stop permanently.
func (o Outcome) Gone() bool { return o.Status == http.StatusGone }

// Send sends an event once, signed with each of the secrets.
func (c *Client) Send(ctx context.Context, url string, secrets []string, event Event, now time.Time) Outcome {
	signed, err := signatureHeader(secrets, event.ID, now, event.Body)
	if err != nil {
		return Outcome{Err: err}
	}
	header := http.Header{}
	header.Set("Content-Type", "application/cloudevents+json")
	header.Set("User-Agent", "dongne-webhook/1")
	header.Set(HeaderID, event.ID)
	header.Set(HeaderTimestamp, strconv.FormatInt(now.Unix(), 10))
	header.Set(HeaderSignature, signed)
	return c.Post(ctx, url, header, event.Body, now)
}

// Post sends one request with an arbitrary header and body. It has the same address checks and
// limits as Send.
func (c *Client) Post(
	ctx context.Context, url string, header http.Header, body []byte, now time.Time,
) Outcome {
	ctx, cancel := context.WithTimeout(ctx, AttemptTimeout)
	defer cancel()
	// Check the URL again, because allowPrivate might have changed since the URL was registered.
	if err := CheckURL(url, c.allowPrivate); err != nil {
		return Outcome{Err: &urlError{err}}
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, url, bytes.NewReader(body))
	if err != nil {
		return Outcome{Err: err}
	}
	r.Header = header
	response, err := c.http.Do(r)
	if err != nil {
		return Outcome{Err: err}
	}
	defer response.Body.Close()
	// Drain the body so that the connection can be reused. Its content and any read error are
	// irrelevant.
	_, _ = io.CopyN(io.Discard, response.Body, maxResponseBytes)
	return Outcome{Status: response.StatusCode, RetryAfter: parseRetryAfter(response.Header, now)}
}

// urlError wraps an error from CheckURL.
type urlError struct{ error }

func (e *urlError) Unwrap() error { return e.error }

// Explain describes a failed attempt for the endpoint's owner. It omits o.Err's text, which may
// reveal our DNS servers and internal addresses.
func (o Outcome) Explain() string {
	var dnsErr *net.DNSError
	var certErr *tls.CertificateVerificationError
	var netErr net.Error
	var invalid *urlError
	switch err := o.Err; {
	case err == nil && o.Status/100 == 3:
		return fmt.Sprintf("responded with status %d: redirects are not followed", o.Status)
	case err == nil:
		return fmt.Sprintf("responded with status %d", o.Status)
	case errors.As(err, &invalid):
		return "the URL " + invalid.Error()
	case errors.Is(err, ErrNotPublic):
		return "the address " + ErrNotPublic.Error()
	case errors.As(err, &dnsErr):
		return "the host name could not be resolved"
	case errors.As(err, &certErr):
		return "the TLS certificate could not be verified"
	case errors.As(err, &netErr) && netErr.Timeout():
		return fmt.Sprintf("no response within %v", AttemptTimeout)
	case errors.Is(err, syscall.ECONNREFUSED):
		return "the connection was refused"
	}
	return "the connection failed"
}
