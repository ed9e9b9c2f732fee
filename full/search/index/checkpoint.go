package index

import (
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"dongne/full/internal/disk"
	"dongne/full/internal/wait"
	"dongne/full/internal/wire"
)

const (
	manifestName  = "manifest"
	segmentSuffix = ".segment"
	damagedSuffix = ".damaged"
)

// A manifest describes the state of an index at its last checkpoint.
type manifest struct {
	Position  uint64          `json:"position"`
	Forgotten uint64          `json:"forgotten"`
	Segments  []manifestEntry `json:"segments"` // newest first
	Damaged   []Damage        `json:"damaged,omitempty"`
	// FixedWords is set if all words come from package unicode15. Releases up to 0.6.0 ignore the
	// field, and drop it with their first checkpoint.
	FixedWords bool `json:"fixed_words"`
}

type manifestEntry struct {
	File  string `json:"file"`
	Bytes int64  `json:"bytes"`
	// Tombstones has two uvarints for each deleted version. The first is the version's number in
	// the segment. The second is the manifest's Position minus the position of the deletion.
	Tombstones []byte `json:"deaths,omitempty"`
}

func (m *manifest) encode() ([]byte, error) {
	data, err := json.Marshal(m)
	return slices.Concat(fmt.Appendf(nil, "%08x\n", wire.Checksum(data)), data), err
}

func decodeManifest(data []byte) (*manifest, error) {
	const headerBytes = 9 // eight hexadecimal digits and a line feed
	if len(data) < headerBytes ||
		string(data[:headerBytes]) != fmt.Sprintf("%08x\n", wire.Checksum(data[headerBytes:])) {
		return nil, errors.New("the manifest does not match its checksum at byte 0")
	}
	m := &manifest{}
	return m, json.Unmarshal(data[headerBytes:], m)
}

// A savedState identifies the state of the index that the manifest was written from.
type savedState struct {
	position, changes uint64
	parts             *[]*part
}

// Open opens the index in dir, or creates it. It skips damaged files. Call Index.Damaged to list
// them.
func Open(dir string, o Options) (*Index, error) {
	x := &Index{
		dir:        dir,
		logger:     cmp.Or(o.Logger, slog.New(slog.DiscardHandler)),
		diskMu:     cmp.Or(o.DiskLock, &sync.Mutex{}),
		smallBytes: cmp.Or(o.smallBytes, maxSmallBytes),
		wake:       make(chan struct{}, 1),
	}
	x.closed, x.setClosed = context.WithCancel(context.Background())
	if err := x.load(); err != nil {
		return nil, fmt.Errorf("index: %w", err)
	}
	if !o.manual {
		x.background.Go(x.run)
		wait.Wake(x.wake)
	}
	return x, nil
}

