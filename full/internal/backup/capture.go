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

	"dongne/full/internal/sharedlog/filelog"
)

const (
	// lockName is the name of a directory's lock file, which is not backed up.
	lockName = "LOCK"
	// cacheTag is the name of a file that marks its directory as a cache, which backups leave out.
	// See https://bford.info/cachedir/.
	cacheTag = "CACHEDIR.TAG"
	// lostFound is a directory that the file system keeps at a mount point. Only root can read it.
	lostFound = "lost+found"

	maxDepth    = 32     // limits nested directories, in case symbolic links form a loop
	maxListings = 10_000 // limits the attempts to find a consistent view
)

// segmentName matches the names of package filelog's segments.
var segmentName = regexp.MustCompile(`^\d{20}\.log$`)

// firstSegment is the name of the segment that has slot 1.
const firstSegment = "00000000000000000001.log"

// A capturedFile is a file as it was at the instant of the backup. It is open, so it can be read
// even after it is replaced or deleted.
type capturedFile struct {
	name string // relative to the root, with slashes; a directory's name ends with a slash
	info fs.FileInfo
	file *os.File          // nil for a directory
	tail *filelog.Follower // nil unless the file is the last segment of a log
	size int64             // at the instant of the backup
	omit bool              // it is left out of the archive
}

// content returns the bytes that the file had at the instant of the backup.
func (f *capturedFile) content() *io.SectionReader {
	return io.NewSectionReader(f.file, 0, f.size)
}

func (f *capturedFile) close() error {
	if f.file == nil {
		return nil
	}
	return f.file.Close()
}

// A capture is a consistent view of all files under root.
type capture struct {
	root  string
	skip  func(name string) bool // selects directories to leave out
	files []*capturedFile        // sorted by name
}

// Close closes all files.
func (c *capture) Close() {
	for _, captured := range c.files {
		captured.close() // the files were only read, so an error does not matter
	}
	c.files = nil
}

