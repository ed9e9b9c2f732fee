package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// TestMain lets the test binary act as a node, if its first argument is "node".
func TestMain(m *testing.M) {
	if len(os.Args) == 3 && os.Args[1] == "node" {
		runNode(os.Args[2])
		return
	}
	m.Run()
}

// runNode is a counter for a single node, with the given flaw.
func runNode(flaw string) {
	sum := 0
	for decoder := json.NewDecoder(os.Stdin); ; {
		var m struct {
			Src, Dest string
			Body      struct {
				Type  string
				ID    int `json:"msg_id"`
				Delta int
			}
		}
		if decoder.Decode(&m) != nil {
			return
		}
		reply := object{"type": m.Body.Type + "_ok", "in_reply_to": m.Body.ID, "value": sum}
		switch m.Body.Type + " " + flaw {
		case "init fails":
			reply["type"] = "error"
		case "init chatters":
			fmt.Println(`{"src":"n0","dest":"c0","body":{"type":"init_ok"}}`)
		case "read floods":
			fmt.Println(strings.Repeat("x", maxMessageBytes))
		case "add doubles":
			sum += 2 * m.Body.Delta
		case "add rejects":
			reply["type"], reply["code"] = "error", 11
		case "add panics":
			panic("out of luck")
		default:
			sum += m.Body.Delta
		}
		fmt.Println(encode(object{"src": m.Dest, "dest": m.Src, "body": reply}))
	}
}

