package node

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"dongne/full/maelstrom/network"
	"dongne/full/maelstrom/rawjson"
	"dongne/full/pay/ledger"
)

// A testCluster connects three nodes and seq-kv directly, so that every message arrives
// immediately.
type testCluster struct {
	t            testing.TB
	spec         Spec
	kv           network.Service
	names        []string
	programs     map[string]Program
	incarnation  uint64
	now          time.Duration
	requestCount int
	replies      map[int]string
}

func newTestCluster(t testing.TB, spec Spec, seed uint64) *testCluster {
	b := &testCluster{t: t, spec: spec, names: []string{"n0", "n1", "n2"},
		programs: map[string]Program{}, replies: map[int]string{},
		kv: network.Services(rand.New(rand.NewPCG(seed, 1)), false)["seq-kv"]}
	for _, name := range b.names {
		b.start(name)
	}
	return b
}

// start starts a node, or restarts it if it is running.
func (b *testCluster) start(name string) {
	b.t.Helper()
	b.incarnation++
	p, err := b.spec.New(Start{
		ID: name, Nodes: b.names, Incarnation: b.incarnation, Rand: rand.New(rand.NewPCG(b.incarnation, 1)),
	})
	if err != nil {
		b.t.Fatal(err)
	}
	b.programs[name] = p
}

// sendRequest passes a client's request to a node, and returns the msg_id that it was given.
func (b *testCluster) sendRequest(name, request string) int {
	b.requestCount++
	b.programs[name].Receive(b.now, "c1",
		json.RawMessage(strings.Replace(request, "{", fmt.Sprintf(`{"msg_id":%d,`, b.requestCount), 1)))
	return b.requestCount
}

// awaitReplies runs the cluster until every request has a reply, for at most 10 s of virtual time.
func (b *testCluster) awaitReplies() {
	for end := b.now + 10*time.Second; b.now < end && len(b.replies) < b.requestCount; {
		busy := false
		for _, name := range b.names {
			out := b.programs[name].Ready(b.now)
			for _, m := range out.Send {
				busy = true
				b.deliver(name, m)
			}
		}
		if busy {
			continue
		}
		next := end
		for _, p := range b.programs {
			if wake := p.Wake(); wake >= 0 {
				next = min(next, wake)
			}
		}
		b.now = max(next, b.now+time.Millisecond)
	}
}

func (b *testCluster) deliver(from string, m Message) {
	data := rawjson.Marshal(m.Body)
	switch {
	case m.To == "seq-kv":
		if reply, ok := network.Serve(b.kv, network.Message{Src: from, Body: data}); ok {
			b.programs[from].Receive(b.now, m.To, reply.Body)
		}
	case b.programs[m.To] != nil:
		b.programs[m.To].Receive(b.now, from, data)
	default:
		var reply map[string]json.RawMessage
		var id int
		if json.Unmarshal(data, &reply) != nil || json.Unmarshal(reply["in_reply_to"], &id) != nil {
			b.t.Fatalf("%s sent %s to a client, want a reply with in_reply_to", from, data)
		}
		b.replies[id] = summarizeReply(reply)
	}
}

// summarizeReply returns a short form of a reply:
//   - Error 22 (precondition failed) is "refused", and any other error is "error N".
//   - A reply with data is summarized as that data. A balance has the form "account:posted", or
//     "account:posted-held" if some money is on hold.
//   - Any other reply is "ok".
func summarizeReply(reply map[string]json.RawMessage) string {
	var balances map[string]struct{ Posted, Held int64 }
	switch kind := strings.Trim(string(reply["type"]), `"`); {
	case kind == "error" && string(reply["code"]) == "22":
		return "refused"
	case kind == "error":
		return "error " + string(reply["code"])
	case reply["offset"] != nil || reply["offsets"] != nil || reply["msgs"] != nil:
		return string(reply["offset"]) + string(reply["offsets"]) + string(reply["msgs"])
	case reply["value"] != nil || reply["txn"] != nil:
		return string(reply["value"]) + string(reply["txn"])
	case kind != "read_ok":
		return "ok"
	case json.Unmarshal(reply["balances"], &balances) != nil:
		return string(reply["balances"])
	}
	var all []string
	for name, balance := range balances {
		all = append(all, strings.TrimSuffix(fmt.Sprint(name, ":", balance.Posted, "-", balance.Held), "-0"))
	}
	slices.Sort(all)
	return strings.Join(all, " ")
}

const openAB = `{"type":"open","accounts":{"a":10,"b":20}}`

// runScript runs lines of the form "node request", and returns a summary of each reply. The line
// "node restart" restarts a node. A line that ends with "&" runs concurrently with the next one.
func (b *testCluster) runScript(lines ...string) (replies []string) {
	var ids []int
	for _, line := range lines {
		request, concurrent := strings.CutSuffix(line, " &")
		name, request, _ := strings.Cut(request, " ")
		if request == "restart" {
			b.start(name)
			continue
		}
		ids = append(ids, b.sendRequest(name, request))
		if !concurrent {
			b.awaitReplies()
		}
	}
	for _, id := range ids {
		replies = append(replies, b.replies[id])
	}
	return replies
}

// The number in the name of each request is its "id".
const (
	transfer1       = `{"type":"transfer","id":"1","from":"a","to":"b","amount":6}`
	transfer2       = `{"type":"transfer","id":"2","from":"b","to":"a","amount":6}`
	hold3           = `{"type":"hold","id":"3","from":"a","to":"b","amount":8}`
	capture4        = `{"type":"capture","id":"4","hold":"3"}`
	void5           = `{"type":"void","id":"5","hold":"3"}`
	refund6         = `{"type":"refund","id":"6","hold":"3"}`
	refund7         = `{"type":"refund","id":"7","hold":"3"}`
	transfer8       = `{"type":"transfer","id":"8","from":"a","to":"b","amount":5}`
	readAll         = `{"type":"read"}`
	openingBalances = "a:10 b:20"
)

