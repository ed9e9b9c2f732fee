package cli

import (
	"context"
	"fmt"
	"io"
	"strings"
	"sync"

	"dongne/full/internal/wait"
	"dongne/full/maelstrom/check"
	"dongne/full/maelstrom/report"
	"dongne/full/maelstrom/suite"
)

// A checkProgress prints the progress of concurrent checks.
type checkProgress struct {
	onTerminal bool
	mu         sync.Mutex
	out        io.Writer // guarded by mu
}

func (p *checkProgress) println(line string) { p.print(line + "\n") }

// print writes text. On a terminal, it first erases the status line.
func (p *checkProgress) print(text string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.onTerminal {
		text = eraseLine + text
	}
	io.WriteString(p.out, text)
}

// showStatus repeatedly prints the string that status returns, until stop is called. On a terminal
// it updates one line in place. Otherwise it prints a new line every few seconds.
func (p *checkProgress) showStatus(status func() string) (stop func()) {
	interval, ending := logProgressInterval, "\n"
	if p.onTerminal {
		interval, ending = statusInterval, ""
	}
	ctx, cancel := context.WithCancel(context.Background())
	var printing sync.WaitGroup
	printing.Go(func() {
		wait.Every(ctx, interval, func(context.Context) { p.print("  " + status() + ending) })
	})
	return func() {
		cancel()
		printing.Wait()
		p.print("") // erases the status line
	}
}

func summarizeChecks(results []*suite.Result) report.Summary {
	s := report.Summary{Verdict: check.True}
	names := map[check.Verdict][]string{}
	for _, r := range results {
		s.Sections = append(s.Sections, r.Summary())
		s.Verdict = min(s.Verdict, r.Verdict()) // the worst verdict has the lowest value
		names[r.Verdict()] = append(names[r.Verdict()], r.Name())
	}
	formats := map[check.Verdict]string{
		check.True:    "Everything looks good! Passed under partitions: %s.",
		check.False:   "Analysis invalid! Failed under partitions: %s.",
		check.Unknown: "The result is unknown for %s.",
	}
	s.Conclusion = fmt.Sprintf(formats[s.Verdict], strings.Join(names[s.Verdict], ", "))
	return s
}

func printCheckSummary(out io.Writer, s report.Summary) {
	for _, section := range s.Sections {
		fmt.Fprintf(out, "\n%s: %s\n", section.Title, describeVerdict(check.Results{Valid: section.Verdict}))
		for _, fact := range section.Facts {
			label := fact.Label + ":"
			for _, line := range fact.Lines {
				fmt.Fprintf(out, "  %-10s %s\n", label, line)
				label = ""
			}
		}
	}
	fmt.Fprintf(out, "\n%s\n", s.Conclusion)
}
