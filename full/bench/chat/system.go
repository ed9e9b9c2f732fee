package main

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"

	"dongne/full/bench/load"
	"dongne/full/bench/proc"
)

// A room is a group of streams that receive the same messages. NATS calls it a subject.
type room struct {
	name    string
	members []string
}

// A publisher sends messages to a room. Its publish method sends n consecutively numbered messages,
// and its first parameter is the lowest of those numbers. The method returns when the server has
// acknowledged all of the messages. If the server sends no acknowledgments, the method returns once
// the messages are written to the connection.
type publisher interface {
	publish(first, n int) error
	close()
}

// server is a running system.
type server struct {
	*proc.Server
	streamConfig load.StreamConfig // the caller sets Count
	// newPublisher connects publisher number i, which publishes to the first room.
	newPublisher func(ctx context.Context, i int) (publisher, error)
	// pipelined is true if a publisher can have many messages in flight on one connection.
	// Otherwise it needs one connection per message in flight.
	pipelined bool

	// countStored returns the number of stored messages. It is nil if the system does not store
	// them.
	countStored func(ctx context.Context) (int, error)
}

// connect opens n connections. Connection i acts as publisher number i%publishers.
func (s *server) connect(ctx context.Context, n, publishers int) (all []publisher, err error) {
	all = make([]publisher, n)
	for i := 0; i < n && err == nil; i++ {
		all[i], err = s.newPublisher(ctx, i%publishers)
	}
	return all, err
}

func roomNames(rooms []room) (names []string) {
	for _, r := range rooms {
		names = append(names, r.name)
	}
	return names
}

// A system is a server to measure.
type system struct {
	name       string
	skipReason string // how to install it; empty if it is installed
	start      func(ctx context.Context, dir string, rooms []room) (*server, error)
}

const natsCore = "NATS core" // prefix of the row names; the version follows

// systems holds all systems that the benchmark compares.
type systems struct {
	program   string // chat's executable
	chat      system
	core      []system // NATS without JetStream: the installed version and the one that go.mod pins
	jetStream system
}

// findSystems builds chat and the version of nats-server that go.mod pins. It also looks for an
// installed nats-server. It fails only if chat cannot be built.
func findSystems(ctx context.Context, dir string) (s systems, err error) {
	s.program, err = proc.Build(ctx, dir, "dongne/full/chat")
	if err != nil {
		return s, err
	}
	s.chat = system{name: "dongne", start: chatServer(s.program)}

	core := system{name: natsCore}
	if nats, version, err := proc.InstalledVersion("nats-server", "-v"); err != nil {
		core.skipReason = "skipped: run apt-get install nats-server"
	} else {
		core = system{name: core.name + " " + version, start: natsServer(nats, false)}
	}
	s.core = []system{core}

	s.jetStream = system{name: "JetStream (syncing every write)"}
	if nats, err := proc.Build(ctx, dir, "github.com/nats-io/nats-server/v2"); err != nil {
		s.jetStream.skipReason = fmt.Sprintf("skipped: go build github.com/nats-io/nats-server/v2: %v", err)
	} else if _, version, err := proc.InstalledVersion(nats, "-v"); err != nil {
		s.jetStream.skipReason = fmt.Sprintf("skipped: %v", err)
	} else {
		s.core = append(s.core, system{name: natsCore + " " + version, start: natsServer(nats, false)})
		s.jetStream = system{name: s.jetStream.name + " " + version, start: natsServer(nats, true)}
	}
	return s, nil
}

// chatServer returns a function that starts dongne's chat with durable writes. Like NATS in this
// benchmark, chat does not log requests.
func chatServer(program string) func(context.Context, string, []room) (*server, error) {
	return func(ctx context.Context, dir string, rooms []room) (*server, error) {
		chat, err := proc.StartService(ctx, dir, []string{"SENDS_PER_SECOND=1000000"}, program)
		if err != nil {
			return nil, err
		}
		s := &server{Server: chat}
		ids, err := createRooms(ctx, s.Addr, rooms)
		if err != nil {
			return nil, s.StopOnError(err)
		}
		s.streamConfig = load.StreamConfig{Addr: s.Addr, Rooms: ids, Ready: "\r\n\r\n",
			Request: "GET /stream HTTP/1.1\r\nHost: localhost\r\nX-User: u{stream}\r\n\r\n"}
		s.newPublisher = func(ctx context.Context, i int) (publisher, error) {
			conn, err := load.DialHTTP(ctx, s.Addr)
			return &chatPublisher{conn: conn, user: "p" + strconv.Itoa(i), room: ids[0]}, err
		}
		s.countStored = func(ctx context.Context) (int, error) {
			return countMessages(ctx, s.Addr, ids[0], rooms[0].members[0])
		}
		return s, nil
	}
}

// countMessages reads a room's entire history as a member, and returns the number of messages. The
// length of the log would be too high, because the log also has the senders' read positions.
func countMessages(ctx context.Context, addr, roomID, member string) (int, error) {
	conn, err := load.DialHTTP(ctx, addr)
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	count := 0
	firstPage := "/rooms/" + roomID + "/messages?limit=200"
	for path := firstPage; ; {
		response, err := conn.Expect(http.StatusOK, "GET", path, "X-User: "+member+"\r\n", nil)
		if err != nil {
			return 0, err
		}
		var page struct {
			Items []struct{}
			Next  string
		}
		err = json.Unmarshal(response, &page)
		count += len(page.Items)
		if err != nil || page.Next == "" {
			return count, err
		}
		path = firstPage + "&before=" + page.Next
	}
}

// createRooms creates each room on behalf of its first member, and returns the room IDs.
func createRooms(ctx context.Context, addr string, rooms []room) ([]string, error) {
	conn, err := load.DialHTTP(ctx, addr)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	ids := make([]string, len(rooms))
	for i, r := range rooms {
		body, _ := json.Marshal(map[string]any{"kind": "group", "name": r.name, "members": r.members})
		response, err := conn.Expect(http.StatusCreated, "POST", "/rooms",
			"X-User: "+r.members[0]+"\r\n"+load.JSON, body)
		if err != nil {
			return nil, err
		}
		var created struct{ ID string }
		if err := json.Unmarshal(response, &created); err != nil {
			return nil, err
		}
		ids[i] = created.ID
	}
	return ids, nil
}

// A chatPublisher posts messages. Like a well-behaved client, it sends an idempotency key with each
// one.
type chatPublisher struct {
	conn *load.HTTP
	user string
	room string
	body []byte
}

func (p *chatPublisher) publish(first, n int) error {
	for i := first; i < first+n; i++ {
		p.body = append(p.body[:0], `{"text":"`...)
		p.body = load.AppendMessage(p.body, i)
		p.body = append(p.body, `"}`...)
		headers := "X-User: " + p.user + "\r\nContent-Type: application/json\r\nIdempotency-Key: k" +
			strconv.Itoa(i) + "\r\n"
		path := "/rooms/" + p.room + "/messages"
		if _, err := p.conn.Expect(http.StatusCreated, "POST", path, headers, p.body); err != nil {
			return err
		}
	}
	return nil
}

func (p *chatPublisher) close() { p.conn.Close() }
