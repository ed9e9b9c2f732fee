package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"path/filepath"
	"time"

	"dongne/bench/load"
	"dongne/bench/proc"
	"dongne/bench/report"
	"dongne/internal/wait"
)

const (
	memoryClients = 16
	memoryItems   = 1000 // of a batch
	settleSteps   = 30   // at most
	settleShare   = 0.1  // of the remaining time, at most
	sampleEvery   = 50 * time.Millisecond
	kills         = 3   // after each of which the time until ready is measured
	busyAccounts  = 100 // whose statements are read again and again
	mebibyte      = 1 << 20
)

// measureMemory measures how pay's memory, startup time and speed change with the size of its history.
func measureMemory(ctx context.Context, program string, o options, r *report.Report) error {
	if o.transfers < 10 {
		return errors.New("-transfers must be at least 10")
	}
	h := holder{Report: r, options: o, program: program}
	if o.recovered > 0 {
		r.Part("start", 1, h.measureStarts)
	}
	r.Part("memory", 3, h.measureGrowth)
	return r.Run(ctx, report.Options{})
}

// holder runs a pay executable on a directory that outlives its process. Each part works on a copy
// of it.
type holder struct {
	*report.Report
	options
	program string
	cgroup  *proc.Cgroup // nil if there is no memory limit

	pay       *server
	dir, etcd string
	t         *tally
}

// open starts pay in a new directory, and opens accounts that need no opening balance.
func (h *holder) open(ctx context.Context, name string, accounts int) error {
	h.dir, h.t = filepath.Join(h.Dir, name), newTally(accounts)
	if _, err := h.start(ctx); err != nil {
		return err
	}
	h.Step("%s: creating %s accounts", name, report.FormatCount(accounts+1))
	const fields = `,"overdraft":true`
	return h.pay.StopOnError(createAccounts(ctx, h.pay.Addr, accounts, fields, fields))
}

// stop ends the pay that was started last.
func (h *holder) stop() { h.pay.Stop() }

// start starts pay and returns how long it took until it was ready.
func (h *holder) start(ctx context.Context) (time.Duration, error) {
	began := time.Now()
	pay, err := startPay(ctx, h.cgroup.Command(h.program), h.dir, h.etcd)
	if err == nil {
		h.pay = pay
	}
	return time.Since(began), err
}

// newSources returns orders with a memo, a reference and a key that has not been used before.
func (h *holder) newSources(clients int) []*orders {
	h.seed++
	var sources []*orders
	for client := range clients {
		source := newOrders(h.seed, client, len(h.t.moved)-1, false)
		source.described = true
		sources = append(sources, source)
	}
	return sources
}

// transfer makes that many transfers in batches.
func (h *holder) transfer(ctx context.Context, transfers int) error {
	batches := (transfers + memoryItems - 1) / memoryItems
	sources := h.newSources(memoryClients)
	return load.RunClients(ctx, h.pay.Addr, memoryClients, func(conn *load.HTTP, client int) error {
		var poster batcher
		for b := client; b < batches; b += memoryClients {
			items := min(memoryItems, transfers-b*memoryItems)
			if err := poster.postNext(conn, sources[client], items, h.t); err != nil {
				return err
			}
		}
		return nil
	})
}

// check fails unless the books hold what was acknowledged. All may be below zero here.
func (h *holder) check(ctx context.Context) error {
	kept, err := h.pay.books(ctx)
	if err != nil {
		return err
	}
	return h.t.checkMoves(books{}, kept)
}

// settle waits until the memory of the idle process has stopped changing, and returns its RssAnon.
func (h *holder) settle(ctx context.Context) (float64, error) {
	if _, err := h.pay.StableMemory(ctx, h.calm/7, settleSteps, settleShare); err != nil {
		return 0, err
	}
	return h.pay.AnonymousMemory()
}

// The figures of a ledger of one size.
const (
	loadRate     = "loaded per second"
	loadPerCPU   = "per CPU second"
	peakMemory   = "peak RssAnon, MiB"
	idleMemory   = "idle RssAnon, MiB"
	diskUse      = "files, MiB"
	readySeconds = "ready after kill -9, s"
)

