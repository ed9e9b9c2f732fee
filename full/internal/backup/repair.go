package backup

import (
	"archive/tar"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"dongne/full/internal/sharedlog/filelog"
	"dongne/full/internal/sharedlog/store"
	"dongne/full/internal/terminal"
	"dongne/full/internal/units"
)

// unrepairedService is the one service that a repair leaves out. It starts despite damaged files.
const unrepairedService = "logs"

// A repairRun is one run of restore -repair. It locks and verifies all logs, reads the entire
// archive, and only then replaces segments. Package filelog decides whether a repair is correct.
type repairRun struct {
	dataLocation
	logs      map[string]*liveLog // by their directory in an archive, such as pay/shard-0
	histories map[string][]historyEnd

	// The archive has these services' logs from a shared store, and these logs that DATA_DIR lacks.
	sharedServices, missingLogs map[string]bool
}

// repair implements restore -repair. It repairs every log that it can, and fails if any is left.
func (p dataLocation) repair(
	ctx context.Context, c *terminal.Command, archive *archiveReader, expectedHash string,
) error {
	if p.service == unrepairedService {
		return errors.New("-repair does not apply to the logs service, which starts despite damaged files")
	}
	if err := store.CheckRestored(p.dir); err != nil {
		return err
	}
	if isEmptyDir(p.dir) {
		return fmt.Errorf("DATA_DIR: %s is missing or empty; if it is lost, restore without -repair", p.dir)
	}
	r := &repairRun{dataLocation: p}
	defer r.close()
	if err := r.open(ctx, c); err != nil {
		return err
	}
	if len(r.logs) == 0 {
		return fmt.Errorf("DATA_DIR: %s has no logs in files, and -repair works only on those; if "+
			`they are lost, see "Restore" in docs/operate-backups.md`, p.dir)
	}
	if err := r.readArchive(ctx, c, archive); err != nil {
		return err
	}
	if err := archive.checkHash(expectedHash); err != nil {
		return err
	}
	if err := p.checkOwner(); err != nil && len(r.missingLogs) > 0 {
		return err // The logs are probably not lost, but in another directory.
	}
	return r.repairLogs(ctx, c.Stderr)
}

// open locks and verifies all logs.
func (r *repairRun) open(ctx context.Context, c *terminal.Command) error {
	r.logs, r.sharedServices, r.missingLogs = map[string]*liveLog{}, map[string]bool{}, map[string]bool{}
	if err := r.lockLogs("", 0); err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(r.logs)) {
		if err := r.logs[name].inspect(ctx, c); err != nil {
			return err
		}
	}
	r.histories = r.readHistoryEnds(nil)
	return nil
}

func (r *repairRun) close() {
	for _, log := range r.logs {
		log.close()
	}
}

// lockLogs locks the logs in and under a directory, which is relative to DATA_DIR. It skips the
// directories that a backup skips.
func (r *repairRun) lockLogs(relativeDir string, depth int) error {
	dir := filepath.Join(r.dir, filepath.FromSlash(relativeDir))
	if depth == 1 && r.service == "" { // A restore -replace may have been interrupted.
		if err := store.CheckRestored(dir); err != nil {
			return err
		}
	}
	entries, err := readDataDir(dir, depth)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(entries, func(e os.DirEntry) bool { return e.Name() == cacheTag }) {
		return nil
	}
	name := path.Join(r.service, relativeDir)
	isSegment := func(e os.DirEntry) bool { return segmentName.MatchString(e.Name()) }
	if slices.ContainsFunc(entries, isSegment) {
		log, err := lockLog(dir, name)
		if err != nil {
			return err
		}
		r.logs[name] = log
	}
	for _, e := range entries {
		info, err := os.Stat(filepath.Join(dir, e.Name())) // follows a link to another disk
		isSkipped := e.Name() == lostFound || store.IsMoveDirectory(e.Name()) ||
			e.Name() == store.RestoringName || path.Join(name, e.Name()) == unrepairedService
		if err != nil && e.Type() == os.ModeSymlink && !isSkipped { // Its logs may be intact.
			return fmt.Errorf("cannot follow a link: %w; mount its disk, or remove the link", err)
		}
		if err != nil || !info.IsDir() || isSkipped {
			continue
		}
		if err := r.lockLogs(path.Join(relativeDir, e.Name()), depth+1); err != nil {
			return err
		}
	}
	return nil
}

// readArchive passes each segment in the archive to its log, and verifies the entire archive.
func (r *repairRun) readArchive(ctx context.Context, c *terminal.Command, archive io.Reader) error {
	printProgress := progressPrinter(c, "backup")
	return readEntries(ctx, archive, func(kind, name string, header *tar.Header, body io.Reader) error {
		service, _, _ := strings.Cut(name, "/")
		switch {
		case service == unrepairedService || r.service != "" && r.service != service:
		case kind == keysDir:
			r.sharedServices[service] = true
		case segmentName.MatchString(path.Base(name)):
			printProgress("read", path.Dir(name), firstSlot(path.Base(name)))
			return r.addSegment(name, header.Size, body)
		}
		return nil
	})
}

// addSegment passes a segment of the backup to its log, or notes that the log is missing.
func (r *repairRun) addSegment(name string, size int64, body io.Reader) error {
	logName, file := path.Dir(name), path.Base(name)
	switch {
	case size > filelog.MaxFileBytes:
		return fmt.Errorf("the backup's %s has %s bytes, which is too large for a segment",
			name, units.Grouped(size))
	case r.logs[logName] != nil:
		return r.logs[logName].addBackup(file, size, body)
	case file != firstSegment || size > filelog.EmptyBytes: // A move leaves out empty logs.
		r.missingLogs[logName] = true
	}
	return nil
}

