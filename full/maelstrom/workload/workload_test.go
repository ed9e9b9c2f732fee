package workload

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"dongne/full/maelstrom/network"
	"dongne/full/maelstrom/rawjson"
)

func nodeNames(n int) (names []string) {
	for i := range n {
		names = append(names, fmt.Sprintf("n%d", i))
	}
	return names
}

func TestTopologies(t *testing.T) {
	for _, c := range []struct {
		name string
		n    int
		want string // the neighbors of each node
	}{
		{"line", 1, "map[]"},
		{"line", 3, "map[n0:[n1] n1:[n0 n2] n2:[n1]]"},
		{"grid", 1, "map[n0:[]]"},
		{"grid", 5, "map[n0:[n3 n1] n1:[n4 n2 n0] n2:[n1] n3:[n0 n4] n4:[n1 n3]]"},
		{"grid", 9,
			"map[n0:[n3 n1] n1:[n4 n2 n0] n2:[n5 n1] n3:[n6 n0 n4] n4:[n7 n1 n5 n3] n5:[n8 n2 n4] n6:[n3 n7] n7:[n4 n8 n6] n8:[n5 n7]]"},
		{"tree", 4, "map[n0:[n1 n2] n1:[n0 n3] n2:[n0] n3:[n1]]"},
		{"tree2", 4, "map[n0:[n1 n2] n1:[n0 n3] n2:[n0] n3:[n1]]"},
		{"tree3", 5, "map[n0:[n1 n2 n3] n1:[n0 n4] n2:[n0] n3:[n0] n4:[n1]]"},
		{"tree4", 6, "map[n0:[n1 n2 n3 n4] n1:[n0 n5] n2:[n0] n3:[n0] n4:[n0] n5:[n1]]"},
		{"total", 3, "map[n0:[n1 n2] n1:[n0 n2] n2:[n0 n1]]"},
	} {
		got, err := Topology(c.name, nodeNames(c.n))
		if fmt.Sprint(got) != c.want || err != nil {
			t.Errorf("Topology(%s, %d) = %v, %v, want %s", c.name, c.n, got, err, c.want)
		}
	}
	if _, err := Topology("ring", nodeNames(3)); err == nil || !strings.Contains(err.Error(), "line, grid") {
		t.Errorf("Topology(ring) returned the error %v, want one that lists the topologies", err)
	}
}

// In every topology, the links are symmetric and all nodes are connected.
func TestTopologiesAreSymmetricAndConnected(t *testing.T) {
	for _, name := range Topologies() {
		for n := 2; n <= 30; n++ {
			topology, err := Topology(name, nodeNames(n))
			if err != nil {
				t.Fatal(err)
			}
			reached, todo := map[string]bool{"n0": true}, []string{"n0"}
			for ; len(todo) > 0; todo = todo[1:] {
				for _, neighbor := range topology[todo[0]] {
					if !strings.Contains(fmt.Sprint(topology[neighbor], " "), todo[0]) {
						t.Errorf("Topology(%s, %d): %s is a neighbor of %s, want the reverse link too",
							name, n, neighbor, todo[0])
					}
					if !reached[neighbor] {
						reached[neighbor] = true
						todo = append(todo, neighbor)
					}
				}
			}
			if len(reached) != n {
				t.Errorf("Topology(%s, %d): n0 reaches %d nodes, want all", name, n, len(reached))
			}
		}
	}
}

