package report

import (
	"encoding/json"
	"encoding/xml"
	"errors"
	"fmt"
	"html"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"dongne/full/maelstrom/check"
	"dongne/full/maelstrom/history"

	"github.com/google/go-cmp/cmp"
)

// An element is an XML or HTML element. Its text does not include that of its children.
type element struct {
	name, text string
	attributes map[string]string
}

// parseElements returns all elements of a file in document order. SVG must be well-formed, while
// HTML is parsed leniently.
func parseElements(t *testing.T, file, text string) []element {
	t.Helper()
	dec := xml.NewDecoder(strings.NewReader(text))
	if strings.HasSuffix(file, ".html") {
		dec.Strict, dec.AutoClose, dec.Entity = false, xml.HTMLAutoClose, xml.HTMLEntity
	}
	var all []element
	var open []int
	for {
		token, err := dec.Token()
		if errors.Is(err, io.EOF) {
			return all
		} else if err != nil {
			t.Fatalf("cannot parse %s: %v", file, err)
		}
		switch token := token.(type) {
		case xml.StartElement:
			e := element{name: token.Name.Local, attributes: map[string]string{}}
			for _, a := range token.Attr {
				e.attributes[a.Name.Local] = a.Value
			}
			open = append(open, len(all))
			all = append(all, e)
		case xml.EndElement:
			open = open[:len(open)-1]
		case xml.CharData:
			if len(open) > 0 {
				all[open[len(open)-1]].text += string(token)
			}
		}
	}
}

// selectElements returns the elements that have the given name and class. If class is empty, only
// the name must match.
func selectElements(all []element, name, class string) []element {
	return slices.DeleteFunc(slices.Clone(all), func(e element) bool {
		return e.name != name || class != "" && !slices.Contains(strings.Fields(e.attributes["class"]), class)
	})
}

// writeReport writes a report and returns its files.
func writeReport(t *testing.T, run *history.Run, results check.Results, o Options) map[string]string {
	t.Helper()
	dir := t.TempDir()
	logs := filepath.Join(dir, "node-logs")
	for _, name := range []string{"n1.log", "n10.log", "n2.log"} {
		writeFixture(t, filepath.Join(logs, name), "a line\n")
	}
	if err := Write(dir, run, results, o); err != nil {
		t.Fatal(err)
	}
	files := map[string]string{}
	entries, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, entry := range entries {
		if entry.IsDir() {
			continue
		}
		text, err := os.ReadFile(filepath.Join(dir, entry.Name()))
		if err != nil {
			t.Fatal(err)
		}
		files[entry.Name()] = string(text)
	}
	return files
}

func writeFixture(t *testing.T, name, text string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}

func TestWriteProducesSelfContainedFiles(t *testing.T) {
	run := sampleRun(1, 300)
	run.Findings = sampleFindings
	files := writeReport(t, run, sampleResults, Options{Replay: "maelstrom test --seed 1"})
	scriptOf := map[string]string{"index.html": "page.js", "messages.html": "messages.js"}
	for _, name := range slices.Concat(ownPages, plotFiles, []string{"messages.svg"}) {
		script := scriptOf[name] // "" if the page has no script
		for _, e := range parseElements(t, name, files[name]) {
			if e.name == "script" && (script == "" || e.text != asset(script)) {
				t.Errorf("%s has a script that is not ours: %.300q", name, e.text)
			}
		}
		page := html.UnescapeString(files[name])
		if script != "" && !strings.Contains(page, `content="script-src `+scriptHash(script)) {
			t.Errorf("the Content-Security-Policy of %s does not restrict scripts to its own", name)
		}
		if strings.Contains(strings.ReplaceAll(files[name], "http://www.w3.org/2000/svg", ""), "://") {
			t.Errorf("%s contains an absolute URL, want no external resources", name)
		}
	}
	got, err := history.ReadJSON(strings.NewReader(files["history.jsonl"]))
	if err != nil || cmp.Diff(run.Ops, got) != "" {
		t.Errorf("history.jsonl mismatch (-want +got): %v\n%s", err, cmp.Diff(run.Ops, got))
	}
	if got := strings.Count(files["history.edn"], "\n"); got != len(run.Ops) {
		t.Errorf("history.edn has %d lines, want %d", got, len(run.Ops))
	}
	var results struct {
		Valid    bool           `json:"valid?"`
		Workload map[string]any `json:"workload"`
	}
	err = json.Unmarshal([]byte(files["results.json"]), &results)
	if err != nil || results.Valid || results.Workload["valid?"] != true {
		t.Errorf("results.json: error %v, content %+v; want an invalid run with a valid workload",
			err, results)
	}
	if want := ":stable-latencies {0 0, 0.5 120, 1 470}"; !strings.Contains(files["results.edn"], want) {
		t.Errorf("results.edn lacks %s:\n%s", want, files["results.edn"])
	}
}

