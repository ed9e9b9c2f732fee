package node

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"dongne/full/chat/notify"
	"dongne/full/chat/room"
	"dongne/full/internal/history"
	"dongne/full/internal/history/checkpoint"
	"dongne/full/internal/serve"
	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/enginetest"
	"dongne/full/internal/sharedlog/live"
	"dongne/full/internal/testutil/testcheck"

	"github.com/google/go-cmp/cmp"
)

// A logBuffer collects log output. It is safe for concurrent use.
type logBuffer struct {
	mu   sync.Mutex
	text strings.Builder
}

func (b *logBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.Write(p)
}

func (b *logBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.String()
}

// A restartFixture opens a node repeatedly on the same logs.
type restartFixture struct {
	t         *testing.T
	dir       string
	logs      []*enginetest.Memory // the shared logs, or none for a gossip log
	saveBytes int
	storeDown atomic.Bool
	logged    *logBuffer // the output of the most recently opened node

	mu  sync.Mutex
	now time.Time // guarded by mu
}

func newRestartFixture(t *testing.T, shards int) *restartFixture {
	r := &restartFixture{t: t, dir: t.TempDir(), now: now}
	for range shards {
		r.logs = append(r.logs, enginetest.NewMemory())
	}
	return r
}

// forEachLayout runs a subtest for a gossip log and for shared logs.
func forEachLayout(t *testing.T, test func(*testing.T, *restartFixture)) {
	for name, shards := range map[string]int{"gossip": 0, "shards": 3} {
		t.Run(name, func(t *testing.T) { test(t, newRestartFixture(t, shards)) })
	}
}

func (r *restartFixture) config() Config {
	r.logged = &logBuffer{}
	config := testConfig(r.dir)
	config.Now, config.Logger = r.tick, slog.New(slog.NewTextHandler(r.logged, nil))
	config.saveBytes = r.saveBytes
	if len(r.logs) > 0 {
		config.Shared = &SharedLogs{Incarnation: 7}
		for _, l := range r.logs {
			engine := l.Another()
			engine.OnGet = func(uint64) error {
				if r.storeDown.Load() {
					return errors.New("unreachable")
				}
				return nil
			}
			config.Shared.Engines = append(config.Shared.Engines, engine)
		}
	}
	return config
}

func (r *restartFixture) open() *Node { return openWith(r.t, r.config()) }

// loadedEntries returns the number of entries in the checkpoint that the most recently opened node
// started from. It takes the number from that node's log output.
func (r *restartFixture) loadedEntries() (entries int) {
	_, line, _ := strings.Cut(r.logged.String(), "history opened")
	_, number, _ := strings.Cut(line, "entries=")
	_, err := fmt.Sscan(number, &entries)
	testcheck.NoError(r.t, err)
	return entries
}

// populate opens the node, writes some events and closes it. It returns the visible state.
func (r *restartFixture) populate(seed uint64) string {
	n := r.open()
	writeRandomEvents(r.t, n, rand.New(rand.NewPCG(seed, 1)), 40)
	visible := visibleState(r.t, n)
	testcheck.NoError(r.t, n.Close())
	return visible
}

// wantState opens the node, and checks that it has the given visible state.
func (r *restartFixture) wantState(want string) {
	r.t.Helper()
	n := r.open()
	defer n.Close()
	if diff := cmp.Diff(want, visibleState(r.t, n)); diff != "" {
		r.t.Fatalf("after a restart (-want +got):\n%s", diff)
	}
}

func TestRecordLimit(t *testing.T) {
	forEachLayout(t, func(t *testing.T, r *restartFixture) {
		config := r.config()
		config.maxRecords = 2
		n := openWith(t, config)
		defer n.Close()
		id := write(t, n, room.Event{By: "minji", Kind: room.Created, RoomKind: room.Group,
			Members: []string{"minji"}, Name: "notes"})
		for _, attempt := range []string{"the last request that fits", "its retry"} {
			if _, err := n.Write(t.Context(), post("minji", id, "last"), "key"); err != nil {
				t.Errorf("Write of %s = %v, want success", attempt, err)
			}
		}
		_, err := n.Write(t.Context(), post("minji", id, "one too many"), "")
		if !errors.Is(err, sharedlog.ErrFull) {
			t.Errorf("a write beyond the limit: %v, want ErrFull", err)
		}
	})
}

