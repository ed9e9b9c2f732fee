package cli

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/user"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"dongne/full/internal/disk"
)

// fingerprintBytes is the length of the parts of a file whose hashes identify it.
const fingerprintBytes = 4 << 10

// position records how much of one file was sent, and stays with that file when the file is
// rotated. It is saved as a JSON file. Offsets refer to the decoded text. Release 0.2.0 wrote
// only the fields in the first group below.
type position struct {
	File    string // the path at which the file was first found; the value of the file label
	ID      string // part of the idempotency keys
	Line    int64  // the number of the line at the offset Sent, starting at 1
	Sent    int64  // the service has stored the text up to this offset
	Sending int64  // the end of the text in flight, which the service may have stored
	Before  string // the hash of the last fingerprintBytes before the offset Sending
	Head    string // the header of a CSV file

	// Cuts are the ends of further batches in flight, between Sent and Sending. Only release
	// 0.3.0 wrote this field.
	Cuts     []int64   `json:",omitempty"`
	Start    string    `json:",omitempty"` // hash of the first fingerprintBytes; "" until they are sent
	Options  string    `json:",omitempty"` // the flags that affect parsing
	Since    time.Time `json:",omitzero"`  // when the file was first found
	Modified time.Time `json:",omitzero"`  // the file's modification time when it was last read
	Done     string    `json:",omitempty"` // the result of file.version when all of the file had been sent
	Skipping bool      `json:",omitempty"` // the offset Sent is inside a line that is too long
	Replaced bool      `json:",omitempty"` // a newer file now has the path in File

	path     string    // the path of the JSON file; empty if the position is not saved
	lastSeen time.Time // when the file was last known to exist
	dirty    bool      // the JSON file is out of date
	resumed  bool      // this run has found the file
	holder   *file     // the file that is being sent from this position, or nil
}

func (p *position) end() int64 { return max(p.Sent, p.Sending) }

// batchEnd returns the end of the first batch in flight.
func (p *position) batchEnd() int64 {
	if len(p.Cuts) > 0 {
		return p.Cuts[0]
	}
	return p.Sending
}

// beginBatch records that the text up to end is in flight.
func (p *position) beginBatch(w window, end int64) {
	p.Sending = end
	p.Before = w.fingerprint(p.Sending)
	p.Done = ""
	if w.start == 0 && p.Sending >= fingerprintBytes {
		p.Start = w.fingerprint(fingerprintBytes)
	}
}

// commitBatch records that the first batch in flight was stored.
func (p *position) commitBatch(w window) {
	end := p.batchEnd()
	p.Line += countNewlines(w.slice(p.Sent, end))
	p.Sent, p.Cuts = end, p.Cuts[min(1, len(p.Cuts)):]
	p.dirty = true
}

// skipTo moves the position to end without sending anything.
func (p *position) skipTo(w window, end int64) {
	p.beginBatch(w, end)
	p.commitBatch(w)
}

// save writes the position atomically, and syncs it to disk if durable is set. Only a run with -f
// needs durable positions. Without -f, a file's batches have the same idempotency keys in every
// run, so a lost position causes no duplicates, and syncing would make an import of many files very
// slow.
func (p *position) save(durable bool) error {
	if p.path == "" {
		return nil
	}
	text, err := json.Marshal(p)
	if err != nil {
		return err
	}
	if durable {
		err = disk.WriteFile(p.path, text, disk.Options{Suffix: ".new", Perm: 0o666})
	} else if err = os.WriteFile(p.path+".new", text, 0o666); err == nil {
		err = os.Rename(p.path+".new", p.path)
	}
	if err != nil {
		return fmt.Errorf("cannot save the position of %s: %w", p.File, err)
	}
	p.dirty = false
	return nil
}

func loadPosition(path string) (*position, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	if len(text) == 0 { // a power failure came before the data reached the disk
		os.Remove(path)
		return nil, os.ErrNotExist
	}
	p := &position{path: path, lastSeen: info.ModTime()}
	err = json.Unmarshal(text, p)
	offsets := slices.Concat([]int64{0, p.Sent}, p.Cuts, []int64{p.end()})
	if err == nil && (!slices.IsSorted(offsets) || p.end()-p.Sent > 2*maxLineBytes) {
		err = errors.New("invalid offsets")
	}
	if err != nil {
		return nil, fmt.Errorf("the position file %s is damaged: %w; "+
			"delete it to send its log file from the start", path, err)
	}
	return p, nil
}

