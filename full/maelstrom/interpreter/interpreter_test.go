package interpreter

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"dongne/full/maelstrom/history"
	"dongne/full/maelstrom/network"
	"dongne/full/maelstrom/workload"

	"github.com/google/go-cmp/cmp"
)

// A testDriver drives an interpreter in virtual time. It replies to each request after replyDelay.
type testDriver struct {
	t             *testing.T
	interp        *Interpreter
	now           time.Duration
	events        []event // sorted by time
	faults        []string
	notes         []string
	staleReadsAt  time.Duration
	openClients   map[string]bool
	faultDuration time.Duration // how long it takes to inject a fault
}

type event struct {
	at time.Duration
	do func()
}

const replyDelay = 10 * time.Millisecond

// runToEnd drives a run until it is done. The respond function stands in for the nodes. It returns
// the body of a reply without in_reply_to, or "" for no reply.
func runToEnd(t *testing.T, c Config, respond func(m network.Message, head network.Head) string) *testDriver {
	t.Helper()
	w := &testDriver{t: t, interp: New(withSeeds(c)), openClients: map[string]bool{}}
	w.drive(respond)
	return w
}

func withSeeds(c Config) Config {
	if c.Rand == nil {
		c.Rand, c.Faults = rand.New(rand.NewPCG(1, 1)), rand.New(rand.NewPCG(1, 2))
	}
	return c
}

func (w *testDriver) drive(respond func(m network.Message, head network.Head) string) {
	t := w.t
	t.Helper()
	w.interp.Start(0)
	for steps := 0; !w.interp.Done(); steps++ {
		if steps > 1_000_000 {
			t.Fatal("the run has not ended after a million steps")
		}
		for _, a := range w.interp.Step(w.now) {
			w.performAction(a, respond)
		}
		if w.interp.Done() {
			break
		}
		next := w.interp.Wake()
		if len(w.events) > 0 && w.events[0].at <= next {
			e := w.events[0]
			w.events = w.events[1:]
			w.now = e.at
			e.do()
		} else if next > w.now {
			w.now = next
		}
	}
	for _, a := range w.interp.Step(w.now) {
		w.performAction(a, respond)
	}
	if len(w.openClients) > 0 {
		t.Errorf("the clients %v are still open after the run, want none", w.openClients)
	}
}

func (w *testDriver) schedule(at time.Duration, do func()) {
	i := len(w.events)
	for i > 0 && w.events[i-1].at > at {
		i--
	}
	w.events = slices.Insert(w.events, i, event{at, do})
}

func (w *testDriver) performAction(a Action, respond func(network.Message, network.Head) string) {
	switch {
	case a.Open != "":
		w.openClients[a.Open] = true
	case a.Close != "":
		delete(w.openClients, a.Close)
	case a.StaleReads:
		w.staleReadsAt = w.now
	case a.Note != "":
		w.notes = append(w.notes, fmt.Sprint(w.now, " ", a.Note))
	case a.Fault != nil:
		w.faults = append(w.faults, fmt.Sprint(w.now.Milliseconds(), " ", a.Fault.F))
		w.schedule(w.now+w.faultDuration, func() { w.interp.FaultDone(w.now, a.Fault) })
	case a.Send != nil:
		if !w.openClients[a.Send.Src] {
			w.t.Errorf("client %s sent a request, but it is not open", a.Send.Src)
		}
		m := *a.Send
		head, _, err := network.ParseBody(m.Body)
		if err != nil || head.MsgID == nil {
			w.t.Fatalf("ParseBody(%s) = %v, want a request with a msg_id", m.Body, err)
		}
		if body := respond(m, head); body != "" {
			reply := fmt.Appendf([]byte(strings.TrimSuffix(body, "}")), `,"in_reply_to":%d}`, *head.MsgID)
			w.schedule(w.now+replyDelay, func() {
				w.interp.Receive(w.now, network.Message{Src: m.Dest, Dest: m.Src, Body: reply})
			})
		}
	}
}

func respondOK(m network.Message, head network.Head) string {
	switch head.Type {
	case "read":
		return `{"type":"read_ok","messages":[]}`
	case "echo":
		return `{"type":"echo_ok","echo":1}`
	case "generate":
		return `{"type":"generate_ok","id":1}`
	}
	return `{"type":"` + head.Type + `_ok"}`
}

