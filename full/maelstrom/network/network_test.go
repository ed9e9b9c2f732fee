package network

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"dongne/full/maelstrom/history"
)

const ms = time.Millisecond

func newNetwork(mean time.Duration, distribution Distribution) *Network {
	n := New(mean, distribution, rand.New(rand.NewPCG(1, 1)))
	for _, name := range []string{"n1", "n2", "n3", "c1", "seq-kv"} {
		n.Open(name)
	}
	return n
}

func send(t *testing.T, n *Network, now time.Duration, src, dest, kind string) {
	t.Helper()
	body := json.RawMessage(`{"type":"` + kind + `"}`)
	if _, err := n.Send(now, Message{Src: src, Dest: dest, Body: body}); err != nil {
		t.Fatal(err)
	}
}

// takeAll takes all messages that are due for an endpoint, and returns their types.
func takeAll(n *Network, now time.Duration, name string) (all []string) {
	for m, ok := n.Take(now, name); ok; m, ok = n.Take(now, name) {
		head, _, _ := ParseBody(m.Body)
		all = append(all, head.Type)
	}
	return all
}

func TestLatencyAndLag(t *testing.T) {
	n := newNetwork(100*ms, Constant)
	send(t, n, 0, "n1", "n2", "a")
	send(t, n, 10*ms, "n1", "n2", "b")
	send(t, n, 10*ms, "c1", "n3", "client")
	send(t, n, 10*ms, "n1", "seq-kv", "service")
	if got := n.Due(0, "n2"); got != 100*ms {
		t.Errorf("Due(n2) = %v, want 100ms", got)
	}
	if got := takeAll(n, 99*ms, "n2"); got != nil {
		t.Errorf("at 99 ms, n2 received %q, want nothing", got)
	}
	if got := takeAll(n, 105*ms, "n2"); !slices.Equal(got, []string{"a"}) {
		t.Errorf("at 105 ms, n2 received %q, want a", got)
	}
	if got := n.Lag(); got != 5*ms || n.Lag() != 0 {
		t.Errorf("Lag() = %v, want 5ms, and 0 on the next call", got)
	}
	takeAll(n, 110*ms, "n2")
	send(t, n, 200*ms, "n1", "n2", "c")
	n.Due(200*ms, "n2")
	takeAll(n, 315*ms, "n2")
	n.RecordLag(12 * ms)
	// The message "c" was due at 300 ms and was taken 15 ms late. No other message exceeded the
	// allowed lag, which is a tenth of the mean latency.
	if got, want := n.LagStats(), (history.Lag{Worst: 15 * ms, Messages: 1, Allowed: 10 * ms}); got != want {
		t.Errorf("LagStats() = %+v, want %+v", got, want)
	}
	if got := n.Due(10*ms, "n3"); got != 10*ms {
		t.Errorf("a client's message is due at %v, want 10ms, without latency", got)
	}
	if got := n.Due(10*ms, "seq-kv"); got != 110*ms {
		t.Errorf("a service's message is due at %v, want 110 ms", got)
	}
	if got := n.Due(10*ms, "n1"); got != Never {
		t.Errorf("Due() of an empty queue = %v, want Never", got)
	}
}

// While a receiver waits for one message, later messages wait too, even if they are due earlier.
func TestHeadOfLineBlocking(t *testing.T) {
	n := newNetwork(100*ms, Constant)
	send(t, n, 0, "n1", "n2", "slow")
	if got := n.Due(0, "n2"); got != 100*ms { // this call starts the wait
		t.Fatalf("Due(n2) = %v, want 100ms", got)
	}
	send(t, n, 10*ms, "c1", "n2", "client")
	if got := takeAll(n, 99*ms, "n2"); got != nil {
		t.Errorf("at 99 ms, n2 received %q, want nothing", got)
	}
	if got := takeAll(n, 100*ms, "n2"); !slices.Equal(got, []string{"slow", "client"}) {
		t.Errorf("at 100 ms, n2 received %q, want slow and client", got)
	}
	if lag := n.Lag(); lag != 0 { // the client's message could not have been taken earlier
		t.Errorf("Lag() = %v, want 0", lag)
	}
}

