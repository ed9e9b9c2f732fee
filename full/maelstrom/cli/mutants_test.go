//go:build system

package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"dongne/full/internal/serve/servetest"
	"dongne/full/maelstrom/check"
)

// The mutants command reports the mutants that the checkers catch, the seeds in which they miss a
// mutant, and false alarms about a correct program.
func TestMutantsReportsFindsMissesAndFalseAlarms(t *testing.T) {
	runCommand(t, exitValid, "mutants echo-other ids-nameless --seeds 1-3",
		"the correct node passes 3 of 3 seeds", "echo-other", "ids-nameless", "found in   3 of 3")
	runCommand(t, exitInvalid, "mutants echo --rate 0.01 --seeds 1-9",
		"echo-silent", "found in   0 of 9", "missed in seeds 1, 2, 3, 4, 5, …")
	runCommand(t, exitInvalid, "mutants ids-restart --seeds 1-2 --availability total",
		"the correct node passes 0 of 2 seeds", "FALSE ALARM: seed 1: availability is too low")
}

// Mutants that need rare timing must be caught in every default seed, so that "maelstrom mutants"
// without arguments stays well below maxMissRate. If DONGNE_SEEDS is set, the test also runs the
// command without arguments.
func TestMutantsAreFoundInDefaultSeeds(t *testing.T) {
	text := runCommand(t, exitValid, "mutants counter-stale counter-retries bank-spends-holds")
	if strings.Contains(text, "missed") {
		t.Errorf("a mutant was missed:\n%s", text)
	}
	if os.Getenv("DONGNE_SEEDS") != "" {
		runCommand(t, exitValid, "mutants")
	}
}

// The conclusion says what each mutant does wrong, and often why.
func TestConclusionExplainsEachMutant(t *testing.T) {
	for name, want := range map[string][]string{
		"broadcast-once": {"  Why: ", "but a partition dropped the message",
			"       To do: Resend each value"},
		"broadcast-island":    {"final read at", "never sent each other any messages"},
		"broadcast-hasty":     {" was killed at ", "MAELSTROM_NODE_DIR"},
		"broadcast-forgetful": {"missing 7 (acknowledged by", "but not in the next read"},
		"broadcast-twice":     {"returned a duplicate", "Upstream Maelstrom's verdict would be valid"},
		"counter-stale":       {"seq-kv allows such stale reads", "Write a new, unique value"},
		"counter-read-then-write": {"but the acknowledged adds sum to", "Adds were overwritten",
			"compare-and-swap"},
		"counter-back":   {"the grow-only counter decreased"},
		"bank-old-reads": {"the operations are not strictly serializable"},
		"ids-nameless":   {"an ID is not unique"},
		"echo-chatty":    {`echo_ok has an unexpected field "debug"`},
	} {
		runWithStore(t, exitInvalid, "sim --seed 1 --mutant "+name, want...)
	}
	runWithStore(t, exitValid, "sim --mutant broadcast-twice --compat", "Without --compat it would be invalid")
}

// The command sim --shrink finds a failing run of a mutant and reduces it. The reduced run fails
// again when its schedule is replayed, and so does the generated Go test.
func TestShrunkRunFailsAsScheduleAndGoTest(t *testing.T) {
	store := runWithStore(t, exitInvalid, "sim --seeds 1-4 --mutant broadcast-four-tries --shrink",
		"Smallest failing run", " partition: ", "request to ", "final read", " --mutant broadcast-four-tries ")
	smallest := filepath.Join(store, "latest", smallestDir)
	runWithStore(t, exitInvalid, "sim --schedule "+smallest+"/schedule.json", "final read", " it is missing ")

	result := (&servetest.Process{Binary: "go"}).Run(t, "test", "-vet=off", "-ldflags=-s -w",
		smallest+"/found_test.go")
	if !strings.Contains(result.Stdout, "--- FAIL: TestFound") ||
		!strings.Contains(result.Stdout, " it is missing ") {
		t.Errorf("the generated test returned %+v, want TestFound to fail with a missing value", result)
	}
}

// A note about a broken rule counts as catching a mutant, so the same note about a correct node is
// a false alarm.
func TestFalseAlarmIncludesNotes(t *testing.T) {
	if got := falseAlarm(check.Results{Strict: check.True}); got != "" {
		t.Errorf("a valid run has the false alarm %q", got)
	}
	noted := check.Results{Strict: check.True, Broken: []string{"not-replicated"}}
	if got := falseAlarm(noted); !strings.Contains(got, "not-replicated") {
		t.Errorf("the false alarm is %q, want it to name the rule", got)
	}
}
