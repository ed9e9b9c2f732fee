package node_test

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/internal/sharedlog/filelog"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/search/base"
	"dongne/full/search/node"
	"dongne/full/search/segment"
)

// TestCompactionLosesNoListings restarts a node from the files that a crash at each step of a
// compaction would leave, both with and without the node's indexes. Finally, it changes the number
// of shards, so that new shards are built from the compacted log.
func TestCompactionLosesNoListings(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m, dir := newModel(1, regions(10)), t.TempDir()
		config := node.Config{Dir: dir, Shards: 3}.WithMinCompactBytes(1)
		n := open(t, config)
		defer n.Close()
		testcheck.NoError(t, n.SetRegions(t.Context(), m.regions))
		compactedDir := ""
		for round := range 2 {
			m.writeTimes(t, n, 100)
			written := len(m.regionByID)
			// The extra 50 ms avoid the node's periodic tasks, so that no file is changing when the
			// directory is copied.
			time.Sleep(2*time.Minute + 50*time.Millisecond)
			_, cursor := page(t, n, "", 10)
			want, _ := page(t, n, cursor, 1000)
			m.writeTimes(t, n, 100)
			synctest.Sleep(2 * time.Minute)
			tornDir, untrimmedDir := copyDir(t, dir), copyDir(t, dir)
			synctest.Sleep(150 * time.Second)
			staleIndexDir := copyDir(t, dir) // gets the indexes of the previous round
			if compactedDir != "" {
				copyShards(t, compactedDir, staleIndexDir)
			}
			compactedDir = copyDir(t, dir)
			slots, documents := trimmedCounts(t, compactedDir)
			if slots < 100*(round+1) || documents != written {
				t.Errorf("round %d: %d slots were trimmed and the base has %d documents, "+
					"want at least 100 slots per round and %d documents",
					round, slots, documents, written)
			}
			// Simulate a crash before the new base is renamed, and one before the log is trimmed.
			copyFile(t, compactedDir, tornDir, "log/base", "log/base.tmp")
			copyFile(t, compactedDir, untrimmedDir, "log/base", "log/base")
			for _, crashDir := range []string{tornDir, untrimmedDir, compactedDir, staleIndexDir} {
				config := config
				for _, config.Dir = range []string{crashDir, withoutShards(t, crashDir)} {
					restarted := open(t, config)
					m.check(t, restarted)
					if got, _ := page(t, restarted, cursor, 1000); !slices.Equal(got, want) {
						t.Errorf("round %d: the second page has %d documents, want the %d from before",
							round, len(got), len(want))
					}
					testcheck.NoError(t, restarted.Close())
				}
			}
		}
		testcheck.NoError(t, reshard(t, n, n, 8))
		m.check(t, n)

		testcheck.NoError(t, os.Remove(filepath.Join(compactedDir, "log/base")))
		config.Dir = compactedDir
		if _, err := node.Open(t.Context(), config); err == nil || !strings.Contains(err.Error(), "missing") {
			t.Errorf("Open of a trimmed log without its base = %v, want an error that says \"missing\"", err)
		}
	})
}

func TestDeletedTextLeavesFilesWithinAnHour(t *testing.T) {
	t.Parallel()
	for _, activity := range []string{"idle", "writing", "restarting"} {
		synctest.Test(t, func(t *testing.T) {
			const secret = "zqxsecret"
			config := node.Config{Dir: t.TempDir(), Shards: 1}
			n := open(t, config)
			defer func() { n.Close() }()
			var kept []string
			for i := range 20 {
				kept = append(kept, fmt.Sprint(i))
				write(t, n, listing(kept[i], "r", "chair"))
			}
			write(t, n, listing("deleted", "r", secret), listing("0", "r", secret))
			time.Sleep(8*time.Minute + 50*time.Millisecond)
			if files := filesContaining(t, config.Dir, secret); len(files) < 2 {
				t.Fatalf("%s: the text is in %q, want the log and the index", activity, files)
			}
			write(t, n, listing("0", "r", secret))
			write(t, n, listing("0", "r", "chair"))
			_, err := n.Write(t.Context(), "", []node.Write{{ID: "deleted"}})
			testcheck.NoError(t, err)
			for i := range 15 {
				if activity == "writing" {
					write(t, n, listing("other", "r", "table"))
				} else if activity == "restarting" && i%3 == 0 {
					testcheck.NoError(t, n.Close())
					n = open(t, config)
				}
				time.Sleep(4 * time.Minute)
			}
			synctest.Wait()
			if files := filesContaining(t, config.Dir, secret); files != nil {
				t.Errorf("%s: the text is still in %q", activity, files)
			}
			testcheck.NoError(t, n.Close())
			n = open(t, node.Config{Dir: withoutShards(t, config.Dir)})
			wantFound(t, n, node.Search{Q: "chair", Limit: 100}, kept)
		})
	}
}

func filesContaining(t *testing.T, dir, text string) (paths []string) {
	t.Helper()
	testcheck.NoError(t, filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		data, err := os.ReadFile(path)
		if strings.Contains(string(data), text) {
			paths = append(paths, path)
		}
		return err
	}))
	return paths
}

// page returns the IDs on one page of the newest listings, and the next cursor.
func page(t *testing.T, n *node.Node, cursor string, limit int) (ids []string, next string) {
	t.Helper()
	f := search(t, n, node.Search{Sort: segment.Newest, Limit: limit, Cursor: cursor})
	for _, item := range f.Items {
		ids = append(ids, item.Document.ID)
	}
	return ids, f.Next
}

// trimmedCounts returns the number of slots that were trimmed from a node's log, and the number of
// documents in its base.
func trimmedCounts(t *testing.T, dir string) (slots, documents int) {
	t.Helper()
	log, report, err := filelog.Open(filepath.Join(copyDir(t, dir), "log"), filelog.Options{})
	testcheck.NoError(t, err)
	defer log.Close()
	f, err := base.Open(filepath.Join(dir, "log", "base"))
	testcheck.NoError(t, err)
	defer f.Close()
	for slot := uint64(0); slot < f.Slot(); {
		upTo, writes, err := f.Read(slot + 1)
		testcheck.NoError(t, err)
		slot, documents = upTo, documents+len(writes)
	}
	return int(report.First - 1), documents
}

func copyFile(t *testing.T, fromDir, toDir, name, newName string) {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(fromDir, name))
	if err == nil {
		err = os.WriteFile(filepath.Join(toDir, newName), data, 0o600)
	}
	testcheck.NoError(t, err)
}

func copyShards(t *testing.T, from, to string) {
	t.Helper()
	shards := filepath.Join(to, "shards")
	testcheck.NoError(t, errors.Join(os.RemoveAll(shards),
		os.CopyFS(shards, os.DirFS(filepath.Join(from, "shards")))))
}

// withoutShards copies a node's directory without its indexes.
func withoutShards(t *testing.T, dir string) string {
	t.Helper()
	to := copyDir(t, dir)
	testcheck.NoError(t, os.RemoveAll(filepath.Join(to, "shards")))
	return to
}
