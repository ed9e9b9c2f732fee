// Pay benchmarks the pay service against PostgreSQL, and prints the ratios. The systems take turns
// within one run. It has these parts, which -only selects:
//
//   - transfers: 1, 16 and 64 HTTP clients that each wait until their transfer is on disk, compared
//     with the disk's fdatasync rate. The transfers either use random accounts out of 1,000, or all
//     involve one hot account.
//   - batch: 64 clients that post batches, for the systems that support them.
//   - storm: 64 clients that repeat completed requests. The benchmark verifies that these write
//     nothing.
//
// The systems that pay is compared with are called peers. They are PostgreSQL with a stored
// procedure call per transfer, and PostgreSQL with up to 64 transfers per commit. Each peer runs
// behind the same small HTTP server, responds only after a transfer is durable, and gets settings
// that favor it. After a system is measured, its ledger must contain exactly the acknowledged
// transfers.
//
// The pay service is measured on files, on PostgreSQL and on etcd. Every system that uses PostgreSQL
// gets a new server with the same version and settings, and connects to it over TCP.
//
// The systems that need Debian's postgresql-15 or etcd-server are skipped if that package is not
// installed. The servers run as child processes on loopback, with empty data directories.
//
// With -memory, the benchmark measures only dongne. It reports the memory use, the time until pay
// is ready after kill -9, and the speed of transfers and of account statements. It measures these
// twice: after a tenth of the transfers that the flag -transfers specifies, and after all of them.
// The flag -limit runs pay in a memory cgroup.
//
// To run it, use "go run ./pay" in the bench directory. It stops when -budget runs out, and lists
// the measurements that it had no time for. The exit code is nonzero if anything fails.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"dongne/full/bench/proc"
	"dongne/full/bench/report"
)

// options are the flags.
type options struct {
	report.Options
	warmupSeconds float64
	accounts      int
	clientCounts  []int // for the transfers part; the storm part uses the largest count
	batchClients  int   // clients that post batches
	batchSizes    []int
	systems       string
	seed          uint64
	memory        bool
	transfers     int
	limitMiB      int64
	quietPeriod   time.Duration // a server counts as idle once its state is unchanged for this long
}

// wantsSystem reports whether name contains one of the words in -systems.
func (o options) wantsSystem(name string) bool {
	return slices.ContainsFunc(strings.Split(o.systems, ","), func(word string) bool {
		return strings.Contains(name, word)
	})
}

const (
	defaultAccounts = 1000
	memoryAccounts  = 100_000
)

func main() {
	proc.RunIfChild(peerEnv, runPeer)
	o := options{
		clientCounts: []int{maxClients, 16, 1},
		batchClients: maxClients,
		quietPeriod:  defaultQuietPeriod,
	}
	o.Register(1, "transfers", "batch", "storm")
	flag.Float64Var(&o.warmupSeconds, "warm", 1,
		"duration of the warm-up before a system's first measurement, in seconds")
	flag.IntVar(&o.accounts, "accounts", 0,
		fmt.Sprintf("number of accounts; if 0, %d, or %d with -memory", defaultAccounts, memoryAccounts))
	items := flag.Int("items", 100, "number of transfers per batch")
	flag.StringVar(&o.systems, "systems", "",
		"measure only systems whose name contains one of these comma-separated words, "+
			"such as PostgreSQL,file; if unset, all are measured")
	flag.Uint64Var(&o.seed, "seed", 0, "random seed for the transfers; if 0, one is chosen")
	flag.BoolVar(&o.memory, "memory", false,
		"measure dongne's memory use and recovery time instead of throughput")
	flag.IntVar(&o.transfers, "transfers", 1_000_000,
		"with -memory, the number of transfers in the larger ledger; the smaller one has a tenth")
	flag.Int64Var(&o.limitMiB, "limit", 0,
		"with -memory, run pay in a cgroup with this memory limit in MiB; if 0, there is no limit")
	flag.Parse()
	o.batchSizes = []int{*items}
	if o.accounts == 0 {
		o.accounts = defaultAccounts
		if o.memory {
			o.accounts = memoryAccounts
		}
	}
	if o.seed == 0 {
		o.seed = rand.Uint64()
	}
	report.Main("pay", o.Options, o.run)
}

// run runs the selected parts and prints the results. If a system fails, its row shows the error,
// and run also returns it.
func (o options) run(ctx context.Context, r *report.Report) error {
	if slices.Min(o.batchSizes) < 1 || o.accounts < 2 {
		return errors.New("-items must be at least 1, and -accounts at least 2")
	}
	fmt.Fprintf(r.Out, "seed %d\n\n", o.seed)
	r.Step("building pay")
	program, err := proc.Build(ctx, r.Dir, "dongne/full/pay")
	if err != nil {
		return err
	}
	if o.memory {
		return measureMemory(ctx, program, o, r)
	}
	all := slices.DeleteFunc(findSystems(program), func(sys system) bool { return !o.wantsSystem(sys.name) })
	if len(all) == 0 {
		return fmt.Errorf(
			"-systems: %q matches no system; use a word such as ours, PostgreSQL or etcd",
			o.systems)
	}
	return measure(ctx, o, all, r)
}

