//go:build system

package service

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testcheck"
)

// When the disk is full, a message is rejected with 507 and leaves no trace. Once space is freed, a
// retry succeeds.
func TestFullDisk(t *testing.T) {
	dir := t.TempDir()
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=8m"); err != nil {
		t.Skipf("mounting a small tmpfs: %v (run the test as root)", err)
	}
	t.Cleanup(func() { testcheck.NoError(t, syscall.Unmount(dir, 0)) })
	// The filler file reserves some space, which the test frees later.
	filler := filepath.Join(dir, "filler")
	testcheck.NoError(t, os.WriteFile(filler, make([]byte, 1<<20), 0o600))
	c := newCluster(t)
	c.env["DATA_DIR"] = dir
	ana := c.start("n1").as("ana", "n1")
	id := ana.createRoom("group", "bo")
	var want []string
	sendLast := func() *servetest.Reply {
		return ana.send(id, want[len(want)-1], "Idempotency-Key", fmt.Sprint(len(want)))
	}
	// Send new messages until the disk is full.
	var reply *servetest.Reply
	for reply == nil || reply.Status == 201 {
		want = append(want, fmt.Sprint(len(want), strings.Repeat("x", 8000)))
		reply = sendLast()
	}
	reply.WantProblem(507, "disk-full").WantText(`"outcome":"not_applied"`)
	if strings.Contains(reply.Body, ".log") {
		t.Errorf("the response is %v, want it not to reveal a file name", reply)
	}
	// Reads must still work.
	ana.history(id)
	testcheck.NoError(t, os.Remove(filler))
	// The rejected message was not stored, so its retry must not be marked as a replay.
	sendLast().Want(201).WantHeader("Idempotency-Replayed", "")
	if got := ana.texts(id); !slices.Equal(got, want) {
		t.Errorf("the history is not what was sent: %d messages, want %d", len(got), len(want))
	}
}
