package stdio

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"dongne/full/internal/sharedlog"
	"dongne/full/maelstrom/mutant"
	"dongne/full/maelstrom/node"
)

// A process is a driver whose stdin and stdout are pipes.
type process struct {
	*testing.T
	driver *driver
	in     *io.PipeWriter
	lines  *bufio.Reader
	out    *io.PipeWriter
	stderr bytes.Buffer
	done   chan error
}

func findProgram(t *testing.T, name string) node.Spec {
	t.Helper()
	for _, m := range mutant.All() {
		if m.Name == name {
			return m.Spec
		}
	}
	s, found := node.Find(name)
	if !found {
		t.Fatalf("no program %q", name)
	}
	return s
}

// newProcess returns a process that has not started yet. Call launch to start it.
func newProcess(t *testing.T, name, dir string, args ...string) *process {
	p := &process{T: t, done: make(chan error, 1)}
	stdin, in := io.Pipe()
	lines, out := io.Pipe()
	p.in, p.lines, p.out = in, bufio.NewReader(lines), out
	getenv := func(variable string) string { return map[string]string{"MAELSTROM_NODE_DIR": dir}[variable] }
	p.driver = newDriver(findProgram(t, name), args,
		Env{Stdin: stdin, Stdout: out, Stderr: &p.stderr, Getenv: getenv,
			Now: time.Now, Rand: rand.New(rand.NewPCG(1, 2))})
	return p
}

func (p *process) launch() *process {
	go func() {
		p.done <- p.driver.run()
		p.out.Close()
	}()
	return p
}

// send sends a body from c1.
func (p *process) send(body string) {
	p.Helper()
	p.sendFrom("c1", body)
}

func (p *process) sendFrom(src, body string) {
	p.Helper()
	if _, err := fmt.Fprintf(p.in, `{"id":1,"src":%q,"dest":"n0","body":%s}`+"\n", src, body); err != nil {
		p.Fatal(err)
	}
}

// expectLine reads the next line of stdout, and fails the test if it is not the given line.
func (p *process) expectLine(line string) {
	p.Helper()
	if got := p.read(); got != line {
		p.Errorf("the node printed %s\nwant %s", got, line)
	}
}

func (p *process) read() string {
	p.Helper()
	line, err := p.lines.ReadString('\n')
	if err != nil {
		p.Fatal(err)
	}
	return strings.TrimSuffix(line, "\n")
}

func (p *process) init(nodes ...string) {
	p.Helper()
	text, _ := json.Marshal(nodes)
	p.send(`{"type":"init","msg_id":1,"node_id":"n0","node_ids":` + string(text) + `}`)
	p.expectLine(`{"src":"n0","dest":"c1","body":{"in_reply_to":1,"type":"init_ok"}}`)
}

// stop closes stdin and waits for Run, which must return no error.
func (p *process) stop() {
	p.Helper()
	p.in.Close()
	if err := <-p.done; err != nil {
		p.Errorf("run() = %v, want nil", err)
	}
}

func TestEchoAndErrorReplies(t *testing.T) {
	p := newProcess(t, "echo", "").launch()
	p.init("n0")
	p.send(`{"type":"echo","msg_id":2,"echo":"hello"}`)
	p.expectLine(`{"src":"n0","dest":"c1","body":{"echo":"hello","in_reply_to":2,"type":"echo_ok"}}`)
	// Without the inputFilter, this type would stop the library.
	p.send(`{"type":"add","msg_id":3,"element":1}`)
	p.expectLine(
		`{"src":"n0","dest":"c1","body":{"code":10,"in_reply_to":3,"text":"message type \"add\" is not supported","type":"error"}}`)
	p.send(`{"type":"init","msg_id":4,"node_id":"n1","node_ids":["n1"]}`)
	if line := p.read(); !strings.Contains(line, `"text":"the node is already initialized"`) {
		t.Errorf("a second init returned %s, want an error", line)
	}
	p.stop()
}

// A program receives a service's replies, although the library did not send the requests.
func TestProgramReceivesServiceReplies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // in real time, a slow reply could cause a retry
		p := newProcess(t, "g-counter", "", "--delay", "0s").launch()
		p.init("n0")
		p.send(`{"type":"add","msg_id":2,"delta":5}`)
		var request struct {
			Dest string
			Body struct {
				Key   string
				MsgID int64 `json:"msg_id"`
			}
		}
		line := p.read()
		err := json.Unmarshal([]byte(line), &request)
		if err != nil || request.Dest != "seq-kv" || request.Body.Key != "log/1" {
			t.Fatalf("the node sent %s (%v), want a request for log/1 to seq-kv", line, err)
		}
		p.sendFrom("seq-kv", fmt.Sprintf(`{"type":"cas_ok","in_reply_to":%d}`, request.Body.MsgID))
		p.expectLine(`{"src":"n0","dest":"c1","body":{"in_reply_to":2,"type":"add_ok"}}`)
		p.send(`{"type":"read","msg_id":3}`)
		p.expectLine(`{"src":"n0","dest":"c1","body":{"in_reply_to":3,"type":"read_ok","value":5}}`)
		p.stop()
	})
}

