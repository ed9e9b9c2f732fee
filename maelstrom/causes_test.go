package main

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"testing"
)

// wantCause runs nodes with a mistake ten times. In each verdict, the first line must match claim,
// and the excerpt must match the expressions that evidence returns for its groups, in that order.
func wantCause(t *testing.T, options string, newNodes func() fakeNode, claim string,
	evidence func(groups []string) []string,
) {
	t.Helper()
	for range 10 {
		verdict := runVerdict(t, options, newNodes())
		groups := regexp.MustCompile(`^.*` + claim).FindStringSubmatch(verdict)
		if groups == nil {
			t.Fatalf("the verdict does not start with %s:\n%s", claim, verdict)
		}
		rest := verdict[len(groups[0]):]
		for _, expression := range evidence(groups) {
			match := regexp.MustCompile(expression).FindStringIndex(rest)
			if match == nil {
				t.Fatalf("the verdict lacks %s, or has it too early:\n%s", expression, verdict)
			}
			rest = rest[match[1]:]
		}
	}
}

// callFrom sends a node's request to a peer or a store, and returns the reply, or nil after a timeout.
func callFrom(h *harness, node, dest string, request object, timeoutSeconds float64) body {
	request["msg_id"] = h.routed.Load()
	id := fmt.Sprint(node, " ", request["msg_id"])
	h.route(h.processes[node], []byte(encode(object{"src": node, "dest": dest, "body": request})))
	end := h.now + timeoutSeconds
	h.wait(func() bool { return h.replies[id] != nil || h.now > end })
	return h.replies[id]
}

// flooding returns broadcast nodes that call forward for each new value and neighbor.
func flooding(holdsLock bool, forward func(h *harness, node, peer string, request object)) fakeNode {
	var neighbors map[string][]string
	values := map[string][]int{}
	isLocked := map[string]bool{}
	return func(h *harness, m message) object {
		node := m.Dest
		h.wait(func() bool { return !isLocked[node] })
		switch value := field[int](m, "message"); {
		case m.Body.kind() == "topology":
			neighbors = field[map[string][]string](m, "topology")
		case m.Body.kind() == "read":
			return object{"messages": values[node]}
		case !slices.Contains(values[node], value):
			values[node] = append(values[node], value)
			isLocked[node] = holdsLock
			for _, peer := range neighbors[node] {
				forward(h, node, peer, object{"type": "broadcast", "message": value})
			}
			isLocked[node] = false
		}
		return nil
	}
}

func TestCauseOfGivingUp(t *testing.T) {
	tryThrice := func(h *harness, node, peer string, request object) {
		go h.inTurn(func() {
			for range 3 {
				if callFrom(h, node, peer, request, 0.2) != nil {
					return
				}
			}
		})
	}
	wantCause(t, "-w broadcast --time-limit 6 --rate 30 --nemesis partition",
		func() fakeNode { return flooding(false, tryThrice) },
		`but (n\d) still lacks (\d+)`, func(g []string) []string {
			lost := `LOST broadcast {"message":` + g[2]
			return []string{"cannot reach", lost, lost, lost, "has ended", g[1] + " -> c0 read_ok"}
		})
}

func TestCauseOfADeadlock(t *testing.T) {
	wait := func(h *harness, node, peer string, request object) {
		callFrom(h, node, peer, request, forever)
	}
	for _, options := range []string{"", "--availability total"} {
		wantCause(t, "-w broadcast --rate 10 --node-count 5 --topology line "+options,
			func() fakeNode { return flooding(true, wait) },
			`(n\d) has no reply from (n\d)\. A node that holds a lock.* deadlock`,
			func(g []string) []string { return []string{g[1] + " -> " + g[2] + " broadcast {"} })
	}
}

func TestWaitingThroughAPartitionIsNoDeadlock(t *testing.T) {
	wantCause(t, "-w echo --rate 50 --nemesis partition --availability total", func() fakeNode {
		return func(h *harness, m message) object {
			if isClient(m.Src) {
				for _, peer := range h.nodes {
					callFrom(h, m.Dest, peer, object{"type": "copy"}, forever)
				}
			}
			return object{"echo": m.Body["echo"]}
		}
	}, `(n\d) has no reply from (n\d)\. A partition has lost that [^.]*\.\n`,
		func(g []string) []string { return []string{g[1] + " -> " + g[2] + " (LOST )?copy "} })
}

