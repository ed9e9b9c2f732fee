package main

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// A fakeNode stands for all nodes of a run. It returns the fields of its reply to a request.
type fakeNode func(h *harness, m message) object

// runVerdict runs a workload in virtual time, and returns its output.
func runVerdict(t *testing.T, options string, node fakeNode) (output string) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		h, _ := newTestHarness(t, "--time-limit 2 --rate 500 --recovery 1 "+options)
		h.dir = dir
		h.log, _ = os.Create(dir + "/messages.log")
		defer h.log.Close()
		start := time.Now()
		simulate(t, h, 0, func(m message) object { return node(h, m) })
		if f, failed := context.Cause(h.ctx).(*failure); failed {
			h.inTurn(func() { h.explain(f) })
			output = f.text
			return
		}
		var out strings.Builder
		h.inTurn(func() { h.printFigures(&out, time.Since(start)) })
		output = out.String()
	})
	return output
}

// wantVerdict checks that the output of a workload contains each text.
func wantVerdict(t *testing.T, options string, node fakeNode, texts ...string) {
	t.Helper()
	output := runVerdict(t, options, node)
	for _, text := range texts {
		if !strings.Contains("\n"+output, text) {
			t.Errorf("%s: the output lacks %q:\n%s", options, text, output)
		}
	}
}

const valid = "\nVALID\n"

func field[T any](m message, name string) (value T) {
	json.Unmarshal(m.Body[name], &value)
	return value
}

func TestEcho(t *testing.T) {
	for _, c := range []struct {
		options      string
		delaySeconds float64
		change       object
		want         string
	}{
		{"", 0, nil, valid},
		{"", 6, nil, valid},
		{"--availability total", 4, nil, valid},
		{"", 0, object{"msg_id": 7}, valid},
		{"", 0, object{"echo": "hello"}, "An echo must return its text"},
		{"", 0, errorReply(codeUnavailable, "later"), "An echo must return its text"},
		{"", 0, object{"debug": true}, `sent echo_ok with "debug"`},
		{"--availability total", 0, errorReply(13, "crash"), `replied with error {"code":13`},
		{"--availability total", 6, nil, "sent no reply within 5 seconds"},
	} {
		wantVerdict(t, "-w echo "+c.options, func(h *harness, m message) object {
			h.sleep(c.delaySeconds)
			reply := object{"echo": m.Body["echo"]}
			maps.Copy(reply, c.change)
			return reply
		}, c.want)
	}
}

func TestUniqueIDs(t *testing.T) {
	count := 0
	repeatOnN3 := func(node string) any {
		if node == "n3" {
			return node
		}
		return count
	}
	for want, newID := range map[string]func(node string) any{
		valid:                      func(node string) any { return []any{node, count} },
		"An ID must be unique":     func(string) any { return count / 2 },
		`generate_ok {"id":"n3"`:   repeatOnN3,
		"such an ID as a string":   func(string) any { return float64(1<<60 + count) },
		"Requests: generate_ok ":   func(string) any { return 1<<60 + count },
		`must have the field "id"`: nil,
	} {
		wantVerdict(t, "-w unique-ids", func(_ *harness, m message) object {
			count++
			if newID == nil {
				return nil
			}
			return object{"id": newID(m.Dest)}
		}, want)
	}
}

// With challenge 2's command, Maelstrom has one client per node, and each counts its own requests.
func TestMsgIDIsUniqueOnlyForItsClient(t *testing.T) {
	wantVerdict(t, "-w unique-ids", func(_ *harness, m message) object {
		return object{"id": m.Body["msg_id"]}
	}, "An ID must be unique")
	wantVerdict(t, "-w unique-ids", func(_ *harness, m message) object {
		return object{"id": []any{m.Dest, m.Body["msg_id"]}}
	}, valid)
}

// Each broadcast costs some messages, and reaches the other nodes after a delay.
func TestBroadcastTargets(t *testing.T) {
	const challenge = "-w broadcast --node-count 25 --rate 100 --latency 100 --time-limit 10 --recovery 10"
	for _, c := range []struct {
		options       string
		perRequest    int
		idlePerSecond int
		delay         time.Duration
		want          []string
	}{
		{challenge, 19, 0, 300 * time.Millisecond, []string{"3d: all targets met", "3e: all targets met"}},
		{challenge, 25, 0, 0, []string{"median 0s, maximum 0s", "3d: all", "3e: MISSED messages ("}},
		{challenge, 1, 0, 900 * time.Millisecond, []string{"3d: MISSED median, maximum (", "3e: all"}},
		{challenge, 66, 0, 4 * time.Second, []string{"3e: MISSED messages, median, maximum ("}},
		// These are about 13 per operation during the steps, and as many during the recovery.
		{challenge, 0, 1300, 0, []string{"3d: all", "3e: MISSED messages ("}},
		{"-w broadcast", 0, 0, 0, []string{"operation: 0.00\n", "maximum 0s\n"}},
	} {
		type arrival struct {
			node string
			time time.Time
		}
		arrivals := map[int]arrival{}
		wantVerdict(t, c.options, func(h *harness, m message) object {
			send := func(count int) {
				for range count {
					h.countMessage()
				}
			}
			switch m.Body.kind() {
			case "topology":
				if m.Dest == "n0" && c.idlePerSecond > 0 {
					go h.inTurn(func() {
						for h.sleep(1) {
							send(c.idlePerSecond)
						}
					})
				}
				return nil
			case "broadcast":
				send(c.perRequest)
				arrivals[field[int](m, "message")] = arrival{m.Dest, time.Now()}
				return nil
			}
			if !h.faultsOver {
				send(c.perRequest)
			}
			var values []int
			for value, a := range arrivals {
				if a.node == m.Dest || time.Since(a.time) >= c.delay {
					values = append(values, value)
				}
			}
			return object{"messages": values}
		}, c.want...)
	}
}

