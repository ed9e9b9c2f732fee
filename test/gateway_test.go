//go:build system

package starters

import (
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"dongne/internal/serve/servetest"
	"dongne/internal/testutil/testcheck"
	"dongne/internal/testutil/testwait"
)

var gatewayServices = strings.Fields("auth chat geo logs pay search")

// installGateway returns a process for a gateway whose six services are next to it. It has no PATH,
// so it cannot build them.
func installGateway(t *testing.T, gateway, servicePrefix string, env ...string) *servetest.Process {
	paths := []string{gateway}
	for _, name := range gatewayServices {
		paths = append(paths, servicePrefix+name)
	}
	binary := filepath.Join(servetest.Programs(t, paths...), filepath.Base(gateway))
	return &servetest.Process{Binary: binary, Dir: t.TempDir(), Env: append(env, "PATH=")}
}

func installMinigateway(t *testing.T, env ...string) *servetest.Process {
	return installGateway(t, "dongne/starters/minigateway", "dongne/starters/mini", env...)
}

// gatewayToken signs a user up, unless they exist, and returns an access token.
func gatewayToken(c servetest.Client, login string) string {
	c.Post("/auth/signup", authCredentials(login, authPassword)).Want(202)
	reply := c.Post("/auth/login", authCredentials(login, authPassword)).Want(200)
	return servetest.Decode[authTokens](reply).Access
}

func childPids(t *testing.T, p *servetest.Process) map[string]int {
	pids := map[string]int{}
	for range gatewayServices {
		line := p.AwaitLog(t, "waiting for its address")
		pids[line.Service] = line.Pid
	}
	return pids
}

// awaitExits also accepts a zombie, because a container may have no process that reaps orphans.
func awaitExits(t *testing.T, pids map[string]int) {
	for name, pid := range pids {
		testwait.Eventually(t, name+" has exited", func() bool {
			stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
			return syscall.Kill(pid, 0) != nil || strings.Contains(string(stat), ") Z ")
		})
	}
}

func TestGatewayMatchesFullGateway(t *testing.T) {
	starter := installMinigateway(t, "ADMIN_PASSWORD="+authPassword)
	starter.Start(t)
	seed := fmt.Sprintf(`SEED=[{"login":"admin","password":%q,"groups":`+
		`["admin","geo:write","logs:read","logs:write","pay:write","search:write"]}]`, authPassword)
	full := installGateway(t, "dongne", "dongne/", seed, "ADMIN_ADDR=off", "DEMO=false", "PATIENCE=10")
	full.Args = gatewayServices
	full.Start(t)
	full.AwaitLine(t, "^dongne is up")

	compare(t, starter, full, func(c servetest.Client) {
		unrecorded(c).Get("/health").Want(200)
		c.Get("/unknown").Want(404)
		c.Get("/chat/rooms").Want(401)
		c.Bearer("a.b.c").Get("/pay/accounts/cash").Want(401)
		admin, anna := c.Bearer(gatewayToken(c, "admin")), c.Bearer(gatewayToken(c, "anna"))
		post := func(c servetest.Client, path, key, body string) *servetest.Reply {
			return c.Post(path, body, "Idempotency-Key", key)
		}

		stream := admin.Stream("/chat/stream")
		created := post(anna, "/chat/rooms", "1", `{"kind":"group","members":["admin"]}`).Want(201)
		messages := "/chat/rooms/" + servetest.Decode[struct{ ID string }](created).ID + "/messages"
		post(anna, messages, "2", `{"text":"hello"}`).Want(201)
		post(anna, messages, "2", `{"text":"hello"}`).WantHeader("Idempotency-Replayed", "true")
		for !strings.Contains(stream.Next().Data, "hello") {
			// Skip the events before the message.
		}
		admin.Get(messages).Want(200)

		const deposit = `{"from":"cash","to":"acct_anna:KRW","amount":{"amount":"5","currency":"KRW"}}`
		post(admin, "/pay/accounts", "1", `{"id":"cash","currency":"KRW","kind":"asset"}`).Want(201)
		post(anna, "/pay/accounts", "1", `{"user":"anna","currency":"KRW"}`).Want(201)
		post(anna, "/pay/transfers", "2", deposit).Want(403)
		post(admin, "/pay/transfers", "2", deposit).Want(201)
		anna.Get("/pay/accounts/acct_anna:KRW").WantText(`"5"`)

		const borders = `{"type":"FeatureCollection","features":[{"type":"Feature","properties":` +
			`{"code":"w","name":"West"},"geometry":{"type":"Polygon","coordinates":` +
			`[[[126,37],[127,37],[127,38],[126,37]]]}}]}`
		const lookup = "/geo/lookup?lon=126.9&lat=37.1"
		unrecorded(admin).Post("/geo/datasets?id=code&name=name&activate=true&force=true", borders).Want(202)
		testwait.Eventually(t, "the borders are active", func() bool {
			return unrecorded(admin).Get(lookup).Status == 200
		})
		anna.Get(lookup).WantText("West")
		anna.Put("/search/documents/a:b%20c", `{"title":"bike","region":"w"}`).Want(403)
		admin.Put("/search/documents/a:b%20c", `{"title":"bike","region":"w"}`).Want(200)
		anna.Get("/search/search?q=bike&region=w").WantText(`"a:b c"`)
		for id := range strings.FieldsSeq("a%2Fb a%5cb %2e%2E .%2e a%2541") {
			unrecorded(anna).Get("/search/documents/" + id).Want(400)
		}
		admin.Post("/logs/ingest", `{"msg":"hello"}`).Want(200)
		anna.Get("/logs/search").Want(403)

		tokens := c.Post("/auth/login", authCredentials("anna", authPassword))
		authForm(c).Post("/auth/oauth2/token", servetest.Decode[authTokens](tokens).grant()).Want(200)
		anna.Post("/auth/logout", nil).Want(204)
		anna.Get("/auth/userinfo").Want(401)
	}, "access_token", "refresh_token", "id", "room", "at", "created_at", "score")
}

