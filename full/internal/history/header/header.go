// Package header decodes the start of a checkpoint's manifest, which package checkpoint describes.
// It is a separate package so that the backup command of every service can use it without depending
// on the rest of the history.
package header

import (
	"fmt"
	"io"
	"os"
	"path/filepath"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/wire"
)

const (
	// DirName is the subdirectory of a data directory that contains all of its checkpoints.
	DirName = "history"
	// FileName is the name of the manifest in a checkpoint's directory.
	FileName = "MANIFEST"
	// Magic is the start of a manifest.
	Magic = "dHM1"

	maxBytes = 1 << 20
)

// A Header is the start of a manifest.
type Header struct {
	Format string
	Salt   uint32
	Logs   []*sharedlog.Snapshot // for each log, the last slot that was applied
}

// Read returns the header of the checkpoint in dir. It does not verify the rest of the manifest,
// which can be large. Each element of Logs has its own checksum.
func Read(dir string) (Header, error) {
	file, err := os.Open(filepath.Join(dir, FileName))
	if err != nil {
		return Header{}, err
	}
	defer file.Close()
	start, err := io.ReadAll(io.LimitReader(file, maxBytes))
	if err != nil {
		return Header{}, err
	}
	return Decode(wire.NewReader(start))
}

// Decode reads a header from r. It fails if the version is unsupported or a log's entry is damaged.
func Decode(r *wire.Reader) (Header, error) {
	magic := string(r.Next(len(Magic)))
	if magic != Magic {
		return Header{}, fmt.Errorf("its manifest has the unsupported version %q", magic)
	}
	var h Header
	h.Format = r.Text()
	h.Salt = uint32(r.Uvarint())
	for range r.Count(1) {
		log, err := sharedlog.DecodeSnapshot(r.Bytes())
		if err != nil {
			return Header{}, err
		}
		log.State = nil // an empty subslice would keep the entire manifest in memory
		h.Logs = append(h.Logs, log)
	}
	return h, nil
}
