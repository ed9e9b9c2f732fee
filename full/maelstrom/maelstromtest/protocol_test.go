package maelstromtest

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"dongne/full/maelstrom/check"

	maelstrom "github.com/jepsen-io/maelstrom/demo/go"
)

// A rawNode is a node that implements the protocol itself, without the library. Each test case
// overrides the behavior that it checks.
type rawNode struct {
	out         io.Writer
	id          string
	nodes       []string
	onInit      func(n *rawNode, m message) // if nil, the node replies immediately
	handle      func(n *rawNode, m message)
	omitNewline bool
	pending     []message
}

type message struct {
	Src  string         `json:"src"`
	Dest string         `json:"dest"`
	Body map[string]any `json:"body"`
}

func (n rawNode) run(library *maelstrom.Node) {
	n.out = library.Stdout
	for in := bufio.NewScanner(library.Stdin); in.Scan(); {
		decoder := json.NewDecoder(strings.NewReader(in.Text()))
		decoder.UseNumber()
		var m message
		if err := decoder.Decode(&m); err != nil {
			panic(err)
		}
		if m.Body["type"] != "init" {
			n.handle(&n, m)
			continue
		}
		n.id = m.Dest
		for _, id := range m.Body["node_ids"].([]any) {
			n.nodes = append(n.nodes, id.(string))
		}
		if n.onInit != nil {
			n.onInit(&n, m)
		} else {
			n.reply(m, map[string]any{"type": "init_ok"})
		}
	}
}

func (n *rawNode) send(dest string, body map[string]any) { n.print(message{n.id, dest, body}) }

func (n *rawNode) print(value any) {
	text, err := json.Marshal(value)
	if err != nil {
		panic(err)
	}
	if !n.omitNewline {
		text = append(text, '\n')
	}
	n.out.Write(text)
}

func (n *rawNode) reply(m message, body map[string]any) {
	body["in_reply_to"] = m.Body["msg_id"]
	n.send(m.Src, body)
}

// echo replies to an echo request, with the given fields overridden.
func (n *rawNode) echo(m message, overrides map[string]any) {
	body := map[string]any{"type": "echo_ok", "echo": m.Body["echo"]}
	for name, value := range overrides {
		body[name] = value
	}
	n.reply(m, body)
}

// previousNode returns the node before this one in the list of nodes. For the first node, it
// returns the last.
func (n *rawNode) previousNode() string {
	return n.nodes[(slices.Index(n.nodes, n.id)+len(n.nodes)-1)%len(n.nodes)]
}

// requestBeforeReply returns a handler for echo requests. The handler first sends the given request
// to the target, with id as the msg_id. It replies to the client once the target has replied. It
// also replies to the pings of other nodes.
func requestBeforeReply(target func(n *rawNode) string, id any, request map[string]any) func(*rawNode, message) {
	return func(n *rawNode, m message) {
		switch {
		case m.Body["type"] == "ping":
			n.reply(m, map[string]any{"type": "pong"})
		case m.Body["in_reply_to"] == nil:
			n.pending = append(n.pending, m)
			request := maps.Clone(request) // several nodes share the map
			request["msg_id"] = id
			n.send(target(n), request)
		case fmt.Sprint(m.Body["in_reply_to"]) != fmt.Sprint(id):
			panic(fmt.Sprintf("sent msg_id %v, but the reply is %v", id, m.Body))
		default:
			first := n.pending[0]
			n.pending = n.pending[1:]
			n.echo(first, nil)
		}
	}
}