func (x *Index) load() error {
	if err := os.MkdirAll(x.dir, 0o700); err != nil {
		return err
	}
	m, path := &manifest{}, filepath.Join(x.dir, manifestName)
	data, err := os.ReadFile(path)
	if err == nil {
		if m, err = decodeManifest(data); err != nil {
			x.recordDamage(Damage{manifestName, err.Error()})
			m, err = &manifest{}, os.Rename(path, path+damagedSuffix)
		}
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	x.damaged = append(x.damaged, m.Damaged...)
	parts := []*part{}
	for _, entry := range m.Segments {
		p, err := x.openSegment(entry, m)
		if err != nil {
			return err
		}
		if p != nil {
			parts = append(parts, p)
		}
	}
	x.parts.Store(&parts)
	x.position.Store(m.Position)
	x.flushedPosition.Store(m.Position)
	x.forgotten.Store(m.Forgotten)
	x.saved, x.savedSegments = savedState{position: m.Position}, m.Segments
	return x.deleteUnusedFiles()
}

// openSegment opens a segment that the manifest lists. If the file is missing or damaged,
// openSegment records the damage and returns a nil part without an error. It also renames a damaged
// file.
func (x *Index) openSegment(entry manifestEntry, m *manifest) (*part, error) {
	path := filepath.Join(x.dir, entry.File)
	f, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		x.recordDamage(Damage{entry.File, "the file is missing"})
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	p, err := x.readSegment(f, entry, m.Position)
	if err == nil && !m.FixedWords {
		p, err = x.reindex(p)
	}
	if err != nil {
		f.Close()
		x.recordDamage(Damage{entry.File, err.Error()})
		return nil, os.Rename(path, path+damagedSuffix)
	}
	return p, nil
}

func (x *Index) readSegment(f *os.File, entry manifestEntry, position uint64) (*part, error) {
	if slices.ContainsFunc(x.damaged, func(d Damage) bool { return d.File == entry.File }) {
		return nil, errors.New("the file was already marked as damaged")
	}
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	if info.Size() != entry.Bytes {
		return nil, fmt.Errorf("the file has %d bytes, want %d", info.Size(), entry.Bytes)
	}
	p, err := openPart(storage{f, entry.File}, entry.Bytes)
	if err != nil {
		return nil, err
	}
	p.Prepare()
	for tombstones := wire.NewReader(entry.Tombstones); tombstones.Len() > 0; {
		n, age := tombstones.UvarintBelow(p.Len()), tombstones.Uvarint()
		if tombstones.Err() != nil {
			return nil, fmt.Errorf("decode the list of deleted versions: %w", tombstones.Err())
		}
		p.tombstones.MarkDeleted(uint32(n), position-age)
	}
	return p, nil
}

// Checkpoint makes all applied writes durable, and returns the position that the index will have
// when it is reopened. After an error, that is the position of the previous checkpoint, and a later
// call tries again.
func (x *Index) Checkpoint() (uint64, error) {
	x.diskMu.Lock()
	defer x.diskMu.Unlock()
	x.partsMu.Lock()
	x.flushBuffer()
	x.mergeSmall(1)
	current := savedState{
		position: x.flushedPosition.Load(),
		changes:  x.changes.Load(),
		parts:    x.parts.Load(),
	}
	x.partsMu.Unlock()
	unchanged := current.changes == x.saved.changes
	x.quiet.Store(unchanged)
	if unchanged {
		wait.Wake(x.wake)
	}
	if current == x.saved {
		return current.position, nil
	}
	m := &manifest{
		Position:   current.position,
		Forgotten:  min(x.forgotten.Load(), current.position),
		FixedWords: true,
	}
	// Do not record damage to the manifest itself. An index that lost its manifest starts empty and
	// replays the entire log, so no listings are missing.
	m.Damaged = slices.DeleteFunc(x.Damaged(), func(d Damage) bool { return d.File == manifestName })
	writtenBytes, err := x.save(m, *current.parts)
	if err != nil {
		return x.saved.position, fmt.Errorf("index: checkpoint: %w", err)
	}
	x.saved, x.savedSegments = current, m.Segments
	x.logger.Debug("index saved", "dir", x.dir, "position", current.position,
		"segments", len(m.Segments), "written_bytes", writtenBytes)
	x.tryDeleteUnusedFiles()
	return current.position, nil
}

// save writes the parts that are only in memory to files, and then writes the manifest. It returns
// the number of bytes written.
func (x *Index) save(m *manifest, parts []*part) (written int64, err error) {
	for _, p := range parts {
		if p.storage.Load().file == "" {
			f, err := x.createSegmentFile(func(to io.Writer) error {
				_, err := io.Copy(to, io.NewSectionReader(p, 0, p.bytes))
				return err
			})
			if err != nil {
				return written, err
			}
			p.storage.Store(fileStorage(f))
			written += p.bytes
		}
		entry := manifestEntry{File: p.storage.Load().file, Bytes: p.bytes}
		for n, deletedAt := range p.tombstones.All {
			if deletedAt <= m.Position { // later deletions will be replayed from the log
				withNumber := binary.AppendUvarint(entry.Tombstones, uint64(n))
				entry.Tombstones = binary.AppendUvarint(withNumber, m.Position-deletedAt)
			}
		}
		m.Segments = append(m.Segments, entry)
	}
	data, err := m.encode()
	if err != nil {
		return written, err
	}
	err = disk.WriteFile(filepath.Join(x.dir, manifestName), data, disk.Options{Suffix: ".new", Perm: 0o666})
	return written + int64(len(data)), err
}

// Close stops the background work and writes a checkpoint.
func (x *Index) Close() error {
	x.setClosed()
	x.background.Wait()
	_, err := x.Checkpoint()
	return err
}
