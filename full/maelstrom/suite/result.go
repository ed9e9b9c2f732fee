package suite

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"dongne/full/maelstrom/check"
	"dongne/full/maelstrom/explain"
	"dongne/full/maelstrom/history"
	"dongne/full/maelstrom/report"
	"dongne/full/maelstrom/simulate"
)

// A Result collects the results of a check's simulated runs and its real run.
type Result struct {
	Check
	Dir     string // the directory under which detailed reports are written
	Command string // the command line of maelstrom check, without arguments

	simulated  simulation
	processRun *history.Run // nil unless a real run has finished
	problems   []problem
	reports    []report.Link
}

// A problem is a run that did not pass.
type problem struct {
	verdict       check.Verdict
	lines         []string
	replayCommand string // the command that repeats the run
}

// Verdict returns the worst verdict of the check's runs.
func (r *Result) Verdict() check.Verdict {
	verdict := check.True
	for _, p := range r.problems {
		verdict = min(verdict, p.verdict)
	}
	return verdict
}

// Abort records that the check did not finish, so that it cannot pass.
func (r *Result) Abort(reason string) {
	r.problems = append(r.problems, problem{verdict: check.Unknown, lines: strings.Split(reason, "\n")})
}

// A judgedRun is a finished run with its verdict.
type judgedRun struct {
	*history.Run
	results       check.Results
	title         string // such as "Simulated seed 7"
	dir           string // the directory of its report, under Result.Dir
	replayCommand string
	scenario      string // describes the settings of a simulated run
}

// record writes the detailed report of a run, and notes the reasons if the run did not pass.
func (r *Result) record(run judgedRun) error {
	const maxReasons = 3 // the report has all of them
	causes := explain.Causes(run.Run, run.results)
	if run.results.Valid != check.True {
		p := problem{verdict: run.results.Valid, replayCommand: run.replayCommand}
		p.lines = []string{run.title + " did not pass:"}
		for _, reason := range run.results.Reasons[:min(maxReasons, len(run.results.Reasons))] {
			p.lines = append(p.lines, "- "+reason)
		}
		if len(causes) > 0 {
			p.lines = append(p.lines, "Why: "+causes[0].Text)
		}
		if run.scenario != "" {
			p.lines = append(p.lines, "Scenario: "+run.scenario)
		}
		r.problems = append(r.problems, p)
	}
	r.reports = append(r.reports, report.Link{Text: run.title, URL: run.dir + "/index.html"})
	dir := filepath.Join(r.Dir, run.dir)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	return report.Write(dir, run.Run, run.results, report.Options{Replay: run.replayCommand, Causes: causes})
}

// settings returns the settings that the detailed report of a run shows.
func settings(s simulate.Schedule) []history.Setting {
	return []history.Setting{
		{Name: "workload", Value: s.Workload},
		{Name: "nodes", Value: fmt.Sprintf("%d: %s", len(s.Nodes), strings.Join(s.Nodes, " "))},
		{Name: "concurrency", Value: fmt.Sprint(s.Concurrency)},
		{Name: "rate", Value: fmt.Sprintf("%v operations/s", s.Rate)},
		{Name: "time limit", Value: s.TimeLimit.String()},
		{Name: "latency", Value: fmt.Sprintf("%v, %s", s.Latency, s.LatencyDistribution)},
		{Name: "nemesis", Value: strings.Join(s.Kinds, ", ")},
		{Name: "recovery", Value: s.Recovery.String()},
		{Name: "seed", Value: fmt.Sprint(s.Seed)},
		{Name: "program", Value: strings.Join(append([]string{"node", s.Workload}, s.Args...), " ")},
	}
}
