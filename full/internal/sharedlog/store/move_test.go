package store_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/enginetest"
	"dongne/full/internal/sharedlog/filelog"
	"dongne/full/internal/sharedlog/live"
	"dongne/full/internal/sharedlog/store"
	"dongne/full/internal/testsize"
	"dongne/full/internal/testutil/testwait"

	"github.com/google/go-cmp/cmp"
)

const (
	notesBase  = "the base"
	notesItems = 12
)

// writeNotes writes test data for a service named "notes", and returns its data directory. The data
// consists of:
//
//   - the setting "color"
//   - the file "photo", which does not belong to any log
//   - the log "events", which is trimmed below slot 5 and has a snapshot and a base
//   - a journal with one entry
func writeNotes(t *testing.T, where string) (dir string) {
	t.Helper()
	dir = t.TempDir()
	s, now := mustStart(t, where, dir, "notes"), newClock()
	_, err := s.Setting(t.Context(), "color", "blue")
	must(t, err)
	must(t, os.WriteFile(filepath.Join(dir, "photo"), []byte("pixels"), 0o600))
	p := startProcess(t, s, "events", now, store.TrimBased)
	for range 3 {
		p.write(t, notesItems/3)
		s.ShareSnapshots(t.Context(), discard)
		now.nanoseconds.Add(int64(11 * time.Minute))
	}
	if files, ok := p.engine.(*filelog.Log); ok {
		must(t, os.WriteFile(filepath.Join(dir, "events", "base"), []byte(notesBase), 0o600))
		must(t, files.Trim(5))
	} else {
		base := strings.NewReader(notesBase)
		must(t, p.engine.(store.Based).ShareBase(t.Context(), discard, 5, base, base.Size()))
	}
	must(t, p.Close())
	appendToJournal(t, where, dir, 1, []byte("entry"))
	return dir
}

func openJournal(t *testing.T, where, dir string) store.Log {
	t.Helper()
	s := mustStart(t, where, dir, "notes")
	name, err := s.JournalName(t.Context())
	must(t, err)
	log, _ := openLog(t, s, name)
	return log
}

func appendToJournal(t *testing.T, where, dir string, slot uint64, data []byte) {
	t.Helper()
	log := openJournal(t, where, dir)
	defer log.Close()
	enginetest.MustCreate(t, log, slot, data)
}

// wantNotes checks that the service finds the data from writeNotes, and that it can still write.
func wantNotes(t *testing.T, where, dir string) {
	t.Helper()
	s := mustStart(t, where, dir, "notes")
	if color, err := s.Setting(t.Context(), "color", "red"); color != "blue" {
		t.Errorf("Setting(color) = %q, %v; want blue", color, err)
	}
	p := startProcess(t, s, "events", newClock(), store.TrimBased)
	defer p.Close()
	if items := p.journal.Items(); len(items) != notesItems || items[0] != "item 0" {
		t.Errorf("the state is %q, want all items that writeNotes wrote", items)
	}
	if _, err := p.engine.Get(t.Context(), 4); !errors.Is(err, sharedlog.ErrTrimmed) {
		t.Errorf("Get() of a trimmed slot = %v, want ErrTrimmed", err)
	}
	p.write(t, 1)
	base := filepath.Join(dir, "events", "base")
	if log, ok := p.engine.(store.Based); ok {
		must(t, log.FetchBase(t.Context(), base))
	}
	got := string(readFile(t, base)) + ", " + string(readFile(t, filepath.Join(dir, "photo")))
	if got != notesBase+", pixels" {
		t.Errorf("the base and the photo are %q, want the contents from writeNotes", got)
	}
	journal := openJournal(t, where, dir)
	defer journal.Close()
	if data, err := journal.Get(t.Context(), 1); string(data) != "entry" {
		t.Errorf("slot 1 of the journal = %q, %v; want entry", data, err)
	}
}

func planMove(t *testing.T, from, to, dir string) (*store.Move, error) {
	return store.PlanMove(t.Context(), from, to, dir, "notes", nil)
}

func moveSteps(m *store.Move) []func(context.Context) error {
	commit := func(context.Context) error { return m.Commit() }
	return []func(context.Context) error{m.Begin, m.Copy, m.Fence, m.Seal, commit, m.Finish}
}

// These are values for the argument steps of runMove. Each counts the steps from Begin up to and
// including the named one.
const (
	upToCopy   = 2
	upToFence  = 3
	upToCommit = 5
	allSteps   = 6
)

