package gossip

import "slices"

// This file keeps entries in causal order. Each entry lists the entries that its writer had seen,
// and a receiver accepts it only after those. In chat, for example, a reply is never visible before
// the message that it responds to.

// Limits on the entries that wait for their dependencies.
const (
	maxHeldEntries = 512
	maxHeldBytes   = 4 << 20 // of payload
)

// positionBytes estimates the encoded size of an origin with a sequence number.
const positionBytes = 32

// newDeps returns the dependencies of our next entry: the accepted entries of other origins that
// our earlier entries do not list yet.
func (n *Node) newDeps() Vector {
	deps := Vector{}
	for origin, seq := range n.accepted {
		if origin != n.own && n.listedDeps[origin] < seq {
			deps[origin] = seq
		}
	}
	return deps
}

// canAccept reports whether e is the next entry of its origin, and all its dependencies have been
// accepted.
func (n *Node) canAccept(e Entry) bool {
	last, known := n.accepted[e.Origin]
	if e.Seq != last+1 {
		return false
	}
	hasDeps := n.accepted.Covers(e.Deps)
	return hasDeps && (known || len(n.accepted) < maxOrigins)
}

// heldEntries is a buffer of entries that arrived too early, oldest first.
type heldEntries struct {
	entries []heldEntry
	bytes   int
}

type heldEntry struct {
	Entry
	relay bool // it arrived in a message with Relay set
}

// holdBack buffers an entry that cannot be accepted yet. If the buffer is full, it drops the oldest
// entries, which anti-entropy will deliver again.
func (n *Node) holdBack(e Entry, relay bool) {
	h := &n.held
	isSame := func(held heldEntry) bool { return held.Origin == e.Origin && held.Seq == e.Seq }
	if slices.ContainsFunc(h.entries, isSame) {
		return
	}
	if len(e.Data) > maxHeldBytes || len(e.Deps) > maxOrigins {
		return
	}
	h.entries = append(h.entries, heldEntry{e, relay})
	h.bytes += len(e.Data)
	for len(h.entries) > maxHeldEntries || h.bytes > maxHeldBytes {
		h.bytes -= len(h.entries[0].Data)
		h.entries = slices.Delete(h.entries, 0, 1)
	}
}

// releaseHeld accepts the held entries whose dependencies are now satisfied. The argument lists the
// entries that have just been accepted, and releaseHeld returns it with the released entries
// appended.
func (n *Node) releaseHeld(accepted []Entry) []Entry {
	progress := len(accepted) > 0
	for progress {
		progress = false
		n.held.deleteFunc(n.hasAccepted)
		for _, held := range n.held.entries {
			if n.canAccept(held.Entry) {
				n.accept(held.Entry, n.forwardingFor(held.relay))
				accepted = append(accepted, held.Entry)
				progress = true
			}
		}
	}
	return accepted
}

func (h *heldEntries) deleteFunc(del func(Entry) bool) {
	h.entries = slices.DeleteFunc(h.entries, func(held heldEntry) bool { return del(held.Entry) })
	h.bytes = 0
	for _, held := range h.entries {
		h.bytes += len(held.Data)
	}
}

// readEntries reads entries from Storage. For each origin in the vector after, it reads the entries
// that follow that origin's sequence number. It returns them in causal order, so the receiver can
// accept them even if the list is cut short. The second result is true if maxBytes was too small
// for all of the entries.
func (n *Node) readEntries(after Vector, maxBytes int) (entries []Entry, more bool) {
	if len(after) == 0 {
		return nil, false
	}
	cursor := Vector{} // for each origin that we send, the last entry that the receiver will have
	for origin, seq := range after {
		if seq < n.have[origin] {
			cursor[origin] = seq
		}
	}
	origins := cursor.Origins()
	buffers := map[Origin][]Entry{}
	bytesLeft := maxBytes
	progress := true
	for progress {
		progress = false
		for _, origin := range origins {
			for cursor[origin] < n.have[origin] {
				if len(buffers[origin]) == 0 {
					buffers[origin] = n.storage.Entries(origin, cursor[origin], max(bytesLeft, 0))
				}
				if len(buffers[origin]) == 0 || !coversDeps(cursor, buffers[origin][0].Deps) {
					break
				}
				e := buffers[origin][0]
				bytesLeft -= len(e.Data) + positionBytes*(1+len(e.Deps))
				if bytesLeft < 0 && len(entries) > 0 {
					return entries, true
				}
				entries = append(entries, e)
				buffers[origin] = buffers[origin][1:]
				cursor[origin] = e.Seq
				progress = true
			}
		}
	}
	return entries, false
}

// coversDeps reports whether the receiver will have all entries in deps, given that it will have
// the entries in cursor. If cursor omits an origin, the receiver is assumed to have all entries of
// that origin.
func coversDeps(cursor, deps Vector) bool {
	for origin, needed := range deps {
		if seq, listed := cursor[origin]; listed && seq < needed {
			return false
		}
	}
	return true
}
