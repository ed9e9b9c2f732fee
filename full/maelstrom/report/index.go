package report

import (
	"bufio"
	"fmt"
	"html/template"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"dongne/full/internal/units"
	"dongne/full/maelstrom/check"
	"dongne/full/maelstrom/edn"
	"dongne/full/maelstrom/history"
	"dongne/full/maelstrom/nodelog"
)

// Limits on what index.html shows. The other files have the rest.
const (
	maxFindings      = 50
	maxFaults        = 200
	maxLineChars     = 1000 // of one line of a node's output
	maxDiagramHeight = 700  // pixels
	diagramMargins   = 160  // pixels above and below the diagram's rows

	maxPlots           = 5
	maxAttachments     = 3
	maxAttachmentChars = 4000
)

// File names that are used in more than one place.
var (
	plotFiles = []string{"latency-raw.svg", "latency-quantiles.svg", "rate.svg"}
	ownPages  = []string{"index.html", "messages.html", "timeline.html"}
)

var pages = template.Must(template.New("").Funcs(template.FuncMap{
	"seconds":    seconds,
	"count":      units.Grouped[int],
	"linkTimes":  linkTimes,
	"plural":     units.Count[int],
	"printable":  printable,
	"script":     script,
	"style":      style,
	"scriptHash": scriptHash,
	"extension":  path.Ext,
	"notes":      check.Results.Notes,
}).ParseFS(assets, "*.html"))

// timePattern matches "at 3.2 s" or "from 3.2 s". Group 1 is the time with its unit, and group 2 is
// the number.
var timePattern = regexp.MustCompile(`\b(?:at|from) ((\d+(?:\.\d+)?) s)\b`)

// linkTimes escapes the text of a reason for the verdict. It turns each time in that text, such as
// "at 3.2 s", into a link to that time in the message diagram.
func linkTimes(reason string) template.HTML {
	var b strings.Builder
	end := 0
	for _, match := range timePattern.FindAllStringSubmatchIndex(reason, -1) {
		start, stop := match[2], match[3]
		number := reason[match[4]:match[5]]
		fmt.Fprintf(&b, `%s<a href="messages.html#%s" target="diagram">%s</a>`,
			escape(reason[end:start]), number, reason[start:stop])
		end = stop
	}
	return template.HTML(b.String() + escape(reason[end:]))
}

// faultExposure returns the checkers' counters of how much of the run was affected by faults.
func faultExposure(results check.Results) (list []history.Setting) {
	counted := results.Fields.In("strict", "exposure")
	if counted == nil { // a run of "maelstrom services" stores them under another key
		counted = results.Fields.In("faults")
	}
	for _, p := range counted {
		name := strings.TrimPrefix(string(edn.Append(nil, p.Key)), ":")
		name = strings.Replace(strings.ReplaceAll(name, "-", " "), "ops ", "operations ", 1)
		list = append(list, history.Setting{Name: name, Value: string(edn.Append(nil, p.Value))})
	}
	return list
}

// A verdict has the CSS class and the texts with which a page shows a check.Verdict.
type verdict struct{ Class, Word, Sentence string }

var verdicts = map[check.Verdict]verdict{
	check.True:    {"pass", "Passed", "The checkers found no violation in this run."},
	check.Unknown: {"unknown", "Unknown", "This run does not show whether the nodes are correct."},
	check.False:   {"fail", "Failed", "The nodes violated the workload's rules or the protocol."},
}

// An indexPage is the data for index.html.
type indexPage struct {
	Run     *history.Run
	Results check.Results
	Verdict verdict
	When    string
	// OtherVerdict is the sentence that the function OtherVerdict returns. It is empty unless
	// upstream Maelstrom's verdict differs from ours.
	OtherVerdict  string
	Errors        []string // groups of error replies
	Timeouts      string
	Excerpts      []excerpt // from nodes that let requests time out
	Findings      []history.Finding
	MoreFindings  int
	Faults        []faultRow
	MoreFaults    int
	Headline      []history.Setting
	Exposure      []history.Setting
	Attachments   []attachment
	Files         []string // attachments that the page only links to
	Figures       []history.Setting
	Functions     []operationStats
	Plots         []string
	MorePlots     []string // plots that the page only links to
	Keys          []*keyReport
	Logs          []nodeLog
	NonEmptyLogs  []nodeLog
	Replay        string
	DiagramHeight int // in pixels
	Causes        []causeView
}

// An attachment is a file from a checker that the page embeds: an image, a text or another page.
type attachment struct{ Name, Title, Text string }

type faultRow struct {
	history.Fault
	Color       template.CSS
	Description string
	Duration    time.Duration
}

