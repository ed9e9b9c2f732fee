//go:build system

package test

import (
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
)

func childPids(t *testing.T, p *Process) map[string]int {
	pids := map[string]int{}
	for range services {
		match := p.AwaitLine(t, `"waiting for its address","service":"(\w+)","pid":(\d+)`)
		pids[match[1]], _ = strconv.Atoi(match[2])
	}
	return pids
}

// awaitExits also accepts a zombie, because a container may have no process that reaps orphans.
func awaitExits(t *testing.T, pids map[string]int) {
	for name, pid := range pids {
		eventually(t, name+" has exited", func() bool {
			stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
			return syscall.Kill(pid, 0) != nil || strings.Contains(string(stat), ") Z ")
		})
	}
}

func TestGatewayStopsWithAService(t *testing.T) {
	p := newGateway(t)
	for signal, want := range map[syscall.Signal]string{
		syscall.SIGKILL: "signal: killed", syscall.SIGQUIT: "exit status 2",
	} {
		p.Start(t)
		pids := childPids(t, p)
		second := p.Run(t)
		if second.Code != 1 || !strings.Contains(second.Stderr, "another process is using") {
			t.Errorf("a second gateway = %+v, want an error about the lock", second)
		}
		p.Client(t).Get("/pay/openapi.yaml").Want(200)

		must(t, syscall.Kill(pids["pay"], signal))
		if code := p.Wait(t); code != 1 || !strings.Contains(p.Stderr(), "pay stopped: "+want) {
			t.Errorf("the gateway exited with %d and %q, want 1 and %q", code, p.Stderr(), want)
		}
		awaitExits(t, pids)
	}
}

// Ctrl-C and systemd signal all processes, and docker stop signals only the gateway.
func TestGatewayFinishesOpenRequests(t *testing.T) {
	p := newGateway(t)
	p.Args = []string{"-shop"}
	for _, test := range []struct {
		signal syscall.Signal
		sign   int // -1 selects the process group
	}{{syscall.SIGINT, -1}, {syscall.SIGTERM, -1}, {syscall.SIGTERM, 1}} {
		p.Start(t)
		token := gatewayToken(p.Client(t), "anna")
		stream := p.Client(t).Bearer(token).Stream("/chat/stream")
		conn, err := net.Dial("tcp", p.Addr())
		must(t, err)
		defer conn.Close()
		const body = `{"title":"bike","region":"r"}`
		fmt.Fprintf(conn, "PUT /shop/listings/1 HTTP/1.1\r\nHost: localhost\r\nExpect: 100-continue\r\n"+
			"Authorization: Bearer %s\r\nContent-Length: %d\r\n\r\n", token, len(body))
		_, err = conn.Read(make([]byte, 1)) // 100 Continue shows that the shop waits for the body.
		must(t, err)

		must(t, syscall.Kill(test.sign*p.Pid(), test.signal))
		stream.AwaitEnd()
		io.WriteString(conn, body)
		response, _ := io.ReadAll(conn)
		if code := p.Wait(t); code != 0 || !strings.Contains(string(response), "204 No Content") {
			t.Errorf("%v: exit code %d and response %q, want 0 and 204", test, code, response)
		}
		awaitExits(t, childPids(t, p))
	}
}

func TestKilledGatewayLeavesNoService(t *testing.T) {
	p := newGateway(t)
	p.Start(t)
	p.Client(t).Get("/").Want(302).WantHeader("Location", "openapi.yaml")
	pids := childPids(t, p)
	p.Signal(t, syscall.SIGKILL)
	awaitExits(t, pids)

	// This stands for a service that is still exiting when the next gateway first checks.
	lock, err := os.Open(filepath.Join(p.Dir, "data/dongne/auth"))
	must(t, err)
	must(t, syscall.Flock(int(lock.Fd()), syscall.LOCK_EX))
	p.Launch(t)
	childPids(t, p)
	lock.Close()
	p.AwaitLine(t, `"msg":"listening"`)
}
