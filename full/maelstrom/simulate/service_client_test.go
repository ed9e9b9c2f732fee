//go:build system

package simulate

import (
	"encoding/json"
	"time"

	"dongne/full/maelstrom/node"
	"dongne/full/maelstrom/rawjson"
)

// serviceClientSpec returns a program that handles each client request with a series of queries to
// a service. The function next gets the client's request and the service's latest response, which
// is nil at first. It returns either the next query or the reply to the client.
func serviceClientSpec(
	service string, next func(request, response jsonObject) (query, reply jsonObject),
) node.Spec {
	return node.Spec{Name: "service client", New: func(node.Start) (node.Program, error) {
		return &serviceClient{service: service, next: next, waiting: map[any]client{}}, nil
	}}
}

type serviceClient struct {
	node.Outbox
	service string
	next    func(request, response jsonObject) (query, reply jsonObject)
	waiting map[any]client // by the msg_id of the query
	lastID  float64        // a float64, because in_reply_to is decoded as one
}

type client struct {
	name    string
	request jsonObject
}

func (a *serviceClient) Receive(_ time.Duration, src string, body json.RawMessage) {
	// The message is either a client's new request, or the service's response to a query for a
	// waiting client.
	response := rawjson.Unmarshal[jsonObject](body)
	c := client{src, response}
	if src == a.service {
		c = a.waiting[response["in_reply_to"]]
	} else {
		response = nil
	}
	query, reply := a.next(c.request, response)
	if reply != nil {
		reply["in_reply_to"] = c.request["msg_id"]
		a.Send(c.name, reply)
		return
	}
	a.lastID++
	query["msg_id"] = a.lastID
	a.waiting[a.lastID] = c
	a.Send(a.service, query)
}

// echoViaStore returns an echo program that writes the text to a store, reads until the value
// appears, and replies with it.
func echoViaStore(store string) node.Spec {
	return serviceClientSpec(store, func(request, response jsonObject) (query, reply jsonObject) {
		echo := request["echo"]
		switch {
		case response == nil:
			return jsonObject{"type": "write", "key": echo, "value": echo}, nil
		case response["type"] == "read_ok":
			return nil, jsonObject{"type": "echo_ok", "echo": response["value"]}
		}
		return jsonObject{"type": "read", "key": echo}, nil
	})
}

// idsFromTSO returns a program that uses lin-tso's timestamps as unique IDs.
func idsFromTSO() node.Spec {
	return serviceClientSpec("lin-tso", func(_, response jsonObject) (query, reply jsonObject) {
		if response == nil {
			return jsonObject{"type": "ts"}, nil
		}
		return nil, jsonObject{"type": "generate_ok", "id": response["ts"]}
	})
}
