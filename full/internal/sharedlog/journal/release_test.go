package journal_test

import (
	"bytes"
	"errors"
	"log/slog"
	"maps"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/sharedlog/journal"
)

// A countingShelf is a state with a field that no change contains.
type countingShelf struct {
	Items []item1 `json:"items"`
	Likes int     `json:"likes"`
}

// The new release has a state field that only its Apply sets. The old release therefore sees no
// unknown field in the changes, but must still not save a snapshot, which would drop the field.
func TestOldReleaseKeepsAFieldOfTheState(t *testing.T) {
	withEtcd(t, testOldReleaseKeepsAFieldOfTheState)
}

func testOldReleaseKeepsAFieldOfTheState(t *testing.T, newProcessEnv func() env) {
	var logged bytes.Buffer
	oldEnv, oldConfig := newProcessEnv(), shelfConfig[item1](0, nil)
	oldConfig.Logger = slog.New(slog.NewTextHandler(&logged, nil))
	newConfig := journal.Config[countingShelf, item1, int]{Service: "notes",
		Apply: func(s *countingShelf, _ time.Time, change item1) (int, error) {
			s.Items = append(s.Items, change)
			s.Likes += strings.Count(change.Text, "like")
			return s.Likes, nil
		}}
	old := open(t, oldEnv, oldConfig)
	if _, err := open(t, newProcessEnv(), newConfig).Propose(t.Context(), item1{"like"}); err != nil {
		t.Fatal(err)
	}
	propose(t, old, item1{"a"})
	mustClose(t, old)
	if !strings.Contains(logged.String(), "not compacted") {
		t.Errorf("the old release logged %q, want a warning", &logged)
	}
	if likes, err := open(t, oldEnv, newConfig).Propose(t.Context(), item1{"b"}); likes != 1 {
		t.Errorf("after the upgrade of the old process, likes = %d, %v; want 1", likes, err)
	}
}

func TestRemovedFieldIsNoticed(t *testing.T) { synctest.Test(t, testRemovedFieldIsNoticed) }

func testRemovedFieldIsNoticed(t *testing.T) {
	withStars, without := shelfConfig[item2Omitting](0, nil), shelfConfig[item1](0, nil)
	writeStars := func(e env) {
		db := open(t, e, withStars)
		propose(t, db, item2Omitting{Stars: 5})
		mustClose(t, db)
	}
	e := newFileEnv(t)
	writeStars(e)
	openFails(t, e, without, `"items.*.stars"`, "journal.Remove")

	// If the release without the field has run before, the journal cannot tell a removal from a
	// rollback. It starts, and logs a warning.
	e = newFileEnv(t)
	mustClose(t, open(t, e, without))
	writeStars(e)
	var logged bytes.Buffer
	without.Logger = slog.New(slog.NewTextHandler(&logged, nil))
	db := open(t, e, without)
	propose(t, db, item1{"a"})
	mustClose(t, db)
	wantError(t, errors.New(strings.ReplaceAll(logged.String(), "\n", " ")),
		"level=WARN", "field=items.*.stars", "set Version to 2")

	// Following the warning's advice deletes the field, and compaction resumes.
	remove := journal.Migration{State: []journal.Step{journal.Remove("items.*.stars")}}
	db = open(t, e, shelfConfig[item1](2, map[int]journal.Migration{2: remove}))
	propose(t, db, item1{"b"})
	mustClose(t, db)
	if e.diskContains(t, `"stars"`) {
		t.Error("the removed field is still on disk")
	}
}

func TestRenameIsNoticedAfterAStartWithoutData(t *testing.T) {
	synctest.Test(t, testRenameIsNoticedAfterAStartWithoutData)
}

func testRenameIsNoticedAfterAStartWithoutData(t *testing.T) {
	type renamed struct {
		Body string `json:"body"`
	}
	e := newFileEnv(t)
	mustClose(t, open(t, e, shelfConfig[renamed](0, nil)))
	db := open(t, e, shelfConfig[item1](0, nil))
	propose(t, db, item1{"a"})
	mustClose(t, db)
	openFails(t, e, shelfConfig[renamed](0, nil), `"items.*.text"`, "journal.Rename")
}

// The fixture has the directories version1 and version2. Both have an item without stars, and no
// snapshot. In version2, release 0.3.0 has migrated that item without converting the missing
// field, and has added another item.
func TestStateMigratedByOldReleaseIsUnchanged(t *testing.T) {
	synctest.Test(t, testStateMigratedByOldReleaseIsUnchanged)
}

