package node_test

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dongne/internal/etcd/etcdtest"
	"dongne/search/node"
	"dongne/search/shard"
)

// TestRestless: log and indexes of a node that never runs for as long as it remembers do not grow for ever, either.
func TestRestless(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m, config := newModel(1, regions(10)), node.Config{Dir: t.TempDir(), Shards: 3}.Spare(1)
		var bytes []int64 // of the indexes, after each round
		for range 12 {
			n := open(t, config)
			for range 20 {
				m.write(t, n)
			}
			time.Sleep(2 * time.Minute)
			m.check(t, n)
			s, err := n.Shards(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			sum := int64(0)
			for _, one := range s.Shards {
				sum += one.Bytes
			}
			bytes = append(bytes, sum)
			if err := n.Close(); err != nil {
				t.Fatal(err)
			}
		}
		if bytes[11] > 2*bytes[3] {
			t.Errorf("the indexes grow for ever: %d bytes", bytes)
		}
		if slots, _ := cutOff(t, config.Dir); slots < 100 {
			t.Errorf("%d slots were cut off, want 100 or more", slots)
		}
	})
}

// TestOtherStore: a node rejects a STORE that its directory does not belong to, and loses nothing.
func TestOtherStore(t *testing.T) {
	t.Parallel()
	files := node.Config{Dir: t.TempDir(), Shards: 3}
	etcd := node.Config{Dir: t.TempDir(), Shards: 3, Store: "etcd://" + etcdtest.Start(t, 1).Endpoints()[0]}
	for _, configs := range [][2]node.Config{{files, etcd}, {etcd, files}} {
		right, wrong := configs[0], configs[0]
		wrong.Store = configs[1].Store
		m := newModel(1, regions(10))
		for range 2 {
			n := open(t, right)
			m.check(t, n)
			for range 20 {
				m.write(t, n)
			}
			if err := n.Close(); err != nil {
				t.Fatal(err)
			}
			if _, err := node.Open(t.Context(), wrong); err == nil || !strings.HasPrefix(err.Error(), "STORE:") {
				t.Fatalf("Open with STORE=%q: %v", wrong.Store, err)
			}
		}
	}
}

// TestPlanWhileCompacting: a plan does not wait until the log is compacted.
func TestPlanWhileCompacting(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m, dir := newModel(1, regions(10)), t.TempDir()
		compacts := func() bool { _, err := os.Stat(filepath.Join(dir, "log/base.tmp")); return err == nil }
		n := open(t, node.Config{Dir: dir, Shards: 3, Now: func() time.Time {
			if compacts() { // each slot takes a second
				time.Sleep(time.Second)
			}
			return time.Now()
		}}.Spare(1))
		defer n.Close()
		if err := n.SetRegions(t.Context(), m.regions); err != nil {
			t.Fatal(err)
		}
		for range 300 {
			m.write(t, n)
		}
		for seconds := 0; !compacts(); seconds++ {
			if seconds == 1000 {
				t.Fatal("the log is not compacted")
			}
			time.Sleep(time.Second)
		}
		began := time.Now()
		p, err := n.Plan(t.Context(), 8, shard.Weights{})
		if err == nil {
			err = n.Activate(t.Context(), p.ID)
		}
		if took := time.Since(began); err != nil || took > time.Minute {
			t.Errorf("a plan took %v, %v", took, err)
		}
		m.check(t, n)
	})
}

// once says when a line with some words comes into a log.
type once struct {
	words string
	said  chan struct{}
}

func (o *once) Write(p []byte) (int, error) {
	if strings.Contains(string(p), o.words) {
		select {
		case o.said <- struct{}{}:
		default:
		}
	}
	return len(p), nil
}

// TestEmptyDisk: a node without a disk of its own has all documents, also where it goes on from the snapshot of another.
func TestEmptyDisk(t *testing.T) {
	t.Parallel()
	shared := &once{"snapshot shared", make(chan struct{}, 1)}
	config := node.Config{Dir: t.TempDir(), Shards: 3, Store: "etcd://" + etcdtest.Start(t, 1).Endpoints()[0], Logger: slog.New(slog.NewTextHandler(shared, nil))}
	m := newModel(1, regions(10))
	for i := range 2 {
		n := open(t, config)
		for range 20 {
			m.write(t, n)
		}
		if i > 0 { // it has the snapshot with which the one before ended
			<-shared.said
		}
		if err := n.Close(); err != nil {
			t.Fatal(err)
		}
	}
	config.Dir = t.TempDir()
	n := open(t, config)
	m.check(t, n)
	m.write(t, n)
	m.check(t, n)
	if err := n.Close(); err != nil {
		t.Fatal(err)
	}
}
