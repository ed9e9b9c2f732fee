package peer

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// newClusterPair returns two nodes: a is the sender n1, and b is the receiver n2. A test server
// passes each message from a to b.Verify, and stores the results in *from and *verifyErr. The clock
// of a is fixed, and b reads the time from *now.
func newClusterPair(t *testing.T, now *time.Time) (a, b *Cluster, from *string, verifyErr *error) {
	from, verifyErr = new(string), new(error)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			t.Error(err)
		}
		*from, *verifyErr = b.Verify(r.Header, body)
		if *verifyErr != nil || r.Method != http.MethodPost || r.URL.Path != "/gossip" {
			http.Error(w, "refused: because", http.StatusUnauthorized)
			return
		}
		w.WriteHeader(http.StatusNoContent)
	}))
	t.Cleanup(server.Close)
	secret := []byte("0123456789abcdef")
	at := time.UnixMilli(1_000_000)
	a = &Cluster{Purpose: "test-1", Self: "n1", URLs: map[string]string{"n2": server.URL}, Secret: secret,
		Now: func() time.Time { return at }, Client: server.Client()}
	b = &Cluster{
		Purpose: "test-1", Self: "n2", URLs: map[string]string{"n1": "http://n1"}, Secret: secret,
		Now: func() time.Time { return *now },
	}
	return a, b, from, verifyErr
}

