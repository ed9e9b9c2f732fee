//go:build system

package backup

import (
	"bytes"
	"context"
	"errors"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/enginetest"
	"dongne/full/internal/sharedlog/store"
	"dongne/full/internal/terminal"
	"dongne/full/internal/testserver/etcd/etcdtest"

	"github.com/google/go-cmp/cmp"
)

func newEtcd(t *testing.T) string { return "etcd://" + etcdtest.Start(t, 1).Endpoints()[0] }

// keysUnder returns all keys under a prefix in the etcd server at storeURL.
func keysUnder(t *testing.T, storeURL, prefix string) []string {
	t.Helper()
	cluster, _ := openStore(t, storeURL, "", "any").Etcd()
	keys, err := cluster.Objects(prefix).Names(t.Context(), "", "~")
	must(t, err)
	return keys
}

// backedUpItems returns the items that backUpChatAndPay writes to a service's log, in the form that
// mustRun returns. The two items are the service's name and the word "second".
func backedUpItems(service string) string { return service + " second" }

func TestRestoreUnderAnotherPrefix(t *testing.T) {
	etcd := newEtcd(t)
	archive, dir := backUpChatAndPay(t, etcd), t.TempDir()
	useEnvironment(t, etcd+"/restored", dir)
	restoreFrom(t, testGateway("chat", "pay"), archive).wantSuccess(t)
	for _, service := range []string{"chat", "pay"} {
		if _, err := runService(t, "file", filepath.Join(dir, service), service); err == nil {
			t.Errorf("%s starts without STORE on the restored directory", service)
		}
		got := mustRun(t, etcd+"/restored", filepath.Join(dir, service), service)
		if want := backedUpItems(service); got != want {
			t.Errorf("%s has the items %q, want %q", service, got, want)
		}
	}
}

// A gateway can restore every backup that it makes, whatever else is in its directory. Here the
// directory also has the data of pay, which this gateway does not contain, and a file that belongs
// to no service.
func TestRemovedServiceIsRestored(t *testing.T) {
	etcd, dir := newEtcd(t), tempDirWith(t, map[string]string{"my notes/today": "text"})
	for _, service := range []string{"chat", "pay"} {
		mustRun(t, etcd, filepath.Join(dir, service), service, service)
	}
	useEnvironment(t, etcd, dir)
	archive := mustBackUp(t, testGateway("chat")).stdout

	dir = t.TempDir()
	useEnvironment(t, etcd+"/new", dir)
	restoreFrom(t, testGateway("chat"), archive).wantSuccess(t)
	if got := mustRun(t, etcd+"/new", filepath.Join(dir, "pay"), "pay"); got != "pay" {
		t.Errorf("pay has the items %q, want \"pay\"", got)
	}
	if got := readTree(t, dir)["my notes/today"]; got != "text" {
		t.Errorf("the file that belongs to no service contains %q, want \"text\"", got)
	}
}

func TestBackupWarnsAboutExternalData(t *testing.T) {
	etcd, dir := newEtcd(t), t.TempDir()
	mustRun(t, etcd, t.TempDir(), "pay", "on another machine")
	useEnvironment(t, etcd, dir)
	for name, value := range map[string]string{
		"PAY_URL": "http://pay", "CHAT_URL": "http://chat", "GEO_URL": "",
		"ENGINE": "go", "SEARCH_ENGINE": "elasticsearch://user:secret@cluster/listings",
		"STORAGE": "s3://bucket", "PHOTOS_STORAGE": "dir",
	} {
		t.Setenv(name, value)
	}
	dongne := testGateway("chat", "geo", "logs", "pay", "photos", "search")
	var got []string
	for line := range strings.Lines(mustBackUp(t, dongne).stderr) {
		if strings.HasPrefix(line, "warning") {
			got = append(got, line)
		}
	}
	want := []string{
		"warning: chat runs elsewhere (CHAT_URL); back it up there\n",
		"warning: the bucket of logs (STORAGE) is not in the backup\n",
		"warning: the Elasticsearch index of search (SEARCH_ENGINE) is not in the backup\n",
		"warning: DATA_DIR " + dir + " is empty, so the backup lacks the data that is always in files, " +
			"such as borders and log lines\n",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("warnings (-want +got):\n%s", diff)
	}
}

