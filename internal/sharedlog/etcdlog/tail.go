package etcdlog

import "bytes"

// headBytes from its start tell a slot from every other: those of a sharedlog.Batch name its writer, count the writer's
// batches, and have the hash of the slot before.
const headBytes = 80

// tail is the newest slot that was read or created here.
type tail struct {
	slot      uint64
	head      []byte // the slot, or its first headBytes if it has more; nil: the slot before the next one was trimmed
	truncated bool   // the slot has more
}

// advanceTail remembers a slot, unless a newer one is known.
func (l *Log) advanceTail(slot uint64, data []byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if slot > l.tail.slot {
		l.tail = tail{slot, bytes.Clone(data[:min(len(data), headBytes)]), len(data) > headBytes}
	}
}

// previousSlotConditions returns the conditions that the slot before a new one is still what it was here; none if it is not known.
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
	conditions := []condition{{Key: key, Target: "VALUE", Result: "GREATER", Value: head}}
	if end := afterPrefix(head); end != nil {
		conditions = append(conditions, condition{Key: key, Target: "VALUE", Result: "LESS", Value: end})
	}
	return conditions
}

// afterPrefix returns the least bytes above all that begin with prefix; nil when there are none.
func afterPrefix(prefix []byte) []byte {
	for i := len(prefix) - 1; i >= 0; i-- {
		if prefix[i] < 0xff {
			return append(bytes.Clone(prefix[:i]), prefix[i]+1)
		}
	}
	return nil
}
