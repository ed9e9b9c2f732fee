//go:build system

package system

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"dongne/full/internal/serve"
	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/sse"
	"dongne/full/internal/testutil/testwait"
)

const bankAccount = `{"id":"bank","currency":"KRW","kind":"asset"}`

// TestGatewayLifecycle starts all services, uses them, kills one, and shuts everything down.
func TestGatewayLifecycle(t *testing.T) {
	g := launch(t, install(t))
	firstChat := g.awaitChild("chat")
	c := g.awaitUp()

	c.Get("/").Want(200).WantText(`id="log-in-link"`)
	testwait.Eventually(t, "/status reports every service as up", func() bool {
		return strings.Count(c.Get("/status").Want(200).Body, `"up":true`) == len(serviceDirs())
	})
	spec := c.Get("/openapi.yaml").Want(200)
	for name, path := range map[string]string{
		"auth": "/oauth2/token", "chat": "/rooms", "logs": "/search", "pay": "/transfers:batch",
	} {
		spec.WantText("\n  /" + name + path + ":\n")
		c.Get("/"+name+"/openapi.yaml").WantText("\nservers:\n  - url: /"+name+"\n", c.URL+"/"+name+"\n")
		c.Get("/" + name + "/health").Want(200).WantText(`"service":"` + name + `"`)
		c.Get("/" + name + "/").Want(200)
	}
	c.AwaitReady()
	g.logIn(c, "junho").Get("/chat/rooms").Want(200).WantText("I live next door")
	admin := g.logIn(c, "admin")
	checkTransferEvent(admin)
	checkTrace(t, admin)

	isBye := func(e sse.Event) bool { return e.Name == "bye" }
	stream := admin.Stream("/chat/stream")
	signal(t, firstChat, syscall.SIGKILL)
	if slices.ContainsFunc(stream.Rest(), isBye) {
		t.Error("the stream of a killed service ended with bye")
	}
	g.AwaitLog(t, "service ended", "child", "chat", "level", "ERROR")
	secondChat := g.awaitChild("chat")
	testwait.Eventually(t, "chat accepts requests again", func() bool {
		return admin.Get("/chat/rooms").Status == 200
	})

	stream = admin.Stream("/chat/stream")
	g.stop(firstChat, secondChat)
	if events := stream.Rest(); !slices.ContainsFunc(events, isBye) {
		t.Errorf("the stream ended with %+v, want bye", events)
	}
}

// checkTransferEvent makes a transfer and waits for it on pay's event stream.
func checkTransferEvent(admin servetest.Client) {
	events := admin.Stream("/pay/events", "Accept", "text/event-stream")
	admin.Post("/pay/accounts", bankAccount, "Idempotency-Key", "1").Want(201)
	admin.Post("/pay/accounts", `{"id":"minji","currency":"KRW"}`, "Idempotency-Key", "2").Want(201)
	transfer := `{"from":"bank","to":"minji","amount":{"amount":"5000","currency":"KRW"}}`
	admin.Post("/pay/transfers", transfer, "Idempotency-Key", "3").Want(201)
	for {
		if strings.Contains(events.Next().Data, "dongne.pay.transfer.posted") {
			return
		}
	}
}

// checkTrace finds the gateway's and chat's log lines about one request by its trace ID.
func checkTrace(t *testing.T, admin servetest.Client) {
	const id = "0af7651916cd43dd8448eb211c80319c"
	admin.Get("/chat/rooms", "Traceparent", "00-"+id+"-b7ad6b7169203331-01").Want(200)
	testwait.Eventually(t, "logs has the lines of the trace", func() bool {
		found := admin.Get("/logs/search?q=trace_id:" + id).Want(200).Body
		return strings.Contains(found, `"service":"gateway"`) && strings.Contains(found, `"service":"chat"`)
	})
}

// While auth hangs, tokens still work, but pay rejects writes because it cannot learn of
// revocations.
func TestAuthHangs(t *testing.T) {
	g := launch(t, install(t), "chat", "pay")
	auth := g.awaitChild("auth")
	admin := g.logIn(g.awaitUp(), "admin").With("Idempotency-Key", "k")
	admin.Post("/pay/accounts", bankAccount).Want(201)

	signal(t, auth, syscall.SIGSTOP)
	var reply *servetest.Reply
	testwait.Eventually(t, "pay rejects writes", func() bool {
		admin.Get("/chat/rooms").Want(200)
		reply = admin.Post("/pay/accounts", bankAccount)
		return reply.Code() == "revocations-unknown"
	})
	reply.Want(503).WantText(`"outcome":"not_applied"`)
	for _, path := range []string{"/pay/accounts/bank", "/", "/status"} {
		admin.Get(path).Want(200)
	}

	signal(t, auth, syscall.SIGCONT)
	testwait.Eventually(t, "pay accepts writes again", func() bool {
		return admin.Post("/pay/accounts", bankAccount).Status < 300
	})
	g.stop(auth)
}

