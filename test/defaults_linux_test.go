//go:build system

package test

// These tests run the shop with its default settings, next to faults and other users.

import (
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
)

func TestOtherUsersCannotReachAService(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root can run curl as another user")
	}
	dir, err := os.MkdirTemp("", "") // Unlike t.TempDir, it is short, and has no private parent.
	must(t, err)
	defer os.RemoveAll(dir)
	must(t, os.Chmod(dir, 0o755))
	p := newGateway(t, "DATA_DIR="+dir)
	p.Binary, p.Args = "/bin/sh", []string{"-c", `umask 0; exec "$0"`, p.Binary}
	p.Start(t)
	pids := childPids(t, p)
	p.Kill()
	awaitExits(t, pids)
	p.Start(t)

	sockets, _ := filepath.Glob(dir + "/.sockets-*/*")
	if len(sockets) != len(services) {
		t.Fatalf("the sockets are %q, want one for each service, and none from before the kill", sockets)
	}
	for _, socket := range sockets {
		for user, wantSuccess := range map[uint32]bool{0: true, 65534: false} {
			curl := exec.Command("curl", "-qfsS", "--unix-socket", socket, "localhost/health")
			curl.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: user, Gid: user}}
			if output, err := curl.CombinedOutput(); (err == nil) != wantSuccess {
				t.Errorf("the user %d got %s, %v from %s", user, output, err, socket)
			}
		}
	}
	p.End(t)
	if left, _ := filepath.Glob(dir + "/.sockets-*"); left != nil {
		t.Errorf("the gateway has left %q", left)
	}
}

// This service follows "Without these packages" in docs/add-a-service.md.
const ownServer = `package main

import ("fmt"; "io"; "net"; "net/http"; "os")

func main() {
	listener, _ := net.Listen(%s)
	fmt.Printf("{\"msg\":\"listening\",\"addr\":%%q}\n", listener.Addr())
	go http.Serve(listener, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, r.Header.Get("X-User"), " at ", listener.Addr().Network())
	}))
	io.Copy(io.Discard, os.Stdin)
}
`

func TestOwnServerMustUseItsSocket(t *testing.T) {
	t.Parallel()
	m := newOwnedModule(t)
	m.edit("main.go", sourceEdit{`"search": {},`, `"search": {}, "own": {},`})
	m.write("own/main.go", fmt.Sprintf(ownServer, `"unix", os.Getenv("DONGNE_SOCKET")`))
	p := m.startWithBackup()
	c := p.Client(t)
	c.Get("/health").Want(200)
	c.Bearer(gatewayToken(c, "anna")).Get("/own/").WantBody("anna at unix")
	p.End(t)

	m.write("own/main.go", fmt.Sprintf(ownServer, `"tcp", "127.0.0.1:0"`))
	m.run("go build -o bin/app/ ./own", 0, "")
	wantExit(t, p.Run(t, p.Args...), "instead of DONGNE_SOCKET")
}

func TestShopHasABackupByDefault(t *testing.T) {
	t.Parallel()
	for dataDir, path := range map[string]string{"": "data/dongne", "new/live/": "new/live"} {
		p := startShop(t, "DATA_DIR="+dataDir)
		runIn(t, p, "cp "+path+"/pay/journal older")
		sellBike(p.Client(t), "bike")
		p.End(t)
		runIn(t, p, "cp older "+path+"/pay/journal")
		wantExit(t, p.Run(t, "-shop"), path+".backup: "+path+"/pay/journal lacks records")

		runIn(t, p, "rm -r "+path)
		wantExit(t, p.Run(t, "-shop"), "auth/journal is missing")
		p.MustRun(t, "-restore", path+".backup")
		runIn(t, p, "mv "+path+".backup old.backup")
		p.Start(t)
		c := p.Client(t)
		c.Bearer(gatewayToken(c, "anna")).Get("/pay/accounts/acct_anna:KRW").WantText(`"1000"`)
	}
}

func TestShopWorksWhilePayHangs(t *testing.T) {
	t.Parallel()
	p := startShop(t)
	c := p.Client(t)
	anna, bo := c.Bearer(gatewayToken(c, "anna")), c.Bearer(gatewayToken(c, "bo"))
	anna.Put("/shop/listings/1", shopBike).Want(204)
	pay := childPids(t, p)["pay"]
	must(t, syscall.Kill(pay, syscall.SIGSTOP))
	defer syscall.Kill(pay, syscall.SIGCONT)

	var health *Reply
	eventually(t, "the signal has stopped all threads", func() bool {
		health = c.Get("/health")
		return health.Status != 200
	})
	health.WantProblem(503, "unhealthy").WantText("pay")
	var buyers sync.WaitGroup
	for range 3 {
		buyers.Go(func() { buyBike(bo, "anna:1").WantProblem(502, "service-down") })
	}
	anna.Put("/shop/listings/2", shopBike).Want(204)
	bo.Get("/search/search").WantText("anna:2")
	buyers.Wait()

	must(t, syscall.Kill(pay, syscall.SIGCONT))
	eventually(t, "pay has recovered", func() bool {
		return c.Get("/health").Status == 200 && buyBike(bo, "anna:1").Status == 409
	})
}

func TestBodyAfterABanMovesNoMoney(t *testing.T) {
	t.Parallel()
	p := startShop(t)
	c := p.Client(t)
	sellBike(c, "bike")
	admin := c.Bearer(gatewayToken(c, "admin"))
	admin.Put("/shop/listings/1", shopBike).Want(204)
	for path, body := range map[string]string{
		"/pay/transfers":  `{"from":"acct_anna:KRW","to":"acct_admin:KRW","amount":{"amount":"5","currency":"KRW"}}`,
		"/shop/purchases": `{"listing":"admin:1","price":1000}`,
	} {
		conn, err := net.Dial("tcp", p.Addr())
		must(t, err)
		defer conn.Close()
		fmt.Fprintf(conn, "POST %s HTTP/1.1\r\nHost: a\r\nExpect: 100-continue\r\nConnection: close\r\n"+
			"Idempotency-Key: 1\r\nContent-Type: application/json\r\nAuthorization: Bearer %s\r\n"+
			"Content-Length: %d\r\n\r\n", path, gatewayToken(c, "anna"), len(body))
		_, err = conn.Read(make([]byte, 1)) // 100 Continue shows that the token was accepted.
		must(t, err)
		admin.Put("/auth/users/anna/disabled", nil).Want(204)
		io.WriteString(conn, body)
		if response, _ := io.ReadAll(conn); !strings.Contains(string(response), "token-invalid") {
			t.Errorf("POST %s = %s, want token-invalid", path, response)
		}
		admin.Get("/pay/accounts/acct_anna:KRW").WantText(`"1000"`)
		admin.Delete("/auth/users/anna/disabled").Want(204)
	}
}
