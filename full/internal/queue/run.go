package queue

import (
	"encoding/binary"
	"fmt"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/wire"
)

// A Run locates the messages of one Send in the log. The field At is the byte offset of their
// encoding within the slot, and the field Bytes is its size. The encoding has this format, where
// "text" means a uvarint length followed by that many bytes:
//
//	time (8 bytes, little endian), and for each message: key (text; empty if none), value (text)
type Run struct {
	First int64 // offset of the first message
	Slot  uint64
	At    uint32
	Bytes uint32
}

// runBytes returns the size of a Send's encoded run.
func runBytes(send *Send) int {
	size := 8
	for _, m := range send.Messages {
		size += textBytes(m.Key) + textBytes(m.Value)
	}
	return size
}

// textBytes returns the size of text with its uvarint length prefix.
func textBytes(text []byte) int {
	n := len(text) + 1
	for x := len(text); x >= 0x80; x >>= 7 {
		n++
	}
	return n
}

func appendRun(b []byte, send *Send) []byte {
	b = binary.LittleEndian.AppendUint64(b, uint64(send.Time))
	for _, m := range send.Messages {
		b = wire.AppendString(wire.AppendString(b, m.Key), m.Value)
	}
	return b
}

// Stored is a message that was read from the queue.
type Stored struct {
	Offset int64
	Time   int64
	Message
}

// Slots provides the bytes of the log's slots. filelog.Log and Memory implement it.
type Slots interface {
	ReadAt(slot uint64, offset, length int) ([]byte, error)
}

// Read returns up to limit messages from the given runs. It skips the messages before startOffset.
func Read(slots Slots, runs []Run, startOffset int64, limit int) ([]Stored, error) {
	var found []Stored
	for _, run := range runs {
		data, err := slots.ReadAt(run.Slot, int(run.At), int(run.Bytes))
		if err != nil {
			return nil, err
		}
		r := wire.NewReader(data)
		time := int64(r.Uint64())
		for offset := run.First; r.Len() > 0 && len(found) < limit; offset++ {
			m := Message{Key: r.Bytes(), Value: r.Bytes()}
			if offset >= startOffset {
				found = append(found, Stored{offset, time, m})
			}
		}
		if r.Err() != nil {
			return nil, fmt.Errorf("queue: %w: no messages at byte %d of slot %d",
				sharedlog.ErrDamaged, run.At, run.Slot)
		}
	}
	return found, nil
}

// Memory stores the slots that a Machine has applied, for a log that does not support random reads.
// It never drops a slot.
type Memory map[uint64][]sharedlog.Command

// ReadAt implements Slots. The range must be within one command.
func (m Memory) ReadAt(slot uint64, offset, length int) ([]byte, error) {
	for _, c := range m[slot] {
		if at := offset - c.Offset; at >= 0 && at+length <= len(c.Data) {
			return c.Data[at : at+length], nil
		}
	}
	return nil, fmt.Errorf("queue: slot %d: %w", slot, sharedlog.ErrAbsent)
}
