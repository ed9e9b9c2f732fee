package store

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"

	"dongne/full/internal/testutil/testcheck"
)

func TestLostManifestIsRebuilt(t *testing.T) { synctest.Test(t, lostManifest) }

// lostManifest damages or removes the manifest. At that point, the bucket has both a merged split
// and the splits that it replaced, and the journals are partly published. After the rebuild, every
// line must exist exactly once, including the lines of a process that was not restarted. Finally,
// searches must report a split that was damaged before a rebuild.
func lostManifest(t *testing.T) {
	shared, dirs := t.TempDir(), []string{t.TempDir(), t.TempDir()}
	start := func(i int) *Store {
		return open(t, shared, func(o *Options) { o.Dir, o.Remote = dirs[i], true })
	}
	a, b := start(0), start(1)
	var lines []string
	add := func(s *Store, n int) {
		t.Helper()
		for range n {
			lines = append(lines, fmt.Sprintf(`{"n":%d,"time":%d}`, len(lines), 1766000000+len(lines)))
			appendLines(t, s, lines[len(lines)-1])
		}
	}
	checkAllLines := func(when string, s *Store) {
		t.Helper()
		testcheck.NoError(t, s.poll(t.Context()))
		wantLines(t, s, when, lines...)
	}
	for range 3 {
		add(a, 4)
		publish(t, a)
		add(b, 3)
		publish(t, b)
	}
	testcheck.NoError(t, b.poll(t.Context()))
	testcheck.NoError(t, b.Compact(t.Context())) // the files of the replaced splits remain
	manifest := filepath.Join(shared, "splits", "manifest.json.gz")
	splits := filepath.Join(shared, "splits", "splits")
	for round, damage := range []func() error{
		func() error { return os.WriteFile(manifest, []byte("damaged"), 0o600) },
		func() error { return os.Remove(manifest) },
	} {
		add(a, 2)
		publish(t, a)
		add(a, 1) // this line is only in the journal
		testcheck.NoError(t, errors.Join(a.Close(), damage()))
		a = start(0)
		checkAllLines(fmt.Sprint("after restarting a, round ", round), a)
		add(b, 2)
		publish(t, b) // only the lost manifest recorded b's last published slot
		testcheck.NoError(t, errors.Join(a.publishAll(t.Context()), a.Compact(t.Context())))
		checkAllLines("on a, after b published without a restart", a)
		checkAllLines("on b, after it published without a restart", b)
		testcheck.NoError(t, b.Close())
		b = start(1)
		checkAllLines("after restarting both", b)
	}

	files, err := os.ReadDir(splits)
	testcheck.NoError(t, err)
	damagedID := a.catalog.Manifest().Splits[0].ID
	if len(files) < 2 || !slices.ContainsFunc(files, func(f os.DirEntry) bool { return f.Name() == damagedID }) {
		t.Fatalf("the bucket has %d split files, want at least 2, including %s", len(files), damagedID)
	}
	testcheck.NoError(t, errors.Join(
		a.Close(),
		b.Close(),
		os.Remove(manifest),
		os.Truncate(filepath.Join(splits, damagedID), 100),
	))
	found, err := start(0).Search(t.Context(), Search{Query: parse(t, ""), Limit: 1000})
	testcheck.NoError(t, err)
	if found.Coverage.Complete || len(found.Coverage.Failed) != 1 || found.Coverage.Failed[0].Split != damagedID {
		t.Errorf("Search() coverage = %+v, want one failure, for the damaged split", found.Coverage)
	}
}
