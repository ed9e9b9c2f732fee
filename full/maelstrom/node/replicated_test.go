package node

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"dongne/full/internal/sharedlog"
)

// A counterHarness drives one counter node. The test acts as the clients, the store and the other
// nodes. The store's replies use these error codes: 20 if the key does not exist, and 22 if a cas
// failed because the slot is taken.
type counterHarness struct {
	t    *testing.T
	p    Program
	now  time.Duration
	sent []Body // messages that the test has not checked yet
	// receivers has the receiver of each message in sent.
	receivers []string
}

func newCounterHarness(t *testing.T, s Start) *counterHarness {
	return &counterHarness{t: t, p: startProgram(t, "g-counter", s)}
}

func (b *counterHarness) receive(src, data string, args ...any) {
	b.p.Receive(b.now, src, json.RawMessage(fmt.Sprintf(data, args...)))
	b.collectOutput()
}

func (b *counterHarness) collectOutput() {
	for _, m := range b.p.Ready(b.now).Send {
		b.sent, b.receivers = append(b.sent, m.Body.(Body)), append(b.receivers, m.To)
	}
}

// advance moves the clock forward, and calls Ready whenever the node is due to wake up.
func (b *counterHarness) advance(d time.Duration) {
	for end := b.now + d; ; {
		wake := b.p.Wake()
		if wake < 0 || wake > end {
			b.now = end
			return
		}
		b.now = max(wake, b.now)
		b.collectOutput()
		if b.p.Wake() == b.now {
			b.t.Fatal("Wake() returned the current time after Ready(), which is a busy loop")
		}
	}
}

// expectMessage removes and returns the next message that the node sent. It fails the test unless
// the message has the given receiver and type.
func (b *counterHarness) expectMessage(to, kind string) Body {
	b.t.Helper()
	if len(b.sent) == 0 {
		b.t.Fatalf("the node sent nothing, want %s to %s", kind, to)
	}
	m, dest := b.sent[0], b.receivers[0]
	b.sent, b.receivers = b.sent[1:], b.receivers[1:]
	if m["type"] != kind || dest != to {
		b.t.Fatalf("the node sent %v to %s, want %s to %s", m, dest, kind, to)
	}
	return m
}

func (b *counterHarness) expectNoMessage() {
	b.t.Helper()
	if len(b.sent) > 0 {
		b.t.Fatalf("the node sent %v to %v, want nothing", b.sent, b.receivers)
	}
}

// otherNodesBatch returns a batch with one add from another node, as bytes and in base64. prev is
// the hash of the previous slot.
func otherNodesBatch(slot uint64, prev sharedlog.Hash, delta int) (data []byte, text string) {
	batch := sharedlog.Batch{Slot: slot, Time: int64(slot) * 1000, Writer: sharedlog.Writer{1}, N: slot, Prev: prev,
		Commands: []sharedlog.Command{{Data: fmt.Appendf(nil, `{"c":"c77","n":%d,"d":%d}`, slot, delta)}}}
	data = batch.Encode()
	return data, base64.StdEncoding.EncodeToString(data)
}

// An add is acknowledged only after the store has confirmed its slot. Reads are then served from
// memory, until the sum is older than counterStaleness.
func TestAddIsAcknowledgedAfterSlotIsCreated(t *testing.T) {
	b := newCounterHarness(t, Start{})
	b.receive("c1", `{"type":"add","msg_id":1,"delta":4}`)
	b.expectNoMessage()
	b.advance(counterDelay)
	cas := b.expectMessage("seq-kv", "cas")
	if cas["key"] != "log/1" || cas["from"] != nil || cas["create_if_not_exists"] != true {
		t.Errorf("the node sent %v, want a cas that creates log/1", cas)
	}
	b.expectNoMessage()
	b.receive("seq-kv", `{"type":"cas_ok","in_reply_to":%d}`, cas["msg_id"])
	b.expectMessage("c1", "add_ok")
	b.receive("c2", `{"type":"read","msg_id":7}`)
	if read := b.expectMessage("c2", "read_ok"); read["value"] != int64(4) || read["in_reply_to"] != int64(7) {
		t.Errorf("the reply to the read is %v, want the value 4 in reply to 7", read)
	}
	b.expectNoMessage()
	if wake := b.p.Wake(); wake >= 0 {
		t.Errorf("an idle node's Wake() = %v, want never", wake)
	}
	b.advance(2 * counterStaleness)
	b.receive("c2", `{"type":"read","msg_id":8}`)
	b.expectNoMessage()
	b.advance(counterDelay)
	if cas := b.expectMessage("seq-kv", "cas"); cas["key"] != "log/2" {
		t.Errorf("a read of a stale sum created %v, want log/2", cas["key"])
	}
}

