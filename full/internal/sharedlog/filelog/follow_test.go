package filelog

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"dongne/full/internal/sharedlog"
)

// After each append, a Follower finds the same end as the log. If the last record is incomplete,
// the Follower stops before it. Check detects a valid record that follows a damaged one.
func TestFollow(t *testing.T) {
	dir := t.TempDir()
	log, _, err := Open(dir, Options{grow: 256})
	must(t, err)
	defer log.Close()
	path := filepath.Join(dir, fileName(1, segmentSuffix))
	file, err := os.Open(path)
	must(t, err)
	defer file.Close()
	f, err := Follow(file)
	must(t, err)
	ends := []int64{segmentHeaderBytes} // ends[n] is the offset after slot n
	for slot := uint64(1); slot <= 20; slot++ {
		if end, clean, err := f.End(); end != ends[slot-1] || !clean || err != nil {
			t.Fatalf("before slot %d: End() = %d, %t, %v; want %d, true", slot, end, clean, err, ends[slot-1])
		}
		data := bytes.Repeat([]byte{byte(slot % 3)}, int(slot*slot))
		if _, err := log.Create(context.Background(), slot, data); err != nil {
			t.Fatal(err)
		}
		ends = append(ends, log.segments[0].end)
	}
	content, err := os.ReadFile(path)
	must(t, err)
	// Simulate a torn write: cut off the record of slot 20, which has 400 bytes of payload, and
	// append zeros.
	for cut := ends[19] + 1; cut < ends[19]+recordHeaderBytes+400; cut += 13 {
		torn := append(bytes.Clone(content[:cut]), make([]byte, 500)...)
		end, clean, err := followContent(t, torn).End()
		if end != ends[19] || clean || err != nil {
			t.Fatalf("cut at byte %d: End() = %d, %t, %v; want %d, false", cut, end, clean, err, ends[19])
		}
	}
	if err := followContent(t, content[:ends[20]-3]).Check(); err != nil {
		t.Errorf("Check() with an incomplete last record = %v, want nil", err)
	}
	content[ends[9]+recordHeaderBytes]++
	damaged := followContent(t, content)
	if end, clean, err := damaged.End(); end != ends[9] || clean || err != nil {
		t.Errorf("End() with damage in slot 10 = %d, %t, %v; want %d, false", end, clean, err, ends[9])
	}
	if err := damaged.Check(); !errors.Is(err, sharedlog.ErrDamaged) {
		t.Errorf("Check() with damage in slot 10 = %v, want ErrDamaged", err)
	}
}

func followContent(t *testing.T, content []byte) *Follower {
	t.Helper()
	path := filepath.Join(t.TempDir(), "segment")
	must(t, os.WriteFile(path, content, 0o600))
	file, err := os.Open(path)
	must(t, err)
	t.Cleanup(func() { file.Close() })
	f, err := Follow(file)
	must(t, err)
	return f
}

// sizeHookFile calls a hook when Check is about to read the entire segment.
type sizeHookFile struct {
	file
	hook func()
}

func (f sizeHookFile) Size() (int64, error) {
	f.hook()
	return f.file.Size()
}

// A writer stalls in slot 2, and finishes slots 2 and 3 while Check runs.
func TestCheckAcceptsConcurrentAppends(t *testing.T) {
	dir := t.TempDir()
	log, _, err := Open(dir, Options{grow: 256})
	must(t, err)
	defer log.Close()
	const payloadBytes = 400
	for slot := uint64(1); slot <= 3; slot++ {
		_, err := log.Create(t.Context(), slot, bytes.Repeat([]byte{7}, payloadBytes))
		must(t, err)
	}
	complete, err := os.ReadFile(filepath.Join(dir, fileName(1, segmentSuffix)))
	must(t, err)
	stalled := bytes.Clone(complete)
	clear(stalled[segmentHeaderBytes+recordBytes(payloadBytes)+payloadBytes/2:])
	f := followContent(t, stalled)
	finishWrites := func() { must(t, os.WriteFile(f.segment.name, complete, 0o600)) }
	f.segment.file = sizeHookFile{f.segment.file, finishWrites}
	if err := f.Check(); err != nil {
		t.Errorf("Check() of an intact log = %v, want nil", err)
	}
}
