package queue

import (
	"encoding/binary"
	"fmt"

	"dongne/internal/sharedlog"
	"dongne/internal/wire"
)

// Run is messages that were sent to a partition together, and where they stand: Bytes bytes from At on in a slot. These are, integers
// as in a command:
//
//	time (8, little endian), and of each message: key (text; empty: none), value (text)
type Run struct {
	First int64 // offset of the first message
	Slot  uint64
	At    uint32
	Bytes uint32
}

func runBytes(send *Send) int {
	size := 8
	for _, m := range send.Messages {
		size += textBytes(m.Key) + textBytes(m.Value)
	}
	return size
}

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

// Stored is a message as it is read.
type Stored struct {
	Offset int64
	Time   int64
	Message
}

// Slots is where messages stand: a filelog.Log, or a Memory.
type Slots interface {
	ReadAt(slot uint64, offset, length int) ([]byte, error)
}

// Read returns the messages of runs from an offset on, at most so many.
func Read(slots Slots, runs []Run, from int64, limit int) ([]Stored, error) {
	var found []Stored
	for _, run := range runs {
		data, err := slots.ReadAt(run.Slot, int(run.At), int(run.Bytes))
		if err != nil {
			return nil, err
		}
		r := wire.NewReader(data)
		time := int64(r.Uint64())
		for offset := run.First; r.Len() > 0 && len(found) < limit; offset++ {
			m := Message{r.Bytes(), r.Bytes()}
			if offset >= from {
				found = append(found, Stored{offset, time, m})
			}
		}
		if r.Err() != nil {
			return nil, fmt.Errorf("queue: %w: no messages at byte %d of slot %d", sharedlog.ErrDamaged, run.At, run.Slot)
		}
	}
	return found, nil
}

// Memory keeps the slots that a Machine applied, for a log that cannot be read back at any time. It forgets nothing.
type Memory map[uint64][]sharedlog.Command

// ReadAt implements Slots for what lies within one command.
func (m Memory) ReadAt(slot uint64, offset, length int) ([]byte, error) {
	for _, c := range m[slot] {
		if at := offset - c.Offset; at >= 0 && at+length <= len(c.Data) {
			return c.Data[at : at+length], nil
		}
	}
	return nil, fmt.Errorf("queue: slot %d: %w", slot, sharedlog.ErrAbsent)
}
