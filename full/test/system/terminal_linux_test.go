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

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testwait"
)

// openTerminal returns both ends of a pseudo-terminal; see pts(4).
func openTerminal(t *testing.T) (primary, secondary *os.File) {
	t.Helper()
	primary, err := os.OpenFile("/dev/ptmx", os.O_RDWR|syscall.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { primary.Close() })
	var number, locked int32
	// TIOCGPTN gets the number of the terminal, and TIOCSPTLCK unlocks it.
	for request, value := range map[uintptr]*int32{syscall.TIOCGPTN: &number, syscall.TIOCSPTLCK: &locked} {
		_, _, errno := syscall.Syscall(syscall.SYS_IOCTL, primary.Fd(), request, uintptr(unsafe.Pointer(value)))
		if errno != 0 {
			t.Fatal(errno)
		}
	}
	secondary, err = os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|syscall.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	return primary, secondary
}

// TestTerminalOutputIsHumanReadable runs the gateway on a pseudo-terminal. It must print its
// progress and the next steps as text, not as JSON.
func TestTerminalOutputIsHumanReadable(t *testing.T) {
	servetest.DependOn(t, "dongne/full/auth")
	data := t.TempDir()
	cmd := exec.Command(servetest.Program(t, "dongne/full"), "-demo", "auth")
	primary, secondary := openTerminal(t)
	cmd.Stdout, cmd.Stderr = secondary, secondary
	cmd.Env = append(os.Environ(), "PORT=0", "ADMIN_ADDR=off", "DATA_DIR="+data)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	secondary.Close()
	timeout := time.AfterFunc(testwait.Timeout, func() { cmd.Process.Kill() })
	defer timeout.Stop()
	var output strings.Builder
	// The scan ends when all processes have closed the terminal.
	for lines := bufio.NewScanner(primary); lines.Scan(); {
		output.WriteString(lines.Text() + "\n")
		if strings.HasPrefix(lines.Text(), "try first:") {
			cmd.Process.Signal(syscall.SIGTERM)
		}
	}
	if err := cmd.Wait(); err != nil {
		t.Errorf("the gateway exited with %v, want exit code 0", err)
	}
	rest := output.String()
	for _, want := range []string{
		"building auth: ",
		"  auth is up\n",
		"\ndongne is up: http://127.0.0.1:",
		"  log in as admin  with ",
		filepath.Join(data, "development-logins.json"),
		"try first:\n",
		"/auth/ ",
	} {
		_, after, found := strings.Cut(rest, want)
		if !found {
			t.Fatalf("the output lacks %q, or has it in the wrong order:\n%s", want, &output)
		}
		rest = after
	}
	if strings.Contains(output.String(), `{"`) {
		t.Errorf("the output contains JSON:\n%s", &output)
	}
}