func TestFigures(t *testing.T) {
	const challenge = "-w broadcast --node-count 25 --rate 100 --latency 100 "
	const figures = `VALID
Requests: broadcast_ok 2, no reply 1
Faults: none
Messages per operation: 20.00
Latency until every node has a value: median 400ms, maximum 600ms
`
	const grades = `Challenge 3d: MISSED median, maximum (targets: below 30 messages, median 400ms, maximum 600ms)
Challenge 3e: MISSED messages (targets: below 20 messages, median 1s, maximum 2s)
`
	const tooBusy = "The machine was too busy to keep the rate, so the figures may be too high.\n"
	for _, c := range []struct {
		options string
		elapsed time.Duration
		want    string
	}{
		{"", 22 * time.Second, figures + grades},
		{"", 24 * time.Second, figures + grades + tooBusy},
		{"--node-count 24", 0, figures},
		{"--rate 10", 0, figures},
		{"--latency 0", 0, figures},
		{"--nemesis kill", 0, figures},
	} {
		h, _ := newTestHarness(t, challenge+c.options)
		h.now, h.nodeMessages, h.operations = 20, 60, 3
		h.replyCounts = map[string]int{"broadcast_ok": 2, "no reply": 1}
		h.faultCounts["heal"] = 1
		h.latencies = []time.Duration{600 * time.Millisecond, 0, 400 * time.Millisecond}
		var out strings.Builder
		h.printFigures(&out, c.elapsed)
		if out.String() != c.want {
			t.Errorf("%q: the figures are\n%s\nwant\n%s", c.options, &out, c.want)
		}
	}
}

func TestMessagesAreCountedAsInMaelstrom(t *testing.T) {
	for dest, want := range map[string]int{"c1": 0, "n1": 1, "n2": 1, "lin-kv": 2} {
		h, _ := newTestHarness(t, "-w broadcast")
		h.cutOff = []string{"n2"}
		h.route(h.processes["n0"], fmt.Appendf(nil, `{"src":"n0","dest":%q,"body":{}}`, dest))
		if h.nodeMessages != want {
			t.Errorf("a message to %s counts as %d, want %d", dest, h.nodeMessages, want)
		}
	}
}

// The run's clock does not move here.
func TestLatencyIsRealTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, _ := newTestHarness(t, "-w broadcast --latency 100")
		start := time.Now()
		h.inTurn(func() { h.transmit(message{Src: "n0", Dest: "n1", Body: body{}}) })
		<-h.processes["n1"].inbox
		if got := time.Since(start); got != 100*time.Millisecond {
			t.Errorf("the message took %v, want 100ms", got)
		}
	})
}

// A step that waits for its replies must not lower the rate.
func TestRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, _ := newTestHarness(t, "-w echo --rate 500 --time-limit 10")
		simulate(t, h, 0, func(m message) object {
			time.AfterFunc(4*time.Millisecond, func() { h.inTurn(h.changed.Broadcast) })
			start := time.Now()
			h.wait(func() bool { return time.Since(start) >= 4*time.Millisecond })
			return object{"echo": m.Body["echo"]}
		})
		if h.operations < 4600 || h.operations > 5400 {
			t.Errorf("the clients made %d operations, want about 5000", h.operations)
		}
	})
}

// Maelstrom sends a commit as a part of its poll.
func TestKafkaCommitIsNoOperation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, _ := newTestHarness(t, "-w kafka --rate 500 --time-limit 2")
		k := &fakeKafka{"correct", map[string][][2]int{}, map[string]int{}}
		requests := map[bool]int{} // by whether they are commits
		simulate(t, h, 0, func(m message) object {
			if h.operations <= 0 { // The final polls do not count.
				requests[m.Body.kind() == "commit_offsets"]++
			}
			return k.handle(h, m)
		})
		if h.operations != requests[false] || requests[true] == 0 {
			t.Errorf("operations = %d, want %d, without %d commits",
				h.operations, requests[false], requests[true])
		}
	})
}

// The neighbors are those of Maelstrom's broadcast.clj, for seven nodes.
func TestTopologies(t *testing.T) {
	for name, want := range map[string]string{
		"grid":  "13 024 15 046 135 24 3",
		"line":  "1 02 13 24 35 46 5",
		"total": "123456 023456 013456 012456 012356 012346 012345",
		"tree":  "12 034 056 1 1 2 2",
		"tree2": "12 034 056 1 1 2 2",
		"tree3": "123 0456 0 0 1 1 1",
		"tree4": "1234 056 0 0 0 1 1",
	} {
		var got []string
		runVerdict(t, "-w broadcast --rate 1 --node-count 7 --topology "+name,
			func(h *harness, m message) object {
				if topology := field[map[string][]string](m, "topology"); got == nil {
					for _, node := range h.nodes {
						got = append(got, strings.ReplaceAll(strings.Join(topology[node], ""), "n", ""))
					}
				}
				return nil
			})
		if strings.Join(got, " ") != want {
			t.Errorf("the neighbors in %s are %v, want %s", name, got, want)
		}
	}
}

func TestUnsupportedCommandIsRepeatedForTheFullHarness(t *testing.T) {
	var out strings.Builder
	run([]string{"test", "-w", "lin-kv", "--bin", "./my node", "--", "it's"}, &out)
	const want = `bin/full-maelstrom test -w lin-kv --bin './my node' -- 'it'\''s'` + "\n"
	if !strings.HasSuffix(out.String(), want) {
		t.Errorf("the output is\n%s\nwant the end %s", &out, want)
	}
}
