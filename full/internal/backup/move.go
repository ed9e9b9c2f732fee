package backup

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"time"

	"dongne/full/internal/serve"
	"dongne/full/internal/sharedlog/store"
	"dongne/full/internal/terminal"
	"dongne/full/internal/units"
)

const (
	// targetVarPrefix starts the names of the variables that describe the target of a move.
	targetVarPrefix = "NEW_"
	fileStore       = "file"

	progressInterval = 5 * time.Second
	unfenceTimeout   = 10 * time.Second
)

// serviceMove is the move of one service.
type serviceMove struct {
	*store.Move
	service string
}

// move implements the move command.
func move(ctx context.Context, p dataLocation, c *terminal.Command, args []string) error {
	args, err := c.Parse(flag.NewFlagSet("move", flag.ContinueOnError), args)
	if err != nil {
		return err
	}
	if !p.hasStoreVar {
		return fmt.Errorf("%s always stores its data in files, so there is nothing to move", p.service)
	}
	target, err := p.readTarget(args)
	if err != nil {
		return err
	}
	moves, err := p.planMoves(ctx, target, c.Stderr)
	for _, m := range moves {
		defer m.Close()
	}
	if err != nil {
		return fmt.Errorf("nothing was moved: %w", err)
	}
	if err := copyAll(ctx, moves, c); err != nil {
		err = errors.Join(err, unfenceAll(ctx, moves))
		return fmt.Errorf("%w\nThe move is not complete, and the old data is unchanged. Run the same "+
			"command again to continue", err)
	}
	if err := switchAll(ctx, moves); err != nil {
		return fmt.Errorf("%w\nThe move is not complete, and services will not start until it is. Run "+
			"the same command again", err)
	}
	p.reportMoves(c, moves, target)
	return nil
}

// readTarget returns the target of a move in the form that store.Open accepts.
func (p dataLocation) readTarget(args []string) (string, error) {
	if url := os.Getenv(targetVarPrefix + "STORE"); url != "" {
		args = append(args, url)
	}
	if len(args) != 1 || args[0] == "" {
		return "", errors.New("move needs the new store, either as its only argument or in NEW_STORE; " +
			"use a value of STORE, such as postgres://HOST/DATABASE or file")
	}
	// Each setting of the target comes from the variable with the prefix NEW_. If that is unset,
	// the target uses the same value as the current store.
	target := store.Where(serve.Env(store.Vars, func(name string) string {
		if name == "STORE" {
			return args[0]
		}
		if value, ok := os.LookupEnv(targetVarPrefix + name); ok {
			return value
		}
		return os.Getenv(name)
	}))
	if p.service == "" {
		target = store.ForInstallation(target)
	}
	_, err := store.Open(target, "", "any") // only validates the URL
	switch {
	case err != nil:
		return "", fmt.Errorf("invalid new store: %w", err)
	case target == p.storeURL || target == fileStore && !p.isShared:
		return "", errors.New("STORE already selects the new store; set STORE to the store that has the data")
	}
	return target, nil
}

// planMoves plans the move of each service that has data in STORE. The caller must close the
// returned moves, even if there is an error.
func (p dataLocation) planMoves(
	ctx context.Context, target string, warnings io.Writer,
) (moves []serviceMove, err error) {
	services := p.services
	if p.service == "" {
		services, err = p.servicesToMove(target, warnings)
		if err != nil {
			return nil, err
		}
	}
	for _, service := range services {
		m, err := store.PlanMove(ctx, p.storeURL, target, p.dirOf(service), service, p.converter(service))
		if errors.Is(err, store.ErrNoData) {
			continue
		}
		if err != nil {
			return moves, err
		}
		moves = append(moves, serviceMove{m, service})
	}
	if len(moves) == 0 {
		return nil, fmt.Errorf("found no data to move with DATA_DIR=%s and this STORE; set both to the "+
			"values that %s runs with", p.dir, cmp.Or(p.service, "the gateway"))
	}
	return moves, nil
}

// servicesToMove returns the services of a gateway that might have data in STORE. It also looks at
// the subdirectories of DATA_DIR, which can belong to services that this executable does not
// contain.
func (p dataLocation) servicesToMove(target string, warnings io.Writer) (services []string, err error) {
	owner, err := store.OwnerOf(p.dir)
	if err != nil {
		return nil, err
	}
	if owner != "" {
		return nil, fmt.Errorf("DATA_DIR: %s is the directory of %s, not of the gateway; run `%s move`",
			p.dir, owner, owner)
	}
	entries, err := os.ReadDir(p.dir)
	if err != nil {
		return nil, fmt.Errorf("DATA_DIR: %w", err)
	}
	names := slices.Clone(p.services)
	for _, entry := range entries {
		info, err := os.Stat(filepath.Join(p.dir, entry.Name()))
		if err == nil && info.IsDir() && entry.Name() != lostFound && serviceName.MatchString(entry.Name()) {
			names = append(names, entry.Name())
		}
	}
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		movable, err := p.shouldMove(name, target, warnings)
		if err != nil {
			return nil, err
		}
		if movable {
			services = append(services, name)
		}
	}
	return services, nil
}

