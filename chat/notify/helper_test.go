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

	"dongne/internal/sharedlog/enginetest"
	"dongne/internal/sharedlog/store"
	"dongne/internal/testutil/testcheck"
	"dongne/internal/verify"
	"dongne/internal/webpush/webpushtest"
)

// talk is a Chat in memory, of one room. A place is how many messages lie before it, and one.
type talk struct {
	mu       sync.Mutex
	messages []Message
	unseen   map[string][]string // by message
	texts    map[string]string   // by message; a deleted one has none
	behind   bool                // Current fails
	lost     bool                // it knows no place of before
	read     int                 // messages that were asked for
	grown    chan struct{}       // closed and replaced with every message
}

func newTalk() *talk {
	return &talk{unseen: map[string][]string{}, texts: map[string]string{}, grown: make(chan struct{})}
}

// say adds a message that some users do not see, and returns its id.
func (t *talk) say(unseen ...string) string {
	t.mu.Lock()
	defer t.mu.Unlock()
	number := len(t.messages) + 1
	m := Message{ID: fmt.Sprintf("m%04d", number), Room: "r1", From: "minji", At: time.Now(), Place: strconv.Itoa(number + 1)}
	t.messages = append(t.messages, m)
	t.unseen[m.ID] = unseen
	t.texts[m.ID] = fmt.Sprint("text ", number)
	close(t.grown)
	t.grown = make(chan struct{})
	return m.ID
}

func (t *talk) see(message string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.unseen[message] = nil
}

func (t *talk) Messages(after string, limit int) ([]Message, string, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	at, err := strconv.Atoi(after)
	if err != nil || t.lost {
		t.lost = false
		return nil, "", fmt.Errorf("%w: %q", ErrPlace, after)
	}
	end := min(len(t.messages), at-1+limit)
	t.read += end - (at - 1)
	return slices.Clone(t.messages[at-1 : end]), strconv.Itoa(end + 1), nil
}

func (t *talk) End() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return strconv.Itoa(len(t.messages) + 1)
}

