package node

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"dongne/full/internal/gossip"
	"dongne/full/maelstrom/rawjson"
)

// gossipBody encodes a gossip.Message as JSON that is readable in a message diagram. Vectors use
// their text form, numbers are in base 36, and empty fields are omitted. An entry is an array of its
// position, its dependencies and its data, which is itself JSON:
//
//	{"type":"gossip","sender":"k3f9","flags":["ask"],"vector":"n0.k3f9:5,n1.k3fb:3",
//	 "entries":[["n0.k3f9:5","n1.k3fb:2",17]]}
type gossipBody struct{ gossip.Message }

// messageFlags returns the names of the message's flags and pointers to them, in the order in which
// they are encoded.
func messageFlags(m *gossip.Message) ([4]string, [4]*bool) {
	return [...]string{"ask", "answer", "relay", "hub"}, [...]*bool{&m.Ask, &m.Answer, &m.Relay, &m.Hub}
}

// MarshalJSON implements json.Marshaler. It escapes nothing, because the Data of each entry is
// already JSON, and the other fields have no special characters.
func (m gossipBody) MarshalJSON() ([]byte, error) { return m.AppendJSON(nil), nil }

// AppendJSON implements rawjson.Appender.
func (m gossipBody) AppendJSON(b []byte) []byte {
	b = appendNumber(append(b, `{"type":"gossip"`...), "sender", m.Sender)
	if m.Heard > 0 {
		b = appendNumber(b, "heard", m.Heard)
	}
	separator := `,"flags":["`
	names, set := messageFlags(&m.Message)
	for i, name := range names {
		if *set[i] {
			b = append(append(append(b, separator...), name...), '"')
			separator = `,"`
		}
	}
	if separator == `,"` { // a flag was written, so close the array
		b = append(b, ']')
	}
	if m.HasHash {
		b = appendNumber(b, "hash", m.Hash)
	}
	if m.Vector != nil {
		b = appendVector(append(b, `,"vector":`...), m.Vector)
	}
	separator = `,"entries":[`
	for _, e := range m.Entries {
		b = appendVector(append(append(b, separator...), '['), gossip.Vector{e.Origin: e.Seq})
		b = appendVector(append(b, ','), e.Deps)
		b = append(append(append(b, ','), e.Data...), ']')
		separator = ","
	}
	if separator == "," { // an entry was written, so close the array
		b = append(b, ']')
	}
	return append(b, '}')
}

func appendNumber(b []byte, name string, n uint64) []byte {
	b = append(append(append(b, `,"`...), name...), `":"`...)
	return append(strconv.AppendUint(b, n, 36), '"')
}

func appendVector(b []byte, v gossip.Vector) []byte {
	return append(append(append(b, '"'), v.String()...), '"')
}

// decodeGossip decodes a gossipBody. It ignores unknown fields, and compacts the entries' Data.
func decodeGossip(data json.RawMessage) (m gossip.Message, err error) {
	hasSender := false
	for member := range rawjson.Members(data) {
		name := string(member.Name)
		hasSender = hasSender || name == "sender"
		if err := setGossipField(&m, name, member.Value); err != nil {
			return m, fmt.Errorf("node: invalid gossip field %s: %w", name, err)
		}
	}
	if !hasSender {
		return m, errors.New("node: the gossip message has no sender")
	}
	return m, nil
}

func setGossipField(m *gossip.Message, name string, value json.RawMessage) (err error) {
	switch name {
	case "sender":
		m.Sender, err = parseNumber(value)
	case "heard":
		m.Heard, err = parseNumber(value)
	case "flags":
		names, set := messageFlags(m)
		for element := range rawjson.Elements(value) {
			flag, _ := rawjson.Text(element)
			i := slices.Index(names[:], flag)
			if i < 0 {
				return fmt.Errorf("%.20s is not a known flag", element)
			}
			*set[i] = true
		}
	case "hash":
		m.HasHash = true
		m.Hash, err = parseNumber(value)
	case "vector":
		m.Vector, err = parseVector(value)
	case "entries":
		for element := range rawjson.Elements(value) {
			e, err := parseEntry(slices.Collect(rawjson.Elements(element)))
			if err != nil {
				return fmt.Errorf("entry %d: %w", len(m.Entries), err)
			}
			m.Entries = append(m.Entries, e)
		}
	}
	return err
}

func parseEntry(parts []json.RawMessage) (e gossip.Entry, err error) {
	if len(parts) != 3 {
		return e, fmt.Errorf("found %d elements, but expected position, dependencies and data", len(parts))
	}
	position, err := parseVector(parts[0])
	if err != nil {
		return e, err
	}
	if len(position) != 1 {
		return e, fmt.Errorf("found %d positions, but expected 1", len(position))
	}
	for origin, seq := range position {
		e.Origin, e.Seq = origin, seq
	}
	e.Deps, err = parseVector(parts[1])
	if err != nil {
		return e, err
	}
	if _, self := e.Deps[e.Origin]; self {
		return e, fmt.Errorf("%s depends on itself", e.Origin)
	}
	e.Data = rawjson.Marshal(parts[2])
	return e, nil
}

func parseVector(quoted json.RawMessage) (gossip.Vector, error) {
	text, ok := rawjson.Text(quoted)
	if !ok {
		return nil, fmt.Errorf("%.20s is not a string", quoted)
	}
	return gossip.ParseVector(text)
}

func formatNumber(n uint64) string { return strconv.FormatUint(n, 36) }

func parseNumber(quoted json.RawMessage) (uint64, error) {
	text, _ := rawjson.Text(quoted)
	n, err := strconv.ParseUint(text, 36, 64)
	if err != nil {
		return 0, fmt.Errorf("%.20s is not a number in base 36", quoted)
	}
	return n, nil
}
