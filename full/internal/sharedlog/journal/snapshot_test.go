package journal_test

import (
	"bytes"
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/journal"
	"dongne/full/internal/testsize"
	"dongne/full/internal/testutil/testcheck"
)

// untilSnapshot is the time after a change at which its snapshot has started.
const untilSnapshot = 5*time.Minute + 2*time.Second

// A gate blocks its own encoding until it is closed, unless it is nil.
type gate chan struct{}

func (g gate) MarshalText() ([]byte, error) {
	if g != nil {
		<-g
	}
	return nil, nil
}

func (*gate) UnmarshalText([]byte) error { return nil }

type gatedNotes struct {
	Gate  gate
	Notes notes
}

type gatedDB = journal.DB[gatedNotes, edit, int]

// gatedConfig returns a Config whose copies wait for g. It has no Copy if g is nil. The note "boom"
// causes a panic, and no snapshot can store the note "unfit".
func gatedConfig(g gate) journal.Config[gatedNotes, edit, int] {
	config := journal.Config[gatedNotes, edit, int]{Service: "notes", Logger: correctConfig().Logger}
	config.Index = func(s *gatedNotes) { s.Notes.index() }
	config.Apply = func(s *gatedNotes, at time.Time, e edit) (int, error) {
		if e.Add != nil && e.Add.Text == "unfit" {
			e.Add.Text = "\xff"
		}
		return buggyConfig().Apply(&s.Notes, at, e)
	}
	if g != nil {
		config.Copy = func(s *gatedNotes) *gatedNotes {
			c := gatedNotes{g, s.Notes}
			c.Notes.Items = maps.Clone(s.Notes.Items)
			return &c
		}
	}
	return config
}

func add(text string) edit { return edit{Add: &note{Text: text}} }

func mustEdit(t *testing.T, db *gatedDB, e edit) {
	t.Helper()
	if _, err := db.Propose(t.Context(), e); err != nil {
		t.Errorf("Propose(%+v): %v", e, err)
	}
}

func wantGatedNotes(t *testing.T, db *gatedDB, want string) {
	t.Helper()
	got := ""
	err := db.Read(t.Context(), func(s *gatedNotes) error {
		got = s.Notes.String()
		return nil
	})
	if got != want {
		t.Errorf("notes %q, %v; want %q", got, err, want)
	}
}

// storedSnapshot returns the only snapshot in the data directory.
func (e env) storedSnapshot(t *testing.T) *sharedlog.Snapshot {
	t.Helper()
	dir := os.DirFS(e["DATA_DIR"])
	names, _ := fs.Glob(dir, "journal/*.snapshot")
	if len(names) != 1 {
		t.Fatalf("the snapshots are %q, want one", names)
	}
	data, err := fs.ReadFile(dir, names[0])
	testcheck.NoError(t, err)
	snapshot, err := sharedlog.DecodeSnapshot(data)
	testcheck.NoError(t, err)
	return snapshot
}

func TestCopyGivesTheSameSnapshot(t *testing.T) { synctest.Test(t, testCopyGivesTheSameSnapshot) }

func testCopyGivesTheSameSnapshot(t *testing.T) {
	random := rand.New(rand.NewPCG(testsize.Seed(t), 0))
	g := make(gate)
	copying, plain := newFileEnv(t), newFileEnv(t)
	dbs := []*gatedDB{open(t, copying, gatedConfig(g)), open(t, plain, gatedConfig(nil))}
	model := notes{Items: map[int]note{}}
	editRandomly := func(count int) {
		for range count {
			e := add(fmt.Sprint(random.Int()))
			if random.IntN(3) == 0 {
				e = edit{Delete: random.IntN(model.LastID + 1)}
			}
			want, _ := model.apply(time.Time{}, e)
			for _, db := range dbs {
				if got, err := db.Propose(t.Context(), e); got != want {
					t.Errorf("Propose(%+v) = %d, %v; want %d", e, got, err, want)
				}
			}
		}
	}
	editRandomly(40)
	time.Sleep(untilSnapshot)
	editRandomly(10)
	wantGatedNotes(t, open(t, copying.copyAfterCrash(t), gatedConfig(nil)), model.String())
	close(g)
	editRandomly(10) // concurrently with the encoding, for the race detector
	synctest.Wait()

	got, want := copying.storedSnapshot(t), plain.storedSnapshot(t)
	if got.Slot != want.Slot || !bytes.Equal(got.State, want.State) {
		t.Errorf("snapshot %s at slot %d, want %s at %d", got.State, got.Slot, want.State, want.Slot)
	}
	wantGatedNotes(t, open(t, copying.copyAfterCrash(t), gatedConfig(nil)), model.String())
}

