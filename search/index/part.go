package index

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"sync/atomic"

	"dongne/search/segment"
)

// part is a segment of the index, and where its bytes are.
type part struct {
	*segment.Segment
	tombstones   *segment.Tombstones
	bytes        int64
	storage      atomic.Pointer[storage]
	busy         bool                  // is being merged, or cannot be; guarded by Index.work
	tombstoneErr atomic.Pointer[error] // why it is not known of all versions whether they died
}

// storage is where the bytes of a segment are read. Files are never closed here: a file closes itself when nothing refers to it any more, which
// is when the last hit that somebody found in it is gone, even if it was merged and deleted long before.
type storage struct {
	io.ReaderAt
	file string // its name; "": in memory
}

// ReadAt is what the Segment reads with.
func (p *part) ReadAt(data []byte, at int64) (int, error) { return p.storage.Load().ReadAt(data, at) }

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

// newPart makes a part in memory of the bytes of a segment.
func newPart(data []byte) *part {
	p, err := openPart(storage{ReaderAt: bytes.NewReader(data)}, int64(len(data)))
	if err != nil {
		panic("index: cannot open a newly built segment: " + err.Error())
	}
	return p
}

// openFile makes a part of a file that is whole, and large.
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
