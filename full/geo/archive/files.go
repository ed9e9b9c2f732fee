package archive

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"dongne/full/internal/disk"
	"dongne/full/internal/wire"
)

const (
	tempSuffix    = ".tmp"     // a file that is being written
	backupSuffix  = ".before"  // the previous copy of a file
	damagedSuffix = ".damaged" // a damaged file that was set aside
)

func isTemporary(name string) bool { return strings.HasSuffix(name, tempSuffix) }

// mapDiskFull returns ErrDiskFull if err means that the disk or the quota is full, and otherwise err.
func mapDiskFull(err error) error {
	if disk.IsFull(err) {
		return ErrDiskFull
	}
	return err
}

// writeFile atomically replaces the file at path with data. If rename is not nil, it is called
// instead of os.Rename to move the new file into place.
func writeFile(path string, data io.Reader, rename func(temporary, path string) error) error {
	options := disk.Options{Suffix: tempSuffix, Perm: 0o666, Rename: rename}
	return mapDiskFull(disk.Write(path, options, func(f *os.File) error {
		_, err := io.Copy(f, data)
		return err
	}))
}

// renameWithBackup is like os.Rename, but first renames the existing file to path+backupSuffix.
func renameWithBackup(temporary, path string) error {
	if err := os.Rename(path, path+backupSuffix); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return os.Rename(temporary, path)
}

// removeFiles removes the matching files from a directory.
func removeFiles(dir string, shouldRemove func(name string) bool) error {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		if !e.IsDir() && shouldRemove(e.Name()) {
			err = errors.Join(err, os.Remove(filepath.Join(dir, e.Name())))
		}
	}
	return err
}

// A checksummedFile is the envelope of the archive's JSON files.
type checksummedFile struct {
	Sum     string          `json:"crc32c"` // the content's CRC-32C, as 8 hexadecimal digits
	Content json.RawMessage `json:"content"`
}

func checksumOf(data []byte) string {
	return fmt.Sprintf("%08x", wire.Checksum(data))
}

// saveJSON atomically replaces a JSON file, and retains the previous copy.
func (a *Archive) saveJSON(name string, content any) error {
	data, err := json.Marshal(content)
	if err != nil {
		return err
	}
	if data, err = json.Marshal(checksummedFile{checksumOf(data), data}); err != nil {
		return err
	}
	return writeFile(filepath.Join(a.Dir, name), bytes.NewReader(data), renameWithBackup)
}

// loadJSON reads a JSON file into content. If the file is missing or damaged, it reads the previous
// copy. It renames a damaged file by appending damagedSuffix, and leaves content unchanged if there
// is no valid copy.
func (a *Archive) loadJSON(name string, content any) error {
	path := filepath.Join(a.Dir, name)
	for _, file := range []string{path, path + backupSuffix} {
		data, err := os.ReadFile(file)
		// The file is missing if it was never written, or if the process crashed between the two
		// renames in renameWithBackup.
		if errors.Is(err, fs.ErrNotExist) {
			continue
		} else if err != nil {
			return err
		}
		var s checksummedFile
		if err := json.Unmarshal(data, &s); err == nil && checksumOf(s.Content) == s.Sum {
			return json.Unmarshal(s.Content, content)
		}
		a.recordDamage(filepath.Base(file),
			errors.New("checksum mismatch; using the previous copy if there is one"))
		if err := os.Rename(file, file+damagedSuffix); err != nil {
			return err
		}
	}
	return nil
}
