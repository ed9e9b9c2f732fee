package network

import (
	"bytes"
	"encoding/json"
	"fmt"

	"dongne/maelstrom/history"
)

// Presence says whether somebody is in the network.
type Presence uint8

// Gone is a client that was there and gave up.
const (
	Absent Presence = iota
	Present
	Gone
)

// A Directory knows who is in a network.
type Directory interface {
	Presence(name string) Presence
	HasRequested(client string, request json.RawMessage) bool // whether it has made that request, see Clients
}

const maxShownBytes = 500 // bytes of an offending line

// Inspect reads a line that a node printed. If it is none that can be sent, the finding says why; it may also be a note on one that can,
// see Message.By. With compat a node may speak for others, as upstream lets it.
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
	forwarded := foreignSender && !compat && !history.IsClient(m.Dest) && directory.HasRequested(m.Src, m.Body)
	switch destination := directory.Presence(m.Dest); {
	case foreignSender && !forwarded:
		return m, finding(history.BadAddress, "%s sent a message with the wrong sender: "+
			"\"src\" is %q, but must be the node's own ID.", node, m.Src)
	case destination == Gone:
		return m, finding(history.LateReply, "%s sent a message to client %s, which was no longer waiting for a reply.",
			node, m.Dest)
	case destination == Absent:
		return m, finding(history.BadAddress, "%s sent a message to %q, which does not exist: "+
			"\"dest\" must be a node, a client that sent a request, or one of "+
			"the services lin-kv, seq-kv, lww-kv and lin-tso.", node, m.Dest)
	case forwarded:
		m.By = node
		return m, finding(history.HandedOn, "%s forwarded requests with the client as \"src\". This is allowed. "+
			"Latency and partitions applied to them as to the node's own messages.", node)
	}
	return m, nil
}

// CheckUnterminated says what is wrong with text that a node has printed and that no line feed follows, though clients wait for what it says;
// nil if no message stands there.
func CheckUnterminated(node string, text []byte) *history.Finding {
	var first json.RawMessage
	if json.NewDecoder(bytes.NewReader(text)).Decode(&first) != nil || first[0] != '{' {
		return nil
	}
	return &history.Finding{Node: node, Kind: history.BadLine, Line: string(first[:min(len(first), maxShownBytes)]),
		Text: node + " printed a message without a trailing newline. A message is not sent until its line ends."}
}
