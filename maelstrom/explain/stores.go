package explain

import (
	"slices"
	"time"

	"dongne/maelstrom/edn"
	"dongne/maelstrom/history"
	"dongne/maelstrom/raw"
)

// stores are the services that keep values, with what they may show: package network has the rules.
var stores = []string{"seq-kv", "lww-kv", "lin-kv"}

// A register is one key of a store.
type register struct {
	store, key string
	writes     []write
	known      map[string][]glance // by node
}

// A write is a value that a node stored.
type write struct {
	value string // JSON
	by    string
	at    time.Duration
	asked int // event of the request
	event int // and of the answer
	knew  int // index of what the node had been shown last; -1: nothing
	cas   bool
}

// wrote is a write's place.
type wrote struct {
	*register
	index int
}

// A glance is what a node was shown of a register, or has just written there.
type glance struct {
	value  string // JSON; "": there was none
	at     time.Duration
	event  int // of the answer
	asked  int // and of the request
	newest int // index of the last write then; -1: none
	kind   string
}

// allRegisters returns the same each time.
func (j *journal) allRegisters() []*register {
	if j.wrote == nil {
		j.stores, j.wrote = j.registers(), map[int]wrote{}
		for _, r := range j.stores {
			for i, w := range r.writes {
				j.wrote[w.asked] = wrote{r, i}
			}
		}
	}
	return j.stores
}

// registers follows what the nodes wrote to the stores, and were shown.
func (j *journal) registers() []*register {
	var all []*register
	at := map[[2]string]*register{}
	open := map[[3]string]*history.Event{} // requests, by store, node and msg_id
	for i := range j.events {
		e := &j.events[i]
		switch {
		case e.Received && slices.Contains(stores, e.Dest):
			open[[3]string{e.Dest, e.Src, field(e, "msg_id")}] = e
		case !e.Received && slices.Contains(stores, e.Src):
			id := [3]string{e.Src, e.Dest, field(e, "in_reply_to")}
			request := open[id]
			if request == nil {
				continue
			}
			delete(open, id)
			key := field(request, "key")
			r := at[[2]string{e.Src, key}]
			if r == nil {
				r = &register{store: e.Src, key: key, known: map[string][]glance{}}
				at[[2]string{e.Src, key}], all = r, append(all, r)
			}
			r.record(j.sentIn(request), request, i, e)
		}
	}
	return all
}

// field returns a member of a message's body as JSON, or "" if there is none.
func field(e *history.Event, name string) string { return string(raw.Get(e.Body, name)) }

const noSuchKey = "20"

// record notes a store's reply e to a request. asked and i are the indexes of their events.
func (r *register) record(asked int, request *history.Event, i int, e *history.Event) {
	known := r.known[e.Dest]
	g := glance{value: field(e, "value"), at: e.Time, event: i, asked: asked, newest: len(r.writes) - 1}
	g.kind, _ = raw.Text(raw.Get(request.Body, "type"))
	kind, _ := raw.Text(raw.Get(e.Body, "type"))
	switch {
	case kind == "read_ok", kind == "error" && field(e, "code") == noSuchKey && g.kind == "read":
	case kind == "cas_ok" && same(field(request, "from"), field(request, "to")):
		g.value = field(request, "to") // it changed nothing, so it counts as a read
	case kind == "cas_ok", kind == "write_ok":
		w := write{field(request, "value"), e.Dest, e.Time, asked, i, len(known) - 1, kind == "cas_ok"}
		if w.cas {
			w.value = field(request, "to")
		}
		r.writes = append(r.writes, w)
		g.value, g.newest = w.value, len(r.writes)-1
	default:
		return
	}
	r.known[e.Dest] = append(known, g)
}

// lastKnown returns what a node knew of the register at a time.
func (r *register) lastKnown(node string, at time.Duration) (g glance, some bool) {
	for _, g := range slices.Backward(r.known[node]) {
		if g.at <= at {
			return g, true
		}
	}
	return glance{}, false
}

// newest returns the index of the last write before a time; -1: there was none.
func (r *register) newest(at time.Duration) int {
	for i, w := range slices.Backward(r.writes) {
		if w.at <= at {
			return i
		}
	}
	return -1
}

// same reports whether two JSON texts mean the same. An empty text, a missing value, equals only itself.
func same(a, b string) bool {
	return a == b || a != "" && b != "" && edn.Canonical([]byte(a)) == edn.Canonical([]byte(b))
}
