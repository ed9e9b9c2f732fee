package node

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dongne/full/chat/room"
	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/filelog"
	"dongne/full/internal/testutil/testcheck"

	"github.com/google/go-cmp/cmp"
)

// dirContains reports whether any file under dir contains text.
func dirContains(t *testing.T, dir, text string) (found bool) {
	t.Helper()
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		data, err := os.ReadFile(path)
		found = found || bytes.Contains(data, []byte(text))
		return err
	})
	testcheck.NoError(t, err)
	return found
}

// writeErasableData writes messages to a node in dir, and returns their room. The deleted messages
// contain "secret", and the others contain "kept".
func writeErasableData(t *testing.T, dir string) room.ID {
	t.Helper()
	n := open(t, dir)
	id := write(t, n, group("minji", "junho"))
	write(t, n, room.Event{
		Kind: room.Posted, By: "junho", Room: id,
		Text: "secret of junho", Data: []byte(`{"also":"secret data"}`),
	})
	write(t, n, post("minji", id, "kept "+strings.Repeat("x", 5_000)))
	deleted := write(t, n, post("minji", id, "secret one"))
	write(t, n, room.Event{
		Kind: room.Edited, By: "minji", Room: id, Message: deleted, Text: "secret edit",
	})
	write(t, n, room.Event{Kind: room.Deleted, By: "minji", Room: id, Message: deleted})
	testcheck.NoError(t, n.DeleteAll(t.Context(), "junho", "junho", ""))
	write(t, n, post("junho", id, "kept, too"))
	testcheck.NoError(t, n.Close())
	return id
}

func historyOf(t *testing.T, dir string, id room.ID) []room.Message {
	t.Helper()
	n := open(t, dir)
	defer n.Close()
	messages, _, err := n.History(id, "minji", "", "", 100)
	testcheck.NoError(t, err)
	return messages
}

// Whichever step Erase is killed at, the node starts with its complete history. Running Erase again
// then removes the deleted texts from the disk.
func TestEraseSurvivesKillAtEveryStep(t *testing.T) {
	killed := errors.New("killed")
	original := t.TempDir()
	id := writeErasableData(t, original)
	if !dirContains(t, filepath.Join(original, logName), "secret") ||
		!dirContains(t, historyDir(original), "secret") {
		t.Fatal("the deleted text is not in both the log and the history")
	}
	// Add a second history directory, which Erase must delete too.
	testcheck.NoError(t, os.CopyFS(historyDir(original)+".2", os.DirFS(historyDir(original))))
	want := historyOf(t, original, id)
	for killStep, completed := 1, false; !completed; killStep++ {
		t.Run(fmt.Sprint("killed after ", killStep), func(t *testing.T) {
			dir := t.TempDir()
			testcheck.NoError(t, os.CopyFS(dir, os.DirFS(original)))
			steps := 0
			e := eraser{dir: dir, slotBytes: 100, afterStep: func() error {
				steps++
				if steps == killStep {
					return killed
				}
				return nil
			}}
			_, err := e.erase(t.Context(), nil, time.Now())
			completed = err == nil
			if !completed && !errors.Is(err, killed) {
				t.Fatal(err)
			}
			if completed && dirContains(t, dir, "secret") {
				t.Error("a file still has the deleted text")
			}
			// The first Erase finishes any remaining work. The second finds nothing to erase, so it
			// must keep the checkpoint that historyOf has saved.
			for range 2 {
				if diff := cmp.Diff(want, historyOf(t, dir, id)); diff != "" {
					t.Fatalf("the history has changed (-want +got):\n%s", diff)
				}
				if _, err := Erase(t.Context(), dir, nil, time.Now()); err != nil {
					t.Fatal(err)
				}
			}
			if _, err := os.Stat(filepath.Join(historyDir(dir), "MANIFEST")); err != nil {
				t.Errorf("the checkpoint is gone although there was nothing to erase: %v", err)
			}
			if dirContains(t, dir, "secret") || !dirContains(t, dir, "kept") {
				t.Error("after Erase, the files must contain the kept texts and none of the deleted ones")
			}
		})
	}
}

// Erase also removes expired messages. If the retention is later extended, they appear as deleted.
// Damage in a log's last slot passes for an interrupted write, so the old messages must not be there.
func TestDamageAfterEraseIsNoticed(t *testing.T) {
	dir := t.TempDir()
	writeErasableData(t, dir)
	_, err := Erase(t.Context(), dir, nil, time.Now())
	testcheck.NoError(t, err)
	segment := filepath.Join(dir, "log", "00000000000000000001.log")
	content, err := os.ReadFile(segment)
	testcheck.NoError(t, err)
	content[200] ^= 1
	testcheck.NoError(t, os.WriteFile(segment, content, 0o600))
	_, _, err = filelog.Open(filepath.Dir(segment), filelog.Options{})
	if !errors.Is(err, sharedlog.ErrDamaged) {
		t.Errorf("Open() = %v, want ErrDamaged", err)
	}
}

func TestEraseExpiredMessages(t *testing.T) {
	dir := t.TempDir()
	id := writeErasableData(t, dir)
	retention := room.Retention{room.Group: time.Hour}
	result, err := Erase(t.Context(), dir, retention, time.Now().Add(2*time.Hour))
	// The 5 erased texts are four messages and one edit.
	if err != nil || result.Messages != 5 || dirContains(t, dir, "kept") {
		t.Errorf("Erase = %+v, %v, with expired texts on disk: %v; want 5 messages erased and false",
			result, err, dirContains(t, dir, "kept"))
	}
	for _, m := range historyOf(t, dir, id) {
		if !m.Deleted || m.From == "" {
			t.Errorf("the history has %+v, want a deleted message with its author", m)
		}
	}
}

// Erase creates nothing in an empty directory, and changes nothing while a node is running.
func TestEraseNeedsAStoppedNode(t *testing.T) {
	dir := t.TempDir()
	if _, err := Erase(t.Context(), dir, nil, time.Now()); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("Erase of an empty directory = %v, want ErrNotExist", err)
	}
	if names, _ := os.ReadDir(dir); len(names) > 0 {
		t.Errorf("Erase created %v in an empty directory, want nothing", names)
	}
	n := open(t, dir)
	defer n.Close()
	if _, err := Erase(t.Context(), dir, nil, time.Now()); err == nil {
		t.Error("Erase succeeded while the node was running, want an error")
	}
	if _, err := os.Stat(historyDir(dir)); err != nil {
		t.Errorf("the history of a running node was deleted: %v", err)
	}
}

// While Erase is running, a starting node or a second Erase must fail. Otherwise they would mistake
// the running Erase for an interrupted one, and delete the new log that is about to replace the old
// one.
func TestStartDuringErase(t *testing.T) {
	dir := t.TempDir()
	id := writeErasableData(t, dir)
	want := historyOf(t, dir, id)
	e := eraser{dir: dir, slotBytes: 100, afterStep: func() error {
		if n, err := Open(t.Context(), testConfig(dir)); err == nil {
			t.Error("a node started during Erase")
			n.Close()
		}
		if _, err := Erase(t.Context(), dir, nil, time.Now()); err == nil {
			t.Error("a second Erase succeeded")
		}
		return nil
	}}
	_, err := e.erase(t.Context(), nil, time.Now())
	testcheck.NoError(t, err)
	if diff := cmp.Diff(want, historyOf(t, dir, id)); diff != "" || dirContains(t, dir, "secret") {
		t.Errorf("the text was not erased, or the history has changed (-want +got):\n%s", diff)
	}
}
