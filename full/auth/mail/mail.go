// Package mail sends codes, password reset links and notices. It sends e-mail by SMTP, and passes text
// messages to a webhook. If no SMTP server is configured, e-mail also goes to the webhook. Start
// reading at [New] and [Sender.Send].
//
// Sending is asynchronous. A failed message is retried for about half a minute and then dropped,
// because the user can request another code.
package mail

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/mail"
	"sync"
	"sync/atomic"
	"time"

	"dongne/full/internal/metrics"
	"dongne/full/internal/serve"
	"dongne/full/internal/wait"
	"dongne/full/internal/webhook"
)

// A Channel is a way to deliver a message.
type Channel string

// These are the supported channels.
const (
	Email Channel = "email"
	SMS   Channel = "sms"
)

// A Message is an e-mail or text message for one recipient.
type Message struct {
	Channel Channel   `json:"channel"`
	To      string    `json:"to"`      // an e-mail address, or a phone number in E.164 format
	Purpose string    `json:"purpose"` // "log-in", "password-reset" or "notice"
	Code    string    `json:"code"`
	Link    string    `json:"link,omitempty"`
	Subject string    `json:"subject"`
	Text    string    `json:"text"`
	Expires time.Time `json:"expires_at"`
}

// Config selects how messages are delivered.
type Config struct {
	SMTP        *Server // if nil, e-mail also goes to the webhook
	Webhook     string  // URL of the webhook, or "" for none
	Secret      string  // signs the requests to the webhook
	Log         bool    // in a demo, log messages if there is no way to send them
	Logger      *slog.Logger
	Now         func() time.Time
	RetryDelays []time.Duration // delays between attempts; nil selects defaultRetryDelays
	Roots       *x509.CertPool  // CAs for the SMTP server's certificate; nil selects the system's
}

const (
	attemptTimeout     = 15 * time.Second
	maxPendingMessages = 1000 // includes messages that wait for a retry
	maxConcurrentSends = 16
	closeTimeout       = 3 * time.Second
)

var defaultRetryDelays = []time.Duration{time.Second, 5 * time.Second, 20 * time.Second}

// A Sender delivers messages in the background. It is safe for concurrent use.
type Sender struct {
	config     Config
	client     *webhook.Client
	ctx        context.Context // canceled by Close
	stop       context.CancelFunc
	deliveries sync.WaitGroup
	pending    atomic.Int64
	sendSlots  chan struct{} // a semaphore that limits the concurrent sends

	sent, failed, dropped atomic.Uint64
}

// New returns a Sender.
func New(c Config) *Sender {
	if c.RetryDelays == nil {
		c.RetryDelays = defaultRetryDelays
	}
	const allowPrivate = true // the operator configures the webhook, which may be internal
	s := &Sender{
		config:    c,
		sendSlots: make(chan struct{}, maxConcurrentSends),
		client:    webhook.NewClient(webhook.NewTransport(allowPrivate), allowPrivate),
	}
	s.ctx, s.stop = context.WithCancel(context.Background())
	return s
}

// Supports reports whether messages on channel c can be sent or logged.
func (s *Sender) Supports(c Channel) bool {
	return s.config.Log || s.config.Webhook != "" || c == Email && s.config.SMTP != nil
}

// LogsMessages reports whether messages are written to the log if there is no way to send them.
func (s *Sender) LogsMessages() bool { return s.config.Log }

// Send queues a message and returns immediately. It drops the message if the queue is full.
func (s *Sender) Send(m Message) {
	if s.pending.Add(1) > maxPendingMessages {
		s.pending.Add(-1)
		s.drop(m, errors.New("the message queue is full"))
		return
	}
	s.deliveries.Go(func() {
		defer s.pending.Add(-1)
		s.deliver(m)
	})
}

func (s *Sender) deliver(m Message) {
	id := "msg_" + rand.Text() // the webhook's event ID, or the local part of the Message-ID
	for attempt := 0; ; attempt++ {
		err := s.sendOnce(id, m)
		if err == nil {
			s.sent.Add(1)
			return
		}
		s.failed.Add(1)
		_, permanent := errors.AsType[permanentError](err)
		if permanent || attempt == len(s.config.RetryDelays) {
			s.drop(m, err)
			return
		}
		if wait.Sleep(s.ctx, s.config.RetryDelays[attempt]) != nil {
			s.drop(m, err)
			return
		}
	}
}

