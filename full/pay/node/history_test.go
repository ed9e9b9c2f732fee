package node_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"dongne/full/internal/backup"
	"dongne/full/internal/history"
	"dongne/full/internal/history/checkpoint"
	"dongne/full/internal/serve"
	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/filelog"
	"dongne/full/internal/testserver/etcd/etcdtest"
	"dongne/full/internal/testutil/testwait"
	"dongne/full/pay/ledger"
	"dongne/full/pay/node"

	"github.com/google/go-cmp/cmp"
)

func historyDir(c node.Config) string { return filepath.Join(c.Dir, checkpoint.DirName) }

// historyFile returns the path of a file in the first shard's checkpoint.
func historyFile(c node.Config, name string) string {
	return filepath.Join(historyDir(c), "shard-0", name)
}

// replaceDir replaces a directory with a copy of another one.
func replaceDir(t *testing.T, dir, source string) {
	t.Helper()
	must(t, os.RemoveAll(dir))
	must(t, os.CopyFS(dir, os.DirFS(source)))
}

// flipBytes changes every byte of a file in place.
func flipBytes(t *testing.T, path string) {
	t.Helper()
	data, err := os.ReadFile(path)
	must(t, err)
	for i := range data {
		data[i] ^= 1
	}
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	must(t, err)
	_, err = f.Write(data)
	must(t, errors.Join(err, f.Close()))
}

// payBatch sends a batch of 100 transfers of 1 won from the account "cash" to the account "a", and
// returns their IDs. The idempotency keys depend only on the round number, so repeating a round is
// a retry.
func (c *client) payBatch(round int) []string {
	c.t.Helper()
	var batch []ledger.Request
	for i := range 100 {
		m := newMove("cash", "a", 1)
		m.Memo = fmt.Sprint("memo ", i)
		batch = append(batch, withKey(ledger.Request{Action: &m}, "round ", round, " item ", i))
	}
	responses, errs := c.Batch(c.t.Context(), batch)
	must(c.t, errors.Join(errs...))
	var ids []string
	for _, response := range responses {
		ids = append(ids, response.Transfer.ID)
	}
	return ids
}

// wantPaid retries round 0 of payBatch, and checks that the retry returns the given transfer IDs.
// It also checks that the account "a" has the given balance.
func (c *client) wantPaid(ids []string, balance string) {
	c.t.Helper()
	if diff := cmp.Diff(ids, c.payBatch(0)); diff != "" {
		c.t.Errorf("retries (-first +now):\n%s", diff)
	}
	if got := c.balances("a")["a"]; got != balance {
		c.t.Errorf("the balance of account a is %s, want %s", got, balance)
	}
}

// logRecorder is a slog.Handler that calls receive with the attributes of each record that has the
// given message. It ignores all other records.
type logRecorder struct {
	message string
	receive func(attributes map[string]any)
}

func (r logRecorder) Enabled(context.Context, slog.Level) bool { return true }
func (r logRecorder) WithAttrs([]slog.Attr) slog.Handler       { return r }
func (r logRecorder) WithGroup(string) slog.Handler            { return r }

func (r logRecorder) Handle(_ context.Context, record slog.Record) error {
	if record.Message != r.message {
		return nil
	}
	attributes := map[string]any{}
	record.Attrs(func(a slog.Attr) bool {
		attributes[a.Key] = a.Value.Any()
		return true
	})
	r.receive(attributes)
	return nil
}

// startAndGetCheckpointSlot starts a node with one shard, and returns the slot of the checkpoint
// that it loaded.
func (c *client) startAndGetCheckpointSlot() (slot uint64) {
	c.t.Helper()
	c.config.Logger = slog.New(logRecorder{"log opened", func(attributes map[string]any) {
		slot = attributes["checkpoint"].(uint64)
	}})
	c.start()
	return slot
}

