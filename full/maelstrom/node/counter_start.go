package node

import (
	"fmt"
	"math"
	"time"

	"dongne/full/internal/sharedlog"
)

const (
	// counterDelay is the default time that an add waits, so that several adds share a slot.
	counterDelay = 30 * time.Millisecond
	// counterStaleness is the default maximum age of the sum that a read returns.
	counterStaleness = time.Second
)

func gCounterSpec() Spec  { return counterSpec("g-counter", "counts up") }
func pnCounterSpec() Spec { return counterSpec("pn-counter", "counts up and down") }

func counterSpec(name, summary string) Spec {
	return Spec{
		Name: name,
		Help: summary + " with pay's log on seq-kv " +
			"(--store seq-kv|lin-kv, --delay 30ms, --staleness 1s, --batch-bytes N, --trim N)",
		Requests: []string{"add", "read", "forward"},
		New: func(s Start) (Program, error) {
			return StartCounter(s, &Counter{GrowsOnly: name == "g-counter"})
		},
	}
}

// CounterMachine is the state machine that a counter node replicates.
type CounterMachine = sharedlog.StateMachine[CounterRequest, CounterResult]

// StartCounter returns a counter node. It fails if an argument is invalid.
func StartCounter(s Start, m CounterMachine) (Program, error) {
	store, delay, staleness := "seq-kv", counterDelay, counterStaleness
	batchBytes, trimEvery := maxSlotBytes, 0
	err := parseOptions(s.Args,
		storeOption(&store),
		durationOption("--delay", &delay),
		durationOption("--staleness", &staleness),
		countOption("--batch-bytes", &batchBytes, minSlotBytes, maxSlotBytes),
		countOption("--trim", &trimEvery, 1, 1000))
	if err != nil {
		return nil, err
	}
	c := &counterProgram{
		maxStaleness: staleness,
		freshAt:      math.MinInt64,
		process:      fmt.Sprint(s.ID, ".", s.Incarnation),
	}
	c.log = newReplicated(s, store, delay, m, batchBytes)
	c.log.trimEvery = trimEvery
	// Pay reads through the log in two ways. It uses Replica.EnqueueFresh for plain reads, and the
	// state machine's Prepare for retried requests. To test both ways, the counter uses
	// EnqueueFresh for the reads whose request number is odd.
	c.log.isFresh = func(q CounterRequest) bool { return q.Read && q.Number%2 == 1 }
	c.handle = c.handleRequest
	return c, nil
}
