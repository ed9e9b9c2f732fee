// Command chat is a group chat with history and live streams, on one node or several.
//
// Each new room or message is an event. An origin, which is one run of one node, numbers its events
// from 1. The invariant is that a node stores an event only after everything that its origin had
// stored before it. So a reply never arrives before its question, and one count per origin, the
// version vector, describes everything that a node has. Nodes keep sending their vectors to each
// other, and get the missing events in return. This is gossip with anti-entropy:
//
//	node A has  a1 b1 a2 c1 a3
//	node B has  b1 a1 b2         sends {a:1, b:2} to A, and gets a2 c1 a3
//
// Start reading at publish, and continue with missing and follow.
package main

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"crypto/subtle"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"log/slog"
	"maps"
	mathrand "math/rand/v2"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"
	"unicode/utf8"
)

const usage = `The settings are environment variables, with these defaults:
  HOST, PORT   the address to listen on (127.0.0.1, ` + defaultPort + `)
  DATA_DIR     the data directory (` + defaultDir + `)
  USER_HEADER  the header in which your proxy names the user (X-User, only on localhost)
  NODE_ID      this node's name (n1)
  PEERS        the other nodes, such as n2=http://127.0.0.1:9082, separated by commas
  PEER_SECRET  the secret that all nodes share, of at least 16 bytes`

const (
	defaultPort       = "8082"
	defaultDir        = "data/chat"
	maxBodyBytes      = 1 << 20
	maxTextBytes      = 8 << 10
	maxNameBytes      = 256
	maxMembers        = 200
	defaultPageSize   = 50
	maxPageSize       = 200
	maxStreamsPerUser = 16
	maxGossipEvents   = 200             // in one response to a peer
	heartbeat         = 5 * time.Second // the longest silence toward a stream or a waiting peer
)

type room struct {
	ID      string   `json:"id"`
	Kind    string   `json:"kind"`
	Name    string   `json:"name,omitempty"`
	Owner   string   `json:"owner"`
	Members []string `json:"members"`
}

type message struct {
	ID   string    `json:"id"`
	Room string    `json:"room"`
	From string    `json:"from"`
	Text string    `json:"text"`
	At   time.Time `json:"at"`
}

// An event adds either a room or a message. It never changes after it is stored.
type event struct {
	Origin  string   `json:"origin"`
	Number  int      `json:"number"`
	Clock   int64    `json:"clock"` // Unix microseconds, raised to exceed every stored Clock
	Room    *room    `json:"room,omitempty"`
	Message *message `json:"message,omitempty"`
	Key     string   `json:"key,omitempty"` // the request's Idempotency-Key
}

// request returns the user and key that identify e's request, and the content that a retry repeats.
func (e event) request() (id, content string) {
	if m := e.Message; m != nil {
		return m.From + " " + e.Key, fmt.Sprintf("%q %q", m.Room, m.Text)
	}
	return e.Room.Owner + " " + e.Key, fmt.Sprintf("%q %q", e.Room.Name, e.Room.Members)
}

// A vector holds the number of events from each origin.
type vector map[string]int

type node struct {
	origin string

	mu        sync.Mutex
	journal   *journal
	events    []event          // in the journal's order, which differs between nodes
	positions map[string][]int // by origin: the indexes of its events in events
	have      vector
	clock     int64 // the highest Clock in events
	rooms     map[string]room
	roomsOf   map[string][]*room    // by member
	messages  map[string][]*message // by room, sorted by ID
	requests  map[string]event      // by user and key: the first event that this node stored
	streams   map[string]int        // by user: the number of open streams
	changed   chan struct{}         // closed and replaced when events grows
}

// openNode loads the journal and starts a new origin. It cannot continue the last one, because
// after a disk is lost or restored, the peers may already have events with the next numbers.
func openNode(name, dir string, log *slog.Logger) (n *node, err error) {
	n = &node{
		origin:    name + "-" + rand.Text()[:12],
		positions: map[string][]int{},
		have:      vector{},
		rooms:     map[string]room{},
		roomsOf:   map[string][]*room{},
		messages:  map[string][]*message{},
		requests:  map[string]event{},
		streams:   map[string]int{},
		changed:   make(chan struct{}),
	}
	n.journal, err = openJournal(filepath.Join(dir, "journal"), log, n.apply)
	if err != nil {
		return nil, err
	}
	n.journal.isTemporary = true // The adapter in maelstrom.go deletes its own dir right away.
	return n, nil
}

