package cli

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"dongne/internal/disk"
)

// beforeBytes is how much of what a file has before a position tells whether it is that file.
const beforeBytes = 4 << 10

// position is how far a file is sent. It is a file of its own, in JSON.
type position struct {
	File    string // its path, for people
	ID      string // of this file: another one that comes to the same path has another
	Line    int64  // number of the next one, from 1
	Sent    int64  // bytes that are kept
	Sending int64  // to there they may be, under the key that they are sent with again
	Before  string // hash of the last bytes before that
	Head    string // the header, if the file is a table
}

// begin is the position of a file of which nothing is sent.
func begin(file string) position { return position{File: file, ID: rand.Text(), Line: 1} }

// before returns the hash that a file has in the place of Before.
func (p *position) before(file io.ReaderAt) (string, error) {
	end := max(p.Sent, p.Sending)
	if end == 0 {
		return "", nil
	}
	text := make([]byte, min(end, beforeBytes))
	if _, err := file.ReadAt(text, end-int64(len(text))); err != nil {
		return "", err
	}
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:]), nil
}

// of says whether a file is the one that the position is of: it may have grown, and have another name, but what was sent is there.
func (p *position) of(file io.ReaderAt) bool {
	before, err := p.before(file)
	return err == nil && before == p.Before
}

func load(path string) (p position, err error) {
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return p, nil
	}
	if err == nil {
		err = json.Unmarshal(text, &p)
	}
	return p, err
}

// save replaces the file as a whole, durably.
func (p *position) save(path string) error {
	text, err := json.Marshal(p)
	if err != nil {
		return err
	}
	return disk.WriteFile(path, text, disk.Options{Suffix: ".new", Perm: 0o666})
}

// rotatedName is what logrotate, and most programs that do it themselves, add to a file's name.
var rotatedName = regexp.MustCompile(`^[.-]\d[\d.T_-]*$`)

// rotated returns the names that older files of a path have now, the oldest first.
func rotated(path string) (names []string) {
	written := map[string]time.Time{}
	entries, _ := os.ReadDir(filepath.Dir(path))
	base := filepath.Base(path)
	for _, e := range entries {
		suffix, ok := strings.CutPrefix(e.Name(), base)
		if !ok || !rotatedName.MatchString(suffix) {
			continue
		}
		if about, err := e.Info(); err == nil && about.Mode().IsRegular() {
			name := filepath.Join(filepath.Dir(path), e.Name())
			names, written[name] = append(names, name), about.ModTime()
		}
	}
	slices.SortStableFunc(names, func(a, b string) int { return written[a].Compare(written[b]) })
	return names
}
