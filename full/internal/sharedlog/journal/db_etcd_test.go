package journal_test

import (
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/journal"
	"dongne/full/internal/sharedlog/store"
	"dongne/full/internal/testserver/etcd/etcdtest"
)

// withEtcd runs a test in virtual time with a new etcd. newProcessEnv creates the environment for
// one more process on it.
func withEtcd(t *testing.T, test func(t *testing.T, newProcessEnv func() env)) {
	etcdtest.RunVirtual(t, func(t *testing.T, where string) {
		test(t, func() env { return newFileEnv(t).with("STORE", where) })
	})
}

func TestProcessesAgreeAfterPanics(t *testing.T) { withEtcd(t, testProcessesAgreeAfterPanics) }

func testProcessesAgreeAfterPanics(t *testing.T, newProcessEnv func() env) {
	dbs := []*notesDB{open(t, newProcessEnv(), buggyConfig()), open(t, newProcessEnv(), buggyConfig())}
	var writers sync.WaitGroup
	var acknowledged sync.Map // ID to text
	for writer := range 4 {
		writers.Go(func() {
			for i := range 9 {
				text := fmt.Sprint(writer, "-", i)
				if i%3 == 1 {
					text = "boom"
				}
				id, err := dbs[writer%2].Propose(t.Context(), edit{Add: &note{Text: text}})
				if (err != nil) != (text == "boom") {
					t.Errorf("add %q: %v, want an error only for boom", text, err)
				}
				if err == nil {
					acknowledged.Store(id, text)
				}
			}
		})
	}
	writers.Wait()
	want := notes{Items: map[int]note{}}
	for id, text := range acknowledged.Range {
		want.Items[id.(int)] = note{Text: text.(string)}
	}
	want.index()
	for _, db := range append(dbs, open(t, newProcessEnv(), correctConfig())) {
		wantNotes(t, db, want.String())
	}
}

// The writer's Apply has a bug, so it panics and withdraws the entry. Another process, whose Apply
// is correct, may apply the entry before it sees the withdrawal, and must then undo it.
func TestFixedProcessUndoesAWithdrawnEntry(t *testing.T) {
	withEtcd(t, testFixedProcessUndoesAWithdrawnEntry)
}

func testFixedProcessUndoesAWithdrawnEntry(t *testing.T, newProcessEnv func() env) {
	fixed, old := open(t, newProcessEnv(), correctConfig()), open(t, newProcessEnv(), buggyConfig())
	addNotes(t, old, "a")
	_, err := old.Propose(t.Context(), edit{Add: &note{Text: "boom"}})
	wantProblem(t, err, 500, "internal")
	addNotes(t, fixed, "b")
	wantNotes(t, fixed, "1:a 2:b (2)")
	wantNotes(t, old, "1:a 2:b (2)")
}

// A correct process has acknowledged an entry that makes the buggy process panic. The buggy process
// must stop instead of discarding the entry.
func TestBuggyProcessKeepsAnAcknowledgedEntry(t *testing.T) {
	withEtcd(t, testBuggyProcessKeepsAnAcknowledgedEntry)
}

func testBuggyProcessKeepsAnAcknowledgedEntry(t *testing.T, newProcessEnv func() env) {
	newerEnv := newProcessEnv()
	old, newer := open(t, newProcessEnv(), correctConfig()), open(t, newerEnv, buggyConfig())
	addNotes(t, old, "boom", "a")
	_, err := newer.Propose(t.Context(), edit{Add: &note{Text: "b"}})
	wantProblem(t, err, 503, "log-stopped")
	wantProblem(t, newer.Ready(t.Context()), 503, "log-stopped")
	wantError(t, newer.Close(), "entry 1.0-", "JOURNAL_SKIP")
	wantNotes(t, old, "1:boom 2:a (5)")

	// A skip in one process applies to all processes.
	id := advisedSkipValue(t, openFails(t, newerEnv, buggyConfig()))
	wantNotes(t, open(t, newerEnv.with("JOURNAL_SKIP", id), buggyConfig()), "1:a (1)")
	wantNotes(t, old, "1:a (1)")
	wantNotes(t, open(t, newProcessEnv(), buggyConfig()), "1:a (1)")
}

// writeAfter writes a command to the slot after the given one, as another process would.
func writeAfter(t *testing.T, e env, slot uint64, command string) {
	t.Helper()
	st, err := store.Open(e["STORE"], e["DATA_DIR"], "notes")
	if err != nil {
		t.Fatal(err)
	}
	log, _, err := st.Log(t.Context(), "journal", store.Trim)
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	previous, err := log.Get(t.Context(), slot)
	if err != nil {
		t.Fatal(err)
	}
	time.Sleep(time.Millisecond) // in virtual time; a slot must be later than the previous one
	b := sharedlog.Batch{Slot: slot + 1, Time: time.Now().UnixNano(), Prev: sharedlog.Sum(previous),
		Commands: []sharedlog.Command{{Data: []byte(command)}}}
	if _, err := log.Create(t.Context(), b.Slot, b.Encode()); err != nil {
		t.Fatal(err)
	}
}

