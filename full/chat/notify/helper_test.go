package notify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"path"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/chat/webpush/webpushtest"
	"dongne/full/internal/sharedlog/enginetest"
	"dongne/full/internal/sharedlog/store"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/internal/token/verify"
)

// fakeChat is an in-memory Chat with one room. Its messages are numbered from 1, and a position is
// the number of the next message to read.
type fakeChat struct {
	mu           sync.Mutex
	messages     []Message
	unseen       map[string][]string // by message ID, the users who have not read it
	texts        map[string]string   // by message ID; empty if the message was deleted
	lagging      bool                // makes Current fail
	positionLost bool                // makes the next call of Messages fail with ErrUnknownPosition
	readCount    int                 // messages that Messages has returned
	changed      chan struct{}       // closed and replaced with every message
}

func newFakeChat() *fakeChat {
	return &fakeChat{
		unseen:  map[string][]string{},
		texts:   map[string]string{},
		changed: make(chan struct{}),
	}
}

// post adds a message that the given users have not read, and returns its ID. The n-th message has
// the text "text n".
func (c *fakeChat) post(unseen ...string) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	number := len(c.messages) + 1
	m := Message{
		ID: fmt.Sprintf("m%04d", number), Room: "r1", From: "minji", At: time.Now(),
		Position: strconv.Itoa(number + 1),
	}
	c.messages = append(c.messages, m)
	c.unseen[m.ID] = unseen
	c.texts[m.ID] = fmt.Sprint("text ", number)
	close(c.changed)
	c.changed = make(chan struct{})
	return m.ID
}

func (c *fakeChat) markRead(message string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.unseen[message] = nil
}

func (c *fakeChat) Messages(after string, limit int) ([]Message, string, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	at, err := strconv.Atoi(after)
	if err != nil || c.positionLost {
		c.positionLost = false
		return nil, "", fmt.Errorf("%w: %q", ErrUnknownPosition, after)
	}
	end := min(len(c.messages), at-1+limit)
	c.readCount += end - (at - 1)
	return slices.Clone(c.messages[at-1 : end]), strconv.Itoa(end + 1), nil
}

func (c *fakeChat) End() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return strconv.Itoa(len(c.messages) + 1)
}

func (c *fakeChat) Wait(ctx context.Context, after string) error {
	c.mu.Lock()
	ready, changed := after != strconv.Itoa(len(c.messages)+1), c.changed
	c.mu.Unlock()
	if ready {
		return nil
	}
	select {
	case <-changed:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (c *fakeChat) Unseen(m Message) ([]string, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.unseen[m.ID]), nil
}

func (c *fakeChat) IsUnseen(m Message, user string) (bool, error) {
	users, err := c.Unseen(m)
	return slices.Contains(users, user), err
}

func (c *fakeChat) IsOnline(string) bool { return false }

func (c *fakeChat) Current(m Message, users []string) (string, []string, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.lagging {
		return "", nil, errors.New("the message has not arrived")
	}
	if c.texts[m.ID] == "" {
		return "", nil, nil
	}
	return c.texts[m.ID], users, nil
}

// edit changes the text of a message. An empty text deletes it.
func (c *fakeChat) edit(message, text string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.texts[message] = text
}

func (c *fakeChat) setLagging(lagging bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.lagging = lagging
}

// roundTripper adapts an HTTP handler to http.RoundTripper.
type roundTripper http.HandlerFunc

func (handle roundTripper) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	handle(w, r)
	return w.Result(), nil
}

// fakeAuth reports the status of sessions.
type fakeAuth struct {
	ended          sync.Map     // sessions that are not active
	status         atomic.Int32 // status of every response; 0 means 200
	beforeResponse func()       // called before each response, if set
}

func (a *fakeAuth) client() *verify.Sessions {
	handle := func(w http.ResponseWriter, r *http.Request) {
		_, ended := a.ended.Load(path.Base(r.URL.Path))
		if a.beforeResponse != nil {
			a.beforeResponse()
		}
		w.WriteHeader(cmp.Or(int(a.status.Load()), http.StatusOK))
		fmt.Fprintf(w, `{"active":%t}`, !ended)
	}
	return verify.NewSessions(&url.URL{Scheme: "http", Host: "auth.example"}, roundTripper(handle))
}

