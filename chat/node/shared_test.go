package node

import (
	"io"
	"log/slog"
	"math/rand/v2"
	"strings"
	"testing"

	"dongne/internal/etcd/etcdtest"
	"dongne/internal/history/checkpoint"
	"dongne/internal/testwait"

	"github.com/google/go-cmp/cmp"
)

// A node with an empty disk starts from the checkpoint that another node has uploaded.
func TestStartFromShared(t *testing.T) {
	etcd := "etcd://" + etcdtest.Start(t, 1).Endpoints()[0]
	clock := &restarts{now: now}
	open := func(name string, saveBytes int) (*Node, *logBuffer) {
		logged := &logBuffer{}
		config := testConfig(t.TempDir())
		config.Name, config.Now, config.Store, config.Shards = name, clock.tick, etcd, 3
		config.Logger = slog.New(slog.NewTextHandler(logged, nil))
		config.saveBytes = saveBytes
		return openWith(t, config), logged
	}
	first, _ := open("n1", 4<<10)
	defer first.Close()
	random := rand.New(rand.NewPCG(1, 1))
	remote := first.log.(*shardedLog).shared.Engines[0].(checkpoint.Remote)
	testwait.Eventually(t, "a shared checkpoint", func() bool {
		converse(t, first, random, 10)
		return remote.FetchCheckpoint(t.Context(), io.Discard) == nil
	})
	converse(t, first, random, 30)

	second, logged := open("n2", 0)
	defer second.Close()
	if diff := cmp.Diff(shows(t, first), shows(t, second)); diff != "" {
		t.Errorf("the new node differs (-want +got):\n%s", diff)
	}
	if !strings.Contains(logged.String(), "shared checkpoint loaded") {
		t.Errorf("the new node did not load the shared checkpoint:\n%s", logged)
	}
}
