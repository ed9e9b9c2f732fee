package journal_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/sharedlog/journal"
)

// A shelf is a state that stores a list of all changes.
type shelf[C any] struct {
	Items []C `json:"items"`
}

// shelfConfig returns the Config of a shelf. Its Apply returns the list as fmt.Sprint prints it. A
// version of 0 selects the default, which is 1.
func shelfConfig[C any](version int, migrations map[int]journal.Migration) journal.Config[shelf[C], C, string] {
	return journal.Config[shelf[C], C, string]{
		Service:    "notes",
		Version:    version,
		Migrations: migrations,
		Logger:     correctConfig().Logger,
		Apply: func(s *shelf[C], _ time.Time, change C) (string, error) {
			s.Items = append(s.Items, change)
			return fmt.Sprint(s.Items), nil
		},
	}
}

type (
	author struct {
		Name string `json:"name"`
	}
	reviewV1 struct {
		By    author `json:"by"`
		Stars int64  `json:"stars"`
		Draft bool   `json:"draft,omitempty"`
	}
	reviewV2 struct {
		Author author `json:"author"`
		Stars  int64  `json:"stars"`
	}
	reviewV3 struct {
		Author author `json:"author"`
		Stars  string `json:"stars"`
	}
)

func starsToText(stars int64) (string, error) { return fmt.Sprint(stars, "*"), nil }

var (
	toV2 = journal.Migration{
		Change: []journal.Step{journal.Rename("by", "author"), journal.Remove("draft")},
		State:  []journal.Step{journal.Rename("items.*.by", "author"), journal.Remove("items.*.draft")},
	}
	toV3 = journal.Migration{
		Change: []journal.Step{journal.Convert("stars", starsToText)},
		State:  []journal.Step{journal.Convert("items.*.stars", starsToText)},
	}
)

// propose stores a change and returns the state afterwards.
func propose[C any](t *testing.T, db *journal.DB[shelf[C], C, string], change C) string {
	t.Helper()
	state, err := db.Propose(t.Context(), change)
	if err != nil {
		t.Fatal(err)
	}
	return state
}

func TestMigrations(t *testing.T) { synctest.Test(t, testMigrations) }

func testMigrations(t *testing.T) {
	e := newFileEnv(t)
	v1 := open(t, e, shelfConfig[reviewV1](0, nil))
	// The number of stars is too large for a float64, so a migration must not round it.
	propose(t, v1, reviewV1{By: author{"in snapshot"}, Stars: 1<<62 + 1, Draft: true})
	mustClose(t, v1)
	propose(t, open(t, e, shelfConfig[reviewV1](0, nil)), reviewV1{By: author{"v1"}, Stars: 1, Draft: true})
	e = e.copyAfterCrash(t)
	v2Config := shelfConfig[reviewV2](2, map[int]journal.Migration{2: toV2})
	propose(t, open(t, e, v2Config), reviewV2{author{"v2"}, 2})
	e = e.copyAfterCrash(t)

	v3Config := shelfConfig[reviewV3](3, map[int]journal.Migration{2: toV2, 3: toV3})
	v3 := open(t, e, v3Config)
	// Each review prints as {{author} stars}.
	const reviews = "{{in snapshot} 4611686018427387905*} {{v1} 1*} {{v2} 2*} {{v3} 3*}"
	want := "[" + reviews + "]"
	if got := propose(t, v3, reviewV3{author{"v3"}, "3*"}); got != want {
		t.Errorf("state %s, want %s", got, want)
	}
	openFails(t, e.copyAfterCrash(t), v2Config, "entry ", "has version 3", "run the newer program")
	mustClose(t, v3)
	openFails(t, e, v2Config, "snapshot", "has version 3", "run the newer program")
	const emptyReview = "{{} }"
	want = "[" + reviews + " " + emptyReview + "]"
	if got := propose(t, open(t, e, v3Config), reviewV3{}); got != want {
		t.Errorf("state from the new snapshot %s, want %s", got, want)
	}
}

func TestConvertKeepsLargeIntegers(t *testing.T) { synctest.Test(t, testConvertKeepsLargeIntegers) }

