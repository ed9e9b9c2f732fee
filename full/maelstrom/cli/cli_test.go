package cli

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"dongne/full/internal/serve/servetest"
	_ "dongne/full/internal/testutil/testenv" // ignores exported settings
)

// runCommand runs a command line in this process, and returns its output. It stops the test unless
// the command exits with wantCode, and checks that the output contains each of wantTexts.
func runCommand(t *testing.T, wantCode int, line string, wantTexts ...string) string {
	t.Helper()
	var out strings.Builder
	got := Run(t.Context(), strings.Fields(line), strings.NewReader(""), &out, &out,
		func(string) string { return "" })
	if got != wantCode {
		t.Fatalf("%s: exit code %d, want %d\n%s", line, got, wantCode, &out)
	}
	for _, want := range wantTexts {
		if !strings.Contains(out.String(), want) {
			t.Errorf("%s: the output does not contain %q:\n%s", line, want, &out)
		}
	}
	return out.String()
}

// runWithStore is like runCommand, but adds --store with a new directory, and returns that
// directory.
func runWithStore(t *testing.T, wantCode int, line string, wantTexts ...string) string {
	t.Helper()
	store := t.TempDir()
	runCommand(t, wantCode, line+" --store "+store, wantTexts...)
	return store
}

// readRunFiles returns the contents of all files in a run's directory, by path.
func readRunFiles(t *testing.T, dir string) map[string]string {
	t.Helper()
	all, root := map[string]string{}, os.DirFS(dir)
	err := fs.WalkDir(root, ".", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		text, err := fs.ReadFile(root, path)
		all[path] = string(text)
		return err
	})
	if err != nil || all["history.edn"] == "" {
		t.Fatalf("%s has %d files and no history: %v", dir, len(all), err)
	}
	return all
}

func TestInvalidArgumentsAreExplained(t *testing.T) {
	for args, want := range map[string]string{
		"":                                      "usage: maelstrom COMMAND",
		"tset":                                  `unknown command "tset": did you mean test?`,
		"test -w chess":                         `--workload "chess": must be one of bank, broadcast, `,
		"test --concurrency 3n":                 "--concurrency: lin-kv needs two clients per node for each key",
		"test -w echo --rate x":                 `--rate "x": must be a number`,
		"test -w echo --rate -1":                "--rate -1: must not be negative",
		"test -w echo argument --rate -1":       "--rate -1: must not be negative",
		"test -w echo --rate NaN":               "--rate NaN: must not be negative",
		"test -w echo --speed 1":                "unknown option --speed",
		"test -w echo --node-count 0":           "--node-count 0: must be at least 1",
		"test -w echo --nodes a,a":              `"a" is listed twice`,
		"test -w echo --nodes a,,b":             "a node's name is empty",
		"test -w echo --nodes c1":               `"c1" starts with c, which is reserved for clients`,
		"test -w echo --nodes-file nowhere":     "--nodes-file",
		"test -w echo --concurrency 0n":         `--concurrency "0n"`,
		"test -w echo --concurrency n":          `--concurrency "n"`,
		"test -w echo --time-limit 0":           "--time-limit 0s: must be at least 1 second",
		"test -w echo --test-count 0":           "--test-count 0: must be at least 1",
		"test -w echo --latency -5":             "--latency -5ms: must not be negative",
		"test -w echo --latency-dist normal":    `--latency-dist "normal": must be one of constant, uniform, exponential`,
		"test -w echo --nemesis partition,loss": `--nemesis "loss": must be one of partition, kill, pause`,
		"test -w echo --nemesis-interval 0":     "--nemesis-interval 0s: must be greater than 0",
		"test -w echo --topology ring":          `--topology "ring": must be one of line, grid, `,
		"test -w echo --availability all":       `--availability "all": must be total or a number from 0 to 1`,
		"test -w echo --recovery -1":            "--recovery -1",
		"test -w g-counter --staleness -1":      "--staleness -1s: must not be negative",
		"sim -w pn-counter --staleness soon":    `--staleness "soon": must be a number of seconds, or a duration`,
		"test -w echo --causal":                 "--causal needs the workload broadcast, not echo",
		"test -w echo --bin nowhere":            "--bin: ",
		"sim -w broadcast --seeds 5-1":          `--seeds "5-1"`,
		"sim -w broadcast --nemesis fire":       `--nemesis "fire": must be one of partition, one-way`,
		"sim -w broadcast --mutant ids-clock":   `--mutant "ids-clock" is not a mutant of the workload broadcast`,
		"mutants nobody":                        `unknown mutant or workload "nobody"`,
		"mutants echo --jobs 0":                 "--jobs 0",
		"node chess":                            `unknown node program "chess"`,
		"node mutant chess":                     `unknown node program "chess"`,
		"serve --port x":                        `--port "x": must be an integer`,
		"services -w mail":                      `workload "mail"; available: chat, market, pay`,
		"services --nemesis flood":              `nemesis "flood"`,
		"services --time-limit 0":               "--time-limit must be greater than 0, not 0s",
		"services -w market --bin nowhere":      "auth, chat, geo, market, pay and search",
		"services --bin nowhere":                "--bin: ",
	} {
		runCommand(t, exitArguments, args, want)
	}
	runCommand(t, exitValid, "test -h", "-nemesis-interval SECONDS")
	runCommand(t, exitValid, "mutants -h", "usage: maelstrom mutants")
	runCommand(t, exitValid, "help", "usage: maelstrom COMMAND")
	runCommand(t, exitValid, "node", "broadcast-quitter")
	runWithStore(t, exitValid, "sim -w echo --no-ssh --time-limit 1", "--no-ssh has no effect here")
}

