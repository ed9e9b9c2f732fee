package journal

// This file handles lines and files without decoding them, as a backup must.

import (
	"bufio"
	"bytes"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"
)

// Line returns data with its checksum and a line end.
func Line(data []byte) []byte {
	return fmt.Appendf(nil, "%08x %s\n", crc32.ChecksumIEEE(data), data)
}

// Parse returns the data in a line from [Line], or nil if its checksum is wrong.
func Parse(line []byte) []byte {
	sum, data, _ := bytes.Cut(bytes.TrimSuffix(line, []byte("\n")), []byte(" "))
	if string(sum) != fmt.Sprintf("%08x", crc32.ChecksumIEEE(data)) {
		return nil
	}
	return data
}

// EachLine calls visit for each complete line between two offsets of a file, until that fails.
func EachLine(path string, start, end int64, visit func(line []byte) error) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	reader := bufio.NewReaderSize(io.NewSectionReader(file, start, end-start), 64<<10)
	for {
		line, err := reader.ReadBytes('\n')
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
		if err := visit(line); err != nil {
			return err
		}
	}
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
		if dir, err := os.Open(name); err == nil {
			dir.Sync() // Windows does not support this.
			dir.Close()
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

func writeAndSync(file *os.File, data []byte) error {
	if _, err := file.Write(data); err != nil {
		return err
	}
	return file.Sync()
}
