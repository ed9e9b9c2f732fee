package ledger

// Totals returns the number of accounts and the number of transfers in this shard. System accounts
// are not counted. Holds and claimables count as transfers, and a cross-shard transfer counts only
// in its home shard.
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
