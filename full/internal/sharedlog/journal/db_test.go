package journal_test

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"math"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/internal/serve"
	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/journal"
)

// notes is the state of the tests' service.
type notes struct {
	LastID int          `json:"last_id"`
	Items  map[int]note `json:"items"`

	// letters is the total length of all texts.
	letters int `journal:"derived"`
}

type note struct {
	Text  string  `json:"text"`
	Stars float64 `json:"stars,omitempty"`
}

// An edit adds a note, or deletes one.
type edit struct {
	Add    *note `json:"add,omitempty"`
	Delete int   `json:"delete,omitempty"`
}

type (
	notesDB     = journal.DB[notes, edit, int]
	notesConfig = journal.Config[notes, edit, int]
)

var errNoNote = serve.Problem(http.StatusNotFound, "not-found", "there is no such note")

func (n *notes) index() {
	for _, item := range n.Items {
		n.letters += len(item.Text)
	}
}

func (n *notes) apply(_ time.Time, e edit) (int, error) {
	if e.Add != nil {
		n.LastID++
		n.Items[n.LastID] = *e.Add
		n.letters += len(e.Add.Text)
		return n.LastID, nil
	}
	item, ok := n.Items[e.Delete]
	if !ok {
		return 0, errNoNote
	}
	delete(n.Items, e.Delete)
	n.letters -= len(item.Text)
	return e.Delete, nil
}

// String lists the notes as ID:TEXT, followed by the total number of letters in parentheses. An
// example is "1:a 2:bb (3)".
func (n *notes) String() string {
	var list []string
	for _, id := range slices.Sorted(maps.Keys(n.Items)) {
		list = append(list, fmt.Sprintf("%d:%s", id, n.Items[id].Text))
	}
	return fmt.Sprintf("%s (%d)", strings.Join(list, " "), n.letters)
}

func correctConfig() notesConfig {
	return notesConfig{
		Service: "notes",
		Apply:   (*notes).apply,
		Index:   (*notes).index,
		Logger:  slog.New(slog.DiscardHandler),
	}
}

// buggyConfig returns a Config whose Apply panics after it has added the note "boom".
func buggyConfig() notesConfig {
	config := correctConfig()
	config.Apply = func(n *notes, at time.Time, e edit) (int, error) {
		id, err := n.apply(at, e)
		if e.Add != nil && e.Add.Text == "boom" {
			_ = e.Add.Text[len(e.Add.Text)] // index out of range
		}
		return id, err
	}
	return config
}

// env is the environment of one process.
type env map[string]string

func newFileEnv(t *testing.T) env { return env{"DATA_DIR": t.TempDir()} }

func (e env) get(name string) string { return e[name] }

func (e env) with(name, value string) env {
	changed := maps.Clone(e)
	changed[name] = value
	return changed
}

// copyAfterCrash returns a copy of the data directory as kill -9 would leave it.
func (e env) copyAfterCrash(t *testing.T) env {
	t.Helper()
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS(e["DATA_DIR"])); err != nil {
		t.Fatal(err)
	}
	return e.with("DATA_DIR", dir)
}

