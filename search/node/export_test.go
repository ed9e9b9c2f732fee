package node

// BytesSinceBase returns how many bytes a node counts behind the base of a shared log after it was restored from a snapshot.
func BytesSinceBase(snapshot []byte) (int64, error) {
	n := &Node{}
	err := machine{n}.Restore(snapshot)
	return n.state.Base.Since, err
}

// WithMinCompactBytes returns c with a log that is compacted once its beginning takes so many bytes.
func (c Config) WithMinCompactBytes(bytes int64) Config {
	c.minCompactBytes = bytes
	return c
}

// WordsPrepared reports whether the collection's lexicon has its index for parts of words.
func (n *Node) WordsPrepared() bool { return n.words.merged.Load().Prepared() }