// The network checks for a partition when the receiver starts to wait for a message.
func TestPartitionAppliesWhenWaitStarts(t *testing.T) {
	n := newNetwork(100*ms, Constant)
	// n2 receives nothing from n1. The other direction still works.
	cut := map[string][]string{"n2": {"n1"}}
	send(t, n, 0, "n1", "n2", "waited for")
	n.Due(0, "n2")
	send(t, n, 1*ms, "n1", "n2", "queued when the cut begins")
	n.Block(cut)
	send(t, n, 2*ms, "n2", "n1", "the other way")
	send(t, n, 2*ms, "n3", "n2", "from another")
	if got := takeAll(n, 200*ms, "n2"); !slices.Equal(got, []string{"waited for", "from another"}) {
		t.Errorf("n2 received %q, want the message that it was waiting for and the one from n3", got)
	}
	if got := takeAll(n, 200*ms, "n1"); !slices.Equal(got, []string{"the other way"}) {
		t.Errorf("n1 received %q, want the message in the direction that is not cut", got)
	}
	send(t, n, 300*ms, "n1", "n2", "still queued when the partition heals")
	n.Block(nil)
	if got := takeAll(n, 400*ms, "n2"); !slices.Equal(got, []string{"still queued when the partition heals"}) {
		t.Errorf("n2 received %q, want the message that was still queued", got)
	}
	if got := n.Journal().Dropped; got != 1 {
		t.Errorf("Journal().Dropped = %d, want 1", got)
	}
}

func TestOpenAndCloseEndpoints(t *testing.T) {
	n := newNetwork(0, Constant)
	for _, m := range []Message{{Src: "n1", Dest: "n9"}, {Src: "n9", Dest: "n1"}} {
		if _, err := n.Send(0, m); fmt.Sprint(err) != `there is no "n9" in the network` {
			t.Errorf("Send(%v) = %v, want an error about n9", m, err)
		}
	}
	send(t, n, 0, "n1", "n2", "x")
	n.Open("n2")
	if got := takeAll(n, ms, "n2"); got != nil {
		t.Errorf("a reopened endpoint received %q, want nothing", got)
	}
	n.Close("n2")
	if n.Presence("n2") != Absent || n.Presence("n1") != Present {
		t.Errorf("Presence(n2), Presence(n1) = %v, %v; want Absent, Present", n.Presence("n2"), n.Presence("n1"))
	}
}

func TestJournalCountsAndTruncates(t *testing.T) {
	n := newNetwork(0, Constant)
	send(t, n, 1, "c1", "n1", "init")
	send(t, n, 2, "c1", "n1", "echo")
	send(t, n, 3, "n1", "n2", "gossip")
	takeAll(n, 4, "n1")
	m := n.SendDirect(5, Message{Src: "n1", Dest: "n3", Body: json.RawMessage(`{"type": "init_ok"}`)})
	if m.ID != 3 {
		t.Errorf("SendDirect() assigned the ID %d, want 3", m.ID)
	}
	j := n.Journal()
	want := history.Journal{All: history.Count{Sent: 4, Received: 3},
		Clients: history.Count{Sent: 2, Received: 2}, Servers: history.Count{Sent: 2, Received: 1},
		Bodies: 2*len(`{"type":"echo"}`) + len(`{"type":"gossip"}`) + 2*len(`{"type": "init_ok"}`)}
	want.Events = []history.Event{
		{Time: 2, ID: 1, Src: "c1", Dest: "n1", Body: json.RawMessage(`{"type":"echo"}`)},
		{Time: 3, ID: 2, Src: "n1", Dest: "n2", Body: json.RawMessage(`{"type":"gossip"}`)},
		{Time: 4, ID: 1, Received: true, Src: "c1", Dest: "n1", Body: json.RawMessage(`{"type":"echo"}`)},
		{Time: 5, ID: 3, Src: "n1", Dest: "n3", Body: json.RawMessage(`{"type":"init_ok"}`)},
		{Time: 5, ID: 3, Received: true, Src: "n1", Dest: "n3", Body: json.RawMessage(`{"type":"init_ok"}`)},
	}
	if diff := cmp.Diff(want, j); diff != "" {
		t.Errorf("Journal() mismatch (-want +got):\n%s", diff)
	}
	// Once truncated, the journal omits small messages too.
	for _, body := range []string{strings.Repeat("x", history.MaxBodyBytes), "x"} {
		send(t, n, 5, "n1", "n2", body)
	}
	if j := n.Journal(); !j.Truncated || len(j.Events) != len(want.Events) || j.All.Sent != want.All.Sent+2 {
		t.Errorf("after an oversized body: truncated %v, %d events, %d sent; want true, 5 and 6",
			j.Truncated, len(j.Events), j.All.Sent)
	}
}

