package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"time"

	"dongne/full/maelstrom/history"
	"dongne/full/maelstrom/network"
	"dongne/full/maelstrom/simulate"
	"dongne/full/maelstrom/workload"
)

const protocolText = `A node is a program that reads messages from stdin and writes messages to stdout. A message is a
JSON object with "src", "dest" and "body". Write each message on one line, and flush it. Write
logs to stderr.

Every body has a "type". A request has an integer "msg_id", and its reply has the same number in
"in_reply_to". Nodes may send each other any body. The first message to a node is init, which
contains the node's ID and the IDs of all nodes:

  request {"type":"init","node_id":"n1","node_ids":["n1","n2","n3"],"msg_id":1}
  reply   {"type":"init_ok","in_reply_to":1}

A node may exchange messages with services and other nodes before it replies to init. It receives
their messages once it has sent a message itself, or after 5 s. Clients send a node no requests
before its init_ok, and the run starts when every node has sent init_ok.

A node may reply to any request with an error (see maelstrom doc errors):

  reply   {"type":"error","code":11,"text":"no leader","in_reply_to":2}
`

// guarantees describes what the nodes of each workload must guarantee.
var guarantees = map[string]string{
	"bank": "Each transfer, hold, capture, void and refund takes effect once,\n" +
		"even if it is retried. Every read shows the same total.",
	"broadcast": "Every acknowledged value eventually reaches every node.",
	"echo":      "The reply contains the text of the request.",
	"g-counter": "Every node eventually returns the sum of all adds. Deltas are never negative.",
	"g-set":     "Every node eventually returns every element that was added.",
	"kafka": "Each key has a log. Every message gets an offset, is never lost,\n" +
		"and is polled in offset order.",
	"lin-kv": "Each key is linearizable: every operation appears to take effect\n" +
		"at one instant between its request and its reply.",
	"pn-counter": "Every node eventually returns the sum of all adds. Deltas may be negative.",
	"txn-list-append": "Transactions read and append to lists.\n" +
		"They must satisfy --consistency-models (default: strict-serializable).",
	"txn-rw-register": "Transactions read and write registers.\n" +
		"They must satisfy --consistency-models (default: strict-serializable).",
	"unique-ids": "Every generated ID is unique.",
}

// serviceDocs has the guarantee of each built-in service, and example requests for it.
var serviceDocs = []struct {
	name, guarantee string
	examples        []string
}{
	{"lin-kv", "A linearizable store. Every read returns the latest value.", storeExamples},
	{"seq-kv", "A sequentially consistent store. A read may be stale,\n" +
		"but never older than a state that the same node has seen.", storeExamples},
	{"lww-kv", "An eventually consistent store in which the last write wins.\n" +
		"A read may be stale, even older than an earlier read.", nil},
	{"lin-tso", "A timestamp oracle. Each timestamp is greater than all earlier ones.",
		[]string{`{"type":"ts"}`}},
}

var storeExamples = []string{
	`{"type":"read","key":"x"}`,
	`{"type":"write","key":"x","value":[1,2]}`,
	`{"type":"read","key":"x"}`,
	`{"type":"cas","key":"x","from":[1,2],"to":3}`,
	`{"type":"cas","key":"x","from":4,"to":5}`,
	`{"type":"cas","key":"y","from":null,"to":1,"create_if_not_exists":true}`,
}

const docUsage = `usage: maelstrom doc [TOPIC…]

Describes the protocol, the workloads, the services and the error codes, with example messages.
Without a TOPIC, it prints all of them. The topics are:

`

// docCommand prints the documentation of the requested topics. It generates its examples by running
// the workloads, the built-in nodes and the services.
func docCommand(_ context.Context, inv invocation) (int, error) {
	topics := slices.Concat([]string{"protocol"}, workload.Names(), []string{"services", "errors"})
	if wantsHelp(inv.args) {
		fmt.Fprintf(inv.stdout, "%s  %s\n", docUsage, strings.Join(topics, "\n  "))
		return exitValid, nil
	}
	wanted := inv.args
	if len(wanted) == 0 {
		wanted = topics
	}
	for _, topic := range wanted {
		if !slices.Contains(topics, topic) {
			return 0, unknownValueError("doc", topic, topics)
		}
	}
	for i, topic := range wanted {
		if i > 0 {
			fmt.Fprintln(inv.stdout)
		}
		fmt.Fprintf(inv.stdout, "# %s\n\n", topic)
		var err error
		switch topic {
		case "protocol":
			_, err = io.WriteString(inv.stdout, protocolText)
		case "services":
			documentServices(inv.stdout)
		case "errors":
			documentErrors(inv.stdout)
		default:
			err = documentWorkload(inv.stdout, topic)
		}
		if err != nil {
			return 0, fmt.Errorf("doc: %s: %w", topic, err)
		}
	}
	return exitValid, nil
}

func documentWorkload(out io.Writer, name string) error {
	fmt.Fprintln(out, guarantees[name])
	best, err := collectExamples(name)
	for _, kind := range slices.Sorted(maps.Keys(best)) {
		fmt.Fprintf(out, "\n  request %s\n  reply   %s\n", best[kind].request, best[kind].reply)
	}
	return err
}

