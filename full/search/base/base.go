// Package base reads and writes a base, which is a file that holds a compacted prefix of the log. A
// base covers the log up to and including some slot. It omits each write that a later write in
// those slots has replaced. The slots that it covers can be trimmed from the log. Create writes a
// base, and Open returns a File for reading it.
//
// # File format
//
// The file starts with "dongneB1", where the digit is the version. Blocks follow, with
// little-endian integers:
//
//	offset  size  content
//	     0     4  length of the payload
//	     4     4  CRC-32C of bytes 0 to 3, bytes 8 to 15, and the payload
//	     8     8  the last slot that this block and the preceding blocks cover
//	    16     …  payload
//
// The payload is a sequence of writes. Each write consists of:
//
//   - its Seq minus the previous write's Seq, or minus 0 for the first write in a block (uvarint)
//   - the length of its data (uvarint)
//   - its data
//
// The last block, and only that block, has an empty payload. Its slot is the last slot that the
// file covers.
package base

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"slices"

	"dongne/full/internal/disk"
	"dongne/full/internal/wire"
)

const (
	magic            = "dongneB1"
	headerBytes      = 16
	targetBlockBytes = 1 << 20 // exceeded only if one call to a Reader returns more
	maxBlockBytes    = 16 << 20
)

// ErrDamaged means that the file is corrupt.
var ErrDamaged = errors.New("the file is damaged")

// A Write is a log command with its log position.
type Write struct {
	Seq  uint64
	Data []byte
}

// A Reader returns the log's writes in order, starting at the given slot. It chooses how many slots
// to read, and returns the number of the last one as upTo.
type Reader func(slot uint64) (upTo uint64, writes []Write, err error)

// A File is an open, immutable base. The zero value is the empty base of a log that has never been
// trimmed.
type File struct {
	file   *os.File
	blocks []block // ordered by slot
	bytes  int64
}

type block struct {
	slot   uint64
	offset int64 // the file offset of the payload
	length uint32
}

func blockChecksum(header, payload []byte) uint32 {
	crc := crc32.Checksum(header[:4], wire.Castagnoli)
	crc = crc32.Update(crc, wire.Castagnoli, header[8:headerBytes])
	return crc32.Update(crc, wire.Castagnoli, payload)
}

// Open opens a base and verifies the entire file. If the file does not exist, Open returns the zero
// File. If the file is damaged, the error wraps ErrDamaged and says where the damage is.
func Open(path string) (*File, error) {
	file, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return &File{}, nil
	} else if err != nil {
		return nil, err
	}
	f := &File{file: file}
	if err := f.load(); err != nil {
		return nil, errors.Join(fmt.Errorf("%s: %w", path, err), file.Close())
	}
	return f, nil
}

// load reads the list of blocks, and verifies their checksums.
func (f *File) load() error {
	info, err := f.file.Stat()
	if err != nil {
		return err
	}
	f.bytes = info.Size()
	reader := io.NewSectionReader(f.file, 0, f.bytes)
	header, payload := make([]byte, headerBytes), []byte(nil)
	if n, err := io.ReadFull(reader, header[:len(magic)]); err != nil || string(header[:n]) != magic {
		return fmt.Errorf("%w: it does not start with %q", ErrDamaged, magic)
	}
	for offset, ended := int64(len(magic)), false; !ended; {
		if _, err := io.ReadFull(reader, header); err != nil {
			return fmt.Errorf("%w: cannot read the block at byte %d: %w", ErrDamaged, offset, err)
		}
		b := block{
			slot:   binary.LittleEndian.Uint64(header[8:]),
			offset: offset + headerBytes,
			length: binary.LittleEndian.Uint32(header),
		}
		size := min(int64(b.length), f.bytes-b.offset) // a truncated block then fails the checksum
		payload = slices.Grow(payload[:0], int(size))[:size]
		_, err := io.ReadFull(reader, payload)
		if err != nil || blockChecksum(header, payload) != binary.LittleEndian.Uint32(header[4:]) {
			return fmt.Errorf("%w: invalid block at byte %d", ErrDamaged, offset)
		}
		f.blocks = append(f.blocks, b)
		offset, ended = b.offset+int64(b.length), b.length == 0
		if ended && offset != f.bytes {
			return fmt.Errorf("%w: unexpected data after the last block, at byte %d", ErrDamaged, offset)
		}
	}
	return nil
}

