// Package network is the simulated network between real processes. It has queues, latencies,
// partitions, a journal of sent and received messages, and the built-in services (service.go). It
// does no I/O and has no clock. Its caller, the driver, passes in the time and collects the
// messages that are due.
//
// It delays and drops messages as Jepsen's Maelstrom does (src/maelstrom/net.clj). Comments in this
// package call that program "upstream". Each receiver handles one message at a time: it picks the
// message with the earliest deadline, and waits until that deadline. The network checks for a
// partition when this wait starts. This has two consequences. The wait for one message can delay
// the next message. And a message that was sent during a partition is delivered if it is still
// queued when the partition heals.
package network

import (
	"bytes"
	"container/heap"
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"dongne/full/maelstrom/history"
	"dongne/full/maelstrom/rawjson"
)

// Never is a time later than any other. It means that nothing is scheduled.
const Never = time.Duration(math.MaxInt64)

// A Distribution describes how latencies vary around their mean.
type Distribution string

// These are the distributions. A Constant latency is always the mean. A Uniform latency is at least
// 0 and less than twice the mean. An Exponential latency has no upper limit.
const (
	Constant    Distribution = "constant"
	Uniform     Distribution = "uniform"
	Exponential Distribution = "exponential"
)

// Draw returns a random latency, in whole milliseconds.
func (d Distribution) Draw(mean time.Duration, rng *rand.Rand) time.Duration {
	switch d {
	case Uniform:
		return time.Duration(rng.Int64N(max(1, 2*mean.Milliseconds()))) * time.Millisecond
	case Exponential:
		return time.Duration(rng.ExpFloat64()*float64(mean.Milliseconds())) * time.Millisecond
	}
	return mean.Truncate(time.Millisecond)
}

// A Network holds the messages in transit between endpoints. It is not safe for concurrent use.
type Network struct {
	AckLoss     float64             // the probability that a store's cas_ok or write_ok is dropped
	StoreLosses history.StoreLosses // counts the losses from both AckLoss and partitions

	meanLatency  time.Duration
	distribution Distribution
	rng          *rand.Rand
	nextID       int64
	endpoints    map[string]*endpoint
	clients      Clients
	blocked      map[string]map[string]bool // for each receiver, the senders whose messages are dropped
	journal      history.Journal
	recentLag    time.Duration // the worst lag since the last call of Lag
	lagStats     history.Lag
}

// An endpoint is the receiving side of a node, client or service.
type endpoint struct {
	queue   queue
	current *queuedMessage // the message that the endpoint is waiting for, if any
	// readyAt is the earliest time at which the current message could be taken. That is the latest
	// of its due time, the start of the wait, and the time passed to RecordBusy.
	readyAt time.Duration

	state        initState
	heldRequests []queuedMessage // client requests that wait until the node has replied to init
}

type queuedMessage struct {
	Message
	due time.Duration
}

// timerLag is how late a timer can fire even on an idle machine, because Go rounds timers to
// milliseconds (netpoll in runtime/netpoll_epoll.go).
const timerLag = 2 * time.Millisecond

// New returns a network without endpoints.
func New(mean time.Duration, distribution Distribution, rng *rand.Rand) *Network {
	return &Network{
		meanLatency:  mean,
		distribution: distribution,
		rng:          rng,
		endpoints:    map[string]*endpoint{},
		clients:      Clients{},
		lagStats:     history.Lag{Allowed: max(mean/10, timerLag)},
	}
}

// Open adds an endpoint. If it already exists, its queued messages are discarded.
func (n *Network) Open(name string) {
	n.endpoints[name] = &endpoint{}
	if history.IsClient(name) {
		n.clients.Open(name)
	}
}

// Close removes an endpoint.
func (n *Network) Close(name string) {
	delete(n.endpoints, name)
	if history.IsClient(name) {
		n.clients.Close(name)
	}
}

