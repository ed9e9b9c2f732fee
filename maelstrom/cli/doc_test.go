package cli

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"dongne/maelstrom/workload"
)

// inProcess runs a command, and returns its exit code and what it prints.
func inProcess(t *testing.T, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	var out, errs bytes.Buffer
	code = Run(t.Context(), args, strings.NewReader(""), &out, &errs, func(string) string { return "" })
	return code, out.String(), errs.String()
}

// Every workload says what it promises, and shows what it asks and a built-in node answers.
func TestDoc(t *testing.T) {
	t.Parallel()
	for _, name := range workload.Names() {
		code, text, errs := inProcess(t, "doc", name)
		if code != exitValid || len(promises[name]) == 0 || strings.Count(text, "\n  answers {\"type\":\"") < 1 || strings.Contains(text, `"type":"error"`) {
			t.Errorf("doc %s: exit code %d %s\n%s", name, code, errs, text)
		}
	}
	_, text, _ := inProcess(t, "doc", "protocol", "services", "errors")
	for _, want := range []string{`"node_ids":["n1"`, `answers {"type":"cas_ok"}`, `answers {"type":"ts_ok","ts":0}`, "22  precondition-failed      definite", "13  crash                    may have"} {
		if !strings.Contains(text, want) {
			t.Errorf("doc lacks %q:\n%s", want, text)
		}
	}
	if code, _, errs := inProcess(t, "doc", "chess"); code != exitArguments || !strings.Contains(errs, `doc "chess": there are protocol`) {
		t.Errorf("doc chess: exit code %d, %s", code, errs)
	}
}

// A run that is judged again, from its files alone, has the same results and the same report.
func TestAnalyze(t *testing.T) {
	t.Parallel()
	store := t.TempDir()
	code, said, errs := inProcess(t, "sim", "-w", "broadcast", "--mutant", "broadcast-forgetful", "--seed", "3", "--nemesis", "partition", "--time-limit", "5", "--store", store)
	if code != exitInvalid {
		t.Fatalf("exit code %d\n%s%s", code, said, errs)
	}
	read := func(name string) string {
		text, err := os.ReadFile(filepath.Join(store, "latest", name))
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	before := map[string]string{}
	for _, name := range []string{"results.edn", "index.html", "messages.svg", "timeline.html"} {
		before[name] = read(name)
		if err := os.Remove(filepath.Join(store, "latest", name)); err != nil {
			t.Fatal(err)
		}
	}
	code, again, errs := inProcess(t, "analyze", "--store", store)
	if code != exitInvalid || !strings.HasSuffix(said, again) {
		t.Errorf("analyze: exit code %d, %s\n%s\nbefore:\n%s", code, errs, again, said)
	}
	for name, text := range before {
		if read(name) != text {
			t.Errorf("%s is another after analyze", name)
		}
	}
	if code, _, errs := inProcess(t, "analyze", "-t", "7", "--store", store); code != exitArguments || !strings.Contains(errs, "it has 1") {
		t.Errorf("analyze -t 7: exit code %d, %s", code, errs)
	}
}

// Of no workload does analyze change a file.
func TestAnalyzeChangesNothing(t *testing.T) {
	t.Parallel()
	for _, name := range workload.Names() {
		store := t.TempDir()
		args := []string{"sim", "-w", name, "--seed", "2", "--nemesis", "partition,kill", "--nemesis-interval", "1", "--time-limit", "5", "--store", store}
		if name == "lin-kv" {
			args = append(args, "--concurrency", "2n")
		}
		if code, said, errs := inProcess(t, args...); code != exitValid {
			t.Errorf("%q: exit code %d\n%s%s", args, code, said, errs)
			continue
		}
		before := files(t, filepath.Join(store, "latest"))
		if code, _, errs := inProcess(t, "analyze", "--store", store); code != exitValid {
			t.Errorf("%s: analyze: exit code %d, %s", name, code, errs)
		}
		for path, text := range files(t, filepath.Join(store, "latest")) {
			if before[path] != text {
				t.Errorf("%s: %s is another after analyze", name, path)
			}
		}
	}
}

// files returns the text of all files in a folder, by path.
func files(t *testing.T, dir string) map[string]string {
	t.Helper()
	all, root := map[string]string{}, os.DirFS(dir)
	err := fs.WalkDir(root, ".", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		text, err := fs.ReadFile(root, path)
		all[path] = string(text)
		return err
	})
	if err != nil || all["history.edn"] == "" {
		t.Fatalf("%s has %d files and no history: %v", dir, len(all), err)
	}
	return all
}