// runMove runs the given number of steps of a move.
func runMove(t *testing.T, from, to, dir string, steps int) *store.Move {
	t.Helper()
	m, err := planMove(t, from, to, dir)
	must(t, err)
	defer m.Close()
	for _, step := range moveSteps(m)[:steps] {
		must(t, step(t.Context()))
	}
	return m
}

func wantMoveRejected(t *testing.T, from, to, dir, message string) {
	t.Helper()
	before := listFiles(t, dir)
	m, err := planMove(t, from, to, dir)
	if err == nil {
		m.Close()
	}
	if err == nil || !strings.Contains(err.Error(), message) {
		t.Errorf("PlanMove() = %v, want %q", err, message)
	}
	if diff := cmp.Diff(before, listFiles(t, dir)); diff != "" {
		t.Errorf("the rejected move changed the directory (-before +after):\n%s", diff)
	}
}

func TestMoveBetweenAllStores(t *testing.T) {
	clusters := map[string]storeURLFunc{"file": func(string) string { return "file" }}
	for _, e := range engines {
		if e.start != nil {
			clusters[e.name] = e.start(t)
		}
	}
	for fromName, source := range clusters {
		for toName, target := range clusters {
			if fromName == "file" && toName == "file" {
				continue
			}
			test := func(t *testing.T) {
				from, to := source("/to-"+toName), target("/from-"+fromName)
				dir := writeNotes(t, from)
				m := runMove(t, from, to, dir, allSteps)
				const trimmedSlots, journalSlots = 4, 1
				totals := m.Restore.Totals
				if totals.Logs != 2 || totals.Slots != notesItems-trimmedSlots+journalSlots {
					t.Errorf("Totals = %+v, want 2 logs with the untrimmed events and one journal entry", totals)
				}
				wantRejected(t, from, dir, "notes", "STORE")
				if from != "file" {
					wantRejected(t, from, t.TempDir(), "notes", "was moved")
				}
				if again := runMove(t, from, to, dir, allSteps); again.Restore != nil || again.Retired() != "" {
					t.Error("a complete move was repeated")
				}
				wantNotes(t, to, dir)
				if from == "file" { // the retired files must still work as a data directory
					must(t, os.Link(filepath.Join(dir, "photo"), filepath.Join(m.Retired(), "photo")))
					wantNotes(t, from, m.Retired())
				}
			}
			t.Run(fromName+" to "+toName, func(t *testing.T) { runClients(t, test) })
		}
	}
}

// The process is killed while it replaces the files in the data directory.
func TestMoveInterruptedInDirectory(t *testing.T) {
	eachEngine(t, func(t *testing.T, newCluster func() storeURLFunc) {
		from := newCluster()("")
		dir := writeNotes(t, from)
		retired := runMove(t, from, "file", dir, upToCommit).Retired()
		must(t, os.Mkdir(retired, 0o700))
		for _, name := range []string{"events", "journal", store.MarkerName} {
			must(t, os.Rename(filepath.Join(dir, name), filepath.Join(retired, name)))
		}
		must(t, os.Rename(filepath.Join(dir, ".move", "files", "events"), filepath.Join(dir, "events")))
		wantRejected(t, "file", dir, "notes", "is not complete")
		runMove(t, from, "file", dir, allSteps)
		wantNotes(t, "file", dir)
	})
}

// A second attempt keeps the slots that the first attempt copied if the source has only grown since
// then. Otherwise it replaces them.
func TestMoveContinues(t *testing.T) {
	eachEngine(t, func(t *testing.T, newCluster func() storeURLFunc) {
		to, dir := newCluster()(""), writeNotes(t, "file")
		other := t.TempDir()
		appendToJournal(t, "file", other, 1, []byte("another journal"))
		runMove(t, "file", to, other, upToCopy)
		if totals := runMove(t, "file", to, dir, upToCopy).Restore.Totals; totals.Resumed != 0 {
			t.Errorf("after a partial move of other data, Totals = %+v; want no resumed slots", totals)
		}
		appendToJournal(t, "file", dir, 2, []byte("later"))
		if totals := runMove(t, "file", to, dir, allSteps).Restore.Totals; totals.Resumed != totals.Slots-1 {
			t.Errorf("Totals = %+v, want all slots but one resumed", totals)
		}
		wantNotes(t, to, dir)
		if data, err := openJournal(t, to, dir).Get(t.Context(), 2); string(data) != "later" {
			t.Errorf("Get(2) = %q, %v; want later", data, err)
		}
	})
}

