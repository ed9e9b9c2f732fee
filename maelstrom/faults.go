// This file injects the faults. Jepsen calls this part the nemesis.

package main

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
)

var allFaults = []string{"partition", "kill", "store-partition", "lost-reply"}

// A node stays cut off from the stores until it has lost this many requests. The time needs a limit,
// because a node may wait forever for the first reply.
const (
	minCutLosses  = 30
	maxCutSeconds = 10
)

// injectFaults returns when the time limit has passed and all faults have happened. The options
// determine their number, so a slow machine takes longer, but tests no less.
func (h *harness) injectFaults() {
	end := h.now + h.limitSeconds
	interval := min(h.intervalSeconds, h.limitSeconds/2)
	intervals := int(h.limitSeconds / interval)
	// A round has a calm interval, and one with faults.
	for round := 0; round < intervals/2 && h.ctx.Err() == nil; round++ {
		h.letClientsWork(interval) // A bug that needs no fault is easier to understand without one.
		h.maxLosses = intervals    // This turns on the faults in callStore.

		order := rand.Perm(len(h.nodes))
		if slices.Contains(h.faults, "partition") {
			half := (len(order) + 1) / 2
			size := 1 + rand.N(half)
			for _, i := range order[:size] {
				h.cutOff = append(h.cutOff, h.nodes[i])
			}
			h.logFault("partition", "FAULT: %v cannot reach the other nodes", h.cutOff)
			h.letClientsWork(interval)
		}
		// The victim is first in order, so it is still cut off when it restarts. Otherwise its
		// peers would refill it, and hide what its disk has lost.
		if slices.Contains(h.faults, "kill") {
			victim := h.processes[h.nodes[order[0]]]
			victim.kill()
			h.wait(func() bool { return victim.exited })
			// The fault lasts until now, because a peer may have forwarded a request in the meantime.
			h.logFault("kill", "FAULT: %s is killed and restarted", victim.node)
			h.start(victim.node)
			h.letClientsWork(0)
		}
		if h.cutOff != nil {
			h.logFault("heal", "FAULT: the partition has ended")
			h.cutOff = nil
		}
	}

	if slices.Contains(h.faults, "store-partition") && h.lastStoreUser != "" {
		h.cutFromStores(h.lastStoreUser, interval)
	}
	h.sleep(end - h.now)
	// This needs a limit, or nodes that use no store would run forever.
	for range 20 * intervals {
		if !h.mustLose("store-partition") && !h.mustLose("lost-reply") {
			break
		}
		h.letClientsWork(0)
	}
	h.faultsOver = true
}

// cutFromStores loses all of a node's requests to the stores for a while, but none of its clients'.
// That reaches the code for many failures in a row, which scattered losses never do.
func (h *harness) cutFromStores(node string, minSeconds float64) {
	h.withoutStores = node
	h.logFault("cut from the stores", "FAULT: %s cannot reach the stores", node)
	h.faultCounts["lost in the cut"] = 0
	end := h.now + maxCutSeconds
	h.sleep(minSeconds)
	h.wait(func() bool { return h.faultCounts["lost in the cut"] >= minCutLosses || h.now >= end })
	h.withoutStores = ""
	h.logFault("heal", "FAULT: %s can reach the stores again", node)
	h.letClientsWork(0)
}

// letClientsWork waits until some time has passed, and each client has finished four requests. A
// client can have two in progress, which leaves at least two new ones.
func (h *harness) letClientsWork(seconds float64) {
	before := h.finished
	h.sleep(seconds)
	for client := range h.clients {
		h.wait(func() bool { return h.finished[client] >= before[client]+4 })
	}
}

// logFault logs and counts a fault, which excuses the silence for all requests sent until now.
func (h *harness) logFault(fault, format string, args ...any) {
	h.logf(format, args...)
	h.faultCounts[fault]++
	h.calmSince = h.now + tick.Seconds()
}

// mustLose reports whether a fault of the stores is active, and has yet to lose enough messages.
func (h *harness) mustLose(fault string) bool {
	active := slices.Contains(h.faults, fault) && !h.faultsOver && h.ctx.Err() == nil
	return active && h.faultCounts[fault] < h.maxLosses
}

// callStore handles a node's request to a store, and may lose the request or the reply. Both look
// like a timeout to the node, but only in the second case has the write happened. Faults at random
// times would rarely hit that reply, so these are chosen by message.
func (h *harness) callStore(from *process, m message) {
	request := m.Body
	key := canonical(request["key"])
	route := from.node + " -> " + m.Dest
	call := fmt.Sprint(request.kind(), " ", key, " ", encode(request.without("type", "key")))
	if request.kind() == "error" || strings.HasSuffix(request.kind(), "_ok") {
		h.logf("%s %s", route, call) // The store ignores it. Replies to replies might never end.
		return
	}
	h.lastStoreUser = from.node
	if from.node == h.withoutStores {
		h.logFault("lost in the cut", "%s LOST %s", route, call)
		return
	}
	odds := 8 // While a fault is due, it hits one message in this many.
	if request.kind() == "read" {
		odds = 16 // A node that catches up or starts reads a lot, which would use up the losses.
	}
	if from.ready && h.mustLose("store-partition") && rand.N(odds) == 0 {
		h.logFault("store-partition", "%s LOST %s", route, call)
		return
	}
	s := h.stores[m.Dest]
	before := s.values[key]
	reply, changed := s.execute(m.Src, request)
	if request.kind() == "read" {
		s.wasRead[key] = true
	} else {
		increment := number(string(request["to"])) - number(string(request["from"]))
		u := update{from.node, m.Dest, key, before, s.values[key], increment, h.logLines + 1}
		h.updates = append(h.updates, u)
	}
	if changed && h.mustLose("lost-reply") && rand.N(odds) == 0 {
		h.logFault("lost-reply", "%s %s => LOST %v", route, call, reply.toBody())
		return
	}
	call += " =>"
	if _, isStale := s.stale[access{m.Src, key}]; isStale {
		call += " STALE"
	}
	h.logf("%s %s %v", route, call, reply.toBody())
	h.countMessage()
	reply["in_reply_to"] = request["msg_id"]
	h.transmit(message{Src: m.Dest, Dest: m.Src, Body: reply.toBody()})
}
