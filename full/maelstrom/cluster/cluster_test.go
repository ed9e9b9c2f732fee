package cluster

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/maelstrom/history"
	"dongne/full/maelstrom/interpreter"
	"dongne/full/maelstrom/network"
	"dongne/full/maelstrom/workload"
)

// echoConfig configures an echo run with two nodes and about 40 operations, or fewer on a busy
// machine. mode is the node program's only argument, which selects the behavior of the node in
// testdata. The second result collects the run's log.
func echoConfig(t testing.TB, program, mode string) (Config, *lineLog) {
	t.Helper()
	load, err := workload.New("echo", workload.Options{})
	if err != nil {
		t.Fatal(err)
	}
	log := &lineLog{}
	nodes := []string{"n0", "n1"}
	rng := func(n uint64) *rand.Rand { return rand.New(rand.NewPCG(1, n)) }
	return Config{
		Program:  program,
		Args:     []string{mode},
		Nodes:    nodes,
		Dir:      t.TempDir(),
		Log:      log.add,
		Fault:    func(time.Duration, *interpreter.Fault) {},
		Network:  network.New(0, network.Constant, rng(1)),
		Services: network.Services(rng(2), false),
		Interpreter: interpreter.Config{
			Workload:    load,
			Nodes:       nodes,
			Concurrency: 2,
			Rate:        100,
			TimeLimit:   400 * time.Millisecond,
			Timeout:     time.Minute,
			Interval:    100 * time.Millisecond,
			Rand:        rng(3),
			Faults:      rng(4),
		},
	}, log
}

type lineLog struct {
	mu  sync.Mutex
	all []string
}

func (l *lineLog) add(line string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.all = append(l.all, line)
}

// A node gets no message after init until it has printed something, or until initHintDelay has
// passed. The second condition is needed for a node that prints nothing before another node has
// sent it a message.
func TestDeliveryWaitsForFirstOutput(t *testing.T) {
	config, _ := echoConfig(t, "", "")
	n := &node{name: "n0", pump: &pump{name: "n0", wake: make(chan struct{}, 1)}, proc: &process{}}
	c := &cluster{Config: config, startTime: time.Now(), nodes: map[string]*node{"n0": n}}
	config.Network.Start("n0")
	config.Network.Open("n1")
	if err := c.send(network.Message{Src: "n1", Dest: "n0", Body: json.RawMessage(`{}`)}); err != nil {
		t.Fatal(err)
	}
	if early, _ := c.takeDue(n.pump, nil); len(early) > 0 {
		t.Errorf("before the node's first output, takeDue() = %s, want nothing", early)
	}
	c.enableDelivery(n)
	if batch, _ := c.takeDue(n.pump, nil); len(batch) == 0 {
		t.Error("after enableDelivery, takeDue() returned nothing, want n1's message")
	}
	// Start the node again. This time it prints nothing, and replies to init only after its pump
	// has been woken.
	synctest.Test(t, func(t *testing.T) {
		config.Network.Start("n0")
		n.pump.wake, c.stop = make(chan struct{}, 1), make(chan struct{})
		replies := make(chan network.Message, 1)
		go func() {
			<-n.pump.wake
			replies <- network.Message{Body: json.RawMessage(`{"type":"init_ok","in_reply_to":1}`)}
		}()
		if err := c.awaitInit(n, &process{exited: make(chan struct{})}, replies); err != nil {
			t.Error(err)
		}
		if err := c.send(network.Message{Src: "n1", Dest: "n0", Body: json.RawMessage(`{}`)}); err != nil {
			t.Fatal(err)
		}
		if batch, _ := c.takeDue(n.pump, nil); len(batch) == 0 {
			t.Error("after initHintDelay without output, takeDue() returned nothing, want n1's message")
		}
		// A node whose last output lacks a newline fails to start.
		p := &process{exited: make(chan struct{})}
		if _, err := p.partial.Write([]byte("{}\n" + `{"src":"n0"}`)); err != nil {
			t.Fatal(err)
		}
		err := c.awaitInit(n, p, replies)
		if err == nil || !strings.Contains(err.Error(), "message without a trailing newline") {
			t.Errorf("awaitInit() of a reply without a newline = %v, want an error about the newline", err)
		}
	})
}

