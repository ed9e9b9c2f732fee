package backup

import (
	"bytes"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"dongne/full/internal/history/header"
	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/enginetest"
	"dongne/full/internal/sharedlog/filelog"
	"dongne/full/internal/testsize"
	"dongne/full/internal/wire"

	"github.com/google/go-cmp/cmp"
)

const (
	sectorBytes      = 512
	testSegmentBytes = 4096
	// testRecordBytes is the size of a record from appendSlots: its header, a batch's header, and a
	// command of 159 bytes with its length.
	testRecordBytes = 16 + 80 + 161 + 7
	slotsPerSegment = (testSegmentBytes - 64) / testRecordBytes
)

// A testLog is pay's log in a gateway's DATA_DIR.
type testLog struct {
	t       *testing.T
	dataDir string
}

func newTestLog(t *testing.T) testLog { return testLog{t, t.TempDir()} }

func (l testLog) dir() string { return filepath.Join(l.dataDir, "pay", "shard-0") }

func (l testLog) segment(first int) string {
	return filepath.Join(l.dir(), fmt.Sprintf("%020d.log", first))
}

// open calls use with the open log.
func (l testLog) open(use func(*filelog.Log)) {
	l.t.Helper()
	log, _, err := filelog.Open(l.dir(), filelog.Options{SegmentBytes: testSegmentBytes})
	must(l.t, err)
	use(log)
	must(l.t, log.Close())
}

// appendSlots appends chained batches of equal size, so that different histories line up. Slot n
// has the time n hours after 1970.
func (l testLog) appendSlots(count int, history byte) {
	l.t.Helper()
	l.open(func(log *filelog.Log) {
		for range count {
			batch := sharedlog.Batch{Slot: log.Tail() + 1, Prev: l.hashOf(log, log.Tail())}
			batch.Time = int64(batch.Slot) * int64(time.Hour)
			batch.Commands = []sharedlog.Command{{Data: bytes.Repeat([]byte{history}, 159)}}
			enginetest.MustCreate(l.t, log, batch.Slot, batch.Encode())
		}
	})
}

func (l testLog) hashOf(log *filelog.Log, slot uint64) sharedlog.Hash {
	if slot == 0 {
		return sharedlog.Hash{}
	}
	data, err := log.Get(l.t.Context(), slot)
	must(l.t, err)
	return sharedlog.Sum(data)
}

// trim saves a snapshot of the slot before floor, and trims the log.
func (l testLog) trim(floor uint64) {
	l.open(func(log *filelog.Log) {
		snapshot := sharedlog.Snapshot{Hash: l.hashOf(log, floor-1), State: []byte("state")}
		snapshot.Slot = floor - 1
		must(l.t, log.SaveSnapshot(l.t.Context(), floor-1, snapshot.Encode()))
		must(l.t, log.Trim(floor))
	})
}

func (l testLog) backUp() string {
	l.t.Helper()
	useEnvironment(l.t, "file", l.dataDir)
	return mustBackUp(l.t, testGateway("pay")).stdout
}

func (l testLog) repair(archive string, flags ...string) result {
	l.t.Helper()
	useEnvironment(l.t, "file", l.dataDir)
	args := slices.Concat([]string{"restore", "-repair"}, flags, []string{"-"})
	return runCommand(l.t, testGateway("pay"), strings.NewReader(archive), args...)
}

// files returns a hash of each of the log's files, except for the lock. It ignores trailing zeros.
func (l testLog) files() map[string]sharedlog.Hash {
	hashes := map[string]sharedlog.Hash{}
	for name, content := range readTree(l.t, l.dir()) {
		hashes[name] = sharedlog.Sum([]byte(strings.TrimRight(content, "\x00")))
	}
	delete(hashes, lockName)
	return hashes
}

// wantFiles compares the log's files with an earlier result of files.
func (l testLog) wantFiles(want map[string]sharedlog.Hash) {
	l.t.Helper()
	if diff := cmp.Diff(want, l.files()); diff != "" {
		l.t.Errorf("the log's files (-want +got):\n%s", diff)
	}
}

// wantRepair runs a repair, which must bring back the given files. It deletes the damaged copies.
func (l testLog) wantRepair(archive string, original map[string]sharedlog.Hash) {
	l.t.Helper()
	l.repair(archive).wantSuccess(l.t)
	for name := range l.files() {
		if damagedName.MatchString(name) {
			must(l.t, os.Remove(filepath.Join(l.dir(), name)))
		}
	}
	l.wantFiles(original)
}