// newTestHarness returns a harness whose nodes are only inboxes.
func newTestHarness(t *testing.T, options string) (*harness, workload) {
	o, err := parseOptions(append(strings.Fields(options), "--bin", os.Args[0]), io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	h := newHarness(t.Context(), o)
	for _, node := range h.nodes {
		h.processes[node] = &process{node: node, inbox: make(chan string, 1000), ready: true}
	}
	return h, workloads[o.workloadName].create(h)
}

func parse(text string) (b body) {
	if err := json.Unmarshal([]byte(text), &b); err != nil {
		panic(err)
	}
	return b
}

// replying returns a sender that gets a fixed reply.
func replying(field, value string) sender {
	return func(int, string, object) (body, outcome) {
		return body{field: json.RawMessage(value)}, acknowledged
	}
}

// wantFailure checks that the run has failed with a text, or has not failed if the text is empty.
func wantFailure(t *testing.T, h *harness, history any, want string) {
	t.Helper()
	err := context.Cause(h.ctx)
	if (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("%+v: the failure is %v, want %q", history, err, want)
	}
}

func TestBroadcastChecker(t *testing.T) {
	for _, c := range []struct{ options, reads, want string }{
		{"--causal", "null [1] [2,1]", ""},
		{"--causal", "[1,2,3]", ""},
		{"", "[2] [] [1,2]", ""},
		{"--causal", "[2]", "returned 2 without 1"},
		{"--causal", "[1,2] [1]", "has lost 2"},
		{"", "[1] [1,2,1]", "2 copies of 1"},
		{"", "[1,2,4]", "returned 4, which was rejected"},
		{"", "[1,2,5]", "must come from a client, but n0 returned 5"},
		{"", "[1]", "still lacks 2"},
		{"", "[3] [1,2]", "still lacks 3"},
		{"", `["1"]`, `must have the field "messages"`},
	} {
		h, w := newTestHarness(t, "-w broadcast "+c.options)
		b := w.(*broadcast)
		b.outcomes = map[int]outcome{1: acknowledged, 2: acknowledged, 3: open, 4: rejected}
		b.causes[2] = []int{1}
		var last []int
		for read := range strings.FieldsSeq(c.reads) {
			last = b.checkRead(replying("messages", read), 0, "n0")
		}
		if f := b.findMissing("n0", last); f != nil {
			h.stop(f)
		}
		wantFailure(t, h, c, c.want)
	}
}

func TestCounterChecker(t *testing.T) {
	for reads, want := range map[string]string{
		"10 10 15": "",
		"9":        "1 too low",
		"20":       "5 more",
		"15 10":    "returned 15 and then 10",
		"10.5":     `must have the field "value"`,
	} {
		h, _ := newTestHarness(t, "-w g-counter")
		c := &counter{harness: h, least: 10, most: 15}
		for read := range strings.FieldsSeq(reads) {
			c.checkRead(replying("value", read), 0, "n0")
		}
		wantFailure(t, h, reads, want)
	}
}

// The sum must be 2. The node n0 first gets the old value 1, and then reads some keys again.
func TestStaleReadIsExplained(t *testing.T) {
	for _, c := range []struct {
		node, value, rereadKey string
		wantHint               bool
	}{
		{"n0", "1", "other", true},
		{"n0", "1", "sum", false},
		{"n0", "3", "other", false},
		{"n1", "1", "other", false},
	} {
		h, _ := newTestHarness(t, "-w g-counter")
		dir := t.TempDir()
		h.log, _ = os.Create(dir + "/messages.log")
		send := func(node, kind, key string, value int) {
			h.stores["seq-kv"].unlucky = node
			request := object{"type": kind, "key": key, "value": value}
			h.callStore(h.processes[node], message{node, "seq-kv", request.toBody()})
		}
		send("n0", "write", "sum", 1)
		send("n1", "write", "sum", 2)
		send("n0", "read", "sum", 0)
		send("n0", "write", "other", 7)
		for range 5 {
			send("n0", "read", c.rereadKey, 0)
		}
		(&counter{harness: h, least: 2, most: 2}).checkRead(replying("value", c.value), 0, c.node)
		h.log.Close()

		f := context.Cause(h.ctx).(*failure)
		f.explain(dir)
		hasHint := strings.Contains(f.text, `an old value of the key "sum"`)
		hasRead := strings.Contains(f.text, `n0 -> seq-kv read "sum": STALE {"type":"read_ok","value":1}`)
		if hasHint != c.wantHint || (hasHint && !hasRead) {
			t.Errorf("%+v: the explanation is\n%s", c, f.text)
		}
	}
}

func TestCounterMayStartAtNull(t *testing.T) {
	h, w := newTestHarness(t, "-w g-counter")
	w.(*counter).checkRead(replying("value", "null"), 0, "n0")
	wantFailure(t, h, "null", "")
}

func TestCounterAllowsAnAddDuringARead(t *testing.T) {
	for _, value := range []string{"0", "5"} {
		h, _ := newTestHarness(t, "-w g-counter")
		c := &counter{harness: h}
		c.checkRead(func(int, string, object) (body, outcome) {
			c.least, c.most = 5, 5
			return body{"value": json.RawMessage(value)}, acknowledged
		}, 0, "n0")
		wantFailure(t, h, value, "")
	}
}

func TestBankChecker(t *testing.T) {
	for _, c := range []struct {
		amount   int // of a transfer that competes with an acknowledged one of 600
		outcome  outcome
		balances []int
		want     string
	}{
		{400, acknowledged, []int{0, 2000, 1000, 1000}, ""},
		{401, rejected, []int{400, 1600, 7, 1993}, ""},
		{401, acknowledged, nil, "account 0 has -1 after"},
		{400, rejected, nil, "account 0 has 400 after"},
		{100, acknowledged, []int{200, 1800, 1000, 1000}, "[200 1800] instead of [300 1700]"},
		{100, acknowledged, []int{400, 1600, 1000, 1000}, "[400 1600] instead of [300 1700]"},
		{100, acknowledged, []int{300, 1693, 1000, 1000}, "If your ledger has a fee"},
		{100, acknowledged, []int{300, 1700, 900, 1000}, "accounts 2 and 3 must always have 2000"},
	} {
		h, _ := newTestHarness(t, "-w bank --concurrency 2")
		b := &bank{harness: h, balances: []int{1000, 1000, 1000, 1000}}
		b.checkTransfers(0, []transfer{{"a", 0, 1, c.amount, c.outcome}, {"b", 0, 1, 600, acknowledged}})
		balances := map[string]object{"fees": {"posted": 7}}
		for account, posted := range c.balances {
			balances[fmt.Sprint(account)] = object{"posted": posted}
		}
		b.checkRead(replying("balances", encode(balances)), 0, "n0")
		wantFailure(t, h, c, c.want)
	}
}

// Every request here gets the oldest state that is allowed.
func TestSequentialStore(t *testing.T) {
	s := newStore(31)
	for _, c := range []struct{ node, request, want string }{
		{"n0", `"write","key":"x","value":1`, "write_ok"},
		{"n1", `"read","key":"x"`, `"code":20`},
		{"n1", `"cas","key":"x","from":0,"to":9,"create_if_not_exists":true`, `"code":22`},
		{"n1", `"cas","key":"x","from":1,"to":{"a":9007199254740993,"b":2}`, "cas_ok"},
		{"n0", `"write","key":"x","value":1`, "write_ok"}, // This changes nothing in n0's state.
		{"n0", `"read","key":"x"`, `"value":1`},
		{"n0", `"write","key":"y","value":7`, "write_ok"},
		{"n0", `"read","key":"x"`, "9007199254740993"},
		{"n0", `"cas","key":"x","from":{"b":2, "a":9007199254740993},"to":3`, "cas_ok"},
		{"n0", `"cas","key":"x","from":2,"to":4`, "current value 3 is not 2"},
		{"n0", `"cas","key":"z","from":0,"to":1,"create_if_not_exists":false`, `"code":20`},
		{"n0", `"cas","key":"z","from":0,"to":1,"create_if_not_exists":1`, "cas_ok"},
		{"n0", `"delete","key":"x"`, `"code":10`},
	} {
		s.unlucky = c.node
		reply, _ := s.execute(c.node, parse(`{"type":`+c.request+`}`))
		if !strings.Contains(encode(reply), c.want) {
			t.Errorf("%s: %s = %s, want %s", c.node, c.request, encode(reply), c.want)
		}
	}
}

func TestReadsNeverGoBack(t *testing.T) {
	for _, maxLag := range []int{0, 31} {
		s, last := newStore(maxLag), 0
		for newest := 1; newest < 200; newest++ {
			s.execute("n0", object{"type": "write", "key": 1, "value": newest}.toBody())
			reply, _ := s.execute("n1", parse(`{"type":"read","key":1}`))
			got := 0
			fmt.Sscan(encode(reply["value"]), &got)
			if want := max(last, newest-maxLag); got < want {
				t.Fatalf("with a lag of %d, read = %d, want at least %d", maxLag, got, want)
			}
			last = got
		}
	}
}

func TestRoute(t *testing.T) {
	for _, c := range []struct{ line, receiver, want string }{
		{`{"src":"n0","dest":"n1","body":{}}`, "n1", ""},
		{`{"src":"n0","dest":"n2","body":{}}`, "", ""},
		{`{"src":"n0","dest":"seq-kv","body":{"type":"read"}}`, "n0", ""},
		{`{"src":"n0","dest":"n9","body":{}}`, "", "does not exist"},
		{`{"src":"n0","dest":"lww-kv","body":{}}`, "", "full harness"},
		{`{"src":"c3","dest":"n1","body":{}}`, "n1", ""}, // A node may forward a request,
		{`{"src":"n3","dest":"n2","body":{}}`, "", ""},   // but not across a partition.
		{`{"src":"n1","dest":"lin-kv","body":{"type":"read"}}`, "n1", ""},
		{`{"src":"n0","dest":"lin-kv","body":{"type":"error"}}`, "", ""},
		{`{"src":"n0","dest":"lin-kv","body":{"type":"read_ok"}}`, "", ""},
		{`{"dest":"n1","body":{}}`, "", "before it had the node_id"},
		{`starting`, "", "Use stderr"},
	} {
		h, _ := newTestHarness(t, "-w broadcast")
		h.cutOff = []string{"n0", "n1"}
		for _, p := range h.processes {
			p.ready = false // A node can use its peers and the stores during init.
		}
		h.route(h.processes["n0"], []byte(c.line))
		wantFailure(t, h, c.line, c.want)
		for node, p := range h.processes {
			if (len(p.inbox) == 1) != (node == c.receiver) {
				t.Errorf("%s: %s got %d messages, want one for %q", c.line, node, len(p.inbox), c.receiver)
			}
		}
	}
}

func TestMessagesKeepTheirSrcAndGetAnID(t *testing.T) {
	h, _ := newTestHarness(t, "-w broadcast")
	for i, dest := range []string{"n1", "n1", "n2"} {
		fields := `"src":"c3","dest":"` + dest + `","body":{}}`
		h.route(h.processes["n0"], []byte("{"+fields))
		got := <-h.processes[dest].inbox
		if want := fmt.Sprintf(`{"id":%d,%s`, i+1, fields); got != want {
			t.Errorf("%s got %s, want %s", dest, got, want)
		}
	}
}

// A node that is restarting can already reply to a request that a peer has forwarded.
func TestFirstReplyCounts(t *testing.T) {
	h, _ := newTestHarness(t, "-w g-counter")
	restarting := h.processes["n1"]
	restarting.ready = false
	for _, kind := range []string{"add_ok", "error"} {
		const line = `{"src":"n1","dest":"c0","body":{"type":%q,"code":11,"in_reply_to":2}}`
		h.route(restarting, fmt.Appendf(nil, line, kind))
	}
	if _, got := h.call(0, "n0", object{"type": "add"}); got != acknowledged || restarting.ready {
		t.Errorf("the add is %s, and n1.ready is %v; want acknowledged and false", got, restarting.ready)
	}
	wantFailure(t, h, "two replies", "")
}

// simulate runs a workload in virtual time, and calls handle for each request to a node. The node
// n4 needs initSeconds for its init. In handle, h.wait and h.sleep delay only that reply.
func simulate(t *testing.T, h *harness, initSeconds float64, handle func(message) object) {
	for _, p := range h.processes {
		go func() {
			for line := range p.inbox {
				var m message
				json.Unmarshal([]byte(line), &m)
				go h.inTurn(func() {
					reply := object{"type": m.Body.kind() + "_ok", "in_reply_to": m.Body["msg_id"]}
					maps.Copy(reply, handle(m))
					h.transmit(message{m.Dest, m.Src, reply.toBody()})
				})
			}
		}()
		defer close(p.inbox)
	}
	t.Cleanup(func() { time.Sleep(time.Second) }) // The clock stops at its next tick.
	h.inTurn(func() {
		h.processes["n4"].ready = false
		h.after(initSeconds, func() { h.processes["n4"].ready = true })
		h.run(workloads[h.workloadName])
	})
}

// These nodes rely on everything that Maelstrom's clients guarantee.
func TestOrderOfRequests(t *testing.T) {
	for initSeconds, want := range map[float64]string{24: "", 26: "n4 has not replied to c0's init"} {
		synctest.Test(t, func(t *testing.T) {
			h, _ := newTestHarness(t, "-w broadcast --time-limit 2 --rate 100")
			var values []json.RawMessage
			topologies := 0
			isBusy := map[string]bool{} // by client
			simulate(t, h, initSeconds, func(m message) object {
				if h.now < initSeconds {
					t.Errorf("%s got %v before n4 had replied to init", m.Dest, m.Body)
				}
				switch m.Body.kind() {
				case "topology":
					topologies++
					h.wait(func() bool { return topologies == len(h.nodes) })
				case "broadcast":
					if isBusy[m.Src] {
						t.Errorf("%s has two requests in progress", m.Src)
					}
					isBusy[m.Src] = true
					h.sleep(0.01)
					isBusy[m.Src] = false
					values = append(values, m.Body["message"])
				}
				return object{"messages": values}
			})
			wantFailure(t, h, initSeconds, want)
		})
	}
}

// Maelstrom leaves the nodes alone for 10 seconds before its final reads.
func TestFinalReadsMayFailDuringTheRecovery(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, _ := newTestHarness(t, "-w broadcast --time-limit 2 --rate 100")
		var values []json.RawMessage
		simulate(t, h, 0, func(m message) object {
			if m.Body.kind() == "read" && h.now < 2+10 {
				return errorReply(codeUnavailable, "no leader")
			}
			if m.Body.kind() == "broadcast" {
				values = append(values, m.Body["message"])
			}
			return object{"messages": values}
		})
		wantFailure(t, h, "no leader", "")
	})
}

