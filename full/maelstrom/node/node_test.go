package node

import (
	"encoding/json"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"dongne/full/internal/gossip"
	"dongne/full/maelstrom/rawjson"
)

func TestProgramsListsEveryWorkload(t *testing.T) {
	var names []string
	for _, s := range Programs() {
		names = append(names, s.Name)
		if s.Help == "" {
			t.Errorf("%s has no help", s.Name)
		}
	}
	want := []string{
		"bank", "broadcast", "echo", "g-counter", "g-set", "kafka", "lin-kv", "pn-counter",
		"txn-list-append", "txn-rw-register", "unique-ids",
	}
	if diff := cmp.Diff(want, names); diff != "" {
		t.Errorf("Programs() mismatch (-want +got):\n%s", diff)
	}
	if s, found := Find("lin-tso"); found {
		t.Errorf("Find(lin-tso) = %+v, want no program", s)
	}
}

// startProgram starts a built-in program as the node s.Nodes[0]. It raises the incarnation to at
// least 36. Generated IDs contain the incarnation in base 36, where 36 is written as "10".
func startProgram(t *testing.T, name string, s Start) Program {
	t.Helper()
	spec, found := Find(name)
	if !found {
		t.Fatalf("no program %q", name)
	}
	if s.Nodes == nil {
		s.Nodes = []string{"n0"}
	}
	s.ID, s.Incarnation, s.Rand = s.Nodes[0], max(s.Incarnation, 36), rand.New(rand.NewPCG(1, 2))
	p, err := spec.New(s)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// sendRequest passes a message body from client c1 to the program. It returns the program's output.
// It also returns each message that the program sent, as the receiver's name, a space and the JSON
// body.
func sendRequest(p Program, data string) (out Output, sent []string) {
	p.Receive(0, "c1", json.RawMessage(data))
	out = p.Ready(0)
	for _, m := range out.Send {
		sent = append(sent, m.To+" "+string(rawjson.Marshal(m.Body)))
	}
	return out, sent
}

func TestImmediateReplies(t *testing.T) {
	// In each case, the program receives data from c1. want is the receiver and the body of the
	// reply, or empty if there is no reply.
	for _, c := range []struct{ program, data, want string }{
		{"echo", `{"type":"echo","msg_id":1,"echo":{"a":[1]}}`,
			`c1 {"echo":{"a":[1]},"in_reply_to":1,"type":"echo_ok"}`},
		{"echo", `{"type":"echo","msg_id":1,"echo":null}`, `c1 {"echo":null,"in_reply_to":1,"type":"echo_ok"}`},
		{"echo", `{"type":"echo","msg_id":1}`,
			`c1 {"code":12,"in_reply_to":1,"text":"the echo request lacks the field \"echo\"","type":"error"}`},
		{"echo", `{"type":"add","msg_id":1}`,
			`c1 {"code":10,"in_reply_to":1,"text":"message type \"add\" is not supported","type":"error"}`},
		{"echo", `{"type":"echo","echo":1}`, ``}, // no msg_id, so no reply
		// A reply gets no reply.
		{"echo", `{"type":"error","msg_id":3,"in_reply_to":1,"code":10,"text":""}`, ``},
		{"echo", `[]`, ``},
		{"unique-ids", `{"type":"generate","msg_id":1}`,
			`c1 {"id":"n0.10.1","in_reply_to":1,"type":"generate_ok"}`},
		{"unique-ids", `{"type":"echo","msg_id":1}`,
			`c1 {"code":10,"in_reply_to":1,"text":"message type \"echo\" is not supported","type":"error"}`},
		{"broadcast", `{"type":"read","msg_id":1}`, `c1 {"in_reply_to":1,"messages":[],"type":"read_ok"}`},
		{"broadcast", `{"type":"broadcast","msg_id":1,"message":{"b": null}}`,
			`c1 {"in_reply_to":1,"type":"broadcast_ok"}`},
		{"broadcast", `{"type":"broadcast","msg_id":1}`,
			`c1 {"code":12,"in_reply_to":1,"text":"the broadcast request lacks the field \"message\"","type":"error"}`},
		{"broadcast", `{"type":"topology","msg_id":1,"topology":{}}`, `c1 {"in_reply_to":1,"type":"topology_ok"}`},
		{"broadcast", `{"type":"topology","msg_id":1}`,
			`c1 {"code":12,"in_reply_to":1,"text":"the topology request lacks the field \"topology\"","type":"error"}`},
		{"broadcast", `{"type":"add","msg_id":1}`,
			`c1 {"code":10,"in_reply_to":1,"text":"message type \"add\" is not supported","type":"error"}`},
		{"broadcast", `{"type":"gossip","msg_id":1}`, ``},
		{"g-set", `{"type":"add","msg_id":1}`,
			`c1 {"code":12,"in_reply_to":1,"text":"the add request lacks the field \"element\"","type":"error"}`},
		{"g-set", `{"type":"broadcast","msg_id":1,"message":1}`,
			`c1 {"code":10,"in_reply_to":1,"text":"message type \"broadcast\" is not supported","type":"error"}`},
		{"g-counter", `{"type":"add","msg_id":1}`,
			`c1 {"code":12,"in_reply_to":1,"text":"the add request needs a 64-bit integer as \"delta\"","type":"error"}`},
		{"pn-counter", `{"type":"add","msg_id":1,"delta":1.5}`,
			`c1 {"code":12,"in_reply_to":1,"text":"the add request needs a 64-bit integer as \"delta\"","type":"error"}`},
		{"g-counter", `{"type":"echo","msg_id":1}`,
			`c1 {"code":10,"in_reply_to":1,"text":"message type \"echo\" is not supported","type":"error"}`},
		{"g-counter", `{"type":"forward_ok","in_reply_to":1,"results":[]}`, ``}, // a reply to no request
		{"g-counter", `{"type":"forward","requests":[{"r":true}]}`, ``},         // no msg_id, so no reply
	} {
		if _, sent := sendRequest(startProgram(t, c.program, Start{}), c.data); strings.Join(sent, "\n") != c.want {
			t.Errorf("%s: the reply to %s is %q, want %q", c.program, c.data, sent, c.want)
		}
	}
	_, sent := sendRequest(startProgram(t, "broadcast", Start{}), `{"type":"topology","msg_id":1,"topology":[1]}`)
	if len(sent) != 1 || !strings.Contains(sent[0], `"code":12`) {
		t.Errorf("broadcast: the reply to a malformed topology is %q, want error 12", sent)
	}
}

func TestInvalidArgumentsAreRejected(t *testing.T) {
	for _, c := range []struct {
		program string
		args    []string
		want    string
	}{
		{"echo", []string{"--loud"}, `unknown argument "--loud"; this program has no arguments`},
		{"broadcast", []string{"--profil", "fast"}, `unknown argument "--profil"`},
		{"broadcast", []string{"--profile", "slow"},
			`invalid value "slow" for --profile: use one of auto, topology`},
		{"broadcast", []string{"--profile"}, `invalid value "" for --profile`},
		{"broadcast", []string{"--delay=soon"}, `"soon" for --delay`},
		{"broadcast", []string{"--delay=-1s"}, `"-1s" for --delay`},
		{"bank", []string{"--store", "lww-kv"}, "use one of seq-kv, lin-kv"},
		{"bank", []string{"--store=lin-kv", "--delay", "x"}, "use a duration"},
		{"bank", []string{"--shards", "0"}, "use a number from 1 to 16"},
		{"bank", []string{"--shards=many"}, "use a number from 1 to 16"},
		{"bank", []string{"--delay=5ms", "--stale"}, "unknown argument"},
		{"txn-rw-register", []string{"--profile"}, `invalid value "" for --profile`},
		{"txn-rw-register", []string{"--profile=lax"}, "use one of strict, available"},
		{"txn-rw-register", []string{"--profile", "available", "--store", "lin-kv"}, `unknown argument "--store"`},
		{"txn-rw-register", []string{"--delay", "1ms", "--profile", "strict", "--stale"},
			`unknown argument "--stale"`},
		{"g-counter", []string{"--store", "lww-kv"}, `"lww-kv" for --store`},
		{"g-counter", []string{"--staleness=old"}, `"old" for --staleness`},
		{"g-counter", []string{"--trim", "0"}, `"0" for --trim: use a number from 1`},
		{"pn-counter", []string{"--delay=-1s"}, `"-1s" for --delay`},
		{"pn-counter", []string{"--profile", "fast"}, `unknown argument "--profile"; available: --store, --delay`},
	} {
		spec, _ := Find(c.program)
		if _, err := spec.New(Start{ID: "n0", Args: c.args}); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: New() with the arguments %q = %v, want an error with %s", c.program, c.args, err, c.want)
		}
	}
	p, err := parseProfile([]string{"--delay", "100ms", "--profile=topology"}, 3)
	if err != nil || p.Delay != 100*time.Millisecond || p.Topology != gossip.Tree {
		t.Errorf("parseProfile() = %+v, %v; want a delay of 100ms and the tree topology", p, err)
	}
	spec, _ := Find("broadcast")
	_, err = spec.New(Start{ID: "n0", Nodes: []string{"n 1"}})
	if err == nil || !strings.Contains(err.Error(), `"n 1"`) {
		t.Errorf("New() with a node named \"n 1\" = %v, want an error with that name", err)
	}
	_, err = spec.New(Start{ID: "n0", Disk: [][]byte{{1}}})
	if err == nil || !strings.Contains(err.Error(), "record 0") {
		t.Errorf("New() with a damaged disk = %v, want an error about record 0", err)
	}
}

