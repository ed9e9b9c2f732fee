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
// Start reading at publish, and continue with missing and follow. To add a kind of event, see change.
package main

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"crypto/subtle"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	mathrand "math/rand/v2"
	"net/http"
	"net/url"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"dongne/internal/journal"
	"dongne/internal/serve"
)

//go:embed openapi.yaml
var openapi []byte

//go:embed index.html
var indexHTML []byte

var usage = serve.Usage(defaultPort, defaultDir) + serve.UserHeaderUsage + `
  ADMIN            the user who can read the profiles under /debug/ (admin)
  NODE_ID          this node's name (n1)
  PEERS            the other nodes, such as n2=http://127.0.0.1:9082, separated by commas
  PEER_SECRET      the secret that all nodes share, of at least 16 bytes`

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

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	log := serve.SetUpProcess(ctx, stop, usage)
	serve.ExitOnError(run(ctx, os.Getenv, log))
}

// An event has one change. It is never modified after it is stored.
type event struct {
	Origin string `json:"origin"`
	Number int    `json:"number"`
	Clock  int64  `json:"clock"` // Unix microseconds, raised to exceed every stored Clock

	// Exactly one of these is set. Each needs a case in the method change.
	Room    *room    `json:"room,omitempty"`
	Message *message `json:"message,omitempty"`

	Key string `json:"key,omitempty"` // the request's Idempotency-Key
}

// change returns the field that is set. It is the only code that lists all kinds of events.
func (e *event) change() change {
	switch {
	case e.Room != nil:
		return e.Room
	case e.Message != nil:
		return e.Message
	}
	panic("this kind of event needs a case in event.change")
}

// A change is one kind of event. Its JSON is stored, sent to peers, and returned to its author.
type change interface {
	setID(id string)
	author() string
	// content returns the fields of the author's request. A retry with the same key must match them.
	content() string
	// addTo updates the node's state, and returns the users whose streams get the change. Concurrent
	// changes arrive in any order, and all nodes must end with the same state.
	addTo(n *node) (audience []string)
	// announcement returns the name and the data of the event in those streams.
	announcement() (name string, data any)
}

type room struct {
	ID      string   `json:"id"`
	Kind    string   `json:"kind"`
	Name    string   `json:"name,omitempty"`
	Owner   string   `json:"owner"`
	Members []string `json:"members"`
}

func (r *room) setID(id string) { r.ID = id }
func (r *room) author() string  { return r.Owner }
func (r *room) content() string { return fmt.Sprintf("room %q %q", r.Name, r.Members) }

func (r *room) addTo(n *node) []string {
	n.rooms[r.ID] = *r
	for _, member := range r.Members {
		n.roomsOf[member] = append(n.roomsOf[member], r)
	}
	return r.Members
}

func (r *room) announcement() (string, any) {
	return "room", map[string]string{"room": r.ID, "kind": r.Kind}
}

type message struct {
	ID   string    `json:"id"`
	Room string    `json:"room"`
	From string    `json:"from"`
	Text string    `json:"text"`
	At   time.Time `json:"at"`
}

func (m *message) setID(id string) { m.ID = id }
func (m *message) author() string  { return m.From }
func (m *message) content() string { return fmt.Sprintf("message %q %q", m.Room, m.Text) }

func (m *message) addTo(n *node) []string {
	m.Room, m.From = n.intern(m.Room), n.intern(m.From)
	n.hasWritten[membership{m.Room, m.From}] = true
	i, _ := slices.BinarySearchFunc(n.messages[m.Room], m.ID, compareID)
	n.messages[m.Room] = slices.Insert(n.messages[m.Room], i, m)
	return n.rooms[m.Room].Members
}

func (m *message) announcement() (string, any) { return "message", m }

type membership struct{ room, user string }

// A requestID identifies a request that has an Idempotency-Key.
type requestID struct{ user, key string }

func (e *event) requestID() requestID { return requestID{e.change().author(), e.Key} }

// A feed has the new events of a user who has a stream open. They form a list, in which each stream
// has its own position. So a slow reader blocks no one, and a link is freed once all have passed it.
type feed struct {
	streams int
	last    *link // not yet filled
}

type link struct {
	filled chan struct{} // closed when the other fields are set
	event  *event
	next   *link
}

func newLink() *link { return &link{filled: make(chan struct{})} }

