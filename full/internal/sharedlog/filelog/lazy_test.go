package filelog

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/testutil/testcheck"
)

func TestLazyLogIndexesOnlyNewestSegments(t *testing.T) {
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
				t.Errorf("Get(%d) = %q, %v; want %q", slot, data, err, content(slot))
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

}

// Open reads only the header and the end of an old segment. Damage in between is reported when the
// segment is read.
func TestLazyOpenReadsEnds(t *testing.T) {
	dir := t.TempDir()
	options := Options{Lazy: true, SegmentBytes: 16 * initialSearchBytes, grow: 128}
	l, _, err := Open(dir, options)
	testcheck.NoError(t, err)
	for slot := uint64(1); slot <= 5*7; slot++ { // five segments of seven slots each
		_, err := l.Create(t.Context(), slot, make([]byte, 2*initialSearchBytes))
		testcheck.NoError(t, err)
	}
	testcheck.NoError(t, l.Close())
	path := filepath.Join(dir, fileName(1, segmentSuffix))
	content, err := os.ReadFile(path)
	testcheck.NoError(t, err)
	content[1000]++ // in the payload of slot 1
	testcheck.NoError(t, os.WriteFile(path, content, 0o600))

	l, _, err = Open(dir, options)
	testcheck.NoError(t, err)
	if _, err := l.Get(t.Context(), 1); !errors.Is(err, sharedlog.ErrDamaged) {
		t.Errorf("Get(1) = %v, want ErrDamaged", err)
	}
	testcheck.NoError(t, l.Close())

	testcheck.NoError(t, os.Truncate(path, int64(len(content)/2)))
	if _, _, err := Open(dir, options); !errors.Is(err, sharedlog.ErrDamaged) {
		t.Errorf("Open() with a truncated segment = %v, want ErrDamaged", err)
	}
}