func TestRejectedRestoreWritesNothing(t *testing.T) {
	etcd := newEtcd(t)
	archive := backUpChatAndPay(t, etcd)
	mustRun(t, etcd+"/taken/pay", t.TempDir(), "pay", "other")
	mustRun(t, etcd+"/chats", t.TempDir(), "chat", "other")
	for _, c := range []struct {
		commands     *terminal.Set
		prefix, want string
	}{
		{testGateway("chat", "pay"), "taken", "already has data of pay"},
		{standalone("pay"), "chats", "already has the log chats/shard-0"},
	} {
		before, dir := keysUnder(t, etcd, c.prefix), filepath.Join(t.TempDir(), "data")
		useEnvironment(t, etcd+"/"+c.prefix, dir)
		runCommand(t, c.commands, strings.NewReader(archive), "restore", "-").wantFailure(t, c.want)
		if diff := cmp.Diff(before, keysUnder(t, etcd, c.prefix)); diff != "" {
			t.Errorf("keys under %s (-before +after):\n%s", c.prefix, diff)
		}
		if _, err := os.Stat(dir); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("after the error %q, Stat of the target directory returned %v, want ErrNotExist",
				c.want, err)
		}
	}
}

// interruptingProxy returns the URL of a proxy in front of an etcd server. The proxy counts write
// requests, starting at 1. When the count reaches interruptAt, it calls interrupt and drops that
// request.
func interruptingProxy(t *testing.T, etcd string, interruptAt int64, interrupt func()) string {
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: strings.TrimPrefix(etcd, "etcd://")})
	var writes atomic.Int64
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if bytes.Contains(body, []byte("request_put")) && writes.Add(1) == interruptAt {
			interrupt()
			panic(http.ErrAbortHandler)
		}
		r.Body = io.NopCloser(bytes.NewReader(body))
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	return "etcd://" + server.Listener.Addr().String()
}

// The restore is interrupted at each of its writes in turn.
func TestInterruptedRestoreIntoEtcd(t *testing.T) {
	etcd := newEtcd(t)
	archive := backUpChatAndPay(t, etcd)
	for write := int64(1); ; write++ {
		prefix, dir := "/attempt"+strings.Repeat("x", int(write)), t.TempDir()
		ctx, cancel := context.WithCancel(t.Context())
		useEnvironment(t, interruptingProxy(t, etcd, write, cancel)+prefix, dir)
		_, code := testGateway("chat", "pay").Run(ctx, []string{"restore", "-"}, os.Getenv,
			strings.NewReader(archive), io.Discard, io.Discard)
		cancel()
		if code == terminal.ExitOK {
			if write < 8 {
				t.Errorf("the restore finished after %d writes, want at least 7", write-1)
			}
			return
		}
		for _, service := range []string{"chat", "pay"} {
			_, err := runService(t, etcd+prefix, filepath.Join(dir, service), service)
			if err == nil || !strings.Contains(err.Error(), "is not complete") {
				t.Errorf("write %d: starting %s in the target directory returned %v, "+
					"want an incomplete restore", write, service, err)
			}
			if len(keysUnder(t, etcd, prefix[1:]+"/"+service)) == 0 {
				continue
			}
			got, err := runService(t, etcd+prefix, t.TempDir(), service)
			restored := err == nil && got == backedUpItems(service)
			rejected := err != nil && strings.Contains(err.Error(), "is not complete")
			if !restored && !rejected {
				t.Errorf("write %d: %s on another machine has %q, %v; "+
					"want all items or an incomplete restore", write, service, got, err)
			}
		}
		runCommand(t, testGateway("chat", "pay"), nil, "backup", "-").wantFailure(t, "is not complete")
		restoreFrom(t, testGateway("chat", "pay"), archive).wantSuccess(t)
		for _, service := range []string{"chat", "pay"} {
			if got := mustRun(t, etcd+prefix, filepath.Join(dir, service), service); got != backedUpItems(service) {
				t.Errorf("write %d: after the second attempt %s has %q, want both items", write, service, got)
			}
		}
	}
}

// A second restore removes the logs that an incomplete first restore has written. After that, the
// first restore must not be able to write anything more.
func TestRestoreTakesOver(t *testing.T) {
	etcd, other := newEtcd(t), t.TempDir()
	archive := backUpChatAndPay(t, etcd)
	mustRun(t, "file", other, "pay", "stale", "stale", "stale")
	_, err := openStore(t, "file", other, "pay").Setting(t.Context(), "stale", "stale")
	must(t, err)
	source, err := store.OpenFiles(t.Context(), other, "pay")
	must(t, err)
	defer source.Close()
	first, err := openStore(t, etcd+"/new", "", "pay").PlanRestore(t.Context(), "first", source, nil)
	must(t, err)
	must(t, errors.Join(first.Begin(t.Context()), first.Copy(t.Context())))
	useEnvironment(t, etcd+"/new", t.TempDir())
	restoreFrom(t, standalone("pay"), archive).wantSuccess(t)
	if first.Copy(t.Context()) == nil || first.Complete(t.Context()) == nil {
		t.Error("Copy or Complete of the first restore succeeded after the second restore, want errors")
	}
	if got, err := openStore(t, etcd+"/new", "", "pay").Setting(t.Context(), "stale", "new"); got != "new" {
		t.Errorf("Setting() = %q, %v; want \"new\", because the first restore's value was removed", got, err)
	}
	if got := mustRun(t, etcd+"/new", t.TempDir(), "pay"); got != backedUpItems("pay") {
		t.Errorf("pay has the items %q, want \"pay second\"", got)
	}
}

