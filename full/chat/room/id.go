package room

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"strings"
	"time"
)

// An ID identifies and orders rooms, messages and other events. The zero value means "no ID".
//
// An ID is a hybrid logical clock value (Kulkarni et al., 2014): it grows with time, and it is
// greater than every ID that its node had seen. It consists of 42 bits of milliseconds since 2020,
// a 10-bit counter, and a 12-bit tag of the node or shard that generated it. Its text form has 13
// characters and sorts in the same order as the number.
//
// The ID of a direct room is instead a hash of its two users and its item, so that both sides of a
// network partition create the same room. Such an ID has its top bit set. In a clock value, that
// bit is zero until the year 2089.
type ID uint64

const (
	idTagBits     = 12
	idCounterBits = 10
	idEpochMillis = 1_577_836_800_000 // 2020-01-01T00:00:00Z
	idTextLen     = 13
	idDirectBit   = 1 << 63
)

// idAlphabet is Crockford's base 32 in lower case. It is in ASCII order, so IDs sort as text.
const idAlphabet = "0123456789abcdefghjkmnpqrstvwxyz"

// AppendText appends the text form of id to b. It never fails.
func (id ID) AppendText(b []byte) ([]byte, error) {
	for shift := 5 * (idTextLen - 1); shift >= 0; shift -= 5 {
		b = append(b, idAlphabet[id>>shift&31])
	}
	return b, nil
}

// MarshalText returns the text form of id. It never fails.
func (id ID) MarshalText() ([]byte, error) { return id.AppendText(make([]byte, 0, idTextLen)) }

// String returns the text form of id.
func (id ID) String() string {
	b, _ := id.MarshalText()
	return string(b)
}

// UnmarshalText parses the text form of an ID, as ParseID does.
func (id *ID) UnmarshalText(b []byte) error {
	parsed, err := ParseID(string(b))
	if err != nil {
		return fmt.Errorf("%.40q: %w", b, err)
	}
	*id = parsed
	return nil
}

var errInvalidID = errors.New("not a valid ID (13 characters from 0-9 and a-z, except i, l, o, u)")

// ParseID parses the text form of an ID. It returns an error if the text is malformed or represents
// the zero ID.
func ParseID(s string) (ID, error) {
	// 13 characters hold 65 bits, so the first character may use only 4 of its 5 bits.
	if len(s) != idTextLen || s[0] > idAlphabet[15] {
		return 0, errInvalidID
	}
	var v uint64
	for i := range len(s) {
		d := strings.IndexByte(idAlphabet, s[i])
		if d < 0 {
			return 0, errInvalidID
		}
		v = v<<5 | uint64(d)
	}
	if v == 0 {
		return 0, errInvalidID
	}
	return ID(v), nil
}

// UnixMilli returns the time in id as Unix milliseconds. It is meaningless for a direct room's ID.
func (id ID) UnixMilli() int64 { return int64(id>>(idTagBits+idCounterBits)) + idEpochMillis }

// Time returns the time in id, in UTC.
func (id ID) Time() time.Time { return time.UnixMilli(id.UnixMilli()).UTC() }

// directID returns the ID of the direct room of two users, who can be given in either order.
func directID(a, b string) ID { return deriveID(min(a, b), max(a, b)) }

// itemRoomID returns the ID of the direct room in which two users discuss an item.
func itemRoomID(a, b, item string) ID { return deriveID(min(a, b), max(a, b), item) }

// deriveID hashes the given strings into the ID of a direct room. It joins them with zero bytes, so
// only the last string is allowed to contain a zero byte.
func deriveID(parts ...string) ID {
	sum := sha256.Sum256([]byte(strings.Join(parts, "\x00")))
	return ID(binary.BigEndian.Uint64(sum[:]) | idDirectBit)
}

// NodeTag returns the 12 bits that distinguish a node's IDs from the IDs that other nodes generate
// in the same millisecond. The tags in a cluster must differ, which each node checks at startup.
func NodeTag(node string) uint16 {
	sum := sha256.Sum256([]byte(node))
	return binary.BigEndian.Uint16(sum[:]) & (1<<idTagBits - 1)
}

// A Clock generates IDs. Each is greater than all IDs that the clock has generated or observed.
type Clock struct {
	tag  uint16
	last uint64 // the greatest ID so far, without its tag
}

// NewClock returns a clock for the node with the given name.
func NewClock(node string) *Clock { return &Clock{tag: NodeTag(node)} }

// NewShardClock returns a clock whose tag is the number of a shard. If the clock observes every ID
// in the shard's log before it generates the next ID, then the IDs are in the same order as the
// log.
func NewShardClock(shard int) *Clock { return &Clock{tag: uint16(shard)} }

// Next returns a new ID for the given wall clock time. IDs never repeat. They run ahead of the wall
// clock if it stops or goes back, or if more than 1,024 are generated in one millisecond.
func (c *Clock) Next(now time.Time) ID {
	wall := uint64(max(0, now.UnixMilli()-idEpochMillis)) << idCounterBits
	c.last = max(wall, c.last+1)
	return ID(c.last<<idTagBits | uint64(c.tag))
}

// Observe ensures that the next ID is greater than id. It ignores the ID of a direct room.
func (c *Clock) Observe(id ID) {
	if id&idDirectBit == 0 {
		c.last = max(c.last, uint64(id>>idTagBits))
	}
}
