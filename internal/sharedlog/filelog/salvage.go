package filelog

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
)

// Damage is a place in a damaged log where slots are missing.
type Damage struct {
	File   string
	Offset int64  // of its first byte there
	After  uint64 // the last slot before it
	Before uint64 // the next one behind it; 0: none is
}

// String says where it is.
func (d Damage) String() string {
	if d.Before == 0 {
		return fmt.Sprintf("%s from byte %d, after slot %d", d.File, d.Offset, d.After)
	}
	return fmt.Sprintf("%s from byte %d, slots %d to %d", d.File, d.Offset, d.After+1, d.Before-1)
}

// Salvage reads what a log has that Open refuses because it is damaged: it calls do with the newest snapshot as slot 0, if there is one, and with
// the slots that are whole, in order. It returns what is missing between and behind them, and changes nothing.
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
	var trailing *Damage // behind the last slot
	for i, first := range slotsInNames(names, segmentSuffix) {
		if i == 0 {
			lastSlot = first - 1
		}
		s := &segment{name: fileName(first, segmentSuffix)}
		content, err := l.readFile(s.name)
		if err != nil {
			return nil, err
		}
		end := int64(segmentHeaderBytes) // of the last slot
		headerOK := s.decodeHeader(content) == nil
		for at := end; headerOK && at+recordHeaderBytes < int64(len(content)); {
			slot := binary.LittleEndian.Uint64(content[at+8:])
			var data []byte
			ok := slot >= max(first, lastSlot+1) && slot-first < uint64(len(content)) // or it cannot stand here
			if ok {
				_, data, ok = s.parseRecord(content[at:])
			}
			if !ok {
				at += recordAlign
				continue
			}
			if slot != lastSlot+1 {
				start := cmp.Or(trailing, &Damage{File: s.name, Offset: end})
				damage = append(damage, Damage{start.File, start.Offset, lastSlot, slot})
			}
			if err := visit(slot, data); err != nil {
				return nil, err
			}
			at += recordBytes(len(data))
			lastSlot, end, trailing = slot, at, nil
		}
		if trailing == nil && (!headerOK || len(bytes.Trim(content[min(end, int64(len(content))):], "\x00")) > 0) {
			trailing = &Damage{File: s.name, Offset: end}
		}
	}
	if trailing != nil {
		damage = append(damage, Damage{trailing.File, trailing.Offset, lastSlot, 0})
	}
	return damage, nil
}