func TestStartIgnoresASnapshotWithASkippedEntry(t *testing.T) {
	withEtcd(t, testStartIgnoresASnapshotWithASkippedEntry)
}

func testStartIgnoresASnapshotWithASkippedEntry(t *testing.T, newProcessEnv func() env) {
	writerEnv := newProcessEnv()
	writer := open(t, writerEnv, correctConfig())
	addNotes(t, writer, "a", "boom", "b")
	id := advisedSkipValue(t, openFails(t, newProcessEnv(), buggyConfig()))
	mustClose(t, writer) // saves and shares a snapshot
	writeAfter(t, newProcessEnv(), 6, "skip "+id)

	const want = "1:a 2:b (2)"
	wantNotes(t, open(t, newProcessEnv(), buggyConfig()), want) // loads the shared snapshot
	wantNotes(t, open(t, writerEnv, correctConfig()), want)     // loads its local snapshot
}

func TestOlderProcessStopsAtANewerEntry(t *testing.T) {
	withEtcd(t, testOlderProcessStopsAtANewerEntry)
}

func testOlderProcessStopsAtANewerEntry(t *testing.T, newProcessEnv func() env) {
	older := open(t, newProcessEnv(), shelfConfig[reviewV1](0, nil))
	newer := open(t, newProcessEnv(), shelfConfig[reviewV2](2, map[int]journal.Migration{2: toV2}))
	propose(t, older, reviewV1{By: author{"v1"}})
	// Each review prints as {{author} stars}.
	if got, want := propose(t, newer, reviewV2{Author: author{"v2"}}), "[{{v1} 0} {{v2} 0}]"; got != want {
		t.Errorf("state %s, want %s", got, want)
	}
	err := older.Read(t.Context(), func(*shelf[reviewV1]) error { return nil })
	wantProblem(t, err, 503, "log-stopped")
	wantError(t, err, "entry 3.0-", "has version 2")
	_, err = older.Propose(t.Context(), reviewV1{})
	wantProblem(t, err, 503, "log-stopped")
	if got, want := propose(t, newer, reviewV2{}), "[{{v1} 0} {{v2} 0} {{} 0}]"; got != want {
		t.Errorf("state %s, want %s", got, want)
	}
}

func TestOpenOnASharedStoreSkipsAWithdrawnEntry(t *testing.T) {
	withEtcd(t, testOpenOnASharedStoreSkipsAWithdrawnEntry)
}

func testOpenOnASharedStoreSkipsAWithdrawnEntry(t *testing.T, newProcessEnv func() env) {
	captureDefaultLog(t)
	var journals [2]*journal.Journal[string, string]
	for i := range journals {
		letters := ""
		// The apply function collects the third letter of each change, so it panics for "a".
		j, err := journal.Open(t.Context(), newProcessEnv().get, "notes", func(_ time.Time, text string) string {
			letters += text[2:3]
			return letters
		})
		if err != nil {
			t.Fatal(err)
		}
		defer j.Close()
		journals[i] = j
	}
	_, err := journals[0].Propose(t.Context(), "a")
	wantProblem(t, err, 500, "internal")
	for i, want := range []string{"c", "cc", "ccc"} {
		if got, err := journals[(i+1)%2].Propose(t.Context(), "abc"); got != want {
			t.Errorf("result %q, %v; want %q", got, err, want)
		}
	}
}

// While one process encodes a copy, the other one shares newer snapshots and trims the log.
func TestProcessesWriteDuringAnEncoding(t *testing.T) {
	withEtcd(t, func(t *testing.T, newProcessEnv func() env) {
		slowEnv, g := newProcessEnv(), make(gate)
		slow, other := open(t, slowEnv, gatedConfig(g)), open(t, newProcessEnv(), gatedConfig(nil))
		for _, db := range []*gatedDB{slow, other, slow, other} {
			mustEdit(t, db, add("a"))
			time.Sleep(untilSnapshot)
		}
		const want = "1:a 2:a 3:a 4:a (4)"
		wantGatedNotes(t, slow, want)
		close(g)
		synctest.Wait() // The outdated snapshot is now saved.
		slow.Crash()
		wantGatedNotes(t, open(t, slowEnv, gatedConfig(nil)), want)
		wantGatedNotes(t, open(t, newProcessEnv(), gatedConfig(nil)), want)
	})
}
