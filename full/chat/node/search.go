package node

import (
	"context"
	"time"

	"dongne/full/chat/room"
)

// Message texts are not in memory, so a search reads them from the history. These constants limit
// the work for one page of results.
const (
	maxSearchMessages     = 10_000
	maxSearchTime         = time.Second // matters when texts have to be read from a slow disk
	searchMessagesPerLock = 500         // messages that are looked up each time Node.mu is held
)

// Search returns the messages in a user's rooms that contain all of the given words, newest first.
// next is the cursor that continues the search, or "" once all messages have been scanned. A page
// can have fewer than limit messages, or none, even if next is set.
func (n *Node) Search(
	ctx context.Context, user, words, cursor string, limit int,
) (found []room.Message, next string, err error) {
	query, err := parseQuery(words)
	if err != nil {
		return nil, "", err
	}
	before, err := parseQueryID("cursor", cursor)
	if err != nil {
		return nil, "", err
	}
	if err := n.scans.acquire(ctx); err != nil {
		return nil, "", err
	}
	defer n.scans.release()
	deadline := n.peers.Elapsed() + maxSearchTime
	size := 0
	for range maxSearchMessages / searchMessagesPerLock {
		var refs []room.MessageRef
		var events [][]byte
		var lastScanned room.ID
		err := n.view(func() error {
			refs, lastScanned = n.state.RecentMessages(user, before, searchMessagesPerLock, n.config.Now())
			events = n.journal.copyContents(refs)
			return nil
		})
		if err != nil {
			return nil, "", err
		}
		for i, ref := range refs {
			e, err := room.DecodeEvent(events[i])
			if err != nil {
				return nil, "", err
			}
			if query.matches(e.Text) {
				found = append(found, e.ToMessage(ref.ID))
				size += len(events[i])
			}
			isFull := len(found) == limit || size >= maxPageBytes
			if isFull || n.peers.Elapsed() > deadline || ctx.Err() != nil {
				return found, ref.ID.String(), ctx.Err()
			}
		}
		if lastScanned == 0 {
			return found, "", nil
		}
		before = lastScanned
	}
	return found, before.String(), nil
}