func TestRunFailsOnMalformedInput(t *testing.T) {
	for line, want := range map[string]string{
		"{":                     "unmarshal message: unexpected end",
		`{"src":"c1","body":1}`: "unmarshal message body",
		strings.Repeat(" ", 1<<16) + `{"body":{"type":"echo"}}`: "token too long",
		`{"body":{"type":"echo","msg_id":1}}`:                   "", // dropped before init
	} {
		err := Run(findProgram(t, "echo"), nil,
			Env{Stdin: strings.NewReader(line), Stdout: io.Discard, Stderr: io.Discard,
				Getenv: func(string) string { return "" }, Now: time.Now})
		hasWantedError := err != nil && strings.Contains(err.Error(), want)
		if want == "" && err != nil || want != "" && !hasWantedError {
			t.Errorf("Run(%.40q) = %v, want %q", line, err, want)
		}
	}
}

// The library's log of every message appears only with --verbose.
func TestVerboseEnablesLibraryLog(t *testing.T) {
	defer log.SetOutput(log.Writer())
	for _, args := range [][]string{nil, {"--verbose"}} {
		var stdout, stderr bytes.Buffer
		err := Run(findProgram(t, "echo"), args, Env{
			Stdin: strings.NewReader(
				`{"src":"c1","body":{"type":"init","msg_id":1,"node_id":"n0","node_ids":["n0"]}}` + "\n"),
			Stdout: &stdout, Stderr: &stderr, Getenv: func(string) string { return "" }, Now: time.Now,
			OwnsLog: true})
		logged := strings.Contains(stderr.String(), "Received")
		if err != nil || !strings.Contains(stdout.String(), "init_ok") || logged != (args != nil) {
			t.Errorf("Run() with %q = %v, stdout %q, stderr %q; want init_ok, and a log only with --verbose",
				args, err, &stdout, &stderr)
		}
	}
}

func TestUnknownArgumentFailsInit(t *testing.T) {
	p := newProcess(t, "broadcast", "", "--loud").launch()
	p.send(`{"type":"init","msg_id":1,"node_id":"n0","node_ids":["n0"]}`)
	const reason = `unknown argument "--loud"`
	if line := p.read(); !strings.Contains(line, `"code":13`) || !strings.Contains(p.stderr.String(), reason) {
		t.Errorf("init returned %s, and stderr has %q; want error 13, and the argument on stderr", line, &p.stderr)
	}
	p.stop()
}

// Acknowledged values survive a restart in the same directory, and no incarnation is reused.
func TestValuesSurviveRestart(t *testing.T) {
	dir := t.TempDir()
	var seen []uint64
	for restarts := range 3 {
		p := newProcess(t, "broadcast", dir)
		p.driver.Now = func() time.Time { return time.UnixMicro(int64(100 - restarts)) } // a clock that goes back
		p.launch()
		p.init("n0")
		p.send(`{"type":"topology","msg_id":2,"topology":{"n0":[]}}`)
		p.expectLine(`{"src":"n0","dest":"c1","body":{"in_reply_to":2,"type":"topology_ok"}}`)
		p.send(fmt.Sprintf(`{"type":"broadcast","msg_id":3,"message":%d}`, restarts))
		p.expectLine(`{"src":"n0","dest":"c1","body":{"in_reply_to":3,"type":"broadcast_ok"}}`)
		p.send(`{"type":"read","msg_id":4}`)
		messages := []string{"[0]", "[0,1]", "[0,1,2]"}[restarts]
		p.expectLine(`{"src":"n0","dest":"c1","body":{"in_reply_to":4,"messages":` +
			messages + `,"type":"read_ok"}}`)
		p.stop()
		seen = append(seen, p.driver.disk.incarnation)
	}
	if diff := cmp.Diff([]uint64{100, 101, 102}, seen); diff != "" {
		t.Errorf("incarnations mismatch (-want +got):\n%s", diff)
	}
}

func TestInitFailsIfDiskIsInUse(t *testing.T) {
	dir := t.TempDir()
	first := newProcess(t, "unique-ids", dir).launch()
	first.init("n0")
	second := newProcess(t, "unique-ids", dir).launch()
	second.send(`{"type":"init","msg_id":1,"node_id":"n0","node_ids":["n0"]}`)
	if line := second.read(); !strings.Contains(line, `"code":13`) {
		t.Errorf("the second process's init returned %s, want error 13", line)
	}
	second.stop()
	first.stop()
}