func testConvertKeepsLargeIntegers(t *testing.T) {
	e := newFileEnv(t)
	want := propose(t, open(t, e, shelfConfig[reviewV1](0, nil)), reviewV1{Stars: 1<<62 + 1})
	keep := journal.Convert("", func(old map[string]any) (map[string]any, error) { return old, nil })
	migrations := map[int]journal.Migration{2: {Change: []journal.Step{keep}}}
	db := open(t, e.copyAfterCrash(t), shelfConfig[reviewV1](2, migrations))
	err := db.Read(t.Context(), func(s *shelf[reviewV1]) error {
		if got := fmt.Sprint(s.Items); got != want {
			t.Errorf("state %s, want %s", got, want)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestStoredDataThatDoesNotFit(t *testing.T) { synctest.Test(t, testStoredDataThatDoesNotFit) }

func testStoredDataThatDoesNotFit(t *testing.T) {
	inSnapshot := newFileEnv(t)
	db := open(t, inSnapshot, shelfConfig[reviewV1](0, nil))
	propose(t, db, reviewV1{By: author{"minji"}, Stars: 5})
	inEntry := inSnapshot.copyAfterCrash(t)
	mustClose(t, db)

	type nested struct {
		By    struct{ Login string } `json:"by"`
		Stars int                    `json:"stars"`
	}
	type otherCase struct {
		By    author `json:"by"`
		Stars int
	}
	type retyped struct {
		By    author `json:"by"`
		Stars string `json:"stars"`
	}
	migrateBoth := func(step journal.Step) map[int]journal.Migration {
		return map[int]journal.Migration{2: {Change: []journal.Step{step}, State: []journal.Step{step}}}
	}
	fails := journal.Convert("", func(map[string]any) (int, error) { return 0, errors.New("no\nway") })
	panics := journal.Convert("", func(map[string]any) (int, error) { panic("oops") })
	dropsFields := journal.Convert("", func(old struct{}) (struct{}, error) { return old, nil })

	for _, test := range []struct {
		env env
		// The errors must contain the following texts.
		name   string // where the data is stored
		prefix string // the opening quote and the start of the field's path
		steps  string // the migration to add or fix
	}{
		{env: inEntry, name: "entry 1.0-", prefix: `"`, steps: "Migrations[2].Change"},
		{env: inSnapshot, name: "snapshot", prefix: `"items.*.`, steps: "Migrations[2].State"},
	} {
		e, name, steps := test.env, test.name, test.steps
		openFails(t, e, shelfConfig[reviewV2](0, nil), name, test.prefix+`by"`, "set Version to 2", steps)
		openFails(t, e, shelfConfig[nested](0, nil), name, test.prefix+`by.name"`, "journal.Rename")
		openFails(t, e, shelfConfig[otherCase](0, nil), name, test.prefix+`stars"`)
		openFails(t, e, shelfConfig[retyped](0, nil), name, test.prefix+`stars"`, "journal.Convert", steps)
		openFails(t, e, shelfConfig[reviewV2](2, nil), name, "no migration to version 2")
		openFails(t, e, shelfConfig[reviewV2](2, migrateBoth(journal.Rename("typo", "author"))), name, `by"`, steps)
		openFails(t, e, shelfConfig[reviewV2](2, migrateBoth(fails)), name, "no way", steps)
		openFails(t, e, shelfConfig[reviewV2](2, migrateBoth(panics)), name, "panic: oops", steps)
		openFails(t, e, shelfConfig[reviewV2](2, migrateBoth(dropsFields)), name, "does not read", steps)
		got := propose(t, open(t, e, shelfConfig[reviewV1](0, nil)), reviewV1{})
		if !strings.Contains(got, "minji") {
			t.Errorf("after the failed starts, the state is %s, want it to include minji", got)
		}
	}
	openFails(t, newFileEnv(t), shelfConfig[reviewV2](1, migrateBoth(fails)), "Migrations[2] would never run")
	openFails(t, newFileEnv(t), shelfConfig[reviewV2](2, migrateBoth(journal.Remove("items.*"))),
		"must end in a field name")
}

// The fixture contains:
//
//   - a snapshot of version 1, and the filler slot that compaction writes
//   - entries of versions 1 and 2
//   - an entry that was withdrawn after a panic
func TestStoredDB(t *testing.T) { synctest.Test(t, testStoredDB) }

func testStoredDB(t *testing.T) {
	e := env{"DATA_DIR": servetest.Stored(t, "testdata/33e86fe.tar.gz")}
	db := open(t, e, shelfConfig[reviewV2](2, map[int]journal.Migration{2: toV2}))
	const want = "[{{in snapshot} 1} {{v1} 2} {{v2} 3} {{new} 4}]"
	if got := propose(t, db, reviewV2{author{"new"}, 4}); got != want {
		t.Errorf("state %s, want %s", got, want)
	}
}