// Each workload sends the requests that upstream sends, and reads its operations' values from replies.
func TestExchanges(t *testing.T) {
	for _, c := range []struct{ workload, f, value, request, reply, result string }{
		{
			workload: "echo",
			f:        "echo",
			value:    `"a"`,
			request:  `{"echo":"a","type":"echo"}`,
			reply:    `{"type":"echo_ok","echo":1}`,
			result:   `{"type":"echo_ok","echo":1}`,
		},
		{
			workload: "unique-ids",
			f:        "generate",
			value:    ``,
			request:  `{"type":"generate"}`,
			reply:    `{"type":"generate_ok","id":4}`,
			result:   `4`,
		},
		{
			workload: "broadcast",
			f:        "broadcast",
			value:    `5`,
			request:  `{"message":5,"type":"broadcast"}`,
			reply:    `{"type":"broadcast_ok"}`,
			result:   `5`,
		},
		{
			workload: "broadcast",
			f:        "read",
			value:    ``,
			request:  `{"type":"read"}`,
			reply:    `{"type":"read_ok","messages":[5]}`,
			result:   `[5]`,
		},
		{
			workload: "g-set",
			f:        "add",
			value:    `5`,
			request:  `{"element":5,"type":"add"}`,
			reply:    `{"type":"add_ok"}`,
			result:   `5`,
		},
		{
			workload: "g-counter",
			f:        "add",
			value:    `5`,
			request:  `{"delta":5,"type":"add"}`,
			reply:    `{"type":"add_ok"}`,
			result:   `5`,
		},
		{
			workload: "pn-counter",
			f:        "read",
			value:    ``,
			request:  `{"type":"read"}`,
			reply:    `{"type":"read_ok","value":-1}`,
			result:   `-1`,
		},
		{
			workload: "lin-kv",
			f:        "read",
			value:    `[7,null]`,
			request:  `{"key":7,"type":"read"}`,
			reply:    `{"type":"read_ok","value":3}`,
			result:   `[7,3]`,
		},
		{
			workload: "lin-kv",
			f:        "read",
			value:    `[7,null]`,
			request:  `{"key":7,"type":"read"}`,
			reply:    `{"type":"read_ok","value":null}`,
			result:   `[7,null]`,
		},
		{
			workload: "lin-kv",
			f:        "write",
			value:    `[7,3]`,
			request:  `{"key":7,"type":"write","value":3}`,
			reply:    `{"type":"write_ok"}`,
			result:   `[7,3]`,
		},
		{
			workload: "lin-kv",
			f:        "cas",
			value:    `[7,[3,4]]`,
			request:  `{"from":3,"key":7,"to":4,"type":"cas"}`,
			reply:    `{"type":"cas_ok"}`,
			result:   `[7,[3,4]]`,
		},
		{
			workload: "bank",
			f:        "read",
			value:    ``,
			request:  `{"type":"read"}`,
			reply:    `{"type":"read_ok","balances":{}}`,
			result:   `{}`,
		},
		{
			workload: "bank",
			f:        "void",
			value:    `{"id":"2","hold":"1"}`,
			request:  `{"type":"void","id":"2","hold":"1"}`,
			reply:    `{"type":"void_ok"}`,
			result:   `{"id":"2","hold":"1"}`,
		},
	} {
		inv := Invocation{c.f, json.RawMessage(c.value)}
		x := newWorkload(t, c.workload, Options{}).Request(inv)
		request, result := string(rawjson.Marshal(x.Request)), readReply(x.Reply, inv, c.reply)
		if request != c.request || result != c.result {
			t.Errorf("%s %s: got the request %s and the result %s, want %s and %s",
				c.workload, c.f, request, result, c.request, c.result)
		}
	}
}

// Each expected string has the setup request as JSON ("null" if there is none), then a space, and
// then the name of the final operation (empty if there is none).
func TestSetupAndFinal(t *testing.T) {
	for name, want := range map[string]string{
		"echo": "null ", "unique-ids": "null ", "g-counter": "null read", "g-set": "null read",
		"pn-counter": "null read",
		"broadcast":  `{"topology":{"n0":["n1"]},"type":"topology"} read`,
		"bank":       `{"accounts":{"0":10,"1":20,"2":30,"3":40,"4":50,"5":60,"6":70,"7":80},"type":"open"} read`,
	} {
		w := newWorkload(t, name, Options{Topology: map[string][]string{"n0": {"n1"}}})
		if got := string(rawjson.Marshal(w.Setup)) + " " + w.Final.F; got != want {
			t.Errorf("%s: setup and final operation %s, want %s", name, got, want)
		}
	}
	_, err := New("paxos", Options{})
	if err == nil || !strings.Contains(err.Error(), strings.Join(Names(), ", ")) {
		t.Errorf("New(paxos) returned the error %v, want one that lists the workloads", err)
	}
}

// Half of broadcast's operations are reads, and no value is broadcast twice.
func TestBroadcastOperations(t *testing.T) {
	w, rng, sent := newBroadcast(nil), rand.New(rand.NewPCG(1, 1)), 0
	for range 1000 {
		if inv := w.Next(rng, Worker{}); inv.F == "broadcast" && string(inv.Value) == fmt.Sprint(sent) {
			sent++
		}
	}
	if sent < 400 || sent > 600 {
		t.Errorf("%d of 1000 operations broadcast a new value, want half", sent)
	}
}

func newWorkload(t *testing.T, name string, o Options) Workload {
	t.Helper()
	w, err := New(name, o)
	if err != nil {
		t.Fatal(err)
	}
	return w
}

// readReply returns the value that a shape reads from a reply, or the text of its error.
func readReply(s Shape, inv Invocation, reply string) string {
	head, members, _ := network.ParseBody([]byte(reply))
	value, err := s.Read(inv, head, []byte(reply), members)
	if err != nil {
		return err.Error()
	}
	return string(value)
}