// After a timeout, the node tries again to create its slot. A reply to either attempt completes the
// operation. A reply that was meant for another incarnation of the node is ignored.
func TestCreateIsRetriedAfterTimeout(t *testing.T) {
	b := newCounterHarness(t, Start{})
	b.receive("c1", `{"type":"add","msg_id":1,"delta":4}`)
	b.advance(counterDelay)
	first := b.expectMessage("seq-kv", "cas")
	b.advance(minStoreTimeout)
	second := b.expectMessage("seq-kv", "cas")
	if first["msg_id"] == second["msg_id"] || first["to"] != second["to"] || first["key"] != second["key"] {
		t.Errorf("the attempts are %v and %v, want them to differ only in msg_id", first, second)
	}
	otherIncarnation := newCounterHarness(t, Start{Incarnation: 37})
	otherIncarnation.receive("c1", `{"type":"add","msg_id":1,"delta":4}`)
	otherIncarnation.advance(counterDelay)
	b.receive("seq-kv", `{"type":"cas_ok","in_reply_to":%d}`,
		otherIncarnation.expectMessage("seq-kv", "cas")["msg_id"])
	b.receive("seq-kv", `{"type":"error","code":13,"text":"","in_reply_to":%d}`, second["msg_id"])
	b.expectNoMessage()
	b.receive("seq-kv", `{"type":"cas_ok","in_reply_to":%d}`, first["msg_id"])
	b.expectMessage("c1", "add_ok")
	b.advance(time.Minute)
	b.expectNoMessage()
}

// If a node finds its slot taken, the slot may hold the node's own batch, whose confirmation was
// lost. If it holds another node's batch, that node's add counts too, and this node's add goes into
// the next slot.
func TestTakenSlotIsReadAndApplied(t *testing.T) {
	for _, isOwnBatch := range []bool{true, false} {
		b := newCounterHarness(t, Start{})
		b.receive("c1", `{"type":"add","msg_id":1,"delta":4}`)
		b.advance(counterDelay)
		cas := b.expectMessage("seq-kv", "cas")
		b.receive("seq-kv", `{"type":"error","code":22,"text":"","in_reply_to":%d}`, cas["msg_id"])
		read := b.expectMessage("seq-kv", "read")
		// The store replies that the slot does not exist. That read might be stale, so the node
		// must try to create the slot again.
		b.receive("seq-kv", `{"type":"error","code":20,"text":"","in_reply_to":%d}`, read["msg_id"])
		again := b.expectMessage("seq-kv", "cas")
		if again["to"] != cas["to"] || again["key"] != cas["key"] {
			t.Errorf("after a stale read, the node sent %v, want the same cas as before", again)
		}
		b.receive("seq-kv", `{"type":"error","code":22,"text":"","in_reply_to":%d}`, again["msg_id"])
		read = b.expectMessage("seq-kv", "read")
		data, text := otherNodesBatch(1, sharedlog.Hash{}, 10)
		sum := int64(14)
		if isOwnBatch {
			text, sum = cas["to"].(string), 4
		}
		b.receive("seq-kv", `{"type":"read_ok","value":%q,"in_reply_to":%d}`, text, read["msg_id"])
		if !isOwnBatch {
			b.expectNoClientReply()
			next := b.expectMessage("seq-kv", "cas")
			nextData, err := base64.StdEncoding.DecodeString(next["to"].(string))
			if err != nil || next["key"] != "log/2" {
				t.Fatalf("the node sent %v (%v), want a cas that creates log/2", next, err)
			}
			if batch, err := sharedlog.DecodeBatch(nextData); err != nil || batch.Prev != sharedlog.Sum(data) {
				t.Errorf("the batch in slot 2 is %+v, %v; want it to have the hash of slot 1", batch, err)
			}
			b.receive("seq-kv", `{"type":"cas_ok","in_reply_to":%d}`, next["msg_id"])
		}
		b.expectMessage("c1", "add_ok")
		b.receive("c1", `{"type":"read","msg_id":2}`)
		if read := b.expectMessage("c1", "read_ok"); read["value"] != sum {
			t.Errorf("own batch %v: the read returned %v, want %d", isOwnBatch, read["value"], sum)
		}
	}
}

