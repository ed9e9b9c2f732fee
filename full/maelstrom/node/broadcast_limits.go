package node

import (
	"encoding/json"

	"dongne/full/internal/gossip"
	"dongne/full/maelstrom/rawjson"
)

// Every message is one line, and Maelstrom's Go library cannot read a line of 64 KiB. These limits
// keep a gossip message, including its vector, under 48 KiB.
const (
	maxValueBytes      = 32 << 10 // limits one value, as JSON
	maxEntriesBytes    = 40 << 10 // limits all entries in a message, as JSON
	assumedHeaderBytes = 32       // the size that gossip assumes for an entry's origin and sequence number
)

// checkValue returns the value of a request's field in the form in which it is gossiped. It returns
// an error reply if the value is missing or too large.
func checkValue(r Request, field string, given json.RawMessage) (value json.RawMessage, errBody Body) {
	if given == nil {
		return nil, r.missing(field)
	}
	// Marshal escapes the value in the same way as every later encoding, so the value cannot grow
	// after this check.
	value = rawjson.Marshal(given)
	if len(value) > maxValueBytes {
		return nil, ErrorBody(CodeMalformedRequest, "the %s is %d bytes long, but the limit is %d",
			field, len(value), maxValueBytes)
	}
	return value, nil
}

// mustBeSendable panics if a message is addressed to this node or is too large. Maelstrom's network
// would deliver such a message and so hide a bug in gossip, but the chat service could not send it.
func (b *broadcast) mustBeSendable(e gossip.Envelope) {
	if e.To == b.id {
		panic("node: gossip sent a message to its own node")
	}
	if count := len(e.Message.Entries); count > 1 && count*assumedHeaderBytes > b.messageBytes {
		panic("node: gossip exceeded the size limit of a message")
	}
}

// gossipPayloadBytes returns the value of gossip.Profile.MessageBytes that keeps a message within
// maxEntriesBytes. Gossip assumes that an entry's origin and sequence number take
// assumedHeaderBytes. With long node names they take more, so the result shrinks in proportion.
func gossipPayloadBytes(names []string) int {
	const bytesBesidesName = 26
	actualBytes := assumedHeaderBytes
	for _, name := range names {
		actualBytes = max(actualBytes, len(name)+bytesBesidesName)
	}
	return maxEntriesBytes * assumedHeaderBytes / actualBytes
}