func (f *feed) add(e *event) {
	f.last.event = e
	f.last.next = newLink()
	close(f.last.filled)
	f.last = f.last.next
}

// A vector holds the number of events from each origin.
type vector map[string]int

type node struct {
	origin string

	mu        sync.Mutex
	commit    func([]event) error // gives events to the journal, which calls apply
	events    []*event            // in the journal's order, which differs between nodes
	positions map[string][]int    // by origin: the indexes of its events in events
	have      vector              // counts events by origin
	clock     int64               // the highest Clock in events
	rooms     map[string]room
	roomsOf   map[string][]*room    // by member
	messages  map[string][]*message // by room, sorted by ID
	requests  map[requestID]int     // the index of the first such event in events
	feeds     map[string]*feed      // by user
	roomKeys  map[string]string     // by room: the Idempotency-Key that has created it
	names     map[string]string     // see intern
	changed   chan struct{}         // closed and replaced when events grows

	hasWritten map[membership]bool
}

// newNode starts a new origin. It cannot continue the last one, because after a disk is lost or
// restored, the peers may already have events with the next numbers.
func newNode(name string) *node {
	return &node{
		origin:    name + "-" + rand.Text()[:12],
		positions: map[string][]int{},
		have:      vector{},
		rooms:     map[string]room{},
		roomsOf:   map[string][]*room{},
		messages:  map[string][]*message{},
		requests:  map[requestID]int{},
		feeds:     map[string]*feed{},
		roomKeys:  map[string]string{},
		names:     map[string]string{},
		changed:   make(chan struct{}),

		hasWritten: map[membership]bool{},
	}
}

// open loads the journal, and makes the node write to it.
func (n *node) open(dir *journal.Dir) error {
	j, err := journal.Open(dir, "journal", n.apply)
	if err != nil {
		return err
	}
	n.commit = j.Add
	return nil
}

var errKeyReused = serve.Errorf(422, "idempotency-key-reused", "another request has this key")

// publish stores a new event from this node, and sets the ID of its change. IDs sort by
// clock and then by origin, so all nodes show a room's messages in the same order. For a retry, it
// returns the earlier event instead.
func (n *node) publish(e event) (stored event, replayed bool, err error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if position, found := n.requests[e.requestID()]; found {
		earlier := n.events[position]
		if e.change().content() != earlier.change().content() {
			return e, false, errKeyReused
		}
		return *earlier, true, nil
	}

	e.Origin = n.origin
	e.Number = n.have[n.origin] + 1
	e.Clock = max(time.Now().UnixMicro(), n.clock+1)
	e.change().setID(fmt.Sprintf("%014x-%s", e.Clock, e.Origin))
	return e, false, n.store([]event{e})
}

// store applies the events that are new, and gives them to the journal. The caller holds mu.
func (n *node) store(events []event) error {
	events = slices.DeleteFunc(events, func(e event) bool { return e.Number <= n.have[e.Origin] })
	if len(events) == 0 {
		return nil
	}
	return n.commit(events)
}

// apply adds events to the state in memory, and wakes the streams and peers that wait for them.
func (n *node) apply(events []event) {
	for i := range events {
		e := &events[i]
		e.Origin = n.intern(e.Origin)
		position := len(n.events)
		n.positions[e.Origin] = append(n.positions[e.Origin], position)
		n.events = append(n.events, e)
		n.have[e.Origin] = e.Number
		n.clock = max(n.clock, e.Clock)
		audience := e.change().addTo(n)
		n.notify(audience, e)
		if e.Room != nil {
			n.roomKeys[e.Room.ID] = e.Key
		}
		if e.Key != "" {
			if _, found := n.requests[e.requestID()]; !found {
				n.requests[e.requestID()] = position
			}
		}
	}
	close(n.changed)
	n.changed = make(chan struct{})
}

// notify wakes only the streams of these users. The caller holds mu.
func (n *node) notify(users []string, e *event) {
	for _, user := range users {
		if f := n.feeds[user]; f != nil {
			f.add(e)
		}
	}
}

