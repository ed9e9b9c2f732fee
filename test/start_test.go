//go:build system

package test

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"
)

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
		if got := response.Request.URL.Path; got != "/openapi.yaml" {
			t.Errorf("%s: / leads to %s, want /openapi.yaml", service, got)
		}
	}
}