func TestGatewayStopsWithAService(t *testing.T) {
	p := installMinigateway(t)
	for signal, want := range map[syscall.Signal]string{
		syscall.SIGKILL: "signal: killed", syscall.SIGQUIT: "exit status 2",
	} {
		p.Start(t)
		pids := childPids(t, p)
		second := p.Run(t)
		if second.Code != 1 || !regexp.MustCompile("auth stopped.*another process").MatchString(second.Stderr) {
			t.Errorf("a second gateway = %+v, want auth's error", second)
		}
		p.Client(t).Get("/pay/openapi.yaml").Want(200)

		testcheck.NoError(t, syscall.Kill(pids["pay"], signal))
		if code := p.Wait(t); code != 1 || !strings.Contains(p.Stderr(), "pay stopped: "+want) {
			t.Errorf("the gateway exited with %d and %q, want 1 and %q", code, p.Stderr(), want)
		}
		awaitExits(t, pids)
	}
}

// Ctrl-C and systemd signal all processes, and docker stop signals only the gateway.
func TestGatewayFinishesOpenRequests(t *testing.T) {
	p := installMinigateway(t)
	p.Args = []string{"-shop"}
	for _, test := range []struct {
		signal syscall.Signal
		sign   int // -1 selects the process group
	}{{syscall.SIGINT, -1}, {syscall.SIGTERM, -1}, {syscall.SIGTERM, 1}} {
		p.Start(t)
		token := gatewayToken(p.Client(t), "anna")
		stream := p.Client(t).Bearer(token).Stream("/chat/stream")
		conn, err := net.Dial("tcp", p.Addr)
		testcheck.NoError(t, err)
		defer conn.Close()
		const body = `{"title":"bike","region":"r"}`
		fmt.Fprintf(conn, "PUT /shop/listings/1 HTTP/1.1\r\nHost: localhost\r\nExpect: 100-continue\r\n"+
			"Authorization: Bearer %s\r\nContent-Length: %d\r\n\r\n", token, len(body))
		_, err = conn.Read(make([]byte, 1)) // 100 Continue shows that the shop waits for the body.
		testcheck.NoError(t, err)

		testcheck.NoError(t, syscall.Kill(test.sign*p.Pid(), test.signal))
		stream.Rest()
		io.WriteString(conn, body)
		response, _ := io.ReadAll(conn)
		if code := p.Wait(t); code != 0 || !strings.Contains(string(response), "204 No Content") {
			t.Errorf("%v: exit code %d and response %q, want 0 and 204", test, code, response)
		}
		awaitExits(t, childPids(t, p))
	}
}

func TestKilledGatewayLeavesNoService(t *testing.T) {
	p := installMinigateway(t)
	p.Start(t)
	p.Client(t).Get("/").Want(302).WantHeader("Location", "/openapi.yaml")
	pids := childPids(t, p)
	p.Signal(t, syscall.SIGKILL)
	awaitExits(t, pids)

	// This stands for a service that is still exiting when the next gateway first checks.
	t.Chdir(p.Dir) // A socket's path must be short.
	os.Remove("data/minigateway/auth/lock")
	lock, err := net.Listen("unix", "data/minigateway/auth/lock")
	testcheck.NoError(t, err)
	go func() {
		lock.Accept()
		lock.Close()
	}()
	p.Start(t)
}

