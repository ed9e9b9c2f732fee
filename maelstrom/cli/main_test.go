package cli

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"dongne/internal/serve/servetest"
	"dongne/internal/testsize"
)

// programVariable is set for whatever a test starts: there the program of the tests is the harness itself.
const programVariable = "MAELSTROM_TEST_PROGRAM"

func TestMain(m *testing.M) {
	if os.Getenv(programVariable) != "" {
		ctx, _ := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
		os.Exit(Run(ctx, os.Args[1:], os.Stdin, os.Stdout, os.Stderr, os.Getenv))
	}
	os.Setenv(programVariable, "yes")
	os.Exit(m.Run())
}

// harness is the program.
type harness struct{ path string }

func program(t *testing.T) harness {
	t.Helper()
	tests, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	h := harness{filepath.Join(t.TempDir(), "maelstrom")}
	if err := os.Symlink(tests, h.path); err != nil {
		t.Fatal(err)
	}
	return h
}

// outcome is what came of a command.
type outcome struct {
	code          int
	output, store string
	err           error // why it did not run
}

// run carries out a command in a new folder, with a new one for temporary files, which must be empty in the end.
func (h harness) run(dir string, args ...string) outcome {
	temporary := filepath.Join(dir, "tmp")
	if err := os.Mkdir(temporary, 0o755); err != nil {
		return outcome{err: err}
	}
	cmd := exec.Command(h.path, args...)
	cmd.Dir, cmd.Env = dir, append(os.Environ(), "TMPDIR="+temporary)
	out, err := cmd.CombinedOutput()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.ExitCode() >= 0 {
		err = nil
	}
	if left, _ := os.ReadDir(temporary); len(left) > 0 && err == nil {
		err = fmt.Errorf("it leaves %v", left)
	}
	return outcome{cmd.ProcessState.ExitCode(), string(out), filepath.Join(dir, "store"), err}
}

// want runs a command, expects an exit code, and looks for words in what it prints. It returns the store.
func (h harness) want(t *testing.T, code int, words []string, args ...string) string {
	t.Helper()
	o := h.run(t.TempDir(), args...)
	o.want(t, code, words, args)
	return o.store
}

func (o outcome) want(t *testing.T, code int, words, args []string) {
	t.Helper()
	if o.err != nil || o.code != code {
		t.Fatalf("%v: %v, exit code %d, want %d\n%s", args, o.err, o.code, code, o.output)
	}
	for _, word := range words {
		if !strings.Contains(o.output, word) {
			t.Errorf("%v: no %q in\n%s", args, word, o.output)
		}
	}
}

// said is want without a process, for commands that start none.
func said(t *testing.T, code int, words []string, args ...string) {
	t.Helper()
	got, stdout, stderr := inProcess(t, args...)
	outcome{code: got, output: stdout + stderr}.want(t, code, words, args)
}

const atOnce = 8 // runs: they wait most of the time

