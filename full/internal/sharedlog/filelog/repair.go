package filelog

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"

	"dongne/full/internal/sharedlog"
)

var errOtherHistory = errors.New("another history")

// ErrOtherLog means that a damaged log has another ID than its backup, or that nothing is left in
// it to show its ID.
var ErrOtherLog = errors.New("another log")

// ErrNewLog means that an intact log has another ID than its backup, and lacks the backup's slots.
var ErrNewLog = errors.New("it is intact, but lacks what the backup has. Either its service has " +
	"started without its data, or the backup is from another installation")

const (
	// EmptyBytes is the size of a segment without records in a backup.
	EmptyBytes = segmentHeaderBytes
	blockBytes = 4096 // the unit in which a file system fails to read
)

// A Repair works out how to correct a damaged log with the segments of a backup. It changes no
// file. Call [NewRepair], then AddBackup for each of the backup's segments, and then Finish.
//
// A repaired segment is the backup's records, followed by the live file's later bytes. The
// invariant is that the last slot of the result is the live log's own. Each slot has the hash of
// the previous one, so that slot proves all that were copied. IDs and checksums prove nothing,
// because a backup from before an earlier restore has the same IDs:
//
//	live log                       1  2  ?  4'  5'
//	backup after that restore      1  2  3' 4'       repaired
//	backup before that restore     1  2  3           rejected, because 4' does not continue 3
type Repair struct {
	files  map[string]*io.SectionReader // the live files
	hooks  RepairHooks
	report Report // of the live files, if they are intact
	damage error  // the first damage in the live files
	floor  uint64
	firsts []uint64 // the first slots of the live segments
	id     [16]byte // the live log's ID, or zero if no header is intact

	backupTail uint64                       // the backup's last slot of this log
	proofSlot  uint64                       // the last slot that is in the backup's segments
	proofHash  sharedlog.Hash               // the hash of that slot, which covers all earlier ones
	isNewLog   bool                         // the backup's log has another ID
	copiedTail uint64                       // the last slot that only the backup has
	repaired   map[string]*io.SectionReader // the segments that differ from the live ones
	conflict   error                        // the reason not to use the backup
}

// RepairHooks connect a Repair to its caller.
type RepairHooks struct {
	// LiveSlot gets each live slot that NewRepair or Finish reads. An error counts as damage.
	LiveSlot func(slot uint64, data []byte) error
	// BackupSlot gets each slot that AddBackup reads.
	BackupSlot func(slot uint64, data []byte)
	// Stage gets a repaired segment, and returns a copy that stays readable.
	Stage func(content []byte) (*io.SectionReader, error)
}

// NewRepair verifies the files of one log, given by name. It fails only if Stage does.
func NewRepair(files map[string]*io.SectionReader, hooks RepairHooks) (*Repair, error) {
	r := &Repair{files: maps.Clone(files), hooks: hooks, repaired: map[string]*io.SectionReader{}}
	// The inspection reports these errors.
	r.floor, _ = readFloor(files)
	r.firsts, _ = neededSegments(files)
	for _, first := range r.firsts {
		name := fileName(first, segmentSuffix)
		if err := r.replaceUnreadableBlocks(name); err != nil {
			return nil, err
		}
		header, _ := io.ReadAll(io.NewSectionReader(r.files[name], 0, segmentHeaderBytes))
		var s segment
		if r.id == [16]byte{} && s.decodeHeader(header) == nil {
			r.id = s.logID
		}
	}
	live := inspection{files: r.files, progress: hooks.LiveSlot}
	r.damage = live.run()
	r.report = live.report
	return r, nil
}

// replaceUnreadableBlocks continues with a copy of a segment if the disk cannot read all of it. The
// copy has garbage in those blocks, because zeros at the log's end would hide the loss.
func (r *Repair) replaceUnreadableBlocks(name string) (err error) {
	file := r.files[name]
	if _, err := io.Copy(io.Discard, io.NewSectionReader(file, 0, file.Size())); err == nil {
		return nil
	}
	content := make([]byte, file.Size())
	for at := 0; at < len(content); at += blockBytes {
		block := content[at:min(at+blockBytes, len(content))]
		if _, err := file.ReadAt(block, int64(at)); err != nil {
			copy(block, bytes.Repeat([]byte{0xFF}, blockBytes))
		}
	}
	r.repaired[name], err = r.hooks.Stage(content)
	r.files[name] = r.repaired[name]
	return err
}

