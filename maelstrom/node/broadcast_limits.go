package node

import (
	"encoding/json"

	"dongne/internal/gossip"
	"dongne/maelstrom/rawjson"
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
	// Marshal escapes the value as every later encoding will, so its length cannot grow.
	value = rawjson.Marshal(given)
	if len(value) > maxValueBytes {
		return nil, ErrorBody(CodeMalformedRequest, "the %s is %d bytes long, but the limit is %d",
			field, len(value), maxValueBytes)
	}
	return value, nil
}

// mustBeSendable panics on a message that Maelstrom's network would deliver, but chat's would not.
func (b *broadcast) mustBeSendable(e gossip.Envelope) {
	if e.To == b.id {
		panic("node: gossip sent a message to its own node")
	}
	if count := len(e.Message.Entries); count > 1 && count*assumedHeaderBytes > b.messageBytes {
		panic("node: gossip exceeded the size limit of a message")
	}
}

// gossipPayloadBytes returns the gossip.Profile.MessageBytes that keeps a message within
// maxEntriesBytes. Gossip assumes a fixed size for an entry's origin and sequence number. Long node
// names can make their encoding larger than that size, and the limit then shrinks in proportion.
func gossipPayloadBytes(names []string) int {
	const bytesBesidesName = 26
	actualBytes := assumedHeaderBytes
	for _, name := range names {
		actualBytes = max(actualBytes, len(name)+bytesBesidesName)
	}
	return maxEntriesBytes * assumedHeaderBytes / actualBytes
}