func newConfig(t *testing.T, name string) Config {
	t.Helper()
	nodes := []string{"n0", "n1", "n2"}
	load, err := workload.New(name, workload.Options{Topology: map[string][]string{}})
	if err != nil {
		t.Fatal(err)
	}
	return Config{
		Workload:    load,
		Nodes:       nodes,
		Concurrency: 3,
		Rate:        10,
		TimeLimit:   20 * time.Second,
		Timeout:     5 * time.Second,
		Recovery:    10 * time.Second,
		Interval:    4 * time.Second,
	}
}

// In every phase after setup, an interrupted run completes its pending operations and invokes no
// new ones.
func TestInterruptCompletesPendingOperations(t *testing.T) {
	// These times are in the main phase, the recovery and the final reads.
	for _, at := range []time.Duration{time.Second, 22 * time.Second, 30*time.Second + 15*time.Millisecond} {
		c := newConfig(t, "broadcast")
		c.Kinds = []string{"partition"}
		w := &testDriver{t: t, interp: New(withSeeds(c)), openClients: map[string]bool{}}
		w.schedule(at, func() {
			if !w.interp.Interrupt() {
				t.Errorf("Interrupt() at %v = false, want true", at)
			}
		})
		w.drive(respondOK)
		ops, mainStart := w.interp.History(), w.interp.mainStart
		last := ops[len(ops)-1]
		endedLate := last.Time+mainStart > at+replyDelay
		if !w.interp.interrupted || last.Type == history.Invoke || endedLate {
			t.Errorf("after Interrupt() at %v, the history ends with %+v, want a prompt completion", at, last)
		}
		for i, done := range history.Completions(ops) {
			if done < 0 {
				t.Errorf("after Interrupt() at %v, %+v has no completion", at, ops[i])
			}
		}
	}
	if p := New(withSeeds(newConfig(t, "broadcast"))); p.Interrupt() {
		t.Error("Interrupt() before the start = true, want false")
	}
}

func TestPhasesFollowSchedule(t *testing.T) {
	c := newConfig(t, "broadcast")
	c.Kinds = []string{"partition"}
	c.FirstClient = 3
	w := runToEnd(t, c, respondOK)
	ops, findings, mainStart := w.interp.History(), w.interp.findings, w.interp.mainStart
	if len(findings) > 0 || mainStart != replyDelay {
		t.Errorf("got findings %v and a main phase from %v, want no findings and a start after replyDelay",
			findings, mainStart)
	}
	if ops[0].Time != 0 || ops[0].F != "start-partition" || ops[0].Process != history.Nemesis {
		t.Errorf("the history begins with %+v, want the first fault at 0", ops[0])
	}
	reads := map[string]int{}
	var mainOps int
	var lastMain, healed, firstFinal time.Duration
	for i, op := range ops {
		switch {
		case op.Index != i:
			t.Fatalf("operation %d has the index %d, want its position", i, op.Index)
		case op.Process == history.Nemesis:
			healed = op.Time
		case op.Type == history.Invoke && op.Final:
			reads[op.Node]++
			firstFinal = op.Time
		case op.Type == history.Invoke:
			mainOps++
			lastMain = op.Time
		case op.Type != history.OK:
			t.Errorf("op %+v, want ok", op)
		}
	}
	if mainOps < 170 || mainOps > 230 {
		t.Errorf("got %d operations in 20 s at 10 per second, want 170 to 230", mainOps)
	}
	if lastMain >= c.TimeLimit || healed < c.TimeLimit || firstFinal != healed+c.Recovery {
		t.Errorf("last operation at %v, healed at %v, final reads at %v; "+
			"want healing after the time limit, and final reads after the recovery",
			lastMain, healed, firstFinal)
	}
	if diff := cmp.Diff(map[string]int{"n0": 1, "n1": 1, "n2": 1}, reads); diff != "" {
		t.Errorf("final reads mismatch (-want +got):\n%s", diff)
	}
	for i, f := range w.faults {
		want := "start-partition"
		if i%2 == 1 {
			want = "stop-partition"
		}
		if !strings.HasSuffix(f, want) && i < len(w.faults)-1 { // the healing phase always adds a stop
			t.Errorf("faults %q do not alternate", w.faults)
		}
	}
	if last := w.faults[len(w.faults)-1]; !strings.HasSuffix(last, "stop-partition") || len(w.faults) < 3 {
		t.Errorf("faults = %q, want at least 3, ending with stop-partition", w.faults)
	}
	if len(w.notes) != 1 || !strings.HasSuffix(w.notes[0], "Waiting for recovery...") {
		t.Errorf("notes = %q, want only the one about recovery", w.notes)
	}
}