// publish stores a new event from this node, and sets the ID of its room or message. IDs sort by
// clock and then by origin, so all nodes show a room's messages in the same order. For a retry, it
// returns the earlier event instead.
func (n *node) publish(e event) (stored event, replayed bool, err error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	requestID, content := e.request()
	if earlier, found := n.requests[requestID]; found {
		if _, want := earlier.request(); content != want {
			return e, false, problemf(422, "idempotency-key-reused", "another request has this key")
		}
		return earlier, true, nil
	}

	e.Origin = n.origin
	e.Number = n.have[n.origin] + 1
	e.Clock = max(time.Now().UnixMicro(), n.clock+1)
	id := fmt.Sprintf("%014x-%s", e.Clock, e.Origin)
	if e.Room != nil {
		e.Room.ID = id
	}
	if e.Message != nil {
		e.Message.ID = id
	}
	return e, false, n.store([]event{e})
}

// store writes the events that are new to disk, and then applies them. The caller holds mu.
func (n *node) store(events []event) error {
	events = slices.DeleteFunc(events, func(e event) bool { return e.Number <= n.have[e.Origin] })
	if len(events) == 0 {
		return nil
	}
	if err := n.journal.append(events); err != nil {
		return err
	}
	n.apply(events)
	return nil
}

// apply adds events to the state in memory, and wakes the streams and peers that wait for them.
func (n *node) apply(events []event) {
	for _, e := range events {
		n.positions[e.Origin] = append(n.positions[e.Origin], len(n.events))
		n.events = append(n.events, e)
		n.have[e.Origin] = e.Number
		n.clock = max(n.clock, e.Clock)
		if e.Key != "" {
			id, _ := e.request()
			n.requests[id] = cmp.Or(n.requests[id], e)
		}
		if e.Room != nil {
			n.rooms[e.Room.ID] = *e.Room
			for _, member := range e.Room.Members {
				n.roomsOf[member] = append(n.roomsOf[member], e.Room)
			}
		}
		if m := e.Message; m != nil {
			i, _ := slices.BinarySearchFunc(n.messages[m.Room], m.ID, compareID)
			n.messages[m.Room] = slices.Insert(n.messages[m.Room], i, m)
		}
	}
	close(n.changed)
	n.changed = make(chan struct{})
}

func compareID(m *message, id string) int { return cmp.Compare(m.ID, id) }

// missing returns the first events that a peer lacks, in the journal's order, which preserves the
// invariant. If there are none, it waits for one until ctx ends.
func (n *node) missing(ctx context.Context, peerHas vector, limit int) []event {
	for {
		n.mu.Lock()
		var found []int
		for origin := range n.positions {
			unseen := n.positions[origin]
			unseen = unseen[min(max(peerHas[origin], 0), len(unseen)):] // Skip what the peer has.
			found = append(found, unseen[:min(limit, len(unseen))]...)
		}
		slices.Sort(found)
		events := []event{}
		for _, position := range found[:min(limit, len(found))] {
			events = append(events, n.events[position])
		}
		changed := n.changed
		n.mu.Unlock()

		if len(events) > 0 {
			return events
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return events
		}
	}
}

// A pullFunc calls missing on a peer.
type pullFunc func(context.Context, vector) ([]event, error)

// follow copies a peer's events until ctx is canceled. A lost response, a partition and an empty
// disk need no special handling, because the next vector shows what is still missing.
func (n *node) follow(ctx context.Context, pull pullFunc, log *slog.Logger) {
	for ctx.Err() == nil {
		n.mu.Lock()
		have := maps.Clone(n.have)
		n.mu.Unlock()

		events, err := pull(ctx, have)
		if err == nil {
			n.mu.Lock()
			err = n.store(events)
			n.mu.Unlock()
		}
		if err != nil && ctx.Err() == nil {
			log.Warn("cannot copy events from a peer", "error", err)
			time.Sleep(time.Second)
		}
	}
}

// checkMember fails unless the room exists and the user is in it.
func (n *node) checkMember(roomID, user string) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	room, ok := n.rooms[roomID]
	if !ok {
		return problemf(404, "room-unknown", "this node has no such room")
	}
	if !slices.Contains(room.Members, user) {
		return problemf(403, "not-a-member", "you are not a member of this room")
	}
	return nil
}

type api struct {
	*node
	running    context.Context // canceled at shutdown
	userHeader string
	peerSecret string
}

func (a api) routes() []route {
	return []route{
		{"POST /rooms", a.withUser(a.createRoom), ""},
		{"GET /rooms", a.withUser(a.listRooms), "limit cursor"},
		{"POST /rooms/{room}/messages", a.withUser(a.postMessage), ""},
		{"GET /rooms/{room}/messages", a.withUser(a.listMessages), "limit before"},
		{"GET /stream", a.withUser(a.stream), "lastEventId"},
		{"POST /gossip", a.gossip, ""},
	}
}

