package report

import (
	"bufio"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"dongne/full/maelstrom/check"
	"dongne/full/maelstrom/edn"
	"dongne/full/maelstrom/history"

	"github.com/google/go-cmp/cmp"
)

func TestReadReturnsWrittenRun(t *testing.T) {
	run, dir := sampleRun(1, 300), t.TempDir()
	run.Findings = sampleFindings
	results := sampleResults
	results.Options = check.Options{Compat: true, Availability: 0.5, Staleness: time.Second}
	if err := Write(dir, run, results, Options{Replay: "maelstrom test"}); err != nil {
		t.Fatal(err)
	}
	got, rules, o, err := Read(dir)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(run, got); diff != "" {
		t.Errorf("Read() returned a different run (-want +got):\n%s", diff)
	}
	if diff := cmp.Diff(results.Options, rules); diff != "" || o.Replay != "maelstrom test" {
		t.Errorf("replay %q, options mismatch (-want +got):\n%s", o.Replay, diff)
	}
	writeFixture(t, filepath.Join(dir, "messages.jsonl"), "{}\n[]\n")
	if _, _, _, err := Read(dir); err == nil || !strings.Contains(err.Error(), "messages.jsonl: message 2") {
		t.Errorf("Read(malformed messages.jsonl) = %v, want an error that names message 2", err)
	}
}

func TestFailedWriteKeepsOldFile(t *testing.T) {
	name, errDiskFull := filepath.Join(t.TempDir(), "history.edn"), errors.New("the disk is full")
	for _, c := range []struct {
		text string
		err  error
		want string
	}{
		{text: "old", want: "old"},
		{text: "new", err: errDiskFull, want: "old"},
		{text: "new", want: "new"},
	} {
		err := writeFiles(filepath.Dir(name), nil,
			file{filepath.Base(name), func(w *bufio.Writer, _ *history.Run) error {
				w.WriteString(c.text)
				return c.err
			}})
		got, _ := os.ReadFile(name)
		if !errors.Is(err, c.err) || string(got) != c.want {
			t.Errorf("writeFiles(%q, with the error %v) = %v and left %q, want %q",
				c.text, c.err, err, got, c.want)
		}
	}
	if files, err := os.ReadDir(filepath.Dir(name)); err != nil || len(files) != 1 {
		t.Errorf("ReadDir() = %v, %v, want one file", files, err)
	}
}

func TestFind(t *testing.T) {
	store := makeStore(t)
	for selector, want := range map[string]string{
		"-1":         "echo/20260305T160305.000+0000",
		"-2":         "echo/20260305T150305.000+0000",
		"2":          "echo/20260305T150305.000+0000",
		"some/where": "", // a path is returned unchanged
	} {
		got, err := Find(store, selector)
		wantDir := selector
		if want != "" {
			wantDir = filepath.Join(store, want)
		}
		if err != nil || got != wantDir {
			t.Errorf("Find(%s) = %s, %v, want %s", selector, got, err, wantDir)
		}
	}
	for _, selector := range []string{"4", "-5"} {
		if got, err := Find(store, selector); err == nil || !strings.Contains(err.Error(), "contains 4 runs") {
			t.Errorf("Find(%s) = %s, %v, want an error that says that there are 4 runs", selector, got, err)
		}
	}
	if got, err := Find(t.TempDir(), "-1"); err == nil {
		t.Errorf("Find(empty store, -1) = %s, want an error", got)
	}
}

func TestCompareTwoRuns(t *testing.T) {
	// settings builds a list from alternating names and values.
	settings := func(pairs ...string) (all []history.Setting) {
		for pair := range slices.Chunk(pairs, 2) {
			all = append(all, history.Setting{Name: pair[0], Value: pair[1]})
		}
		return all
	}
	rows := compareByName(
		settings("operations", "1,000", "median", "2.0 ms", "slowest", "0.90 s", "lost", "4", "gone", "1"),
		settings("operations", "1,500", "median", "1.5 ms", "slowest", "900 ms", "lost", "5,000", "new", "x"))
	// Each row is {name, first value, second value, change}.
	want := []comparedRow{
		{"operations", "1,000", "1,500", "+50 %"},
		{"median", "2.0 ms", "1.5 ms", "-25 %"},
		{"slowest", "0.90 s", "900 ms", ""},
		{"lost", "4", "5,000", "× 1,250"},
		{"gone", "1", "", ""},
		{"new", "", "x", ""},
	}
	if diff := cmp.Diff(want, rows); diff != "" {
		t.Errorf("compare mismatch (-want +got):\n%s", diff)
	}
	got := differingRows(compareByName(settings("a", "1", "b", "1"), settings("a", "1", "b", "2")))
	if !slices.Equal(got, []comparedRow{{"b", "1", "2", ""}}) {
		t.Errorf("differingRows() = %v, want only b, without a change", got)
	}
	for _, c := range []struct {
		first, second []history.Setting
		want          string
	}{
		{
			first: settings("nodes", "5: n1 n2 n3 n4 n5", "latency", "10ms, constant", "nemesis", "none", "seed", "1"),
			second: settings("nodes", "1: n1", "latency", "100ms, constant", "nemesis", "kill",
				"nemesis interval", "2s", "seed", "2"),
			want: "5 nodes; latency 10ms; no nemesis | 1 node; latency 100ms; nemesis kill",
		},
		{
			first:  settings("workload", "echo", "topology", "line"),
			second: settings("workload", "broadcast", "topology", "line"),
			want:   "echo | broadcast",
		},
		{
			first:  settings("latency", "10ms, constant"),
			second: settings("latency", "10ms, uniform"),
			want:   "latency 10ms, constant | latency 10ms, uniform",
		},
		{
			first:  settings("rate", "5", "seed", "1"),
			second: settings("rate", "5", "seed", "2"),
			want:   "seed 1 | seed 2",
		},
		{
			first:  settings("rate", "5"),
			second: settings("rate", "5"),
			want:   "first run | second run",
		},
	} {
		if first, second := runNames(compareByName(c.first, c.second)); first+" | "+second != c.want {
			t.Errorf("runNames() = %s | %s, want %s", first, second, c.want)
		}
	}
	h := Handler(makeStore(t))
	const first, second = "run=echo/20260305T140305.000%2B0000", "run=echo/latest"
	for query, code := range map[string]int{
		first + "&" + second: http.StatusOK,
		first:                http.StatusBadRequest,
		first + "&run=echo":  http.StatusNotFound,
		first + "&run=../x":  http.StatusNotFound,
	} {
		w := getQuery(t, h, "/compare", query)
		hasVerdicts := strings.Contains(w.Body.String(), ">Passed</td><td class=\"verdict fail\">Failed</td>")
		if w.Code != code || code == http.StatusOK && !hasVerdicts {
			t.Errorf("compare?%s: %d, want %d; %s", query, w.Code, code, w.Body)
		}
	}
}

