package filelog

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"strings"
	"testing"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/enginetest"
)

// writeLog writes the payloads to a new log and closes it. It returns the log's directory and its
// only segment.
func writeLog(t *testing.T, payloads ...string) (*memFS, *inode) {
	t.Helper()
	m := newMemFS(1)
	log := openIn(t, m, 0)
	for i, p := range payloads {
		enginetest.MustCreate(t, log, uint64(i)+1, []byte(p))
	}
	log.Close()
	return m, m.current[fileName(1, segmentSuffix)]
}

// reopen opens the log in m and returns the payloads of its slots.
func reopen(t *testing.T, m *memFS) ([]string, Report, error) {
	t.Helper()
	log, report, err := Open("memory", Options{files: m, grow: 1024})
	if err != nil {
		return nil, Report{}, err
	}
	defer log.Close()
	var got []string
	for slot := log.First(); slot <= log.Tail(); slot++ {
		data, err := log.Get(t.Context(), slot)
		if err != nil {
			t.Fatalf("Get(%d): %v", slot, err)
		}
		got = append(got, string(data))
	}
	return got, report, nil
}

// checkAppendWorks appends a slot to the log in m, and checks that it survives a reopen. existing
// lists the payloads that the log already has.
func checkAppendWorks(t *testing.T, m *memFS, existing []string) {
	t.Helper()
	log := openIn(t, m, 0)
	enginetest.MustCreate(t, log, uint64(len(existing))+1, []byte("next"))
	log.Close()
	after, report, err := reopen(t, m)
	hasNewSlot := len(after) == len(existing)+1 && after[len(existing)] == "next"
	if err != nil || !hasNewSlot || report.Cut.Bytes != 0 {
		t.Fatalf("reopen() after recovery and an append = %q, %v, %v; "+
			"want the new slot and nothing discarded", after, report, err)
	}
}

func payloads() []string {
	return []string{"one", strings.Repeat("two ", 40), "three, and a little more", strings.Repeat("\x00four", 30)}
}

// isPrefix reports whether got is a prefix of want.
func isPrefix(got, want []string) bool {
	return len(got) <= len(want) && strings.Join(got, "|") == strings.Join(want[:len(got)], "|")
}

// The test truncates the segment at every byte, or zeroes it from there on. Open must recover a
// prefix of the slots and report the discarded bytes, and the log must accept further writes.
func TestCrashAtEveryByte(t *testing.T) {
	want := payloads()
	_, intact := writeLog(t, want...)
	content := bytes.Clone(intact.current)
	used := len(bytes.TrimRight(content, "\x00"))
	for at := segmentHeaderBytes; at <= used; at++ {
		for _, zeros := range []bool{false, true} {
			m, f := writeLog(t, want...)
			f.current = bytes.Clone(content[:at])
			if zeros {
				f.current = append(f.current, make([]byte, len(content)-at)...)
			}
			dataEnd := len(bytes.TrimRight(f.current, "\x00"))
			got, report, err := reopen(t, m)
			if err != nil || !isPrefix(got, want) {
				t.Fatalf("cut at byte %d (zeros: %v): reopen() = %q, %v; want a prefix of the slots",
					at, zeros, got, err)
			}
			end := segmentHeaderBytes
			for _, p := range got {
				end += int(recordBytes(len(p)))
			}
			wantCut := Cut{}
			if dataEnd > end {
				wantCut = Cut{File: fileName(1, segmentSuffix), Offset: int64(end), Bytes: int64(dataEnd - end)}
			}
			if report.Cut != wantCut {
				t.Fatalf("cut at byte %d (zeros: %v): report %+v, want %+v", at, zeros, report.Cut, wantCut)
			}
			checkAppendWorks(t, m, got)
		}
	}
}

