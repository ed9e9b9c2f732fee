package main

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"dongne/full/bench/load"
	"dongne/full/bench/proc"
)

// natsServer returns a function that starts nats-server. If jetStream is true, the server stores
// the first room's messages in a file with one replica, and syncs the file before each
// acknowledgment.
func natsServer(program string, jetStream bool) func(context.Context, string, []room) (*server, error) {
	return func(ctx context.Context, dir string, rooms []room) (*server, error) {
		addrs, _, err := proc.FreeAddrs(1)
		if err != nil {
			return nil, err
		}
		config := fmt.Sprintf("listen: %q\nping_interval: \"10m\"\n", addrs[0])
		if jetStream {
			config += fmt.Sprintf("jetstream { store_dir: %q, sync_interval: always }\n",
				filepath.Join(dir, "store"))
		}
		file := filepath.Join(dir, "nats.conf")
		if err := os.WriteFile(file, []byte(config), 0o600); err != nil {
			return nil, err
		}
		nats, err := proc.Serve(ctx, addrs[0], nil, program, "-c", file)
		if err != nil {
			return nil, err
		}
		s := &server{Server: nats, pipelined: true}
		s.streamConfig = load.StreamConfig{Addr: s.Addr, Rooms: roomNames(rooms), Ready: "PONG\r\n",
			Request: natsConnect + "SUB {room} 1\r\nPING\r\n"}
		s.newPublisher = func(ctx context.Context, i int) (publisher, error) {
			conn, err := dialNATS(ctx, s.Addr)
			return &natsPublisher{conn: conn, subject: rooms[0].name}, err
		}
		if jetStream {
			err = s.enableJetStream(ctx, s.Addr, rooms[0].name)
		}
		return s, s.StopOnError(err)
	}
}

const natsConnect = "CONNECT {\"verbose\":false,\"pedantic\":false,\"lang\":\"go\",\"version\":\"1\"}\r\n"

// enableJetStream creates a JetStream stream that stores the messages of the given subject. From
// then on, the publishers that s creates wait for acknowledgments.
func (s *server) enableJetStream(ctx context.Context, addr, subject string) error {
	streamConfig, _ := json.Marshal(map[string]any{
		"name":          "BENCH",
		"subjects":      []string{subject},
		"storage":       "file",
		"retention":     "limits",
		"discard":       "old",
		"num_replicas":  1,
		"max_consumers": -1,
		"max_msgs":      -1,
		"max_bytes":     -1,
	})
	if _, err := requestNATS(ctx, addr, "$JS.API.STREAM.CREATE.BENCH", streamConfig); err != nil {
		return fmt.Errorf("create a JetStream stream: %w", err)
	}
	s.pipelined = false
	s.newPublisher = func(ctx context.Context, i int) (publisher, error) {
		conn, err := dialNATS(ctx, addr)
		return &jetStreamPublisher{conn: conn, subject: subject}, err
	}
	s.countStored = func(ctx context.Context) (int, error) {
		response, err := requestNATS(ctx, addr, "$JS.API.STREAM.INFO.BENCH", nil)
		if err != nil {
			return 0, err
		}
		var info struct{ State struct{ Messages int } }
		err = json.Unmarshal(response, &info)
		return info.State.Messages, err
	}
	return nil
}

// requestNATS sends a request on a new connection and returns the reply.
func requestNATS(ctx context.Context, addr, subject string, body []byte) ([]byte, error) {
	conn, err := dialNATS(ctx, addr)
	if err != nil {
		return nil, err
	}
	defer conn.close()
	return conn.request(subject, body)
}

// A natsConn is a minimal NATS client.
type natsConn struct {
	conn        net.Conn
	r           *bufio.Reader
	cancelClose func() bool
	inbox       string
	buf         []byte
}

const natsInbox = "_INBOX.b"

