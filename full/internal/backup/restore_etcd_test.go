//go:build system

package backup

import (
	"bytes"
	"context"
	"errors"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/enginetest"
	"dongne/full/internal/sharedlog/filelog"
	"dongne/full/internal/sharedlog/live"
	"dongne/full/internal/terminal"

	"github.com/google/go-cmp/cmp"
)

// writeTrimmed writes the items a to d to the log shard-0, each in its own segment, and takes a
// snapshot after slot 3. It then trims the slots below floor.
func writeTrimmed(t *testing.T, dir string, floor uint64) {
	t.Helper()
	engine, _, err := filelog.Open(filepath.Join(dir, "shard-0"), filelog.Options{SegmentBytes: 1})
	must(t, err)
	log, err := live.Start(t.Context(), engine, &enginetest.Journal{}, live.Options{})
	must(t, err)
	defer log.Close()
	for _, item := range []string{"a", "b", "c", "d"} {
		_, err := log.Propose(t.Context(), item)
		must(t, err)
		if item == "c" {
			_, err := log.Snapshot(t.Context())
			must(t, err)
		}
	}
	must(t, engine.Trim(floor))
}

// backUpFiles runs a gateway's backup of dir with STORE=file, and returns the archive.
func backUpFiles(t *testing.T, dir string) string {
	t.Helper()
	useEnvironment(t, "file", dir)
	return mustBackUp(t, testGateway()).stdout
}

func writeSlot(t *testing.T, dir, service, name string, data []byte) {
	t.Helper()
	log, _, err := openStore(t, "file", filepath.Join(dir, service), service).Log(t.Context(), name)
	must(t, err)
	defer log.Close()
	enginetest.MustCreate(t, log, 1, data)
}

func TestRestoreFilesIntoEtcd(t *testing.T) {
	etcd, dir := newEtcd(t)+"/town", tempDirWith(t, map[string]string{"photos/originals/1": "sent"})
	writeTrimmed(t, filepath.Join(dir, "pay"), 3)
	_, err := openStore(t, "file", filepath.Join(dir, "pay"), "pay").Setting(t.Context(), "shards", "1")
	must(t, err)
	must(t, os.CopyFS(filepath.Join(dir, "pay.old"), os.DirFS(filepath.Join(dir, "pay"))))
	largest := bytes.Repeat([]byte("x"), live.LargeBatchBytes+8)
	writeSlot(t, dir, "photos", "journal", largest)
	writeSlot(t, dir, "logs", "journal", []byte("line"))
	must(t, os.WriteFile(filepath.Join(dir, "logs/journal/writer"), []byte("12345678"), 0o600))
	archive, before := backUpFiles(t, dir), readTree(t, dir)

	dir = t.TempDir()
	useEnvironment(t, etcd, dir)
	report := restoreFrom(t, testGateway("logs", "pay", "photos"), archive).wantSuccess(t).stderr
	if !strings.Contains(report, "pay: 2 records (2 slots, ") || !strings.Contains(report, `"town/pay"`) {
		t.Errorf("the restore reports\n%s\nwant two records of pay under town/pay", report)
	}
	// Reduce the original files to those that must remain local. The other files move to etcd.
	maps.DeleteFunc(before, func(name, _ string) bool {
		moved := strings.HasPrefix(name, "pay/") || strings.HasPrefix(name, "photos/journal/")
		return filepath.Base(name) == lockName || moved && name != "pay/store.json"
	})
	wantNames, gotNames := slices.Sorted(maps.Keys(before)), slices.Sorted(maps.Keys(readTree(t, dir)))
	if diff := cmp.Diff(wantNames, gotNames); diff != "" {
		t.Errorf("local files (-want +got):\n%s", diff)
	}
	if _, err := runService(t, "file", filepath.Join(dir, "pay"), "pay"); err == nil {
		t.Error("pay starts without STORE on the restored directory")
	}
	mustRun(t, etcd, filepath.Join(dir, "pay"), "pay", "e")
	if got := mustRun(t, etcd, t.TempDir(), "pay"); got != "a b c d e" {
		t.Errorf("a second process has the items %q, want a to e", got)
	}
	if _, err := openLog(t, "pay", "shard-0").Get(t.Context(), 2); !errors.Is(err, sharedlog.ErrTrimmed) {
		t.Errorf("Get of a trimmed slot returned %v, want ErrTrimmed", err)
	}
	// Setting returns the stored value if there is one, and ignores the proposed "2".
	if got, err := openStore(t, etcd, "", "pay").Setting(t.Context(), "shards", "2"); got != "1" {
		t.Errorf("Setting(shards) = %q, %v; want \"1\"", got, err)
	}
	name, err := openStore(t, etcd, "", "photos").JournalName(t.Context())
	must(t, err)
	if data, err := enginetest.Get(t, openLog(t, "photos", name), 1); !bytes.Equal(data, largest) {
		t.Errorf("the journal's slot has %d bytes (error %v), want the large value that was written",
			len(data), err)
	}
}

