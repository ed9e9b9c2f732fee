package workload

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"dongne/full/maelstrom/rawjson"
)

// A broker is a correct in-memory node for kafka's clients.
type broker struct {
	t         *testing.T
	logs      map[string][]json.RawMessage
	committed map[string]int64
	requests  []string // as JSON
}

func newBroker(t *testing.T) *broker {
	return &broker{t: t, logs: map[string][]json.RawMessage{}, committed: map[string]int64{}}
}

// execute performs an operation and returns its value, or nil if the client crashed.
func (b *broker) execute(k *kafka, worker Worker, inv Invocation) json.RawMessage {
	b.t.Helper()
	var reply json.RawMessage
	for {
		next, value, err := k.NextExchange(worker, inv, reply)
		if err != nil {
			b.t.Fatalf("NextExchange(%s %s): %v", inv.F, inv.Value, err)
		}
		if next == nil {
			return value
		}
		request := rawjson.Marshal(next.Request)
		b.requests = append(b.requests, string(request))
		reply = b.handle(request)
		if reply == nil {
			reply = inv.Value // like Shape.Read, use the invocation's value if the reply has none
		}
	}
}

// handle returns the value of the reply to a request, or nil if the reply has none.
func (b *broker) handle(request json.RawMessage) json.RawMessage {
	var req struct {
		Type, Key string
		Msg       json.RawMessage
		Offsets   map[string]int64
		Keys      []string
	}
	if err := json.Unmarshal(request, &req); err != nil {
		b.t.Fatal(err)
	}
	var result any
	switch req.Type {
	case "send":
		b.logs[req.Key] = append(b.logs[req.Key], req.Msg)
		result = len(b.logs[req.Key]) - 1
	case "poll":
		messages := map[string][][2]any{}
		for key, from := range req.Offsets {
			for i, m := range b.logs[key][min(int(from), len(b.logs[key])):] {
				messages[key] = append(messages[key], [2]any{int(from) + i, m})
			}
		}
		result = messages
	case "commit_offsets":
		maps.Copy(b.committed, req.Offsets)
		return nil
	case "list_committed_offsets":
		found := map[string]int64{}
		for _, key := range req.Keys {
			if offset, ok := b.committed[key]; ok {
				found[key] = offset
			}
		}
		result = found
	}
	return rawjson.Marshal(result)
}

// A client polls from its own position in a key. Without one, it starts at the committed offset, or
// at the beginning if none is committed. It commits the offsets that it has polled.
func TestKafkaClientPollsAndCommits(t *testing.T) {
	k, b, poll := newKafka(Options{}), newBroker(t), Invocation{"poll", json.RawMessage(`[["poll"]]`)}
	first, second := Worker{Process: 0}, Worker{Process: 5} // two successive clients of worker 0
	var values []string
	for _, step := range []struct {
		worker Worker
		inv    Invocation
	}{
		{first, poll},
		{first, Invocation{"send", json.RawMessage(`[["send","9",17]]`)}},
		{first, Invocation{"send", json.RawMessage(`[["send","9",18]]`)}},
		{first, Invocation{"assign", json.RawMessage(`["9","10"]`)}},
		{first, poll},
		{first, poll},
		{first, Invocation{F: "crash"}},
		{second, Invocation{"assign", json.RawMessage(`["9"]`)}},
		{second, poll},
	} {
		values = append(values, string(b.execute(k, step.worker, step.inv)))
	}
	want := []string{ // one value for each step above
		`[["poll",{}]]`,
		`[["send","9",[0,17]]]`,
		`[["send","9",[1,18]]]`,
		`["9","10"]`,
		`[["poll",{"9":[[0,17],[1,18]]}]]`,
		`[["poll",{}]]`,
		"", // a crash has no value
		`["9"]`,
		`[["poll",{"9":[[1,18]]}]]`, // the new client starts at the committed offset, 1
	}
	if diff := cmp.Diff(want, values); diff != "" {
		t.Errorf("values mismatch (-want +got):\n%s", diff)
	}
	want = []string{
		`{"offsets":{},"type":"poll"}`,
		`{"key":"9","msg":17,"type":"send"}`,
		`{"key":"9","msg":18,"type":"send"}`,
		`{"keys":["9","10"],"type":"list_committed_offsets"}`,
		`{"offsets":{"10":0,"9":0},"type":"poll"}`,
		`{"offsets":{"9":1},"type":"commit_offsets"}`,
		`{"offsets":{"10":0,"9":2},"type":"poll"}`,
		// The second client sends the remaining requests.
		`{"keys":["9"],"type":"list_committed_offsets"}`,
		`{"offsets":{"9":1},"type":"poll"}`,
		`{"offsets":{"9":1},"type":"commit_offsets"}`,
	}
	if diff := cmp.Diff(want, b.requests); diff != "" {
		t.Errorf("requests mismatch (-want +got):\n%s", diff)
	}
}

