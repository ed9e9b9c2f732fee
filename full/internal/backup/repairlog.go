package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"dongne/full/internal/disk"
	"dongne/full/internal/sharedlog/filelog"
	"dongne/full/internal/terminal"
)

// damagedSuffix ends the name under which a repair keeps the damaged copy of a segment.
const damagedSuffix = ".damaged"

// damagedName matches those copies, which backups leave out. A second one has a number.
var damagedName = regexp.MustCompile(`^\d{20}\.log(\.\d+)?\.damaged$`)

var errLostEnd = errors.New("its end is damaged or lost, and is newer than the backup")

// A liveLog is a log in DATA_DIR during a repair. It is locked, so its service cannot start.
type liveLog struct {
	dir    string
	name   string // the directory's name in an archive
	files  map[string]*io.SectionReader
	opened []*os.File // the lock, the log's files and the staged segments
	repair *filelog.Repair
	shard  shardComparison // meaningless unless the log is a shard of the ledger
}

// lockLog locks the log in dir. It fails if the log's service is running.
func lockLog(dir, name string) (*liveLog, error) {
	info, err := os.Stat(dir)
	if err != nil {
		return nil, err
	}
	path := filepath.Join(dir, lockName)
	_, err = os.Stat(path)
	isNew := errors.Is(err, fs.ErrNotExist)
	lock, err := disk.LockWithPID(path)
	if errors.Is(err, disk.ErrLocked) {
		return nil, fmt.Errorf("%s: %w; stop the services before a repair", dir, err)
	}
	if err != nil {
		return nil, err
	}
	if isNew { // The service could not open a lock that belongs to root.
		if err := copyOwner(lock, info); err != nil {
			return nil, errors.Join(err, lock.Close(), os.Remove(path))
		}
	}
	return &liveLog{dir: dir, name: name, opened: []*os.File{lock}}, nil
}

// copyOwner gives a file the user and group of another one.
func copyOwner(file *os.File, other fs.FileInfo) error {
	stat := other.Sys().(*syscall.Stat_t)
	err := file.Chown(int(stat.Uid), int(stat.Gid))
	if int(stat.Uid) == os.Geteuid() { // The owner may not be in the group, and does not need it.
		return nil
	}
	return err
}

func (l *liveLog) close() {
	for _, file := range l.opened {
		file.Close() // none has data that must be saved
	}
}

func (l *liveLog) service() string {
	service, _, _ := strings.Cut(l.name, "/")
	return service
}

// firstSlot returns the number in the name of a segment.
func firstSlot(segment string) uint64 {
	slot, _ := strconv.ParseUint(strings.TrimSuffix(segment, ".log"), 10, 64) // only for messages
	return slot
}

// inspect opens the log's files, and looks for damage.
func (l *liveLog) inspect(ctx context.Context, c *terminal.Command) error {
	entries, err := os.ReadDir(l.dir)
	if err != nil {
		return err
	}
	l.files = map[string]*io.SectionReader{}
	for _, e := range entries {
		name := e.Name()
		isNeeded := segmentName.MatchString(name) || snapshotName.MatchString(name) ||
			name == "floor" || name == companionOf(l.name)
		if !isNeeded {
			continue
		}
		file, err := os.Open(filepath.Join(l.dir, name))
		if err != nil {
			return err
		}
		l.opened = append(l.opened, file)
		info, err := file.Stat()
		if err != nil {
			return err
		}
		l.files[name] = io.NewSectionReader(file, 0, info.Size())
	}
	service, log, _ := strings.Cut(l.name, "/")
	printProgress := progressPrinter(c, service)
	l.repair, err = filelog.NewRepair(l.files, filelog.RepairHooks{
		LiveSlot: func(slot uint64, data []byte) error {
			printProgress("verified", log, slot)
			l.shard.addLive(slot, data)
			return ctx.Err()
		},
		BackupSlot: l.shard.addBackup,
		Stage:      l.stage,
	})
	return errors.Join(err, ctx.Err())
}

