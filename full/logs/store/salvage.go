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

	"dongne/full/internal/disk"
	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/filelog"
	"dongne/full/internal/wire"
)

// Two kinds of directory can exist next to the directory "journal":
//
//	journal.new           a replacement that is complete once it has a "writer" file
//	journal.damaged-TIME  a damaged journal that was replaced; kept only if lines were
//	                      lost, and its "lost" file describes the damage
const (
	newJournal     = "journal.new"
	damagedJournal = "journal.damaged-"
	lostFile       = "lost"
)

// openJournal opens the journal. If it is damaged, it is replaced with a journal of its intact
// slots.
func openJournal(ctx context.Context, o *Options) (*filelog.Log, filelog.Report, error) {
	dir := filepath.Join(o.Dir, "journal")
	options := filelog.Options{SegmentBytes: o.segmentBytes, NoRepair: true}
	// If the process crashed between the two renames in salvage, finish the replacement.
	if _, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) {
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
	if salvageErr := salvage(ctx, o, dir); salvageErr != nil {
		return nil, report, fmt.Errorf("%w; recovering the intact records also failed: %w", err, salvageErr)
	}
	return filelog.Open(dir, options)
}

// openVerified opens a journal, and fails if its snapshot is damaged.
func openVerified(
	ctx context.Context, dir string, options filelog.Options,
) (*filelog.Log, filelog.Report, error) {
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

// salvage replaces a damaged journal with a copy of its intact slots. The copy gets a new writer
// ID, and the manifest lists no published slots for that ID. Every line in the copy will therefore
// be published, so the copy must omit the lines that are already in a split.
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
	lastPublishedSlot, lastPublishedLine := c.Manifest().Published[writer], c.Manifest().Numbers[writer]
	newDir := filepath.Join(o.Dir, newJournal)
	if err := os.RemoveAll(newDir); err != nil {
		return err
	}
	journal, _, err := filelog.Open(newDir, filelog.Options{SegmentBytes: o.segmentBytes})
	if err != nil {
		return err
	}
	nextLine := uint64(1)
	appendSlot := func(data []byte) error {
		outcome, err := journal.Create(ctx, journal.Tail()+1, data)
		if outcome != sharedlog.Created {
			return fmt.Errorf("%v: %w", outcome, err)
		}
		return nil
	}
	damage, err := filelog.Salvage(dir, func(slot uint64, data []byte) error {
		// Salvage passes the snapshot as slot 0.
		if slot == 0 {
			snapshotSlot, data := snapshotToSlot(data)
			lastPublishedSlot = max(lastPublishedSlot, snapshotSlot) // all lines up to the snapshot are published
			return appendSlot(data)
		}
		copied, lines, err := copySlot(data, nextLine, func(number uint64) bool {
			return slot > lastPublishedSlot && number > lastPublishedLine
		})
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
		// Damage matters only if it may include unpublished slots. d.Before is the first intact
		// slot after the damage, or 0 if there is none.
		if d.Before == 0 || d.Before-1 > lastPublishedSlot {
			lost = append(lost, d.String())
		}
	}
	if len(lost) > 0 {
		if err := WriteFile(filepath.Join(dir, lostFile), []byte(strings.Join(lost, "; "))); err != nil {
			return err
		}
	}
	newWriterID := binary.BigEndian.AppendUint64(nil, o.Random())
	if err := WriteFile(filepath.Join(newDir, "writer"), newWriterID); err != nil {
		return err
	}
	damagedDir := filepath.Join(o.Dir, damagedJournal+o.Now().UTC().Format("20060102T150405"))
	if err := errors.Join(os.Rename(dir, damagedDir), os.Rename(newDir, dir)); err != nil {
		return err
	}
	if len(lost) == 0 {
		return os.RemoveAll(damagedDir) // all of its lines are in the new journal or in splits
	}
	files, err := disk.Glob(damagedDir, "*.log")
	for _, file := range files {
		// A backup checks every *.log file and would fail on the damage, so change the extension.
		err = errors.Join(err, os.Rename(file, file+".damaged"))
	}
	return err
}

// snapshotToSlot encodes a snapshot's line IDs and idempotency keys as a slot without lines. It
// also returns the number of the last slot that the snapshot covers. All lines up to and including
// that slot are published. For a damaged snapshot, it returns 0 and an empty slot.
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

// copySlot returns a copy of a slot that has only the lines for which wanted returns true. The
// lines of the copy are numbered from firstLine. It also returns the number of copied lines.
func copySlot(
	data []byte, firstLine uint64, wanted func(number uint64) bool,
) (out []byte, lines uint64, err error) {
	decoded, err := readSlot(data)
	if err != nil {
		return nil, 0, err
	}
	out = beginSlot(nil, firstLine, decoded.arrival)
	r := wire.NewReader(decoded.lines)
	for number := decoded.firstLine; r.Len() > 0; number++ {
		raw := r.Bytes()
		if wanted(number) {
			out = wire.AppendString(out, raw)
			lines++
		}
	}
	return append(endSlot(out, nil), decoded.ids...), lines, nil
}

// lostLines returns a Failure for each damaged journal from which lines were lost. It finds them by
// the "lost" files that salvage wrote.
func lostLines(dir string) (lost []Failure, err error) {
	files, err := disk.Glob(dir, damagedJournal+"*/"+lostFile)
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