// The built-in nodes as real processes are right, and mutants of them are not.
func TestRuns(t *testing.T) {
	t.Parallel()
	h := program(t)
	short := []string{"test", "--time-limit", "1", "--rate", "60", "--node-count", "3", "--recovery", "3"}
	mutant := func(name string) []string { // some show only after many operations, for which a busy machine needs more than a second
		return []string{"--time-limit", "4", "--bin", h.path, "--", "node", "mutant", name}
	}
	cases := []struct {
		name  string
		code  int
		words []string
		args  []string
	}{
		{"broadcast", exitValid, []string{"VALID", "Waiting for recovery...", "stable-latencies", "start-partition: "},
			[]string{"-w", "broadcast", "--nemesis", "partition", "--recovery", "5"}},
		{"forgetful", exitInvalid, []string{"lacks 7 (acknowledged by"}, append([]string{"-w", "broadcast"}, mutant("broadcast-forgetful")...)},
		{"no node", exitFailed, []string{"does not start", "the process ended"}, []string{"-w", "echo", "--bin", h.path, "--", "nonsense"}},

		{"echo", exitValid, []string{"VALID", "Everything looks good!"}, []string{"-w", "echo"}},
		{"unique-ids", exitValid, []string{"VALID", "Note: the partitions dropped no message"}, []string{"--workload", "unique-ids", "--availability", "total", "--nemesis", "partition"}},
		{"topology and kills", exitValid, []string{"VALID", "× kill", "kill: n"},
			[]string{"-w", "broadcast", "--topology", "line", "--nemesis", "kill", "--nemesis-interval", "0.7", "--nemesis-seed", "7", // n0, later n2
				"--time-limit", "2", "--recovery", "5"}},
		{"with --bin", exitValid, []string{"VALID"}, []string{"-w", "broadcast", "--bin", h.path, "--", "node", "broadcast", "--profile", "balanced"}},
		{"g-counter", exitValid, []string{"VALID", "start-partition: ", "final reads [", " reads stale"},
			[]string{"-w", "g-counter", "--nemesis", "partition,pause", "--nemesis-interval", "0.5", "--time-limit", "2", "--staleness", "1"}},
		{"pn-counter", exitValid, []string{"VALID", "kill: n"}, []string{"-w", "pn-counter", "--nemesis", "kill", "--nemesis-interval", "0.7",
			"--nemesis-seed", "7", "--time-limit", "2", "--", "--store", "lin-kv"}},
		{"fresh", exitValid, []string{"VALID"}, []string{"-w", "g-counter", "--staleness", "0", "--", "--staleness", "0s"}},
		{"bank", exitValid, []string{"VALID", "bank  ", " ends of holds done, ", "start-partition: ", "× pause"}, []string{"-w", "bank", "--nemesis", "partition,pause",
			"--nemesis-interval", "0.5", "--time-limit", "2"}},
		{"bank, killed", exitValid, []string{"VALID", "kill: n"}, []string{"-w", "bank", "--nemesis", "kill", "--nemesis-interval", "0.7",
			"--nemesis-seed", "7", "--time-limit", "2", "--", "--store", "lin-kv"}},
		{"two runs", exitValid, []string{"run 1 of 2", "run 2 of 2"}, []string{"-w", "echo", "--test-count", "2"}},
		{"log", exitValid, []string{`send {"id":0,"src":"c0","dest":"n0","body":{"msg_id":1,"node_id":"n0"`, `send {"id":1,"src":"n0","dest":"c0"`, `recv {"id":`},
			[]string{"-w", "echo", "--node-count", "1", "--log-net-send", "--log-net-recv"}},
		{"nothing done", exitUnknown, []string{"VACUOUS: there was no operation at all"}, []string{"-w", "echo", "--rate", "0"}},
		{"nothing cut", exitUnknown, []string{"VACUOUS: faults were wanted"}, []string{"-w", "unique-ids", "--node-count", "1", "--nemesis", "partition"}},

		{"duplicates", exitInvalid, []string{"INVALID", " copies of ", "Upstream's checkers would say true, ours say false"},
			append([]string{"-w", "broadcast"}, mutant("broadcast-twice")...)},
		{"duplicates, compat", exitValid, []string{"VALID", "Upstream's checkers would say true, ours say false"},
			append([]string{"-w", "broadcast", "--compat"}, mutant("broadcast-twice")...)},
		{"island", exitInvalid, []string{"final read at"}, append([]string{"-w", "broadcast"}, mutant("broadcast-island")...)},
		{"read, then write", exitInvalid, []string{"final read at", "and the sum of what was acknowledged is"},
			append([]string{"-w", "g-counter", "--rate", "200", "--concurrency", "4n"}, mutant("counter-read-then-write")...)},
		{"only up", exitInvalid, []string{"final read at"}, append([]string{"-w", "pn-counter"}, mutant("counter-only-up")...)},
		{"going back", exitInvalid, []string{"the counter went back from"}, append([]string{"-w", "g-counter", "--rate", "100"}, mutant("counter-back")...)},
		{"no keys", exitInvalid, []string{"INVALID\n  - "}, append([]string{"-w", "bank", "--rate", "300", "--concurrency", "3n"}, mutant("bank-keyless")...)},
		{"old reads", exitInvalid, []string{"no order of all operations explains what n"},
			append([]string{"-w", "bank", "--rate", "300", "--concurrency", "3n"}, mutant("bank-old-reads")...)},
		{"clock", exitInvalid, []string{" was given out "}, append([]string{"-w", "unique-ids", "--rate", "3000", "--concurrency", "8n"}, mutant("ids-clock")...)},
		{"chatty", exitInvalid, []string{`echo_ok has a member "debug" that the protocol does not know`}, append([]string{"-w", "echo"}, mutant("echo-chatty")...)},
		{"babbler", exitInvalid, []string{"printed a line on stdout that is no message: byte ", "\n    | "}, append([]string{"-w", "broadcast"}, mutant("broadcast-babbler")...)},
		{"quitter", exitInvalid, []string{"ended by itself: exit status"}, append([]string{"-w", "broadcast", "--rate", "150"}, mutant("broadcast-quitter")...)},
		{"quitter, compat", exitFailed, []string{"ended by itself: exit status"}, append([]string{"-w", "broadcast", "--rate", "150", "--compat"}, mutant("broadcast-quitter")...)},
		{"never ok", exitInvalid, []string{"\n  INVALID"}, // though it tested nothing
			[]string{"-w", "unique-ids", "--rate", "2", "--bin", h.path, "--", "node", "mutant", "echo-other"}},
	}
	cases = cases[:testsize.Fewer(len(cases))] // package simulate finds every mutant in each test run
	outcomes := make([]outcome, len(cases))
	var running sync.WaitGroup
	turn := make(chan bool, atOnce)
	for i, c := range cases {
		dir := t.TempDir()
		running.Go(func() {
			turn <- true
			outcomes[i] = h.run(dir, append(short[:len(short):len(short)], c.args...)...)
			<-turn
		})
	}
	running.Wait()
	for i, c := range cases {
		t.Run(c.name, func(t *testing.T) { outcomes[i].want(t, c.code, c.words, c.args) })
	}
}

