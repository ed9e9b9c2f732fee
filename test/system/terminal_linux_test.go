//go:build system

package system

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
	"unsafe"

	"dongne/internal/serve/servetest"
	"dongne/internal/testutil/testwait"
)

// openTerminal returns both ends of a pseudo-terminal; see pts(4).
func openTerminal(t *testing.T) (ours, theirs *os.File) {
	t.Helper()
	ours, err := os.OpenFile("/dev/ptmx", os.O_RDWR|syscall.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { ours.Close() })
	var number, locked int32
	for request, value := range map[uintptr]*int32{syscall.TIOCGPTN: &number, syscall.TIOCSPTLCK: &locked} {
		if _, _, errno := syscall.Syscall(syscall.SYS_IOCTL, ours.Fd(), request, uintptr(unsafe.Pointer(value))); errno != 0 {
			t.Fatal(errno)
		}
	}
	theirs, err = os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|syscall.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	return ours, theirs
}

// Somebody at a terminal reads what happens and what to do next, and no JSON.
func TestTerminal(t *testing.T) {
	servetest.DependOn(t, "dongne/auth")
	data := t.TempDir()
	cmd := exec.Command(servetest.Program(t, "dongne"), "auth")
	ours, theirs := openTerminal(t)
	cmd.Stdout, cmd.Stderr = theirs, theirs
	cmd.Env = append(os.Environ(), "PORT=0", "ADMIN_ADDR=off", "DATA_DIR="+data)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	theirs.Close()
	limit := time.AfterFunc(testwait.Timeout, func() { cmd.Process.Kill() })
	defer limit.Stop()
	var said strings.Builder
	for lines := bufio.NewScanner(ours); lines.Scan(); { // until the terminal is nobody's
		said.WriteString(lines.Text() + "\n")
		if strings.HasPrefix(lines.Text(), "try first:") {
			cmd.Process.Signal(syscall.SIGTERM)
		}
	}
	if err := cmd.Wait(); err != nil {
		t.Errorf("it ended with %v", err)
	}
	rest := said.String()
	for _, want := range []string{"building auth: ", "  auth is up\n", "\ndongne is up: http://127.0.0.1:", "  log in as admin  with ",
		filepath.Join(data, "development-logins.json"), "try first:\n", "/auth/ "} {
		_, after, found := strings.Cut(rest, want)
		if !found {
			t.Fatalf("no %q, or not in this order:\n%s", want, &said)
		}
		rest = after
	}
	if strings.Contains(said.String(), `{"`) {
		t.Errorf("it speaks JSON:\n%s", &said)
	}
}
