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

	"dongne/internal/disk"
	"dongne/internal/wait"
	"dongne/internal/wire"
)

const (
	manifestName  = "manifest"
	segmentSuffix = ".segment"
	damagedSuffix = ".damaged"
)

// manifest says what an index is after it is opened.
type manifest struct {
	Position  uint64   `json:"position"`
	Forgotten uint64   `json:"forgotten"`
	Segments  []listed `json:"segments"` // the newest first
	Damaged   []Damage `json:"damaged,omitempty"`
}

type listed struct {
	File   string `json:"file"`
	Bytes  int64  `json:"bytes"`
	Deaths []byte `json:"deaths,omitempty"` // uvarints: the number of a version, and how long before Position it died
}

func (m *manifest) encode() ([]byte, error) {
	data, err := json.Marshal(m)
	return slices.Concat(fmt.Appendf(nil, "%08x\n", wire.Checksum(data)), data), err
}

func decodeManifest(data []byte) (*manifest, error) {
	const head = 9
	if len(data) < head || string(data[:head]) != fmt.Sprintf("%08x\n", wire.Checksum(data[head:])) {
		return nil, errors.New("the manifest does not match its checksum at byte 0")
	}
	m := &manifest{}
	return m, json.Unmarshal(data[head:], m)
}

// saved is what the manifest was made of.
type saved struct {
	position, changes uint64
	parts             *[]*part
}

// Open opens an index, or makes one. What is damaged is left out, see Damaged.
func Open(dir string, o Options) (*Index, error) {
	x := &Index{
		dir:        dir,
		logger:     cmp.Or(o.Logger, slog.New(slog.DiscardHandler)),
		turn:       cmp.Or(o.Turn, &sync.Mutex{}),
		smallBytes: cmp.Or(o.smallBytes, smallBytesMax),
		wake:       make(chan struct{}, 1),
	}
	x.closed, x.setClosed = context.WithCancel(context.Background())
	if err := x.load(); err != nil {
		return nil, fmt.Errorf("index: %w", err)
	}
	if !o.manual {
		x.working.Go(x.run)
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
			x.note(Damage{manifestName, err.Error()})
			m, err = &manifest{}, os.Rename(path, path+damagedSuffix)
		}
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	x.damaged = append(x.damaged, m.Damaged...)
	parts := []*part{}
	for _, l := range m.Segments {
		p, err := x.open(l, m.Position)
		if err != nil {
			return err
		}
		if p != nil {
			parts = append(parts, p)
		}
	}
	x.parts.Store(&parts)
	x.position.Store(m.Position)
	x.built.Store(m.Position)
	x.forgotten.Store(m.Forgotten)
	x.saved, x.listed = saved{position: m.Position}, m.Segments
	return x.clean()
}

// open opens a segment; nil: it is damaged, and was put aside.
func (x *Index) open(l listed, position uint64) (*part, error) {
	path := filepath.Join(x.dir, l.File)
	f, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		x.note(Damage{l.File, "the file is missing"})
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	p, err := x.read(f, l, position)
	if err != nil {
		f.Close()
		x.note(Damage{l.File, err.Error()})
		return nil, os.Rename(path, path+damagedSuffix)
	}
	return p, nil
}

func (x *Index) read(f *os.File, l listed, position uint64) (*part, error) {
	if slices.ContainsFunc(x.damaged, func(d Damage) bool { return d.File == l.File }) {
		return nil, errors.New("the file was already marked as damaged")
	}
	about, err := f.Stat()
	if err != nil {
		return nil, err
	}
	if about.Size() != l.Bytes {
		return nil, fmt.Errorf("the file has %d bytes, want %d", about.Size(), l.Bytes)
	}
	p, err := openPart(place{f, l.File}, l.Bytes)
	if err != nil {
		return nil, err
	}
	p.Prepare()
	for deaths := wire.NewReader(l.Deaths); deaths.Len() > 0; {
		n, before := deaths.Below(p.Len()), deaths.Uvarint()
		if deaths.Err() != nil {
			return nil, fmt.Errorf("decode the list of deleted versions: %w", deaths.Err())
		}
		p.deaths.MarkDeleted(uint32(n), position-before)
	}
	return p, nil
}

// Checkpoint makes everything durable that was applied, and returns the position that the index will have when it is opened again. After an
// error that is the one before; a later call tries again.
func (x *Index) Checkpoint() (uint64, error) {
	x.turn.Lock()
	defer x.turn.Unlock()
	x.work.Lock()
	x.build()
	x.mergeSmall(1)
	now := saved{x.built.Load(), x.changes.Load(), x.parts.Load()}
	x.work.Unlock()
	if x.quiet.Store(now.changes == x.saved.changes); x.quiet.Load() {
		wait.Wake(x.wake)
	}
	if now == x.saved {
		return now.position, nil
	}
	m := &manifest{Position: now.position, Forgotten: min(x.forgotten.Load(), now.position)}
	m.Damaged = slices.DeleteFunc(x.Damaged(), func(d Damage) bool { return d.File == manifestName }) // without one, everything is applied anew
	bytes, err := x.save(m, *now.parts)
	if err != nil {
		return x.saved.position, fmt.Errorf("index: checkpoint: %w", err)
	}
	x.saved, x.listed = now, m.Segments
	x.logger.Debug("index saved", "dir", x.dir, "position", now.position, "segments", len(m.Segments), "written_bytes", bytes)
	x.tidy()
	return now.position, nil
}

// save writes the parts that are only in memory, and the manifest.
func (x *Index) save(m *manifest, parts []*part) (written int64, err error) {
	for _, p := range parts {
		if p.place.Load().file == "" {
			f, err := x.create(func(to io.Writer) error {
				_, err := io.Copy(to, io.NewSectionReader(p, 0, p.bytes))
				return err
			})
			if err != nil {
				return written, err
			}
			p.place.Store(placeOf(f))
			written += p.bytes
		}
		l := listed{File: p.place.Load().file, Bytes: p.bytes}
		for n, died := range p.deaths.All {
			if died <= m.Position { // the others will come again
				l.Deaths = binary.AppendUvarint(binary.AppendUvarint(l.Deaths, uint64(n)), m.Position-died)
			}
		}
		m.Segments = append(m.Segments, l)
	}
	data, err := m.encode()
	if err != nil {
		return written, err
	}
	err = disk.WriteFile(filepath.Join(x.dir, manifestName), data, disk.Options{Suffix: ".new", Perm: 0o666})
	return written + int64(len(data)), err
}

// Close makes a Checkpoint, and ends what happens in the background.
func (x *Index) Close() error {
	x.setClosed()
	x.working.Wait()
	_, err := x.Checkpoint()
	return err
}
