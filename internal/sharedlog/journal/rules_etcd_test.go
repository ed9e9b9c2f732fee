package journal_test

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"

	"dongne/internal/backup"
	"dongne/internal/serve"
	"dongne/internal/sharedlog/journal"
	"dongne/internal/sharedlog/store"
)

const ruleChanged = "a rule in the apply function has changed"

var errTooMany = errors.New("too many notes")

// limitedConfig returns the Config of a release that allows the given number of notes.
func limitedConfig(limit int) notesConfig {
	config := correctConfig()
	config.Apply = func(n *notes, at time.Time, e edit) (int, error) {
		if e.Add != nil && len(n.Items) >= limit {
			return 0, errTooMany
		}
		return n.apply(at, e)
	}
	return config
}

func TestChangedRuleAfterACrash(t *testing.T) { synctest.Test(t, testChangedRuleAfterACrash) }

func testChangedRuleAfterACrash(t *testing.T) {
	e := newFileEnv(t)
	db := open(t, e, limitedConfig(2))
	addNotes(t, db, "a", "b")
	openFails(t, e.copyAfterCrash(t), limitedConfig(1), "entry 3.0-", "was accepted", ruleChanged)
	wantNotes(t, open(t, e.copyAfterCrash(t), limitedConfig(3)), "1:a 2:b (2)")
	for _, text := range []string{"c", "d"} {
		_, err := db.Propose(t.Context(), edit{Add: &note{Text: text}})
		wantError(t, err, errTooMany.Error())
	}
	e = e.copyAfterCrash(t)
	message := openFails(t, e, limitedConfig(3), "entry 5.0-", "was rejected", "cleanly")

	// Without the previous release, one skip lets the new rule decide all later entries.
	forced := e.copyAfterCrash(t)
	db = open(t, forced.with("JOURNAL_SKIP", advisedSkipValue(t, message)), limitedConfig(3))
	wantNotes(t, db, "1:a 2:b 3:d (3)")
	wantNotes(t, open(t, forced.copyAfterCrash(t), limitedConfig(3)), "1:a 2:b 3:d (3)")
	openFails(t, forced.copyAfterCrash(t), limitedConfig(2), "entry 7.0-", ruleChanged)

	mustClose(t, open(t, e, limitedConfig(2)))
	wantNotes(t, open(t, e, limitedConfig(3)), "1:a 2:b (2)")
}

func runBackupCommand(t *testing.T, e env, args ...string) {
	t.Setenv("STORE", e["STORE"])
	t.Setenv("DATA_DIR", e["DATA_DIR"])
	vars := slices.Concat(serve.Common("notes", 0), store.Vars)
	if code, _ := backup.Command("notes", vars, nil)(args); code != 0 {
		t.Fatalf("%s exits with %d, want 0", args, code)
	}
}

// An installation is up to two processes, and a model of the writes that they have acknowledged.
type installation struct {
	t         *testing.T
	newEnv    func() env // returns an empty directory and an empty store
	envs      []env      // one for each process
	running   map[int]*notesDB
	limits    map[int]int // of the running processes
	model     notes
	lastLimit int  // of the process that wrote last
	clean     bool // a process has stopped cleanly since the last write
}

// useStore gives each process an environment for the store of e.
func (in *installation) useStore(e env) {
	in.envs = []env{e}
	if e["STORE"] != "file" {
		in.envs = append(in.envs, e.with("DATA_DIR", in.t.TempDir()))
	}
}

func (in *installation) crash(process int) {
	if db := in.running[process]; db != nil {
		db.Crash()
		delete(in.running, process)
	}
}

func (in *installation) crashAll() {
	for process := range in.running {
		in.crash(process)
	}
}

// start starts a random release. If that is refused, it follows the advice in the error.
func (in *installation) start(rt *rapid.T, process int) {
	e, limit := in.envs[process], rapid.IntRange(1, 3).Draw(rt, "limit")
	if e["STORE"] != "file" && rapid.Bool().Draw(rt, "new container") {
		e["DATA_DIR"] = in.t.TempDir()
	}
	db, err := journal.OpenDB(in.t.Context(), e.get, limitedConfig(limit))
	if err != nil {
		if in.clean || !strings.Contains(err.Error(), ruleChanged) {
			rt.Fatalf("start (after a clean stop: %v): %v", in.clean, err)
		}
		mustClose(in.t, open(in.t, e, limitedConfig(in.lastLimit)))
		in.clean = true
		db = open(in.t, e, limitedConfig(limit))
	}
	in.running[process] = db
	in.limits[process] = limit
}

func (in *installation) write(rt *rapid.T, process int) {
	change := edit{Add: &note{Text: rapid.StringMatching("[a-z]").Draw(rt, "text")}}
	if rapid.IntRange(0, 2).Draw(rt, "kind") == 2 {
		change = edit{Delete: rapid.IntRange(0, in.model.LastID).Draw(rt, "id")}
	}
	in.lastLimit = in.limits[process]
	in.clean = false
	got, err := in.running[process].Propose(in.t.Context(), change)
	want, wantErr := limitedConfig(in.lastLimit).Apply(&in.model, time.Time{}, change)
	if got != want || !errors.Is(err, wantErr) {
		rt.Fatalf("Propose(%+v) = %d, %v; want %d, %v", change, got, err, want, wantErr)
	}
}

