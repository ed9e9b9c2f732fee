package cli

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"dongne/full/maelstrom/check"
	"dongne/full/maelstrom/explain"
	"dongne/full/maelstrom/history"
	"dongne/full/maelstrom/interpreter"
	"dongne/full/maelstrom/report"
)

// conclusionLines returns the lines that conclude a run: its summary, its verdict and the reasons
// for the verdict. dir is the directory of the run's report.
func conclusionLines(dir string, run *history.Run, results check.Results, causes []explain.Cause) []string {
	lines := append([]string{""}, summarize(run, results)...)
	lines = append(lines, "", "  "+describeVerdict(results))
	lines = append(lines, describeCauses(causes)...)
	for _, reason := range results.Reasons {
		lines = append(lines, "  - "+reason)
	}
	for _, note := range results.Notes() {
		lines = append(lines, fmt.Sprintf("  Note: %v", note))
	}
	if results.Strict != check.True {
		lines = append(lines, report.Evidence(dir, run)...)
	}
	if sentence := report.OtherVerdict(run, results); sentence != "" {
		lines = append(lines, "  "+sentence)
	}
	return lines
}

// describeCauses returns the lines that explain why the nodes lost data, and how to fix the nodes.
func describeCauses(causes []explain.Cause) (lines []string) {
	for _, c := range causes {
		lines = append(lines, "  Why: "+c.Text)
		if c.More != "" {
			lines = append(lines, "       "+c.More)
		}
		lines = append(lines, "       To do: "+c.Advice)
	}
	return lines
}

// describeFault returns the progress line for the start or the end of a fault.
func describeFault(f *interpreter.Fault, nodes []string) string {
	if !f.Begin {
		return f.F
	}
	return f.F + ": " + report.Describe(f.Kind, f.Value, nodes)
}

func describeVerdict(r check.Results) string {
	switch {
	case r.Valid == check.Unknown && r.Vacuous != "":
		return "VACUOUS: " + r.Vacuous
	case r.Valid == check.True:
		return "VALID"
	case r.Valid == check.False:
		return "INVALID"
	}
	return "UNKNOWN"
}

// printFooter prints the last lines of a run: the verdict in the words of upstream Maelstrom, the
// headline figures, the report's path and the replay command. It returns the exit code.
func printFooter(console *console, run *history.Run, results check.Results, replay string) int {
	headline, code := "Analysis invalid! (ﾉಥ益ಥ）ﾉ ┻━┻", exitInvalid
	switch results.Valid {
	case check.True:
		headline, code = "Everything looks good! ヽ(‘ー`)ノ", exitValid
	case check.Unknown:
		headline, code = "Errors occurred during analysis, but no anomalies found. ಠ~ಠ", exitUnknown
	}
	var figures []string
	for _, f := range report.Headline(run, results) {
		figures = append(figures, f.Name+": "+f.Value)
	}
	page := filepath.Join(console.dir, "index.html")
	for _, line := range []string{
		"", headline, strings.Join(figures, "; "), "Report: " + page, "Again: " + replay,
	} {
		console.println(line)
	}
	return code
}

// finishRun writes the report of a checked run, prints its conclusion and returns the exit code.
func (o *options) finishRun(console *console, run *history.Run, results check.Results) (int, error) {
	// Upstream Maelstrom gives no verdict on a run in which a node has exited. With --compat, such
	// a run is therefore reported as aborted.
	if o.Compat && slices.ContainsFunc(run.Findings, history.Finding.Fatal) {
		return 0, report.WriteAborted(console.dir, run, errors.New(results.Reasons[0]))
	}
	return reportRun(console, run, results, o.replayCommand(run.Simulated))
}

// reportRun writes the report of a checked run, prints its conclusion and returns the exit code.
// It reports the verdict even if a node has exited, whereas finishRun aborts such a run under
// --compat.
func reportRun(console *console, run *history.Run, results check.Results, replay string) (int, error) {
	causes := explain.Causes(run, results)
	reportOptions := report.Options{Replay: replay, Causes: causes}
	if err := report.Write(console.dir, run, results, reportOptions); err != nil {
		return 0, err
	}
	for _, line := range conclusionLines(console.dir, run, results, causes) {
		console.println(line)
	}
	return printFooter(console, run, results, replay), nil
}