// intern returns the first copy of a name, so that all events share its memory.
func (n *node) intern(name string) string {
	if first, found := n.names[name]; found {
		return first
	}
	n.names[name] = name
	return name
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
			events = append(events, *n.events[position])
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

// A peer is another node. Its JSON is what /health shows about it.
type peer struct {
	Name        string    `json:"name"`
	LastContact time.Time `json:"last_contact,omitzero"` // when a pull last succeeded
	Error       string    `json:"error,omitempty"`       // of the last pull

	pull pullFunc
}

// follow copies a peer's events until ctx is canceled. A lost response, a partition and an empty
// disk need no special handling, because the next vector shows what is still missing.
func (n *node) follow(ctx context.Context, p *peer, log *slog.Logger) {
	for ctx.Err() == nil {
		n.mu.Lock()
		have := maps.Clone(n.have)
		n.mu.Unlock()

		events, err := p.pull(ctx, have)
		if err == nil {
			n.mu.Lock()
			err = n.store(events)
			n.mu.Unlock()
		}
		if ctx.Err() != nil {
			return // A shutdown is not an outage.
		}
		n.recordPull(p, err, log)
		if err != nil {
			time.Sleep(time.Second)
		}
	}
}

// recordPull stores a pull's result for /health. It logs only changes, or an outage would fill the log.
func (n *node) recordPull(p *peer, err error, log *slog.Logger) {
	n.mu.Lock()
	defer n.mu.Unlock()
	before := p.Error
	if err == nil {
		p.LastContact, p.Error = time.Now().UTC(), ""
	} else {
		p.Error = rootCause(err).Error() // Anyone can read /health, so this omits the peer's URL.
	}
	if p.Error == before {
		return
	}
	if err != nil {
		log.Warn("cannot copy events from a peer", "peer", p.Name, "error", err)
	} else {
		log.Info("copying events from a peer again", "peer", p.Name)
	}
}

func rootCause(err error) error {
	for errors.Unwrap(err) != nil {
		err = errors.Unwrap(err)
	}
	return err
}

// checkMember fails unless the room exists and the user is in it.
func (n *node) checkMember(roomID, user string) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	room, ok := n.rooms[roomID]
	if !ok {
		return serve.Errorf(404, "room-unknown", "this node has no such room")
	}
	if !slices.Contains(room.Members, user) {
		return serve.Errorf(403, "not-a-member", "you are not a member of this room")
	}
	return nil
}

type api struct {
	*node
	serve.Access
	running    context.Context // canceled at shutdown
	peerSecret string
	peers      []*peer // guarded by mu
}

func (a api) routes() []serve.Route {
	return []serve.Route{
		{Pattern: "POST /rooms", Handle: a.WithUser(a.createRoom)},
		{Pattern: "GET /rooms", Handle: a.WithUser(a.listRooms), Query: "limit cursor key"},
		{Pattern: "GET /rooms/{room}", Handle: a.WithUser(a.getRoom)},
		{Pattern: "POST /rooms/{room}/messages", Handle: a.WithUser(a.postMessage)},
		{Pattern: "GET /rooms/{room}/messages", Handle: a.WithUser(a.listMessages),
			Query: "limit before"},
		{Pattern: "GET /stream", Handle: a.WithUser(a.stream), Query: "lastEventId"},
		{Pattern: "POST /gossip", Handle: a.gossip},
		{Pattern: "GET /health", Handle: a.health},
		{Pattern: "GET /{$}", Handle: servePage},
		{Pattern: "GET /metrics", Handle: a.WithOperator(a.metrics)},
		serve.DebugRoute(a.WithOperator),
	}
}

func servePage(w http.ResponseWriter, _ *http.Request) error {
	w.Header().Set("X-Frame-Options", "DENY") // Another site could trick a user into a click.
	_, err := w.Write(indexHTML)
	return err
}

// health responds with 200 even if a peer fails, because this node still serves its users.
func (a api) health(w http.ResponseWriter, _ *http.Request) error {
	status, peers := "ok", []peer{}
	a.mu.Lock()
	for _, p := range a.peers {
		peers = append(peers, *p)
		if p.Error != "" {
			status = "degraded"
		}
	}
	a.mu.Unlock()
	return serve.WriteHealth(w, map[string]any{"status": status, "peers": peers})
}

// metrics adds each peer's last contact to the metrics that every service has.
func (a api) metrics(w http.ResponseWriter, r *http.Request) error {
	if err := serve.WriteMetrics(w, r); err != nil {
		return err
	}
	const name = "chat_peer_last_contact_timestamp_seconds"
	text := serve.MetricHeader(name, "gauge", "The Unix time of the last pull that succeeded, or 0.")
	a.mu.Lock()
	for _, p := range a.peers {
		text += fmt.Sprintf("%s{peer=%q} %d\n", name, p.Name, max(0, p.LastContact.Unix()))
	}
	a.mu.Unlock()
	_, err := io.WriteString(w, text)
	return err
}