func TestArguments(t *testing.T) {
	t.Parallel()
	for args, want := range map[string]string{
		"":                                      "usage: maelstrom COMMAND",
		"tset":                                  `there is no command "tset": do you mean test?`,
		"test -w chess":                         `--workload "chess": there are bank, broadcast, `,
		"test --concurrency 3n":                 "--concurrency: lin-kv has two clients for each node and key: 5 nodes want 10 clients",
		"test -w echo --rate x":                 `--rate "x": a number is wanted`,
		"test -w echo --rate -1":                "--rate -1: not negative",
		"test -w echo argument --rate -1":       "--rate -1: not negative",
		"test -w echo --rate NaN":               "--rate NaN: not negative",
		"test -w echo --speed 1":                "there is no option --speed",
		"test -w echo --node-count 0":           "--node-count 0: at least 1",
		"test -w echo --nodes a,a":              `"a" stands twice`,
		"test -w echo --nodes a,,b":             "a node's name is empty",
		"test -w echo --nodes c1":               `"c1" begins with c, as clients do`,
		"test -w echo --nodes-file nowhere":     "--nodes-file",
		"test -w echo --concurrency 0n":         `--concurrency "0n"`,
		"test -w echo --concurrency n":          `--concurrency "n"`,
		"test -w echo --time-limit 0":           "--time-limit 0s: at least 1 second",
		"test -w echo --test-count 0":           "--test-count 0: at least 1",
		"test -w echo --latency -5":             "--latency -5ms: not negative",
		"test -w echo --latency-dist normal":    `--latency-dist "normal": there are constant, uniform, exponential`,
		"test -w echo --nemesis partition,loss": `--nemesis "loss": there are partition, kill, pause`,
		"test -w echo --nemesis-interval 0":     "--nemesis-interval 0s: above 0",
		"test -w echo --topology ring":          `--topology "ring": there are line, grid, `,
		"test -w echo --availability all":       `--availability "all": total, or a number from 0 to 1`,
		"test -w echo --recovery -1":            "--recovery -1",
		"test -w g-counter --staleness -1":      "--staleness -1s: not negative",
		"sim -w pn-counter --staleness soon":    `--staleness "soon": a number of seconds, or one with its unit`,
		"test -w echo --bin nowhere":            "--bin: ",
		"sim -w broadcast --seeds 5-1":          `--seeds "5-1"`,
		"sim -w broadcast --nemesis fire":       `--nemesis "fire": there are partition, one-way`,
		"sim -w broadcast --mutant ids-clock":   `--mutant "ids-clock": none of the workload broadcast`,
		"node chess":                            `no node program "chess"`,
		"node mutant chess":                     `no node program "chess"`,
		"serve --port x":                        `--port "x": a whole number is wanted`,
		"services -w mail":                      `workload "mail": there are chat, market, pay`,
		"services --nemesis flood":              `nemesis "flood"`,
		"services --time-limit 0":               "--time-limit 0s: above 0",
		"services --bin nowhere":                "--bin: ",
	} {
		said(t, exitArguments, []string{want}, strings.Fields(args)...)
	}
	said(t, exitValid, []string{"-nemesis-interval SECONDS"}, "test", "-h")
	said(t, exitValid, []string{"usage: maelstrom COMMAND"}, "help")
	said(t, exitValid, []string{"broadcast-quitter"}, "node")
	program(t).want(t, exitValid, []string{"--no-ssh has no effect here"}, "test", "-w", "echo", "--no-ssh", "--time-limit", "1")
}

