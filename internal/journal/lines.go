package journal

// This file handles lines and files without decoding them, as a backup must.

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"hash/crc32"
	"io"
	"math"
	"os"
	"path/filepath"
	"slices"
)

// MaxSyncBytes is the most that is written between two syncs. A failed sync can affect only that
// much of a file's end; see [RewriteEnd].
const MaxSyncBytes = 1 << 20

// Line returns data with its checksum and a line end.
func Line(data []byte) []byte {
	sum := checksum(data)
	return slices.Concat(sum[:], []byte(" "), data, []byte("\n"))
}

func checksum(data []byte) (digits [8]byte) {
	hex.Encode(digits[:], binary.BigEndian.AppendUint32(nil, crc32.ChecksumIEEE(data)))
	return digits
}

// Parse returns the data in a line from [Line], or nil if its checksum is wrong.
func Parse(line []byte) []byte {
	if len(line) < 9 || line[8] != ' ' {
		return nil
	}
	data := bytes.TrimSuffix(line[9:], []byte("\n"))
	if checksum(data) != [8]byte(line) {
		return nil
	}
	return data
}

// EachLine calls visit for each complete line between two offsets of a file, until that fails.
// The line is valid only during the call.
func EachLine(path string, start, end int64, visit func(line []byte) error) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	lines := bufio.NewScanner(io.NewSectionReader(file, start, end-start))
	lines.Buffer(make([]byte, 64<<10), math.MaxInt)
	lines.Split(scanCompleteLines)
	for lines.Scan() {
		if err := visit(lines.Bytes()); err != nil {
			return err
		}
	}
	return lines.Err()
}

// scanCompleteLines is a bufio.SplitFunc that keeps each line's end, and drops a line without one.
func scanCompleteLines(data []byte, _ bool) (length int, line []byte, err error) {
	length = bytes.IndexByte(data, '\n') + 1
	if length == 0 {
		return 0, nil, nil
	}
	return length, data[:length], nil
}

// FileSize returns the bytes of a file, or 0 if it is missing.
func FileSize(path string) int64 {
	info, err := os.Stat(path)
	if err != nil {
		return 0
	}
	return info.Size()
}

// CreateFile is like [AppendFile], but also creates the directory, and makes both names durable.
func CreateFile(path string, data []byte) error {
	dir := filepath.Dir(path)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	err := AppendFile(path, data)
	for _, name := range []string{dir, filepath.Dir(dir)} {
		if opened, err := os.Open(name); err == nil {
			opened.Sync() // Some file systems cannot sync a directory.
			opened.Close()
		}
	}
	return err
}

// AppendFile adds data to a file, which it creates if necessary, and returns when that is on disk.
func AppendFile(path string, data []byte) error {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	defer file.Close()
	return writeAndSync(file, data)
}

// writeAndSync syncs even without data, for the sake of earlier writes.
func writeAndSync(file *os.File, data []byte) error {
	for {
		n, err := file.Write(data[:min(len(data), MaxSyncBytes)])
		if err != nil {
			return err
		}
		if err := file.Sync(); err != nil || n == len(data) {
			return err
		}
		data = data[n:]
	}
}

// RewriteEnd returns when everything that a file seems to contain is on disk. A sync alone is not
// enough: after a failed one, Linux keeps the data readable in its cache, but never writes it again.
// The data cannot be cut off instead, because a backup may have copied it.
func RewriteEnd(path string) error {
	file, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer file.Close()
	start := max(FileSize(path)-MaxSyncBytes, 0)
	end, err := io.ReadAll(io.NewSectionReader(file, start, MaxSyncBytes))
	if err != nil {
		return err
	}
	if _, err := file.WriteAt(end, start); err != nil {
		return err
	}
	return file.Sync()
}
