package report

import (
	"bufio"
	"fmt"

	"dongne/full/maelstrom/check"
	"dongne/full/maelstrom/edn"
	"dongne/full/maelstrom/history"
)

// A Summary is the report of the command "maelstrom check": one short page that links to the
// detailed reports.
type Summary struct {
	Verdict    check.Verdict
	Conclusion string // a sentence
	Command    string // the command line that runs the checks again
	Sections   []Section
}

// A Section is the result of one check.
type Section struct {
	Title   string
	Verdict check.Verdict
	Facts   []Fact
	Reports []Link
}

// A Fact is one or more lines of text with a label.
type Fact struct {
	Label string
	Lines []string
}

// A Link leads to a detailed report. URL is relative to the summary.
type Link struct{ Text, URL string }

// Status returns the CSS class and the word for the summary's verdict.
func (s Summary) Status() any { return verdicts[s.Verdict] }

// Status returns the CSS class and the word for the section's verdict.
func (s Section) Status() any { return verdicts[s.Verdict] }

// WriteSummary writes index.html into dir. It also writes results.json, from which the list of runs
// reads the verdict.
func WriteSummary(dir string, s Summary) error {
	reasons := edn.Vector{}
	if s.Verdict != check.True {
		reasons = append(reasons, s.Conclusion)
	}
	results := edn.Of("strict", edn.Of("reasons", reasons), "valid?", s.Verdict.EDN())
	err := writeFiles(dir, nil,
		file{"results.json", func(w *bufio.Writer, _ *history.Run) error { return writeJSON(w, results) }},
		file{"index.html", func(w *bufio.Writer, _ *history.Run) error {
			return pages.ExecuteTemplate(w, "summary.html", s)
		}})
	if err != nil {
		return fmt.Errorf("report: write %w", err)
	}
	return nil
}