// TestStartWithBadHistory checks that a node rebuilds a history that it cannot use, and that Verify
// reports the damage before that rebuild.
func TestStartWithBadHistory(t *testing.T) {
	other := openBank(t, config(t.TempDir(), 1))
	other.payBatch(0)
	other.stop()
	for name, test := range map[string]struct {
		damage    func(t *testing.T, c node.Config)
		wantSlot  uint64 // the slot of the checkpoint that the node starts from, or 0 for a rebuild
		wantValid bool   // whether Verify succeeds before the restart
	}{
		// Slots 1 and 2 open the accounts, and slot 3 holds the batch.
		"intact": {damage: func(*testing.T, node.Config) {}, wantSlot: 3, wantValid: true},
		"deleted": {damage: func(t *testing.T, c node.Config) {
			must(t, os.RemoveAll(historyDir(c)))
		}, wantSlot: 0, wantValid: true},
		"damaged manifest": {damage: func(t *testing.T, c node.Config) {
			flipBytes(t, historyFile(c, "MANIFEST"))
		}, wantSlot: 0, wantValid: false},
		"damaged table": {damage: func(t *testing.T, c node.Config) {
			flipBytes(t, historyFile(c, "details"))
		}, wantSlot: 0, wantValid: false},
		"truncated table": {damage: func(t *testing.T, c node.Config) {
			must(t, os.Truncate(historyFile(c, "postings"), 100))
		}, wantSlot: 0, wantValid: false},
		"missing table": {damage: func(t *testing.T, c node.Config) {
			must(t, os.Remove(historyFile(c, "records")))
		}, wantSlot: 0, wantValid: false},
		"table of another ledger": {damage: func(t *testing.T, c node.Config) {
			data, err := os.ReadFile(historyFile(other.config, "records"))
			must(t, err)
			must(t, os.WriteFile(historyFile(c, "records"), data, 0o600))
		}, wantSlot: 0, wantValid: false},
	} {
		t.Run(name, func(t *testing.T) {
			c := openBank(t, config(t.TempDir(), 1))
			ids := c.payBatch(0)
			want := c.verify()
			test.damage(t, c.config)
			if err := node.Verify(t.Context(), c.config, io.Discard); (err == nil) != test.wantValid {
				t.Errorf("Verify = %v, want success: %t", err, test.wantValid)
			}
			if slot := c.startAndGetCheckpointSlot(); slot != test.wantSlot {
				t.Errorf("started from a checkpoint at slot %d, want %d", slot, test.wantSlot)
			}
			c.wantPaid(ids, "100")
			if got := c.verify(); got != want {
				t.Errorf("Verify wrote\n%s\nwant\n%s", got, want)
			}
		})
	}
}

// wantOpenAndVerifyFail checks that both Open and Verify fail with the given error, and that each
// error message contains the remedy.
func wantOpenAndVerifyFail(t *testing.T, c node.Config, want error, remedy string) {
	t.Helper()
	_, openErr := node.Open(t.Context(), c)
	for _, err := range []error{openErr, node.Verify(t.Context(), c, io.Discard)} {
		if !errors.Is(err, want) || !strings.Contains(err.Error(), remedy) {
			t.Errorf("Open or Verify = %v, want %q with the remedy %q", err, want, remedy)
		}
	}
}

// TestCheckpointOfAnotherLog checks that a node does not start if its checkpoint includes slots
// that are not in its log. Rebuilding the history from that log would hide the loss of acknowledged
// writes.
func TestCheckpointOfAnotherLog(t *testing.T) {
	c := openBank(t, config(t.TempDir(), 1))
	ids := c.payBatch(0)
	c.stop()
	logDir, olderLogDir := filepath.Join(c.config.Dir, "shard-0"), t.TempDir()
	replaceDir(t, olderLogDir, logDir)
	c.start()
	c.payBatch(1)
	c.stop()
	remedy := "delete " + historyFile(c.config, "")

	other := openBank(t, config(t.TempDir(), 1))
	other.payBatch(0)
	other.payBatch(1)
	other.stop()
	replaceDir(t, logDir, filepath.Join(other.config.Dir, "shard-0"))
	wantOpenAndVerifyFail(t, c.config, sharedlog.ErrDamaged, remedy)

	replaceDir(t, logDir, olderLogDir)
	wantOpenAndVerifyFail(t, c.config, sharedlog.ErrAhead, remedy)
	must(t, os.RemoveAll(historyFile(c.config, "")))
	c.start()
	c.wantPaid(ids, "100")
	c.verify()
}

// TestOldSnapshotOfAnotherLog is like TestCheckpointOfAnotherLog, but for a snapshot file of an
// earlier version. It uses the file name that such a snapshot has with a shared store.
func TestOldSnapshotOfAnotherLog(t *testing.T) {
	c := openBank(t, config(t.TempDir(), 1))
	c.stop()
	path := filepath.Join(c.config.Dir, "shard-0", "snapshot")
	// The log has two slots. It has a slot 1 that does not match the snapshot's hash, and no slot
	// 9.
	for slot, want := range map[uint64]error{1: sharedlog.ErrDamaged, 9: sharedlog.ErrAhead} {
		snapshot := sharedlog.Snapshot{Position: sharedlog.Position{Slot: slot}}
		must(t, os.WriteFile(path, snapshot.Encode(), 0o600))
		wantOpenAndVerifyFail(t, c.config, want, "delete "+path)
	}
}

