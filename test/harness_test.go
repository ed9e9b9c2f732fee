//go:build system

package test

// These tests change a copy of the module as its owner would, and run the harness.

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"
)

// section returns the part of the harness's tutorial, or of its next page, whose heading starts with a prefix.
func (m ownedModule) section(prefix string) string {
	pages := m.read("maelstrom/README.md") + m.read("maelstrom/workloads.md")
	_, text, _ := strings.Cut(pages, "# "+prefix)
	text, _, _ = strings.Cut(text, "\n##")
	return text
}

// applyDiff makes the edit in a section, and returns the name of the file.
func (m ownedModule) applyDiff(section string) string {
	m.t.Helper()
	file := regexp.MustCompile("[Ii]n `(\\S+\\.go)`").FindStringSubmatch(section)[1]
	m.edit(file, firstDiff(section))
	return file
}

// writeFiles writes each block of Go code in a section that follows a file's name.
func (m ownedModule) writeFiles(section string) {
	namedBlock := regexp.MustCompile("(?s)`(\\S+)`:\n\n```go\n(.*?)```")
	for _, match := range namedBlock.FindAllStringSubmatch(section, -1) {
		m.write(match[1], match[2])
	}
}

// TestGossipGlomers runs each row of the README's table with its solution.
func TestGossipGlomers(t *testing.T) {
	m := newOwnedModule(t)
	m.run(regexp.MustCompile(`go build .*`).FindString(m.section("maelstrom")), 0, "")
	row := regexp.MustCompile("(?m)^\\| (.+) \\| `(-w .+)` \\| \\[(.+)\\]")
	rows := row.FindAllStringSubmatch(m.section("Gossip Glomers"), -1)
	if len(rows) != 13 {
		t.Fatalf("the table has %d rows, want 13", len(rows))
	}
	for _, row := range rows {
		t.Run(row[1], func(t *testing.T) {
			t.Parallel()
			harness := Process{Binary: program(t, "maelstrom"), Dir: t.TempDir()}
			args := []string{"test", "--bin", filepath.Join(m.dir, "bin", row[3])}
			got := harness.Run(t, append(args, strings.Fields(row[2])...)...)
			if got.Code != 0 || !strings.Contains(got.Stdout, "Messages per operation") {
				t.Errorf("%s %s: got %+v, want VALID and its figures", row[3], row[2], got)
			}
		})
	}
}

func TestHarnessExercises(t *testing.T) {
	for i, want := range []string{
		"A value must reach every node", "A node must keep", "INVALID: A ", "must happen exactly once",
	} {
		number := strconv.Itoa(i + 1)
		t.Run(number, func(t *testing.T) {
			t.Parallel()
			m := newOwnedModule(t)
			file := m.applyDiff(m.section(number + "."))
			m.run("go run ./maelstrom check "+filepath.Dir(file), 1, want)
		})
	}
}

func TestHarnessWorkloadExercise(t *testing.T) {
	t.Parallel()
	m := newOwnedModule(t)
	exercise := m.section("Write a workload")
	m.writeFiles(exercise)
	m.applyDiff(exercise)
	m.run("go fmt ./... | grep .", 1, "")
	m.run("go vet ./maelstrom/... && go test ./maelstrom", 0, "")

	commands := regexp.MustCompile(`(?m)^go .*`).FindAllString(exercise, -1)
	if len(commands) != 3 {
		t.Fatalf("the exercise has the commands %q, want three", commands)
	}
	m.run(commands[0], 0, "")
	m.run(commands[1], 0, "VALID\nRequests: reserve_ok ")
	m.run(commands[2], 1, "INVALID: A seat must keep its owner")

	m.edit("maelstrom/seatnode/main.go", sourceEdit{`"reserve_ok"`, `"error"`})
	m.run(commands[0], 0, "")
	m.run(commands[1], 1, `no reply had the type "reserve_ok"`)
}

func TestHarnessChecksASeventhService(t *testing.T) {
	t.Parallel()
	m := newOwnedModule(t)
	guide := m.section("Check your own service")
	m.run("cp -r search orders", 0, "")
	m.write("orders/id.go", `package main

import "crypto/rand"

func newOrderID() string { return rand.Text() }
`)
	m.writeFiles(guide)
	m.run("go run ./maelstrom check orders", 1, "the table checks")
	m.applyDiff(guide)
	m.run("go fmt ./... | grep .", 1, "")
	m.run("go vet ./orders ./maelstrom", 0, "")
	m.run("go run ./maelstrom -h", 0, "check [orders|chat|pay]")

	command := regexp.MustCompile(`(?m)^go .*`).FindString(guide)
	m.run(command+" >output", 0, "")
	want := regexp.MustCompile(`^orders: No two orders get the same ID.\n\$ .*\nVALID\n(.*\n){4}$`)
	if got := m.read("output"); !want.MatchString(got) {
		t.Errorf("%s printed %q, want a match of %s", command, got, want)
	}

	m.edit("orders/id.go", sourceEdit{"rand.Text()", "rand.Text()[:1]"}) // There are only 32 such IDs.
	m.run("go run ./maelstrom check", 1, "INVALID: An ID must be unique")
}

