package network

import (
	"container/heap"
	"encoding/json"
	"fmt"

	"dongne/full/maelstrom/rawjson"
)

// An initState determines which messages an endpoint receives. Other messages wait in its queue. An
// endpoint in stateStarting or stateStopped receives nothing from its queue. The code compares
// states, so the order of the constants matters.
//
// A starting node first receives only init. Once it is listening, it also receives messages from
// services and other nodes, so it can send requests before it replies to init. Programs are allowed
// to rely on that, because it works in upstream too. Upstream starts the services first
// (src/maelstrom/db.clj), and the official Go library sends init_ok only after the node's own init
// handler has returned. After init_ok, the node also receives client requests.
type initState uint8

const (
	stateReady        initState = iota // a client, a service, or a node that has replied to init
	stateInitializing                  // a node that receives only from services and other nodes
	stateStarting                      // a node that has only been sent init
	stateStopped                       // a node that has exited or was killed
)

// Start adds the endpoint of a node that is about to be sent init. Messages that were queued for
// its previous process are discarded.
func (n *Network) Start(name string) { n.endpoints[name] = &endpoint{state: stateStarting} }

// Listen records that a node has read init, and may receive messages from services and nodes.
func (n *Network) Listen(name string) {
	if e := n.endpoints[name]; e.state == stateStarting {
		e.state = stateInitializing
	}
}

// Started records that a node has replied to init, and releases the client requests that were held
// for it.
func (n *Network) Started(name string) {
	e := n.endpoints[name]
	for _, m := range e.heldRequests {
		heap.Push(&e.queue, m)
	}
	e.state, e.heldRequests = stateReady, nil
}

// Stop records that a node's process has exited. Later messages to the node are queued but never
// delivered, because Start discards them when the node restarts.
func (n *Network) Stop(name string) { n.endpoints[name].state = stateStopped }

// Ready reports whether a node has replied to init and is still running.
func (n *Network) Ready(name string) bool { return n.endpoints[name].state == stateReady }

const initID = 1 // the msg_id of init

// Init returns the init message for a node. Each node gets it from a separate client.
func Init(client, node string, nodes []string) Message {
	return Message{
		Src:  client,
		Dest: node,
		Body: rawjson.Append(nil, map[string]any{
			"type":     "init",
			"msg_id":   initID,
			"node_id":  node,
			"node_ids": nodes,
		}),
	}
}

// CheckInitReply inspects a message to the client that sent init. It reports whether the message is
// the reply to init, and returns an error if that reply is not a valid init_ok.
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
