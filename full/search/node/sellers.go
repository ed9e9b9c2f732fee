package node

// A seller counts as a placeholder if it has at least placeholderPercent percent of all listings,
// and at least minPlaceholderListings listings.
const (
	placeholderPercent     = 90
	minPlaceholderListings = 50
)

// hasPlaceholderSeller reports whether nearly all listings in this node's shards have the same
// seller. Such a seller, for example "private", does not identify a person. Two listings with that
// seller and the same title are therefore not duplicates.
func (n *Node) hasPlaceholderSeller(targets []shardTarget) bool {
	counts, total := map[string]int{}, 0
	for _, target := range targets {
		local := n.acquireShard(target.key)
		if local == nil {
			continue
		}
		total += local.index.CountMainSellers(counts)
		local.indexMu.RUnlock()
	}
	for _, count := range counts {
		if count >= minPlaceholderListings && 100*count >= placeholderPercent*total {
			return true
		}
	}
	return false
}