type userHandler func(w http.ResponseWriter, r *http.Request, user string) error

func (a api) withUser(handle userHandler) func(http.ResponseWriter, *http.Request) error {
	return func(w http.ResponseWriter, r *http.Request) error {
		user, err := caller(r, a.userHeader)
		if err != nil {
			return err
		}
		return handle(w, r, user)
	}
}

var keyPattern = regexp.MustCompile(`^[!-~]{0,255}$`)

// create publishes an event with the request's key, and responds with its room or message.
func (a api) create(w http.ResponseWriter, r *http.Request, e event) error {
	e.Key = strings.Join(r.Header.Values("Idempotency-Key"), " ")
	if !keyPattern.MatchString(e.Key) {
		return problemf(400, "idempotency-key-invalid", "send one key that matches %s", keyPattern)
	}
	stored, replayed, err := a.publish(e)
	if err != nil {
		return err
	}
	if replayed {
		w.Header().Set("Idempotency-Replayed", "true")
	}
	if stored.Room != nil {
		return writeJSON(w, 201, stored.Room)
	}
	return writeJSON(w, 201, stored.Message)
}

func (a api) createRoom(w http.ResponseWriter, r *http.Request, user string) error {
	var body struct {
		Kind, Name string
		Members    []string
	}
	if err := readJSON(r, &body); err != nil {
		return err
	}
	members := append(body.Members, user)
	slices.Sort(members)
	members = slices.Compact(members)
	switch {
	case body.Kind != "group":
		return problemf(400, "request-invalid", "kind must be group")
	case len(body.Name) > maxNameBytes:
		return problemf(400, "request-invalid", "name exceeds %d bytes", maxNameBytes)
	case len(members) > maxMembers:
		return problemf(400, "request-invalid", "a room has at most %d members", maxMembers)
	case slices.ContainsFunc(members, func(m string) bool { return !userPattern.MatchString(m) }):
		return problemf(400, "request-invalid", "each member must match %s", userPattern)
	}

	created := &room{Kind: body.Kind, Name: body.Name, Owner: user, Members: members}
	return a.create(w, r, event{Room: created})
}

type page[T any] struct {
	Items []T    `json:"items"`
	Next  string `json:"next,omitempty"`
}

var idPattern = regexp.MustCompile(`^[0-9a-f]{14}-.+$`)

// readPage returns the page size, and the ID in the named parameter, before which the page ends.
func readPage(r *http.Request, name string) (limit int, before string, err error) {
	before = r.URL.Query().Get(name)
	if before != "" && !idPattern.MatchString(before) {
		return 0, "", problemf(400, "query-invalid", "%s must be the next field of a page", name)
	}
	limit, err = readLimit(r, defaultPageSize, maxPageSize)
	return limit, cmp.Or(before, "z"), err // Every ID sorts before "z".
}

// A listedRoom adds the last message to a room. A field in room itself would be part of the format
// of the journal and the gossip.
type listedRoom struct {
	room
	Last     *message `json:"last,omitempty"`
	latestID string   // of Last, or else of the room
}

// listRooms responds with the user's rooms, the most recently active first.
func (a api) listRooms(w http.ResponseWriter, r *http.Request, user string) error {
	limit, before, err := readPage(r, "cursor")
	if err != nil {
		return err
	}
	rooms := []listedRoom{}
	a.mu.Lock()
	for _, room := range a.roomsOf[user] {
		listed := listedRoom{room: *room, latestID: room.ID}
		if messages := a.messages[room.ID]; len(messages) > 0 {
			listed.Last = messages[len(messages)-1]
			listed.latestID = listed.Last.ID
		}
		if listed.latestID < before {
			rooms = append(rooms, listed)
		}
	}
	a.mu.Unlock()

	slices.SortFunc(rooms, func(x, y listedRoom) int { return cmp.Compare(y.latestID, x.latestID) })
	result := page[listedRoom]{Items: rooms[:min(limit, len(rooms))]}
	if len(rooms) > limit {
		result.Next = rooms[limit-1].latestID
	}
	return writeJSON(w, 200, result)
}

