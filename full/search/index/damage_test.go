package index

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"dongne/full/internal/testsize"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/search/segment"
)

// smallIndexFiles returns the files of an index with three segments and some replaced and deleted
// documents. It also returns the current titles by ID.
func smallIndexFiles(t *testing.T) (files map[string][]byte, want map[string]string) {
	t.Helper()
	dir := t.TempDir()
	x := open(t, dir, Options{manual: true, smallBytes: 1})
	for seq := uint64(1); seq <= 90; seq++ {
		// The squares modulo 67 repeat, so some writes replace earlier ones.
		w := newWrite(seq, fmt.Sprint("d", seq*seq%67), fmt.Sprint("title ", seq))
		if seq%10 == 0 {
			w.Document = nil
		}
		x.Apply(seq, []Write{w})
		if seq%30 == 0 {
			x.flushUpTo(seq)
		}
	}
	want, err := titlesAt(t, x, 90)
	testcheck.NoError(t, err)
	testcheck.NoError(t, x.Close())
	files = map[string][]byte{}
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		files[e.Name()], _ = os.ReadFile(filepath.Join(dir, e.Name()))
	}
	if err != nil || len(files) != 4 {
		t.Fatalf("%d files, %v; want 3 segments and a manifest", len(files), err)
	}
	return files, want
}

// TestDamage corrupts, truncates and removes each file. The index must detect the damage, and must
// never return a wrong document.
func TestDamage(t *testing.T) {
	files, want := smallIndexFiles(t)
	dir := t.TempDir()
	// checkDetected opens a copy of the index in which the named file has the given data, or is
	// missing if data is nil.
	checkDetected := func(name, damage string, data []byte) {
		testcheck.NoError(t, os.RemoveAll(dir))
		os.Mkdir(dir, 0o700)
		for file, content := range files {
			if file == name {
				content = data
			}
			if content != nil {
				os.WriteFile(filepath.Join(dir, file), content, 0o600)
			}
		}
		x, err := Open(dir, Options{manual: true})
		if err != nil {
			t.Fatalf("%s %s: Open: %v", name, damage, err)
		}
		detected := len(x.Damaged()) > 0
		got, err := titlesAt(t, x, x.Position())
		if errors.Is(err, segment.ErrDamaged) {
			detected = len(x.Verify(t.Context())) > 0
		} else if err != nil {
			t.Fatalf("%s %s: Search: %v", name, damage, err)
		}
		looksNew := data == nil && name == manifestName // a missing manifest means an empty index
		if !detected && !looksNew {
			t.Fatalf("%s %s: the damage was not detected", name, damage)
		}
		for id, title := range got {
			if want[id] != title {
				t.Fatalf("%s %s: %s is %q, want %q", name, damage, id, title, want[id])
			}
		}
		_, statErr := os.Stat(filepath.Join(dir, name))
		removedByIndex := statErr != nil && data != nil
		if len(x.Damaged()) > 0 && removedByIndex {
			if _, err := os.Stat(filepath.Join(dir, name+damagedSuffix)); err != nil {
				t.Fatalf("%s %s: the damaged file was not renamed: %v", name, damage, err)
			}
		}
	}
	// Damage every 13th byte in a long test run, and fewer bytes otherwise.
	step := 13 * 8 / testsize.Fewer(8)
	for name, intact := range files {
		checkDetected(name, "missing", nil)
		for at := 0; at < len(intact); at += step {
			flipped := append([]byte{}, intact...)
			flipped[at] ^= 1 << (at % 8)
			checkDetected(name, fmt.Sprint("with a flipped bit in byte ", at), flipped)
			checkDetected(name, fmt.Sprint("cut at byte ", at), intact[:at])
		}
	}
}

// TestDamageAfterOpenFailsSearchesAndIsRemembered replaces a document whose old version is
// unreadable. The old version cannot be marked as deleted, so searches must fail. After a restart,
// the index skips the damaged segment and still reports the damage.
func TestDamageAfterOpenFailsSearchesAndIsRemembered(t *testing.T) {
	files, _ := smallIndexFiles(t)
	dir := t.TempDir()
	for name, data := range files {
		os.WriteFile(filepath.Join(dir, name), data, 0o600)
	}
	x := open(t, dir, Options{manual: true})
	newest := (*x.parts.Load())[0]
	f, err := os.OpenFile(filepath.Join(dir, newest.storage.Load().file), os.O_WRONLY, 0)
	testcheck.NoError(t, err)
	f.WriteAt([]byte("?"), 3)
	f.Close()
	v, err := newest.Version(0)
	if !errors.Is(err, segment.ErrDamaged) {
		t.Fatalf("Version(0) of a corrupted segment = %v, %v, want ErrDamaged", v, err)
	}
	x.Apply(100, []Write{newWrite(100, "d1", "new")})
	err = x.Search(t.Context(), collectorAt(t, 100))
	if !errors.Is(err, segment.ErrDamaged) || len(x.Damaged()) != 1 {
		t.Errorf("Search() = %v and Damaged() = %v, want ErrDamaged and one damaged file", err, x.Damaged())
	}
	x.maintain()
	testcheck.NoError(t, x.Close())
	x = open(t, dir, Options{manual: true})
	titles, err := titlesAt(t, x, 100)
	if err != nil || titles["d1"] != "new" || len(x.Damaged()) != 1 {
		t.Errorf("after a restart, got titles %v, error %v and damage %v; "+
			"want the new d1 and one damaged file",
			titles, err, x.Damaged())
	}
}

