package node

import "encoding/json"

func listAppendSpec() Spec {
	return Spec{
		Name:     "txn-list-append",
		Help:     "runs transactions on lists with " + logHelp,
		Requests: []string{"txn", "forward"},
		New:      func(s Start) (Program, error) { return StartListAppend(s, NewTable()) },
	}
}

// StartListAppend returns a txn-list-append node. It fails if an argument is invalid.
func StartListAppend(s Start, m TableMachine) (Program, error) {
	return startLogged(s, m, translateTxn(DoAppend))
}

func rwRegisterSpec() Spec {
	return Spec{
		Name: "txn-rw-register",
		Help: "runs transactions on registers with " + logHelp +
			", or read-committed with chat's gossip (--profile available, --delay 100ms)",
		Requests: []string{"txn", "forward", "gossip"},
		New:      func(s Start) (Program, error) { return StartRWRegister(s, NewTable()) },
	}
}

// StartRWRegister returns a txn-rw-register node. With --profile available, the node uses gossip
// and ignores the given state machine. It fails if an argument is invalid.
func StartRWRegister(s Start, m TableMachine) (Program, error) {
	profile := "strict"
	args, err := cutOption(s.Args, choiceOption("--profile", &profile, "strict", "available"))
	if err != nil {
		return nil, err
	}
	s.Args = args
	if profile == "available" {
		return newAvailable(s)
	}
	return startLogged(s, m, translateTxn(DoWrite))
}

// translateTxn returns the translator for transactions whose writes are of the given kind, which is
// DoWrite or DoAppend.
func translateTxn(writeKind string) translator[Transaction, Outcome] {
	return func(id CallID, r Request) (Transaction, func(Outcome) Body, Body) {
		steps, errBody := readTxn(r, writeKind)
		return Transaction{id, steps}, func(o Outcome) Body { return txnReply(steps, o) }, errBody
	}
}

// readTxn reads the steps of a client's transaction.
func readTxn(r Request, writeKind string) (steps []Step, errBody Body) {
	if r.Type != "txn" {
		return nil, r.Unsupported()
	}
	var fields struct{ Txn [][]json.RawMessage }
	if errBody := r.decode(&fields); errBody != nil {
		return nil, errBody
	}
	if fields.Txn == nil {
		return nil, r.missing("txn")
	}
	for i, parts := range fields.Txn {
		var s Step
		if len(parts) == 3 && json.Unmarshal(parts[0], &s.Do) == nil {
			s.Key = parts[1]
		}
		switch s.Do {
		case DoRead:
		case writeKind:
			s.Value = parts[2]
		default:
			return nil, ErrorBody(CodeMalformedRequest,
				"micro-operation %d is invalid; use [%q, key, null] or [%q, key, value]", i, DoRead, writeKind)
		}
		steps = append(steps, s)
	}
	return steps, nil
}

// txnReply returns the reply to a transaction: its steps, with the values that were read.
func txnReply(steps []Step, o Outcome) Body {
	if o.Refused != 0 {
		return ErrorBody(o.Refused, "the transaction was rejected and had no effect")
	}
	results := make([][3]any, len(steps))
	for i, s := range steps {
		results[i] = [3]any{s.Do, s.Key, s.Value}
		if s.Do == DoRead {
			results[i][2] = o.Reads[0]
			o.Reads = o.Reads[1:]
		}
	}
	return Body{"type": "txn_ok", "txn": results}
}
