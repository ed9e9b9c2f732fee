//go:build !system

package service

import (
	"fmt"
	"io/fs"
	"math/rand/v2"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"dongne/full/chat/webpush/webpushtest"
	"dongne/full/internal/chatlayout"
	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/sharedlog/store"
	"dongne/full/internal/testserver/etcd/etcdtest"
	"dongne/full/internal/testsize"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/internal/testutil/testhttp"
	"dongne/full/internal/testutil/testwait"

	"github.com/google/go-cmp/cmp"
)

// These tests use an in-memory etcd, while TestMoveCommand uses a real store.

// A destination is a value of STORE and of SHARDS.
type destination struct {
	store  string
	shards int
}

var toFiles = destination{store: "file", shards: 4}

// newStores starts an etcd, and returns a function that creates destinations in it. Each
// destination has its own key prefix. Call newStores outside the bubble.
func newStores(t *testing.T) func(shards int) destination {
	etcd := etcdtest.StartVirtual(t)
	count := 0
	return func(shards int) destination {
		count++
		return destination{fmt.Sprintf("%s/prefix%d", etcd.Store, count), shards}
	}
}

// move stops all nodes, moves the data of n1 to the destination, deletes n1's old files, and starts
// the nodes again. The other nodes get empty directories.
func (c *cluster) move(to destination) {
	c.t.Helper()
	for _, n := range c.nodes {
		n.stop()
	}
	time.Sleep(time.Millisecond) // for a new incarnation number, as in restart
	t, getenv := c.t, c.getenv("n1")
	move, err := store.PlanMove(t.Context(), getenv("STORE"), to.store, getenv("DATA_DIR"), "chat",
		chatlayout.Convert)
	testcheck.NoError(t, err)
	testcheck.NoError(t, move.Begin(t.Context()))
	testcheck.NoError(t, move.Copy(t.Context()))
	testcheck.NoError(t, move.Fence(t.Context()))
	testcheck.NoError(t, move.Commit())
	testcheck.NoError(t, move.Finish(t.Context()))
	move.Close()
	testcheck.NoError(t, os.RemoveAll(move.Retired()))
	c.env["STORE"] = to.store
	c.env["SHARDS"] = strconv.Itoa(to.shards)
	for name, n := range c.nodes {
		if name != "n1" {
			n.dir = c.t.TempDir()
		}
		c.open(name)
	}
}

var (
	moveUsers = []string{"ana", "bo", "chae", "dan"}
	moveNodes = []string{"n1", "n2"}
)

// A workload is a cluster of two nodes whose users make random requests.
type workload struct {
	*cluster
	rng          *rand.Rand
	lobby        string        // a group of all users, in which only "host" posts
	markers      int           // number of marker messages that resumeStreams has posted in the lobby
	posts        []keyedPost   // every post that was accepted
	streamStarts []streamStart // positions at which to resume the users' streams
}

type keyedPost struct{ user, room, text string } // the text is also the idempotency key

type streamStart struct{ user, position string }

// TestMoveDataPreservesResponses moves a random history between files and shared stores, and makes
// more random requests before each move. Every response and every resumed stream must be the same
// before and after a move, on both nodes.
func TestMoveDataPreservesResponses(t *testing.T) {
	t.Parallel()
	newStore := newStores(t)
	simulate(t, func(t *testing.T, c *cluster) {
		w := &workload{cluster: c, rng: rand.New(rand.NewPCG(testsize.Seed(t), 1))}
		w.start(moveNodes...)
		w.lobby = w.as("host", "n1").createRoom("group", moveUsers...)
		for i, to := range []destination{newStore(3), newStore(3), toFiles, newStore(2), toFiles} {
			w.flushAndSync()
			// Record a stream position for two of the four users: the first two in even rounds, and the
			// last two in odd rounds.
			pair := i % 2
			for _, user := range moveUsers[2*pair : 2*pair+2] {
				w.streamStarts = append(w.streamStarts, streamStart{user, w.position("n1")})
			}
			w.sendRequests(30)
			w.sendRequestsWhilePartitioned(30)
			w.flushAndSync()
			wantEvents := w.resumeStreams("n1")
			w.flushAndSync()
			wantResponses := w.collectResponses("n1")

			// IDs contain the time. Set the clocks back, so that the existing IDs seem to be from the
			// future.
			offset := time.Duration(i+1) * -20 * time.Second
			w.clockOffsets = map[string]time.Duration{"n1": offset, "n2": offset}
			w.move(to)
			w.awaitAgreement()
			for _, name := range moveNodes {
				if diff := cmp.Diff(wantResponses, w.collectResponses(name)); diff != "" {
					t.Fatalf("move %d changed the responses of %s (-before +after):\n%s", i, name, diff)
				}
			}
			for _, name := range moveNodes {
				if diff := cmp.Diff(wantEvents, w.resumeStreams(name)); diff != "" {
					t.Fatalf("move %d changed the streams of %s (-before +after):\n%s", i, name, diff)
				}
			}
		}
	})
}

