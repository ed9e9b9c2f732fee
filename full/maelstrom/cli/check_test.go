package cli

import (
	"context"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func TestCheckArguments(t *testing.T) {
	for args, want := range map[string]string{
		"check geo":         `cannot check "geo"; use chat, pay`,
		"check chat pay":    `cannot check "chat pay"`,
		"check --seeds 5-1": `invalid --seeds "5-1"`,
		"check --seeds=":    `invalid --seeds ""`,
		"check --seed 1":    "--seeds",
	} {
		runCommand(t, exitArguments, args, want)
	}
	runCommand(t, exitValid, "check pay -h", "usage: maelstrom check [chat|pay]")
}

// The output names the service, and the report links to the detailed runs.
func TestCheckOneSeed(t *testing.T) {
	store := t.TempDir()
	output := runCommand(t, exitValid, "check pay --seeds 2 --store "+store,
		"pay's log (g-counter workload): VALID", "pay's ledger (bank workload): VALID",
		"1 seed passed", "seq-kv", "files or a database", "Everything looks good!")
	if strings.Contains(output, "chat") {
		t.Errorf("check pay mentions chat:\n%s", output)
	}
	_, path, _ := strings.Cut(strings.TrimSpace(output), "\nReport: ")
	page, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	links := regexp.MustCompile(`<a href="(.*?)"`).FindAllSubmatch(page, -1)
	if len(links) != 2 {
		t.Errorf("the report has %d links, want 2", len(links))
	}
	for _, link := range links {
		runCommand(t, exitValid, "analyze -t "+filepath.Join(filepath.Dir(path), filepath.Dir(string(link[1]))))
	}
	runCommand(t, exitArguments, "analyze --store "+store, "is not a single run", "ledger-seed-2")
}

func TestCheckInterrupted(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	var out strings.Builder
	code := Run(ctx, []string{"check", "chat", "--store", t.TempDir()}, nil, &out, &out, os.Getenv)
	if code != exitUnknown || !strings.Contains(out.String(), "The check was interrupted.") {
		t.Errorf("exit code %d, want %d and a note about the interrupt\n%s", code, exitUnknown, &out)
	}
}

func TestCheckRejectsDatabaseAsStore(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, store := range []string{"postgres", "etcd"} {
		var out strings.Builder
		code := Run(t.Context(), []string{"check", "--seeds", "1", "--store", store}, nil, &out, &out, os.Getenv)
		if code == exitValid || !strings.Contains(out.String(), "directory for reports") {
			t.Errorf("check --store %q exited with %d and printed %q, want a usage error",
				store, code, out.String())
		}
	}
}
