package sharedlog

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"io"
	"slices"

	"dongne/internal/wire"
)

// Snapshot is a machine's state after a slot. The state and the slots after it equal a replay of all slots.
//
// Its bytes, integers little endian:
//
//	 0  4   magic "dSS1"; the digit is the version
//	 4  4   number of corrections of the log's clock
//	 8  8   slot
//	16  8   time of the slot, Unix nanoseconds
//	24  32  SHA-256 of the slot's bytes, to which the next slot is chained
//	56  32  SHA-256 of the state
//	88  32  SHA-256 of bytes 0 to 87, and of the corrections
//	120 …   each correction: the first time of the log that it is about, and by how much the log is ahead from there on, 8 bytes each
//	…       the state
//
// With corrections the magic is "dSS2": whoever does not know of them must not go on behind them.
type Snapshot struct {
	Position
	Hash  Hash // of the slot's bytes
	Clock Clock
	State []byte // as the machine wrote it

	Stream io.Reader // instead of State, for a machine that is Streamed
	Left   int64     // bytes of the stream
}

const (
	snapshotMagic       = "dSS1"
	correctedMagic      = "dSS2"
	snapshotHeaderBytes = 120
	correctionBytes     = 16
)

// Encode returns the bytes of s.
func (s *Snapshot) Encode() []byte {
	return append(s.encodeHead(s.StateHash(), len(s.State)), s.State...)
}

// EncodeHead returns the bytes of s before its state, which a large one is written after.
func (s *Snapshot) EncodeHead() []byte { return s.encodeHead(s.StateHash(), 0) }

// encodeHead leaves room for so many bytes behind it.
func (s *Snapshot) encodeHead(state Hash, room int) []byte {
	data := make([]byte, snapshotHeaderBytes, snapshotHeaderBytes+len(s.Clock)*correctionBytes+room)
	copy(data, snapshotMagic)
	if len(s.Clock) > 0 {
		copy(data, correctedMagic)
		binary.LittleEndian.PutUint32(data[4:], uint32(len(s.Clock)))
	}
	binary.LittleEndian.PutUint64(data[8:], s.Slot)
	binary.LittleEndian.PutUint64(data[16:], uint64(s.Time))
	copy(data[24:], s.Hash[:])
	copy(data[56:], state[:])
	for _, c := range s.Clock {
		data = binary.LittleEndian.AppendUint64(data, uint64(c.From))
		data = binary.LittleEndian.AppendUint64(data, uint64(c.Ahead))
	}
	header := headerSum(data)
	copy(data[88:], header[:])
	return data
}

// headerSum is over all of a snapshot before its state, but for the sum itself.
func headerSum(data []byte) Hash {
	return Sum(append(data[:88:88], data[snapshotHeaderBytes:]...))
}

// StateHash returns the hash of the state: equal for equal states, so two replicas can be compared by it.
func (s *Snapshot) StateHash() Hash { return Sum(s.State) }

// DecodeSnapshot reads a snapshot, whose State aliases data. An error wraps ErrDamaged.
func DecodeSnapshot(data []byte) (*Snapshot, error) {
	h, err := DecodeHead(data)
	if err != nil {
		return nil, err
	}
	if err := h.Verify(bytes.NewReader(data), int64(len(data))); err != nil {
		return nil, err
	}
	h.State = data[h.Bytes:]
	return &h.Snapshot, nil
}

// SnapshotFile is an open snapshot, which does not change.
type SnapshotFile interface {
	io.ReaderAt
	io.Closer
	Size() (int64, error)
}

// ReadFile reads all of a file into buffer, or into a larger one.
func ReadFile(f SnapshotFile, buffer []byte) ([]byte, error) {
	size, err := f.Size()
	if err != nil {
		return nil, err
	}
	buffer = slices.Grow(buffer[:0], int(size))[:size]
	_, err = io.ReadFull(io.NewSectionReader(f, 0, size), buffer)
	return buffer, err
}

// Head is what a snapshot has before its state, so that a large one need not be read at once.
type Head struct {
	Snapshot       // without State
	StateHash Hash // that the state must have
	Bytes     int  // of the head
}

// Encode returns the bytes of the head: those that it has, if it was decoded.
func (h *Head) Encode() []byte { return h.encodeHead(h.StateHash, 0) }

// DecodeHead reads the head of a snapshot from data, which may go on behind it. An error wraps ErrDamaged.
func DecodeHead(data []byte) (*Head, error) {
	damaged := fmt.Errorf("%w: no snapshot header in %d bytes", ErrDamaged, len(data))
	if len(data) < snapshotHeaderBytes {
		return nil, damaged
	}
	end := snapshotHeaderBytes
	switch string(data[:4]) {
	case snapshotMagic:
	case correctedMagic:
		end += correctionBytes * int(binary.LittleEndian.Uint32(data[4:]))
	default:
		return nil, damaged
	}
	if end > len(data) || headerSum(data[:end]) != Hash(data[88:120]) {
		return nil, damaged
	}
	h := &Head{StateHash: Hash(data[56:88]), Bytes: end}
	h.Position = Position{Slot: binary.LittleEndian.Uint64(data[8:]), Time: int64(binary.LittleEndian.Uint64(data[16:]))}
	h.Hash = Hash(data[24:56])
	for r := wire.NewReader(data[snapshotHeaderBytes:end]); r.Len() > 0; {
		h.Clock = append(h.Clock, Correction{int64(r.Uint64()), int64(r.Uint64())})
	}
	return h, nil
}

// ReadHead reads the head of the snapshot in a file. The error wraps ErrDamaged if it is invalid.
func ReadHead(file io.ReaderAt) (*Head, error) {
	data, err := io.ReadAll(io.NewSectionReader(file, 0, HeadBytesMax))
	if err != nil {
		return nil, err
	}
	return DecodeHead(data)
}

// Verify reads the state that follows the head in a file of the given size. The error wraps
// ErrDamaged if the state does not match its hash.
func (h *Head) Verify(file io.ReaderAt, size int64) error {
	sum := sha256.New()
	state := io.NewSectionReader(file, int64(h.Bytes), size-int64(h.Bytes))
	if _, err := io.Copy(sum, state); err != nil {
		return err
	}
	if Hash(sum.Sum(nil)) != h.StateHash {
		return fmt.Errorf("%w: state of the snapshot at slot %d does not match its hash", ErrDamaged, h.Slot)
	}
	return nil
}

// HeadBytesMax is the most that the head of a snapshot has.
const HeadBytesMax = snapshotHeaderBytes + correctionsMax*correctionBytes
