package node

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net/http"
	"time"

	"dongne/full/chat/room"
	"dongne/full/chat/stream"
	"dongne/full/internal/gossip"
	"dongne/full/internal/serve"
	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sse"
)

const (
	// MaxStreamsPerUser is the number of streams that a user may have open on one node.
	MaxStreamsPerUser = 20
	// maxStreams is the number of streams that a node serves in total.
	maxStreams = 50_000

	// maxReplayRecords and maxReplayBytes limit the replay at the start of a resumed stream. A
	// client that has missed more receives a reset event, and must fetch everything again.
	maxReplayRecords = 20_000
	maxReplayBytes   = 4 << 20

	// catchUpTimeout is how long a request waits for entries that its client saw on another node.
	catchUpTimeout = 5 * time.Second

	// Clients are instructed to reconnect after minRetryDelay plus a random delay of up to
	// retryJitter, so that they do not all reconnect at the same time.
	minRetryDelay = 500 * time.Millisecond
	retryJitter   = 1500 * time.Millisecond
)

var (
	// ErrTooManyStreams means that the user already has MaxStreamsPerUser open streams.
	ErrTooManyStreams = fmt.Errorf("a user can have at most %d open streams", MaxStreamsPerUser)
	// ErrInvalidPosition means that a stream position cannot be parsed.
	ErrInvalidPosition = errors.New("invalid stream position")
)

var streamConfig = stream.Config{
	MaxStreams:    maxStreams,
	ShutdownFrame: sse.Append(nil, "", "bye", []byte(`{}`)),
}

// topicAll is the topic to which every stream is subscribed.
const topicAll stream.Topic = "*"

// roomTopic returns the topic to which the streams of a room's members are subscribed.
func roomTopic(id room.ID) stream.Topic { return stream.Topic(id.String()) }

// A subscriber is one of a user's streams.
type subscriber struct {
	user    string
	conn    *stream.Conn // nil until subscribe is called
	unwatch func()       // stops watching the caller's token; nil until watchToken is called
}

// Stream starts a Server-Sent Events stream of all updates for a user. It resumes after
// lastPosition, or starts at the current position if lastPosition is "". Stream takes over the
// connection and returns as soon as the stream is running. It fails if the position is invalid, if
// a limit on streams is reached, or if the node is shutting down.
func (n *Node) Stream(w http.ResponseWriter, r *http.Request, user, lastPosition string) error {
	at, err := parseCursor(lastPosition)
	if err != nil {
		return err
	}
	s := &subscriber{user: user}
	if err := n.addSubscriber(s); err != nil {
		return err
	}
	n.catchUp(r.Context(), at.seen)
	var unseen *backlog
	if lastPosition != "" {
		unseen, err = n.findBacklog(r.Context(), user, 0, at)
		if err == nil {
			err = n.journal.cache.buildPermits.acquire(r.Context())
		}
		if err != nil {
			n.removeSubscriber(s)
			return err
		}
		defer n.journal.cache.buildPermits.release()
	}
	conn, err := n.hub.Accept(w, r, func(*stream.Conn) { n.removeSubscriber(s) })
	if err != nil {
		n.removeSubscriber(s)
		return translateAcceptError(err)
	}
	n.watchToken(r, s, conn)
	var preamble [][]byte
	start, err := n.subscribe(s, conn, at, unseen)
	if err == nil {
		preamble, err = n.buildPreamble(user, start, serve.IsEventSource(r))
	}
	if err != nil { // the client reconnects from the same position, so it misses nothing
		n.logStreamError(err)
		conn.End(nil)
	}
	conn.Uncork(preamble...)
	n.markOnline(user)
	return nil
}

// logStreamError logs a failure to read a message that a stream needs.
func (n *Node) logStreamError(err error) {
	n.config.Logger.Error("cannot read a log entry for a stream", "err", err)
}

