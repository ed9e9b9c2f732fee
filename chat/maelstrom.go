//go:build maelstrom

// This file turns the program into a node for Maelstrom's broadcast workload. A broadcast becomes
// a chat message, a read returns the messages that one user has received from the history and from
// GET /stream, and gossip uses the harness's network. Run it with "go run ./maelstrom check chat".
//
// It replaces the HTTP transport between peers, so a verdict says nothing about api.pullFrom or
// POST /gossip. Only the tests cover those, membership, idempotency keys and the history's order.

package main

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"io"
	"log"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync"
	"time"

	maelstrom "github.com/jepsen-io/maelstrom/demo/go"

	"dongne/internal/journal"
	"dongne/internal/serve"
)

const (
	streamUser  = "reader"
	pullEvents  = 10 // few, so that even a short partition takes several pulls to repair
	pullWait    = 250 * time.Millisecond
	pullTimeout = pullWait + time.Second
)

// An adapter connects a chat node to the harness.
type adapter struct {
	harness   *maelstrom.Node
	following sync.Once

	started chan struct{} // closed when chat, dir and roomID are set
	chat    *node
	dir     *journal.Dir // has no journal unless the harness kills nodes
	roomID  string       // the room for this node's broadcasts

	mu       sync.Mutex
	received []json.RawMessage // the texts of streamUser's messages
}

// init runs the node and exits, so main never starts.
func init() {
	harness := maelstrom.NewNode()
	a := &adapter{harness: harness, started: make(chan struct{}), received: []json.RawMessage{}}
	harness.Handle("init", a.start)
	harness.Handle("topology", a.topology)
	harness.Handle("broadcast", a.broadcast)
	harness.Handle("read", a.read)
	harness.Handle("pull", a.pull)
	if err := harness.Run(); err != nil {
		log.Fatal(err)
	}
	os.Exit(0)
}

// start creates a room and connects the user. It uses a journal only if the harness has named a
// directory, which it does if it kills nodes.
func (a *adapter) start(maelstrom.Message) error {
	a.chat = newNode(a.harness.ID())
	a.chat.commit = func(events []event) error {
		a.chat.apply(events)
		return nil
	}
	a.dir = journal.NewDir(os.Getenv("MAELSTROM_NODE_DIR"), slog.Default())
	if a.dir.Path != "" {
		if err := a.chat.open(a.dir); err != nil {
			return err
		}
	}
	restarted := len(a.chat.events) > 0
	created, _, err := a.chat.publish(event{Room: &room{Members: []string{streamUser}}})
	if err != nil {
		return err
	}
	a.roomID = created.Room.ID
	if err := a.connectUser(); err != nil {
		return err
	}
	close(a.started)
	if restarted { // A restarted node gets no topology.
		a.following.Do(a.followPeers)
	}
	return nil
}

// connectUser fetches the user's stored messages, and opens a stream for all later ones.
func (a *adapter) connectUser() error {
	chat := api{node: a.chat, running: context.Background()}
	rooms, err := fetchAll[room](chat.listRooms, "", "cursor")
	if err != nil {
		return err
	}
	for _, r := range rooms {
		history, err := fetchAll[*message](chat.listMessages, r.ID, "before")
		if err != nil {
			return err
		}
		for _, m := range history {
			a.receive(m)
		}
	}

	reader, writer := io.Pipe()
	go func() {
		response := pipedResponse{httptest.NewRecorder(), writer}
		request := httptest.NewRequest("GET", "/stream", nil)
		writer.CloseWithError(chat.stream(response, request, streamUser))
	}()
	lines := bufio.NewScanner(reader)
	lines.Scan() // The stream has its position once it has sent something.
	go a.readStream(lines)
	return nil
}

