package store_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"dongne/internal/etcd/etcdtest"
	"dongne/internal/serve/servetest"
	"dongne/internal/sharedlog"
	"dongne/internal/sharedlog/enginetest"
	"dongne/internal/sharedlog/live"
	"dongne/internal/sharedlog/store"
	"dongne/internal/testcheck"
)

func TestOpen(t *testing.T) {
	for _, c := range []struct {
		text   string
		shared bool
	}{{"", false}, {"file", false}, {"etcd://127.0.0.1:2379", true}, {"etcd://a:1,b:2,[::1]:3/some/prefix/", true},
		{"etcd://a:1/p@q", true}, {"etcds://me:a%2Fb%40c@a:1", true}} {
		s, err := store.Open(c.text, "dir", "pay")
		if err != nil || s.Shared() != c.shared {
			t.Errorf("Open(%q): shared %v, %v; want shared %v", c.text, s.Shared(), err, c.shared)
		}
	}
	for text, want := range map[string]string{
		"files":                 `"files", want file, or etcd://`,
		"http://a:1":            `"http://a:1", want file, or etcd://`,
		"etcd://":               `"" in "etcd://", want host:port`,
		"etcd://a":              `"a" in "etcd://a", want host:port`,
		"etcd://a:1,":           `"" in "etcd://a:1,", want host:port`,
		"etcd://a:1,b:x":        `"b:x" in`,
		"etcd://a:0":            `"a:0" in`,
		"etcd://a:70000":        `"a:70000" in`,
		"etcd://:1":             `":1" in`,
		"etcd://a:1//p":         `prefix "/p/x"`,
		"etcd://a:1/p#":         `prefix "p#"`,
		"etcd://a:1/p q":        `prefix "p q"`,
		"etcd://" + many("a:1"): "17 endpoints",
		// No password is repeated, wherever it ends up.
		"etcd://me:hush@a":                `"a" in "etcd://…@a", want host:port`,
		"http://me:hush@a:1":              `"http://…@a:1", want file`,
		"etcd://me:hu/sh@a:1":             "write %2F",
		"etcd://me:12/hush@a:1/p":         "write %2F",
		"etcd://me:hush%zz@a:1":           "write %2F",
		"etcd://:hush@a:1":                "without a user",
		"etcd://a:1/p?timeout=3":          `parameter "timeout"`,
		"etcd://a:1/p?ca=x":               `parameter "ca"`,
		"etcds://a:1/p?key=x":             "STORE_CERT and STORE_KEY: one needs the other",
		"etcds://a:1/p?key=none&cert=non": "STORE_CERT and STORE_KEY: open non",
		"etcds://a:1/p?ca=none":           "STORE_CA: open none",
		"etcds://a:1/p?ca=store_test.go":  "STORE_CA: store_test.go has no certificate",
	} {
		if _, err := store.Open(text, "dir", "pay"); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hu") {
			t.Errorf("Open(%q): %v, want %q", text, err, want)
		}
	}
}

func many(endpoint string) string { return strings.Repeat(endpoint+",", 16) + endpoint }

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
	return log, report
}

// both runs a test on a store of each kind. another is a store that another process would open: in the same directory,
// or in its own on the same etcd.
func both(t *testing.T, test func(t *testing.T, another func() *store.Store)) {
	t.Run("file", func(t *testing.T) {
		dir := t.TempDir()
		test(t, func() *store.Store { return open(t, "file", dir) })
	})
	shared(t, test)
}

type sharedLog interface {
	store.Log
	live.SnapshotStore
	live.Linearizable
	enginetest.Trimmer
}

// Logs of one store do not see each other; the report says where a log is.
func TestLogs(t *testing.T) {
	both(t, func(t *testing.T, another func() *store.Store) {
		s := another()
		for _, name := range []string{"shard-0", "shard-1"} {
			log, report := openLog(t, s, name)
			if !strings.HasPrefix(report, "log "+name+": ") {
				t.Errorf("report %q", report)
			}
			if o := enginetest.Create(t, log, 1, []byte(name)); o != sharedlog.Created {
				t.Errorf("%s: %v", name, o)
			}
			if err := log.Close(); err != nil {
				t.Error(err)
			}
			log, _ = openLog(t, another(), name)
			if data, err := enginetest.Get(t, log, 1); string(data) != name {
				t.Errorf("%s holds %q, %v", name, data, err)
			}
			log.Close()
		}
		for _, name := range []string{"", "a/b", "..", "settings", "a b", "é", strings.Repeat("x", 65)} {
			if _, _, err := s.Log(t.Context(), name); err == nil {
				t.Errorf("a log may be named %q", name)
			}
			if _, err := s.Setting(t.Context(), name, "1"); err == nil {
				t.Errorf("a setting may be named %q", name)
			}
		}
	})
}