// diskContains reports whether any file in the data directory contains a text.
func (e env) diskContains(t *testing.T, text string) (found bool) {
	t.Helper()
	err := filepath.WalkDir(e["DATA_DIR"], func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		data, err := os.ReadFile(path)
		found = found || bytes.Contains(data, []byte(text))
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return found
}

func open[S, C, R any](t *testing.T, e env, config journal.Config[S, C, R]) *journal.DB[S, C, R] {
	t.Helper()
	db, err := journal.OpenDB(t.Context(), e.get, config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	return db
}

// openFails checks that OpenDB fails with a one-line error that contains all the given parts. It
// returns the error's text.
func openFails[S, C, R any](t *testing.T, e env, config journal.Config[S, C, R], parts ...string) string {
	t.Helper()
	db, err := journal.OpenDB(t.Context(), e.get, config)
	if err == nil {
		db.Close()
	}
	wantError(t, err, parts...)
	return err.Error()
}

func wantError(t *testing.T, err error, parts ...string) {
	t.Helper()
	if err == nil || strings.Contains(err.Error(), "\n") {
		t.Fatalf("error %v, want one line with %q", err, parts)
	}
	for _, part := range parts {
		if !strings.Contains(err.Error(), part) {
			t.Errorf("error %q lacks %q", err, part)
		}
	}
}

func wantProblem(t *testing.T, err error, status int, code string) {
	t.Helper()
	problem, ok := errors.AsType[*serve.Error](err)
	if !ok || problem.Status() != status || problem.Code() != code {
		t.Fatalf("error %v, want the problem %d %s", err, status, code)
	}
}

func addNotes(t *testing.T, db *notesDB, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if _, err := db.Propose(t.Context(), edit{Add: &note{Text: text}}); err != nil {
			t.Fatalf("add %q: %v", text, err)
		}
	}
}

func listNotes(t *testing.T, db *notesDB) (text string) {
	t.Helper()
	err := db.Read(t.Context(), func(n *notes) error {
		text = n.String()
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return text
}

func wantNotes(t *testing.T, db *notesDB, want string) {
	t.Helper()
	if got := listNotes(t, db); got != want {
		t.Errorf("notes %q, want %q", got, want)
	}
}

func mustClose(t *testing.T, db interface{ Close() error }) {
	t.Helper()
	if err := db.Close(); err != nil {
		t.Fatal(err)
	}
}

// advisedSkipValue returns the value that an error message suggests for JOURNAL_SKIP.
func advisedSkipValue(t *testing.T, message string) string {
	t.Helper()
	match := regexp.MustCompile(`JOURNAL_SKIP=(\S+)`).FindStringSubmatch(message)
	if match == nil {
		t.Fatalf("%q does not say how to skip the entry", message)
	}
	return match[1]
}

func TestStateSurvivesRestart(t *testing.T) { synctest.Test(t, testStateSurvivesRestart) }

func testStateSurvivesRestart(t *testing.T) {
	e := newFileEnv(t)
	db := open(t, e, correctConfig())
	addNotes(t, db, "a", "bb")
	_, err := db.Propose(t.Context(), edit{Delete: 9})
	wantProblem(t, err, 404, "not-found")
	wantNotes(t, open(t, e.copyAfterCrash(t), correctConfig()), "1:a 2:bb (3)")
	mustClose(t, db)
	_, err = db.Propose(t.Context(), edit{Delete: 1})
	wantProblem(t, err, 503, "closing")

	db = open(t, e, correctConfig())
	addNotes(t, db, "c")
	wantNotes(t, open(t, e.copyAfterCrash(t), correctConfig()), "1:a 2:bb 3:c (4)")
}

func TestInvalidChangeIsNotWritten(t *testing.T) { synctest.Test(t, testInvalidChangeIsNotWritten) }

func testInvalidChangeIsNotWritten(t *testing.T) {
	e := newFileEnv(t)
	db := open(t, e, correctConfig())
	for _, test := range []struct {
		note   note
		status int
		code   string
	}{
		{note{Text: "marker", Stars: math.NaN()}, 400, "change-invalid"},
		{note{Text: "marker\xff"}, 400, "change-invalid"},
		{note{Text: strings.Repeat("marker", 200_000)}, 413, "too-large"},
	} {
		_, err := db.Propose(t.Context(), edit{Add: &test.note})
		wantProblem(t, err, test.status, test.code)
		if sharedlog.OutcomeOf(err) != sharedlog.NotApplied || e.diskContains(t, "marker") {
			t.Errorf("%v: the change may have been written", err)
		}
	}
	addNotes(t, db, "a")
	wantNotes(t, db, "1:a (1)")
}

func TestChangeThatDoesNotDecodeIsNotWritten(t *testing.T) {
	type change struct{ Value fmt.Stringer }
	e := newFileEnv(t)
	j, err := journal.Open(t.Context(), e.get, "notes", func(time.Time, change) bool { return true })
	if err != nil {
		t.Fatal(err)
	}
	defer j.Close()
	_, err = j.Propose(t.Context(), change{time.Second})
	wantProblem(t, err, 500, "internal")
	if slots := j.Stats().Slots; slots != 0 {
		t.Errorf("%d slots were written, want 0", slots)
	}
}

func TestPanicFailsOneRequest(t *testing.T) { synctest.Test(t, testPanicFailsOneRequest) }

func testPanicFailsOneRequest(t *testing.T) {
	e := newFileEnv(t)
	var logged bytes.Buffer
	config := buggyConfig()
	config.Logger = slog.New(slog.NewTextHandler(&logged, nil))
	db := open(t, e, config)
	addNotes(t, db, "a")
	_, err := db.Propose(t.Context(), edit{Add: &note{Text: "boom"}})
	wantProblem(t, err, 500, "internal")
	if outcome := sharedlog.OutcomeOf(err); outcome != sharedlog.NotApplied {
		t.Errorf("OutcomeOf() = %s, want not_applied", outcome)
	}
	if line := logged.String(); !strings.Contains(line, "entry=3.0-") || !strings.Contains(line, "db_test.go") {
		t.Errorf("the log lacks the entry or the stack: %s", line)
	}
	addNotes(t, db, "b")
	const want = "1:a 2:b (2)"
	wantNotes(t, db, want)
	wantNotes(t, open(t, e.copyAfterCrash(t), buggyConfig()), want)
	wantNotes(t, open(t, e.copyAfterCrash(t), correctConfig()), want)
}

// Changes that share a slot with a change that panics are applied exactly once.
func TestPanicAmongOtherChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := newFileEnv(t)
		config := buggyConfig()
		apply, release := config.Apply, make(chan struct{})
		config.Apply = func(n *notes, at time.Time, e edit) (int, error) {
			<-release
			return apply(n, at, e)
		}
		db := open(t, e, config)
		var requests sync.WaitGroup
		var results [6]string
		for i, text := range []string{"a", "b", "boom", "c", "boom", "d"} {
			requests.Go(func() {
				id, err := db.Propose(t.Context(), edit{Add: &note{Text: text}})
				results[i] = fmt.Sprintf("%d:%s", id, text)
				if (err != nil) != (text == "boom") {
					t.Errorf("add %q: %v, want an error only for boom", text, err)
				}
			})
			synctest.Wait() // the first change blocks in Apply, so the others share the next slot
		}
		close(release)
		requests.Wait()
		// A failed Propose returns the ID 0.
		acknowledged := slices.DeleteFunc(results[:], func(s string) bool { return s == "0:boom" })
		slices.Sort(acknowledged)
		// The four acknowledged notes have one letter each.
		want := strings.Join(acknowledged, " ") + " (4)"
		wantNotes(t, db, want)
		wantNotes(t, open(t, e.copyAfterCrash(t), correctConfig()), want)
	})
}

func TestRepeatedPanicsFailNoOtherRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := open(t, newFileEnv(t), buggyConfig())
		var requests sync.WaitGroup
		for _, text := range []string{"boom", "boom", "boom", "a", "b"} {
			requests.Go(func() {
				for range 10 {
					_, err := db.Propose(t.Context(), edit{Add: &note{Text: text}})
					if (err != nil) != (text == "boom") {
						t.Errorf("add %q: %v, want an error only for boom", text, err)
					}
					if err := db.Read(t.Context(), func(*notes) error { return nil }); err != nil {
						t.Errorf("read: %v", err)
					}
				}
			})
		}
		requests.Wait()
		if got := listNotes(t, db); !strings.HasSuffix(got, "(20)") {
			t.Errorf("notes %q, want 20 letters", got)
		}
	})
}

func TestAcknowledgedEntryThatPanicsStopsTheStart(t *testing.T) {
	synctest.Test(t, testAcknowledgedEntryThatPanicsStopsTheStart)
}

func testAcknowledgedEntryThatPanicsStopsTheStart(t *testing.T) {
	for _, texts := range [][]string{{"a", "boom"}, {"a", "boom", "b"}} {
		e := newFileEnv(t)
		addNotes(t, open(t, e, correctConfig()), texts...)
		e = e.copyAfterCrash(t)
		message := openFails(t, e, buggyConfig(), "entry 3.0-", "db_test.go:", "index out of range")
		got := listNotes(t, open(t, e.copyAfterCrash(t), correctConfig()))
		if !strings.Contains(got, "2:boom") {
			t.Errorf("after the failed start, the notes are %q, want them to include 2:boom", got)
		}
		openFails(t, e.with("JOURNAL_SKIP", "2"), buggyConfig(), "JOURNAL_SKIP", "not an entry ID")
		openFails(t, e.with("JOURNAL_SKIP", "3.0-00000000"), buggyConfig(), "entry 3.0-")

		// The skip is permanent. The entry stays discarded after the bug is fixed and the variable
		// is unset.
		e = e.with("JOURNAL_SKIP", advisedSkipValue(t, message))
		want := listNotes(t, open(t, e, buggyConfig()))
		if strings.Contains(want, "boom") || !strings.Contains(want, "1:a") {
			t.Errorf("after the skip, the notes are %q, want 1:a and no boom", want)
		}
		wantNotes(t, open(t, e.copyAfterCrash(t), buggyConfig()), want)
		wantNotes(t, open(t, e.copyAfterCrash(t).with("JOURNAL_SKIP", ""), correctConfig()), want)
	}
}