// Without a final phase, the run ends with the last reply, even if a fault is still in effect.
func TestRunWithoutFinalPhaseEndsAtTimeLimit(t *testing.T) {
	c := newConfig(t, "echo")
	c.Kinds = []string{"partition"}
	w := runToEnd(t, c, respondOK)
	if w.now > c.TimeLimit+2*replyDelay {
		t.Errorf("the run ended at %v, want just after its time limit of %v", w.now, c.TimeLimit)
	}
}

func TestRateZeroInvokesNothing(t *testing.T) {
	c := newConfig(t, "echo")
	c.Rate = 0
	w := runToEnd(t, c, respondOK)
	if ops := w.interp.History(); len(ops) > 0 || w.now != c.TimeLimit {
		t.Errorf("got %d operations and an end at %v, want none and an end at the time limit", len(ops), w.now)
	}
}

// An operation's completion depends on its reply and on whether it is idempotent. A process is
// never reused after an indeterminate completion.
func TestCompletionsOfErrorsAndTimeouts(t *testing.T) {
	errorReply := func(code int) string {
		return fmt.Sprintf(`{"type":"error","code":%d,"text":"because","more":1}`, code)
	}
	// In each case, every request of type f gets the given reply, or no reply if that is "". want
	// and err are the expected type and error of the completion. exception and finding are
	// substrings of the expected exception and finding. If one of them is "", none is expected.
	for _, c := range []struct {
		name, workload, f, reply string
		want                     history.Type
		err                      history.Error
		exception, finding       string
	}{
		{
			name: "timeout of a write", workload: "broadcast", f: "broadcast",
			want: history.Info, err: history.Error{Name: "net-timeout"},
		},
		{
			name: "timeout of a read", workload: "broadcast", f: "read",
			want: history.Fail, err: history.Error{Name: "net-timeout"},
		},
		{
			name: "timeout of an id", workload: "unique-ids", f: "generate",
			want: history.Info, err: history.Error{Name: "net-timeout"},
		},
		{
			name: "definite error", workload: "broadcast", f: "broadcast", reply: errorReply(11),
			want: history.Fail, err: history.Error{Name: "temporarily-unavailable", Text: "because"},
		},
		{
			name: "indefinite error", workload: "broadcast", f: "broadcast", reply: errorReply(13),
			want: history.Info, err: history.Error{Name: "crash", Text: "because"},
		},
		{
			name: "indefinite error of a read", workload: "broadcast", f: "read", reply: errorReply(0),
			want: history.Fail, err: history.Error{Name: "timeout", Text: "because"},
		},
		{
			name: "custom code", workload: "broadcast", f: "broadcast", reply: errorReply(1001),
			want: history.Info, err: history.Error{Name: "unknown", Text: "because"},
		},
		{
			name: "custom code beyond int64", workload: "broadcast", f: "broadcast",
			reply: `{"type":"error","code":9223372036854775808}`,
			want:  history.Info, err: history.Error{Name: "unknown"},
		},
		{
			name: "no code", workload: "broadcast", f: "broadcast",
			reply:     `{"type":"error","text":"x"}`,
			want:      history.Info,
			exception: "without an integer code", finding: `integer "code"`,
		},
		{
			name: "wrong type", workload: "broadcast", f: "read",
			reply: `{"type":"raed_ok","messages":[]}`,
			want:  history.Info,
			err: history.Error{
				Text: `indeterminate: the reply to read has type "raed_ok", but it must have type "read_ok"`,
			},
			exception: "raed_ok", finding: "raed_ok",
		},
		{
			name: "missing field", workload: "broadcast", f: "read",
			reply:     `{"type":"read_ok"}`,
			want:      history.Info,
			err:       history.Error{Text: `indeterminate: read_ok is missing the field "messages"`},
			exception: "is missing", finding: "is missing",
		},
		{
			name: "field is not an array", workload: "broadcast", f: "read",
			reply: `{"type":"read_ok","messages":{}}`,
			want:  history.Info,
			err: history.Error{
				Text: `indeterminate: the field "messages" of read_ok must be an array, not {}`,
			},
			exception: "array", finding: "array",
		},
		{
			name: "extra field", workload: "broadcast", f: "broadcast",
			reply: `{"type":"broadcast_ok","ok":true}`,
			want:  history.Info,
			err: history.Error{
				Text: `indeterminate: broadcast_ok has an unexpected field "ok"; remove it from the reply`,
			},
			exception: `"ok"`, finding: `"ok"`,
		},
		{
			name: "timeout of a counter's read", workload: "g-counter", f: "read",
			want: history.Info, err: history.Error{Name: "net-timeout"},
			exception: "net-timeout",
		},
		{
			name: "definite error of a counter", workload: "pn-counter", f: "read", reply: errorReply(11),
			want: history.Info, err: history.Error{Name: "temporarily-unavailable", Text: "because"},
			exception: "temporarily-unavailable: because",
		},
		{
			name: "field is not an integer", workload: "pn-counter", f: "read",
			reply: `{"type":"read_ok","value":1.5}`,
			want:  history.Info,
			err: history.Error{
				Text: `indeterminate: the field "value" of read_ok must be an integer, not 1.5`,
			},
			exception: "integer", finding: "integer",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			cfg := newConfig(t, c.workload)
			cfg.TimeLimit = 30 * time.Second
			w := runToEnd(t, cfg, func(m network.Message, head network.Head) string {
				if head.Type == c.f {
					return c.reply
				}
				return respondOK(m, head)
			})
			ops, findings := w.interp.History(), w.interp.findings
			partner := history.Completions(ops)
			processes := map[int]bool{}
			seen := 0
			for i, op := range ops {
				if op.F != c.f || op.Type == history.Invoke {
					continue
				}
				seen++
				if c.exception != "" && !strings.Contains(op.Exception, c.exception) ||
					c.exception == "" && op.Exception != "" {
					t.Fatalf("exception %q, want one with %q", op.Exception, c.exception)
				}
				if c.finding == "" || c.err != (history.Error{}) {
					if op.Type != c.want || op.Error != c.err {
						t.Fatalf("completed as %v, %+v, want %v, %+v", op.Type, op.Error, c.want, c.err)
					}
				}
				if string(op.Value) != string(ops[partner[i]].Value) {
					t.Fatalf("the completion has the value %s, want the invocation's %s",
						op.Value, ops[partner[i]].Value)
				}
				if op.Type == history.Info && processes[op.Process] {
					t.Fatalf("process %d was reused after an indeterminate completion", op.Process)
				}
				processes[op.Process] = true
			}
			if seen == 0 {
				t.Fatal("the history has no completion of the operation under test")
			}
			found := len(findings) > 0 && findings[0].Kind == history.BadReply &&
				strings.Contains(findings[0].Text, c.finding)
			if found != (c.finding != "") {
				t.Errorf("findings %+v, want one with %q", findings, c.finding)
			}
		})
	}
}

