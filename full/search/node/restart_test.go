package node_test

import (
	"log/slog"
	"strings"
	"testing"

	"dongne/full/internal/testserver/etcd/etcdtest"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/internal/testutil/testwait"
	"dongne/full/internal/wait"
	"dongne/full/search/node"
)

// TestOpenRejectsDifferentStore checks that Open fails if STORE is not the store that the data
// directory belongs to. The failed attempt must not lose any data.
func TestOpenRejectsDifferentStore(t *testing.T) {
	t.Parallel()
	files := node.Config{Dir: t.TempDir(), Shards: 3}
	etcd := node.Config{Dir: t.TempDir(), Shards: 3, Store: startEtcd(t)}
	for _, configs := range [][2]node.Config{{files, etcd}, {etcd, files}} {
		right, wrong := configs[0], configs[0]
		wrong.Store = configs[1].Store
		m := newModel(1, regions(10))
		for range 2 {
			n := open(t, right)
			m.check(t, n)
			m.writeTimes(t, n, 20)
			testcheck.NoError(t, n.Close())
			if _, err := node.Open(t.Context(), wrong); err == nil || !strings.HasPrefix(err.Error(), "STORE:") {
				t.Fatalf("Open with STORE=%q = %v, want an error about STORE", wrong.Store, err)
			}
		}
	}
}

// A logWatcher receives log lines. When a line contains the watcher's text, it sends on the channel
// seen.
type logWatcher struct {
	text string
	seen chan struct{}
}

// watchLog returns a logWatcher for text, and the logger that it watches.
func watchLog(text string) (*logWatcher, *slog.Logger) {
	watcher := &logWatcher{text, make(chan struct{}, 1)}
	return watcher, slog.New(slog.NewTextHandler(watcher, nil))
}

func (w *logWatcher) Write(p []byte) (int, error) {
	if strings.Contains(string(p), w.text) {
		wait.Wake(w.seen)
	}
	return len(p), nil
}

// TestNodeWithEmptyDiskRebuildsFromStore checks that a new node finds all listings, even though it
// starts from another node's snapshot.
func TestNodeWithEmptyDiskRebuildsFromStore(t *testing.T) {
	t.Parallel()
	etcdtest.RunVirtual(t, func(t *testing.T, storeURL string) {
		shared, logger := watchLog("snapshot shared")
		config := node.Config{Dir: t.TempDir(), Shards: 3, Store: storeURL, Logger: logger}
		m := newModel(1, regions(10))
		for i := range 2 {
			n := open(t, config)
			m.writeTimes(t, n, 20)
			if i > 0 { // the second run shares the snapshot that the first run wrote on closing
				testwait.Receive(t, "the shared snapshot", shared.seen)
			}
			testcheck.NoError(t, n.Close())
		}
		config.Dir = t.TempDir()
		n := open(t, config)
		m.check(t, n)
		m.write(t, n)
		m.check(t, n)
		testcheck.NoError(t, n.Close())
	})
}