// wantRejection runs a repair, which must fail, name the log and the cause, and change nothing.
func (l testLog) wantRejection(archive, cause string) {
	l.t.Helper()
	before := l.files()
	result := l.repair(archive)
	result.wantFailure(l.t, "cannot repair "+l.dir())
	result.wantFailure(l.t, cause)
	l.wantFiles(before)
}

func overwrite(t *testing.T, path string, offset int, data []byte) {
	t.Helper()
	file, err := os.OpenFile(path, os.O_WRONLY, 0)
	must(t, err)
	defer file.Close()
	_, err = file.WriteAt(data, int64(offset))
	must(t, err)
}

// locate returns the segment and the offset of a slot's record.
func (l testLog) locate(slot int) (path string, offset int) {
	index := (slot - 1) % slotsPerSegment
	return l.segment(slot - index), 64 + index*testRecordBytes
}

// zeroSlots overwrites the records of the given slots.
func (l testLog) zeroSlots(slots ...int) {
	for _, slot := range slots {
		path, offset := l.locate(slot)
		overwrite(l.t, path, offset, make([]byte, testRecordBytes))
	}
}

// Each seed damages the first sector of each segment, the sector in which the backup ends, and
// random ones. The repair must succeed exactly if the backup has all the damaged records.
func TestRepairSectors(t *testing.T) {
	for _, seed := range testsize.Seeds(t, 2, 64) {
		random := rand.New(rand.NewPCG(seed, 0))
		l := newTestLog(t)
		backedUp := 1 + random.IntN(40)
		tail := backedUp + 3 + random.IntN(20)
		l.appendSlots(backedUp, 'a')
		archive := l.backUp()
		l.appendSlots(tail-backedUp, 'a')
		original := l.files()

		type sector struct {
			path   string
			offset int
		}
		sectorOf := func(slot int) sector {
			path, offset := l.locate(slot)
			return sector{path, offset / sectorBytes * sectorBytes}
		}
		sectors := []sector{sectorOf(backedUp), sectorOf(backedUp + 1)}
		for first := 1; first <= tail; first += slotsPerSegment {
			sectors = append(sectors, sectorOf(first), sectorOf(1+random.IntN(tail)))
		}
		for _, s := range sectors {
			lastDamaged := 0
			for slot := 1; slot <= tail; slot++ {
				path, offset := l.locate(slot)
				if path == s.path && offset < s.offset+sectorBytes {
					lastDamaged = slot
				}
			}
			if lastDamaged == tail {
				continue // Damage at the very end looks like an interrupted write.
			}
			intact, err := os.ReadFile(s.path)
			must(t, err)
			garbage := make([]byte, sectorBytes)
			if random.IntN(2) == 0 {
				garbage = bytes.Repeat([]byte{0xA5}, sectorBytes)
			}
			t.Logf("seed %d: backup up to slot %d of %d, damage at %v", seed, backedUp, tail, s)
			// Bytes after a segment's last record mean nothing, so a repair would leave them.
			_, lastOffset := l.locate(lastDamaged)
			recordsEnd := lastOffset + testRecordBytes
			overwrite(t, s.path, s.offset, garbage[:min(sectorBytes, recordsEnd-s.offset)])
			if lastDamaged <= backedUp {
				l.wantRepair(archive, original)
				continue
			}
			l.wantRejection(archive, "try a newer one")
			overwrite(t, s.path, 0, intact)
		}
	}
}

// A backup from before an earlier restore has the same IDs as the live log, and here also the same
// offsets. Both have slots 1 to 4 in common.
func TestRepairRejectsAnotherHistory(t *testing.T) {
	for _, c := range []struct {
		name          string
		oldTail, tail int
		damaged       []int
		want          string
	}{
		{"damage in the common part", 8, 10, []int{2}, "another history"},
		{"damage in all that differs", 6, 10, []int{5, 6}, "another history"},
		{"damage up to the end", 6, 6, []int{5, 6}, "shorter than its backup"},
		{"damage in two places", 6, 6, []int{2, 5, 6}, "shorter than its backup"},
		{"a later segment", 20, 25, []int{2}, "another history"},
	} {
		t.Run(c.name, func(t *testing.T) {
			old, l := newTestLog(t), newTestLog(t)
			old.appendSlots(4, 'a')
			must(t, os.CopyFS(l.dataDir, os.DirFS(old.dataDir)))
			old.appendSlots(c.oldTail-4, 'b')
			l.appendSlots(c.tail-4, 'c')
			l.zeroSlots(c.damaged...)
			l.wantRejection(old.backUp(), c.want)
		})
	}
}

