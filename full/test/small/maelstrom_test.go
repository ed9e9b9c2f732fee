//go:build system

package small

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testcheck"
)

// The first four counters are correct in different ways, so the stale final read must not hurt them.
func TestSmallHarnessOnOtherNodes(t *testing.T) {
	counter := "-w g-counter --bin " + servetest.Program(t, "dongne/full/maelstrom/cluster/testdata/counters")
	builtIn := " --bin " + servetest.Program(t, "dongne/full/maelstrom") + " -- node "
	var runs sync.WaitGroup // A run mostly waits, so it need not count toward -parallel.
	defer runs.Wait()
	for options, want := range map[string]int{
		counter + " -- gossip": 0,
		counter + " -- poll":   0,
		counter + " -- reread": 0,
		counter + " -- write":  0,
		counter + " -- stale":  1,

		"-w g-counter" + builtIn + "mutant counter-stale":  1,
		"-w broadcast --causal" + builtIn + "broadcast":    0,
		"-w broadcast" + builtIn + "mutant broadcast-once": 1,
		"-w bank" + builtIn + "bank":                       0,
		"-w bank" + builtIn + "mutant bank-keyless":        1,
	} {
		args := strings.Fields("test --node-count 3 --rate 30 --time-limit 4 --nemesis partition " + options)
		runs.Go(func() {
			t.Run(args[len(args)-1], func(t *testing.T) {
				harness := servetest.Process{Binary: servetest.SmallProgram(t, "maelstrom"), Dir: t.TempDir()}
				if got := harness.Run(t, args...); got.Code != want {
					t.Errorf("got %+v, want exit code %d", got, want)
				}
			})
		})
	}
}

func TestFullHarnessRunsTheSmallOnesCommands(t *testing.T) {
	t.Parallel()
	small := servetest.Process{Binary: servetest.SmallProgram(t, "maelstrom"), Dir: repository}
	full := servetest.Process{Binary: servetest.Program(t, "dongne/full/maelstrom"), Dir: small.Dir}
	commands := regexp.MustCompile(`test --bin .*`).FindAllString(small.MustRun(t, "check"), -1)
	if len(commands) != 3 {
		t.Fatalf("check printed the commands %q, want three", commands)
	}
	for _, command := range commands {
		if strings.Contains(command, "-w bank") { // Only this harness's bank sends holds.
			continue
		}
		got := full.Run(t, append(strings.Fields(command), "--store", t.TempDir())...)
		if got.Code != 0 {
			t.Errorf("%s: got %+v, want VALID", command, got)
		}
	}
}

// The tests in testdata/targets need this module's maelstromtest, and the root's solution of 3d. An
// overlay puts that solution into their package.
func TestBroadcastExampleMeetsItsTargets(t *testing.T) {
	t.Parallel()
	here, err := os.Getwd()
	testcheck.NoError(t, err)
	solution := filepath.Join(here, repository, "maelstrom/examples/3d-efficient-broadcast/main.go")
	overlay := filepath.Join(t.TempDir(), "overlay.json")
	text := fmt.Sprintf(`{"Replace": {"testdata/targets/main.go": %q}}`, solution)
	testcheck.NoError(t, os.WriteFile(overlay, []byte(text), 0o600))
	goTool := servetest.Process{Binary: "go", Dir: here}
	goTool.MustRun(t, "test", "-tags=maelstrom", "-vet=off", "-overlay", overlay, "./testdata/targets")
}
