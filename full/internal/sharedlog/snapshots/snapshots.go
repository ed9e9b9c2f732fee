// Package snapshots stores the snapshots of a shared log in the same store as the log. The slots
// that a snapshot covers can then be trimmed. A process restores such a snapshot if its disk is
// empty, or if it was down for so long that the slots that it needs are gone.
//
// A [Set] manages the snapshots of one log on top of [Objects], which each shared store
// implements. Start reading at [Set.Save] and [Set.List].
//
// # Objects
//
//	head/<slot>-<id>          the length of the state and the length of the stream (8 bytes each,
//	                          little endian), and then the snapshot's head; see sharedlog.Snapshot
//	state/<slot>-<id>/00000   the first 256 KiB of the stream, and so on
//
// The stream is the state, compressed with DEFLATE (RFC 1951). The slot has 20 decimal digits. The
// ID has 16 random hexadecimal digits, so no object is ever written twice. The head is written last,
// after the state has been read back and has matched its hash. A head therefore always belongs to a
// complete snapshot.
//
// # Restored stores
//
// A process may write a snapshot while the store is being restored from a backup, or afterwards.
// Such a snapshot can describe slots that the restored log does not have. A snapshot is therefore
// valid only while the log has the snapshot's slot with the same hash. Trimming never deletes the
// slot of a snapshot that is still in use.
package snapshots

import (
	"bufio"
	"bytes"
	"cmp"
	"compress/flate"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"dongne/full/internal/sharedlog"
)

const (
	headPrefix    = "head/"
	statePrefix   = "state/"
	lengthsBytes  = 16
	maxStateBytes = 64 << 30
)

// Objects stores named values in the same store as a log. Callers never pass the name of an
// existing object as from or to, so an implementation may treat these bounds as inclusive or
// exclusive.
type Objects interface {
	// Put stores an object durably.
	Put(ctx context.Context, name string, data []byte) error
	// Get returns an object, or an error that wraps sharedlog.ErrAbsent.
	Get(ctx context.Context, name string) ([]byte, error)
	// Names returns the sorted names between from and to.
	Names(ctx context.Context, from, to string) ([]string, error)
	// Delete deletes the objects whose names are between from and to.
	Delete(ctx context.Context, from, to string) error
}

// Log is the log that the snapshots belong to. A Set calls Set.Log to open a new one for each use,
// so that it never sees cached slots.
type Log interface {
	Get(ctx context.Context, slot uint64) ([]byte, error)
	// Trim deletes the slots below floor, provided that the slot at floor has not changed since the
	// last Get returned it.
	Trim(ctx context.Context, floor uint64) error
}

// Set manages all snapshots of one log.
type Set struct {
	Objects Objects
	Log     func() Log
	// Damaged, if not nil, is called for each snapshot that Copy or Verify skips. The snapshot's
	// name has the form "<slot>-<id>", as in the names of its objects.
	Damaged func(name string, err error)
	// Rejected lists the slots whose snapshots are treated as absent.
	Rejected []uint64
}

// Stored is a snapshot in the store.
type Stored struct {
	*sharedlog.Head
	StateBytes  int64
	name        string // "<slot>-<id>"
	head        []byte // the encoded head; see sharedlog.Snapshot
	streamBytes int64  // size of the compressed state
}

// EstimateStoredBytes estimates the compressed size of a state of stateBytes, assuming the same
// compression ratio as this snapshot.
func (s *Stored) EstimateStoredBytes(stateBytes int64) int64 {
	return int64(float64(stateBytes) * float64(s.streamBytes) / float64(max(1, s.StateBytes)))
}

// List returns the snapshots of this log, the newest first.
func (s *Set) List(ctx context.Context) ([]*Stored, error) {
	return s.list(ctx, func(string, error) {})
}

// list is like List, but also calls the function skipped for each head that cannot be decoded.
func (s *Set) list(ctx context.Context, skipped func(name string, err error)) (all []*Stored, err error) {
	names, err := s.Objects.Names(ctx, headPrefix, headPrefix+":") // ":" sorts after all digits
	if err != nil {
		return nil, err
	}
	log := s.Log()
	for _, name := range slices.Backward(names) {
		data, err := s.Objects.Get(ctx, name)
		if errors.Is(err, sharedlog.ErrAbsent) { // it was deleted after Names returned
			continue
		}
		if err != nil {
			return nil, err
		}
		found, err := decodeStored(strings.TrimPrefix(name, headPrefix), data)
		if err != nil { // it may be in a newer format
			skipped(strings.TrimPrefix(name, headPrefix), err)
			continue
		}
		if slices.Contains(s.Rejected, found.Slot) {
			continue
		}
		matches, err := matchesLog(ctx, log, found.Head)
		if err != nil {
			return nil, err
		}
		if matches {
			all = append(all, found)
		}
	}
	return all, nil
}