func TestDrawHasExpectedMeanAndRange(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	for _, c := range []struct {
		distribution Distribution
		low, high    time.Duration
	}{{Constant, 50 * ms, 50 * ms}, {Uniform, 0, 99 * ms}, {Exponential, 0, 2 * time.Second}} {
		var sum, lowest, highest time.Duration = 0, time.Hour, 0
		for range 20_000 {
			d := c.distribution.Draw(50*ms, rng)
			if d%ms != 0 {
				t.Fatalf("%s drew %v, want whole milliseconds", c.distribution, d)
			}
			sum, lowest, highest = sum+d, min(lowest, d), max(highest, d)
		}
		if mean := sum / 20_000; mean < 48*ms || mean > 52*ms || lowest < c.low || highest > c.high {
			t.Errorf("%s: Draw(50ms) has the mean %v and ranges from %v to %v, "+
				"want about 50ms and a range within %v to %v",
				c.distribution, mean, lowest, highest, c.low, c.high)
		}
		if d := c.distribution.Draw(0, rng); d != 0 {
			t.Errorf("%s: Draw(0) = %v, want 0", c.distribution, d)
		}
	}
}

// BenchmarkNetwork measures parsing, sending and taking one message, without any I/O.
func BenchmarkNetwork(b *testing.B) {
	n := New(0, Constant, rand.New(rand.NewPCG(1, 1)))
	n.Open("n1")
	n.Open("n2")
	line := []byte(`{"src":"n1","dest":"n2","body":{"type":"echo","echo":"Please echo 35","msg_id":12}}`)
	for b.Loop() {
		m, err := ParseLine(line)
		if err != nil {
			b.Fatal(err)
		}
		n.Send(0, m)
		n.Take(0, "n2")
	}
}

// A starting node receives messages in three stages. At first it receives only init. Once it is
// listening, it also receives messages from services and nodes. After its init_ok, it also receives
// client requests.
func TestStartingNodeReceivesInStages(t *testing.T) {
	n := newNetwork(0, Constant)
	n.Start("n1")
	takeSenders := func() (from []string) {
		for m, ok := n.Take(1, "n1"); ok; m, ok = n.Take(1, "n1") {
			from = append(from, m.Src)
		}
		return from
	}
	sendAll := func() {
		t.Helper()
		for _, src := range []string{"c1", "n2", "c1", "seq-kv"} {
			send(t, n, 1, src, "n1", "x")
		}
	}
	sendAll()
	for _, c := range []struct {
		state       string
		enter       func(name string)
		wantSenders []string
		ready       bool
	}{
		{"sent init", func(string) {}, nil, false},
		{"listening", n.Listen, []string{"n2", "seq-kv"}, false},
		{"started", n.Started, []string{"c1", "c1"}, true},
		{"stopped", func(name string) { n.Stop(name); n.Listen(name); sendAll() }, nil, false},
		{"sent init again", n.Start, nil, false},
		{"listening again", n.Listen, nil, false}, // messages to the previous process are lost
	} {
		c.enter("n1")
		diff := cmp.Diff(c.wantSenders, takeSenders())
		if diff != "" || n.Ready("n1") != c.ready || n.Due(1, "n1") != Never {
			t.Errorf("%s: Ready() = %v, Due() = %v; senders mismatch (-want +got):\n%s",
				c.state, n.Ready("n1"), n.Due(1, "n1"), diff)
		}
	}
}

