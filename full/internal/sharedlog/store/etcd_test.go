package store_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/sharedlog/enginetest"
	"dongne/full/internal/sharedlog/etcdlog"
	"dongne/full/internal/sharedlog/live"
	"dongne/full/internal/sharedlog/store"
	"dongne/full/internal/testserver/etcd/etcdtest"
	"dongne/full/internal/testutil/testwait"
)

var etcdEngine = engine{
	name:        "etcd",
	deleteSlots: deleteSlotObjects,
	start: func(t *testing.T) storeURLFunc {
		where := newEtcd(t)
		return func(prefix string) string { return where + prefix }
	},
	maintain: func(t *testing.T, s *store.Store) {
		if revision, err := s.Compact(t.Context()); revision == 0 || err != nil {
			t.Errorf("Compact() = %d, %v; want a nonzero revision", revision, err)
		}
	},
}

func TestStoredInEtcd(t *testing.T) {
	stored := servetest.Stored(t, "testdata/69627d4.tar.gz")
	endpoint := strings.TrimPrefix(newEtcd(t), "etcd://")
	replayRequests(t, "http://"+endpoint, filepath.Join(stored, "etcd.jsonl"))
	runClients(t, func(t *testing.T) {
		checkStored(t, "etcd://"+endpoint, t.TempDir())
		checkStored(t, "etcd://"+endpoint, filepath.Join(stored, "etcd"))
	})
}

// newEtcd starts an etcd and returns the value of STORE for it.
func newEtcd(t *testing.T) string {
	if realServers {
		return "etcd://" + etcdtest.Start(t, 1).Endpoints()[0]
	}
	return etcdtest.StartVirtual(t).Store
}

func TestOpen(t *testing.T) {
	for _, c := range []struct {
		text   string
		shared bool
	}{
		{"", false},
		{"file", false},
		{"etcd://127.0.0.1:2379", true},
		{"etcd://a:1,b:2,[::1]:3/some/prefix/", true},
		{"etcd://a:1/p@q", true},
		{"etcds://me:a%2Fb%40c@a:1", true},
	} {
		s, err := store.Open(c.text, "dir", "pay")
		if err != nil || s.Shared() != c.shared {
			t.Errorf("Open(%q): shared %v, %v; want shared %v", c.text, s.Shared(), err, c.shared)
		}
	}
	for text, want := range map[string]string{
		"files":                             `"files" is not a store that this program supports; use file, or `,
		"http://a:1":                        `"http://a:1" is not a store`,
		"etcd://":                           `"" in "etcd://"; use host:port`,
		"etcd://a":                          `"a" in "etcd://a"; use host:port`,
		"etcd://a:1,":                       `"" in "etcd://a:1,"; use host:port`,
		"etcd://a:1,b:x":                    `"b:x" in`,
		"etcd://a:0":                        `"a:0" in`,
		"etcd://a:70000":                    `"a:70000" in`,
		"etcd://:1":                         `":1" in`,
		"etcd://a:1//p":                     `prefix "/p/x"`,
		"etcd://a:1/p#":                     `prefix "p#"`,
		"etcd://a:1/p q":                    `prefix "p q"`,
		"etcd://" + tooManyEndpoints("a:1"): "17 endpoints",
		// The password in these URLs is "hush", sometimes with a slash in it. No error may contain
		// even its first two letters, regardless of which part of the URL the password is parsed
		// as.
		"etcd://me:hush@a":                `"a" in "etcd://…@a"; use host:port`,
		"http://me:hush@a:1":              `"http://…@a:1" is not a store`,
		"etcd://me:hu/sh@a:1":             "write %2F",
		"etcd://me:12/hush@a:1/p":         "write %2F",
		"etcd://me:hush%zz@a:1":           "write %2F",
		"etcd://:hush@a:1":                "a password but no user",
		"etcd://a:1/p?timeout=3":          `parameter "timeout"`,
		"etcd://a:1/p?ca=x":               `parameter "ca"`,
		"etcds://a:1/p?key=x":             "STORE_CERT and STORE_KEY must be set together",
		"etcds://a:1/p?key=none&cert=non": "STORE_CERT and STORE_KEY: open non",
		"etcds://a:1/p?ca=none":           "STORE_CA: open none",
		"etcds://a:1/p?ca=store_test.go":  "STORE_CA: store_test.go contains no PEM certificate",
	} {
		_, err := store.Open(text, "dir", "pay")
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hu") {
			t.Errorf("Open(%q): %v, want %q", text, err, want)
		}
	}
}

func tooManyEndpoints(endpoint string) string { return strings.Repeat(endpoint+",", 16) + endpoint }

