package filelog

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"maps"
	"math/rand/v2"
	"slices"
	"syscall"
)

const sectorBytes = 512

var (
	errDead = errors.New("the process is dead")
	errIO   = errors.New("input/output error")
)

// memFS is an in-memory directory that tracks unsynced changes, so that it can lose them. A
// simulated power failure keeps a random subset of the 512-byte sectors that were written since the
// last sync. A few of those sectors are kept only in part. The power failure also undoes a random
// number of the most recent file creations, renames and removals.
type memFS struct {
	rng           *rand.Rand
	current       map[string]*inode             // the names that the process sees
	durable       map[string]*inode             // the names that survive a power failure
	unsyncedNames []func(dir map[string]*inode) // name changes since the last syncDir, in order
	locked        bool

	calls       int // calls so far
	crashAtCall int // the process dies during the call with this number; 0 means never
	dead        bool
	written     bool // the current process has written to a file

	full            bool // the disk is full, so most writes stop partway
	syncReportsFull bool // Sync reports a full disk
	syncFails       bool // the next Sync fails and drops the unsynced writes
	skipSync        bool // a mutant: sync does nothing
	skipSyncDir     bool // a mutant: syncDir does nothing
	skipSyncAtOpen  bool // a mutant: sync does nothing before the first write
}

// inode is a file. It has the durable content, the content that the process sees, and the unsynced
// changes between the two.
type inode struct {
	durable, current []byte
	changes          []change
}

// change is a write at an offset. If data is nil, it truncates the file to that offset.
type change struct {
	at   int64
	data []byte
}

func (c change) apply(content []byte) []byte {
	if c.data == nil {
		return append(content[:min(len(content), int(c.at))], make([]byte, max(0, int(c.at)-len(content)))...)
	}
	if end := int(c.at) + len(c.data); end > len(content) {
		content = append(content, make([]byte, end-len(content))...)
	}
	copy(content[c.at:], c.data)
	return content
}

func newMemFS(seed uint64) *memFS {
	return &memFS{rng: rand.New(rand.NewPCG(seed, 1)), current: map[string]*inode{}, durable: map[string]*inode{}}
}

// countCall counts a call, and reports whether the process is dead or dies during this call.
func (m *memFS) countCall() bool {
	m.calls++
	if m.calls == m.crashAtCall {
		m.dead = true
	}
	return m.dead
}

// restart simulates the start of a new process. If powerFailure is set, it first loses unsynced
// changes.
func (m *memFS) restart(powerFailure bool) {
	if powerFailure {
		m.loseUnsynced()
	}
	m.locked, m.dead, m.crashAtCall, m.written = false, false, 0, false
	m.full, m.syncReportsFull, m.syncFails = false, false, false
}

// loseUnsynced simulates a power failure. It makes a random part of the unsynced changes durable
// and drops the rest.
func (m *memFS) loseUnsynced() {
	for _, change := range m.unsyncedNames[:m.rng.IntN(len(m.unsyncedNames)+1)] {
		change(m.durable)
	}
	m.unsyncedNames = nil
	for _, name := range slices.Sorted(maps.Keys(m.durable)) {
		f := m.durable[name]
		keepProbability := m.rng.Float64()
		for _, c := range f.changes {
			for _, sector := range c.sectors() {
				if m.rng.Float64() >= keepProbability {
					continue
				}
				if sector.data != nil && m.rng.IntN(10) == 0 {
					sector.data = sector.data[:1+m.rng.IntN(len(sector.data))]
				}
				f.durable = sector.apply(f.durable)
			}
		}
		f.changes = nil
		f.current = bytes.Clone(f.durable)
	}
	m.current = maps.Clone(m.durable)
}

// sectors splits a write at sector boundaries.
func (c change) sectors() []change {
	if c.data == nil {
		return []change{c}
	}
	var sectors []change
	for at, data := c.at, c.data; len(data) > 0; {
		n := min(int64(len(data)), sectorBytes-at%sectorBytes)
		sectors = append(sectors, change{at, data[:n]})
		at, data = at+n, data[n:]
	}
	return sectors
}