// An exchange is a request and its reply, formatted for printing.
type exchange struct{ request, reply string }

const maxExampleBytes = 110 // preferred limit for a request, and for its reply

// score rates how good an example the exchange is. A higher score is better.
//
//   - If the request or the reply is longer than maxExampleBytes, the score is negative, and a
//     shorter exchange is better.
//   - Otherwise, a more varied reply is better, because it shows more of the format. Variety is the
//     number of distinct three-character sequences, after every number has been replaced with 0.
//   - If two replies are equally varied, the longer exchange is better.
func (x exchange) score() int {
	length := len(x.request + x.reply)
	if max(len(x.request), len(x.reply)) > maxExampleBytes {
		return -length
	}
	replyWithoutNumbers := regexp.MustCompile(`\d+`).ReplaceAllString(x.reply, "0")
	trigrams := map[string]bool{}
	for i := range len(replyWithoutNumbers) - 2 {
		trigrams[replyWithoutNumbers[i:i+3]] = true
	}
	// The length is at most 2*maxExampleBytes, so it only breaks ties.
	return len(trigrams)*2*maxExampleBytes + length
}

// collectExamples simulates a short run of the named workload, and returns the best example of each
// type of request.
func collectExamples(name string) (map[string]exchange, error) {
	nodes := []string{"n1"}
	s := simulate.Schedule{
		Workload:            name,
		Nodes:               nodes,
		Seed:                1,
		Concurrency:         2,
		Rate:                50,
		TimeLimit:           10 * time.Second,
		Timeout:             workload.Timeout(name, 0),
		Recovery:            time.Second,
		Latency:             time.Millisecond,
		LatencyDistribution: network.Constant,
		Disk:                defaultDiskLatency,
		Options: workload.Options{
			Topology:    map[string][]string{"n1": {"n2", "n3"}},
			Nodes:       len(nodes),
			Concurrency: 2,
			Rate:        50,
		},
	}
	spec, err := s.Spec()
	if err != nil {
		return nil, err
	}
	outcome, err := s.Play(spec)
	if err != nil {
		return nil, err
	}
	best := map[string]exchange{}
	type requestID struct{ client, id string }
	requests := map[requestID]map[string]json.RawMessage{}
	for _, e := range outcome.Run.Journal.Events {
		_, members, err := network.ParseBody(e.Body)
		switch {
		case err != nil || e.Received: // use each message only once, when it is sent
		case history.IsClient(e.Src):
			requests[requestID{e.Src, string(members["msg_id"])}] = members
		case history.IsClient(e.Dest):
			request := requests[requestID{e.Dest, string(members["in_reply_to"])}]
			x := exchange{formatBody(request), formatBody(members)}
			kind := string(request["type"])
			isError := string(members["type"]) == `"error"`
			previous, known := best[kind]
			if !isError && (!known || x.score() > previous.score()) {
				best[kind] = x
			}
		}
	}
	return best, nil
}

// formatBody encodes a message body with "type" first, and "msg_id" and "in_reply_to" last.
func formatBody(members map[string]json.RawMessage) string {
	var first, last []string
	for _, key := range slices.Sorted(maps.Keys(members)) {
		pair := fmt.Sprintf("%q:%s", key, members[key])
		switch key {
		case "type":
			first = append([]string{pair}, first...)
		case "msg_id", "in_reply_to":
			last = append(last, pair)
		default:
			first = append(first, pair)
		}
	}
	return "{" + strings.Join(append(first, last...), ",") + "}"
}

func documentServices(out io.Writer) {
	fmt.Fprintln(out,
		"Send requests to a service as you would to a node. Keys and values can be any JSON value.")
	all := network.Services(rand.New(rand.NewPCG(1, 1)), false)
	for _, s := range serviceDocs {
		fmt.Fprintf(out, "\n%s: %s\n", s.name, s.guarantee)
		for _, request := range s.examples {
			reply, _ := all[s.name].Handle("n1", json.RawMessage(request))
			fmt.Fprintf(out, "  request %s\n  reply   %s\n", request, reply)
		}
	}
}

const firstCustomCode = 1000 // nodes may define their own error codes from this number up

func documentErrors(out io.Writer) {
	fmt.Fprintln(out, "A definite error means that the operation did not happen and never will.")
	fmt.Fprintln(out, "After any other error, it may have happened.")
	fmt.Fprintln(out)
	for code := range firstCustomCode {
		name := history.ErrorName(code)
		// Skip the unassigned codes. ErrorName returns the same generic name for an unassigned code
		// as for a custom code.
		if name == history.ErrorName(firstCustomCode) {
			continue
		}
		definiteness := "indefinite"
		if (history.Error{Name: name}).Definite() {
			definiteness = "definite"
		}
		fmt.Fprintf(out, "  %4d  %-24s %s\n", code, name, definiteness)
	}
	fmt.Fprintf(out, "\nCodes from %d up are free for your own errors, and are indefinite.\n",
		firstCustomCode)
}