// repairLogs replaces the segments of each log that can be repaired, and reports the others.
func (r *repairRun) repairLogs(ctx context.Context, report io.Writer) error {
	failed := map[string]error{} // by log
	fail := func(name, label string, cause error) {
		fmt.Fprintf(report, "cannot repair %s: %v\n", label, cause)
		failed[name] = cause
	}
	r.findUnreachableLogs(fail)
	repaired := 0
	for _, name := range slices.Sorted(maps.Keys(r.logs)) {
		log := r.logs[name]
		segments, err := log.finish(r.histories[log.service()], report)
		if ctx.Err() != nil {
			return fmt.Errorf("the repair was interrupted; run the same command again: %w", ctx.Err())
		}
		if log.repair.Damage() != nil && r.sharedServices[log.service()] {
			err = fmt.Errorf("the backup is from a shared store, so it has no *.log files: %w",
				log.repair.Damage())
		}
		if err != nil {
			fail(name, log.dir, err)
		} else if err := log.replaceSegments(segments, report); err != nil {
			return fmt.Errorf("%w; correct that, and run the repair again", err)
		}
		repaired += len(segments)
	}
	if repaired > 0 {
		fmt.Fprintf(report, "Once the services run, delete each *%s file, because it can hold erased data.\n",
			damagedSuffix)
	}
	if len(failed) > 0 {
		const summary = "the repair is incomplete. If all disks are mounted, " +
			"and this is the newest backup of this installation:"
		return errors.New(summary + "\n" + r.advise(failed))
	}
	if len(r.ledgerShards()) > 1 {
		fmt.Fprintln(report, "Run pay verify before you start pay, to compare its shards.")
	}
	if repaired == 0 {
		fmt.Fprintf(report, "%s: found no damage in %s\n", r.dir, Count(len(r.logs), "log"))
	}
	return nil
}

// advise returns one line for each service that has one of the failed logs.
func (r *repairRun) advise(failed map[string]error) string {
	lines := map[string]string{}
	for log := range failed {
		service, _, _ := strings.Cut(log, "/")
		lines[service] = "  " + service + ": " + r.adviseService(service, failed)
	}
	return strings.Join(slices.Sorted(maps.Values(lines)), "\n")
}

// adviseService returns the remedy that loses the least for a service that has a failed log.
func (r *repairRun) adviseService(service string, failed map[string]error) string {
	replace := "run restore -replace " + service + ". That loses its changes since the backup"
	condition := conditionToReplace(service, failed)
	isPay, laterTransfers := service == ledgerService, r.findLaterTransfers()
	// If the messages' log is new too, chat may have started without its data.
	hasMessages := service == "chat" && r.logs["chat/log"] != nil && failed["chat/log"] == nil &&
		(condition == "" || !r.logs["chat/log"].repair.IsNewLog())
	switch {
	case r.isShared:
		return `see "Restore with a shared store" in docs/operate-stores.md`
	case isPay && !slices.ContainsFunc(slices.Collect(maps.Keys(failed)), isLedgerShard):
		return "keep the ledger. Delete its directory webhooks, and register the webhooks again"
	case isPay && len(r.ledgerShards()) == 1 && errors.Is(failed["pay/shard-0"], errLostEnd):
		return `keep the rest of the ledger, as in "Damaged logs" in docs/operate-backups.md`
	case isPay && laterTransfers != "":
		return laterTransfers + divergedLedger
	case hasMessages && failed["chat/notify"] != nil: // That log has the key for Web Push.
		return "keep the messages. Delete its directories notify and notify-webhooks, register the " +
			"webhooks again, and create a new backup. Users must turn notifications off and on"
	case hasMessages && failed["chat/notify-webhooks"] != nil:
		return "keep the messages. Delete its directory notify-webhooks, register the webhooks " +
			"again, and create a new backup"
	case condition != "":
		return "this may be the wrong backup. Only if " + condition + ", " + replace
	}
	return replace
}

// conditionToReplace returns what must be true before a backup replaces a service, if the backup
// may be from another installation. Its users could then log in here, and spend our users' money.
// It returns "" if no failed log of the service suggests that.
func conditionToReplace(service string, failed map[string]error) (condition string) {
	for log, err := range failed {
		switch {
		case !strings.HasPrefix(log, service+"/"):
		case errors.Is(err, filelog.ErrOtherLog):
			return "it is from this installation"
		case errors.Is(err, filelog.ErrNewLog):
			condition = service + " has started without its data"
		}
	}
	return condition
}

// findUnreachableLogs calls fail for the logs that the repair could not even check.
func (r *repairRun) findUnreachableLogs(fail func(name, label string, cause error)) {
	for _, name := range slices.Sorted(maps.Keys(r.missingLogs)) {
		// Chat has these two logs only during an erasure.
		if name != "chat/log.new" && name != "chat/log.old" {
			fail(name, name, errors.New("the backup has this log, but DATA_DIR has none of its *.log files"))
		}
	}
	for _, service := range slices.Sorted(maps.Keys(r.sharedServices)) {
		hasFileLog := false
		for _, log := range r.logs {
			hasFileLog = hasFileLog || log.service() == service
		}
		if !hasFileLog {
			fail(service, service,
				errors.New("the backup is from a shared store, and -repair works only on files"))
		}
	}
}
