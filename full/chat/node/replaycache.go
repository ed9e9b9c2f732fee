package node

import (
	"bytes"
	"hash/maphash"
	"sync"

	"dongne/full/chat/room"
)

// The sizes of the caches in a replayCache. Each applies to one of a cache's two generations.
const (
	maxCachedEventBytes   = 2 << 20
	maxCachedMessageBytes = 2 << 20
	maxCachedReplayBytes  = 4 << 20
)

// eventOverheadBytes is roughly how much more memory a decoded event uses than its log entry.
const eventOverheadBytes = 256

// A replayCache shares work between clients that resume their streams. After an outage they all
// reconnect at the same time, and most have missed the same events. With the cache, each event is
// read once, each message is encoded once, and identical replays share their memory.
type replayCache struct {
	buildPermits semaphore                         // limits how many replays are built concurrently
	events       cache[uint32, *room.Event]        // by record number
	messages     cache[room.StoredMessage, []byte] // encoded as JSON
	replays      cache[uint64, []byte]             // complete replays, by their hash
	seed         maphash.Seed
	buffers      sync.Pool // of *[]byte
}

func newReplayCache() *replayCache {
	return &replayCache{
		buildPermits: newSemaphore(),
		events:       cache[uint32, *room.Event]{maxBytes: maxCachedEventBytes},
		messages:     cache[room.StoredMessage, []byte]{maxBytes: maxCachedMessageBytes},
		replays:      cache[uint64, []byte]{maxBytes: maxCachedReplayBytes},
		seed:         maphash.MakeSeed(),
		buffers:      sync.Pool{New: func() any { return new([]byte) }},
	}
}

// intern returns a copy of b. The copy may be shared with other callers and must not be modified.
func (c *replayCache) intern(b []byte) []byte {
	cached, _ := c.replays.get(maphash.Bytes(c.seed, b), func() ([]byte, int, error) {
		return bytes.Clone(b), len(b), nil
	})
	if !bytes.Equal(cached, b) { // a hash collision
		return bytes.Clone(b)
	}
	return cached
}

// rotate drops the values that were cached before the previous rotation.
func (c *replayCache) rotate() {
	c.events.rotate()
	c.messages.rotate()
	c.replays.rotate()
}

// cachedEvent returns the event with a record number, and decodes it if it is not cached. The
// error wraps room.ErrCorrupt if the entry is not a valid event. The caller must not hold n.mu.
func (n *Node) cachedEvent(number uint32) (*room.Event, error) {
	return n.journal.cache.events.get(number, func() (*room.Event, int, error) {
		var event []byte
		err := n.view(func() error {
			event = n.journal.copyEvent(number)
			return nil
		})
		if err != nil {
			return nil, 0, err
		}
		e, err := room.DecodeEvent(event)
		return &e, len(event) + eventOverheadBytes, err
	})
}

// encodeReplayData returns the JSON data of an update that replays the record with the given
// number. Messages are cached. Call it inside n.view.
func (n *Node) encodeReplayData(number uint32, u *room.Update) ([]byte, error) {
	messages := &n.journal.cache.messages
	switch data := u.Data.(type) {
	case room.Message: // the content comes from the record itself
		key := room.StoredMessage{Record: number, ID: data.ID}
		return messages.get(key, func() ([]byte, int, error) {
			encoded := encodeJSON(data)
			return encoded, len(encoded), nil
		})
	case room.StoredMessage: // the content must be read from the history
		return messages.get(data, func() ([]byte, int, error) {
			m, err := n.journal.readStoredMessage(data)
			if err != nil {
				return nil, 0, err
			}
			encoded := encodeJSON(m)
			return encoded, len(encoded), nil
		})
	}
	return encodeJSON(u.Data), nil
}
