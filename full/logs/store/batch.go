package store

import (
	"encoding/binary"
	"errors"
	"hash/crc32"

	"dongne/full/internal/wire"
	"dongne/full/logs/record"
)

// A slot of the journal holds the lines of one or more calls of Append, and the IDs and idempotency
// keys that arrived with them. The table shows each part's offset and size in bytes. Integers are
// little-endian:
//
//	 0  8   number of the first line
//	 8  8   their arrival time in Unix ns
//	16  4   length of the lines in bytes
//	20  …   each line: its length (uvarint) and its bytes
//	…   …   each ID: 16 bytes, and a checksum of 4 bytes
const slotHeadBytes = 20

// slot is a decoded slot of the journal. lines and ids are still in the format described above.
type slot struct {
	firstLine uint64
	arrival   int64
	lineCount int
	lines     []byte
	ids       []byte
}

// dedupEntry records a line's ID or a batch's idempotency key. For a key, sum is the checksum of
// the batch. For an ID, sum is 0.
type dedupEntry struct {
	id  dedupID
	sum uint32
}

const dedupEntryBytes = len(dedupID{}) + 4

func (entry dedupEntry) append(dst []byte) []byte {
	return binary.LittleEndian.AppendUint32(append(dst, entry.id[:]...), entry.sum)
}

func readDedupEntry(data []byte) dedupEntry {
	return dedupEntry{dedupID(data[:16]), binary.LittleEndian.Uint32(data[16:])}
}

// batchChecksum returns the checksum that distinguishes a retry from a different batch with the
// same idempotency key.
//
// A line may contain tabs that mark the parts of a record (see package record). The checksum
// ignores them. Earlier versions of the service did not write those tabs, and a batch that such a
// version stored must still be recognized when it is retried.
func batchChecksum(entries []Entry) uint32 {
	sum := uint32(len(entries))
	for _, e := range entries {
		sum = crc32.Update(sum, wire.Castagnoli, record.StripMarkers(e.Line))
		sum = crc32.Update(sum, wire.Castagnoli, []byte{'\n'})
	}
	return sum
}

// beginSlot starts a slot. Add its lines with wire.AppendString, and then call endSlot.
func beginSlot(dst []byte, firstLine uint64, arrival int64) []byte {
	dst = binary.LittleEndian.AppendUint64(dst, firstLine)
	dst = binary.LittleEndian.AppendUint64(dst, uint64(arrival))
	return append(dst, 0, 0, 0, 0) // room for the length of the lines
}

// endSlot completes a slot that beginSlot started. It fills in the length of the lines, and appends
// the IDs.
func endSlot(data []byte, ids []dedupEntry) []byte {
	binary.LittleEndian.PutUint32(data[16:], uint32(len(data)-slotHeadBytes))
	for _, entry := range ids {
		data = entry.append(data)
	}
	return data
}

// readSlot decodes a slot. It fails if the slot or one of its lines is truncated.
func readSlot(data []byte) (*slot, error) {
	r := wire.NewReader(data)
	s := &slot{firstLine: r.Uint64(), arrival: int64(r.Uint64()), lines: r.Next(int(r.Uint32()))}
	if r.Len()%dedupEntryBytes != 0 {
		r.Failf("invalid length of the ID list: %d bytes", r.Len())
	}
	s.ids = r.Next(r.Len())
	lines := wire.NewReader(s.lines)
	for ; lines.Len() > 0; s.lineCount++ {
		lines.Bytes()
	}
	return s, errors.Join(r.Err(), lines.Err())
}
