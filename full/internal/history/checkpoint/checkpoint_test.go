package checkpoint

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/internal/disk"
	"dongne/full/internal/history"
	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/enginetest"
	"dongne/full/internal/sharedlog/live"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/internal/testutil/testwait"
)

// A notebook is a small state machine that owns a Dir. Its history has every note, and its live
// state is the number of notes.
type notebook struct {
	dir      *Dir
	log      *live.Log[string, int]
	failures chan error

	mu           sync.RWMutex
	notes        *history.Blobs
	byNumber     *history.Index
	count        uint64
	appliedSlots int // the number of slots applied since the notebook was opened
}

func (n *notebook) load(h *history.Store, state []byte) error {
	n.notes = h.Blobs("notes")
	n.byNumber = h.Index("numbers", 8)
	n.count, _ = binary.Uvarint(state)
	return nil
}

func (n *notebook) capture() func() []byte {
	count := n.count
	return func() []byte { return binary.AppendUvarint(nil, count) }
}

func (n *notebook) Prepare(_ sharedlog.Position, notes []string) []sharedlog.Prepared[int] {
	prepared := make([]sharedlog.Prepared[int], len(notes))
	for i, note := range notes {
		prepared[i].Commands = [][]byte{[]byte(note)}
	}
	return prepared
}

func (n *notebook) Apply(b *sharedlog.Batch) []int {
	n.mu.Lock()
	for _, c := range b.Commands {
		ref := n.notes.Append(c.Data)
		n.byNumber.Put(history.Key{Group: n.count}, binary.LittleEndian.AppendUint64(nil, ref))
		n.count++
	}
	n.appliedSlots++
	n.dir.Applied(0, b, nil)
	n.mu.Unlock()
	n.dir.Throttle()
	return make([]int, len(b.Commands))
}

func (n *notebook) Snapshot() ([]byte, bool) { return nil, false }
func (n *notebook) Restore([]byte) error     { return nil }

// tryOpen opens a notebook. It sets the fields of config that connect the Dir to its owner.
func tryOpen(t *testing.T, config Config) (*notebook, error) {
	n := &notebook{failures: make(chan error, 1)}
	config.Name = "book"
	config.Load = n.load
	config.Lock = &n.mu
	config.Capture = n.capture
	config.OnFailure = func(err error) { n.failures <- err }
	config.Logger = slog.New(slog.DiscardHandler)
	var err error
	n.dir, err = Open(t.Context(), config)
	if err != nil {
		return nil, err
	}
	n.log, err = live.Start(t.Context(), config.Logs[0], n, live.Options{Resume: n.dir.Position(0)})
	testcheck.NoError(t, err)
	t.Cleanup(func() { n.close(t) })
	return n, nil
}

func open(t *testing.T, config Config) *notebook {
	t.Helper()
	n, err := tryOpen(t, config)
	testcheck.NoError(t, err)
	return n
}

func newConfig(t *testing.T) Config {
	return Config{DataDir: t.TempDir(), Format: "test-1", Logs: []live.Engine{enginetest.NewMemory()}}
}

func (n *notebook) close(t *testing.T) {
	t.Helper()
	testcheck.NoError(t, errors.Join(n.log.Close(), n.dir.Close()))
}

func noteText(number uint64) string { return fmt.Sprintf("note %d", number) }

// write appends the given number of notes, each in its own slot.
func (n *notebook) write(t *testing.T, count int) {
	t.Helper()
	for range count {
		_, err := n.log.Propose(t.Context(), noteText(n.count))
		testcheck.NoError(t, err)
	}
}

// readAll returns an error unless every note has the right text.
func (n *notebook) readAll() error {
	n.mu.RLock()
	defer n.mu.RUnlock()
	var wrong error
	err := n.dir.Guard(func() {
		for number := range n.count {
			ref, _ := n.byNumber.Get(history.Key{Group: number})
			text := string(n.notes.Get(binary.LittleEndian.Uint64(ref)))
			if text != noteText(number) {
				wrong = fmt.Errorf("note %d is %q", number, text)
			}
		}
	})
	return errors.Join(err, wrong)
}