func historyDir(dataDir string) string {
	return filepath.Join(dataDir, checkpoint.DirName, checkpointName)
}

// copyDir returns a temporary copy of a directory.
func copyDir(t *testing.T, dir string) string {
	copied := t.TempDir()
	testcheck.NoError(t, os.CopyFS(copied, os.DirFS(dir)))
	return copied
}

func replaceDir(t *testing.T, dir, source string) {
	testcheck.NoError(t, os.RemoveAll(dir))
	testcheck.NoError(t, os.CopyFS(dir, os.DirFS(source)))
}

// corruptFile inverts the bits in the second half of a file. It writes in place, so that a node
// that has mapped the file into memory sees the change too.
func corruptFile(t *testing.T, path string) {
	data, err := os.ReadFile(path)
	testcheck.NoError(t, err)
	for i := len(data) / 2; i < len(data); i++ {
		data[i] ^= 0xff
	}
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	testcheck.NoError(t, err)
	_, err = f.Write(data)
	testcheck.NoError(t, errors.Join(err, f.Close()))
}

// tick is a fake clock that advances by a millisecond with every call.
func (r *restartFixture) tick() time.Time {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.now = r.now.Add(time.Millisecond)
	return r.now
}

var people = []string{"ana", "bo", "chae", "dan"}

// writeRandomEvents sends random requests to a node. Some of them reuse an earlier idempotency key.
func writeRandomEvents(t *testing.T, n *Node, rng *rand.Rand, requests int) {
	t.Helper()
	for i := range requests {
		by, other := people[rng.IntN(4)], people[rng.IntN(4)]
		event := room.Event{By: by, Kind: room.Created, RoomKind: room.Group,
			Members: []string{by, other}, Name: fmt.Sprint(i)}
		rooms, _, err := n.Rooms(by, room.Filter{}, "", 50)
		testcheck.NoError(t, err)
		if len(rooms) > 0 && rng.IntN(10) > 0 {
			r := rooms[rng.IntN(len(rooms))]
			event = room.Event{By: by, Room: r.ID, Kind: room.Posted, Text: fmt.Sprint("text ", i)}
			// Draw one of the first 12 kinds. If no case below applies, the event stays a new
			// message. DataChanged is not tested here, so its number is used to select an
			// occasional DeletedAll.
			switch kind := room.Kind(rng.IntN(12)); {
			case kind == room.Joined || kind == room.Left || kind == room.Blocked || kind == room.Unblocked:
				event = room.Event{By: by, Room: r.ID, Kind: kind, Target: other}
			case kind == room.DataChanged && rng.IntN(4) == 0:
				event = room.Event{
					By: by, Kind: room.DeletedAll, Target: other, ID: r.ID, Shards: n.log.shardCount(),
				}
			case kind == room.Renamed:
				event.Kind, event.Name, event.Text = kind, event.Text, ""
			case r.Last != nil && (kind == room.Edited || kind == room.Deleted):
				event.Kind, event.Message = kind, r.Last.ID
			case r.Last != nil && kind == room.Read:
				event = room.Event{
					Kind: kind, Reads: []room.ReadPosition{{User: by, Room: r.ID, Message: r.Last.ID}},
				}
			}
		}
		_, err = n.Write(t.Context(), event, fmt.Sprint(rng.IntN(4*requests)))
		if sharedlog.OutcomeOf(err) == sharedlog.NotApplied {
			t.Fatal(err) // other errors are expected, because users leave rooms and block each other
		}
	}
}

