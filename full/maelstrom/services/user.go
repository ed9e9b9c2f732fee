package services

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"dongne/full/internal/wait"
	"dongne/full/maelstrom/sim"
)

const switchNodeOneIn = 50 // the user moves to a random node before one in this many operations

// A user is one simulated client of a service.
type user struct {
	process
	client    *client
	rng       *rand.Rand
	nodeIndex int           // the current node, as an index into client.nodes
	meanGap   time.Duration // mean time from one operation to the next
	due       time.Duration // when the last operation was due
	// Each write has a random timeout between minTimeout and requestTimeout.
	minTimeout time.Duration
}

// newUser returns a user whose name is the prefix followed by i. Its process number in the history
// is firstProcess+i.
func (r *run) newUser(prefix string, firstProcess, i int) user {
	name := fmt.Sprint(prefix, i)
	client := r.connect(name)
	return user{
		process: process{
			record:      r.record,
			number:      firstProcess + i,
			clientCount: r.Concurrency + r.Readers,
		},
		client:     client,
		rng:        sim.Stream(r.Seed, name),
		nodeIndex:  i % len(client.nodes),
		minTimeout: r.MinWriteTimeout,
		meanGap:    time.Duration(float64(r.Concurrency) / r.Rate * float64(time.Second)),
	}
}

// node returns the name of the user's current node.
func (u *user) node() string { return u.client.nodes[u.nodeIndex] }

// moveToNextNode moves the user on to the following node.
func (u *user) moveToNextNode() { u.nodeIndex = (u.nodeIndex + 1) % len(u.client.nodes) }

// moveToRandomNode moves the user to a random node.
func (u *user) moveToRandomNode() { u.nodeIndex = u.rng.IntN(len(u.client.nodes)) }

// awaitTurn waits until the next operation is due, and sometimes moves the user to a random node.
// If the user has fallen behind schedule, the schedule restarts from now, so no burst of operations
// follows. It returns false when ctx has ended.
func (u *user) awaitTurn(ctx context.Context) bool {
	now := u.record.now()
	gap := time.Duration(u.rng.Float64() * 2 * float64(u.meanGap))
	u.due = max(cmp.Or(u.due, now)+gap, now)
	if wait.Sleep(ctx, u.due-now) != nil {
		return false
	}
	if u.rng.IntN(switchNodeOneIn) == 0 {
		u.moveToRandomNode()
	}
	return true
}

// backOff waits a moment after a failure. It returns false when ctx has ended.
func (u *user) backOff(ctx context.Context) bool {
	return wait.Sleep(ctx, randomDuration(u.rng, minRetryDelay, maxRetryDelay)) == nil
}

// randomTimeout returns how long to wait for the next response.
func (u *user) randomTimeout() time.Duration {
	return randomDuration(u.rng, u.minTimeout, requestTimeout)
}

// forEachConcurrently calls do for all items concurrently, and waits for the calls.
func forEachConcurrently[T any](items []T, do func(T)) {
	var working sync.WaitGroup
	for _, item := range items {
		working.Go(func() { do(item) })
	}
	working.Wait()
}

// randomDuration returns a duration between shortest and longest, inclusive.
func randomDuration(rng *rand.Rand, shortest, longest time.Duration) time.Duration {
	return shortest + time.Duration(rng.Int64N(int64(longest-shortest)+1))
}
