package cli

import (
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"dongne/full/maelstrom/workload"
)

// For every workload, analyze prints the same conclusion and writes the same files as the run did.
// With --history, it reaches the same verdict from either history.edn or history.jsonl alone.
func TestAnalyze(t *testing.T) {
	for _, name := range workload.Names() {
		store := t.TempDir()
		latest := store + "/latest/"
		original := runCommand(t, exitValid, "sim --seed 2 --nemesis partition,kill --nemesis-interval 0.5"+
			" --time-limit 2 --recovery 5 -w "+name+" --store "+store)
		before := readRunFiles(t, latest)
		for _, file := range []string{"results.edn", "index.html", "messages.svg", "timeline.html"} {
			if err := os.Remove(latest + file); err != nil {
				t.Fatal(err)
			}
		}
		if again := runCommand(t, exitValid, "analyze --store "+store); !strings.HasSuffix(original, again) {
			t.Errorf("%s: analyze printed\n%s\nwant the end of the run's output\n%s", name, again, original)
		}
		if !maps.Equal(before, readRunFiles(t, latest)) {
			t.Errorf("%s: analyze wrote different files than the run, want identical ones", name)
		}
		runWithStore(t, exitValid, "analyze -w "+name+" --history "+latest+"history.edn")
		runWithStore(t, exitValid, "analyze -w "+name+" --history "+latest+"history.jsonl")
		runCommand(t, exitArguments, "analyze -t 7 --store "+store, "which contains 1 run")
	}
}

// A history from another program is checked against the requested consistency models. A malformed
// one is rejected.
func TestAnalyzeForeignHistory(t *testing.T) {
	// The first two transactions each read the key that the other appends to, and miss that append.
	const writeSkew = `[{:type :invoke, :value [[:r :x nil] [:append :y 1]], :process 0}
 {:type :invoke, :value [[:r :y nil] [:append :x 1]], :process 1}
 {:type :ok, :value [[:r :x []] [:append :y 1]], :process 0}
 {:type :ok, :value [[:r :y []] [:append :x 1]], :process 1}
 {:type :invoke, :value [[:r :y nil]], :process 1}
 {:type :ok, :value [[:r :y [1]]], :process 1}]`
	for _, c := range []struct {
		text, options string
		code          int
		want          string
	}{
		{writeSkew, "-w txn-list-append", exitInvalid,
			`G2-item (write skew): T1 (process 1 at 0.001 s) read [] from key "y", so it missed the 1 that T2 (process 0 at 0 s)`},
		{writeSkew, "-w txn-list-append --consistency-models snapshot-isolation", exitValid, "VALID"},
		{writeSkew, "-w txn-list-append --consistency-models snapshot", exitArguments,
			`unknown consistency model "snapshot"`},
		{writeSkew, "", exitArguments, "--history needs a valid --workload"},
		{writeSkew[:200], "-w txn-list-append", exitArguments,
			"history.edn: line 4: unexpected end of input in the middle of a value"},
	} {
		file := filepath.Join(t.TempDir(), "history.edn")
		if err := os.WriteFile(file, []byte(c.text), 0o644); err != nil {
			t.Fatal(err)
		}
		store := filepath.Join(t.TempDir(), "store")
		runCommand(t, c.code, "analyze --history "+file+" --store "+store+" "+c.options, c.want)
		_, err := os.Stat(store)
		if wantStore := c.code != exitArguments; (err == nil) != wantStore {
			t.Errorf("analyze %s: Stat(store) = %v, want a store unless the arguments are invalid", c.options, err)
		}
	}
}

// A run from the first release can be analyzed, and its history is rewritten in the format that
// other tools read.
func TestAnalyzeConvertsHistoryOfFirstRelease(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "old-run")
	if err := os.CopyFS(dir, os.DirFS("testdata/old-run")); err != nil {
		t.Fatal(err)
	}
	runCommand(t, exitValid, "analyze --consistency-models read-uncommitted -t "+dir)
	text := readRunFiles(t, dir)["history.edn"]
	if !strings.Contains(text, ":value [[:r ") || strings.Contains(text, `["`) {
		t.Errorf("history.edn does not use keywords for reads and writes:\n%.500s", text)
	}
}

// The summary of a valid run shows its error replies. A custom error code is still shown when the
// stored run is analyzed again.
func TestErrorRepliesOfValidRun(t *testing.T) {
	const want = "\n  errors       1 × error 1001: my log is damaged\n"
	store := runWithStore(t, exitValid, "analyze -w unique-ids --history testdata/custom-code.jsonl", want)
	if text := runCommand(t, exitValid, "analyze --store "+store, want); strings.Contains(text, "\n  messages") {
		t.Errorf("the summary counts messages, but the history has none:\n%s", text)
	}
}
