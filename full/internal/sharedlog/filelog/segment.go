package filelog

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/wire"
)

const (
	segmentMagic       = "dongneSG"
	segmentVersion     = 1
	segmentHeaderBytes = 64
	recordHeaderBytes  = 16
	recordAlign        = 8
)

// segment is one file of the log.
type segment struct {
	name      string
	file      file
	logID, id [16]byte
	seed      uint32 // CRC of id; the initial value of each record's checksum
	first     uint64 // first slot
	entries   []entry
	end       int64 // offset of the next record
	size      int64 // file size; the bytes from end on are zeros
}

// entry is the position and payload length of a slot's record.
type entry struct{ offset, length uint32 }

// recordBytes returns the size of the record for a payload of this length, including header and
// padding.
func recordBytes(payload int) int64 {
	return roundUp(recordHeaderBytes+int64(payload), recordAlign)
}

// roundUp returns the least multiple of step that is at least n.
func roundUp(n, step int64) int64 { return (n + step - 1) / step * step }

// encodeHeader returns the segment's header.
func (s *segment) encodeHeader() []byte {
	h := make([]byte, segmentHeaderBytes)
	copy(h, segmentMagic)
	binary.LittleEndian.PutUint32(h[8:], segmentVersion)
	copy(h[16:], s.logID[:])
	copy(h[32:], s.id[:])
	binary.LittleEndian.PutUint64(h[48:], s.first)
	binary.LittleEndian.PutUint32(h[12:], headerChecksum(h))
	return h
}

// headerChecksum returns the checksum of a header. It skips bytes 12 to 15, which store the
// checksum.
func headerChecksum(h []byte) uint32 {
	return crc32.Update(wire.Checksum(h[:12]), wire.Castagnoli, h[16:])
}

// decodeHeader verifies the header at the start of h, and sets the segment's IDs and first slot.
func (s *segment) decodeHeader(h []byte) error {
	switch {
	case len(h) < segmentHeaderBytes || string(h[:8]) != segmentMagic:
		return fmt.Errorf("%w: %s is not a segment file", sharedlog.ErrDamaged, s.name)
	case binary.LittleEndian.Uint32(h[12:]) != headerChecksum(h[:segmentHeaderBytes]):
		return fmt.Errorf("%w: %s: the header (bytes 0 to %d) does not match its checksum",
			sharedlog.ErrDamaged, s.name, segmentHeaderBytes-1)
	case binary.LittleEndian.Uint32(h[8:]) != segmentVersion:
		return fmt.Errorf("%s has format version %d, but this program supports only version %d",
			s.name, binary.LittleEndian.Uint32(h[8:]), segmentVersion)
	}
	s.logID = [16]byte(h[16:32])
	s.first = binary.LittleEndian.Uint64(h[48:])
	s.setID([16]byte(h[32:48]))
	return nil
}

func (s *segment) setID(id [16]byte) {
	s.id, s.seed = id, wire.Checksum(id[:])
}

// appendRecord appends the record of a slot to b.
func (s *segment) appendRecord(b []byte, slot uint64, payload []byte) []byte {
	start := len(b)
	b = binary.LittleEndian.AppendUint32(b, uint32(len(payload)))
	b = binary.LittleEndian.AppendUint32(b, 0)
	b = binary.LittleEndian.AppendUint64(b, slot)
	b = append(b, payload...)
	binary.LittleEndian.PutUint32(b[start+4:], s.recordChecksum(b[start:]))
	var zeros [recordAlign]byte
	padding := recordBytes(len(payload)) - recordHeaderBytes - int64(len(payload))
	return append(b, zeros[:padding]...)
}

// recordChecksum returns the checksum of a record without its padding.
func (s *segment) recordChecksum(record []byte) uint32 {
	sum := crc32.Update(s.seed, wire.Castagnoli, record[:4])
	return crc32.Update(sum, wire.Castagnoli, record[8:])
}