// addBackup reads the backup's copy of one of the log's segments.
func (l *liveLog) addBackup(name string, size int64, body io.Reader) error {
	content := make([]byte, size)
	if _, err := io.ReadFull(body, content); err != nil {
		return err
	}
	return l.repair.AddBackup(name, content)
}

// stage moves a repaired segment from memory into a file without a name, so that an interrupted
// repair leaves nothing behind. It avoids TMPDIR, which can be in memory too.
func (l *liveLog) stage(content []byte) (*io.SectionReader, error) {
	file, err := os.CreateTemp(l.dir, "repair-*.tmp")
	if err != nil {
		return nil, err
	}
	l.opened = append(l.opened, file)
	if err := os.Remove(file.Name()); err != nil {
		return nil, err
	}
	_, err = file.Write(content)
	return io.NewSectionReader(file, 0, int64(len(content))), err
}

// finish returns the segments to replace. It fails if the service could not start with all its data
// afterward. histories belong to the log's service.
func (l *liveLog) finish(
	histories []historyEnd, warnings io.Writer,
) (map[string]*io.SectionReader, error) {
	segments, report, err := l.repair.Finish()
	// Chat rewrites this log in an erasure or a move, and a restore would bring erased texts back.
	if errors.Is(err, filelog.ErrNewLog) && l.name == "chat/log" && report.Tail > 0 {
		fmt.Fprintf(warnings, "warning: %s is intact, but is not the backup's log. That is normal after "+
			"an erasure or a move. Otherwise, chat has started without its data.\n", l.dir)
		err = nil
	}
	if err != nil {
		return nil, err
	}
	if err := checkCompanion(companionOf(l.name), l.files, report); err != nil {
		return nil, err
	}
	for _, history := range histories {
		if l.name == l.service()+"/"+history.log && report.Tail < history.slot {
			return nil, fmt.Errorf("%w: %w", errLostEnd, history.errMissingAfter(report.Tail))
		}
	}
	if cut := report.Cut; cut.Bytes > 0 {
		fmt.Fprintf(warnings, "warning: %s ends with %d bytes that are not a record, and that the service "+
			"will discard. That is normal after a crash. Otherwise, the last writes are lost.\n",
			filepath.Join(l.dir, cut.File), cut.Bytes)
	}
	return segments, nil
}

// replaceSegments replaces each segment atomically, so an interrupted repair can be run again.
func (l *liveLog) replaceSegments(segments map[string]*io.SectionReader, report io.Writer) error {
	for _, name := range slices.Sorted(maps.Keys(segments)) {
		path := filepath.Join(l.dir, name)
		result := "it was missing"
		// A missing segment gets the owner and mode of another one.
		model := filepath.Join(l.dir, l.anySegment())
		if l.files[name] != nil {
			kept, err := keepDamaged(path)
			if err != nil {
				return err
			}
			result = "the damaged copy is " + kept
			model = path
		}
		if err := writeLike(path, model, segments[name]); err != nil {
			return err
		}
		fmt.Fprintf(report, "repaired %s; %s\n", path, result)
	}
	return nil
}

func (l *liveLog) anySegment() string {
	names := slices.Sorted(maps.Keys(l.files))
	return names[slices.IndexFunc(names, segmentName.MatchString)]
}

// keepDamaged gives a segment a second name, and returns it. It never replaces an earlier copy.
func keepDamaged(path string) (string, error) {
	kept := path + damagedSuffix
	for n := 2; ; n++ {
		err := os.Link(path, kept)
		if !errors.Is(err, fs.ErrExist) {
			return kept, err
		}
		kept = fmt.Sprintf("%s.%d%s", path, n, damagedSuffix)
	}
}

// writeLike atomically writes a file that has the owner and mode of the file at model.
func writeLike(path, model string, content *io.SectionReader) error {
	info, err := os.Stat(model)
	if err != nil {
		return err
	}
	return disk.Write(path, disk.Options{}, func(file *os.File) error {
		if err := errors.Join(copyOwner(file, info), file.Chmod(info.Mode().Perm())); err != nil {
			return err
		}
		_, err := io.Copy(file, io.NewSectionReader(content, 0, content.Size()))
		return err
	})
}
