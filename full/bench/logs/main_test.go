package main

import (
	"context"
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"dongne/full/bench/proc"
	"dongne/full/bench/report"
	"dongne/full/bench/report/reporttest"
)

func TestMain(m *testing.M) {
	serveFakeIfChild()
	os.Exit(m.Run())
}

var tinyOptions = options{Options: report.Options{Seconds: 1, Rounds: 1}, lines: 10_000, maxRuns: 1, seed: 1}

func TestMeasurePrintsEveryFigure(t *testing.T) {
	program, err := proc.Build(t.Context(), t.TempDir(), "dongne/full/logs")
	if err != nil {
		t.Fatal(err)
	}
	o := tinyOptions
	o.Only = "ours,cold"
	checkOutput(t, o, program, "median query times", "trace ID with empty caches, round trips: ",
		"trace ID with empty caches, % of the bucket fetched: ")
}

func TestExpectedResultsMatchFake(t *testing.T) {
	// With this variable set, the test binary (os.Args[0]) runs as the fake service. An empty value
	// selects no bug.
	t.Setenv("FAKE_LOGS", "")
	o := tinyOptions
	o.Only = "ours"
	checkOutput(t, o, os.Args[0], "median query times")
}

// checkOutput runs the benchmark, and fails the test unless the output contains the given strings,
// every goal, and figures for every system.
func checkOutput(t *testing.T, o options, program string, wants ...string) {
	t.Helper()
	run := func(ctx context.Context, r *report.Report) error { return o.measure(ctx, r, program) }
	reporttest.Run(t, run, append(wants, "ingestion, MB per CPU second: ", "disk, bytes per line: ",
		"peak memory, MiB: ", "trace ID, ms: ",
		"2 words and level in 1 h, ms: ", "phrase, ms: ", "count by level and hour, ms: ",
		"newest 100, ms: ")...)
}

func TestMeasurementsDetectBugs(t *testing.T) {
	d, err := generateDataset(t.Context(), 1, 2000)
	if err != nil {
		t.Fatal(err)
	}
	// Each bug of fakeService maps to a part of the expected error.
	for bug, want := range map[string]string{
		"loses a line":                "2000 lines were acknowledged, but the service stored 1999",
		"duplicates lines":            "2000 lines were acknowledged, but the service stored 4000",
		"reports incomplete coverage": "the response is incomplete",
		"returns a wrong line":        "the returned lines differ from the matching lines",
		"miscounts":                   "expected groups",
	} {
		t.Run(bug, func(t *testing.T) {
			t.Setenv("FAKE_LOGS", bug)
			_, err := measureSystem(t.Context(), dongneSystem(os.Args[0]), t.TempDir(), d, tinyOptions)
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("measureSystem: error %v, want one with %q", err, want)
			}
		})
	}
}

func TestPublicFlagUnsetOrEmptyDirectory(t *testing.T) {
	var out strings.Builder
	b := benchmark{Report: &report.Report{Out: &out}, options: tinyOptions}
	b.lines = 2000
	_, err := b.generatePublicDataset(t.Context())
	if err != nil || !strings.Contains(out.String(), "set -public") {
		t.Errorf("without -public: error %v, printed %q; want generated lines and a hint", err, &out)
	}
	b.publicDir = t.TempDir()
	_, err = b.generatePublicDataset(t.Context())
	if err == nil || !strings.Contains(err.Error(), "-public: no *.log") {
		t.Errorf("with an empty directory: error %v, want one that names -public", err)
	}
}

// The expected results for public lines must agree with the fake service, and the generated lines
// must differ from the samples only in their numbers.
func TestPublicLinesDifferOnlyInNumbers(t *testing.T) {
	t.Setenv("FAKE_LOGS", "")
	const text = "17:04:31 sshd[24200]: \"Failed password\" for root from 173.234.31.186: C:\\new 1024011234567"
	dir := t.TempDir()
	for _, name := range []string{"OpenSSH_2k.log", "Linux.log"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text+"\r\n"+text+" again\n"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	o := tinyOptions
	o.lines, o.publicDir = 500, dir
	b := benchmark{Report: &report.Report{Out: io.Discard}, options: o}
	d, err := b.generatePublicDataset(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if _, err := measureSystem(t.Context(), dongneSystem(os.Args[0]), t.TempDir(), d, o); err != nil {
		t.Error(err)
	}
	// Mask the digits, and compare the rest of each generated message with the sample.
	digits, seen := regexp.MustCompile(`\d`), map[string]bool{}
	d.forEachLine(func(line []byte) error {
		var got struct{ Service, Msg string }
		if err := json.Unmarshal(line, &got); err != nil {
			t.Errorf("Unmarshal(%s) = %v, want valid JSON", line, err)
		}
		masked := digits.ReplaceAllString(strings.TrimSuffix(got.Msg, " again"), "#")
		isKnownService := got.Service == "linux" || got.Service == "openssh"
		if masked != digits.ReplaceAllString(text, "#") || !isKnownService {
			t.Errorf("generated %s, want the service linux or openssh and the message %s with other numbers",
				line, text)
		}
		seen[got.Msg] = true
		return nil
	})
	if len(seen) < 100 {
		t.Errorf("500 lines have %d distinct messages, want at least 100", len(seen))
	}
}
