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

	"dongne/maelstrom/check"
	"dongne/maelstrom/edn"
	"dongne/maelstrom/history"
	"dongne/maelstrom/nodelog"
)

// What one page shows; the rest is in the files.
const (
	findingsMax = 50
	faultsMax   = 200
	linesMax    = 1000 // characters of a node's line
	diagramMax  = 700  // pixels
	diagramHead = 160  // and foot

	plotsMax       = 5
	exhibitsMax    = 3
	exhibitTextMax = 4000 // characters
)

// The names of files that other files speak of.
var (
	plotFiles = []string{"latency-raw.svg", "latency-quantiles.svg", "rate.svg"}
	ownPages  = []string{"index.html", "messages.html", "timeline.html"}
)

var pages = template.Must(template.New("").Funcs(template.FuncMap{
	"seconds": seconds, "count": count, "timed": timed, "plural": Plural, "printable": printable,
	"script": script, "style": style, "source": source, "extension": path.Ext, "notes": check.Results.Notes,
}).ParseFS(assets, "*.html"))

var moments = regexp.MustCompile(`\b(?:at|from) ((\d+(?:\.\d+)?) s)\b`)

// timed makes each time in a reason a link to the diagram's messages of that time.
func timed(reason string) template.HTML {
	var b strings.Builder
	end := 0
	for _, at := range moments.FindAllStringSubmatchIndex(reason, -1) {
		fmt.Fprintf(&b, `%s<a href="messages.html#%s" target="diagram">%s</a>`, escape(reason[end:at[2]]), reason[at[4]:at[5]], reason[at[2]:at[3]])
		end = at[3]
	}
	return template.HTML(b.String() + escape(reason[end:]))
}

// exposure says how much of the run met faults, as the checkers counted it.
func exposure(results check.Results) (list []history.Setting) {
	counted := results.Fields.In("strict", "exposure")
	if counted == nil { // of a service
		counted = results.Fields.In("faults")
	}
	for _, p := range counted {
		name := strings.TrimPrefix(string(edn.Append(nil, p.Key)), ":")
		name = strings.Replace(strings.ReplaceAll(name, "-", " "), "ops ", "operations ", 1)
		list = append(list, history.Setting{Name: name, Value: string(edn.Append(nil, p.Value))})
	}
	return list
}

// verdict is a check.Verdict in words.
type verdict struct{ Class, Word, Sentence string }

var verdicts = map[check.Verdict]verdict{
	check.True:    {"pass", "Passed", "The checkers found no violation in this run."},
	check.Unknown: {"unknown", "Unknown", "This run does not show whether the nodes are correct."},
	check.False:   {"fail", "Failed", "The nodes violated the workload's rules or the protocol."},
}

// index is what index.html shows.
type index struct {
	Run          *history.Run
	Results      check.Results
	Verdict      verdict
	When         string
	Differs      string   // what the other rules would say
	Errors       []string // groups of error replies
	Timeouts     string
	Excerpts     []excerpt // from nodes that let requests time out
	Findings     []history.Finding
	MoreFindings int
	Faults       []fault
	MoreFaults   int
	Headline     []history.Setting
	Exposure     []history.Setting
	Exhibits     []exhibit
	Files        []string // exhibits that are no part of the page
	Figures      []history.Setting
	Functions    []function
	Plots        []string
	MorePlots    []string // that are not on the page
	Keys         []*keyed
	Logs         []nodeLog
	Wrote        []nodeLog // those with something in them
	Replay       string
	Diagram      int // height in pixels
	Why          []why
}

// exhibit is what a checker shows on the page: a picture, a text, or a page of its own.
type exhibit struct{ Name, Title, Text string }

type fault struct {
	history.Fault
	Colour template.CSS
	Which  string
	Lasted time.Duration
}

func writeIndex(w *bufio.Writer, dir string, run *history.Run, results check.Results, o Options, plots []file, keys []*keyed) error {
	logs, err := nodeLogs(dir)
	if err != nil {
		return err
	}
	page := index{
		Run:       run,
		Results:   results,
		Verdict:   verdicts[results.Valid],
		When:      when(run),
		Differs:   OtherVerdict(run, results),
		Errors:    ErrorReplies(run),
		Timeouts:  Timeouts(run),
		Headline:  Headline(run, results),
		Exposure:  exposure(results),
		Functions: functions(run, results.Options.Compat),
		Figures:   figures(run, results),
		Keys:      keys,
		Logs:      logs,
		Replay:    o.Replay,
		Diagram:   min(diagramMax, diagramHead+rowHeight*len(run.Journal.Events)),
		Why:       whys(run, o.Why),
	}
	page.Wrote = slices.DeleteFunc(slices.Clone(logs), func(l nodeLog) bool { return l.Lines == 0 })
	if results.Ours != check.True {
		page.Excerpts = timeoutExcerpts(dir, run)
	}
	for i, plot := range plots {
		if i < plotsMax {
			page.Plots = append(page.Plots, plot.name)
		} else {
			page.MorePlots = append(page.MorePlots, plot.name)
		}
	}
	for _, e := range results.Attachments {
		if e.Title == "" || len(page.Exhibits) == exhibitsMax {
			page.Files = append(page.Files, e.Name)
			continue
		}
		shown := exhibit{Name: e.Name, Title: e.Title}
		if path.Ext(e.Name) == ".txt" {
			shown.Text = cut(e.Content, exhibitTextMax)
		}
		page.Exhibits = append(page.Exhibits, shown)
	}
	page.Findings = slices.Clone(run.Findings[:min(len(run.Findings), findingsMax)])
	page.MoreFindings = len(run.Findings) - len(page.Findings)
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
	for _, f := range faults[:min(len(faults), faultsMax)] {
		page.Faults = append(page.Faults, fault{f, template.CSS(faultColour(f.Name)), describe(f, run.Nodes), f.To - f.From})
	}
	page.MoreFaults = len(faults) - len(page.Faults)
	return pages.ExecuteTemplate(w, "index.html", page)
}

// printable returns the start of a node's output as one line without control characters.
func printable(s string) string {
	return strings.ReplaceAll(nodelog.Printable(cut(s, linesMax)), "\n", " ")
}

func when(run *history.Run) string {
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

// OtherVerdict returns a sentence with the verdict that did not count, ours or upstream's. It
// returns "" if the two agree, or if the other harness would not have produced this history.
func OtherVerdict(run *history.Run, r check.Results) string {
	words := map[check.Verdict]string{check.True: "valid", check.Unknown: "unknown", check.False: "invalid"}
	switch {
	case r.Ours == r.Upstream, slices.ContainsFunc(run.Findings, silencesUpstream):
		return ""
	case r.Valid != r.Ours:
		return fmt.Sprintf("This is upstream Maelstrom's verdict. Without --compat it would be %s.", words[r.Ours])
	case slices.ContainsFunc(run.Faults(), func(f history.Fault) bool { return f.Name != "partition" }):
		return "" // the version of upstream that we compare with has no other fault
	}
	return fmt.Sprintf("Upstream Maelstrom's verdict would be %s; --compat uses it.", words[r.Upstream])
}

// silencesUpstream reports whether upstream stops reading from a node, or aborts, at a finding.
func silencesUpstream(f history.Finding) bool {
	return f.Fatal() || f.Kind == history.BadLine || f.Kind == history.BadAddress ||
		f.Kind == history.LateReply
}