// An element that is added twice is in the set once.
func TestGSetIsASet(t *testing.T) {
	p := startProgram(t, "g-set", Start{})
	for _, element := range []string{`"a"`, `{"b": 1}`, `"a"`, `{"b":1}`} {
		sendRequest(p, `{"type":"add","msg_id":1,"element":`+element+`}`)
	}
	want := `c1 {"in_reply_to":2,"type":"read_ok","value":["a",{"b":1}]}`
	if _, sent := sendRequest(p, `{"type":"read","msg_id":2}`); !slices.Equal(sent, []string{want}) {
		t.Errorf("a read returned %q, want %s", sent, want)
	}
}

// A value is acknowledged and returned by reads only once it is durable, and it survives a restart.
func TestBroadcastWaitsForTheDisk(t *testing.T) {
	p := startProgram(t, "broadcast", Start{Durable: true})
	out, sent := sendRequest(p, `{"type":"broadcast","msg_id":1,"message":"x"}`)
	if len(out.Write) != 1 || len(sent) > 0 {
		t.Errorf("a broadcast wrote %d records and sent %q, want 1 record and no message", len(out.Write), sent)
	}
	const empty = `c1 {"in_reply_to":2,"messages":[],"type":"read_ok"}`
	const full = `c1 {"in_reply_to":2,"messages":["x"],"type":"read_ok"}`
	again, sent := sendRequest(p, `{"type":"read","msg_id":2}`)
	if len(again.Write) > 0 || !slices.Equal(sent, []string{empty}) {
		t.Errorf("before Persisted, a read wrote %d records and returned %q; want no records and no values",
			len(again.Write), sent)
	}
	p.Persisted(0, 1)
	want := []string{`c1 {"in_reply_to":1,"type":"broadcast_ok"}`, full}
	if _, sent := sendRequest(p, `{"type":"read","msg_id":2}`); !slices.Equal(sent, want) {
		t.Errorf("after Persisted, the node sent %q, want %q", sent, want)
	}
	p = startProgram(t, "broadcast", Start{Durable: true, Disk: out.Write, Incarnation: 37})
	if _, sent := sendRequest(p, `{"type":"read","msg_id":2}`); !slices.Equal(sent, []string{full}) {
		t.Errorf("after a restart, a read returned %q, want %q", sent, full)
	}
}