func TestSendAndVerify(t *testing.T) {
	now := time.UnixMilli(1_000_000)
	a, b, from, verifyErr := newClusterPair(t, &now)
	if err := a.Send(t.Context(), "n2", []byte("hello")); err != nil || *from != "n1" {
		t.Fatalf("Send = %v, verified sender %q; want nil and n1", err, *from)
	}
	wantRejected := func(name string) {
		t.Helper()
		err := a.Send(t.Context(), "n2", []byte("hello"))
		if err == nil || !strings.Contains(err.Error(), "status 401: refused: because") ||
			!errors.Is(*verifyErr, ErrSignature) {
			t.Errorf("%s: Send = %v, Verify = %v; want status 401 and ErrSignature", name, err, *verifyErr)
		}
	}
	for _, age := range []time.Duration{maxSignatureAge + time.Millisecond, -maxSignatureAge - time.Millisecond} {
		now = time.UnixMilli(1_000_000).Add(age)
		wantRejected(age.String())
	}
	now = time.UnixMilli(1_000_000).Add(maxSignatureAge)
	if err := a.Send(t.Context(), "n2", []byte("hello")); err != nil {
		t.Errorf("Send with a signature age of %v = %v, want nil", maxSignatureAge, err)
	}
	for name, misconfigure := range map[string]func(){
		"another purpose":  func() { b.Purpose = "test-2" },
		"another secret":   func() { b.Secret = []byte("0123456789abcdeg") },
		"another receiver": func() { b.Self = "n3" },
		"unknown sender":   func() { b.URLs = map[string]string{"n9": ""} },
	} {
		saved := *b
		misconfigure()
		wantRejected(name)
		*b = saved
	}
	if err := a.Send(t.Context(), "n2", nil); err == nil {
		t.Error("Send of an empty message = nil, want an error")
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := a.Send(ctx, "n2", []byte("x")); !errors.Is(err, context.Canceled) {
		t.Errorf("Send with a canceled context = %v, want context.Canceled", err)
	}
}

func TestQuerySignatureIsBoundToItsName(t *testing.T) {
	secret := []byte("0123456789abcdef")
	b := &Cluster{Purpose: "p", Self: "n2", URLs: map[string]string{"n1": ""}, Secret: secret, Now: time.Now}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			t.Error(err)
		}
		if from, err := b.VerifyAsk(r.Header, "time", body); err != nil || from != "n1" {
			http.Error(w, "refused: because", http.StatusForbidden)
		} else if _, err := b.Verify(r.Header, body); !errors.Is(err, ErrSignature) {
			t.Errorf("Verify of a query = %v, want ErrSignature", err)
		}
		w.Write(append([]byte(r.URL.Path+" "), body...))
	}))
	t.Cleanup(server.Close)
	a := &Cluster{
		Purpose: "p", Self: "n1", URLs: map[string]string{"n2": server.URL}, Secret: secret,
		Now: time.Now, Client: server.Client(),
	}
	response, err := a.Ask(t.Context(), "n2", "time", []byte("now"))
	if err != nil || string(response) != "/peer/time now" {
		t.Errorf("Ask = %q, %v; want the echoed path and body", response, err)
	}
	response, err = a.Ask(t.Context(), "n2", "place", []byte("now"))
	if err == nil || !strings.Contains(err.Error(), "status 403: refused: because") {
		t.Errorf("Ask with another query name = %q, %v; want status 403", response, err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := a.Ask(ctx, "n2", "time", []byte("now")); !errors.Is(err, context.Canceled) {
		t.Errorf("Ask with a canceled context = %v, want context.Canceled", err)
	}
}

func TestModifiedMessageIsRejected(t *testing.T) {
	c := &Cluster{Purpose: "p", Self: "n2", URLs: map[string]string{"n1": "", "n3": ""},
		Secret: []byte("0123456789abcdef"),
		Now:    func() time.Time { return time.UnixMilli(5) }}
	var sent http.Header
	sender := &Cluster{Purpose: "p", Self: "n1", URLs: map[string]string{"n2": "http://n2"},
		Secret: c.Secret, Now: c.Now,
		Client: &http.Client{Transport: headerRecorder{&sent}}}
	sender.Send(t.Context(), "n2", []byte("body"))
	if from, err := c.Verify(sent, []byte("body")); err != nil || from != "n1" {
		t.Fatalf("Verify of the original = %q, %v; want n1", from, err)
	}
	// Replace each header in turn with a plausible wrong value, an empty value and a malformed
	// value.
	for name, value := range map[string]string{
		headerFrom: "n3", headerTo: "n1", headerTime: "6", headerSignature: strings.Repeat("0", 64),
	} {
		for _, v := range []string{value, "", "x"} {
			h := sent.Clone()
			h.Set(name, v)
			if _, err := c.Verify(h, []byte("body")); !errors.Is(err, ErrSignature) {
				t.Errorf("Verify with the header %s set to %q = %v, want ErrSignature", name, v, err)
			}
		}
	}
	if _, err := c.Verify(sent, []byte("bodY")); !errors.Is(err, ErrSignature) {
		t.Errorf("Verify with a modified body = %v, want ErrSignature", err)
	}
}

// headerRecorder is a transport that stores a request's header instead of sending it.
type headerRecorder struct{ header *http.Header }

func (k headerRecorder) RoundTrip(r *http.Request) (*http.Response, error) {
	*k.header = r.Header
	return nil, errors.New("not sent")
}

func TestParse(t *testing.T) {
	got, err := Parse(" n2=http://a:1/ ,n3=https://b/x,", "n1")
	if diff := cmp.Diff(map[string]string{"n2": "http://a:1", "n3": "https://b/x"}, got); err != nil || diff != "" {
		t.Errorf("Parse mismatch (-want +got): %v\n%s", err, diff)
	}
	for _, bad := range []string{"n2", "n2=", "n2=a:1", "n2=ftp://a", "n1=http://a", "n2=http://a,n2=http://b"} {
		if got, err := Parse(bad, "n1"); err == nil || !strings.Contains(err.Error(), "PEERS") {
			t.Errorf("Parse(%q) = %v, %v, want an error that names PEERS", bad, got, err)
		}
	}
}

func TestCheck(t *testing.T) {
	good := Cluster{Self: "n1", URLs: map[string]string{"n3": "", "n2": ""}, Secret: make([]byte, minSecretBytes)}
	if err := good.Check(); err != nil || cmp.Diff([]string{"n2", "n3"}, good.Names()) != "" {
		t.Errorf("Check = %v, Names = %v; want nil and [n2 n3]", err, good.Names())
	}
	if err := (&Cluster{Self: "n1"}).Check(); err != nil {
		t.Errorf("Check of a single node without a secret = %v, want nil", err)
	}
	// Each key is the variable that the error must name.
	for want, bad := range map[string]Cluster{
		"PEER_SECRET": {Self: "n1", URLs: good.URLs, Secret: make([]byte, minSecretBytes-1)},
		"NODE_ID":     {Self: "n 1"},
		"PEERS":       {Self: "n1", URLs: map[string]string{"": ""}, Secret: good.Secret},
	} {
		if err := bad.Check(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("Check = %v, want an error that names %s", err, want)
		}
	}
}
