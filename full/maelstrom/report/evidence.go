package report

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"dongne/full/maelstrom/history"
	"dongne/full/maelstrom/network"
	"dongne/full/maelstrom/nodelog"
)

const (
	maxExcerpts     = 3   // how many excerpts the terminal shows; the report shows the rest
	maxExcerptChars = 240 // the maximum length of a line in an excerpt
)

// An excerpt is the part of a node's output that helps to explain a failure.
type excerpt struct {
	Node, Title string
	Lines       []string
}

// Evidence returns lines to print in the terminal. They show what nodes printed before they exited,
// stopped responding or violated the protocol. They also give the paths of these nodes' logs, which
// are under dir. Call Evidence for a run whose verdict is not "valid".
func Evidence(dir string, run *history.Run) (lines []string) {
	excerpts := slices.Concat(findingExcerpts(run), timeoutExcerpts(dir, run))
	for _, e := range excerpts[:min(len(excerpts), maxExcerpts)] {
		lines = append(lines, "  "+e.Title+":")
		for _, line := range e.Lines {
			lines = append(lines, "    | "+printable(truncate(line, maxExcerptChars)))
		}
		path := logPath(dir, e.Node)
		if info, err := os.Stat(path); err == nil && info.Size() > 0 {
			lines = append(lines, "    Full log: "+path)
		}
	}
	return lines
}

func logPath(dir, node string) string { return filepath.Join(dir, "node-logs", node+".log") }

// findingExcerpts returns an excerpt for each protocol violation whose finding includes the node's
// last output. Other findings have only the offending line. Such a finding gets an excerpt only if
// it is the first of its kind.
func findingExcerpts(run *history.Run) (excerpts []excerpt) {
	quoted := map[history.Kind]bool{}
	for _, f := range run.Findings {
		addsNothing := len(f.Tail) == 0 && (f.Line == "" || quoted[f.Kind])
		if f.Kind.Legal() || addsNothing {
			continue
		}
		quoted[f.Kind] = true
		e := excerpt{Node: f.Node, Title: fmt.Sprintf("%s at %.1f s", f.Node, f.Time.Seconds())}
		if f.Line != "" {
			e.Lines = []string{f.Line}
		}
		if f.Kind == history.Stuck {
			e.Lines = append(e.Lines, f.Tail...) // this tail is already short, and ends with the stacks
		} else {
			e.Lines = append(e.Lines, nodelog.Excerpt(preferStderr(f.Tail))...)
		}
		excerpts = append(excerpts, e)
	}
	return excerpts
}

// timeoutExcerpts returns excerpts from the logs of nodes that let requests time out. Such a log
// might show that an exception ended the request's handler. A node is skipped if a finding already
// has its output, or if it is a bank's node and faults explain its timeouts.
func timeoutExcerpts(dir string, run *history.Run) (excerpts []excerpt) {
	_, nodes := findTimeouts(run)
	for _, node := range nodes {
		// The node's name becomes part of a file path, and the nodes of an imported history can
		// have arbitrary names.
		if network.ValidName(node) != nil || run.Workload == "bank" && faultsExplainTimeouts(run, node) {
			continue
		}
		hasTail := func(f history.Finding) bool { return f.Node == node && len(f.Tail) > 0 }
		if len(excerpts) == maxExcerpts || slices.ContainsFunc(run.Findings, hasTail) {
			continue
		}
		// Go reports a deadlock if a handler still waits when the harness closes stdin, so stop there.
		// A deadlock during the run makes the node exit, and that finding quotes it.
		var tail nodelog.Tail
		var note []string
		scanLog(logPath(dir, node), func(line []byte) { // a simulated node has no log, so this may fail
			if bytes.HasPrefix(line, []byte("fatal error: all goroutines are asleep")) {
				note = []string{"(The node was still waiting at the end. The full log shows where.)"}
			} else if note == nil {
				tail.Add(line)
			}
		})
		if lines := slices.Concat(nodelog.Excerpt(tail.Lines()), note); len(lines) > 0 {
			title := node + " did not reply to every request. Its log shows"
			excerpts = append(excerpts, excerpt{node, title, lines})
		}
	}
	return excerpts
}

// faultsExplainTimeouts reports whether each request that timed out on a node was open during a
// fault. That is expected of a bank, which cannot be both consistent and available.
func faultsExplainTimeouts(run *history.Run, node string) bool {
	faults, partner := run.Faults(), history.Completions(run.Ops)
	for i, op := range run.ClientOps() {
		overlaps := func(f history.Fault) bool {
			return partner[i] >= 0 && run.Ops[partner[i]].Time <= f.To && f.From <= op.Time
		}
		if op.Node == node && op.Error.Name == history.TimedOut && !slices.ContainsFunc(faults, overlaps) {
			return false
		}
	}
	return true
}

// preferStderr returns the lines from stderr, or all lines if there are none.
func preferStderr(tail []string) []string {
	stderr := slices.DeleteFunc(slices.Clone(tail), func(line string) bool {
		return !strings.HasPrefix(line, nodelog.Prefix)
	})
	if len(stderr) == 0 {
		return tail
	}
	return stderr
}