// Two logs are written in turn while a backup runs. The backup must read both logs at the same
// revision of etcd. The test restores it under an unused prefix, and checks that the two logs end
// at most one slot apart.
func TestBackupOfEtcdIsConsistentUnderWrites(t *testing.T) {
	etcd, pay := newEtcd(t), standalone("pay")
	t.Setenv("DATA_DIR", filepath.Join(t.TempDir(), "data"))
	t.Setenv("STORE", etcd)
	runCommand(t, pay, nil, "backup", "-").wantFailure(t, "no data for pay")
	open := func() []store.Log { return []store.Log{openLog(t, "pay", "log-0"), openLog(t, "pay", "log-1")} }
	value := func(slot uint64) []byte { return bytes.Repeat([]byte{byte(slot)}, int(slot%7)*1000+1) }
	logs, startBackup, stop := open(), make(chan struct{}), make(chan struct{})
	var group sync.WaitGroup
	group.Go(func() {
		for slot := uint64(1); ; slot++ {
			for _, log := range logs {
				outcome, err := log.Create(context.Background(), slot, value(slot))
				if outcome != sharedlog.Created {
					t.Errorf("Create(slot %d) = %v, %v; want Created", slot, outcome, err)
					close(startBackup)
					return
				}
			}
			if slot == 200 {
				close(startBackup)
			} else if slot == 1000 { // stop early if the backup is unusually slow
				return
			}
			select {
			case <-stop:
				return
			default:
			}
		}
	})
	<-startBackup
	stream := runCommand(t, pay, nil, "backup", "-")
	close(stop)
	group.Wait()
	stream.wantSuccess(t)
	restoreFrom(t, pay, stream.stdout).wantFailure(t, "nothing is overwritten")
	t.Setenv("STORE", etcd+"/again")
	restoreFrom(t, pay, stream.stdout).wantSuccess(t)
	var tails []uint64
	for _, log := range open() {
		slot := uint64(1)
		for data, err := log.Get(t.Context(), slot); err == nil; data, err = log.Get(t.Context(), slot) {
			if !bytes.Equal(data, value(slot)) {
				t.Fatalf("slot %d differs from the data that was written", slot)
			}
			slot++
		}
		tails = append(tails, slot-1)
	}
	if tails[0] < 200 || tails[0]-tails[1] > 1 {
		t.Errorf("the logs end at slots %d, want at least 200 and at most one apart", tails)
	}
}

// A restore brings back both a service's journal in etcd and the service's local files. The backup
// omits pay's local files, because pay derives them from its log.
func TestRestoreOfFilesAndEtcdTogether(t *testing.T) {
	services := []string{"pay", "photos"}
	useEnvironment(t, newEtcd(t),
		tempDirWith(t, map[string]string{"pay/snapshot": "made", "photos/originals/1": "sent"}))
	for _, service := range services {
		enginetest.MustCreate(t, openLog(t, service, "journal"), 1, []byte(service))
	}
	stream := mustBackUp(t, testGateway(services...))
	useEnvironment(t, newEtcd(t), t.TempDir())
	restoreFrom(t, testGateway(services...), stream.stdout).wantSuccess(t)
	restored := readTree(t, os.Getenv("DATA_DIR"))
	maps.DeleteFunc(restored, func(name, _ string) bool { return filepath.Base(name) == store.MarkerName })
	if diff := cmp.Diff(map[string]string{"photos/originals/1": "sent"}, restored); diff != "" {
		t.Errorf("restored (-want +got):\n%s", diff)
	}
	for _, service := range services {
		if data, err := openLog(t, service, "journal").Get(t.Context(), 1); string(data) != service {
			t.Errorf("the journal of %s has %q, %v; want the service's name", service, data, err)
		}
	}
}