// wantNotes checks that the notebook has count notes with the right texts, and that it has applied
// appliedSlots slots since it was opened. Slots that were loaded from a checkpoint do not count as
// applied. So wantNotes(t, 3, 0) means that a checkpoint had all three notes, and wantNotes(t, 3,
// 3) means that all three were applied from the log.
func (n *notebook) wantNotes(t *testing.T, count uint64, appliedSlots int) {
	t.Helper()
	testcheck.NoError(t, n.readAll())
	if n.count != count || n.appliedSlots != appliedSlots {
		t.Errorf("%d notes after %d applied slots, want %d after %d", n.count, n.appliedSlots, count, appliedSlots)
	}
}

func TestRestartReplaysNoSlots(t *testing.T) {
	config := newConfig(t)
	n := open(t, config)
	n.write(t, 5)
	n.close(t)
	if !errors.Is(n.readAll(), sharedlog.ErrClosed) {
		t.Error("Guard after Close did not return ErrClosed")
	}
	if !disk.IsCache(filepath.Join(config.DataDir, DirName)) {
		t.Error("the directory is not marked as a cache")
	}
	// All 5 notes come from the checkpoint, so no slot is applied.
	open(t, config).wantNotes(t, 5, 0)
}

// A crash during a save leaves the old manifest in place. Some files are then longer than that
// manifest says, and some runs are not listed in it.
func TestCrashDuringSave(t *testing.T) {
	config := newConfig(t)
	n := open(t, config)
	n.write(t, 5)
	testcheck.NoError(t, n.dir.Save())
	oldManifest, err := os.ReadFile(n.dir.manifestPath())
	testcheck.NoError(t, err)
	n.write(t, 1)
	n.close(t)
	testcheck.NoError(t, os.WriteFile(n.dir.manifestPath(), oldManifest, 0o600))

	n = open(t, config)
	n.wantNotes(t, 6, 1)
	if _, err := os.Stat(filepath.Join(n.dir.Path(), "numbers.2")); err == nil {
		t.Error("a run that the manifest does not list was not deleted")
	}
}

// TestBackgroundWork reads while checkpoints are saved and runs are merged.
func TestBackgroundWork(t *testing.T) {
	config := newConfig(t)
	config.SaveBytes = 2000
	n := open(t, config)
	ctx, stop := context.WithCancel(t.Context())
	var reading sync.WaitGroup
	reading.Go(func() {
		for ctx.Err() == nil && !t.Failed() {
			if err := n.readAll(); err != nil {
				t.Error(err)
			}
		}
	})
	for range 400 {
		n.write(t, 1)
		if unsaved := n.dir.unsavedBytes.Load(); unsaved > failFactor*2000 {
			t.Errorf("%d bytes of history are in memory, want at most failFactor times SaveBytes", unsaved)
		}
	}
	stop()
	reading.Wait()
	testwait.Eventually(t, "the runs are merged and deleted", func() bool {
		testcheck.NoError(t, n.dir.Save())
		runs, _ := filepath.Glob(filepath.Join(n.dir.Path(), "numbers.*"))
		return len(runs) <= 9 // each run is at least twice as large as the next one
	})
	n.close(t)
	open(t, config).wantNotes(t, 400, 0)
}

// flipByte damages a file by overwriting one byte near its start.
func flipByte(path string) error {
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = f.WriteAt([]byte{0xff}, 6)
	return errors.Join(err, f.Close())
}

func truncate(path string) error { return os.Truncate(path, 0) }

func TestDamageAtStartup(t *testing.T) {
	for how, damage := range map[string]func(string) error{
		"changed": flipByte, "truncated": truncate, "deleted": os.Remove,
	} {
		for _, name := range []string{manifestName, "notes", "numbers.1"} {
			t.Run(name+" "+how, func(t *testing.T) {
				config := newConfig(t)
				n := open(t, config)
				n.write(t, 3)
				n.close(t)
				testcheck.NoError(t, damage(filepath.Join(n.dir.Path(), name)))
				// The notebook must apply all 3 slots from the log again.
				open(t, config).wantNotes(t, 3, 3)
			})
		}
	}
}