// TestHitsOutliveMergedSegment reads hits after their segment was merged and its file was deleted.
func TestHitsOutliveMergedSegment(t *testing.T) {
	x := open(t, t.TempDir(), Options{manual: true})
	x.Apply(1, []Write{newWrite(1, "a", "one")})
	x.Checkpoint()
	collector := collectorAt(t, 1)
	testcheck.NoError(t, x.Search(t.Context(), collector))
	x.Apply(2, []Write{newWrite(2, "b", "two")})
	x.Checkpoint()
	// The garbage collector would close the merged segment's file if the hits did not refer to it.
	runtime.GC()
	runtime.GC()
	files, _ := filepath.Glob(filepath.Join(x.dir, "*"+segmentSuffix))
	hits, err := collector.Hits()
	if err != nil || len(hits) != 1 || len(files) != 1 {
		t.Errorf("Hits() = %v, %v with segment files %v, want one hit and one file", hits, err, files)
	}
}

// TestLargeMergesGoToDiskOrFallBackToMemory checks that large merges write directly to files, and
// stay in memory while the directory is unavailable. No unused file may remain.
func TestLargeMergesGoToDiskOrFallBackToMemory(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "index")
	x := open(t, dir, Options{manual: true, smallBytes: 1})
	want := map[string]string{}
	// grow adds the given number of documents, one segment at a time, and checks the index.
	grow := func(count uint64) {
		for from := x.Position(); x.Position() < from+count; {
			seq := x.Position() + 1
			id := fmt.Sprint(seq)
			want[id] = "title " + id
			x.Apply(seq, []Write{newWrite(seq, id, want[id])})
			x.flushUpTo(seq)
			x.maintain()
		}
		titles, err := titlesAt(t, x, x.Position())
		if err != nil || !maps.Equal(titles, want) || x.Stats().Segments > maxSegments {
			t.Errorf("at position %d, got titles %v, error %v and stats %+v; "+
				"want all titles in at most maxSegments segments",
				x.Position(), titles, err, x.Stats())
		}
	}
	countFileSegments := func() (files int) {
		for _, p := range *x.parts.Load() {
			if name := p.storage.Load().file; name != "" {
				files++
			}
		}
		return files
	}
	grow(40)
	files, _ := filepath.Glob(filepath.Join(dir, "*"+segmentSuffix))
	if inFiles := countFileSegments(); inFiles == 0 || len(files) != inFiles {
		t.Errorf("%d segments are in files, and the directory has %v; want the same nonzero number",
			inFiles, files)
	}
	testcheck.NoError(t, os.Rename(dir, dir+".away"))
	grow(40)
	testcheck.NoError(t, os.Rename(dir+".away", dir))
	grow(40)
	testcheck.NoError(t, x.Close())
	x = open(t, dir, Options{manual: true, smallBytes: 1})
	grow(1)
}

// TestMergeSkipsDamagedSegment checks that a segment that cannot be read is reported and is not
// merged, while the other segments are merged.
func TestMergeSkipsDamagedSegment(t *testing.T) {
	x := open(t, t.TempDir(), Options{manual: true, smallBytes: 1})
	const segments = 4
	for seq := uint64(1); seq <= segments; seq++ {
		x.Apply(seq, []Write{newWrite(seq, fmt.Sprint(seq), "title")})
		x.flushUpTo(seq)
	}
	for range 2 { // two checkpoints without writes make the index merge all segments
		checkpoint(t, x)
	}
	path := filepath.Join(x.dir, (*x.parts.Load())[1].storage.Load().file)
	data, err := os.ReadFile(path)
	testcheck.NoError(t, err)
	data[3]++
	testcheck.NoError(t, os.WriteFile(path, data, 0o600))
	x.maintain()
	checkpoint(t, x)
	files, _ := filepath.Glob(filepath.Join(x.dir, "*"+segmentSuffix))
	damaged := x.Damaged()
	if len(damaged) != 1 || damaged[0].File != filepath.Base(path) || len(files) != x.Stats().Segments {
		t.Errorf("got damage %v, files %v and stats %+v; "+
			"want only the corrupted file reported, and one file per segment",
			damaged, files, x.Stats())
	}
}

// TestIndexWorksWhileDiskIsUnavailable applies and finds documents while the directory is missing,
// and checks that they are saved afterwards.
func TestIndexWorksWhileDiskIsUnavailable(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "index")
	x := open(t, dir, Options{manual: true})
	x.Apply(1, []Write{newWrite(1, "a", "one")})
	testcheck.NoError(t, os.Rename(dir, dir+".away"))
	position, err := x.Checkpoint()
	if position != 0 || err == nil || !strings.HasPrefix(err.Error(), "index: checkpoint: ") {
		t.Errorf("Checkpoint() without a directory = %d, %v, want 0 and a checkpoint error", position, err)
	}
	x.Apply(2, []Write{newWrite(2, "b", "two")})
	want := map[string]string{"a": "one", "b": "two"}
	if titles, err := titlesAt(t, x, 2); err != nil || !maps.Equal(titles, want) {
		t.Errorf("search without a directory = %v, %v, want a and b", titles, err)
	}
	testcheck.NoError(t, os.Rename(dir+".away", dir))
	testcheck.NoError(t, x.Close())
	x = open(t, dir, Options{manual: true})
	if titles, err := titlesAt(t, x, 2); err != nil || !maps.Equal(titles, want) {
		t.Errorf("search after reopening = %v, %v, want a and b", titles, err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := x.Search(ctx, collectorAt(t, 2)); !errors.Is(err, context.Canceled) || len(x.Damaged()) > 0 {
		t.Errorf("Search with a canceled context = %v with damage %v, want context.Canceled and no damage",
			err, x.Damaged())
	}
}
