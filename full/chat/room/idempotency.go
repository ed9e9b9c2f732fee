package room

import (
	"encoding/binary"
	"time"

	"dongne/full/internal/history"
)

// KeyRetention is how long a retry with the same idempotency key returns the first result.
const KeyRetention = 24 * time.Hour

// A keyEntry is the result of a request that had an idempotency key. A key has several entries only
// if it was used on both sides of a network partition, in two shards, or again after KeyRetention.
type keyEntry struct {
	requestHash uint64
	resultID    ID // the room or message that the request created or changed
}

const keyEntryBytes = 8 + idBytes

func decodeKeyEntry(value []byte) keyEntry {
	return keyEntry{requestHash: binary.LittleEndian.Uint64(value), resultID: decodeID(value[8:])}
}

// SetKey computes KeyHash and RequestHash from an idempotency key and the event's current fields.
// It does nothing if the key is empty or the hashes are already set.
func (e *Event) SetKey(key string) {
	if key != "" && e.KeyHash == 0 {
		e.KeyHash = hashKey(e.By, key)
		e.RequestHash = hashRequest(e)
	}
}

// EarlierResult reports whether an earlier request used the event's idempotency key. If so, it
// returns that request's result, or ErrKeyReused if the two requests differ.
func (s *State) EarlierResult(e *Event, nowMillis int64) (result Result, used bool, err error) {
	if e.KeyHash == 0 {
		return Result{}, false, nil
	}
	earlier, used := s.lookupKey(e.KeyHash, e.RequestHash, nowMillis)
	if !used {
		return Result{}, false, nil
	}
	if earlier.requestHash != e.RequestHash {
		return Result{}, true, ErrKeyReused
	}
	return Result{ID: earlier.resultID, Replayed: true}, true, nil
}

// lookupKey returns an entry for the key whose time is within KeyRetention of nowMillis. There can
// be several, because the two sides of a network partition may have accepted the same request
// twice, or different requests with one key. lookupKey prefers the earliest entry that has the
// given request hash.
func (s *State) lookupKey(keyHash, requestHash uint64, nowMillis int64) (found keyEntry, ok bool) {
	oldest := firstID(time.UnixMilli(nowMillis).Add(-KeyRetention))
	for id, value := range s.index.keys.Ascend(history.Key{Group: keyHash, Item: uint64(oldest)}) {
		if ID(id).UnixMilli() > nowMillis+KeyRetention.Milliseconds() {
			break
		}
		found, ok = decodeKeyEntry(value), true
		if found.requestHash == requestHash {
			break
		}
	}
	return found, ok
}

// rememberKey stores the result of an event under its idempotency key, if it has one.
func (s *State) rememberKey(e *Event) {
	if e.KeyHash == 0 {
		return
	}
	value := binary.LittleEndian.AppendUint64(make([]byte, 0, keyEntryBytes), e.RequestHash)
	value = appendID(value, e.resultID())
	s.index.keys.Put(history.Key{Group: e.KeyHash, Item: uint64(e.ID)}, value)
}
