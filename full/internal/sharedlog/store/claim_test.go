package store_test

import (
	"errors"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/enginetest"
	"dongne/full/internal/sharedlog/store"

	"github.com/google/go-cmp/cmp"
)

// A storeURLFunc stands for one shared store. It returns the value of STORE for a prefix, which is
// "" or "/name".
type storeURLFunc func(prefix string) string

// An engine is a kind of shared store under test.
type engine struct {
	name string
	// start starts an empty store. It is nil if the store is available only in system tests.
	start func(t *testing.T) storeURLFunc
	// deleteSlots deletes a range of slots directly from the store, as an operator's tool could.
	// where is the value of STORE, and path is the log's name with its prefix.
	deleteSlots func(t *testing.T, where, path string, first, last uint64)
	// maintain, if set, runs the store's routine maintenance, which must lose no data.
	maintain func(t *testing.T, s *store.Store)
}

// eachEngine runs a test with each shared engine. newCluster starts an empty store of that kind.
func eachEngine(t *testing.T, test func(t *testing.T, newCluster func() storeURLFunc)) {
	for _, e := range engines {
		if e.start == nil {
			continue
		}
		t.Run(e.name, func(t *testing.T) { e.run(t, test) })
	}
}

// run is like runClients, but lets the test start any number of empty stores.
func (e engine) run(t *testing.T, test func(t *testing.T, newCluster func() storeURLFunc)) {
	if realServers {
		test(t, func() storeURLFunc { return e.start(t) })
		return
	}
	// A listener in the bubble would stop its clock, so a goroutine outside starts the servers.
	requests, clusters := make(chan struct{}), make(chan storeURLFunc)
	defer close(requests)
	go func() {
		for range requests {
			clusters <- e.start(t)
		}
	}()
	synctest.Test(t, func(t *testing.T) {
		test(t, func() storeURLFunc {
			requests <- struct{}{}
			return <-clusters
		})
	})
}

// startService opens the store as a service does at startup, and returns the error of Await. where
// is the value of STORE.
func startService(t *testing.T, where, dir, service string) (*store.Store, error) {
	t.Helper()
	s, err := store.Open(where, dir, service)
	must(t, err)
	return s, s.Await(t.Context(), discard)
}

func mustStart(t *testing.T, where, dir, service string) *store.Store {
	t.Helper()
	s, err := startService(t, where, dir, service)
	if err != nil {
		t.Fatalf("start %s: %v", service, err)
	}
	return s
}

// wantRejected checks that a start fails with an error that contains message, and that it leaves
// the directory unchanged.
func wantRejected(t *testing.T, where, dir, service, message string) {
	t.Helper()
	before := listFiles(t, dir)
	_, err := startService(t, where, dir, service)
	if err == nil || !strings.Contains(err.Error(), message) {
		t.Errorf("start %s with %s: %v, want %q", service, where, err, message)
	}
	if diff := cmp.Diff(before, listFiles(t, dir)); diff != "" {
		t.Errorf("the rejected start changed the directory (-before +after):\n%s", diff)
	}
}

func listFiles(t *testing.T, dir string) (names []string) {
	t.Helper()
	err := fs.WalkDir(os.DirFS(dir), ".", func(name string, _ fs.DirEntry, err error) error {
		names = append(names, name)
		return err
	})
	must(t, err)
	return names
}

// directoryWith creates a directory with empty files, and subdirectories for names that end in "/".
func directoryWith(t *testing.T, names ...string) string {
	t.Helper()
	dir := t.TempDir()
	for _, name := range names {
		subdirectory, file := filepath.Split(name)
		must(t, os.MkdirAll(filepath.Join(dir, subdirectory), 0o700))
		if file != "" {
			must(t, os.WriteFile(filepath.Join(dir, name), nil, 0o600))
		}
	}
	return dir
}

// writeUnmarked writes logs as a version without markers did. logs maps the name of each log to the
// content of its slot 1.
func writeUnmarked(t *testing.T, where, service string, logs map[string]string) {
	t.Helper()
	s, err := store.Open(where, "", service)
	must(t, err)
	for name, value := range logs {
		log, err := s.Unclaimed(name)
		must(t, err)
		enginetest.Create(t, log, 1, []byte(value))
	}
}

// firstSlot returns slot 1 of a log, or "" if it is empty.
func firstSlot(t *testing.T, s *store.Store, name string) string {
	t.Helper()
	log, _ := openLog(t, s, name)
	defer log.Close()
	data, err := log.Get(t.Context(), 1)
	if err != nil && !errors.Is(err, sharedlog.ErrAbsent) {
		t.Fatal(err)
	}
	return string(data)
}