func TestDamageWhileRunning(t *testing.T) {
	for how, damage := range map[string]func(string) error{"changed": flipByte, "truncated": truncate} {
		t.Run(how, func(t *testing.T) {
			config := newConfig(t)
			n := open(t, config)
			n.write(t, 3)
			testcheck.NoError(t, n.dir.Save())
			testcheck.NoError(t, damage(filepath.Join(n.dir.Path(), "notes")))
			err := n.readAll()
			reported := testwait.Receive(t, "the failure", n.failures)
			if !errors.Is(err, history.ErrDamaged) || !errors.Is(reported, history.ErrDamaged) {
				t.Fatalf("the read returned %v and the owner got %v, want ErrDamaged", err, reported)
			}
			n.close(t)
			if _, err := os.Stat(n.dir.manifestPath()); err == nil {
				t.Error("the damaged checkpoint was kept")
			}
			open(t, config).wantNotes(t, 3, 3)
		})
	}
}

func TestCheckpointWithOtherFormatIsRebuilt(t *testing.T) {
	config := newConfig(t)
	n := open(t, config)
	n.write(t, 3)
	n.close(t)
	config.Format = "test-2"
	open(t, config).wantNotes(t, 3, 3)
}

func TestOpenFailsIfLogLostSlots(t *testing.T) {
	config := newConfig(t)
	n := open(t, config)
	n.write(t, 3)
	n.close(t)
	config.Logs = []live.Engine{enginetest.NewMemory()}
	_, err := tryOpen(t, config)
	if !errors.Is(err, sharedlog.ErrAhead) || !strings.Contains(err.Error(), "delete "+n.dir.Path()) {
		t.Fatalf("Open: %v, want ErrAhead and the directory to delete", err)
	}
	testcheck.NoError(t, os.RemoveAll(n.dir.Path()))
	open(t, config).wantNotes(t, 0, 0)
}

func TestRebuildIfAhead(t *testing.T) {
	config := newConfig(t)
	config.RebuildIfAhead = true
	n := open(t, config)
	n.write(t, 3)
	n.close(t)
	config.Logs = []live.Engine{enginetest.NewMemory()}
	open(t, config).wantNotes(t, 0, 0)
}

func TestStoreBrieflyUnreachable(t *testing.T) {
	config := newConfig(t)
	n := open(t, config)
	n.write(t, 3)
	n.close(t)
	engine := config.Logs[0].(*enginetest.Memory).Another()
	gets := 0
	engine.OnGet = func(uint64) error {
		gets++
		if gets == 1 {
			return errors.New("connection refused")
		}
		return nil
	}
	// The first read of the log fails. Open must retry it and keep the checkpoint.
	config.Logs = []live.Engine{engine}
	open(t, config).wantNotes(t, 3, 0)
}

func TestOnlyAbandonedCheckpointsAreDeleted(t *testing.T) {
	config := newConfig(t)
	// Each notebook uses the next numbered directory. A checkpoint is abandoned only if it is old,
	// is not in use, and is not in the first directory.
	first, abandoned, running, recent := open(t, config), open(t, config), open(t, config), open(t, config)
	for _, n := range []*notebook{first, abandoned, running, recent} {
		testcheck.NoError(t, n.dir.Save())
	}
	for _, n := range []*notebook{first, abandoned, recent} {
		n.close(t)
	}
	longAgo := time.Now().Add(-48 * time.Hour)
	for _, n := range []*notebook{first, abandoned, running} {
		testcheck.NoError(t, os.Chtimes(n.dir.Path(), longAgo, longAgo))
	}
	open(t, config)
	for n, want := range map[*notebook]bool{first: true, abandoned: false, running: true, recent: true} {
		_, err := os.Stat(n.dir.manifestPath())
		exists := err == nil
		if exists != want {
			t.Errorf("%s exists: %t, want %t", n.dir.manifestPath(), exists, want)
		}
	}
}