// Each workload has three headline figures. A workload without specific ones gets the general
// figures.
func TestHeadline(t *testing.T) {
	run := &history.Run{Ops: slices.Concat(operation(0, "read", 0, 10, history.OK),
		operation(0, "read", 20, 50, history.OK), operation(0, "add", 60, 70, history.Fail)),
		Journal: history.Journal{Servers: history.Count{Sent: 6}}}
	for _, c := range []struct {
		workload edn.Map
		want     string
	}{
		{nil, "successful operations: 2 of 3; median latency: 30.0 ms; messages per operation: 2.00"},
		{edn.Of("stable-latencies", edn.Map{{Key: 0, Value: 0}, {Key: 0.5, Value: 120}, {Key: 1, Value: 470}}),
			"messages per operation: 2.00; median propagation time: 120 ms; maximum propagation time: 470 ms"},
		{edn.Of("stable-count", 5, "lost-count", 1, "stable-latencies", edn.Map{{Key: 1, Value: 19992}}),
			"messages per operation: 2.00; propagation: incomplete; successful operations: 2 of 3"},
		{edn.Of("read-count", 2000, "stale-count", 7, "worst-stale-ms", 12),
			"stale reads: 7 of 2,000; maximum staleness: 12 ms; messages per operation: 2.00"},
	} {
		var got []string
		for _, f := range Headline(run, check.Results{Fields: edn.Of("workload", c.workload)}) {
			got = append(got, f.Name+": "+f.Value)
		}
		if diff := cmp.Diff(c.want, strings.Join(got, "; ")); diff != "" {
			t.Errorf("headline mismatch (-want +got):\n%s", diff)
		}
	}
}

func TestAttachmentsAppearOnPage(t *testing.T) {
	results := sampleResults
	results.Attachments = []check.Attachment{
		{Name: "elle/G1c.svg", Title: "a cycle", Content: []byte("<svg/>")},
		{Name: "why.txt", Title: "in words", Content: []byte("a <b>")},
		{Name: "more.edn", Content: []byte("{}")},
	}
	page := writeReport(t, &history.Run{}, results, Options{})["index.html"]
	for _, want := range []string{
		`<img src="elle/G1c.svg" alt="a cycle">`, "a &lt;b&gt;", `<a href="more.edn">`, `<a href="#explained">`,
	} {
		if !strings.Contains(page, want) {
			t.Errorf("index.html has no %s", want)
		}
	}
	results.Attachments[0].Name = "../out.svg"
	if err := Write(t.TempDir(), &history.Run{}, results, Options{}); err == nil {
		t.Error("Write succeeded with an attachment outside the run's directory, want an error")
	}
}

// Times in a reason become links to the diagram, and all other text is escaped.
func TestLinkTimes(t *testing.T) {
	got := string(linkTimes(`n1's read at 3.2 s shows "<b>at 4 s</b>"`))
	want := `n1&#39;s read at <a href="messages.html#3.2" target="diagram">3.2 s</a> shows &#34;&lt;b&gt;at <a href="messages.html#4" target="diagram">4 s</a>&lt;/b&gt;&#34;`
	if got != want {
		t.Errorf("linkTimes() = %s, want %s", got, want)
	}
}

func TestLongLogKeepsLastLines(t *testing.T) {
	dir := t.TempDir()
	writeFixture(t, filepath.Join(dir, "node-logs", "n1.log"), strings.Repeat("first\n", 10)+
		strings.Repeat(strings.Repeat("x", 70_000)+"\n", 2)+strings.Repeat("last\n", maxLogLines-1))
	logs, err := readNodeLogs(dir)
	if err != nil || len(logs) != 1 {
		t.Fatalf("readNodeLogs() = %v, %v, want one log", logs, err)
	}
	log := logs[0]
	lines := strings.Split(log.Text, "\n")
	hasWantedCounts := log.Lines == maxLogLines && log.More == 11 && len(lines) == log.Lines
	if !hasWantedCounts || len([]rune(lines[0])) != maxLineChars || lines[1] != "last" {
		t.Errorf("the log has %d lines, omits %d and starts with %.50q; want %d lines, 11 omitted, "+
			"and a truncated line of x first",
			log.Lines, log.More, log.Text, maxLogLines)
	}
}