// TestTakenSystem follows the README of the module that -from all writes.
func TestTakenSystem(t *testing.T) {
	tools := servetest.Programs(t, "dongne")
	shell := &servetest.Process{
		Binary: "sh", Dir: t.TempDir(), Env: []string{"GOWORK=off", "PATH=" + tools + ":" + os.Getenv("PATH")},
	}
	sh := func(script string) string { return shell.MustRun(t, "-ec", script) }
	summary := sh("dongne new -standalone . -module example.com/shop/v2 -from all")
	if !strings.Contains(summary, "go run . -demo") {
		t.Errorf("new printed %s, want the demo's command", summary)
	}
	const shape = "DEPLOY.md Dockerfile LICENSE.dongne README.md auth backup.go backup_test.go " +
		"chat demo.go geo go.mod index.html journal.go journal_test.go logs maelstrom main.go " +
		"main_test.go openapi.yaml pay search shop.go shop_test.go"
	if got := strings.Join(strings.Fields(sh("LC_ALL=C ls")), " "); got != shape {
		t.Errorf("the module has %s, want %s", got, shape)
	}
	sh(`export GOPROXY=off; test -z "$(gofmt -l .)"; go mod tidy -diff; go test ./...`)
	sh(`! grep -rE 'mini(auth|chat|gateway|geo|logs|maelstrom|pay|search)|starters/|\.\./\.\.' .`)
	find := func(file, pattern string) string {
		return regexp.MustCompile(pattern).FindStringSubmatch(sh("cat " + file))[1]
	}
	check := find("README.md", "(?s)## Check.*?```sh\n(.*?)\n```")
	if got := find(".github/workflows/ci.yml", "run: (go run .*)"); got != check {
		t.Errorf("the workflow runs %q, want %q", got, check)
	}
	sh(`echo 'package main; var added int' >chat/added.go; echo 'var _ = added' >>chat/main.go`)
	sh(`cp chat/added.go chat/added_windows.go`)
	if got := sh(check); strings.Count(got, "\nVALID") != 3 {
		t.Errorf("the check printed %s, want three verdicts", got)
	}

	sh(find("README.md", "`(cp -r .*?)`"))
	entry := find("README.md", "   ```go\n(.*)")
	source := strings.Replace(sh("cat main.go"), `"search": {},`, `"search": {},`+entry, 1)
	testcheck.NoError(t, os.WriteFile(filepath.Join(shell.Dir, "main.go"), []byte(source), 0o644))
	fromSource := &servetest.Process{Binary: "go", Args: []string{"run", "."}, Dir: shell.Dir, Env: shell.Env}
	fromSource.Start(t)
	token := gatewayToken(fromSource.Client(t), "anna")
	fromSource.Client(t).Bearer(token).Get("/reviews/search").Want(200)
	fromSource.Kill()

	// The directory root stands for the image's file system.
	root := t.TempDir()
	sh("! grep -vxFf .gitignore .dockerignore") // The build needs every tracked file for its version.
	sh(`rm -rf $(sed 's|^|.|' .dockerignore)`)
	ownedModule{t, shell.Dir}.buildImage(root)
	sh(`grep -q 'mkdir /data /backup' Dockerfile; grep -q 'chown=65532:65532 /backup /backup' Dockerfile`)
	sh("test ! -e " + root + "/app/maelstrom")
	image := &servetest.Process{
		Binary: root + find("Dockerfile", `ENTRYPOINT \["(.*)"`), Dir: root, Env: []string{"PATH=", "DATA_DIR=data"},
	}
	image.Args = []string{find("Dockerfile", `CMD \["(.*)"`)}
	image.Start(t)
	image.Client(t).Get("/").Want(200)
	image.End(t)
	image.Args = nil // The writes below would exceed the shop's limit.
	image.Start(t)
	token = gatewayToken(image.Client(t), "anna")
	write := func(c servetest.Client, n int) (*servetest.Reply, error) {
		path, body := "/chat/rooms", `{"kind":"group"}`
		if n%2 == 0 {
			path, body = "/pay/accounts", fmt.Sprintf(`{"id":"a%d","currency":"KRW"}`, n)
		}
		reply, err := c.Bearer(token).Try("POST", path, body, "Idempotency-Key", fmt.Sprint(n))
		if reply.Status == 502 { // The service was killed just before the gateway.
			err = io.EOF
		}
		return reply, err
	}
	for n, first := range killUnderLoad(t, image, 200, write) {
		again, err := write(image.Client(t), n)
		testcheck.NoError(t, err)
		again.WantHeader("Idempotency-Replayed", "true").WantText(first.Body)
	}
}
