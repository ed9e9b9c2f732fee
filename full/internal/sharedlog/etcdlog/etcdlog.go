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
// The floor is the lowest slot that has not been trimmed. If there are several floor keys, the
// highest one counts, and if there are none, the floor is 1. The key of a slot is never modified.
// All Logs with the same prefix share the same slots.
//
// # Creating a slot
//
// A create is one transaction. It puts the slot's key if that key does not exist and the floor is
// not above the slot. Otherwise it reads the existing slot. Trimming sets the floor before it
// deletes slots, so a writer that was stalled cannot recreate a trimmed slot.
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
// which the same create is sent to the next endpoint. If a request was sent but got no response,
// the outcome is Unknown. Other results are interpreted as follows:
//
//   - A complete response to the transaction means Created or Taken. If the slot already holds our
//     own data, an earlier attempt succeeded, and the outcome is Created.
//   - A refused connection means that nothing was sent. The outcome is NotApplied if that is true of
//     all endpoints.
//   - "request is too large" means NotApplied, because etcd checks the size before it proposes.
//   - "permission denied", "invalid auth token" and similar errors (see session.go) mean NotApplied.
//     So does a certificate that either side rejects.
//   - "database space exceeded" proves nothing, because etcd also returns it for the transaction that
//     exceeds the quota, although it has applied that one. "message larger than max" proves nothing
//     either, because it may refer to the response. In both cases the engine sends a delete that
//     matches no key, as a barrier that goes through consensus. It then reads the slot at that
//     revision or later. The outcome is NotApplied only if the slot is absent then.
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

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/live"
)

const (
	maxSlotBytes     = 4 << 20  // applies even if etcd is configured to accept more
	maxReplyBytes    = 16 << 20 // slots are in base64, so they take 4/3 of their size in a response
	maxPrefetchSlots = 64       // slots that one request reads at most
	// maxPrefetchBytes is the target size of a response. If a response contains more slot data than
	// this, the next read requests half as many slots.
	maxPrefetchBytes  = 1 << 20
	slotsPerDelete    = 1000             // slots that one request deletes
	defaultTimeout    = time.Second      // for one attempt, not counting the transfer time
	minBytesPerSecond = 512 << 10        // the slowest transfer rate that timeouts allow for
	idleTimeout       = 90 * time.Second // an unused connection is closed after this time
	maxIdleConns      = 100              // per endpoint; each log of a service needs one
	maxEndpoints      = 16
	maxPrefixBytes    = 512
)

// Log is a log in etcd. It is safe for concurrent use.
type Log struct {
	etcd   *Cluster
	prefix string

	mu       sync.Mutex
	cache    map[uint64][]byte // the slots from the last response; guarded by mu
	prefetch int               // number of slots that the next read requests; guarded by mu
	tail     tail              // guarded by mu
}

// Log returns the log under a key prefix, which must have 1 to 512 bytes and no slash at either
// end. It sends no request.
func (c *Cluster) Log(prefix string) (*Log, error) {
	if prefix == "" || len(prefix) > maxPrefixBytes || strings.Trim(prefix, "/") != prefix {
		return nil, fmt.Errorf("etcdlog: prefix %q must have 1 to %d bytes, "+
			"and must not start or end with a slash", prefix, maxPrefixBytes)
	}
	return &Log{etcd: c, prefix: prefix, prefetch: 1}, nil
}

// Close closes unused connections.
func (l *Log) Close() error {
	l.etcd.client.CloseIdleConnections()
	return nil
}

// Create stores data in a slot, unless the slot exists or is below the floor. It waits for each
// endpoint for at most the timeout plus the transfer time. The package comment explains the
// outcomes.
//
// If etcd is full, the outcome is NotApplied with sharedlog.ErrFull. If the data exceeds etcd's
// size limit, it is NotApplied with sharedlog.ErrTooLarge.
func (l *Log) Create(ctx context.Context, slot uint64, data []byte) (sharedlog.Outcome, error) {
	if slot == 0 || slot == math.MaxUint64 || len(data) == 0 {
		return sharedlog.NotApplied, fmt.Errorf(
			"etcdlog: create slot %d: invalid slot number or empty data (%d bytes)",
			slot, len(data))
	}
	if len(data) > maxSlotBytes {
		err := fmt.Errorf("etcdlog: create slot %d: %w: %d bytes", slot, sharedlog.ErrTooLarge, len(data))
		return sharedlog.NotApplied, err
	}
	stored, prefetch := l.lookUpCache(slot)
	if stored != nil {
		return outcomeForExisting(stored, data), nil
	}
	outcome, err := l.createOnAnyEndpoint(ctx, slot, data, prefetch)
	if outcome == sharedlog.Created {
		l.advanceTail(slot, data)
	}
	return outcome, err
}