func TestRepairWithAnotherInstallation(t *testing.T) {
	other, l := newTestLog(t), newTestLog(t)
	other.appendSlots(0, 'a')
	empty := other.backUp()
	other.appendSlots(9, 'a')
	archive := other.backUp()
	l.appendSlots(6, 'a')
	l.wantRejection(archive, "started without its data")
	l.appendSlots(3, 'a')
	l.wantRepair(archive, l.files()) // The slots are the same now, as after a move.
	l.zeroSlots(2)
	l.wantRejection(archive, "another log")
	overwrite(t, l.segment(1), 0, make([]byte, 64)) // Now no header shows the log's ID.
	l.wantRejection(archive, "another log")
	l.wantRejection(empty, "another log")
}

// Neither a trim nor a move, which leaves out empty logs, is a loss.
func TestRepairAfterTrimAndMove(t *testing.T) {
	l, empty := newTestLog(t), newTestLog(t)
	l.appendSlots(3, 'a')
	empty.appendSlots(0, 'a')
	webhooks := filepath.Join(l.dataDir, "pay", "webhooks")
	must(t, os.CopyFS(webhooks, os.DirFS(empty.dir())))
	archive := l.backUp()
	must(t, os.RemoveAll(webhooks))
	l.appendSlots(2*slotsPerSegment, 'a')
	l.trim(slotsPerSegment + 2)
	l.wantRepair(archive, l.files())
}

// An erasure gives chat's log a new ID, and a restore would bring the erased texts back.
func TestRepairOnlyWarnsOfChatsNewLog(t *testing.T) {
	l := newTestLog(t)
	l.appendSlots(1, 'a')
	useChatLog := func(slots int, history byte) {
		other, dir := newTestLog(t), filepath.Join(l.dataDir, "chat", "log")
		other.appendSlots(slots, history)
		must(t, os.RemoveAll(dir))
		must(t, os.CopyFS(dir, os.DirFS(other.dir())))
	}
	useChatLog(5, 'a')
	archive := l.backUp()
	useChatLog(2, 'b')
	if got := l.repair(archive).wantSuccess(t).stderr; !strings.Contains(got, "warning") {
		t.Errorf("the repair printed %q, want a warning", got)
	}
	useChatLog(0, 'b')
	l.repair(archive).wantFailure(t, "-replace chat")
}

func TestRepairOfMisplacedBlock(t *testing.T) {
	l := newTestLog(t)
	l.appendSlots(10, 'a')
	archive := l.backUp()
	l.appendSlots(2, 'a')
	original := l.files()
	content, err := os.ReadFile(l.segment(1))
	must(t, err)
	overwrite(t, l.segment(1), sectorBytes, content[3*sectorBytes:5*sectorBytes])
	l.wantRepair(archive, original)
}

func TestRepairOfMissingParts(t *testing.T) {
	const second, third = 1 + slotsPerSegment, 1 + 2*slotsPerSegment
	remove := func(names ...string) func(testLog) {
		return func(l testLog) {
			for _, name := range names {
				must(l.t, os.Remove(filepath.Join(l.dir(), name)))
			}
		}
	}
	corrupt := func(name string) func(testLog) {
		return func(l testLog) { overwrite(l.t, filepath.Join(l.dir(), name), 20, []byte("damage")) }
	}
	segment := func(first int) string { return fmt.Sprintf("%020d.log", first) }
	snapshot := fmt.Sprintf("%020d.snapshot", second+1)
	for _, c := range []struct {
		name    string
		trimmed bool // after the backup, up to the middle of the second segment
		damage  func(testLog)
		want    string // the cause of the rejection, or "" for a repair
	}{
		{"first segment", false, remove(segment(1)), ""},
		{"middle segment", false, remove(segment(second)), ""},
		{"truncated segment", false, func(l testLog) { must(l.t, os.Truncate(l.segment(1), 700)) }, ""},
		{"last segment", false, remove(segment(third)), "shorter than its backup"},
		{"segment after a trim", true, corrupt(segment(second)), ""},
		{"first segment after a trim", true, remove(segment(second)), ""},
		{"damaged floor", true, corrupt("floor"), "floor"},
		{"missing floor", true, remove("floor"), "floor"},
		{"damaged snapshot", true, corrupt(snapshot), "snapshot"},
		{"missing snapshot", true, remove(snapshot), "snapshot"},
	} {
		t.Run(c.name, func(t *testing.T) {
			l := newTestLog(t)
			l.appendSlots(third+2, 'a')
			archive := l.backUp()
			l.appendSlots(3, 'a')
			if c.trimmed {
				l.trim(second + 2)
			}
			original := l.files()
			c.damage(l)
			if c.want == "" {
				l.wantRepair(archive, original)
			} else {
				l.wantRejection(archive, c.want)
			}
		})
	}
}

