package node_test

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"dongne/full/internal/testsize"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/internal/testutil/testwait"
	"dongne/full/search/node"
	"dongne/full/search/segment"
	"dongne/full/search/shard"
)

// A model tracks the listings that the collection must contain.
type model struct {
	rng        *rand.Rand
	regions    []shard.Region
	regionByID map[string]string
	position   string
}

func newModel(seed uint64, regions []shard.Region) *model {
	return &model{rng: rand.New(rand.NewPCG(seed, 0)), regions: regions, regionByID: map[string]string{}}
}

// write writes, moves and deletes some documents.
func (m *model) write(t testing.TB, n *node.Node) {
	t.Helper()
	writes := make([]node.Write, 1+m.rng.IntN(20))
	for i := range writes {
		id := fmt.Sprint("d", m.rng.IntN(500))
		writes[i].ID = id
		if m.rng.IntN(5) == 0 {
			delete(m.regionByID, id)
			continue
		}
		m.regionByID[id] = m.regions[m.rng.IntN(len(m.regions))].ID
		d := listing(id, m.regionByID[id], "자전거 "+m.regionByID[id])
		writes[i].Document = &d
	}
	written, err := n.Write(t.Context(), "", writes)
	testcheck.NoError(t, err)
	m.position = written.Position
}

func (m *model) writeTimes(t testing.TB, n *node.Node, times int) {
	t.Helper()
	for range times {
		m.write(t, n)
	}
}

// check compares a search for all listings, and a search in one random region, with the model.
func (m *model) check(t testing.TB, n *node.Node) {
	t.Helper()
	wantFound(t, n, node.Search{Q: "자전거", Limit: 500, MinPosition: m.position},
		slices.Collect(maps.Keys(m.regionByID)))
	region := m.regions[m.rng.IntN(len(m.regions))].ID
	var want []string
	for id, r := range m.regionByID {
		if r == region {
			want = append(want, id)
		}
	}
	wantFound(t, n, node.Search{Regions: []string{region}, Limit: 10, MinPosition: m.position}, want)
}

// during runs the function change in the background, and calls the function work repeatedly until
// change returns. It fails the test if change returns an error.
func during(t testing.TB, change func() error, work func()) {
	t.Helper()
	done := make(chan error, 1)
	go func() { done <- change() }()
	work()
	for len(done) == 0 {
		work()
	}
	testcheck.NoError(t, <-done)
}

// TestReshardingLosesAndDuplicatesNothing goes from 4 shards to 8, to 16 and back to 8, while
// listings are written and searched.
func TestReshardingLosesAndDuplicatesNothing(t *testing.T) {
	t.Parallel()
	for _, seed := range testsize.Seeds(t, 1, 20) {
		m := newModel(seed, regions(40))
		n := open(t, node.Config{Dir: t.TempDir(), Shards: 4})
		testcheck.NoError(t, n.SetRegions(t.Context(), m.regions))
		for _, step := range []struct {
			shards   int
			rollback bool
		}{{shards: 8}, {shards: 16}, {shards: 8, rollback: true}} {
			during(t, func() error {
				if step.rollback {
					return n.Rollback(t.Context())
				}
				return reshard(t, n, n, step.shards)
			}, func() {
				m.write(t, n)
				m.check(t, n)
			})
			m.check(t, n)
			if s, err := n.Shards(t.Context()); err != nil || len(s.Shards) != step.shards {
				t.Errorf("seed %d: Shards() = %d shards, %v; want %d", seed, len(s.Shards), err, step.shards)
			}
		}
		testcheck.NoError(t, n.Close())
	}
}

// copyDir copies the files of a running node, which simulates a crash.
func copyDir(t testing.TB, dir string) string {
	t.Helper()
	to := t.TempDir()
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		data, err := os.ReadFile(path)
		if errors.Is(err, fs.ErrNotExist) {
			return nil // a merge has just removed it
		} else if err != nil {
			return err
		}
		target := filepath.Join(to, strings.TrimPrefix(path, dir))
		os.MkdirAll(filepath.Dir(target), 0o755)
		return os.WriteFile(target, data, 0o600)
	})
	testcheck.NoError(t, err)
	return to
}

