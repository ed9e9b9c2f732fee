package history

import (
	"fmt"
	"io"
	"slices"

	"dongne/full/internal/wire"
)

// A File describes a saved table, blob list or run.
type File struct {
	Part     string // the name of the table, blob list or index
	Run      uint64 // the number of the run; 0 for a table or blob list
	RowBytes int    // the size of a row without its checksum; 0 for a blob list

	Rows, Groups, Buckets int // set only for a run

	Content []byte
}

// Name returns the file's name.
func (f File) Name() string {
	if f.Run == 0 {
		return f.Part
	}
	return fmt.Sprintf("%s.%d", f.Part, f.Run)
}

// Verify reads the entire file, which belongs to the store with the given salt. Like any other read,
// it panics with a *DamageError if the file is damaged.
func (f File) Verify(salt uint32) {
	r := newRun(f, salt)
	for number := range f.Buckets {
		r.bucket(number)
	}
	for offset := f.Buckets * bucketBytes; offset < len(f.Content); {
		if f.RowBytes == 0 {
			_, offset = r.readBlob(f.Content, offset)
			continue
		}
		r.read(f.Content, offset, f.RowBytes)
		offset += f.RowBytes + wire.ChecksumBytes
	}
}

// Load returns a store that consists of the given files, which [Flush.Files] must have listed. The
// salt is mixed into every checksum. Choose a random salt for a new store, and pass the same salt
// whenever you load that store again.
func Load(salt uint32, files []File) *Store {
	s := &Store{salt: salt, undeclaredFiles: slices.Clone(files)}
	for _, f := range files {
		s.lastRunNumber = max(s.lastRunNumber, f.Run)
	}
	return s
}

// takeFiles removes the files of the given part from s.undeclaredFiles, and returns them.
func (s *Store) takeFiles(part string) []File {
	var taken, others []File
	for _, f := range s.undeclaredFiles {
		if f.Part == part {
			taken = append(taken, f)
		} else {
			others = append(others, f)
		}
	}
	s.undeclaredFiles = others
	return taken
}

// UnsavedBytes estimates the memory that is used by data that is not in a file yet.
func (s *Store) UnsavedBytes() int {
	total := 0
	for _, st := range s.streams {
		total += len(st.unsaved)
	}
	for _, x := range s.indexes {
		for _, b := range x.buffers {
			total += b.memoryBytes()
		}
	}
	return total
}

// A Disk stores files.
type Disk interface {
	// Write creates or opens a file and calls fill, which returns the file's new size. It then makes
	// the file durable and returns its content.
	Write(name string, fill func(io.WriterAt) (int, error)) ([]byte, error)
}

// A Flush saves the data that a store had at one moment. Call [Store.Freeze] and [Flush.Commit]
// with the store locked for writing, and [Flush.Write] between them without the lock. Only one
// Flush may be in progress. If Write fails, discard the Flush. The next Flush then includes the
// unsaved data.
type Flush struct {
	streams []streamFlush
	indexes []indexFlush
}

type streamFlush struct {
	stream  *stream
	saved   []byte // the file's content, which Flush.Write updates
	unsaved []byte
}

type indexFlush struct {
	index   *Index
	oldRuns []*run
	buffers []*buffer
	newRuns []*run // one for each buffer
}

// Freeze starts a Flush of everything that the store has now.
func (s *Store) Freeze() *Flush {
	f := &Flush{}
	for _, st := range s.streams {
		st.frozenSize = st.size()
		f.streams = append(f.streams, streamFlush{stream: st, saved: st.saved, unsaved: st.unsaved})
	}
	for _, x := range s.indexes {
		x.freezeBuffer()
		part := indexFlush{
			index:   x,
			oldRuns: slices.Clone(x.runs),
			buffers: slices.Clone(x.buffers[:len(x.buffers)-1]),
		}
		for _, b := range part.buffers {
			part.newRuns = append(part.newRuns, s.planRun(x, len(b.groups)))
		}
		f.indexes = append(f.indexes, part)
	}
	return f
}

// planRun returns a new, empty run of the index, with enough buckets for the given number of
// groups.
func (s *Store) planRun(x *Index, groups int) *run {
	s.lastRunNumber++
	return newRun(File{
		Part:     x.name,
		Run:      s.lastRunNumber,
		RowBytes: keyBytes + x.valueBytes,
		Buckets:  1 + groups/groupsPerBucket,
	}, s.salt)
}