// createOnAnyEndpoint sends a create to each endpoint in turn, until one of them determines the
// outcome.
func (l *Log) createOnAnyEndpoint(
	ctx context.Context, slot uint64, data []byte, prefetch int,
) (sharedlog.Outcome, error) {
	body := encode(l.createRequest(slot, data, prefetch))
	var errs []error
	maybeApplied := false // an attempt may have been applied, or may still be
	for _, endpoint := range l.etcd.orderedEndpoints() {
		outcome, err := l.tryCreate(ctx, endpoint, body, slot, data, prefetch)
		switch {
		case outcome == sharedlog.Created || outcome == sharedlog.Taken:
			l.etcd.prefer(endpoint)
			return outcome, nil
		case outcome == sharedlog.Unknown:
			maybeApplied = true
		case !canTryNextEndpoint(err): // the other endpoints would reject the request too
			if !maybeApplied {
				return sharedlog.NotApplied, fmt.Errorf("etcdlog: create slot %d: %w", slot, err)
			}
			return sharedlog.Unknown, fmt.Errorf("etcdlog: create slot %d: %w",
				slot, errors.Join(append(errs, err)...))
		}
		errs = append(errs, err)
	}
	outcome := sharedlog.Unknown
	if !maybeApplied {
		outcome = sharedlog.NotApplied
	}
	return outcome, fmt.Errorf("etcdlog: create slot %d: %w", slot, joinEndpointErrors(errs))
}

// tryCreate sends a create to one endpoint. The outcome describes only this attempt.
func (l *Log) tryCreate(
	ctx context.Context, endpoint string, body []byte, slot uint64, data []byte, prefetch int,
) (sharedlog.Outcome, error) {
	var reply txnReply
	err := l.etcd.post(ctx, endpoint, "/v3/kv/txn", body, &reply)
	switch {
	case err == nil:
		outcome, err := l.interpretReply(endpoint, reply, slot, data)
		if outcome == sharedlog.Taken {
			reportEnd(ctx, slot, prefetch, reply.Responses[0].Range.KVs)
		}
		return outcome, err
	case provesNotApplied(err):
		return sharedlog.NotApplied, err
	case errors.Is(err, errMaybeApplied):
		return l.resolveOutcome(ctx, endpoint, slot, data, err)
	case errors.Is(err, errReplyTooLong):
		l.resetPrefetch()
	}
	return sharedlog.Unknown, err
}

// interpretReply returns the outcome that a complete response to a create proves. If the response
// contradicts itself, the outcome is Unknown.
func (l *Log) interpretReply(
	endpoint string, reply txnReply, slot uint64, data []byte,
) (sharedlog.Outcome, error) {
	if reply.Succeeded {
		if len(reply.Responses) == 1 && reply.Responses[0].Put != nil {
			return sharedlog.Created, nil
		}
		return sharedlog.Unknown, fmt.Errorf(
			"%s: invalid response: the transaction succeeded without a put", endpoint)
	}
	// The transaction failed, so the response has the three results of its failure branch: the
	// slots, the floor, and the check of the previous slot.
	reads := reply.Responses
	if len(reads) != 3 || reads[0].Range == nil || reads[1].Range == nil || reads[2].Txn == nil {
		return sharedlog.Unknown, fmt.Errorf(
			"%s: invalid response: the transaction failed without its reads", endpoint)
	}
	if stored := l.cacheSlots(slot, reads[0].Range.KVs); stored != nil {
		return outcomeForExisting(stored, data), nil
	}
	floor := l.highestFloor(reads[1].Range.KVs)
	previousUnchanged := reads[2].Txn.Succeeded
	switch {
	case floor > slot:
		return sharedlog.Taken, nil
	case previousUnchanged:
		return sharedlog.Unknown, fmt.Errorf("%s: invalid response: "+
			"the transaction failed although its conditions hold", endpoint)
	case floor == slot: // another process has saved a snapshot and trimmed the previous slot
		l.advanceTail(slot, nil)
		return sharedlog.Unknown, fmt.Errorf("%s: slot %d was trimmed during the write", endpoint, slot-1)
	}
	return sharedlog.NotApplied, fmt.Errorf("%s: %w", endpoint, errRestored(slot-1))
}