// check verifies that each process has the model's data, or has stopped because of its rule.
func (in *installation) check(rt *rapid.T) {
	for _, process := range slices.Sorted(maps.Keys(in.running)) {
		got := ""
		err := in.running[process].Read(in.t.Context(), func(n *notes) error {
			got = n.String()
			return nil
		})
		if in.limits[process] != in.lastLimit && strings.Contains(fmt.Sprint(err), ruleChanged) {
			in.crash(process)
		} else if want := in.model.String(); got != want {
			rt.Fatalf("process %d has %q, %v; want %q", process, got, err, want)
		}
	}
}

func (in *installation) step(rt *rapid.T) {
	process := rapid.IntRange(0, len(in.envs)-1).Draw(rt, "process")
	if in.running[process] == nil {
		in.start(rt, process)
		in.check(rt)
	}
	for range rapid.IntRange(0, 3).Draw(rt, "writes") {
		in.write(rt, process)
		in.check(rt)
	}
	switch rapid.SampledFrom([]string{"keep running", "crash", "stop"}).Draw(rt, "end") {
	case "crash":
		in.crash(process)
	case "stop":
		mustClose(in.t, in.running[process])
		delete(in.running, process)
		in.clean = true
	}
	if in.lastLimit > 0 && rapid.IntRange(0, 5).Draw(rt, "restore") == 5 {
		archive := filepath.Join(in.t.TempDir(), "backup")
		runBackupCommand(in.t, in.envs[process], "backup", archive)
		in.crashAll()
		in.useStore(in.newEnv())
		runBackupCommand(in.t, in.envs[0], "restore", archive)
	}
}

// Releases with different rules start, crash, run together and are restored, in any order. Each has
// exactly the acknowledged data, or stops with advice that works.
func TestChangedRulesAgreeWithModel(t *testing.T) {
	// The backup commands catch signals. The first use of os/signal starts goroutines that never
	// exit, so it must happen outside the bubble.
	_, stop := signal.NotifyContext(t.Context(), os.Interrupt)
	stop()
	withEtcd(t, testChangedRulesAgreeWithModel)
}

func testChangedRulesAgreeWithModel(t *testing.T, newProcessEnv func() env) {
	etcd, prefixes := newProcessEnv()["STORE"], 0
	checkInBubble(t, func(rt *rapid.T) {
		in := installation{t: t, running: map[int]*notesDB{}, limits: map[int]int{}}
		in.model.Items = map[int]note{}
		in.newEnv = func() env {
			prefixes++
			stores := []string{fmt.Sprint(etcd, "/p", prefixes), "file"}
			return newFileEnv(t).with("STORE", stores[rapid.IntRange(0, 1).Draw(rt, "store")])
		}
		in.useStore(in.newEnv())
		defer in.crashAll()
		for range rapid.IntRange(3, 6).Draw(rt, "steps") {
			in.step(rt)
		}
	})
}

// A field that holds no values can be removed again, and a rule can still change after that.
func TestSnapshotsContinueAfterAFieldWasTried(t *testing.T) {
	withEtcd(t, testSnapshotsContinueAfterAFieldWasTried)
}

func testSnapshotsContinueAfterAFieldWasTried(t *testing.T, newProcessEnv func() env) {
	type tried struct {
		item1
		Stars int       `json:"stars"`
		Tags  []string  `json:"tags"`
		Due   time.Time `json:"due"`
	}
	without, strict := shelfConfig[item1](0, nil), shelfConfig[item1](0, nil)
	strict.Apply = func(*shelf[item1], time.Time, item1) (string, error) { return "", errTooMany }
	for _, e := range []env{newFileEnv(t), newProcessEnv()} {
		mustClose(t, open(t, e, without))
		experiment := open(t, e, shelfConfig[tried](0, nil))
		propose(t, experiment, tried{item1: item1{"a"}})
		mustClose(t, experiment)
		db := open(t, e, without)
		propose(t, db, item1{"b"})
		mustClose(t, db)
		open(t, e, strict) // fails if it replays anything
	}
}

func TestPointerToZeroSurvivesARollback(t *testing.T) {
	synctest.Test(t, testPointerToZeroSurvivesARollback)
}

func testPointerToZeroSurvivesARollback(t *testing.T) {
	type priced struct {
		item1
		Price *int `json:"price"`
	}
	e := newFileEnv(t)
	mustClose(t, open(t, e, shelfConfig[item1](0, nil)))
	newer := open(t, e, shelfConfig[priced](0, nil))
	propose(t, newer, priced{Price: new(0)})
	mustClose(t, newer)
	older := open(t, e, shelfConfig[item1](0, nil))
	propose(t, older, item1{"a"})
	mustClose(t, older)
	if !e.diskContains(t, `"price":0`) {
		t.Error("the price of 0 was lost")
	}
}