func TestDataDeletedDuringAnEncodingLeavesTheDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, g := newFileEnv(t), make(gate)
		db := open(t, e, gatedConfig(g))
		mustEdit(t, db, add("secret"))
		time.Sleep(untilSnapshot)
		mustEdit(t, db, edit{Delete: 1})
		close(g)
		synctest.Sleep(untilSnapshot)
		if e.diskContains(t, "secret") {
			t.Error("the deleted note is still on disk")
		}
	})
}

func TestPanicDuringAnEncoding(t *testing.T) {
	for first, want := range map[string]string{"a": "1:a 2:b 3:c (3)", "unfit": "1:\xff 2:b 3:c (3)"} {
		synctest.Test(t, func(t *testing.T) {
			e, g := newFileEnv(t), make(gate)
			config := gatedConfig(g)
			config.Apply = func(s *gatedNotes, at time.Time, e edit) (int, error) {
				if e.Add.Text == "boom" {
					close(g)
				}
				return gatedConfig(nil).Apply(s, at, e)
			}
			db := open(t, e, config)
			mustEdit(t, db, add(first))
			time.Sleep(untilSnapshot)
			mustEdit(t, db, add("b"))
			_, err := db.Propose(t.Context(), add("boom"))
			wantProblem(t, err, 500, "internal")
			mustEdit(t, db, add("c"))
			wantGatedNotes(t, db, want)
			synctest.Wait()
			wantGatedNotes(t, open(t, e.copyAfterCrash(t), gatedConfig(nil)), want)
		})
	}
}

func TestCopiesThatFailTheirChecksLoseNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, g := newFileEnv(t), make(gate)
		close(g)
		db := open(t, e, gatedConfig(g))
		for _, text := range []string{"a", "unfit", "b"} {
			mustEdit(t, db, add(text))
			time.Sleep(untilSnapshot)
		}
		_, err := db.Propose(t.Context(), add("boom"))
		wantProblem(t, err, 500, "internal")
		const want = "1:a 2:\xff 3:b (3)"
		wantGatedNotes(t, db, want)
		synctest.Wait()
		wantGatedNotes(t, open(t, e.copyAfterCrash(t), gatedConfig(nil)), want)

		mustEdit(t, db, edit{Delete: 2})
		mustClose(t, db)
		if e.diskContains(t, "unfit") {
			t.Error("the deleted note is still on disk, although snapshots work again")
		}
	})
}

// Without a snapshot, a rebuild starts from the empty state of the first entry's version.
func TestRebuildAfterAFailedCopyMigratesTheEmptyState(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, g := newFileEnv(t), make(gate)
		close(g)
		mustEdit(t, open(t, e, gatedConfig(nil)), add("unfit"))
		config := gatedConfig(g)
		config.Version = 2
		raiseIDs := journal.Convert("Notes.last_id", func(id int) (int, error) { return id + 100, nil })
		config.Migrations = map[int]journal.Migration{2: {State: []journal.Step{raiseIDs}}}
		db := open(t, e.copyAfterCrash(t), config)
		time.Sleep(untilSnapshot)
		_, err := db.Propose(t.Context(), add("boom"))
		wantProblem(t, err, 500, "internal")
		wantGatedNotes(t, db, "101:\xff (1)")
	})
}

func TestBrokenCopyKeepsTheLog(t *testing.T) {
	for want, brokenCopy := range map[string]func(*notes) *notes{
		"Config.Copy":     func(*notes) *notes { panic("boom") },
		"cannot snapshot": func(*notes) *notes { return nil },
		"not valid UTF-8": func(*notes) *notes { return &notes{Items: map[int]note{1: {Text: "\xff"}}} },
	} {
		synctest.Test(t, func(t *testing.T) {
			e, config := newFileEnv(t), correctConfig()
			config.Copy = brokenCopy
			db := open(t, e, config)
			addNotes(t, db, "a")
			wantError(t, db.Close(), want)
			wantNotes(t, open(t, e, correctConfig()), "1:a (1)")
		})
	}
}