// A gatedLog is an in-memory engine. Its Create method blocks until the test sends the result on
// the channel gate.
type gatedLog struct {
	slots [][]byte
	gate  chan error
}

func (m *gatedLog) First() uint64 { return 1 }
func (m *gatedLog) Tail() uint64  { return uint64(len(m.slots)) }
func (m *gatedLog) Close() error  { return nil }

func (m *gatedLog) Get(_ context.Context, slot uint64) ([]byte, error) { return m.slots[slot-1], nil }

func (m *gatedLog) Create(_ context.Context, _ uint64, data []byte) (sharedlog.Outcome, error) {
	if len(m.slots) > 0 { // the first slot only records the start
		if err := <-m.gate; err != nil {
			return sharedlog.Unknown, err
		}
	}
	m.slots = append(m.slots, data)
	return sharedlog.Created, nil
}

// The node keeps replying during a write, and records that arrive meanwhile share the next slot.
func TestGroupCommit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := &gatedLog{gate: make(chan error)}
		p := newProcess(t, "broadcast", "disk")
		p.driver.open = func(string) (engine, error) { return log, nil }
		p.launch().init("n0")
		for i := range 5 {
			p.send(fmt.Sprintf(`{"type":"broadcast","msg_id":%d,"message":%d}`, 2+i, i))
			synctest.Wait()
		}
		p.send(`{"type":"read","msg_id":9}`)
		p.expectLine(`{"src":"n0","dest":"c1","body":{"in_reply_to":9,"messages":[],"type":"read_ok"}}`)
		// The first write acknowledges msg_id 2, and the second write acknowledges the other four.
		for _, ids := range [][]int{{2}, {3, 4, 5, 6}} {
			log.gate <- nil
			for _, id := range ids {
				p.expectLine(fmt.Sprintf(
					`{"src":"n0","dest":"c1","body":{"in_reply_to":%d,"type":"broadcast_ok"}}`, id))
			}
		}
		p.stop()
		if len(log.slots) != 3 {
			t.Errorf("the log has %d slots, want 3: the start, the first record, and the other four",
				len(log.slots))
		}
		records, _, err := (&disk{log: log}).load()
		if len(records) != 5 || err != nil {
			t.Errorf("load() returned %d records and %v, want 5", len(records), err)
		}
	})
}

func TestRunFailsOnDiskError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, broken := &gatedLog{gate: make(chan error, 1)}, errors.New("broken")
		p := newProcess(t, "broadcast", "disk")
		p.driver.open = func(string) (engine, error) { return log, nil }
		p.launch().init("n0")
		log.gate <- broken
		p.send(`{"type":"broadcast","msg_id":2,"message":1}`)
		if err := <-p.done; !errors.Is(err, broken) {
			t.Errorf("run() = %v, want the disk's error", err)
		}
		p.in.Close()
	})
}

func TestDamagedSlotIsRejected(t *testing.T) {
	// A slot is an incarnation number followed by records, each of which starts with its length.
	// The numbers are varints, so a final byte of 0x80 or more is an incomplete number.
	for content, want := range map[string]string{
		"\xff":       "no incarnation",
		"\x01\x05ab": "slot 1 is damaged: a record is truncated",
		"\x01\x80":   "a record is truncated",
	} {
		d := &disk{log: &gatedLog{slots: [][]byte{[]byte(content)}}}
		if _, err := d.startIncarnation(1); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("startIncarnation() with the slot %q = %v, want an error with %q", content, err, want)
		}
	}
}

// The timer wakes the program, which sends its first gossip message one second after the start.
func TestTimerWakesProgram(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newProcess(t, "broadcast", "").launch()
		p.init("n0", "n1")
		start := time.Now()
		line := p.read()
		if !strings.HasPrefix(line, `{"src":"n0","dest":"n1","body":{"type":"gossip"`) ||
			time.Since(start) != time.Second {
			t.Errorf("after %v, the node sent %s; want gossip to n1 after 1s", time.Since(start), line)
		}
		p.stop()
	})
}

// Mutants can break the protocol in ways that correct programs never do. After 20 replies,
// broadcast-babbler prints a line that is not a message, and broadcast-quitter exits.
func TestMutantsCanPrintLinesAndExit(t *testing.T) {
	for name, want := range map[string]string{"broadcast-babbler": "all is well so far", "broadcast-quitter": ""} {
		p := newProcess(t, name, "").launch()
		p.init("n0")
		for i := range 20 {
			p.send(`{"type":"read","msg_id":2}`)
			if line := p.read(); !strings.Contains(line, "read_ok") {
				t.Errorf("%s: read %d returned %s, want read_ok", name, i, line)
			}
		}
		if want != "" {
			p.expectLine(want)
			p.stop()
		} else if err := <-p.done; !errors.Is(err, ErrExited) {
			t.Errorf("%s: run() = %v, want ErrExited", name, err)
		}
		p.in.Close()
	}
}
