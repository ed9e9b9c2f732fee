package node

import "encoding/json"

func linKVSpec() Spec {
	return Spec{
		Name:     "lin-kv",
		Help:     "serves read, write and cas on registers with " + logHelp,
		Requests: []string{"read", "write", "cas", "forward"},
		New:      func(s Start) (Program, error) { return StartLinKV(s, NewTable()) },
	}
}

// StartLinKV returns a lin-kv node. It fails if an argument is invalid.
func StartLinKV(s Start, m TableMachine) (Program, error) {
	return startLogged(s, m, translateRegister)
}

// translateRegister converts a request for one key into a transaction of one step. A key that was
// never written does not exist, as in Maelstrom's lin-kv service.
func translateRegister(id CallID, r Request) (Transaction, func(Outcome) Body, Body) {
	s, errBody := readRegisterStep(r)
	if errBody != nil {
		return Transaction{}, nil, errBody
	}
	return Transaction{id, []Step{s}}, func(o Outcome) Body {
		switch {
		case o.Refused == CodeKeyDoesNotExist:
			return ErrorBody(o.Refused, "key %s does not exist", s.Key)
		case o.Refused != 0:
			return ErrorBody(o.Refused, "key %s does not have the expected value %s", s.Key, s.From)
		case s.Do == DoRead:
			return Body{"type": "read_ok", "value": o.Reads[0]}
		}
		return Body{"type": r.Type + "_ok"}
	}, nil
}

func readRegisterStep(r Request) (s Step, errBody Body) {
	var fields struct {
		Key, Value, From, To json.RawMessage
		Create               bool `json:"create_if_not_exists"`
	}
	if errBody := r.decode(&fields); errBody != nil {
		return s, errBody
	}
	switch {
	case r.Type == "read":
		s = Step{Do: DoRead, Key: fields.Key, Exists: true}
	case r.Type == "write" && fields.Value == nil:
		return s, r.missing("value")
	case r.Type == "write":
		s = Step{Do: DoWrite, Key: fields.Key, Value: fields.Value}
	case r.Type == "cas" && fields.From == nil:
		return s, r.missing("from")
	case r.Type == "cas" && fields.To == nil:
		return s, r.missing("to")
	case r.Type == "cas":
		s = Step{Do: DoCAS, Key: fields.Key, Value: fields.To, From: fields.From, Exists: !fields.Create}
	default:
		return s, r.Unsupported()
	}
	if fields.Key == nil {
		return s, r.missing("key")
	}
	return s, nil
}
