package node

// BytesSinceBase restores a snapshot, and returns the number of bytes that the restored state
// counts as written since the shared base.
func BytesSinceBase(snapshot []byte) (int64, error) {
	n := &Node{}
	err := machine{n}.Restore(snapshot)
	return n.state.Base.Since, err
}

// WithMinCompactBytes returns a copy of c that compacts the log once its expired slots have the
// given size.
func (c Config) WithMinCompactBytes(bytes int64) Config {
	c.minCompactBytes = bytes
	return c
}

// WordsPrepared reports whether the collection's lexicon has built its index for partial matches.
func (n *Node) WordsPrepared() bool { return n.words.merged.Load().Prepared() }