func TestChangedStoreIsRejected(t *testing.T) {
	// The first lookup creates the resolver's global channels, which must not belong to a bubble.
	_, err := net.LookupHost("localhost")
	must(t, err)
	eachEngine(t, func(t *testing.T, newCluster func() storeURLFunc) {
		storeURL, emptyStoreURL, otherStoreURL := newCluster(), newCluster(), newCluster()
		fileDir, sharedDir := t.TempDir(), t.TempDir()
		mustStart(t, "file", fileDir, "pay")
		mustStart(t, storeURL("/town"), sharedDir, "pay")
		mustStart(t, otherStoreURL("/town"), t.TempDir(), "pay")

		wantRejected(t, storeURL("/town"), fileDir, "pay", "set STORE=file")
		wantRejected(t, "file", fileDir, "auth", "holds the data of pay")
		// These errors must suggest the correct STORE, which ends with the prefix "town".
		wantRejected(t, "", sharedDir, "pay", "town to use that data")
		wantRejected(t, storeURL(""), sharedDir, "pay", "town to use that data")
		wantRejected(t, storeURL("/city"), sharedDir, "pay", "town to use that data")
		wantRejected(t, otherStoreURL("/town"), sharedDir, "pay", "holds data with ID")
		for range 2 { // the first attempt must not have marked the empty cluster
			wantRejected(t, emptyStoreURL("/town"), sharedDir, "pay", "has no data of pay")
		}

		// A start succeeds with another address of the same servers, and also with a new directory.
		mustStart(t, strings.Replace(storeURL("/town"), "127.0.0.1", "localhost", 1), sharedDir, "pay")
		joined := t.TempDir()
		mustStart(t, storeURL("/town"), joined, "pay")
		first := readFile(t, filepath.Join(sharedDir, store.MarkerName))
		if second := readFile(t, filepath.Join(joined, store.MarkerName)); string(first) != string(second) {
			t.Errorf("markers %s and %s differ", first, second)
		}
		// The test credentials contain the word "hush".
		if strings.Contains(string(first), "127.0.0.1") || strings.Contains(string(first), "hush") {
			t.Errorf("the marker has an address or a secret: %s", first)
		}
	})
}

func TestDirectoryWithoutMarker(t *testing.T) {
	const segment = "/00000000000000000001.log"
	eachEngine(t, func(t *testing.T, newCluster func() storeURLFunc) {
		storeURL := newCluster()
		for service, c := range map[string]struct {
			fileLog     string // the service's log directory with a file store
			sharedEntry string // an entry of its data directory with a shared store
			log, value  string // a log in that shared store, and the log's first slot
		}{
			"auth":    {"realm", "realm/snapshot", "realm", "x"},
			"chat":    {"log", "shard-0/", "settings/shards", "4 17"},
			"pay":     {"shard-0", "shard-0/", "settings/shards", "1"},
			"search":  {"log", "log/", "log", "x"},
			"reviews": {"journal", "journal-reviews/", "journal-reviews", "x"},
			"custom":  {"events", "events/snapshot", "events", "x"},
		} {
			where := storeURL("/" + service + "-town")
			writeUnmarked(t, where, service, map[string]string{c.log: c.value})
			inFiles, shared := directoryWith(t, c.fileLog+segment), directoryWith(t, c.sharedEntry)
			wantRejected(t, where, inFiles, service, "set STORE=file")
			wantRejected(t, "file", shared, service, "is in a shared store")
			wantRejected(t, storeURL("/elsewhere"), shared, service, "has no data of "+service)
			mustStart(t, "file", inFiles, service)
			mustStart(t, where, shared, service)
			wantRejected(t, storeURL(""), shared, service, "to use that data")
		}
		wantRejected(t, "file", directoryWith(t, "realm"+segment), "pay", "holds the data of auth")
		// An empty journal leaves no trace in the store. A service that the gateway starts must
		// accept that, or it could not be upgraded.
		mustStart(t, store.ForInstallation(storeURL("")), directoryWith(t, "journal/"), "desk")
	})
}

// Earlier versions let services with different log names use one directory.
func TestTwoServicesInOneDirectory(t *testing.T) {
	const segment = "/00000000000000000001.log"
	dir := directoryWith(t, "realm"+segment, "shard-0"+segment, "versions/")
	for _, service := range []string{"auth", "pay", "geo", "auth", "pay", "geo"} {
		mustStart(t, "file", dir, service)
	}
	wantRejected(t, "file", dir, "search", "holds the data of auth")

	dir = directoryWith(t, "versions/", "journal"+segment)
	for _, service := range []string{"geo", "logs", "geo", "logs"} {
		mustStart(t, "file", dir, service)
	}
}

