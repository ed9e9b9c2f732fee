package node

// IDs generates msg_ids that are unique across all starts of a node. A reply to a killed process is
// therefore never mistaken for a reply to its successor. The IDs stay below 2^53, so that every
// JSON library can represent them exactly.
type IDs struct{ last int64 }

// NewIDs returns the generator for one start of a node. The low 20 bits of an ID are a counter. The
// 32 bits above them are the low 32 bits of the incarnation.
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
