package bucket

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"dongne/full/internal/disk"
)

const (
	lockName     = ".lock" // locked while Put checks its condition and renames the file
	tempDirName  = ".new"  // holds the files that are being written
	maxOpenFiles = 128     // size of the cache of open files
)

// directory is a Bucket that stores each object in a file with the same name. Put writes and syncs
// a temporary file. It then checks the precondition and renames the file while it holds a lock that
// all processes share, so those two steps are atomic.
//
// An object's tag consists of the file's size and modification time. Put always increases the
// modification time, so the tag changes with every write.
type directory struct {
	path string

	mu    sync.Mutex
	files map[string]openFile // the cached files by object name; guarded by mu
}

// openFile is a cached file and its FileInfo. The file's content never changes, but a later Put
// might have given its name to a newer file.
type openFile struct {
	file *os.File
	info fs.FileInfo
}

func openDirectory(path string) (*directory, error) {
	path, err := filepath.Abs(path)
	if err != nil {
		return nil, err
	}
	d := &directory{path: path, files: map[string]openFile{}}
	if err := disk.MkdirAll(filepath.Join(path, tempDirName), 0o700); err != nil {
		return nil, fmt.Errorf("bucket: %w", err)
	}
	return d, d.removeAbandonedFiles()
}

// removeAbandonedFiles deletes the temporary files of crashed processes. A running writer holds a
// lock on its file, so a file that can be locked is abandoned.
func (d *directory) removeAbandonedFiles() error {
	paths, err := disk.Glob(d.path, tempDirName+"/*")
	for _, path := range paths {
		f, err := os.Open(path)
		if err != nil {
			continue // its writer has renamed it since the call to Glob
		}
		if disk.TryLockFile(f) == nil {
			os.Remove(path)
		}
		f.Close()
	}
	return err
}

func tagOf(info fs.FileInfo) string {
	return strconv.FormatInt(info.ModTime().UnixNano(), 36) + "-" + strconv.FormatInt(info.Size(), 36)
}

func (d *directory) Get(_ context.Context, name string, offset, length int64) ([]byte, string, error) {
	if err := checkName(name); err != nil {
		return nil, "", err
	}
	if length == 0 && offset >= 0 {
		return nil, "", nil
	}
	for {
		f, err := d.cachedFile(name)
		if err != nil {
			return nil, "", fmt.Errorf("bucket: %s: %w", name, err)
		}
		from, n, err := resolveRange(f.info.Size(), offset, length)
		if err != nil {
			return nil, "", fmt.Errorf("bucket: %s: %w", name, err)
		}
		data := make([]byte, n)
		if _, err = f.file.ReadAt(data, from); err == nil {
			return data, tagOf(f.info), nil
		}
		// ErrClosed means that another goroutine has evicted the file from the cache and closed it.
		// In that case, the loop opens the file again.
		if !errors.Is(err, os.ErrClosed) {
			return nil, "", fmt.Errorf("bucket: %w", err)
		}
	}
}

// resolveRange converts Get's offset and length to a start and a byte count within an object of the
// given size.
func resolveRange(size, offset, length int64) (from, n int64, err error) {
	switch {
	case offset < 0:
		from = max(size+offset, 0)
		n = size - from
	case length < 0 && (offset < size || offset == 0):
		from, n = offset, size-offset
	default:
		from, n = offset, length
	}
	if n < 0 || n > size-from {
		return 0, 0, fmt.Errorf("%w: it has %d bytes", ErrShort, size)
	}
	if n > maxObjectBytes {
		return 0, 0, fmt.Errorf("a read of %d bytes exceeds the limit of %d", n, int64(maxObjectBytes))
	}
	return from, n, nil
}

// cachedFile returns the open file that currently has the given name. It opens the file if it is
// not cached.
func (d *directory) cachedFile(name string) (openFile, error) {
	info, err := os.Stat(filepath.Join(d.path, name))
	if errors.Is(err, fs.ErrNotExist) || err == nil && info.IsDir() {
		return openFile{}, ErrAbsent
	}
	if err != nil {
		return openFile{}, err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if f, ok := d.files[name]; ok {
		if os.SameFile(f.info, info) {
			return f, nil
		}
		d.closeStaleFiles()
	}
	f, err := openObjectFile(filepath.Join(d.path, name))
	if err != nil {
		return openFile{}, err
	}
	// Evict arbitrary files until there is space in the cache.
	for other, old := range d.files {
		if len(d.files) < maxOpenFiles {
			break
		}
		old.file.Close()
		delete(d.files, other)
	}
	d.files[name] = f
	return f, nil
}

func openObjectFile(path string) (openFile, error) {
	f, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return openFile{}, ErrAbsent
	}
	if err != nil {
		return openFile{}, err
	}
	info, err := f.Stat()
	if err != nil {
		f.Close()
	}
	return openFile{f, info}, err
}

