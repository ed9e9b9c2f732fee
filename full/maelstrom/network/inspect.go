package network

import (
	"bytes"
	"encoding/json"
	"fmt"

	"dongne/full/maelstrom/history"
)

// A Presence is the state of a name in the network.
type Presence uint8

// A name is Absent if it is unknown, Present if it is an open endpoint, and Gone if it is a client
// that has been closed.
const (
	Absent Presence = iota
	Present
	Gone
)

// A Directory looks up the endpoints of a network and the requests of its clients.
type Directory interface {
	Presence(name string) Presence
	HasRequested(client string, request json.RawMessage) bool // see [Clients.HasRequested]
}

const maxShownBytes = 500 // a finding shows at most this much of the offending line

// Inspect parses and validates a line that a node printed. If the line cannot be sent, Inspect
// returns a finding with the reason.
//
// A node is allowed to forward a client's request with the client as the sender. In that case,
// Inspect sets Message.By and returns a finding that is only a note. The message can still be sent.
//
// If compat is set, a node is allowed to use any endpoint as the sender, as in upstream Maelstrom.
func Inspect(node string, line []byte, compat bool, directory Directory) (Message, *history.Finding) {
	finding := func(kind history.Kind, format string, args ...any) *history.Finding {
		shown := string(bytes.ToValidUTF8(line[:min(len(line), maxShownBytes)], []byte("\uFFFD")))
		return &history.Finding{Node: node, Kind: kind, Line: shown, Text: fmt.Sprintf(format, args...)}
	}
	m, err := ParseLine(line)
	if err != nil {
		return m, finding(history.BadLine, "%s printed a line on stdout that is not a valid message: %v. "+
			"Write only messages to stdout, one JSON object per line, and write logs to stderr.", node, err)
	}
	foreignSender := m.Src != node && (!compat || directory.Presence(m.Src) != Present)
	forwarded := foreignSender && !compat && !history.IsClient(m.Dest) &&
		directory.HasRequested(m.Src, m.Body)
	switch destination := directory.Presence(m.Dest); {
	case foreignSender && !forwarded:
		return m, finding(history.BadAddress, "%s sent a message with the wrong sender: "+
			"\"src\" is %q, but must be the node's own ID.", node, m.Src)
	case destination == Gone:
		return m, finding(history.LateReply,
			"%s sent a message to client %s, which was no longer waiting for a reply.",
			node, m.Dest)
	case destination == Absent:
		return m, finding(history.BadAddress, "%s sent a message to %q, which does not exist: "+
			"\"dest\" must be a node, a client that sent a request, or one of "+
			"the services lin-kv, seq-kv, lww-kv and lin-tso.", node, m.Dest)
	case forwarded:
		m.By = node
		return m, finding(history.ForwardedRequest,
			"%s forwarded requests with the client as \"src\". This is allowed. "+
				"Latency and partitions applied to them as to the node's own messages.", node)
	}
	return m, nil
}

// CheckUnterminated inspects a node's output after its last newline. It returns a finding if that
// text starts with a complete JSON object, and nil otherwise.
func CheckUnterminated(node string, text []byte) *history.Finding {
	var first json.RawMessage
	if json.NewDecoder(bytes.NewReader(text)).Decode(&first) != nil || first[0] != '{' {
		return nil
	}
	return &history.Finding{Node: node, Kind: history.BadLine,
		Line: string(first[:min(len(first), maxShownBytes)]),
		Text: node +
			" printed a message without a trailing newline. A message is not sent until its line ends."}
}
