package node

// A seller counts as a placeholder if at least placeholderPercent of all listings, and at least
// minPlaceholderListings listings, have that seller.
const (
	placeholderPercent     = 90
	minPlaceholderListings = 50
)

// hasPlaceholderSeller reports whether nearly all listings in this node's shards have the same
// seller. Such a value, for example "private", does not identify anyone, so listings with the same
// title are not duplicates.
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
