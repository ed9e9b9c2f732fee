package node

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"dongne/full/internal/history/checkpoint"
	"dongne/full/internal/sharedlog"
	"dongne/full/internal/testserver/etcd/etcdtest"
	"dongne/full/internal/testutil/testwait"

	"github.com/google/go-cmp/cmp"
)

// A node with an empty disk starts from the checkpoint that another node has uploaded.
func TestStartFromShared(t *testing.T) {
	etcd := etcdtest.StartVirtual(t)
	synctest.Test(t, func(t *testing.T) {
		clock := &restartFixture{now: now}
		open := func(name string, saveBytes int) (*Node, *logBuffer) {
			logged := &logBuffer{}
			config := testConfig(t.TempDir())
			config.Name = name
			config.Now = clock.tick
			config.Store = etcd.Store
			config.Shards = 3
			config.Logger = slog.New(slog.NewTextHandler(logged, nil))
			config.saveBytes = saveBytes
			return openWith(t, config), logged
		}
		first, _ := open("n1", 4<<10)
		defer first.Close()
		rng := rand.New(rand.NewPCG(1, 1))
		remote := first.log.(*shardedLog).shared.Engines[0].(checkpoint.Remote)
		testwait.Eventually(t, "a shared checkpoint", func() bool {
			writeRandomEvents(t, first, rng, 10)
			return remote.FetchCheckpoint(t.Context(), io.Discard) == nil
		})
		writeRandomEvents(t, first, rng, 30)

		second, logged := open("n2", 0)
		defer second.Close()
		if diff := cmp.Diff(visibleState(t, first), visibleState(t, second)); diff != "" {
			t.Errorf("the new node differs (-want +got):\n%s", diff)
		}
		if !strings.Contains(logged.String(), "shared checkpoint loaded") {
			t.Errorf("the new node did not load the shared checkpoint:\n%s", logged)
		}
	})
}

// An outage of the store is reported in the node's own log, and not through slog.Default.
func TestStoreOutageIsLogged(t *testing.T) {
	cluster := etcdtest.Start(t, 1)
	logged := &logBuffer{}
	config := testConfig(t.TempDir())
	config.Store, config.Shards = "etcd://"+cluster.Endpoints()[0], 1
	config.Logger = slog.New(slog.NewTextHandler(logged, nil))
	n := openWith(t, config)
	defer n.Close()
	if err := cluster.Kill(0); err != nil {
		t.Fatal(err)
	}
	testwait.Eventually(t, "a warning about the outage", func() bool {
		return strings.Contains(logged.String(), "a request to the store failed")
	})
}

// If a shared store has lost messages, there are no peers to fetch them from, as there are with a
// gossip log. The node must therefore not start.
func TestSharedStoreOlderThanCheckpoint(t *testing.T) {
	endpoint := etcdtest.Start(t, 1).Endpoints()[0]
	config := testConfig(t.TempDir())
	config.Now = (&restartFixture{now: now}).tick
	config.Store = "etcd://" + endpoint + "/chat"
	config.Shards = 1
	n := openWith(t, config)
	writeRandomEvents(t, n, rand.New(rand.NewPCG(1, 1)), 10)
	if err := n.Close(); err != nil {
		t.Fatal(err)
	}
	// Delete all slots of the shard, which are the keys with the prefix "chat/shard-0/". The range
	// ends at "chat/shard-00" because "0" is the character that follows "/".
	keyRange, err := json.Marshal(map[string][]byte{
		"key": []byte("chat/shard-0/"), "range_end": []byte("chat/shard-00"),
	})
	if err != nil {
		t.Fatal(err)
	}
	deleteURL := "http://" + endpoint + "/v3/kv/deleterange"
	response, err := http.Post(deleteURL, "application/json", bytes.NewReader(keyRange))
	if err != nil {
		t.Fatal(err)
	}
	response.Body.Close()
	n, err = Open(t.Context(), config)
	if err == nil {
		n.Close()
	}
	if !errors.Is(err, sharedlog.ErrAhead) {
		t.Errorf("Open: %v, want %v", err, sharedlog.ErrAhead)
	}
}
