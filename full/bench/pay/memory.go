package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"path/filepath"
	"time"

	"dongne/full/bench/load"
	"dongne/full/bench/proc"
	"dongne/full/bench/report"
	"dongne/full/internal/wait"
)

const (
	memoryClients   = 16
	memoryBatchSize = 1000
	settleSteps     = 30  // maximum number of readings while waiting for stable memory use
	settleShare     = 0.1 // maximum fraction of the remaining time for that wait
	sampleInterval  = 50 * time.Millisecond
	restartCount    = 3   // how often pay is killed and its restart is timed
	busyAccounts    = 100 // accounts whose statements are read repeatedly
	mebibyte        = 1 << 20
)

// measureMemory measures how pay's memory, startup time and speed change with the number of
// transfers in its ledger.
func measureMemory(ctx context.Context, program string, o options, r *report.Report) error {
	if o.transfers < 10 {
		return errors.New("-transfers must be at least 10")
	}
	inst := installation{Report: r, options: o, program: program}
	r.Part("memory", 1, inst.measureGrowth)
	return r.Run(ctx, report.Options{})
}

// An installation is a pay executable with a data directory that survives restarts.
type installation struct {
	*report.Report
	options
	program string
	cgroup  *proc.Cgroup // nil if there is no memory limit

	pay   *server
	dir   string
	tally *tally
}

// open starts pay in a new directory and creates the accounts. The accounts allow overdrafts, so
// they need no opening balance.
func (inst *installation) open(ctx context.Context) error {
	inst.dir = filepath.Join(inst.Dir, "memory")
	inst.tally = newTally(inst.accounts)
	if _, err := inst.start(ctx); err != nil {
		return err
	}
	inst.Step("creating %s accounts", report.FormatCount(inst.accounts+1))
	const fields = `,"overdraft":true`
	return inst.pay.StopOnError(createAccounts(ctx, inst.pay.Addr, inst.accounts, fields, fields))
}

// stop stops the most recently started process.
func (inst *installation) stop() { inst.pay.Stop() }

// start starts pay and returns how long it took until it was ready.
func (inst *installation) start(ctx context.Context) (time.Duration, error) {
	start := time.Now()
	pay, err := startPay(ctx, inst.cgroup.Command(inst.program), inst.dir, "")
	if err == nil {
		inst.pay = pay
	}
	return time.Since(start), err
}

// newSources returns order sources whose orders have a memo, a reference and a new idempotency key.
func (inst *installation) newSources(clients int) []*orderSource {
	inst.seed++
	var sources []*orderSource
	for client := range clients {
		source := newOrderSource(inst.seed, client, inst.accounts, randomAccounts)
		source.withDetails = true
		sources = append(sources, source)
	}
	return sources
}

// postTransfers posts the given number of transfers in batches.
func (inst *installation) postTransfers(ctx context.Context, transfers int) error {
	batches := (transfers + memoryBatchSize - 1) / memoryBatchSize
	sources := inst.newSources(memoryClients)
	return load.RunClients(ctx, inst.pay.Addr, memoryClients, func(conn *load.HTTP, client int) error {
		var poster batcher
		for b := client; b < batches; b += memoryClients {
			items := min(memoryBatchSize, transfers-b*memoryBatchSize)
			if err := poster.postNext(conn, sources[client], items, inst.tally); err != nil {
				return err
			}
		}
		return nil
	})
}

// checkLedger fails unless the ledger holds exactly the acknowledged transfers. It allows negative
// balances, because every account here has an overdraft.
func (inst *installation) checkLedger(ctx context.Context) error {
	ledger, err := inst.pay.readLedger(ctx)
	if err != nil {
		return err
	}
	return inst.tally.checkChanges(ledgerState{}, ledger)
}

// idleAnonMemory waits until the memory of the idle process has stopped changing. It returns the
// process's anonymous memory (RssAnon in /proc), in bytes.
func (inst *installation) idleAnonMemory(ctx context.Context) (float64, error) {
	// With the default quiet period, there is one reading per second.
	if _, err := inst.pay.StableMemory(ctx, inst.quietPeriod/7, settleSteps, settleShare); err != nil {
		return 0, err
	}
	return inst.pay.AnonymousMemory()
}

