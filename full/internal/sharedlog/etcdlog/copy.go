package etcdlog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/wait"
)

const (
	copyAttempts = 20          // for each request
	copyPause    = time.Second // between two attempts
	maxPuts      = 127         // per transaction; etcd allows 128, and one is reserved for the floor
	maxPutBytes  = 1 << 20     // per transaction, unless a single slot is larger
)

// callWithRetries retries a request for a while, so that a long copy does not fail because etcd was
// briefly busy.
func (c *Cluster) callWithRetries(ctx context.Context, path string, request, reply any) error {
	for tries := 1; ; tries++ {
		err := c.call(ctx, path, request, reply)
		permanent := errors.Is(err, errReplyTooLong) || errors.Is(err, sharedlog.ErrRefused) ||
			errors.Is(err, sharedlog.ErrFull) || errors.Is(err, sharedlog.ErrTooLarge)
		if err == nil || permanent || tries == copyAttempts {
			return err
		}
		if wait.Sleep(ctx, copyPause) != nil {
			return errors.Join(ctx.Err(), err)
		}
	}
}

// Bounds returns the bounds of the logs under several prefixes, all at one revision.
func (c *Cluster) Bounds(ctx context.Context, prefixes []string) ([]sharedlog.Bounds, error) {
	reader := &revisionReader{etcd: c}
	all := make([]sharedlog.Bounds, len(prefixes))
	for i, prefix := range prefixes {
		log, err := c.Log(prefix)
		if err != nil {
			return nil, err
		}
		all[i], err = reader.bounds(ctx, log)
		if err != nil {
			return nil, fmt.Errorf("etcdlog: find the end of %s: %w", prefix, err)
		}
	}
	return all, nil
}

// CountMissing returns how many slots in the range [first, last] a log lacks. This is cheap,
// because etcd counts keys in its in-memory index without reading their values (see rangeKeys in
// etcd's mvcc package).
func (c *Cluster) CountMissing(ctx context.Context, prefix string, first, last uint64) (uint64, error) {
	log := &Log{prefix: prefix}
	request := rangeRequest{Key: log.key(slotKeys, first), End: log.key(slotKeys, last+1), CountOnly: true}
	var reply rangeReply
	if err := c.call(ctx, "/v3/kv/range", request, &reply); err != nil {
		return 0, fmt.Errorf("etcdlog: count the slots of %s: %w", prefix, err)
	}
	return last + 1 - first - reply.Count, nil
}

// A revisionReader reads a consistent view of the keys. Its first request reads the newest
// revision, and all later requests read that same revision.
type revisionReader struct {
	etcd     *Cluster
	revision int64
}

func (r *revisionReader) keys(ctx context.Context, request rangeRequest) ([]keyValue, error) {
	request.KeysOnly, request.Revision = true, r.revision
	var reply rangeReply
	err := r.etcd.callWithRetries(ctx, "/v3/kv/range", request, &reply)
	r.revision = cmp.Or(r.revision, reply.Header.Revision)
	return reply.KVs, err
}

func (r *revisionReader) bounds(ctx context.Context, log *Log) (sharedlog.Bounds, error) {
	floors, err := r.keys(ctx, log.keysFrom(floorKeys, 0))
	if err != nil {
		return sharedlog.Bounds{}, err
	}
	first := max(1, log.highestFloor(floors))
	bounds := sharedlog.Bounds{First: first, Last: first - 1}
	for { // a damaged log may continue after a missing slot
		bounds.Last, err = r.lastConsecutive(ctx, log, bounds.Last)
		if err != nil {
			return bounds, err
		}
		request := log.keysFrom(slotKeys, bounds.Last+1)
		request.Limit = 1
		later, err := r.keys(ctx, request)
		if err != nil || len(later) == 0 {
			return bounds, err
		}
		slot, ok := log.parseKey(slotKeys, later[0].Key)
		if !ok {
			return bounds, fmt.Errorf("%w: %q is not the key of a slot", sharedlog.ErrDamaged, later[0].Key)
		}
		bounds.Last = slot
	}
}

// lastConsecutive searches forward from the given slot, and returns a slot whose successor is
// absent. It probes single keys. Requesting a range in descending order would be simpler, but etcd
// would load all keys of the range to sort them.
func (r *revisionReader) lastConsecutive(ctx context.Context, log *Log, last uint64) (uint64, error) {
	// Double the step until a slot is absent, and then halve it as in a binary search.
	growing := true
	for step := uint64(1); step > 0; {
		found, err := r.keys(ctx, rangeRequest{Key: log.key(slotKeys, last+step)})
		if err != nil {
			return 0, err
		}
		if len(found) > 0 {
			last += step
		} else {
			growing = false
		}
		if growing {
			step *= 2
		} else {
			step /= 2
		}
	}
	return last, nil
}

// keysFrom selects the slot keys or the floor keys whose number is the given one or higher.
func (l *Log) keysFrom(kind string, number uint64) rangeRequest {
	return rangeRequest{Key: l.key(kind, number), End: []byte(l.prefix + "/" + kind + afterNumbers)}
}

// Append adds slots to a log that has the given bounds and that no process uses. An empty log
// starts at bounds.First. After an error, some of the slots may have been added, but without gaps.
func (c *Cluster) Append(ctx context.Context, prefix string, bounds sharedlog.Bounds, slots [][]byte) error {
	log, err := c.Log(prefix)
	if err != nil {
		return err
	}
	for len(slots) > 0 {
		count, bytes := 1, len(slots[0])
		for count < min(len(slots), maxPuts) && bytes+len(slots[count]) <= maxPutBytes {
			bytes += len(slots[count])
			count++
		}
		var reply txnReply
		err := c.call(ctx, "/v3/kv/txn", log.appendRequest(bounds, slots[:count]), &reply)
		if err == nil && !reply.Succeeded {
			err = errors.New("the log already has that slot")
		}
		if err != nil {
			return fmt.Errorf("etcdlog: append slot %d to %s: %w", bounds.Last+1, prefix, err)
		}
		bounds.Last += uint64(count)
		slots = slots[count:]
	}
	return nil
}

func (l *Log) appendRequest(bounds sharedlog.Bounds, slots [][]byte) txnRequest {
	later := l.keysFrom(slotKeys, bounds.Last+1)
	request := txnRequest{Conditions: []condition{keysAbsent(later.Key, later.End)}}
	put := func(key, value []byte) {
		request.Success = append(request.Success, operation{Put: &putRequest{Key: key, Value: value}})
	}
	if bounds.Empty() && bounds.First > 1 {
		put(l.key(floorKeys, bounds.First), nil)
	}
	for i, data := range slots {
		put(l.key(slotKeys, bounds.Last+1+uint64(i)), data)
	}
	return request
}

// Clear deletes the slots and the floor of a log that no process uses.
func (c *Cluster) Clear(ctx context.Context, prefix string) error {
	log, err := c.Log(prefix)
	if err != nil {
		return err
	}
	slots, floors := log.keysFrom(slotKeys, 0), log.keysFrom(floorKeys, 0)
	request := txnRequest{Success: []operation{{Delete: &slots}, {Delete: &floors}}}
	if err := c.callWithRetries(ctx, "/v3/kv/txn", request, &txnReply{}); err != nil {
		return fmt.Errorf("etcdlog: clear %s: %w", prefix, err)
	}
	return nil
}