// position returns the stream position of a node.
func (w *workload) position(nodeName string) string {
	reply := w.as("host", nodeName).Get("/rooms/" + w.lobby + "/messages?limit=200&since=-")
	if reply.Status != 200 {
		return "" // the node is still copying the log
	}
	return servetest.Decode[pageOf[messageJSON]](reply).Position
}

func (w *workload) awaitAgreement() {
	testwait.Eventually(w.t, "both nodes have the same entries", func() bool {
		return w.position("n1") == w.position("n2")
	})
}

// flushAndSync restarts the nodes, which makes them write their queued read positions. It then
// waits until both nodes have the same entries.
func (w *workload) flushAndSync() {
	for _, name := range moveNodes {
		w.restart(name, nil)
	}
	w.awaitAgreement()
}

// sendRequestsWhilePartitioned cuts the link between the nodes while the users make requests. With
// gossip, it always produces two special cases. One is a message that both nodes accept with the
// same idempotency key. The other is a late message, which is unread although bo has read a newer
// one.
func (w *workload) sendRequestsWhilePartitioned(requests int) {
	id := w.as("host", "n1").createRoom("group", "bo", "guest")
	w.awaitAgreement()
	w.cutLink("n1", "n2")
	late := keyedPost{user: "guest", room: id, text: fmt.Sprint("late ", len(w.posts))}
	duplicate := keyedPost{user: "host", room: id, text: fmt.Sprint("twice ", len(w.posts))}
	w.posts = append(w.posts, late, duplicate)
	w.send(late, "n1").Want(201)
	w.send(duplicate, "n1").Want(201)
	w.send(duplicate, "n2").Want(201)
	w.as("bo", "n2").markRead(w.as("host", "n2").post(id, "read"))
	w.sendRequests(requests)
	w.healLink("n1", "n2")
}

func (w *workload) send(p keyedPost, nodeName string) *servetest.Reply {
	return w.as(p.user, nodeName).send(p.room, p.text, "Idempotency-Key", url.QueryEscape(p.text))
}

func pick[T any](rng *rand.Rand, items []T) T { return items[rng.IntN(len(items))] }

// sendRequests makes random requests. Many are rejected, for example because of a block.
func (w *workload) sendRequests(requests int) {
	for range requests {
		reply := w.randomRequest(pick(w.rng, moveUsers), pick(w.rng, moveNodes))
		if reply.Status >= 500 || reply.Status == 400 {
			w.t.Errorf("unexpected response: %v", reply)
		}
	}
}