// TestCrashBetweenCheckpoints starts a node on the files that a crash during a save would leave.
// The tables are longer than the manifest specifies, and there are index files that the manifest
// does not list.
func TestCrashBetweenCheckpoints(t *testing.T) {
	c := openBank(t, config(t.TempDir(), 1))
	ids := c.payBatch(0)
	c.stop()
	manifest, err := os.ReadFile(historyFile(c.config, "MANIFEST"))
	must(t, err)
	c.start()
	c.payBatch(1)
	want := c.verify()
	must(t, os.WriteFile(historyFile(c.config, "MANIFEST"), manifest, 0o600))

	must(t, node.Verify(t.Context(), c.config, io.Discard))
	if slot := c.startAndGetCheckpointSlot(); slot != 3 {
		t.Errorf("started from a checkpoint at slot %d, want 3", slot)
	}
	c.wantPaid(ids, "200")
	if got := c.verify(); got != want {
		t.Errorf("Verify wrote\n%s\nwant\n%s", got, want)
	}
}

// TestDamageWhileRunning damages the history of a running node. Requests must fail with the right
// outcome. After the node is reopened, it must have every request that reached the log.
func TestDamageWhileRunning(t *testing.T) {
	refund := func(id string) ledger.Request {
		transfer, _ := ledger.ParseTransfer(id)
		return withKey(ledger.Request{Action: &ledger.Refund{Transfer: transfer}}, "refund")
	}
	read := func(c *client, id string) error {
		_, err := c.Transfer(c.t.Context(), id)
		return err
	}
	write := func(c *client, id string) error {
		_, err := c.Do(c.t.Context(), refund(id), 0)
		return err
	}
	truncate := func(t *testing.T, path string) { must(t, os.Truncate(path, 0)) }
	for name, test := range map[string]struct {
		file        string
		damage      func(t *testing.T, path string)
		request     func(c *client, id string) error
		wantOutcome sharedlog.Outcome
		wantBalance string
	}{
		"read":                            {"records", flipBytes, read, sharedlog.NotApplied, "100"},
		"read of a truncated file":        {"details", truncate, read, sharedlog.NotApplied, "100"},
		"write that fails before the log": {"keys.1", flipBytes, write, sharedlog.NotApplied, "100"},
		// The refund reaches the log, so it lowers the balance by 1 once the history is rebuilt.
		"write that fails after the log": {"postings", flipBytes, write, sharedlog.Unknown, "99"},
	} {
		t.Run(name, func(t *testing.T) {
			c := openBank(t, config(t.TempDir(), 1))
			ids := c.payBatch(0)
			c.stop()
			abortErr := serve.Abortable(t.Context(), func(ctx context.Context) (err error) {
				c.Node, err = node.Open(ctx, c.config)
				must(t, err)
				end := c.End()
				test.damage(t, historyFile(c.config, test.file))
				err = test.request(c, ids[0])
				if !errors.Is(err, history.ErrDamaged) || sharedlog.OutcomeOf(err) != test.wantOutcome {
					t.Errorf("the request returned %v, want ErrDamaged with the outcome %v", err, test.wantOutcome)
				}
				_, readErr := c.Account(t.Context(), "a")
				_, errs := c.Batch(t.Context(), []ledger.Request{withKey(moveRequest("cash", "a", 5), "late")})
				if readErr == nil || errs[0] == nil || c.Ready(t.Context()) == nil || c.End() != end {
					t.Errorf("after the damage: read = %v, write = %v, Ready = %v, End = %s; want three errors and no new events",
						readErr, errs[0], c.Ready(t.Context()), c.End())
				}
				if _, err := c.Find("0-1"); !errors.Is(err, history.ErrDamaged) {
					t.Errorf("afterwards, finding an event to resend returns %v, want ErrDamaged", err)
				}
				return c.Close()
			})
			if !errors.Is(abortErr, history.ErrDamaged) {
				t.Errorf("the service was stopped with %v, want ErrDamaged", abortErr)
			}
			c.start()
			c.wantPaid(ids, test.wantBalance)
			c.verify()
		})
	}
}