// Of many that set a value at once one wins, and all are told which; it stands ever after.
func TestSetting(t *testing.T) {
	both(t, func(t *testing.T, another func() *store.Store) {
		const callers = 8
		got := make([]string, callers)
		var wg sync.WaitGroup
		for i := range callers {
			s := another()
			wg.Go(func() {
				var err error
				if got[i], err = s.Setting(t.Context(), "shards", fmt.Sprint(i)); err != nil {
					t.Error(err)
				}
			})
		}
		wg.Wait()
		for i, v := range got {
			if v != got[0] || len(v) != 1 {
				t.Errorf("caller %d was told %q, caller 0 %q", i, v, got[0])
			}
		}
		if v, err := another().Setting(t.Context(), "shards", "99"); v != got[0] || err != nil {
			t.Errorf("later it is %q, %v; want %q", v, err, got[0])
		}
		if v, err := another().Setting(t.Context(), "other", "99"); v != "99" || err != nil {
			t.Errorf("another setting is %q, %v; want 99", v, err)
		}
		for _, value := range []string{"", strings.Repeat("x", 4097)} {
			if _, err := another().Setting(t.Context(), "bad", value); err == nil {
				t.Errorf("a setting may have %d bytes", len(value))
			}
		}
	})
}

// Who waits for etcd says so at once and every 10 s, with where it looks and why that fails; the wait ends with ctx, or when etcd is there.
func TestAwait(t *testing.T) {
	said := &bytes.Buffer{}
	logger := slog.New(slog.NewTextHandler(said, nil))
	if err := open(t, "file", t.TempDir()).Await(t.Context(), logger); err != nil {
		t.Errorf("for files: %v", err)
	}
	if err := open(t, newEtcd(t), t.TempDir()).Await(t.Context(), logger); err != nil {
		t.Errorf("for an etcd that is there: %v", err)
	}
	said.Reset() // that one may have been slow
	nobody := servetest.Nobody(t)
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 25*time.Second)
		defer cancel()
		err := open(t, "etcd://"+nobody, "").Await(ctx, logger)
		if !errors.Is(err, context.DeadlineExceeded) || ctx.Err() == nil {
			t.Errorf("for nobody: %v", err)
		}
	})
	if got := strings.Count(said.String(), "waiting for etcd"); got != 3 || strings.Count(said.String(), nobody+": nothing was sent") != got {
		t.Errorf("in 25 s it said:\n%s", said)
	}
}

// A log in etcd starts from the snapshot on its disk. A damaged one is named in a warning and
// replaced, and an unfinished one is removed.
func TestSnapshotFile(t *testing.T) {
	where, dir := newEtcd(t), t.TempDir()
	engine, _ := openLog(t, open(t, where, dir), "shard-0")
	writeWithSnapshot(t, engine)
	must(t, engine.Close())
	path := filepath.Join(dir, "shard-0", "snapshot")
	left := filepath.Join(dir, "shard-0", "snapshot-1.tmp")
	must(t, os.WriteFile(left, []byte("half"), 0o600))
	engine, _ = openLog(t, open(t, where, dir), "shard-0")
	if _, err := os.Stat(left); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the unfinished file: %v", err)
	}
	restored := &restores{}
	log, err := live.Start(t.Context(), engine, restored, live.Options{})
	must(t, err)
	must(t, log.Close())
	if got := strings.Join(restored.Items(), ""); got != "abcd" || restored.times != 1 {
		t.Errorf("items %q after %d restores, want abcd after one", got, restored.times)
	}
	data := read(t, path)
	for _, at := range []int{0, 50, len(data) - 1} {
		data[at] ^= 1
		must(t, os.WriteFile(path, data, 0o600))
		data[at] ^= 1
		if items, logged, err := reopen(t, where, dir); items != "abcd" || !strings.Contains(logged, path) {
			t.Errorf("byte %d flipped: items %q, log %q, %v; want abcd and the file's name", at, items, logged, err)
		}
	}
}

// restores counts how often it was restored from a snapshot.
type restores struct {
	enginetest.Journal
	times int
}

func (r *restores) RestoreFrom(state io.Reader, bytes int64) error {
	r.times++
	return r.Journal.RestoreFrom(state, bytes)
}

func TestHasPrefix(t *testing.T) {
	for where, want := range map[string]bool{
		"": false, "file": false, "etcd://a:1,b:2": false, "etcd://a:1/": false, "etcds://u:p%2F@a:1?ca=/etc/ca.pem": false,
		"dynamodb://table?endpoint=http://127.0.0.1:1/": false, "etcd://a:1/town": true, "dynamodb://table/town?region=x": true,
	} {
		if got := store.HasPrefix(where); got != want {
			t.Errorf("HasPrefix(%q) = %v", where, got)
		}
	}
}

var must = testcheck.NoError

func read(t *testing.T, path string) []byte {
	t.Helper()
	text, err := os.ReadFile(path)
	must(t, err)
	return text
}

// newEtcd starts an etcd and returns the value of STORE for it.
func newEtcd(t *testing.T) string { return "etcd://" + etcdtest.Start(t, 1).Endpoints()[0] }

var discard = slog.New(slog.DiscardHandler)
