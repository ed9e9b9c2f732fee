package store_test

import (
	"bytes"
	"context"
	"path/filepath"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/internal/sharedlog/enginetest"
	"dongne/full/internal/sharedlog/live"
	"dongne/full/internal/sharedlog/store"
	"dongne/full/internal/testserver/etcd/etcdtest"
)

// A register is a state machine whose snapshot has only the last item.
type register struct{ enginetest.Journal }

func (r *register) Snapshot() ([]byte, bool) {
	items := r.Items()
	return []byte(`["` + items[len(items)-1] + `"]`), true
}

// runRegister runs a process with a trimmed log, until stop is called.
func runRegister(t *testing.T, where, dir string) (log *live.Log[string, int], stop func()) {
	s := open(t, where, dir)
	engine, _, err := s.Log(t.Context(), "log", store.Trim)
	must(t, err)
	log, err = live.Start(t.Context(), engine, &register{}, live.Options{})
	must(t, err)
	log.PollEvery(time.Minute)
	log.KeepSnapshots(live.Snapshots{Slots: 1000, Trim: true})
	ctx, cancel := context.WithCancel(t.Context())
	var watching sync.WaitGroup
	watching.Go(func() { s.Watch(ctx, discard) })
	return log, func() {
		cancel()
		watching.Wait()
		must(t, log.Close())
	}
}

// Overwritten data leaves a shared store and the processes' directories within an hour. An idle log
// then stops writing.
func TestSharedLogErasesOldData(t *testing.T) {
	etcd := etcdtest.StartVirtual(t)
	for _, scenario := range []string{"idle", "busy", "replaced"} {
		synctest.Test(t, func(t *testing.T) {
			where, dirs := etcd.Store+"/"+scenario, []string{t.TempDir()}
			log, stop := runRegister(t, where, dirs[0])
			defer func() { stop() }()
			if scenario == "idle" {
				dirs = append(dirs, t.TempDir())
				_, stopSecond := runRegister(t, where, dirs[1])
				defer stopSecond()
			}
			write := func(item string) {
				_, err := log.Propose(t.Context(), item)
				must(t, err)
			}
			write("secret")
			time.Sleep(3 * time.Minute) // until it is in a shared snapshot
			write("public")
			for range 10 {
				synctest.Sleep(270 * time.Second)
				switch scenario {
				case "busy":
					write("public")
				case "replaced":
					stop()
					dirs[0] = t.TempDir()
					log, stop = runRegister(t, where, dirs[0])
				}
			}

			s := open(t, where, t.TempDir())
			stored, snapshot := readBackup(t, openBackup(t, s))
			stored = append(stored, snapshot.State...)
			for _, dir := range dirs {
				stored = append(stored, readFile(t, filepath.Join(dir, "log", "snapshot"))...)
			}
			if bytes.Contains(stored, []byte("secret")) || !bytes.Contains(stored, []byte("public")) {
				t.Errorf("%s: stored %q, want only the public item", scenario, stored)
			}
			objects := s.ObjectsAt(s.Path("log/snapshots"))
			old, err := objects.Names(t.Context(), "state/", "state/00000000000000000002")
			if len(old) > 0 || err != nil {
				t.Errorf("%s: snapshots of slot 1: %q, %v; want none", scenario, old, err)
			}
			changed := log.Changed()
			select {
			case <-changed:
				if scenario != "busy" {
					t.Errorf("%s: the log still writes", scenario)
				}
			case <-time.After(3 * live.FillerDelay):
			}
		})
	}
}