// visibleState returns a dump of everything that users can observe on a node: the stream position,
// and each user's presence peers, search results, rooms and message histories.
func visibleState(t *testing.T, n *Node) string {
	t.Helper()
	var b strings.Builder
	n.mu.RLock()
	fmt.Fprintln(&b, n.position.text, n.journal.have)
	for _, user := range people {
		fmt.Fprintln(&b, user, n.state.PresencePeers(user, 10))
	}
	n.mu.RUnlock()
	for _, user := range people {
		rooms, _, err := n.Rooms(user, room.Filter{}, "", 1000)
		testcheck.NoError(t, err)
		found, _, err := n.Search(t.Context(), user, "text", "", 1000)
		testcheck.NoError(t, err)
		fmt.Fprintln(&b, found)
		for _, r := range rooms {
			messages, _, err := n.History(r.ID, user, "", "", 1000)
			text, jsonErr := json.Marshal([]any{r, messages})
			testcheck.NoError(t, errors.Join(err, jsonErr))
			fmt.Fprintf(&b, "%s\n", text)
		}
	}
	return b.String()
}

// A node that saves a checkpoint after every write has the same visible state after a restart or a
// kill. So does a node that has no checkpoint and rebuilds its state from the logs.
func TestCheckpointsEqualMemory(t *testing.T) {
	forEachLayout(t, func(t *testing.T, r *restartFixture) {
		rng := rand.New(rand.NewPCG(uint64(len(r.logs)), 1))
		for round := range 4 {
			r.saveBytes = 1
			n := r.open()
			writeRandomEvents(t, n, rng, 10+rng.IntN(30))
			testcheck.NoError(t, n.Close())
			beforeCrash := copyDir(t, historyDir(r.dir))
			n = r.open()
			writeRandomEvents(t, n, rng, 10+rng.IntN(30))
			want, entries := visibleState(t, n), n.entryCount()
			testcheck.NoError(t, n.Close())

			killed := round%2 == 1
			if killed { // restore the old history, and add the leftovers of an unfinished save
				manifest, err := os.ReadFile(filepath.Join(beforeCrash, "MANIFEST"))
				testcheck.NoError(t, err)
				commands, err := os.ReadFile(filepath.Join(historyDir(r.dir), "commands"))
				testcheck.NoError(t, err)
				replaceDir(t, historyDir(r.dir), beforeCrash)
				testcheck.NoError(t, os.WriteFile(filepath.Join(historyDir(r.dir), "commands"), commands, 0o600))
				unfinished := filepath.Join(historyDir(r.dir), "MANIFEST.tmp")
				testcheck.NoError(t, os.WriteFile(unfinished, manifest[:9], 0o600))
			}
			r.wantState(want)
			loaded := r.loadedEntries()
			missedSome := loaded < entries
			if loaded == 0 || missedSome != killed {
				t.Fatalf("round %d: the checkpoint had %d of %d entries, "+
					"want all after a clean stop and only some after a kill", round, loaded, entries)
			}

			saved := copyDir(t, historyDir(r.dir))
			testcheck.NoError(t, os.RemoveAll(historyDir(r.dir)))
			r.saveBytes = 0
			r.wantState(want)
			replaceDir(t, historyDir(r.dir), saved)
		}
	})
}

// A retry gets the first result even if its key is only in the history files.
func TestRetryAfterCheckpoint(t *testing.T) {
	forEachLayout(t, func(t *testing.T, r *restartFixture) {
		n := r.open()
		message := post("ana", write(t, n, group("ana")), "hello")
		first, err := n.Write(t.Context(), message, "key")
		testcheck.NoError(t, errors.Join(err, n.Close()))
		n = r.open()
		defer n.Close()
		again, err := n.Write(t.Context(), message, "key")
		if err != nil || again != (room.Result{ID: first.ID, Replayed: true}) {
			t.Errorf("the retry returned %+v, %v; want a replay of %v", again, err, first.ID)
		}
	})
}

func TestReadsWhileStoreIsDown(t *testing.T) {
	r := newRestartFixture(t, 2)
	want := r.populate(1)
	n := r.open()
	defer n.Close()
	r.storeDown.Store(true)
	if diff := cmp.Diff(want, visibleState(t, n)); diff != "" || r.loadedEntries() == 0 {
		t.Errorf("from a checkpoint with %d entries (-want +got):\n%s", r.loadedEntries(), diff)
	}
}