// n0 sends a request to n1, and then there is one more message.
func TestAwaitedRequest(t *testing.T) {
	for _, c := range []struct {
		src, dest, fields string
		cutOff            []string
		want              []rpc
	}{
		{"n1", "n0", `"in_reply_to":7,"msg_id":1`, nil, nil},
		{"n1", "n0", `"in_reply_to":7`, []string{"n0"}, []rpc{{"n1", "7", 1, true}}},
		{"n1", "n0", `"in_reply_to":6`, nil, []rpc{{"n1", "7", 1, false}}},
		{"n2", "n0", `"in_reply_to":7`, nil, []rpc{{"n1", "7", 1, false}}},
		{"n0", "n2", ``, nil, []rpc{{"n1", "7", 1, false}}},
		{"n0", "n2", `"msg_id":8`, nil, []rpc{{"n1", "7", 1, false}, {"n2", "8", 2, false}}},
		{"n0", "n1", `"msg_id":8`, nil, []rpc{{"n1", "8", 2, false}}},
	} {
		h, _ := newTestHarness(t, "-w broadcast")
		h.route(h.processes["n0"], []byte(`{"src":"n0","dest":"n1","body":{"msg_id":7}}`))
		h.cutOff = c.cutOff
		line := fmt.Appendf(nil, `{"src":%q,"dest":%q,"body":{%s}}`, c.src, c.dest, c.fields)
		h.route(h.processes[c.src], line)
		if got := h.processes["n0"].awaited; !slices.Equal(got, c.want) {
			t.Errorf("after %s, n0 awaits %+v, want %+v", line, got, c.want)
		}
	}
}

func TestSilenceWithoutRequestsIsNoDeadlock(t *testing.T) {
	wantCause(t, "-w echo", func() fakeNode {
		return func(h *harness, _ message) object {
			h.sleep(forever)
			return nil
		}
	}, `without faults\. Check that`, func([]string) []string { return []string{" echo {"} })
}

// storedCounter returns counter nodes that read the sum from a store, and then call add.
func storedCounter(store string, add func(h *harness, node string, sum, delta int)) func() fakeNode {
	node := func(h *harness, m message) object {
		if m.Body.kind() == "add" {
			add(h, m.Dest, readSum(h, m.Dest, store), field[int](m, "delta"))
			return nil
		}
		if store == "seq-kv" { // This number often decreases, but it is not a sum.
			value := rand.N(1_000_000)
			callFrom(h, m.Dest, store, object{"type": "write", "key": "barrier", "value": value}, 1)
		}
		return object{"value": readSum(h, m.Dest, store)}
	}
	return func() fakeNode { return node }
}

func readSum(h *harness, node, store string) int {
	return number(string(callFrom(h, node, store, object{"type": "read", "key": "sum"}, 1)["value"]))
}

func casSum(h *harness, node, store string, from, to int) body {
	request := object{"type": "cas", "key": "sum", "from": from, "to": to, "create_if_not_exists": true}
	return callFrom(h, node, store, request, 0.1)
}

func TestCauseOfReadingAndThenWriting(t *testing.T) {
	nodes := storedCounter("seq-kv", func(h *harness, node string, sum, delta int) {
		h.sleep(0.01)
		callFrom(h, node, "seq-kv", object{"type": "write", "key": "sum", "value": sum + delta}, 1)
	})
	wantCause(t, "-w g-counter --time-limit 1 --rate 300", nodes, `(n\d) lowered (\d+) to (\d+) in the key "sum"`,
		func(g []string) []string {
			write := ` -> seq-kv write "sum" {"msg_id":\d+,"value":`
			return []string{
				`(?s)` + write + g[2] + `.*?` + g[1] + ` -> seq-kv read "sum"|` +
					g[1] + ` -> seq-kv read "sum".*?` + write + g[2],
				g[1] + write + g[3],
			}
		})
}

