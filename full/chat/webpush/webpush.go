// Package webpush sends Web Push messages, which reach a browser through its vendor's push service
// even when the page is closed. It implements the protocol (RFC 8030), message encryption
// (RFC 8291), and sender identification with VAPID (RFC 8292).
//
// Start reading at [Client.Send], which sends one [Message] to a browser's [Subscription] and
// returns an [Outcome]. It does not retry. Requests go through package internal/webhook, so by
// default they can reach only public addresses.
package webpush

import (
	"context"
	"crypto/ecdsa"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"dongne/full/internal/token"
	"dongne/full/internal/webhook"
)

// MaxTTL is the longest time that push services store a message. They reduce a longer TTL.
const MaxTTL = 28 * 24 * time.Hour

// tokenLifetime is how long a VAPID token is valid. RFC 8292, section 2, allows at most a day.
const tokenLifetime = 12 * time.Hour

// Message is a push message. It has no Topic header (RFC 8030, section 5.4), because Google delivers
// only 20 such messages in a burst, and then one every three minutes
// (firebase.google.com/docs/cloud-messaging/throttling-and-quotas).
type Message struct {
	Body []byte        // at most MaxBodyBytes bytes
	TTL  time.Duration // how long the push service stores it for an offline browser; 0 for not at all
}

// Outcome is the result of sending a message.
type Outcome struct {
	webhook.Outcome
	Reason string // the start of the push service's explanation, if it rejected the message
}

// Gone reports whether the subscription has expired or was removed, so that further messages would
// also fail.
func (o Outcome) Gone() bool { return o.Status == http.StatusNotFound || o.Status == http.StatusGone }

// Temporary reports whether sending the message again may succeed. The caller should wait at least
// RetryAfter.
func (o Outcome) Temporary() bool {
	networkError := o.Status == 0 && !errors.Is(o.Err, errInvalid)
	// Microsoft throttles with 406 ("Push notification service request and response headers").
	throttled := o.Status == http.StatusTooManyRequests || o.Status == http.StatusNotAcceptable
	return networkError || throttled || o.Status >= 500
}

// errInvalid is wrapped by the errors for an invalid message or subscription. Its text is only the
// package's name, because it serves as the prefix of those errors' messages.
var errInvalid = errors.New("webpush")

// Client sends push messages. It is safe for concurrent use if its random source is.
type Client struct {
	transport    http.RoundTripper
	allowPrivate bool
	key          *token.Private
	publicKey    string
	contact      string
	random       io.Reader
}

// NewClient returns a client that signs with an ES256 key. Each subscription is tied to this key,
// so the key must not change. contact is a mailto: or https: URL at which push services can reach
// the operator. The random source supplies the salts and ephemeral keys for encryption. The
// transport usually comes from webhook.NewTransport. allowPrivate allows non-public addresses and
// http:// URLs.
func NewClient(
	transport http.RoundTripper, allowPrivate bool, key *token.Private, contact string, random io.Reader,
) (*Client, error) {
	public, ok := key.Key().Public.(*ecdsa.PublicKey)
	if !ok {
		return nil, fmt.Errorf("webpush: the key is for %s, but must be for %s", key.Key().Alg, token.ES256)
	}
	if err := CheckContact(contact); err != nil {
		return nil, fmt.Errorf("webpush: %w", err)
	}
	point, err := public.Bytes()
	if err != nil {
		return nil, fmt.Errorf("webpush: %w", err)
	}
	return &Client{
		transport:    transport,
		allowPrivate: allowPrivate,
		key:          key,
		publicKey:    base64.RawURLEncoding.EncodeToString(point),
		contact:      contact,
		random:       random,
	}, nil
}

// CheckContact fails unless contact is a mailto: or https: URL.
func CheckContact(contact string) error {
	if !strings.HasPrefix(contact, "mailto:") && !strings.HasPrefix(contact, "https://") {
		return errors.New("the contact must be a mailto: or https: URL")
	}
	return nil
}

// PublicKey returns the applicationServerKey that a page passes to PushManager.subscribe.
func (c *Client) PublicKey() string { return c.publicKey }

// Send sends a message once.
func (c *Client) Send(ctx context.Context, s Subscription, m Message, now time.Time) Outcome {
	header, err := c.buildHeader(s, m, now)
	if err != nil {
		return invalidOutcome(err)
	}
	body, err := c.encrypt(s, m.Body)
	if err != nil {
		return invalidOutcome(err)
	}
	recorder := &reasonRecorder{next: c.transport}
	outcome := webhook.NewClient(recorder, c.allowPrivate).Post(ctx, s.Endpoint, header, body, now)
	return Outcome{Outcome: outcome, Reason: recorder.reason}
}

func invalidOutcome(err error) Outcome {
	return Outcome{Outcome: webhook.Outcome{Err: fmt.Errorf("%w: %w", errInvalid, err)}}
}

func (c *Client) buildHeader(s Subscription, m Message, now time.Time) (http.Header, error) {
	authorization, err := c.vapidAuthorization(s.Endpoint, now)
	if err != nil {
		return nil, err
	}
	header := http.Header{}
	header.Set("Authorization", authorization)
	header.Set("Content-Encoding", "aes128gcm")
	header.Set("Content-Type", "application/octet-stream")
	header.Set("TTL", strconv.FormatInt(int64(min(max(m.TTL, 0), MaxTTL)/time.Second), 10))
	// Urgency is defined in RFC 8030, section 5.3. A sleeping Android phone can delay a push of normal
	// priority, so Firebase recommends high priority for chat messages. See
	// https://firebase.google.com/docs/cloud-messaging/android/message-priority.
	header.Set("Urgency", "high")
	return header, nil
}

// vapidAuthorization returns the Authorization header that identifies the sender to the endpoint's
// push service (RFC 8292, section 3).
func (c *Client) vapidAuthorization(endpoint string, now time.Time) (string, error) {
	u, err := url.Parse(endpoint)
	if err != nil {
		return "", errors.New("the endpoint is not a URL")
	}
	// Apple allows one new token per hour ("Sending web push notifications in web apps and
	// browsers"). Signatures are deterministic, so equal claims give the same token in every process.
	expiry := now.Truncate(time.Hour).Add(tokenLifetime)
	claims, err := json.Marshal(struct {
		Aud string `json:"aud"`
		Exp int64  `json:"exp"`
		Sub string `json:"sub"`
	}{u.Scheme + "://" + u.Host, expiry.Unix(), c.contact})
	if err != nil {
		return "", err
	}
	signed, err := c.key.SignAs("JWT", claims)
	return "vapid t=" + signed + ", k=" + c.publicKey, err
}