func (a api) postMessage(w http.ResponseWriter, r *http.Request, user string) error {
	var body struct{ Text string }
	if err := readJSON(r, &body); err != nil {
		return err
	}
	if err := a.checkMember(r.PathValue("room"), user); err != nil {
		return err
	}
	if strings.TrimSpace(body.Text) == "" || len(body.Text) > maxTextBytes {
		return problemf(400, "request-invalid", "text is blank or exceeds %d bytes", maxTextBytes)
	}

	posted := &message{Room: r.PathValue("room"), From: user, Text: body.Text, At: time.Now().UTC()}
	return a.create(w, r, event{Message: posted})
}

// listMessages responds with a room's latest messages, the oldest of them first.
func (a api) listMessages(w http.ResponseWriter, r *http.Request, user string) error {
	limit, before, err := readPage(r, "before")
	if err != nil {
		return err
	}
	if err := a.checkMember(r.PathValue("room"), user); err != nil {
		return err
	}
	a.mu.Lock()
	all := a.messages[r.PathValue("room")]
	end, _ := slices.BinarySearchFunc(all, before, compareID)
	result := page[*message]{Items: append([]*message{}, all[max(end-limit, 0):end]...)}
	a.mu.Unlock()

	if end > limit {
		result.Next = result.Items[0].ID
	}
	return writeJSON(w, 200, result)
}

// stream sends the user's new rooms and messages as Server-Sent Events. A stream is only a position
// in events, so it needs no queue, and a slow reader blocks no one.
func (a api) stream(w http.ResponseWriter, r *http.Request, user string) error {
	open := a.countStreams(user, +1)
	defer a.countStreams(user, -1)
	if open > maxStreamsPerUser {
		return problemf(429, "too-many-streams", "you have %d open streams", maxStreamsPerUser)
	}
	a.mu.Lock()
	position := len(a.events)
	a.mu.Unlock()

	w.Header().Set("Content-Type", "text/event-stream")
	// Without these, webpack-dev-server's compression and nginx would hold the events back.
	w.Header().Set("Cache-Control", "no-store, no-transform")
	w.Header().Set("X-Accel-Buffering", "no")
	// A response to HEAD ends with its headers, so the client reuses the connection. If this handler
	// kept running, the next request on that connection would wait forever.
	if r.Method == http.MethodHead {
		return nil
	}
	// A client returns this ID when it reconnects, and then learns that it must fetch again. The
	// event has data, because npm's eventsource 3 and 4 would otherwise discard its ID.
	fmt.Fprint(w, "id: -\nevent: ready\ndata: {}\n\n")
	// npm's event-source-polyfill returns it in the parameter instead of the header.
	if r.Header.Get("Last-Event-ID") != "" || r.URL.Query().Get("lastEventId") != "" {
		writeEvent(w, "reset", map[string]string{"code": "history-unknown", "reason": "no replay"})
	}

	control := http.NewResponseController(w)
	// After a restart, all clients reconnect together. The first heartbeat comes at a random time,
	// so that clients that fetch on each heartbeat do not stay in step.
	nextHeartbeat := time.After(mathrand.N(heartbeat))
	for {
		a.mu.Lock()
		events, changed := a.events[position:], a.changed
		a.mu.Unlock()
		position += len(events)

		control.SetWriteDeadline(time.Now().Add(2 * heartbeat))
		for _, e := range events {
			if e.Room != nil && a.checkMember(e.Room.ID, user) == nil {
				writeEvent(w, "room", map[string]string{"room": e.Room.ID, "kind": e.Room.Kind})
			}
			if e.Message != nil && a.checkMember(e.Message.Room, user) == nil {
				writeEvent(w, "message", e.Message)
			}
		}
		control.Flush() // A failed write cancels the request's context.

		select {
		case <-changed:
		case <-nextHeartbeat:
			nextHeartbeat = time.After(heartbeat)
			fmt.Fprint(w, ": heartbeat\n\n")
		case <-r.Context().Done():
			return nil
		case <-a.running.Done():
			return nil
		}
	}
}

// countStreams changes the number of a user's open streams, and returns the result.
func (n *node) countStreams(user string, change int) int {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.streams[user] += change
	if n.streams[user] == 0 {
		delete(n.streams, user)
	}
	return n.streams[user]
}

func writeEvent(w io.Writer, name string, value any) {
	data, _ := json.Marshal(value)
	if name != "message" { // This is the default name.
		fmt.Fprintf(w, "event: %s\n", name)
	}
	fmt.Fprintf(w, "data: %s\n\n", data)
}