// writeScript writes an executable file with the given content, and returns its path.
func writeScript(t *testing.T, text string) (path string) {
	t.Helper()
	path = filepath.Join(t.TempDir(), "script")
	if err := os.WriteFile(path, []byte(text), 0o755); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestProgramResolvesLinksAndRejectsNonExecutables(t *testing.T) {
	dir := t.TempDir()
	script := filepath.Join(dir, "script")
	if err := os.WriteFile(script, []byte("x"), 0o644); err != nil {
		t.Fatal(err)
	}
	for path, want := range map[string]string{
		dir: "is a directory", script: "is not executable", script + "2": "no such file",
	} {
		if _, err := Program(path); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("Program(%s) = %v, want %q", filepath.Base(path), err, want)
		}
	}
	if err := os.Chmod(script, 0o755); err != nil {
		t.Fatal(err)
	}
	link := filepath.Join(dir, "link")
	if err := os.Symlink(script, link); err != nil {
		t.Fatal(err)
	}
	got, err := Program(link)
	if real, _ := filepath.EvalSymlinks(script); err != nil || got != real {
		t.Errorf("Program of a link = %s, %v, want %s", got, err, real)
	}
}

func TestReadLinesAndTail(t *testing.T) {
	long := strings.Repeat("x", 200<<10)
	var got []string
	readLines(strings.NewReader("a\r\n\n"+long+"\nlast"), func(line []byte, complete bool) {
		got = append(got, string(line))
		if want := len(got) < 4; complete != want {
			t.Errorf("line %d: complete = %v, want %v", len(got), complete, want)
		}
	})
	if len(got) != 4 || got[0] != "a" || got[1] != "" || got[2] != long || got[3] != "last" {
		t.Errorf("readLines() gave %d lines, %.10q; want a, an empty line, the long line and last", len(got), got)
	}
	var kept tail
	for i := range 100 {
		kept.add(fmt.Appendf(nil, "line %d", i))
	}
	if all := kept.lines(); len(all) != maxTailLines || all[0] != "line 68" || all[31] != "line 99" {
		t.Errorf("tail.lines() = %q, want lines 68 to 99", all)
	}
}

// Each line that violates the protocol is a finding, and the node's later messages are still
// delivered. With Compat they are not, because upstream stops reading the node's output.
func TestProtocolViolationsAreFindings(t *testing.T) {
	for line, want := range map[string]history.Kind{
		`got an echo`:                         history.BadLine,
		`{"src":"n7","dest":"c2","body":{}}`:  history.BadAddress,
		`{"src":"n0","dest":"n77","body":{}}`: history.BadAddress,
		`{"src":"n0","dest":"c1","body":{}}`:  history.LateReply,
	} {
		for _, compat := range []bool{false, true} {
			config, log := echoConfig(t, "", "")
			config.Compat = compat
			n := &node{name: "n0"}
			c := &cluster{
				Config: config, inbox: make(chan network.Message, 1), findings: map[findingKey]*findingGroup{},
			}
			c.Network.Open("n0")
			// Client c1 has been closed, and client c2 is open.
			for _, a := range []interpreter.Action{{Open: "c1"}, {Close: "c1"}, {Open: "c2"}} {
				c.performAction(a, nil)
			}
			for range maxFindings + 2 {
				c.handleLine(n, []byte(line))
			}
			c.handleLine(n, []byte(`{"src":"n0","dest":"c2","body":{}}`))

			wantKept, wantMore, wantReplies := maxFindings, 2, 1
			if compat {
				wantKept, wantMore, wantReplies = 1, 0, 0
			}
			f := c.findings[findingKey{"n0", want}]
			if f == nil || len(f.findings) != wantKept || f.omitted != wantMore ||
				len(c.inbox) != wantReplies || len(log.all) != 1 {
				t.Errorf("%s, compat %v: got findings %+v, %d replies, log %q; "+
					"want %d findings and %d more, %d replies, 1 log line",
					line, compat, f, len(c.inbox), log.all, wantKept, wantMore, wantReplies)
			}
		}
	}
}
