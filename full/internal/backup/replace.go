package backup

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"dongne/full/internal/sharedlog/store"
	"dongne/full/internal/terminal"
)

// replace implements restore -replace. It is the ordinary restore of one service, with one more step:
// once the backup is staged and verified, the old files move into a subdirectory. All renames stay in
// the service's directory, which can therefore be a mount point or a link to another disk.
func (p dataLocation) replace(
	ctx context.Context, c *terminal.Command, archive *archiveReader, expectedHash, service string,
	force bool,
) error {
	if err := p.checkReplaceable(service); err != nil {
		return err
	}
	p.dir, p.service = p.dirOf(service), service
	s, err := openStage(p.dir, true)
	if err != nil {
		return err
	}
	defer s.lock.Close()
	if s.createdTarget {
		if err := store.ChownToOwnerOf(filepath.Join(p.dir, ".."), p.dir); err != nil {
			return err
		}
	}
	retired := filepath.Join(p.dir, store.ReplacedPrefix+s.id[:8])
	// Until the first file has moved, a failure or an interruption can leave everything as it was.
	s.resumed = !isEmptyDir(retired) || len(s.movedNames()) > 0
	plan := &restorePlan{}
	defer plan.close()
	err = p.checkStopped()
	if err == nil {
		err = p.planRestore(ctx, plan, archive, expectedHash, s)
	}
	if err == nil {
		err = plan.write(ctx)
	}
	if err == nil {
		err = p.checkStopped() // It may have been starting when the stage was created.
	}
	if err == nil && service == ledgerService && !s.resumed && !force {
		err = p.checkLedgerIsLost(ctx, c, s)
	}
	if err != nil {
		return errors.Join(err, s.abandon())
	}
	end, _ := lastSlotTime(ctx, fileLogs(plan.root, "*")) // 0 for geo and the logs service
	if err := s.retire(retired); err != nil {
		return errIncomplete(err)
	}
	if err := plan.install(ctx, s); err != nil {
		return errIncomplete(err)
	}
	plan.report(c.Stderr, p.dir)
	after := "the backup"
	if end != 0 { // The manual lists the later sales with this time, so it is not rounded.
		after = time.Unix(0, end).UTC().Format(time.RFC3339Nano)
	}
	fmt.Fprintf(c.Stderr, "%s has lost its changes after %s\n", service, after)
	if !isEmptyDir(retired) {
		fmt.Fprintf(c.Stderr, "Its old files are in %s. Delete them after your corrections, "+
			"because they can hold erased data.\n", retired)
	}
	return nil
}

// checkReplaceable fails unless the files that a replacement would move are the service's own.
func (p dataLocation) checkReplaceable(service string) error {
	switch {
	case p.isShared:
		return errors.New("-replace works only on files; see docs/operate-stores.md")
	case !serviceName.MatchString(service) || service[0] == '.' || cmp.Or(p.service, service) != service:
		return fmt.Errorf("-replace needs the name of one service, such as %s", cmp.Or(p.service, "auth"))
	}
	dir := p.dirOf(service)
	if _, err := os.Stat(filepath.Join(dir, store.RestoringName)); err == nil {
		return nil // The interrupted attempt has passed these checks.
	}
	if _, err := os.Stat(filepath.Join(dir, "..")); err != nil {
		return fmt.Errorf("DATA_DIR: %w", err)
	}
	files, err := store.ReadDirectory(dir, service)
	if err != nil {
		return err
	}
	if files.InSharedStore() {
		return fmt.Errorf("%s has its data in a shared store, and -replace works only on files", service)
	}
	return p.checkOwner()
}

// checkOwner fails if DATA_DIR has files, and belongs to another program.
func (p dataLocation) checkOwner() error {
	owner, err := store.OwnerOf(p.dir) // "" for the gateway's directory
	names, _ := (&stage{target: p.dir}).oldNames()
	if err == nil && owner != p.service && len(names) > 0 {
		err = fmt.Errorf("DATA_DIR: %s is not the directory of %s", p.dir, cmp.Or(p.service, "the gateway"))
	}
	return err
}

// checkStopped fails if the service runs, or a gateway that would start it for the users.
func (p dataLocation) checkStopped() error {
	gateway := filepath.Join(p.dir, "..", "gateway")
	for _, dir := range []string{p.dir, gateway} {
		if err := store.CheckUnlocked(dir); err != nil {
			return fmt.Errorf("%w; stop the services before a restore", err)
		}
	}
	return nil
}

// checkLedgerIsLost fails if a repair would do, or if an undamaged ledger has a transfer that the
// staged backup lacks.
func (p dataLocation) checkLedgerIsLost(ctx context.Context, c *terminal.Command, s *stage) error {
	r := &repairRun{dataLocation: p}
	defer r.close()
	if err := r.open(ctx, c); err != nil {
		return err
	}
	staged := os.DirFS(s.files())
	segments, _ := fs.Glob(staged, ledgerService+"/shard-*/*.log") // the pattern is valid
	for _, name := range segments {
		content, err := fs.ReadFile(staged, name)
		if err == nil {
			err = r.addSegment(name, int64(len(content)), bytes.NewReader(content))
		}
		if err != nil {
			return err
		}
	}
	isComplete, needsRepair := len(r.missingLogs) == 0, false
	for _, log := range r.ledgerShards() {
		repaired, err := log.finish(r.histories[ledgerService], io.Discard)
		isComplete = isComplete && err == nil
		needsRepair = needsRepair || len(repaired) > 0
	}
	laterTransfers := r.findLaterTransfers()
	switch {
	case isComplete && needsRepair:
		return errors.New("pay: -repair can repair the ledger, so a restore would only undo transfers")
	case isComplete && laterTransfers != "":
		return fmt.Errorf("pay: %s. A restore would only undo those transfers", laterTransfers)
	case laterTransfers != "":
		return errors.New("pay: " + laterTransfers + divergedLedger)
	}
	return ctx.Err()
}

// retire moves the target's old files into the given directory, which is the same in each attempt.
func (s *stage) retire(to string) error {
	names, err := s.oldNames()
	if err != nil || len(names) == 0 {
		return err
	}
	if err := os.MkdirAll(to, 0o755); err != nil {
		return err
	}
	if err := store.ChownToOwnerOf(s.target, to); err != nil {
		return err
	}
	syscall.Sync() // The stage and its ID must outlast a crash from here on.
	for _, name := range names {
		if err := os.Rename(filepath.Join(s.target, name), filepath.Join(to, name)); err != nil {
			return err
		}
	}
	syscall.Sync() // No old file may remain once moveIn lists its name as a new one.
	return nil
}