func TestSim(t *testing.T) {
	t.Parallel()
	h := program(t)
	h.want(t, exitValid, []string{"20 seeds: ", "0 invalid", "seeds a minute"}, "sim", "-w", "broadcast", "--seeds", "1-20", "--nemesis", "partition,kill,loss")
	store := h.want(t, exitInvalid, []string{"INVALID", "copies of", "replay: " + h.path + " sim -w broadcast --mutant broadcast-twice", "--seed 3"},
		"sim", "-w", "broadcast", "--seeds", "3-4", "--mutant", "broadcast-twice")
	h.want(t, exitValid, []string{"20 seeds: ", "0 invalid"}, "sim", "-w", "g-counter", "--seeds", "1-20", "--nemesis", "partition,kill,loss,stall,lost-reply",
		"--staleness", "1")
	h.want(t, exitInvalid, []string{"INVALID", "--mutant counter-retries", "--staleness 2"},
		"sim", "-w", "g-counter", "--seeds", "1-40", "--mutant", "counter-retries", "--nemesis", "lost-reply", "--staleness", "2")
	if runs, err := filepath.Glob(filepath.Join(store, "broadcast", "2*", "index.html")); len(runs) != 2 {
		t.Errorf("reports of failed seeds: %v, %v", runs, err)
	}
	var histories [2][]byte
	for i := range histories {
		store := h.want(t, exitValid, []string{"VALID", "simulated", "trace "}, "sim", "-w", "broadcast", "--seed", "9", "--nemesis", "partition,kill")
		var err error
		if histories[i], err = os.ReadFile(filepath.Join(store, "latest", "history.edn")); err != nil {
			t.Fatal(err)
		}
	}
	if len(histories[0]) == 0 || !bytes.Equal(histories[0], histories[1]) {
		t.Error("two runs of a seed have different histories")
	}
}

// Our chat, as processes of its own. Package services cuts their links and kills them.
func TestServices(t *testing.T) {
	t.Parallel()
	h := program(t)
	chat := servetest.Program(t, "dongne/chat")
	store := h.want(t, exitValid, []string{"VALID", "start-partition: n", "acknowledged"},
		"services", "--bin", chat, "--node-count", "2", "--time-limit", "1", "--nemesis", "partition", "--nemesis-interval", "0.2", "--seed", "4")
	if text, err := os.ReadFile(filepath.Join(store, "chat", "latest", "index.html")); err != nil || !bytes.Contains(text, []byte("<title>chat: Passed</title>")) {
		t.Errorf("its report: %v, %.200s", err, text)
	}
	h.want(t, exitUnknown, []string{"VACUOUS: "}, // no kill, or not even a message
		"services", "--bin", chat, "--node-count", "1", "--time-limit", "0.05", "--nemesis", "kill", "--nemesis-interval", "100")
}