// Presence implements Directory.
func (n *Network) Presence(name string) Presence {
	if n.endpoints[name] != nil {
		return Present
	}
	return n.clients.Presence(name)
}

// HasRequested implements Directory.
func (n *Network) HasRequested(client string, request json.RawMessage) bool {
	return n.clients.HasRequested(client, request)
}

func unknownEndpointError(name string) error {
	return fmt.Errorf("there is no %q in the network", name)
}

// Send assigns an ID to a message, queues it for Take, and returns it. Messages to and from clients
// have no latency. It fails if the sender or the receiver is not in the network.
func (n *Network) Send(now time.Duration, m Message) (Message, error) {
	receiver := n.endpoints[m.Dest]
	if receiver == nil {
		return m, unknownEndpointError(m.Dest)
	}
	if n.endpoints[m.sender()] == nil {
		return m, unknownEndpointError(m.sender())
	}
	m.ID = n.nextID
	n.nextID++
	due := now
	if !m.involvesClient() {
		due += n.distribution.Draw(n.meanLatency, n.rng)
	}
	Record(&n.journal, now, &m, false)
	isRequest := history.IsClient(m.Src) && !history.IsClient(m.Dest)
	if isRequest && m.By == "" {
		n.clients.RecordRequest(&m)
	}
	if isRequest && receiver.state != stateReady {
		receiver.heldRequests = append(receiver.heldRequests, queuedMessage{m, due})
	} else {
		heap.Push(&receiver.queue, queuedMessage{m, due})
	}
	return m, nil
}

// SendDirect assigns an ID to a message that the driver delivers itself, bypassing the queue. It
// records the message as sent and received, and returns it.
func (n *Network) SendDirect(now time.Duration, m Message) Message {
	m.ID = n.nextID
	n.nextID++
	Record(&n.journal, now, &m, false)
	Record(&n.journal, now, &m, true)
	return m
}

// Take removes and returns an endpoint's next message. It returns false if no message is due.
func (n *Network) Take(now time.Duration, name string) (Message, bool) {
	e := n.endpoints[name]
	if e == nil || e.state >= stateStarting {
		return Message{}, false
	}
	n.selectNext(now, name, e)
	if e.current == nil || e.current.due > now {
		return Message{}, false
	}
	m := e.current.Message
	lag := now - e.readyAt
	n.RecordLag(lag)
	if !m.involvesClient() && lag > n.lagStats.Allowed {
		n.lagStats.Messages++
	}
	e.current = nil
	Record(&n.journal, now, &m, true)
	return m, true
}

// selectNext chooses the message that an endpoint waits for, unless it already has one. It drops
// the messages that a partition blocks, and the acknowledgments that AckLoss selects.
func (n *Network) selectNext(now time.Duration, name string, e *endpoint) {
	for e.current == nil && len(e.queue) > 0 {
		m := heap.Pop(&e.queue).(queuedMessage)
		lostAck := n.AckLoss > 0 && m.isStoreAck() && n.rng.Float64() < n.AckLoss
		if lostAck || n.blocked[name][m.sender()] {
			n.journal.Dropped++
			if m.isStoreAck() {
				n.StoreLosses.Acks++
			} else if slices.Contains(ServiceNames(), name) {
				n.StoreLosses.Requests++
			}
			continue
		}
		e.current, e.readyAt = &m, max(now, m.due)
	}
}

// isStoreAck reports whether m is a store's reply to a node's successful write or cas.
func (m *Message) isStoreAck() bool {
	if !slices.Contains(ServiceNames(), m.sender()) || m.involvesClient() {
		return false
	}
	head, _ := ParseHead(m.Body)
	return head.Type == "cas_ok" || head.Type == "write_ok"
}

// Due returns the time at which an endpoint's next message is due, or Never if there is no message.
// As a side effect, the endpoint starts to wait for that message.
func (n *Network) Due(now time.Duration, name string) time.Duration {
	if e := n.endpoints[name]; e != nil && e.state < stateStarting {
		n.selectNext(now, name, e)
		if e.current != nil {
			return e.current.due
		}
	}
	return Never
}

