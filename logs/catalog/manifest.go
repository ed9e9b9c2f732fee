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
	format           = "dongne-logs-1"
	formatDeletions  = "dongne-logs-2"    // of one that has, or had, deletions, or was rebuilt: who does not know that must not publish
	manifestName     = "manifest.json.gz" // zcat shows it
	splitsPrefix     = "splits/"
	maxManifestBytes = 256 << 20 // as JSON; a million splits
)

// Split is an immutable file, as the manifest describes it.
type Split struct {
	ID       string `json:"id"`
	Bytes    int64  `json:"bytes"`     // of the file
	Footer   int64  `json:"footer"`    // bytes at its end that locate everything
	Rows     int64  `json:"rows"`      //
	RawBytes int64  `json:"raw_bytes"` // of the lines in it
	Min      int64  `json:"min"`       // Unix ns of the oldest line
	Max      int64  `json:"max"`       // and of the newest
	Blocks   int    `json:"blocks"`

	Deletions uint64 `json:"deletions,omitempty"` // number of the last deletion that nothing in it matches any more
}

// Manifest is what there is at one moment. It never changes: a change makes the next one.
type Manifest struct {
	Format    string            `json:"format"`
	Version   uint64            `json:"version"` // one more with every swap
	Swap      string            `json:"swap"`    // random, so that no two manifests are the same, whoever writes them
	Splits    []Split           `json:"splits"`
	Published map[string]uint64 `json:"published"` // by writer: the last slot of its journal that is in a split

	Dropped []Dropped `json:"dropped"` // splits that running queries may still read
	Floor   uint64    `json:"floor"`   // a file of an earlier version that the manifest does not name is never named again
	Mark    Mark      `json:"mark"`    // what Floor becomes next

	Deletions    []Deletion `json:"deletions,omitempty"` // in force, by number
	LastDeletion uint64     `json:"last_deletion,omitempty"`

	// By writer the last line that is in a split, from a rebuilt manifest until the writer publishes again.
	Numbers map[string]uint64 `json:"numbers,omitempty"`
}

// Dropped is a split that another has replaced, or that was too old.
type Dropped struct {
	ID string `json:"id"`
	At int64  `json:"at"` // Unix ns
}

// Mark says when a version was current.
type Mark struct {
	Version uint64 `json:"version"`
	At      int64  `json:"at"` // Unix ns
}

// nextVersion returns a copy to change.
func (m *Manifest) nextVersion(random uint64) *Manifest {
	n := *m
	n.Version++
	n.Swap = strconv.FormatUint(random, 36)
	n.Splits, n.Dropped, n.Published = slices.Clone(m.Splits), slices.Clone(m.Dropped), maps.Clone(m.Published)
	n.Deletions, n.Numbers = slices.Clone(m.Deletions), maps.Clone(m.Numbers)
	return &n
}

// encode gives the manifest as gzip of JSON: gzip brings the checksum.
func (m *Manifest) encode() ([]byte, error) {
	text, err := json.Marshal(m)
	if err != nil {
		return nil, err
	}
	if len(text) > maxManifestBytes {
		return nil, fmt.Errorf("the manifest has %d bytes, which exceeds the limit of %d", len(text), maxManifestBytes)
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

// decode refuses what encode did not write. A field that it does not know is an error too: the next swap would lose it.
func decode(data []byte) (*Manifest, error) {
	r, err := gzip.NewReader(bytes.NewReader(data))
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrLost, err)
	}
	text, err := io.ReadAll(io.LimitReader(r, maxManifestBytes+1)) // to the end, where the checksum is
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrLost, err)
	}
	m := &Manifest{}
	d := json.NewDecoder(bytes.NewReader(text))
	d.DisallowUnknownFields()
	err = d.Decode(m)
	if m.Format != format && m.Format != formatDeletions { // it comes first, so it is there even when the rest is not as we know it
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

// newID names a file whose upload begins while this version is current, or was a while ago.
func newID(version, random uint64) string { return fmt.Sprintf("%08x-%016x", version, random) }

// parseVersion returns the version in an identifier of newID.
func parseVersion(id string) (version uint64, ok bool) {
	first, last, _ := strings.Cut(id, "-")
	version, err := strconv.ParseUint(first, 16, 64)
	return version, err == nil && len(last) == 16
}