// decodeStored decodes the content of a head object.
func decodeStored(name string, data []byte) (*Stored, error) {
	if len(data) < lengthsBytes {
		return nil, sharedlog.ErrDamaged
	}
	stateBytes, streamBytes := binary.LittleEndian.Uint64(data), binary.LittleEndian.Uint64(data[8:])
	s := &Stored{
		StateBytes:  int64(stateBytes),
		name:        name,
		head:        data[lengthsBytes:],
		streamBytes: int64(streamBytes),
	}
	var err error
	s.Head, err = sharedlog.DecodeHead(s.head)
	if err == nil && (s.Bytes != len(s.head) || max(stateBytes, streamBytes) > maxStateBytes) {
		err = sharedlog.ErrDamaged
	}
	return s, err
}

func (s *Stored) encode() []byte {
	lengths := binary.LittleEndian.AppendUint64(nil, uint64(s.StateBytes))
	return append(binary.LittleEndian.AppendUint64(lengths, uint64(s.streamBytes)), s.head...)
}

// matchesLog reports whether the log still has the snapshot's slot with the same hash, so that a
// replay can continue from the snapshot.
func matchesLog(ctx context.Context, log Log, head *sharedlog.Head) (bool, error) {
	slot, err := log.Get(ctx, head.Slot)
	if errors.Is(err, sharedlog.ErrAbsent) || errors.Is(err, sharedlog.ErrTrimmed) {
		return false, nil
	}
	return err == nil && sharedlog.Sum(slot) == head.Hash, err
}

// Load returns the newest intact snapshot, in the encoding of sharedlog.Snapshot. If there is no
// snapshot, the error wraps sharedlog.ErrAbsent.
func (s *Set) Load(ctx context.Context) ([]byte, error) {
	var buf *bytes.Buffer
	err := s.Copy(ctx, func(stored *Stored) (io.Writer, error) {
		buf = bytes.NewBuffer(make([]byte, 0, int64(len(stored.head))+stored.StateBytes))
		buf.Write(stored.head)
		return buf, nil
	})
	if err != nil {
		return nil, err
	}
	return buf.Bytes(), nil
}

// Copy writes the state of the newest intact snapshot to a writer. It calls newWriter for each
// snapshot that it tries. A second call means that the previous snapshot was damaged, and that its
// output must be discarded.
func (s *Set) Copy(ctx context.Context, newWriter func(*Stored) (io.Writer, error)) error {
	all, err := s.list(ctx, s.reportDamage)
	if err != nil {
		return err
	}
	lastErr := fmt.Errorf("snapshots: %w", sharedlog.ErrAbsent)
	for _, stored := range all {
		w, err := newWriter(stored)
		if err != nil {
			return err
		}
		if err = s.Read(ctx, stored, w); err == nil {
			return nil
		}
		if !errors.Is(err, sharedlog.ErrDamaged) && !errors.Is(err, sharedlog.ErrAbsent) {
			return err
		}
		s.reportDamage(stored.name, err)
		lastErr = err // try an older snapshot
	}
	return lastErr
}

// Verify reads all snapshots of this log and returns the intact ones, the newest first.
func (s *Set) Verify(ctx context.Context) (intact []*Stored, err error) {
	all, err := s.list(ctx, s.reportDamage)
	if err != nil {
		return nil, err
	}
	for _, stored := range all {
		err := s.Read(ctx, stored, io.Discard)
		switch {
		case err == nil:
			intact = append(intact, stored)
		case errors.Is(err, sharedlog.ErrDamaged), errors.Is(err, sharedlog.ErrAbsent):
			s.reportDamage(stored.name, err)
		default:
			return nil, err
		}
	}
	return intact, nil
}

func (s *Set) reportDamage(name string, damage error) {
	if s.Damaged != nil {
		s.Damaged(name, damage)
	}
}

