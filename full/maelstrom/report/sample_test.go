package report

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"dongne/full/maelstrom/check"
	"dongne/full/maelstrom/edn"
	"dongne/full/maelstrom/history"
)

// A sampleBuilder builds a realistic run of the broadcast workload. Clients send requests to five
// nodes, the nodes gossip the values, and the nemesis partitions the network and kills a node.
type sampleBuilder struct {
	run       *history.Run
	rng       *rand.Rand
	events    []history.Event
	nextID    int64
	lastValue int
	process   map[int]int           // the current process number, by worker
	busyUntil map[int]time.Duration // by worker
}

const sampleNodes = 5

func sampleRun(seed uint64, ops int) *history.Run {
	s := sampleBuilder{rng: rand.New(rand.NewPCG(seed, 1)), process: map[int]int{},
		busyUntil: map[int]time.Duration{}, run: &history.Run{
			Workload: "broadcast", Started: time.Date(2026, 3, 5, 14, 3, 5, 0, time.FixedZone("", 9*3600)),
			Settings: []history.Setting{
				{Name: "node-count", Value: "5"}, {Name: "rate", Value: "100"},
				{Name: "nemesis", Value: "partition,kill"},
			}}}
	for i := range sampleNodes {
		s.run.Nodes = append(s.run.Nodes, fmt.Sprint("n", i+1))
		s.process[i] = i
	}
	gap := 20 * time.Second / time.Duration(ops)
	for i := range ops {
		s.addOperation(time.Duration(i)*gap, i%sampleNodes)
	}
	s.addFault("start-partition", 2*time.Second,
		`["isolated",{"n1":["n3","n4","n5"],"n2":["n3","n4","n5"],"n3":["n1","n2"],"n4":["n1","n2"],"n5":["n1","n2"]}]`)
	s.addFault("stop-partition", 7*time.Second, `"network-healed"`)
	s.addFault("kill", 6*time.Second, `["killed",["n4"]]`)
	s.addFault("start", 9*time.Second, `["started",["n4"]]`)
	s.addFault("start-partition", 12*time.Second, `["isolated",{"n1":["n2"],"n2":["n3"],"n3":["n1"]}]`)
	s.finish()
	return s.run
}

func (s *sampleBuilder) addFault(f string, at time.Duration, value string) {
	// The nemesis records each action twice: when it starts, and when it is done.
	for range 2 {
		s.run.Ops = append(s.run.Ops, history.Op{
			Time: at, Type: history.Info, Process: history.Nemesis, F: f, Value: json.RawMessage(value),
		})
		at += time.Millisecond
	}
}

// addOperation adds an operation of a worker, unless the worker is busy. Most succeed, some fail,
// and some time out.
func (s *sampleBuilder) addOperation(at time.Duration, worker int) {
	if at < s.busyUntil[worker] {
		return
	}
	node, client := s.run.Nodes[worker], fmt.Sprint("c", worker)
	latency := time.Duration(200+s.rng.ExpFloat64()*2000) * time.Microsecond
	if at > 2*time.Second && at < 7*time.Second {
		latency *= 40
	}
	process := s.process[worker]
	f, value, result, outcome := "read", "null", "[1,2,3,4]", history.OK
	request, reply := `{"type":"read","msg_id":7}`, `{"type":"read_ok","messages":[1,2,3,4],"in_reply_to":7}`
	if s.rng.IntN(2) == 0 {
		s.lastValue++
		f, value = "broadcast", fmt.Sprint(s.lastValue)
		request = fmt.Sprintf(`{"type":"broadcast","message":%d,"msg_id":7}`, s.lastValue)
		reply = `{"type":"broadcast_ok","in_reply_to":7}`
		result = value
		s.gossip(at+latency/2, worker, value)
	}
	err := history.Error{}
	switch s.rng.IntN(40) {
	case 0:
		outcome, result = history.Fail, value
		err = history.Error{Name: "temporarily-unavailable", Text: "no quorum <script>"}
		reply = `{"type":"error","code":11,"text":"no quorum <script>","in_reply_to":7}`
	case 1:
		outcome, result = history.Info, value
		err = history.Error{Name: "net-timeout"}
		latency = 5 * time.Second
		reply = ""
		// After an unknown outcome, the worker continues under a new process number.
		s.process[worker] += sampleNodes
	}
	s.busyUntil[worker] = at + latency
	s.send(at, latency/3, client, node, request, false)
	if reply != "" {
		s.send(at+latency*2/3, latency/3, node, client, reply, false)
	}
	invocation := history.Op{Time: at, Process: process, F: f, Value: json.RawMessage(value), Node: node}
	completion := history.Op{
		Time: at + latency, Type: outcome, Process: process, F: f, Value: json.RawMessage(result),
		Error: err, Node: node,
	}
	s.run.Ops = append(s.run.Ops, invocation, completion)
}