// measureGrowth measures this version at a tenth of the transfers and at all of them. It measures the
// baseline at a tenth and without a memory limit, because it may need memory for every transfer.
func (h holder) measureGrowth(ctx context.Context) error {
	small := h.transfers / 10
	var baseline *holder
	var sizes, speeds []report.Row
	if h.baseline != "" {
		baseline = &holder{Report: h.Report, options: h.options, program: h.baseline}
		if err := baseline.open(ctx, "baseline", h.accounts); err != nil {
			return err
		}
		defer baseline.stop()
		row, err := baseline.grow(ctx, "baseline", small)
		if err != nil {
			return err
		}
		sizes = append(sizes, row)
	}

	if h.limitMiB > 0 {
		var err error
		h.cgroup, err = proc.NewCgroup(h.limitMiB * mebibyte)
		if err != nil {
			fmt.Fprintf(h.Out, "running WITHOUT a memory limit: %v\n\n", err)
		}
		defer h.cgroup.Remove()
	}
	if err := h.open(ctx, "current", h.accounts); err != nil {
		return err
	}
	defer h.stop()
	for _, transfers := range []int{small, h.transfers} {
		row, err := h.grow(ctx, "current", transfers)
		if err != nil {
			return errors.Join(err, h.checkLimit())
		}
		sizes = append(sizes, row)
		rows, err := h.compareSpeed(ctx, row.Name, baseline)
		if err != nil {
			return errors.Join(err, h.checkLimit())
		}
		speeds = append(speeds, rows...)
	}
	if err := errors.Join(h.checkLimit(), h.check(ctx)); err != nil {
		return err
	}
	h.printGrowth(sizes, speeds)
	return nil
}

// checkLimit fails if pay was killed for exceeding its memory limit.
func (h *holder) checkLimit() error {
	killed, err := h.cgroup.Kills()
	if killed > 0 {
		return fmt.Errorf("pay exceeded its memory limit of %d MiB and was killed", h.limitMiB)
	}
	return err
}

// grow adds transfers until the ledger has at least the given number, and measures the process's
// memory and its restarts.
func (h *holder) grow(ctx context.Context, name string, transfers int) (report.Row, error) {
	row := report.Row{Name: fmt.Sprintf("%s, %s transfers", name, report.FormatCount(transfers))}
	h.Step("%s: loading", row.Name)
	missing := max(memoryItems, transfers-int(h.t.acked.Load()))
	began := time.Now()
	var peak float64
	cpuSeconds, err := proc.CPUSecondsDuring(h.pay.CPU, func() (err error) {
		peak, err = h.peakDuring(ctx, func() error { return h.transfer(ctx, missing) })
		return err
	})
	if err != nil {
		return row, err
	}
	rate := float64(missing) / time.Since(began).Seconds()
	if err := wait.Sleep(ctx, h.calm); err != nil { // the baseline may save a snapshot
		return row, err
	}
	idle, err := h.settle(ctx)
	if err != nil {
		return row, err
	}
	disk, err := proc.DiskBytes(h.dir)
	if err != nil {
		return row, err
	}
	h.Step("%s: restarting after kill -9", row.Name)
	for range kills {
		h.pay.Kill()
		took, err := h.start(ctx)
		if err != nil {
			return row, err
		}
		row.Rounds = append(row.Rounds, report.Figures{
			loadRate:     rate,
			loadPerCPU:   float64(missing) / max(cpuSeconds, 0.01), // the kernel counts in steps of 10 ms
			peakMemory:   peak / mebibyte,
			idleMemory:   idle / mebibyte,
			diskUse:      disk / mebibyte,
			readySeconds: took.Seconds(),
		})
	}
	return row, h.check(ctx)
}

// peakDuring returns the largest RssAnon that it sees while f runs.
func (h *holder) peakDuring(ctx context.Context, f func() error) (float64, error) {
	var peak float64
	sample := func(context.Context) {
		bytes, _ := h.pay.AnonymousMemory() // if the process has died, f fails
		peak = max(peak, bytes)
	}
	sampling, stop := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		wait.Every(sampling, sampleEvery, sample)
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
	measure func(h *holder, ctx context.Context) (report.Figures, error)
}

var workloads = []workload{
	{"transfers", (*holder).measureTransfers},
	{"pages of any account", func(h *holder, ctx context.Context) (report.Figures, error) {
		return h.measurePages(ctx, h.accounts)
	}},
	{"pages of busy accounts", func(h *holder, ctx context.Context) (report.Figures, error) {
		return h.measurePages(ctx, min(h.accounts, busyAccounts))
	}},
}

