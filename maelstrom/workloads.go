package main

import (
	"math/bits"
	"math/rand/v2"
)

// A workload is what the clients do, and the rules for the replies that they get.
type workload interface {
	// setup prepares a node, once all nodes have replied to their first init.
	setup(node string)
	// step makes a few requests as one client. The steps of different clients overlap.
	step(client int, node string)
	// finish makes the final reads, after all faults and steps have ended.
	finish()
}

// workloads has the names for -w. To add one, write it in a new file, as workloads.md shows.
var workloads = map[string]workloadEntry{
	"bank":            {create: newBank, proof: "transfer_ok"},
	"broadcast":       {create: newBroadcast, proof: "broadcast_ok"},
	"echo":            {create: newEcho, proof: "echo_ok"},
	"g-counter":       {create: newCounter, proof: "add_ok"},
	"kafka":           {create: newKafka, proof: "send_ok"},
	"txn-rw-register": {create: newRegisters, proof: "txn_ok"},
	"unique-ids":      {create: newUniqueIDs, proof: "generate_ok"},
}

type workloadEntry struct {
	create func(*harness) workload
	// A node that does nothing breaks no rule, so VALID needs at least one reply of this type.
	proof string
}

// replyFields has the one field, if any, that each of Maelstrom's replies has besides type, msg_id
// and in_reply_to. Maelstrom rejects a reply with more. The keys are a workload and a reply's type.
var replyFields = map[string]string{
	"broadcast broadcast_ok":          "",
	"broadcast read_ok":               "messages",
	"broadcast topology_ok":           "",
	"echo echo_ok":                    "echo",
	"g-counter add_ok":                "",
	"g-counter read_ok":               "value",
	"kafka commit_offsets_ok":         "",
	"kafka list_committed_offsets_ok": "offsets",
	"kafka poll_ok":                   "msgs",
	"kafka send_ok":                   "offset",
	"txn-rw-register txn_ok":          "txn",
	"unique-ids generate_ok":          "id",
}

// firstValue is the first of a run's unique values. In the log, a smaller one would look like a key
// or a msg_id.
const firstValue = 100_001

func pick[T any](choices ...T) T { return choices[rand.N(len(choices))] }

// pickKey returns one of the ten keys that are in use after a number of writes. As in Maelstrom, each
// is half as likely as the previous one, and is replaced after about 16 writes. Requests therefore
// often meet on the first key, and the last ones live long enough for slow replication.
func pickKey(writes int) int {
	rank := bits.TrailingZeros(rand.Uint()) % 10
	generation := writes / (32 << rank)
	return 10*generation + rank
}
