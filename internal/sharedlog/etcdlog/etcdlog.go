// Package etcdlog stores a shared log in etcd, so that several processes can use it. It calls the
// JSON gateway of etcd 3.4 or later, using only net/http.
//
// [Connect] returns a [Cluster], and [Cluster.Log] returns a [Log], which is an engine for package
// live. Start reading at [Log.Create] in etcdlog.go. cluster.go sends the requests.
//
// # Keys
//
// Numbers have 20 decimal digits, so that the keys sort numerically.
//
//	<prefix>/slot/00000000000000000001     the content of a slot
//	<prefix>/floor/00000000000000004711    empty; the floor is the highest such number, or 1
//
// The key of a slot is never modified. All Logs with the same prefix share the same slots.
//
// # Creating a slot
//
// A create is one transaction. It puts the slot's key if that key has no create revision and there
// is no floor key above the slot. Otherwise it reads the existing slot. Trimming sets the floor
// before it deletes slots, so a writer that was stalled cannot recreate a trimmed slot.
//
// The transaction also checks that the previous slot is still the one that this writer last read or
// created. If etcd was emptied or restored from a backup while the writer was running, that slot is
// missing or different, and continuing would fork the log. The create then fails with
// sharedlog.ErrStopped and sharedlog.ErrAhead.
//
// # Outcomes
//
// etcd may need 7 s to report that it cannot reach a majority, and may still apply the write after
// that. Each attempt therefore has its own timeout of about a second (more for a large slot), after
// which the same create is sent to the next endpoint. A request that was sent but got no response is
// Unknown. These responses prove more:
//
//   - A complete response to the transaction means Created or Taken. If the slot already holds our
//     own data, an earlier attempt succeeded, and the outcome is Created.
//   - A refused connection means that nothing was sent. The outcome is NotApplied if that is true of
//     all endpoints.
//   - "request is too large" means NotApplied, because etcd checks the size before it proposes.
//   - "permission denied", "invalid auth token" and similar errors (see session.go) mean NotApplied.
//     So does a certificate that either side rejects.
//   - "database space exceeded" proves nothing, because etcd also returns it for the transaction that
//     exceeds the quota, which it has applied. Neither does "message larger than max", which may refer
//     to the response. In both cases the engine sends a delete that matches no key, which goes through
//     consensus, and reads the slot at that revision or later. The outcome is NotApplied only if the
//     slot is absent then.
//
// # Reading
//
// Reads are linearizable. They check the previous slot as a create does, so a process stops if it
// has applied slots that the log has lost. A read also fetches and caches the following slots, which
// never change, so a lagging replica catches up in a few requests. The absence of a slot is never
// cached.
package etcdlog

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"sync"
	"time"

	"dongne/internal/sharedlog"
	"dongne/internal/sharedlog/live"
)

const (
	maxSlotBytes      = 4 << 20          // of a slot, whatever etcd is told
	maxReplyBytes     = 16 << 20         // of an answer; slots take 4/3 of their size in it
	maxPrefetchSlots  = 64               // slots read by one request
	prefetchBytes     = 1 << 20          // of an answer, below which the next request may read twice as many slots
	trimSlots         = 1000             // deleted by one request
	defaultTimeout    = time.Second      // of a try, beside what its bytes take
	minBytesPerSecond = 512 << 10        // the least that an endpoint takes
	idleTimeout       = 90 * time.Second // after which an unused connection is closed
	maxIdleConns      = 100              // of those to one endpoint: each log of a service needs one
	maxEndpoints      = 16
	maxPrefixBytes    = 512
)

// Log is a log in etcd. Its methods may be called by any number of goroutines.
type Log struct {
	etcd   *Cluster
	prefix string

	mu    sync.Mutex
	cache map[uint64][]byte // slots of one answer; guarded by mu
	batch int               // slots that the next read asks for; guarded by mu
	tail  tail              // guarded by mu
}

// Log returns the log under a prefix of keys, which has 1 to 512 bytes and no slash at either end. It sends nothing yet.
func (c *Cluster) Log(prefix string) (*Log, error) {
	if prefix == "" || len(prefix) > maxPrefixBytes || strings.Trim(prefix, "/") != prefix {
		return nil, fmt.Errorf("etcdlog: prefix %q must have 1 to %d bytes, "+
			"and must not start or end with a slash", prefix, maxPrefixBytes)
	}
	return &Log{etcd: c, prefix: prefix, batch: 1}, nil
}

