package report

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"dongne/maelstrom/history"
	"dongne/maelstrom/network"
	"dongne/maelstrom/nodelog"
)

const (
	maxExcerpts     = 3   // in the terminal; the report shows the rest
	maxExcerptChars = 240 // of a line
)

// An excerpt is the part of a node's output that helps to explain a failure.
type excerpt struct {
	Node, Title string
	Lines       []string
}

// Evidence returns the terminal lines that show what nodes printed before they exited, stopped
// responding or violated the protocol, with the paths of their logs under dir. Call it for a run
// that is not valid.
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

// findingExcerpts returns an excerpt for each protocol violation that comes with the node's last
// output. A finding that has only an offending line is included only if it is the first of its
// kind.
func findingExcerpts(run *history.Run) (excerpts []excerpt) {
	quoted := map[history.Kind]bool{}
	for _, f := range run.Findings {
		if f.Kind.Legal() || len(f.Tail) == 0 && (f.Line == "" || quoted[f.Kind]) {
			continue
		}
		quoted[f.Kind] = true
		e := excerpt{Node: f.Node, Title: fmt.Sprintf("%s at %.1f s", f.Node, f.Time.Seconds())}
		if f.Line != "" {
			e.Lines = []string{f.Line}
		}
		if f.Kind == history.Stuck {
			e.Lines = append(e.Lines, f.Tail...) // already short, and it ends with the stacks
		} else {
			e.Lines = append(e.Lines, nodelog.Excerpt(preferStderr(f.Tail))...)
		}
		excerpts = append(excerpts, e)
	}
	return excerpts
}

// timeoutExcerpts returns excerpts from the logs of nodes that let requests time out, unless a
// finding already has their output. The log may show that an exception ended the request's handler.
func timeoutExcerpts(dir string, run *history.Run) (excerpts []excerpt) {
	_, nodes := findTimeouts(run)
	for _, node := range nodes {
		// The name becomes a file path, and an imported history can have any name.
		if network.ValidName(node) != nil {
			continue
		}
		hasTail := func(f history.Finding) bool { return f.Node == node && len(f.Tail) > 0 }
		if len(excerpts) == maxExcerpts || slices.ContainsFunc(run.Findings, hasTail) {
			continue
		}
		var tail nodelog.Tail
		scanLog(logPath(dir, node), tail.Add) // a simulated node has no log
		if lines := tail.Lines(); len(lines) > 0 {
			title := node + " did not reply to every request. Its log shows"
			excerpts = append(excerpts, excerpt{node, title, nodelog.Excerpt(lines)})
		}
	}
	return excerpts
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
