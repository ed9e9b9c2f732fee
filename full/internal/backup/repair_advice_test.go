package backup

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// withLogs returns an installation that has the given logs, each with five slots and its own ID.
func withLogs(t *testing.T, history byte, names ...string) testLog {
	l := newTestLog(t)
	for _, name := range names {
		l.replaceLog(name, history)
	}
	return l
}

func (l testLog) replaceLog(name string, history byte) {
	source, dir := newTestLog(l.t), filepath.Join(l.dataDir, name)
	source.appendSlots(5, history)
	must(l.t, os.RemoveAll(dir))
	must(l.t, os.CopyFS(dir, os.DirFS(source.dir())))
}

// wantAdvice runs a repair, which must fail with a line of advice that starts with want.
func (l testLog) wantAdvice(archive, want string) {
	l.t.Helper()
	l.repair(archive).wantFailure(l.t, "\n  "+want)
}

func TestRepairDoubtsAnotherInstallationsBackup(t *testing.T) {
	for _, log := range []string{"auth/realm", "desk/journal", "pay/shard-0"} {
		service, _, _ := strings.Cut(log, "/")
		doubt := service + ": this may be the wrong backup. Only if "
		replace := "run restore -replace " + service
		other := withLogs(t, 'a', log).backUp()
		l := withLogs(t, 'b', log)
		own, segment := l.backUp(), filepath.Join(l.dataDir, log, firstSegment)
		if service != ledgerService { // An intact ledger is compared by its transfers.
			l.wantAdvice(other, doubt+service+" has started without its data, "+replace)
		}

		must(t, os.Truncate(segment, 64))
		l.wantAdvice(own, service+": "+replace)
		l.wantAdvice(other, doubt+service+" has started without its data, "+replace)

		overwrite(t, segment, 0, []byte("a damaged header"))
		l.wantAdvice(other, doubt+"it is from this installation, "+replace)

		if service != ledgerService {
			l.replaceLog(log, 'b')
			overwrite(t, segment, 200, []byte("a damaged slot"))
			l.wantAdvice(other, doubt+"it is from this installation, "+replace)
		}
	}
}

func TestRepairKeepsChatsMessages(t *testing.T) {
	const keep = "chat: keep the messages. Delete its "
	const replace = "chat: run restore -replace chat"
	for _, c := range []struct{ shortened, want string }{
		{"notify-webhooks", keep + "directory notify-webhooks,"},
		{"notify", keep + "directories notify and notify-webhooks,"},
		{"notify notify-webhooks", keep + "directories notify and notify-webhooks,"},
		{"log", replace},
		{"log notify", replace},
	} {
		l := withLogs(t, 'a', "chat/log", "chat/notify", "chat/notify-webhooks")
		archive := l.backUp()
		for name := range strings.FieldsSeq(c.shortened) {
			must(t, os.Truncate(filepath.Join(l.dataDir, "chat", name, firstSegment), 64))
		}
		l.wantAdvice(archive, c.want)
	}

	// The messages show that the backup is this installation's, even if the other log cannot.
	l := withLogs(t, 'a', "chat/log", "chat/notify")
	archive := l.backUp()
	overwrite(t, filepath.Join(l.dataDir, "chat/notify", firstSegment), 0, make([]byte, testSegmentBytes))
	l.wantAdvice(archive, keep)

	// A chat that has started empty, and has been used, has other messages than the backup.
	withLogs(t, 'b', "chat/log", "chat/notify").
		wantAdvice(archive, "chat: this may be the wrong backup. Only if chat has started without")
}

func TestRepairNamesAnUnmountedDisk(t *testing.T) {
	l := withLogs(t, 'a', "auth/realm", "pay/shard-0")
	archive, disk := l.backUp(), filepath.Join(t.TempDir(), "disk")
	must(t, os.Rename(l.dir(), disk+"-unmounted"))
	must(t, os.Symlink(disk, l.dir()))
	l.repair(archive).wantFailure(t, "mount its disk")
	replace := []string{"restore", "-replace", "pay", "-"}
	runCommand(t, testGateway("pay"), strings.NewReader(archive), replace...).wantFailure(t, "mount its disk")

	// The repair does not need the logs service's disk.
	must(t, os.Rename(disk+"-unmounted", disk))
	must(t, os.Symlink(disk+"-of-logs", filepath.Join(l.dataDir, "logs")))
	l.repair(archive).wantSuccess(t)

	// The owner of a dead disk removes its link. An empty mount point looks the same.
	must(t, os.Remove(l.dir()))
	l.repair(archive).wantFailure(t, "If all disks are mounted")
	l.wantAdvice(archive, "pay: run restore -replace pay")
}