func TestBankRequests(t *testing.T) {
	// Each line is "node request", and a line that ends in "&" runs concurrently with the next.
	// want has a summary of each reply. In it, "a:10-8" means that account a has 10, of which 8 are
	// on hold. "refused" is error 22. Error 12 means a malformed request, and error 10 an
	// unsupported one.
	for _, c := range []struct {
		name  string
		lines []string
		want  []string
	}{
		{"open", []string{
			"n0 " + openAB, "n1 " + openAB, "n2 " + readAll, `n1 {"type":"open","accounts":{"a":11}}`,
		},
			[]string{"ok", "ok", openingBalances, "refused"}},
		{"transfer", []string{
			"n0 " + openAB, "n0 " + transfer1, "n1 " + transfer1, "n2 " + readAll, "n2 " + transfer8,
			"n1 " + readAll,
		},
			[]string{"ok", "ok", "ok", "a:4 b:26", "refused", "a:4 b:26"}},
		{"a rejection is permanent", []string{
			"n0 " + openAB, "n0 " + transfer1, "n1 " + transfer8, "n0 " + transfer2, "n0 " + transfer8,
			"n2 " + readAll,
		},
			[]string{"ok", "ok", "refused", "ok", "refused", openingBalances}},
		{"concurrent duplicates", []string{
			"n0 " + openAB, "n0 " + transfer1 + " &", "n1 " + transfer1 + " &", "n2 " + transfer1, "n2 " + readAll,
		},
			[]string{"ok", "ok", "ok", "ok", "a:4 b:26"}},
		{"capture", []string{
			"n0 " + openAB, "n1 " + hold3, "n2 " + transfer8, "n0 " + readAll, "n2 " + capture4,
			"n0 " + void5, "n1 " + capture4, "n0 " + readAll,
		},
			[]string{"ok", "ok", "refused", "a:10-8 b:20", "ok", "refused", "ok", "a:2 b:28"}},
		{"hold and capture together", []string{"n0 " + openAB, "n0 " + hold3 + " &", "n0 " + capture4,
			"n0 " + readAll}, []string{"ok", "ok", "ok", "a:2 b:28"}},
		{"void", []string{
			"n0 " + openAB, "n1 " + hold3, "n2 " + void5, "n0 " + capture4, "n0 " + refund6, "n1 " + readAll,
		},
			[]string{"ok", "ok", "ok", "refused", "refused", openingBalances}},
		{"refund", []string{
			"n0 " + openAB, "n1 " + hold3, "n2 " + capture4, "n0 " + refund6, "n0 " + refund7,
			"n0 " + refund6, "n1 " + readAll,
		},
			[]string{"ok", "ok", "ok", "ok", "refused", "ok", openingBalances}},
		{"no such hold", []string{
			"n0 " + openAB, "n0 " + capture4, "n0 " + hold3, "n0 " + capture4, "n0 " + readAll,
		},
			[]string{"ok", "refused", "ok", "refused", "a:10-8 b:20"}},
		{"restart", []string{
			"n0 " + openAB, "n0 " + transfer1, "n0 " + hold3, "n0 restart", "n0 " + transfer1,
			"n0 " + readAll, "n1 restart", "n1 " + readAll,
		},
			[]string{"ok", "ok", "refused", "ok", "a:4 b:26", "a:4 b:26"}},
		{"malformed",
			[]string{"n0 " + openAB, `n0 {"type":"transfer","id":"1","from":"a","to":"a","amount":1}`,
				`n0 {"type":"transfer","id":"1","from":"a","to":"b","amount":0}`,
				`n0 {"type":"transfer","id":"1","from":"a","to":"b","amount":1.5}`,
				`n0 {"type":"transfer","from":"a","to":"b","amount":1}`,
				`n0 {"type":"void","id":"9"}`, `n0 {"type":"open"}`,
				`n0 {"type":"open","accounts":{"a":-1}}`, `n0 {"type":"open","accounts":{"@x":1}}`,
				`n0 {"type":"close","id":"1"}`, fmt.Sprintf(`n0 {"type":"void","id":"%065d","hold":"3"}`, 0)},
			[]string{
				"ok", "error 12", "error 12", "error 12", "error 12", "error 12", "error 12",
				"error 12", "error 12", "error 10", "error 12",
			}},
		{"unknown account", []string{
			"n0 " + openAB, `n0 {"type":"transfer","id":"1","from":"a","to":"x","amount":1}`,
			`n0 {"type":"transfer","id":"2","from":"bank:cash","to":"a","amount":1}`,
		},
			[]string{"ok", "refused", "error 12"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			if diff := cmp.Diff(c.want, newTestCluster(t, bankSpec(), 1).runScript(c.lines...)); diff != "" {
				t.Errorf("replies mismatch (-want +got):\n%s", diff)
			}
		})
	}
}

func TestBankRejectsUnknownHold(t *testing.T) {
	bank := NewBank(1)
	calls := bank.Calls(BankRequest{Kind: "capture", ID: "a", Hold: "unknown"})
	got := bank.resultOf(calls, []ledger.Result{{Rejection: ledger.TransferUnknown}}).Refused
	if want := "the transfer does not exist"; got != want {
		t.Errorf("the reason is %q, want %q", got, want)
	}
}
