package workload

import (
	"fmt"
	"math/rand/v2"
)

// These are the workloads whose operations carry a single value, or none.

func newEcho() Workload {
	return Workload{
		Next: func(rng *rand.Rand, _ Worker) Invocation {
			return Invocation{"echo", fmt.Appendf(nil, `"Please echo %d"`, rng.IntN(128))}
		},
		Request: func(inv Invocation) Exchange {
			reply := Shape{Type: "echo_ok", Member: "echo", Whole: true}
			return Exchange{body{"type": "echo", "echo": inv.Value}, reply}
		},
	}
}

func newUniqueIDs() Workload {
	return Workload{
		Next: func(*rand.Rand, Worker) Invocation { return Invocation{F: "generate"} },
		Request: func(Invocation) Exchange {
			return Exchange{body{"type": "generate"}, Shape{Type: "generate_ok", Member: "id"}}
		},
		Reusable: true,
	}
}

func newBroadcast(topology map[string][]string) Workload {
	return Workload{
		Setup:      body{"type": "topology", "topology": topology},
		Final:      Invocation{F: "read"},
		Next:       readsAndUpdates("broadcast"),
		Request:    readOrUpdateExchange("message", Shape{Type: "read_ok", Member: "messages", Array: true}),
		Idempotent: "read",
	}
}

// newGSet returns the workload of a grow-only set.
func newGSet() Workload {
	return Workload{
		Final:         Invocation{F: "read"},
		Next:          readsAndUpdates("add"),
		Request:       readOrUpdateExchange("element", Shape{Type: "read_ok", Member: "value", Array: true}),
		IgnoresErrors: true,
	}
}

// newCounter returns the workload pn-counter, or g-counter if growsOnly is set. Adds and reads are
// equally likely, and a delta ranges from -5 to 4. A g-counter discards a negative delta and picks
// another operation.
func newCounter(growsOnly bool) Workload {
	next := func(rng *rand.Rand, _ Worker) Invocation {
		for rng.IntN(2) != 0 {
			if delta := rng.IntN(10) - 5; delta >= 0 || !growsOnly {
				return Invocation{"add", fmt.Append(nil, delta)}
			}
		}
		return Invocation{F: "read"}
	}
	return Workload{
		Final:         Invocation{F: "read"},
		LastWrite:     Invocation{"add", []byte("1")},
		Next:          next,
		Request:       readOrUpdateExchange("delta", Shape{Type: "read_ok", Member: "value", Integer: true}),
		IgnoresErrors: true,
	}
}

// readsAndUpdates returns a generator of reads and updates, which are equally likely. The updates
// are named f, and their values are 0, 1, 2 and so on.
func readsAndUpdates(f string) func(*rand.Rand, Worker) Invocation {
	value := -1
	return func(rng *rand.Rand, _ Worker) Invocation {
		if rng.IntN(2) == 0 {
			return Invocation{F: "read"}
		}
		value++
		return Invocation{f, fmt.Append(nil, value)}
	}
}

// readOrUpdateExchange returns a function for Workload.Request. The reply to a read must have the
// given shape. Any other operation is an update. An update's request carries the operation's value
// in the JSON member with the given name.
func readOrUpdateExchange(member string, read Shape) func(Invocation) Exchange {
	return func(inv Invocation) Exchange {
		if inv.F == "read" {
			return Exchange{body{"type": "read"}, read}
		}
		return Exchange{body{"type": inv.F, member: inv.Value}, Shape{Type: inv.F + "_ok"}}
	}
}