type idleWorkload struct{}

func (idleWorkload) setup(string)     {}
func (idleWorkload) step(int, string) {}
func (idleWorkload) finish()          {}

func TestWorkloadWithoutRequestsIsNotValid(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, _ := newTestHarness(t, "-w bank --time-limit 1")
		entry := workloadEntry{func(*harness) workload { return idleWorkload{} }, "work_ok"}
		h.inTurn(func() { h.run(entry) })
		wantFailure(t, h, "no requests", `no reply had the type "work_ok"`)
		time.Sleep(time.Second) // The clock stops at its next tick.
	})
}

func TestWorkloadCallsAMissingNode(t *testing.T) {
	h, _ := newTestHarness(t, "-w bank")
	h.call(0, "n9", object{"type": "read"})
	wantFailure(t, h, "n9", `the workload called "n9"`)
}

func TestStoreFaults(t *testing.T) {
	for fault, wantStored := range map[string]int{"store-partition": 997, "lost-reply": 1000} {
		h, _ := newTestHarness(t, "-w bank --nemesis "+fault)
		h.maxLosses = 3
		p := h.processes["n0"]
		for key := range 1000 {
			write := object{"type": "write", "key": key, "value": 1}
			h.callStore(p, message{"n0", "seq-kv", write.toBody()})
		}
		if stored := len(h.stores["seq-kv"].values); stored != wantStored || len(p.inbox) != 997 {
			t.Errorf("%s: %d keys and %d replies, want %d and 997", fault, stored, len(p.inbox), wantStored)
		}
	}
}

