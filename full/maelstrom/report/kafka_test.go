package report

import (
	"encoding/json"
	"fmt"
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

// okOperation returns the invocation and the completion of a successful operation. The arguments
// from and to are its start and end in seconds.
func okOperation(process int, f string, from, to int, request, response string) []history.Op {
	return []history.Op{
		{Time: time.Duration(from) * time.Second, Process: process, F: f, Value: json.RawMessage(request)},
		{
			Time: time.Duration(to) * time.Second, Type: history.OK, Process: process, F: f,
			Value: json.RawMessage(response),
		}}
}

// kafkaSample returns a run of 10 s. Message 5 of key 9 is acknowledged at 1 s and polled at 4 s.
// Message 6 is never polled.
func kafkaSample() *history.Run {
	return &history.Run{Workload: "kafka", Nodes: []string{"n1"}, Elapsed: 10 * time.Second,
		Settings: []history.Setting{{Name: "concurrency", Value: "2"}}, Ops: slices.Concat(
			okOperation(3, "assign", 0, 0, `["9"]`, `["9"]`),
			okOperation(0, "send", 0, 1, `[["send","9",5]]`, `[["send","9",[0,5]]]`),
			okOperation(0, "send", 1, 2, `[["send","9",6]]`, `[["send","9",[1,6]]]`),
			okOperation(3, "poll", 3, 4, `[["poll"]]`, `[["poll",{"9":[[0,5]]}]]`))}
}

// curvePeaks returns the y-coordinate of each curve's highest point, by the curve's name in the
// legend.
func curvePeaks(all []element) map[string]string {
	curves := selectElements(all, "path", "curve") // the plot's curves come before those in the legend
	highest := map[string]string{}
	for _, text := range selectElements(all, "text", "") {
		i := len(highest)
		isCurveName := strings.HasPrefix(text.text, "key ") || strings.HasPrefix(text.text, "client ")
		if !isCurveName || text.attributes["text-anchor"] != "start" {
			continue
		}
		var top float64 = plotHeight
		// The path data is "Mx yLx y...". A curve with a single point ends in "h2".
		for point := range strings.SplitSeq(strings.TrimSuffix(curves[i].attributes["d"][1:], "h2"), "L") {
			var x, y float64
			fmt.Sscan(point, &x, &y)
			top = min(top, y)
		}
		highest[text.text] = fmt.Sprint(top)
	}
	return highest
}

func TestKafkaPlots(t *testing.T) {
	files := writeReport(t, kafkaSample(), check.Results{}, Options{})
	for name, want := range map[string]map[string]string{
		// Each curve must peak at y = 34, the top of the plot. Here the peak is the two messages
		// that are unseen from 2 s to 4 s.
		"unseen.svg": {"key 9": "34"},
		// In the lag plots, the peak is a lag of 1 s, because the poll at 3 s missed a message that
		// was acknowledged at 2 s.
		"realtime-lag-key.svg":        {"key 9": "34"},
		"realtime-lag-thread.svg":     {"client 1": "34"},
		"realtime-lag-thread-key.svg": {"client 1, key 9": "34"},
	} {
		if diff := cmp.Diff(want, curvePeaks(parseElements(t, name, files[name]))); diff != "" {
			t.Errorf("%s: highest points mismatch (-want +got):\n%s", name, diff)
		}
		if !strings.Contains(files["index.html"], `<a href="`+name) {
			t.Errorf("index.html does not name %s", name)
		}
	}
}

// Each key of lin-kv has its own results, history and timeline. A key that failed is listed first.
func TestEachKeyHasItsOwnFiles(t *testing.T) {
	run := &history.Run{Workload: "lin-kv", Nodes: []string{"n1"}, Elapsed: 9 * time.Second, Ops: slices.Concat(
		okOperation(0, "write", 0, 1, `[1,4]`, `[1,4]`), nemesisOps("kill", 1500, `["killed",["n1"]]`),
		okOperation(1, "read", 2, 3, `[2,null]`, `[2,7]`))}
	key := func(n int, valid bool) edn.Pair {
		return edn.Pair{Key: edn.Raw(fmt.Sprint(n)), Value: edn.Of("valid?", valid)}
	}
	results := check.Results{Fields: edn.Of("workload", edn.Of("results", edn.Map{key(1, true), key(2, false)}))}
	dir := t.TempDir()
	if err := Write(dir, run, results, Options{}); err != nil {
		t.Fatal(err)
	}
	read := func(name string) string {
		text, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	if got := read("independent/2/results.edn"); got != "{:valid? false}\n" {
		t.Errorf("results of key 2 = %q, want {:valid? false}", got)
	}
	ops := strings.Split(strings.TrimSpace(read("independent/2/history.edn")), "\n")
	if len(ops) != 4 || !strings.Contains(ops[0], ":kill") || !strings.Contains(ops[3], ":value 7") {
		t.Errorf("history of key 2: %q, want the nemesis and the read of 7", ops)
	}
	timeline := read("independent/1/timeline.html")
	if !strings.Contains(timeline, "lin-kv, key 1") ||
		!strings.Contains(timeline, "../../index.html") || strings.Contains(timeline, "read") {
		t.Errorf("want a timeline of key 1 with its title and a link to the report, "+
			"and without the read of key 2; got:\n%s",
			timeline)
	}
	page := read("index.html")
	if strings.Index(page, "independent/2/timeline.html") > strings.Index(page, "independent/1/timeline.html") {
		t.Error("index.html lists the failed key 2 after the valid key 1, want it first")
	}
}