// Close closes unused connections.
func (l *Log) Close() error {
	l.etcd.client.CloseIdleConnections()
	return nil
}

// Create creates a slot that holds data unless it exists or lies below the floor. It takes at most the timeout, and the
// time of its bytes, for each endpoint; what it says is as the package comment has it. A full etcd is NotApplied with
// sharedlog.ErrFull, data beyond etcd's limit NotApplied with sharedlog.ErrTooLarge.
func (l *Log) Create(ctx context.Context, slot uint64, data []byte) (sharedlog.Outcome, error) {
	if slot == 0 || slot == math.MaxUint64 || len(data) == 0 {
		return sharedlog.NotApplied, fmt.Errorf("etcdlog: create slot %d: invalid slot number or empty data (%d bytes)",
			slot, len(data))
	}
	if len(data) > maxSlotBytes {
		err := fmt.Errorf("etcdlog: create slot %d: %w: %d bytes", slot, sharedlog.ErrTooLarge, len(data))
		return sharedlog.NotApplied, err
	}
	stored, batch := l.lookUpCache(slot)
	if stored != nil {
		return outcomeForExisting(stored, data), nil
	}
	outcome, err := l.createOnAnyEndpoint(ctx, slot, data, batch)
	if outcome == sharedlog.Created {
		l.advanceTail(slot, data)
	}
	return outcome, err
}

func (l *Log) createOnAnyEndpoint(ctx context.Context, slot uint64, data []byte, batch int) (sharedlog.Outcome, error) {
	body := encode(l.createRequest(slot, data, batch))
	var errs []error
	sent := false // a try may have been, or may yet be, applied
	for _, endpoint := range l.etcd.orderedEndpoints() {
		outcome, err := l.tryCreate(ctx, endpoint, body, slot, data, batch)
		switch {
		case outcome == sharedlog.Created || outcome == sharedlog.Taken:
			l.etcd.prefer(endpoint)
			return outcome, nil
		case outcome == sharedlog.Unknown:
			sent = true
		case !canTryNextEndpoint(err): // a refusal that the other endpoints would give too
			if !sent {
				return sharedlog.NotApplied, fmt.Errorf("etcdlog: create slot %d: %w", slot, err)
			}
			return sharedlog.Unknown, fmt.Errorf("etcdlog: create slot %d: %w", slot, errors.Join(append(errs, err)...))
		}
		errs = append(errs, err)
	}
	outcome := sharedlog.Unknown
	if !sent {
		outcome = sharedlog.NotApplied
	}
	return outcome, fmt.Errorf("etcdlog: create slot %d: %w", slot, joinEndpointErrors(errs))
}

// tryCreate sends a create to one endpoint; what it returns is true of this try.
func (l *Log) tryCreate(
	ctx context.Context, endpoint string, body []byte, slot uint64, data []byte, batch int,
) (sharedlog.Outcome, error) {
	var reply txnReply
	err := l.etcd.post(ctx, endpoint, "/v3/kv/txn", body, &reply)
	switch {
	case err == nil:
		outcome, err := l.interpretReply(endpoint, reply, slot, data)
		if outcome == sharedlog.Taken {
			reportEnd(ctx, slot, batch, reply.Responses[0].Range.KVs)
		}
		return outcome, err
	case provesNotApplied(err):
		return sharedlog.NotApplied, err
	case errors.Is(err, errMaybeApplied):
		return l.resolveOutcome(ctx, endpoint, slot, data, err)
	case errors.Is(err, errReplyTooLong):
		l.resetBatch()
	}
	return sharedlog.Unknown, err
}

// interpretReply says what the complete answer to a create proves. An answer whose parts contradict each other proves nothing.
func (l *Log) interpretReply(endpoint string, reply txnReply, slot uint64, data []byte) (sharedlog.Outcome, error) {
	if reply.Succeeded {
		if len(reply.Responses) == 1 && reply.Responses[0].Put != nil {
			return sharedlog.Created, nil
		}
		return sharedlog.Unknown, fmt.Errorf("%s: invalid response: the transaction succeeded without a put", endpoint)
	}
	reads := reply.Responses
	if len(reads) != 3 || reads[0].Range == nil || reads[1].Range == nil || reads[2].Txn == nil {
		return sharedlog.Unknown, fmt.Errorf("%s: invalid response: the transaction failed without its reads", endpoint)
	}
	if stored := l.cacheSlots(slot, reads[0].Range.KVs); stored != nil {
		return outcomeForExisting(stored, data), nil
	}
	floor, previousUnchanged := l.highestFloor(reads[1].Range.KVs), reads[2].Txn.Succeeded
	switch {
	case floor > slot:
		return sharedlog.Taken, nil
	case previousUnchanged:
		return sharedlog.Unknown, fmt.Errorf("%s: invalid response: "+
			"the transaction failed although its conditions hold", endpoint)
	case floor == slot: // the slot before was trimmed, by somebody who has its effect in a snapshot
		l.advanceTail(slot, nil)
		return sharedlog.Unknown, fmt.Errorf("%s: slot %d was trimmed during the write", endpoint, slot-1)
	}
	return sharedlog.NotApplied, fmt.Errorf("%s: %w", endpoint, errRestored(slot-1))
}

