//go:build system

package test

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"
)

// buildProbe builds pay with the routes of testdata/probe.go. One service is enough, because all
// have the same plumbing.
func buildProbe(t *testing.T) (binary string) {
	m := newOwnedModule(t)
	m.edit("pay/main.go", sourceEdit{"\nfunc run(", "\nfunc _("})
	m.write("pay/probe.go", readSource(t, "test/testdata/probe.go"))
	m.run("go build -o probe ./pay", 0, "")
	return filepath.Join(m.dir, "probe")
}

func TestPlumbing(t *testing.T) {
	binary := buildProbe(t)
	start := func(t *testing.T, env ...string) (*Process, Client) {
		p := &Process{Binary: binary, Env: env}
		p.Start(t)
		return p, p.Client(t)
	}

	t.Run("panic", func(t *testing.T) {
		p, c := start(t)
		for _, path := range []string{"/panic", "/error"} {
			reply := c.Get(path).WantProblem(500, "internal")
			if strings.Contains(reply.Body, "secret") {
				t.Errorf("%v; want the cause only in the log", reply)
			}
			p.AwaitLine(t, `"ERROR".*secret`)
		}
		if reply, err := c.Try("GET", "/late-panic", nil); err == nil {
			t.Errorf("%v; want a broken connection", reply)
		}
		c.Get("/health").Want(200)
	})

	t.Run("late problem", func(t *testing.T) {
		_, c := start(t)
		for _, step := range []string{"status", "write", "flush"} {
			if reply, err := c.Try("GET", "/problem?after="+step, nil); err == nil {
				t.Errorf("%v; want a broken connection", reply)
			}
		}
		c.Get("/problem?after=header").WantProblem(409, "stale")
	})

	t.Run("rejected upload", func(t *testing.T) {
		p, _ := start(t)
		conn, err := net.Dial("tcp", p.Addr())
		must(t, err)
		defer conn.Close()
		// The body is never sent. The deadline is just below the minute after which a server that
		// waits for the body would give up.
		fmt.Fprint(conn, "GET /user HTTP/1.1\r\nHost: localhost\r\n",
			"Expect: 100-continue\r\nContent-Length: 3000000\r\n\r\n")
		conn.SetReadDeadline(time.Now().Add(50 * time.Second))
		line, err := bufio.NewReader(conn).ReadString('\n')
		if !strings.Contains(line, " 401 ") {
			t.Errorf("got %q and %v, want 401", line, err)
		}
	})

	t.Run("long request", func(t *testing.T) {
		p, c := start(t)
		long := strings.Repeat("A", 10_000)
		for _, request := range [][2]string{{long, "/list"}, {"GET", "/" + long}, {"GET", "/list?" + long}} {
			reply, err := c.Try(request[0], request[1], nil)
			must(t, err)
			line := p.AwaitLine(t, fmt.Sprintf(`.*"status":%d.*`, reply.Status))[0]
			if len(line) > 1000 {
				t.Errorf("a %d printed %d bytes, want at most 1000", reply.Status, len(line))
			}
		}
	})

	t.Run("limits", func(t *testing.T) {
		_, c := start(t)
		c.Get("/list?limit=10").Want(200)
		for query := range strings.FieldsSeq("limit=11 limit=0 limit=x limit=1&limit=1 other=1 %zz") {
			c.Get("/list?"+query).WantProblem(400, "query-invalid")
		}
		c.Post("/json", strings.Repeat(" ", 1<<20+1)).WantProblem(413, "body-too-large")
		c.Post("/json", `{}`, "Content-Type", "text/plain").WantProblem(415, "content-type")
		c.Post("/json", `{"other":1}`, "Content-Type", "Application/JSON").WantProblem(400, "json-unknown-field")
		c.Post("/json", "\"\xff\"").WantProblem(400, "json-encoding")
		c.Post("/json", `{}{}`).WantProblem(400, "json-syntax")
		c.Post("/json", `{"other":1}`).WantProblem(400, "json-unknown-field")
		c.Post("/json", `{"text":1}`).WantProblem(400, "json-type")
		c.Post("/json", `{"other":1,"text":1}`).WantProblem(400, "json-type")
	})

	t.Run("identity", func(t *testing.T) {
		p, c := start(t)
		if !strings.HasPrefix(p.Addr(), "127.0.0.1:") {
			t.Errorf("the default address is %s, want loopback", p.Addr())
		}
		c.Get("/user").WantProblem(401, "unauthenticated")
		c.As("a,b").Get("/user").WantProblem(400, "user-invalid")
		c.As("minji").Get("/user", "Host", "localhost").WantBody(`"minji"`)
		// After DNS rebinding, a browser sends the website's name in Host.
		c.As("minji").Get("/user", "Host", "localhost.example").WantProblem(421, "host-not-loopback")

		_, c = start(t, "USER_HEADER=X-Proxy-User")
		c = c.As("admin").With("Host", "app.example")
		c.Get("/user").WantProblem(401, "unauthenticated")
		c.Get("/user", "X-Proxy-User", "minji").WantBody(`"minji"`)
	})

	t.Run("request log", func(t *testing.T) {
		p, c := start(t)
		for path, status := range map[string]int{
			"/health": 200, "/list": 200, "/user": 401, "/unknown": 404, "/json": 405, "/error": 500,
		} {
			c.Get(path).Want(status)
			p.AwaitLine(t, fmt.Sprintf(`"path":%q,"status":%d`, path, status))
		}
	})

	t.Run("second signal", func(t *testing.T) {
		p, c := start(t)
		body, sender := io.Pipe()
		defer sender.Close()
		go c.Try("POST", "/json", body)
		io.WriteString(sender, "{")
		p.AwaitLine(t, "reading")
		p.Signal(t, syscall.SIGTERM)
		p.AwaitLine(t, "stopping")
		eventually(t, "the process has ended", func() bool {
			return syscall.Kill(p.Pid(), syscall.SIGTERM) != nil
		})
		if code := p.Wait(t); code != -1 {
			t.Errorf("the exit code is %d, want the end by a signal", code)
		}
	})

	t.Run("shutdown", func(t *testing.T) {
		p, c := start(t)
		body, sender := io.Pipe()
		replies := make(chan *Reply, 1)
		go func() {
			reply, _ := c.Try("POST", "/json", body) // after an error, the status is 0
			replies <- reply
		}()
		io.WriteString(sender, "{")
		p.AwaitLine(t, "reading")
		p.Signal(t, syscall.SIGTERM)
		eventually(t, "the listener is closed", func() bool {
			conn, err := net.Dial("tcp", p.Addr())
			if err == nil {
				conn.Close()
			}
			return err != nil
		})
		io.WriteString(sender, "}")
		sender.Close()
		receive(t, "the open request's response", replies).Want(200)
		if code := p.Wait(t); code != 0 {
			t.Errorf("the exit code is %d, want 0", code)
		}
	})
}

