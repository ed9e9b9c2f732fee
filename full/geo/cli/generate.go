package cli

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os/signal"
	"syscall"

	"dongne/full/geo/demo"
	"dongne/full/internal/samplecountry"
	"dongne/full/internal/terminal"
)

// generate writes a synthetic country to standard output. It does not fail if the reader closes the
// pipe early, as head(1) does.
func generate(_ context.Context, c *terminal.Command, args []string) (int, error) {
	flags := flag.NewFlagSet("generate", flag.ContinueOnError)
	var o demo.Options
	flags.Uint64Var(&o.Seed, "seed", 1, "random `seed`; each seed generates a different country")
	flags.IntVar(&o.Regions, "regions", samplecountry.DefaultRegions, "`number` of neighborhoods")
	flags.IntVar(&o.Buildings, "buildings", 200_000, "`number` of buildings")
	flags.BoolVar(&o.Faults, "faults", false, "add the defects that are common in real data")
	rest, err := c.Parse(flags, args)
	if err != nil {
		return terminal.ExitFailed, err
	}
	if len(rest) > 0 {
		return terminal.ExitFailed, fmt.Errorf("unexpected argument %q: generate accepts only flags", rest[0])
	}
	signal.Ignore(syscall.SIGPIPE) // so that a closed pipe returns EPIPE instead of killing the process
	if err := demo.Write(c.Stdout, o); !errors.Is(err, syscall.EPIPE) {
		return terminal.ExitOK, err
	}
	return terminal.ExitOK, nil
}