// Block replaces the partitions of the network. Each cut maps a receiver to the senders whose
// messages to it are dropped. Block(nil) heals the network.
func (n *Network) Block(cuts ...map[string][]string) {
	n.blocked = map[string]map[string]bool{}
	for _, cut := range cuts {
		for receiver, senders := range cut {
			if n.blocked[receiver] == nil {
				n.blocked[receiver] = map[string]bool{}
			}
			for _, s := range senders {
				n.blocked[receiver][s] = true
			}
		}
	}
}

// RecordLag records that the driver was late by the given duration, for example because a timer
// fired late.
func (n *Network) RecordLag(lag time.Duration) {
	n.recentLag = max(n.recentLag, lag)
	n.lagStats.Worst = max(n.lagStats.Worst, lag)
}

// RecordBusy records that an endpoint could take no message until the given time, for example
// because a node did not read its input. That delay is not the driver's, so it is no lag.
func (n *Network) RecordBusy(until time.Duration, name string) {
	if e := n.endpoints[name]; e != nil {
		e.readyAt = max(e.readyAt, until)
	}
}

// Lag returns the worst lag since the previous call of Lag. A lag is either a value passed to
// RecordLag, or the time that a deliverable message had to wait for the driver to call Take.
func (n *Network) Lag() time.Duration {
	lag := n.recentLag
	n.recentLag = 0
	return lag
}

// LagStats returns the lag statistics of the entire run. It does not set their Timeout field.
func (n *Network) LagStats() history.Lag { return n.lagStats }

// Journal returns the record of all messages so far.
func (n *Network) Journal() history.Journal { return n.journal }

// Record notes in a journal that a message was sent or received. It always counts the message. It
// also stores an event, unless the journal is full or the message is init or init_ok.
func Record(j *history.Journal, now time.Duration, m *Message, received bool) {
	counts := &j.Servers
	if m.involvesClient() {
		counts = &j.Clients
	}
	for _, c := range []*history.Count{&j.All, counts} {
		if received {
			c.Received++
		} else {
			c.Sent++
		}
	}
	if j.Truncated || len(j.Events) >= history.MaxEvents || j.Bodies+len(m.Body) > history.MaxBodyBytes {
		j.Truncated = true
		return
	}
	if m.involvesClient() && isInit(m.Body) {
		return
	}
	j.Bodies += len(m.Body)
	j.Events = append(j.Events, history.Event{
		Time:     now,
		ID:       m.ID,
		Received: received,
		Src:      m.Src,
		Dest:     m.Dest,
		Body:     rawjson.Compact(m.Body),
	})
}

// isInit reports whether a body has the type init or init_ok.
func isInit(body []byte) bool {
	// This check avoids parsing most messages. A body with a backslash must be parsed, because an
	// escape sequence could spell "init".
	if !bytes.Contains(body, []byte("init")) && bytes.IndexByte(body, '\\') < 0 {
		return false
	}
	head, _ := ParseHead(body)
	return head.Type == "init" || head.Type == "init_ok"
}

// A queue is a container/heap of messages, ordered by due time. Messages that are due at the same
// time are ordered by ID, which is the order in which they were sent.
type queue []queuedMessage

func (q queue) Len() int { return len(q) }
func (q queue) Less(i, j int) bool {
	return q[i].due < q[j].due || q[i].due == q[j].due && q[i].ID < q[j].ID
}
func (q queue) Swap(i, j int) { q[i], q[j] = q[j], q[i] }
func (q *queue) Push(x any)   { *q = append(*q, x.(queuedMessage)) }
func (q *queue) Pop() any {
	old := *q
	last := old[len(old)-1]
	old[len(old)-1] = queuedMessage{}
	*q = old[:len(old)-1]
	return last
}