// A run leaves its files, and they say what the console said.
func TestStore(t *testing.T) {
	t.Parallel()
	h := program(t)
	store := h.want(t, exitValid, nil, "test", "-w", "broadcast", "--time-limit", "1", "--rate", "50", "--recovery", "5", "--nemesis", "partition")
	for _, name := range []string{"results.edn", "results.json", "history.edn", "history.jsonl", "history.txt", "messages.svg", "latency-raw.svg", "latency-quantiles.svg",
		"rate.svg", "timeline.html", "index.html", "jepsen.log", "node-logs/n1.log"} {
		if _, err := os.Stat(filepath.Join(store, "broadcast", "latest", name)); err != nil {
			t.Error(err)
		}
	}
	text, err := os.ReadFile(filepath.Join(store, "latest", "results.json"))
	if err != nil {
		t.Fatal(err)
	}
	var results struct {
		Valid bool `json:"valid?"`
		Stats struct {
			Count int `json:"count"`
		} `json:"stats"`
		Workload struct {
			Valid  bool `json:"valid?"`
			Stable int  `json:"stable-count"`
		} `json:"workload"`
	}
	if err := json.Unmarshal(text, &results); err != nil || !results.Valid || !results.Workload.Valid || results.Stats.Count == 0 || results.Workload.Stable == 0 {
		t.Errorf("results.json: %v, %+v", err, results)
	}
}

func TestServe(t *testing.T) {
	t.Parallel()
	h := program(t)
	store := h.want(t, exitValid, nil, "test", "-w", "echo", "--time-limit", "1")
	cmd := exec.CommandContext(t.Context(), h.path, "serve", "--port", "0", "--store", store)
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	line, err := bufio.NewReader(stdout).ReadString('\n')
	if err != nil {
		t.Fatal(err)
	}
	_, address, _ := strings.Cut(line, "http://")
	address, _, _ = strings.Cut(address, " ")
	for path, want := range map[string]string{"/": "echo", "/latest/": "<title>echo: Passed</title>", "/latest/history.edn": ":f :echo"} {
		response, err := http.Get("http://" + address + path)
		if err != nil {
			t.Fatal(err)
		}
		body, err := io.ReadAll(response.Body)
		response.Body.Close()
		if err != nil || response.StatusCode != http.StatusOK || !strings.Contains(string(body), want) {
			t.Errorf("%s: %s, %v, no %q in %.300s", path, response.Status, err, want, body)
		}
	}
	if err := cmd.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	if err := cmd.Wait(); err != nil {
		t.Errorf("asked to end, serve ends with %v", err)
	}
}

// An interrupted run is judged by what it has. Interrupted again it ends at once, though a node does not answer.
func TestInterrupt(t *testing.T) {
	t.Parallel()
	h := program(t)
	for _, c := range []struct {
		until string // a line has this
		again bool   // it is interrupted once more
		code  int
		words []string
		args  []string
	}{
		{`"type":"generate_ok"`, false, exitUnknown, []string{"\n  - the run was interrupted after ", "Report: "},
			[]string{"-w", "unique-ids", "--rate", "100"}},
		{`"key":0,`, true, exitFailed, []string{"\nmaelstrom: interrupted twice\n"}, // the node asks a store, which answers in two minutes
			[]string{"-w", "lin-kv", "--concurrency", "2n", "--node-count", "1", "--latency", "60000"}},
	} {
		args := append([]string{"test", "--log-net-recv", "--store", t.TempDir()}, c.args...)
		cmd := exec.CommandContext(t.Context(), h.path, args...)
		out, err := cmd.StdoutPipe()
		if err != nil {
			t.Fatal(err)
		}
		cmd.Stderr = cmd.Stdout
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		var printed strings.Builder
		interrupted := false
		for lines := bufio.NewScanner(out); lines.Scan(); {
			fmt.Fprintln(&printed, lines.Text())
			first := !interrupted && strings.Contains(lines.Text(), c.until)
			if interrupted = interrupted || first; first || c.again && strings.HasPrefix(lines.Text(), "Interrupted: ") {
				if err := cmd.Process.Signal(os.Interrupt); err != nil {
					t.Fatal(err)
				}
			}
		}
		cmd.Wait()
		outcome{code: cmd.ProcessState.ExitCode(), output: printed.String()}.want(t, c.code, c.words, args)
	}
}