// Damage returns the first damage in the live files, or nil if they are intact.
func (r *Repair) Damage() error { return r.damage }

// IsNewLog reports whether the backup's log has another ID than the live one.
func (r *Repair) IsNewLog() bool { return r.isNewLog }

// Tail returns the last slot of the live files, or 0 if they are damaged.
func (r *Repair) Tail() uint64 { return r.report.Tail }

// AddBackup takes the backup's copy of the named segment. It fails only if Stage does.
func (r *Repair) AddBackup(name string, content []byte) error {
	backup := &segment{name: name}
	err := backup.decodeHeader(content)
	if err == nil {
		err = backup.scan(content)
	}
	if err != nil {
		r.conflict = fmt.Errorf("the backup's copy is damaged too (%v); try an older backup", err)
		return nil
	}
	r.backupTail = max(r.backupTail, backup.lastSlot())
	for slot := backup.first; slot <= backup.lastSlot(); slot++ {
		r.hooks.BackupSlot(slot, backup.payload(slot, content))
	}
	if last := backup.lastSlot(); len(backup.entries) > 0 && last > r.proofSlot {
		r.proofSlot, r.proofHash = last, sharedlog.Sum(backup.payload(last, content))
	}
	if r.id != [16]byte{} && r.id != backup.logID {
		r.isNewLog = true
		r.conflict = fmt.Errorf("the backup has %w under this name, "+
			"from another installation or from before a move or an erasure", ErrOtherLog)
		return nil
	}
	if r.damage == nil || r.conflict != nil || !r.needs(backup) {
		return nil
	}
	merged, err := r.merge(backup, content[:min(backup.end, backup.size)])
	r.conflict = err
	if merged != nil {
		r.repaired[name], err = r.hooks.Stage(merged)
		return err
	}
	return nil
}

// lastSlot returns the last slot of a scanned segment, or the slot before it if it is empty.
func (s *segment) lastSlot() uint64 { return s.first + uint64(len(s.entries)) - 1 }

// payload returns the data of a slot in a scanned segment.
func (s *segment) payload(slot uint64, content []byte) []byte {
	e := s.entries[slot-s.first]
	return content[int(e.offset)+recordHeaderBytes:][:e.length]
}

// needs reports whether the live log has a segment, or has lost it. A segment that may have been
// trimmed must not come back, because it can hold erased data.
func (r *Repair) needs(backup *segment) bool {
	switch {
	case slices.Contains(r.firsts, backup.first):
		return true
	case len(r.firsts) == 0 || backup.first > r.firsts[len(r.firsts)-1]:
		return false
	case backup.first > r.firsts[0]:
		return true
	case r.files[floorName] == nil: // If a snapshot allowed a trim, the floor may be what was lost.
		return newestSnapshot(r.files)+1 < r.firsts[0]
	}
	return r.floor < r.firsts[0] && r.floor <= backup.lastSlot()
}

// merge returns the backup's header and records, followed by the live file's later bytes. It
// returns nil if the live file is like that already.
func (r *Repair) merge(backup *segment, records []byte) ([]byte, error) {
	var live []byte
	if file := r.files[backup.name]; file != nil {
		var err error
		live, err = sharedlog.ReadFile(dryRunFile{file}, nil)
		if err != nil {
			return nil, err
		}
	}
	if bytes.HasPrefix(live, records) {
		return nil, nil
	}
	merged := slices.Concat(records, live[min(len(records), len(live)):])
	var header segment
	hasHeader := header.decodeHeader(live) == nil
	if hasHeader && header.id != backup.id {
		return nil, fmt.Errorf("%w: %s was created twice", errOtherHistory, backup.name)
	}
	// Under the wrong header, Open would discard all records as an interrupted write.
	if !hasHeader && backup.first == r.firsts[len(r.firsts)-1] && !backup.hasRecordIn(live) {
		return nil, fmt.Errorf("no record in %s matches the backup's header, "+
			"so the backup may be of %w", backup.name, ErrOtherLog)
	}
	for i, e := range backup.entries {
		start, end := int(e.offset), int(e.offset)+recordHeaderBytes+int(e.length)
		if end > len(live) || !bytes.Equal(live[start:end], merged[start:end]) {
			r.copiedTail = max(r.copiedTail, backup.first+uint64(i))
		}
	}
	return merged, nil
}