// randomRequest makes one random request.
func (w *workload) randomRequest(user, nodeName string) *servetest.Reply {
	client := w.as(user, nodeName)
	others := slices.DeleteFunc(slices.Clone(moveUsers), func(u string) bool { return u == user })
	other := pick(w.rng, others)
	rooms := slices.DeleteFunc(list[roomJSON](client, "/rooms?limit=200").Items, func(r roomJSON) bool {
		return r.ID == w.lobby
	})
	// The number selects the kind of request. If no case below applies, the user posts a message.
	action := w.rng.IntN(24)
	if len(rooms) == 0 || action < 3 {
		kind := pick(w.rng, []string{"direct", "group", "channel"})
		return client.Post("/rooms", map[string]any{"kind": kind, "members": []string{other}})
	}
	r := pick(w.rng, rooms)
	path := "/rooms/" + r.ID
	switch {
	case action == 3:
		return client.Put("/blocks/"+other, nil)
	case action <= 5:
		return client.Delete("/blocks/" + other)
	case action == 6:
		return client.Post(path+"/members", map[string]string{"user": other})
	case action == 7:
		return client.Delete(path + "/members/" + user)
	case action == 8:
		return client.Post(path+"/accept", nil)
	case action == 9:
		return client.Put(path+"/settings", map[string]bool{"muted": true})
	case action == 10 && user == "dan":
		return client.Delete("/users/dan/messages")
	case action == 11 && r.Last != nil:
		return client.Patch(r.Last.path(), map[string]string{"text": "edited"})
	case action == 12 && r.Last != nil:
		return client.Delete(r.Last.path())
	case action <= 15 && r.Last != nil:
		return client.Put(path+"/read", map[string]string{"message": r.Last.ID})
	}
	p := keyedPost{user: user, room: r.ID, text: fmt.Sprint("text ", len(w.posts))}
	reply := w.send(p, nodeName)
	if reply.Status == 201 {
		w.posts = append(w.posts, p)
	}
	return reply
}

// collectResponses runs all queries and retries all posts on one node, and returns the responses by
// request. It follows every pagination cursor, so equal results also mean that the cursors are the
// same.
func (w *workload) collectResponses(nodeName string) map[string]string {
	responses := map[string]string{}
	for _, user := range moveUsers {
		client := w.as(user, nodeName)
		getPages := func(path, cursorName string) {
			for query := ""; ; {
				reply := client.Get(path + query).Want(200)
				responses[user+" "+path+query] = reply.Body
				next := servetest.Decode[pageOf[any]](reply).Next
				if next == "" {
					return
				}
				query = "&" + cursorName + "=" + url.QueryEscape(next)
			}
		}
		getPages("/rooms?limit=5", "cursor")
		getPages("/rooms?request=true", "cursor")
		getPages("/channels?limit=5", "cursor")
		getPages("/blocks?limit=5", "cursor")
		for _, r := range list[roomJSON](client, "/rooms?limit=200").Items {
			responses[user+" "+r.ID] = client.Get("/rooms/" + r.ID).Want(200).Body
			getPages("/rooms/"+r.ID+"/messages?limit=4", "before")
		}
	}
	for _, p := range w.posts {
		reply := w.send(p, nodeName)
		if reply.Status != 201 { // the user has left the room
			responses[p.text] = reply.Code()
			continue
		}
		responses[p.text] = reply.WantHeader("Idempotency-Replayed", "true").Body
	}
	return responses
}

// resumeStreams resumes a stream at each of w.streamStarts, and returns the events that each stream
// has missed. The events are sorted, because each node has its own order. To find the end of the
// missed events, resumeStreams posts a marker message in the lobby. It also checks that this marker
// sorts after the earlier markers.
func (w *workload) resumeStreams(nodeName string) map[streamStart][]string {
	host := w.as("host", nodeName)
	w.awaitAgreement()
	w.markers++
	marker := host.post(w.lobby, fmt.Sprint("marker ", w.markers))
	if history := host.history(w.lobby); history[len(history)-1].ID != marker.ID {
		w.t.Errorf("%+v does not sort last in %+v", marker, history)
	}
	events := map[streamStart][]string{}
	for _, from := range w.streamStarts {
		s := w.as(from.user, nodeName).stream(from.position)
		for e := s.nextEvent(); !strings.Contains(e.Data, marker.ID); e = s.nextEvent() {
			if e.Name == "reset" && !strings.Contains(e.Data, "blocks-changed") {
				w.t.Fatalf("%s resets the stream of %+v: %s", nodeName, from, e.Data)
			}
			if e.Data == "" || e.Name == "presence" || strings.Contains(e.Data, `"marker `) {
				continue
			}
			events[from] = append(events[from], e.Name+" "+e.Data)
		}
		s.Close()
		slices.Sort(events[from])
	}
	return events
}

