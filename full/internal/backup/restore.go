package backup

import (
	"cmp"
	"context"
	"crypto/hpke"
	"errors"
	"flag"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"dongne/full/internal/sharedlog/store"
	"dongne/full/internal/terminal"
)

// restore implements the restore command.
func restore(ctx context.Context, p dataLocation, c *terminal.Command, args []string) (err error) {
	flags := flag.NewFlagSet("restore", flag.ContinueOnError)
	expect := flags.String("expect", "", "restore the backup only if its SHA-256 is `HASH`")
	key := flags.String("key", "", "decrypt the backup with the private key in `FILE`")
	repair := flags.Bool("repair", false,
		"copy only the damaged parts of the logs back, and keep all later data")
	var replace []string
	flags.Func("replace", "restore only `SERVICE`, and set its present data aside", func(name string) error {
		replace = append(replace, name)
		return nil
	})
	force := flags.Bool("force", false, "let -replace pay discard transfers that the backup lacks")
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
	archive, err := newArchiveReader(from, func() (hpke.PrivateKey, error) { return readPrivateKey(*key) })
	if err != nil {
		return err
	}
	switch {
	case len(replace) > 1 || *repair && replace != nil:
		return errors.New("use either -repair, or -replace with one service at a time")
	case *force && replace == nil:
		return errors.New("-force needs -replace")
	case *repair:
		return p.repair(ctx, c, archive, *expect)
	case replace != nil:
		return p.replace(ctx, c, archive, *expect, replace[0], *force)
	}
	s, err := openStage(p.dir, false)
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
		err = plan.write(ctx)
	}
	if err == nil {
		err = plan.install(ctx, s)
	}
	if err != nil {
		return errIncomplete(err)
	}
	plan.report(c.Stderr, p.dir)
	return nil
}

func errIncomplete(cause error) error {
	return fmt.Errorf("the restore is not complete, and services will not start until it is; "+
		"run the same command again: %w", cause)
}

// restorePlan is a restore that has passed all checks.
type restorePlan struct {
	*unpackedArchive
	root      string // the staged directory whose entries go into DATA_DIR
	copies    []*serviceCopy
	warnings  []string
	installed int // the number of files and directories in DATA_DIR after install
}

// serviceCopy is the part of a restore that writes the settings and logs of one service to its
// store. A service needs no serviceCopy if its logs are files in the backup and are also restored
// as files.
type serviceCopy struct {
	*store.Restore
	service string
	dir     string // the service's directory in the staging directory
	source  *store.Source
}

func (plan *restorePlan) close() {
	for _, c := range plan.copies {
		c.source.Close() // it was only read
	}
}

// write copies the settings and logs to the new store, and removes the old store's files from the
// staged directory. If the backup came from a shared store, it removes those files before copying.
// Otherwise it removes them afterward, because they are the source of the copy.
func (c *serviceCopy) write(ctx context.Context) error {
	if c.source.Shared {
		if err := c.removeStoreFiles(); err != nil {
			return err
		}
	}
	if err := c.Copy(ctx); err != nil {
		return err
	}
	if !c.source.Shared {
		if err := c.removeStoreFiles(); err != nil {
			return err
		}
	}
	return c.MarkDirectory(c.dir)
}

func (c *serviceCopy) removeStoreFiles() error {
	names, err := store.StoreEntries(c.dir, c.service, c.source)
	for _, name := range names {
		err = errors.Join(err, os.RemoveAll(filepath.Join(c.dir, name)))
	}
	return err
}

// planRestore stages the archive, makes all checks and fills in plan. It writes only to the staging
// directory.
func (p dataLocation) planRestore(
	ctx context.Context, plan *restorePlan, archive *archiveReader, expectedHash string, s *stage,
) error {
	u, err := p.unpack(ctx, archive, s)
	if err != nil {
		return err
	}
	if err := archive.checkHash(expectedHash); err != nil {
		return err
	}
	logs, err := p.assignLogs(u, s)
	if err != nil {
		return err
	}
	if err := checkLogsIncluded(logs, s); err != nil {
		return err
	}
	if u.files == 0 && len(logs) == 0 {
		return fmt.Errorf("the backup contains no data for %s", cmp.Or(p.service, "any service"))
	}
	plan.unpackedArchive, plan.root = u, filepath.Join(s.files(), p.service)
	if len(logs) == 0 && p.isShared {
		if err := p.openFileSources(ctx, plan, s); err != nil {
			return err
		}
	}
	for _, service := range slices.Sorted(maps.Keys(logs)) {
		source, err := openStaged(ctx, service, u.ids[service], logs[service])
		if err != nil {
			return fmt.Errorf("read %s from the backup: %w", service, err)
		}
		dir := filepath.Join(s.files(), service)
		plan.copies = append(plan.copies, &serviceCopy{service: service, dir: dir, source: source})
	}
	if err := p.planCopies(ctx, plan, s.id+" "+archive.Hash()); err != nil {
		return err
	}
	if warning := plan.ledgerWarning(ctx, s); warning != "" {
		plan.warnings = append(plan.warnings, warning)
	}
	return nil
}