// The harness accepts everything that the protocol allows, and explains each violation.
func TestProtocolVariantsAndViolations(t *testing.T) {
	store := func(*rawNode) string { return "seq-kv" }
	write := map[string]any{"type": "write", "key": "k", "value": 1}
	ping := map[string]any{"type": "ping"}
	huge := json.Number("18446744073709551615") // 2^64 - 1, which does not fit in an int64
	echo := func(overrides map[string]any) func(*rawNode, message) {
		return func(n *rawNode, m message) { n.echo(m, overrides) }
	}
	for name, c := range map[string]struct {
		rawNode
		wantFailure string // the expected failure, or empty if the run is valid
		wantNote    string
	}{
		"uses a store before init_ok": {rawNode: rawNode{
			onInit: func(n *rawNode, m message) {
				n.pending = []message{m}
				n.send("seq-kv", map[string]any{"type": "write", "key": n.id, "value": 0, "msg_id": 1})
			},
			handle: func(n *rawNode, m message) {
				if m.Src == "seq-kv" {
					n.reply(n.pending[0], map[string]any{"type": "init_ok"})
				} else {
					n.echo(m, nil)
				}
			}}},
		"reply has a huge msg_id": {rawNode: rawNode{handle: echo(map[string]any{"msg_id": huge})}},
		"reply has a huge negative msg_id": {
			rawNode: rawNode{handle: echo(map[string]any{"msg_id": json.Number("-9223372036854775809")})},
		},
		"request to a node has a huge msg_id": {
			rawNode: rawNode{handle: requestBeforeReply((*rawNode).previousNode, huge, ping)},
		},
		"request to a node has a string msg_id": {
			rawNode: rawNode{handle: requestBeforeReply((*rawNode).previousNode, "3f0c6f0e", ping)},
		},
		"request to a store has a huge msg_id": {
			rawNode: rawNode{handle: requestBeforeReply(store, huge, write)},
		},
		"request to a store has a string msg_id": {
			rawNode: rawNode{handle: requestBeforeReply(store, "3f0c6f0e", write)},
		},
		"message has an id":     {rawNode: rawNode{handle: echoWithExtraField("id", 7)}},
		"message has a null id": {rawNode: rawNode{handle: echoWithExtraField("id", nil)}},
		"another node replies": {rawNode: rawNode{handle: func(n *rawNode, m message) {
			if m.Body["type"] == "forward" {
				n.send(m.Body["client"].(string), map[string]any{
					"type": "echo_ok", "echo": m.Body["echo"], "in_reply_to": m.Body["id"],
				})
			} else {
				n.send(n.previousNode(), map[string]any{
					"type": "forward", "client": m.Src, "echo": m.Body["echo"], "id": m.Body["msg_id"],
				})
			}
		}}},
		"forwards requests": {wantNote: " forwarded requests",
			rawNode: rawNode{handle: func(n *rawNode, m message) {
				if n.id == "n0" {
					n.echo(m, nil)
				} else {
					m.Dest = "n0"
					n.print(m)
				}
			}}},

		"forwards altered requests": {wantFailure: ` sent a message with the wrong sender: "src" is "c`,
			rawNode: rawNode{handle: func(n *rawNode, m message) {
				if n.id != "n0" {
					m.Dest, m.Body["echo"] = "n0", "something else"
					n.print(m)
				}
				n.echo(m, nil)
			}}},
		"extra field next to the body": {wantFailure: `unexpected field "debug"`,
			rawNode: rawNode{handle: echoWithExtraField("debug", 1)}},
		"reply lacks in_reply_to": {wantFailure: `a reply has no valid "in_reply_to"`,
			rawNode: rawNode{handle: func(n *rawNode, m message) {
				n.send(m.Src, map[string]any{"type": "echo_ok"})
			}}},
		"in_reply_to is a string": {wantFailure: `a reply has no valid "in_reply_to"`,
			rawNode: rawNode{handle: func(n *rawNode, m message) {
				m.Body["msg_id"] = fmt.Sprint(m.Body["msg_id"])
				n.echo(m, nil)
			}}},
		"replies to itself": {wantFailure: "did not echo a request",
			rawNode: rawNode{handle: func(n *rawNode, m message) {
				m.Src = n.id
				n.echo(m, nil)
			}}},
		"reply has the request's type": {wantFailure: `"echo"`,
			rawNode: rawNode{handle: echo(map[string]any{"type": "echo"})}},
		"no newline after init": {wantFailure: "n0 printed a message without a trailing newline",
			rawNode: rawNode{handle: func(n *rawNode, m message) {
				n.omitNewline = true
				n.echo(m, nil)
			}}},
		"no newline at all": {
			wantFailure: "failed to start: no reply to init within 10s: the node printed a message without a trailing newline",
			rawNode:     rawNode{omitNewline: true}},
		"prints nothing": {wantFailure: "failed to start: no reply to init within 10s",
			rawNode: rawNode{onInit: func(*rawNode, message) {}}},
		"init_ok lacks in_reply_to": {
			wantFailure: `"in_reply_to" must be 1`, rawNode: rawNode{
				onInit: func(n *rawNode, m message) { n.send(m.Src, map[string]any{"type": "init_ok"}) },
			},
		},
	} {
		t.Run(name, func(t *testing.T) {
			run, err := recordRun(t, Echo, c.run, Nodes(3), TimeLimit(time.Second))
			reasons := fmt.Sprint(err)
			var results check.Results
			if err == nil {
				results = check.Check(run, check.Options{})
				reasons = strings.Join(results.Reasons, "\n")
			}
			valid := err == nil && results.Valid == check.True
			if valid != (c.wantFailure == "") || !strings.Contains(reasons, c.wantFailure) {
				t.Errorf("got the verdict %v with the reasons %q, want the failure %q",
					results.Valid, reasons, c.wantFailure)
			}
			notes := fmt.Sprint(results.Fields.Get("strict"))
			wantNoFindings := c.wantFailure == "" && c.wantNote == ""
			if !strings.Contains(notes, c.wantNote) || wantNoFindings && len(run.Findings) > 0 {
				t.Errorf("the run has the notes %s, want %q and no other findings", notes, c.wantNote)
			}
		})
	}
}

