package node

// IDs generates msg_ids that are unique across all starts of a node, so that a reply to a killed
// process is never mistaken for a reply to its successor. They stay below 2^53, which every JSON
// library can represent.
type IDs struct{ last int64 }

// NewIDs returns the generator for one start of a node. The high bits of an ID are the low 32 bits
// of the incarnation, and its low 20 bits are a counter.
func NewIDs(incarnation uint64) *IDs { return &IDs{int64(incarnation%(1<<32)) << 20} }

// Next returns a new msg_id.
func (n *IDs) Next() int64 {
	n.last++
	return n.last
}

// A CallID identifies a client's request.
type CallID struct {
	Client string `json:"c"`
	Number int64  `json:"n"`
}
