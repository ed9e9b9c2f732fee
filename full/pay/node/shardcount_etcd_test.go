package node_test

import (
	"strings"
	"testing"
	"testing/synctest"

	"dongne/full/internal/testserver/etcd/etcdtest"
)

// With a shared store, the data directory has each shard's history, but never settings/shards.
func TestSharedStoreNeedsNoShardCountFile(t *testing.T) {
	etcd := etcdtest.StartVirtual(t)
	synctest.Test(t, func(t *testing.T) {
		conf := config(t.TempDir(), 2)
		conf.Store = etcd.Store
		c := openBank(t, conf)
		c.config.Shards = 1 // the default
		if report := c.verify(); !strings.Contains(report, "shard 1: ") {
			t.Errorf("verify printed %q, want two shards", report)
		}
	})
}