// A node sends nothing until it receives a message or a second has passed, because the other nodes
// may not have started yet.
func TestBroadcastIsQuietAtFirst(t *testing.T) {
	p := startProgram(t, "broadcast", Start{Nodes: []string{"n0", "n1"}})
	const at = time.Minute
	if out := p.Ready(at); len(out.Send) > 0 || p.Wake() != at+maxStartupDelay {
		t.Errorf("the first Ready() sent %v, and Wake() = %v; want nothing until maxStartupDelay has passed",
			out.Send, p.Wake())
	}
	if out := p.Ready(at + maxStartupDelay); len(out.Send) != 1 {
		t.Errorf("Ready() after %v sent %v, want one gossip message", maxStartupDelay, out.Send)
	}
	lone := startProgram(t, "broadcast", Start{})
	if lone.Wake() != 0 {
		t.Errorf("a lone node's Wake() = %v before its first Ready, want 0", lone.Wake())
	}
	lone.Ready(2 * maxStartupDelay)
	if out := lone.Ready(4 * maxStartupDelay); out.Send != nil || lone.Wake() >= 0 {
		t.Errorf("a lone node sent %v, and Wake() = %v; want nothing and never", out.Send, lone.Wake())
	}
}

// With --profile topology, a value goes to the neighbors from the topology request.
func TestBroadcastFollowsTopology(t *testing.T) {
	p := startProgram(t, "broadcast", Start{
		Nodes: []string{"n0", "n1", "n2", "n3"}, Args: []string{"--profile", "topology"},
	})
	sendRequest(p, `{"type":"topology","msg_id":1,"topology":{"n0":["n2"],"n2":["n0"]}}`)
	out, _ := sendRequest(p, `{"type":"broadcast","msg_id":2,"message":5}`)
	var to []string
	for _, m := range out.Send {
		if b, ok := m.Body.(gossipBody); ok && len(b.Entries) > 0 {
			to = append(to, m.To)
		}
	}
	if !slices.Equal(to, []string{"n2"}) {
		t.Errorf("the value went to %q, want n2", to)
	}
}

