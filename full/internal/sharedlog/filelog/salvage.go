package filelog

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
)

// Damage describes a position in a damaged log where slots are missing.
type Damage struct {
	File   string
	Offset int64  // position in File where the damage starts
	After  uint64 // the last intact slot before the damage
	Before uint64 // the first intact slot after the damage, or 0 if there is none
}

// String describes the position and the missing slots.
func (d Damage) String() string {
	if d.Before == 0 {
		return fmt.Sprintf("%s from byte %d, after slot %d", d.File, d.Offset, d.After)
	}
	return fmt.Sprintf("%s from byte %d, slots %d to %d", d.File, d.Offset, d.After+1, d.Before-1)
}

// Salvage reads a log that Open rejects as damaged, without changing the log. If there is a
// snapshot, it first calls visit with slot number 0 and the newest snapshot. It then calls visit
// with each intact slot in order. It returns a Damage for each gap between these slots, and one for
// any damage after the last slot.
func Salvage(dir string, visit func(slot uint64, data []byte) error) (damage []Damage, err error) {
	files, err := openDir(dir)
	if err != nil {
		return nil, err
	}
	l := &Log{files: files}
	names, err := files.list()
	if err != nil {
		return nil, err
	}
	if snapshots := slotsInNames(names, snapshotSuffix); len(snapshots) > 0 {
		snapshot, err := l.readFile(fileName(snapshots[len(snapshots)-1], snapshotSuffix))
		if err == nil {
			err = visit(0, snapshot)
		}
		if err != nil {
			return nil, err
		}
	}
	lastSlot := uint64(0)
	var trailing *Damage // damage after lastSlot, if any
	for i, first := range slotsInNames(names, segmentSuffix) {
		if i == 0 {
			lastSlot = first - 1
		}
		s := &segment{name: fileName(first, segmentSuffix)}
		content, err := l.readFile(s.name)
		if err != nil {
			return nil, err
		}
		end := int64(segmentHeaderBytes) // offset after the last intact record
		headerOK := s.decodeHeader(content) == nil
		// Look for a valid record at every aligned offset, to find the records after a damaged one.
		for at := end; headerOK && at+recordHeaderBytes < int64(len(content)); {
			slot := binary.LittleEndian.Uint64(content[at+8:])
			var data []byte
			// Before computing a checksum, test whether the slot number is plausible here.
			ok := slot >= max(first, lastSlot+1) && slot-first < uint64(len(content))
			if ok {
				_, data, ok = s.parseRecord(content[at:])
			}
			if !ok {
				at += recordAlign
				continue
			}
			if slot != lastSlot+1 {
				start := cmp.Or(trailing, &Damage{File: s.name, Offset: end})
				damage = append(damage,
					Damage{File: start.File, Offset: start.Offset, After: lastSlot, Before: slot})
			}
			if err := visit(slot, data); err != nil {
				return nil, err
			}
			at += recordBytes(len(data))
			lastSlot = slot
			end = at
			trailing = nil
		}
		rest := bytes.Trim(content[min(end, int64(len(content))):], "\x00")
		if trailing == nil && (!headerOK || len(rest) > 0) {
			trailing = &Damage{File: s.name, Offset: end}
		}
	}
	if trailing != nil {
		damage = append(damage, Damage{File: trailing.File, Offset: trailing.Offset, After: lastSlot})
	}
	return damage, nil
}
