package report

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"
)

const (
	defaultBudget = 4 * time.Minute
	// cleanupTime is the extra time after the budget for stopping servers, deleting files and
	// printing.
	cleanupTime = 30 * time.Second
)

// Options are the flags that all benchmarks have.
type Options struct {
	Budget  time.Duration
	Seconds float64 // duration of each measurement
	Rounds  int     // maximum number of rounds
	Only    string  // comma-separated parts to run; empty means all

	parts []string
}

// Register defines the common flags, with defaultSeconds as the default of -seconds. It defines the
// flag -only if the benchmark has parts to choose from.
func (o *Options) Register(defaultSeconds float64, parts ...string) {
	o.parts = parts
	flag.DurationVar(&o.Budget, "budget", defaultBudget,
		"time limit for the entire run, divided among the measurements")
	flag.Float64Var(&o.Seconds, "seconds", defaultSeconds, "duration of each measurement, in seconds")
	flag.IntVar(&o.Rounds, "rounds", 3, "how many times to measure each system; fewer if the budget runs out")
	if len(parts) > 0 {
		flag.StringVar(&o.Only, "only", "",
			"comma-separated parts to run, out of "+strings.Join(parts, ",")+"; if unset, all parts run")
	}
}

// Duration returns the length of one measurement.
func (o Options) Duration() time.Duration { return time.Duration(o.Seconds * float64(time.Second)) }

// Title formats the title of a table, and adds how long each measurement took.
func (o Options) Title(format string, args ...any) string {
	return fmt.Sprintf(format+"; %v s per measurement, (min..max) in parentheses", append(args, o.Seconds)...)
}

// Wants reports whether a part is to be measured.
func (o Options) Wants(part string) bool {
	return o.Only == "" || slices.Contains(strings.Split(o.Only, ","), part)
}

// validate rejects nonpositive values and unknown parts.
func (o Options) validate() error {
	if o.Budget <= 0 || o.Seconds <= 0 || o.Rounds < 1 {
		return errors.New("-budget, -seconds and -rounds must be greater than 0")
	}
	for name := range strings.SplitSeq(o.Only, ",") {
		if o.Only != "" && !slices.Contains(o.parts, name) {
			return fmt.Errorf("-only: unknown part %q; available: %s", name, strings.Join(o.parts, ", "))
		}
	}
	return nil
}

// Main runs a benchmark and exits the process. Call it after parsing the flags. It exits at most
// cleanupTime after the budget has run out, even if run hangs. The exit code is nonzero if anything
// failed. All temporary files go into one directory, which Main deletes.
func Main(name string, o Options, run func(context.Context, *Report) error) {
	exit := func(code int, err error) {
		if err != nil {
			fmt.Fprintf(os.Stderr, "%s: %v\n", name, err)
		}
		os.Exit(code)
	}
	if err := o.validate(); err != nil {
		exit(2, err)
	}
	dir, err := createTempDir()
	if err != nil {
		exit(1, err)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	err = runWithBudget(ctx, o.Budget, run, func() {
		os.RemoveAll(dir)
		// The kernel stops the child processes when this process exits.
		exit(1, errors.New("the benchmark did not stop in time and was aborted"))
	})
	os.RemoveAll(dir)
	if err != nil {
		exit(1, err)
	}
	exit(0, nil)
}

// createTempDir creates a directory and sets TMPDIR to it, for this process and its children. Other
// users may traverse the directory, so that a server that runs as another user can reach its own
// subdirectory.
func createTempDir() (string, error) {
	dir, err := os.MkdirTemp("", "dongne-bench-")
	if err != nil {
		return "", err
	}
	return dir, errors.Join(os.Chmod(dir, 0o711), os.Setenv("TMPDIR", dir))
}

// runWithBudget calls run with a context that ends when the budget has run out or ctx is canceled.
// If run has not returned within cleanupTime after that, runWithBudget calls giveUp.
func runWithBudget(
	ctx context.Context, budget time.Duration, run func(context.Context, *Report) error, giveUp func(),
) error {
	budgetCtx, cancel := context.WithTimeout(ctx, budget)
	defer cancel()
	returned := make(chan struct{})
	defer close(returned)
	context.AfterFunc(budgetCtx, func() {
		select {
		case <-returned:
		case <-time.After(cleanupTime):
			giveUp()
		}
	})
	r := &Report{Out: os.Stdout, Log: os.Stderr, Dir: os.TempDir()}
	r.Step("starting; the run takes at most %v", budget+cleanupTime)
	err := run(budgetCtx, r)
	if ctx.Err() != nil {
		return errors.Join(err, errors.New("interrupted"))
	}
	if err != nil && r.Failed == nil && budgetCtx.Err() != nil {
		return fmt.Errorf("nothing was measured within %v (increase -budget): %w", budget, err)
	}
	return err
}