func TestRejectedRestoreOfFilesWritesNothing(t *testing.T) {
	etcd := newEtcd(t)
	// Each key is a part of the expected error, and its function prepares the data that causes it.
	for want, prepare := range map[string]func(dir string){
		"journal of reviews: slot 1 has 2097152 bytes": func(dir string) {
			writeSlot(t, dir, "reviews", "journal", make([]byte, 2<<20))
		},
		"no logs that can move": func(dir string) {
			must(t, os.Rename(filepath.Join(dir, "auth"), filepath.Join(dir, "auth.old")))
		},
		"no longer has slot 3": func(dir string) { writeTrimmed(t, filepath.Join(dir, "pay"), 4) },
	} {
		dir := t.TempDir()
		writeSlot(t, dir, "auth", "realm", []byte("user"))
		prepare(dir)
		archive, target := backUpFiles(t, dir), filepath.Join(t.TempDir(), "data")
		useEnvironment(t, etcd, target)
		restoreFrom(t, testGateway(), archive).wantFailure(t, want)
		if keys := keysUnder(t, etcd, "dongne"); len(keys) > 0 {
			t.Errorf("after the error %q, etcd has the keys %q, want none", want, keys)
		}
		if _, err := os.Stat(target); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("after the error %q, Stat of the target directory returned %v, want ErrNotExist",
				want, err)
		}
	}
}

// The restore is interrupted at each of its writes in turn.
func TestInterruptedRestoreOfFiles(t *testing.T) {
	etcd, dir := newEtcd(t), t.TempDir()
	writeTrimmed(t, filepath.Join(dir, "pay"), 3)
	archive := backUpFiles(t, dir)
	for write := int64(1); ; write++ {
		prefix, dir := "/attempt"+strings.Repeat("x", int(write)), t.TempDir()
		ctx, cancel := context.WithCancel(t.Context())
		useEnvironment(t, interruptingProxy(t, etcd, write, cancel)+prefix, dir)
		_, code := standalone("pay").Run(ctx, []string{"restore", "-"}, os.Getenv,
			strings.NewReader(archive), io.Discard, io.Discard)
		cancel()
		if code == terminal.ExitOK {
			if write < 8 {
				t.Errorf("the restore finished after %d writes, want at least 7", write-1)
			}
			return
		}
		// Start pay in the restore's directory. Also start it in an empty directory, as on another
		// machine. There, pay can notice the restore only through etcd, so skip that case if the
		// restore was interrupted at its first write.
		dirs := []string{dir, t.TempDir()}
		for _, dir := range dirs[:min(write, 2)] {
			_, err := runService(t, etcd+prefix, dir, "pay")
			if err == nil || !strings.Contains(err.Error(), "is not complete") {
				t.Errorf("write %d: starting pay returned %v, want an incomplete restore", write, err)
			}
		}
		restoreFrom(t, standalone("pay"), archive).wantSuccess(t)
		if got := mustRun(t, etcd+prefix, dir, "pay"); got != "a b c d" {
			t.Errorf("write %d: after the second attempt pay has %q, want a to d", write, got)
		}
	}
}
