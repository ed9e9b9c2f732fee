//go:build system

package test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func TestOnlyTheKeyNamesAUser(t *testing.T) {
	for service, path := range map[string]string{
		"auth": "/authz/users/anna", "chat": "/rooms", "logs": "/search",
		"pay": "/accounts/cash", "search": "/search",
	} {
		p := startService(t, service)
		c := p.Client(t)
		c.Get(path, "X-User", "admin", "Host", "localhost").WantProblem(401, "unauthenticated").
			WantText("$(cat data/access-key)").WantHeader("WWW-Authenticate", "")

		p.End(t)
		p.Env = append(p.Env, "USER_HEADER=X-Login")
		p.Start(t)
		c.URL = p.URL() // The client keeps the key of the first run.
		c.As("admin").Get("/debug/vars").Want(200)
		if service == "auth" { // No proxy protects auth's routes, so it trusts no header.
			c.Get("/debug/vars", "X-Login", "admin").Want(401)
		} else {
			c.As("admin").Get(path).Want(401)
		}
		if strings.Contains(p.Stdout()+p.Stderr(), c.Key) {
			t.Errorf("%s has printed its key", service)
		}
	}
}

func TestGatewaysKeyCannotActAsAUser(t *testing.T) {
	p := startShop(t)
	admin := p.Client(t).As("admin")
	admin.Get("/debug/vars").Want(200)
	admin.Get("/pay/debug/vars").Want(200)
	for _, path := range []string{"/pay/accounts/shop-cash", "/shop/me", "/auth/authz/users/anna"} {
		admin.Get(path).Want(401)
	}
	admin.Put("/admin/routes/pay/switch", `{"mode":"off"}`).Want(401)
}

func TestChatPrintsCommandsThatWorkWhenPasted(t *testing.T) {
	p := startService(t, "chat", `DATA_DIR=anna's "data" $1!`)
	key := p.Client(t).Key
	link := p.AwaitLine(t, `Open .*?(echo .*)`)[1]
	call := p.AwaitLine(t, `(curl .*)`)[1]
	if strings.Contains(p.Stdout()+p.Stderr(), key) {
		t.Errorf("the log has the key: %s", p.Stderr())
	}
	for _, name := range []string{"bash", "zsh"} {
		shell := Process{Binary: name, Dir: t.TempDir()} // a new terminal, in another directory
		got := shell.MustRun(t, "-c", link+"\n"+call)
		if want := p.URL() + "/#key=" + key + "\n" + `{"items":[]}` + "\n"; got != want {
			t.Errorf("in %s, the commands printed %q, want %q", name, got, want)
		}
	}
}

func TestChatPrintsItsLinkToATerminal(t *testing.T) {
	p := &Process{Binary: "script", Dir: t.TempDir(), Env: []string{"DATA_DIR=data"}}
	p.Args = []string{"-qc", "exec " + program(t, "chat"), os.DevNull}
	p.Start(t)
	p.AwaitLine(t, regexp.QuoteMeta("Open "+p.URL()+"/#key="+p.Client(t).Key+"\r"))
}

func TestCommandsWithTheKeyInManual(t *testing.T) {
	for _, test := range []struct{ page, heading, program, port, want string }{
		{"docs/access.md", "", "chat", "8082", `{"items":[]}`},
		{"docs/monitor.md", "## Metrics", "dongne", "8080", "go_goroutines"},
		{"docs/monitor.md", "## Profiles", "dongne", "8080", "chat.pprof"},
		{"geo/README.md", "", "geo", "8083", `"name":"East"`},
		{"logs/README.md", "", "logs", "8086", `"msg":"bank timeout"`},
		{"search/README.md", "", "search", "8084", `"id":"a1"`},
	} {
		p := &Process{Binary: program(t, test.program), Dir: t.TempDir()}
		p.Start(t)
		block := ownedModule{t, moduleDir}.find(test.page, "(?s)"+test.heading+".*?```(?:sh|console)\n(.*?)```")
		script := regexp.MustCompile(`(?m)^(\$ |\{.*\n)`).ReplaceAllString(block, "") // without output
		script = strings.NewReplacer("localhost:"+test.port, p.Addr(), "seconds=5", "seconds=1").Replace(script)
		script = `curl() { command curl --fail "$@"; }` + "\n" + script + "ls"
		got := (&Process{Binary: "bash", Dir: p.Dir}).MustRun(t, "-ec", script)
		if !strings.Contains(got, test.want) {
			t.Errorf("the commands in %s printed %s, want %s", filepath.Base(test.page), got, test.want)
		}
	}
}