var keyPattern = regexp.MustCompile(`^[!-~]{0,255}$`)

// create publishes an event with the request's key, and responds with its change.
func (a api) create(w http.ResponseWriter, r *http.Request, e event) error {
	// Two keys are joined by a space, which the pattern rejects.
	e.Key = strings.Join(r.Header.Values("Idempotency-Key"), " ")
	if !keyPattern.MatchString(e.Key) {
		return serve.Errorf(400, "idempotency-key-invalid", "send one key that matches %s", keyPattern)
	}
	stored, replayed, err := a.publish(e)
	if err != nil {
		return err
	}
	if replayed {
		w.Header().Set("Idempotency-Replayed", "true")
	}
	return serve.WriteJSON(w, 201, stored.change())
}

// loginPattern matches the names that can be auth's logins.
var loginPattern = regexp.MustCompile(`^[a-z0-9._-]{1,64}$`)

func (a api) createRoom(w http.ResponseWriter, r *http.Request, user string) error {
	var body struct {
		Kind, Name string
		Members    []string
	}
	if err := serve.ReadJSON(r, &body); err != nil {
		return err
	}
	members := append(body.Members, user)
	slices.Sort(members)
	members = slices.Compact(members)
	switch {
	case body.Kind != "group":
		return serve.Errorf(400, "request-invalid", "kind must be group")
	case len(body.Name) > maxNameBytes:
		return serve.Errorf(400, "request-invalid", "name exceeds %d bytes", maxNameBytes)
	case len(members) > maxMembers:
		return serve.Errorf(400, "request-invalid", "a room has at most %d members", maxMembers)
	}
	for _, member := range members {
		if !serve.UserPattern.MatchString(member) {
			return serve.Errorf(400, "request-invalid", "each member must match %s", serve.UserPattern)
		}
		// The gateway's users come from auth, so a member who is no login would never see the room.
		if serve.IsFromGateway(r) && member != user && !loginPattern.MatchString(member) {
			return serve.Errorf(400, "request-invalid", "%q is not a login in lowercase", member)
		}
	}

	created := &room{Kind: body.Kind, Name: body.Name, Owner: user, Members: members}
	return a.create(w, r, event{Room: created})
}

var idPattern = regexp.MustCompile(`^[0-9a-f]{14}-.+$`)

// readPage returns the page size, and the ID in the named parameter, before which the page ends.
func readPage(r *http.Request, name string) (limit int, before string, err error) {
	before = r.URL.Query().Get(name)
	if before != "" && !idPattern.MatchString(before) {
		return 0, "", serve.Errorf(400, "query-invalid", "%s must be the next field of a page", name)
	}
	limit, err = serve.ReadLimit(r, defaultPageSize, maxPageSize)
	return limit, cmp.Or(before, "z"), err // Every ID sorts before "z".
}

// A listedRoom adds the key and the last message to a room. A field in room itself would be part of
// the format of the journal and the gossip.
type listedRoom struct {
	room
	Key          string   `json:"key,omitempty"`
	Last         *message `json:"last,omitempty"`
	position     string   // in the list: the ID of Last or else of the room, but see demoteUnanswered
	isUnanswered bool     // The user has neither created it nor written in it.
}

// withLast returns a room with its last message. The caller holds mu.
func (n *node) withLast(r room) listedRoom {
	listed := listedRoom{room: r, Key: n.roomKeys[r.ID], position: r.ID}
	if messages := n.messages[r.ID]; len(messages) > 0 {
		listed.Last = messages[len(messages)-1]
		listed.position = listed.Last.ID
	}
	return listed
}

func (a api) getRoom(w http.ResponseWriter, r *http.Request, user string) error {
	if err := a.checkMember(r.PathValue("room"), user); err != nil {
		return err
	}
	a.mu.Lock()
	found := a.withLast(a.rooms[r.PathValue("room")])
	a.mu.Unlock()
	return serve.WriteJSON(w, 200, found)
}