// resolveOutcome finds out what became of a create whose error says that it was decided, but not how.
func (l *Log) resolveOutcome(ctx context.Context, endpoint string, slot uint64, data []byte, cause error) (sharedlog.Outcome, error) {
	var deleted deleteReply
	if err := l.etcd.post(ctx, endpoint, "/v3/kv/deleterange", encode(rangeRequest{Key: l.key("none", 0)}), &deleted); err != nil {
		return sharedlog.Unknown, errors.Join(cause, err)
	}
	var found rangeReply
	if err := l.etcd.post(ctx, endpoint, "/v3/kv/range", encode(l.slotsRequest(slot, 1)), &found); err != nil {
		return sharedlog.Unknown, errors.Join(cause, err)
	}
	if stored := l.cacheSlots(slot, found.KVs); stored != nil {
		return outcomeForExisting(stored, data), nil
	}
	if deleted.Header.Revision == 0 || found.Header.Revision < deleted.Header.Revision {
		return sharedlog.Unknown, fmt.Errorf("%w; %s: the read that should confirm the outcome was stale", cause, endpoint)
	}
	return sharedlog.NotApplied, cause
}

// outcomeForExisting says what a slot that holds stands means to the create of data.
func outcomeForExisting(stored, data []byte) sharedlog.Outcome {
	if bytes.Equal(stored, data) {
		return sharedlog.Created
	}
	return sharedlog.Taken
}

// Get returns the bytes of a slot, which the caller must not change, or an error that wraps sharedlog.ErrAbsent or
// sharedlog.ErrTrimmed. Any other error passes. An endpoint that does not answer takes at most twice the timeout.
func (l *Log) Get(ctx context.Context, slot uint64) ([]byte, error) {
	stored, batch := l.lookUpCache(slot)
	if stored != nil {
		l.advanceTail(slot, stored)
		return stored, nil
	}
	if slot == math.MaxUint64 {
		return nil, fmt.Errorf("etcdlog: slot %d: %w", slot, sharedlog.ErrAbsent)
	}
	found, err := l.read(ctx, slot, batch)
	if err != nil && batch > 1 && !errors.Is(err, sharedlog.ErrStopped) { // perhaps for the length of the answer
		l.resetBatch()
		batch = 1
		found, err = l.read(ctx, slot, batch)
	}
	if err != nil {
		return nil, fmt.Errorf("etcdlog: get slot %d: %w", slot, err)
	}
	if stored := l.cacheSlots(slot, found.slots); stored != nil {
		reportEnd(ctx, slot, batch, found.slots)
		l.advanceTail(slot, stored)
		return stored, nil
	}
	floor := l.highestFloor(found.floor)
	switch {
	case floor > slot:
		return nil, fmt.Errorf("etcdlog: slot %d: %w: the log starts at slot %d", slot, sharedlog.ErrTrimmed, floor)
	case found.previousUnchanged || floor == slot:
		return nil, fmt.Errorf("etcdlog: slot %d: %w", slot, sharedlog.ErrAbsent)
	}
	return nil, fmt.Errorf("etcdlog: get slot %d: %w", slot, errRestored(slot-1))
}

// reportEnd reports the end of the log if a read from slot on found fewer slots than it asked for.
func reportEnd(ctx context.Context, slot uint64, requested int, found []keyValue) {
	if len(found) > 0 && len(found) < requested {
		live.ReportEnd(ctx, slot+uint64(len(found))-1)
	}
}

// Linearizable says that Get finds whatever was created before: etcd answers a transaction that only reads once a majority has
// confirmed how far the log goes (linearizableReadNotify in its v3_server.go), and writes nothing.
func (l *Log) Linearizable() bool { return true }

// readResult is what stands at a slot and after it, at one revision.
type readResult struct {
	slots, floor      []keyValue
	previousUnchanged bool // the slot before is still what it was here
}