// Await logs the address and the error immediately and then every 10 s. It returns when ctx ends or
// etcd is reachable.
func TestAwait(t *testing.T) {
	logged := &bytes.Buffer{}
	logger := slog.New(slog.NewTextHandler(logged, nil))
	if err := open(t, "file", t.TempDir()).Await(t.Context(), logger); err != nil {
		t.Errorf("Await() for files = %v, want nil", err)
	}
	etcdtest.RunVirtual(t, func(t *testing.T, where string) {
		if err := open(t, where, t.TempDir()).Await(t.Context(), logger); err != nil {
			t.Errorf("Await() for a running etcd = %v, want nil", err)
		}
	})
	logged.Reset() // a slow start of that etcd may have caused warnings
	closedPort := servetest.Nobody(t)
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 25*time.Second)
		defer cancel()
		err := open(t, "etcd://"+closedPort, "").Await(ctx, logger)
		if !errors.Is(err, context.DeadlineExceeded) || ctx.Err() == nil {
			t.Errorf("Await() for a closed port = %v, want DeadlineExceeded", err)
		}
	})
	warnings := strings.Count(logged.String(), "waiting for etcd")
	causes := strings.Count(logged.String(), closedPort+": request not sent")
	if warnings != 3 || causes != 3 {
		t.Errorf("Await() logged this in 25 s, want 3 warnings with the cause:\n%s", logged)
	}
}

// A log in etcd starts from the snapshot on the local disk. If that snapshot is damaged, the start
// logs its path and replaces it. An unfinished snapshot file is removed.
func TestSnapshotFile(t *testing.T) { etcdtest.RunVirtual(t, testSnapshotFile) }

func testSnapshotFile(t *testing.T, where string) {
	dir := t.TempDir()
	engine, _ := openLog(t, open(t, where, dir), "shard-0")
	writeWithSnapshot(t, engine)
	must(t, engine.Close())
	path := filepath.Join(dir, "shard-0", "snapshot")
	tempPath := filepath.Join(dir, "shard-0", "snapshot-1.tmp")
	must(t, os.WriteFile(tempPath, []byte("half"), 0o600))
	engine, _ = openLog(t, open(t, where, dir), "shard-0")
	if _, err := os.Stat(tempPath); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("Stat() of the unfinished file = %v, want ErrNotExist", err)
	}
	restored := &restoreCounter{}
	log, err := live.Start(t.Context(), engine, restored, live.Options{})
	must(t, err)
	must(t, log.Close())
	if got := strings.Join(restored.Items(), ""); got != "abcd" || restored.times != 1 {
		t.Errorf("items %q after %d restores, want abcd after one", got, restored.times)
	}
	data := readFile(t, path)
	for _, offset := range []int{0, 50, len(data) - 1} {
		data[offset] ^= 1
		must(t, os.WriteFile(path, data, 0o600))
		data[offset] ^= 1
		if items, logged, err := reopen(t, where, dir); items != "abcd" || !strings.Contains(logged, path) {
			t.Errorf("byte %d flipped: items %q, log %q, %v; want abcd and the file's name",
				offset, items, logged, err)
		}
	}
}

// restoreCounter is a Journal that counts how often it is restored from a snapshot.
type restoreCounter struct {
	enginetest.Journal
	times int
}

func (r *restoreCounter) RestoreFrom(state io.Reader, bytes int64) error {
	r.times++
	return r.Journal.RestoreFrom(state, bytes)
}

// A service finds the same journal whether STORE has no prefix or spells out the default prefix.
func TestJournalName(t *testing.T) { etcdtest.RunVirtual(t, testJournalName) }

func testJournalName(t *testing.T, where string) {
	writeUnmarked(t, where, "desk", map[string]string{"journal": "desk"})
	for _, c := range []struct{ prefix, service, want string }{
		{prefix: "", service: "desk", want: "journal"},
		{prefix: "/dongne/desk", service: "desk", want: "journal"},
		{prefix: "/dongne", service: "desk", want: "journal"},
		{prefix: "/dongne/desk", service: "market", want: "journal-market"},
		{prefix: "", service: "photos", want: "journal"},
	} {
		got, err := mustStart(t, where+c.prefix, t.TempDir(), c.service).JournalName(t.Context())
		if got != c.want || err != nil {
			t.Errorf("JournalName of %s under %q = %q, %v; want %q", c.service, c.prefix, got, err, c.want)
		}
	}
}

// The first start after an upgrade serves reads even if the store has no space for the markers and
// the format. Watch records the format once there is space.
func TestFullStoreWithoutMarker(t *testing.T) {
	memory := etcdtest.NewMemory()
	memory.Keys["dongne/auth/realm/slot/00000000000000000001"] = etcdtest.Value{Data: []byte("users"), Created: 1}
	memory.Full = true
	var mu sync.Mutex
	server := startStub(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		mu.Lock()
		defer mu.Unlock()
		status, response := memory.Do(r.URL.Path, body)
		w.WriteHeader(status)
		io.WriteString(w, response)
	}))
	synctest.Test(t, func(t *testing.T) {
		s := mustStart(t, "etcd://"+server.Listener.Addr().String(), directoryWith(t, "realm/"), "auth")
		if got := firstSlot(t, s, "realm"); got != "users" {
			t.Errorf("slot 1 is %q, want users", got)
		}
		wantFormat(t, s, "auth", 1)

		mu.Lock()
		memory.Full = false
		mu.Unlock()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		s.Watch(ctx, discard)
		wantFormat(t, s, "auth", 3)
	})
}