// gossip responds to a peer's vector with the events that the peer lacks.
func (a api) gossip(w http.ResponseWriter, r *http.Request) error {
	secret := []byte(r.Header.Get("X-Peer-Secret"))
	if len(secret) == 0 || subtle.ConstantTimeCompare(secret, []byte(a.peerSecret)) != 1 {
		return problemf(401, "signature-invalid", "X-Peer-Secret is not this node's PEER_SECRET")
	}
	var peerHas vector
	if err := readJSON(r, &peerHas); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(a.running, heartbeat)
	defer cancel()
	return writeJSON(w, 200, a.missing(ctx, peerHas, maxGossipEvents))
}

// pullFrom returns a client for the gossip route at the given URL.
func (a api) pullFrom(address string) pullFunc {
	client := &http.Client{Timeout: 2 * heartbeat}
	return func(ctx context.Context, have vector) (events []event, err error) {
		body, _ := json.Marshal(have)
		request, err := http.NewRequestWithContext(ctx, "POST", address, bytes.NewReader(body))
		if err != nil {
			return nil, err
		}
		request.Header.Set("Content-Type", "application/json")
		request.Header.Set("X-Peer-Secret", a.peerSecret)
		response, err := client.Do(request)
		if err != nil {
			return nil, err
		}
		defer response.Body.Close()
		if response.StatusCode != 200 {
			return nil, fmt.Errorf("%s responded with %s", address, response.Status)
		}
		err = decodeStrictly(response.Body, &events)
		return events, err
	}
}

// run loads the data, and follows the peers and serves requests until ctx is canceled.
func run(ctx context.Context, getenv func(string) string, log *slog.Logger) error {
	name := cmp.Or(getenv("NODE_ID"), "n1")
	if !userPattern.MatchString(name) {
		return fmt.Errorf("NODE_ID must match %s", userPattern)
	}
	peers := strings.Fields(strings.ReplaceAll(getenv("PEERS"), ",", " "))
	secret := getenv("PEER_SECRET")
	if (len(peers) > 0 || secret != "") && len(secret) < 16 {
		return errors.New("PEER_SECRET must have at least 16 bytes")
	}

	dir := cmp.Or(getenv("DATA_DIR"), defaultDir)
	unlock, err := lockDir(dir, log)
	if err != nil {
		return err
	}
	defer unlock()
	n, err := openNode(name, dir, log)
	if err != nil {
		return err
	}
	defer n.journal.file.Close()
	n.journal.isTemporary = false // Unlike the adapter, a server must find its journal again.

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	a := api{node: n, running: ctx, userHeader: getenv("USER_HEADER"), peerSecret: secret}
	for _, peer := range peers {
		peerName, address, _ := strings.Cut(peer, "=")
		base, err := url.Parse(address)
		if err != nil || base.Host == "" || (base.Scheme != "http" && base.Scheme != "https") {
			return fmt.Errorf("PEERS: %q must have the form n2=http://127.0.0.1:9082", peer)
		}
		go n.follow(ctx, a.pullFrom(base.JoinPath("gossip").String()), log.With("peer", peerName))
	}
	return serve(ctx, getenv, log, a.routes())
}

// Plumbing: files and HTTP. Nothing below this line is specific to this service.

