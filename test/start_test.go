//go:build system

package test

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"
)

// Each round after the first follows a kill. The losers wait two seconds for the lock.
func TestOneOfSimultaneousStartsWins(t *testing.T) {
	t.Parallel()
	binary, dir := program(t, "pay"), t.TempDir()
	for round := range 5 {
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
}

// The limit on a file's size makes a write fail in the middle of a record, as a full disk does.
func TestFailedWriteEndsTheProcess(t *testing.T) {
	binary := program(t, "pay")
	p := &Process{
		Binary: "sh", Args: []string{"-c", `ulimit -f 4; exec "$0"`, binary},
		Dir: t.TempDir(), Env: []string{"DATA_DIR=data"},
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
		must(t, err)
		if reply.Status != 201 {
			reply.WantProblem(503, "outcome-unknown")
			break
		}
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
			if !regexp.MustCompile(` ` + name[1] + `[ ,]`).MatchString(help) {
				t.Errorf("%s -h lacks %s:\n%s", service, name[1], help)
			}
		}

		p.Start(t)
		p.AwaitLine(t, `ignoring \["-port" "1"\]`)
		response, err := http.Get(p.URL())
		must(t, err)
		response.Body.Close()
		want := "/openapi.yaml"
		if service == "chat" {
			want = "" // It serves its page without a redirect.
		}
		if got := response.Request.URL.Path; got != want || response.StatusCode != 200 {
			t.Errorf("%s: / leads to %s with %s, want %s", service, got, response.Status, want)
		}
	}
}

func TestEachProgramCanBeOperated(t *testing.T) {
	for _, name := range append([]string{"dongne"}, services...) {
		p := &Process{Binary: program(t, name), Dir: t.TempDir(), Env: []string{"LOG_LEVEL=error"}}
		p.Start(t)
		p.AwaitLine(t, "Open .*"+p.URL()+"/")
		c := p.Client(t)
		c.Get("/health", "X-Request-Id", "r1").WantText(`"uptime_seconds"`).WantHeader("X-Request-Id", "r1")
		paths := []string{"/debug/vars", "/debug/pprof/heap"}
		if name == "dongne" {
			for _, service := range services {
				paths = append(paths, "/"+service+"/debug/vars")
			}
		}
		for _, path := range paths {
			c.As("").Get(path).Want(200)
			c.Get(path, "X-User", "admin").WantProblem(401, "unauthenticated")
		}
		p.End(t)
		if got := strings.Count(p.Stdout(), "\n"); got != 1 {
			t.Errorf("with LOG_LEVEL=error, %s prints %s, want only its address", name, p.Stdout())
		}

		p.Env = []string{"LOG_LEVEL=loud"}
		wantExit(t, p.Run(t), `LOG_LEVEL="loud"`)
	}
}
