package cli

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os/signal"
	"syscall"

	"dongne/full/internal/terminal"
	"dongne/full/search/api"
	"dongne/full/search/demo"
	"dongne/full/search/shard"
)

const maxRegions = 20_000 // the server's limit

// generate writes sample data from package demo. It stops without an error if its output is a pipe
// that the reading process closes.
func generate(ctx context.Context, c *terminal.Command, args []string) (int, error) {
	flags := flag.NewFlagSet("generate", flag.ContinueOnError)
	listingCount := flags.Int("n", 200_000, "`number` of listings to generate; 0 means no limit")
	seed := flags.Uint64("seed", 1, "random `seed`; the same seed generates the same data")
	regionCount := flags.Int("regions", demo.DefaultRegions, "`number` of regions in the sample country")
	kind := flags.String("what", "listings", "`kind` of data to generate: listings or regions")
	rest, err := c.Parse(flags, args)
	switch {
	case err != nil:
		return terminal.ExitFailed, err
	case len(rest) > 0:
		return terminal.ExitFailed, fmt.Errorf("unexpected argument %q: generate accepts only flags", rest[0])
	case *listingCount < 0:
		return terminal.ExitFailed, fmt.Errorf("-n must not be negative, got %d", *listingCount)
	case *regionCount < 1 || *regionCount > maxRegions:
		return terminal.ExitFailed, fmt.Errorf("-regions must be between 1 and %d, got %d",
			maxRegions, *regionCount)
	case *kind != "listings" && *kind != "regions":
		return terminal.ExitFailed, fmt.Errorf("-what must be listings or regions, got %q", *kind)
	}
	signal.Ignore(syscall.SIGPIPE) // a closed pipe then makes the write fail with EPIPE
	out := bufio.NewWriterSize(c.Stdout, 1<<16)
	regions, encoder := demo.Regions(*seed, *regionCount), json.NewEncoder(out)
	encoder.SetEscapeHTML(false)
	if *kind == "regions" {
		err = encoder.Encode(map[string][]shard.Region{"items": regions})
	} else {
		next := demo.Listings(*seed, regions)
		for i := 0; (i < *listingCount || *listingCount == 0) && err == nil && ctx.Err() == nil; i++ {
			d := next()
			err = encoder.Encode(api.DocumentOf(&d))
		}
	}
	if err = errors.Join(err, out.Flush()); errors.Is(err, syscall.EPIPE) {
		return terminal.ExitOK, nil
	}
	return terminal.ExitOK, errors.Join(err, ctx.Err())
}