func main() {
	if len(os.Args) > 1 && slices.Contains([]string{"-h", "-help", "--help"}, os.Args[1]) {
		fmt.Println(usage)
		return
	}
	if len(os.Args) > 1 {
		fmt.Fprintf(os.Stderr, "ignoring %q: use environment variables (see -h)\n", os.Args[1:])
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop) // A second signal ends the process immediately.
	if os.Getenv("DONGNE_IGNORE_SIGNALS") != "" {
		signal.Ignore(os.Interrupt, syscall.SIGTERM) // The gateway's open requests need this service.
	}
	if os.Getenv("DONGNE_WATCH_STDIN") != "" {
		go func() {
			io.Copy(io.Discard, os.Stdin) // This returns when the gateway stops or is killed.
			stop()
		}()
	}
	if err := run(ctx, os.Getenv, slog.New(slog.NewJSONHandler(os.Stdout, nil))); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// rejectFullData fails if dir has files of the larger services, which this program would ignore.
func rejectFullData(dir string) error {
	service := "./" + filepath.Base(defaultDir)
	for _, mark := range []struct{ pattern, program string }{
		{"auth/store.json", "."},
		{"gateway/0000000000*.log", "."},
		{"store.json", service},
		{"timeline.json", service},
		{"*/0000000000*.log", service},
	} {
		if files, _ := fs.Glob(os.DirFS(dir), mark.pattern); len(files) > 0 {
			path, _ := filepath.Abs(dir)
			return fmt.Errorf(`DATA_DIR: %s is from the larger services; to use that data, run `+
				`"go run %s" in full/ with DATA_DIR=%s, or move it as CHANGELOG.md shows`,
				filepath.Join(dir, files[0]), mark.program, path)
		}
	}
	return nil
}

// lockDir creates dir, and fails if it belongs to another process or program. Go has no portable
// file lock, so the owner listens on a socket in dir.
func lockDir(dir string, log *slog.Logger) (unlock func() error, err error) {
	if err := rejectFullData(dir); err != nil {
		return nil, err
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, fmt.Errorf("DATA_DIR: %w", err)
	}
	turn := filepath.Join(dir, "locking") // Only one process at a time may replace the socket.
	if err := os.Mkdir(turn, 0o700); errors.Is(err, os.ErrExist) {
		return nil, fmt.Errorf("DATA_DIR: another process is starting; if none is, remove %s", turn)
	}
	defer os.Remove(turn)
	path := filepath.Join(dir, "lock")
	if len(path) > 100 { // This is too long for a socket, so reach dir through a short link.
		link := filepath.Join(os.TempDir(), fmt.Sprint(time.Now().UnixNano()))
		target, _ := filepath.Abs(dir)
		os.Symlink(target, link) // If this fails, so does Listen.
		defer os.Remove(link)
		path = filepath.Join(link, "lock")
	}
	if conn, err := net.Dial("unix", path); err == nil {
		conn.Close()
		return nil, fmt.Errorf("DATA_DIR: another process is using %s; stop it, or set DATA_DIR", dir)
	}
	os.Remove(path) // A process that was killed leaves its socket behind.
	listener, err := net.Listen("unix", path)
	if err != nil { // Some file systems have no sockets.
		log.Warn("cannot lock DATA_DIR, so a second process would go unnoticed", "error", err)
		return func() error { return nil }, nil
	}
	go http.Serve(listener, http.NotFoundHandler())
	return listener.Close, nil
}

// A journal is a file with one record per line: the CRC-32 of its JSON in hex, a space, and that
// JSON. It is not safe for concurrent use.
type journal struct {
	file        *os.File
	size        int64 // after the last write
	isTemporary bool  // if so, the file may be deleted while it is open
}

// openJournal calls apply for each record. It drops an incomplete last line, which was never
// acknowledged, and fails for any other damage.
func openJournal[T any](path string, log *slog.Logger, apply func(T)) (*journal, error) {
	file, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return nil, err
	}
	if dir, err := os.Open(filepath.Dir(path)); err == nil {
		dir.Sync() // This makes a new file's name durable. Windows does not support it.
		dir.Close()
	}
	reader := bufio.NewReader(file)
	for offset := int64(0); ; {
		line, err := reader.ReadBytes('\n')
		if err == io.EOF {
			log.Info("journal loaded", "file", path, "bytes", offset, "dropped_bytes", len(line))
			return &journal{file: file, size: offset}, errors.Join(os.Truncate(path, offset), file.Sync())
		}
		_, data, _ := bytes.Cut(bytes.TrimSpace(line), []byte(" "))
		if err == nil && !bytes.Equal(line, journalLine(data)) {
			err = errors.New("wrong checksum; keep this file, and put back its damaged lines from a copy")
		}
		var record T
		if err := cmp.Or(err, decodeStrictly(bytes.NewReader(data), &record)); err != nil {
			file.Close()
			return nil, fmt.Errorf("cannot read %s at byte %d: %w", path, offset, err)
		}
		apply(record)
		offset += int64(len(line))
	}
}

// decodeStrictly rejects unknown fields. An older version of this program therefore stops at a
// newer one's data instead of misreading it, and no option in a request is ignored.
func decodeStrictly(r io.Reader, value any) error {
	decoder := json.NewDecoder(r)
	decoder.DisallowUnknownFields()
	return decoder.Decode(value)
}

func journalLine(data []byte) []byte {
	return fmt.Appendf(nil, "%08x %s\n", crc32.ChecksumIEEE(data), data)
}

// append returns when the record is on disk. If the disk fails, it ends the process, because the
// file's content is unknown until the next start reads it.
func (j *journal) append(record any) error {
	data, err := json.Marshal(record)
	if err != nil {
		return err
	}
	j.exitIfChanged()
	written, err := j.file.Write(journalLine(data))
	j.size += int64(written)
	if err == nil {
		err = j.file.Sync()
	}
	if err != nil && !errors.Is(err, os.ErrClosed) { // A shutdown closes the file.
		fmt.Fprintf(os.Stderr, "%v; check the disk, and start again\n", err)
		os.Exit(1)
	}
	return err
}