// echoWithExtraField replies with an additional field next to src, dest and body.
func echoWithExtraField(name string, value any) func(*rawNode, message) {
	return func(n *rawNode, m message) {
		n.print(map[string]any{name: value, "src": n.id, "dest": m.Src,
			"body": map[string]any{"type": "echo_ok", "echo": m.Body["echo"], "in_reply_to": m.Body["msg_id"]}})
	}
}

// A node that restarts its counter after a crash returns duplicate IDs.
func TestRestartedIDCounterIsCaught(t *testing.T) {
	count := func(n *maelstrom.Node) {
		last := 0
		n.Handle("generate", func(m maelstrom.Message) error {
			last++
			return n.Reply(m, map[string]any{"type": "generate_ok", "id": fmt.Sprint(n.ID(), "-", last)})
		})
	}
	Run(t, UniqueIDs, count)
	_, err := Check(t, UniqueIDs, count, Faults("kill"), Store(t.TempDir()))
	if err == nil || !strings.Contains(err.Error(), "an ID is not unique") {
		t.Errorf("Check() with kills = %v, want a duplicate ID", err)
	}
}

// A cas from a value to itself changes nothing, so seq-kv may apply it to an old state. A node that
// relies on it for fresh reads returns a stale sum.
func TestStaleReadByCASIsCaught(t *testing.T) {
	cas := func(n *maelstrom.Node) {
		kv := maelstrom.NewSeqKV(n)
		addToSum := func(by int) int {
			for {
				sum, err := kv.ReadInt(context.Background(), "sum")
				if err != nil {
					sum = 0
				}
				if kv.CompareAndSwap(context.Background(), "sum", sum, sum+by, true) == nil {
					return sum + by
				}
			}
		}
		n.Handle("add", func(m maelstrom.Message) error {
			var body struct{ Delta int }
			if err := json.Unmarshal(m.Body, &body); err != nil {
				return err
			}
			addToSum(body.Delta)
			return n.Reply(m, map[string]any{"type": "add_ok"})
		})
		n.Handle("read", func(m maelstrom.Message) error {
			return n.Reply(m, map[string]any{"type": "read_ok", "value": addToSum(0)})
		})
	}
	for seed := range uint64(9) { // with some seeds, the read happens to return the newest sum
		_, err := Check(t, GCounter, cas, Nodes(3), TimeLimit(3*time.Second), Seed(seed), Store(t.TempDir()))
		if err != nil && strings.Contains(err.Error(), "'s final read at") {
			return
		}
	}
	t.Error("Check() passed for all seeds, want a stale final read")
}

// A paused node's timers keep running, so it can have complete lines that are still held back when
// the run ends. Only the text after them lacks a newline.
func TestOutputOfNodeThatIsPausedAtTheEnd(t *testing.T) {
	const heartbeat = `{"src":"n0","dest":"n0","body":{"type":"heartbeat"}}`
	for output, wantBlame := range map[string]bool{
		heartbeat + "\n":             false,
		heartbeat + "\n" + heartbeat: true,
	} {
		node := func(n *maelstrom.Node) {
			echo(n)
			time.AfterFunc(time.Second/2, func() { io.WriteString(n.Stdout, output) })
		}
		run, err := recordRun(t, Echo, node, Nodes(1), TimeLimit(time.Second), Seed(1),
			Faults("pause"), FaultInterval(time.Hour))
		if err != nil {
			t.Fatal(err)
		}
		if strings.Contains(fmt.Sprint(run.Findings), "trailing newline") != wantBlame {
			t.Errorf("after the output %q, findings = %+v, want one about the newline: %v",
				output, run.Findings, wantBlame)
		}
	}
}