// The test flips each bit of the segment in turn. A flip before the last record must cause an error
// with the file and offset, unless it is in padding. A flip in the last record may at worst discard
// that record. No flip may change the data that is read.
func TestFlipEveryBit(t *testing.T) {
	want := payloads()
	_, intact := writeLog(t, want...)
	content := bytes.Clone(intact.current)
	lastOffset := segmentHeaderBytes
	for _, p := range want[:len(want)-1] {
		lastOffset += int(recordBytes(len(p)))
	}
	rejected := 0
	// Also flip the bits in the first 40 bytes after the last record.
	testedBytes := lastOffset + int(recordBytes(len(want[len(want)-1]))) + 40
	for bit := range 8 * testedBytes {
		at := bit / 8
		m, f := writeLog(t, want...)
		f.current = bytes.Clone(content)
		f.current[at] ^= 1 << (bit % 8)
		got, report, err := reopen(t, m)
		switch {
		case err != nil:
			rejected++
			namesFile := strings.Contains(err.Error(), fileName(1, segmentSuffix))
			namesOffset := strings.Contains(err.Error(), "byte") || at < 8 // a wrong magic has no offset
			if !errors.Is(err, sharedlog.ErrDamaged) || !namesFile || !namesOffset {
				t.Fatalf("bit %d of byte %d: reopen() = %q, want ErrDamaged with the file and offset",
					bit%8, at, err)
			}
			if at >= lastOffset {
				t.Fatalf("bit %d of byte %d, in the last record: reopen() = %v, want no error", bit%8, at, err)
			}
		case !isPrefix(got, want),
			len(got) < len(want)-1,                  // more than the last record is gone
			at < lastOffset && len(got) < len(want): // an undamaged last record is gone
			t.Fatalf("bit %d of byte %d: reopen() = %q, want all undamaged slots", bit%8, at, got)
		case len(got) < len(want) && report.Cut.Bytes == 0:
			t.Fatalf("bit %d of byte %d: a record is gone without a report", bit%8, at)
		}
	}
	// Only flips in the padding of records may go unnoticed. This is a generous bound on the
	// padding before the last record.
	const maxPaddingBytes = 52
	if rejected < 8*(lastOffset-maxPaddingBytes) {
		t.Errorf("Open rejected %d of %d flips before the last record, "+
			"want all that are not in padding", rejected, 8*lastOffset)
	}
}

func TestDamageErrorHasFileAndOffset(t *testing.T) {
	m, f := writeLog(t, payloads()...)
	second := int64(segmentHeaderBytes) + recordBytes(len(payloads()[0]))
	third := second + recordBytes(len(payloads()[1]))
	f.current[second+20] ^= 1 // in the payload of the second record
	_, _, err := reopen(t, m)
	want := fmt.Sprintf("%s at byte %d holds no valid record of slot 2, but slot 3 follows at byte %d",
		fileName(1, segmentSuffix), second, third)
	if !errors.Is(err, sharedlog.ErrDamaged) || !strings.Contains(err.Error(), want) {
		t.Fatalf("reopen() = %v, want ErrDamaged with %q", err, want)
	}
}

// Swapping any two records is damage. That includes the last two, which must not be mistaken for an
// interrupted write.
func TestSwappedRecordsAreDamage(t *testing.T) {
	all := []string{"record one", "record two", "record six", "record ten"}
	size := int(recordBytes(len(all[0])))
	for a := range all {
		for b := range a {
			m, f := writeLog(t, all...)
			left := f.current[segmentHeaderBytes+b*size:][:size]
			right := f.current[segmentHeaderBytes+a*size:][:size]
			saved := bytes.Clone(left)
			copy(left, right)
			copy(right, saved)
			if got, _, err := reopen(t, m); !errors.Is(err, sharedlog.ErrDamaged) {
				t.Errorf("records %d and %d swapped: %q, %v; want ErrDamaged", b+1, a+1, got, err)
			}
		}
	}
}