// resolveOutcome determines the outcome of a create that etcd has finished but may or may not have
// applied. As a barrier, it sends a delete that matches no key, which goes through consensus after
// the create. It then reads the slot at that revision or a later one.
func (l *Log) resolveOutcome(
	ctx context.Context, endpoint string, slot uint64, data []byte, cause error,
) (sharedlog.Outcome, error) {
	var deleted deleteReply
	barrier := encode(rangeRequest{Key: l.key("none", 0)})
	if err := l.etcd.post(ctx, endpoint, "/v3/kv/deleterange", barrier, &deleted); err != nil {
		return sharedlog.Unknown, errors.Join(cause, err)
	}
	var found rangeReply
	read := encode(l.slotsRequest(slot, 1))
	if err := l.etcd.post(ctx, endpoint, "/v3/kv/range", read, &found); err != nil {
		return sharedlog.Unknown, errors.Join(cause, err)
	}
	if stored := l.cacheSlots(slot, found.KVs); stored != nil {
		return outcomeForExisting(stored, data), nil
	}
	if deleted.Header.Revision == 0 || found.Header.Revision < deleted.Header.Revision {
		return sharedlog.Unknown, fmt.Errorf(
			"%w; %s: the read that should confirm the outcome was stale", cause, endpoint)
	}
	return sharedlog.NotApplied, cause
}

// outcomeForExisting returns the outcome of a create whose slot already exists. If the stored
// content equals the data to write, an earlier attempt of the same create has succeeded.
func outcomeForExisting(stored, data []byte) sharedlog.Outcome {
	if bytes.Equal(stored, data) {
		return sharedlog.Created
	}
	return sharedlog.Taken
}

// Get returns the content of a slot, which the caller must not modify. If there is no such slot,
// the error wraps sharedlog.ErrAbsent or sharedlog.ErrTrimmed. Other errors are temporary, unless
// they wrap sharedlog.ErrStopped or sharedlog.ErrRefused. An unresponsive endpoint delays Get by at
// most twice the timeout.
func (l *Log) Get(ctx context.Context, slot uint64) ([]byte, error) {
	stored, prefetch := l.lookUpCache(slot)
	if stored != nil {
		l.advanceTail(slot, stored)
		return stored, nil
	}
	if slot == math.MaxUint64 {
		return nil, fmt.Errorf("etcdlog: slot %d: %w", slot, sharedlog.ErrAbsent)
	}
	found, err := l.read(ctx, slot, prefetch)
	// The response may have been too large, so try again with a single slot.
	if err != nil && prefetch > 1 && !errors.Is(err, sharedlog.ErrStopped) {
		l.resetPrefetch()
		prefetch = 1
		found, err = l.read(ctx, slot, prefetch)
	}
	if err != nil {
		return nil, fmt.Errorf("etcdlog: get slot %d: %w", slot, err)
	}
	if stored := l.cacheSlots(slot, found.slots); stored != nil {
		reportEnd(ctx, slot, prefetch, found.slots)
		l.advanceTail(slot, stored)
		return stored, nil
	}
	floor := l.highestFloor(found.floor)
	switch {
	case floor > slot:
		return nil, fmt.Errorf("etcdlog: slot %d: %w: the log starts at slot %d",
			slot, sharedlog.ErrTrimmed, floor)
	case found.previousUnchanged || floor == slot:
		return nil, fmt.Errorf("etcdlog: slot %d: %w", slot, sharedlog.ErrAbsent)
	}
	return nil, fmt.Errorf("etcdlog: get slot %d: %w", slot, errRestored(slot-1))
}