func TestOutcomes(t *testing.T) {
	for _, c := range []struct {
		reply   string
		cutOff  []string
		outcome outcome
		want    string
	}{
		{`{"type":"add_ok"}`, nil, acknowledged, ""},
		{`{"type":"error","code":11}`, nil, rejected, ""},
		{`{"type":"error","code":13}`, nil, open, ""},
		{`{"type":"error","code":500}`, nil, open, ""},
		{`{"type":"error","code":1000}`, nil, open, ""},
		{`{"type":"error"}`, nil, open, ""},
		{`{"type":"read_ok"}`, nil, open, "INVALID: The reply to add must be add_ok, but n0 sent read_ok"},
		{`null`, []string{"n0"}, open, ""},
		{`null`, nil, open, "UNKNOWN: n0 has not replied to c0's add"},
	} {
		synctest.Test(t, func(t *testing.T) {
			h, _ := newTestHarness(t, "-w g-counter")
			h.cutOff = c.cutOff
			h.replies["c0 2"] = parse(c.reply)
			h.running.Go(h.keepTime)
			h.inTurn(func() {
				if _, got := h.call(0, "n0", object{"type": "add"}); got != c.outcome {
					t.Errorf("the outcome of %s is %s, want %s", c.reply, got, c.outcome)
				}
			})
			wantFailure(t, h, c, c.want)
			h.stop(nil)
			h.running.Wait()
		})
	}
}