func TestWriteText(t *testing.T) {
	run := &history.Run{Workload: "broadcast", Ops: []history.Op{
		{Process: history.Nemesis, Type: history.Info, F: "start-partition"},
		{Process: 0, F: "read", Value: json.RawMessage("null")},
		{
			Process: 0, Type: history.Fail, F: "read", Value: json.RawMessage("null"),
			Error: history.Error{Name: "abort", Text: "not\nnow"},
		},
		{Process: 1, Type: history.Info, F: "add", Error: history.Error{Name: "crash", Text: "oh"},
			Exception: "crash: oh"},
	}}
	want := "nemesis \tinfo  \tstart-partition\tnull\n" +
		"0       \tinvoke\tread           \tnull\n" +
		"0       \tfail  \tread           \tnull\tabort: not now\n" +
		"1       \tinfo  \tadd            \tnull\tcrash: oh\n"
	if diff := cmp.Diff(want, writeReport(t, run, check.Results{}, Options{})["history.txt"]); diff != "" {
		t.Errorf("history.txt mismatch (-want +got):\n%s", diff)
	}
}

func TestWriteErrorNamesFile(t *testing.T) {
	err := Write(filepath.Join(t.TempDir(), "none"), &history.Run{}, check.Results{}, Options{})
	if !errors.Is(err, os.ErrNotExist) || !strings.Contains(err.Error(), "results.edn") {
		t.Errorf("Write(missing directory) = %v, want ErrNotExist for results.edn", err)
	}
}

func TestCreateMakesDirectoryAndLinks(t *testing.T) {
	store := filepath.Join(t.TempDir(), "store")
	now := time.Date(2026, 3, 5, 14, 3, 5, 999_600_000, time.FixedZone("", 9*3600))
	for _, c := range []struct{ workload, want string }{
		{"echo", "echo/20260305T140305.999+0900"},
		{"echo", "echo/20260305T140306.000+0900"}, // the first name is in use
		{"broadcast", "broadcast/20260305T140305.999+0900"},
	} {
		dir, err := Create(store, c.workload, now)
		if want := filepath.Join(store, c.want); err != nil || dir != want {
			t.Fatalf("Create(%s) = %s, %v, want %s", c.workload, dir, err, want)
		}
		if info, err := os.Stat(dir); err != nil || !info.IsDir() {
			t.Errorf("%s is not a directory: %v", dir, err)
		}
		links := map[string]string{
			"latest": c.want, "current": c.want, c.workload + "/latest": filepath.Base(c.want),
		}
		for link, want := range links {
			if got, err := os.Readlink(filepath.Join(store, link)); got != want {
				t.Errorf("after %s: link %s to %s, %v, want %s", c.want, link, got, err, want)
			}
		}
	}
	if got, _ := filepath.Glob(filepath.Join(store, ".*")); len(got) > 0 {
		t.Errorf("Create left the temporary files %q", got)
	}
	for _, bad := range []string{"", ".", "..", "a/b", "/a", "latest", "current"} {
		if dir, err := Create(store, bad, now); err == nil {
			t.Errorf("Create(%q) = %s, want an error", bad, dir)
		}
	}
}

func TestDescribeFault(t *testing.T) {
	nodes := []string{"n1", "n2", "n3", "n10"}
	// In an "isolated" value, the object maps each node to the senders that it cannot receive from.
	for _, c := range []struct{ value, want string }{
		{`["isolated",{"n2":["n1","n3","n10"],"n1":["n2"],"n3":["n2"],"n10":["n2"]}]`,
			"n1, n3, n10 | n2"},
		{`["isolated",{"n1":["n3","n10"],"n2":["n3","n10"],"n3":["n1","n2"],"n10":["n1","n2"]}]`,
			"n1, n2 | n3, n10"},
		{`["isolated",{"n1":["n2"],"n3":["n10"]}]`,
			"n1 receives nothing from n2; n3 receives nothing from n10"},
		{`["isolated",{"n1":["n2","n3","n10"]}]`, "n1 receives nothing from n2, n3, n10"},
		{`["isolated",{}]`, "no link cut"},
		{`["killed",["n1","n3"]]`, "n1, n3"},
		{`["paused",[]]`, "no nodes"},
		{`["started","loss"]`, "all nodes"},
		{`["odd","<b>"]`, `["odd","<b>"]`},
		{`{"a":1}`, `{"a":1}`},
		{``, ``},
		{`["isolated",{"n1":["x"]}]`, "no link cut"},
	} {
		if got := describeFault(history.Fault{Name: "loss", Value: json.RawMessage(c.value)}, nodes); got != c.want {
			t.Errorf("describeFault(%s) = %q, want %q", c.value, got, c.want)
		}
	}
}

func TestTextFormatting(t *testing.T) {
	for _, c := range []struct{ in, want string }{
		{"", ""}, {"abcd", "abcd"}, {"abcde", "abc…"}, {"동네동네", "동네동네"}, {"동네동네동", "동네동…"},
	} {
		if got := truncate(c.in, 4); got != c.want {
			t.Errorf("truncate(%q, 4) = %q, want %q", c.in, got, c.want)
		}
		if got := truncate([]byte(c.in+strings.Repeat("x", 100)), 4); len([]rune(got)) != 4 {
			t.Errorf("truncate(long text that starts with %q, 4) = %q, want 4 characters", c.in, got)
		}
	}
	got := fmt.Sprintln(formatLatency(1500*time.Microsecond), seconds(1500*time.Millisecond))
	if got != "1.5 ms 1.50 s\n" {
		t.Errorf("formatLatency(1.5ms) and seconds(1.5s) = %q, want 1.5 ms and 1.50 s", got)
	}
	if got, want := escape("<a b='\"'>&\x00\x1b"), "&lt;a b=&#39;&#34;&#39;&gt;&amp;\uFFFD\uFFFD"; got != want {
		t.Errorf("escape = %q, want %q", got, want)
	}
}
