package e2e

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"dongne/full/internal/serve/servetest"
	"dongne/full/maelstrom/mutant"
)

// In these tests, the full harness is the oracle for the root's small one.

const (
	valid   = 0
	invalid = 1
	unknown = 2
)

// A comparison is a command for both harnesses, and the exit code that each must have.
type comparison struct {
	name, options string
	full, small   int
}

func compareHarnesses(t *testing.T, comparisons []comparison) {
	full := servetest.Program(t, "dongne/full/maelstrom")
	small := servetest.SmallProgram(t, "maelstrom")
	env := []string{"PYTHONUNBUFFERED=", "PATH=" + pythonDir(t) + ":" + os.Getenv("PATH")}
	run := func(t *testing.T, harness, options string, want int) {
		p := servetest.Process{Binary: harness, Env: env}
		got := p.Run(t, append([]string{"test", "--store", t.TempDir()}, strings.Fields(options)...)...)
		if got.Code != want {
			t.Errorf("%s test %s: exit code %d, want %d\n%s", harness, options, got.Code, want, got.Stdout)
		}
	}
	var running sync.WaitGroup // A run mostly waits, so it need not count toward -parallel.
	defer running.Wait()
	semaphore := make(chan bool, 4)
	for _, c := range comparisons {
		running.Go(func() {
			semaphore <- true
			defer func() { <-semaphore }()
			t.Run(c.name, func(t *testing.T) {
				run(t, small, c.options, c.small)
				run(t, full, "--seed 1 --nemesis-seed 1 "+c.options, c.full)
			})
		})
	}
}

// buildGoExamples returns a directory with the root's solutions of the challenges.
func buildGoExamples(t *testing.T) string {
	dir := t.TempDir()
	runIn(t, filepath.Join(root, ".."), nil,
		"go", "build", "-tags", "maelstrom", "-o", dir, "./maelstrom/examples/...")
	return dir
}

func TestHarnessesAgreeOnExamples(t *testing.T) {
	requireProgram(t, "python3", "python3")
	requireProgram(t, "node", "nodejs")
	const (
		partition = " --nemesis partition --nemesis-interval 2"
		txn       = "-w txn-rw-register --concurrency 2n --availability total --consistency-models "
	)
	goDir := buildGoExamples(t)
	var comparisons []comparison
	for _, c := range []struct {
		options, nodes string
		want           int
	}{
		{"-w echo", "1-echo echo.py echo.js", valid},
		{"-w unique-ids --availability total" + partition, "2-unique-ids unique_ids.py unique_ids.js", valid},
		{"-w broadcast", "3b-naive-broadcast naive_broadcast.py", valid},
		{"-w broadcast" + partition, "3b-naive-broadcast naive_broadcast.py", invalid},
		{"-w broadcast" + partition, "3c-broadcast 3d-efficient-broadcast broadcast.py broadcast.js", valid},
		{"-w g-counter" + partition, "4-counter g_counter.py counter.js", valid},
		{"-w g-counter --node-count 10", "4-naive-counter", invalid},
		{"-w kafka --concurrency 2n --node-count 1", "5a-kafka", valid},
		{"-w kafka --concurrency 2n", "5a-kafka", invalid},
		{"-w kafka --concurrency 2n", "5b-shared-kafka 5c-sharded-kafka kafka.py kafka.js", valid},
		{txn + "read-uncommitted" + partition, "6-txn txn.py txn.js", valid},
		{txn + "read-committed" + partition, "6-txn txn.py txn_versions.py txn.js", valid},
	} {
		for node := range strings.FieldsSeq(c.nodes) {
			dirs := map[string]string{"": goDir, ".py": examples + "/python", ".js": examples + "/javascript"}
			options := "--node-count 3 --rate 50 --time-limit 4 --recovery 4 " + c.options +
				" --bin " + filepath.Join(dirs[filepath.Ext(node)], node)
			comparisons = append(comparisons, comparison{node, options, c.want, c.want})
		}
	}
	compareHarnesses(t, comparisons)
}

// challengeWorkloads has the options that expose the mutants of each workload.
var challengeWorkloads = map[string][]string{
	"echo":       {""},
	"unique-ids": {"--rate 300"},
	"broadcast":  {"--node-count 5"},
	"g-counter":  {"--node-count 5"},
	"kafka":      {"--rate 200"},
	"txn-rw-register": {
		"--rate 200 --concurrency 20n --consistency-models read-uncommitted",
		"--rate 200 --concurrency 20n --consistency-models read-committed",
	},
}

// verdicts has the mutants that are not INVALID in both harnesses. A transaction's mutant has its
// model after its name. The root's maelstrom/README.md lists each difference.
var verdicts = map[string]struct{ full, small int }{
	"broadcast-forgetful": {invalid, valid},
	"broadcast-impostor":  {invalid, valid},
	"echo-silent":         {invalid, unknown},
	"kafka-drops-commits": {valid, invalid}, // The full harness reports it in a note.
	"kafka-reticent":      {invalid, unknown},

	// These break only rules that Maelstrom lacks, or those of a stronger model.
	"kafka-local-commits":                    {valid, valid},
	"register-aborts-late read-uncommitted":  {valid, valid},
	"register-available read-committed":      {valid, valid},
	"register-available read-uncommitted":    {valid, valid},
	"register-blind read-committed":          {valid, valid},
	"register-blind read-uncommitted":        {valid, valid},
	"register-in-parts read-uncommitted":     {valid, valid},
	"register-islands read-committed":        {valid, valid},
	"register-islands read-uncommitted":      {valid, valid},
	"register-lost-updates read-committed":   {valid, valid},
	"register-lost-updates read-uncommitted": {valid, valid},
	"register-old-reads read-committed":      {valid, valid},
	"register-old-reads read-uncommitted":    {valid, valid},
	"register-peeks read-uncommitted":        {valid, valid},
}

func TestHarnessesAgreeOnMutants(t *testing.T) {
	node := " --bin " + servetest.Program(t, "dongne/full/maelstrom") + " -- node mutant "
	model := regexp.MustCompile(` read-\w+`)
	var comparisons []comparison
	for _, m := range mutant.All() {
		if m.Nemesis == "loss" { // Only the simulator has this fault.
			continue
		}
		for _, options := range challengeWorkloads[m.Workload] {
			c := comparison{name: m.Name + model.FindString(options), full: invalid, small: invalid}
			if want, exists := verdicts[c.name]; exists {
				c.full, c.small = want.full, want.small
			}
			c.options = "-w " + m.Workload + " --node-count 3 --concurrency 2n --rate 100 --time-limit 6 " +
				"--recovery 3 --nemesis-interval 1.5 --nemesis=" + m.Nemesis + " " + options + node + m.Name
			comparisons = append(comparisons, c)
		}
	}
	compareHarnesses(t, comparisons)
}