// fakeNetwork is a transport that simulates the push services and a webhook in memory, so that
// tests can use virtual time.
type fakeNetwork struct {
	t             *testing.T
	browsers      map[string]*webpushtest.Browser          // by path
	respondToPush func(path string, w http.ResponseWriter) // nil responds with 201
	respondToHook func(w http.ResponseWriter)              // nil responds with 200

	mu     sync.Mutex
	pushes []webpushtest.Push
	hooks  []string // request bodies that the webhook received
}

func (n *fakeNetwork) RoundTrip(r *http.Request) (*http.Response, error) {
	if err := r.Context().Err(); err != nil {
		return nil, err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	w := httptest.NewRecorder()
	browser := n.browsers[r.URL.Path]
	if browser == nil {
		body := make([]byte, r.ContentLength)
		if _, err := r.Body.Read(body); err != nil {
			n.t.Error(err)
		}
		n.hooks = append(n.hooks, string(body))
		if n.respondToHook != nil {
			n.respondToHook(w)
		}
		return w.Result(), nil
	}
	p, err := browser.Read(r, time.Now())
	if err != nil {
		n.t.Error(err)
	}
	n.pushes = append(n.pushes, p)
	if n.respondToPush != nil {
		n.respondToPush(r.URL.Path, w)
	} else {
		w.WriteHeader(http.StatusCreated)
	}
	return w.Result(), nil
}

// takeRequests returns the pushes and webhook bodies that arrived since the previous call.
func (n *fakeNetwork) takeRequests() (pushes []webpushtest.Push, hooks []string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	pushes, hooks = n.pushes, n.hooks
	n.pushes, n.hooks = nil, nil
	return pushes, hooks
}

// A cluster holds the logs and fakes that the notifiers of a test share.
type cluster struct {
	t             *testing.T
	log, webhooks *enginetest.Memory
	chat          *fakeChat
	network       *fakeNetwork
	auth          fakeAuth
	contact       string // "" means an ordinary address
	logger        *slog.Logger
}

func newCluster(t *testing.T) *cluster {
	browsers := map[string]*webpushtest.Browser{}
	for i := range byte(20) {
		browsers[fmt.Sprintf("/browser/%d", i)] = webpushtest.NewBrowser(i)
	}
	return &cluster{
		t: t, log: enginetest.NewMemory(), webhooks: enginetest.NewMemory(), chat: newFakeChat(),
		network: &fakeNetwork{t: t, browsers: browsers},
	}
}

// open starts a notifier with the given node name.
func (c *cluster) open(name string) *Notifier {
	c.t.Helper()
	n, err := Open(c.t.Context(), c.config(name))
	testcheck.NoError(c.t, err)
	c.t.Cleanup(func() { n.Close() })
	return n
}

// subscribe registers the browser with the given number for a user, and returns the subscription's
// ID. The session is named "s_" followed by the user's name.
func (c *cluster) subscribe(n *Notifier, user string, browser int) string {
	c.t.Helper()
	return c.subscribeInSession(n, user, "s_"+user, browser)
}

func (c *cluster) subscribeInSession(n *Notifier, user, session string, browser int) string {
	c.t.Helper()
	path := fmt.Sprintf("/browser/%d", browser)
	id, err := n.Subscribe(c.t.Context(), user, session,
		c.network.browsers[path].Subscription("http://push.example"+path))
	testcheck.NoError(c.t, err)
	return id
}

// advance lets d of virtual time pass, and then waits until all goroutines are blocked.
func advance(d time.Duration) {
	synctest.Sleep(d)
}

// openFiles starts a notifier whose logs are files in dir.
func (c *cluster) openFiles(dir string) *Notifier {
	c.t.Helper()
	s, err := store.Open("file", dir, "chat")
	testcheck.NoError(c.t, err)
	n, err := OpenInStore(c.t.Context(), s, c.config("n1"))
	testcheck.NoError(c.t, err)
	c.t.Cleanup(func() { n.Close() })
	return n
}

func (c *cluster) config(name string) Config {
	return Config{
		Log: c.log.Another(), Webhooks: c.webhooks.Another(), Chat: c.chat, Sessions: c.auth.client(),
		Name: name, Contact: cmp.Or(c.contact, "mailto:ops@dongne.example"), AllowPrivate: true,
		Transport: c.network, Logger: c.logger,
	}
}

// simulate runs a test on a new cluster, in virtual time.
func simulate(t *testing.T, test func(*testing.T, *cluster)) {
	synctest.Test(t, func(t *testing.T) { test(t, newCluster(t)) })
}
