package filelog

import (
	"slices"
	"testing"
)

// A syncRecorder is a file that records its size at each sync.
type syncRecorder struct {
	file
	size   int64
	synced []int64
}

func (f *syncRecorder) WriteAt(data []byte, at int64) (int, error) {
	f.size = at + int64(len(data))
	return len(data), nil
}

func (f *syncRecorder) Sync() error {
	f.synced = append(f.synced, f.size)
	return nil
}

func TestLargeSnapshotIsSyncedInSteps(t *testing.T) {
	const step = maxUnsyncedBytes
	var f syncRecorder
	must(t, writeDurably(&f, [][]byte{make([]byte, 100), make([]byte, 2*step+1)}))
	want := []int64{100 + step, 100 + 2*step, 101 + 2*step}
	if !slices.Equal(f.synced, want) {
		t.Errorf("writeDurably() syncs at the sizes %v, want %v", f.synced, want)
	}
}
