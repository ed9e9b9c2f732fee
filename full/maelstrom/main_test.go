//go:build system

package main

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"dongne/full/internal/serve/servetest"
	_ "dongne/full/internal/testutil/testenv" // ignores exported settings
)

// These are the exit codes that the package comment documents.
const valid, invalid, unknown, failed = 0, 1, 2, 255

// newHarness returns a process for the built program. The process runs in a new directory, and the
// test fails if it leaves temporary files.
func newHarness(t *testing.T) *servetest.Process {
	t.Helper()
	temporary := t.TempDir()
	t.Cleanup(func() {
		if left, _ := os.ReadDir(temporary); len(left) > 0 {
			t.Errorf("the program left the temporary files %v, want none", left)
		}
	})
	binary := servetest.Program(t, "dongne/full/maelstrom")
	return &servetest.Process{Binary: binary, Dir: t.TempDir(), Env: []string{"TMPDIR=" + temporary}}
}

// run runs a command line. It checks the exit code, and checks that the output contains each of the
// wanted texts.
func run(t *testing.T, p *servetest.Process, wantCode int, line string, wantTexts ...string) {
	t.Helper()
	checkResult(t, p.Run(t, strings.Fields(line)...), wantCode, wantTexts)
}

func checkResult(t *testing.T, r servetest.Result, wantCode int, wantTexts []string) {
	t.Helper()
	output := r.Stdout + r.Stderr
	if r.Code != wantCode {
		t.Fatalf("exit code %d, want %d\n%s", r.Code, wantCode, output)
	}
	for _, text := range wantTexts {
		if !strings.Contains(output, text) {
			t.Errorf("the output lacks %q:\n%s", text, output)
		}
	}
}

// maxConcurrentRuns can exceed the number of CPUs, because the runs mostly wait.
const maxConcurrentRuns = 8

