package webpush_test

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"dongne/full/chat/webpush"
	"dongne/full/chat/webpush/webpushtest"
	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/token"
	"dongne/full/internal/webhook"

	"github.com/google/go-cmp/cmp"
)

func newClient(t *testing.T, allowPrivate bool) *webpush.Client {
	t.Helper()
	random := rand.NewChaCha8([32]byte{1})
	key, err := token.Generate(token.ES256, random)
	if err != nil {
		t.Fatal(err)
	}
	transport := webhook.NewTransport(allowPrivate)
	t.Cleanup(transport.CloseIdleConnections)
	c, err := webpush.NewClient(transport, allowPrivate, key, "mailto:ops@dongne.example", random)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// The push service must receive the sender's identity and the message's headers. The browser must
// be able to decrypt a message of any length.
func TestBrowserDecryptsPaddedMessages(t *testing.T) {
	browser := webpushtest.NewBrowser(1)
	var got webpushtest.Push
	var length int64
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var err error
		length = r.ContentLength
		if got, err = browser.Read(r, time.Now()); err != nil {
			t.Error(err)
		}
		w.WriteHeader(http.StatusCreated)
	}))
	defer service.Close()
	c := newClient(t, true)
	lengths := map[int64]bool{}
	for _, size := range []int{0, 1, 127, 128, 129, 3900, webpush.MaxBodyBytes} {
		// Build a text of exactly size bytes. The Korean character has three bytes.
		text := strings.Repeat("가", size/3) + strings.Repeat("x", size%3)
		m := webpush.Message{Body: []byte(text), TTL: time.Hour}
		if o := c.Send(t.Context(), browser.Subscription(service.URL+"/push/1"), m, time.Now()); !o.Delivered() {
			t.Errorf("Send of %d bytes = %+v, want delivered", size, o)
		}
		want := webpushtest.Push{
			Path: "/push/1", Text: text, TTL: 3600, Urgency: "high",
			Contact: "mailto:ops@dongne.example", Key: c.PublicKey(),
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("push of %d bytes (-want +got):\n%s", size, diff)
		}
		lengths[length] = true
	}
	if len(lengths) != 5 { // the bodies are padded to 0, 128, 256, 3968 and MaxBodyBytes bytes
		t.Errorf("the request lengths are %v, want 5 distinct ones after padding", lengths)
	}
}

func TestOutcomeClassifiesStatuses(t *testing.T) {
	browser, c := webpushtest.NewBrowser(1), newClient(t, true)
	type class struct{ delivered, gone, temporary bool }
	delivered, gone, temporary := class{delivered: true}, class{gone: true}, class{temporary: true}
	var permanent class
	for status, want := range map[int]class{
		200: delivered, 201: delivered, 202: delivered,
		301: permanent, 400: permanent, 401: permanent, 403: permanent, 413: permanent,
		404: gone, 410: gone,
		406: temporary, 429: temporary, 500: temporary, 503: temporary,
	} {
		service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Retry-After", "120")
			w.WriteHeader(status)
		}))
		o := c.Send(t.Context(), browser.Subscription(service.URL), webpush.Message{}, time.Now())
		service.Close()
		got := class{delivered: o.Delivered(), gone: o.Gone(), temporary: o.Temporary()}
		if got != want || o.RetryAfter != 2*time.Minute {
			t.Errorf("status %d: Send = %+v, classified as %+v; want %+v and RetryAfter 2m",
				status, o, got, want)
		}
	}
	closedPort := browser.Subscription("http://" + servetest.Nobody(t))
	o := c.Send(t.Context(), closedPort, webpush.Message{}, time.Now())
	if !o.Temporary() || o.Gone() {
		t.Errorf("Send to a closed port = %+v, want a temporary failure", o)
	}
}

func TestRejectionReasonIsTruncatedAndRedacted(t *testing.T) {
	browser, c := webpushtest.NewBrowser(1), newClient(t, true)
	for _, test := range []struct {
		status     int
		body, want string
	}{
		{403, `{"reason":"BadJwtToken"}` + "\n", `{"reason":"BadJwtToken"}`},
		{400, "no subscription at /push/secret-token", "no subscription at /push/[redacted]"},
		{500, strings.Repeat("가", 1000), strings.Repeat("가", 170)}, // 512 bytes hold 170 complete characters
		{201, "created", ""},
	} {
		service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(test.status)
			w.Write([]byte(test.body))
		}))
		subscription := browser.Subscription(service.URL + "/push/secret-token")
		o := c.Send(t.Context(), subscription, webpush.Message{}, time.Now())
		service.Close()
		if o.Status != test.status || o.Reason != test.want {
			t.Errorf("status %d, reason %q; want %d, %q", o.Status, o.Reason, test.status, test.want)
		}
	}
}

// Invalid keys, invalid messages and non-public endpoints must not cause a request to the push
// service.
func TestInvalidInputIsRejectedWithoutARequest(t *testing.T) {
	reached := false
	service := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { reached = true }))
	defer service.Close()
	good := webpushtest.NewBrowser(1).Subscription(service.URL)
	badPublicKey, badAuthSecret := good, good
	badPublicKey.Keys.P256DH = "AAAA"
	badAuthSecret.Keys.Auth = "AAAA"
	for name, s := range map[string]webpush.Subscription{"p256dh": badPublicKey, "auth": badAuthSecret} {
		o := newClient(t, true).Send(t.Context(), s, webpush.Message{}, time.Now())
		if o.Err == nil || o.Temporary() || o.Gone() || s.Check(true) == nil {
			t.Errorf("invalid %s: Send = %+v, Check = %v; want permanent errors", name, o, s.Check(true))
		}
	}
	tooLong := webpush.Message{Body: make([]byte, webpush.MaxBodyBytes+1)}
	if o := newClient(t, true).Send(t.Context(), good, tooLong, time.Now()); o.Err == nil || o.Temporary() {
		t.Errorf("invalid body: Send = %+v, want a permanent error", o)
	}
	guarded := newClient(t, false)
	o := guarded.Send(t.Context(), good, webpush.Message{}, time.Now())
	if o.Explain() != "the URL must start with https://" || good.Check(false) == nil {
		t.Errorf("http:// endpoint: Send = %+v, Check = %v; want both to require https", o, good.Check(false))
	}
	byHostName := good
	byHostName.Endpoint = "https://localhost" + service.URL[strings.LastIndex(service.URL, ":"):]
	o = guarded.Send(t.Context(), byHostName, webpush.Message{}, time.Now())
	if !errors.Is(o.Err, webhook.ErrNotPublic) {
		t.Errorf("Send to a private address = %+v, want ErrNotPublic", o)
	}
	if reached {
		t.Error("the push service received a request, want none")
	}
	random := bytes.NewReader(make([]byte, 100))
	edDSA, err := token.Generate(token.EdDSA, random)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := webpush.NewClient(nil, false, edDSA, "mailto:a@b.example", random); err == nil {
		t.Error("NewClient accepted an EdDSA key, want an error")
	}
}