// dialNATS connects and subscribes to a unique inbox for replies. The connection is closed when ctx
// is canceled.
func dialNATS(ctx context.Context, addr string) (*natsConn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	c := &natsConn{
		conn:        conn,
		r:           bufio.NewReader(conn),
		cancelClose: context.AfterFunc(ctx, func() { conn.Close() }),
	}
	_, port, _ := net.SplitHostPort(conn.LocalAddr().String())
	c.inbox = natsInbox + port
	_, err = fmt.Fprintf(conn, "%sSUB %s 1\r\n", natsConnect, c.inbox)
	if err := cmp.Or(err, c.ping()); err != nil {
		c.close()
		return nil, err
	}
	return c, nil
}

// ping returns once the server has processed everything that was written before.
func (c *natsConn) ping() error {
	if _, err := c.conn.Write([]byte("PING\r\n")); err != nil {
		return err
	}
	for {
		line, err := c.r.ReadString('\n')
		switch {
		case err != nil:
			return err
		case strings.HasPrefix(line, "PONG"):
			return nil
		case strings.HasPrefix(line, "-ERR"):
			return fmt.Errorf("nats-server: %s", line)
		}
	}
}

func (c *natsConn) close() {
	c.cancelClose()
	c.conn.Close()
}

// request publishes body and returns the JSON reply. It fails if the reply has an "error" field.
func (c *natsConn) request(subject string, body []byte) ([]byte, error) {
	c.buf = fmt.Appendf(c.buf[:0], "PUB %s %s %d\r\n%s\r\n", subject, c.inbox, len(body), body)
	if _, err := c.conn.Write(c.buf); err != nil {
		return nil, err
	}
	for {
		line, err := c.r.ReadString('\n')
		if err != nil {
			return nil, err
		}
		fields := strings.Fields(line)
		switch {
		case strings.HasPrefix(line, "PING"):
			if _, err := c.conn.Write([]byte("PONG\r\n")); err != nil {
				return nil, err
			}
		// The line is "MSG <subject> <subscription ID> <payload length>".
		case len(fields) == 4 && fields[0] == "MSG":
			return c.readPayload(fields[3])
		case strings.HasPrefix(line, "MSG"), strings.HasPrefix(line, "-ERR"):
			return nil, fmt.Errorf("nats-server: %s", line)
		}
	}
}

// readPayload reads the payload of a MSG, which has the given length and is followed by \r\n. It
// fails unless the payload is JSON without an "error" field.
func (c *natsConn) readPayload(length string) ([]byte, error) {
	n, err := strconv.Atoi(length)
	if err != nil || n < 0 {
		return nil, fmt.Errorf("nats-server: invalid message length %q", length)
	}
	c.buf = append(c.buf[:0], make([]byte, n+2)...)
	if _, err := io.ReadFull(c.r, c.buf); err != nil {
		return nil, err
	}
	var response struct{ Error any }
	if err := json.Unmarshal(c.buf[:n], &response); err != nil || response.Error != nil {
		return nil, fmt.Errorf("nats-server: %s", c.buf)
	}
	return c.buf[:n], nil
}

// A natsPublisher pipelines its messages, because NATS core sends no acknowledgments.
type natsPublisher struct {
	conn    *natsConn
	subject string
	buf     []byte
}

func (p *natsPublisher) publish(first, n int) error {
	p.buf = p.buf[:0]
	for i := first; i < first+n; i++ {
		p.buf = fmt.Appendf(p.buf, "PUB %s %d\r\n", p.subject, load.MessageBytes)
		p.buf = append(load.AppendMessage(p.buf, i), "\r\n"...)
	}
	_, err := p.conn.conn.Write(p.buf)
	return err
}

// close pings the server and reads up to the response before it closes the connection. The server
// sends pings of its own, and closing a TCP connection that has unread data resets it. The server
// would then lose the messages that it has not read yet.
func (p *natsPublisher) close() {
	p.conn.ping() // if this fails, the check reports missing messages
	p.conn.close()
}

// A jetStreamPublisher waits for the acknowledgment of each message.
type jetStreamPublisher struct {
	conn    *natsConn
	subject string
	message []byte
}

func (p *jetStreamPublisher) publish(first, n int) error {
	for i := first; i < first+n; i++ {
		p.message = load.AppendMessage(p.message[:0], i)
		if _, err := p.conn.request(p.subject, p.message); err != nil {
			return err
		}
	}
	return nil
}

func (p *jetStreamPublisher) close() { p.conn.close() }