// The service's own command repairs two segments from an encrypted backup of the gateway.
func TestRepairCommand(t *testing.T) {
	l := newTestLog(t)
	l.appendSlots(slotsPerSegment+5, 'a')
	useEnvironment(t, "file", l.dataDir)
	dongne, pay := testGateway("pay"), standalone("pay")
	key, file := filepath.Join(t.TempDir(), "key"), filepath.Join(t.TempDir(), "backup")
	public := strings.TrimSpace(runCommand(t, dongne, nil, "backup-key", key).wantSuccess(t).stdout)
	hash := strings.TrimSpace(runCommand(t, dongne, nil, "backup", "-to", public, file).wantSuccess(t).stdout)
	l.appendSlots(3, 'a')
	original := l.files()
	l.zeroSlots(3, slotsPerSegment+2)
	damaged := l.files()

	_, _, err := filelog.Open(l.dir(), filelog.Options{})
	if err == nil || !strings.Contains(err.Error(), "restore -repair") {
		t.Errorf("Open of a damaged log = %v, want the advice to repair it", err)
	}
	runCommand(t, dongne, nil, "backup", "-").wantFailure(t, "restore -repair")

	t.Setenv("DATA_DIR", filepath.Join(l.dataDir, "pay"))
	repair := func(stdin io.Reader, args ...string) result {
		return runCommand(t, pay, stdin, append([]string{"restore", "-repair", "-key", key}, args...)...)
	}
	archive, err := os.ReadFile(file)
	must(t, err)
	repair(nil, "-expect", strings.Repeat("0", 64), file).wantFailure(t, hash)
	repair(bytes.NewReader(archive[:len(archive)-1]), "-").wantFailure(t, "truncated")
	l.wantFiles(damaged)

	repair(nil, "-expect", hash, file).wantSuccess(t)
	want := maps.Clone(original)
	for name, hash := range damaged {
		want[name+damagedSuffix] = hash
	}
	l.wantFiles(want)
	if got := repair(nil, file).wantSuccess(t).stderr; !strings.Contains(got, "no damage") {
		t.Errorf("a second repair printed %q, want that it found no damage", got)
	}

	// New damage, or a repair that was interrupted between two segments, keeps the earlier copies.
	l.zeroSlots(4)
	want[firstSegment+".2"+damagedSuffix] = l.files()[firstSegment]
	repair(nil, file).wantSuccess(t)
	l.wantFiles(want)

	later, restored := l.backUp(), newTestLog(t)
	useEnvironment(t, "file", restored.dataDir)
	restoreFrom(t, dongne, later).wantSuccess(t)
	if names := slices.Sorted(maps.Keys(restored.files())); len(names) != len(original) {
		t.Errorf("a later backup has the files %q, want no damaged copies", names)
	}
}

func TestRepairKeepsOwnerAndMode(t *testing.T) {
	l := newTestLog(t)
	l.appendSlots(5, 'a')
	archive, lock := l.backUp(), filepath.Join(l.dir(), lockName)
	l.zeroSlots(2)
	owner := os.Geteuid()
	if owner == 0 { // Only root can give a file away.
		owner = 4711
	}
	must(t, os.Remove(lock))
	must(t, os.Chown(l.dir(), owner, -1))
	must(t, os.Chown(l.segment(1), owner, -1))
	must(t, os.Chmod(l.segment(1), 0o660))
	l.repair(archive).wantSuccess(t)
	for path, wantMode := range map[string]os.FileMode{l.segment(1): 0o660, lock: 0o600} {
		info, err := os.Stat(path)
		must(t, err)
		if got := int(info.Sys().(*syscall.Stat_t).Uid); got != owner || info.Mode() != wantMode {
			t.Errorf("%s has the owner %d and the mode %v, want %d and %v", path, got, info.Mode(), owner, wantMode)
		}
	}
}

