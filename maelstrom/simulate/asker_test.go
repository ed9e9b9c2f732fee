//go:build system

package simulate

import (
	"encoding/json"
	"time"

	"dongne/maelstrom/node"
	"dongne/maelstrom/raw"
)

// asker is a program that answers each request when a service has told it enough. next returns what is asked next, or the answer;
// heard is what the service said last, nil at the beginning.
func asker(service string, next func(request, heard members) (question, answer members)) node.Spec {
	return node.Spec{Name: "asker", New: func(node.Start) (node.Program, error) {
		return &asking{service: service, next: next, waiting: map[any]client{}}, nil
	}}
}

type asking struct {
	node.Outbox
	service string
	next    func(request, heard members) (question, answer members)
	waiting map[any]client // by msg_id of the question
	last    float64        // msg_id, as JSON has it
}

type client struct {
	name    string
	request members
}

func (a *asking) Receive(_ time.Duration, src string, body json.RawMessage) {
	heard := raw.Unmarshal[members](body)
	c := client{src, heard}
	if src == a.service {
		c = a.waiting[heard["in_reply_to"]]
	} else {
		heard = nil
	}
	question, answer := a.next(c.request, heard)
	if answer != nil {
		answer["in_reply_to"] = c.request["msg_id"]
		a.Send(c.name, answer)
		return
	}
	a.last++
	question["msg_id"], a.waiting[a.last] = a.last, c
	a.Send(a.service, question)
}

// storing writes what it is to echo into a store, reads it until it is there, and answers with that.
func storing(store string) node.Spec {
	return asker(store, func(request, heard members) (question, answer members) {
		echo := request["echo"]
		switch {
		case heard == nil:
			return members{"type": "write", "key": echo, "value": echo}, nil
		case heard["type"] == "read_ok":
			return nil, members{"type": "echo_ok", "echo": heard["value"]}
		}
		return members{"type": "read", "key": echo}, nil
	})
}

// stamping takes the timestamps of lin-tso for unique ids.
func stamping() node.Spec {
	return asker("lin-tso", func(_, heard members) (question, answer members) {
		if heard == nil {
			return members{"type": "ts"}, nil
		}
		return nil, members{"type": "generate_ok", "id": heard["ts"]}
	})
}