func TestFrozenClockDelaysDeadlines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, _ := newTestHarness(t, "-w g-counter")
		ranAt := -1.0
		h.inTurn(func() { h.after(2, func() { ranAt = h.now }) })
		for _, c := range []struct{ now, want float64 }{{1, -1}, {2, 2}} {
			h.inTurn(func() { h.now = c.now })
			time.Sleep(time.Minute)
			synctest.Wait()
			if ranAt != c.want {
				t.Errorf("at %v seconds, ranAt = %v, want %v", c.now, ranAt, c.want)
			}
		}
	})
}

func TestProgressNeedsNoLock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, _ := newTestHarness(t, "-w broadcast --time-limit 15")
		h.running.Go(h.keepTime)
		time.Sleep(time.Second + tick/2)
		h.stop(nil)
		h.running.Wait()

		ctx, cancel := context.WithTimeout(t.Context(), 55*time.Second)
		defer cancel()
		var out strings.Builder
		h.inTurn(func() {
			for range 3 {
				h.route(h.processes["n0"], []byte(`{"src":"n0","dest":"n1","body":{}}`))
			}
			h.reportProgress(ctx, &out)
		})
		const state = "The run's clock is at 1.0s, its time limit is 15s, and the nodes have sent 3 messages.\n"
		want := "Still running after 40s. " + state + "Still running after 50s. " + state
		if out.String() != want {
			t.Errorf("the progress is %q, want %q", &out, want)
		}
	})
}

func TestOnlyInjectedFaultsAreCounted(t *testing.T) {
	for faults, want := range map[string]string{
		"kill,lost-reply": `{}`,
		"kill,partition":  `{"lost between nodes":0}`,
	} {
		h, _ := newTestHarness(t, "-w bank --nemesis "+faults)
		if got := encode(h.counts); got != want {
			t.Errorf("%s: the first counts are %s, want %s", faults, got, want)
		}
	}
}

// The verdict is about the seats 1 and 5. Retries, kills and other faults follow the first one's
// lost reply, and the second one's line is so long that it must be shortened around the seat.
func TestVerdictShowsLostReplies(t *testing.T) {
	lost := func(seat, padding int) string {
		const line = `0.50s n0 -> lin-kv cas 7: FAULT, written but reply lost {"from":"%s","to":"seat%d"}`
		return fmt.Sprintf(line+"\n", strings.Repeat("x", padding), seat)
	}
	log := lost(1, 0) + lost(2, 0) + lost(3, 0) + lost(4, 0) + lost(5, 200) + strings.Repeat(
		"1.50s n0 -> lin-kv read \"seat1\": {}\n1.50s FAULT: n1 is killed and restarted\n", 3)
	dir := t.TempDir()
	os.WriteFile(dir+"/messages.log", []byte(log), 0o600)
	f := invalid("The seat is taken.").show(anyLine.with("seat1"), anyLine.with("seat5"))
	f.explain(dir)
	for seat, want := range map[int]bool{1: true, 2: false, 3: true, 5: true} {
		if got := strings.Contains(f.text, fmt.Sprintf(`"to":"seat%d"`, seat)); got != want {
			t.Errorf("the lost reply for seat %d is shown: %v, want %v\n%s", seat, got, want, f.text)
		}
	}
}

