package cli

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"dongne/full/internal/disk"
	"dongne/full/internal/units"
)

const (
	pollInterval = 250 * time.Millisecond

	// quietTime is how long a file must stay unchanged before its last event counts as complete. An
	// event is a line together with its continuation lines, such as a stack trace.
	quietTime        = time.Second
	maxHoldTime      = 10 * time.Second // how long an incomplete or growing event is held back
	rotatedQuietTime = 5 * time.Second  // a rotated file is complete if it has not changed for this long
	goneQuietTime    = time.Minute      // a deleted file is closed if it has not changed for this long
	errorRetryDelay  = 10 * time.Second // the delay before an unreadable file is tried again
	unfinishedTime   = time.Hour        // how long a writer may take to finish a JSON line

	pruneInterval = time.Hour
	positionTTL   = 30 * 24 * time.Hour // how long the position of a deleted file is retained

	// maxOpenFiles limits the number of files that stay open. An open file can be read to its end
	// even after it is moved or deleted. Files beyond the limit are opened for each read.
	maxOpenFiles = 256
)

// file is one log file, under whatever name it has now.
type file struct {
	path          string
	label         string // the value of the file label, if the file gets a new position
	info          fs.FileInfo
	handle        *os.File // nil if the file is opened for each read
	listed        bool     // an argument of the command selects it
	rotated       bool     // it has moved, or has the name of a rotated file
	gone          bool     // it was deleted or moved elsewhere, and only the handle remains
	needsDecoding bool     // it is compressed or UTF-16

	position   *position // nil until the file is identified
	copyOf     *position // the position of the file that this is a copy of
	superseded bool      // another file has taken over this file's position

	// These durations advance by pollInterval at each poll. They do not advance while the command
	// waits for an unavailable service.
	age      time.Duration // the time since the file was found
	quietFor time.Duration // the time since the file last changed
	heldFor  time.Duration // the time for which unsent text has been held back

	idle      bool // there is nothing to do until the file changes
	lastError string
}

func (f *file) isQuiet() bool { return f.quietFor >= quietTime }

// stat returns the file's current state, or nil if it does not exist.
func (f *file) stat() fs.FileInfo {
	if f.handle == nil {
		return statRegular(f.path)
	}
	info, _ := f.handle.Stat()
	return info
}

// tracker sends the files of a fileSet.
type tracker struct {
	*ingest
	set       *fileSet
	positions *positionStore
	started   time.Time

	files     []*file
	openFiles int
	released  bool        // a position was detached from its file, so a copy may take it over
	replaced  []*position // positions whose files were replaced; see warnAboutLostFiles
}

// trackFiles sends the new lines of the files. With -f, it continues until ctx is canceled.
func (in *ingest) trackFiles(ctx context.Context, set *fileSet) (err error) {
	positions, err := in.openPositions(set)
	if err != nil {
		return err
	}
	t := &tracker{ingest: in, set: set, positions: positions, started: in.Now()}
	defer func() {
		for _, f := range t.files {
			t.closeFile(f)
		}
		if closeErr := positions.close(in.follow); err == nil {
			err = closeErr
		}
	}()
	if in.follow {
		return t.followFiles(ctx)
	}
	if err := t.sendOnce(ctx); err != nil {
		return fmt.Errorf("%w; %s ingested so far. Run the command again to send the rest",
			err, formatLineCount(in.lines.Load()))
	}
	return nil
}

// openPositions locks the positions directory and loads the saved positions. If the directory
// cannot be used and -f or -positions is set, it fails. If neither flag is set, it prints a warning
// instead, and returns a store that saves nothing.
func (in *ingest) openPositions(set *fileSet) (*positionStore, error) {
	s := &positionStore{serviceURL: in.Base, byDir: map[string][]*position{}}
	err := s.lockDir(in.positionsDir, set.String())
	switch {
	case errors.Is(err, disk.ErrLocked):
		return nil, errors.New("another ingest command is already sending these files")
	case err != nil && (in.follow || in.positionsDir != ""):
		return nil, fmt.Errorf("cannot save positions: %w; specify a directory with -positions", err)
	case err != nil:
		in.printf("cannot save positions: %v; a later run may send the same lines again, "+
			"unless you specify a directory with -positions", err)
		return s, nil
	}
	if err := s.load(); err != nil {
		s.close(false)
		return nil, err
	}
	return s, nil
}