// exitIfChanged ends the process if the file has lost its name or its end. For example, sed -i
// replaces a file, and no start would then find the lines that are appended to the old one.
func (j *journal) exitIfChanged() {
	opened, err := j.file.Stat() // If this fails, so does the write.
	named, cause := os.Stat(j.file.Name())
	if err == nil && !j.isTemporary && (!os.SameFile(opened, named) || opened.Size() < j.size) {
		cause = cmp.Or(cause, fmt.Errorf("%s was replaced or shortened", j.file.Name()))
		fmt.Fprintf(os.Stderr, "the journal changed while in use: %v; check it, and start again\n", cause)
		os.Exit(1)
	}
}

//go:embed openapi.yaml
var openapi []byte

// A route's handler writes a response or returns an error. The client sees only errors from
// problemf. Any other error is logged, and becomes a 500. An error after the response has started
// breaks the connection.
type route struct {
	pattern string
	handle  func(http.ResponseWriter, *http.Request) error
	query   string // the names of the allowed query parameters, separated by spaces
}

// serve handles requests until ctx is canceled, and then lets the open ones finish.
func serve(ctx context.Context, getenv func(string) string, log *slog.Logger, routes []route) error {
	host := cmp.Or(getenv("HOST"), "127.0.0.1")
	listener, err := net.Listen("tcp", net.JoinHostPort(host, cmp.Or(getenv("PORT"), defaultPort)))
	if err != nil {
		return fmt.Errorf("cannot use HOST and PORT: %w; stop any process on that port, or set PORT", err)
	}
	server := &http.Server{
		Handler:      newMux(log, routes),
		ReadTimeout:  time.Minute,
		WriteTimeout: time.Minute,
		IdleTimeout:  3 * time.Minute, // longer than a proxy's, or a request could be lost
	}
	log.Info("listening", "addr", listener.Addr().String())
	failed := make(chan error, 1)
	go func() { failed <- server.Serve(listener) }()
	select {
	case err := <-failed:
		return err
	case <-ctx.Done():
	}
	log.Info("stopping; open requests have 15 seconds to finish")
	ctx, cancel := context.WithTimeout(context.Background(), 15*time.Second)
	defer cancel()
	return server.Shutdown(ctx)
}

// newMux returns a handler that calls the routes, responds with their errors, and logs each request.
func newMux(log *slog.Logger, routes []route) http.HandlerFunc {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /{$}", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Location", "openapi.yaml") // relative, because a proxy may add a prefix
		w.WriteHeader(302)
	})
	mux.HandleFunc("GET /health", func(w http.ResponseWriter, _ *http.Request) {
		writeJSON(w, 200, map[string]string{"status": "ok"})
	})
	mux.HandleFunc("GET /openapi.yaml", func(w http.ResponseWriter, _ *http.Request) {
		w.Write(openapi) // as text/plain, because a browser would download application/yaml
	})
	for _, route := range routes {
		mux.HandleFunc(route.pattern, func(w http.ResponseWriter, r *http.Request) {
			w.(*recorder).err = route.call(w, r)
		})
	}

	return func(w http.ResponseWriter, r *http.Request) {
		start := time.Now()
		result := &recorder{ResponseWriter: w, level: slog.LevelInfo}
		// This limits the body in a copy of r. If r.Body itself were replaced, net/http would wait
		// for a rejected upload that a client with "Expect: 100-continue" never sends.
		http.MaxBytesHandler(mux, maxBodyBytes).ServeHTTP(result, r)

		status := cmp.Or(result.status, 200)
		p := problemf(500, "internal", "see the server's log for the cause")
		if result.err != nil {
			errors.As(result.err, &p)
			status = p.Status
		}
		if status >= 500 {
			result.level = slog.LevelError
		}
		// The client's text is shortened, so that long requests cannot fill the disk.
		log.Log(r.Context(), result.level, "request",
			"method", fmt.Sprintf("%.20s", r.Method), "path", fmt.Sprintf("%.200s", r.URL.Path),
			"status", status, "seconds", time.Since(start).Seconds(), "error", result.err)

		if result.err != nil && result.status != 0 {
			panic(http.ErrAbortHandler) // The response has started, so it is too late for a problem.
		}
		if result.err != nil {
			w.Header().Set("Content-Type", "application/problem+json")
			w.WriteHeader(p.Status)
			json.NewEncoder(w).Encode(p)
		}
	}
}

// A recorder holds the status that a handler wrote, or the error that it returned.
type recorder struct {
	http.ResponseWriter
	status int // 0 until the response has started
	err    error
	level  slog.Level // of the request's log line; a handler can lower it to omit the line
}

