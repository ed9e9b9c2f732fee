package network

import (
	"container/heap"
	"encoding/json"
	"fmt"

	"dongne/maelstrom/raw"
)

// initState says from whom an endpoint is given messages. The others' wait.
//
// A node's grows while it starts: first it is sent init, and nothing else. Once it listens it hears services and other nodes, which it
// may ask before it answers: so it can under Jepsen's Maelstrom, which starts the services first (src/maelstrom/db.clj), and the official
// Go library answers init only when the node's own handler of it has returned. When it has answered it hears clients too.
type initState uint8

const (
	stateReady        initState = iota // a client, a service, a node that has answered init
	stateInitializing                  // services and nodes
	stateStarting                      // a node that has just been sent init
	stateStopped                       // a node that has ended
)

// Start gives a node that will be sent init a queue, empty even if it had one before.
func (n *Network) Start(name string) { n.endpoints[name] = &endpoint{state: stateStarting} }

// Listen says that a node has read init, and is ready for more.
func (n *Network) Listen(name string) {
	if e := n.endpoints[name]; e.state == stateStarting {
		e.state = stateInitializing
	}
}

// Started says that a node has answered init.
func (n *Network) Started(name string) {
	e := n.endpoints[name]
	for _, m := range e.heldRequests {
		heap.Push(&e.queue, m)
	}
	e.state, e.heldRequests = stateReady, nil
}

// Stop says that a node has ended. What it is sent waits in vain: Start begins anew.
func (n *Network) Stop(name string) { n.endpoints[name].state = stateStopped }

// Ready says whether a node has answered init, and has not ended since.
func (n *Network) Ready(name string) bool { return n.endpoints[name].state == stateReady }

const initID = 1 // the msg_id of init

// Init returns what a node is told first, by a client of its own.
func Init(client, node string, nodes []string) Message {
	return Message{Src: client, Dest: node, Body: raw.Append(nil, map[string]any{"type": "init", "msg_id": initID, "node_id": node, "node_ids": nodes})}
}

// CheckInitReply reads what that client is told: whether it is the answer to init, and if that is none which lets the node begin, why.
func CheckInitReply(body json.RawMessage) (isReply bool, err error) {
	head, _, err := ParseBody(body)
	refersToInit := head.InReplyTo != nil && *head.InReplyTo == initID
	switch {
	case err != nil:
		return true, fmt.Errorf("it replied to init with %.300s: %w", body, err)
	case !refersToInit && head.Type == "init_ok":
		return true, fmt.Errorf("it replied to init with %.300s: "+
			"\"in_reply_to\" must be %d, the \"msg_id\" of init", body, initID)
	case !refersToInit:
		return false, nil
	case head.Type != "init_ok":
		return true, fmt.Errorf("it replied to init with %.300s instead of init_ok", body)
	}
	return true, nil
}
