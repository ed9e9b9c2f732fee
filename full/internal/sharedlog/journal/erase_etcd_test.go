package journal_test

import (
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/store"
	"dongne/full/internal/testserver/etcd/etcdtest"
)

// An idle journal on a shared store ends up with only empty slots, which also stops its fillers.
func TestIdleSharedJournalRetainsNoEntries(t *testing.T) {
	etcd := etcdtest.StartVirtual(t)
	synctest.Test(t, func(t *testing.T) {
		addNotes(t, open(t, newFileEnv(t).with("STORE", etcd.Store), correctConfig()), "a", "b")
		time.Sleep(30 * time.Minute)
		st, err := store.Open(etcd.Store, t.TempDir(), "notes")
		if err != nil {
			t.Fatal(err)
		}
		sources, err := store.OpenShared(t.Context(), []*store.Store{st})
		if err != nil {
			t.Fatal(err)
		}
		err = sources[0].Logs[0].Read(t.Context(), func(slot uint64, data []byte) error {
			b, err := sharedlog.DecodeBatch(data)
			if err == nil && len(b.Commands) > 0 {
				t.Errorf("slot %d is %q, want no commands", slot, data)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
		wantNotes(t, open(t, newFileEnv(t).with("STORE", etcd.Store), correctConfig()), "1:a 2:b (2)")
	})
}
