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

	"dongne/internal/sharedlog/filelog"
	"dongne/internal/sharedlog/store"
	"dongne/internal/terminal"
	"dongne/internal/units"
)

// unrepairedService is the one service that a repair leaves out. It starts despite damaged files.
const unrepairedService = "logs"

// A repairRun is one run of restore -repair. It locks and verifies all logs, reads the entire
// archive, and only then replaces segments. Package filelog decides whether a repair is correct.
type repairRun struct {
	dataLocation
	logs map[string]*liveLog // by their directory in an archive, such as pay/shard-0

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
	r := &repairRun{
		dataLocation:   p,
		logs:           map[string]*liveLog{},
		sharedServices: map[string]bool{},
		missingLogs:    map[string]bool{},
	}
	defer r.close()
	if err := r.lockLogs("", 0); err != nil {
		return err
	}
	if len(r.logs) == 0 {
		return fmt.Errorf("DATA_DIR: %s has no logs in files, and -repair works only on those", p.dir)
	}
	for _, name := range slices.Sorted(maps.Keys(r.logs)) {
		if err := r.logs[name].inspect(ctx, c); err != nil {
			return err
		}
	}
	if err := r.readArchive(ctx, c, archive); err != nil {
		return err
	}
	if err := archive.checkHash(expectedHash); err != nil {
		return err
	}
	return r.repairLogs(ctx, c.Stderr)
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
			path.Join(name, e.Name()) == unrepairedService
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
		logName, file := path.Dir(name), path.Base(name)
		switch {
		case service == unrepairedService || r.service != "" && r.service != service:
		case kind == keysDir:
			r.sharedServices[service] = true
		case !segmentName.MatchString(file):
		case r.logs[logName] == nil:
			r.missingLogs[logName] = true
		case header.Size > filelog.MaxFileBytes:
			return fmt.Errorf("the backup's %s has %s bytes, which is too large for a segment",
				name, units.Grouped(header.Size))
		default:
			printProgress("read", logName, firstSlot(file))
			return r.logs[logName].addBackup(file, header.Size, body)
		}
		return nil
	})
}

// repairLogs replaces the segments of each log that can be repaired, and reports the others.
func (r *repairRun) repairLogs(ctx context.Context, report io.Writer) error {
	histories := r.readHistoryEnds(nil)
	failures := r.unreachableLogs()
	repaired := 0
	for _, name := range slices.Sorted(maps.Keys(r.logs)) {
		log := r.logs[name]
		segments, err := log.finish(histories[log.service()], report)
		if ctx.Err() != nil {
			return fmt.Errorf("the repair was interrupted; run the same command again: %w", ctx.Err())
		}
		if log.repair.Damage() != nil && r.sharedServices[log.service()] {
			err = fmt.Errorf("the backup is from a shared store, so it has no *.log files: %w",
				log.repair.Damage())
		}
		if err == nil {
			err = log.replaceSegments(segments, report)
		}
		if err != nil {
			failures = append(failures, fmt.Sprintf("%s: %v", log.dir, err))
			continue
		}
		repaired += len(segments)
	}
	if repaired > 0 {
		fmt.Fprintf(report, "Once the services run, delete each *%s file, because it can hold erased data.\n",
			damagedSuffix)
	}
	for _, failure := range failures {
		fmt.Fprintln(report, "cannot repair", failure)
	}
	if len(failures) > 0 {
		return errors.New(`the repair is incomplete; see "Restore" in docs/operate-backups.md`)
	}
	if repaired == 0 {
		fmt.Fprintf(report, "%s: found no damage in %s\n", r.dir, Count(len(r.logs), "log"))
	}
	return nil
}

// unreachableLogs describes the logs that the repair could not even check.
func (r *repairRun) unreachableLogs() (failures []string) {
	for _, name := range slices.Sorted(maps.Keys(r.missingLogs)) {
		// Chat has these two logs only during an erasure.
		if name != "chat/log.new" && name != "chat/log.old" {
			failures = append(failures,
				name+": the backup has this log, but DATA_DIR has none of its *.log files")
		}
	}
	for _, service := range slices.Sorted(maps.Keys(r.sharedServices)) {
		hasFileLog := false
		for _, log := range r.logs {
			hasFileLog = hasFileLog || log.service() == service
		}
		if !hasFileLog {
			failures = append(failures,
				service+": the backup is from a shared store, and -repair works only on files")
		}
	}
	return failures
}