// TestMoveDataPreservesNotifications checks that each message is pushed and sent to the webhook
// exactly once, whether that happens before or after a move.
func TestMoveDataPreservesNotifications(t *testing.T) {
	t.Parallel()
	newStore := newStores(t)
	simulate(t, func(t *testing.T, c *cluster) {
		browser := webpushtest.NewBrowser(1)
		pushes, hooks := make(chan webpushtest.Push, 100), make(chan string, 100)
		receiver := testhttp.ServeOn(t, &c.network, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/hook" {
				hooks <- r.Header.Get("Webhook-Id")
				return
			}
			p, err := browser.Read(r, time.Now())
			if err != nil {
				t.Error(err)
			}
			pushes <- p
		}))
		c.start("n1")
		minji, junho, admin := c.as("minji", "n1"), c.as("junho", "n1"), c.as("admin", "n1")
		key := servetest.Decode[struct{ Key string }](junho.Get("/push/key").Want(200)).Key
		junho.Post("/push/subscriptions", browser.Subscription(receiver.URL+"/push")).Want(201)
		admin.Post("/webhooks", map[string]string{"url": receiver.URL + "/hook"}, "Idempotency-Key", "k").Want(201)
		id := minji.createRoom("direct", "junho")
		delivered := 0 // webhooks that the current process has delivered
		wantNotified := func(m messageJSON) {
			t.Helper()
			if p := testwait.Receive(t, "a push", pushes); !strings.Contains(p.Text, m.ID) || p.Key != key {
				t.Fatalf("got the push %+v, want %+v with the key %s", p, m, key)
			}
			if got := testwait.Receive(t, "a webhook", hooks); got != m.ID {
				t.Fatalf("got the webhook %s, want %+v", got, m)
			}
			delivered++
			testwait.Eventually(t, "chat has the webhook's response", func() bool {
				return admin.metric(`webhook_attempts_total{outcome="delivered"}`) == strconv.Itoa(delivered)
			})
		}
		for _, to := range []destination{newStore(2), toFiles, newStore(3)} {
			wantNotified(minji.post(id, "before"))
			// Delay notifications, so that the next message's notification is still pending during the
			// move.
			c.env["NOTIFY_AFTER"] = "30m"
			c.restart("n1", nil)
			pending := minji.post(id, "pending")
			c.env["NOTIFY_AFTER"] = "10ms"
			c.move(to)
			delivered = 0
			wantNotified(pending)
		}
		wantNotified(minji.post(id, "after"))
	})
}

// TestMoveDataOfReleases moves the data directories of the released versions.
func TestMoveDataOfReleases(t *testing.T) {
	t.Parallel()
	newStore := newStores(t)
	for _, version := range []string{"aa7bca6", "69627d4"} {
		for name, route := range map[string][]destination{
			"shared":     {newStore(4)},
			"round trip": {newStore(4), toFiles},
		} {
			t.Run(version+" "+name, func(t *testing.T) {
				simulate(t, func(t *testing.T, c *cluster) {
					want := c.startStored(version, nil)
					for _, to := range route {
						c.move(to)
					}
					want.check(t, c)
				})
			})
		}
	}
}

// TestMoveDataToErase erases messages of a shared store, as docs/chat-erase.md describes.
func TestMoveDataToErase(t *testing.T) {
	t.Parallel()
	newStore := newStores(t)
	simulate(t, func(t *testing.T, c *cluster) {
		c.start("n1")
		minji := c.as("minji", "n1")
		id := minji.createRoom("group", "junho")
		imported := minji.post(id, "secret in files")
		minji.post(id, "kept")
		c.move(newStore(2))
		minji.deleteMessage(imported)
		minji.deleteMessage(minji.post(id, "secret in a shard"))
		c.move(toFiles)
		c.restart("n1", erase)
		c.nodes["n1"].stop()
		dir := os.DirFS(c.nodes["n1"].dir)
		kept := false
		err := fs.WalkDir(dir, ".", func(path string, entry fs.DirEntry, err error) error {
			if err != nil || entry.IsDir() {
				return err
			}
			data, err := fs.ReadFile(dir, path)
			if strings.Contains(string(data), "secret in") {
				t.Errorf("%s still has an erased text", path)
			}
			kept = kept || strings.Contains(string(data), "kept")
			return err
		})
		if err != nil || !kept {
			t.Fatalf("cannot find the remaining message on disk: %v", err)
		}
		c.move(newStore(2))
		minji.wantTexts(id, "kept")
	})
}