func TestCompletionHasValueOfReply(t *testing.T) {
	cfg := newConfig(t, "unique-ids")
	w := runToEnd(t, cfg, func(m network.Message, head network.Head) string {
		return `{"type":"generate_ok","msg_id":9,"id":["a 1", 2 ]}`
	})
	ops := w.interp.History()
	if string(ops[1].Value) != `["a 1",2]` {
		t.Errorf("generate completed with %s, want the ID as compact JSON", ops[1].Value)
	}
	w = runToEnd(t, newConfig(t, "echo"), respondOK)
	ops = w.interp.History()
	if !strings.HasPrefix(string(ops[0].Value), `"Please echo `) ||
		string(ops[1].Value) != `{"type":"echo_ok","echo":1,"in_reply_to":1}` {
		t.Errorf("echo %s is completed with %s, want the whole body", ops[0].Value, ops[1].Value)
	}
}

// A reply does not complete an operation if it refers to an older request, to a request that was
// never sent, or to no request. The last two kinds of reply also become findings.
func TestStrayRepliesCompleteNothing(t *testing.T) {
	p := New(Config{Workload: newConfig(t, "echo").Workload, Nodes: []string{"n0"}, Concurrency: 1,
		Rate: 1, TimeLimit: time.Second,
		Timeout: time.Second, Rand: rand.New(rand.NewPCG(1, 1)), Faults: rand.New(rand.NewPCG(1, 1))})
	p.Start(0)
	p.Step(0)
	p.workers[0].msgID = 5 // as if the client had sent earlier requests
	for _, body := range []string{
		`{"type":"echo_ok","echo":1,"in_reply_to":4}`,                   // an older request; no finding
		`{"type":"echo_ok","echo":1,"in_reply_to":7}`,                   // finding 0
		`{"type":"echo_ok","echo":1}`,                                   // finding 1
		`{"type":"echo_ok","echo":1,"in_reply_to":"1"}`,                 // finding 2
		`{"type":"echo_ok","echo":1,"in_reply_to":9223372036854775808}`, // finding 3
	} {
		p.Receive(1, network.Message{Src: "n0", Dest: "c0", Body: json.RawMessage(body)})
	}
	p.Receive(1, network.Message{Src: "n0", Dest: "c7", Body: json.RawMessage(`{}`)})
	ops, findings := p.History(), p.findings
	if len(ops) != 1 || len(findings) != 4 {
		t.Fatalf("%d ops, findings %+v; want the invocation, and four findings", len(ops), findings)
	}
	// Findings 0 and 3 must quote the ID of the request that was never sent.
	for i, id := range map[int]string{0: "7", 3: "9223372036854775808"} {
		want := `"in_reply_to" is ` + id + `, but the client's latest "msg_id" is`
		if !strings.Contains(findings[i].Text, want) {
			t.Errorf("finding %+v, want %s", findings[i], want)
		}
	}
}

