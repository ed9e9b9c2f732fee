package etcdlog

import "bytes"

// headBytes is the length of the prefix that is compared to check that a slot is unchanged. In a
// sharedlog.Batch, this prefix contains the writer, the writer's batch counter and the hash of the
// previous slot.
const headBytes = 80

// tail is the newest slot that this Log has read or created.
type tail struct {
	slot uint64
	// head is the start of the slot, up to headBytes. It is nil if the content is unknown, which
	// happens when a create finds that the previous slot has been trimmed.
	head      []byte
	truncated bool // the slot is longer than head
}

// advanceTail records a slot as the tail, unless a newer one is known.
func (l *Log) advanceTail(slot uint64, data []byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if slot > l.tail.slot {
		l.tail = tail{
			slot:      slot,
			head:      bytes.Clone(data[:min(len(data), headBytes)]),
			truncated: len(data) > headBytes,
		}
	}
}

// previousSlotConditions returns transaction conditions that hold if the slot before the given one
// still matches the tail. It returns none if this Log does not know the content of that previous
// slot.
func (l *Log) previousSlotConditions(slot uint64) []condition {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.tail.slot != slot-1 || l.tail.head == nil {
		return nil
	}
	key, head := l.key(slotKeys, l.tail.slot), l.tail.head
	if !l.tail.truncated {
		return []condition{{Key: key, Target: "VALUE", Result: "EQUAL", Value: head}}
	}
	// etcd cannot test for a prefix, so require the value to sort between head and the next prefix.
	conditions := []condition{{Key: key, Target: "VALUE", Result: "GREATER", Value: head}}
	if end := afterPrefix(head); end != nil {
		conditions = append(conditions, condition{Key: key, Target: "VALUE", Result: "LESS", Value: end})
	}
	return conditions
}

// afterPrefix returns the smallest byte string that sorts after all strings with this prefix, or
// nil if there is none.
func afterPrefix(prefix []byte) []byte {
	for i := len(prefix) - 1; i >= 0; i-- {
		if prefix[i] < 0xff {
			return append(bytes.Clone(prefix[:i]), prefix[i]+1)
		}
	}
	return nil
}