// findRooms returns a user's rooms. With a key, it returns only the room that they have created with
// that Idempotency-Key. The caller holds mu.
func (n *node) findRooms(user string, keys []string) []*room {
	if len(keys) == 0 {
		return n.roomsOf[user]
	}
	position, found := n.requests[requestID{user, keys[0]}]
	if !found || n.events[position].Room == nil {
		return nil
	}
	return []*room{n.events[position].Room}
}

// listRooms responds with the user's rooms, the most recently active first.
func (a api) listRooms(w http.ResponseWriter, r *http.Request, user string) error {
	limit, before, err := readPage(r, "cursor")
	if err != nil {
		return err
	}
	var rooms []listedRoom
	a.mu.Lock()
	for _, room := range a.findRooms(user, r.URL.Query()["key"]) {
		listed := a.withLast(*room)
		listed.isUnanswered = room.Owner != user && !a.hasWritten[membership{room.ID, user}]
		rooms = append(rooms, listed)
	}
	a.mu.Unlock()

	slices.SortFunc(rooms, byPosition)
	demoteUnanswered(rooms)
	rooms = slices.DeleteFunc(rooms, func(listed listedRoom) bool { return listed.position >= before })
	page, err := serve.NewPage(rooms, limit, func(last listedRoom) string { return last.position })
	if err != nil {
		return err
	}
	return serve.WritePage(w, page)
}

func byPosition(x, y listedRoom) int { return cmp.Compare(y.position, x.position) }

// demoteUnanswered keeps strangers from pushing a user's conversations off the first page. Once the
// unanswered rooms in a sorted list have used their share of it, the others move to the list's end.
func demoteUnanswered(rooms []listedRoom) {
	const minRoomBytes = 2 << 10 // so that small rooms cannot use up a page's items
	const ownerShareBytes, shareBytes = 8 * minRoomBytes, 100 * minRoomBytes
	total, byOwner := 0, map[string]int{}
	for i, listed := range rooms {
		if !listed.isUnanswered {
			continue
		}
		if total >= shareBytes || byOwner[listed.Owner] >= ownerShareBytes {
			rooms[i].position = "00000000000000-" + listed.position // an ID with the clock 0
			continue
		}
		data, _ := json.Marshal(listed) // NewPage reports any error.
		size := max(len(data), minRoomBytes)
		total += size
		byOwner[listed.Owner] += size
	}
	slices.SortFunc(rooms, byPosition)
}