// TestSharedCheckpoint starts a new process from the checkpoint that another one has uploaded.
func TestSharedCheckpoint(t *testing.T) {
	t.Parallel()
	etcd := etcdtest.StartVirtual(t)
	synctest.Test(t, func(t *testing.T) {
		sharedSlots := make(chan uint64, 100)
		conf := config(t.TempDir(), 1)
		conf.Store = etcd.Store
		conf.SaveBytes = 4096
		conf.Logger = slog.New(logRecorder{"checkpoint shared", func(attributes map[string]any) {
			sharedSlots <- attributes["slot"].(uint64)
		}})
		first := openBank(t, conf)
		ids := first.payBatch(0)
		want := testwait.Receive(t, "a checkpoint is shared", sharedSlots)
		// With the default SaveBytes, the next batch is too small to replace the shared checkpoint.
		first.stop()
		first.config.SaveBytes = 0
		first.start()
		first.payBatch(1)
		first.stop()

		second := &client{t: t, config: conf}
		second.config.Dir = t.TempDir()
		if slot := second.startAndGetCheckpointSlot(); slot != want {
			t.Errorf("started from a checkpoint at slot %d, want %d", slot, want)
		}
		second.wantPaid(ids, "200")
		second.verify()
	})
}

// TestOfflineCommandsLeaveNoFiles runs Verify and Export with and without a temporary directory.
func TestOfflineCommandsLeaveNoFiles(t *testing.T) {
	c := openBank(t, config(t.TempDir(), 1))
	c.payBatch(0)
	c.payBatch(1)
	c.stop()
	must(t, os.RemoveAll(historyDir(c.config)))
	c.config.SaveBytes = 1
	temp := t.TempDir()
	var outputs [2]strings.Builder
	for i, dir := range []string{temp, filepath.Join(temp, "missing")} {
		t.Setenv("TMPDIR", dir)
		must(t, node.Verify(t.Context(), c.config, &outputs[i]))
		must(t, node.Export(t.Context(), c.config, &outputs[i]))
	}
	if diff := cmp.Diff(outputs[0].String(), outputs[1].String()); diff != "" {
		t.Errorf("output (-in files +in memory):\n%s", diff)
	}

	t.Setenv("TMPDIR", temp)
	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	verifyErr := node.Verify(canceled, c.config, io.Discard)
	if verifyErr == nil || node.Export(canceled, c.config, io.Discard) == nil {
		t.Error("Verify or Export succeeded with a canceled context, want errors")
	}
	entries, err := os.ReadDir(temp)
	must(t, err)
	if _, err := os.Stat(historyDir(c.config)); err == nil || len(entries) > 0 {
		t.Errorf("the commands created a history in DATA_DIR, or left %v", entries)
	}
}

// TestBackupCounter counts an intact and a damaged log, and expects no temporary files afterwards.
func TestBackupCounter(t *testing.T) {
	c := openBank(t, config(t.TempDir(), 1))
	c.payBatch(0)
	c.stop()
	log, _, err := filelog.Open(filepath.Join(c.config.Dir, "shard-0"), filelog.Options{})
	must(t, err)
	defer log.Close()
	temp := t.TempDir()
	t.Setenv("TMPDIR", temp)
	// count passes the log's slots with the given numbers to a new Counter, and returns its
	// summary.
	count := func(slots ...uint64) (string, error) {
		var counter node.Counter
		shards := backup.Item{Kind: backup.File, Name: "settings/shards", Size: 1, Body: strings.NewReader("1")}
		must(t, counter.Add(shards))
		for _, slot := range slots {
			data, err := log.Get(t.Context(), slot)
			must(t, err)
			item := backup.Item{Kind: backup.Slot, Name: "shard-0", Slot: slot,
				Size: int64(len(data)), Body: bytes.NewReader(data)}
			if err := counter.Add(item); err != nil {
				return "", err
			}
		}
		return counter.Summary()
	}
	if got, err := count(1, 2, 3); err != nil || got != "2 accounts, 100 transfers" {
		t.Errorf("Summary = %q, %v, want 2 accounts, 100 transfers", got, err)
	}
	if _, err := count(1, 3); !errors.Is(err, sharedlog.ErrDamaged) {
		t.Errorf("counting a log without slot 2 = %v, want ErrDamaged", err)
	}
	if left, _ := os.ReadDir(temp); len(left) > 0 {
		t.Errorf("the counter left the temporary files %v, want none", left)
	}
}
