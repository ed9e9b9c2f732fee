package etcdlog_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/etcdlog"
	"dongne/full/internal/testserver/etcd/etcdtest"
)

func startCluster(t *testing.T) *etcdlog.Cluster {
	t.Helper()
	return connect(t, etcdlog.Config{Endpoints: etcdtest.Start(t, 1).Endpoints()})
}

func TestObjects(t *testing.T) {
	c := startCluster(t)
	o, neighbor := c.Objects("a/b"), c.Objects("a/b-c")
	for _, name := range []string{"x/1", "x/2", "x/3", "y"} {
		must(t, errors.Join(
			o.Put(t.Context(), name, []byte("old")),
			o.Put(t.Context(), name, []byte(name)),
			neighbor.Put(t.Context(), name, nil),
		))
	}
	must(t, o.Delete(t.Context(), "x/", "x/3"))
	if names, err := o.Names(t.Context(), "x/", "z"); !slices.Equal(names, []string{"x/3", "y"}) || err != nil {
		t.Errorf("Names() after Delete = %q, %v; want x/3 and y", names, err)
	}
	if names, err := neighbor.Names(t.Context(), "x/", "y"); len(names) != 3 || err != nil {
		t.Errorf("Names() under the neighboring prefix = %q, %v; want 3 names", names, err)
	}
	if data, err := o.Get(t.Context(), "x/3"); string(data) != "x/3" || err != nil {
		t.Errorf("Get(x/3) = %q, %v; want x/3", data, err)
	}
	_, err := o.Get(t.Context(), "x/1")
	if !errors.Is(err, sharedlog.ErrAbsent) || !strings.Contains(err.Error(), "x/1") {
		t.Errorf("Get(x/1) = %v, want ErrAbsent with the object's name", err)
	}
}

// Compacting a revision again is not an error, because two processes may do so.
func TestCompact(t *testing.T) {
	c := startCluster(t)
	for range 3 {
		must(t, c.Objects("a").Put(t.Context(), "x", nil))
	}
	revision, err := c.Revision(t.Context(), "a")
	if err != nil || revision < 3 {
		t.Fatalf("Revision() = %d, %v; want at least 3", revision, err)
	}
	for _, upto := range []int64{revision - 1, revision, revision - 1} {
		if err := c.Compact(t.Context(), upto); err != nil {
			t.Error(err)
		}
	}
	if err := c.Compact(t.Context(), revision+9); err == nil {
		t.Error("Compact() of a future revision succeeded, want an error")
	}
}

// If the log is restored from a backup after a process has chosen the slots to trim, Trim deletes
// nothing.
func TestTrimAfterRestoreDeletesNothing(t *testing.T) {
	f := newFake()
	log := open(t, []string{f.serve(t)}, "p")
	fill(t, log, 5, "old")
	trimming := open(t, []string{f.serve(t)}, "p")
	if _, err := trimming.Get(t.Context(), 4); err != nil {
		t.Fatal(err)
	}
	clear(f.Keys)
	log = open(t, []string{f.serve(t)}, "p")
	fill(t, log, 5, "new")
	if err := trimming.Trim(t.Context(), 4); !errors.Is(err, sharedlog.ErrAhead) || len(f.Keys) != 5 {
		t.Errorf("%d slots are left and Trim() = %v, want 5 and ErrAhead", len(f.Keys), err)
	}
}
