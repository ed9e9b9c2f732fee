package sharedlog_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/testsize"
	"dongne/full/internal/testutil/testcheck"
)

const (
	contestDuration = 4 * time.Second
	minRoundTrip    = 5 * time.Millisecond
	maxRoundTrip    = 30 * time.Millisecond

	// maxWaitSlots limits how many slots can be created while a request waits. The allowed waiting
	// time is one interval between checks for a TurnRequest (100 ms), plus ten round trips of the
	// slowest writer. maxWaitSlots is the number of slots that the fastest writer can create in
	// that time.
	maxWaitSlots = uint64((100*time.Millisecond + 10*maxRoundTrip) / minRoundTrip)
)

// unfairness says which rule of Turns the writers of a contest break, if any.
type unfairness int

const (
	fair unfairness = iota
	neverWaits
	neverRequests
)

// A contest is a simulation in virtual time in which nodes compete for slots. The store is always
// reachable. The nodes have different round trips to the store, and different loads.
type contest struct {
	*world
	unfairness        unfairness
	rng               *rand.Rand
	clock             time.Duration
	events            []event                // sorted by time
	storedRequest     sharedlog.TurnRequest  // the TurnRequest that is stored next to the log
	lastSlotAtArrival map[*clientCall]uint64 // the log's last slot when each waiting call arrived
	longestWait       uint64                 // the most slots that a request has waited
}

type event struct {
	at  time.Duration
	run func()
}

// A contestant is the driver of one node.
type contestant struct {
	*node
	turns     *sharedlog.Turns
	roundTrip time.Duration
	fetched   uint64 // the last slot that this node has fetched from the store
	busy      bool
}

func (c *contest) schedule(d time.Duration, run func()) {
	e := event{c.clock + d, run}
	i := slices.IndexFunc(c.events, func(other event) bool { return other.at > e.at })
	if i < 0 {
		i = len(c.events)
	}
	c.events = slices.Insert(c.events, i, e)
}

// simulateRoundTrip runs atStore after half a round trip, and atNode after the other half.
func (c *contest) simulateRoundTrip(n *contestant, atStore, atNode func()) {
	oneWay := n.roundTrip/2 + time.Duration(c.rng.Int64N(int64(n.roundTrip/10)))
	c.schedule(oneWay, func() {
		atStore()
		c.schedule(oneWay, atNode)
	})
}

// sendRequests sends a node a write or a fresh read at a fixed interval.
func (c *contest) sendRequests(i int, n *contestant, interval time.Duration) {
	if c.clock > contestDuration {
		return
	}
	id := len(c.calls) + 1
	if c.rng.IntN(4) == 0 {
		id = freshReadID
	}
	c.sendRequest(i, id)
	c.lastSlotAtArrival[c.calls[len(c.calls)-1]] = c.lastSlot()
	if !n.busy {
		c.drive(n)
	}
	c.schedule(interval, func() { c.sendRequests(i, n, interval) })
}

// drive starts a node's next operation.
func (c *contest) drive(n *contestant) {
	if n.replica.Waiting() > 0 && n.turns.MustWait(c.clock) && c.unfairness != neverWaits {
		n.replica.Catchup()
	}
	op := n.replica.Next(int64(c.clock))
	c.recordWaits(n)
	n.busy = op.Kind != sharedlog.OpNone
	switch op.Kind {
	case sharedlog.OpNone:
		n.turns.RecordIdle()
	case sharedlog.OpCreate:
		c.create(n, op)
	case sharedlog.OpGet:
		c.get(n, op)
	}
}

func (c *contest) recordWaits(n *contestant) {
	c.steps++
	c.collectResponses(n.node)
	for call, slot := range c.lastSlotAtArrival {
		c.longestWait = max(c.longestWait, c.lastSlot()-slot)
		if call.endStep != 0 {
			delete(c.lastSlotAtArrival, call)
		}
	}
}

func (c *contest) create(n *contestant, op sharedlog.Op) {
	start := c.clock
	var outcome sharedlog.Outcome
	c.simulateRoundTrip(n, func() { outcome = c.put(op) }, func() {
		n.replica.Created(outcome, nil)
		if outcome == sharedlog.Taken {
			request, due := n.turns.RecordLoss(c.clock, op.Slot)
			if due && c.unfairness != neverRequests {
				c.simulateRoundTrip(n, func() { c.storedRequest = request }, func() {})
			}
		} else if n.turns.RecordWin(start, c.clock, op.Slot) {
			var request sharedlog.TurnRequest
			c.simulateRoundTrip(n, func() { request = c.storedRequest }, func() { n.turns.Grant(c.clock, request) })
		}
		c.drive(n)
	})
}

// get performs a get. Like the real engines, it fetches all following slots in the same request.
func (c *contest) get(n *contestant, op sharedlog.Op) {
	report := func() {
		if op.Slot > n.fetched {
			n.replica.Absent()
		} else if err := n.replica.Got(c.slots[op.Slot]); err != nil {
			c.reportViolation("slot %d: %v", op.Slot, err)
		} else {
			n.turns.RecordSlot(c.clock, op.Slot, n.replica.LastWriter())
		}
		c.drive(n)
	}
	if op.Slot <= n.fetched {
		report()
		return
	}
	enqueued := n.replica.Enqueued()
	c.simulateRoundTrip(n, func() { n.fetched = c.lastSlot() }, func() {
		n.replica.SawEnd(n.fetched, enqueued)
		report()
	})
}