func TestRejectedMove(t *testing.T) {
	eachEngine(t, func(t *testing.T, newCluster func() storeURLFunc) {
		storeURL := newCluster()
		for _, from := range []string{"file", storeURL("/source")} {
			dir := writeNotes(t, from)
			running := openJournal(t, from, dir)
			wantMoveRejected(t, from, storeURL("/free"), dir, "is running")
			must(t, running.Close())
			mustStart(t, storeURL("/used"), t.TempDir(), "notes")
			wantMoveRejected(t, from, storeURL("/used"), dir, "nothing is overwritten")
			wantMoveRejected(t, storeURL("/wrong"), storeURL("/free"), dir, "STORE")
			wantNotes(t, from, dir)
		}
	})
}

// A process with another data directory writes during the move, or is still running after it.
func TestMoveWithRunningProcess(t *testing.T) {
	eachEngine(t, func(t *testing.T, newCluster func() storeURLFunc) {
		storeURL := newCluster()
		from, to, otherDir := storeURL("/old"), storeURL("/new"), t.TempDir()
		dir := writeNotes(t, from)
		// Write to the source after Begin, and in the second round after Copy. The next step of the
		// move must detect the write.
		for steps := 1; steps <= 2; steps++ {
			m, err := planMove(t, from, to, dir)
			must(t, err)
			for _, step := range moveSteps(m)[:steps] {
				must(t, step(t.Context()))
			}
			appendToJournal(t, from, otherDir, uint64(steps+1), []byte("late"))
			if err := moveSteps(m)[steps](t.Context()); err == nil || !strings.Contains(err.Error(), "grew") {
				t.Errorf("step %d = %v, want an error that the logs grew", steps+1, err)
			}
			must(t, m.Unfence(t.Context()))
			m.Close()
		}
		idle := mustStart(t, from, otherDir, "notes")
		log, _ := openLog(t, idle, "idle")
		runMove(t, from, to, dir, allSteps)
		if _, err := log.Get(t.Context(), 1); !errors.Is(err, sharedlog.ErrStopped) {
			t.Errorf("Get() after the move = %v, want ErrStopped", err)
		}
		idle.NoticeMove(t.Context())
		if outcome, err := log.Create(t.Context(), 1, []byte("lost")); !errors.Is(err, sharedlog.ErrStopped) {
			t.Errorf("Create() after the move = %v, %v; want ErrStopped", outcome, err)
		}
		must(t, log.Close())

		wantMoveRejected(t, from, storeURL("/third"), otherDir, "was already moved")
		if runMove(t, from, to, otherDir, allSteps).Restore != nil {
			t.Error("the data was copied again for the other directory")
		}
		mustStart(t, to, otherDir, "notes")

		// The old data can still be moved to files, without using the new store.
		must(t, os.Remove(filepath.Join(dir, store.MarkerName)))
		runMove(t, from, "file", dir, allSteps)
		wantNotes(t, "file", dir)
	})
}

// A process of a version that ignores markers writes once between Fence and Seal, and again after
// the move. The first write must be copied, and the second must fail.
func TestMoveSealsTheSource(t *testing.T) {
	eachEngine(t, func(t *testing.T, newCluster func() storeURLFunc) {
		storeURL := newCluster()
		from, to := storeURL("/old"), storeURL("/new")
		dir := writeNotes(t, from)
		old, err := mustStart(t, from, t.TempDir(), "notes").Unclaimed("journal-notes")
		must(t, err)
		defer old.Close()

		m, err := planMove(t, from, to, dir)
		must(t, err)
		must(t, errors.Join(m.Begin(t.Context()), m.Copy(t.Context()), m.Fence(t.Context())))
		enginetest.MustCreate(t, old, 2, []byte("late"))
		if err := m.Seal(t.Context()); err == nil || !strings.Contains(err.Error(), "grew") {
			t.Errorf("Seal() = %v, want an error that the logs grew", err)
		}
		m.Close()

		// The log "events" is sealed now, so a failed attempt must leave the source marked as moved.
		must(t, runMove(t, from, to, dir, upToFence).Unfence(t.Context()))
		wantRejected(t, from, dir, "notes", "was moved")

		runMove(t, from, to, dir, allSteps)
		if outcome, err := old.Create(t.Context(), 3, []byte("lost")); outcome != sharedlog.Taken {
			t.Errorf("Create() after the move = %v, %v; want taken", outcome, err)
		}
		wantNotes(t, to, dir)
		moved := openJournal(t, to, dir)
		defer moved.Close()
		if data, err := moved.Get(t.Context(), 2); string(data) != "late" {
			t.Errorf("Get(2) = %q, %v; want late", data, err)
		}
		enginetest.MustCreate(t, moved, 3, []byte("next"))
	})
}

