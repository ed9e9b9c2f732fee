package node

import (
	"fmt"
	"strconv"
	"strings"

	"dongne/full/internal/gossip"
)

// A cursor is a client's position in its stream. Its text is used as the SSE event ID:
//
//	--.SUM:1,n1.k3f9a2:1f4,n2.k3f9b0:3
//
// The leading "-" is followed by a version vector, in which each origin has the form
// node.incarnation:sequence. The first origin is not a log. Its node name is a second "-", and its
// incarnation (SUM above) is a checksum over the last entry of each of the other origins.
//
// A node that was restored from a backup may have different entries under the same sequence
// numbers. The checksum then differs, and the client must fetch everything again. A cursor without
// a checksum is trusted.
type cursor struct {
	seen gossip.Vector
	sum  uint64 // see journal.checksum; 0 if it is unknown
}

const (
	// emptyCursor is the text of the position before the first entry. Every cursor with a checksum
	// also starts with it. It is not "", because an empty SSE event ID would clear the client's
	// position.
	emptyCursor  = "-"
	checksumNode = "-" // the node name of the origin that carries the checksum
)

// String returns the text of the cursor.
func (c cursor) String() string { return string(appendChecksumPrefix(nil, c.sum)) + c.seen.String() }

// appendChecksumPrefix appends the start of a cursor's text, "--.SUM:1,", where SUM is the checksum
// in base 36. It appends nothing if the checksum is 0, which means unknown.
func appendChecksumPrefix(text []byte, sum uint64) []byte {
	if sum == 0 {
		return text
	}
	text = append(text, emptyCursor+checksumNode+"."...)
	text = strconv.AppendUint(text, sum, 36)
	return append(text, ":1,"...)
}

// parseCursor parses the text of a cursor. It returns ErrInvalidPosition if the text is malformed.
func parseCursor(text string) (cursor, error) {
	seen, err := gossip.ParseVector(strings.TrimPrefix(text, emptyCursor))
	if err != nil {
		return cursor{}, fmt.Errorf("%w; send the id of an event unchanged", ErrInvalidPosition)
	}
	c := cursor{seen: seen}
	for o := range c.seen {
		if o.Node == checksumNode {
			c.sum = o.Incarnation
			delete(c.seen, o)
		}
	}
	return c, nil
}
