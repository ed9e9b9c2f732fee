package filelog

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"

	"dongne/internal/sharedlog"
)

var errOtherHistory = errors.New("another history")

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
	files    map[string]*io.SectionReader // the live files
	progress func(slot uint64) error
	report   Report // of the live files, if they are intact
	damage   error  // the first damage in the live files
	floor    uint64
	firsts   []uint64 // the first slots of the live segments
	id       [16]byte // the live log's ID, or zero if no header is intact

	backupTail uint64                       // the backup's last slot of this log
	copiedTail uint64                       // the last slot that only the backup has
	repaired   map[string]*io.SectionReader // the segments that differ from the live ones
	conflict   error                        // the reason not to use the backup
}

// NewRepair verifies the files of one log, given by name. It calls progress for each slot that it
// reads, now and in Finish. An error from progress ends the reading, and counts as damage.
func NewRepair(files map[string]*io.SectionReader, progress func(slot uint64) error) *Repair {
	r := &Repair{files: files, progress: progress, repaired: map[string]*io.SectionReader{}}
	live := inspection{files: files, progress: progress}
	r.damage = live.run()
	r.report = live.report
	// The inspection has reported these errors.
	r.floor, _ = readFloor(files)
	r.firsts, _ = neededSegments(files)
	for _, first := range r.firsts {
		file := files[fileName(first, segmentSuffix)]
		header, _ := io.ReadAll(io.NewSectionReader(file, 0, segmentHeaderBytes))
		var s segment
		if s.decodeHeader(header) == nil {
			r.id = s.logID
			break
		}
	}
	return r
}

// Damage returns the first damage in the live files, or nil if they are intact.
func (r *Repair) Damage() error { return r.damage }

// AddBackup takes the backup's copy of the named segment. If the live log needs it, AddBackup
// passes the repaired segment to stage, which must return a copy that stays readable. It fails only
// if stage does.
func (r *Repair) AddBackup(
	name string, content []byte, stage func([]byte) (*io.SectionReader, error),
) error {
	backup := &segment{name: name}
	err := backup.decodeHeader(content)
	if err == nil {
		err = backup.scan(content)
	}
	if err != nil {
		r.conflict = fmt.Errorf("the backup's copy is damaged too (%v); try an older backup", err)
		return nil
	}
	if r.id != [16]byte{} && r.id != backup.logID {
		r.conflict = errors.New("the backup has another log under this name, " +
			"from another installation or from before a move or an erasure")
		return nil
	}
	r.backupTail = max(r.backupTail, backup.lastSlot())
	if r.damage == nil || r.conflict != nil || !r.needs(backup) {
		return nil
	}
	merged, err := r.merge(backup, content[:min(backup.end, backup.size)])
	r.conflict = err
	if merged != nil {
		r.repaired[name], err = stage(merged)
		return err
	}
	return nil
}

// lastSlot returns the last slot of a scanned segment, or the slot before it if it is empty.
func (s *segment) lastSlot() uint64 { return s.first + uint64(len(s.entries)) - 1 }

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
// returns nil if the live file is like that already, and fails if a readable record would change.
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
	readable, err := backup.countUnchanged(live, merged)
	if err != nil {
		return nil, err
	}
	// Under the wrong header, Open would discard all records as an interrupted write.
	if !hasHeader && readable == 0 && backup.first == r.firsts[len(r.firsts)-1] {
		return nil, fmt.Errorf("no record in %s matches the backup's header, "+
			"so the backup may be of another log", backup.name)
	}
	for i, e := range backup.entries {
		start, end := int(e.offset), int(e.offset)+recordHeaderBytes+int(e.length)
		if end > len(live) || !bytes.Equal(live[start:end], merged[start:end]) {
			r.copiedTail = max(r.copiedTail, backup.first+uint64(i))
		}
	}
	return merged, nil
}

// countUnchanged returns the number of valid records in a damaged copy of the segment. It fails if
// one of them differs in merged.
func (s *segment) countUnchanged(live, merged []byte) (count int, err error) {
	for at := int64(segmentHeaderBytes); at+recordHeaderBytes < int64(len(live)); {
		slot := binary.LittleEndian.Uint64(live[at+8:])
		var data []byte
		// Before computing a checksum, test whether the slot number is plausible here.
		ok := slot >= s.first && slot-s.first < uint64(len(live))
		if ok {
			_, data, ok = s.parseRecord(live[at:])
		}
		if !ok {
			at += recordAlign
			continue
		}
		if !bytes.HasPrefix(merged[at:], live[at:][:recordHeaderBytes+len(data)]) {
			return 0, fmt.Errorf("%w: slot %d in %s differs", errOtherHistory, slot, s.name)
		}
		count++
		at += recordBytes(len(data))
	}
	return count, nil
}

// Finish returns the segments to replace, by name, and describes the log that results. An intact
// log needs no segments. Finish fails if the result would be damaged or incomplete.
func (r *Repair) Finish() (map[string]*io.SectionReader, Report, error) {
	if r.damage == nil {
		return nil, r.report, r.checkLength(r.report.Tail)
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

// checkRepaired verifies the log as it would be with the repaired segments.
func (r *Repair) checkRepaired() (Report, error) {
	if r.conflict != nil {
		return Report{}, r.conflict
	}
	result := inspection{files: maps.Clone(r.files), progress: r.progress}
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
