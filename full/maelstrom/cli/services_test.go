//go:build unix

package cli

import (
	"errors"
	"flag"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"dongne/full/maelstrom/check"
	"dongne/full/maelstrom/history"
	"dongne/full/maelstrom/services"
)

func mustParseServices(t *testing.T, args ...string) *servicesOptions {
	t.Helper()
	o, err := parseServicesOptions(invocation{stdout: io.Discard, args: args})
	if err != nil {
		t.Fatalf("parseServicesOptions(%q) failed: %v", args, err)
	}
	return o
}

// A run prints a replay command after "Again:". Parsing that command gives the same options as
// parsing the original command line.
func TestServicesReplayCommandHasSameOptions(t *testing.T) {
	binary := filepath.Join(t.TempDir(), "ana's pay")
	if err := os.WriteFile(binary, []byte("#!/bin/sh\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	allOptions := strings.Fields(`-w chat --workload pay --node-count 2 --shards 3 --concurrency 5 --readers 7
		--time-limit 2m --rate 12.5 --nemesis kill,pause --nemesis-interval 1500ms --recovery 9
		--patience 0.25 --seed 4 --store dynamodb`)
	allOptions = append(allOptions, "--store", "my reports", "--bin", binary)
	// Check that allOptions includes every option of the command.
	new(servicesOptions).flagSet(new(string)).VisitAll(func(f *flag.Flag) {
		if !slices.Contains(allOptions, withDashes(f.Name)) {
			t.Errorf("add %s to this test", withDashes(f.Name))
		}
	})
	for _, args := range [][]string{allOptions, {}, {"--seed", "0"}, {"-w", "market", "--bin", t.TempDir()}} {
		first := mustParseServices(t, args...)
		second := mustParseServices(t, first.replayArgs[1:]...)
		diff := cmp.Diff(first, second, cmp.AllowUnexported(servicesOptions{}),
			cmpopts.IgnoreFields(services.Options{}, "Log"))
		if diff != "" {
			t.Errorf("%q is repeated as %q (-first +second):\n%s", args, first.replayArgs, diff)
		}
	}
	line := shellQuote(mustParseServices(t, allOptions...).replayArgs...)
	if !strings.Contains(line, `/ana'\''s pay' `) {
		t.Errorf("--bin is not quoted in %s", line)
	}
}

// A value of --store that resembles a store's name is rejected, unless it clearly means a directory.
func TestServicesRejectsMistypedStore(t *testing.T) {
	t.Chdir(t.TempDir())
	for line, want := range map[string]string{
		"--store postgress":                 "did you mean postgres? To write reports to that directory, use ./postgress",
		"--store PostgreSQL":                "did you mean postgres?",
		"--store ectd --store reports":      "did you mean etcd?",
		"--store reports --store dynamo-db": "did you mean dynamodb?",
	} {
		_, err := parseServicesOptions(invocation{args: strings.Fields(line)})
		if !errors.Is(err, errArguments) || !strings.Contains(err.Error(), want) {
			t.Errorf("services %s: error %v, want %q", line, err, want)
		}
	}
	if err := os.Mkdir("files", 0o755); err != nil {
		t.Fatal(err)
	}
	// These values are accepted as the directory for reports.
	for line, want := range map[string]string{
		"--store reports":            "reports",
		"--store ./postgres":         "./postgres",
		"--store files":              "files",
		"--store etcd1 --store etcd": "etcd1",
	} {
		if got := mustParseServices(t, strings.Fields(line)...).reportDir; got != want {
			t.Errorf("services %s writes reports to %q, want %q", line, got, want)
		}
	}
}

// Only a valid run says that its checks were verified.
func TestServicesConclusion(t *testing.T) {
	for verdict, want := range map[check.Verdict]string{
		check.True:    "verified     Nothing is lost.",
		check.False:   "expected     Nothing is lost.",
		check.Unknown: "expected     Nothing is lost.",
	} {
		lines := servicesConclusion(&servicesOptions{}, services.Outcome{
			History: &history.Run{},
			Results: check.Results{Valid: verdict},
			Summary: services.Summary{Checks: []string{"Nothing is lost."}},
		})
		if !slices.Contains(lines, "  "+want) {
			t.Errorf("verdict %v: the conclusion lacks %q: %q", verdict, want, lines)
		}
	}
}