// closeStaleFiles closes the cached files that were deleted or replaced, because they use disk
// space while they are open. The caller must hold d.mu.
//
// It runs only when Get finds that a cached file was replaced, but that is often enough. The users
// of this package list their objects in a manifest, which is itself an object. Whenever they delete
// objects, they also replace the manifest, so the next read of the manifest calls this method.
func (d *directory) closeStaleFiles() {
	for name, f := range d.files {
		info, err := os.Stat(filepath.Join(d.path, name))
		if err != nil || !os.SameFile(f.info, info) {
			f.file.Close()
			delete(d.files, name)
		}
	}
}

func (d *directory) Put(_ context.Context, name string, data []byte, when When) (tag string, err error) {
	if err := checkName(name); err != nil {
		return "", err
	}
	defer func() {
		if err != nil {
			err = fmt.Errorf("bucket: store %s: %w", name, err)
		}
	}()
	path := filepath.Join(d.path, name)
	if err := disk.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return "", err
	}
	temp, err := d.writeTemp(data)
	if err != nil {
		return "", err
	}
	defer temp.Close()
	if tag, err = d.commitTemp(temp.Name(), path, when); err != nil {
		os.Remove(temp.Name()) // fails harmlessly if the file was already renamed
	}
	return tag, err
}

// writeTemp writes and syncs a temporary file. The file stays locked until it is closed.
func (d *directory) writeTemp(data []byte) (*os.File, error) {
	for {
		f, err := os.CreateTemp(filepath.Join(d.path, tempDirName), "")
		if err != nil {
			return nil, err
		}
		if err = disk.LockFile(f); err == nil {
			// Until the file was locked, removeAbandonedFiles in another process could delete it.
			// Start over if that happened.
			if _, statErr := os.Stat(f.Name()); statErr != nil {
				f.Close()
				continue
			}
			_, err = f.Write(data)
		}
		if err == nil {
			err = f.Sync()
		}
		if err != nil {
			os.Remove(f.Name())
			f.Close()
			return nil, err
		}
		return f, nil
	}
}

// commitTemp renames a temporary file to path and returns the new tag. It returns ErrPrecondition
// if the precondition is false.
func (d *directory) commitTemp(tempPath, path string, when When) (string, error) {
	lock, err := os.OpenFile(filepath.Join(d.path, lockName), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return "", err
	}
	defer lock.Close() // releases the lock
	if err := disk.LockFile(lock); err != nil {
		return "", err
	}
	// All supported file systems store modification times to at least a microsecond.
	modTime := time.Now().Truncate(time.Microsecond)
	old, err := os.Stat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		if when.Tag != "" {
			return "", ErrPrecondition
		}
	case err != nil:
		return "", err
	case when.Absent || when.Tag != "" && when.Tag != tagOf(old):
		return "", ErrPrecondition
	case !modTime.After(old.ModTime()):
		// Make sure that the tag changes, even if the clock has not advanced.
		modTime = old.ModTime().Add(time.Microsecond)
	}
	if err := os.Chtimes(tempPath, modTime, modTime); err != nil {
		return "", err
	}
	info, err := os.Stat(tempPath)
	if err != nil {
		return "", err
	}
	if err := os.Rename(tempPath, path); err != nil {
		return "", err
	}
	return tagOf(info), disk.SyncDir(filepath.Dir(path))
}

// Delete removes the object's file, but does not sync the directory. If the file reappears after a
// power failure, the caller deletes it again.
func (d *directory) Delete(_ context.Context, name string) error {
	if err := checkName(name); err != nil {
		return err
	}
	if err := os.Remove(filepath.Join(d.path, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("bucket: %w", err)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if f, ok := d.files[name]; ok {
		f.file.Close()
		delete(d.files, name)
	}
	return nil
}

func (d *directory) List(_ context.Context, prefix string) ([]Object, error) {
	root := d.path
	if slash := strings.LastIndexByte(prefix, '/'); slash >= 0 {
		if !isValidName(prefix[:slash]) {
			return nil, nil // no object has such a name
		}
		root = filepath.Join(root, prefix[:slash])
	}
	var objects []Object
	err := filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
		if errors.Is(err, fs.ErrNotExist) { // deleted in the meantime
			return nil
		}
		if err != nil || path == d.path {
			return err
		}
		name := filepath.ToSlash(path[len(d.path)+1:])
		if entry.IsDir() {
			if !isValidName(name) {
				return fs.SkipDir
			}
			return nil
		}
		info, err := entry.Info()
		if err == nil && isValidName(name) && strings.HasPrefix(name, prefix) {
			objects = append(objects, Object{Name: name, Bytes: info.Size(), Modified: info.ModTime()})
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("bucket: list: %w", err)
	}
	slices.SortFunc(objects, func(a, b Object) int { return strings.Compare(a.Name, b.Name) })
	return objects, nil
}
