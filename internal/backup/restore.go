package backup

import (
	"cmp"
	"context"
	"crypto/hpke"
	"errors"
	"flag"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"dongne/internal/sharedlog/store"
	"dongne/internal/terminal"
)

// restore is the command.
func restore(ctx context.Context, p place, c *terminal.Command, args []string) (err error) {
	flags := flag.NewFlagSet("restore", flag.ContinueOnError)
	expect := flags.String("expect", "", "restore the backup only if its SHA-256 is `HASH`")
	key := flags.String("key", "", "decrypt the backup with the private key in `FILE`")
	if args, err = c.Parse(flags, args); err != nil {
		return err
	}
	if len(args) != 1 {
		return errors.New("restore needs exactly one argument: the backup file, or - for standard input")
	}
	from := c.Stdin
	if args[0] != "-" {
		file, err := os.Open(args[0])
		if err != nil {
			return err
		}
		defer file.Close()
		from = file
	}
	archive, err := newOpener(from, func() (hpke.PrivateKey, error) { return privateKey(*key) })
	if err != nil {
		return err
	}
	s, err := openStage(p.dir)
	if err != nil {
		return err
	}
	defer s.lock.Close()
	plan := &restorePlan{}
	defer plan.close()
	err = p.planRestore(ctx, plan, archive, *expect, s)
	if err != nil && ctx.Err() == nil {
		return errors.Join(err, s.abandon())
	}
	if err == nil {
		err = plan.apply(ctx, s)
	}
	if err != nil {
		return fmt.Errorf("the restore is not complete, and services will not start until it is; "+
			"run the same command again: %w", err)
	}
	plan.report(c.Stderr, p.dir)
	return nil
}

// restorePlan is a restore that has passed all checks.
type restorePlan struct {
	*unpacked
	root   string // the staged directory whose entries go into DATA_DIR
	shared []*sharedRestore
}

func (plan *restorePlan) close() {
	for _, r := range plan.shared {
		if r.source != nil {
			r.source.Close() // it was only read
		}
	}
}

// sharedRestore is the part of a restore that goes into etcd for one service.
type sharedRestore struct {
	*store.Restore
	service string
	target  *store.Store
	logs    []*stagedLog  // from a backup of etcd
	source  *store.Source // from a backup of files; otherwise nil
}

func (r *sharedRestore) logNames() (names []string) {
	if r.source != nil {
		return r.source.LogNames()
	}
	for _, log := range r.logs {
		names = append(names, log.name)
	}
	return names
}

// write copies the logs to the store. Logs from files are then removed from the staging directory.
func (r *sharedRestore) write(ctx context.Context) error {
	if r.source != nil {
		if err := r.Import(ctx, r.source); err != nil {
			return err
		}
		return r.source.Remove()
	}
	for _, log := range r.logs {
		if err := log.paste(ctx, r.Restore); err != nil {
			return err
		}
	}
	return nil
}

func (r *sharedRestore) summary() string {
	if r.source != nil {
		return Count(r.source.Slots(), "slot") + " moved from files to etcd"
	}
	keys := 0
	for _, log := range r.logs {
		keys += log.keys
	}
	return Count(keys, "key") + " in etcd"
}

// planRestore stages the archive, makes all checks and fills in plan. It writes only to the staging
// directory.
func (p place) planRestore(
	ctx context.Context, plan *restorePlan, archive *opener, expectedHash string, s *stage,
) error {
	u, err := p.unpack(ctx, archive, s)
	if err != nil {
		return err
	}
	hash := archive.Hash()
	if expectedHash != "" && !strings.EqualFold(expectedHash, hash) {
		return fmt.Errorf("this is not the expected backup: its hash is %s", hash)
	}
	logs, err := p.assignLogs(u, s)
	if err != nil {
		return err
	}
	if err := p.checkContent(u, logs, s); err != nil {
		return err
	}
	plan.unpacked, plan.root = u, filepath.Join(s.files(), p.service)
	if len(logs) == 0 && p.isShared {
		if err := p.planMoves(ctx, plan, s); err != nil {
			return err
		}
	}
	for _, service := range slices.Sorted(maps.Keys(logs)) {
		target, err := store.Open(p.store, "", service)
		if err != nil {
			return fmt.Errorf("STORE: %w", err)
		}
		r := &sharedRestore{service: service, target: target, logs: logs[service]}
		plan.shared = append(plan.shared, r)
	}
	for _, r := range plan.shared {
		r.Restore, err = r.target.PlanRestore(ctx, s.id+" "+hash, u.markers[r.service], r.logNames())
		if err != nil {
			return err
		}
		if err := r.MarkDirectory(filepath.Join(s.files(), r.service)); err != nil {
			return err
		}
	}
	return nil
}

// checkContent verifies that the archive is complete and fits this STORE.
func (p place) checkContent(u *unpacked, logs map[string][]*stagedLog, s *stage) error {
	if err := checkLogsIncluded(logs, s); err != nil {
		return err
	}
	switch {
	case u.files == 0 && len(logs) == 0:
		return fmt.Errorf("the backup contains no data for %s", cmp.Or(p.service, "any service"))
	case len(logs) > 0 && !p.isShared:
		return errors.New("STORE: this backup is from etcd and cannot be restored into files; " +
			"set STORE to an etcd:// URL")
	}
	return nil
}

// checkLogsIncluded rejects a backup that an earlier version made without the STORE of a service.
func checkLogsIncluded(logs map[string][]*stagedLog, s *stage) error {
	entries, err := os.ReadDir(s.files())
	if err != nil {
		return err
	}
	for _, entry := range entries {
		service := entry.Name()
		_, hasLogs := logs[service]
		if hasLogs || !store.IsBuiltIn(service) {
			continue
		}
		dir, err := store.ReadDirectory(filepath.Join(s.files(), service), service)
		if err != nil {
			return err
		}
		if dir.InSharedStore() && !dir.InFiles() {
			return fmt.Errorf("the backup lacks the data of %s, because that was in a shared store and "+
				"the backup ran without STORE; use another backup, or restore the other services with "+
				"their own restore commands", service)
		}
	}
	return nil
}

// apply writes the data. It marks all services in etcd as incomplete before it writes the first log,
// and as complete after everything is in place.
func (plan *restorePlan) apply(ctx context.Context, s *stage) error {
	for _, r := range plan.shared {
		if err := r.Begin(ctx); err != nil {
			return err
		}
	}
	for _, r := range plan.shared {
		if err := r.write(ctx); err != nil {
			return err
		}
	}
	if err := s.moveIn(plan.root); err != nil {
		return err
	}
	for _, r := range plan.shared {
		if err := r.Complete(ctx); err != nil {
			return err
		}
	}
	return s.finish()
}

func (plan *restorePlan) report(w io.Writer, dir string) {
	files := plan.files
	for _, r := range plan.shared {
		fmt.Fprintf(w, "%s: %s under %s\n", r.service, r.summary(), r.Prefix())
		if r.source != nil {
			files -= r.source.Files()
		}
	}
	if plan.foreign > 0 {
		fmt.Fprintf(w, "warning: skipped %s that no service owns\n", Count(plan.foreign, "key"))
	}
	fmt.Fprintf(w, "%s: %s\n", dir, Count(files, "file"))
}