func TestInitMessageAndReply(t *testing.T) {
	m := Init("c1", "n1", []string{"n1", "n2"})
	wantBody := `{"msg_id":1,"node_id":"n1","node_ids":["n1","n2"],"type":"init"}`
	if string(m.Body) != wantBody || m.Src != "c1" || m.Dest != "n1" {
		t.Errorf("Init() = %s from %s to %s, want %s from c1 to n1", m.Body, m.Src, m.Dest, wantBody)
	}
	for body, want := range map[string]struct {
		isReply   bool
		errorText string
	}{
		`{"type":"init_ok","in_reply_to":1}`:                              {true, ""},
		`{"type":"init_ok","in_reply_to":1,"msg_id":1e3}`:                 {true, `"msg_id" must be an integer`},
		`{"type":"init_ok"}`:                                              {true, `"in_reply_to" must be 1`},
		`{"type":"error","code":11,"in_reply_to":1}`:                      {true, "instead of init_ok"},
		`{"type":"gossip","msg_id":99999999999999999999}`:                 {false, ""},
		`{"type":"init_ok","in_reply_to":1,"msg_id":9223372036854775808}`: {true, ""},
	} {
		isReply, err := CheckInitReply(json.RawMessage(body))
		if isReply != want.isReply || (err == nil) != (want.errorText == "") ||
			err != nil && !strings.Contains(err.Error(), want.errorText) {
			t.Errorf("CheckInitReply(%s) = %v, %v; want %+v", body, isReply, err, want)
		}
	}
}

// A request that a node forwards with the client as its sender is subject to the same latency and
// partitions as the node's own messages.
func TestForwardedRequestCountsAsNodeMessage(t *testing.T) {
	n := newNetwork(100*ms, Constant)
	m := Message{Src: "c1", Dest: "n2", Body: json.RawMessage(`{"type":"x"}`), By: "n1"}
	forward := func() {
		if _, err := n.Send(0, m); err != nil {
			t.Fatal(err)
		}
	}
	forward()
	if due := n.Due(0, "n2"); due != 100*ms {
		t.Errorf("Due(n2) = %v, want 100ms", due)
	}
	if got, ok := n.Take(100*ms, "n2"); !ok || got.Src != "c1" {
		t.Errorf("Take(n2) = %+v, want a message from c1", got)
	}
	n.Block(map[string][]string{"n2": {"n1"}})
	forward()
	if got := takeAll(n, 200*ms, "n2"); got != nil {
		t.Errorf("during a partition, n2 received %v, want nothing", got)
	}
	if j := n.Journal(); j.Servers != (history.Count{Sent: 2, Received: 1}) {
		t.Errorf("Journal().Servers = %+v, want 2 sent and 1 received", j.Servers)
	}
}

func TestStoreLosses(t *testing.T) {
	for name, c := range map[string]struct {
		ackLoss     float64
		cut         map[string][]string
		wantDropped int
		want        history.StoreLosses
	}{
		"no fault":   {},
		"lost-reply": {1, nil, 2, history.StoreLosses{Acks: 2}},
		"peers":      {0, map[string][]string{"n1": {"n2"}}, 1, history.StoreLosses{}},
		"requests":   {0, map[string][]string{"seq-kv": {"n1"}}, 1, history.StoreLosses{Requests: 1}},
		"replies":    {0, map[string][]string{"n1": {"seq-kv"}}, 4, history.StoreLosses{Acks: 2}},
		"both":       {1, map[string][]string{"n1": {"seq-kv"}}, 4, history.StoreLosses{Acks: 2}},
	} {
		n := newNetwork(0, Constant)
		n.AckLoss = c.ackLoss
		n.Block(c.cut)
		for _, kind := range []string{"cas_ok", "write_ok", "read_ok", "error"} {
			send(t, n, 0, "seq-kv", "n1", kind)
		}
		send(t, n, 0, "n1", "seq-kv", "cas")
		send(t, n, 0, "n2", "n1", "cas_ok")
		send(t, n, 0, "seq-kv", "c1", "cas_ok") // the reply to a forwarded request
		dropped := n.Journal().All.Sent
		for _, receiver := range []string{"n1", "seq-kv", "c1"} {
			dropped -= len(takeAll(n, 0, receiver))
		}
		if dropped != c.wantDropped || n.StoreLosses != c.want {
			t.Errorf("%s: dropped %d with %+v, want %d with %+v",
				name, dropped, n.StoreLosses, c.wantDropped, c.want)
		}
	}
}

func TestAckLossIsAProbability(t *testing.T) {
	n := newNetwork(0, Constant)
	n.AckLoss = 0.25
	for range 1000 {
		send(t, n, 0, "seq-kv", "n1", "cas_ok")
	}
	if got := len(takeAll(n, 0, "n1")); got < 700 || got > 800 {
		t.Errorf("%d of 1000 acknowledgments arrived, want about 750", got)
	}
}
