//go:build system

package journal_test

import (
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"dongne/full/internal/backup"
	"dongne/full/internal/serve"
	"dongne/full/internal/sharedlog/journal"
	"dongne/full/internal/sharedlog/store"
	"dongne/full/internal/testserver/etcd/etcdtest"
)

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
	etcd, prefixes := "etcd://"+etcdtest.Start(t, 1).Endpoints()[0], 0
	rapid.Check(t, func(rt *rapid.T) {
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
