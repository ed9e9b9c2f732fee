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
// A process may write a snapshot while the store is being restored from a backup, or afterwards. A
// snapshot is therefore valid only while the log has its slot with the same hash. Trimming never
// deletes the slot of a snapshot that is still in use.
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

	"dongne/internal/sharedlog"
)

const (
	headPrefix    = "head/"
	statePrefix   = "state/"
	lengthsBytes  = 16
	maxStateBytes = 64 << 30 // at most
)

// Objects are named values in the store of a log. No name is ever a bound.
type Objects interface {
	// Put stores an object, durably.
	Put(ctx context.Context, name string, data []byte) error
	// Get returns an object, or an error that wraps sharedlog.ErrAbsent.
	Get(ctx context.Context, name string) ([]byte, error)
	// Names returns the names between two, sorted.
	Names(ctx context.Context, from, to string) ([]string, error)
	// Delete deletes the objects between two names.
	Delete(ctx context.Context, from, to string) error
}

// Log is the log of the snapshots, opened for a single use: it has nothing in memory from before.
type Log interface {
	Get(ctx context.Context, slot uint64) ([]byte, error)
	// Trim removes the slots below floor, if the log still has at floor what Get returned last.
	Trim(ctx context.Context, floor uint64) error
}

// Set is all snapshots of a log.
type Set struct {
	Objects Objects
	Log     func() Log
	// Damaged, if not nil, is called for each snapshot that Copy or Verify skips. The names of its
	// objects contain name.
	Damaged func(name string, err error)
	// Rejected lists the slots whose snapshots are treated as absent.
	Rejected []uint64
}

// Stored is a snapshot in the store.
type Stored struct {
	*sharedlog.Head
	StateBytes  int64
	name        string // slot and id
	head        []byte // as sharedlog.Snapshot has it
	streamBytes int64  // bytes
}

// EstimateStoredBytes estimates how many bytes another state of so many takes in the store: as large a part as this one does.
func (s *Stored) EstimateStoredBytes(stateBytes int64) int64 {
	return int64(float64(stateBytes) * float64(s.streamBytes) / float64(max(1, s.StateBytes)))
}

// List returns the snapshots of this log, the newest first.
func (s *Set) List(ctx context.Context) ([]*Stored, error) {
	return s.list(ctx, func(string, error) {})
}

// list is List, and calls skipped for each head that cannot be decoded.
func (s *Set) list(ctx context.Context, skipped func(name string, err error)) (all []*Stored, err error) {
	names, err := s.Objects.Names(ctx, headPrefix, headPrefix+":") // which comes after all digits
	if err != nil {
		return nil, err
	}
	log := s.Log()
	for _, name := range slices.Backward(names) {
		data, err := s.Objects.Get(ctx, name)
		if errors.Is(err, sharedlog.ErrAbsent) { // it was deleted since
			continue
		}
		if err != nil {
			return nil, err
		}
		found, err := decodeStored(strings.TrimPrefix(name, headPrefix), data)
		if err != nil { // it is of a later version, perhaps
			skipped(strings.TrimPrefix(name, headPrefix), err)
			continue
		}
		if slices.Contains(s.Rejected, found.Slot) {
			continue
		}
		if matches, err := matchesLog(ctx, log, found.Head); err != nil {
			return nil, err
		} else if matches {
			all = append(all, found)
		}
	}
	return all, nil
}

func decodeStored(name string, data []byte) (*Stored, error) {
	if len(data) < lengthsBytes {
		return nil, sharedlog.ErrDamaged
	}
	stateBytes, streamBytes := binary.LittleEndian.Uint64(data), binary.LittleEndian.Uint64(data[8:])
	s := &Stored{StateBytes: int64(stateBytes), name: name, head: data[lengthsBytes:], streamBytes: int64(streamBytes)}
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

// matchesLog says whether a snapshot is of a log, and can be gone on from.
func matchesLog(ctx context.Context, log Log, head *sharedlog.Head) (bool, error) {
	slot, err := log.Get(ctx, head.Slot)
	if errors.Is(err, sharedlog.ErrAbsent) || errors.Is(err, sharedlog.ErrTrimmed) {
		return false, nil
	}
	return err == nil && sharedlog.Sum(slot) == head.Hash, err
}

// Load returns the newest snapshot that is whole, as sharedlog.Snapshot encodes it, or an error that wraps sharedlog.ErrAbsent.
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

// Copy writes the state of the snapshot that Load returns. begin is called for each that is tried: what was written before it was not whole.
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
		lastErr = err // an older one does as well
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
	size, err := io.Copy(io.MultiWriter(sum, dst), io.LimitReader(flate.NewReader(stream), stored.StateBytes+1))
	if err := cmp.Or(stream.err, dst.err); err != nil {
		return err
	}
	if err != nil || size != stored.StateBytes || sharedlog.Hash(sum.Sum(nil)) != stored.StateHash {
		return fmt.Errorf("snapshots: %w: the state of slot %d does not match its hash",
			sharedlog.ErrDamaged, stored.Slot)
	}
	return nil
}

// Save stores a snapshot of so many bytes, as sharedlog.Snapshot encodes it. What is there afterwards was read back.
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
	stored := &Stored{Head: head, StateBytes: size - int64(head.Bytes), name: fmt.Sprintf("%020d-%016x", head.Slot, rand.Uint64()),
		head: bytes.Clone(data[:head.Bytes])}
	input.Discard(head.Bytes) // which are there
	if err := s.saveState(ctx, stored, input); err != nil {
		return errors.Join(err, s.Objects.Delete(ctx, statePrefix+stored.name, statePrefix+stored.name+"~"))
	}
	return s.Objects.Put(ctx, headPrefix+stored.name, stored.encode())
}

// saveState stores all but the head.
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

// Prune keeps the newest snapshot, those that the log has less than a while before it, and one older one; the others are deleted. It returns the
// oldest that is left, if it is such an older one. Once the slots before that are trimmed, nobody who was away for that while misses a slot, and
// one of the snapshots may be lost: each of them tells the same with the slots behind it.
func (s *Set) Prune(ctx context.Context, retention time.Duration) (oldest *Stored, err error) {
	all, err := s.List(ctx)
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(all, func(older *Stored) bool { return all[0].Time-older.Time >= int64(retention) })
	if i < 0 {
		return nil, nil
	}
	for _, prefix := range []string{headPrefix, statePrefix} { // in this order: what has no head is not there
		if err := s.Objects.Delete(ctx, prefix, fmt.Sprintf("%s%020d", prefix, all[i].Slot)); err != nil {
			return nil, err
		}
	}
	return all[i], nil
}

// Trim removes the slots before that of a snapshot from the log, if it still is of this log, and says where the log begins.
func (s *Set) Trim(ctx context.Context, stored *Stored) (floor uint64, err error) {
	log := s.Log()
	if matches, err := matchesLog(ctx, log, stored.Head); err != nil || !matches {
		return 0, err
	}
	return stored.Slot, log.Trim(ctx, stored.Slot)
}