func TestBackupNeedsTheRightStore(t *testing.T) {
	etcd, empty, dir := newEtcd(t), newEtcd(t), t.TempDir()
	pay := filepath.Join(dir, "pay")
	mustRun(t, etcd+"/town", pay, "pay", "money")
	mustRun(t, etcd+"/city", t.TempDir(), "chat", "hello")
	for _, hasMarker := range []bool{true, false} {
		if !hasMarker {
			err := errors.Join(os.Remove(filepath.Join(pay, store.MarkerName)),
				os.Mkdir(filepath.Join(pay, "webhooks"), 0o700)) // the real pay service has this directory
			must(t, err)
		}
		// None of these is etcd+"/town", the store that has pay's data.
		for _, storeURL := range []string{"", etcd, etcd + "/city", empty + "/town"} {
			useEnvironment(t, storeURL, pay)
			runCommand(t, standalone("pay"), nil, "backup", "-").wantFailure(t, "STORE")
			runCommand(t, testGateway("chat", "pay"), nil, "backup", "-").wantFailure(t, "run `pay backup`")
			useEnvironment(t, storeURL, dir)
			runCommand(t, testGateway("chat", "pay"), nil, "backup", "-").wantFailure(t, "STORE")
			runCommand(t, testGateway("chat"), nil, "backup", "-").wantFailure(t, "STORE")
		}
		useEnvironment(t, etcd+"/town", dir)
		if got := mustBackUp(t, testGateway("chat")).stderr; !strings.HasPrefix(got, "pay: 1 record") {
			t.Errorf("the backup reports %q, want one record of pay", got)
		}
	}
}

func TestBackupHasEachKeyOnce(t *testing.T) {
	etcd := newEtcd(t)
	mustRun(t, etcd+"/town", t.TempDir(), "pay", "the payment")
	mustRun(t, store.ForInstallation(etcd+"/town"), t.TempDir(), "chat", "the message")
	useEnvironment(t, etcd+"/town", t.TempDir())
	archive := mustBackUp(t, testGateway("auth", "chat", "geo", "pay")).stdout
	opened, err := newArchiveReader(strings.NewReader(archive), nil)
	must(t, err)
	content, err := io.ReadAll(opened)
	for _, value := range []string{"the payment", "the message"} {
		if n := strings.Count(string(content), value); n != 1 || err != nil {
			t.Errorf("the backup has %q %d times (error %v), want once", value, n, err)
		}
	}
}

func TestBackupOfDamagedSharedSnapshot(t *testing.T) {
	etcd, dir := newEtcd(t), t.TempDir()
	useEnvironment(t, etcd, dir)
	mustRun(t, etcd, dir, "notes", "a", "b")
	cluster, prefix := openStore(t, etcd, dir, "notes").Etcd()
	shard := cluster.Objects(prefix + "/shard-0")
	must(t, shard.Put(t.Context(), "snapshots/head/00000000000000000002-0", []byte("garbage")))
	backup := mustBackUp(t, standalone("notes"))
	if !strings.Contains(backup.stderr, "00000000000000000002-0 is damaged") {
		t.Errorf("the backup reports %q, want a warning about the damaged snapshot", backup.stderr)
	}
	// With this floor, the log counts as trimmed, so the damaged snapshot is now essential.
	must(t, shard.Put(t.Context(), "floor/00000000000000000002", nil))
	runCommand(t, standalone("notes"), nil, "backup", "-").wantFailure(t, "its log was trimmed")
}

// A backup must fail if a log lacks a slot, instead of treating the gap as the end of the log.
func TestBackupOfLogWithGap(t *testing.T) {
	etcd, dir := newEtcd(t), t.TempDir()
	useEnvironment(t, etcd, dir)
	mustRun(t, etcd, dir, "pay", "a", "b", "c")
	cluster, prefix := openStore(t, etcd, dir, "pay").Etcd()
	slot := numberedKey("shard-0", slotPart, 1)
	must(t, cluster.Objects(prefix).Delete(t.Context(), slot, slot+"~"))
	runCommand(t, standalone("pay"), nil, "backup", "-").
		wantFailure(t, "log damaged: dongne/pay/shard-0 lacks slot 1")
}

// The backup runs with an empty DATA_DIR, so only the store shows that something is missing.
func TestBackupOfTrimmedSharedLogWithoutSnapshot(t *testing.T) {
	etcd, dir := newEtcd(t), t.TempDir()
	mustRun(t, etcd, dir, "notes", "a", "b")
	cluster, prefix := openStore(t, etcd, dir, "notes").Etcd()
	shard := cluster.Objects(prefix + "/shard-0")
	must(t, shard.Put(t.Context(), "floor/00000000000000000002", nil))
	must(t, shard.Delete(t.Context(), "slot/", "slot/00000000000000000002"))
	for _, part := range []string{snapshotsPart, slotPart} {
		must(t, shard.Delete(t.Context(), part+"/", part+"/~"))
		if _, err := runService(t, etcd, t.TempDir(), "notes"); err == nil {
			t.Errorf("the service starts without the keys under %s", part)
		}
		useEnvironment(t, etcd, t.TempDir())
		runCommand(t, standalone("notes"), nil, "backup", "-").wantFailure(t, "shard-0")
	}
}
