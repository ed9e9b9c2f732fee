package store

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"io"
	"maps"
	"slices"
	"strings"

	"dongne/full/internal/sharedlog"
)

// baseName is the file in a log's directory that holds the log's base (see Based). It is also the
// last element of the path under which a shared store keeps the bases.
const baseName = "base"

// A Source is a service's settings and logs in a form that does not depend on the kind of store.
// OpenFiles and OpenShared read it, and a Restore writes it.
type Source struct {
	Shared   bool   // it comes from a shared store
	ID       string // identifies the data in a shared store; may be empty
	Settings map[string]string
	Logs     []*SourceLog // without the empty ones
	Warnings []string     // for the operator

	closers   []io.Closer
	lastSlots map[string]uint64 // the last slots of the logs in a shared store
}

// A SourceLog is one log of a Source.
type SourceLog struct {
	Name  string
	First uint64 // 1 unless the log was trimmed
	// Read calls visit for every slot from First on, in order. Every call yields the same slots.
	Read func(ctx context.Context, visit func(slot uint64, data []byte) error) error

	Snapshot *Blob // nil, or an encoded sharedlog.Snapshot of one of the slots
	Base     *Blob // nil, or a base that covers at least the slots before First; see Based
}

// A Blob is data that may be too large for memory.
type Blob struct {
	Size int64
	Copy func(ctx context.Context, to io.Writer) error
	// Export calls visit for each object that holds the blob in a shared store. It is nil for a
	// file.
	Export func(ctx context.Context, visit func(name string, data []byte) error) error
}

// Open returns the content of the blob. The caller must close it.
func (b *Blob) Open(ctx context.Context) io.ReadCloser {
	reader, writer := io.Pipe()
	go func() { writer.CloseWithError(b.Copy(ctx, writer)) }()
	return reader
}

// A Converter translates the data of a service that has one layout in files and another in a shared
// store. It returns the data in the other layout.
type Converter func(ctx context.Context, from *Source) (*Source, error)

// Close closes the files of the source and releases their locks. It may be called again.
func (s *Source) Close() (err error) {
	for _, closer := range s.closers {
		err = errors.Join(err, closer.Close())
	}
	s.closers = nil
	return err
}

// SettingLogs returns each setting as a log with one slot, which is how a shared store holds it.
func (s *Source) SettingLogs() (logs []*SourceLog) {
	for _, name := range slices.Sorted(maps.Keys(s.Settings)) {
		read := func(_ context.Context, visit func(uint64, []byte) error) error {
			return visit(1, []byte(s.Settings[name]))
		}
		logs = append(logs, &SourceLog{Name: settingsName + "/" + name, First: 1, Read: read})
	}
	return logs
}

// needsNoSnapshot reports whether a log is an untrimmed shard of chat or pay. These services can
// rebuild their history from such logs. The snapshots of these logs are not copied, because one
// snapshot may cover several logs.
func needsNoSnapshot(service string, log *SourceLog) bool {
	return keepsHistory(service) && log.First == 1 && strings.HasPrefix(log.Name, shardPrefix)
}

func keepsHistory(service string) bool { return service == "chat" || service == "pay" }

// Totals describe the logs that a Restore has copied.
type Totals struct {
	Logs, Slots, Records int
	Bytes                int64 // total size of the slots, snapshots and bases
	Resumed              int   // slots that an earlier attempt had already copied
}

// A digest summarizes the content of a log, so that a copy can be compared with its source.
type digest struct {
	sum hash.Hash
	Totals
}

func newDigest() *digest { return &digest{sum: sha256.New()} }

func (d *digest) addSlot(slot uint64, data []byte) {
	d.sum.Write(binary.AppendUvarint(binary.AppendUvarint(nil, slot), uint64(len(data))))
	d.sum.Write(data)
	d.Slots++
	d.Bytes += int64(len(data))
}

// addBlobs adds the snapshot and the base of a log, and returns the hash of everything.
func (d *digest) addBlobs(ctx context.Context, log *SourceLog) (sharedlog.Hash, error) {
	for i, blob := range []*Blob{log.Snapshot, log.Base} {
		if blob == nil {
			continue
		}
		fmt.Fprintln(d.sum, i, blob.Size)
		d.Bytes += blob.Size
		if err := blob.Copy(ctx, d.sum); err != nil {
			return sharedlog.Hash{}, err
		}
	}
	return sharedlog.Hash(d.sum.Sum(nil)), nil
}