func (t *tracker) followFiles(ctx context.Context) error {
	for _, arg := range t.set.missing {
		t.printf("no file matches %q yet; waiting for one", arg)
	}
	for elapsed := time.Duration(0); ; elapsed += pollInterval {
		t.scan()
		err := t.sendFiles(ctx)
		if ctx.Err() != nil {
			return nil
		}
		if err != nil {
			return err
		}
		// Prune once per pruneInterval. The first time is goneQuietTime after the first poll.
		if elapsed%pruneInterval == goneQuietTime {
			t.prunePositions()
		}
		if t.Sleep(ctx, pollInterval) != nil {
			return nil
		}
	}
}

// sendOnce sends the files as they are now. If a file has just changed, sendOnce first waits to see
// whether the file is still being written.
func (t *tracker) sendOnce(ctx context.Context) error {
	t.scan()
	var wait time.Duration
	for _, f := range t.files {
		f.quietFor = quietTime
		// The age is negative if the modification time is in the future, which happens if the file
		// server's clock is ahead. A time slightly in the future counts as a recent change, but the
		// wait is limited to quietTime. A time further in the future says nothing about recent
		// writes, so it causes no wait.
		if age := t.Now().Sub(f.info.ModTime()); age.Abs() < quietTime {
			wait = max(wait, min(quietTime-age, quietTime))
		}
	}
	if wait > 0 {
		if err := t.Sleep(ctx, wait); err != nil {
			return err
		}
		t.scan()
	}
	for _, f := range t.files {
		t.size.Add(f.info.Size())
	}
	if err := t.sendFiles(ctx); err != nil {
		return err
	}
	t.prunePositions()
	return t.reportUnsent()
}

// reportUnsent explains what sendOnce did not send. It fails if a listed file could not be read.
func (t *tracker) reportUnsent() error {
	var failed int64
	for _, f := range t.files {
		switch {
		case !f.listed || f.superseded || f.info.Size() == 0:
		case f.lastError != "":
			failed++
		case f.copyOf != nil:
			t.printf("%s: skipped, because it is a copy of %s", f.path, f.copyOf.File)
		case f.position == nil:
			t.printf("%s: skipped, because it is still being written", f.path)
		case f.position.Done != f.version():
			t.printf("%s:%d: this line is still being written, and is left for the next run",
				f.path, f.position.Line)
		}
	}
	if failed > 0 {
		return fmt.Errorf("cannot read %s", units.Count(failed, "file"))
	}
	return nil
}

// scan updates the list of files and their states, and sorts the list with the oldest file first.
func (t *tracker) scan() {
	var known []string
	for _, p := range t.positions.all() {
		if !p.Replaced {
			known = append(known, p.File)
		}
	}
	byPath := map[string]*file{}
	for _, f := range t.files {
		if !f.gone {
			byPath[f.path] = f
		}
	}
	seen := map[*file]fs.FileInfo{}
	var unknown []foundFile
	for _, found := range t.set.find(known) {
		f := byPath[found.path]
		if f != nil && os.SameFile(f.info, found.info) {
			seen[f] = found.info
		} else if !t.positions.contains(found.path) {
			unknown = append(unknown, found)
		}
	}
	for _, found := range unknown {
		t.addFile(found, seen)
	}
	t.files = slices.DeleteFunc(t.files, func(f *file) bool { return !t.updateFile(f, seen[f]) })
	slices.SortStableFunc(t.files, func(a, b *file) int {
		return a.info.ModTime().Compare(b.info.ModTime())
	})
}