func (l *Log) read(ctx context.Context, slot uint64, batch int) (found readResult, err error) {
	var reply txnReply
	if err := l.etcd.call(ctx, "/v3/kv/txn", l.readRequest(slot, batch), &reply); err != nil {
		return found, err
	}
	parts := reply.Responses
	if reply.Succeeded && len(parts) != 2 || !reply.Succeeded && len(parts) != 3 || parts[0].Range == nil || parts[1].Range == nil {
		return found, errors.New("invalid response: the reads do not match the transaction's result")
	}
	return readResult{parts[0].Range.KVs, parts[1].Range.KVs, reply.Succeeded}, nil
}

// errRestored says that the slot before a new one is not what it was.
func errRestored(slot uint64) error {
	return fmt.Errorf("%w: %w: slot %d has changed since this process read or wrote it; "+
		"etcd was emptied or restored from a backup",
		sharedlog.ErrStopped, sharedlog.ErrAhead, slot)
}

// Trim sets the floor, unless it is higher already, and deletes the slots below it. The caller makes sure that every
// replica can have a snapshot of that slot or a later one, and that the slot before the floor exists. If the slot at the floor is the last
// that was read here, it must still be the same: in an etcd that was restored meanwhile nothing is deleted. A trim that fails may be repeated;
// a full etcd refuses it, since it cannot store the floor.
func (l *Log) Trim(ctx context.Context, floor uint64) error {
	if floor <= 1 {
		return nil
	}
	if floor == math.MaxUint64 {
		return errors.New("etcdlog: trim: cannot delete every slot")
	}
	l.clearCache()
	var reply txnReply
	if err := l.etcd.call(ctx, "/v3/kv/txn", l.setFloorRequest(floor), &reply); err != nil {
		return fmt.Errorf("etcdlog: set the floor to %d: %w", floor, err)
	}
	if !reply.Succeeded {
		return fmt.Errorf("etcdlog: set the floor to %d: %w", floor, errRestored(floor))
	}
	for {
		var found rangeReply
		lowest := rangeRequest{Key: l.key(slotKeys, 0), End: l.key(slotKeys, floor), Limit: 1, KeysOnly: true}
		if err := l.etcd.call(ctx, "/v3/kv/range", lowest, &found); err != nil {
			return fmt.Errorf("etcdlog: trim below slot %d: %w", floor, err)
		}
		if len(found.KVs) == 0 {
			return nil
		}
		from, ok := l.parseKey(slotKeys, found.KVs[0].Key)
		if !ok {
			return fmt.Errorf("etcdlog: trim below slot %d: key %q is not the key of a slot", floor, found.KVs[0].Key)
		}
		var deleted txnReply
		if err := l.etcd.call(ctx, "/v3/kv/txn", l.deleteRequest(from, min(from+trimSlots, floor), floor), &deleted); err != nil {
			return fmt.Errorf("etcdlog: trim below slot %d: %w", floor, err)
		}
		if !deleted.Succeeded {
			return nil // the floor is higher by now, and whoever raised it deletes these slots; or etcd was restored
		}
	}
}

// lookUpCache returns the bytes of a slot that was read before, or nil and how many slots to read.
func (l *Log) lookUpCache(slot uint64) (data []byte, batch int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.cache[slot], l.batch
}

// cacheSlots replaces the cache by the slots of an answer, and returns the bytes of one of them; nil when it is not there.
func (l *Log) cacheSlots(slot uint64, found []keyValue) []byte {
	if len(found) == 0 {
		return nil
	}
	cache := make(map[uint64][]byte, len(found))
	size := 0
	for _, kv := range found {
		if n, ok := l.parseKey(slotKeys, kv.Key); ok && len(kv.Value) > 0 {
			cache[n] = kv.Value
			size += len(kv.Value)
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case size > prefetchBytes:
		l.batch = max(1, l.batch/2)
	case len(found) == l.batch:
		l.batch = min(2*l.batch, maxPrefetchSlots)
	}
	l.cache = cache
	return cache[slot]
}

func (l *Log) clearCache() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.cache = nil
}

// resetBatch makes the next read one of a single slot.
func (l *Log) resetBatch() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.batch = 1
}

// highestFloor returns the highest number among floor keys, 0 without any.
func (l *Log) highestFloor(found []keyValue) (floor uint64) {
	for _, kv := range found {
		if n, ok := l.parseKey(floorKeys, kv.Key); ok {
			floor = max(floor, n)
		}
	}
	return floor
}
