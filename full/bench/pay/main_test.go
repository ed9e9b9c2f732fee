package main

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"dongne/full/bench/load"
	"dongne/full/bench/proc"
	"dongne/full/bench/report"
	"dongne/full/bench/report/reporttest"
)

func TestMain(m *testing.M) {
	proc.RunIfChild(peerEnv, runPeer)
	os.Exit(m.Run())
}

var tinyOptions = options{
	Options:       report.Options{Seconds: 0.1, Rounds: 1},
	warmupSeconds: 0.1,
	accounts:      20,
	clientCounts:  []int{1, 16, 64},
	batchClients:  2,
	batchSizes:    []int{5, 50},
	seed:          1,
	quietPeriod:   200 * time.Millisecond,
	transfers:     3000,
}

func TestMeasurePrintsEveryFigure(t *testing.T) {
	reporttest.Run(t, tinyOptions.run, "hot account, 64 clients ÷ PostgreSQL's procedure: ",
		"hot account, 64 clients ÷ PostgreSQL with 64 per commit: ",
		"random accounts, 16 clients ÷ PostgreSQL's procedure: ",
		"one client ÷ the disk's rate: ",
		"hot account ÷ random accounts, 64 clients: ",
		"on PostgreSQL: hot account", dongneEtcdName,
		"batches of 50 transfers ÷ single transfers in PostgreSQL with 64 per commit: ",
		"repeated requests per second: ", "write + fdatasync/s")
}

// memorySystem returns a system that serves a memoryEngine with the given bug.
func memorySystem(t *testing.T, bug string) system {
	return system{name: "memory", supportsBatches: true, runsStorm: true,
		start: func(_ context.Context, c config) (*server, error) {
			m := newMemoryEngine(c.Accounts, c.Opening)
			m.bug = bug
			return memoryServer(t, m), nil
		}}
}

func TestMeasurementsDetectBugs(t *testing.T) {
	// Each bug of memoryEngine maps to a part of the expected error. The empty key means no bug,
	// and then there must be no error.
	for bug, want := range map[string]string{
		"":              "",
		"loses":         "its acknowledged transfers add up to",
		"mints":         "its acknowledged transfers add up to",
		"hides replays": `replayed ""`,
		"pays again":    "repeated requests changed the state",
		"forgets keys":  `replayed ""`,
	} {
		t.Run(bug, func(t *testing.T) {
			o := tinyOptions
			o.Seconds, o.clientCounts, o.quietPeriod = 0.05, []int{1, 8}, 50*time.Millisecond
			sys := memorySystem(t, bug)
			cells := cellsOf(sys, o)
			f, done, err := measureSystem(t.Context(), sys, "", cells, o)
			// The 7 cells are two workloads with two client counts each, two batch sizes, and the
			// storm.
			if want == "" && (err != nil || done != 7) {
				t.Errorf("measureSystem measured %d cells, error %v; want 7 and nil", done, err)
			}
			if want != "" && (err == nil || !strings.Contains(err.Error(), want)) {
				t.Errorf("measureSystem: error %v, want one with %q", err, want)
			}
			for _, c := range cells {
				p50 := f[c.figure("p50")]
				if want == "" && (f[c.figure(proc.Rate)] <= 0 || p50 <= 0 || f[c.figure("p99")] < p50) {
					t.Errorf("cell %+v has the figures %+v, want a rate > 0 and p99 ≥ p50 > 0", c, f)
				}
			}
		})
	}
}

func TestPostRetriesWithSameKeyAfter503(t *testing.T) {
	var keys []string
	srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		keys = append(keys, r.Header.Get("Idempotency-Key"))
		if len(keys) == 1 {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		w.WriteHeader(http.StatusCreated)
	}))
	defer srv.Close()
	conn := must(load.DialHTTP(t.Context(), srv.Listener.Addr().String()))
	defer conn.Close()
	err := postTransfer(conn, order{key: "k1", from: 1, to: 2, amount: 3}, nil)
	if err != nil || !slices.Equal(keys, []string{"k1", "k1"}) {
		t.Errorf("postTransfer = %v with the keys %q, want nil and k1 twice", err, keys)
	}
}