// The files of runs that a merge has replaced might fill the disk. Writes would then fail, so no
// write could trigger the checkpoint that deletes those files. The merge itself must therefore save
// a checkpoint.
func TestLargeMergeFreesSpace(t *testing.T) {
	config := newConfig(t)
	n := open(t, config)
	n.write(t, 10)
	testcheck.NoError(t, n.dir.Save())
	n.write(t, 10)
	n.dir.stop() // so that the two runs are merged only after the restart
	n.close(t)
	config.SaveBytes = 100
	n = open(t, config)
	testwait.Eventually(t, "the replaced runs are deleted", func() bool {
		runs, _ := filepath.Glob(filepath.Join(n.dir.Path(), "numbers.*"))
		return len(runs) == 1
	})
	n.close(t)
	open(t, config).wantNotes(t, 20, 0)
}

func TestTwoProcessesInOneDirectory(t *testing.T) {
	config := newConfig(t)
	first := open(t, config)
	first.write(t, 3)
	testcheck.NoError(t, first.dir.Save())
	// The second notebook gets its own checkpoint directory, so it applies all 3 slots.
	open(t, config).wantNotes(t, 3, 3)
	first.wantNotes(t, 3, 3)
}

func TestFailedSaveLosesNoData(t *testing.T) {
	config := newConfig(t)
	n := open(t, config)
	// A directory in the place of the temporary file makes writing the manifest fail.
	obstacle := filepath.Join(n.dir.Path(), manifestName+".tmp")
	testcheck.NoError(t, os.Mkdir(obstacle, 0o700))
	n.write(t, 3)
	if n.dir.Save() == nil {
		t.Fatal("Save succeeded although the manifest cannot be written, want an error")
	}
	n.wantNotes(t, 3, 3)
	testcheck.NoError(t, os.Remove(obstacle))
	n.close(t)
	open(t, config).wantNotes(t, 3, 0)
}

func TestMetricShowsFailingSaves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		healthy, n := open(t, newConfig(t)), open(t, newConfig(t))
		wantMetric := func(want string) {
			t.Helper()
			synctest.Wait()
			var text strings.Builder
			Metrics(&text, healthy.dir, n.dir)
			if !strings.HasSuffix(text.String(), "\nhistory_checkpoint_failing "+want+"\n") {
				t.Errorf("Metrics wrote %q, want the value %s", text.String(), want)
			}
		}
		// A directory in the place of the temporary file makes writing the manifest fail.
		obstacle := filepath.Join(n.dir.Path(), manifestName+".tmp")
		testcheck.NoError(t, os.Mkdir(obstacle, 0o700))
		n.write(t, 3)
		wantMetric("0")
		if n.dir.Save() == nil {
			t.Fatal("Save succeeded although the manifest cannot be written, want an error")
		}
		wantMetric("1")

		testcheck.NoError(t, os.Remove(obstacle))
		time.Sleep(retryPause) // the Dir retries without another write
		wantMetric("0")
	})
}

func TestOwnerStopsIfSavesKeepFailing(t *testing.T) {
	config := newConfig(t)
	config.SaveBytes = 100
	n := open(t, config)
	testcheck.NoError(t, os.RemoveAll(n.dir.Path()))
	n.write(t, 10)
	err := testwait.Receive(t, "the failure", n.failures)
	if !strings.Contains(err.Error(), "cannot save the history") {
		t.Errorf("OnFailure received %v, want an error about saving the history", err)
	}
}

// remoteLog is a fake Remote. If uploads is not nil, it accepts one checkpoint and sends it to that
// channel. FetchCheckpoint returns the stored field.
type remoteLog struct {
	live.Engine
	uploads chan []byte
	stored  []byte
}

func (r *remoteLog) WantsCheckpoint(context.Context, sharedlog.Position, int64) (bool, error) {
	return r.uploads != nil, nil
}