func (a api) postMessage(w http.ResponseWriter, r *http.Request, user string) error {
	var body struct{ Text string }
	if err := serve.ReadJSON(r, &body); err != nil {
		return err
	}
	if err := a.checkMember(r.PathValue("room"), user); err != nil {
		return err
	}
	if strings.TrimSpace(body.Text) == "" || len(body.Text) > maxTextBytes {
		return serve.Errorf(400, "request-invalid", "text is blank or exceeds %d bytes", maxTextBytes)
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
	latest := slices.Clone(all[max(end-limit-1, 0):end])
	a.mu.Unlock()

	slices.Reverse(latest) // A page that is too large must lose its oldest messages.
	page, err := serve.NewPage(latest, limit, func(oldest *message) string { return oldest.ID })
	if err != nil {
		return err
	}
	slices.Reverse(page.Items)
	return serve.WritePage(w, page)
}

// stream sends the user's new rooms and messages as Server-Sent Events.
func (a api) stream(w http.ResponseWriter, r *http.Request, user string) error {
	position, open := a.subscribe(user)
	defer a.unsubscribe(user)
	if open > maxStreamsPerUser {
		return serve.Errorf(429, "too-many-streams", "you have %d open streams", maxStreamsPerUser)
	}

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
		control.SetWriteDeadline(time.Now().Add(2 * heartbeat))
		control.Flush() // A failed write cancels the request's context.

		select {
		case <-position.filled:
			name, data := position.event.change().announcement()
			writeEvent(w, name, data)
			position = position.next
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

// subscribe returns the position of the user's next event, and the number of their open streams.
func (n *node) subscribe(user string) (position *link, open int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.feeds[user] == nil {
		n.feeds[user] = &feed{last: newLink()}
	}
	n.feeds[user].streams++
	return n.feeds[user].last, n.feeds[user].streams
}

func (n *node) unsubscribe(user string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.feeds[user].streams--
	if n.feeds[user].streams == 0 {
		delete(n.feeds, user)
	}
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
		return serve.Errorf(401, "signature-invalid", "X-Peer-Secret is not this node's PEER_SECRET")
	}
	var peerHas vector
	if err := serve.ReadJSON(r, &peerHas); err != nil {
		return err
	}
	w.Header().Set("X-Origin", a.origin)
	serve.SetLogLevel(w, slog.LevelDebug) // Peers ask all the time, even without news.
	ctx, cancel := context.WithTimeout(a.running, heartbeat)
	defer cancel()
	return serve.WriteJSON(w, 200, a.missing(ctx, peerHas, maxGossipEvents))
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
		switch {
		case response.StatusCode == 401:
			return nil, errors.New("the peer has rejected PEER_SECRET")
		case response.StatusCode != 200:
			return nil, fmt.Errorf("the peer responded with %s", response.Status)
		case response.Header.Get("X-Origin") == a.origin: // This would look like a healthy replica.
			return nil, errors.New("the URL in PEERS leads to this node itself")
		}
		data, err := io.ReadAll(response.Body)
		if err != nil {
			return nil, err
		}
		err = journal.Decode(data, &events) // A newer peer's event must not lose a field here.
		return events, err
	}
}

// printWelcome shows how to use the access key. It prints the key itself only to a terminal, because
// other people may read a log.
func printWelcome(base string, key serve.Key) {
	path, _ := filepath.Abs(key.Path)
	readKey := "$(cat '" + strings.ReplaceAll(path, "'", `'\''`) + "')"
	output, err := os.Stderr.Stat()
	if err == nil && output.Mode()&os.ModeCharDevice != 0 {
		fmt.Fprintf(os.Stderr, "Open %s/#key=%s\n", base, key.Secret)
	} else {
		fmt.Fprintf(os.Stderr, "Open the link that this prints: echo \"%s/#key=%s\"\n", base, readKey)
	}
	fmt.Fprintf(os.Stderr, "Or call the API: curl -u \"anna:%s\" '%s/rooms'\n", readKey, base)
}

var nodePattern = regexp.MustCompile(`^[\w.-]{1,64}$`)

// run loads the data, follows the peers, and serves requests until ctx is canceled or a write fails.
func run(ctx context.Context, getenv func(string) string, log *slog.Logger) error {
	name := cmp.Or(getenv("NODE_ID"), "n1")
	if !nodePattern.MatchString(name) {
		return fmt.Errorf("NODE_ID must match %s", nodePattern)
	}
	entries := strings.Fields(strings.ReplaceAll(getenv("PEERS"), ",", " "))
	secret := getenv("PEER_SECRET")
	if (len(entries) > 0 || secret != "") && len(secret) < 16 {
		return errors.New("PEER_SECRET must have at least 16 bytes")
	}
	if secret != strings.TrimSpace(secret) {
		return errors.New("PEER_SECRET starts or ends with a line break or a space; remove it")
	}

	dir, err := journal.LockDir(cmp.Or(getenv("DATA_DIR"), defaultDir), "journal", log)
	if err != nil {
		return err
	}
	defer dir.Close()
	access, err := serve.OpenAccess(getenv, dir)
	if err != nil {
		return err
	}
	n := newNode(name)
	if err := n.open(dir); err != nil {
		return err
	}

	ctx = dir.Watch(ctx) // Closing dir cancels it too, which stops follow.
	a := api{node: n, Access: access, running: ctx, peerSecret: secret}
	for _, entry := range entries {
		peerName, address, _ := strings.Cut(entry, "=")
		base, err := url.Parse(address)
		if err != nil || base.Host == "" || (base.Scheme != "http" && base.Scheme != "https") {
			return fmt.Errorf("PEERS: %q must have the form n2=http://127.0.0.1:9082", entry)
		}
		p := &peer{Name: peerName, pull: a.pullFrom(base.JoinPath("gossip").String())}
		a.peers = append(a.peers, p)
		go n.follow(ctx, p, log)
	}

	listener, err := serve.Listen(serve.Addr(getenv, defaultPort))
	if err != nil {
		return err
	}
	if listener.Addr().Network() == "tcp" && access.UserHeader == "" {
		printWelcome(serve.URL(listener), access.Key)
	}
	server := &http.Server{Handler: serve.Handler(openapi, maxBodyBytes, a.routes())}
	err = serve.Until(ctx, log, dir, server, listener)
	return errors.Join(err, serve.Shutdown(server))
}