func TestRepairChecksEveryLog(t *testing.T) {
	l := newTestLog(t)
	l.appendSlots(5, 'a')
	for _, copy := range []string{"auth/realm", "desk/journal", "logs/queue"} {
		must(t, os.CopyFS(filepath.Join(l.dataDir, copy), os.DirFS(l.dir())))
	}
	archive, original := l.backUp(), l.files()
	overwrite(t, filepath.Join(l.dataDir, "logs/queue", firstSegment), 0, []byte("ignored"))
	l.wantRepair(archive, original)
	l.open(func(*filelog.Log) { l.repair(archive).wantFailure(t, "stop the services") })

	l.zeroSlots(2)
	must(t, os.Truncate(filepath.Join(l.dataDir, "auth/realm", firstSegment), 64))
	must(t, os.RemoveAll(filepath.Join(l.dataDir, "desk")))
	result := l.repair(archive)
	result.wantFailure(t, "realm: it is shorter than its backup")
	result.wantFailure(t, "cannot repair desk/journal")
	if l.files()[firstSegment] != original[firstSegment] {
		t.Error("pay's log was not repaired, because other logs could not be")
	}
	newTestLog(t).repair(archive).wantFailure(t, "missing or empty")
}

// Damage at the very end looks like an interrupted write, unless pay's history files are ahead.
func TestRepairWithDamagedEnd(t *testing.T) {
	l := newTestLog(t)
	l.appendSlots(3, 'a')
	archive := l.backUp()
	l.appendSlots(2, 'a')
	path, offset := l.locate(5)
	overwrite(t, path, offset+100, []byte("damage"))
	if got := l.repair(archive).wantSuccess(t).stderr; !strings.Contains(got, "will discard") {
		t.Errorf("the repair printed %q, want a warning about the end", got)
	}
	manifest := append(wire.AppendString([]byte(header.Magic), "format"), 0, 1) // no salt, one log
	applied := sharedlog.Snapshot{Position: sharedlog.Position{Slot: 5}}
	manifest = wire.AppendString(manifest, applied.Encode())
	history := filepath.Join(l.dataDir, "pay", header.DirName, "shard-0")
	must(t, os.MkdirAll(history, 0o700))
	must(t, os.WriteFile(filepath.Join(history, header.FileName), manifest, 0o600))
	l.wantRejection(archive, "lack slots 5 to 5")
	l.wantRejection(archive, "pay: keep the rest of the ledger")
}

// Zeros that start exactly at a record look like the end of the log.
func TestBackupRejectsZeroedRecord(t *testing.T) {
	l := newTestLog(t)
	l.appendSlots(5, 'a')
	l.zeroSlots(3)
	useEnvironment(t, "file", l.dataDir)
	runCommand(t, testGateway("pay"), nil, "backup", "-").wantFailure(t, "slot 4 follows")
}

func TestRestoreWarnsOfLedger(t *testing.T) {
	l := newTestLog(t)
	l.appendSlots(slotsPerSegment+2, 'a')
	l.open(func(log *filelog.Log) { // This slot corrects the clock, and the last segment is empty.
		batch := sharedlog.Batch{Time: int64(30 * time.Hour), Ahead: int64(10 * time.Hour)}
		enginetest.MustCreate(t, log, log.Tail()+1, batch.Encode())
		must(t, log.Rotate())
	})
	must(t, os.CopyFS(filepath.Join(l.dataDir, "chat/shard-0"), os.DirFS(l.dir())))
	archive := l.backUp()
	for service, want := range map[string]int{"": 1, "pay": 1, "chat": 0} {
		commands := testGateway("pay", "chat")
		if service != "" {
			commands = standalone(service)
		}
		useEnvironment(t, "file", t.TempDir())
		stderr := restoreFrom(t, commands, archive).wantSuccess(t).stderr
		if got := strings.Count(stderr, "pay ends at 1970-01-01T20:00:00Z"); got != want {
			t.Errorf("the restore of %q printed %d warnings, want %d:\n%s", service, got, want, stderr)
		}
	}
}