func writeIndex(
	w *bufio.Writer, dir string, run *history.Run, results check.Results, o Options, plots []file,
	keys []*keyReport,
) error {
	logs, err := readNodeLogs(dir)
	if err != nil {
		return err
	}
	page := indexPage{
		Run:           run,
		Results:       results,
		Verdict:       verdicts[results.Valid],
		When:          describeStart(run),
		OtherVerdict:  OtherVerdict(run, results),
		Errors:        ErrorReplies(run),
		Timeouts:      Timeouts(run),
		Headline:      Headline(run, results),
		Exposure:      faultExposure(results),
		Functions:     computeOperationStats(run, results.Options.Compat),
		Figures:       allFigures(run, results),
		Keys:          keys,
		Logs:          logs,
		Replay:        o.Replay,
		DiagramHeight: min(maxDiagramHeight, diagramMargins+rowHeight*len(run.Journal.Events)),
		Causes:        causeViews(run, o.Causes),
	}
	page.NonEmptyLogs = slices.DeleteFunc(slices.Clone(logs), func(l nodeLog) bool { return l.Lines == 0 })
	if results.Strict != check.True {
		page.Excerpts = timeoutExcerpts(dir, run)
	}
	for i, plot := range plots {
		if i < maxPlots {
			page.Plots = append(page.Plots, plot.name)
		} else {
			page.MorePlots = append(page.MorePlots, plot.name)
		}
	}
	for _, e := range results.Attachments {
		if e.Title == "" || len(page.Attachments) == maxAttachments {
			page.Files = append(page.Files, e.Name)
			continue
		}
		shown := attachment{Name: e.Name, Title: e.Title}
		if path.Ext(e.Name) == ".txt" {
			shown.Text = truncate(e.Content, maxAttachmentChars)
		}
		page.Attachments = append(page.Attachments, shown)
	}
	for _, f := range run.Findings {
		same := slices.IndexFunc(page.Findings, func(shown history.Finding) bool {
			return f.Kind == history.BadReply && f.Node == shown.Node &&
				slices.Equal(numberPattern.Split(f.Text, -1), numberPattern.Split(shown.Text, -1))
		})
		switch {
		case same >= 0:
			page.Findings[same].More += 1 + f.More
		case len(page.Findings) < maxFindings:
			page.Findings = append(page.Findings, f)
		default:
			page.MoreFindings++
		}
	}
	for i := range page.Findings {
		f := &page.Findings[i]
		f.Text, f.Line = printable(f.Text), printable(f.Line)
		tail := make([]string, len(f.Tail))
		for i := range tail {
			tail[i] = printable(f.Tail[i])
		}
		f.Tail = tail
	}
	faults := run.Faults()
	for _, f := range faults[:min(len(faults), maxFaults)] {
		page.Faults = append(page.Faults, faultRow{
			Fault:       f,
			Color:       template.CSS(faultColor(f.Name)),
			Description: describeFault(f, run.Nodes),
			Duration:    f.To - f.From,
		})
	}
	page.MoreFaults = len(faults) - len(page.Faults)
	return pages.ExecuteTemplate(w, "index.html", page)
}

// printable returns the start of a node's output as one line without control characters.
func printable(s string) string {
	return strings.ReplaceAll(nodelog.Printable(truncate(s, maxLineChars)), "\n", " ")
}

func describeStart(run *history.Run) string {
	if !run.Simulated {
		return run.Started.Format("2 January 2006, 15:04:05 -07:00")
	}
	for _, s := range run.Settings {
		if strings.TrimLeft(s.Name, "-") == "seed" {
			return "simulated, seed " + s.Value
		}
	}
	return "simulated"
}

// OtherVerdict returns a sentence about the verdict that did not decide the run. Each run is
// checked under both our rules and upstream Maelstrom's rules. Ours decide, unless --compat is set.
// OtherVerdict returns "" if the two verdicts agree, or if upstream Maelstrom would not have
// produced this history.
func OtherVerdict(run *history.Run, r check.Results) string {
	words := map[check.Verdict]string{check.True: "valid", check.Unknown: "unknown", check.False: "invalid"}
	switch {
	case r.Strict == r.Upstream, slices.ContainsFunc(run.Findings, silencesUpstream):
		return ""
	case r.Valid != r.Strict:
		return fmt.Sprintf("This is upstream Maelstrom's verdict. Without --compat it would be %s.",
			words[r.Strict])
	case slices.ContainsFunc(run.Faults(), func(f history.Fault) bool { return f.Name != "partition" }):
		return "" // the version of upstream that we compare with can only inject partitions
	}
	return fmt.Sprintf("Upstream Maelstrom's verdict would be %s; --compat uses it.", words[r.Upstream])
}

// silencesUpstream reports whether the finding would have made upstream Maelstrom abort the run, or
// stop reading the node's output.
func silencesUpstream(f history.Finding) bool {
	return f.Fatal() || f.Kind == history.BadLine || f.Kind == history.BadAddress ||
		f.Kind == history.LateReply
}