func (b *counterHarness) expectNoClientReply() {
	b.t.Helper()
	if slices.Contains(b.receivers, "c1") {
		b.t.Fatalf("the node replied before its add was in the log: %v", b.sent)
	}
}

// A slot that is not a valid batch stops the log. The pending add gets CodeCrash, because its
// outcome is unknown. Later adds get CodeUnavailable, because they certainly had no effect.
func TestDamagedSlotStopsLog(t *testing.T) {
	for _, value := range []string{`"AAAA"`, `"%"`, `17`, `null`} {
		b := newCounterHarness(t, Start{})
		b.receive("c1", `{"type":"add","msg_id":1,"delta":4}`)
		b.advance(counterDelay)
		b.receive("seq-kv", `{"type":"error","code":22,"text":"","in_reply_to":%d}`,
			b.expectMessage("seq-kv", "cas")["msg_id"])
		b.p.Receive(b.now, "seq-kv",
			json.RawMessage(fmt.Sprint(`{"type":"read_ok","value":`, value, `,"in_reply_to":`,
				b.expectMessage("seq-kv", "read")["msg_id"], `}`)))
		b.collectOutput()
		if reply := b.expectMessage("c1", "error"); reply["code"] != CodeCrash {
			t.Errorf("slot value %s: the add got %v, want the indefinite CodeCrash", value, reply)
		}
		b.receive("c1", `{"type":"add","msg_id":2,"delta":4}`)
		b.advance(counterDelay)
		if reply := b.expectMessage("c1", "error"); reply["code"] != CodeUnavailable {
			t.Errorf("slot value %s: the next add got %v, want CodeUnavailable", value, reply)
		}
	}
}

// A node forwards adds to the first node, and batches those that arrive while it waits for the
// reply. If the first node does not reply, the node proposes them itself.
func TestAddsAreForwardedToFirstNode(t *testing.T) {
	// startProgram names the node after the first entry of Nodes, which is n1. The order is then
	// reversed, so that n0 is the first node.
	b := newCounterHarness(t, Start{Nodes: []string{"n1", "n0"}})
	p := b.p.(*counterProgram)
	p.log.nodes = []string{"n0", "n1"}
	b.receive("c1", `{"type":"add","msg_id":1,"delta":1}`)
	first := b.expectMessage("n0", "forward")
	b.receive("c2", `{"type":"add","msg_id":1,"delta":2}`)
	b.receive("c3", `{"type":"add","msg_id":1,"delta":3}`)
	b.expectNoMessage()
	// In a result, "s" is the slot and "v" is the sum.
	b.receive("n0", `{"type":"forward_ok","in_reply_to":%d,"results":[{"s":5,"v":10}]}`, first["msg_id"])
	second := b.expectMessage("n0", "forward")
	if n := len(second["requests"].([]json.RawMessage)); n != 2 {
		t.Errorf("the second forward has %d adds, want 2", n)
	}
	b.expectMessage("c1", "add_ok")
	b.receive("c1", `{"type":"read","msg_id":2}`)
	if read := b.expectMessage("c1", "read_ok"); read["value"] != int64(10) {
		t.Errorf("the read returned %v, want the 10 from the first node's reply", read["value"])
	}
	b.receive("c3", `{"type":"add","msg_id":2,"delta":4}`)
	b.advance(forwardTimeout + contentionFactor*counterDelay)
	cas := b.expectMessage("seq-kv", "cas")
	// The reply arrives after the timeout.
	b.receive("n0", `{"type":"forward_ok","in_reply_to":%d,"results":[{"s":6,"v":15},{"s":6,"v":15}]}`,
		second["msg_id"])
	if slices.Contains(b.receivers, "c2") {
		t.Error("a late forward_ok caused a reply to c2, want it to be ignored")
	}
	b.receive("seq-kv", `{"type":"cas_ok","in_reply_to":%d}`, cas["msg_id"])
	var acknowledged []string
	for i, m := range b.sent {
		if m["type"] == "add_ok" {
			acknowledged = append(acknowledged, b.receivers[i])
		}
	}
	slices.Sort(acknowledged)
	if diff := cmp.Diff([]string{"c2", "c3"}, slices.Compact(acknowledged)); diff != "" {
		t.Errorf("acknowledged clients mismatch (-want +got):\n%s", diff)
	}
}

