//go:build system

package system

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testcheck"
)

// BenchmarkIdleStreams measures how much the resident memory of the gateway and of chat grows for
// each open stream. Every stream has its own user and token. It forces no garbage collection,
// because a server needs the memory for its garbage too. ulimit -Hn must allow 19,000 files.
//
//	go test -tags system -run none -bench IdleStreams -count 3 ./test/system
func BenchmarkIdleStreams(b *testing.B) {
	const warmUpStreams, measuredStreams = 1000, 8000
	auth := servetest.NewAuth(b)
	start := func(path string, args []string, env ...string) *servetest.Process {
		env = append(env, "AUTH_URL="+auth.URL, "DATA_DIR="+b.TempDir())
		p := &servetest.Process{Binary: servetest.Program(b, path), Args: args, Env: env}
		p.Start(b)
		p.Client(b).AwaitReady()
		return p
	}
	routes := filepath.Join(b.TempDir(), "routes.json")
	testcheck.NoError(b, os.WriteFile(routes, []byte(`{"defaults":{"rates":[]}}`), 0o600))
	chat := start("dongne/full/chat", nil)
	gateway := start("dongne/full", []string{"chat"},
		"ADMIN_ADDR=off", "ROUTES="+routes, "CHAT_URL="+chat.URL())

	client := gateway.Client(b)
	var chatBefore, gatewayBefore float64
	for i := range warmUpStreams + measuredStreams {
		if i == warmUpStreams {
			chatBefore = readResidentKiB(b, chat)
			gatewayBefore = readResidentKiB(b, gateway)
		}
		response := client.Bearer(auth.Token(fmt.Sprint("u_", i))).Open("GET", "/chat/stream", nil)
		if response.StatusCode != 200 {
			b.Fatalf("stream %d: %s", i, response.Status)
		}
	}
	b.ReportMetric((readResidentKiB(b, chat)-chatBefore)/measuredStreams, "chat-KiB")
	b.ReportMetric((readResidentKiB(b, gateway)-gatewayBefore)/measuredStreams, "gateway-KiB")
}

// readResidentKiB returns a process's RssAnon; see proc_pid_status(5).
func readResidentKiB(b *testing.B, p *servetest.Process) (kib float64) {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.Pid()))
	testcheck.NoError(b, err)
	_, value, _ := strings.Cut(string(status), "RssAnon:")
	_, err = fmt.Sscan(value, &kib)
	testcheck.NoError(b, err)
	return kib
}
