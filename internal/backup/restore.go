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
	expect := flags.String("expect", "", "`HASH` that backup printed: only that very backup is restored")
	key := flags.String("key", "", "`FILE` with the private key of backup-key, for a backup that was made with -to")
	if args, err = c.Parse(flags, args); err != nil {
		return err
	}
	if len(args) != 1 {
		return errors.New("restore wants one file; - is the standard input")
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
	plan, err := p.planRestore(ctx, archive, *expect, s)
	if err != nil && ctx.Err() == nil {
		return errors.Join(err, s.abandon())
	}
	if err == nil {
		err = plan.apply(ctx, s)
	}
	if err != nil {
		return fmt.Errorf("the restore is not complete, and no service starts on its data; run the same "+
			"command again: %w", err)
	}
	plan.report(c.Stderr, p.dir)
	return nil
}

// restorePlan is a restore that has passed all checks.
type restorePlan struct {
	*unpacked
	root   string // the staged directory whose entries go into DATA_DIR
	shared []sharedRestore
}

// sharedRestore is the part of a restore that goes into etcd for one service.
type sharedRestore struct {
	*store.Restore
	service string
	logs    []*stagedLog
}

// planRestore stages the archive and makes all checks. It writes only to the staging directory.
func (p place) planRestore(ctx context.Context, archive *opener, expectedHash string, s *stage) (*restorePlan, error) {
	u, err := p.unpack(ctx, archive, s)
	if err != nil {
		return nil, err
	}
	hash := archive.Hash()
	if expectedHash != "" && !strings.EqualFold(expectedHash, hash) {
		return nil, fmt.Errorf("this is not the expected backup: its hash is %s", hash)
	}
	logs, err := p.assignLogs(u, s)
	if err != nil {
		return nil, err
	}
	if err := p.checkContent(u, logs, s); err != nil {
		return nil, err
	}
	plan := &restorePlan{unpacked: u, root: filepath.Join(s.files(), p.service)}
	for _, service := range slices.Sorted(maps.Keys(logs)) {
		target, err := store.Open(p.store, "", service)
		if err != nil {
			return nil, fmt.Errorf("STORE: %w", err)
		}
		var names []string
		for _, log := range logs[service] {
			names = append(names, log.name)
		}
		r, err := target.PlanRestore(ctx, s.id+" "+hash, u.markers[service], names)
		if err != nil {
			return nil, err
		}
		if err := r.MarkDirectory(filepath.Join(s.files(), service)); err != nil {
			return nil, err
		}
		plan.shared = append(plan.shared, sharedRestore{r, service, logs[service]})
	}
	return plan, nil
}

// checkContent verifies that the archive is complete and fits this STORE.
func (p place) checkContent(u *unpacked, logs map[string][]*stagedLog, s *stage) error {
	if err := checkLogsIncluded(logs, s); err != nil {
		return err
	}
	switch {
	case u.files == 0 && len(logs) == 0:
		return fmt.Errorf("the backup has no data of %s", cmp.Or(p.service, "any service"))
	case len(logs) > 0 && !p.isShared:
		return errors.New("STORE: this backup is from etcd and cannot be restored into files; " +
			"set STORE to an etcd")
	case len(logs) == 0 && p.isShared:
		return errors.New("STORE: this backup is from a file store and cannot be restored into etcd; " +
			"unset STORE")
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
			return fmt.Errorf("the backup lacks the data of %s, which was in a shared store when the backup "+
				"was made without STORE; use another backup, or restore the other services with their own "+
				"restore commands", service)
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
		for _, log := range r.logs {
			if err := log.paste(ctx, r.Restore); err != nil {
				return err
			}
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
	for _, r := range plan.shared {
		keys := 0
		for _, log := range r.logs {
			keys += log.keys
		}
		fmt.Fprintf(w, "%s: %s in etcd under %s\n", r.service, Count(keys, "key"), r.Prefix())
	}
	if plan.foreign > 0 {
		fmt.Fprintf(w, "warning: skipped %s of no service\n", Count(plan.foreign, "key"))
	}
	fmt.Fprintf(w, "%s: %s\n", dir, Count(plan.files, "file"))
}