// The names of the figures for a ledger of one size.
const (
	peakMemory   = "peak RssAnon, MiB"
	idleMemory   = "idle RssAnon, MiB"
	diskUse      = "files, MiB"
	readySeconds = "ready after kill -9, s"
)

// measureGrowth measures pay twice: with a tenth of the transfers, and with all of them.
func (inst *installation) measureGrowth(ctx context.Context) error {
	if inst.limitMiB > 0 {
		var err error
		inst.cgroup, err = proc.NewCgroup(inst.limitMiB * mebibyte)
		if err != nil {
			fmt.Fprintf(inst.Out, "running WITHOUT a memory limit: %v\n\n", err)
		}
		defer inst.cgroup.Remove()
	}
	if err := inst.open(ctx); err != nil {
		return err
	}
	defer inst.stop()
	var sizeRows, speedRows []report.Row
	for _, transfers := range []int{inst.transfers / 10, inst.transfers} {
		row, err := inst.grow(ctx, transfers)
		if err != nil {
			return errors.Join(err, inst.checkLimit())
		}
		sizeRows = append(sizeRows, row)
		row, err = inst.measureSpeed(ctx, row.Name)
		if err != nil {
			return errors.Join(err, inst.checkLimit())
		}
		speedRows = append(speedRows, row)
	}
	if err := errors.Join(inst.checkLimit(), inst.checkLedger(ctx)); err != nil {
		return err
	}
	inst.printGrowth(sizeRows, speedRows)
	return nil
}

// checkLimit fails if pay was killed for exceeding its memory limit.
func (inst *installation) checkLimit() error {
	killed, err := inst.cgroup.Kills()
	if killed > 0 {
		return fmt.Errorf("pay exceeded its memory limit of %d MiB and was killed", inst.limitMiB)
	}
	return err
}

// grow adds transfers until the ledger has at least the given number, and measures the process's
// memory and its restarts.
func (inst *installation) grow(ctx context.Context, transfers int) (report.Row, error) {
	row := report.Row{Name: report.FormatCount(transfers) + " transfers"}
	inst.Step("%s: loading", row.Name)
	missing := max(memoryBatchSize, transfers-int(inst.tally.acked.Load()))
	peak, err := inst.peakDuring(ctx, func() error { return inst.postTransfers(ctx, missing) })
	if err != nil {
		return row, err
	}
	// Let background work finish.
	if err := wait.Sleep(ctx, inst.quietPeriod); err != nil {
		return row, err
	}
	idle, err := inst.idleAnonMemory(ctx)
	if err != nil {
		return row, err
	}
	disk, err := proc.DiskBytes(inst.dir)
	if err != nil {
		return row, err
	}
	inst.Step("%s: restarting after kill -9", row.Name)
	for range restartCount {
		inst.pay.Kill()
		elapsed, err := inst.start(ctx)
		if err != nil {
			return row, err
		}
		row.Rounds = append(row.Rounds, report.Figures{
			peakMemory:   peak / mebibyte,
			idleMemory:   idle / mebibyte,
			diskUse:      disk / mebibyte,
			readySeconds: elapsed.Seconds(),
		})
	}
	return row, inst.checkLedger(ctx)
}

// peakDuring samples pay's anonymous memory while f runs, and returns the maximum in bytes.
func (inst *installation) peakDuring(ctx context.Context, f func() error) (float64, error) {
	var peak float64
	sample := func(context.Context) {
		bytes, _ := inst.pay.AnonymousMemory() // if the process has died, f fails
		peak = max(peak, bytes)
	}
	sampling, stop := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		wait.Every(sampling, sampleInterval, sample)
	}()
	err := f()
	stop()
	<-done
	sample(ctx)
	return peak, err
}