// A new segment starts in a file that still contains the records of another segment. Open must not
// accept any of these records, although they have the expected offsets and slot numbers. The case
// sameID is a mutant that gives both segments the same ID.
func TestStaleRecordsAreIgnored(t *testing.T) {
	for _, sameID := range []bool{false, true} {
		m, f := writeLog(t, "stale one", "stale two", "stale six")
		s := &segment{name: fileName(1, segmentSuffix)}
		must(t, s.decodeHeader(f.current))
		if !sameID {
			s.setID([16]byte{1, 2, 3})
		}
		copy(f.current, s.encodeHeader())
		got, report, err := reopen(t, m)
		must(t, err)
		if accepted := len(got) > 0; accepted != sameID {
			t.Errorf("with sameID = %v, reopen() = %q; want stale records only with the same ID", sameID, got)
		}
		if !sameID {
			if report.Cut.Offset != segmentHeaderBytes {
				t.Errorf("report %+v, want a cut at byte %d", report.Cut, segmentHeaderBytes)
			}
			checkAppendWorks(t, m, nil)
		}
	}
}

// A payload may contain a copy of earlier records. If its write is interrupted, Open must not
// mistake these copies for signs of damage.
func TestTornPayloadWithCopiedRecords(t *testing.T) {
	m, f := writeLog(t, "one", "two")
	copiedRecords := string(f.current[segmentHeaderBytes:][:2*recordBytes(3)])
	log := openIn(t, m, 0)
	enginetest.MustCreate(t, log, 3, []byte(copiedRecords+"end"))
	log.Close()
	// Tear the third record by zeroing the first byte of "end".
	f.current[segmentHeaderBytes+2*recordBytes(3)+recordHeaderBytes+int64(len(copiedRecords))] = 0
	got, report, err := reopen(t, m)
	if err != nil || len(got) != 2 || report.Cut.Bytes == 0 {
		t.Fatalf("reopen() = %q, %v, %v; want two slots and a discarded write", got, report, err)
	}
}

// writeSegments fills the log in m up to the given slot. It fails the test unless the log then has
// at least three segments.
func writeSegments(t *testing.T, m *memFS, slots uint64) *Log {
	t.Helper()
	log := openIn(t, m, 1024)
	for slot := log.Tail() + 1; slot <= slots; slot++ {
		enginetest.MustCreate(t, log, slot, bytes.Repeat([]byte{byte(slot)}, 200))
	}
	if len(log.segments) < 3 {
		t.Fatalf("the log has %d segments, want at least 3", len(log.segments))
	}
	return log
}

// Open fails if a segment is missing, truncated, renamed, from another log or in an unknown format.
func TestInconsistentSegmentsAreRejected(t *testing.T) {
	// Each segment holds four slots.
	second, third := fileName(5, segmentSuffix), fileName(9, segmentSuffix)
	for name, damage := range map[string]func(*memFS){
		"first is gone":   func(m *memFS) { delete(m.current, fileName(1, segmentSuffix)) },
		"second is gone":  func(m *memFS) { delete(m.current, second) },
		"second is short": func(m *memFS) { m.current[second].current = m.current[second].current[:700] },
		"second is empty": func(m *memFS) { m.current[second].current = nil },
		"renamed": func(m *memFS) {
			m.current[fileName(11, segmentSuffix)] = m.current[third]
			delete(m.current, third)
		},
		"from another log": func(m *memFS) {
			other := newMemFS(2)
			writeSegments(t, other, 12).Close()
			m.current[third] = other.current[third]
		},
		"version": func(m *memFS) {
			h := m.current[second].current
			h[8] = 2 // the format version
			binary.LittleEndian.PutUint32(h[12:], headerChecksum(h[:64]))
		},
	} {
		m := newMemFS(1)
		writeSegments(t, m, 12).Close()
		if _, _, err := reopen(t, m); err != nil {
			t.Fatalf("before the damage: %v", err)
		}
		damage(m)
		got, _, err := reopen(t, m)
		wantDamaged := name != "version"
		if err == nil || (wantDamaged && !errors.Is(err, sharedlog.ErrDamaged)) {
			t.Errorf("%s: reopen() = %d slots, %v; want ErrDamaged or a version error", name, len(got), err)
		} else {
			t.Logf("%s: %v", name, err)
		}
	}
}

