//go:build system

package servetest

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

func TestProcess(t *testing.T) {
	// The script imitates a gateway. It logs a child's address and then its own, writes two lines
	// to stderr, and waits for SIGTERM.
	const script = `trap 'exit 0' TERM
echo '{"service":"chat","msg":"listening","addr":"child:1","pid":7}'
echo '{"msg":"listening","addr":"own:'$PORT'"}'
echo "n=1" >&2; echo "n=$N" >&2
while :; do sleep 0.01; done`
	p := &Process{Binary: "sh", Args: []string{"-c", script}, Env: []string{"N=2"}, Dir: "/"}
	p.Start(t)
	got := fmt.Sprintln(p.URL(), p.AwaitLog(t, "listening", "service", "chat").Pid,
		p.AwaitLine(t, `^n=(\d)$`)[1], p.AwaitLine(t, `^n=(\d)$`)[1])
	if want := "http://own:0 7 1 2\n"; got != want {
		t.Errorf("URL, logged PID and the two matched lines = %q, want %q", got, want)
	}
	want := Result{Code: 3, Stdout: "/\n", Stderr: "2\n"}
	if got := p.Run(t, "-c", "pwd; echo $N >&2; exit 3"); got != want {
		t.Errorf("Run() = %+v, want exit code 3, the directory on stdout and $N on stderr", got)
	}
	p.End(t)
	p.Start(t)
	p.Signal(t, syscall.SIGKILL)
	if code := p.Wait(t); code != -1 {
		t.Errorf("the exit code after SIGKILL is %d, want -1", code)
	}
}

func TestProgram(t *testing.T) {
	t.Chdir(t.TempDir())
	for name, text := range map[string]string{
		"go.mod":  "module hello\n",
		"main.go": "package main\nfunc main() { println(`hello`) }\n",
	} {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	p := &Process{Binary: filepath.Join(Programs(t, "."), "hello")}
	if got := p.Run(t); strings.TrimSpace(got.Stderr) != "hello" {
		t.Errorf("Run() = %+v, want hello on stderr", got)
	}
}