// reportEnd calls live.ReportEnd if a read that started at the given slot found fewer slots than it
// requested. The last slot found is then the end of the log.
func reportEnd(ctx context.Context, slot uint64, requested int, found []keyValue) {
	if len(found) > 0 && len(found) < requested {
		live.ReportEnd(ctx, slot+uint64(len(found))-1)
	}
}

// Linearizable returns true, because Get sees every slot that was created before the call. etcd
// responds to a read-only transaction after a majority has confirmed the commit index
// (linearizableReadNotify in its v3_server.go), without writing anything.
func (l *Log) Linearizable() bool { return true }

// readResult contains the slots and the floor key that one read found at a single revision.
type readResult struct {
	slots, floor      []keyValue
	previousUnchanged bool // the previous slot still matches the one that this Log last saw
}

func (l *Log) read(ctx context.Context, slot uint64, prefetch int) (found readResult, err error) {
	var reply txnReply
	if err := l.etcd.call(ctx, "/v3/kv/txn", l.readRequest(slot, prefetch), &reply); err != nil {
		return found, err
	}
	parts := reply.Responses
	wantParts := 2
	if !reply.Succeeded {
		wantParts = 3 // a failed transaction has an extra read; see readRequest
	}
	if len(parts) != wantParts || parts[0].Range == nil || parts[1].Range == nil {
		return found, errors.New("invalid response: the reads do not match the transaction's result")
	}
	return readResult{
		slots:             parts[0].Range.KVs,
		floor:             parts[1].Range.KVs,
		previousUnchanged: reply.Succeeded,
	}, nil
}

// errRestored returns the error for a slot that has changed or disappeared since this process saw
// it.
func errRestored(slot uint64) error {
	return fmt.Errorf("%w: %w: slot %d has changed since this process read or wrote it; "+
		"etcd was emptied or restored from a backup",
		sharedlog.ErrStopped, sharedlog.ErrAhead, slot)
}

// Trim raises the floor, unless it is already higher, and deletes the slots below it. The caller
// must ensure that the slot before the floor exists, and that every replica can get a snapshot of
// that slot or a later one.
//
// If the last slot that this Log has read is the one at the new floor, Trim first checks that this
// slot is unchanged. This prevents deleting slots from an etcd that was restored in the meantime. A
// failed Trim can be retried. Trim fails if etcd is full, because the floor cannot be stored.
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
			return fmt.Errorf("etcdlog: trim below slot %d: key %q is not the key of a slot",
				floor, found.KVs[0].Key)
		}
		var deleted txnReply
		request := l.deleteRequest(from, min(from+slotsPerDelete, floor), floor)
		if err := l.etcd.call(ctx, "/v3/kv/txn", request, &deleted); err != nil {
			return fmt.Errorf("etcdlog: trim below slot %d: %w", floor, err)
		}
		if !deleted.Succeeded {
			// The floor's key is gone. Either another process has raised the floor and deletes
			// these slots, or etcd was restored.
			return nil
		}
	}
}

// lookUpCache returns the cached content of a slot, or nil, and the number of slots that the next
// read should request.
func (l *Log) lookUpCache(slot uint64) (data []byte, prefetch int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.cache[slot], l.prefetch
}

// cacheSlots replaces the cache with the slots in a response, and adapts the size of the next read.
// It returns the content of the given slot, or nil if the response lacks that slot.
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
	case size > maxPrefetchBytes:
		l.prefetch = max(1, l.prefetch/2)
	case len(found) == l.prefetch:
		l.prefetch = min(2*l.prefetch, maxPrefetchSlots)
	}
	l.cache = cache
	return cache[slot]
}

func (l *Log) clearCache() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.cache = nil
}

// resetPrefetch makes the next read request a single slot.
func (l *Log) resetPrefetch() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.prefetch = 1
}

// highestFloor returns the highest number among the floor keys, or 0 if there are none.
func (l *Log) highestFloor(found []keyValue) (floor uint64) {
	for _, kv := range found {
		if n, ok := l.parseKey(floorKeys, kv.Key); ok {
			floor = max(floor, n)
		}
	}
	return floor
}
