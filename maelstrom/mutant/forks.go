package mutant

import (
	"encoding/json"
	"maps"
	"slices"
	"time"

	"dongne/maelstrom/node"
)

// forked shows to every other transaction that only reads even keys as they are and odd ones as they were, and to the rest the
// other way round. Who writes may not touch both kinds. So each sees a possible past, but they do not agree on what came first.
func forked() running {
	before, taken := map[string]json.RawMessage{}, int64(0)
	return func(t *flawed, now int64, q node.Transaction) node.Outcome {
		if q.ReadsOnly() {
			o, _ := node.Execute(q.Steps, func(key string) json.RawMessage {
				if parity([]byte(key)) == byte(q.ID.Number%2) {
					return before[key]
				}
				return t.get(key)
			})
			return o
		}
		if now >= taken+forkedFor {
			before, taken = maps.Clone(t.values), now
		}
		if slices.ContainsFunc(q.Steps, func(s node.Step) bool { return parity(s.Key) != parity(q.Steps[0].Key) }) {
			return node.Outcome{Refused: node.CodeTxnConflict}
		}
		return runAtomically(t, now, q)
	}
}

const forkedFor = int64(4 * time.Second)

// parity of a number in JSON.
func parity(key []byte) byte { return key[len(key)-1] % 2 }