func (s *sampleBuilder) gossip(at time.Duration, from int, value string) {
	for to := range sampleNodes {
		if to != from {
			// The first partition separates the first two nodes from the others, from 2 s to 7 s.
			lost := at > 2*time.Second && at < 7*time.Second && (from < 2) != (to < 2)
			s.send(at, 100*time.Millisecond, s.run.Nodes[from], s.run.Nodes[to],
				`{"type":"gossip","values":[`+value+`]}`, lost)
		}
	}
}

func (s *sampleBuilder) send(at, latency time.Duration, src, dest, body string, lost bool) {
	e := history.Event{Time: at, ID: s.nextID, Src: src, Dest: dest, Body: json.RawMessage(body)}
	s.nextID++
	s.events = append(s.events, e)
	if lost {
		s.run.Journal.Dropped++
		return
	}
	e.Time, e.Received = at+latency, true
	s.events = append(s.events, e)
}

func (s *sampleBuilder) finish() {
	r := s.run
	slices.SortStableFunc(r.Ops, func(a, b history.Op) int { return int(a.Time - b.Time) })
	for i := range r.Ops {
		r.Ops[i].Index = i
	}
	r.Elapsed = r.Ops[len(r.Ops)-1].Time
	slices.SortStableFunc(s.events, func(a, b history.Event) int { return int(a.Time - b.Time) })
	for _, e := range s.events {
		c := history.Count{Sent: 1}
		if e.Received {
			c = history.Count{Received: 1}
		}
		r.Journal.All.Sent += c.Sent
		r.Journal.All.Received += c.Received
		if !history.IsClient(e.Src) && !history.IsClient(e.Dest) {
			r.Journal.Servers.Sent += c.Sent
		}
	}
	r.Journal.Truncated = len(s.events) > maxDrawnEvents
	r.Journal.Events = s.events[:min(len(s.events), maxDrawnEvents)]
}

var sampleFindings = []history.Finding{
	{Time: 3200 * time.Millisecond, Node: "n2", Kind: history.BadLine,
		Text: "n2 printed a line on stdout that is no JSON. Logs belong on stderr.",
		Line: `<script>alert("line")</script>`, Tail: []string{
			"starting", `<script>alert("tail")</script>` + "\x00\x1b[31m",
		}},
	{Time: 6 * time.Second, Node: "n4", Kind: history.LateReply, Text: "n4 answered a client that is gone."},
}

var sampleResults = check.Results{Valid: check.False, Strict: check.False, Upstream: check.True,
	Reasons: []string{
		"n2 printed a line that is no message.",
		"The value 17, acknowledged by n1 at 3.20 s, is missing in the final read of n3.",
	},
	Fields: edn.Of(
		"availability", edn.Of("valid?", true, "ok-fraction", 0.975),
		"workload", edn.Of(
			"valid?", true,
			"stable-latencies", edn.Map{{Key: 0, Value: 0}, {Key: 0.5, Value: 120}, {Key: 1, Value: 470}},
		),
		"strict", edn.Of("notes", edn.Vector{"this machine was too slow"}),
		"valid?", false,
		"upstream-valid?", true,
	)}
