package network

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"

	"dongne/full/maelstrom/history"
	"dongne/full/maelstrom/rawjson"
)

// A Message is sent from one endpoint to another.
type Message struct {
	ID        int64 // assigned by the network: 0, 1, 2, …
	Src, Dest string
	Body      json.RawMessage // a JSON object
	By        string          // the node that forwarded a request of the client Src, or "" if Src sent it
}

// sender returns the endpoint that actually sent the message.
func (m *Message) sender() string { return cmp.Or(m.By, m.Src) }

func (m *Message) involvesClient() bool {
	return history.IsClient(m.sender()) || history.IsClient(m.Dest)
}

// AppendLine appends the message as a line of JSON, including the newline. Src and Dest are not
// escaped, because ValidName allows no character that would need it.
func (m *Message) AppendLine(b []byte) []byte {
	b = strconv.AppendInt(append(b, `{"id":`...), m.ID, 10)
	b = append(append(b, `,"src":"`...), m.Src...)
	b = append(append(b, `","dest":"`...), m.Dest...)
	b = append(append(b, `","body":`...), m.Body...)
	return append(b, "}\n"...)
}

// ValidName returns an error unless name is a valid endpoint name, which consists of letters,
// digits and the punctuation of host addresses.
func ValidName(name string) error {
	for i := range len(name) {
		c := name[i]
		isAlphanumeric := 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9'
		if !isAlphanumeric && c != '-' && c != '_' && c != '.' && c != ':' {
			return fmt.Errorf(
				"node name %q may contain only letters, digits, '-', '_', '.' and ':' (byte %d)", name, i)
		}
	}
	if name == "" {
		return errors.New("a node's name is empty")
	}
	return nil
}

// ParseLine parses a line that a node printed. The line must be an object with src, dest, body, an
// optional id, and no other fields. An error describes the problem and its byte offset. The
// returned Body is a slice of line.
func ParseLine(line []byte) (Message, error) {
	if !json.Valid(line) {
		return Message{}, syntaxError(line)
	}
	if !bytes.HasPrefix(bytes.TrimLeft(line, " \t\r\n"), []byte("{")) {
		return Message{}, errors.New(
			"a message must be a JSON object: {\"src\": …, \"dest\": …, \"body\": {…}}")
	}
	var m Message
	seen := map[string]bool{}
	for member := range rawjson.Members(line) {
		name := string(member.Name)
		if seen[name] {
			return m, fmt.Errorf("byte %d: %q appears twice in the message", member.At, name)
		}
		seen[name] = true
		if err := m.setField(name, member.Value); err != nil {
			return m, fmt.Errorf("byte %d: %w", member.At, err)
		}
	}
	for _, key := range []string{"src", "dest", "body"} {
		if !seen[key] {
			return m, fmt.Errorf("the message has no %q", key)
		}
	}
	return m, nil
}

// setField validates and stores one top-level field of a message.
func (m *Message) setField(name string, value json.RawMessage) error {
	var ok bool
	switch name {
	case "src":
		m.Src, ok = rawjson.Text(value)
	case "dest":
		m.Dest, ok = rawjson.Text(value)
	case "body":
		m.Body = value
		if value[0] != '{' {
			return fmt.Errorf("\"body\" must be an object, not %.40s", value)
		}
		return nil
	case "id":
		if _, ok := rawjson.Integer(value); !ok && string(value) != "null" {
			return fmt.Errorf("\"id\" must be an integer, not %.40s", value)
		}
		return nil
	default:
		return fmt.Errorf(
			"unexpected field %q next to \"src\", \"dest\" and \"body\"; move it into the body", name)
	}
	if !ok {
		return fmt.Errorf("%q must be a string with a node or client ID, not %.40s", name, value)
	}
	return nil
}

func syntaxError(line []byte) error {
	var value any
	err := json.Unmarshal(line, &value)
	if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
		return fmt.Errorf("byte %d: invalid JSON: %w%s",
			syntax.Offset, err, syntaxHint(line, int(syntax.Offset)-1))
	}
	return fmt.Errorf("invalid JSON: %w", err)
}

// syntaxHint names the common mistake that explains a syntax error at the given offset. It returns
// "" if none does.
func syntaxHint(line []byte, offset int) string {
	switch {
	case len(bytes.TrimSpace(line)) == 0:
		return " (an empty line)"
	case bytes.HasPrefix(line, []byte("\uFEFF")):
		return " (a byte order mark: write UTF-8 without one)"
	case string(bytes.TrimSpace(line)) == "{":
		return " (a message must be on one line: print it without indentation)"
	case !bytes.HasPrefix(line, []byte("{")) || offset >= len(line):
		return ""
	case line[offset] == '\'':
		return " (JSON needs double quotes: in Python, print json.dumps(message))"
	case line[offset] == '{' && json.Valid(line[:offset]):
		return " (two messages on one line: end each with a newline)"
	}
	return ""
}

// A Head holds the fields that are common to all message bodies. Nodes are allowed to use any
// integer as a message ID. An ID outside the range of int64 is clamped to that range, so it never
// matches an ID that the harness has assigned.
type Head struct {
	Type      string
	MsgID     *int64
	InReplyTo *int64
}

// ParseHead returns the common fields of a body. It fails if one of them has the wrong type.
func ParseHead(body json.RawMessage) (head Head, err error) {
	for m := range rawjson.Members(body) {
		if err = head.SetMember(m); err != nil {
			break
		}
	}
	return head, err
}

// ParseBody is like ParseHead, but also returns all members of the body by name.
func ParseBody(body json.RawMessage) (head Head, members map[string]json.RawMessage, err error) {
	members = map[string]json.RawMessage{}
	for m := range rawjson.Members(body) {
		members[string(m.Name)] = m.Value
		err = cmp.Or(err, head.SetMember(m))
	}
	return head, members, err
}

// SetMember stores a member of a body if it is one of the common fields, and ignores it otherwise.
// A null value counts as absent. It fails if the value has the wrong type.
func (h *Head) SetMember(m rawjson.Member) error {
	ok := string(m.Value) == "null"
	want := "an integer"
	switch string(m.Name) {
	case "type":
		want = "a string"
		if !ok {
			h.Type, ok = rawjson.Text(m.Value)
		}
	case "msg_id":
		if !ok {
			h.MsgID, ok = parseInteger(m.Value)
		}
	case "in_reply_to":
		if !ok {
			h.InReplyTo, ok = parseInteger(m.Value)
		}
	default:
		ok = true
	}
	if !ok {
		return fmt.Errorf("%q must be %s, not %.40s", m.Name, want, m.Value)
	}
	return nil
}

func parseInteger(value json.RawMessage) (*int64, bool) {
	n, ok := rawjson.Integer(value)
	return &n, ok
}