// A gateway that is given the URL of every service starts no service, and needs no Go toolchain.
func TestRemoteServices(t *testing.T) {
	remote := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		io.WriteString(w, "remote "+r.URL.Path)
	}))
	defer remote.Close()
	var env []string
	for _, variable := range urlVariables() {
		env = append(env, variable+"="+remote.URL)
	}
	env = append(env, "AUTH_URL="+servetest.NewAuth(t).URL)
	g := launch(t, servetest.Program(t, "dongne/full"), env...)
	g.awaitUp().Get("/chat/health").WantBody("remote /health")
	g.stop()
	for _, unwanted := range []string{`"service":"chat"`, "building", "service started"} {
		if strings.Contains(g.Stdout(), unwanted) {
			t.Errorf("the log contains %q", unwanted)
		}
	}
}

func TestGatewayNamesTheServiceThatItWaitsFor(t *testing.T) {
	notReady := httptest.NewServer(http.NotFoundHandler())
	defer notReady.Close()
	g := launch(t, install(t), noUsers, "chat", "CHAT_URL="+notReady.URL)
	g.AwaitLine(t, "waiting for chat; .* CHAT_URL is set")
	g.stop()
}

func urlVariables() (names []string) {
	for _, dir := range serviceDirs() {
		names = append(names, serve.VariablePrefix(filepath.Base(dir))+"URL")
	}
	return names
}

func TestStartErrors(t *testing.T) {
	gatewayOnly := servetest.Program(t, "dongne/full")
	launch(t, gatewayOnly).wantFailure(strings.Join(urlVariables(), ", ") + ": not set")
	launch(t, gatewayOnly, "CHAT_URL=localhost:8082").wantFailure("CHAT_URL=")

	dir := servetest.Programs(t, "dongne/full", "dongne/full/auth")
	chat := filepath.Join(dir, "chat")
	if err := os.Rename(filepath.Join(dir, "auth"), chat); err != nil {
		t.Fatal(err)
	}
	g := launch(t, filepath.Join(dir, "full"), "chat", "AUTH_URL="+servetest.NewAuth(t).URL)
	g.wantFailure(chat + " was built from package dongne/full/auth")
}

// TestInstalled checks that the installed programs run outside a checkout and without Go.
func TestInstalled(t *testing.T) {
	binary := install(t)
	t.Chdir(t.TempDir())
	g := launch(t, binary, noUsers, "chat")
	g.awaitUp()
	g.stop()
}

// TestSubsetOfServices starts chat together with auth, which chat needs by default. It then
// restores a backup of that data, and starts chat without auth.
func TestSubsetOfServices(t *testing.T) {
	binary, dir := install(t), t.TempDir()
	g := launch(t, binary, "chat", "DATA_DIR="+dir)
	wantServices(t, g.awaitUp(), "auth", "chat")
	dir = backUpAndRestore(t, binary, dir)
	g.stop()

	routes := filepath.Join(t.TempDir(), "routes.json")
	withoutAuth := `{"routes": {"auth": false, "pay": {"timeout": "1s"}}}`
	if err := os.WriteFile(routes, []byte(withoutAuth), 0o600); err != nil {
		t.Fatal(err)
	}
	g = launch(t, binary, "chat", "DATA_DIR="+dir, "ROUTES="+routes)
	c := g.awaitUp()
	wantServices(t, c, "chat")
	c.As("minji").Get("/chat/rooms", "Host", "localhost").Want(200)
	// A request for another host could come from another site's page, so the gateway rejects it.
	c.As("minji").Get("/chat/rooms", "Host", "a.example").Want(421)
	g.stop()

	g = launch(t, binary, "chat", "DATA_DIR="+dir, "ROUTES="+routes, "HOST=0.0.0.0", withGo)
	g.wantFailure("-demo works only on a loopback address")
	if strings.Contains(g.Stdout(), "building") {
		t.Error("the gateway built services although its settings are invalid")
	}
}

// wantServices checks that /status and /openapi.yaml have exactly the given services.
func wantServices(t *testing.T, c servetest.Client, want ...string) {
	t.Helper()
	c.AwaitReady()
	var got []string
	for _, item := range servetest.Decode[struct{ Items []struct{ Name string } }](c.Get("/status")).Items {
		got = append(got, item.Name)
	}
	if !slices.Equal(got, want) {
		t.Errorf("/status lists %q, want %q", got, want)
	}
	spec := c.Get("/openapi.yaml").Want(200).Body
	for _, dir := range serviceDirs() {
		name := filepath.Base(dir)
		if listed := strings.Contains(spec, "\n  /"+name+"/"); listed != slices.Contains(want, name) {
			t.Errorf("/openapi.yaml has paths of %s: %v, want the services %q", name, listed, want)
		}
	}
}

// A second signal makes the gateway exit without waiting for a service that hangs.
func TestSecondSignal(t *testing.T) {
	g := launch(t, install(t), noUsers, "chat")
	chat := g.awaitChild("chat")
	g.awaitUp()
	signal(t, chat, syscall.SIGSTOP)
	// Signals that arrive close together count as one, so keep sending until the process is gone.
	testwait.Eventually(t, "the gateway exits", func() bool {
		return syscall.Kill(g.Pid(), syscall.SIGTERM) != nil
	})
	g.wantFailure("second signal")
	g.wantNoTempFiles()
}

func TestSignalWhileBuilding(t *testing.T) {
	g := launch(t, servetest.Program(t, "dongne/full"), withGo, "auth")
	g.AwaitLog(t, "building")
	g.stop()
}
