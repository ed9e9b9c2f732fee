package filelog_test

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"dongne/full/internal/sharedlog/enginetest"
	"dongne/full/internal/sharedlog/filelog"
)

// Purge removes trimmed slots from the disk even if their segment is not full. If the segment also
// has untrimmed slots, a later Trim removes it.
func TestPurge(t *testing.T) {
	dir := t.TempDir()
	log, _ := open(t, dir, filelog.Options{})
	create := func(text string) {
		t.Helper()
		enginetest.MustCreate(t, log, log.Tail()+1, []byte(text))
	}
	// trim removes the slots before the given one. The test looks for the word "kim" on the disk to
	// see whether a trimmed slot is still there.
	trim := func(slot uint64) {
		t.Helper()
		must(t, log.SaveSnapshot(t.Context(), slot-1, []byte("a snapshot")))
		must(t, log.Trim(slot))
	}
	wantOnDisk := func(when string, want bool) {
		t.Helper()
		found := false
		files, _ := filepath.Glob(filepath.Join(dir, "*"))
		for _, file := range files {
			data, _ := os.ReadFile(file)
			found = found || bytes.Contains(data, []byte("kim"))
		}
		if found != want {
			t.Errorf("%s: the trimmed text is on the disk: %v, want %v", when, found, want)
		}
	}
	create("kim was here")
	create("and went")
	trim(2)
	wantOnDisk("after Trim", true)
	must(t, log.Purge())
	wantOnDisk("after Purge of a segment with an untrimmed slot", true)
	create("a third")
	trim(3)
	wantOnDisk("after Trim of that slot", false)
	create("kim is back")
	trim(5)
	must(t, log.Purge())
	wantOnDisk("after Purge of a completely trimmed segment", false)
	must(t, log.Close())
	log, report, err := filelog.Open(dir, filelog.Options{})
	if err != nil || report.Tail != 4 || report.First != 5 {
		t.Fatalf("Open() = %+v, %v; want tail 4 and first slot 5", report, err)
	}
	create("the fifth")
	must(t, log.Close())
}
