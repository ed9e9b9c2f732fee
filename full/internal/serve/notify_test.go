package serve

import (
	"context"
	"crypto/rand"
	"io"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"dongne/full/internal/testutil/testwait"
)

// The service manager is notified when the service is ready and when it stops. Child processes do
// not inherit the socket.
func TestServiceManagerIsNotified(t *testing.T) {
	t.Chdir(t.TempDir()) // a socket's path is limited to about 100 bytes, so use a relative one
	sockets := []string{"notify"}
	if runtime.GOOS == "linux" {
		// A name that starts with "@" is in Linux's abstract namespace.
		sockets = append(sockets, "@"+rand.Text())
	}
	for _, socket := range sockets {
		manager, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: socket, Net: "unixgram"})
		if err != nil {
			t.Fatal(err)
		}
		defer manager.Close()
		manager.SetReadDeadline(time.Now().Add(testwait.Timeout))
		wantNotification := func(want string) {
			t.Helper()
			datagram := make([]byte, 100)
			n, err := manager.Read(datagram)
			if got := string(datagram[:n]); got != want || err != nil {
				t.Errorf("%s: the service manager received %q, %v; want %q", socket, got, err, want)
			}
		}
		t.Setenv(notifySocket, socket)
		t.Setenv("DEMO", "") // restores it afterwards
		t.Setenv("DATA_DIR", t.TempDir())
		run := func(ctx context.Context, getenv func(string) string, stdout io.Writer) error {
			if value, set := os.LookupEnv(notifySocket); set {
				t.Errorf("child processes would inherit %s=%s, want it unset", notifySocket, value)
			}
			ctx, stop := context.WithCancel(ctx)
			defer stop()
			ended := make(chan error, 1)
			go func() { ended <- Run(ctx, getenv, stdout, Service{Name: "test"}) }()
			wantNotification("READY=1")
			stop()
			wantNotification("STOPPING=1")
			return <-ended
		}
		if code := (Program{Run: run}).execute([]string{"-demo"}, io.Discard, os.Stderr); code != 0 {
			t.Errorf("%s: exit code %d, want 0", socket, code)
		}
	}
}

func TestServiceRunsWithoutServiceManager(t *testing.T) {
	c := listen(t, Service{}, notifySocket, filepath.Join(t.TempDir(), "none"))
	if got := c.logLine("cannot notify the service manager", 0)["state"]; got != "READY=1" {
		t.Errorf("the warning has the state %v, want READY=1", got)
	}
	c.Get("/health").Want(200)
}