// A history that cannot be used is rebuilt from the logs at startup.
func TestUnusableHistoryIsRebuilt(t *testing.T) {
	forEachLayout(t, func(t *testing.T, r *restartFixture) {
		want := r.populate(1)
		dir := historyDir(r.dir)
		good := copyDir(t, dir)
		otherLayout := newRestartFixture(t, 1)
		otherLayout.populate(3)
		for name, damage := range map[string]func(){
			"damaged file":     func() { corruptFile(t, filepath.Join(dir, "commands")) },
			"damaged manifest": func() { corruptFile(t, filepath.Join(dir, "MANIFEST")) },
			"truncated file":   func() { testcheck.NoError(t, os.Truncate(filepath.Join(dir, "records"), 10)) },
			"deleted file":     func() { testcheck.NoError(t, os.Remove(filepath.Join(dir, "origin-0"))) },
			"other layout":     func() { replaceDir(t, dir, historyDir(otherLayout.dir)) },
		} {
			replaceDir(t, dir, good)
			damage()
			r.wantState(want)
			if r.loadedEntries() != 0 || !strings.Contains(r.logged.String(), "rebuilding the history") {
				t.Errorf("%s: want the node to rebuild the history, but it logged:\n%s", name, r.logged)
			}
		}
	})
}

// If a node's log is restored from a backup, the node serves that log and discards its newer
// checkpoint.
func TestLogOlderThanCheckpoint(t *testing.T) {
	r := newRestartFixture(t, 0)
	want := r.populate(1)
	backup := copyDir(t, filepath.Join(r.dir, logName))
	r.populate(2)
	replaceDir(t, filepath.Join(r.dir, logName), backup)
	r.wantState(want)
	if !strings.Contains(r.logged.String(), "rebuilding the history") {
		t.Errorf("want the node to rebuild the history, but it logged:\n%s", r.logged)
	}
}

// If the history belongs to other logs, a node with a gossip log rebuilds it. A node with shared
// logs does not start, because the store may have lost messages.
func TestForeignHistory(t *testing.T) {
	forEachLayout(t, func(t *testing.T, r *restartFixture) {
		want := r.populate(1)
		other := newRestartFixture(t, len(r.logs))
		other.populate(2)
		replaceDir(t, historyDir(r.dir), historyDir(other.dir))
		if len(r.logs) > 0 {
			_, err := Open(t.Context(), r.config())
			if err == nil || !strings.Contains(err.Error(), "delete "+historyDir(r.dir)) {
				t.Fatalf("Open returned %v, want an error with the directory to delete", err)
			}
			testcheck.NoError(t, os.RemoveAll(historyDir(r.dir)))
		}
		r.wantState(want)
	})
}

func TestStoreOlderThanCheckpoint(t *testing.T) {
	r := newRestartFixture(t, 1)
	r.populate(1)
	r.logs[0] = enginetest.NewMemory()
	if _, err := Open(t.Context(), r.config()); !errors.Is(err, sharedlog.ErrAhead) {
		t.Errorf("Open returned %v, want %v", err, sharedlog.ErrAhead)
	}
}

// If a running node finds damage in its history, it fails requests with 503 and aborts the service.
// The next start rebuilds the history.
func TestDamageWhileRunning(t *testing.T) {
	// Each case has the name pattern of the file to damage, and an operation that reads that file.
	readers := map[string]struct {
		file string
		read func(n *Node, id room.ID) error
	}{
		"history": {"commands", func(n *Node, id room.ID) error {
			_, _, err := n.History(id, "ana", "", "", 10)
			return err
		}},
		"retry": {"keys.*", func(n *Node, id room.ID) error {
			_, err := n.Write(t.Context(), post("ana", id, "hello"), "key")
			return err
		}},
		"notifier": {"commands", func(n *Node, _ room.ID) error {
			_, _, err := n.Messages(emptyCursor, 10)
			return err
		}},
	}
	for name, reader := range readers {
		t.Run(name, func(t *testing.T) {
			forEachLayout(t, func(t *testing.T, r *restartFixture) {
				testDamage(t, r, reader.file, reader.read)
			})
		})
	}
}

