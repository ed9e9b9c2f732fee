package index

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"sync/atomic"

	"dongne/full/search/segment"
)

// A part is a segment of the index, with its tombstones and its storage.
type part struct {
	*segment.Segment
	tombstones *segment.Tombstones
	bytes      int64
	storage    atomic.Pointer[storage]
	// busy is set while the part is being merged, and forever if it is too damaged to be merged. It
	// is guarded by Index.partsMu.
	busy         bool
	mustRewrite  bool                  // set by Index.Erase; guarded by Index.partsMu
	tombstoneErr atomic.Pointer[error] // if set, a read failed and some tombstones may be missing
}

// A storage is the file or the memory that holds a segment. The index never closes these files,
// because a search result might still read from one long after its segment was merged and deleted.
// The garbage collector closes a file once nothing refers to it.
type storage struct {
	io.ReaderAt
	file string // the file's name, or "" if the segment is in memory
}

// ReadAt reads from the part's current storage. The embedded Segment reads all of its data through
// this method, so that a checkpoint can move the data from memory to a file.
func (p *part) ReadAt(data []byte, at int64) (int, error) { return p.storage.Load().ReadAt(data, at) }

// countDeleted returns the number of versions that were deleted at or before the given position.
func (p *part) countDeleted(upTo uint64) (count int) {
	for _, deletedAt := range p.tombstones.All {
		if deletedAt <= upTo {
			count++
		}
	}
	return count
}

func openPart(from storage, size int64) (*part, error) {
	p := &part{bytes: size}
	p.storage.Store(&from)
	s, err := segment.Open(p, size)
	if err != nil {
		return nil, err
	}
	p.Segment, p.tombstones = s, segment.NewTombstones(s)
	return p, nil
}

// newPart returns an in-memory part for a newly encoded segment.
func newPart(data []byte) *part {
	p, err := openPart(storage{ReaderAt: bytes.NewReader(data)}, int64(len(data)))
	if err != nil {
		panic("index: cannot open a newly built segment: " + err.Error())
	}
	return p
}

// openFile returns a part for a large, newly merged segment file, and prepares it for searches.
func openFile(f *os.File) (*part, error) {
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	p, err := openPart(*fileStorage(f), info.Size())
	if err == nil {
		p.Prepare()
	}
	return p, err
}

func fileStorage(f *os.File) *storage { return &storage{f, filepath.Base(f.Name())} }