func TestGoalsAreRatiosToPeers(t *testing.T) {
	// Each field is a rate for one workload. A number in a field's name is the number of clients.
	type rates struct{ hot64, uniform1, uniform16, uniform64, batch float64 }
	row := func(name string, r rates) report.Row {
		m := report.Figures{}
		for c, rate := range map[cell]float64{
			{hotPart, 16}:           0,
			{hotPart, 64}:           r.hot64,
			{uniformPart, 1}:        r.uniform1,
			{uniformPart, 16}:       r.uniform16,
			{uniformPart, 64}:       r.uniform64,
			{"batches of 1000", 64}: r.batch,
			{stormPart, 64}:         60_000,
		} {
			m[c.figure(proc.Rate)] = rate
		}
		return report.Row{Name: name, Rounds: []report.Figures{m}}
	}
	var out strings.Builder
	b := benchmark{Report: &report.Report{Out: &out},
		options: options{batchClients: 64, batchSizes: []int{100, 1000}}, disk: proc.DiskRates{1000}}
	b.results.Rows = []report.Row{
		row(dongneFilesName, rates{hot64: 40, uniform1: 500, uniform16: 70, uniform64: 80, batch: 900}),
		row(procedureName, rates{hot64: 2, uniform16: 7, uniform64: 10}),
		row(combinerName, rates{hot64: 10, uniform64: 30, batch: 100}),
		row(dongnePostgresName, rates{hot64: 24}),
	}
	b.recordGoals()
	b.Finish()
	for _, want := range []string{"hot account, 64 clients ÷ PostgreSQL's procedure: 20.00 (",
		"hot account, 64 clients ÷ PostgreSQL with 64 per commit: 4.00 (",
		"random accounts, 16 clients ÷ PostgreSQL's procedure: 10.00 (",
		"random accounts, 64 clients ÷ PostgreSQL's procedure: 8.00 (",
		"one client ÷ the disk's rate: 0.50 (goal ≥ 0.70: missed)",
		"hot account ÷ random accounts, 64 clients: 0.50 (",
		"on PostgreSQL: hot account, 64 clients ÷ its procedure: 12.00 (goal ≥ 10.00: met)",
		"transfers ÷ single transfers in PostgreSQL with 64 per commit: 30.00 (",
		"transfers ÷ the same batches in PostgreSQL: 9.00 (",
		"repeated requests per second: 60000.00 (goal ≥ 30000.00: met)"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("the output does not contain %q:\n%s", want, &out)
		}
	}
}

func TestMemoryModePrintsEveryGoal(t *testing.T) {
	o := tinyOptions
	o.memory = true
	reporttest.Run(t, o.run, "peak RssAnon, MiB; 3,000 transfers ÷ 300 transfers: ",
		"ready after kill -9, s", "pages of any account")
}

func TestListFilesReflectsChangesExceptProfiles(t *testing.T) {
	dir := t.TempDir()
	list := func() string {
		t.Helper()
		text := must(listFiles(dir))
		return text
	}
	write := func(name, text string) {
		t.Helper()
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Mkdir(filepath.Join(dir, "profiles"), 0o700); err != nil {
		t.Fatal(err)
	}
	empty := list()
	write("log", "one")
	written := list()
	if err := os.Chtimes(filepath.Join(dir, "log"), time.Unix(1, 0), time.Unix(1, 0)); err != nil {
		t.Fatal(err)
	}
	touched := list()
	write("profiles/cpu", "x")
	if written == empty || touched == written || list() != touched {
		t.Errorf("listFiles = %q when empty, %q after a write, %q after Chtimes and %q after a profile; "+
			"want a change in each step except the last", empty, written, touched, list())
	}
	if !strings.Contains(written, fmt.Sprintf("%s 3 ", filepath.Join(dir, "log"))) {
		t.Errorf("listFiles = %q, want the file's path and size", written)
	}
}