// hashBytes returns the SHA-256 of text in hexadecimal, or "" if text is empty.
func hashBytes(text []byte) string {
	if len(text) == 0 {
		return ""
	}
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:])
}

// positionName matches the name of a position file. The name starts with a hash of the service's
// URL and of position.File. A random part follows, because one path has several positions, one for
// each of its rotated files. Release 0.2.0 had one position for each path, so its names have no
// random part.
var positionName = regexp.MustCompile(`^([0-9a-f]{32})(-[A-Z2-7]+)?\.json$`)

// positionStore holds the positions for one logs service. With an empty dir, it saves nothing.
type positionStore struct {
	dir        string
	serviceURL string
	lock       *os.File
	byDir      map[string][]*position // keyed by the directory of position.File
}

// defaultPositionsDir returns dongne/ingest in the user's configuration directory.
func defaultPositionsDir() (string, error) {
	config, err := os.UserConfigDir()
	if err != nil { // system services often run without HOME
		account, lookupErr := user.Current()
		if lookupErr != nil || account.HomeDir == "" {
			return "", err
		}
		config = filepath.Join(account.HomeDir, ".config")
	}
	return filepath.Join(config, "dongne", "ingest"), nil
}

// lockDir creates dir and acquires the named lock in it. If dir is "", it uses the default
// directory.
func (s *positionStore) lockDir(dir, lockName string) (err error) {
	if dir == "" {
		dir, err = defaultPositionsDir()
	} else {
		dir, err = filepath.Abs(dir)
	}
	if err != nil {
		return err
	}
	if err := disk.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	s.lock, err = disk.Lock(filepath.Join(dir, s.hashName(lockName)+".lock"), 0o600)
	if err != nil {
		return err
	}
	s.dir = dir
	return nil
}

func (s *positionStore) hashName(name string) string {
	return hashBytes([]byte(s.serviceURL + "\n" + name))[:32]
}

// load reads the service's positions from the directory.
func (s *positionStore) load() error {
	entries, err := os.ReadDir(s.dir)
	if err != nil {
		return err
	}
	for _, entry := range entries {
		parts := positionName.FindStringSubmatch(entry.Name())
		if parts == nil {
			continue
		}
		p, err := loadPosition(filepath.Join(s.dir, entry.Name()))
		if errors.Is(err, os.ErrNotExist) {
			continue // it was empty, or another command has removed it
		}
		if err != nil {
			return err
		}
		// A different hash means that the position is for another service.
		if parts[1] == s.hashName(p.File) {
			s.add(p)
		}
	}
	return nil
}

// add adds a position to the store. A new position is not saved until its first batch is sent.
func (s *positionStore) add(p *position) {
	if p.path == "" && s.dir != "" {
		p.path = filepath.Join(s.dir, s.hashName(p.File)+"-"+rand.Text()+".json")
	}
	dir := filepath.Dir(p.File)
	s.byDir[dir] = append(s.byDir[dir], p)
}

// inSameDir returns the positions of the files that were found in the same directory as path.
func (s *positionStore) inSameDir(path string) []*position {
	return s.byDir[filepath.Dir(path)]
}

func (s *positionStore) all() (all []*position) {
	for _, positions := range s.byDir {
		all = append(all, positions...)
	}
	return all
}

// remove deletes a position and its file.
func (s *positionStore) remove(p *position) {
	os.Remove(p.path) // if this fails, the next run tries again
	dir := filepath.Dir(p.File)
	s.byDir[dir] = slices.DeleteFunc(s.byDir[dir], func(other *position) bool { return other == p })
	if len(s.byDir[dir]) == 0 {
		delete(s.byDir, dir)
	}
}

// contains reports whether a path is one of the store's own files. Such a file must not be
// ingested, even if a pattern matches it.
func (s *positionStore) contains(path string) bool {
	name := strings.TrimSuffix(filepath.Base(path), ".new")
	return filepath.Dir(path) == s.dir && positionName.MatchString(name)
}

// close saves the positions that have changed, and releases the lock.
func (s *positionStore) close(durable bool) (err error) {
	for _, p := range s.all() {
		if p.dirty && err == nil {
			err = p.save(durable)
		}
	}
	if s.lock != nil {
		os.Remove(s.lock.Name())
		s.lock.Close()
	}
	return err
}
