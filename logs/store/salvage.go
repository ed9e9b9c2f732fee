package store

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"dongne/internal/sharedlog"
	"dongne/internal/sharedlog/filelog"
	"dongne/internal/wire"
)

// Beside the folder "journal" there may be others:
//
//	journal.new            is being written, until it has its name in the file "writer"
//	journal.damaged-TIME   was damaged, and replaced by what was whole in it. Its file "lost" says what was not; when that is nothing it goes
const (
	newJournal     = "journal.new"
	damagedJournal = "journal.damaged-"
	lostFile       = "lost"
)

// openJournal opens the journal. If it is damaged, it is replaced by one with all that is whole in it.
func openJournal(ctx context.Context, o *Options) (*filelog.Log, filelog.Report, error) {
	dir := filepath.Join(o.Dir, "journal")
	options := filelog.Options{SegmentBytes: o.segmentBytes}
	if _, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) { // perhaps a process ended between the two renames
		if _, err := os.Stat(filepath.Join(o.Dir, newJournal, "writer")); err == nil {
			if err := os.Rename(filepath.Join(o.Dir, newJournal), dir); err != nil {
				return nil, filelog.Report{}, err
			}
		}
	}
	journal, report, err := openVerified(ctx, dir, options)
	if !errors.Is(err, sharedlog.ErrDamaged) && !errors.Is(err, sharedlog.ErrAhead) {
		return journal, report, err
	}
	o.Logger.Error("the journal is damaged; recovering its intact records into a new journal", "error", err)
	if failure := salvage(ctx, o, dir); failure != nil {
		return nil, report, fmt.Errorf("%w; recovering the intact records also failed: %w", err, failure)
	}
	return filelog.Open(dir, options)
}

// openVerified opens a journal, and fails if its snapshot is damaged.
func openVerified(ctx context.Context, dir string, options filelog.Options) (*filelog.Log, filelog.Report, error) {
	journal, report, err := filelog.Open(dir, options)
	if err != nil {
		return nil, report, err
	}
	snapshot, err := journal.LoadSnapshot(ctx)
	if err == nil {
		_, err = sharedlog.DecodeSnapshot(snapshot)
	}
	if err != nil && !errors.Is(err, sharedlog.ErrAbsent) {
		return nil, report, errors.Join(fmt.Errorf("%s: %w", journal.SnapshotFile(), err), journal.Close())
	}
	return journal, report, nil
}

// salvage replaces a damaged journal. The new one has another name, so what of the old one is in splits does not come along.
func salvage(ctx context.Context, o *Options, dir string) error {
	c, err := openCatalog(ctx, o)
	if err != nil {
		return err
	}
	id, err := readWriterID(filepath.Join(dir, "writer"))
	if err != nil {
		return err
	}
	writer := writerName(id)
	published, lastPublishedLine := c.Manifest().Published[writer], c.Manifest().Numbers[writer]
	newDir := filepath.Join(o.Dir, newJournal)
	if err := os.RemoveAll(newDir); err != nil {
		return err
	}
	journal, _, err := filelog.Open(newDir, filelog.Options{SegmentBytes: o.segmentBytes})
	if err != nil {
		return err
	}
	nextLine := uint64(1) // number of a line
	appendSlot := func(data []byte) error {
		outcome, err := journal.Create(ctx, journal.Tail()+1, data)
		if outcome != sharedlog.Created {
			return fmt.Errorf("%v: %w", outcome, err)
		}
		return nil
	}
	damage, err := filelog.Salvage(dir, func(slot uint64, data []byte) error {
		if slot == 0 {
			snapshotSlot, data := snapshotToSlot(data)
			published = max(published, snapshotSlot) // there are no lines to keep up to it
			return appendSlot(data)
		}
		copied, lines, err := copySlot(data, nextLine, func(number uint64) bool { return slot > published && number > lastPublishedLine })
		if err != nil {
			return fmt.Errorf("slot %d: %w", slot, err)
		}
		nextLine += lines
		return appendSlot(copied)
	})
	if err := errors.Join(err, journal.Close()); err != nil {
		return err
	}
	var lost []string
	for _, d := range damage {
		if d.Before == 0 || d.Before-1 > published {
			lost = append(lost, d.String())
		}
	}
	if len(lost) > 0 {
		if err := WriteFile(filepath.Join(dir, lostFile), []byte(strings.Join(lost, "; "))); err != nil {
			return err
		}
	}
	if err := WriteFile(filepath.Join(newDir, "writer"), binary.BigEndian.AppendUint64(nil, o.Random())); err != nil {
		return err
	}
	damagedDir := filepath.Join(o.Dir, damagedJournal+o.Now().UTC().Format("20060102T150405"))
	if err := errors.Join(os.Rename(dir, damagedDir), os.Rename(newDir, dir)); err != nil {
		return err
	}
	if len(lost) == 0 {
		return os.RemoveAll(damagedDir) // all of it is in the new one, or in splits
	}
	files, err := filepath.Glob(filepath.Join(damagedDir, "*.log"))
	for _, file := range files {
		err = errors.Join(err, os.Rename(file, file+".damaged")) // a backup would take it for a log, and refuse it
	}
	return err
}

// snapshotToSlot makes a slot of the IDs and keys in a snapshot, which says up to which slot all lines are in splits. Of a damaged one there are none.
func snapshotToSlot(snapshot []byte) (upto uint64, data []byte) {
	var ids []dedupEntry
	startTime := int64(0)
	if s, err := sharedlog.DecodeSnapshot(snapshot); err == nil {
		if dedup, _, err := decodeState(s.State); err == nil {
			upto, startTime = s.Slot, dedup.startTime
			for _, generation := range []map[dedupID]uint32{dedup.old, dedup.young} {
				for key, sum := range generation {
					ids = append(ids, dedupEntry{key, sum})
				}
			}
		}
	}
	return upto, endSlot(beginSlot(nil, 1, startTime), ids)
}

// copySlot copies a slot with the lines that are wanted, which get new numbers.
func copySlot(data []byte, first uint64, wanted func(number uint64) bool) (out []byte, lines uint64, err error) {
	b, err := readSlot(data)
	if err != nil {
		return nil, 0, err
	}
	out = beginSlot(nil, first, b.arrival)
	r := wire.NewReader(b.lines)
	for number := b.first; r.Len() > 0; number++ {
		raw := r.Bytes()
		if wanted(number) {
			out = wire.AppendString(out, raw)
			lines++
		}
	}
	return append(endSlot(out, nil), b.ids...), lines, nil
}

// lostLines returns what damaged journals lost, as long as their folders are there.
func lostLines(dir string) (lost []Failure, err error) {
	files, err := filepath.Glob(filepath.Join(dir, damagedJournal+"*", lostFile))
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		damagedDir := filepath.Base(filepath.Dir(file))
		lost = append(lost, Failure{"journal", fmt.Sprintf(
			"lines were lost from a damaged journal: %s. To clear this warning, "+
				"remove the directory %s and restart the logs service", text, damagedDir)})
	}
	return lost, err
}
