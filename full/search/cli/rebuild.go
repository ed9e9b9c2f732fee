package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"time"

	"dongne/full/internal/serve"
	"dongne/full/search/elastic"
)

const rebuildUsage = `Usage: search rebuild NEW_INDEX

rebuild copies the index in ENGINE into a new index of the current format, in the same cluster.
It blocks writes to the old index, and never deletes it. If it is interrupted, run it again.
`

// RebuildCommand is the serve.Command for "search rebuild".
func RebuildCommand(args []string) (exitCode int, handled bool) {
	if len(args) == 0 || args[0] != "rebuild" {
		return 0, false
	}
	if len(args) != 2 || strings.HasPrefix(args[1], "-") {
		fmt.Fprint(os.Stderr, rebuildUsage)
		return 2, true
	}
	if err := Rebuild(context.Background(), os.Getenv, args[1], os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "search rebuild:", err)
		return 1, true
	}
	return 0, true
}

// Rebuild copies the index in ENGINE into the index named target, and prints its progress.
func Rebuild(ctx context.Context, getenv func(string) string, target string, out io.Writer) error {
	config := elastic.Config{
		Address:  elastic.ReadAddress(getenv),
		Patience: elastic.MaxPatience,
		Client:   &http.Client{Transport: serve.Transport(&http.Transport{})},
	}
	if config.Address == "" {
		return errors.New("set ENGINE to the address of the old index; " +
			"the built-in engine upgrades its indexes automatically")
	}
	lastReport := time.Now()
	result, err := elastic.Rebuild(ctx, config, target, func(listings int64) {
		if time.Since(lastReport) >= 5*time.Second {
			fmt.Fprintf(out, "listings copied so far: %d\n", listings)
			lastReport = time.Now()
		}
	})
	if err != nil {
		return err
	}
	if result.AlreadyDone {
		fmt.Fprintf(out, "The index %s is already a finished copy.\n", target)
	} else {
		fmt.Fprintf(out, "listings copied: %d\noutdated duplicates skipped: %d\n",
			result.Listings, result.Duplicates)
	}
	fmt.Fprintf(out, "Change the index name in ENGINE to %s and start search. "+
		"The old index remains, and is blocked for writes.\n", target)
	return nil
}