func TestCauseOfIgnoringAFailedCAS(t *testing.T) {
	nodes := storedCounter("seq-kv", func(h *harness, node string, sum, delta int) {
		h.sleep(0.01)
		casSum(h, node, "seq-kv", sum, sum+delta)
	})
	wantCause(t, "-w g-counter --time-limit 1 --rate 300", nodes,
		`low\. n\d acknowledged the add of (\d+), although its cas had succeeded 0 times\.\n`,
		func(g []string) []string {
			return []string{`add {"delta":` + g[1], `cas "sum" .* error {"code":22`, "add_ok"}
		})
}

// These nodes repeat a failed cas, which is right, and one without a reply, which is not.
func TestCauseOfRepeatingACAS(t *testing.T) {
	nodes := storedCounter("lin-kv", func(h *harness, node string, sum, delta int) {
		for casSum(h, node, "lin-kv", sum, sum+delta).kind() != "cas_ok" && h.ctx.Err() == nil {
			sum = readSum(h, node, "lin-kv")
		}
	})
	wantCause(t, "-w g-counter --concurrency 1 --nemesis lost-reply", nodes,
		`the add of (\d+), although its cas had succeeded [23] times`,
		func(g []string) []string {
			return []string{`add {"delta":` + g[1], `=> LOST cas_ok`, `=> cas_ok`, "add_ok"}
		})
}

// The adds are correct, and the reads return the node's last sum.
func TestRepeatedCASIsNotBlamed(t *testing.T) {
	wantCause(t, "-w g-counter --time-limit 1 --rate 300", func() fakeNode {
		sums := map[string]int{}
		return func(h *harness, m message) object {
			delta := field[int](m, "delta")
			if delta == 0 {
				return object{"value": sums[m.Dest]}
			}
			for casSum(h, m.Dest, "lin-kv", sums[m.Dest], sums[m.Dest]+delta).kind() == "error" {
				sums[m.Dest] = readSum(h, m.Dest, "lin-kv")
			}
			return nil
		}
	}, `too low\.\n`, func([]string) []string { return []string{"read_ok"} })
}

// The nodes tell each other of each add once.
func TestCauseOfLostGossip(t *testing.T) {
	wantCause(t, "-w g-counter --time-limit 1 --rate 100 --nemesis partition", func() fakeNode {
		sums := map[string]int{}
		return func(h *harness, m message) object {
			if m.Body.kind() == "read" {
				return object{"value": sums[m.Dest]}
			}
			sums[m.Dest] += field[int](m, "delta")
			for _, peer := range h.nodes {
				if isClient(m.Src) && peer != m.Dest {
					callFrom(h, m.Dest, peer, object{"type": "add", "delta": m.Body["delta"]}, -1)
				}
			}
			return nil
		}
	}, `but (n\d) returned \d+, which`, func(g []string) []string {
		return []string{"cannot reach", "-> " + g[1] + " LOST add"}
	})
}

// The nodes append to a list in the store without a cas.
func TestCauseOfAnOverwrittenValue(t *testing.T) {
	node := func(h *harness, m message) object {
		key := field[string](m, "key")
		values := field[[]int](message{Body: callFrom(h, m.Dest, "lin-kv",
			object{"type": "read", "key": key}, 1)}, "value")
		switch m.Body.kind() {
		case "broadcast", "send":
			h.sleep(0.01)
			values = append(values, field[int](m, "message")+field[int](m, "msg"))
			callFrom(h, m.Dest, "lin-kv", object{"type": "write", "key": key, "value": values}, 1)
		}
		return map[string]object{
			"read":                   {"messages": values},
			"send":                   {"offset": len(values) - 1},
			"poll":                   {"msgs": object{}},
			"list_committed_offsets": {"offsets": object{}},
		}[m.Body.kind()]
	}
	for workload, claim := range map[string]string{
		"broadcast": `must reach every node.* erased (\d+)`,
		"kafka":     `An offset must have one message.* erased (\d+)`,
	} {
		options := "--rate 200 --time-limit 1 -w " + workload
		wantCause(t, options, func() fakeNode { return node }, claim, func(g []string) []string {
			return []string{`-> lin-kv write .*` + g[1], `-> lin-kv write `}
		})
	}
}
