package main

import (
	"log/slog"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestFeatureJournalRejectsNames(t *testing.T) {
	g := newTestGateway(t)
	g.dataDir = t.TempDir()
	_, err := openFeatureJournal(g, "open", func(int) {})
	must(t, err)
	for name, want := range map[string]string{
		"open": "in use", "pay": "in use", "shop": "in use", idFile: "in use", restoringFile: "in use",
		"Pay": "must match", "": "must match", "..": "must match", "a/b": "must match",
	} {
		_, err := openFeatureJournal(g, name, func(int) {})
		wantError(t, err, want)
	}
	if entries, _ := os.ReadDir(g.dataDir); len(entries) != 1 {
		t.Errorf("DATA_DIR has %v, want only the open journal", entries)
	}
}

func TestFeatureJournalAppliesWhatAStartReads(t *testing.T) {
	type record struct {
		Number float64
		Cause  error // It can be encoded, but not decoded.
		hidden int
	}
	var log strings.Builder
	var applied []record
	dir := t.TempDir()
	restart := func() *featureJournal[record] {
		g := newTestGateway(t)
		g.dataDir = dir
		g.log = slog.New(slog.NewTextHandler(&log, nil))
		applied = nil
		j, err := openFeatureJournal(g, "notes", func(r record) { applied = append(applied, r) })
		must(t, err)
		return j
	}
	wantApplied := func(want ...record) {
		t.Helper()
		if !slices.Equal(applied, want) {
			t.Errorf("the applied records are %v, want %v", applied, want)
		}
	}

	j := restart()
	wantError(t, j.append(record{Number: math.NaN()}), "cannot encode")
	wantError(t, j.append(record{Cause: errSold}), "could not read")
	must(t, j.append(record{Number: 1, hidden: 2}))
	wantApplied(record{Number: 1})

	must(t, appendFile(filepath.Join(dir, "notes", "journal"), []byte("torn")))
	must(t, restart().append(record{Number: 2}))
	if !strings.Contains(log.String(), "dropped_bytes=4") {
		t.Errorf("the log is %s, want dropped_bytes=4", &log)
	}
	restart()
	wantApplied(record{Number: 1}, record{Number: 2})
}

// A feature that ignores the error must not append to a journal that it has read only in part.
func TestFailedOpenReturnsNoJournal(t *testing.T) {
	intact := string(journalLine([]byte("1")))
	for _, bad := range []string{"00000000 2\n", string(journalLine([]byte(`"2"`))), "00000000 \n"} {
		g := newTestGateway(t)
		g.dataDir = t.TempDir()
		path, content := filepath.Join(g.dataDir, "notes", "journal"), intact+bad+intact
		must(t, createFile(path, []byte(content)))
		j, err := openFeatureJournal(g, "notes", func(int) {})
		wantError(t, err, "cannot read the line")
		if j != nil || fileSize(path) != int64(len(content)) {
			t.Errorf("with the line %q, the journal is %v, want nil and an unchanged file", bad, j)
		}
	}
}

func TestLargeJournalLoadsCompletely(t *testing.T) {
	const records = 64
	line := journalLine([]byte(`"` + strings.Repeat("x", 100<<10) + `"`))
	g := newTestGateway(t)
	g.dataDir = t.TempDir()
	path := filepath.Join(g.dataDir, "notes", "journal")
	must(t, createFile(path, slices.Repeat(line, records)))
	applied := 0
	_, err := openFeatureJournal(g, "notes", func(string) { applied++ })
	must(t, err)
	if size := fileSize(path); applied != records || size != int64(records*len(line)) {
		t.Errorf("the start applied %d records and left %d bytes, want all", applied, size)
	}
}

// A sale must not go into a new or older file. The process ends, so this test starts another.
func TestShorterJournalEndsTheShop(t *testing.T) {
	changes := map[string]func(path string) error{
		"removed":   os.Remove,
		"shortened": func(path string) error { return os.Truncate(path, fileSize(path)-1) },
	}
	if change := changes[os.Getenv("JOURNAL_CHANGE")]; change != nil {
		s := &shop{journal: os.Getenv("JOURNAL_PATH")}
		must(t, s.load())
		s.store(sale{Listing: "a:1"}, saleOpen)
		must(t, s.load()) // The size must count both what a start has read, and later writes.
		s.store(sale{Listing: "a:1"}, saleSold)
		must(t, change(s.journal))
		s.store(sale{Listing: "a:2"}, saleOpen)
		return
	}
	for name := range changes {
		path := filepath.Join(t.TempDir(), "journal")
		child := exec.Command(os.Args[0], "-test.run=^TestShorterJournalEndsTheShop$")
		child.Env = append(os.Environ(), "JOURNAL_CHANGE="+name, "JOURNAL_PATH="+path)
		output, err := child.CombinedOutput()
		if err == nil || !strings.Contains(string(output), "changed while in use") {
			t.Errorf("%s: the process printed %s and ended with %v, want an exit", name, output, err)
		}
		if content, _ := os.ReadFile(path); strings.Contains(string(content), "a:2") {
			t.Errorf("the %s journal has the new sale, want no write", name)
		}
	}
}

// On Linux, the null device accepts a write but no sync.
func TestAppendFileSyncs(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("other systems can sync the null device")
	}
	wantError(t, appendFile(os.DevNull, []byte("x")), "^sync ")
}

func TestSaleIsAppliedAsGivenOrNotStored(t *testing.T) {
	s := &shop{journal: filepath.Join(t.TempDir(), "journal")}
	must(t, s.load())
	const notUTF8 = "\xff" // JSON replaces it.
	s.store(sale{Listing: "a:1", Title: notUTF8}, saleOpen)
	if got := s.sales["a:1"].Title; got != notUTF8 {
		t.Errorf("the sale's title is %q, want %q", got, notUTF8)
	}

	size := fileSize(s.journal)
	defer func() {
		err, _ := recover().(error)
		wantError(t, err, "cannot encode")
		if fileSize(s.journal) != size || len(s.sales) != 1 {
			t.Errorf("the journal has grown, or the sales are %v, want no change", s.sales)
		}
	}()
	s.store(sale{Listing: "a:2", Time: time.Now().AddDate(10_000, 0, 0)}, saleOpen)
}