func TestCheckRejectsOtherNames(t *testing.T) {
	for _, command := range []string{"check typo", "check chat pay"} {
		var out strings.Builder
		if code := run(strings.Fields(command), &out); code != exitArguments {
			t.Errorf("%s: got exit code %d and\n%s\nwant %d", command, code, &out, exitArguments)
		}
	}
}

func TestRuns(t *testing.T) {
	for _, c := range []struct {
		options string
		code    int
		want    string
	}{
		{"-- node correct", 0, "VALID, with"},
		{"-- node chatters", 0, "VALID, with"},
		{"-- node fails", exitInvalid, "must be init_ok"},
		{"--rate 9 -- node fails", exitInvalid, "c0 -> n0 init"},
		{"-- node floods", exitUnknown, "too long"},
		{"-- node doubles", exitInvalid, `c0 -> n0 add {"delta"`},
		{"-- node panics", exitInvalid, "panic: out of luck"},
		{"-- node rejects", exitUnknown, `The last reply to add was error {"code":11`},
		{"--nemesis kill -- node correct", exitInvalid, "n0 is killed and restarted"},
		{"--nemesis lost-reply -- node correct", exitUnknown, "never happened"},
		{"-w missing", exitArguments, "full harness"},
		{"--nemesis pause", exitArguments, "full harness"},
		{"--seed 1", exitArguments, "full harness"},
		{"--causal", exitArguments, "needs -w broadcast"},
		{"--rate NaN", exitArguments, "--rate > 0"},
		{"--concurrency two", exitArguments, "must be from 1"},
		{"--bin missing", exitArguments, "--bin must be"},
		{"node --rate 1", exitArguments, `unexpected "node"`},
	} {
		t.Run(c.options, func(t *testing.T) {
			t.Parallel()
			const options = "-w g-counter --node-count 1 --time-limit 1 --rate 200 --recovery 0 "
			args := []string{"test", "--bin", os.Args[0], "--store", t.TempDir()}
			var out strings.Builder
			code := run(append(args, strings.Fields(options+c.options)...), &out)
			if code != c.code || !strings.Contains(out.String(), c.want) {
				t.Errorf("got exit code %d and\n%s\nwant %d and %q", code, &out, c.code, c.want)
			}
		})
	}
}

func TestPatterns(t *testing.T) {
	const line = `0.50s n10 -> c2 read_ok {"id":"a+b","messages":[123,4]}`
	for p, want := range map[pattern]bool{
		messages("n10", "c2"):                                  true,
		messages("n1", anyone):                                 false,
		messages(anyone, anyNode):                              false,
		messages(anyNode, anyClient).with("read_ok").with(123): true,
		anyLine.with(12):                                       false,
		anyLine.with(23):                                       false,
		anyLine.with(`"a+b"`):                                  true,
		anyLine.with("error").or(anyLine.with(4)):              true,
		anyLine.with(4).or(anyLine).with("error"):              false,
	} {
		if got := regexp.MustCompile(string(p)).MatchString(line); got != want {
			t.Errorf("%s matches %s: %v, want %v", p, line, got, want)
		}
	}
}

func TestExcerpt(t *testing.T) {
	path := filepath.Join(t.TempDir(), "log")
	long := "start" + strings.Repeat("가", 300) + "needle" + strings.Repeat("x", 300)
	os.WriteFile(path, []byte("a1\n"+long+"\na2\na3\n2027/01/01 10:00:00 Sent {a4}\n"), 0o600)
	got := map[string]string{}
	for _, line := range strings.Split(excerpt(path, 2, `a\d`, "needle"), "\n")[3:] {
		number, text, _ := strings.Cut(strings.TrimSpace(line), "  ")
		got[number] = text
	}
	numbers := slices.Sorted(maps.Keys(got))
	if !slices.Equal(numbers, []string{"2", "3", "4"}) || !strings.Contains(got["2"], "가needle") {
		t.Errorf("excerpt = %q, want the lines 2 to 4, with the needle", got)
	}
}