// measure measures all systems in turn, in each round. A cell (one workload with one number of
// clients) that was skipped for lack of time in the first round is also skipped in later rounds.
func measure(ctx context.Context, o options, all []system, r *report.Report) error {
	b := benchmark{Report: r, options: o}
	cells, hasRun := make([][]cell, len(all)), make([]bool, len(all))
	var rows []report.Row
	for i, sys := range all {
		rows = append(rows, report.Row{Name: sys.name, SkipReason: sys.skipReason})
		cells[i] = cellsOf(sys, o)
	}
	measureRow := func(ctx context.Context, i int, dir string) (report.Figures, error) {
		if err := b.disk.Measure(ctx, dir, o.Duration()/2); err != nil {
			return nil, err
		}
		o.seed++
		figures, measuredCells, err := measureSystem(ctx, all[i], dir, cells[i], o)
		if err != nil {
			return nil, err
		}
		skipped := cells[i][measuredCells:]
		// If a later round cannot measure all cells of the first round, that later round is
		// discarded.
		if measuredCells == 0 || hasRun[i] && len(skipped) > 0 {
			return nil, report.ErrNoTime
		}
		for _, c := range skipped {
			r.NoteSkipped("%s: %s, %d clients", all[i].name, c.part, c.clients)
		}
		cells[i] = cells[i][:measuredCells]
		hasRun[i] = true
		return figures, nil
	}
	b.results = r.Compare(ctx, o.Rounds, rows, measureRow)
	b.print(cells)
	return r.Finish()
}

// A cell is one measurement of a system, and one cell of the result table. It combines a workload
// (part) with a number of clients.
type cell struct {
	part    string
	clients int
}

// figure returns the name of one of the cell's figures, which is unique within a system.
func (c cell) figure(name string) string {
	return fmt.Sprintf("%s, %d clients: %s", c.part, c.clients, name)
}

// The values of cell.part.
const (
	hotPart     = "hot"
	uniformPart = "uniform"
	batchPart   = "batches of " // followed by the batch size
	stormPart   = "storm"
)

const (
	batchDrainFactor = 5 // the last batches can take up to 5 × -seconds to finish
	// defaultQuietPeriod is longer than the interval at which pay checks whether to save a
	// snapshot, so any background write happens within one quiet period.
	defaultQuietPeriod = 7 * time.Second
)

// measureSystem starts a system, warms it up, and measures the cells in order until time runs
// short. It returns the figures and the number of measured cells. It fails unless the system's
// ledger then holds exactly the acknowledged transfers.
func measureSystem(ctx context.Context, sys system, dir string, cells []cell,
	o options) (figures report.Figures, measuredCells int, err error) {
	s, err := sys.start(ctx, config{Dir: dir, Accounts: o.accounts, Opening: defaultOpeningBalance})
	if err != nil {
		return nil, 0, err
	}
	defer s.Stop()
	start := time.Now()
	before, err := s.readLedger(ctx)
	if err != nil {
		return nil, 0, err
	}
	readLedgerTime := time.Since(start)
	warmup := time.Duration(o.warmupSeconds * float64(time.Second))
	d := driver{
		server:   s,
		tally:    newTally(o.accounts),
		clients:  maxClients,
		seed:     o.seed,
		duration: warmup,
	}
	if _, err := d.measureTransfers(ctx, d.newOrderSources(randomAccounts)); err != nil {
		return nil, 0, fmt.Errorf("warm-up: %w", err)
	}
	figures = report.Figures{}
	longest := 2 * o.Duration() // the longest time that a cell has taken, without its extraTime
	for i, c := range cells {
		start := time.Now()
		// Stop unless the remaining time is twice what this cell and the final ledger check need.
		if report.TimeLeft(ctx) < 2*(longest+readLedgerTime+c.extraTime(o)) {
			break
		}
		d.clients = c.clients
		d.seed = o.seed ^ (uint64(i+1) << 32) // new idempotency keys for each cell
		d.duration = o.Duration()
		got, err := d.measure(ctx, c.part, o.quietPeriod)
		if err != nil {
			return nil, 0, fmt.Errorf("%s, %d clients: %w", c.part, c.clients, err)
		}
		figures.Add(c.figure(""), got)
		measuredCells++
		longest = max(longest, time.Since(start)-c.extraTime(o))
	}
	after, err := s.readLedger(ctx)
	if err != nil {
		return nil, 0, err
	}
	return figures, measuredCells, d.tally.check(before, after)
}

// extraTime returns how much longer this cell can take than a cell of single transfers. A storm
// first waits for the server to become idle, and a batch cell waits for every client's last batch.
func (c cell) extraTime(o options) time.Duration {
	switch c.part {
	case stormPart:
		return o.quietPeriod
	case hotPart, uniformPart:
		return 0
	}
	return batchDrainFactor * o.Duration()
}

// cellsOf returns the cells to measure for a system, in order.
func cellsOf(sys system, o options) []cell {
	var cells []cell
	if o.Wants("transfers") {
		for _, n := range o.clientCounts {
			cells = append(cells, cell{uniformPart, n}, cell{hotPart, n})
		}
	}
	if o.Wants("batch") && sys.supportsBatches {
		for _, items := range o.batchSizes {
			cells = append(cells, cell{fmt.Sprint(batchPart, items), o.batchClients})
		}
	}
	if o.Wants("storm") && sys.runsStorm {
		cells = append(cells, cell{stormPart, slices.Max(o.clientCounts)})
	}
	return cells
}