// TestAcknowledgedWritesSurviveCrash starts nodes from copies of a running node's files. In later
// rounds, it also corrupts the indexes, which the node must rebuild.
func TestAcknowledgedWritesSurviveCrash(t *testing.T) {
	t.Parallel()
	m := newModel(1, regions(10))
	dir := t.TempDir()
	n := open(t, node.Config{Dir: dir, Shards: 3})
	for round := range 6 {
		m.writeTimes(t, n, 10)
		crashDir := copyDir(t, dir)
		if round > 2 {
			corruptShards(t, crashDir, m.rng)
		}
		restarted := open(t, node.Config{Dir: crashDir, Shards: 3})
		awaitAllShards(t, restarted)
		m.check(t, restarted)
		testcheck.NoError(t, restarted.Close())
		if round%2 == 0 { // a clean restart writes segments and a snapshot
			n.Close()
			n = open(t, node.Config{Dir: dir, Shards: 3})
		}
	}
	n.Close()
}

// awaitAllShards waits until every shard can be searched.
func awaitAllShards(t testing.TB, n *node.Node) {
	t.Helper()
	testwait.Eventually(t, "every shard answers", func() bool {
		_, err := n.Search(t.Context(), node.Search{RequireComplete: true})
		return !errors.Is(err, node.ErrIncomplete)
	})
}

// corruptShards flips one bit in about half of the shards' files.
func corruptShards(t testing.TB, dir string, rng *rand.Rand) {
	t.Helper()
	files, _ := filepath.Glob(filepath.Join(dir, "shards", "*", "*"))
	if len(files) == 0 {
		t.Fatal("found no shard files to corrupt")
	}
	for _, file := range files {
		data, err := os.ReadFile(file)
		if err != nil || len(data) == 0 || rng.IntN(2) == 0 {
			continue
		}
		data[rng.IntN(len(data))] ^= 1
		testcheck.NoError(t, os.WriteFile(file, data, 0o600))
	}
}

// TestDamagedShardIsReportedAndRebuilt corrupts a document. A search must skip the document's
// shard, and report the shard as failed in its coverage. The shard must then recover.
func TestDamagedShardIsReportedAndRebuilt(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	config := node.Config{Dir: dir, Shards: 2}
	n := open(t, config)
	documents := make([]segment.Document, 200)
	for i := range documents {
		documents[i] = listing(fmt.Sprint("d", i), fmt.Sprint("r", i%20), "자전거")
		documents[i].Body = strings.Repeat(fmt.Sprint(i), 1000)
	}
	write(t, n, documents...)
	n.Close()
	files, _ := filepath.Glob(filepath.Join(dir, "shards", "*", "*.segment"))
	data, err := os.ReadFile(files[0])
	testcheck.NoError(t, err)
	data[1000] ^= 1 // in a document's text, which is read only for a hit
	testcheck.NoError(t, os.WriteFile(files[0], data, 0o600))
	n = open(t, config)
	defer n.Close()
	s := node.Search{Q: "자전거", Count: true, Limit: 200}
	f, err := n.Search(t.Context(), s)
	c := f.Coverage
	oneOfTwoFailed := !c.Complete && c.Failed == 1 && c.Answered == 1
	shareMatches := f.Total != 0 && f.Total == int64(c.DocShare*200+.5)
	if err != nil || !oneOfTwoFailed || !shareMatches {
		t.Errorf("Search with a damaged shard: total %d, coverage %+v, error %v; "+
			"want one of two shards and a matching DocShare", f.Total, c, err)
	}
	awaitAllShards(t, n)
	if f, err = n.Search(t.Context(), s); f.Total != 200 || err != nil {
		t.Errorf("Search after the rebuild: total %d, error %v; want 200", f.Total, err)
	}
}

// As a pattern, "data[1]" would match "data1" and not itself.
func TestStaleShardsAreRemovedOnlyFromOwnDirectory(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	stale := filepath.Join(root, "data[1]", "shards", "old")
	foreign := filepath.Join(root, "data1", "shards", "old")
	testcheck.NoError(t, os.MkdirAll(stale, 0o700))
	testcheck.NoError(t, os.MkdirAll(foreign, 0o700))
	n := open(t, node.Config{Dir: filepath.Join(root, "data[1]"), Shards: 1})
	testcheck.NoError(t, n.Close())
	if _, err := os.Stat(foreign); err != nil {
		t.Errorf("Stat(another directory's shard) = %v, want nil", err)
	}
	if _, err := os.Stat(stale); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("Stat(stale shard) = %v, want ErrNotExist", err)
	}
}