// The path is too long for a socket, and the lock must not depend on how it is written.
func TestLockWithLongPath(t *testing.T) {
	binary := program(t, "pay")
	dir := filepath.Join(t.TempDir(), strings.Repeat("d", 120))
	first := &Process{Binary: binary, Env: []string{"DATA_DIR=" + dir}}
	first.Start(t)
	defer first.End(t)
	for _, path := range []string{dir, "../" + filepath.Base(dir), "."} {
		second := &Process{Binary: binary, Dir: dir, Env: []string{"DATA_DIR=" + path}}
		second.Launch(t)
		if line := second.AwaitLine(t, "listening|another process")[0]; line == "listening" {
			t.Errorf("a second process runs with DATA_DIR=%s", path)
		}
	}
}

// Each round after the first also finds the socket of a killed process.
func TestOneOfSimultaneousStartsWins(t *testing.T) {
	binary, dir := program(t, "pay"), t.TempDir()
	for round := range 50 {
		var rivals [4]*Process
		for i := range rivals {
			rivals[i] = &Process{Binary: binary, Dir: dir}
			rivals[i].Launch(t)
		}
		var winners []*Process
		for _, p := range rivals {
			if p.AwaitLine(t, "listening|another process")[0] == "listening" {
				winners = append(winners, p)
			}
		}
		if len(winners) != 1 {
			t.Fatalf("round %d: %d processes run, want 1", round, len(winners))
		}
		winners[0].Kill()
	}

	// The race is rare, so this stands for a rival that is about to replace the socket.
	must(t, os.Mkdir(filepath.Join(dir, "data/pay/locking"), 0o700))
	late := &Process{Binary: binary, Dir: dir}
	late.Launch(t)
	late.AwaitLine(t, "another process is starting; if none is, remove data/pay/locking")
}

// The limit on a file's size makes a write fail in the middle of a record, as a full disk does.
func TestFailedWriteEndsTheProcess(t *testing.T) {
	binary := program(t, "pay")
	p := &Process{
		Binary: "sh", Args: []string{"-c", `ulimit -f 4; exec "$0"`, binary}, Dir: t.TempDir(),
	}
	p.Start(t)
	open := func(n int) (*Reply, error) {
		id := fmt.Sprint("a", n)
		c := p.Client(t).As("admin").With("Idempotency-Key", id)
		return c.Try("POST", "/accounts", map[string]string{"id": id, "currency": "KRW"})
	}
	stored := 0
	for {
		reply, err := open(stored)
		if err != nil {
			break
		}
		reply.Want(201)
		stored++
	}
	if code := p.Wait(t); code != 1 || !strings.Contains(p.Stderr(), "journal: file too large") {
		t.Fatalf("the process exited with %d and %q, want 1 and the cause", code, p.Stderr())
	}

	p.Binary, p.Args = binary, nil
	p.Start(t)
	p.Client(t).As("admin").Get(fmt.Sprint("/accounts/a", stored-1)).Want(200)
	reply, err := open(stored)
	must(t, err)
	reply.Want(201)
}

func TestArgumentsAndHomePage(t *testing.T) {
	for _, service := range services {
		p := &Process{
			Binary: program(t, service),
			Args:   []string{"-port", "1"},
			Dir:    t.TempDir(),
		}
		source := readSource(t, service+"/main.go")
		help := p.MustRun(t, "-h")
		for _, name := range regexp.MustCompile(`getenv\("(\w+)"`).FindAllStringSubmatch(source, -1) {
			if strings.HasPrefix(name[1], "DONGNE_") {
				continue // Only the gateway sets these.
			}
			if !regexp.MustCompile(` ` + name[1] + `[ ,]`).MatchString(help) {
				t.Errorf("%s -h lacks %s:\n%s", service, name[1], help)
			}
		}

		p.Start(t)
		p.AwaitLine(t, `ignoring \["-port" "1"\]`)
		response, err := http.Get(p.URL())
		must(t, err)
		response.Body.Close()
		if got := response.Request.URL.Path; got != "/openapi.yaml" {
			t.Errorf("%s: / leads to %s, want /openapi.yaml", service, got)
		}
	}
}
