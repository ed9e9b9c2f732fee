package archive

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"hash"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"dongne/full/internal/wait"
)

// MaxUploadBytes is the size limit of an upload.
const MaxUploadBytes = 1 << 30

// Add saves a file, and queues a run that builds a dataset from it. Once Add returns, the file is
// on disk, and the run will finish even if the process restarts.
//
// Add returns ErrUpload if the file is truncated, or does not match the size or the digest in o. It
// returns ErrTooLarge if the file exceeds MaxUploadBytes, ErrBusy if too many runs are queued, and
// ErrDiskFull if the disk is full.
func (a *Archive) Add(file io.Reader, o Options) (Run, error) {
	r, err := a.add(file, o)
	if err != nil {
		return Run{}, fmt.Errorf("archive: upload: %w", err)
	}
	return r, nil
}

func (a *Archive) add(file io.Reader, o Options) (Run, error) {
	now := a.Now()
	if _, err := time.Parse(time.DateOnly, o.ValidFrom); err != nil && o.ValidFrom != "" {
		return Run{}, fmt.Errorf("%q: %w", o.ValidFrom, ErrInvalidDate)
	}
	id, err := a.reserveRunID()
	if err != nil {
		return Run{}, err
	}
	defer func() {
		a.mu.Lock()
		a.activeUploads--
		a.mu.Unlock()
	}()
	u := &uploadReader{from: file, declared: o, sum: sha256.New()}
	if err := writeFile(a.uploadPath(id), u, nil); err != nil {
		return Run{}, err
	}
	o.Bytes, o.SHA256 = u.bytes, u.digest()
	r := Run{ID: id, State: Running, Stage: "waiting", StartedAt: now, Options: o}
	last := a.lastScheduledRun()
	isSameInput := last.Options.SHA256 == o.SHA256 && last.Options.Charset == o.Charset
	alreadyBuilt := isSameInput && (last.State == Done || last.State == Refused)
	if o.Scheduled && alreadyBuilt {
		r.State, r.Stage, r.EndedAt = Done, "", now
		r.Unchanged, r.Version = true, last.Version
	}
	err = a.recordRun(r)
	if err != nil || r.State != Running {
		os.Remove(a.uploadPath(id)) // if this fails, the next start removes it
	}
	return r, err
}

func (a *Archive) uploadPath(id string) string { return filepath.Join(a.Dir, uploadsDir, id) }

// reserveRunID returns the ID for a new run, and increments a.activeUploads. It returns ErrBusy if
// too many runs and uploads are pending.
func (a *Archive) reserveRunID() (id string, err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	pending := a.activeUploads
	for _, r := range a.runs {
		if r.State == Running {
			pending++
		}
	}
	if pending >= maxPendingRuns {
		return "", ErrBusy
	}
	a.activeUploads++
	a.lastRunID++
	return strconv.Itoa(a.lastRunID), nil
}

// recordRun adds a run to the list, saves the list, and wakes processRuns. If saving fails, the run
// is removed again.
func (a *Archive) recordRun(r Run) error {
	a.mu.Lock()
	a.runs = slices.Insert(a.runs, 0, &r)
	a.mu.Unlock()
	if err := a.saveRuns(); err != nil {
		a.mu.Lock()
		a.runs = slices.DeleteFunc(a.runs, func(other *Run) bool { return other == &r })
		a.mu.Unlock()
		return err
	}
	wait.Wake(a.wake)
	return nil
}

// An uploadReader hashes an upload while it is read. If the upload's size or digest differs from
// what the client declared, the reader returns ErrUpload instead of io.EOF.
type uploadReader struct {
	from     io.Reader
	declared Options
	bytes    int64
	sum      hash.Hash
}

func (u *uploadReader) digest() string { return hex.EncodeToString(u.sum.Sum(nil)) }

func (u *uploadReader) Read(p []byte) (int, error) {
	n, err := u.from.Read(p)
	u.sum.Write(p[:n])
	u.bytes += int64(n)
	switch {
	case u.bytes > MaxUploadBytes:
		return n, fmt.Errorf("%w: more than %d bytes", ErrTooLarge, MaxUploadBytes)
	case err == io.EOF:
		return n, cmp.Or(u.verify(), err)
	case err != nil:
		return n, fmt.Errorf("%w: after %d bytes: %w", ErrUpload, u.bytes, err)
	}
	return n, nil
}

func (u *uploadReader) verify() error {
	switch {
	case u.bytes == 0:
		return fmt.Errorf("%w: it is empty", ErrUpload)
	case u.declared.Bytes > 0 && u.declared.Bytes != u.bytes:
		return fmt.Errorf("%w: received %d of %d bytes", ErrUpload, u.bytes, u.declared.Bytes)
	case u.declared.SHA256 != "" && !strings.EqualFold(u.declared.SHA256, u.digest()):
		return fmt.Errorf("%w: its SHA-256 is %s, which does not match the digest", ErrUpload, u.digest())
	}
	return nil
}