func (m *memFS) open(name string, create bool) (file, error) {
	if m.countCall() {
		return nil, errDead
	}
	f, ok := m.current[name]
	switch {
	case !ok && !create:
		return nil, fs.ErrNotExist
	case !ok && m.full && m.rng.IntN(2) == 0:
		return nil, syscall.ENOSPC
	case !ok:
		f = &inode{}
		m.changeNames(func(dir map[string]*inode) { dir[name] = f })
	case create:
		f.addChange(change{}) // truncates the file to 0 bytes
	}
	return &memFile{m, f}, nil
}

func (m *memFS) changeNames(c func(map[string]*inode)) {
	c(m.current)
	m.unsyncedNames = append(m.unsyncedNames, c)
}

func (m *memFS) rename(from, to string) error {
	if m.countCall() {
		return errDead
	}
	if m.full && m.rng.IntN(2) == 0 {
		return syscall.ENOSPC
	}
	m.changeNames(func(dir map[string]*inode) {
		if f, ok := dir[from]; ok {
			dir[to] = f
			delete(dir, from)
		}
	})
	return nil
}

func (m *memFS) remove(name string) error {
	if m.countCall() {
		return errDead
	}
	m.changeNames(func(dir map[string]*inode) { delete(dir, name) })
	return nil
}

func (m *memFS) list() ([]string, error) { return slices.Sorted(maps.Keys(m.current)), nil }

func (m *memFS) checkName(string, file) error { return nil }

func (m *memFS) syncDir() error {
	if m.countCall() {
		return errDead
	}
	if !m.skipSyncDir {
		m.durable, m.unsyncedNames = maps.Clone(m.current), nil
	}
	return nil
}

func (m *memFS) lock(string) (io.Closer, error) {
	if m.locked {
		return nil, errors.New("another process has it open")
	}
	m.locked = true
	return unlock{m}, nil
}

type unlock struct{ m *memFS }

func (u unlock) Close() error { u.m.locked = false; return nil }

func (f *inode) addChange(c change) {
	f.current = c.apply(f.current)
	f.changes = append(f.changes, c)
}

type memFile struct {
	dir   *memFS
	inode *inode
}

func (f *memFile) ReadAt(p []byte, at int64) (int, error) {
	return bytes.NewReader(f.inode.current).ReadAt(p, at)
}

func (f *memFile) WriteAt(p []byte, at int64) (int, error) {
	if f.dir.dead {
		return 0, errDead
	}
	n, err := len(p), error(nil)
	switch {
	case f.dir.countCall():
		n, err = f.dir.rng.IntN(len(p)+1), errDead
	case f.dir.full && f.dir.rng.IntN(4) > 0:
		n, err = f.dir.rng.IntN(len(p)), syscall.ENOSPC
	}
	f.dir.written = true
	if n > 0 {
		f.inode.addChange(change{at, bytes.Clone(p[:n])})
	}
	return n, err
}

func (f *memFile) Truncate(size int64) error {
	if f.dir.countCall() {
		return errDead
	}
	f.inode.addChange(change{at: size})
	return nil
}

func (f *memFile) Sync() error {
	if f.dir.countCall() {
		return errDead
	}
	if f.dir.syncReportsFull {
		return syscall.ENOSPC
	}
	if f.dir.syncFails { // like Linux, mark the pages as clean although they were not written
		f.dir.syncFails = false
		f.inode.changes = nil
		return errIO
	}
	if f.dir.skipSync || f.dir.skipSyncAtOpen && !f.dir.written {
		return nil
	}
	for _, c := range f.inode.changes {
		f.inode.durable = c.apply(f.inode.durable)
	}
	f.inode.changes = nil
	return nil
}

func (f *memFile) Size() (int64, error) { return int64(len(f.inode.current)), nil }
func (f *memFile) Close() error         { return nil }