// addFile adds a newly found file to t.files and to seen, unless it is a known file under another
// name. A known file is recognized by its inode, but only if the known file is open or was seen in
// this scan. Otherwise, the known file might have been deleted, and the new file might have reused
// its inode.
func (t *tracker) addFile(found foundFile, seen map[*file]fs.FileInfo) {
	for _, f := range t.files {
		if !os.SameFile(f.info, found.info) {
			continue
		}
		if seen[f] != nil { // another link to a file that was already seen
			return
		}
		if f.handle != nil {
			f.path = found.path
			f.rotated = printablePath(f.path) != f.label
			seen[f] = found.info
			return
		}
	}
	f := &file{path: found.path, info: found.info, listed: found.listed, rotated: found.origin != ""}
	f.label = printablePath(found.path)
	if !found.listed {
		f.label = printablePath(found.origin)
	}
	f.quietFor = -pollInterval // updateFile adds pollInterval for this poll, which makes it 0
	if !f.rotated && t.openFiles < maxOpenFiles {
		// After a failure, withContent tries again and reports the error.
		f.handle, _ = openSameFile(f.path, f.info)
	}
	if f.handle != nil {
		t.openFiles++
	}
	t.files = append(t.files, f)
	seen[f] = found.info
}

// updateFile records a file's new state. info is nil if the scan did not find the file. It returns
// false if the file no longer needs to be tracked.
func (t *tracker) updateFile(f *file, info fs.FileInfo) bool {
	if info == nil && !f.gone {
		// The file has just disappeared. Its writer may still have it open, so wait for more lines.
		f.quietFor, f.idle = 0, false
	}
	f.gone = info == nil
	if f.gone && f.handle != nil && !f.superseded && f.quietFor < goneQuietTime {
		info = f.stat()
	}
	if info == nil {
		t.release(f)
		t.closeFile(f)
		return false
	}
	before := f.version()
	f.info = info
	f.age += pollInterval
	f.quietFor += pollInterval
	if f.version() != before {
		f.quietFor, f.idle = 0, false
		// Rotation can give a closed file's name and inode to a copy of another file. Only sent
		// text can reveal that, so a file without any is identified again.
		if f.rotated && f.handle == nil && f.position != nil && f.position.end() == 0 {
			t.positions.remove(f.position)
			t.release(f)
		}
		// If the file might no longer have the text that was sent, it must be identified again.
		if f.position != nil && (f.needsDecoding || !t.hasSentText(f, f.position)) {
			t.release(f)
		}
	}
	// Retry an unreadable file once per errorRetryDelay.
	if f.lastError != "" && f.quietFor%errorRetryDelay == 0 {
		f.idle = false
	}
	if f.rotated && !f.gone && f.quietFor >= rotatedQuietTime {
		t.closeFile(f)
	}
	return true
}

// warnAboutLostFiles prints a warning for each file that was replaced and cannot be found.
func (t *tracker) warnAboutLostFiles() {
	isUnidentified := func(f *file) bool { return f.position == nil && !f.idle }
	if slices.ContainsFunc(t.files, isUnidentified) {
		return // an unidentified file may turn out to be the missing one
	}
	for _, p := range t.replaced {
		isCopy := func(f *file) bool { return f.copyOf == p }
		if p.holder == nil && !slices.ContainsFunc(t.files, isCopy) {
			t.printf("%s was replaced and the previous file cannot be found or read, "+
				"so its last lines may be missing", p.File)
		}
	}
	t.replaced = nil
}

// sendFiles sends the new lines of each file. It fails only if it cannot send lines or save a
// position.
func (t *tracker) sendFiles(ctx context.Context) error {
	released := t.released
	t.released = false
	for _, f := range t.files {
		before := t.bytes.Load()
		mayTakeOver := released && f.position == nil
		if !f.superseded && (!f.idle || mayTakeOver) {
			err := t.withContent(f, func(text content) error { return t.sendFile(ctx, f, text) })
			_, isReadError := errors.AsType[readError](err)
			if err != nil && !isReadError {
				return err
			}
			t.recordError(f, err)
		}
		// Reduce the progress bar's total by the bytes of this file that did not have to be sent.
		t.size.Add(t.bytes.Load() - before - f.info.Size())
		if f.position != nil && f.position.dirty && f.isQuiet() {
			if err := f.position.save(t.follow); err != nil {
				return err
			}
		}
	}
	t.warnAboutLostFiles()
	return nil
}