// Slot returns the last slot that the file covers.
func (f *File) Slot() uint64 {
	if len(f.blocks) == 0 {
		return 0
	}
	return f.blocks[len(f.blocks)-1].slot
}

// Bytes returns the size of the file.
func (f *File) Bytes() int64 { return f.bytes }

// ReadAt implements io.ReaderAt, so that the file can be copied.
func (f *File) ReadAt(p []byte, at int64) (int, error) { return f.file.ReadAt(p, at) }

// Close closes the file.
func (f *File) Close() error {
	if f.file == nil {
		return nil
	}
	return f.file.Close()
}

// Read is a Reader that returns one block at a time. The given slot must be 1 in the first call,
// and the previous call's upTo plus 1 after that. It must not exceed f.Slot().
func (f *File) Read(slot uint64) (upTo uint64, writes []Write, err error) {
	i, _ := slices.BinarySearchFunc(f.blocks, slot, func(b block, slot uint64) int {
		return cmp.Compare(b.slot, slot)
	})
	b := f.blocks[i]
	data := make([]byte, headerBytes+int(b.length))
	if _, err := f.file.ReadAt(data, b.offset-headerBytes); err != nil {
		return 0, nil, err
	}
	payload := data[headerBytes:]
	if blockChecksum(data, payload) != binary.LittleEndian.Uint32(data[4:]) {
		return 0, nil, fmt.Errorf("base: %w: checksum mismatch in the block at byte %d",
			ErrDamaged, b.offset-headerBytes)
	}
	r := wire.NewReader(payload)
	for seq := uint64(0); r.Len() > 0; {
		seq += r.Uvarint()
		writes = append(writes, Write{Seq: seq, Data: r.Bytes()})
	}
	if r.Err() != nil {
		return 0, nil, fmt.Errorf("base: %w: invalid write in the block at byte %d",
			ErrDamaged, b.offset-headerBytes)
	}
	return b.slot, writes, nil
}

// Create writes a base that covers the log from its start up to and including the given slot. It
// gets the writes by calling read. It replaces the previous file atomically and durably.
func Create(path string, slot uint64, read Reader) (*File, error) {
	f := &File{}
	err := disk.Write(path, disk.Options{}, func(temporary *os.File) error {
		if err := writeFile(temporary, slot, read); err != nil {
			return err
		}
		f.file = temporary
		return f.load() // verify it, because the log is about to drop these slots
	})
	if err != nil {
		return nil, err
	}
	f.file, err = os.Open(path)
	return f, err
}

// writeFile writes the content of a base. It syncs after each block, because one large sync would
// delay the log's writes to the same disk.
func writeFile(file *os.File, slot uint64, read Reader) error {
	if _, err := file.WriteString(magic); err != nil {
		return err
	}
	data, seq := make([]byte, headerBytes), uint64(0)
	flushBlock := func(upTo uint64) error {
		if len(data) > maxBlockBytes {
			return fmt.Errorf("a block of %d bytes exceeds the limit of %d", len(data), maxBlockBytes)
		}
		binary.LittleEndian.PutUint32(data, uint32(len(data)-headerBytes))
		binary.LittleEndian.PutUint64(data[8:], upTo)
		binary.LittleEndian.PutUint32(data[4:], blockChecksum(data, data[headerBytes:]))
		if _, err := file.Write(data); err != nil {
			return err
		}
		data, seq = data[:headerBytes], 0
		return file.Sync()
	}
	for upTo := uint64(0); upTo < slot; {
		last, writes, err := read(upTo + 1)
		if err != nil {
			return err
		}
		size := 0
		for _, w := range writes {
			size += len(w.Data)
		}
		// If these writes would not fit, start a new block before adding them. Otherwise the blocks
		// would grow with every compaction, because read returns entire blocks of the old base, and
		// each one would be appended to a partly filled block.
		if len(data) > headerBytes && len(data)+size > targetBlockBytes {
			if err := flushBlock(upTo); err != nil {
				return err
			}
		}
		for _, w := range writes {
			data = wire.AppendString(binary.AppendUvarint(data, w.Seq-seq), w.Data)
			seq = w.Seq
		}
		upTo = last
	}
	if len(data) > headerBytes {
		if err := flushBlock(slot); err != nil {
			return err
		}
	}
	return flushBlock(slot) // the empty block that marks the end
}
