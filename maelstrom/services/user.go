package services

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"dongne/internal/sim"
	"dongne/internal/wait"
)

const wanderOneIn = 50 // operations after which a user goes to another node without need

// A user is one simulated client of a service.
type user struct {
	process
	client *client
	rand   *rand.Rand
	at     int           // the node that it uses, by number
	gap    time.Duration // mean time from one operation to the next
	due    time.Duration // when the last operation was due
	// patience is how soon it may give up on a node and ask another one; requestMax at the latest.
	patience time.Duration
}

// newUser returns the i-th user of a kind. Its process number is first+i.
func (r *run) newUser(kind string, first, i int) user {
	name := fmt.Sprint(kind, i)
	client := r.connect(name)
	return user{
		process: process{record: r.record, number: first + i, step: r.Concurrency + r.Readers},
		client:  client, rand: sim.Stream(r.Seed, name), at: i % len(client.nodes), patience: r.Patience,
		gap: time.Duration(float64(r.Concurrency) / r.Rate * float64(time.Second)),
	}
}

// node returns the name of the node that the user is at.
func (u *user) node() string { return u.client.nodes[u.at] }

// nextNode moves the user on to the following node.
func (u *user) nextNode() { u.at = (u.at + 1) % len(u.client.nodes) }

// anyNode moves the user to a random node.
func (u *user) anyNode() { u.at = u.rand.IntN(len(u.client.nodes)) }

// awaitTurn waits until the next operation is due, and sometimes moves to another node. It does not
// make up for operations that are late. It returns false when ctx has ended.
func (u *user) awaitTurn(ctx context.Context) bool {
	now := u.record.now()
	u.due = max(cmp.Or(u.due, now)+time.Duration(u.rand.Float64()*2*float64(u.gap)), now)
	if wait.Sleep(ctx, u.due-now) != nil {
		return false
	}
	if u.rand.IntN(wanderOneIn) == 0 {
		u.anyNode()
	}
	return true
}

// backOff waits a moment after a failure. It returns false when ctx has ended.
func (u *user) backOff(ctx context.Context) bool {
	return wait.Sleep(ctx, between(u.rand, againMin, againMax)) == nil
}

// timeout draws how long to wait for a response.
func (u *user) timeout() time.Duration { return between(u.rand, u.patience, requestMax) }

// together calls do for all items concurrently, and waits for the calls.
func together[T any](items []T, do func(T)) {
	var working sync.WaitGroup
	for _, item := range items {
		working.Go(func() { do(item) })
	}
	working.Wait()
}

// between draws a time.
func between(r *rand.Rand, least, most time.Duration) time.Duration {
	return least + time.Duration(r.Int64N(int64(most-least)+1))
}