// Without faults, this mutant delivers every value, but one message can overtake another.
func TestCausalAddsARule(t *testing.T) {
	const line = "sim --mutant broadcast-once --nemesis= --seed 1 --time-limit 3 --rate 100 " +
		"--latency 100 --latency-dist exponential"
	runWithStore(t, exitValid, line)
	store := runWithStore(t, exitInvalid, line+" --causal", "causal order was violated", " --causal ")
	runCommand(t, exitInvalid, "analyze --store "+store, "causal order was violated")
}

func TestSimReportsFailedSeeds(t *testing.T) {
	runWithStore(t, exitValid, "sim -w broadcast --seeds 1-4 --nemesis partition,kill,loss",
		"4 seeds: ", "0 invalid", "seeds per minute")
	store := runWithStore(t, exitInvalid, "sim -w g-counter --seeds 3-4 --time-limit 3 --staleness 0",
		"INVALID", " sim -w g-counter --staleness 0 --store ", "--seed 3")
	if runs, err := filepath.Glob(store + "/g-counter/2*/index.html"); len(runs) != 2 {
		t.Errorf("Glob(reports) = %v, %v, want one for each of the 2 failed seeds", runs, err)
	}
}

func TestServeShowsStoredRuns(t *testing.T) {
	store := runWithStore(t, exitValid, "sim -w echo --time-limit 1", "VALID", "simulated", "trace ")
	ctx, stop := context.WithCancel(t.Context())
	printed, out := io.Pipe()
	exited := make(chan int)
	go func() {
		code := Run(ctx, []string{"serve", "--port", "0", "--store", store}, nil, out, out, nil)
		exited <- code
	}()
	var url string
	if _, err := fmt.Fscanf(bufio.NewReader(printed), "reports at %s", &url); err != nil {
		t.Fatal(err)
	}
	c := servetest.NewClient(t, url)
	c.Get("/").Want(200).WantText("echo")
	c.Get("/latest/").Want(200).WantText("<title>echo: Passed</title>")
	c.Get("/latest/history.edn").Want(200).WantText(":f :echo")
	runCommand(t, exitFailed, "serve -p "+url[strings.LastIndex(url, ":")+1:], "choose another port with -p")
	stop()
	if code := <-exited; code != exitValid {
		t.Errorf("serve exited with %d after the interrupt, want 0", code)
	}
}

// Each archive in testdata is named after a released commit, and holds files that this release
// wrote: a run, a schedule, a recording and a node's data directory.
func TestFilesOfReleasedVersionsStillOpen(t *testing.T) {
	for _, commit := range []string{"aa7bca6", "69627d4"} {
		dir := servetest.Stored(t, "testdata/"+commit+".tar.gz")
		const reason = "n1's final read at 14.098 s is incomplete: it is missing 84"
		runCommand(t, exitInvalid, "analyze -t "+dir+"/run", reason)
		runWithStore(t, exitInvalid, "sim --schedule "+dir+"/schedule", reason)
		runCommand(t, exitValid, "node replay "+dir+"/recording.jsonl", "5 calls with the same outputs")

		// Start a node on the old data directory, and send it init and a read. The getenv function
		// returns that directory for MAELSTROM_NODE_DIR.
		in, requests := io.Pipe()
		replies, out := io.Pipe()
		go func() {
			Run(t.Context(), []string{"node", "broadcast"}, in, out, out, func(string) string {
				return dir + "/disk"
			})
			out.Close()
		}()
		lines := bufio.NewScanner(replies)
		for _, body := range []string{`"type":"init","node_id":"n0","node_ids":["n0"]`, `"type":"read"`} {
			fmt.Fprintf(requests, `{"src":"c1","dest":"n0","body":{"msg_id":1,%s}}`+"\n", body)
			lines.Scan()
		}
		if !strings.Contains(lines.Text(), `"messages":[17]`) {
			t.Errorf("with the disk of %s, a read returned %s, want the stored message 17", commit, lines.Text())
		}
		requests.Close()
		io.Copy(io.Discard, replies) // until the node has closed its disk
	}
}