func (r *remoteLog) ShareCheckpoint(_ context.Context, _ *slog.Logger, _ uint64, size int64,
	content func() io.Reader) error {
	data, err := io.ReadAll(content())
	r.uploads <- data[:size]
	r.uploads = nil
	return err
}

func (r *remoteLog) FetchCheckpoint(_ context.Context, w io.Writer) error {
	if r.stored == nil {
		return sharedlog.ErrAbsent
	}
	_, err := w.Write(r.stored)
	return err
}

func TestSharedCheckpoint(t *testing.T) {
	engine := enginetest.NewMemory()
	configWith := func(remote *remoteLog) Config {
		remote.Engine = engine
		return Config{DataDir: t.TempDir(), Format: "test-1", Logs: []live.Engine{remote}}
	}
	uploads := make(chan []byte, 1)
	config := configWith(&remoteLog{uploads: uploads})
	config.SaveBytes = 100 // so small that the first slot triggers a checkpoint
	first := open(t, config)
	first.write(t, 1)
	shared := testwait.Receive(t, "the upload", uploads)
	first.write(t, 2)
	// A new process gets the first note from the shared checkpoint, and applies the other 2 slots.
	open(t, configWith(&remoteLog{stored: shared})).wantNotes(t, 3, 2)

	// If the shared checkpoint is damaged, a new process applies all 3 slots.
	for _, damaged := range [][]byte{
		shared[:len(shared)-1],
		bytes.ReplaceAll(shared, []byte("note 0"), []byte("note 9")),
		bytes.Repeat([]byte{0xff}, 20),
	} {
		open(t, configWith(&remoteLog{stored: damaged})).wantNotes(t, 3, 3)
	}
	engine = enginetest.NewMemory() // the shared checkpoint does not match this empty log
	open(t, configWith(&remoteLog{stored: shared})).wantNotes(t, 0, 0)
}

// fullRemote is a Remote that has no space for a checkpoint.
type fullRemote struct{ remoteLog }

func (*fullRemote) WantsCheckpoint(context.Context, sharedlog.Position, int64) (bool, error) {
	return true, nil
}

func (*fullRemote) ShareCheckpoint(context.Context, *slog.Logger, uint64, int64, func() io.Reader) error {
	return sharedlog.ErrFull
}

// A store that is too small rejects every checkpoint. Such a rejected upload must not read the
// entire history. The test damages a file, so that share returns ErrDamaged if it reads the file.
func TestShareReadsFilesOnlyToUpload(t *testing.T) {
	config := newConfig(t)
	engine := config.Logs[0]
	config.Logs[0] = &fullRemote{remoteLog{Engine: engine}}
	n := open(t, config)
	n.write(t, 3)
	testcheck.NoError(t, n.dir.Save())
	testcheck.NoError(t, flipByte(filepath.Join(n.dir.Path(), "notes")))
	if err := n.dir.share(t.Context()); !errors.Is(err, sharedlog.ErrFull) {
		t.Fatalf("share: %v, want ErrFull", err)
	}
	config.Logs[0] = &remoteLog{Engine: engine, uploads: make(chan []byte, 1)}
	if err := n.dir.share(t.Context()); !errors.Is(err, history.ErrDamaged) {
		t.Errorf("share: %v, want ErrDamaged", err)
	}
}

func TestSlowCaptureIsLogged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := open(t, newConfig(t))
		for _, pause := range []time.Duration{time.Second / 2, 2 * time.Second} {
			n.write(t, 1)
			synctest.Wait()
			var logged strings.Builder
			n.dir.config.Logger = slog.New(slog.NewTextHandler(&logged, nil))
			n.dir.config.Capture = func() func() []byte {
				time.Sleep(pause)
				return n.capture()
			}
			testcheck.NoError(t, n.dir.Save())
			if strings.Contains(logged.String(), "blocked writes") != (pause > time.Second) {
				t.Errorf("a pause of %v logged %q, want a warning only over a second", pause, &logged)
			}
		}
	})
}