func (t *talk) Wait(ctx context.Context, after string) error {
	t.mu.Lock()
	ready, grown := after != strconv.Itoa(len(t.messages)+1), t.grown
	t.mu.Unlock()
	if ready {
		return nil
	}
	select {
	case <-grown:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (t *talk) Unseen(m Message) ([]string, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Clone(t.unseen[m.ID]), nil
}

func (t *talk) IsUnseen(m Message, user string) (bool, error) {
	users, err := t.Unseen(m)
	return slices.Contains(users, user), err
}

func (t *talk) IsOnline(string) bool { return false }

func (t *talk) Current(m Message, users []string) (string, []string, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.behind {
		return "", nil, errors.New("the message has not arrived")
	}
	if t.texts[m.ID] == "" {
		return "", nil, nil
	}
	return t.texts[m.ID], users, nil
}

// edit changes the text of a message. An empty text deletes it.
func (t *talk) edit(message, text string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.texts[message] = text
}

func (t *talk) setBehind(behind bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.behind = behind
}

// roundTripper is a handler as a transport.
type roundTripper http.HandlerFunc

func (handle roundTripper) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	handle(w, r)
	return w.Result(), nil
}

// fakeAuth reports the status of sessions.
type fakeAuth struct {
	ended  sync.Map     // sessions that are not active
	status atomic.Int32 // of every response; 0 means 200
	before func()       // called before each response, if set
}

func (a *fakeAuth) client() *verify.Sessions {
	handle := func(w http.ResponseWriter, r *http.Request) {
		_, ended := a.ended.Load(path.Base(r.URL.Path))
		if a.before != nil {
			a.before()
		}
		w.WriteHeader(cmp.Or(int(a.status.Load()), http.StatusOK))
		fmt.Fprintf(w, `{"active":%t}`, !ended)
	}
	return verify.NewSessions(&url.URL{Scheme: "http", Host: "auth.example"}, roundTripper(handle))
}

// internet carries requests to browsers and to a webhook, without a network, so that time can be virtual.
type internet struct {
	t          *testing.T
	browsers   map[string]*webpushtest.Browser          // by path
	answer     func(path string, w http.ResponseWriter) // of push services; nil: 201
	hookAnswer func(w http.ResponseWriter)              // of the webhook; nil: 200

	mu     sync.Mutex
	pushes []webpushtest.Push
	hooks  []string // bodies that the webhook got
}

func (i *internet) RoundTrip(r *http.Request) (*http.Response, error) {
	if err := r.Context().Err(); err != nil {
		return nil, err
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	w := httptest.NewRecorder()
	browser := i.browsers[r.URL.Path]
	if browser == nil {
		body := make([]byte, r.ContentLength)
		if _, err := r.Body.Read(body); err != nil {
			i.t.Error(err)
		}
		i.hooks = append(i.hooks, string(body))
		if i.hookAnswer != nil {
			i.hookAnswer(w)
		}
		return w.Result(), nil
	}
	p, err := browser.Read(r, time.Now())
	if err != nil {
		i.t.Error(err)
	}
	i.pushes = append(i.pushes, p)
	if i.answer != nil {
		i.answer(r.URL.Path, w)
	} else {
		w.WriteHeader(http.StatusCreated)
	}
	return w.Result(), nil
}

// heard returns what came since it was last called.
func (i *internet) heard() (pushes []webpushtest.Push, hooks []string) {
	i.mu.Lock()
	defer i.mu.Unlock()
	pushes, hooks = i.pushes, i.hooks
	i.pushes, i.hooks = nil, nil
	return pushes, hooks
}

// cluster is what the processes of a test share.
type cluster struct {
	t             *testing.T
	log, webhooks *enginetest.Memory
	talk          *talk
	internet      *internet
	auth          fakeAuth
	contact       string // "" means an ordinary address
	logger        *slog.Logger
}

func newCluster(t *testing.T) *cluster {
	browsers := map[string]*webpushtest.Browser{}
	for i := range byte(20) {
		browsers[fmt.Sprintf("/browser/%d", i)] = webpushtest.NewBrowser(i)
	}
	return &cluster{t: t, log: enginetest.NewMemory(), webhooks: enginetest.NewMemory(), talk: newTalk(), internet: &internet{t: t, browsers: browsers}}
}

// open starts a process.
func (c *cluster) open(name string) *Notifier {
	c.t.Helper()
	n, err := Open(c.t.Context(), c.config(name))
	testcheck.NoError(c.t, err)
	c.t.Cleanup(func() { n.Close() })
	return n
}

// subscribe registers a browser of a user, in the session "s_" + user.
func (c *cluster) subscribe(n *Notifier, user string, browser int) string {
	c.t.Helper()
	return c.subscribeIn(n, user, "s_"+user, browser)
}

func (c *cluster) subscribeIn(n *Notifier, user, session string, browser int) string {
	c.t.Helper()
	path := fmt.Sprintf("/browser/%d", browser)
	id, err := n.Subscribe(c.t.Context(), user, session, c.internet.browsers[path].Subscription("http://push.example"+path))
	testcheck.NoError(c.t, err)
	return id
}

// after lets virtual time pass, and then everything that is ready happen.
func after(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

// openFiles starts a process on logs in a directory.
func (c *cluster) openFiles(dir string) *Notifier {
	c.t.Helper()
	s, err := store.Open("file", dir, "chat")
	testcheck.NoError(c.t, err)
	n, err := OpenIn(c.t.Context(), s, c.config("n1"))
	testcheck.NoError(c.t, err)
	c.t.Cleanup(func() { n.Close() })
	return n
}

func (c *cluster) config(name string) Config {
	return Config{
		Log: c.log.Another(), Webhooks: c.webhooks.Another(), Chat: c.talk, Sessions: c.auth.client(),
		Name: name, Contact: cmp.Or(c.contact, "mailto:ops@dongne.example"), AllowPrivate: true,
		Transport: c.internet, Logger: c.logger,
	}
}

// simulate runs a test on a new cluster, in virtual time.
func simulate(t *testing.T, test func(*testing.T, *cluster)) {
	synctest.Test(t, func(t *testing.T) { test(t, newCluster(t)) })
}