// parseRecord decodes the record at the start of b. ok is false if there is no valid record.
func (s *segment) parseRecord(b []byte) (slot uint64, payload []byte, ok bool) {
	if len(b) < recordHeaderBytes {
		return 0, nil, false
	}
	length := int64(binary.LittleEndian.Uint32(b))
	if length == 0 || length > RecordBytesMax || recordHeaderBytes+length > int64(len(b)) {
		return 0, nil, false
	}
	record := b[:recordHeaderBytes+length]
	if s.recordChecksum(record) != binary.LittleEndian.Uint32(b[4:]) {
		return 0, nil, false
	}
	return binary.LittleEndian.Uint64(b[8:]), record[recordHeaderBytes:], true
}

// scan builds the segment's index from the content of its file. It fails if a record has the wrong
// slot, or if a valid record follows an invalid one.
func (s *segment) scan(content []byte) error {
	s.end, s.size = segmentHeaderBytes, int64(len(content))
	for s.end < s.size {
		want := s.first + uint64(len(s.entries))
		slot, payload, ok := s.parseRecord(content[s.end:])
		if !ok {
			return s.checkNoLaterRecord(content, want)
		}
		if slot != want {
			return fmt.Errorf("%w: %s at byte %d holds slot %d instead of slot %d",
				sharedlog.ErrDamaged, s.name, s.end, slot, want)
		}
		s.entries = append(s.entries, entry{offset: uint32(s.end), length: uint32(len(payload))})
		s.end += recordBytes(len(payload))
	}
	return nil
}

// checkEnd returns an error unless the scanned segment ends where the next one starts.
func (s *segment) checkEnd(nextFirst uint64) error {
	end := s.first + uint64(len(s.entries))
	if end == nextFirst {
		return nil
	}
	return fmt.Errorf("%w: %s at byte %d holds no valid record of slot %d, but %s follows, "+
		"and there is no %s", sharedlog.ErrDamaged, s.name, s.end, end,
		fileName(nextFirst, segmentSuffix), fileName(end, segmentSuffix))
}

// checkNoLaterRecord returns an error if a valid record of nextSlot or a later slot follows s.end.
// It ignores records of earlier slots, because a payload may contain a copy of them.
func (s *segment) checkNoLaterRecord(content []byte, nextSlot uint64) error {
	for at := s.end + recordAlign; at+recordHeaderBytes < s.size; at += recordAlign {
		slot := binary.LittleEndian.Uint64(content[at+8:])
		// Skip implausible slot numbers without computing a checksum.
		if slot < nextSlot || slot-nextSlot > uint64(s.size) {
			continue
		}
		if _, _, ok := s.parseRecord(content[at:]); ok {
			return fmt.Errorf(
				"%w: %s at byte %d holds no valid record of slot %d, but slot %d follows at byte %d",
				sharedlog.ErrDamaged, s.name, s.end, nextSlot, slot, at)
		}
	}
	return nil
}

// findTornWrite returns the position and length of any data after the last valid record.
func (s *segment) findTornWrite(content []byte) Cut {
	// s.end can exceed s.size, because the file may lack the padding of its last record.
	rest := bytes.TrimRight(content[min(s.end, s.size):], "\x00")
	if len(rest) == 0 {
		return Cut{}
	}
	return Cut{File: s.name, Offset: s.end, Bytes: int64(len(rest))}
}

var zeros [growBytes]byte

// extend writes zeros up to size and syncs them.
func (s *segment) extend(size int64) error {
	for at := s.size; at < size; {
		n, err := s.file.WriteAt(zeros[:min(size-at, growBytes)], at)
		at += int64(n)
		if err != nil {
			s.undoExtend()
			return err
		}
	}
	if err := s.file.Sync(); err != nil {
		s.undoExtend()
		return err
	}
	s.size = size
	return nil
}

// undoExtend frees the space of a failed extension. If that fails too, only harmless zeros remain.
func (s *segment) undoExtend() { _ = s.file.Truncate(s.size) }
