//go:build system

package store_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testserver/etcd/etcdtest"
)

// Setting fails if etcd refuses the connection. If etcd does not respond, Setting waits until its
// context is done.
func TestSettingWithoutEtcd(t *testing.T) {
	unreachable := open(t, "etcd://"+servetest.Nobody(t), t.TempDir())
	if v, err := unreachable.Setting(t.Context(), "shards", "1"); err == nil {
		t.Errorf("Setting() without a server = %q, want an error", v)
	}
	c := etcdtest.Start(t, 1)
	must(t, c.Pause(0))
	ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
	defer cancel()
	s := open(t, "etcd://"+c.Endpoints()[0], t.TempDir())
	if v, err := s.Setting(ctx, "shards", "1"); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("Setting() with a paused server = %q, %v; want DeadlineExceeded", v, err)
	}
}