// The built-in nodes pass when they run as real processes, and mutants that violate the protocol
// are caught.
func TestRunsWithRealProcesses(t *testing.T) {
	t.Parallel()
	const (
		// This seed kills n0, and later n2.
		kills  = " --nemesis kill --nemesis-interval 0.7 --nemesis-seed 7 --time-limit 2"
		pauses = " --nemesis partition,pause --nemesis-interval 0.5 --time-limit 2"
		mutant = " --time-limit 4 --rate 150 --bin SELF -- node mutant "
	)
	var running sync.WaitGroup
	defer running.Wait()
	semaphore := make(chan bool, maxConcurrentRuns)
	// In the arguments, SELF stands for the path of the harness, which also contains the built-in
	// nodes.
	for _, c := range []struct {
		args       string
		wantCode   int
		wantTexts  []string
		checkFiles func(*testing.T, *servetest.Process)
	}{
		{
			args:       "-w broadcast --nemesis partition --recovery 5",
			wantCode:   valid,
			wantTexts:  []string{"Waiting for recovery...", "stable-latencies", "start-partition: "},
			checkFiles: checkStore,
		},
		{
			args:       "-w broadcast --topology line --recovery 5 --record" + kills,
			wantCode:   valid,
			wantTexts:  []string{"× kill", "kill: n"},
			checkFiles: replayRecordings,
		},
		{
			args:       "-w g-counter --staleness 1 --record" + pauses,
			wantCode:   valid,
			wantTexts:  []string{"final reads [", " reads lacked an add"},
			checkFiles: replayRecordings,
		},
		{
			args:      "-w pn-counter" + kills + " -- --store lin-kv",
			wantCode:  valid,
			wantTexts: []string{"kill: n"},
		},
		{
			args:      "-w bank --nemesis partition,store-partition --nemesis-interval 0.3 --nemesis-seed 1",
			wantCode:  valid,
			wantTexts: []string{"store-partition", " loses re"},
		},
		{
			args:      "-w g-counter --nemesis lost-reply --nemesis-interval 0.3 --nemesis-seed 1",
			wantCode:  valid,
			wantTexts: []string{"× lost-reply", "lost 0 requests and "},
		},
		{
			args:      "-w bank" + pauses,
			wantCode:  valid,
			wantTexts: []string{"bank  ", " committed, ", "× pause"},
		},
		{
			args:     "-w broadcast --bin SELF -- node broadcast --profile balanced",
			wantCode: valid,
		},
		{
			args:      "--workload unique-ids --availability total --nemesis partition",
			wantCode:  valid,
			wantTexts: []string{"Note: the partitions dropped no message"},
		},
		{
			args:      "-w echo --test-count 2",
			wantCode:  valid,
			wantTexts: []string{"run 1 of 2", "run 2 of 2", "Everything looks good!"},
		},
		{
			args:     "-w echo --node-count 1 --log-net-send --log-net-recv",
			wantCode: valid,
			wantTexts: []string{
				`send {"id":0,"src":"c0","dest":"n0","body":{"msg_id":1,"node_id":"n0"`,
				`send {"id":1,"src":"n0","dest":"c0"`, `recv {"id":`,
			},
		},
		{
			args:      "-w echo --rate 0",
			wantCode:  unknown,
			wantTexts: []string{"VACUOUS: clients made no requests"},
		},
		{
			args:      "-w unique-ids --node-count 1 --nemesis partition",
			wantCode:  unknown,
			wantTexts: []string{"VACUOUS: --nemesis was set"},
		},
		{
			args:      "-w echo --bin SELF -- nonsense",
			wantCode:  failed,
			wantTexts: []string{"failed to start", "the process exited"},
		},
		{
			args:      "-w broadcast" + mutant + "broadcast-babbler",
			wantCode:  invalid,
			wantTexts: []string{"printed a line on stdout that is not a valid message: byte ", "\n    | "},
		},
		{
			args:      "-w broadcast" + mutant + "broadcast-quitter",
			wantCode:  invalid,
			wantTexts: []string{"exited unexpectedly: exit status"},
		},
		{
			args:      "-w broadcast --compat" + mutant + "broadcast-quitter",
			wantCode:  failed,
			wantTexts: []string{"exited unexpectedly: exit status"},
		},
		// The run tests nothing, but a protocol violation still makes it invalid.
		{
			args:      "-w unique-ids --rate 2 --bin SELF -- node mutant echo-other",
			wantCode:  invalid,
			wantTexts: []string{"\n  INVALID"},
		},
	} {
		semaphore <- true
		running.Go(func() {
			defer func() { <-semaphore }()
			t.Run(c.args, func(t *testing.T) {
				p := newHarness(t)
				args := strings.ReplaceAll(c.args, "SELF", p.Binary)
				const command = "test --time-limit 1 --rate 60 --node-count 3 --recovery 3 "
				run(t, p, c.wantCode, command+args, c.wantTexts...)
				if c.checkFiles != nil {
					c.checkFiles(t, p)
				}
			})
		})
	}
}

// A counter that trusts a single read of seq-kv is caught, and the correct designs pass.
func TestStaleFinalReads(t *testing.T) {
	t.Parallel()
	node := servetest.Program(t, "dongne/full/maelstrom/cluster/testdata/counters")
	const command = "test -w g-counter --node-count 3 --rate 20 --time-limit 2 --recovery 3 --seed 1"
	var running sync.WaitGroup
	defer running.Wait()
	for design, want := range map[string]int{
		"gossip": valid, "poll": valid, "reread": valid, "write": valid, "stale": invalid,
	} {
		running.Go(func() {
			t.Run(design, func(t *testing.T) {
				run(t, newHarness(t), want, command+" --nemesis partition --bin "+node+" -- "+design)
			})
		})
	}
}

