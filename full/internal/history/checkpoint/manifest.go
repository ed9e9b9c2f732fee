package checkpoint

import (
	"encoding/binary"
	"errors"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"strings"

	"dongne/full/internal/disk"
	"dongne/full/internal/history"
	"dongne/full/internal/history/header"
	"dongne/full/internal/sharedlog"
	"dongne/full/internal/wire"
)

// A checkpoint's directory has these files:
//
//	LOCK        locked by the process that uses the directory
//	MANIFEST    the live state, and the list of the other files
//	PART        a table or blob list of package history; bytes beyond its listed size are ignored
//	PART.N      a run of an index
//
// A save first writes and syncs the other files, and then replaces the manifest atomically. After a
// crash, the directory therefore has either the old checkpoint or the new one, and Open deletes the
// files that the manifest does not list.
//
// The manifest is encoded with package wire. A number is a uvarint, and [x] stands for a count
// followed by that many values of the form x:
//
//	"dHM1", format, salt
//	logs:    [a sharedlog.Snapshot without state]
//	files:   [part, run, row size, rows, groups, buckets, size]
//	the live state
//	CRC-32C of all preceding bytes
const (
	lockName     = "LOCK"
	manifestName = header.FileName
)

type manifest struct {
	format string
	salt   uint32
	logs   []*sharedlog.Snapshot
	files  []listedFile
	state  []byte
}

// A listedFile is the manifest's entry for a history file. Its Content is nil, and size is the
// length of the content.
type listedFile struct {
	history.File
	size int
}

func (m *manifest) setFiles(files []history.File) {
	for _, f := range files {
		listed := listedFile{File: f, size: len(f.Content)}
		listed.Content = nil
		m.files = append(m.files, listed)
	}
}

// names returns the names of the checkpoint's files, including the manifest.
func (m *manifest) names() []string {
	names := []string{manifestName}
	for _, f := range m.files {
		names = append(names, f.Name())
	}
	return names
}

// fileBytes returns the total size of the history files.
func (m *manifest) fileBytes() int {
	total := 0
	for _, f := range m.files {
		total += f.size
	}
	return total
}

func (m *manifest) encode() []byte {
	b := make([]byte, 0, 4096+len(m.state))
	b = append(b, header.Magic...)
	b = wire.AppendString(b, m.format)
	b = binary.AppendUvarint(b, uint64(m.salt))
	b = binary.AppendUvarint(b, uint64(len(m.logs)))
	for _, log := range m.logs {
		b = wire.AppendString(b, log.Encode())
	}
	b = binary.AppendUvarint(b, uint64(len(m.files)))
	for _, f := range m.files {
		b = wire.AppendString(b, f.Part)
		b = binary.AppendUvarint(b, f.Run)
		for _, number := range []int{f.RowBytes, f.Rows, f.Groups, f.Buckets, f.size} {
			b = binary.AppendUvarint(b, uint64(number))
		}
	}
	b = wire.AppendString(b, m.state)
	return wire.AppendChecksum(b, 0)
}

// write replaces the manifest at path. It first syncs the directory, so that the directory entries
// of the listed files are durable before the manifest refers to them.
func (m *manifest) write(path string) error {
	if err := disk.SyncDir(filepath.Dir(path)); err != nil {
		return err
	}
	return disk.WriteFile(path, m.encode(), disk.Options{})
}

func readManifest(path string) (*manifest, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	return decodeManifest(data)
}

func decodeManifest(data []byte) (*manifest, error) {
	body, ok := wire.CutChecksum(data)
	if !ok {
		return nil, errors.New("its manifest does not match its checksum")
	}
	r := wire.NewReader(body)
	h, err := header.Decode(r)
	if err != nil {
		return nil, err
	}
	m := &manifest{format: h.Format, salt: h.Salt, logs: h.Logs}
	for range r.Count(1) {
		m.files = append(m.files, decodeListedFile(r))
	}
	m.state = r.Bytes()
	return m, r.Close()
}

func decodeListedFile(r *wire.Reader) listedFile {
	var f listedFile
	f.Part = r.Text()
	f.Run = r.Uvarint()
	for _, number := range []*int{&f.RowBytes, &f.Rows, &f.Groups, &f.Buckets, &f.size} {
		*number = r.UvarintBelow(math.MaxInt)
	}
	// A manifest might have been downloaded from the shared store, so do not trust it. Reject names
	// that could refer to a file outside the directory.
	if !fs.ValidPath(f.Part) || strings.ContainsAny(f.Part, `/\:`) {
		r.Failf("invalid file name %q", f.Part)
	}
	return f
}