// planCopies checks that the target store can take each service's logs. label identifies the
// restore across attempts.
func (p dataLocation) planCopies(ctx context.Context, plan *restorePlan, label string) error {
	for _, c := range slices.Clone(plan.copies) {
		target, err := store.Open(p.storeURL, c.dir, c.service)
		if err != nil {
			return fmt.Errorf("STORE: %w", err)
		}
		c.Restore, err = target.PlanRestore(ctx, label, c.source, p.converter(c.service))
		isOnlyService := len(plan.copies) == 1 // A restore must not succeed without any data.
		if errors.Is(err, store.ErrHasData) && p.ranElsewhere(c) && !isOnlyService {
			err = plan.skip(c)
		}
		if err != nil {
			return fmt.Errorf("STORE: %w", err)
		}
	}
	return nil
}

// ranElsewhere reports whether a service is one that this gateway does not run, and whose files
// were not in its DATA_DIR. The operator may restore such a service from a backup of its own.
func (p dataLocation) ranElsewhere(c *serviceCopy) bool {
	return p.service == "" && slices.Contains(exampleServices, c.service) &&
		!slices.Contains(p.services, c.service) && isEmptyDir(c.dir)
}

// skip leaves out a service that has no files, and whose data is in the target store already.
func (plan *restorePlan) skip(c *serviceCopy) error {
	plan.copies = slices.DeleteFunc(plan.copies, func(other *serviceCopy) bool { return other == c })
	plan.warnings = append(plan.warnings,
		c.service+" was not restored, because it runs elsewhere and already has data in the store")
	return errors.Join(c.source.Close(), os.RemoveAll(c.dir))
}

// openFileSources prepares the restore for the case that the backup contains only files, and the
// target is a shared store. For each service that uses STORE, the settings and logs go to the
// store. All other files go to DATA_DIR.
func (p dataLocation) openFileSources(ctx context.Context, plan *restorePlan, s *stage) error {
	entries, err := os.ReadDir(s.files())
	if err != nil {
		return err
	}
	for _, entry := range entries {
		if !entry.IsDir() {
			continue
		}
		service := entry.Name()
		dir := filepath.Join(s.files(), service)
		belongInStore, err := p.logsBelongInStore(service, dir)
		if err != nil {
			return err
		}
		if !belongInStore {
			continue
		}
		source, err := store.OpenFiles(ctx, dir, service)
		if err != nil {
			return fmt.Errorf("read %s from the backup: %w", service, err)
		}
		plan.copies = append(plan.copies, &serviceCopy{service: service, dir: dir, source: source})
	}
	if len(plan.copies) == 0 {
		return errors.New("STORE: this backup has only files and no logs that can move to a shared " +
			"store; unset STORE")
	}
	return nil
}

// logsBelongInStore reports whether the directory at path contains logs that must be copied to
// STORE, because the service will look for them there.
func (p dataLocation) logsBelongInStore(service, path string) (bool, error) {
	if !slices.Contains(p.services, service) {
		// The directory might belong to a service that was removed, or be a copy such as pay.old.
		owner, err := store.OwnerOf(path)
		isCopy := owner != "" && owner != service
		if err != nil || isCopy || !serviceName.MatchString(service) {
			return false, err
		}
	}
	dir, err := store.ReadDirectory(path, service)
	if err != nil {
		return false, err
	}
	if dir.InFiles() && dir.InSharedStore() {
		return false, fmt.Errorf("the directory of %s was used both with files and with a shared store; "+
			"start it once with STORE=file, so that it records which of them it uses", service)
	}
	return dir.InFiles() && (p.service != "" || store.UsesStore(dir, service)), nil
}

// checkLogsIncluded rejects a backup that has a service's directory but not its logs. Earlier
// versions made such a backup if the logs were in a shared store and the command ran without STORE.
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

// write writes the logs to the store. With files, that is still the staging directory. In a shared
// store, it first marks every service's data as incomplete.
func (plan *restorePlan) write(ctx context.Context) error {
	for _, c := range plan.copies {
		if err := c.Begin(ctx); err != nil {
			return err
		}
	}
	for _, c := range plan.copies {
		if err := c.write(ctx); err != nil {
			return err
		}
	}
	return nil
}

// install moves the files into DATA_DIR, and then marks the data as complete.
func (plan *restorePlan) install(ctx context.Context, s *stage) error {
	installed, err := countEntries(plan.root)
	if err != nil {
		return err
	}
	plan.installed = installed
	if err := s.moveIn(plan.root); err != nil {
		return err
	}
	for _, c := range plan.copies {
		if err := c.Complete(ctx); err != nil {
			return err
		}
	}
	return s.finish()
}

func (plan *restorePlan) report(w io.Writer, dir string) {
	for _, c := range plan.copies {
		printWarnings(w, c.Warnings)
		fmt.Fprintf(w, "%s: %s in %s\n", c.service, describeTotals(c.Totals), c.Place())
	}
	printWarnings(w, plan.warnings)
	if plan.foreignKeys > 0 {
		fmt.Fprintf(w, "warning: skipped %s that no service owns\n", Count(plan.foreignKeys, "key"))
	}
	fmt.Fprintf(w, "%s: %s\n", dir, Count(plan.installed, "file"))
}

// countEntries returns the number of files and directories under root.
func countEntries(root string) (count int, err error) {
	err = filepath.WalkDir(root, func(path string, _ fs.DirEntry, err error) error {
		if path != root && filepath.Base(path) != lockName {
			count++
		}
		return err
	})
	return count, err
}
