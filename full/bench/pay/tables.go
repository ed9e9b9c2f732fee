package main

import (
	"fmt"
	"slices"

	"dongne/full/bench/proc"
	"dongne/full/bench/report"
)

// The goals are minimums. Unless noted, each is the ratio of dongne's transfer rate to a peer's.
// Most names combine the workload (hot or uniform) and the peer.
const (
	hotProcedureGoal     = 20.0
	hotCombinerGoal      = 0.7
	uniformProcedureGoal = 2.5
	oneClientGoal        = 0.7      // relative to the disk's sync rate
	hotUniformGoal       = 0.9      // dongne's hot rate relative to its uniform rate
	batchGoal            = 2.0      // transfers in batches, relative to PostgreSQL with 64 per commit
	postgresGoal         = 10.0     // dongne on PostgreSQL relative to the stored procedure
	stormGoal            = 30_000.0 // requests per second
)

// A benchmark holds the results of a run and prints them.
type benchmark struct {
	*report.Report
	options
	results report.Results
	disk    proc.DiskRates
}

// print prints the tables and records the goals. cells lists the measured cells of each system.
func (b *benchmark) print(cells [][]cell) {
	if b.Wants("transfers") {
		b.printTable("transfers per second, random accounts", uniformPart, cells)
		b.printTable("transfers per second, hot account", hotPart, cells)
		fmt.Fprintf(b.Out, "%v\n\n", b.disk)
	}
	if b.Wants("batch") {
		for _, items := range b.batchSizes {
			part := fmt.Sprint(batchPart, items)
			b.printTable("transfers per second in "+part, part, cells)
		}
	}
	if b.Wants("storm") {
		b.printTable("repeated requests per second, verified to write nothing", stormPart, cells)
	}
	b.recordGoals()
}

// printTable prints one part for all systems that support it. It shows the rate for each number of
// clients.
func (b *benchmark) printTable(title, part string, cells [][]cell) {
	results := b.results
	results.Rows = nil
	var clients []int
	for i, row := range b.results.Rows {
		countBefore := len(clients)
		for _, c := range cells[i] {
			if c.part == part && row.SkipReason == "" {
				clients = append(clients, c.clients)
			}
		}
		// List a system if it was measured in this part, or to show why it was skipped.
		if row.SkipReason != "" || len(clients) > countBefore {
			results.Rows = append(results.Rows, row)
		}
	}
	if len(clients) == 0 {
		return // every system ran out of time, which Finish reports
	}
	slices.Sort(clients)
	var columns []report.Column
	for _, n := range slices.Compact(clients) {
		columns = append(columns,
			report.Integer(fmt.Sprintf("%d clients", n)).Of(cell{part, n}.figure(proc.Rate)).WithRange())
	}
	results.Table(b.Title("%s", title), columns...)
}

func (b *benchmark) recordGoals() {
	rate := func(name, part string, clients int) float64 {
		return b.results.Median(name, cell{part, clients}.figure(proc.Rate))
	}
	if b.Wants("transfers") {
		ours := rate(dongneFilesName, hotPart, 64)
		b.Goal("hot account, 64 clients ÷ PostgreSQL's procedure", "≥",
			ours/rate(procedureName, hotPart, 64), hotProcedureGoal)
		b.Goal("hot account, 64 clients ÷ PostgreSQL with 64 per commit", "≥",
			ours/rate(combinerName, hotPart, 64), hotCombinerGoal)
		for _, n := range []int{16, 64} {
			ours := rate(dongneFilesName, uniformPart, n)
			b.Goal(fmt.Sprintf("random accounts, %d clients ÷ PostgreSQL's procedure", n), "≥",
				ours/rate(procedureName, uniformPart, n), uniformProcedureGoal)
		}
		b.Goal("one client ÷ the disk's rate", "≥",
			rate(dongneFilesName, uniformPart, 1)/report.Median(b.disk), oneClientGoal)
		b.Goal("hot account ÷ random accounts, 64 clients", "≥", ours/rate(dongneFilesName, uniformPart, 64),
			hotUniformGoal)
		b.Goal("on PostgreSQL: hot account, 64 clients ÷ its procedure", "≥",
			rate(dongnePostgresName, hotPart, 64)/rate(procedureName, hotPart, 64), postgresGoal)
	}
	if b.Wants("batch") {
		part := fmt.Sprint(batchPart, slices.Max(b.batchSizes))
		ours := rate(dongneFilesName, part, b.batchClients)
		if b.Wants("transfers") {
			b.Goal(part+" transfers ÷ single transfers in PostgreSQL with 64 per commit", "≥",
				ours/rate(combinerName, uniformPart, 64), batchGoal)
		}
		b.Goal(part+" transfers ÷ the same batches in PostgreSQL", "≥",
			ours/rate(combinerName, part, b.batchClients), batchGoal)
	}
	if b.Wants("storm") {
		b.Goal("repeated requests per second", "≥", rate(dongneFilesName, stormPart, 64), stormGoal)
	}
}