// Open fails if the snapshot is newer than the log, and the error names both files.
func TestSnapshotAheadOfLog(t *testing.T) {
	m := newMemFS(1)
	log := writeSegments(t, m, 12)
	data := snapshotAt(12)
	if err := log.SaveSnapshot(t.Context(), 13, data); err == nil {
		t.Error("SaveSnapshot beyond the tail succeeded")
	}
	must(t, log.SaveSnapshot(t.Context(), 12, data))
	log.Close()
	last := fileName(9, segmentSuffix)
	delete(m.current, last)
	_, _, err := reopen(t, m)
	namesCause := err != nil &&
		strings.Contains(err.Error(), fileName(12, snapshotSuffix)) &&
		strings.Contains(err.Error(), fileName(5, segmentSuffix)) &&
		strings.Contains(err.Error(), "is 8")
	if !errors.Is(err, sharedlog.ErrAhead) || !namesCause {
		t.Errorf("reopen() without the last segment = %v, want ErrAhead with both file names and slot 8", err)
	}
	for name := range m.current {
		if strings.HasSuffix(name, segmentSuffix) {
			delete(m.current, name)
		}
	}
	if _, _, err := reopen(t, m); !errors.Is(err, sharedlog.ErrAhead) {
		t.Errorf("reopen() without any segment = %v, want ErrAhead", err)
	}
}

// After Trim, creating a slot below the floor still returns Taken, and the old segments are
// deleted.
func TestTrim(t *testing.T) {
	m := newMemFS(1)
	log := writeSegments(t, m, 12)
	if got, want := log.Bytes(11), sumRecordBytes(t, log, 1, 11); len(log.segments) < 2 || got != want {
		t.Errorf("Bytes(11) = %d in %d segments, want %d in several", got, len(log.segments), want)
	}
	first := m.current[fileName(1, segmentSuffix)]
	if err := log.Trim(3); err == nil {
		t.Fatal("Trim without a snapshot succeeded")
	}
	must(t, log.SaveSnapshot(t.Context(), 10, snapshotAt(10)))
	if err := log.Trim(12); err == nil {
		t.Fatal("Trim beyond the snapshot succeeded")
	}
	must(t, log.Trim(10))
	for range 2 {
		for slot := uint64(1); slot <= 12; slot++ {
			if outcome, err := log.Create(t.Context(), slot, []byte("again")); outcome != sharedlog.Taken {
				t.Errorf("Create(%d) = %v, %v; want taken", slot, outcome, err)
			}
			_, err := log.Get(t.Context(), slot)
			trimmed := slot < 10
			if errors.Is(err, sharedlog.ErrTrimmed) != trimmed || (!trimmed && err != nil) {
				t.Errorf("Get(%d) = %v, want ErrTrimmed below slot 10 and no error otherwise", slot, err)
			}
		}
		if len(log.segments) != 1 || log.First() != 10 {
			t.Errorf("%d segments from slot %d, want 1 from 10", len(log.segments), log.First())
		}
		if below, kept := log.Bytes(9), log.Bytes(12); below != 0 || kept != sumRecordBytes(t, log, 10, 12) {
			t.Errorf("%d bytes below the floor, %d above, want 0 and %d",
				below, kept, sumRecordBytes(t, log, 10, 12))
		}
		log.Close()
		m.restart(true) // with a power failure
		// Put an old segment and an old snapshot back, as if the crash had undone their deletion.
		m.current[fileName(1, segmentSuffix)], m.current[fileName(3, snapshotSuffix)] = first, first
		log = openIn(t, m, 1024)
	}
	if _, ok := m.current[fileName(1, segmentSuffix)]; ok {
		t.Error("a segment below the floor was left")
	}
	if _, ok := m.current[fileName(3, snapshotSuffix)]; ok {
		t.Error("an old snapshot was left")
	}
	log.Close()
	delete(m.current, fileName(10, snapshotSuffix))
	if _, _, err := reopen(t, m); !errors.Is(err, sharedlog.ErrDamaged) ||
		!strings.Contains(err.Error(), "no snapshot of slot 9") {
		t.Errorf("reopen() without the snapshot = %v, want ErrDamaged for the missing snapshot", err)
	}
}

