package journal_test

import (
	"bytes"
	"log"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/sharedlog/journal"
)

// TestOpenReadsStoredJournal opens a journal that release 0.2.0 wrote.
func TestOpenReadsStoredJournal(t *testing.T) {
	vars := map[string]string{"DATA_DIR": servetest.Stored(t, "testdata/69627d4.tar.gz")}
	var got []int
	lookup := func(name string) string { return vars[name] }
	log, err := journal.Open(t.Context(), lookup, "stars", func(_ time.Time, stars int) bool {
		got = append(got, stars)
		return true
	})
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	if !slices.Equal(got, []int{5, 3}) {
		t.Errorf("changes %v, want 5 and 3", got)
	}
}

// captureDefaultLog returns what slog.Default writes during the test.
func captureDefaultLog(t *testing.T) *bytes.Buffer {
	var logged bytes.Buffer
	log.SetOutput(&logged)
	t.Cleanup(func() { log.SetOutput(os.Stderr) })
	return &logged
}

// replay starts a journal with Open, proposes changes, and returns all changes that it applied.
func replay[C any](t *testing.T, e env, changes ...C) (applied []C, err error) {
	j, err := journal.Open(t.Context(), e.get, "notes", func(_ time.Time, change C) bool {
		applied = append(applied, change)
		return true
	})
	if err != nil {
		return nil, err
	}
	defer j.Close()
	for _, change := range changes {
		if _, err := j.Propose(t.Context(), change); err != nil {
			t.Fatal(err)
		}
	}
	return applied, nil
}

func TestOpenAfterTheTypeChanged(t *testing.T) {
	e, logged := newFileEnv(t), captureDefaultLog(t)
	if _, err := replay(t, e, note{Text: "a"}, note{Text: "b"}); err != nil {
		t.Fatal(err)
	}
	applied, err := replay[struct{ Body string }](t, e)
	if len(applied) != 2 || err != nil || strings.Count(logged.String(), "field=text") != 1 {
		t.Errorf("replay() = %v, %v and logged %q; want 2 changes and one warning", applied, err, logged)
	}
	_, err = replay[struct {
		Text []string `json:"text"`
	}](t, e)
	wantError(t, err, "entry 1.0-", `field "text"`, "change the type back")
}

func TestOpenSurvivesAPanic(t *testing.T) {
	e := newFileEnv(t)
	captureDefaultLog(t)
	thirdByte := func(_ time.Time, text string) byte { return text[2] }
	j, err := journal.Open(t.Context(), e.get, "notes", thirdByte)
	if err != nil {
		t.Fatal(err)
	}
	_, err = j.Propose(t.Context(), "a")
	wantProblem(t, err, 500, "internal")
	if got, err := j.Propose(t.Context(), "abc"); got != 'c' || err != nil {
		t.Errorf("Propose() after the panic = %q, %v; want c", got, err)
	}
	mustClose(t, j)
	if applied, err := replay(t, e, "b"); !slices.Equal(applied, []string{"abc", "b"}) {
		t.Fatalf("replay() after the fix = %q, %v; want abc and b", applied, err)
	}

	// The change "b" panics too, but it was acknowledged, so the start fails.
	_, err = journal.Open(t.Context(), e.get, "notes", thirdByte)
	wantError(t, err, "entry 4.0-")
	t.Setenv("JOURNAL_SKIP", advisedSkipValue(t, err.Error()))
	j, err = journal.Open(t.Context(), e.get, "notes", thirdByte)
	if err != nil {
		t.Fatal(err)
	}
	mustClose(t, j)
	t.Setenv("JOURNAL_SKIP", "")
	if applied, err := replay[string](t, e); !slices.Equal(applied, []string{"abc"}) {
		t.Errorf("replay() after the skip = %q, %v; want only abc", applied, err)
	}
}

func TestFromOpenToOpenDB(t *testing.T) { synctest.Test(t, testFromOpenToOpenDB) }

func testFromOpenToOpenDB(t *testing.T) {
	type state struct{ Stars []int }
	config := journal.Config[state, int, int]{Service: "stars"}
	config.Apply = func(s *state, _ time.Time, stars int) (int, error) {
		s.Stars = append(s.Stars, stars)
		return len(s.Stars), nil
	}
	e := env{"DATA_DIR": servetest.Stored(t, "testdata/69627d4.tar.gz")}
	db := open(t, e, config)
	if count, err := db.Propose(t.Context(), 1); count != 3 {
		t.Errorf("Propose() counts %d changes, %v; want 3", count, err)
	}
	mustClose(t, db)
	_, err := journal.Open(t.Context(), e.get, "stars", func(time.Time, int) int { return 0 })
	wantError(t, err, "use OpenDB")
}
