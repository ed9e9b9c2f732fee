package sharedlog

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"io"
	"slices"

	"dongne/full/internal/wire"
)

// A Snapshot is the state of a machine as of a slot. Restoring it and applying the later slots has
// the same result as applying all slots. In its encoding, integers are little endian:
//
//	offset  size
//	  0      4   magic "dSS1"; the digit is the version
//	  4      4   number of corrections in Clock
//	  8      8   Slot
//	 16      8   Time
//	 24     32   Hash
//	 56     32   SHA-256 of State
//	 88     32   SHA-256 of bytes 0 to 87 and the corrections
//	120      …   for each correction, From and Ahead, 8 bytes each
//	  …      …   State
//
// Everything before State is the [Head]. A snapshot with corrections has the magic "dSS2", so that
// an older program without support for corrections rejects the snapshot.
type Snapshot struct {
	Position
	Hash  Hash // the hash of the slot; the next batch has it in Prev
	Clock Clock
	State []byte // from StateMachine.Snapshot

	// For a Streamed machine, Stream can be set instead of State. Left is then the number of bytes
	// to read from Stream.
	Stream io.Reader
	Left   int64
}

const (
	snapshotMagic       = "dSS1"
	correctedMagic      = "dSS2"
	snapshotHeaderBytes = 120
	correctionBytes     = 16
)

// HeadBytesMax is the maximum size of an encoded Head.
const HeadBytesMax = snapshotHeaderBytes + maxCorrections*correctionBytes

// Encode returns the encoding of s.
func (s *Snapshot) Encode() []byte {
	return append(s.encodeHead(s.StateHash(), len(s.State)), s.State...)
}

// EncodeHead returns the encoding of s without the state. Writing the head and then s.State avoids
// a copy of a large state.
func (s *Snapshot) EncodeHead() []byte { return s.encodeHead(s.StateHash(), 0) }

// encodeHead returns the encoded head. The slice has spare capacity for spareBytes more bytes.
func (s *Snapshot) encodeHead(stateHash Hash, spareBytes int) []byte {
	headBytes := snapshotHeaderBytes + len(s.Clock)*correctionBytes
	data := make([]byte, snapshotHeaderBytes, headBytes+spareBytes)
	copy(data, snapshotMagic)
	if len(s.Clock) > 0 {
		copy(data, correctedMagic)
		binary.LittleEndian.PutUint32(data[4:], uint32(len(s.Clock)))
	}
	binary.LittleEndian.PutUint64(data[8:], s.Slot)
	binary.LittleEndian.PutUint64(data[16:], uint64(s.Time))
	copy(data[24:], s.Hash[:])
	copy(data[56:], stateHash[:])
	for _, c := range s.Clock {
		data = binary.LittleEndian.AppendUint64(data, uint64(c.From))
		data = binary.LittleEndian.AppendUint64(data, uint64(c.Ahead))
	}
	checksum := headChecksum(data)
	copy(data[88:], checksum[:])
	return data
}

// headChecksum returns the hash of an encoded head. It leaves out bytes 88 to 119, where this hash
// is stored.
func headChecksum(data []byte) Hash {
	return Sum(append(data[:88:88], data[snapshotHeaderBytes:]...))
}

// StateHash returns the hash of s.State. Use it to compare two replicas at the same slot.
func (s *Snapshot) StateHash() Hash { return Sum(s.State) }

// DecodeSnapshot decodes and verifies the output of Snapshot.Encode. The State shares memory with
// data. The error wraps ErrDamaged.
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

// A SnapshotFile is an encoded snapshot that is open for reading. Its content does not change.
type SnapshotFile interface {
	io.ReaderAt
	io.Closer
	Size() (int64, error)
}

// ReadFile returns the content of f. It reuses buffer if that is large enough.
func ReadFile(f SnapshotFile, buffer []byte) ([]byte, error) {
	size, err := f.Size()
	if err != nil {
		return nil, err
	}
	buffer = slices.Grow(buffer[:0], int(size))[:size]
	_, err = io.ReadFull(io.NewSectionReader(f, 0, size), buffer)
	return buffer, err
}

// A Head is the part of a snapshot that precedes the state. It allows checking a large snapshot
// without loading it into memory.
type Head struct {
	Snapshot       // without State
	StateHash Hash // the expected hash of the state
	Bytes     int  // the size of the encoded head
}

// Encode returns the encoding of h. For a decoded head, these are the original bytes.
func (h *Head) Encode() []byte { return h.encodeHead(h.StateHash, 0) }

// DecodeHead decodes the head at the start of data, and ignores the rest. The error wraps
// ErrDamaged.
func DecodeHead(data []byte) (*Head, error) {
	damaged := fmt.Errorf("%w: no snapshot header in %d bytes", ErrDamaged, len(data))
	if len(data) < snapshotHeaderBytes {
		return nil, damaged
	}
	size := snapshotHeaderBytes
	switch string(data[:4]) {
	case snapshotMagic:
	case correctedMagic:
		size += correctionBytes * int(binary.LittleEndian.Uint32(data[4:]))
	default:
		return nil, damaged
	}
	if size > len(data) || headChecksum(data[:size]) != Hash(data[88:120]) {
		return nil, damaged
	}
	h := &Head{StateHash: Hash(data[56:88]), Bytes: size}
	h.Slot = binary.LittleEndian.Uint64(data[8:])
	h.Time = int64(binary.LittleEndian.Uint64(data[16:]))
	h.Hash = Hash(data[24:56])
	r := wire.NewReader(data[snapshotHeaderBytes:size])
	for r.Len() > 0 {
		h.Clock = append(h.Clock, Correction{From: int64(r.Uint64()), Ahead: int64(r.Uint64())})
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
		return fmt.Errorf("%w: state of the snapshot at slot %d does not match its hash",
			ErrDamaged, h.Slot)
	}
	return nil
}
