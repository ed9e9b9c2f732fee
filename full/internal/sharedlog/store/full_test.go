//go:build system

package store_test

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/testserver/etcd"
	"dongne/full/internal/testserver/etcd/etcdtest"
)

// A real etcd that is full reports its size and quota, even to a client without credentials.
func TestWatchEtcd(t *testing.T) {
	cluster := etcdtest.StartWith(t, etcd.Config{QuotaBytes: 1 << 20})
	log, _ := openLog(t, open(t, "etcd://"+cluster.Endpoints()[0], t.TempDir()), "log")
	defer log.Close()
	for slot := uint64(1); ; slot++ {
		o, err := log.Create(t.Context(), slot, bytes.Repeat([]byte{1}, 100<<10))
		if errors.Is(err, sharedlog.ErrFull) {
			break
		}
		if o != sharedlog.Created || slot > 100 {
			t.Fatalf("Create(%d) = %v, %v; want created until ErrFull, within 100 slots", slot, o, err)
		}
	}
	etcdtest.Protect(t, cluster, nil)
	logged, metrics := runWatch(t, cluster.Endpoints()...)
	if !strings.Contains(logged, "quota=1048576") || !strings.Contains(metrics, "\netcd_quota_bytes 1048576\n") {
		t.Errorf("Watch logged %s, want a quota of 1048576 there and in the metrics:\n%s", logged, metrics)
	}
}
