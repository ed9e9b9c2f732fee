package ledger

// Totals returns the number of accounts that were opened in this shard, which excludes system
// accounts, and the number of its transfers, including holds and claimable transfers. A transfer
// between shards counts in its home shard.
func (s *State) Totals() (accounts, transfers int) {
	for i := 1; i < s.records.Len(); i++ {
		switch s.record(uint32(i)).kind {
		case recOpened:
			accounts++
		case recTransfer, recHold, recClaimable:
			transfers++
		}
	}
	return accounts, transfers
}