// extraAccounts gives the ledger accounts of its own, whose IDs the harness might also use.
var extraAccounts = sourceEdit{"map[string]account{},", `map[string]account{
	"fees":    {ID: "fees", Currency: "KRW", Kind: "liability"},
	"cash":    {ID: "cash", Currency: "KRW", Kind: "asset"},
	"counter": {ID: "counter", Currency: "KRW", Kind: "liability", Posted: money{5, "KRW"}},
	"1":       {ID: "1", Currency: "USD", Kind: "asset"},
	"4000":    {ID: "4000", Currency: "KRW", Kind: "liability"},
},`}

// depositLimit rejects the deposits whose amount meets a condition.
func depositLimit(condition string) sourceEdit {
	const start = "func (c *moveMoney) decide(l *ledger, user string) *record {"
	return sourceEdit{start, start + `
		if amount := c.Amount.Amount; c.From == "cash" && (` + condition + `) {
			return reject(409, "deposit-limit", "not this amount")
		}`}
}

func TestLedgerRulesAreNeverInvalid(t *testing.T) {
	extra := buildNode(t, "pay", extraAccounts)
	some := buildNode(t, "pay", depositLimit("amount == 4 || amount > 50_000"))
	all := buildNode(t, "pay", depositLimit("amount < 1_000_000"))
	var runs sync.WaitGroup // A run mostly waits, so it need not count toward -parallel.
	defer runs.Wait()
	for i, c := range []struct {
		node, workload string
		code           int
		text           string
	}{
		{extra, "bank", 0, "VALID"},
		{extra, "g-counter", 0, "VALID"},
		{some, "g-counter", 0, ", error "},
		{all, "bank", 2, "deposit-limit: not this amount"},
		{all, "g-counter", 2, "deposit-limit: not this amount"},
	} {
		runs.Go(func() {
			t.Run(strconv.Itoa(i), func(t *testing.T) {
				harness := Process{Binary: program(t, "maelstrom"), Dir: t.TempDir()}
				args := strings.Fields("test --node-count 2 --rate 50 --time-limit 4 --recovery 1")
				got := harness.Run(t, append(args, "-w", c.workload, "--bin", c.node)...)
				output := got.Stdout + got.Stderr
				if got.Code != c.code || !strings.Contains(output, c.text) || strings.Contains(output, "INVALID") {
					t.Errorf("got %+v, want exit code %d and %q", got, c.code, c.text)
				}
			})
		})
	}
}

func TestFeeCanBeTurnedOff(t *testing.T) {
	t.Parallel()
	m := newOwnedModule(t)
	m.edit("pay/main.go", extraAccounts)
	m.edit("pay/main.go", sourceEdit{"type ledger struct {", "type ledger struct {\nfeePercent int64"})
	m.edit("pay/main.go", sourceEdit{"&ledger{", "&ledger{\nfeePercent: 10,"})
	m.edit("pay/main.go", sourceEdit{"{c.To, c.Amount}}", `{c.To, c.Amount}}
		fee := c.Amount.Amount * l.feePercent / 100
		legs[1].Amount.Amount -= fee
		legs = append(legs, leg{"fees", money{fee, "KRW"}})`})
	m.run("go run ./maelstrom check pay", 1, "turn it off in the adapter")
	m.applyDiff(m.section("Fees and limits"))
	m.run("go run ./maelstrom check pay", 0, "VALID")
}

// buildNode builds a service with its adapter and with edits, and returns the executable's path.
func buildNode(t *testing.T, service string, edits ...sourceEdit) string {
	t.Helper()
	m := newOwnedModule(t)
	for _, edit := range edits {
		m.edit(service+"/main.go", edit)
	}
	m.run("go build -tags maelstrom -o node ./"+service, 0, "")
	return filepath.Join(m.dir, "node")
}

func TestHarnessLeavesNoProcess(t *testing.T) {
	const stubborn = `trap "" INT TERM; echo $$ >>pids; exec sleep 600`
	cmd := exec.CommandContext(t.Context(), program(t, "maelstrom"),
		"test", "-w", "bank", "--bin", "/bin/sh", "--", "-c", stubborn)
	cmd.Dir = t.TempDir()
	must(t, cmd.Start())
	pids := map[string]int{}
	eventually(t, "five nodes run", func() bool {
		text, _ := os.ReadFile(filepath.Join(cmd.Dir, "pids"))
		for pid := range strings.FieldsSeq(string(text)) {
			pids[pid], _ = strconv.Atoi(pid)
		}
		return len(pids) == 5
	})
	must(t, cmd.Process.Signal(os.Interrupt))
	if err := cmd.Wait(); cmd.ProcessState.ExitCode() != 2 {
		t.Errorf("the harness ended with %v, want exit code 2", err)
	}
	awaitExits(t, pids)
}

func firstDiff(markdown string) (edit sourceEdit) {
	_, diff, _ := strings.Cut(markdown, "```diff\n")
	diff, _, _ = strings.Cut(diff, "```")
	for line := range strings.Lines(diff) {
		if line[0] != '+' {
			edit.old += line[1:]
		}
		if line[0] != '-' {
			edit.new += line[1:]
		}
	}
	return edit
}