func TestAdviceSkipsSeveralEntries(t *testing.T) { synctest.Test(t, testAdviceSkipsSeveralEntries) }

func testAdviceSkipsSeveralEntries(t *testing.T) {
	e := newFileEnv(t)
	addNotes(t, open(t, e, correctConfig()), "boom", "boom", "a")
	e = e.copyAfterCrash(t)
	for _, entry := range []string{"entry 1.0-", "entry 3.0-"} {
		e = e.with("JOURNAL_SKIP", advisedSkipValue(t, openFails(t, e, buggyConfig(), entry)))
	}
	wantNotes(t, open(t, e, buggyConfig()), "1:a (1)")
}

func TestDeletedDataLeavesTheDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := newFileEnv(t)
		db := open(t, e, correctConfig())
		addNotes(t, db, "kept", "first secret", "second secret")
		for i, text := range []string{"first secret", "second secret"} {
			id := i + 2 // the note "kept" has the ID 1
			if _, err := db.Propose(t.Context(), edit{Delete: id}); err != nil {
				t.Fatal(err)
			}
			if !e.diskContains(t, text) {
				t.Fatalf("%q is not on disk before the compaction", text)
			}
			synctest.Sleep(5*time.Minute + 2*time.Second)
			if e.diskContains(t, text) {
				t.Errorf("%q is still on disk", text)
			}
		}
		wantNotes(t, open(t, e.copyAfterCrash(t), correctConfig()), "1:kept (4)")

		// An idle service writes nothing.
		before, _ := filepath.Glob(e["DATA_DIR"] + "/journal/*")
		time.Sleep(11 * time.Minute)
		mustClose(t, db)
		if after, _ := filepath.Glob(e["DATA_DIR"] + "/journal/*"); !slices.Equal(before, after) {
			t.Errorf("an idle service changed its files to %q, want %q", after, before)
		}
	})
}

func TestStartAppliesOnlyRecentChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := newFileEnv(t)
		db := open(t, e, correctConfig())
		// This note is large enough to make a snapshot due at the next check.
		addNotes(t, db, strings.Repeat("x", 300_000))
		time.Sleep(2 * time.Second)
		addNotes(t, db, "a")
		applied := 0
		config := correctConfig()
		config.Apply = func(n *notes, at time.Time, e edit) (int, error) {
			applied++
			return n.apply(at, e)
		}
		open(t, e.copyAfterCrash(t), config)
		if applied != 1 {
			t.Errorf("the start applied %d changes, want 1", applied)
		}
	})
}

func TestDamagedSnapshot(t *testing.T) { synctest.Test(t, testDamagedSnapshot) }

func testDamagedSnapshot(t *testing.T) {
	e := newFileEnv(t)
	db := open(t, e, correctConfig())
	addNotes(t, db, "a")
	mustClose(t, db)
	paths, _ := filepath.Glob(e["DATA_DIR"] + "/journal/*.snapshot")
	data, err := os.ReadFile(paths[0])
	if err != nil {
		t.Fatal(err)
	}
	data[len(data)-5] ^= 1
	if err := os.WriteFile(paths[0], data, 0o600); err != nil {
		t.Fatal(err)
	}
	openFails(t, e, correctConfig(), "snapshot is damaged", "restore a backup")
	if err := os.Remove(paths[0]); err != nil {
		t.Fatal(err)
	}
	openFails(t, e, correctConfig(), "snapshot")
}

