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

	"dongne/internal/dynamodb/dynamodbtest"
	"dongne/internal/etcd/etcdtest"
	"dongne/internal/serve/servetest"
	"dongne/internal/sharedlog"
	"dongne/internal/sharedlog/enginetest"
	"dongne/internal/sharedlog/filelog"
	"dongne/internal/sharedlog/live"
	"dongne/internal/sharedlog/store"

	"github.com/google/go-cmp/cmp"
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
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func openLog(t *testing.T, s *store.Store, name string) (store.Log, string) {
	t.Helper()
	log, report, err := s.Log(t.Context(), name)
	if err != nil {
		t.Fatal(err)
	}
	return log, report
}

// both runs a test on a store of each kind. another is a store that another process would open: in the same directory,
// or in its own on the same etcd.
func both(t *testing.T, test func(t *testing.T, another func() *store.Store)) {
	t.Run("file", func(t *testing.T) {
		dir := t.TempDir()
		test(t, func() *store.Store { return open(t, "file", dir) })
	})
	t.Run("etcd", func(t *testing.T) {
		text := "etcd://" + strings.Join(etcdtest.Start(t, 1).Endpoints(), ",")
		test(t, func() *store.Store { return open(t, text, t.TempDir()) })
	})
	t.Run("dynamodb", func(t *testing.T) {
		text := inTable(dynamodbtest.Start(t), "")
		test(t, func() *store.Store { return open(t, text, t.TempDir()) })
	})
}

func TestEngine(t *testing.T) {
	t.Run("file", func(t *testing.T) {
		enginetest.Run(t, func(t *testing.T) func(*testing.T) live.Engine {
			s := open(t, "file", t.TempDir())
			return func(t *testing.T) live.Engine { log, _ := openLog(t, s, "log"); return log.(*filelog.Log) }
		})
	})
	shared := func(t *testing.T, at func(prefix string) string) {
		n := 0
		enginetest.Run(t, func(t *testing.T) func(*testing.T) live.Engine {
			n++
			prefix := fmt.Sprint("/place", n)
			return func(t *testing.T) live.Engine {
				s := open(t, at(prefix), t.TempDir()) // each process has a disk of its own, which is empty at first
				log, _ := openLog(t, s, "log")
				return sharing{log.(sharedLog), s}
			}
		})
	}
	t.Run("etcd", func(t *testing.T) {
		endpoint := etcdtest.Start(t, 1).Endpoints()[0]
		shared(t, func(prefix string) string { return "etcd://" + endpoint + prefix })
	})
	t.Run("dynamodb", func(t *testing.T) {
		endpoint := dynamodbtest.Start(t)
		shared(t, func(prefix string) string { return inTable(endpoint, prefix) })
	})
}

type sharedLog interface {
	store.Log
	live.SnapshotStore
	live.Linearizable
	enginetest.Trimmer
}

// sharing shares every snapshot at once.
type sharing struct {
	sharedLog
	store *store.Store
}

func (s sharing) SaveSnapshot(ctx context.Context, slot uint64, data []byte) error {
	err := s.sharedLog.SaveSnapshot(ctx, slot, data)
	s.store.Tend(ctx, slog.New(slog.DiscardHandler))
	return err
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

// Nobody listens: the setting is not taken for set. Somebody listens and is silent: the caller decides how long.
func TestSettingWithoutEtcd(t *testing.T) {
	if v, err := open(t, "etcd://"+servetest.Nobody(t), t.TempDir()).Setting(t.Context(), "shards", "1"); err == nil {
		t.Errorf("it is %q", v)
	}
	c := etcdtest.Start(t, 1)
	if err := c.Pause(0); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
	defer cancel()
	s := open(t, "etcd://"+c.Endpoints()[0], t.TempDir())
	if v, err := s.Setting(ctx, "shards", "1"); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("it is %q, %v", v, err)
	}
}

// Who waits for etcd says so at once and every 10 s, with where it looks and why that fails; the wait ends with ctx, or when etcd is there.
func TestAwait(t *testing.T) {
	said := &bytes.Buffer{}
	logger := slog.New(slog.NewTextHandler(said, nil))
	if err := open(t, "file", t.TempDir()).Await(t.Context(), logger); err != nil {
		t.Errorf("for files: %v", err)
	}
	if err := open(t, "etcd://"+etcdtest.Start(t, 1).Endpoints()[0], t.TempDir()).Await(t.Context(), logger); err != nil {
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

// A log in etcd starts again from its snapshot; a damaged one is named in a warning and replaced; what was left unfinished is removed.
func TestSnapshotFile(t *testing.T) {
	dir := t.TempDir()
	s := open(t, "etcd://"+etcdtest.Start(t, 1).Endpoints()[0], dir)
	engine, _ := openLog(t, s, "log")
	log, err := live.Open(t.Context(), engine, &enginetest.Journal{}, live.Options{})
	if err != nil {
		t.Fatal(err)
	}
	for i := range 5 {
		if _, err := log.Propose(t.Context(), fmt.Sprint(i)); err != nil {
			t.Fatal(err)
		}
		if i == 2 {
			if _, err := log.Snapshot(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
	}
	log.Close()
	engine.Close()
	path := filepath.Join(dir, "log", "snapshot")
	left := filepath.Join(dir, "log", "snapshot-1.tmp")
	if err := os.WriteFile(left, []byte("half"), 0o600); err != nil {
		t.Fatal(err)
	}
	engine, _ = openLog(t, s, "log")
	if _, err := os.Stat(left); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the unfinished file: %v", err)
	}
	restored := &restores{}
	log, err = live.Open(t.Context(), engine, restored, live.Options{})
	if err != nil {
		t.Fatal(err)
	}
	log.Close()
	if d := cmp.Diff([]string{"0", "1", "2", "3", "4"}, restored.Items()); d != "" || restored.times != 1 {
		t.Errorf("restored %d times (-want +got)\n%s", restored.times, d)
	}
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for _, at := range []int{0, 50, len(data) - 1} {
		data[at] ^= 1
		if err := os.WriteFile(path, data, 0o600); err != nil {
			t.Fatal(err)
		}
		data[at] ^= 1
		said, rebuilt := &bytes.Buffer{}, &enginetest.Journal{}
		log, err := live.Open(t.Context(), engine, rebuilt, live.Options{Logger: slog.New(slog.NewTextHandler(said, nil))})
		if err != nil {
			t.Fatalf("byte %d flipped: %v", at, err)
		}
		log.Close()
		if len(rebuilt.Items()) != 5 || !strings.Contains(said.String(), path) {
			t.Errorf("byte %d flipped: items %v, log %q; want 5 items and the file's name", at, rebuilt.Items(), said)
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
