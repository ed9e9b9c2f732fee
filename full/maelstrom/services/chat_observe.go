package services

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"dongne/full/internal/wait"
	"dongne/full/maelstrom/history"
)

func sortedKeys[K cmp.Ordered, V any](m map[K]V) []K { return slices.Sorted(maps.Keys(m)) }

// awaitConvergence stops the readers from moving between nodes. It then waits until all nodes and
// readers agree twice in a row, or until the recovery time is over.
func (cw *chatWorkload) awaitConvergence(ctx context.Context) (elapsed time.Duration) {
	close(cw.stopMoving)
	start := cw.record.now()
	if cw.Store != fileStore {
		cw.flushPendingWrites(ctx)
	}
	for streak := 0; streak < 2; {
		streak++
		if !cw.hasConverged(ctx) {
			streak = 0
		}
		elapsed = cw.record.now() - start
		if elapsed >= cw.Recovery || wait.Sleep(ctx, convergencePollInterval) != nil {
			break
		}
	}
	return elapsed
}

// flushPendingWrites sends one more message to every room through every node. A write whose client
// has timed out can still reach the shared log, but not after the log has accepted a later write
// from the same node. So no old write can appear after this function returns.
func (cw *chatWorkload) flushPendingWrites(ctx context.Context) {
	flushCtx, cancel := context.WithTimeout(ctx, cw.Recovery)
	defer cancel()
	w := cw.writers[0] // a member of every room
	w.pinned = true
	for i := range w.client.nodes {
		w.nodeIndex = i
		for _, room := range w.rooms {
			for {
				m := w.send(flushCtx, room)
				if m.posted == definitely || flushCtx.Err() != nil {
					break
				}
			}
		}
	}
}

// hasConverged reports whether all nodes and readers agree now. It is a cheaper version of the
// checks. It fetches the room lists of all users, but it fetches the histories of only one user:
// the first reader, which is a member of every room.
func (cw *chatWorkload) hasConverged(ctx context.Context) bool {
	o := chatObservations{nodes: cw.cluster.names, rooms: cw.rooms}
	for _, name := range cw.cluster.names {
		for i, c := range cw.clients() {
			withHistories := i == 0
			v := cw.fetchView(ctx, name, c, withHistories)
			if v.err != nil {
				return false
			}
			o.views = append(o.views, v)
		}
	}
	if len(checkAgreement(&o)) > 0 {
		return false
	}
	// The first view belongs to the first reader, so it has the history of every room.
	allHistories := o.views[0].histories
	for _, reader := range cw.readers {
		v := userView{user: reader.client.user, histories: map[string][]message{}}
		for id, members := range cw.rooms {
			if slices.Contains(members, v.user) {
				v.histories[id] = allHistories[id]
			}
		}
		if len(compareStream(reader.snapshot(), &v)) > 0 {
			return false
		}
	}
	return true
}

// clients returns the clients of all users, readers first.
func (cw *chatWorkload) clients() []*client {
	var all []*client
	for _, reader := range cw.readers {
		all = append(all, reader.client)
	}
	for _, w := range cw.writers {
		all = append(all, w.client)
	}
	return all
}

// fetchView fetches a user's room list from a node, and optionally the history of each room.
func (cw *chatWorkload) fetchView(ctx context.Context, node string, c *client, withHistories bool) userView {
	v := userView{node: node, user: c.user}
	v.rooms, v.err = c.fetchRooms(ctx, node)
	if v.err != nil || !withHistories {
		return v
	}
	v.histories = map[string][]message{}
	for _, room := range v.rooms {
		v.histories[room.ID], v.err = c.fetchHistory(ctx, node, room.ID)
		if v.err != nil {
			return v
		}
	}
	return v
}

func (r *reader) snapshot() *streamLog {
	s := &streamLog{user: r.client.user, texts: r.inbox.texts()}
	r.inbox.mu.Lock()
	defer r.inbox.mu.Unlock()
	s.deliveries = slices.Clone(r.inbox.deliveries)
	s.violations = slices.Clone(r.inbox.violations)
	s.resets = slices.Clone(r.inbox.resets)
	return s
}

// fetchFinalState fetches every user's view from every node, and collects the clients'
// observations.
func (cw *chatWorkload) fetchFinalState(ctx context.Context) {
	o := &cw.observations
	o.nodes = cw.cluster.names
	o.rooms = cw.rooms
	o.hadFaults = len(cw.nemesis.faults) > 0
	o.ordered = cw.Store != fileStore
	firstProcess := cw.record.unusedProcess()
	exhaustedNodes := map[string]bool{} // nodes that have used up their retries
	for i, c := range cw.clients() {
		p := process{record: cw.record, number: firstProcess + i, final: true}
		withHistories := i < len(cw.readers) // only for readers, which come first
		for _, name := range cw.cluster.names {
			end, _ := p.begin("read", nil)
			v := cw.fetchView(ctx, name, c, withHistories)
			// Retry, because the machine may be busy.
			for tries := 1; v.err != nil && !exhaustedNodes[name] && tries < maxAttempts; tries++ {
				if wait.Sleep(ctx, maxRetryDelay) != nil {
					break
				}
				v = cw.fetchView(ctx, name, c, withHistories)
			}
			o.views = append(o.views, v)
			if v.err != nil {
				exhaustedNodes[name] = true
				end(history.Fail, name, nil, v.err)
				continue
			}
			messages := 0
			for _, h := range v.histories {
				messages += len(h)
			}
			end(history.OK, name, map[string]int{"rooms": len(v.rooms), "messages": messages}, nil)
		}
	}
	for _, w := range cw.writers {
		o.sent = append(o.sent, w.sent...)
		o.requests += w.requests.Load()
		o.textBytes += w.textBytes.Load()
	}
	for _, reader := range cw.readers {
		o.readers = append(o.readers, *reader.snapshot())
	}
}
