package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"syscall"
	"time"

	"dongne/internal/sharedlog/filelog"
)

const (
	lockName                  = "LOCK"         // of a folder; says who uses it now
	cacheTag                  = "CACHEDIR.TAG" // marks a folder that backups leave out: https://bford.info/cachedir/
	lostFound                 = "lost+found"   // belongs to the file system at a mount point; only root can read it
	maxDepth                  = 32             // below each other: a link may lead back
	maxListings               = 10_000         // for a moment
	partialRecordTimeout      = time.Second    // that a record may take to be written
	partialRecordPollInterval = time.Millisecond
)

// segmentName is what package filelog calls a segment.
var segmentName = regexp.MustCompile(`^\d{20}\.log$`)

// firstSegment is the name of the segment that has slot 1.
const firstSegment = "00000000000000000001.log"

// capturedFile is a file as it was at one moment. It is open, so that it can be read even when its name was given to another, or deleted.
type capturedFile struct {
	name          string // with slashes, below the folder; a folder's own ends with one
	info          fs.FileInfo
	file          *os.File          // nil: a folder
	tail          *filelog.Follower // of a log's last segment; of others nil
	size          int64             // that it had in that moment
	partialRecord bool              // what follows them is no record, or not yet
	omit          bool              // it is left out of the archive
}

// content returns the bytes that the file had in that moment.
func (captured *capturedFile) content() *io.SectionReader {
	return io.NewSectionReader(captured.file, 0, captured.size)
}

func (captured *capturedFile) close() error {
	if captured.file == nil {
		return nil
	}
	return captured.file.Close()
}

// capture is what there is below root.
type capture struct {
	root  string
	skip  func(name string) bool // folders
	files []*capturedFile        // in the order of their names
}

// Close closes all files.
func (f *capture) Close() {
	for _, captured := range f.files {
		captured.close() // nothing was written
	}
	f.files = nil
}

// captureFiles opens the files below root as they are at one moment: one in which no log grew, between two looks at which the same files were
// there.
func captureFiles(ctx context.Context, root string, skip func(name string) bool) (*capture, error) {
	f := &capture{root: root, skip: skip}
	err := f.findConsistentView(ctx)
	if err != nil {
		f.Close()
		return nil, err
	}
	return f, nil
}

func (f *capture) findConsistentView(ctx context.Context) error {
	for range maxListings {
		unchanged, err := f.relist()
		if err != nil {
			return err
		}
		if unchanged {
			return f.checkPartialRecords(ctx)
		}
		if err := f.collectLogEnds(ctx); err != nil {
			return err
		}
	}
	return fmt.Errorf("%s: files are being created and deleted too quickly for a consistent copy; "+
		"try again when the load is lower", f.root)
}

// collectLogEnds reads where the logs end until no end moves from one reading to the next: between the two, all were there at once.
func (f *capture) collectLogEnds(ctx context.Context) error {
	for moved := true; moved; {
		if err := ctx.Err(); err != nil {
			return err
		}
		moved = false
		for _, captured := range f.files {
			if captured.tail == nil {
				continue
			}
			end, settled, err := captured.tail.End()
			if err != nil {
				return fmt.Errorf("%s: %w", captured.file.Name(), err)
			}
			moved = moved || end != captured.size
			captured.size, captured.partialRecord = end, !settled
		}
	}
	return nil
}

// checkPartialRecords makes sure that what followed the end of a log in that moment was a record that was being written, or one that a process left
// when it ended, and no damage that would hide what comes after.
func (f *capture) checkPartialRecords(ctx context.Context) error {
	for _, captured := range f.files {
		for start := time.Now(); captured.partialRecord; {
			end, settled, err := captured.tail.End()
			if err == nil && end == captured.size && !settled {
				if time.Since(start) < partialRecordTimeout {
					time.Sleep(partialRecordPollInterval)
					continue
				}
				err = captured.tail.Check()
			}
			if err = errors.Join(err, ctx.Err()); err != nil {
				return err
			}
			captured.partialRecord = false
		}
	}
	return nil
}

// relist opens what is there now, and says whether that is what was there the last time.
func (f *capture) relist() (unchanged bool, err error) {
	l := listing{capture: f, previous: map[string]*capturedFile{}, unchanged: true}
	for _, captured := range f.files {
		l.previous[captured.name] = captured
	}
	f.files = nil
	err = l.addDir("", nil, 0)
	for _, captured := range l.previous {
		captured.close()
	}
	return l.unchanged && len(l.previous) == 0, err
}

// listing is one that is under way.
type listing struct {
	*capture
	previous  map[string]*capturedFile // what was there, and was not found yet
	unchanged bool                     // so far
}

// addDir adds a folder, with what is in it. about is nil of the first, which is not a part of itself.
func (l *listing) addDir(relativeDir string, dirInfo fs.FileInfo, depth int) error {
	dir := filepath.Join(l.root, filepath.FromSlash(relativeDir))
	entries, err := os.ReadDir(dir) // sorted
	if err != nil {
		return err
	}
	if depth > maxDepth {
		return fmt.Errorf("%s: directories are nested more than %d deep; check for a symbolic link loop",
			dir, maxDepth)
	}
	lastSegment := "" // segment
	for _, e := range entries {
		if e.Name() == cacheTag {
			return nil
		}
		if segmentName.MatchString(e.Name()) {
			lastSegment = e.Name()
		}
	}
	if dirInfo != nil && !l.reuse(relativeDir+"/", dirInfo, false) {
		l.files = append(l.files, &capturedFile{name: relativeDir + "/", info: dirInfo})
	}
	for _, e := range entries {
		name := path.Join(relativeDir, e.Name())
		info, err := os.Stat(filepath.Join(dir, e.Name())) // links are followed: a folder may be on another disk
		switch {
		case err != nil:
		case info.IsDir() && e.Name() != lostFound && !l.skip(name):
			err = l.addDir(name, info, depth+1)
		case info.Mode().IsRegular() && e.Name() != lockName && !l.reuse(name, info, e.Name() == lastSegment):
			err = l.open(name, e.Name() == lastSegment)
		}
		if errors.Is(err, fs.ErrNotExist) { // deleted by now, or a link to nothing
			continue
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// reuse adds a file that was there the last time and is as it was.
func (l *listing) reuse(name string, info fs.FileInfo, isLastSegment bool) bool {
	captured := l.previous[name]
	if captured == nil || !os.SameFile(captured.info, info) || isLastSegment != (captured.tail != nil) || captured.file != nil && !isLastSegment && captured.size != info.Size() {
		l.unchanged = false
		return false
	}
	delete(l.previous, name)
	l.files = append(l.files, captured)
	return true
}

// open adds a file that is new.
func (l *listing) open(name string, isLastSegment bool) error {
	file, err := os.Open(filepath.Join(l.root, filepath.FromSlash(name)))
	if errors.Is(err, syscall.EMFILE) {
		return fmt.Errorf("a backup must open all files at the same time; raise ulimit -n: %w", err)
	}
	if err != nil {
		return err
	}
	captured := &capturedFile{name: name, file: file}
	l.files = append(l.files, captured) // which closes it
	if captured.info, err = file.Stat(); err != nil {
		return err
	}
	if captured.size = captured.info.Size(); isLastSegment {
		captured.size = -1 // it was not read yet
		captured.tail, err = filelog.Follow(file)
	}
	return err
}
