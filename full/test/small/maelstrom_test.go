//go:build system

package starters

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/internal/testutil/testwait"
)

const smallHarness = "dongne/starters/minimaelstrom"

// The first four counters are correct in different ways, so the stale final read must not hurt them.
func TestSmallHarnessOnOtherNodes(t *testing.T) {
	counter := "-w g-counter --bin " + servetest.Program(t, "dongne/maelstrom/cluster/testdata/counters")
	builtIn := " --bin " + servetest.Program(t, "dongne/maelstrom") + " -- node "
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
				harness := servetest.Process{Binary: servetest.Program(t, smallHarness), Dir: t.TempDir()}
				if got := harness.Run(t, args...); got.Code != want {
					t.Errorf("got %+v, want exit code %d", got, want)
				}
			})
		})
	}
}

func TestFullHarnessRunsTheSmallOnesCommands(t *testing.T) {
	t.Parallel()
	small := servetest.Process{Binary: servetest.Program(t, smallHarness), Dir: "../.."}
	full := servetest.Process{Binary: servetest.Program(t, "dongne/maelstrom"), Dir: small.Dir}
	commands := regexp.MustCompile(`test --bin .*`).FindAllString(small.MustRun(t, "check"), -1)
	if len(commands) != 3 {
		t.Fatalf("check printed the commands %q, want three", commands)
	}
	for _, command := range commands {
		got := full.Run(t, append(strings.Fields(command), "--store", t.TempDir())...)
		if got.Code != 0 {
			t.Errorf("%s: got %+v, want VALID", command, got)
		}
	}
}

func TestSmallHarnessLeavesNoProcess(t *testing.T) {
	const stubborn = `trap "" INT TERM; echo $$ >>pids; exec sleep 600`
	cmd := exec.CommandContext(t.Context(), servetest.Program(t, smallHarness),
		"test", "-w", "bank", "--bin", "/bin/sh", "--", "-c", stubborn)
	cmd.Dir = t.TempDir()
	testcheck.NoError(t, cmd.Start())
	pids := map[string]int{}
	testwait.Eventually(t, "five nodes run", func() bool {
		text, _ := os.ReadFile(filepath.Join(cmd.Dir, "pids"))
		for pid := range strings.FieldsSeq(string(text)) {
			pids[pid], _ = strconv.Atoi(pid)
		}
		return len(pids) == 5
	})
	testcheck.NoError(t, cmd.Process.Signal(os.Interrupt))
	if err := cmd.Wait(); cmd.ProcessState.ExitCode() != 2 {
		t.Errorf("the harness ended with %v, want exit code 2", err)
	}
	awaitExits(t, pids)
}

// A freeze or a slow disk can make the stream miss its write deadline. Here it always does.
func TestChatNodeSurvivesAMissedDeadline(t *testing.T) {
	node := buildNode(t, "chat", sourceEdit{"Add(2 * heartbeat)", "Add(-heartbeat)"})
	harness := servetest.Process{Binary: servetest.Program(t, smallHarness), Dir: t.TempDir()}
	harness.MustRun(t, "test", "-w", "broadcast", "--bin", node, "--rate", "100", "--time-limit", "1")
}