// sumRecordBytes returns the total size of the records of the slots in [from, to].
func sumRecordBytes(t *testing.T, log *Log, from, to uint64) (sum int64) {
	t.Helper()
	for slot := from; slot <= to; slot++ {
		data, err := log.Get(t.Context(), slot)
		must(t, err)
		sum += recordBytes(len(data))
	}
	return sum
}

// Open fails if any bit of the floor file is flipped.
func TestDamagedFloorIsRejected(t *testing.T) {
	m := newMemFS(1)
	log := writeSegments(t, m, 12)
	must(t, log.SaveSnapshot(t.Context(), 10, snapshotAt(10)))
	must(t, log.Trim(10))
	log.Close()
	floor := m.current[floorName].current
	for bit := range len(floor) * 8 {
		floor[bit/8] ^= 1 << (bit % 8)
		if _, _, err := reopen(t, m); err == nil {
			t.Errorf("reopen() with bit %d of the floor flipped succeeded, want an error", bit)
		}
		floor[bit/8] ^= 1 << (bit % 8)
	}
	if _, _, err := reopen(t, m); err != nil {
		t.Errorf("reopen() with the original floor = %v, want no error", err)
	}
}

// If the disk is full when a segment is extended or created, only that Create fails. If the sync
// fails for another reason, the slot is not written either, but the log stops accepting writes.
func TestFullWhenSyncing(t *testing.T) {
	// With large segments, the second Create extends the segment. With small ones, it starts a new
	// segment.
	for _, segmentBytes := range []int64{1 << 20, 1024} {
		m := newMemFS(1)
		log := openIn(t, m, segmentBytes)
		enginetest.MustCreate(t, log, 1, make([]byte, 500))
		m.syncReportsFull = true
		outcome, err := log.Create(t.Context(), 2, make([]byte, 600))
		if outcome != sharedlog.NotApplied || !errors.Is(err, sharedlog.ErrFull) {
			t.Fatalf("Create on a full disk = %v, %v; want not_applied, ErrFull", outcome, err)
		}
		m.syncReportsFull = false
		enginetest.MustCreate(t, log, 2, make([]byte, 600))
		m.syncFails = true
		outcome, err = log.Create(t.Context(), 3, make([]byte, 3000))
		if outcome != sharedlog.NotApplied || !errors.Is(err, sharedlog.ErrStopped) {
			t.Fatalf("Create with a failing extension = %v, %v; want not_applied, ErrStopped", outcome, err)
		}
		if outcome, err := log.Create(t.Context(), 3, nil); outcome == sharedlog.Created || err == nil {
			t.Fatalf("Create after a failed sync = %v, %v; want an error", outcome, err)
		}
		m.restart(true) // with a power failure
		if got, _, err := reopen(t, m); err != nil || len(got) != 2 {
			t.Fatalf("recovered %d slots, %v; want 2", len(got), err)
		}
	}
}

// openIn opens the log in m. A segment size of 0 is the default.
func openIn(t *testing.T, m *memFS, segmentBytes int64) *Log {
	t.Helper()
	log, _, err := Open("memory", Options{files: m, grow: 1024, SegmentBytes: segmentBytes})
	must(t, err)
	return log
}

func snapshotAt(slot uint64) []byte {
	return (&sharedlog.Snapshot{Position: sharedlog.Position{Slot: slot}}).Encode()
}
