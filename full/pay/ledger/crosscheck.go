package ledger

import (
	"fmt"
	"slices"
)

// allowedPartStates lists the states that a transfer's part in another shard can have, for each
// outcome of the transfer in its home shard. The home shard commits only after all parts are
// prepared, and a part finishes only after the home shard has decided.
var allowedPartStates = [...][]partState{
	outcomeSettling:  {partUnknown, partRejected, partPending},
	outcomeCommitted: {partPending, partFinished},
	outcomeAborted:   {partUnknown, partRejected, partPending, partDropped},
}

// These phrases describe a transfer's state in one shard, for the error that CheckShards returns.
var (
	outcomePhrases = [...]string{
		outcomeLocal:     "has no record of it",
		outcomeSettling:  "has not decided it",
		outcomeCommitted: "has committed it",
		outcomeAborted:   "has aborted it",
	}
	partPhrases = [...]string{
		partUnknown:  "has no record of it",
		partRejected: "has rejected it",
		partPending:  "has prepared it",
		partFinished: "has finished it",
		partDropped:  "has dropped it",
	}
)

// CheckShards verifies that all shards agree about every cross-shard transfer. states[i] must be
// the state of shard i. Shards can disagree if they were copied at different times, and then money
// may have left one shard without ever reaching another. The error describes the oldest transfer
// about which they disagree.
func CheckShards(states []*State) error {
	var c conflicts
	for _, s := range states {
		c.checkOwnTransfers(s, states)
		for id := range s.pendingParts {
			c.checkPartIsKnown(s, id, states)
		}
		for key := range s.endedParts.All() {
			c.checkPartIsKnown(s, transferOfKey(key), states)
		}
	}
	if c.count == 0 {
		return nil
	}
	return fmt.Errorf("ledger: the shards disagree about %d cross-shard transfers, probably because "+
		"they were copied at different times; the oldest is %s: %s",
		c.count, c.oldest.Transfer(), c.description)
}

// conflicts counts the disagreements between shards, and remembers the oldest one.
type conflicts struct {
	count       int
	oldest      ID
	description string
}

// add counts a conflict between a transfer's outcome in its home shard and the state of its part in
// the given shard.
func (c *conflicts) add(transfer ID, home outcome, shard int, part partState) {
	c.count++
	if c.count > 1 && c.oldest.Compare(transfer) <= 0 {
		return
	}
	c.oldest = transfer
	c.description = fmt.Sprintf("shard %d %s, but shard %d %s",
		transfer.Shard, outcomePhrases[home], shard, partPhrases[part])
}

// checkOwnTransfers compares each cross-shard transfer of the home shard with its parts in the
// other shards.
func (c *conflicts) checkOwnTransfers(home *State, states []*State) {
	for rec := uint32(1); rec < home.nextRecord(); rec++ {
		r := home.record(rec)
		if !r.crossShard {
			continue
		}
		id := home.idOf(&r)
		o := home.outcome(&r)
		for _, shard := range home.Participants(id) {
			state := states[shard].findPart(id).state
			if !slices.Contains(allowedPartStates[o], state) {
				c.add(id, o, shard, state)
			}
		}
	}
}

// checkPartIsKnown checks a transfer in which the shard s has a part. It adds a conflict unless the
// transfer's home shard has the transfer and lists s as a participant.
func (c *conflicts) checkPartIsKnown(s *State, transfer ID, states []*State) {
	home := states[int(transfer.Shard)%len(states)]
	if !slices.Contains(home.Participants(transfer), s.shard) {
		c.add(transfer, outcomeLocal, s.shard, s.findPart(transfer).state)
	}
}

// Witnesses returns the cross-shard transfer that a record belongs to, and the other shards that
// must have that transfer. A part is prepared only after the home shard has started the transfer,
// and the transfer is committed only after all parts are prepared. Other records have no witnesses.
func (s *State) Witnesses(rec uint32) (transfer ID, shards []int) {
	r := s.record(rec)
	switch r.kind {
	case recPrepared:
		transfer = s.decodeDetails(r.detailsRef).Transfer
		return transfer, []int{int(transfer.Shard)}
	case recCommitted:
		transfer = s.recordID(r.parent)
		return transfer, s.Participants(transfer)
	}
	return ID{}, nil
}

// HasTransfer reports whether this shard has started a transfer, or has a part in it.
func (s *State) HasTransfer(id ID) bool {
	_, isHome := s.findRecord(id)
	return isHome || s.findPart(id).state != partUnknown
}