func (t *tracker) sendFile(ctx context.Context, f *file, text content) error {
	if f.position == nil {
		if err := t.identify(f, text); err != nil || f.position == nil {
			return err
		}
	}
	p := f.position
	if p.Done == f.version() {
		f.idle = true
		return nil
	}
	u := upload{ingest: t.ingest, name: f.path, text: text, position: p, flush: t.chooseFlushMode(f)}
	p.Modified = f.info.ModTime()
	before := p.Sent
	if err := u.run(ctx); err != nil {
		return err
	}
	f.heldFor += pollInterval
	if p.Sent > before || !u.unsent {
		f.heldFor = 0
	}
	if !u.unsent {
		p.Done, p.dirty = f.version(), true
	}
	waitedEnough := f.heldFor > maxHoldTime && f.quietFor >= rotatedQuietTime
	f.idle = !u.unsent || waitedEnough
	return nil
}

// chooseFlushMode decides how much of the end of a file is complete and can be sent.
func (t *tracker) chooseFlushMode(f *file) flushMode {
	switch {
	case (f.rotated || f.gone || f.needsDecoding) && f.quietFor >= rotatedQuietTime:
		return flushAll
	case f.heldFor >= maxHoldTime:
		return flushOverdue
	case !f.isQuiet():
		return flushEvents
	case t.follow:
		return flushLines
	case !f.rotated && t.Now().Sub(f.info.ModTime()) < unfinishedTime:
		return flushFinished
	}
	return flushAll
}

// withContent calls fn with the text that a file had at the last scan, and returns fn's error. It
// returns a readError if the file cannot be opened.
func (t *tracker) withContent(f *file, fn func(content) error) error {
	handle := f.handle
	if handle == nil {
		var err error
		handle, err = openSameFile(f.path, f.info)
		if err != nil {
			return readError{err}
		}
		defer handle.Close()
		// A new file can have reused the inode since the scan. The size from the scan may then be
		// in the middle of a line, so the end of the text must not count as complete.
		if info, err := handle.Stat(); err != nil || info.Size() != f.info.Size() {
			f.quietFor = 0
		}
	}
	text, err := openContent(handle, f.info.Size(), t.encoding)
	_, f.needsDecoding = text.(*streamContent)
	if err != nil {
		return readError{err}
	}
	return fn(text)
}

// openSameFile opens a path, and returns errChanged if it is no longer the file that info describes.
func openSameFile(path string, info fs.FileInfo) (*os.File, error) {
	handle, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, errChanged
	}
	if err != nil {
		return nil, err
	}
	opened, err := handle.Stat()
	if err != nil || !os.SameFile(opened, info) {
		handle.Close()
		return nil, errChanged
	}
	return handle, nil
}

func (t *tracker) closeFile(f *file) {
	if f.handle != nil {
		f.handle.Close()
		f.handle = nil
		t.openFiles--
	}
}

// recordError prints an error from reading a file, unless it is the same as the file's previous
// error.
func (t *tracker) recordError(f *file, err error) {
	if errors.Is(err, errChanged) && t.follow { // this is normal during rotation
		t.release(f)
		f.idle = false
		return
	}
	if err == nil {
		if f.idle {
			f.lastError = ""
		}
		return
	}
	if cause, ok := errors.AsType[*fs.PathError](err); ok {
		err = cause.Err
	}
	if err.Error() != f.lastError {
		t.printf("cannot read %s: %v", f.path, err)
	}
	f.lastError, f.idle = err.Error(), true
}

// prunePositions removes the old positions of files that no longer exist.
func (t *tracker) prunePositions() {
	used := map[*position]bool{}
	// Each of these directories has a file that is not identified yet. Any position in the
	// directory might belong to that file.
	uncertainDirs := map[string]bool{}
	for _, f := range t.files {
		used[f.position], used[f.copyOf] = true, true
		if f.lastError != "" || f.position == nil && f.needsDecoding && !f.idle {
			uncertainDirs[filepath.Dir(f.path)] = true
		}
	}
	for _, p := range t.positions.all() {
		if used[p] {
			p.lastSeen = t.Now()
		}
		if t.Now().Sub(p.lastSeen) < positionTTL || uncertainDirs[filepath.Dir(p.File)] {
			continue
		}
		// If a file still exists at the path but is outside the set, its position belongs to
		// another ingest command, so keep the position.
		_, err := os.Stat(p.File)
		if t.set.includes(p.File) || errors.Is(err, fs.ErrNotExist) {
			t.positions.remove(p)
		}
	}
}
