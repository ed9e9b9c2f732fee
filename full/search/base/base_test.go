package base

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"dongne/full/internal/testutil/testcheck"
)

// randomLog returns the writes of a log with the given number of slots, and a Reader for them. A
// write's Seq has the slot number in its upper bits, and the write's index within the slot in its
// lowest 16 bits.
func randomLog(rng *rand.Rand, slots, maxBytes int) ([]Write, Reader) {
	var all []Write
	slotStart := []int{0} // the index in all at which each slot's writes start
	for slot := range slots {
		for i := range rng.IntN(4) {
			data := bytes.Repeat([]byte{byte(rng.Uint32())}, 1+rng.IntN(maxBytes))
			all = append(all, Write{Seq: uint64(slot+1)<<16 | uint64(i), Data: data})
		}
		slotStart = append(slotStart, len(all))
	}
	return all, func(slot uint64) (uint64, []Write, error) {
		return slot, all[slotStart[slot-1]:slotStart[slot]], nil
	}
}

// readAll returns all writes in a file. It checks that each Read advances, returns only writes of
// the slots that it covers, and stays within targetBlockBytes.
func readAll(t *testing.T, f *File) (all []Write) {
	t.Helper()
	for slot := uint64(0); slot < f.Slot(); {
		upTo, writes, err := f.Read(slot + 1)
		if err != nil || upTo <= slot || upTo > f.Slot() {
			t.Fatalf("Read(%d) returned upTo %d in a file that ends at slot %d, error %v; "+
				"want a slot in between",
				slot+1, upTo, f.Slot(), err)
		}
		size := 0
		for _, w := range writes {
			size += len(w.Data)
			if writeSlot := w.Seq >> 16; writeSlot <= slot || writeSlot > upTo {
				t.Fatalf("Read(%d) returned upTo %d and a write of slot %d, which is outside that range",
					slot+1, upTo, writeSlot)
			}
		}
		if size > targetBlockBytes {
			t.Fatalf("Read(%d) returns %d bytes, want at most %d", slot+1, size, targetBlockBytes)
		}
		all, slot = append(all, writes...), upTo
	}
	return all
}

// TestRepeatedCompactionKeepsAllWrites builds each base from the previous base and ten new slots.
func TestRepeatedCompactionKeepsAllWrites(t *testing.T) {
	path := filepath.Join(t.TempDir(), "base")
	all, read := randomLog(rand.New(rand.NewPCG(1, 0)), 100, 40_000) // several blocks
	f := &File{}
	for slot := uint64(10); slot <= 100; slot += 10 {
		next, err := Create(path, slot, func(slot uint64) (uint64, []Write, error) {
			if slot <= f.Slot() {
				return f.Read(slot)
			}
			return read(slot)
		})
		testcheck.NoError(t, err)
		f.Close()
		f = next
	}
	defer f.Close()
	opened, err := Open(path)
	testcheck.NoError(t, err)
	defer opened.Close()
	for _, f := range []*File{f, opened} {
		got := readAll(t, f)
		sameWrite := func(a, b Write) bool { return a.Seq == b.Seq && bytes.Equal(a.Data, b.Data) }
		if !slices.EqualFunc(all, got, sameWrite) || f.Slot() != 100 {
			t.Errorf("the base ends at slot %d and has %d writes, "+
				"want slot 100 and the log's %d writes unchanged",
				f.Slot(), len(got), len(all))
		}
	}
}

// TestOpenRejectsDamagedFile damages a file in two ways at every offset. It truncates the file
// there, and it flips one bit there.
func TestOpenRejectsDamagedFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "base")
	_, read := randomLog(rand.New(rand.NewPCG(1, 0)), 10, 10)
	f, err := Create(path, 10, read)
	testcheck.NoError(t, err)
	f.Close()
	intact, err := os.ReadFile(path)
	testcheck.NoError(t, err)
	wantRejected := func(data []byte, how string, at int) {
		t.Helper()
		other := fmt.Sprint(path, how, at)
		testcheck.NoError(t, os.WriteFile(other, data, 0o600))
		if _, err := Open(other); !errors.Is(err, ErrDamaged) {
			t.Errorf("Open of a file %s at byte %d = %v, want %v", how, at, err, ErrDamaged)
		}
	}
	for at := range intact {
		wantRejected(intact[:at], "truncated", at)
		flipped := bytes.Clone(intact)
		flipped[at] ^= 1 << (at % 8)
		wantRejected(flipped, "with a flipped bit", at)
	}
}

// TestFailedCreateKeepsPreviousFile checks that a failed Create leaves the previous base intact,
// and leaves no temporary file.
func TestFailedCreateKeepsPreviousFile(t *testing.T) {
	path, errBroken := filepath.Join(t.TempDir(), "base"), errors.New("broken")
	_, read := randomLog(rand.New(rand.NewPCG(1, 0)), 20, 20)
	f, err := Create(path, 20, read)
	testcheck.NoError(t, err)
	defer f.Close()
	failingRead := func(slot uint64) (uint64, []Write, error) {
		if slot > 10 {
			return 0, nil, errBroken
		}
		return read(slot)
	}
	if _, err := Create(path, 30, failingRead); !errors.Is(err, errBroken) {
		t.Errorf("Create: %v, want %v", err, errBroken)
	}
	previous, err := Open(path)
	if err != nil || previous.Slot() != 20 {
		t.Fatalf("Open after a failed Create: error %v, want the previous base with 20 slots", err)
	}
	defer previous.Close()
	if files, err := os.ReadDir(filepath.Dir(path)); len(files) != 1 || err != nil {
		t.Errorf("the directory has %d files (error %v), want 1", len(files), err)
	}
}

// TestReadsReleasedFormat reads a file that release 0.2.0 wrote. Release 0.1.0 has the same format.
func TestReadsReleasedFormat(t *testing.T) {
	f, err := Open("testdata/69627d4")
	testcheck.NoError(t, err)
	defer f.Close()
	got := readAll(t, f)
	// The Seq 3<<16|1 means slot 3, index 1.
	if len(got) != 6 || got[5].Seq != 3<<16|1 || string(got[5].Data) != "second" {
		t.Errorf("read the writes %v, want 6 that end with \"second\" in slot 3", got)
	}
}
