package dataset

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"strings"

	"dongne/full/internal/wire"
)

const (
	Magic              = "dongneG1" // the start of every dataset file
	headerBytes        = len(Magic) + sha256.Size
	sectionNameBytes   = 8
	sectionHeaderBytes = sectionNameBytes + 8 + 4
	versionBytes       = 6 // the prefix of the SHA-256 that is the version
)

var sectionNames = [...]string{"about", "marks", "regions", "arcs", "report", "pictures"}

// VersionOf returns the version in a file's header, without verifying the file.
func VersionOf(file []byte) string { return hex.EncodeToString(file[len(Magic):][:versionBytes]) }

// assembleFile adds the headers and checksums to the contents of the sections.
func assembleFile(contents [len(sectionNames)][]byte) []byte {
	size := headerBytes
	for _, content := range contents {
		size += sectionHeaderBytes + len(content)
	}
	file := append(make([]byte, 0, size), Magic...)
	file = append(file, make([]byte, sha256.Size)...)
	for i, content := range contents {
		file = fmt.Appendf(file, "%-*s", sectionNameBytes, sectionNames[i])
		file = binary.LittleEndian.AppendUint64(file, uint64(len(content)))
		file = binary.LittleEndian.AppendUint32(file, wire.Checksum(content))
		file = append(file, content...)
	}
	sum := sha256.Sum256(file[headerBytes:])
	copy(file[len(Magic):], sum[:])
	return file
}

// readSections verifies all checksums of a file of the given size. To save memory, it returns the
// contents of only the first keepCount sections.
func readSections(
	file io.Reader, size, keepCount int,
) (version string, sections [len(sectionNames)]sectionReader, err error) {
	header, sum := make([]byte, headerBytes), sha256.New()
	if _, err := io.ReadFull(file, header); err != nil || string(header[:len(Magic)]) != Magic {
		return "", sections, fmt.Errorf("%w: it does not start with %q", ErrDamaged, Magic)
	}
	// The limit ignores anything that was appended after the caller determined the size.
	file = io.TeeReader(io.LimitReader(file, int64(size-headerBytes)), sum)
	offset := headerBytes
	for i, name := range sectionNames {
		sectionHeader := make([]byte, sectionHeaderBytes)
		_, err := io.ReadFull(file, sectionHeader)
		if err != nil || strings.TrimRight(string(sectionHeader[:sectionNameBytes]), " ") != name {
			return "", sections, fmt.Errorf("%w: no section %q at byte %d", ErrDamaged, name, offset)
		}
		length := binary.LittleEndian.Uint64(sectionHeader[sectionNameBytes:])
		offset += sectionHeaderBytes
		if length > uint64(size-offset) {
			return "", sections, fmt.Errorf("%w: section %q at byte %d should have %d bytes, "+
				"but the file ends at byte %d",
				ErrDamaged, name, offset, length, size)
		}
		content, crc := &bytes.Buffer{}, crc32.New(wire.Castagnoli)
		dst := io.Writer(crc)
		if i < keepCount {
			content.Grow(int(length))
			dst = io.MultiWriter(crc, content)
		}
		wantCRC := binary.LittleEndian.Uint32(sectionHeader[sectionNameBytes+8:])
		if _, err := io.CopyN(dst, file, int64(length)); err != nil || crc.Sum32() != wantCRC {
			return "", sections, fmt.Errorf("%w: section %q, bytes %d to %d, fails its checksum",
				ErrDamaged, name, offset, offset+int(length))
		}
		sections[i] = sectionReader{wire.NewReader(content.Bytes()), name, offset}
		offset += int(length)
	}
	if offset != size || string(sum.Sum(nil)) != string(header[len(Magic):]) {
		return "", sections, fmt.Errorf("%w: the checksum at byte %d does not match bytes %d to %d",
			ErrDamaged, len(Magic), headerBytes, size)
	}
	return VersionOf(header), sections, nil
}

// A sectionReader reads one section.
type sectionReader struct {
	*wire.Reader
	name  string
	start int // the section's offset in the file
}

// finish returns the first error that occurred while reading the section. The error wraps
// ErrDamaged, and includes the position in the file. finish also fails if the section has unread
// bytes.
func (r sectionReader) finish() error {
	failure, failed := errors.AsType[*wire.Error](r.Close())
	if !failed {
		return nil
	}
	return fmt.Errorf("%w: section %q, byte %d: %w", ErrDamaged, r.name, r.start+failure.Offset, failure.Err)
}
