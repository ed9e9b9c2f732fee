//go:build system

package test

import (
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
)

type chatItem struct{ ID, Text string }

type chatPage struct {
	Items []chatItem
	Next  string
}

// createChatRoom creates a room with junho, and returns the path of its messages.
func createChatRoom(c Client) string {
	reply := c.Post("/rooms", `{"kind":"group","name":"시장","members":["junho","junho"]}`).Want(201)
	return "/rooms/" + decode[chatItem](reply).ID + "/messages"
}

// chatHistory returns all of a room's messages, or none if the node does not have the room.
func chatHistory(c Client, path string, limit int) (all []chatItem) {
	for before := ""; ; {
		page := decode[chatPage](c.Get(fmt.Sprint(path, "?limit=", limit, before)))
		all = append(page.Items, all...)
		if page.Next == "" {
			return all
		}
		before = "&before=" + page.Next
	}
}

// awaitChatEvent returns once the stream has had an event with data and with this name.
func awaitChatEvent(stream *Stream, name string) {
	for {
		if event := stream.Next(); event.Name == name && event.Data != "" {
			return
		}
	}
}

func TestChatHeadersAndStreamLimit(t *testing.T) {
	p := startService(t, "chat", "PEER_SECRET=0123456789abcdef")
	c := p.Client(t).As("minji")
	c.Post("/gossip", `{}`, "X-Peer-Secret", "wrong").WantProblem(401, "signature-invalid")
	for range 16 {
		awaitChatEvent(c.Stream("/stream", "Last-Event-ID", "-"), "reset")
	}
	c.Get("/stream").WantProblem(429, "too-many-streams")
	c.As("junho").Stream("/stream")
	p.End(t) // Open streams must not prevent a clean exit.
}

func TestChatSurvivesKill(t *testing.T) {
	p := startService(t, "chat")
	path := createChatRoom(p.Client(t).As("minji"))
	post := func(c Client, n int) (*Reply, error) {
		c = c.As("minji").With("Idempotency-Key", fmt.Sprint(n))
		return c.Try("POST", path, fmt.Sprintf(`{"text":"%d"}`, n))
	}
	acknowledged := killUnderLoad(t, p, 300, post)
	history := chatHistory(p.Client(t).As("junho"), path, 200)
	for _, reply := range acknowledged {
		if !slices.Contains(history, decode[chatItem](reply)) {
			t.Errorf("lost %v", reply)
		}
	}

	sent := len(acknowledged) + 4 // The last request of each writer has an unknown outcome.
	for n := 1; n <= sent; n++ {
		reply, err := post(p.Client(t), n)
		if err != nil {
			t.Fatal(err)
		}
		if first := acknowledged[n]; first != nil && reply.Body != first.Body {
			t.Errorf("the retry of message %d returned %v, want %v", n, reply, first)
		}
	}
	if got := len(chatHistory(p.Client(t).As("junho"), path, 200)); got != sent {
		t.Errorf("the room has %d messages after the retries, want %d", got, sent)
	}
}

// startChatCluster starts three nodes, with a proxy for each direction between two of them.
// partition(true) cuts the first node off from the others.
func startChatCluster(t *testing.T) (nodes [3]*Process, partition func(bool)) {
	var (
		started [3]atomic.Pointer[Process]
		cut     atomic.Bool
		links   []*httptest.Server
	)
	for from := range nodes {
		var peers []string
		for _, to := range []int{(from + 1) % 3, (from + 2) % 3} {
			link := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if started[to].Load() == nil || cut.Load() && (from == 0 || to == 0) {
					panic(http.ErrAbortHandler)
				}
				target, _ := url.Parse(started[to].Load().URL())
				proxy := httputil.NewSingleHostReverseProxy(target)
				proxy.ErrorLog = log.New(io.Discard, "", 0)
				proxy.ServeHTTP(w, r)
			}))
			t.Cleanup(link.Close)
			links = append(links, link)
			peers = append(peers, fmt.Sprintf("n%d=%s", to, link.URL))
		}
		nodes[from] = startService(t, "chat", fmt.Sprint("NODE_ID=n", from),
			"PEERS="+strings.Join(peers, ","), "PEER_SECRET=0123456789abcdef")
		started[from].Store(nodes[from])
	}
	return nodes, func(on bool) {
		cut.Store(on)
		for _, link := range links {
			link.CloseClientConnections()
		}
	}
}

func TestChatConverges(t *testing.T) {
	nodes, partition := startChatCluster(t)
	client := func(i int) Client { return nodes[i].Client(t).As("minji") }
	await := func(path string, count int, indexes ...int) {
		t.Helper()
		for _, i := range indexes {
			eventually(t, fmt.Sprintf("node %d has %d messages", i, count), func() bool {
				return len(chatHistory(client(i), path, 200)) >= count
			})
			got, want := chatHistory(client(i), path, 200), chatHistory(client(indexes[0]), path, 200)
			if len(got) != count || !slices.Equal(got, want) {
				t.Fatalf("node %d has %v, want %d messages: %v", i, got, count, want)
			}
		}
	}
	stream := client(2).Stream("/stream")
	path := createChatRoom(client(0))
	client(0).Post(path, `{"text":"before"}`).Want(201)
	awaitChatEvent(stream, "")
	stream.Close()
	await(path, 1, 0, 1, 2)

	partition(true)
	for i := range 330 { // The first node will need more than one pull.
		client(i%3).Post(path, `{"text":"during"}`).Want(201)
	}
	await(path, 221, 1, 2)
	await(path, 111, 0)
	partition(false)
	await(path, 331, 0, 1, 2)

	// The node loses its disk, and writes before it can learn which numbers it has used.
	partition(true)
	nodes[0].Kill()
	nodes[0].Dir = t.TempDir()
	nodes[0].Start(t)
	client(0).Get(path).Want(404)
	newPath := createChatRoom(client(0))
	client(0).Post(newPath, `{"text":"after"}`).Want(201)
	partition(false)
	await(path, 331, 0, 1, 2)
	await(newPath, 1, 0, 1, 2)
}

func TestChatKeysAcrossNodes(t *testing.T) {
	nodes, partition := startChatCluster(t)
	first, second := nodes[0].Client(t).As("minji"), nodes[1].Client(t).As("minji")
	path := createChatRoom(first)
	post := func(c Client, key string) string {
		return c.Post(path, `{"text":"hi"}`, "Idempotency-Key", key).Want(201).Body
	}
	await := func(count int) {
		t.Helper()
		eventually(t, fmt.Sprintf("both nodes have %d messages", count), func() bool {
			return len(chatHistory(first, path, 9)) == count && len(chatHistory(second, path, 9)) == count
		})
	}
	want := post(first, "copied")
	await(1)
	if got := post(second, "copied"); got != want {
		t.Errorf("the retry on another node returned %s, want %s", got, want)
	}

	// A node that lacks the first attempt stores a second message, and keeps replaying that one.
	partition(true)
	during := []string{post(first, "split"), post(second, "split")}
	partition(false)
	await(3)
	after := []string{post(first, "split"), post(second, "split")}
	if !slices.Equal(after, during) {
		t.Errorf("the retries after the partition returned %q, want %q", after, during)
	}
}