// Messages stay within the line limit of Maelstrom's Go library, even with large values and long
// node names.
func TestBroadcastLinesAreBounded(t *testing.T) {
	const maxLineBytes = 48 << 10
	for _, name := range []string{"n", strings.Repeat("n", 63)} {
		nodes := []string{name + "0", name + "1"}
		a := startProgram(t, "broadcast", Start{Nodes: nodes})
		b := startProgram(t, "broadcast", Start{Nodes: []string{nodes[1], nodes[0]}})
		large := strings.Repeat("<", maxValueBytes/6-1) // JSON escapes each "<" as six bytes
		_, sent := sendRequest(a, `{"type":"broadcast","msg_id":1,"message":"`+large+`<<"}`)
		if !strings.Contains(sent[0], "the limit is 32768") {
			t.Errorf("the reply to an oversized value is %.200s, want an error with the limit", sent)
		}
		values := 0
		for size := 1; size <= len(large); size += 50 {
			sendRequest(a, `{"type":"broadcast","message":"`+large[:size]+`"}`)
			values++
		}
		for range 300 {
			sendRequest(a, `{"type":"broadcast","message":1}`)
			values++
		}
		for now := maxStartupDelay; now < 20*time.Second; now += 50 * time.Millisecond {
			for from, pair := range [][2]Program{{a, b}, {b, a}} {
				for _, m := range pair[0].Ready(now).Send {
					line := rawjson.Marshal(m.Body)
					if len(line) > maxLineBytes {
						t.Errorf("the node sent a line of %d bytes, want at most %d", len(line), maxLineBytes)
					}
					pair[1].Receive(now, nodes[from], line)
				}
			}
		}
		if got := len(b.(*broadcast).messages); got != values {
			t.Errorf("%d values arrived, want %d", got, values)
		}
	}
}

func TestRecentIsBounded(t *testing.T) {
	var m Recent[int, bool]
	for i := range maxRecent + 10 {
		m.Add(i, true)
	}
	_, hasOldestKept := m.Get(10)
	if !hasOldestKept || len(m.values) != maxRecent || len(m.order) != maxRecent {
		t.Errorf("Recent has %d entries, want the last %d that were added", len(m.values), maxRecent)
	}
}