// A store that was restored from a backup made before the upgrade has the data but no marker.
func TestStoreLostItsMarker(t *testing.T) {
	eachEngine(t, func(t *testing.T, newCluster func() storeURLFunc) {
		before, restored, dirs := newCluster(), newCluster(), []string{t.TempDir(), t.TempDir()}
		writeUnmarked(t, restored(""), "auth", map[string]string{"realm": "users"})
		for _, storeURL := range []storeURLFunc{before, restored} {
			for _, dir := range dirs {
				mustStart(t, storeURL(""), dir, "auth")
			}
		}
	})
}

func TestInstallationPrefix(t *testing.T) {
	eachEngine(t, func(t *testing.T, newCluster func() storeURLFunc) {
		storeURL := newCluster()
		for _, c := range []struct {
			first  string // the service that has unmarked data directly under the prefix
			shards string // the first service's value of the setting "shards"
			second string // a service that uses the same log names, and starts later
		}{
			{first: "pay", shards: "1", second: "chat"},
			{first: "chat", shards: "4 17", second: "pay"},
		} {
			prefix := "/old-" + c.first
			// Slot 1 of each log holds the name of the service that wrote the log.
			writeUnmarked(t, storeURL(prefix), "", map[string]string{
				"realm": "auth", "settings/shards": c.shards, "shard-0": c.first, "journal-desk": "desk"})
			wantRejected(t, storeURL(prefix), t.TempDir(), c.second, "belongs to "+c.first)

			gateway := store.ForInstallation(storeURL(prefix))
			second := mustStart(t, gateway, t.TempDir(), c.second)
			log, report := openLog(t, second, "shard-0")
			enginetest.Create(t, log, 1, []byte(c.second))
			if want := prefix[1:] + "/" + c.second + "/shard-0"; !strings.Contains(report, want) {
				t.Errorf("%s is new and uses %q, want %q", c.second, report, want)
			}
			for _, where := range []string{gateway, storeURL(prefix)} {
				logs := map[string]string{
					"auth": "realm", "pay": "shard-0", "chat": "shard-0", "desk": "journal-desk",
				}
				for service, name := range logs {
					if got := firstSlot(t, mustStart(t, where, t.TempDir(), service), name); got != service {
						t.Errorf("%s with %s reads %q, want its own name", service, where, got)
					}
				}
			}
		}
	})
}

func TestLogHasOneOwner(t *testing.T) {
	eachEngine(t, func(t *testing.T, newCluster func() storeURLFunc) {
		where := newCluster()("/town")
		firstSlot(t, mustStart(t, where, t.TempDir(), "one"), "events")
		_, _, err := mustStart(t, where, t.TempDir(), "two").Log(t.Context(), "events")
		if err == nil || !strings.Contains(err.Error(), `belongs to one`) {
			t.Errorf("Log() of another service's log = %v, want an error that names the owner", err)
		}
	})
}

func TestDamagedMarker(t *testing.T) {
	wantRejected(t, "file", directoryWith(t, store.MarkerName), "pay", "store.json is damaged")
}

// When a start is rejected, the error suggests a value for STORE. That value must work for all
// services, because the gateway passes the same STORE to each of them.
func TestAdviceFitsInstallation(t *testing.T) {
	eachEngine(t, func(t *testing.T, newCluster func() storeURLFunc) {
		storeURL := newCluster()
		for prefix, want := range map[string]string{
			"": `STORE=(postgres://HOST:PORT/DATABASE|etcd://HOST:PORT|dynamodb://[^/]+) to use that data`,
			"/acme": `STORE=(postgres://HOST:PORT/DATABASE\?prefix=|etcd://HOST:PORT/|` +
				`dynamodb://[^/]+/)acme to use that data`,
		} {
			dir := t.TempDir()
			mustStart(t, store.ForInstallation(storeURL(prefix)), dir, "auth")
			_, err := startService(t, "file", dir, "auth")
			if err == nil || !regexp.MustCompile(want).MatchString(err.Error()) {
				t.Errorf("prefix %q: %v, want %s", prefix, err, want)
			}
			mustStart(t, storeURL(prefix), dir, "auth")
		}
	})
}

// To restore a backup, version 0.2.0 removed DATA_DIR and wrote into DATA_DIR.restoring. A
// leftover directory of that name blocks the start, unless DATA_DIR has content again.
func TestInterruptedRestoreOfEarlierVersion(t *testing.T) {
	parent := directoryWith(t, "data.restoring/pay/", "used.restoring/", "used/pay/")
	for _, dir := range []string{"data", "data/pay"} {
		_, err := startService(t, "file", filepath.Join(parent, dir), "pay")
		if err == nil || !strings.Contains(err.Error(), "is not complete") {
			t.Errorf("start in %s: %v, want an error about the incomplete restore", dir, err)
		}
	}
	mustStart(t, "file", filepath.Join(parent, "used/pay"), "pay")
}

// engines are the shared stores to test.
var engines = []engine{postgresEngine, etcdEngine, dynamodbEngine}