func testStateMigratedByOldReleaseIsUnchanged(t *testing.T) {
	type review struct {
		Text  string `json:"text"`
		Stars string `json:"stars"`
	}
	config := shelfConfig[review](2, map[int]journal.Migration{2: {
		Change: []journal.Step{journal.Convert("stars", formatLabel)},
		State:  []journal.Step{journal.Convert("items.*.stars", formatLabel)},
	}})
	stored := servetest.Stored(t, "testdata/99e0cae3.tar.gz")
	// Each review prints as {text stars}. The old release left the missing stars empty.
	for dir, want := range map[string]string{"version1": "{old #0}", "version2": "{old } {new #2}"} {
		e := env{"DATA_DIR": filepath.Join(stored, dir)}
		for range 2 { // the second start finds entries of version 2 in both directories
			want += " {a b}"
			if got := propose(t, open(t, e, config), review{"a", "b"}); got != "["+want+"]" {
				t.Errorf("%s: state %s, want [%s]", dir, got, want)
			}
			e = e.copyAfterCrash(t)
		}
	}
}

// In the data of release 0.4.0, a service stored one item, and then added the field "stars". It
// wrote one item with stars to the snapshot, and another to the log. The stored list of the
// service's releases must still allow a rollback.
func TestStoredReleaseList(t *testing.T) { synctest.Test(t, testStoredReleaseList) }

func testStoredReleaseList(t *testing.T) {
	e := env{"DATA_DIR": servetest.Stored(t, "testdata/52a2603a.tar.gz")}
	old := open(t, e, shelfConfig[item1](0, nil))
	if got, want := propose(t, old, item1{"a"}), "[{first} {snapshot} {log} {a}]"; got != want {
		t.Errorf("state after the rollback = %s, want %s", got, want)
	}
	mustClose(t, old)
	got := propose(t, open(t, e, shelfConfig[item2Omitting](0, nil)), item2Omitting{})
	if !strings.Contains(got, "{snapshot} 5") || !strings.Contains(got, "{log} 4") {
		t.Errorf("state after the upgrade = %s, want the items with 5 and 4 stars", got)
	}
}

// In the data of release 0.5.0, the snapshot has the notes 1 and 2. The log deletes note 1, fails to
// delete note 9, and adds note 3. Its outcome records must stop a program that decides otherwise.
func TestStoredOutcomes(t *testing.T) { synctest.Test(t, testStoredOutcomes) }

func testStoredOutcomes(t *testing.T) {
	stored := func() env { return env{"DATA_DIR": servetest.Stored(t, "testdata/c12b911c.tar.gz")} }
	for want, result := range map[string]error{
		"was accepted, but this program rejects it": errNoNote,
		"was rejected, but this program accepts it": nil,
	} {
		config := correctConfig()
		config.Apply = func(*notes, time.Time, edit) (int, error) { return 0, result }
		openFails(t, stored(), config, want)
	}

	db := open(t, stored(), correctConfig())
	if _, err := db.Propose(t.Context(), edit{Add: &note{Text: "later"}}); err != nil {
		t.Fatal(err)
	}
	want := map[int]note{2: {"snapshot", 5}, 3: {"log", 4}, 4: {"later", 0}}
	db.ReadLocal(func(n *notes) {
		if !maps.Equal(n.Items, want) {
			t.Errorf("the notes are %v, want %v", n.Items, want)
		}
	})
}

func TestConvertOfAMissingValue(t *testing.T) { synctest.Test(t, testConvertOfAMissingValue) }

func testConvertOfAMissingValue(t *testing.T) {
	type (
		before struct {
			Stars  int            `json:"stars,omitempty"`
			Price  *int           `json:"price"`
			Prices map[string]int `json:"prices"`
		}
		after struct {
			Stars  int            `json:"stars"`
			Price  *int           `json:"price"`
			Prices map[string]int `json:"prices"`
		}
	)
	e := newFileEnv(t)
	propose(t, open(t, e, shelfConfig[before](0, nil)), before{Prices: map[string]int{"krw": 5}})
	config := func(steps ...journal.Step) journal.Config[shelf[after], after, string] {
		return shelfConfig[after](2, map[int]journal.Migration{2: {Change: steps}})
	}
	// invert panics for 0, so it reveals when a step converts a zero value.
	invert := func(number int) (int, error) { return 10 / number, nil }
	openFails(t, e.copyAfterCrash(t), config(journal.Convert("stars", invert)), `zero value of the field "stars"`)

	// A nil pointer, a missing key and a field that does not exist have no value to convert.
	db := open(t, e.copyAfterCrash(t),
		config(journal.Convert("price", invert), journal.Convert("prices.usd", invert),
			journal.Convert("prices.krw", invert), journal.Convert("other.field", invert)))
	// Only the price in krw is converted, to 10 / 5. The second item is the one proposed here.
	if got, want := propose(t, db, after{}), "[{0 <nil> map[krw:2]} {0 <nil> map[]}]"; got != want {
		t.Errorf("state %s, want %s", got, want)
	}
}