// If a client is reused after a timeout, it receives the late reply. Each late reply becomes one
// finding.
func TestLateReplyIsReportedOnce(t *testing.T) {
	c := newConfig(t, "unique-ids")
	c.Timeout = replyDelay / 2
	p := runToEnd(t, c, respondOK).interp
	ops, findings := p.History(), p.findings
	late := len(findings)
	for _, f := range findings {
		if f.Kind != history.LateReply || !strings.HasPrefix(f.Text, f.Node+" replied to client c") {
			t.Errorf("finding = %+v, want a late reply", f)
		}
	}
	if timedOut := len(ops) / 2; late < timedOut-c.Concurrency || late > timedOut || late == 0 {
		t.Errorf("%d requests timed out, but %d replies were reported as late; want about the same number",
			timedOut, late)
	}
}

func TestErrReportsFailedSetup(t *testing.T) {
	for want, reply := range map[string]string{
		`did not reply to "topology" within 15s`: "",
		"instead of topology_ok":                 `{"type":"error","code":10}`,
	} {
		w := runToEnd(t, newConfig(t, "broadcast"), func(network.Message, network.Head) string { return reply })
		if err := w.interp.Err(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("Err() = %v, want one with %q", err, want)
		}
	}
}

// The nemesis runs one operation at a time, and every fault has ended by the end of the run.
func TestFaultsAreInjectedOneAtATimeAndHealed(t *testing.T) {
	cfg := newConfig(t, "broadcast")
	cfg.Kinds, cfg.Interval = []string{"partition", "kill", "pause", "loss"}, time.Second
	w := &testDriver{}
	for seed := range uint64(20) {
		cfg.Workload, _ = workload.New("broadcast", workload.Options{})
		cfg.Rand, cfg.Faults = rand.New(rand.NewPCG(seed, 1)), rand.New(rand.NewPCG(seed, 2))
		w = runToEnd(t, cfg, respondOK)
		ops := w.interp.History()
		busy := false
		for _, op := range ops {
			if op.Process != history.Nemesis {
				continue
			}
			busy = !busy // an invocation has no value, and its completion has one
			if busy != (op.Value == nil) {
				t.Fatalf("seed %d: got the nemesis operation %+v while another is in progress", seed, op)
			}
		}
		unfinished := map[string]bool{}
		for _, f := range (&history.Run{Ops: ops}).Faults() {
			unfinished[f.Name] = f.Unfinished
		}
		want := map[string]bool{"partition": false, "kill": false, "pause": false, "loss": false}
		if diff := cmp.Diff(want, unfinished); diff != "" {
			t.Fatalf("seed %d: unfinished faults mismatch (-want +got):\n%s", seed, diff)
		}
	}
}

