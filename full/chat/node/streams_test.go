package node

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/internal/gossip"
	"dongne/full/internal/history"
)

// laggingLog is a fake log that can receive more entries of one origin, and of no other.
type laggingLog struct {
	eventLog
	origin gossip.Origin
}

func (l laggingLog) mayLag(o gossip.Origin) bool { return o == l.origin }

// A stream starts as soon as the node has the entries that its client has seen. It does not wait
// for entries that can never arrive.
func TestCatchUpWaitsOnlyForPossibleEntries(t *testing.T) {
	active := gossip.Origin{Node: "n2", Incarnation: 1}
	unknown := gossip.Origin{Node: "n2", Incarnation: 2}
	// The node starts with entry 1 of the active origin. It applies entry 2 after one second, and
	// entry 3 after two seconds.
	for name, test := range map[string]struct {
		seen     gossip.Vector
		wantWait time.Duration
		covered  bool
	}{
		"already applied": {seen: gossip.Vector{active: 1}, covered: true},
		"arrives in time": {seen: gossip.Vector{active: 3}, wantWait: 2 * time.Second, covered: true},
		"never arrives":   {seen: gossip.Vector{active: 4}, wantWait: catchUpTimeout},
		"unknown origin":  {seen: gossip.Vector{active: 3, unknown: 1}},
		"empty position":  {seen: gossip.Vector{}, covered: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := &Node{journal: newJournal(history.New()), log: laggingLog{origin: active}}
				apply := func() {
					n.mu.Lock()
					defer n.mu.Unlock()
					n.journal.add(entryID{active, n.journal.have[active] + 1}, 0, nil, nil)
					n.finishSlot()
				}
				apply()
				var applied sync.WaitGroup
				defer applied.Wait()
				applied.Go(func() {
					for range 2 {
						time.Sleep(time.Second)
						apply()
					}
				})
				start := time.Now()
				n.catchUp(t.Context(), test.seen)
				n.mu.Lock()
				defer n.mu.Unlock()
				waited, covered := time.Since(start), n.journal.have.Covers(test.seen)
				if waited != test.wantWait || covered != test.covered || n.catchingUp != 0 {
					t.Errorf("catchUp took %v, position covered: %v, waiting streams: %d; want %v, %v, 0",
						waited, covered, n.catchingUp, test.wantWait, test.covered)
				}
			})
		})
	}
}
