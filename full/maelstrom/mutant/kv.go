package mutant

import (
	"encoding/json"
	"slices"
	"time"

	"dongne/full/maelstrom/node"
	"dongne/full/maelstrom/rawjson"
)

// These constants name the arguments of oldReads, fromSnapshot and delayLastWrite.
const (
	firstKeyStale, allKeysStale      = true, false
	rejectConflicts, ignoreConflicts = true, false
	toSameKey, toOtherKey            = true, false
)

func linKVMutants() []Mutant {
	mutant := func(name, description, rule string, spec, twin node.Spec) Mutant {
		return Mutant{name, "lin-kv", description, "", rule, spec, twin}
	}
	withRunner := func(name, description string, run func() txnRunner) Mutant {
		return mutant(name, description, "not-linearizable",
			withMachine("lin-kv", node.StartLinKV, tableFactory(run)), correct("lin-kv"))
	}
	return []Mutant{
		withRunner("linkv-old-reads", "returns values that are one write old while it is busy",
			oldReads(allKeysStale)),
		withRunner("linkv-blind-cas", "applies a cas without comparing the current value", blindCAS),
		mutant("linkv-refuses-late", "applies every seventh write but replies with an error",
			"not-linearizable",
			withFalseErrors(correct("lin-kv"), "write_ok", node.CodePreconditionFailed), correct("lin-kv")),
		mutant("linkv-null", "returns null in every seventh read", "null-read",
			onReply(correct("lin-kv"), "read_ok", func(count int, reply node.Body) bool {
				if count%7 == 0 {
					reply["value"] = nil
				}
				return true
			}), correct("lin-kv")),
		mutant("linkv-seq-kv", "forwards requests to seq-kv, whose reads can be stale",
			"not-linearizable", proxySpec("seq-kv"), proxySpec("lin-kv")),
		mutant("linkv-lww-kv", "forwards requests to lww-kv, which can lose writes",
			"not-linearizable", proxySpec("lww-kv"), proxySpec("lin-kv")),
	}
}

func listAppendMutants() []Mutant {
	// The arguments are the Mutant's Name, Description, Nemesis, Rule and Spec. An empty nemesis means
	// that the bug shows without faults.
	mutant := func(name, description, nemesis, rule string, spec node.Spec) Mutant {
		return Mutant{name, "txn-list-append", description, nemesis, rule, spec, correct("txn-list-append")}
	}
	withRunner := func(name, description, rule string, run func() txnRunner) Mutant {
		return mutant(name, description, "", rule,
			withMachine("txn-list-append", node.StartListAppend, tableFactory(run)))
	}
	return []Mutant{
		withRunner("append-old-reads", "returns lists that are one transaction old while it is busy",
			"G-single-item-realtime", oldReads(allKeysStale)),
		withRunner("append-skewed-reads", "returns a stale list for the first key of a transaction",
			"G-single-item", oldReads(firstKeyStale)),
		withRunner("append-snapshots", "provides only snapshot isolation, which allows write skew",
			"G2-item", fromSnapshot(rejectConflicts)),
		withRunner("append-forks", "returns stale odd keys to some readers and stale even keys to the rest",
			"G-nonadjacent-item", longFork),
		withRunner("append-in-parts", "delays a transaction's second append to the same list",
			"G1b", delayLastWrite(toSameKey)),
		withRunner("append-dirty",
			"delays the last append of every other transaction that writes several lists",
			"G0", delayLastWrite(toOtherKey)),
		withRunner("append-blind", "hides a transaction's own appends from its reads",
			"internal", hideOwnWrites),
		withRunner("append-ahead", "lets a transaction read its own later appends",
			"future-read", writesFirst),
		mutant("append-no-ids", "applies a transaction twice if two nodes propose it",
			"loss", "duplicate-elements",
			withMachine("txn-list-append", node.StartListAppend, func(node.Start) node.TableMachine {
				return nonDeduplicatingTable{newFlawedTable(runAtomically)}
			})),
		mutant("append-aborts-late", "commits every seventh transaction but replies with a conflict",
			"", "dirty-update",
			withFalseErrors(correct("txn-list-append"), "txn_ok", node.CodeTxnConflict)),
		mutant("append-disorder", "sometimes swaps the last two elements of a list",
			"", "incompatible-order",
			onTxnRead(correct("txn-list-append"), func(list json.RawMessage) json.RawMessage {
				all := rawjson.Unmarshal[[]json.RawMessage](list)
				slices.Reverse(all[max(0, len(all)-2):])
				return rawjson.Marshal(all)
			})),
		mutant("append-phantom", "sometimes returns an element that no client appended",
			"", "garbage-read",
			onTxnRead(correct("txn-list-append"), func(list json.RawMessage) json.RawMessage {
				return rawjson.Marshal(append(rawjson.Unmarshal[[]json.RawMessage](list),
					json.RawMessage("-1000")))
			})),
		mutant("append-other-answer", "leaves the last step out of every seventh reply",
			"", "other-answer",
			onReply(correct("txn-list-append"), "txn_ok", func(count int, reply node.Body) bool {
				if txn := reply["txn"].([][3]any); count%7 == 0 {
					reply["txn"] = txn[:len(txn)-1]
				}
				return true
			})),
	}
}