// Operations are as frequent as in Jepsen, except for an extra assign after each crash. No message
// is sent twice, and no key exceeds its limit. In the final phase, every worker reads all logs from
// the beginning and then stops.
func TestKafkaOperations(t *testing.T) {
	const seed, workers, operations = 7, 4, 6000
	rng, b := rand.New(rand.NewPCG(seed, 1)), newBroker(t)
	k := newKafka(Options{Concurrency: workers, Rate: 10, Keys: 5, MaxWritesPerKey: 8})
	process, kinds := []int{0, 1, 2, 3}, map[string]int{}
	execute := func(n int, inv Invocation) json.RawMessage {
		kinds[inv.F]++
		value := b.execute(k, Worker{n, process[n]}, inv)
		if value == nil {
			process[n] += workers
		}
		return value
	}
	for range operations {
		n := rng.IntN(workers)
		execute(n, k.Next(rng, Worker{n, process[n]}))
	}
	// Each of the 4 clients crashes every 30 s, which is every 300 operations. One operation in 64
	// is an assign, and each crash causes another.
	for f, share := range map[string]float64{
		"send": 0.48, "poll": 0.48, "assign": 1./64 + 4./300, "crash": 4. / 300,
	} {
		if got := float64(kinds[f]) / operations; got < share*0.8 || got > share*1.3 {
			t.Errorf("seed %d: %.4f of the operations are %s, want about %.4f", seed, got, f, share)
		}
	}
	for key, log := range b.logs {
		sent := map[string]bool{}
		for _, m := range log {
			sent[string(m)] = true
		}
		if len(sent) != len(log) || len(log) > 8 {
			t.Errorf("seed %d: key %s has the messages %s, want at most 8 distinct ones", seed, key, log)
		}
	}
	for n := range workers {
		seen, polls := 0, 0
		for range 100 {
			inv, pause, more := k.Finish(rng, Worker{n, process[n]})
			if !more {
				break
			}
			if inv.F == "" && (pause < 0 || pause > 400*time.Millisecond) {
				t.Errorf("Finish returned a pause of %v, want 0 to 400ms", pause)
			}
			if inv.F != "" {
				value := execute(n, inv)
				if inv.F == "poll" {
					polls++
					polled, err := ReadPoll(value)
					if err != nil {
						t.Fatal(err)
					}
					for _, messages := range polled {
						seen += len(messages)
					}
				}
			}
		}
		if seen != kinds["send"] || polls != 1 {
			t.Errorf("seed %d: worker %d polled %d of %d messages in %d final polls, want all in one poll",
				seed, n, seen, kinds["send"], polls)
		}
	}
}

// If a client crashes during a poll in the final phase, its worker pauses before it tries again.
// The loop simulates each crash by moving on to the next process number.
func TestKafkaPausesBetweenFinalPolls(t *testing.T) {
	rng, k := rand.New(rand.NewPCG(7, 1)), newKafka(Options{})
	k.maxOffsets["9"] = 3
	var functions []string
	for process := range 4 {
		for {
			inv, _, _ := k.Finish(rng, Worker{0, process})
			functions = append(functions, inv.F)
			if inv.F == "assign" {
				newBroker(t).execute(k, Worker{0, process}, inv)
			}
			if inv.F == "crash" || inv.F == "poll" {
				break
			}
		}
	}
	// An empty name stands for a pause.
	want := []string{"crash", "assign", "poll", "", "assign", "poll", "", "assign", "poll"}
	if diff := cmp.Diff(want, functions); diff != "" {
		t.Errorf("operations from Finish mismatch (-want +got):\n%s", diff)
	}
}

