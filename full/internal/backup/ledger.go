package backup

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"dongne/full/internal/disk"
	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/filelog"
)

// ledgerService is the service whose restore undoes payments.
const ledgerService = "pay"

// ledgerWarning returns the warning for a restore that includes pay, and "" for any other. Call it
// before install, which moves the staged files.
func (plan *restorePlan) ledgerWarning(ctx context.Context, s *stage) string {
	shards := plan.ledgerShards(s)
	if len(shards) == 0 {
		return ""
	}
	end := "the time of the backup"
	// Earlier versions could back up a damaged log, which must still be restored and warned of.
	if last, err := lastSlotTime(ctx, shards); err == nil && last != 0 {
		end = formatTime(last)
	}
	return fmt.Sprintf("the restored ledger of pay ends at %s. Money that was paid out later can be "+
		`spent again, so enter the later transfers before users connect; see "Restore" in `+
		"docs/operate-backups.md", end)
}

// readSlots calls visit for each slot of a log, in order.
type readSlots = func(ctx context.Context, visit func(slot uint64, data []byte) error) error

// ledgerShards returns the staged shards of pay, whether they come from files or a shared store.
func (plan *restorePlan) ledgerShards(s *stage) (shards []readSlots) {
	for _, c := range plan.copies {
		for _, log := range c.source.Logs {
			if c.service == ledgerService && strings.HasPrefix(log.Name, "shard-") {
				shards = append(shards, log.Read)
			}
		}
	}
	if len(shards) > 0 {
		return shards
	}
	return fileLogs(filepath.Join(s.files(), ledgerService), "shard-*")
}

// fileLogs returns the logs in the subdirectories of root that match a pattern.
func fileLogs(root, pattern string) (logs []readSlots) {
	dirs, _ := disk.Glob(root, pattern) // the patterns are valid
	for _, dir := range dirs {
		if isEmptyDir(dir) { // or a file
			continue
		}
		logs = append(logs, func(_ context.Context, visit func(uint64, []byte) error) error {
			return readSegments(dir, visit)
		})
	}
	return logs
}

// readSegments calls visit for each slot of the log in dir, without changing the directory.
func readSegments(dir string, visit func(slot uint64, data []byte) error) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if !segmentName.MatchString(e.Name()) {
			continue
		}
		info, err := e.Info()
		if err != nil {
			return err
		}
		file, err := os.Open(filepath.Join(dir, e.Name()))
		if err != nil {
			return err
		}
		err = filelog.ReadSegment(file, info.Size(), visit)
		file.Close() // it was only read
		if err != nil {
			return err
		}
	}
	return nil
}

// lastSlotTime returns the wall-clock time of the newest slot of any log, in Unix nanoseconds, or 0
// if the logs are empty. It reads all slots, because any of them can correct its log's clock.
func lastSlotTime(ctx context.Context, logs []readSlots) (newest int64, err error) {
	for _, read := range logs {
		var end logEnd
		err := read(ctx, func(_ uint64, data []byte) error {
			batch, err := sharedlog.DecodeBatch(data)
			if err != nil {
				return err
			}
			end.add(batch)
			return ctx.Err()
		})
		if err != nil {
			return 0, err
		}
		newest = max(newest, end.time)
	}
	return newest, nil
}

// A logEnd is the wall-clock time of a log's last slot, and the correction of the log's clock.
type logEnd struct{ time, ahead int64 }

func (e *logEnd) add(batch *sharedlog.Batch) {
	e.ahead = cmp.Or(batch.Ahead, e.ahead)
	e.time = batch.Time - e.ahead
}

func formatTime(unixNanos int64) string {
	if unixNanos == 0 {
		return "an unknown time"
	}
	return time.Unix(0, unixNanos).UTC().Format(time.RFC3339)
}
