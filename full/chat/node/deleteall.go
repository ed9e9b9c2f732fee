package node

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"dongne/full/chat/room"
	"dongne/full/internal/sharedlog"
)

// DeleteAll deletes all messages that a user has sent so far, and returns once the deletion is
// durable. The requester is the user who asked for the deletion, and key is the idempotency key or
// "". With shared logs, DeleteAll writes one event to each shard. If some of those writes fail,
// repeating the call completes the deletion.
func (n *Node) DeleteAll(ctx context.Context, requester, user, key string) error {
	allowed := n.deleteAllLimit.allow(requester, n.config.Now())
	if !allowed {
		return fmt.Errorf("%w: at most one request to delete all messages per second", ErrRateLimited)
	}
	e := room.Event{Kind: room.DeletedAll, By: requester, Target: user, Shards: n.log.shardCount()}
	if e.Shards == 0 {
		_, err := n.log.write(ctx, &request{event: e, key: key})
		return err
	}
	errs := make([]error, e.Shards)
	var writes sync.WaitGroup
	for i := range errs {
		req := &request{event: e}
		req.event.ID = room.ID(i) // selects the shard
		if key != "" {
			// Each shard's request needs its own key, or it would count as a retry of another
			// shard's.
			req.key = fmt.Sprintf("%s\x00%d", key, i)
		}
		writes.Go(func() { _, errs[i] = n.log.write(ctx, req) })
	}
	writes.Wait()
	if err := errors.Join(errs...); err != nil {
		// The outcome is unknown, because the writes to other shards may have succeeded.
		return &sharedlog.Error{Outcome: sharedlog.Unknown, Err: err}
	}
	return nil
}