// watchToken closes a stream when the caller's token expires or is revoked. The client then has to
// reconnect with a valid token.
func (n *Node) watchToken(r *http.Request, s *subscriber, conn *stream.Conn) {
	unwatch := serve.AfterTokenInvalid(r, func() { conn.End(streamConfig.ShutdownFrame) })
	n.mu.Lock()
	_, isOpen := n.streams[s.user][s]
	if isOpen {
		s.unwatch = unwatch
	}
	n.mu.Unlock()
	if !isOpen {
		unwatch()
	}
}

// translateAcceptError converts an error from Hub.Accept to one that package api recognizes.
func translateAcceptError(err error) error {
	switch err {
	case stream.ErrFull:
		return fmt.Errorf("%w: %v", notApplied(sharedlog.ErrBusy), err)
	case stream.ErrClosed:
		return fmt.Errorf("%w: %v", notApplied(sharedlog.ErrClosed), err)
	case stream.ErrMethod:
		return fmt.Errorf("%w: %v", ErrInvalidQuery, err)
	}
	return err
}

// addSubscriber registers a stream. It returns ErrTooManyStreams if the user is at the limit.
func (n *Node) addSubscriber(s *subscriber) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	streams := n.streams[s.user]
	if len(streams) >= MaxStreamsPerUser {
		return ErrTooManyStreams
	}
	if streams == nil {
		streams = make(map[*subscriber]struct{})
		n.streams[s.user] = streams
	}
	streams[s] = struct{}{}
	return nil
}

// removeSubscriber unregisters a stream that has closed or failed to start.
func (n *Node) removeSubscriber(s *subscriber) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if s.unwatch != nil {
		s.unwatch()
	}
	streams := n.streams[s.user]
	delete(streams, s)
	if len(streams) == 0 {
		delete(n.streams, s.user)
		n.presence.markDisconnected(s.user, n.config.Now())
	}
}

// subscribe subscribes a stream to the user's rooms, and returns a description of the entries that
// the stream has missed. It does both under one lock, so every entry is either replayed or
// delivered live. unseen is nil if the client sent no position. subscribe fails if the history is
// damaged.
func (n *Node) subscribe(
	s *subscriber, conn *stream.Conn, at cursor, unseen *backlog,
) (resumePoint, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	from := resumePoint{cursor: at, nodePosition: n.position.text, fresh: unseen == nil}
	if _, isOpen := n.streams[s.user][s]; !isOpen {
		return from, nil
	}
	err := n.guard(func() error {
		if unseen != nil {
			n.extendBacklog(unseen, math.MaxInt)
			from.missed, from.reset = unseen.missed, unseen.reset
		}
		return nil
	})
	if err != nil {
		return from, err
	}
	s.conn = conn
	topics := []stream.Topic{topicAll}
	for _, id := range n.state.RoomIDs(s.user) {
		topics = append(topics, roomTopic(id))
	}
	n.hub.Subscribe(conn, topics...)
	return from, nil
}

// catchUp waits until this node has all entries that a client saw on another node. They normally
// arrive quickly. During a network partition, catchUp gives up after catchUpTimeout, and the client
// has to fetch everything again.
func (n *Node) catchUp(ctx context.Context, seen gossip.Vector) {
	ctx, cancel := context.WithTimeout(ctx, catchUpTimeout)
	defer cancel()
	n.mu.Lock()
	defer n.mu.Unlock()
	n.catchingUp++
	defer func() { n.catchingUp-- }()
	for ctx.Err() == nil && n.canCatchUp(seen) && !n.journal.have.Covers(seen) {
		n.awaitSlot(ctx)
	}
}

// awaitSlot waits until the next slot is applied or ctx is done. The caller must hold n.mu, which
// is released during the wait.
func (n *Node) awaitSlot(ctx context.Context) {
	if n.slotApplied == nil {
		n.slotApplied = make(chan struct{})
	}
	applied := n.slotApplied
	n.mu.Unlock()
	select {
	case <-applied:
	case <-ctx.Done():
	}
	n.mu.Lock()
}

// canCatchUp reports whether every entry that a vector covers is on this node or can still reach
// it. The caller must hold n.mu.
func (n *Node) canCatchUp(seen gossip.Vector) bool {
	for o, seq := range seen {
		if seq > n.journal.have[o] && !n.log.mayLag(o) {
			return false
		}
	}
	return true
}