// rejectState checks that OpenDB rejects the state type S.
func rejectState[S any](t *testing.T, index func(*S), parts ...string) {
	t.Helper()
	apply := func(*S, time.Time, int) (int, error) { return 0, nil }
	config := journal.Config[S, int, int]{Service: "notes", Apply: apply, Index: index}
	openFails(t, newFileEnv(t), config, parts...)
}

func TestStateThatWouldBeLostIsRejected(t *testing.T) {
	type hidden struct{ Name, secret string }
	_ = hidden{}.secret // keeps linters from reporting an unused field
	rejectState[struct{ Users map[string][]*hidden }](t, nil, ".Users.secret would be lost", "export it")
	rejectState[struct {
		Count int `json:"-"`
	}](t, nil, ".Count would be lost")
	rejectState[struct {
		note
		Title string `json:"text"`
	}](t, nil, ".Title would be lost")
	rejectState[struct{ Extra []any }](t, nil, ".Extra", "JSON cannot restore")
	rejectState[struct{ Seen map[note]bool }](t, nil, ".Seen has keys")
	rejectState[struct {
		time.Time
		Text string
	}](t, nil, "embeds time.Time")
	type post struct {
		Likes map[string]bool `json:"likes,omitempty"`
	}
	rejectState[struct{ Posts []post }](t, nil, ".Posts.Likes", "use omitzero")
	rejectState[struct {
		Last note `json:",embed"`
	}](t, nil, ".Last has the option embed")
	rejectState[[]int](t, nil, "must be a struct")
	rejectState[notes](t, nil, "notes.letters is derived", "Config.Index")
	rejectState(t, func(n *notes) { n.LastID = 1 }, "modified stored fields")
}

// If a snapshot would not reproduce the state exactly, the journal keeps its entries instead of
// compacting them.
func TestStateThatCannotBeSavedIsNotCompacted(t *testing.T) {
	synctest.Test(t, testStateThatCannotBeSavedIsNotCompacted)
}

func testStateThatCannotBeSavedIsNotCompacted(t *testing.T) {
	type state struct {
		Notes []*note
	}
	// Each key is a part of the expected error, and each function makes the state unfit for a
	// snapshot.
	for problem, damage := range map[string]func(*state){
		"NaN":                   func(s *state) { s.Notes[0].Stars = math.NaN() },
		"not valid UTF-8":       func(s *state) { s.Notes[0].Text = s.Notes[0].Text[:1] },
		"also stored elsewhere": func(s *state) { s.Notes = append(s.Notes, s.Notes[0]) },
	} {
		e, applied := newFileEnv(t), 0
		config := journal.Config[state, note, int]{Service: "notes", Logger: correctConfig().Logger}
		config.Apply = func(s *state, _ time.Time, n note) (int, error) {
			s.Notes = append(s.Notes, &n)
			damage(s)
			applied++
			return 0, nil
		}
		db := open(t, e, config)
		if _, err := db.Propose(t.Context(), note{Text: "안녕"}); err != nil {
			t.Fatal(err)
		}
		wantError(t, db.Close(), problem)
		open(t, e, config)
		if applied != 2 {
			t.Errorf("%s: the entry was not replayed, want it to remain in the log", problem)
		}
	}
}

func TestFailingSnapshotsDoNotFillTheDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := newFileEnv(t)
		config := correctConfig()
		config.Apply = func(n *notes, at time.Time, e edit) (int, error) {
			if e.Add != nil {
				e.Add.Text += "\xff" // no snapshot can store this
			}
			return n.apply(at, e)
		}
		db := open(t, e, config)
		addNotes(t, db, "secret")
		time.Sleep(15 * time.Minute)
		if segments, _ := filepath.Glob(e["DATA_DIR"] + "/journal/*.log"); len(segments) != 2 {
			t.Errorf("%d segments after 10 attempts, want 2", len(segments))
		}

		if _, err := db.Propose(t.Context(), edit{Delete: 1}); err != nil {
			t.Fatal(err)
		}
		synctest.Sleep(10 * time.Minute)
		if e.diskContains(t, "secret") {
			t.Error("the deleted note is still on disk, although snapshots work again")
		}
	})
}