// fetchAll returns the items of all pages of a list. The pages are small, so that there are several.
func fetchAll[T any](list serve.UserHandler, roomID, cursorName string) (items []T, err error) {
	for cursor := ""; ; {
		request := httptest.NewRequest("GET", "/?limit=3&"+cursorName+"="+cursor, nil)
		request.SetPathValue("room", roomID)
		response := httptest.NewRecorder()
		if err := list(response, request, streamUser); err != nil {
			return nil, err
		}
		var fetched struct {
			Items []T
			Next  string
		}
		if err := json.Unmarshal(response.Body.Bytes(), &fetched); err != nil {
			return nil, err
		}
		items = append(items, fetched.Items...)
		if fetched.Next == "" {
			return items, nil
		}
		cursor = fetched.Next
	}
}

// A pipedResponse has no deadline, so the stream stays open if the machine stalls.
type pipedResponse struct {
	http.ResponseWriter
	body io.Writer
}

func (w pipedResponse) Write(data []byte) (int, error) { return w.body.Write(data) }

func (a *adapter) readStream(lines *bufio.Scanner) {
	for lines.Scan() {
		data, isData := strings.CutPrefix(lines.Text(), "data: ")
		if !isData {
			continue
		}
		var m message
		if err := json.Unmarshal([]byte(data), &m); err != nil {
			log.Fatalf("cannot decode %q from the stream: %v", data, err)
		}
		if m.Text != "" { // Other events have no text.
			a.receive(&m)
		}
	}
	log.Fatalf("the stream was closed: %v", cmp.Or(lines.Err(), io.EOF))
}

func (a *adapter) receive(m *message) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.received = append(a.received, json.RawMessage(m.Text))
}

// topology arrives once all nodes are running. A node follows all others, whatever it suggests.
func (a *adapter) topology(msg maelstrom.Message) error {
	a.following.Do(a.followPeers)
	return a.harness.Reply(msg, map[string]any{"type": "topology_ok"})
}

func (a *adapter) followPeers() {
	for _, id := range a.harness.NodeIDs() {
		if id != a.harness.ID() {
			p := &peer{Name: id, pull: a.pullFrom(id)}
			go a.chat.follow(context.Background(), p, slog.Default())
		}
	}
}

// reply replaces the journal's gate, so that a kill cannot take back what a reply has revealed.
func (a *adapter) reply(msg maelstrom.Message, body map[string]any) error {
	if err := a.dir.Sync(); err != nil {
		return err
	}
	return a.harness.Reply(msg, body)
}

func (a *adapter) broadcast(msg maelstrom.Message) error {
	var body struct{ Message json.RawMessage }
	if err := json.Unmarshal(msg.Body, &body); err != nil {
		return err
	}
	posted := &message{Room: a.roomID, Text: string(body.Message)}
	if _, _, err := a.chat.publish(event{Message: posted}); err != nil {
		return err
	}
	return a.reply(msg, map[string]any{"type": "broadcast_ok"})
}

func (a *adapter) read(msg maelstrom.Message) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.reply(msg, map[string]any{"type": "read_ok", "messages": a.received})
}

// pull replaces POST /gossip.
func (a *adapter) pull(msg maelstrom.Message) error {
	<-a.started // Unlike a client, a peer does not wait for the reply to init.
	var body struct{ Have vector }
	if err := json.Unmarshal(msg.Body, &body); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), pullWait)
	defer cancel()
	events := a.chat.missing(ctx, body.Have, pullEvents)
	return a.reply(msg, map[string]any{"type": "pull_ok", "events": events})
}

func (a *adapter) pullFrom(id string) pullFunc {
	return func(ctx context.Context, have vector) ([]event, error) {
		ctx, cancel := context.WithTimeout(ctx, pullTimeout)
		defer cancel()
		reply, err := a.harness.SyncRPC(ctx, id, map[string]any{"type": "pull", "have": have})
		if err != nil {
			return nil, err
		}
		var body struct{ Events []event }
		err = json.Unmarshal(reply.Body, &body)
		return body.Events, err
	}
}
