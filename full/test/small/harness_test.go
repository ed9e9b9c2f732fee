//go:build system

package small

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testcheck"
)

// A sourceEdit replaces text that occurs once in a file of the root module.
type sourceEdit struct{ old, new string }

// buildNode builds a small service with its adapter and with edits, and returns the executable's path.
func buildNode(t *testing.T, service string, edits ...sourceEdit) string {
	t.Helper()
	dir := t.TempDir()
	source, err := filepath.Abs(filepath.Join(repository, service, "main.go"))
	testcheck.NoError(t, err)
	edited, overlay := filepath.Join(dir, "main.go"), filepath.Join(dir, "overlay.json")
	for name, text := range map[string]string{
		edited:  applyEdits(t, readFile(t, source), edits),
		overlay: fmt.Sprintf(`{"Replace": {%q: %q}}`, source, edited),
	} {
		testcheck.NoError(t, os.WriteFile(name, []byte(text), 0o600))
	}
	goTool := servetest.Process{Binary: "go", Dir: filepath.Dir(source)}
	goTool.MustRun(t, "build", "-trimpath", "-tags=maelstrom", "-overlay", overlay, "-o", dir+"/node")
	return filepath.Join(dir, "node")
}

func applyEdits(t *testing.T, source string, edits []sourceEdit) string {
	t.Helper()
	for _, edit := range edits {
		if count := strings.Count(source, edit.old); count != 1 {
			t.Fatalf("the source has %q %d times, want once", edit.old, count)
		}
		source = strings.Replace(source, edit.old, edit.new, 1)
	}
	return source
}

// tutorialCheck returns the options of the tutorial's command for a service, and its deliberate bug.
func tutorialCheck(t *testing.T, service string) (options string, bug []sourceEdit) {
	tutorial := strings.ReplaceAll(readFile(t, "../../maelstrom/README.md"), "\\\n", "")
	_, rest, _ := strings.Cut(tutorial, "maelstrom test --bin ../bin/"+service+"node ")
	options, _, _ = strings.Cut(rest, "\n")
	return options, firstDiff(rest)
}

// moreChecks kill chat's nodes. Pay has none, because its adapter lacks the holds of the workload bank.
var moreChecks = map[string][]string{
	"chat": {
		"-w broadcast --causal --node-count 3 --latency 20 --rate 100 --time-limit 10 " +
			"--nemesis partition,kill --nemesis-interval 2 --nemesis-seed 13",
	},
}

// firstDiff returns an edit for each hunk of a page's first diff. A line "@@" separates the hunks.
func firstDiff(markdown string) (edits []sourceEdit) {
	_, diff, _ := strings.Cut(markdown, "```diff\n")
	diff, _, _ = strings.Cut(diff, "```")
	for hunk := range strings.SplitSeq(diff, "@@\n") {
		var edit sourceEdit
		for line := range strings.Lines(hunk) {
			if line[0] != '+' {
				edit.old += line[1:]
			}
			if line[0] != '-' {
				edit.new += line[1:]
			}
		}
		edits = append(edits, edit)
	}
	return edits
}

// runHarness checks a node with a fixed seed.
func runHarness(t *testing.T, node, options string) servetest.Result {
	t.Helper()
	harness := servetest.Process{Binary: servetest.Program(t, "dongne/full/maelstrom"), Dir: t.TempDir()}
	args := []string{"test", "--bin", node, "--seed", "1"}
	return harness.Run(t, append(args, strings.Fields(options)...)...)
}

// TestHarnessChecks follows the tutorial's section "A working chat and ledger".
func TestHarnessChecks(t *testing.T) {
	for service, violation := range map[string]string{"chat": "it is missing", "pay": "is stale"} {
		t.Run(service, func(t *testing.T) {
			t.Parallel()
			first, bug := tutorialCheck(t, service)
			checks := append([]string{first}, moreChecks[service]...)
			healthy, _, _ := strings.Cut(checks[0], "--nemesis")
			correct := buildNode(t, service)
			exercise := buildNode(t, service, bug...)

			var runs sync.WaitGroup // A run mostly waits, so it need not count toward -parallel.
			defer runs.Wait()
			check := func(name, node, options string, wantCode int, wantText string) {
				t.Run(name, func(t *testing.T) {
					got := runHarness(t, node, options)
					if got.Code != wantCode || !strings.Contains(got.Stdout, wantText) {
						t.Errorf("got %+v, want exit code %d and %q", got, wantCode, wantText)
					}
				})
			}
			for i, options := range checks {
				runs.Go(func() { check(fmt.Sprint("check ", i+1), correct, options, 0, " VALID") })
				withKill := strings.Replace(options, "partition ", "partition,kill ", 1)
				if withKill != options {
					runs.Go(func() { check(fmt.Sprint("kill ", i+1), correct, withKill, 0, " VALID") })
				}
			}
			runs.Go(func() { check("exercise without faults", exercise, healthy, 0, " VALID") })
			runs.Go(func() { check("exercise with faults", exercise, checks[0], 1, violation) })
		})
	}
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
		node string
		code int
		text string
	}{
		{extra, 0, "VALID"},
		{some, 0, "VALID"},
		{all, 2, "no add was acknowledged"},
	} {
		runs.Go(func() {
			t.Run(strconv.Itoa(i), func(t *testing.T) {
				harness := servetest.Process{Binary: servetest.Program(t, "dongne/full/maelstrom"), Dir: t.TempDir()}
				args := strings.Fields("test --node-count 2 --rate 50 --time-limit 4 --recovery 1")
				got := harness.Run(t, append(args, "-w", "g-counter", "--bin", c.node)...)
				output := got.Stdout + got.Stderr
				if got.Code != c.code || !strings.Contains(output, c.text) || strings.Contains(output, "INVALID") {
					t.Errorf("got %+v, want exit code %d and %q", got, c.code, c.text)
				}
			})
		})
	}
}
