package node

import (
	"hash/fnv"
	"slices"
	"strconv"

	"dongne/full/internal/gossip"
)

// A position is a stream position that is updated one entry at a time. Every entry needs a new SSE
// event ID, and a position builds that text faster than cursor.String does. Both produce the same
// text for the same vector.
type position struct {
	parts []positionPart // sorted by origin
	text  string
}

// A positionPart is the state of one origin in a position.
type positionPart struct {
	origin gossip.Origin
	prefix string // the text before the sequence number
	seq    uint64
	hash   uint64 // the result of hashOrigin
	sum    uint64 // this origin's term in the cursor's checksum
}

// newPosition returns the position before the first entry.
func newPosition() position { return position{text: emptyCursor} }

// advance moves the position to just after an entry, and updates p.text.
func (p *position) advance(o gossip.Origin, seq uint64, checksum uint16) {
	p.set(o, seq, checksum)
	buf := make([]byte, 0, len(p.text)+32)
	p.text = string(p.appendText(buf))
}

// set is like advance, but does not update p.text.
func (p *position) set(o gossip.Origin, seq uint64, checksum uint16) {
	i, found := slices.BinarySearchFunc(p.parts, o, func(part positionPart, o gossip.Origin) int {
		return part.origin.Compare(o)
	})
	if !found {
		part := positionPart{origin: o, prefix: o.String() + ":", hash: hashOrigin(o)}
		p.parts = slices.Insert(p.parts, i, part)
	}
	part := &p.parts[i]
	part.seq = seq
	part.sum = checksumTerm(part.hash, seq, checksum)
}

// appendText appends the position in the text format of a cursor.
func (p *position) appendText(text []byte) []byte {
	var sum uint64
	for _, part := range p.parts {
		sum += part.sum
	}
	text = appendChecksumPrefix(text, sum)
	for i, part := range p.parts {
		if i > 0 {
			text = append(text, ',')
		}
		text = append(text, part.prefix...)
		text = strconv.AppendUint(text, part.seq, 36)
	}
	return text
}

// hashOrigin returns a hash of an origin that is the same on all nodes.
func hashOrigin(o gossip.Origin) uint64 {
	h := fnv.New64a()
	h.Write([]byte(o.String())) // never fails
	return h.Sum64()
}

// checksumTerm returns an entry's contribution to the checksum of a cursor. It is a nonzero 32-bit
// hash of the entry's origin, sequence number and short checksum.
func checksumTerm(originHash, seq uint64, checksum uint16) uint64 {
	x := originHash ^ seq<<16 ^ uint64(checksum)
	x = (x ^ x>>33) * 0xff51afd7ed558ccd // as in MurmurHash3's finalizer
	return max(1, x>>32)
}
