package explain

import (
	"slices"
	"time"

	"dongne/full/maelstrom/edn"
	"dongne/full/maelstrom/history"
	"dongne/full/maelstrom/rawjson"
)

// These are the names of the built-in key-value stores. Package network implements them, and
// defines which results each one is allowed to return.
const (
	seqKV = "seq-kv"
	lwwKV = "lww-kv"
	linKV = "lin-kv"
)

func isStore(name string) bool { return name == seqKV || name == lwwKV || name == linKV }

// A register is one key of a store.
type register struct {
	store, key string // key is JSON
	writes     []write
	views      map[string][]view // by node, in order
}

// String describes the register, for example as `key "sum" in seq-kv`.
func (r *register) String() string { return "key " + r.key + " in " + r.store }

// An exchange is a request to a store and its reply.
type exchange struct {
	request, reply int           // the events in which they were sent
	at             time.Duration // when the reply was sent
}

// A write is a write or cas that the store applied.
type write struct {
	exchange
	value string // JSON
	node  string
	cas   bool
	from  string // the value that a cas expected
}

// A writeRef locates a write in its register.
type writeRef struct {
	register *register
	index    int
}

// A view is a value of a register that a node learned, by reading or writing it.
type view struct {
	exchange
	value  string // JSON; empty if the key did not exist
	kind   string // the type of the request: read, write or cas
	latest int    // index of the register's latest write at that time, or -1
}

// replayStores reconstructs what the nodes wrote to the stores and what they read.
func (j *journal) replayStores() {
	byKey := map[[2]string]*register{}
	pending := map[[3]string]*history.Event{} // requests by store, node and msg_id
	for i := range j.events {
		e := &j.events[i]
		switch {
		case e.Received && isStore(e.Dest):
			pending[[3]string{e.Dest, e.Src, bodyField(e, "msg_id")}] = e
		case !e.Received && isStore(e.Src):
			id := [3]string{e.Src, e.Dest, bodyField(e, "in_reply_to")}
			request := pending[id]
			if request == nil {
				continue
			}
			delete(pending, id)
			key := [2]string{e.Src, bodyField(request, "key")}
			if byKey[key] == nil {
				byKey[key] = &register{store: key[0], key: key[1], views: map[string][]view{}}
				j.registers = append(j.registers, byKey[key])
			}
			j.recordReply(byKey[key], request, i)
		}
	}
	j.writesByRequest = map[int]writeRef{}
	for _, r := range j.registers {
		for i, w := range r.writes {
			j.writesByRequest[w.request] = writeRef{r, i}
		}
	}
}

const codeKeyDoesNotExist = "20"

// recordReply adds a store's reply, and the request that caused it, to a register.
func (j *journal) recordReply(r *register, request *history.Event, event int) {
	reply := &j.events[event]
	v := view{exchange: exchange{request: j.sendEvent(request), reply: event, at: reply.Time}}
	v.kind, _ = rawjson.Text(rawjson.Get(request.Body, "type"))
	switch kind := typeOf(reply); {
	case kind == `"read_ok"`:
		v.value = bodyField(reply, "value")
	case v.kind == "read" && bodyField(reply, "code") == codeKeyDoesNotExist:
	case kind == `"cas_ok"`:
		from := bodyField(request, "from")
		v.value = bodyField(request, "to")
		if !sameJSON(from, v.value) { // a cas that changes nothing is a read
			w := write{exchange: v.exchange, value: v.value, node: reply.Dest, cas: true, from: from}
			r.writes = append(r.writes, w)
		}
	case kind == `"write_ok"`:
		v.value = bodyField(request, "value")
		r.writes = append(r.writes, write{exchange: v.exchange, value: v.value, node: reply.Dest})
	default:
		return
	}
	if _, arrived := j.receiveEvent(reply); arrived {
		v.latest = len(r.writes) - 1
		r.views[reply.Dest] = append(r.views[reply.Dest], v)
	}
}

// viewsUntil returns a node's views from the start of the run up to and including the given time.
func (r *register) viewsUntil(node string, at time.Duration) []view {
	views := r.views[node]
	end, _ := slices.BinarySearchFunc(views, at, func(v view, at time.Duration) int {
		if v.at <= at {
			return -1
		}
		return 1
	})
	return views[:end]
}

// lastView returns a node's last view at or before the given time, if it has one.
func (r *register) lastView(node string, at time.Duration) (view, bool) {
	views := r.viewsUntil(node, at)
	if len(views) == 0 {
		return view{}, false
	}
	return views[len(views)-1], true
}

// latestWrite returns the index of the last write at or before the given time, or -1.
func (r *register) latestWrite(at time.Duration) int {
	for i, w := range slices.Backward(r.writes) {
		if w.at <= at {
			return i
		}
	}
	return -1
}

// isStale reports whether the store certainly had a different value at the moment when it returned
// the view. It ignores a write that repeats an earlier value. seq-kv is allowed to apply such a
// write to a past state, so the write might not have changed the current value.
func (r *register) isStale(v view) bool {
	for i := v.latest; i >= 0 && r.store != linKV; i-- {
		value := r.writes[i].value
		if sameJSON(value, v.value) {
			return false
		}
		if !slices.ContainsFunc(r.writes[:i], func(w write) bool { return w.value == value }) {
			return true
		}
	}
	return false
}

// sameJSON reports whether two JSON texts have the same value. An empty text equals only itself.
func sameJSON(a, b string) bool {
	return a == b || a != "" && b != "" && edn.Canonical([]byte(a)) == edn.Canonical([]byte(b))
}
