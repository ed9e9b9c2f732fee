//go:build system

package system

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/internal/testutil/testwait"
)

// TestSeveralMachines follows "Several machines" in docs/operate.md. It moves chat and logs from the
// gateway's directory to another one, which represents the second machine.
func TestSeveralMachines(t *testing.T) {
	const logsKey = "a key that has enough bytes"
	binary := install(t)
	binDir, oldDir, newDir, home := filepath.Dir(binary), t.TempDir(), t.TempDir(), t.TempDir()
	startService := func(name, dir string, settings ...string) *servetest.Process {
		settings = append(settings, noDemo, "TRUSTED_PROXIES=127.0.0.1", "DATA_DIR="+dir+"/"+name)
		p := newProcess(t, filepath.Join(binDir, name), settings...)
		p.Start(t)
		p.Client(t).AwaitReady()
		return p
	}
	auth := startService("auth", oldDir, servetest.AuthKey,
		`SEED=[{"login":"root","password":"`+townPassword+`","groups":["admin","logs:read"]}]`)
	authURL := "AUTH_URL=" + auth.URL()
	startGateway := func(settings ...string) (*gateway, servetest.Client) {
		settings = append(settings, "chat", "logs", noDemo, authURL, "DATA_DIR="+oldDir)
		g := launch(t, binary, settings...)
		c := g.awaitUp()
		c.AwaitReady()
		reply := c.Post("/auth/login", map[string]string{"login": "root", "password": townPassword})
		token := servetest.Decode[map[string]any](reply.Want(200))["access_token"].(string)
		return g, c.Bearer(token)
	}

	g, root := startGateway()
	root.Post("/chat/rooms", `{"kind":"group","name":"before the move"}`).Want(201)
	awaitLogLine(t, root, "service:chat+method:POST")
	g.End(t)

	const heading = "Move a service's data"
	commands := readManual(t, "docs/operate.md", heading)[heading]
	shell := startShell(t, "bash", home, "PATH="+os.Getenv("PATH"))
	for _, service := range []string{"chat", "logs"} {
		onMachine := func(dir string) *strings.Replacer {
			return strings.NewReplacer("/var/lib/private/dongne", dir, "/usr/lib/dongne", binDir,
				"/var/backups", home, "chat", service)
		}
		shell.run(onMachine(oldDir).Replace(commands[0]))
		for _, command := range commands[1:] {
			shell.run(onMachine(newDir).Replace(command))
		}
		testcheck.NoError(t, os.RemoveAll(filepath.Join(home, service+".old")))
	}

	logs := startService("logs", newDir, authURL, "INGEST_KEYS="+logsKey)
	logsURL := "LOGS_URL=" + logs.URL()
	chat := startService("chat", newDir, authURL, logsURL, "LOGS_KEY="+logsKey)
	chatURL := "CHAT_URL=" + chat.URL()

	g, _ = startGateway(chatURL, logsURL)
	g.AwaitLog(t, "cannot send log lines to LOGS_URL")
	g.End(t)

	_, root = startGateway(chatURL, logsURL, "LOGS_KEY="+logsKey)
	const traceID = "0af7651916cd43dd8448eb211c80319c"
	root.Get("/chat/rooms", "Traceparent", "00-"+traceID+"-b7ad6b7169203331-01").
		Want(200).WantText("before the move")
	awaitLogLine(t, root, "service:chat+method:POST")
	awaitLogLine(t, root, "service:chat+trace_id:"+traceID)
	awaitLogLine(t, root, "service:gateway+trace_id:"+traceID)

	report := backupReport(t, binary, "DATA_DIR="+oldDir, "PATH=", authURL, chatURL, logsURL)
	for _, want := range []string{"auth: 1 user", "chat runs elsewhere (CHAT_URL); back it up there"} {
		if !strings.Contains(report, want) {
			t.Errorf("the backup reports %q, want it to contain %q", report, want)
		}
	}
	if strings.Contains(report, "chat: ") || strings.Contains(report, "logs: ") {
		t.Errorf("the backup reports %q, want no copy of a service that has moved", report)
	}
}

// awaitLogLine waits until a search through the gateway finds a line.
func awaitLogLine(t *testing.T, c servetest.Client, query string) {
	t.Helper()
	testwait.Eventually(t, "logs has a line for "+query, func() bool {
		reply := c.Get("/logs/search?q=" + query).Want(200)
		return len(servetest.Decode[struct{ Items []any }](reply).Items) > 0
	})
}