// A workload is one kind of request whose speed is compared.
type workload struct {
	name    string
	measure func(inst *installation, ctx context.Context) (report.Figures, error)
}

var workloads = []workload{
	{"transfers", (*installation).measureTransfers},
	{"pages of any account", func(inst *installation, ctx context.Context) (report.Figures, error) {
		return inst.measurePages(ctx, inst.accounts)
	}},
	{"pages of busy accounts", func(inst *installation, ctx context.Context) (report.Figures, error) {
		return inst.measurePages(ctx, min(inst.accounts, busyAccounts))
	}},
}

// measureSpeed measures the workloads, and returns a row with the given name.
func (inst *installation) measureSpeed(ctx context.Context, name string) (report.Row, error) {
	inst.Step("%s: measuring the speed", name)
	row := report.Row{Name: name}
	for range inst.Rounds {
		round := report.Figures{}
		for _, w := range workloads {
			figures, err := w.measure(inst, ctx)
			if err != nil {
				return row, fmt.Errorf("%s: %s: %w", name, w.name, err)
			}
			round.Add(w.name+": ", figures)
		}
		row.Rounds = append(row.Rounds, round)
	}
	return row, nil
}

// newDriver returns a driver for the running pay process.
func (inst *installation) newDriver(clients int) driver {
	return driver{server: inst.pay, tally: inst.tally, clients: clients, duration: inst.Duration()}
}

// measureTransfers measures single transfers between random accounts.
func (inst *installation) measureTransfers(ctx context.Context) (report.Figures, error) {
	return inst.newDriver(maxClients).measureTransfers(ctx, inst.newSources(maxClients))
}

// pageEntries returns how many entries to request per page of an account statement. The number
// equals the average number of entries per account in the smaller ledger, which has a tenth of the
// transfers and two entries per transfer. The pages of both ledgers are then about equally long.
// The result is between 1 and 100.
func (inst *installation) pageEntries() int {
	return min(max(1, 2*(inst.transfers/10)/inst.accounts), 100)
}

// measurePages measures requests for the newest page of an account statement. Each request picks a
// random account with a number from 1 to the given count.
func (inst *installation) measurePages(ctx context.Context, accounts int) (report.Figures, error) {
	query := fmt.Sprintf("/entries?order=newest&limit=%d", inst.pageEntries())
	d := inst.newDriver(memoryClients)
	return d.measureSteps(ctx, 1, func(conn *load.HTTP, _, _ int) error {
		path := "/accounts/" + accountName(1+rand.IntN(accounts)) + query
		_, err := conn.Expect(http.StatusOK, "GET", path, commonHeaders, nil)
		return err
	})
}

// printGrowth prints the tables and records the goals.
func (inst *installation) printGrowth(sizeRows, speedRows []report.Row) {
	limit := "no memory limit"
	if inst.cgroup != nil {
		limit = fmt.Sprintf("pay ran under a memory limit of %d MiB", inst.limitMiB)
	}
	inst.Table(fmt.Sprintf("%s accounts; every transfer has a memo, a reference and a key; %s",
		report.FormatCount(inst.accounts), limit), sizeRows,
		report.Integer(peakMemory),
		report.Integer(idleMemory), report.Integer(diskUse), report.Number(readySeconds, "%.2f").WithRange())
	for _, w := range workloads {
		title := fmt.Sprintf("%s; a page has up to %d entries", w.name, inst.pageEntries())
		if w.name == workloads[0].name {
			title = fmt.Sprintf("%s, %d clients", w.name, maxClients)
		}
		inst.Table(inst.Title("%s", title), speedRows,
			report.Integer("per second").Of(w.name+": "+proc.Rate).WithRange())
	}

	small, large := sizeRows[0], sizeRows[1]
	for _, figure := range []string{peakMemory, idleMemory} {
		name := fmt.Sprintf("%s; %s ÷ %s", figure, large.Name, small.Name)
		inst.Goal(name, "≤", large.Median(figure)/small.Median(figure), 1.5)
	}
}