func TestOnlyCompatPicksEmptyPartitions(t *testing.T) {
	nodes := []string{"n0", "n1", "n2"}
	rng := rand.New(rand.NewPCG(1, 1))
	standard, compat := newNemesis(nil, nodes, 1, rng, false), newNemesis(nil, nodes, 1, rng, true)
	empties := 0
	for range 400 {
		if f := standard.startFault(&faultPlan{kind: "partition"}); string(f.Value) == `["isolated",{}]` {
			t.Fatal("startFault() without compat returned a partition that cuts nothing")
		}
		if f := compat.startFault(&faultPlan{kind: "partition"}); string(f.Value) == `["isolated",{}]` {
			empties++
		}
		if f := standard.startFault(&faultPlan{kind: "kill"}); len(f.Nodes) == 0 || !slices.IsSorted(f.Nodes) {
			t.Fatalf("startFault() returned a kill of %v, want a sorted, non-empty list", f.Nodes)
		}
	}
	if empties < 60 || empties > 140 {
		t.Errorf("%d of upstream's 400 partitions of three nodes cut nothing, want a quarter", empties)
	}
	singleNode := newNemesis(nil, nodes[:1], 1, rng, false)
	f := singleNode.startFault(&faultPlan{kind: "partition"})
	if string(f.Value) != `["isolated",{}]` {
		t.Errorf("the partition of a single node has the value %s, want an empty cut", f.Value)
	}
}

// A final phase whose generator never finishes stops after maxFinalDuration, even if requests are
// pending.
func TestFinalPhaseIsBounded(t *testing.T) {
	c := newConfig(t, "kafka")
	polls := 0
	w := runToEnd(t, c, func(m network.Message, head network.Head) string {
		switch head.Type {
		case "send":
			return `{"type":"send_ok","offset":0}`
		case "list_committed_offsets":
			return `{"type":"list_committed_offsets_ok","offsets":{}}`
		}
		polls++
		if polls%50 == 0 {
			return ""
		}
		return `{"type":"poll_ok","msgs":{}}`
	})
	if end := c.TimeLimit + c.Recovery + maxFinalDuration; w.now < end || w.now > end+2*c.Timeout {
		t.Errorf("the run ended at %v, want %v plus at most two timeouts", w.now, end)
	}
	ops, findings := w.interp.History(), w.interp.findings
	last := ops[len(ops)-1]
	if len(findings) > 0 || !last.Final || last.F != "poll" {
		t.Errorf("got findings %v and the last operation %+v, want no findings and a final poll", findings, last)
	}
}

func TestHealAtTimeLimit(t *testing.T) {
	for _, name := range []string{"g-counter", "echo"} {
		c := newConfig(t, name)
		c.HealAtTimeLimit = true
		c.Kinds = []string{"partition", "pause"}
		c.ScriptedFaults = []ScriptedFault{
			{Fault: Fault{F: "start-partition", Kind: "partition", Begin: true}},
		}
		c.TimeLimit = time.Second
		w := runToEnd(t, c, func(network.Message, network.Head) string { return "" })
		if want := []string{"0 start-partition", "1000 stop-partition"}; !slices.Equal(w.faults, want) {
			t.Errorf("%s: faults = %q, want %q", name, w.faults, want)
		}
	}
}

func TestLastWriteRunsAloneBeforeRecovery(t *testing.T) {
	for _, test := range []struct {
		workload      string
		rate          float64
		enabled, want bool
	}{
		{"g-counter", 200, true, true},
		{"pn-counter", 200, true, true},
		{"g-counter", 200, false, false},
		{"g-counter", 0, true, false},
		{"g-set", 200, true, false},
	} {
		c := newConfig(t, test.workload)
		c.Rate, c.ProvokeStaleReads, c.TimeLimit = test.rate, test.enabled, time.Second
		w := runToEnd(t, c, respondOK)
		ops := w.interp.History()
		i := slices.IndexFunc(ops, func(op history.Op) bool {
			return op.Type == history.Invoke && op.Time >= c.TimeLimit
		})
		if !test.want {
			if !ops[i].Final || w.staleReadsAt != 0 {
				t.Errorf("%+v: got %+v and stale reads at %v, want neither", test, ops[i], w.staleReadsAt)
			}
			continue
		}
		add, ack, read := ops[i], ops[i+1], ops[i+2]
		if add.F != "add" || string(add.Value) != "1" || !read.Final ||
			read.Time != ack.Time+c.Recovery || w.staleReadsAt != read.Time {
			t.Errorf("%+v: got %+v and stale reads at %v, want an add, recovery and stale final reads",
				test, ops[i:], w.staleReadsAt)
		}
	}
}
