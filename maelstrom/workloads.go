package main

import "math/rand/v2"

// A workload is what the clients do, and the rules for the replies that they get.
type workload interface {
	// setup prepares a node, once all nodes have replied to their first init.
	setup(node string)
	// step makes a few requests as one client. The steps of different clients overlap.
	step(client int, node string)
	// finish makes the final reads, after all faults and steps have ended.
	finish()
}

// workloads has the names for -w. To add one, write it in a new file, as in the README's exercise 5.
var workloads = map[string]workloadEntry{
	"bank":      {create: newBank, proof: "transfer_ok"},
	"broadcast": {create: newBroadcast, proof: "broadcast_ok"},
	"g-counter": {create: newCounter, proof: "add_ok"},
}

type workloadEntry struct {
	create func(*harness) workload
	// A node that does nothing breaks no rule, so VALID needs at least one reply of this type.
	proof string
}

func pick[T any](choices ...T) T { return choices[rand.N(len(choices))] }