// A snapshot is shared only if etcd then stays below 80% of its quota.
func TestSnapshotMustFitEtcdQuota(t *testing.T) {
	size := etcdlog.Size{Bytes: 999, InUse: 400, Quota: 1000}
	for _, c := range []struct {
		bytes int64
		trim  bool
		want  bool
	}{
		// Another 400 bytes can be used before etcd reaches 80% of its quota. They must hold three
		// snapshots if the log is trimmed, and otherwise two.
		{bytes: 133, trim: true, want: true},
		{bytes: 134, trim: true, want: false},
		{bytes: 200, want: true},
		{bytes: 201, want: false},
	} {
		if got := store.Fits(size, c.bytes, c.trim); got != c.want {
			t.Errorf("Fits(%d bytes, trimmed: %v) = %v, want %v", c.bytes, c.trim, got, c.want)
		}
		if !store.Fits(etcdlog.Size{}, c.bytes, c.trim) {
			t.Errorf("%+v: Fits() with an unknown quota = false, want true", c)
		}
	}
}

func TestDamagedSnapshotInEtcd(t *testing.T) {
	for name, c := range map[string]struct {
		trim, damageShared bool
		check              func(t *testing.T, where, dir string)
	}{
		"own copy":                 {check: wantRebuilt},
		"own copy, log trimmed":    {trim: true, check: wantRebuilt},
		"both copies":              {damageShared: true, check: wantRebuilt},
		"both copies, log trimmed": {trim: true, damageShared: true, check: wantUnrecoverable},
	} {
		test := func(t *testing.T, where string) {
			dir := t.TempDir()
			s := open(t, where, dir)
			engine, _ := openLog(t, s, "shard-0")
			defer engine.Close()
			writeWithSnapshot(t, engine)
			s.ShareSnapshots(t.Context(), discard)
			if c.trim {
				must(t, engine.(sharedLog).Trim(t.Context(), 3))
			}
			flipLastByte(t, filepath.Join(dir, "shard-0", "snapshot"))
			if c.damageShared {
				cluster, prefix := s.Etcd()
				objects := cluster.Objects(prefix + "/shard-0/snapshots")
				// This range covers all names with the prefix "state/", because "0" follows "/" in
				// ASCII.
				names, err := objects.Names(t.Context(), "state/", "state0")
				if err != nil || len(names) != 1 {
					t.Fatalf("parts of the shared snapshot = %q, %v; want one", names, err)
				}
				must(t, objects.Put(t.Context(), names[0], []byte("garbage")))
				c.check(t, where, t.TempDir()) // a new process has only the shared copy
			}
			c.check(t, where, dir)
		}
		t.Run(name, func(t *testing.T) { etcdtest.RunVirtual(t, test) })
	}
}

// lineChannel is a writer that sends each log line on a channel, so that a test can wait for it.
type lineChannel chan string

func (l lineChannel) Write(p []byte) (int, error) {
	l <- string(p)
	return len(p), nil
}

// runWatch runs Watch on an etcd until it logs a line, and returns that line and the metrics.
func runWatch(t *testing.T, endpoints ...string) (logged, metrics string) {
	t.Helper()
	s := open(t, "etcd://"+strings.Join(endpoints, ","), t.TempDir())
	ctx, cancel := context.WithCancel(t.Context())
	lines, ended := make(lineChannel, 1), make(chan struct{})
	go func() { s.Watch(ctx, slog.New(slog.NewTextHandler(lines, nil))); close(ended) }()
	logged = testwait.Receive(t, "a log line", lines)
	cancel()
	<-ended
	var b bytes.Buffer
	s.Metrics(&b)
	return logged, b.String()
}

func TestWatchReportsFullestServer(t *testing.T) {
	server := func(bytes, quota string) string {
		s := startStub(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			fmt.Fprintf(w, "# TYPE etcd_mvcc_db_total_size_in_bytes gauge\netcd_mvcc_db_total_size_in_bytes %s\n"+
				"etcd_mvcc_db_total_size_in_use_in_bytes 4096\netcd_server_quota_backend_bytes %s\n", bytes, quota)
		}))
		return strings.TrimPrefix(s.URL, "http://")
	}
	// The second server is the fullest, with 1.7 GB of a 2 GB quota.
	endpoints := []string{server("1.9e+09", "8e+09"), server("1.7e+09", "2e+09"), server("0", "1")}
	var logged, metrics string
	synctest.Test(t, func(t *testing.T) { logged, metrics = runWatch(t, endpoints...) })
	if !strings.Contains(logged, "etcd is almost full") ||
		!strings.Contains(logged, "bytes=1700000000 in_use=4096 quota=2000000000") {
		t.Errorf("Watch logged %s, want a warning with the size of the second server", logged)
	}
	if !strings.Contains(metrics, "\netcd_db_bytes 1700000000\n") ||
		!strings.Contains(metrics, "\netcd_quota_bytes 2000000000\n") {
		t.Errorf("the metrics lack the size and quota of the second server:\n%s", metrics)
	}
}