func (r *recorder) WriteHeader(status int) {
	r.status = status
	r.ResponseWriter.WriteHeader(status)
}

func (r *recorder) Write(data []byte) (int, error) {
	r.status = cmp.Or(r.status, 200)
	return r.ResponseWriter.Write(data)
}

// FlushError is called by http.ResponseController. A flush starts the response, even without data.
func (r *recorder) FlushError() error {
	r.status = cmp.Or(r.status, 200)
	return http.NewResponseController(r.ResponseWriter).Flush()
}

func (r *recorder) Unwrap() http.ResponseWriter { return r.ResponseWriter }

// call checks the query and runs the handler. It turns a panic into an error.
func (route route) call(w http.ResponseWriter, r *http.Request) (err error) {
	defer func() {
		if value := recover(); value != nil {
			err = fmt.Errorf("panic: %v\n%s", value, debug.Stack())
		}
	}()
	query, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return problemf(400, "query-invalid", "%v", err)
	}
	for name, values := range query {
		if len(values) > 1 || !slices.Contains(strings.Fields(route.query), name) {
			return problemf(400, "query-invalid", "%q is repeated or is not supported", name)
		}
	}
	return route.handle(w, r)
}

// A problem is an error for the client, in the format of RFC 9457.
type problem struct {
	Status int    `json:"status"`
	Code   string `json:"code"`
	Detail string `json:"detail"`
}

// Error returns the text for the log. It shortens the detail, which can quote the request.
func (p problem) Error() string { return fmt.Sprintf("%d %s: %.300s", p.Status, p.Code, p.Detail) }

func problemf(status int, code, format string, args ...any) problem {
	return problem{status, code, fmt.Sprintf(format, args...)}
}

var (
	userPattern = regexp.MustCompile(`^[A-Za-z0-9._-]{1,64}$`)
	localHost   = regexp.MustCompile(`^(localhost|127\.0\.0\.1|\[::1\])(:\d+)?$`)
)

// caller returns the user that a proxy has put in the given header. Without a proxy, it trusts
// X-User, but only under a local name, so that a website cannot send it by DNS rebinding.
func caller(r *http.Request, header string) (string, error) {
	if header == "" && !localHost.MatchString(r.Host) {
		return "", problemf(421, "host-not-loopback", "use localhost, or a proxy with USER_HEADER")
	}
	header = cmp.Or(header, "X-User")
	user := strings.Join(r.Header.Values(header), ",")
	if user == "" {
		return "", problemf(401, "unauthenticated", "the header %s is missing; see USER_HEADER", header)
	}
	if !userPattern.MatchString(user) {
		return "", problemf(400, "user-invalid", "%s must match %s", header, userPattern)
	}
	return user, nil
}

func readLimit(r *http.Request, defaultLimit, maxLimit int) (int, error) {
	limit, err := strconv.Atoi(cmp.Or(r.URL.Query().Get("limit"), strconv.Itoa(defaultLimit)))
	if err != nil || limit < 1 || limit > maxLimit {
		return 0, problemf(400, "query-invalid", "limit must be a number from 1 to %d", maxLimit)
	}
	return limit, nil
}

func readBody(r *http.Request) ([]byte, error) {
	body, err := io.ReadAll(r.Body)
	if _, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return nil, problemf(413, "body-too-large", "the body exceeds %d bytes", maxBodyBytes)
	}
	if err != nil {
		return nil, problemf(400, "body-unreadable", "cannot read the body: %v", err)
	}
	return body, nil
}

func readJSON(r *http.Request, value any) error {
	body, err := readBody(r)
	switch {
	case err != nil:
		return err
	case !strings.HasPrefix(strings.ToLower(r.Header.Get("Content-Type")), "application/json"):
		return problemf(415, "content-type", "Content-Type must be application/json")
	case !utf8.Valid(body):
		return problemf(400, "json-encoding", "the body is not UTF-8")
	case !json.Valid(body):
		return problemf(400, "json-syntax", "the body is not valid JSON")
	}
	strictErr := decodeStrictly(bytes.NewReader(body), value)
	if strictErr == nil {
		return nil
	}
	// An unknown field has no error type. If a lenient decoder accepts the body, that was the cause.
	if err := json.Unmarshal(body, value); err != nil {
		return problemf(400, "json-type", "%v", err)
	}
	return problemf(400, "json-unknown-field", "%v", strictErr)
}

func writeJSON(w http.ResponseWriter, status int, value any) error {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	return json.NewEncoder(w).Encode(value)
}
