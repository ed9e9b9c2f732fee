package node_test

import (
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/internal/testserver/etcd/etcdtest"
)

// TestIdleRate checks that an idle process rarely reads its store, but still sees another process's
// event within half a second.
func TestIdleRate(t *testing.T) {
	etcd := etcdtest.StartVirtual(t)
	synctest.Test(t, func(t *testing.T) {
		conf := config(t.TempDir(), 1)
		conf.Store = etcd.Store
		writer := openBank(t, conf)
		defer writer.stop()
		// The limit is in requests per second.
		etcd.WantIdleRate(t, 2.7)

		conf = config(t.TempDir(), 1)
		conf.Store = etcd.Store
		reader := openNode(t, conf)
		defer reader.stop()
		// Let the reader become idle, and write just after one of its polls.
		time.Sleep(10*time.Second + time.Millisecond)
		writer.do(moveRequest("cash", "a", 1))
		time.Sleep(500 * time.Millisecond)
		if got, want := reader.End(), writer.End(); got != want {
			t.Errorf("500 ms after a transfer, the other process is at event %s, want %s", got, want)
		}
	})
}