func rwRegisterMutants() []Mutant {
	// The arguments are the Mutant's Name, Description, Nemesis, Rule and Spec. An empty nemesis means
	// that the bug shows without faults.
	mutant := func(name, description, nemesis, rule string, spec node.Spec) Mutant {
		return Mutant{name, "txn-rw-register", description, nemesis, rule, spec, correct("txn-rw-register")}
	}
	withRunner := func(name, description, rule string, run func() txnRunner) Mutant {
		return mutant(name, description, "", rule,
			withMachine("txn-rw-register", node.StartRWRegister, tableFactory(run)))
	}
	withPeeking := func(name, description, rule string, onWrittenKeys bool) Mutant {
		return mutant(name, description, "", rule,
			withArgs(withMachine("txn-rw-register", node.StartRWRegister, func(node.Start) node.TableMachine {
				return peekingTable{node.NewTable(), onWrittenKeys}
			}), "--delay", "300ms"))
	}
	return []Mutant{
		withPeeking("register-peeks", "lets concurrent transactions read each other's writes", "G1c", false),
		withPeeking("register-swaps", "lets two transactions overwrite each other's writes", "G0", true),
		mutant("register-interleaves", "interleaves the steps of concurrent transactions", "", "G0",
			withArgs(withMachine("txn-rw-register", node.StartRWRegister, func(node.Start) node.TableMachine {
				return interleavingTable{newFlawedTable(runAtomically)}
			}), "--delay", "300ms")),
		withRunner("register-old-reads", "returns values that are one transaction old while it is busy",
			"G-single-item-realtime", oldReads(allKeysStale)),
		withRunner("register-lost-updates", "lets a transaction overwrite a write that it has not seen",
			"lost-update", fromSnapshot(ignoreConflicts)),
		withRunner("register-in-parts", "delays a transaction's second write to the same register",
			"G1b", delayLastWrite(toSameKey)),
		withRunner("register-blind", "hides a transaction's own writes from its reads",
			"internal", hideOwnWrites),
		mutant("register-available", "replies from its local state, which provides only read committed",
			"partition", "G-single-item-realtime",
			withArgs(correct("txn-rw-register"), "--profile", "available")),
		mutant("register-aborts-late", "commits every seventh transaction but replies with a conflict",
			"", "G1a",
			withFalseErrors(correct("txn-rw-register"), "txn_ok", node.CodeTxnConflict)),
		mutant("register-phantom", "sometimes returns a value that no client wrote", "", "garbage-read",
			onTxnRead(correct("txn-rw-register"), func(json.RawMessage) json.RawMessage {
				return json.RawMessage("-1000")
			})),
	}
}

// onTxnRead returns a program that alters the reply to every seventh transaction. The given
// function replaces each non-null value that the transaction has read. A step in a reply is the
// triple [operation, key, value].
func onTxnRead(spec node.Spec, change func(json.RawMessage) json.RawMessage) node.Spec {
	return onReply(spec, "txn_ok", func(count int, reply node.Body) bool {
		for i, step := range reply["txn"].([][3]any) {
			value := step[2].(json.RawMessage)
			if count%7 == 0 && step[0] == node.DoRead && value != nil && string(value) != "null" {
				reply["txn"].([][3]any)[i][2] = change(value)
			}
		}
		return true
	})
}

// proxy forwards every request to a key-value service, and returns the service's response. This is
// the usual first attempt at a store. The proxy is exactly as consistent as the service.
type proxy struct {
	node.Outbox
	store   string
	ids     *node.IDs
	pending map[int64]node.Request // by the msg_id that the service sees
}

func proxySpec(store string) node.Spec {
	return node.Spec{Requests: []string{"read", "write", "cas"},
		New: func(s node.Start) (node.Program, error) {
			return &proxy{
				store:   store,
				ids:     node.NewIDs(s.Incarnation),
				pending: map[int64]node.Request{},
			}, nil
		}}
}

// Receive implements Program.
func (p *proxy) Receive(_ time.Duration, src string, data json.RawMessage) {
	r, errBody := node.ParseRequest(src, data)
	var b node.Body
	if errBody != nil || json.Unmarshal(data, &b) != nil {
		return
	}
	if r.InReplyTo != nil {
		request, known := p.pending[*r.InReplyTo]
		delete(p.pending, *r.InReplyTo)
		if known {
			p.Reply(request, b)
		}
		return
	}
	id := p.ids.Next()
	p.pending[id] = r
	b["msg_id"] = id
	p.Send(p.store, b)
}