// The target has a restored backup of the same data under the same prefix. The operator runs the
// move without setting STORE, so the source is wrongly "file". The move must fail instead of
// concluding that it has already copied the data.
func TestMoveDoesNotMistakeRestoreForCopy(t *testing.T) {
	eachEngine(t, func(t *testing.T, newCluster func() storeURLFunc) {
		from, to := newCluster()(""), newCluster()("")
		dir := writeNotes(t, from)
		sources, err := store.OpenShared(t.Context(), []*store.Store{mustStart(t, from, dir, "notes")})
		must(t, err)
		target, err := store.Open(to, t.TempDir(), "notes")
		must(t, err)
		r, err := target.PlanRestore(t.Context(), "label", sources[0], nil)
		must(t, err)
		must(t, errors.Join(r.Begin(t.Context()), r.Copy(t.Context()), r.Complete(t.Context())))
		wantMoveRejected(t, "file", to, dir, "this setting selects files")
	})
}

func TestMoveRejectsStoreThatLostWrites(t *testing.T) {
	eachEngine(t, func(t *testing.T, newCluster func() storeURLFunc) {
		from := newCluster()("")
		dir := writeNotes(t, from)
		records := filepath.Join(dir, "lost-writes")
		lost := sharedlog.Snapshot{Position: sharedlog.Position{Slot: notesItems + 1}}
		must(t, os.WriteFile(filepath.Join(records, "events"), lost.Encode(), 0o600))
		wantMoveRejected(t, from, "file", dir, "has lost writes")
		wantRejected(t, from, dir, "notes", "has lost writes")
		source, err := store.Open(from, dir, "notes")
		must(t, err)
		_, err = store.OpenShared(t.Context(), []*store.Store{source})
		if err == nil || !strings.Contains(err.Error(), "run `backup` with STORE set to it") {
			t.Errorf("OpenShared() = %v, want the loss", err)
		}
		must(t, os.RemoveAll(records))
		runMove(t, from, "file", dir, allSteps)
	})
}

// A move can renumber slots, so the old store's records in lost-writes must not remain.
func TestMoveRetiresRecords(t *testing.T) {
	eachEngine(t, func(t *testing.T, newCluster func() storeURLFunc) {
		from := newCluster()("")
		dir := writeNotes(t, from)
		record := filepath.Join(dir, "lost-writes", "events")
		readFile(t, record) // fails the test unless the record exists
		runMove(t, from, "file", dir, allSteps)
		if _, err := os.Stat(record); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("Stat(%s) = %v, want ErrNotExist", record, err)
		}
	})
}

// Versions without markers kept no index of their logs. OpenShared must still find all logs of pay,
// and must leave out the log "realm", which belongs to auth.
func TestSourceWithoutMarkers(t *testing.T) {
	eachEngine(t, func(t *testing.T, newCluster func() storeURLFunc) {
		where := newCluster()("/town")
		writeUnmarked(t, where, "pay", map[string]string{
			"settings/shards": "3", "shard-0": "a", "shard-2": "b", "webhooks": "c", "realm": "auth's",
		})
		sources, err := store.OpenShared(t.Context(), []*store.Store{open(t, where, t.TempDir())})
		must(t, err)
		got := []string{sources[0].Settings["shards"]}
		for _, log := range sources[0].Logs {
			got = append(got, log.Name)
		}
		if diff := cmp.Diff([]string{"3", "shard-0", "shard-2", "webhooks"}, got); diff != "" {
			t.Errorf("the source (-want +got):\n%s", diff)
		}
	})
}

func countSlots(t *testing.T, log *store.SourceLog) (count int) {
	t.Helper()
	must(t, log.Read(t.Context(), func(uint64, []byte) error {
		count++
		return nil
	}))
	return count
}

// Two logs are written alternately. At every instant, the first log therefore has the same number
// of slots as the second, or one more. A Source must show such a state.
func TestSourceIsConsistentAcrossLogs(t *testing.T) {
	eachEngine(t, func(t *testing.T, newCluster func() storeURLFunc) {
		where := newCluster()("")
		s := open(t, where, t.TempDir())
		first, _ := openLog(t, s, "first")
		second, _ := openLog(t, s, "second")
		enginetest.MustCreate(t, first, 1, []byte("x"))
		enginetest.MustCreate(t, second, 1, []byte("x"))
		done := make(chan struct{})
		var writer sync.WaitGroup
		defer writer.Wait()
		writer.Go(func() {
			defer close(done)
			for slot := uint64(2); slot <= uint64(testsize.Fewer(400)); slot++ {
				for _, log := range []store.Log{first, second} {
					enginetest.Create(t, log, slot, []byte("x"))
				}
			}
		})
		for writing := true; writing; {
			select {
			case <-done:
				writing = false
			default:
			}
			sources, err := store.OpenShared(t.Context(), []*store.Store{open(t, where, "")})
			must(t, err)
			logs := sources[0].Logs
			if lead := countSlots(t, logs[0]) - countSlots(t, logs[1]); lead != 0 && lead != 1 {
				t.Fatalf("the first log leads by %d slots, want 0 or 1", lead)
			}
		}
	})
}