// checkStore checks the files of a broadcast run.
func checkStore(t *testing.T, p *servetest.Process) {
	dir := p.Dir + "/store/broadcast/latest/"
	names := []string{
		"results.edn", "history.edn", "history.jsonl", "history.txt", "messages.svg", "latency-raw.svg",
		"latency-quantiles.svg", "rate.svg", "timeline.html", "index.html", "jepsen.log", "node-logs/n1.log",
	}
	for _, name := range names {
		if _, err := os.Stat(dir + name); err != nil {
			t.Error(err)
		}
	}
	var results struct {
		Valid    bool `json:"valid?"`
		Workload struct {
			Stable int `json:"stable-count"`
		}
	}
	text, _ := os.ReadFile(dir + "results.json")
	if err := json.Unmarshal(text, &results); err != nil || !results.Valid || results.Workload.Stable == 0 {
		t.Errorf("decoding results.json gave %v, %+v; want a valid run with stable values", err, results)
	}
}

// replayRecordings checks that each recorded process produces the same outputs when it is replayed.
func replayRecordings(t *testing.T, p *servetest.Process) {
	files, _ := filepath.Glob(p.Dir + "/store/latest/recordings/*.jsonl")
	if len(files) < 3 {
		t.Fatalf("recordings %q, want one of each process", files)
	}
	checkResult(t, p.Run(t, append([]string{"node", "replay"}, files...)...), valid,
		[]string{" calls with the same outputs"})
}

func TestServicesCommandRunsChatUnderFaults(t *testing.T) {
	t.Parallel()
	p, chat := newHarness(t), "services --bin "+servetest.Program(t, "dongne/full/chat")
	run(t, p, valid, chat+" --node-count 2 --time-limit 1 --nemesis partition --nemesis-interval 0.2 --seed 4",
		"Partitioned the network: n", "acknowledged", "\n  VALID (chat with the file store)\n")
	text, err := os.ReadFile(p.Dir + "/store/chat/latest/index.html")
	if !bytes.Contains(text, []byte("<title>chat: Passed</title>")) {
		t.Errorf("reading the report gave %v, %.200s; want the title \"chat: Passed\"", err, text)
	}
	// This run is too short for a kill, and may not even send a message.
	run(t, p, unknown, chat+" --node-count 1 --time-limit 0.05 --nemesis kill --nemesis-interval 100", "VACUOUS: ")
}

// After one interrupt, the partial history is checked. After a second one, the run stops
// immediately, even if a node has not replied.
func TestInterruptStopsRun(t *testing.T) {
	t.Parallel()
	// interrupt starts a run, and sends it one interrupt after each of the output lines that match
	// interruptAfter.
	interrupt := func(args string, wantCode int, wantText string, interruptAfter ...string) {
		p := newHarness(t)
		p.Args = strings.Fields("test --log-net-recv " + args)
		p.Launch(t)
		for _, line := range interruptAfter {
			p.AwaitLine(t, line)
			p.Signal(t, os.Interrupt)
		}
		checkResult(t, servetest.Result{Code: p.Wait(t), Stdout: p.Stdout(), Stderr: p.Stderr()}, wantCode,
			[]string{wantText})
	}
	interrupt("-w unique-ids --rate 100", unknown, "\n  - the run was interrupted after ", `"type":"generate_ok"`)
	// The node sends a request to a key-value store, and the reply would take two minutes.
	interrupt("-w lin-kv --node-count 1 --latency 60000", failed,
		"maelstrom: interrupted twice\n", `"key":0,`, "^Interrupted: ")
}

// The harness must not import the services' framework or the gateway, so that installing it does
// not build them.
func TestHarnessDoesNotImportServerPackages(t *testing.T) {
	t.Parallel()
	all := (&servetest.Process{Binary: "go"}).MustRun(t, "list", "-deps", ".")
	serverPackage := regexp.MustCompile(`dongne/full/internal/(gateway|serve|edge|verify).*`)
	if found := serverPackage.FindAllString(all, -1); found != nil {
		t.Errorf("the harness imports %q, want none of these packages", found)
	}
}