// testDamage damages the history file that matches a pattern while a node is running. It checks
// that the read function and later requests fail, and that the node recovers after a restart.
func testDamage(t *testing.T, r *restartFixture, pattern string, read func(*Node, room.ID) error) {
	var want string
	aborted := serve.Abortable(t.Context(), func(ctx context.Context) error {
		n, err := Open(ctx, r.config())
		testcheck.NoError(t, err)
		id := write(t, n, group("ana", "bo"))
		posted, err := n.Write(ctx, post("ana", id, "hello"), "key")
		testcheck.NoError(t, errors.Join(err, n.checkpoint.Save()))
		want = visibleState(t, n)
		paths, _ := filepath.Glob(filepath.Join(historyDir(r.dir), pattern))
		corruptFile(t, paths[0])

		errs := []error{read(n, id)}
		_, err = n.Write(t.Context(), post("ana", id, "too late"), "")
		errs = append(errs, err)
		_, err = n.Unseen(notify.Message{ID: posted.ID.String(), Room: id.String(), From: "ana"})
		errs = append(errs, err)
		for _, err := range errs {
			problem, _ := live.Problem(err)
			is503 := problem != nil && strings.HasPrefix(problem.Error(), "503")
			if !errors.Is(err, history.ErrDamaged) || !is503 {
				t.Errorf("got the error %v, want ErrDamaged with the status 503", err)
			}
		}
		return n.Close()
	})
	if !errors.Is(aborted, history.ErrDamaged) {
		t.Errorf("the service ended with %v, want ErrDamaged", aborted)
	}
	r.wantState(want)
}

// If a slot is durable but cannot be applied, the request in it takes effect after the rebuild. Its
// error must therefore not report the outcome "not applied".
func TestDamageWhileApplying(t *testing.T) {
	forEachLayout(t, func(t *testing.T, r *restartFixture) {
		n := r.open()
		id := write(t, n, group("ana"))
		for range 5 {
			write(t, n, post("ana", id, "hello"))
		}
		testcheck.NoError(t, n.checkpoint.Save())
		paths, _ := filepath.Glob(filepath.Join(historyDir(r.dir), "messages.*"))
		corruptFile(t, paths[0])
		e := room.Event{Kind: room.DeletedAll, By: "ana", Target: "ana"}
		_, err := n.Write(t.Context(), e, "")
		if err == nil || sharedlog.OutcomeOf(err) == sharedlog.NotApplied {
			t.Errorf("Write returned %v, want an unknown outcome", err)
		}
		n.Close()
		n = r.open()
		defer n.Close()
		// The log has 7 entries: the group, five messages and the deletion.
		if _, _, err := n.History(id, "ana", "", "", 10); err != nil || n.entryCount() != 7 {
			t.Errorf("after the rebuild: %d entries, %v; want 7", n.entryCount(), err)
		}
	})
}

func TestNoGossipFromDamagedHistory(t *testing.T) {
	r := newRestartFixture(t, 0)
	r.populate(1)
	n := r.open()
	defer n.Close()
	g, origin := n.log.(*gossipLog), n.journal.origins[0].origin
	if got := g.Entries(origin, 0, 1<<20); len(got) != n.entryCount() {
		t.Fatalf("Entries returned %d entries, want %d", len(got), n.entryCount())
	}
	corruptFile(t, filepath.Join(historyDir(r.dir), "commands"))
	if got := g.Entries(origin, 0, 1<<20); len(got) != 0 {
		t.Errorf("Entries returned %d entries from a damaged history, want 0", len(got))
	}
}

func TestOldSnapshotIsDeleted(t *testing.T) {
	dir := servetest.Stored(t, "../testdata/69627d4.tar.gz")
	path := filepath.Join(dir, oldSnapshotName)
	if !exists(path) {
		t.Fatal("the fixture has no snapshot")
	}
	n := open(t, dir)
	defer n.Close()
	if exists(path) || n.entryCount() == 0 {
		t.Errorf("after Open, the old snapshot exists: %v, and the node has %d entries; "+
			"want false and some entries", exists(path), n.entryCount())
	}
}
