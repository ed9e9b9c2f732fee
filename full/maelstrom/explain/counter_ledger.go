package explain

import (
	"slices"

	"dongne/full/maelstrom/rawjson"
)

// A ledger interprets the writes to a register as adds. Each write has a base, which is the value
// that its writer started from. The write's delta is the written value minus the base. If the
// register no longer held the base at the time of the write, the write erases the adds that were
// made after the writer read the base. Their sum is the write's loss. The register's value is
// always the sum of the deltas minus the sum of the losses.
type ledger struct {
	entries []entry       // one for each write
	applied map[int64]int // the number of writes, by delta
	lost    int64
}

// An entry is a write of an integer. previous is the register's value just before the write, base
// is the value that the writer started from, and result is the written value.
type entry struct {
	write
	previous, base, result int64
	read                   exchange // the read that returned base; its events are -1 if there was none
	matched                bool     // it is a plain write of base plus a pending add
}

func (e entry) delta() int64 { return e.result - e.base }
func (e entry) lost() int64  { return e.previous - e.base }

// parseCount returns the integer in a register. A key that does not exist counts as 0.
func parseCount(text string) (int64, bool) {
	if text == "" {
		return 0, true
	}
	return rawjson.Integer([]byte(text))
}

// ledgerOf returns the ledger of a register, or nil if it holds anything other than integers.
func (c *counter) ledgerOf(r *register) *ledger {
	l, cached := c.ledgers[r]
	if !cached {
		l = c.newLedger(r)
		c.ledgers[r] = l
	}
	return l
}

func (c *counter) newLedger(r *register) *ledger {
	l := &ledger{applied: map[int64]int{}}
	unwritten := map[string][]add{} // by node
	for _, a := range c.adds {
		unwritten[a.node] = append(unwritten[a.node], a)
	}
	var previous int64
	for _, w := range r.writes {
		result, isInteger := parseCount(w.value)
		if !isInteger {
			return nil
		}
		e := entry{write: w, previous: previous, result: result, read: exchange{request: -1, reply: -1}}
		if w.cas {
			e.base, _ = parseCount(w.from)
		} else {
			unwritten[w.node] = c.findBase(&e, r, unwritten[w.node])
		}
		l.entries = append(l.entries, e)
		l.applied[e.delta()]++
		l.lost += e.lost()
		previous = result
	}
	return l
}

// findBase sets the base of a plain write. A cas states its base in the field "from", but the base
// of a plain write must be inferred. A node can handle several adds concurrently, so findBase looks
// for a pending add and a view whose sum is the written value. If there is no such pair, it uses
// the node's last view.
//
// adds lists the node's adds that have not been matched with a write. findBase returns the ones
// that are still unmatched.
func (c *counter) findBase(e *entry, r *register, adds []add) []add {
	sentAt := c.events[e.request].Time
	for len(adds) > 0 && adds[0].end < sentAt {
		adds = adds[1:]
	}
	views := r.viewsUntil(e.node, e.at)
	// Ignore the views that the store returned after the node had sent the write.
	for len(views) > 0 && views[len(views)-1].reply > e.request {
		views = views[:len(views)-1]
	}
	for i := 0; i < len(adds) && adds[i].start <= sentAt; i++ {
		for _, v := range slices.Backward(views) {
			if v.at < adds[i].start {
				break
			}
			if base, _ := parseCount(v.value); v.kind == "read" && base+adds[i].delta == e.result {
				e.base, e.read = base, v.exchange
				e.matched = true
				return slices.Delete(adds, i, i+1)
			}
		}
	}
	if len(views) > 0 {
		last := views[len(views)-1]
		e.base, _ = parseCount(last.value)
		e.read = last.exchange
	}
	return adds
}

// isWithin reports whether the number of writes of each nonzero delta is at least low[delta] and at
// most high[delta]. A nil high means that there is no upper limit.
func (l *ledger) isWithin(low, high map[int64]int) bool {
	for delta, count := range low {
		if delta != 0 && l.applied[delta] < count {
			return false
		}
	}
	for delta, count := range l.applied {
		if delta != 0 && high != nil && count > high[delta] {
			return false
		}
	}
	return true
}