// The first node replies to forwarded requests once they are in the log.
func TestForwardedRequestsAreCommittedOnce(t *testing.T) {
	b := newCounterHarness(t, Start{Nodes: []string{"n0", "n1"}})
	// In this JSON, c, n, d and r are the fields Client, Number, Delta and Read of a
	// CounterRequest. In the results, s is the slot and v is the sum.
	const forward = `{"type":"forward","msg_id":%d,"requests":[{"c":"c9","n":1,"d":3},{"c":"c8","n":1,"d":4},{"r":true}]}`
	for id := 50; id < 52; id++ { // the second forward repeats the first
		b.receive("n1", forward, id)
		b.advance(counterDelay)
		b.receive("seq-kv", `{"type":"cas_ok","in_reply_to":%d}`, b.expectMessage("seq-kv", "cas")["msg_id"])
		reply := b.expectMessage("n1", "forward_ok")
		text, _ := json.Marshal(reply["results"])
		want := map[int]string{
			50: `[{"s":1,"v":7},{"s":1,"v":7},{"s":0,"v":0}]`, 51: `[{"s":2,"v":7},{"s":2,"v":7},{"s":1,"v":7}]`,
		}[id]
		if reply["in_reply_to"] != int64(id) || string(text) != want {
			t.Errorf("forward %d got the results %s, want %s", id, text, want)
		}
	}
}

// A node that is far behind reads many slots concurrently, and then commits its add.
func TestLaggingNodeReadsAhead(t *testing.T) {
	const slots = 200
	stored, prev := []string{""}, sharedlog.Hash{}
	for slot := uint64(1); slot <= slots; slot++ {
		data, text := otherNodesBatch(slot, prev, 1)
		stored, prev = append(stored, text), sharedlog.Sum(data)
	}
	b := newCounterHarness(t, Start{})
	b.receive("c1", `{"type":"add","msg_id":1,"delta":4}`)
	b.advance(counterDelay)
	rounds, messages := 0, 0
	for ; len(b.sent) > 0 && b.receivers[0] != "c1"; rounds++ {
		requests := b.sent
		b.sent, b.receivers = nil, nil
		for _, m := range requests {
			messages++
			var slot int
			fmt.Sscanf(m["key"].(string), "log/%d", &slot)
			switch {
			case m["type"] == "read" && slot <= slots:
				b.receive("seq-kv", `{"type":"read_ok","value":%q,"in_reply_to":%d}`, stored[slot], m["msg_id"])
			case m["type"] == "read":
				b.receive("seq-kv", `{"type":"error","code":20,"text":"","in_reply_to":%d}`, m["msg_id"])
			case slot <= slots:
				b.receive("seq-kv", `{"type":"error","code":22,"text":"","in_reply_to":%d}`, m["msg_id"])
			default:
				b.receive("seq-kv", `{"type":"cas_ok","in_reply_to":%d}`, m["msg_id"])
			}
		}
	}
	b.expectMessage("c1", "add_ok")
	if read := b.p.(*counterProgram).latest; read.Value != slots+4 || rounds > 60 || messages > slots*3/2 {
		t.Errorf("after %d rounds and %d requests, the result is %+v; "+
			"want the sum 204 within 60 rounds and 300 requests", rounds, messages, read)
	}
}

