package history

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"time"

	"dongne/full/maelstrom/edn"
	"dongne/full/maelstrom/rawjson"
)

// WriteEDN writes ops in the format of Jepsen's history.edn, one map per line.
func WriteEDN(w io.Writer, ops []Op) error {
	out := bufio.NewWriter(w)
	var b []byte
	for i := range ops {
		b = append(edn.Append(b[:0], ops[i].EDN()), '\n')
		if _, err := out.Write(b); err != nil {
			return err
		}
	}
	return out.Flush()
}

// EDN returns the operation as Jepsen writes it.
func (op *Op) EDN() edn.Map {
	m := make(edn.Map, 0, 8) // allocate only once, because this runs for every operation
	m = m.With("index", op.Index).With("time", int64(op.Time)).With("type", edn.Keyword(op.Type.String()))
	if op.Process == Nemesis {
		m = m.With("process", edn.Keyword("nemesis")).With("f", edn.Keyword(op.F)).
			With("value", nemesisValue(op.Value))
	} else {
		m = m.With("process", op.Process).With("f", edn.Keyword(op.F)).With("value", op.ednValue())
	}
	if op.Error != (Error{}) {
		m = m.With("error", op.Error.EDN())
	}
	if op.Exception != "" {
		m = m.With("exception", op.Exception)
	}
	if op.Final {
		m = m.With("final?", true)
	}
	if op.Node != "" {
		m = m.With("node", op.Node)
	}
	return m
}

// microOps are the names of the micro-operations in transactions and in Kafka's sends and polls.
var microOps = []string{"r", "w", "append", "send", "poll"}

// ednValue returns the operation's value in the form that Jepsen writes, which is also the form
// that Elle and elle-cli expect. The names of micro-operations become keywords, as in [[:r 9 nil]
// [:append 9 1]]. The standard keys of an echo reply become keywords too.
func (op *Op) ednValue() any {
	switch {
	case op.F == "echo" && op.Type == OK && bytes.HasPrefix(op.Value, []byte("{")):
		reply := edn.Map{}
		for m := range rawjson.Members(op.Value) {
			key := any(string(m.Name))
			if slices.Contains([]string{"type", "echo", "in_reply_to", "msg_id"}, string(m.Name)) {
				key = edn.Keyword(m.Name)
			}
			reply = append(reply, edn.Pair{Key: key, Value: edn.Raw(m.Value)})
		}
		return reply
	case slices.Contains([]string{"txn", "send", "poll"}, op.F) && bytes.HasPrefix(op.Value, []byte("[")):
		steps := edn.Vector{}
		for step := range rawjson.Elements(op.Value) {
			steps = append(steps, microOpToEDN(step))
		}
		return steps
	}
	return edn.Raw(op.Value)
}

func microOpToEDN(step json.RawMessage) any {
	parts := edn.Vector{}
	for part := range rawjson.Elements(step) {
		parts = append(parts, edn.Raw(part))
	}
	if len(parts) == 0 {
		return edn.Raw(step) // a node's malformed reply stays as it is
	}
	if name, _ := rawjson.Text(parts[0].(edn.Raw)); slices.Contains(microOps, name) {
		parts[0] = edn.Keyword(name)
	}
	return parts
}

// EDN returns the error as :name, [:name "text"] or "text", depending on which fields are set.
func (e Error) EDN() any {
	switch {
	case e.Name == "":
		return e.Text
	case e.Text == "":
		return edn.Keyword(e.Name)
	}
	return edn.Vector{edn.Keyword(e.Name), e.Text}
}

// nemesisValue converts the JSON value of a nemesis operation to Jepsen's form. For example,
// ["isolated", {"n1": ["n2"]}] becomes [:isolated {"n1" #{"n2"}}], and "network-healed" becomes
// :network-healed.
func nemesisValue(value json.RawMessage) any {
	if word, ok := rawjson.Text(value); ok {
		return edn.Keyword(word)
	}
	var pair []json.RawMessage
	if json.Unmarshal(value, &pair) != nil || len(pair) != 2 {
		return edn.Raw(value)
	}
	word, ok := rawjson.Text(pair[0])
	if !ok {
		return edn.Raw(value)
	}
	isolated := Fault{Value: value}.Targets().Cut
	if isolated == nil {
		return edn.Vector{edn.Keyword(word), edn.Raw(pair[1])}
	}
	var cut edn.Map
	for m := range rawjson.Members(pair[1]) { // unlike the map, the JSON keeps the order of the receivers
		senders := edn.Set{}
		for _, name := range isolated[string(m.Name)] {
			senders = append(senders, name)
		}
		cut = append(cut, edn.Pair{Key: string(m.Name), Value: senders})
	}
	return edn.Vector{edn.Keyword(word), cut}
}

// A jsonOp is an Op as it is stored in history.jsonl.
type jsonOp struct {
	Index     int             `json:"index"`
	Time      time.Duration   `json:"time"` // nanoseconds
	Type      string          `json:"type"`
	Process   any             `json:"process"`
	F         string          `json:"f"`
	Value     json.RawMessage `json:"value"`
	Error     []string        `json:"error,omitempty"` // name, text
	Code      int64           `json:"code,omitempty"`  // Op.CustomCode
	Exception string          `json:"exception,omitempty"`
	Final     bool            `json:"final,omitempty"`
	Node      string          `json:"node,omitempty"`
}

// WriteJSON writes ops in the format of history.jsonl, one object per line.
func WriteJSON(w io.Writer, ops []Op) error {
	out := bufio.NewWriter(w)
	enc := json.NewEncoder(out)
	enc.SetEscapeHTML(false)
	for i := range ops {
		op := &ops[i]
		stored := jsonOp{
			Index:     op.Index,
			Time:      op.Time,
			Type:      op.Type.String(),
			Process:   op.Process,
			F:         op.F,
			Value:     op.Value,
			Code:      op.CustomCode,
			Exception: op.Exception,
			Final:     op.Final,
			Node:      op.Node,
		}
		if op.Process == Nemesis {
			stored.Process = "nemesis"
		}
		if op.Error != (Error{}) {
			stored.Error = []string{op.Error.Name, op.Error.Text}
		}
		if err := enc.Encode(stored); err != nil {
			return err
		}
	}
	return out.Flush()
}

// ReadJSON reads a history that WriteJSON wrote. Its errors include the line number.
func ReadJSON(r io.Reader) ([]Op, error) {
	var ops []Op
	dec := json.NewDecoder(r)
	for n := 1; dec.More(); n++ {
		var stored jsonOp
		if err := dec.Decode(&stored); err != nil {
			return nil, fmt.Errorf("history: line %d: %w", n, err)
		}
		op := Op{Index: stored.Index, Time: stored.Time, F: stored.F, Value: stored.Value,
			CustomCode: stored.Code, Exception: stored.Exception, Final: stored.Final, Node: stored.Node}
		switch p := stored.Process.(type) {
		case float64:
			op.Process = int(p)
		case string:
			op.Process = Nemesis
		}
		t := slices.Index(typeNames[:], stored.Type)
		if t < 0 {
			return nil, fmt.Errorf("history: line %d: unknown type %q", n, stored.Type)
		}
		op.Type = Type(t)
		if len(stored.Error) == 2 {
			op.Error = Error{stored.Error[0], stored.Error[1]}
		}
		ops = append(ops, op)
	}
	return ops, nil
}