// write creates the file of a run that planRun has returned. It calls addEntries to add the entries
// to the run's writer.
func (r *run) write(disk Disk, addEntries func(*runWriter)) error {
	var err error
	r.Content, err = disk.Write(r.Name(), func(file io.WriterAt) (int, error) {
		w := newRunWriter(r, file)
		addEntries(w)
		return w.finish()
	})
	return err
}

// Write appends to the files of the tables and blob lists, and writes new runs for the indexes.
func (f *Flush) Write(disk Disk) error {
	for i := range f.streams {
		part := &f.streams[i]
		if len(part.unsaved) == 0 {
			continue
		}
		content, err := disk.Write(part.stream.file, func(file io.WriterAt) (int, error) {
			_, err := file.WriteAt(part.unsaved, int64(len(part.saved)))
			return len(part.saved) + len(part.unsaved), err
		})
		if err != nil {
			return err
		}
		part.saved = content
	}
	for _, part := range f.indexes {
		for i, r := range part.newRuns {
			if err := r.write(disk, part.buffers[i].writeTo); err != nil {
				return err
			}
		}
	}
	return nil
}

// Files lists the files that hold the data that the store had at the time of Freeze, including the
// files that Write has created. Call it after Write. A Merge might have replaced some runs since
// Freeze, so the Content of a file might no longer be readable. Use only the length of Content.
func (f *Flush) Files() []File {
	var files []File
	for _, part := range f.streams {
		if len(part.saved) > 0 {
			st := part.stream
			files = append(files, File{Part: st.file, RowBytes: st.rowBytes, Content: part.saved})
		}
	}
	for _, part := range f.indexes {
		for _, r := range slices.Concat(part.oldRuns, part.newRuns) {
			files = append(files, r.File)
		}
	}
	return files
}

// Commit switches the store to the files that Write has written. The memory that held the data of
// those files is reused for new data.
func (f *Flush) Commit() {
	for _, part := range f.streams {
		st := part.stream
		st.unsaved = append(st.unsaved[:0], st.unsaved[len(part.unsaved):]...)
		st.saved = part.saved
	}
	for _, part := range f.indexes {
		x := part.index
		x.runs = append(x.runs, part.newRuns...)
		x.dropBuffers(len(part.buffers))
	}
}

// A Merge replaces two adjacent runs of an index with one. It has the same steps and locking rules as
// a Flush. One Merge and one Flush may be in progress at the same time.
type Merge struct {
	index                *Index
	older, newer, merged *run
}

// PlanMerge returns the smallest merge that is due, or nil if none is due. Two adjacent runs are
// due for a merge if the older one has fewer than twice as many rows as the newer one.
func (s *Store) PlanMerge() *Merge {
	var best *Merge
	for _, x := range s.indexes {
		for i := 1; i < len(x.runs); i++ {
			m := &Merge{index: x, older: x.runs[i-1], newer: x.runs[i]}
			isDue := m.older.Rows < 2*m.newer.Rows
			if isDue && (best == nil || m.rows() < best.rows()) {
				best = m
			}
		}
	}
	if best != nil {
		best.merged = s.planRun(best.index, best.older.Groups+best.newer.Groups)
	}
	return best
}

func (m *Merge) rows() int { return m.older.Rows + m.newer.Rows }

// Write writes the merged run. It panics with a *DamageError if one of the two runs is damaged.
func (m *Merge) Write(disk Disk) error {
	return m.merged.write(disk, func(w *runWriter) { mergeRuns(w, m.older, m.newer) })
}

// Inputs returns the names of the two files that the merge reads and replaces.
func (m *Merge) Inputs() []string { return []string{m.older.Name(), m.newer.Name()} }

// InputBytes returns the total size of the two files that the merge reads.
func (m *Merge) InputBytes() int { return len(m.older.Content) + len(m.newer.Content) }

// Commit makes the index use the merged run.
func (m *Merge) Commit() {
	i := slices.Index(m.index.runs, m.older)
	m.index.runs = slices.Replace(m.index.runs, i, i+2, m.merged)
}