// An add is rejected if the sum would overflow, or if a g-counter would decrease. A repeated add
// changes nothing.
func TestCounterRejectsOverflowAndIgnoresDuplicates(t *testing.T) {
	m := &Counter{}
	for i, c := range []struct {
		client        string
		number, delta int64
		ok            bool
		sum           int64
	}{
		{client: "a", number: 1, delta: 5, ok: true, sum: 5},
		{client: "a", number: 1, delta: 5, ok: true, sum: 5}, // a duplicate
		{client: "a", number: 2, delta: -7, ok: true, sum: -2},
		{client: "a", number: 1, delta: 5, ok: true, sum: -2}, // a late duplicate
		{client: "b", number: 1, delta: 1, ok: true, sum: -1},
		{client: "b", number: 2, delta: math.MinInt64, ok: false, sum: -1},
		{client: "b", number: 2, delta: math.MaxInt64, ok: true, sum: math.MaxInt64 - 1},
		{client: "a", number: 3, delta: 2, ok: false, sum: math.MaxInt64 - 1},
		{client: "a", number: 3, delta: 1, ok: true, sum: math.MaxInt64},
		{client: "a", number: 4, delta: 0, ok: true, sum: math.MaxInt64},
	} {
		ok := m.add(CounterRequest{Client: c.client, Number: c.number, Delta: c.delta})
		if ok != c.ok || m.sum != c.sum {
			t.Errorf("case %d: add() = %v with the sum %d, want %v and %d", i, ok, m.sum, c.ok, c.sum)
		}
	}
	m.GrowsOnly = true
	if m.add(CounterRequest{Client: "a", Number: 9, Delta: -1}) {
		t.Error("add(-1) on a g-counter = true, want false")
	}
}

// rejectRequest replies to the node's next request to the store with an error.
func (b *counterHarness) rejectRequest(store, kind string, code int) {
	b.t.Helper()
	b.receive(store, `{"type":"error","code":%d,"in_reply_to":%d}`, code, b.expectMessage(store, kind)["msg_id"])
}

// On lin-kv, a read writes nothing, because finding the next slot empty proves that the node is up
// to date. The counter reads with EnqueueFresh if the msg_id is odd, and with Prepare if it is
// even, so the test uses both kinds of msg_id.
func TestReadOnLinKVWritesNothing(t *testing.T) {
	args := []string{"--store", "lin-kv", "--staleness", "0s", "--delay", "0s"}
	b := newCounterHarness(t, Start{Nodes: []string{"n0", "n1"}, Args: args})
	for id := range 4 {
		b.receive("c1", `{"type":"read","msg_id":%d}`, id)
		b.rejectRequest("lin-kv", "read", CodeKeyDoesNotExist)
		b.expectMessage("c1", "read_ok")
		b.expectNoMessage()
	}
}

// If the store rejects a write, the add fails. But if an earlier attempt has timed out and might
// still succeed, the node tries again instead.
func TestRejectedWriteFailsAdd(t *testing.T) {
	b := newCounterHarness(t, Start{Args: []string{"--delay", "0s"}})
	b.receive("c1", `{"type":"add","msg_id":1,"delta":4}`)
	b.rejectRequest("seq-kv", "cas", CodeUnavailable)
	if reply := b.expectMessage("c1", "error"); reply["code"] != CodeUnavailable {
		t.Errorf("the add got %v, want code %d", reply, CodeUnavailable)
	}

	b.receive("c1", `{"type":"add","msg_id":2,"delta":4}`)
	b.expectMessage("seq-kv", "cas")
	b.advance(minStoreTimeout)
	b.rejectRequest("seq-kv", "cas", CodeUnavailable)
	b.expectMessage("seq-kv", "cas")
	b.expectNoMessage()
}

// If a node finds a snapshot in the slot that it tried to create, it retries the add. The snapshot
// might already include the first attempt. So if the store rejects the retry, the client must be
// told that the outcome is unknown.
func TestAddIsRetriedAfterTrimmedSlot(t *testing.T) {
	b := newCounterHarness(t, Start{Args: []string{"--delay", "0s"}})
	b.receive("c1", `{"type":"add","msg_id":1,"delta":4}`)
	b.rejectRequest("seq-kv", "cas", CodePreconditionFailed)
	state, _ := new(Counter).Snapshot()
	snapshot := sharedlog.Snapshot{Position: sharedlog.Position{Slot: 7}, State: state}
	b.receive("seq-kv", `{"type":"read_ok","value":%q,"in_reply_to":%d}`,
		base64.StdEncoding.EncodeToString(snapshot.Encode()), b.expectMessage("seq-kv", "read")["msg_id"])
	b.collectOutput()
	if len(b.sent) == 0 || b.sent[0]["key"] != "log/8" {
		t.Fatalf("sent %v, want a write of log/8", b.sent)
	}
	b.rejectRequest("seq-kv", "cas", CodeUnavailable)
	if reply := b.expectMessage("c1", "error"); reply["code"] != CodeCrash {
		t.Errorf("the add got %v, want code %d", reply, CodeCrash)
	}
}
