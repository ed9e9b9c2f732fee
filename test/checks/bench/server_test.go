//go:build linux

package bench

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"dongne/test/checks/internal/product"
)

// ticksPerSecond is the unit of the CPU times in /proc.
const ticksPerSecond = 100

// A server is a running program. Its measurements include its children.
type server struct {
	addr    string
	process *os.Process
	exited  chan struct{}
}

// freeAddr returns a loopback address that was free a moment ago.
func freeAddr() string {
	listener := must(net.Listen("tcp", "127.0.0.1:0"))
	defer listener.Close()
	return listener.Addr().String()
}

// startServer runs a program with only these settings, and waits until it listens on addr. It
// discards the standard output, because reading a request log would cost CPU time.
func startServer(b *testing.B, addr string, env []string, program string, args ...string) *server {
	b.Helper()
	command := exec.Command(program, args...)
	command.Env = env
	var errorOutput strings.Builder
	command.Stderr = &errorOutput
	command.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGTERM} // for a client's panic
	product.Must(b, command.Start())
	s := &server{addr: addr, process: command.Process, exited: make(chan struct{})}
	go func() {
		command.Wait()
		close(s.exited)
	}()
	b.Cleanup(s.stop)

	product.Eventually(b, program+" listens", func() bool {
		select {
		case <-s.exited:
			b.Fatalf("%s: %v\n%s", command, command.ProcessState, &errorOutput)
		default:
		}
		conn, err := net.Dial("tcp", addr)
		if err == nil {
			conn.Close()
		}
		return err == nil
	})
	return s
}

// stop shuts the server down, unless it has already exited.
func (s *server) stop() {
	s.process.Signal(syscall.SIGTERM)
	select {
	case <-s.exited:
	case <-time.After(product.Timeout):
		s.process.Kill()
		<-s.exited
	}
}

// readProc returns a file in /proc of the server's process, and of each child.
func (s *server) readProc(name string) (texts []string) {
	for _, pid := range append(product.ChildPids(s.process.Pid), s.process.Pid) {
		texts = append(texts, string(must(os.ReadFile(fmt.Sprintf("/proc/%d/%s", pid, name)))))
	}
	return texts
}

// cpuSeconds returns the user and system time so far.
func (s *server) cpuSeconds() float64 {
	ticks := 0
	for _, stat := range s.readProc("stat") {
		_, afterName, _ := strings.CutLast(stat, ")")
		fields := strings.Fields(afterName)
		userTicks, systemTicks := fields[11], fields[12]
		ticks += must(strconv.Atoi(userTicks)) + must(strconv.Atoi(systemTicks))
	}
	return float64(ticks) / ticksPerSecond
}

// megabytes returns the memory in use. The kind "Rss" counts a shared page once for each process,
// and "Pss" divides it among them.
func (s *server) megabytes(kind string) float64 { return s.sumMegabytes("smaps_rollup", kind) }

// peakMegabytes returns the sum of each process's highest "Rss". Unlike samples, it misses no peak.
func (s *server) peakMegabytes() float64 { return s.sumMegabytes("status", "VmHWM") }

func (s *server) sumMegabytes(file, field string) float64 {
	kibibytes := 0
	for _, text := range s.readProc(file) {
		_, rest, _ := strings.Cut(text, "\n"+field+":")
		kibibytes += must(strconv.Atoi(strings.Fields(rest)[0]))
	}
	return float64(kibibytes) * 1024 / 1e6
}