// compareSpeed measures the workloads, in turns with the baseline if there is one. It returns the row
// of this version, followed by the baseline's.
func (h *holder) compareSpeed(ctx context.Context, name string, baseline *holder) ([]report.Row, error) {
	h.Step("%s: measuring the speed", name)
	holders, rows := []*holder{h}, report.Rows(name)
	if baseline != nil {
		holders, rows = append(holders, baseline), report.Rows(name, "  baseline, in turns with it")
	}
	for range h.Rounds {
		for i, one := range holders {
			round := report.Figures{}
			for _, w := range workloads {
				figures, err := w.measure(one, ctx)
				if err != nil {
					return nil, fmt.Errorf("%s: %s: %w", rows[i].Name, w.name, err)
				}
				round.Add(w.name+": ", figures)
			}
			rows[i].Rounds = append(rows[i].Rounds, round)
		}
	}
	return rows, nil
}

// driver returns a driver whose CPU profile, if one is wanted, has the given name.
func (h *holder) driver(clients int, name string) driver {
	window := h.pay.ProfiledWindow(h.profile, filepath.Base(h.dir)+"-"+name, h.Duration())
	return driver{server: h.pay, clients: clients, length: h.Duration(), window: window}
}

// measureTransfers measures single transfers between random accounts.
func (h *holder) measureTransfers(ctx context.Context) (report.Figures, error) {
	sources, bodies := h.newSources(clientsMax), make([][256]byte, clientsMax)
	return h.driver(clientsMax, "transfers").drive(ctx, 1, func(conn *load.HTTP, client, _ int) error {
		o := sources[client].next()
		h.t.add(o) // a transfer that is not acknowledged fails the measurement
		return post(conn, o, bodies[client][:])
	})
}

// pageEntries is the size of a statement page. It is what an average account has in the smaller
// ledger, so that the pages of both ledgers are about equally long.
func (h *holder) pageEntries() int { return min(max(1, 2*(h.transfers/10)/h.accounts), 100) }

// measurePages measures the newest statement page of a random account out of the given number.
func (h *holder) measurePages(ctx context.Context, accounts int) (report.Figures, error) {
	query := fmt.Sprintf("/entries?order=newest&limit=%d", h.pageEntries())
	d := h.driver(memoryClients, fmt.Sprint("pages-", accounts))
	return d.drive(ctx, 1, func(conn *load.HTTP, _, _ int) error {
		path := "/accounts/" + accountName(1+rand.IntN(accounts)) + query
		_, err := conn.Expect(http.StatusOK, "GET", path, userHeader, nil)
		return err
	})
}

// printGrowth prints the tables and notes the goals. sizes starts with the baseline, if there is one.
func (h *holder) printGrowth(sizes, speeds []report.Row) {
	limit := "no memory limit"
	if h.cgroup != nil {
		limit = fmt.Sprintf("the current version ran under a memory limit of %d MiB", h.limitMiB)
	}
	h.Table(fmt.Sprintf("%s accounts; every transfer has a memo, a reference and a key; %s",
		report.FormatCount(h.accounts), limit), sizes,
		report.Integer(loadRate), report.Integer(loadPerCPU), report.Integer(peakMemory),
		report.Integer(idleMemory), report.Integer(diskUse), report.Number(readySeconds, "%.2f").WithRange())
	for _, w := range workloads {
		title := fmt.Sprintf("%s; a page has up to %d entries", w.name, h.pageEntries())
		if w.name == workloads[0].name {
			title = fmt.Sprintf("%s, %d clients", w.name, clientsMax)
		}
		h.Table(h.Title("%s", title), speeds,
			report.Integer("per second").Of(w.name+": "+proc.Rate).WithRange(),
			report.Integer("per CPU second").Of(w.name+": "+proc.PerCPU).WithRange())
	}

	goal := func(figure string, of, to report.Row, toName, sign string, want float64) {
		name := fmt.Sprintf("%s; %s ÷ %s", figure, of.Name, toName)
		h.Goal(name, sign, of.Median(figure)/to.Median(figure), want)
	}
	small, large := sizes[len(sizes)-2], sizes[len(sizes)-1]
	goal(peakMemory, large, small, small.Name, "≤", 1.5)
	goal(idleMemory, large, small, small.Name, "≤", 1.5)
	if h.baseline == "" {
		return
	}
	goal(readySeconds, large, sizes[0], sizes[0].Name, "≤", 1)
	for _, row := range []report.Row{small, large} {
		goal(loadRate, row, sizes[0], sizes[0].Name, "≥", 0.85)
	}
	for _, w := range workloads {
		for i := 0; i < len(speeds); i += 2 {
			goal(w.name+": "+proc.Rate, speeds[i], speeds[i+1], "baseline", "≥", 0.85)
		}
	}
}
