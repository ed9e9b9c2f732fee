package gossip

// A Message is what one node sends to another.
type Message struct {
	Vector  Vector // the entries that the sender has persisted; nil if omitted
	Entries []Entry

	Ask    bool // asks the receiver for its vector, and for the entries that Vector lacks
	Answer bool // this message answers an Ask

	// Hash replaces Vector in a digest if HasHash is set.
	Hash    uint64
	HasHash bool

	// These flags are used only in the Hub topology; see hub.go.
	Relay bool // asks the receiver, as the sender's hub, to forward the entries to all nodes
	Hub   bool // this message is a hub's batch

	// These numbers let nodes detect each other's restarts; see incarnation.go.
	Sender uint64 // the incarnation of the sending process
	Heard  uint64 // the receiver's incarnation that the sender last heard from, or 0
}

// An Envelope is a message and the name of the peer to send it to.
type Envelope struct {
	To      string
	Message Message
}

// newMessage returns a message to p without entries or a vector.
func (n *Node) newMessage(p *peer, push push) Message {
	return Message{
		Sender: n.incarnation,
		Heard:  n.heardIncarnation(p),
		Relay:  push.kind == pushToHub,
		Hub:    push.kind == pushAsHub,
	}
}

// needsVector reports whether the receiver needs the sender's full vector to act on m.
func (m *Message) needsVector() bool { return m.Ask || m.Answer || m.Relay || m.Hub }

// Coalesce merges m with an earlier message to the same peer. It returns false if either has
// entries. A driver whose link is busy sends the merged message instead of both, so that outdated
// vectors do not fill a slow link.
func (m Message) Coalesce(earlier Message) (merged Message, ok bool) {
	if len(m.Entries) > 0 || len(earlier.Entries) > 0 {
		return m, false
	}
	m.Ask = m.Ask || earlier.Ask
	m.Answer = m.Answer || earlier.Answer
	m.Relay = m.Relay || earlier.Relay
	m.Hub = m.Hub || earlier.Hub
	if m.Vector == nil {
		m.Vector = earlier.Vector
	}
	return m, true
}
