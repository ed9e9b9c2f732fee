//go:build system

package system

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testwait"
)

// newService returns a process that runs an installed service by itself, with the data directory
// that the gateway would give it.
func newService(t *testing.T, gateway, name, dir string, env ...string) *servetest.Process {
	env = append(env, "DATA_DIR="+filepath.Join(dir, name), "GATEWAY_URL=http://"+servetest.Nobody(t))
	return newProcess(t, filepath.Join(filepath.Dir(gateway), name), env...)
}

// wantNewID signs up with a login, checks the start of the new user's ID, and returns the ID.
func wantNewID(c servetest.Client, login, wantID string) string {
	c.T.Helper()
	account := map[string]string{"login": login, "password": "five grey herons wade"}
	c.Post("/auth/signup", account).Want(202)
	return textField(c.Post("/auth/login", account).WantText(`"user":"`+wantID), "user")
}

// Every service runs alone, and is killed. The gateway's start is then an ordinary first start.
func TestFirstStartAfterSingleServices(t *testing.T) {
	binary, dir := install(t), t.TempDir()
	for _, source := range serviceDirs() {
		name := filepath.Base(source)
		p := newService(t, binary, name, dir)
		p.Start(t)
		c := p.Client(t).As("minji").With("Idempotency-Key", "k")
		switch name { // as in the README and the guide to pay
		case "chat":
			c.Post("/rooms", `{"kind":"group","name":"general"}`).Want(201)
		case "pay":
			c.Post("/accounts", `{"id":"cash","currency":"KRW","kind":"asset"}`).Want(201)
		}
		p.Kill()
	}

	g := launch(t, binary, "DATA_DIR="+dir)
	c := g.awaitUp()
	testwait.Eventually(t, "the sample data is loaded", func() bool {
		_, err := os.Stat(filepath.Join(dir, "sample-data-pending"))
		return err != nil
	})
	minji := g.logIn(c, "minji")
	minji.Get("/market/listings?bought").Want(200).WantText("Tea set for six") // the last request
	minji.Get("/chat/rooms").WantText(`"general"`)
	minji.Get("/pay/play-money").WantText(`"enabled":true`)
	wantNewID(c, "olga", "olga")
	g.stop()
	if strings.Contains(g.Stdout(), "cannot create") {
		t.Error("the first start could not create the sample data")
	}
}

func TestDirectoryOrPortInUse(t *testing.T) {
	binary, dir := install(t), t.TempDir()
	for _, source := range serviceDirs() {
		name := filepath.Base(source)
		first := newService(t, binary, name, dir)
		first.Start(t)
		want := fmt.Sprintf("(process %d); stop that process, or set DATA_DIR", first.Pid())
		second := newService(t, binary, name, dir).Run(t)
		if second.Code != 1 || !strings.Contains(second.Stderr, want) {
			t.Errorf("a second %s: %+v, want exit code 1 and %q", name, second, want)
		}
	}

	g := launch(t, binary, "DATA_DIR="+dir, withGo)
	g.wantFailure("; stop that process, or set DATA_DIR")
	for _, source := range serviceDirs() {
		g.wantFailure("cannot use " + filepath.Join(dir, filepath.Base(source)) + ":")
	}
	if strings.Contains(g.Stdout(), "building") {
		t.Error("the gateway built services although their data is in use")
	}

	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	_, port, _ := net.SplitHostPort(taken.Addr().String())
	const remedy = "; stop the process that uses the port"
	launch(t, binary, "PORT="+port).wantFailure(remedy)
	chat := newService(t, binary, "chat", t.TempDir(), "PORT="+port).Run(t)
	if chat.Code != 1 || !strings.Contains(chat.Stderr, remedy) {
		t.Errorf("chat on a port in use: %+v, want exit code 1 and %q", chat, remedy)
	}

	// The gateway cannot check a service's own port in advance. It says what it waits for, and
	// continues once the port is free.
	g = launch(t, binary, noUsers, "logs", "SYSLOG_ADDR="+taken.Addr().String())
	g.AwaitLine(t, "SYSLOG_ADDR.*"+remedy)
	url := g.AwaitLine(t, `waiting for logs, which has exited; .* at (\S+)$`)[1]
	servetest.NewClient(t, url).Get("/auth/health").Want(200)
	taken.Close()
	g.awaitUp()
	g.stop()
}
