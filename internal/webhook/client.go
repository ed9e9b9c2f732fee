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
	AttemptTimeout     = 15 * time.Second // from the name's resolution to the last byte that is read
	maxResponseBytes   = 64 << 10         // of the body; the rest is not read
	maxHeaderBytes     = 64 << 10
	maxURLBytes        = 2048
	maxIdleConnections = 100
)

// ErrNotPublic: the endpoint's name leads to an address that is not reachable from everywhere.
var ErrNotPublic = errors.New("is not public")

// reservedIPv4 are the IPv4 networks that are not public, by IANA's registry of special-purpose addresses, and the address of a
// cloud's metadata service that lies outside of them.
var reservedIPv4 = mustParsePrefixes("0.0.0.0/8", "10.0.0.0/8", "100.64.0.0/10", "127.0.0.0/8", "168.63.129.16/32", "169.254.0.0/16",
	"172.16.0.0/12", "192.0.0.0/24", "192.0.2.0/24", "192.31.196.0/24", "192.52.193.0/24", "192.88.99.0/24", "192.168.0.0/16",
	"192.175.48.0/24", "198.18.0.0/15", "198.51.100.0/24", "203.0.113.0/24", "224.0.0.0/4", "240.0.0.0/4")

// globalIPv6 is where public IPv6 addresses lie, and reservedIPv6 what of it is not public: IETF protocols (Teredo among
// them), documentation, and 6to4, whose addresses lead to IPv4 ones.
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

// isPublic says whether everybody may be let connect to an address by way of us.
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

// rejectNonPublic refuses to connect to an address that is not public. It sees the address that is dialled, so a name that resolves
// to something else the second time does not pass.
func rejectNonPublic(_, address string, _ syscall.RawConn) error {
	a, err := netip.ParseAddrPort(address)
	if err != nil || !isPublic(a.Addr()) {
		return ErrNotPublic
	}
	return nil
}

// NewTransport returns a transport without a proxy, which would dial in our place. It leads to public addresses, unless private ones are allowed.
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

// CheckURL refuses what can never be delivered to; the error says why, without the URL. Where a name leads is checked when it is dialled.
func CheckURL(text string, allowPrivate bool) error {
	if len(text) > maxURLBytes {
		return fmt.Errorf("must be at most %d bytes long", maxURLBytes)
	}
	u, err := url.Parse(text)
	if err != nil {
		return errors.New("is not a valid URL")
	}
	port, portErr := strconv.ParseUint(u.Port(), 10, 16)
	ip, err := netip.ParseAddr(u.Hostname())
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
	case err == nil && !allowPrivate && !isPublic(ip):
		return fmt.Errorf("points to an address that %w", ErrNotPublic)
	}
	return nil
}

// Client sends webhooks. It follows no redirect. Any number of goroutines may use it.
type Client struct {
	http         http.Client
	allowPrivate bool
}

// NewClient returns a client. allowPrivate lets URLs be at addresses that are not public, and without TLS; transport is usually that of
// NewTransport.
func NewClient(transport http.RoundTripper, allowPrivate bool) *Client {
	return &Client{http.Client{
		Transport:     transport,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}, allowPrivate}
}

// CloseIdleConnections closes those that no attempt uses.
func (c *Client) CloseIdleConnections() { c.http.CloseIdleConnections() }

// Event is what a webhook tells: an event as CloudEvents has it.
type Event struct {
	ID   string // unique, at most 64 bytes of visible ASCII without a full stop: the webhook-id
	Body []byte // the complete CloudEvents JSON; it is not changed
}

// Outcome is what became of one attempt.
type Outcome struct {
	Status     int // 0: there was no answer
	Err        error
	RetryAfter time.Duration // what the endpoint asked for
}

// Delivered says whether the endpoint took the event.
func (o Outcome) Delivered() bool { return o.Status/100 == 2 }

// Gone says whether it wants no more, ever.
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

// Post makes one request, with the same guard and limits as Send, for what is told in another form.
func (c *Client) Post(ctx context.Context, url string, header http.Header, body []byte, now time.Time) Outcome {
	ctx, cancel := context.WithTimeout(ctx, AttemptTimeout)
	defer cancel()
	if err := CheckURL(url, c.allowPrivate); err != nil { // it was registered under another configuration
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
	// Read so that the connection can be used again; what it says does not matter, and neither does its end.
	_, _ = io.CopyN(io.Discard, response.Body, maxResponseBytes)
	return Outcome{Status: response.StatusCode, RetryAfter: parseRetryAfter(response.Header, now)}
}

// urlError is a URL that nothing is sent to.
type urlError struct{ error }

// Unwrap returns why not.
func (e *urlError) Unwrap() error { return e.error }

// Explain says why an attempt failed, in words for the endpoint's owner: nothing of our network, whose resolver and
// addresses the error itself may name.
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