// Counters have the same mix of operations and deltas as upstream's. A g-counter discards negative
// deltas, so it has fewer adds.
func TestCounterOperations(t *testing.T) {
	for name, want := range map[string]struct {
		adds     float64 // the fraction of all operations
		minDelta int
	}{
		"g-counter":  {adds: 1. / 3, minDelta: 0},
		"pn-counter": {adds: 1. / 2, minDelta: -5},
	} {
		w := newWorkload(t, name, Options{})
		const total = 30_000
		rng, deltas, adds := rand.New(rand.NewPCG(1, 2)), map[string]int{}, 0
		for range total {
			if inv := w.Next(rng, Worker{}); inv.F == "add" {
				adds++
				deltas[string(inv.Value)]++
			} else if inv.F != "read" || inv.Value != nil {
				t.Fatalf("%s: Next = %+v, want an add, or a read without a value", name, inv)
			}
		}
		if got := float64(adds) / total; got < want.adds-0.02 || got > want.adds+0.02 {
			t.Errorf("%s: %.3f of the operations are adds, want %.3f", name, got, want.adds)
		}
		perDelta := adds / (5 - want.minDelta)
		for delta := want.minDelta; delta < 5; delta++ {
			if count := deltas[fmt.Sprint(delta)]; count < perDelta*8/10 || count > perDelta*12/10 {
				t.Errorf("%s: %d adds of %d, want about %d", name, count, delta, perDelta)
			}
		}
		if len(deltas) != 5-want.minDelta {
			t.Errorf("%s: deltas %v, want %d to 4", name, deltas, want.minDelta)
		}
		if w.Idempotent != "" || w.Reusable || !w.IgnoresErrors {
			t.Errorf("%s: Idempotent = %q, Reusable = %v, IgnoresErrors = %v, want only IgnoresErrors set, "+
				"as in upstream",
				name, w.Idempotent, w.Reusable, w.IgnoresErrors)
		}
	}
}

func TestShapeRead(t *testing.T) {
	inv := Invocation{"f", json.RawMessage("7")}
	for _, c := range []struct {
		shape      Shape
		body, want string // want is the value or the error
	}{
		{Shape{Type: "f_ok"}, `{"type":"f_ok","in_reply_to":1,"msg_id":2}`, "7"},
		{Shape{Type: "f_ok", Member: "m"}, `{"type":"f_ok","in_reply_to":1,"m":null}`, "null"},
		{Shape{Type: "f_ok", Member: "m", Array: true}, `{"type":"f_ok","in_reply_to":1,"m":[3]}`, "[3]"},
		{Shape{Type: "f_ok", Member: "m", Array: true}, `{"type":"f_ok","m":null}`, "[]"},
		{Shape{Type: "f_ok", Member: "m", Whole: true}, `{"type":"f_ok","m":3}`, `{"type":"f_ok","m":3}`},
		{Shape{Type: "f_ok", Member: "m", Integer: true}, `{"type":"f_ok","m":-30}`, `-30`},
		{Shape{Type: "f_ok", Member: "m", Integer: true}, `{"type":"f_ok","m":3e1}`,
			`the field "m" of f_ok must be an integer, not 3e1`},
		{Shape{Type: "f_ok", Member: "m", Integer: true}, `{"type":"f_ok","m":"3"}`,
			`the field "m" of f_ok must be an integer, not "3"`},
		{Shape{Type: "f_ok", Member: "m", Integer: true}, `{"type":"f_ok","m":null}`,
			`the field "m" of f_ok must be an integer, not null`},
		{Shape{Type: "f_ok"}, `{"type":"g_ok"}`, `the reply to f has type "g_ok", but it must have type "f_ok"`},
		{Shape{Type: "f_ok"}, `{"type":"f_ok","m":1}`,
			`f_ok has an unexpected field "m"; remove it from the reply`},
		{Shape{Type: "f_ok", Member: "m"}, `{"type":"f_ok","n":1}`, `f_ok has "n", but needs "m"`},
		{Shape{Type: "f_ok", Member: "m"}, `{"type":"f_ok","m":1,"n":1,"x":1,"y":1,"z":1}`,
			`f_ok has an unexpected field "n"; remove it from the reply`},
		{Shape{Type: "f_ok", Member: "m"}, `{"type":"f_ok"}`, `f_ok is missing the field "m"`},
		{Shape{Type: "f_ok", Member: "m", Array: true}, `{"type":"f_ok","m":"[3]"}`,
			`the field "m" of f_ok must be an array, not "[3]"`},
	} {
		if got := readReply(c.shape, inv, c.body); got != c.want {
			t.Errorf("Read(%s) = %s, want %s", c.body, got, c.want)
		}
	}
}
