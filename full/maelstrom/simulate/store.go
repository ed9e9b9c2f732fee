package simulate

import (
	"fmt"

	"dongne/full/maelstrom/network"
	"dongne/full/maelstrom/rawjson"
)

// badReplies are the replies of a faulty store. Each key is the kind of fault, a space, and the
// request's type as a JSON string. The %s stands for the request's msg_id. Error code 11 means
// "temporarily unavailable", and 22 means "precondition failed".
//
// Upstream Maelstrom's stores never have these faults. So only the command maelstrom check injects
// them, and it uses at most one of the two kinds in a run.
var badReplies = map[string]string{
	`reject "cas"`:  `{"type":"error","code":11,"in_reply_to":%s}`,
	`damage "read"`: `{"type":"read_ok","value":"AAAA","in_reply_to":%s}`,
	// The store applies the compare-and-set but reports a conflict, as if a proxy had sent the
	// request twice. The node must then read the key, which gives the store a chance to return a
	// damaged value.
	`damage "cas"`: `{"type":"error","code":22,"in_reply_to":%s}`,
}

// intercept returns the message to deliver. That is normally m itself. While the store is faulty,
// it is sometimes a bad reply to m instead.
func (w *world) intercept(m network.Message) network.Message {
	f := w.storeFault
	if f == nil {
		return m
	}
	format := badReplies[f.Kind+" "+string(rawjson.Get(m.Body, "type"))]
	if format == "" || w.replyRand.Float64() >= f.Probability {
		return m
	}
	if f.Kind == "damage" {
		w.hosts[m.Src].damaged = true
		w.transmit(m)
	}
	body := fmt.Appendf(nil, format, rawjson.Get(m.Body, "msg_id"))
	reply := network.Message{Src: m.Dest, Dest: m.Src, Body: body}
	w.recordSent(&reply)
	return reply
}

// repairStore ends the store's fault. It then restarts the nodes that have received a damaged
// value, as an operator would.
func (w *world) repairStore() {
	w.storeFault = nil
	for _, name := range w.Nodes {
		if h := w.hosts[name]; h.damaged {
			h.damaged = false
			h.kill()
			h.start()
		}
	}
}
