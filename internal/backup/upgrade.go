package backup

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"slices"

	"dongne/internal/sharedlog/store"
	"dongne/internal/terminal"
)

// confirmUpgrade implements confirm-upgrade, which lets the program's services use their newest
// storage format. The command is in this package because it finds the data in the same way as a
// backup.
func confirmUpgrade(ctx context.Context, p dataLocation, c *terminal.Command, args []string) error {
	args, err := c.Parse(flag.NewFlagSet(store.ConfirmCommand, flag.ContinueOnError), args)
	if err != nil {
		return err
	}
	if len(args) > 0 {
		return fmt.Errorf("unexpected argument %q; this command uses only STORE and DATA_DIR", args[0])
	}
	var errs []error
	candidates, found := 0, 0
	formats := store.NewestFormats()
	for _, service := range p.services {
		if formats[service] == 0 && p.service == "" {
			fmt.Fprintf(c.Stdout, "%s: skipped, because it has only one format\n", service)
		}
	}
	for _, service := range slices.Sorted(maps.Keys(formats)) {
		if !slices.Contains(p.services, service) {
			if p.service == "" {
				fmt.Fprintf(c.Stdout, "%s: skipped, because it is not part of this program; "+
					"if you run it, use its own confirm-upgrade\n", service)
			}
			continue
		}
		candidates++
		changed, err := p.confirmFormat(ctx, service)
		if errors.Is(err, store.ErrNoData) {
			fmt.Fprintf(c.Stdout, "%s: skipped, because it has no data here\n", service)
			continue
		}
		found++
		switch {
		case err != nil && service == p.service: // the caller already prints this service's name
			return err
		case err != nil:
			errs = append(errs, fmt.Errorf("%s: %w", service, err))
		case changed:
			fmt.Fprintf(c.Stdout, "%s: confirmed format %d; stop any older process that is still running, "+
				"because it can crash on new entries\n", service, formats[service])
		default:
			fmt.Fprintf(c.Stdout, "%s: nothing to confirm\n", service)
		}
	}
	if candidates == 0 {
		fmt.Fprintln(c.Stdout, "nothing to confirm")
	} else if found == 0 {
		return errors.New("found no data; set STORE and DATA_DIR to the values that the services run with")
	}
	return errors.Join(errs...)
}

func (p dataLocation) confirmFormat(ctx context.Context, service string) (changed bool, err error) {
	s, err := store.Open(p.storeURL, p.dirOf(service), service)
	if err != nil {
		return false, err
	}
	return s.ConfirmFormat(ctx)
}
