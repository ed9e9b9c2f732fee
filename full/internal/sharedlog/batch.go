package sharedlog

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"

	"dongne/full/internal/wire"
)

// A Hash is a SHA-256 hash, usually of an encoded batch.
type Hash [sha256.Size]byte

// A Writer identifies one run of one process. It must be different after every restart.
type Writer [16]byte

// A Position is a slot and its time in Unix nanoseconds. Each slot's time must be later than the
// previous slot's. If the wall clock has not advanced, the writer adds one nanosecond to the
// previous time. That step is so small that even a busy log does not run ahead of the wall clock.
type Position struct {
	Slot uint64
	Time int64
}

// A Command is one command in a batch.
type Command struct {
	Data   []byte // shares memory with the encoded batch, and must not be modified
	Offset int    // where Data starts in the encoded batch, so that it can be read on its own
}

// A Batch is the content of one slot. In its encoding, integers are little endian:
//
//	offset  size
//	 0       4   magic "dSL1"; the digit is the version
//	 4       4   number of commands
//	 8       8   Slot
//	16       8   Time
//	24      16   Writer
//	40       8   N
//	48      32   Prev
//	80       …   for each command, its length (a uvarint in its shortest form) and its bytes
//
// A batch that corrects the clock has the magic "dSL2", and 8 bytes for Ahead before the commands.
type Batch struct {
	Slot   uint64
	Time   int64 // in Unix nanoseconds; later than the time of the previous slot
	Writer Writer
	N      uint64 // counts the writer's batches; Writer and N together identify a batch
	Prev   Hash   // the hash of the previous slot; zero in slot 1
	// A nonzero Ahead corrects the log's Clock. It means that, from this slot on, slot times are
	// Ahead nanoseconds ahead of wall-clock time.
	Ahead    int64
	Commands []Command

	// Unreadable is not stored. StateMachine.Apply sets it if it cannot decode a command.
	Unreadable error
}

const (
	batchMagic          = "dSL1"
	correctionMagic     = "dSL2"
	batchHeaderBytes    = 80
	maxBatchHeaderBytes = batchHeaderBytes + 8
)

// Sum returns the hash of an encoded batch. The next batch stores this hash in Prev.
func Sum(data []byte) Hash { return sha256.Sum256(data) }

// Encode returns the encoding of b. It also updates b.Commands to point into that encoding.
func (b *Batch) Encode() []byte {
	size := maxBatchHeaderBytes
	for _, c := range b.Commands {
		size += commandBytes(c.Data)
	}
	data := make([]byte, batchHeaderBytes, size)
	copy(data, batchMagic)
	binary.LittleEndian.PutUint32(data[4:], uint32(len(b.Commands)))
	binary.LittleEndian.PutUint64(data[8:], b.Slot)
	binary.LittleEndian.PutUint64(data[16:], uint64(b.Time))
	copy(data[24:40], b.Writer[:])
	binary.LittleEndian.PutUint64(data[40:], b.N)
	copy(data[48:80], b.Prev[:])
	if b.Ahead != 0 {
		copy(data, correctionMagic)
		data = binary.LittleEndian.AppendUint64(data, uint64(b.Ahead))
	}
	for i, c := range b.Commands {
		data = wire.AppendString(data, c.Data)
		offset := len(data) - len(c.Data)
		b.Commands[i] = Command{Data: data[offset:len(data):len(data)], Offset: offset}
	}
	return data
}

// hasNewerMagic reports whether data starts with the magic of a future batch format, "dSL3" to
// "dSL9".
func hasNewerMagic(data []byte) bool {
	if len(data) < len(batchMagic) {
		return false
	}
	magic := string(data[:len(batchMagic)])
	return magic > correctionMagic && magic <= "dSL9"
}

// WriterOf returns the Writer of an encoded batch, without decoding or verifying the rest. It
// returns false if data is too short.
func WriterOf(data []byte) (Writer, bool) {
	if len(data) < batchHeaderBytes {
		return Writer{}, false
	}
	return Writer(data[24:40]), true
}

// DecodeBatch decodes the output of Batch.Encode. It rejects any other input with an error that
// wraps ErrDamaged. The commands share memory with data.
func DecodeBatch(data []byte) (*Batch, error) {
	r := wire.NewStrictReader(data)
	magic := string(r.Next(4))
	if len(data) < batchHeaderBytes || magic != batchMagic && magic != correctionMagic {
		return nil, fmt.Errorf("%w: no batch header in %d bytes", ErrDamaged, len(data))
	}
	count := int(r.Uint32())
	b := &Batch{
		Slot:   r.Uint64(),
		Time:   int64(r.Uint64()),
		Writer: Writer(r.Next(16)),
		N:      r.Uint64(),
		Prev:   Hash(r.Next(32)),
	}
	if magic == correctionMagic {
		b.Ahead = int64(r.Uint64())
		if b.Ahead <= 0 {
			r.Failf("clock correction %d is not positive", b.Ahead)
		}
	}
	if count > r.Len() { // each command has at least one byte, for its length
		r.Failf("%d commands cannot fit into %d bytes", count, len(data))
	} else if count > 0 {
		b.Commands = make([]Command, count)
	}
	for i := range b.Commands {
		command := r.Bytes()
		b.Commands[i] = Command{Data: command, Offset: r.Offset() - len(command)}
	}
	if err := r.Close(); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	return b, nil
}

// commandBytes returns the size of a command in an encoded batch.
func commandBytes(data []byte) int { return uvarintBytes(uint64(len(data))) + len(data) }

func uvarintBytes(x uint64) int {
	n := 1
	for ; x >= 0x80; x >>= 7 {
		n++
	}
	return n
}