// shouldMove reports whether a subdirectory of the gateway's DATA_DIR should be moved. That is the
// case if it belongs to the service of the same name, and that service uses STORE. The subdirectory
// need not exist. If the user has to move some data separately, shouldMove writes a warning.
func (p dataLocation) shouldMove(name, target string, warnings io.Writer) (bool, error) {
	path := p.dirOf(name)
	if store.IsMoving(path) {
		return true, nil
	}
	owner, err := store.OwnerOf(path)
	if err != nil {
		return false, err
	}
	if owner != "" && owner != name && !slices.Contains(p.services, name) {
		fmt.Fprintf(warnings, "warning: %s is another directory of %s, and is not moved; if it is in use, "+
			"run `%[2]s move` with that DATA_DIR afterwards\n", path, owner)
		return false, nil
	}
	dir, err := store.ReadDirectory(path, name)
	if err != nil {
		return false, err
	}
	variable := serve.ServiceVariable(os.Getenv, name, "URL")
	runsElsewhere := os.Getenv(variable) != "" && slices.Contains(p.services, name)
	if runsElsewhere && name != "geo" && name != "logs" { // these two never use STORE
		fmt.Fprintf(warnings, "warning: %s runs elsewhere (%s); stop it, and run `%[1]s move` there too\n",
			name, variable)
	}
	switch {
	case dir.InSharedStore():
		return true, nil
	case !dir.InFiles(): // the directory shows no data, but the shared store might have some
		return p.isShared && slices.Contains(p.services, name), nil
	case !store.UsesStore(dir, name):
		return false, nil
	case p.isShared && target != fileStore:
		fmt.Fprintf(warnings, "warning: %s has its data in files, and is not moved\n", name)
		return false, nil
	}
	return true, nil
}

// copyAll copies the data of all services. After all copies have succeeded, it fences the sources.
// Fencing marks a source as moved, so that no service starts with the old data.
func copyAll(ctx context.Context, moves []serviceMove, c *terminal.Command) error {
	for _, m := range moves {
		if err := m.Begin(ctx); err != nil {
			return err
		}
	}
	for _, m := range moves {
		if m.Restore != nil {
			m.Restore.Progress = progressPrinter(c, m.service)
		}
		if err := m.Copy(ctx); err != nil {
			return err
		}
	}
	for _, m := range moves {
		if err := m.Fence(ctx); err != nil {
			return err
		}
	}
	return nil
}

func progressPrinter(c *terminal.Command, service string) func(step, log string, slot uint64) {
	printed := c.Now()
	return func(step, log string, slot uint64) {
		if c.Now().Sub(printed) >= progressInterval {
			printed = c.Now()
			fmt.Fprintf(c.Stderr, "%s: %s %s up to slot %s\n", service, step, log, units.Grouped(int64(slot)))
		}
	}
}

// unfenceAll undoes the fences of copyAll, so that the services can start on the old store again.
// It runs even if ctx is canceled.
func unfenceAll(ctx context.Context, moves []serviceMove) (err error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), unfenceTimeout)
	defer cancel()
	for _, m := range moves {
		err = errors.Join(err, m.Unfence(ctx))
	}
	return err
}

// switchAll switches all services to the target. It detaches every service from its source before
// it allows any service to start with the target.
func switchAll(ctx context.Context, moves []serviceMove) error {
	for _, m := range moves {
		if err := m.Seal(ctx); err != nil {
			return err
		}
	}
	for _, m := range moves {
		if err := m.Commit(); err != nil {
			return err
		}
	}
	for _, m := range moves {
		if err := m.Finish(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (p dataLocation) reportMoves(c *terminal.Command, moves []serviceMove, target string) {
	var retired []string
	for _, m := range moves {
		printWarnings(c.Stderr, m.Warnings)
		if m.Restore == nil {
			fmt.Fprintf(c.Stdout, "%s: already copied to %s\n", m.service, m.Target())
		} else {
			fmt.Fprintf(c.Stdout, "%s: %s verified in %s\n",
				m.service, describeTotals(m.Restore.Totals), m.Target())
		}
		if m.Retired() != "" {
			retired = append(retired, m.Retired())
		}
	}
	setting := "the URL of the new store"
	if target == fileStore {
		setting = fileStore
	}
	fmt.Fprintf(c.Stdout, "\nNext, set STORE to %s, keep DATA_DIR=%s and all other settings, and start %s.\n",
		setting, p.dir, c.Service)
	if len(retired) == 0 {
		return
	}
	old := "the old data"
	if p.isShared {
		old = "the data in the old store, and these local files"
	}
	fmt.Fprintf(c.Stdout, "Once it works and you have a new backup, delete %s:\n", old)
	for _, dir := range retired {
		fmt.Fprintln(c.Stdout, "  "+dir)
	}
}

func describeTotals(t store.Totals) string {
	details := fmt.Sprintf("%s, %s", Count(t.Slots, "slot"), units.Count(t.Bytes, "byte"))
	if t.Resumed > 0 {
		details += fmt.Sprintf("; %s from an earlier attempt", Count(t.Resumed, "slot"))
	}
	return fmt.Sprintf("%s (%s)", Count(t.Records, "record"), details)
}

func printWarnings(w io.Writer, warnings []string) {
	for _, warning := range warnings {
		fmt.Fprintln(w, "warning:", warning)
	}
}
