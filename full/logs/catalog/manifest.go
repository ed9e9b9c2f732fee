package catalog

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
)

const (
	format = "dongne-logs-1"
	// formatDeletions is the manifest's format name after the first deletion or rebuild. Older
	// versions of the service reject that name, so they cannot publish lines without applying the
	// deletions.
	formatDeletions  = "dongne-logs-2"
	manifestName     = "manifest.json.gz" // readable with zcat
	splitsPrefix     = "splits/"
	maxManifestBytes = 256 << 20 // uncompressed; enough for a million splits
)

// Split is the manifest's entry for an immutable file.
type Split struct {
	ID       string `json:"id"`
	Bytes    int64  `json:"bytes"`     // the size of the file
	Footer   int64  `json:"footer"`    // the size of the footer at its end
	Rows     int64  `json:"rows"`      // the number of lines
	RawBytes int64  `json:"raw_bytes"` // the original size of the lines
	Min      int64  `json:"min"`       // the time of the oldest line, in Unix ns
	Max      int64  `json:"max"`       // the time of the newest line
	Blocks   int    `json:"blocks"`

	Deletions uint64 `json:"deletions,omitempty"` // the number of the last deletion that was applied to it
}

// Manifest is the state of the catalog at one version. It is immutable, and each change creates the
// next version.
type Manifest struct {
	Format  string  `json:"format"`
	Version uint64  `json:"version"` // incremented by every swap
	Swap    string  `json:"swap"`    // random, so that no two manifests are identical
	Splits  []Split `json:"splits"`
	// Published maps each writer to the last slot of its journal that is in a split.
	Published map[string]uint64 `json:"published"`

	Dropped []Dropped `json:"dropped"` // splits that running queries may still read
	Floor   uint64    `json:"floor"`   // an unlisted file with a lower version can never be added
	Mark    Mark      `json:"mark"`    // Mark.Version is the next value of Floor

	Deletions    []Deletion `json:"deletions,omitempty"` // the active deletions, sorted by number
	LastDeletion uint64     `json:"last_deletion,omitempty"`

	// Numbers maps each writer to the number of its last line that is in a split. Only Rebuild sets
	// it, and a writer's entry is removed when that writer publishes again.
	Numbers map[string]uint64 `json:"numbers,omitempty"`
}

// Dropped is a split that was replaced or has expired.
type Dropped struct {
	ID string `json:"id"`
	At int64  `json:"at"` // Unix ns
}

// Mark records a version of the manifest, and a time at which that version was current.
type Mark struct {
	Version uint64 `json:"version"`
	At      int64  `json:"at"` // Unix ns
}

// nextVersion returns a modifiable copy of the manifest with the next version number.
func (m *Manifest) nextVersion(random uint64) *Manifest {
	n := *m
	n.Version++
	n.Swap = strconv.FormatUint(random, 36)
	n.Splits = slices.Clone(m.Splits)
	n.Dropped = slices.Clone(m.Dropped)
	n.Published = maps.Clone(m.Published)
	n.Deletions = slices.Clone(m.Deletions)
	n.Numbers = maps.Clone(m.Numbers)
	return &n
}

// encode returns the manifest as gzip-compressed JSON. gzip provides the checksum.
func (m *Manifest) encode() ([]byte, error) {
	text, err := json.Marshal(m)
	if err != nil {
		return nil, err
	}
	if len(text) > maxManifestBytes {
		return nil, fmt.Errorf("the manifest has %d bytes, which exceeds the limit of %d",
			len(text), maxManifestBytes)
	}
	var b bytes.Buffer
	w, err := gzip.NewWriterLevel(&b, gzip.BestSpeed)
	if err != nil {
		return nil, err
	}
	_, err = w.Write(text)
	err = errors.Join(err, w.Close())
	return b.Bytes(), err
}

// decode parses the output of encode. An unknown field is an error, because this version of the
// service would lose that field when it next writes the manifest.
func decode(data []byte) (*Manifest, error) {
	r, err := gzip.NewReader(bytes.NewReader(data))
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrLost, err)
	}
	// Read to the end, so that gzip verifies the checksum.
	text, err := io.ReadAll(io.LimitReader(r, maxManifestBytes+1))
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrLost, err)
	}
	m := &Manifest{}
	d := json.NewDecoder(bytes.NewReader(text))
	d.DisallowUnknownFields()
	err = d.Decode(m)
	// The format is the first field, so it is set even if decoding failed later.
	if m.Format != format && m.Format != formatDeletions {
		return nil, fmt.Errorf(
			"unsupported format %q; this version supports %q",
			m.Format, []string{format, formatDeletions})
	}
	if err != nil {
		return nil, err
	}
	if m.Version == 0 || m.Published == nil {
		return nil, errors.New("the version or the list of writers is missing")
	}
	return m, nil
}

// fixedWordsMark is in the ID of each split that was indexed with package unicode15. Releases up to
// 0.6.0 have a hexadecimal digit in place of the u, and accept either form.
const fixedWordsMark = "-u"

// newID returns a file name for an upload. version is the manifest's version when the upload
// starts, or an earlier one.
func newID(version, random uint64) string {
	return fmt.Sprintf("%08x%s%015x", version, fixedWordsMark, random%(1<<60))
}

// parseVersion returns the version in an ID from newID, or false if id has another form.
func parseVersion(id string) (version uint64, ok bool) {
	first, last, _ := strings.Cut(id, "-")
	version, err := strconv.ParseUint(first, 16, 64)
	return version, err == nil && len(last) == 16
}