// Read writes the state of a snapshot to w, and verifies it.
func (s *Set) Read(ctx context.Context, stored *Stored, w io.Writer) error {
	stream := &partReader{ctx: ctx, objects: s.Objects, stored: stored}
	sum, dst := sha256.New(), &errorWriter{w: w}
	// Read one byte too many, to detect a state that is longer than its head says.
	state := io.LimitReader(flate.NewReader(stream), stored.StateBytes+1)
	size, err := io.Copy(io.MultiWriter(sum, dst), state)
	if err := cmp.Or(stream.err, dst.err); err != nil {
		return err
	}
	if err != nil || size != stored.StateBytes || sharedlog.Hash(sum.Sum(nil)) != stored.StateHash {
		return fmt.Errorf("snapshots: %w: the state of slot %d does not match its hash",
			sharedlog.ErrDamaged, stored.Slot)
	}
	return nil
}

// Save stores a snapshot of size bytes, which must be in the encoding of sharedlog.Snapshot. It
// reads the state back and verifies it before the snapshot becomes visible.
func (s *Set) Save(ctx context.Context, snapshot io.Reader, size int64) error {
	input := bufio.NewReaderSize(snapshot, sharedlog.HeadBytesMax)
	data, err := input.Peek(sharedlog.HeadBytesMax)
	if err != nil && err != io.EOF {
		return err
	}
	head, err := sharedlog.DecodeHead(data)
	if err != nil {
		return err
	}
	stored := &Stored{
		Head:       head,
		StateBytes: size - int64(head.Bytes),
		name:       fmt.Sprintf("%020d-%016x", head.Slot, rand.Uint64()),
		head:       bytes.Clone(data[:head.Bytes]),
	}
	input.Discard(head.Bytes) // cannot fail, because Peek has buffered these bytes
	if err := s.saveState(ctx, stored, input); err != nil {
		// Delete the parts that were written. "~" sorts after the slash that follows the name.
		return errors.Join(err, s.Objects.Delete(ctx, statePrefix+stored.name, statePrefix+stored.name+"~"))
	}
	return s.Objects.Put(ctx, headPrefix+stored.name, stored.encode())
}

// saveState stores the compressed state and reads it back. It also checks that the snapshot matches
// the log.
func (s *Set) saveState(ctx context.Context, stored *Stored, state io.Reader) error {
	stream := &partWriter{ctx: ctx, objects: s.Objects, stored: stored}
	compressed, err := flate.NewWriter(stream, flate.BestSpeed)
	if err != nil {
		return err
	}
	if _, err := io.Copy(compressed, state); err != nil {
		return err
	}
	if err := errors.Join(compressed.Close(), stream.flush()); err != nil {
		return err
	}
	if err := s.Read(ctx, stored, io.Discard); err != nil {
		return err
	}
	if matches, err := matchesLog(ctx, s.Log(), stored.Head); err != nil || !matches {
		return errors.Join(err, fmt.Errorf("snapshots: slot %d is missing from the log "+
			"or does not match the snapshot", stored.Slot))
	}
	return nil
}

// Prune keeps enough snapshots to cover the retention period, and deletes the older ones. The
// period ends at the time of the newest snapshot's slot. Prune keeps all snapshots within the
// period, and the most recent one at or before its start. It returns the latter. If no snapshot is
// that old, it deletes nothing and returns nil. With a retention of 0, only the newest snapshot
// remains.
//
// The slots before the returned snapshot can be trimmed. A process that was down for less than the
// retention period then still finds all slots that it needs. The log also survives the loss of one
// snapshot, because a replay from any remaining one leads to the same state.
func (s *Set) Prune(ctx context.Context, retention time.Duration) (oldest *Stored, err error) {
	all, err := s.List(ctx)
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(all, func(older *Stored) bool { return all[0].Time-older.Time >= int64(retention) })
	if i < 0 {
		return nil, nil
	}
	// Delete the heads first, because a state without a head is ignored.
	for _, prefix := range []string{headPrefix, statePrefix} {
		if err := s.Objects.Delete(ctx, prefix, fmt.Sprintf("%s%020d", prefix, all[i].Slot)); err != nil {
			return nil, err
		}
	}
	return all[i], nil
}

// Trim deletes the slots before a snapshot's slot and returns the new floor. If the snapshot no
// longer matches the log, it deletes nothing and returns 0.
func (s *Set) Trim(ctx context.Context, stored *Stored) (floor uint64, err error) {
	log := s.Log()
	if matches, err := matchesLog(ctx, log, stored.Head); err != nil || !matches {
		return 0, err
	}
	return stored.Slot, log.Trim(ctx, stored.Slot)
}