// drop counts and logs an undelivered message. The log line omits the code and the recipient.
func (s *Sender) drop(m Message, err error) {
	s.dropped.Add(1)
	s.config.Logger.Warn("message not sent", "channel", m.Channel, "purpose", m.Purpose, "error", err.Error())
}

func (s *Sender) sendOnce(id string, m Message) error {
	select {
	case s.sendSlots <- struct{}{}:
		defer func() { <-s.sendSlots }()
	case <-s.ctx.Done():
		return s.ctx.Err()
	}
	ctx, cancel := context.WithTimeout(s.ctx, attemptTimeout)
	defer cancel()
	switch {
	case m.Channel == Email && s.config.SMTP != nil:
		err := s.config.SMTP.send(ctx, id, m, s.config.Now(), s.config.Roots)
		return s.config.SMTP.explain(err, m)
	case s.config.Webhook != "":
		return s.postToWebhook(ctx, id, m)
	case s.config.Log:
		// Scripts find this log line by its "event" attribute, which docs/auth.md documents.
		s.config.Logger.Info("no sender is configured; logging the code instead",
			"event", "message-logged", "to", m.To, "subject", m.Subject, "code", m.Code, "link", m.Link)
		return nil
	}
	return permanentError{fmt.Errorf("no sender is configured for %s", m.Channel)}
}

// postToWebhook sends m to the webhook as a CloudEvent. The error is permanent if the webhook
// responds with 410 Gone.
func (s *Sender) postToWebhook(ctx context.Context, id string, m Message) error {
	event := webhook.NewCloudEvent(id, "/auth", "dongne.auth.message", string(m.Channel), s.config.Now(), m)
	body, err := json.Marshal(event)
	if err != nil {
		return permanentError{err}
	}
	outcome := s.client.Send(ctx, s.config.Webhook, []string{s.config.Secret},
		webhook.Event{ID: id, Body: body}, s.config.Now())
	switch {
	case outcome.Delivered():
		return nil
	case outcome.Gone():
		return permanentError{errors.New(outcome.Explain())}
	}
	return errors.New(outcome.Explain())
}

// Close waits up to closeTimeout for pending messages to be delivered, and then cancels the
// remaining deliveries.
func (s *Sender) Close() {
	timer := time.AfterFunc(closeTimeout, s.stop)
	s.deliveries.Wait()
	timer.Stop()
	s.stop()
	s.client.CloseIdleConnections()
}

// Metrics writes the delivery counters in the Prometheus text format.
func (s *Sender) Metrics(w io.Writer) {
	messages := metrics.Counter(w, "auth_messages_total",
		"Attempts to send a code by e-mail or SMS, and messages that were dropped.")
	messages.SampleBy("outcome",
		map[string]uint64{"sent": s.sent.Load(), "failed": s.failed.Load(), "dropped": s.dropped.Load()})
}

// A permanentError is a failure that a retry cannot fix.
type permanentError struct{ error }

// ParseServer parses a URL of the form smtp://user:password@host:587/?from=ADDRESS. The scheme
// smtps selects implicit TLS. The errors do not quote the URL, because it contains a password.
func ParseServer(text string) (*Server, error) {
	u, err := serve.ParseAnyURL(text)
	if err != nil {
		return nil, errors.New(
			"must have the form smtp://user:password@host:587/?from=name@example.com; " +
				"percent-encode special characters, such as %40 for @")
	}
	s := &Server{
		host:        u.Hostname(),
		port:        u.Port(),
		implicitTLS: u.Scheme == "smtps",
		user:        u.User.Username(),
	}
	s.password, _ = u.User.Password()
	if s.implicitTLS {
		s.port = cmp.Or(s.port, "465") // RFC 8314, section 3.3
	}
	s.port = cmp.Or(s.port, "587")
	if s.host == "" || u.Scheme != "smtp" && u.Scheme != "smtps" {
		return nil, errors.New("must start with smtp:// or smtps:// and have a host")
	}
	s.from, err = mail.ParseAddress(cmp.Or(u.Query().Get("from"), s.user))
	if err != nil {
		return nil, errors.New("?from= must be a valid e-mail address")
	}
	return s, nil
}
