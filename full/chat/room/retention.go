package room

import (
	"fmt"
	"iter"
	"math"
	"strings"
	"time"

	"dongne/full/internal/units"
)

// Retention is how long messages stay visible in each kind of room. If a kind of room has no entry,
// its messages never expire. A message's age is computed from its ID, so nodes with the same
// retention hide the same messages. The state does not record which messages have expired. If the
// retention is increased, they therefore become visible again, unless they were erased.
type Retention map[RoomKind]time.Duration

const (
	maxRetention = 200 * 365 * day
	minRetention = day // catches "2m", which means two minutes but was probably meant as months
)

// ParseRetention parses a list such as "direct=2y,group=90d,channel=36h". An empty list means that
// no message expires.
func ParseRetention(list string) (Retention, error) {
	retention := make(Retention)
	if list == "" {
		return retention, nil
	}
	for item := range strings.SplitSeq(list, ",") {
		name, value, _ := strings.Cut(strings.TrimSpace(item), "=")
		kind := RoomKind(name)
		if !kind.isValid() {
			return nil, fmt.Errorf("%q must start with direct, group or channel, as in direct=2y", item)
		}
		if _, ok := retention[kind]; ok {
			return nil, fmt.Errorf("%q: %s is listed twice", item, kind)
		}
		age, err := units.ParseDuration(value)
		if err != nil {
			return nil, fmt.Errorf("%q: %w", item, err)
		}
		if age < minRetention || age > maxRetention {
			return nil, fmt.Errorf("%q: the duration must be between 1d and 200y", item)
		}
		retention[kind] = age
	}
	return retention, nil
}

// ApplyRetention hides the messages that have expired at the given time.
func (s *State) ApplyRetention(retention Retention, now time.Time) {
	s.oldestVisible = make(map[RoomKind]ID, len(retention))
	for kind, age := range retention {
		s.oldestVisible[kind] = firstID(now.Add(-age))
	}
}

// firstID returns the smallest ID with the given time, clamped to the range that an ID can hold.
func firstID(at time.Time) ID {
	const shift = idTagBits + idCounterBits
	millis := min(max(0, at.UnixMilli()-idEpochMillis), math.MaxInt64>>shift)
	return ID(millis) << shift
}

// isExpired reports whether a message is older than the retention for its room.
func (s *State) isExpired(r *room, messageID ID) bool { return messageID < s.oldestVisible[r.kind] }

// unexpiredAfter is like messagesAfter, but skips the expired messages without reading them.
func (s *State) unexpiredAfter(r *room, id ID) iter.Seq[messageInfo] {
	return s.messagesAfter(r, max(id, idBefore(s.oldestVisible[r.kind])))
}
