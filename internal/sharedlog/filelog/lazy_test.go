package filelog

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"dongne/internal/sharedlog"
	"dongne/internal/testcheck"
)

func TestLazy(t *testing.T) {
	const slotCount = 20 // two for each segment
	dir := t.TempDir()
	options := Options{Lazy: true, SegmentBytes: 128, grow: 128}
	content := func(slot uint64) string { return fmt.Sprintf("slot %10d", slot) }
	openLazy := func() *Log {
		l, _, err := Open(dir, options)
		testcheck.NoError(t, err)
		t.Cleanup(func() { l.Close() })
		return l
	}
	check := func(l *Log) {
		t.Helper()
		for slot := uint64(slotCount); slot > 0; slot-- {
			data, err := l.Get(t.Context(), slot)
			if err != nil || string(data) != content(slot) {
				t.Errorf("slot %d: %q, %v", slot, data, err)
			}
		}
		indexed := 0
		for _, s := range l.segments {
			indexed += len(s.entries)
		}
		if indexed != 2*indexedSegments {
			t.Errorf("%d slots are indexed, want %d", indexed, 2*indexedSegments)
		}
	}

	l := openLazy()
	for slot := uint64(1); slot <= slotCount; slot++ {
		_, err := l.Create(t.Context(), slot, []byte(content(slot)))
		testcheck.NoError(t, err)
	}
	check(l)
	testcheck.NoError(t, l.Close())
	l = openLazy()
	check(l)
	testcheck.NoError(t, l.Close())

	// Damage in old segments, or a missing one, is reported when they are read.
	testcheck.NoError(t, os.Truncate(filepath.Join(dir, fileName(1, segmentSuffix)), 100))
	testcheck.NoError(t, os.Remove(filepath.Join(dir, fileName(7, segmentSuffix))))
	l = openLazy()
	for _, slot := range []uint64{2, 7} {
		if _, err := l.Get(t.Context(), slot); !errors.Is(err, sharedlog.ErrDamaged) {
			t.Errorf("slot %d: %v, want ErrDamaged", slot, err)
		}
	}
}