// hasRecordIn reports whether a damaged copy of the segment has any valid record.
func (s *segment) hasRecordIn(live []byte) bool {
	probe := segment{seed: s.seed, end: segmentHeaderBytes - recordAlign, size: int64(len(live))}
	return probe.checkNoLaterRecord(live, s.first) != nil
}

// Finish returns the segments to replace, by name, and describes the log that results. An intact
// log needs no segments. Finish fails if the result would be damaged or incomplete.
func (r *Repair) Finish() (map[string]*io.SectionReader, Report, error) {
	if r.damage == nil {
		return r.repaired, r.report, r.checkIntact()
	}
	report, err := r.checkRepaired()
	if errors.Is(err, errOtherHistory) && (len(r.repaired) > 0 || r.conflict != nil) {
		err = fmt.Errorf("the backup has %w; use a backup that was taken after the last restore", err)
	}
	if err != nil {
		return nil, Report{}, err
	}
	return r.repaired, report, nil
}

// checkIntact fails unless an intact log has all slots of the backup. It compares hashes, because a
// move gives the same slots a new ID, and a disk that went back in time gives other slots the same
// ID. If the live log has trimmed the slot to compare, its length must do.
func (r *Repair) checkIntact() error {
	err := r.checkLength(r.report.Tail)
	if err == nil {
		err = r.checkProofSlot()
	}
	if err != nil && r.isNewLog {
		return ErrNewLog
	}
	return err
}

func (r *Repair) checkProofSlot() error {
	next, _ := slices.BinarySearch(r.firsts, r.proofSlot+1)
	if next == 0 {
		return nil
	}
	first := r.firsts[next-1]
	live := &segment{name: fileName(first, segmentSuffix)}
	content, err := sharedlog.ReadFile(dryRunFile{r.files[live.name]}, nil)
	if err == nil {
		err = live.scanAfter(nil, first, content)
	}
	if err == nil && sharedlog.Sum(live.payload(r.proofSlot, content)) != r.proofHash {
		return fmt.Errorf("it is intact, but its slot %d is not the backup's. Either its service has "+
			"run on older data, or the backup is from before an earlier restore", r.proofSlot)
	}
	return err
}

// checkRepaired verifies the log as it would be with the repaired segments.
func (r *Repair) checkRepaired() (Report, error) {
	if r.conflict != nil {
		return Report{}, r.conflict
	}
	result := inspection{files: maps.Clone(r.files), progress: r.hooks.LiveSlot}
	maps.Copy(result.files, r.repaired)
	err := result.run()
	switch {
	case errors.As(err, new(segmentError)) && errors.Is(err, sharedlog.ErrDamaged):
		return Report{}, fmt.Errorf("the backup does not have the damaged part, "+
			"so try a newer one: %w", err)
	case err != nil:
		return Report{}, err
	case result.unchained:
		return Report{}, errors.New("its slots have no hashes that could confirm a repair")
	}
	return result.report, r.checkLength(result.report.Tail)
}

// checkLength fails unless the last slot is the live log's own, and the backup has no later one.
func (r *Repair) checkLength(tail uint64) error {
	if tail >= r.backupTail && (r.copiedTail == 0 || tail > r.copiedTail) {
		return nil
	}
	return fmt.Errorf("it is shorter than its backup, which ends at slot %d. Either its end is "+
		"lost, with any later slots, or the backup is from before an earlier restore", r.backupTail)
}

// AdviseRepair adds the command that repairs a log to an error that wraps sharedlog.ErrDamaged. It
// returns other errors unchanged.
func AdviseRepair(err error) error {
	if !errors.Is(err, sharedlog.ErrDamaged) || errors.As(err, new(advisedError)) {
		return err
	}
	return advisedError{err}
}

type advisedError struct{ error }

func (e advisedError) Error() string {
	return e.error.Error() + "; keep the files, stop the services, and run `restore -repair BACKUP`"
}

func (e advisedError) Unwrap() error { return e.error }