// Only a single shard is safe without the number, because that is pay's default.
func TestSharedStoreRejectsShardsWithoutTheirNumber(t *testing.T) {
	empty := func(context.Context, func(uint64, []byte) error) error { return nil }
	eachEngine(t, func(t *testing.T, newCluster func() storeURLFunc) {
		shared := newCluster()("")
		for _, c := range []struct {
			where, log string
			settings   map[string]string
			isRejected bool
		}{
			{shared, "shard-1", nil, true},
			{shared, "shard-1", map[string]string{"shards": "2"}, false},
			{shared, "shard-0", nil, false},
			{"file", "shard-1", nil, false},
		} {
			target, err := store.Open(c.where, t.TempDir(), "pay")
			must(t, err)
			logs := []*store.SourceLog{{Name: c.log, First: 1, Read: empty}}
			_, err = target.PlanRestore(t.Context(), "label", &store.Source{Settings: c.settings, Logs: logs}, nil)
			if (err != nil) != c.isRejected || err != nil && !strings.Contains(err.Error(), "settings/shards") {
				t.Errorf("PlanRestore(%+v) = %v", c, err)
			}
		}
	})
}

// The source has more slots than fit in one request, or more bytes than fit in one segment.
func TestRestoreLongLog(t *testing.T) {
	restore := func(t *testing.T, where string, slots uint64, slotBytes int) {
		read := func(_ context.Context, visit func(uint64, []byte) error) (err error) {
			for slot := uint64(1); slot <= slots && err == nil; slot++ {
				err = visit(slot, fmt.Append(make([]byte, slotBytes), slot))
			}
			return err
		}
		source := &store.Source{Logs: []*store.SourceLog{{Name: "long", First: 1, Read: read}}}
		dir := t.TempDir()
		r, err := open(t, where, dir).PlanRestore(t.Context(), "label", source, nil)
		must(t, err)
		must(t, errors.Join(r.Begin(t.Context()), r.Copy(t.Context()), r.Complete(t.Context())))
		log, _ := openLog(t, open(t, where, dir), "long")
		enginetest.MustCreate(t, log, slots+1, []byte("next"))
		var data []byte
		testwait.Eventually(t, "a read that does not time out", func() bool {
			data, err = log.Get(t.Context(), slots) // like a service, retry on a busy machine
			return !errors.Is(err, context.DeadlineExceeded)
		})
		if !bytes.HasSuffix(data, fmt.Append(nil, slots)) {
			t.Errorf("Get(last slot) = %d bytes, %v; want data that ends with the slot's number", len(data), err)
		}
	}
	const mebibyte = 1 << 20
	restore(t, "file", filelog.SegmentBytes/mebibyte+1, mebibyte)
	eachEngine(t, func(t *testing.T, newCluster func() storeURLFunc) {
		storeURL := newCluster()
		restore(t, storeURL("/many"), 2100, 1)
		restore(t, storeURL("/large"), 2, live.LargeBatchBytes)
	})
}

// The target has slots from another source. Only a slot before the last one differs, so the
// difference shows only when the copy is read back.
func TestRestoreVerifiesTheCopy(t *testing.T) {
	eachEngine(t, func(t *testing.T, newCluster func() storeURLFunc) {
		to := newCluster()("")
		dirs := []string{t.TempDir(), t.TempDir()}
		for _, dir := range dirs {
			appendToJournal(t, "file", dir, 1, []byte(dir))
			appendToJournal(t, "file", dir, 2, []byte("same"))
		}
		runMove(t, "file", to, dirs[0], upToCopy)
		m, err := planMove(t, "file", to, dirs[1])
		must(t, err)
		err = errors.Join(m.Begin(t.Context()), m.Copy(t.Context()))
		m.Close()
		if err == nil || !strings.Contains(err.Error(), "does not match") {
			t.Errorf("Copy() = %v, want a mismatch", err)
		}
		runMove(t, "file", to, dirs[1], allSteps)
	})
}