// captureFiles opens the files under root as they were at one instant. It looks for an instant at
// which no log was growing, and accepts that instant if the directory listings before and after it
// show the same files.
func captureFiles(ctx context.Context, root string, skip func(name string) bool) (*capture, error) {
	c := &capture{root: root, skip: skip}
	err := c.findConsistentView(ctx)
	if err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

// findConsistentView alternates between listing the files and reading the ends of the logs, until a
// listing is the same as the previous one.
func (c *capture) findConsistentView(ctx context.Context) error {
	for range maxListings {
		unchanged, err := c.relist()
		if err != nil {
			return err
		}
		if unchanged {
			return c.checkLogEnds(ctx)
		}
		if err := c.collectLogEnds(ctx); err != nil {
			return err
		}
	}
	return fmt.Errorf("%s: files are being created and deleted too quickly for a consistent copy; "+
		"try again when the load is lower", c.root)
}

// collectLogEnds reads the end positions of all logs until two consecutive passes agree. No log
// grew between those two passes, so there was an instant at which all logs had exactly these end
// positions.
func (c *capture) collectLogEnds(ctx context.Context) error {
	for grew := true; grew; {
		if err := ctx.Err(); err != nil {
			return err
		}
		grew = false
		for _, captured := range c.files {
			if captured.tail == nil {
				continue
			}
			end, _, err := captured.tail.End()
			if err != nil {
				return fmt.Errorf("%s: %w", captured.file.Name(), err)
			}
			grew = grew || end != captured.size
			captured.size = end
		}
	}
	return nil
}

// checkLogEnds fails if the end of a log is really corruption that hides later records. Any other
// bytes after the end are harmless. They are a record that is still being written, or a torn record
// from a crash.
func (c *capture) checkLogEnds(ctx context.Context) error {
	for _, captured := range c.files {
		if captured.tail == nil {
			continue
		}
		if err := errors.Join(captured.tail.Check(), ctx.Err()); err != nil {
			return err
		}
	}
	return nil
}

// relist lists and opens the current files, and reports whether they are the same as in the
// previous listing.
func (c *capture) relist() (unchanged bool, err error) {
	l := listing{capture: c, previous: map[string]*capturedFile{}, unchanged: true}
	for _, captured := range c.files {
		l.previous[captured.name] = captured
	}
	c.files = nil
	err = l.addDir("", nil, 0)
	// Close the files that have been deleted or have changed.
	for _, captured := range l.previous {
		captured.close()
	}
	return l.unchanged && len(l.previous) == 0, err
}

// A listing is one walk of the directory tree.
type listing struct {
	*capture
	previous  map[string]*capturedFile // files of the previous listing that this one has not found yet
	unchanged bool                     // no difference has been found so far
}

// addDir adds a directory and its contents. dirInfo is nil for the root, which gets no entry of its
// own.
func (l *listing) addDir(relativeDir string, dirInfo fs.FileInfo, depth int) error {
	dir := filepath.Join(l.root, filepath.FromSlash(relativeDir))
	entries, err := readDataDir(dir, depth)
	if err != nil {
		return err
	}
	lastSegment := ""
	for _, e := range entries {
		if e.Name() == cacheTag {
			return nil
		}
		if segmentName.MatchString(e.Name()) {
			lastSegment = e.Name()
		}
	}
	if dirInfo != nil {
		reused := l.reuse(relativeDir+"/", dirInfo, false) // a directory is not a last segment
		if !reused {
			l.files = append(l.files, &capturedFile{name: relativeDir + "/", info: dirInfo})
		}
	}
	for _, e := range entries {
		name := path.Join(relativeDir, e.Name())
		// Follow symbolic links, because a directory might be linked to another disk.
		info, err := os.Stat(filepath.Join(dir, e.Name()))
		switch {
		case errors.Is(err, fs.ErrNotExist) && e.Type() == fs.ModeSymlink && !l.skip(name):
			return fmt.Errorf("%s links to a missing file or directory; mount its disk, or remove the link",
				filepath.Join(dir, e.Name()))
		case err != nil: // handled below
		case info.IsDir() && e.Name() != lostFound && !l.skip(name):
			err = l.addDir(name, info, depth+1)
		case info.Mode().IsRegular() && e.Name() != lockName && !damagedName.MatchString(e.Name()):
			isLastSegment := e.Name() == lastSegment
			reused := l.reuse(name, info, isLastSegment)
			if !reused {
				err = l.open(name, isLastSegment)
			}
		}
		if errors.Is(err, fs.ErrNotExist) { // deleted in the meantime
			// The listing may lack the file's replacement, such as a newer snapshot.
			l.unchanged = l.unchanged && !e.Type().IsRegular()
			continue
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// readDataDir returns the sorted entries of a directory that is depth levels under DATA_DIR.
func readDataDir(dir string, depth int) ([]os.DirEntry, error) {
	if depth > maxDepth {
		return nil, fmt.Errorf("%s: directories are nested more than %d deep; check for a symbolic link loop",
			dir, maxDepth)
	}
	return os.ReadDir(dir)
}

// reuse copies a file from the previous listing to this one if the file is unchanged, and reports
// whether it did. The last segment of a log counts as unchanged even if it has grown.
func (l *listing) reuse(name string, info fs.FileInfo, isLastSegment bool) bool {
	captured := l.previous[name]
	unchanged := captured != nil && os.SameFile(captured.info, info) &&
		isLastSegment == (captured.tail != nil) && // it has not become or stopped being the last segment
		(captured.file == nil || isLastSegment || captured.size == info.Size())
	if !unchanged {
		l.unchanged = false
		return false
	}
	delete(l.previous, name)
	l.files = append(l.files, captured)
	return true
}

// open opens and adds a file that is new or has changed.
func (l *listing) open(name string, isLastSegment bool) error {
	file, err := os.Open(filepath.Join(l.root, filepath.FromSlash(name)))
	if errors.Is(err, syscall.EMFILE) {
		return fmt.Errorf("a backup must open all files at the same time; raise ulimit -n: %w", err)
	}
	if err != nil {
		return err
	}
	captured := &capturedFile{name: name, file: file}
	l.files = append(l.files, captured) // so that Close closes it
	if captured.info, err = file.Stat(); err != nil {
		return err
	}
	captured.size = captured.info.Size()
	if isLastSegment {
		captured.size = -1 // collectLogEnds sets it
		captured.tail, err = filelog.Follow(file)
	}
	return err
}
