package node

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"

	"dongne/full/internal/sharedlog"
	"dongne/full/maelstrom/rawjson"
)

// The micro-operations of transactions, by the names that clients give them.
const (
	DoRead   = "r"
	DoWrite  = "w"
	DoAppend = "append" // appends to a list, and creates it if necessary
	DoCAS    = "cas"    // writes if the key has the expected value or does not exist
)

// A Step is a micro-operation. Keys and values are JSON, and are compared as text.
type Step struct {
	Do     string          `json:"d"`
	Key    json.RawMessage `json:"k"`
	Value  json.RawMessage `json:"v,omitempty"`
	From   json.RawMessage `json:"f,omitempty"` // the value that a cas expects
	Exists bool            `json:"e,omitempty"` // reject the transaction if the key does not exist
}

// A Transaction is a client's request, in the form in which it is forwarded and logged.
type Transaction struct {
	ID    CallID `json:"i"`
	Steps []Step `json:"s"`
}

// IsReadOnly reports whether all steps of the transaction are reads.
func (t Transaction) IsReadOnly() bool {
	return !slices.ContainsFunc(t.Steps, func(s Step) bool { return s.Do != DoRead })
}

// An Outcome is the result of a transaction.
type Outcome struct {
	Reads   []json.RawMessage `json:"r,omitempty"` // the value of each read; null for a missing key
	Refused int               `json:"x,omitempty"` // the error code, if the transaction was rejected
}

// Execute returns a transaction's reads and its final writes. The function get must return a key's
// value from before the transaction, or nil if the key has none.
func Execute(steps []Step, get func(key string) json.RawMessage) (Outcome, map[string]json.RawMessage) {
	var o Outcome
	written := map[string]json.RawMessage{}
	for _, s := range steps {
		key := string(s.Key)
		value, writtenHere := written[key]
		if !writtenHere {
			value = get(key)
		}
		switch {
		case value == nil && s.Exists:
			return Outcome{Refused: CodeKeyDoesNotExist}, nil
		case value != nil && s.Do == DoCAS && !bytes.Equal(value, s.From):
			return Outcome{Refused: CodePreconditionFailed}, nil
		case s.Do == DoRead:
			o.Reads = append(o.Reads, value)
		case s.Do == DoAppend:
			written[key] = appended(value, s.Value)
		default:
			written[key] = s.Value
		}
	}
	return o, written
}

// appended returns a copy of list with the element added. A nil list counts as empty.
func appended(list, element json.RawMessage) json.RawMessage {
	if list == nil {
		return slices.Concat(json.RawMessage("["), element, json.RawMessage("]"))
	}
	return slices.Concat(list[:len(list)-1], json.RawMessage(","), element, json.RawMessage("]"))
}

// TableMachine is the state machine that lin-kv and the transaction nodes replicate.
type TableMachine = sharedlog.StateMachine[Transaction, Outcome]

// TablePrepared is the result of preparing one transaction in a TableMachine.
type TablePrepared = sharedlog.Prepared[Outcome]

// A Table is a TableMachine that runs one transaction after the other, each atomically. A command
// is a transaction as JSON.
type Table struct {
	withoutSnapshots
	values  map[string]json.RawMessage
	applied Recent[CallID, Outcome]
}

// NewTable returns an empty table.
func NewTable() *Table { return &Table{values: map[string]json.RawMessage{}} }

func (t *Table) get(key string) json.RawMessage { return t.values[key] }

func (t *Table) run(q Transaction) Outcome {
	o, written := Execute(q.Steps, t.get)
	maps.Copy(t.values, written)
	return o
}

// Prepare implements sharedlog.StateMachine. A read-only transaction sees the state before the slot
// that is being prepared. That state includes everything that had been acknowledged when the
// transaction arrived.
func (t *Table) Prepare(_ sharedlog.Position, requests []Transaction) []TablePrepared {
	prepared := make([]TablePrepared, len(requests))
	for i, q := range requests {
		if q.IsReadOnly() {
			prepared[i] = TablePrepared{Done: true, Result: t.run(q)}
		} else {
			prepared[i].Commands = [][]byte{rawjson.Marshal(q)}
		}
	}
	return prepared
}

// Apply implements sharedlog.StateMachine. A transaction that was applied before keeps its first outcome.
func (t *Table) Apply(b *sharedlog.Batch) []Outcome {
	outcomes := make([]Outcome, len(b.Commands))
	for i, command := range b.Commands {
		var q Transaction
		if err := json.Unmarshal(command.Data, &q); err != nil {
			outcomes[i].Refused = CodeMalformedRequest
			continue
		}
		o, known := t.applied.Get(q.ID)
		if !known {
			o = t.run(q)
			t.applied.Add(q.ID, o)
		}
		outcomes[i] = o
	}
	return outcomes
}
