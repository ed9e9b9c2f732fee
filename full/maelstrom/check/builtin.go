package check

import (
	"encoding/base64"
	"encoding/json"
	"math/big"

	"dongne/full/internal/sharedlog"
	"dongne/full/maelstrom/history"
	"dongne/full/maelstrom/rawjson"
)

// This file has rules that are stricter than the workloads require. The chat and pay services
// depend on these guarantees, so the command "maelstrom check" applies the rules to the built-in
// nodes. The option --causal applies the first rule to any node.

// checkCausalOrder verifies that a read never returns a broadcast value without that value's
// causes. If a value was broadcast on some node, its causes are the values that earlier reads on
// that node had returned.
func checkCausalOrder(ops *operations, j *judge) {
	type broadcast struct {
		invoked int      // index in the history
		causes  *big.Int // bit n is set if broadcasts[n] is a cause
	}
	var broadcasts []broadcast
	indexOf := map[string]int{}       // maps a value to its index in broadcasts
	lastRead := map[string]*big.Int{} // by node, the broadcasts that its last read returned
	for _, node := range ops.Nodes {
		lastRead[node] = new(big.Int)
	}
	outOfOrder := j.newRule("reads")
	for i, op := range ops.ClientOps() {
		if op.F == "broadcast" && op.Type == history.Invoke {
			indexOf[string(op.Value)] = len(broadcasts)
			broadcasts = append(broadcasts, broadcast{i, lastRead[ops.node(i)]})
		}
		if op.F != "read" || op.Type != history.OK {
			continue
		}
		returned, missing := new(big.Int), new(big.Int)
		for value := range rawjson.Elements(op.Value) {
			if n, ok := indexOf[string(value)]; ok { // another rule reports unknown values
				returned.SetBit(returned, n, 1)
			}
		}
		lastRead[ops.node(i)] = returned
		for n, b := range broadcasts {
			if returned.Bit(n) == 0 {
				continue
			}
			missing.AndNot(b.causes, returned)
			if missing.Sign() == 0 {
				continue
			}
			effect := ops.Ops[b.invoked].Value
			cause := ops.Ops[broadcasts[missing.TrailingZeroBits()].invoked].Value
			outOfOrder.record(ops.node(i), "causal order was violated: %s returned %s without %s at %s, "+
				"but %s already had %s when it broadcast %s at %s",
				ops.node(i), effect, cause, ops.at(i), ops.node(b.invoked), cause, effect, ops.at(b.invoked))
			break
		}
	}
}

// checkLoggedOnce verifies that no process writes the same command to two slots of the shared log.
// A faulty process does that if the store's reply is lost and the process then fails to recognize
// its own write. The built-in counter node ignores a repeated add, so its reads would not reveal
// the bug, and the log itself must be checked. checkLoggedOnce also verifies that each slot has the
// hash of the previous slot.
func checkLoggedOnce(ops *operations, j *judge) {
	type write struct {
		writer  sharedlog.Writer
		command string
	}
	slotOf := map[write]uint64{}
	violations := j.newRule("commands")
	var previous sharedlog.Hash
	for _, slot := range writtenSlots(ops.Journal.Events) {
		if slot.Prev != previous {
			violations.record(slot.node, "slot %d lacks the hash of the slot before it", slot.Slot)
		}
		previous = sharedlog.Sum(slot.Encode())
		for _, command := range slot.Commands {
			w := write{slot.Writer, string(command.Data)}
			if first, ok := slotOf[w]; ok {
				violations.record(slot.node,
					"a command was written to the log twice: %s wrote %s to slots %d and %d",
					slot.node, truncate(w.command), first, slot.Slot)
			}
			slotOf[w] = slot.Slot
		}
	}
	if len(slotOf) == 0 {
		j.markUntested("no command was written to the shared log")
	}
}

// A writtenSlot is a batch of the shared log, and the node that wrote it.
type writtenSlot struct {
	*sharedlog.Batch
	node string
}

// writtenSlots returns the batches that were written to the shared log. A node writes a batch by
// sending a compare-and-set (cas) request to the store. The batch counts as written once the store
// has sent cas_ok, whether or not that reply arrived.
func writtenSlots(events []history.Event) []writtenSlot {
	type requestID struct{ node, msgID string }
	proposed := map[requestID]json.RawMessage{}
	var slots []writtenSlot
	for _, e := range events {
		if e.Received {
			continue
		}
		switch string(rawjson.Get(e.Body, "type")) {
		case `"cas"`:
			proposed[requestID{e.Src, string(rawjson.Get(e.Body, "msg_id"))}] = rawjson.Get(e.Body, "to")
		case `"cas_ok"`:
			value := proposed[requestID{e.Dest, string(rawjson.Get(e.Body, "in_reply_to"))}]
			if batch, ok := decodeSlot(value); ok {
				slots = append(slots, writtenSlot{batch, e.Dest})
			}
		}
	}
	return slots
}

// decodeSlot decodes a value in the store, which is a JSON string with a batch in base64.
func decodeSlot(value json.RawMessage) (*sharedlog.Batch, bool) {
	text, _ := rawjson.Text(value)
	data, err := base64.StdEncoding.DecodeString(text)
	if err != nil {
		return nil, false
	}
	batch, err := sharedlog.DecodeBatch(data)
	return batch, err == nil
}