// runContest runs two to four nodes. The first node is always busy. The others join later, and some
// of them receive fewer requests.
func runContest(seed uint64, u unfairness) (longestWait uint64, err error) {
	rng := rand.New(rand.NewPCG(seed, 0))
	c := &contest{unfairness: u, rng: rng, lastSlotAtArrival: map[*clientCall]uint64{}}
	c.world = newWorld(2+rng.IntN(3), true, noMutant)
	for i, node := range c.nodes {
		writer := sharedlog.Writer{byte(i + 1)}
		node.replica = sharedlog.NewReplica(node.machine, sharedlog.Config{
			Writer: writer, BatchBytesMax: 1 << 20, BatchRequestsMax: 1024, Linearizable: true,
		})
		n := &contestant{node: node, turns: sharedlog.NewTurns(writer)}
		n.roundTrip = minRoundTrip + time.Duration(rng.Int64N(int64(maxRoundTrip-minRoundTrip)))
		interval := n.roundTrip / 4
		if i > 0 {
			interval <<= rng.IntN(8)
		}
		c.schedule(time.Duration(i)*200*time.Millisecond, func() { c.sendRequests(i, n, interval) })
	}
	for len(c.events) > 0 {
		next := c.events[0]
		c.events = c.events[1:]
		c.clock = next.at
		next.run()
	}
	if c.longestWait > maxWaitSlots {
		return c.longestWait, fmt.Errorf("a request waited for %d slots, want at most %d",
			c.longestWait, maxWaitSlots)
	}
	c.runUntilIdle()
	return c.longestWait, c.check()
}

// TestSimulationIsFair checks that every write and every fresh read completes within a bounded
// number of slots while the store is reachable, and that the safety rules hold meanwhile.
func TestSimulationIsFair(t *testing.T) {
	var longest uint64
	for _, seed := range testsize.Seeds(t, 20, math.MaxInt) {
		wait, err := runContest(seed, fair)
		if err != nil {
			t.Fatalf("%v\nreplay: DONGNE_SEED=%d go test -run TestSimulationIsFair ./internal/sharedlog", err, seed)
		}
		longest = max(longest, wait)
	}
	t.Logf("the longest wait was %d slots", longest)
}

func TestSimulationCatchesUnfairness(t *testing.T) {
	for name, u := range map[string]unfairness{"never waits": neverWaits, "never requests": neverRequests} {
		caught := false
		for seed := uint64(0); seed < 10 && !caught; seed++ {
			wait, _ := runContest(seed, u)
			caught = wait > maxWaitSlots
		}
		if !caught {
			t.Errorf("no request starved next to a writer that %s", name)
		}
	}
}

func TestTurnsIgnoreStaleRequests(t *testing.T) {
	other := sharedlog.Writer{2}
	// This process is writer 1. It has seen slot 10 from the other writer, and has won 11 and 12.
	for name, test := range map[string]struct {
		request sharedlog.TurnRequest
		want    time.Duration // how long this process waits
	}{
		// The request for slot 12 is still pending, and its gap is capped at one second. The last
		// three requests are ignored: the other writer has already written slot 10, slot 9 is older
		// than all recorded slots, and writer 1 is this process.
		"pending":          {sharedlog.TurnRequest{Writer: other, Slot: 12, Gap: time.Millisecond}, time.Millisecond},
		"too long":         {sharedlog.TurnRequest{Writer: other, Slot: 12, Gap: time.Hour}, time.Second},
		"served":           {sharedlog.TurnRequest{Writer: other, Slot: 10, Gap: time.Hour}, 0},
		"before the start": {sharedlog.TurnRequest{Writer: sharedlog.Writer{3}, Slot: 9, Gap: time.Hour}, 0},
		"our own":          {sharedlog.TurnRequest{Writer: sharedlog.Writer{1}, Slot: 13, Gap: time.Hour}, 0},
	} {
		turns := sharedlog.NewTurns(sharedlog.Writer{1})
		turns.RecordSlot(0, 10, other)
		turns.RecordWin(0, 0, 11)
		turns.RecordWin(0, 0, 12)
		var waited time.Duration
		for turns.Grant(0, test.request); turns.MustWait(waited); waited += time.Millisecond {
			turns.Grant(waited, test.request) // every check finds the same request
		}
		if waited != test.want {
			t.Errorf("a request that is %s: waited %v, want %v", name, waited, test.want)
		}
	}
}

func TestTurnRequestEncoding(t *testing.T) {
	// The encoding has 16 bytes for the writer, and then 300 and 1000 as uvarints.
	const stored = "0123456789abcdef\xac\x02\xe8\x07"
	want := sharedlog.TurnRequest{Writer: sharedlog.Writer([]byte(stored)), Slot: 300, Gap: 1000}
	got, err := sharedlog.DecodeTurnRequest([]byte(stored))
	testcheck.NoError(t, err)
	if got != want || string(want.Encode()) != stored {
		t.Errorf("decoded %+v and encoded %q, want %+v and %q", got, want.Encode(), want, stored)
	}
	for _, damaged := range []string{"", stored[:10], stored[:len(stored)-1], stored + "x"} {
		if _, err := sharedlog.DecodeTurnRequest([]byte(damaged)); err == nil {
			t.Errorf("DecodeTurnRequest(%q) succeeded, want an error", damaged)
		}
	}
}