// NextExchange returns a descriptive error for a reply that no correct node could send.
func TestKafkaRejectsInvalidReplies(t *testing.T) {
	for _, c := range []struct{ f, value, reply, want string }{
		{
			f:     "send",
			value: `[["send","9",17]]`,
			reply: `-1`,
			want:  `"offset" of send_ok must be an integer from 0`,
		},
		{
			f:     "send",
			value: `[["send","9",17]]`,
			reply: `99999999999999999999`,
			want:  `"offset" of send_ok must be`,
		},
		{
			f:     "poll",
			value: `[["poll"]]`,
			reply: `null`,
			want:  `"msgs" of poll_ok must map keys to arrays of [offset, message], not null`,
		},
		{f: "poll", value: `[["poll"]]`, reply: `{"9":[[1]]}`, want: `"msgs" of poll_ok must`},
		{f: "poll", value: `[["poll"]]`, reply: `{"9":[["1",2]]}`, want: `"msgs" of poll_ok must`},
		{f: "poll", value: `[["poll"]]`, reply: `{"9":{"1":2}}`, want: `"msgs" of poll_ok must`},
		{
			f:     "assign",
			value: `["9"]`,
			reply: `[]`,
			want:  `"offsets" of list_committed_offsets_ok must map keys to integers, not []`,
		},
		{
			f:     "assign",
			value: `["9"]`,
			reply: `{"9":null}`,
			want:  `"offsets" of list_committed_offsets_ok must map keys to integers, not {"9":null}`,
		},
	} {
		k, inv := newKafka(Options{}), Invocation{c.f, json.RawMessage(c.value)}
		if next, _, err := k.NextExchange(Worker{}, inv, nil); next == nil || err != nil {
			t.Fatalf("the first NextExchange(%s) = %v, %v, want a request", c.f, next, err)
		}
		_, _, err := k.NextExchange(Worker{}, inv, json.RawMessage(c.reply))
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("NextExchange(%s) with the reply %s returned the error %v, want %q",
				c.f, c.reply, err, c.want)
		}
	}
	for _, value := range []string{`7`, `[]`, `[["send","9"]]`, `[["send",9,[0,1]]]`, `[["send","9",1]]`} {
		if _, _, err := ReadSend(json.RawMessage(value), true); err == nil {
			t.Errorf("ReadSend(%s) succeeded, want an error", value)
		}
	}
	for _, value := range []string{`7`, `[["poll"]]`, `[["poll",[]]]`} {
		if _, err := ReadPoll(json.RawMessage(value)); err == nil {
			t.Errorf("ReadPoll(%s) succeeded, want an error", value)
		}
	}
	if names := slices.Sorted(slices.Values(Names())); fmt.Sprint(names) != fmt.Sprint(Names()) {
		t.Errorf("Names() = %v, want them sorted", Names())
	}
}

// The checker judges committed offsets, so a client accepts any integer.
func TestKafkaClientAcceptsAnyCommittedOffset(t *testing.T) {
	k, b := newKafka(Options{}), newBroker(t)
	b.committed = map[string]int64{"7": -1, "8": 0, "9": 5}
	b.execute(k, Worker{}, assignTo(b.committed))
	b.execute(k, Worker{}, pollInvocation())
	if got, want := b.requests[1], `{"offsets":{"7":0,"8":0,"9":5},"type":"poll"}`; got != want {
		t.Errorf("the request after the assign is %s, want %s", got, want)
	}
}

func TestKafkaSendsAlthoughNoAssignSucceeds(t *testing.T) {
	rng, k := rand.New(rand.NewPCG(7, 1)), newKafka(Options{})
	counts := map[string]int{}
	for process := range 1000 {
		counts[k.Next(rng, Worker{process % 2, process}).F]++
	}
	if counts["send"] < 400 || counts["poll"] > 0 {
		t.Errorf("the operations are %v, want about 500 sends and no polls", counts)
	}
}
