package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"dongne/maelstrom/workload"
)

// What a run of any workload leaves in EDN and in JSON can be taken elsewhere, and has the same verdict there.
func TestAnalyzeHistory(t *testing.T) {
	t.Parallel()
	for _, name := range workload.Names() {
		store := t.TempDir()
		args := []string{"sim", "-w", name, "--seed", "2", "--nemesis", "partition,kill", "--nemesis-interval", "1", "--time-limit", "5", "--store", store}
		if name == "lin-kv" {
			args = append(args, "--concurrency", "2n")
		}
		code, said, errs := inProcess(t, args...)
		if code != exitValid {
			t.Errorf("%q: exit code %d\n%s%s", args, code, said, errs)
			continue
		}
		for _, file := range []string{"history.edn", "history.jsonl"} {
			if code, said, errs := inProcess(t, "analyze", "--history", filepath.Join(store, "latest", file), "-w", name, "--store", t.TempDir()); code != exitValid {
				t.Errorf("%s of %s: exit code %d\n%s%s", file, name, code, said, errs)
			}
		}
	}
}

// A history of somebody else is judged by the models that are asked for, and one that is none is refused.
func TestAnalyzeForeignHistory(t *testing.T) {
	t.Parallel()
	const skew = `[{:type :invoke, :value [[:r :x nil] [:append :y 1]], :process 0}
 {:type :invoke, :value [[:r :y nil] [:append :x 1]], :process 1}
 {:type :ok, :value [[:r :x []] [:append :y 1]], :process 0}
 {:type :ok, :value [[:r :y []] [:append :x 1]], :process 1}
 {:type :invoke, :value [[:r :y nil]], :process 1}
 {:type :ok, :value [[:r :y [1]]], :process 1}]`
	for _, c := range []struct {
		text, options string
		code          int
		says          string
	}{
		{skew, "-w txn-list-append", exitInvalid, `G2-item (write skew): T1 (process 1 at 0.001 s) read key "y" as [], without the 1 of T2 (process 0 at 0 s)`},
		{skew, "-w txn-list-append --consistency-models snapshot-isolation", exitValid, "VALID"},
		{skew, "-w txn-list-append --consistency-models snapshot", exitArguments, `no consistency model "snapshot"`},
		{skew, "", exitArguments, "--history takes a --workload, one of "},
		{skew[:200], "-w txn-list-append", exitArguments, "history.edn: line 4: the text ends in the middle of a value"},
	} {
		file := filepath.Join(t.TempDir(), "history.edn")
		if err := os.WriteFile(file, []byte(c.text), 0o644); err != nil {
			t.Fatal(err)
		}
		store := filepath.Join(t.TempDir(), "store")
		code, said, errs := inProcess(t, append([]string{"analyze", "--history", file, "--store", store}, strings.Fields(c.options)...)...)
		if code != c.code || !strings.Contains(said+errs, c.says) {
			t.Errorf("analyze %s: exit code %d, want %d and %q in\n%s%s", c.options, code, c.code, c.says, said, errs)
		}
		if _, err := os.Stat(store); (err == nil) != (code != exitArguments) {
			t.Errorf("analyze %s: the store: %v", c.options, err)
		}
	}
}

// A run that the first released version wrote is judged as others are, and its history becomes one that other tools take.
func TestAnalyzeOldRun(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "old-run")
	if err := os.CopyFS(dir, os.DirFS("testdata/old-run")); err != nil {
		t.Fatal(err)
	}
	if code, said, errs := inProcess(t, "analyze", "-t", dir, "--consistency-models", "read-uncommitted"); code != exitValid {
		t.Errorf("exit code %d\n%s%s", code, said, errs)
	}
	text, err := os.ReadFile(filepath.Join(dir, "history.edn"))
	if err != nil || !strings.Contains(string(text), ":value [[:r ") || strings.Contains(string(text), `["`) {
		t.Errorf("history.edn: %v\n%.500s", err, text)
	}
}
