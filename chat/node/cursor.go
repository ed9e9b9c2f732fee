package node

import (
	"fmt"
	"strconv"
	"strings"

	"dongne/internal/gossip"
)

// A cursor is a client's position in its stream. Its text is used as the SSE event ID:
//
//	--.SUM:1,n1.k3f9a2:1f4,n2.k3f9b0:3
//
// The leading "-" is followed by a version vector. The vector's first origin, which is also named
// "-", is not a log. Its incarnation field (SUM above) holds a checksum of the last entry in each
// of the other origins. A node that was restored from a backup may have different entries under the
// same sequence numbers. The checksum then differs, and the client must fetch everything again. A
// cursor without a checksum is trusted.
type cursor struct {
	seen gossip.Vector
	sum  uint64 // see journal.checksum; 0 if it is unknown
	// needsReset is set if "!" follows the vector. Earlier versions added that mark if a client had
	// seen entries that its node lacked, because the client might then receive contradictory
	// updates. Such a cursor causes a reset.
	needsReset bool
}

const (
	// emptyCursor is the position before the first entry, and the prefix of a cursor with a checksum.
	// It is not "", because an empty event ID would reset the client's position.
	emptyCursor  = "-"
	resetMark    = "!"
	checksumNode = "-" // the node name of the origin that carries the checksum
)

// String returns the text of the cursor.
func (c cursor) String() string { return string(appendChecksumPrefix(nil, c.sum)) + c.seen.String() }

// appendChecksumPrefix appends the start of a cursor's text, up to the first real origin. It appends nothing
// if the checksum is unknown.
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
	vector, _, needsReset := strings.Cut(strings.TrimPrefix(text, emptyCursor), resetMark)
	seen, err := gossip.ParseVector(vector)
	if err != nil {
		return cursor{}, fmt.Errorf("%w: %v", ErrInvalidPosition, err)
	}
	c := cursor{seen: seen, needsReset: needsReset}
	for o := range c.seen {
		if o.Node == checksumNode {
			c.sum = o.Incarnation
			delete(c.seen, o)
		}
	}
	return c, nil
}
