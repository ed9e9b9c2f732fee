package store_test

import (
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/enginetest"
	"dongne/full/internal/sharedlog/live"
	"dongne/full/internal/sharedlog/store"
	"dongne/full/internal/testutil/testcheck"
)

func open(t *testing.T, text, dir string) *store.Store {
	t.Helper()
	s, err := store.Open(text, dir, "pay")
	must(t, err)
	return s
}

func openLog(t *testing.T, s *store.Store, name string) (store.Log, string) {
	t.Helper()
	log, report, err := s.Log(t.Context(), name)
	must(t, err)
	if s.Shared() {
		t.Cleanup(func() { log.Close() }) // a late record would race with the removal of the directory
	}
	return log, report
}

// runClients runs the part of a test that uses servers, which must already be running. With fakes,
// it uses virtual time, because a slow machine could exceed the engines' fixed timeouts. Real
// servers need real time, because their idle connections would stop a bubble's clock.
func runClients(t *testing.T, test func(*testing.T)) {
	if realServers {
		test(t)
		return
	}
	synctest.Test(t, test)
}

// startStub starts a server for clients in a bubble. Call it outside the bubble.
func startStub(t *testing.T, handler http.Handler) *httptest.Server {
	server := httptest.NewUnstartedServer(handler)
	server.Config.SetKeepAlivesEnabled(false)
	server.Config.ReadHeaderTimeout = 20 * time.Second // a canceled request can leave an unused connection
	server.Start()
	t.Cleanup(server.Close)
	return server
}

// eachStore runs a test with each kind of store. newStore opens the store as another process would.
// With files, all processes use the same directory. With a shared store, each has its own.
func eachStore(t *testing.T, test func(t *testing.T, newStore func() *store.Store)) {
	t.Run("file", func(t *testing.T) {
		dir := t.TempDir()
		test(t, func() *store.Store { return open(t, "file", dir) })
	})
	eachSharedStore(t, test)
}

type sharedLog interface {
	store.Log
	live.SnapshotStore
	live.Linearizable
	enginetest.Trimmer
}

// Each log has its own slots, and the description that Log returns starts with the log's name.
// Invalid names are rejected.
func TestLogsAreIndependent(t *testing.T) {
	eachStore(t, func(t *testing.T, newStore func() *store.Store) {
		s := newStore()
		for _, name := range []string{"shard-0", "shard-1"} {
			log, report := openLog(t, s, name)
			if !strings.HasPrefix(report, "log "+name+": ") {
				t.Errorf("Log(%q) reports %q, want it to start with the name", name, report)
			}
			if o := enginetest.Create(t, log, 1, []byte(name)); o != sharedlog.Created {
				t.Errorf("Create(1) in %s = %v, want created", name, o)
			}
			if err := log.Close(); err != nil {
				t.Error(err)
			}
			log, _ = openLog(t, newStore(), name)
			if data, err := enginetest.Get(t, log, 1); string(data) != name {
				t.Errorf("Get(1) in %s = %q, %v; want the log's name", name, data, err)
			}
			log.Close()
		}
		for _, name := range []string{"", "a/b", "..", "settings", "a b", "é", strings.Repeat("x", 65)} {
			if _, _, err := s.Log(t.Context(), name); err == nil {
				t.Errorf("Log(%q) succeeded, want an error", name)
			}
			if _, err := s.Setting(t.Context(), name, "1"); err == nil {
				t.Errorf("Setting(%q) succeeded, want an error", name)
			}
		}
	})
}

// If several callers set a value concurrently, one of them wins. All callers get that value, and it
// never changes.
func TestFirstSettingWins(t *testing.T) {
	eachStore(t, func(t *testing.T, newStore func() *store.Store) {
		const callers = 8
		got := make([]string, callers)
		var wg sync.WaitGroup
		for i := range callers {
			s := newStore()
			wg.Go(func() {
				var err error
				got[i], err = s.Setting(t.Context(), "shards", fmt.Sprint(i))
				if err != nil {
					t.Error(err)
				}
			})
		}
		wg.Wait()
		for i, v := range got {
			if v != got[0] || len(v) != 1 {
				t.Errorf("caller %d got %q and caller 0 got %q, want the same digit", i, v, got[0])
			}
		}
		if v, err := newStore().Setting(t.Context(), "shards", "99"); v != got[0] || err != nil {
			t.Errorf("a later Setting() = %q, %v; want %q", v, err, got[0])
		}
		if v, err := newStore().Setting(t.Context(), "other", "99"); v != "99" || err != nil {
			t.Errorf("another setting is %q, %v; want 99", v, err)
		}
		for _, value := range []string{"", strings.Repeat("x", 4097)} {
			if _, err := newStore().Setting(t.Context(), "bad", value); err == nil {
				t.Errorf("Setting() with %d bytes succeeded, want an error", len(value))
			}
		}
	})
}

func TestHasPrefix(t *testing.T) {
	for where, want := range map[string]bool{
		"":                                  false,
		"file":                              false,
		"etcd://a:1,b:2":                    false,
		"etcd://a:1/":                       false,
		"etcds://u:p%2F@a:1?ca=/etc/ca.pem": false,
		"dynamodb://table?endpoint=http://127.0.0.1:1/": false,
		"etcd://a:1/town":                true,
		"dynamodb://table/town?region=x": true,
	} {
		if got := store.HasPrefix(where); got != want {
			t.Errorf("HasPrefix(%q) = %v, want %v", where, got, want)
		}
	}
}

var must = testcheck.NoError

func readFile(t *testing.T, path string) []byte {
	t.Helper()
	text, err := os.ReadFile(path)
	must(t, err)
	return text
}

var discard = slog.New(slog.DiscardHandler)
