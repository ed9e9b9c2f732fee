package check

import (
	"encoding/json"
	"slices"
	"time"

	"dongne/maelstrom/history"
)

// A request is given up when its answer has taken as long as a busy machine may hold up a process, and so many times as long as the
// slowest of all answers: in a slow network all take long.
const (
	heldUpMax  = 10 * time.Second
	slowestMax = 20
)

// unanswered finds requests that were never answered though there had been no fault. A node that was found to do something else
// wrong has a reason already. Of echo's requests and the last reads checkers say more.
func (o *operations) unanswered(j *judge) {
	if len(o.Nodes) == 0 { // a history from elsewhere: nobody knows what went on
		return
	}
	late, excused := map[string]int{}, map[string]bool{}
	for _, f := range o.Findings {
		if f.Kind == history.LateReply {
			late[f.Node] += 1 + f.More
		} else if !f.Kind.Legal() {
			excused[f.Node] = true
		}
	}
	patience, served := heldUpMax, false
	for i, op := range o.Invocations() {
		if o.succeeded(i) {
			patience, served = max(patience, slowestMax*(o.ended(i)-op.Time)), true
		}
	}
	rules := map[string]*rule{} // by the type of the request; "": nothing at all is answered
	for i, op := range o.ClientOps() {
		node := o.node(i)
		switch {
		case o.Workload == "echo" || op.Final || excused[node] || !o.silence(i) || o.Elapsed-op.Time < patience || !o.faultless(o.ended(i)):
		case late[node] > 0: // the answer came after all
			late[node]--
		default:
			asked, kind := o.question(i), ""
			if served {
				kind = asked
			}
			if rules[kind] == nil {
				rules[kind] = j.rule("requests")
			}
			rules[kind].broken(node, "%s never answered %s, which it was asked at %s, and there had been no fault", node, asked, o.at(i))
		}
	}
}

// silence says whether an operation begins at i that was not answered in time.
func (o *operations) silence(i int) bool {
	op, done := &o.Ops[i], o.other[i]
	return op.Process != history.Nemesis && op.Type == history.Invoke && (done < 0 || o.Ops[done].Error.Name == timedOut)
}

// question returns the type of the message that was not answered in the operation that begins at i: those of kafka's clients are
// several messages.
func (o *operations) question(i int) string {
	if !o.silence(i) {
		return o.Ops[i].F
	}
	if o.unheard == nil {
		o.unheard = unheard(o.Journal.Events)
	}
	for _, r := range o.unheard {
		if r.Dest == o.node(i) && r.Time >= o.Ops[i].Time {
			return r.kind
		}
	}
	return o.Ops[i].F // the journal is full
}

// A request is a message of a client.
type request struct {
	history.Event
	kind string // the type of its body
}

// unheard returns the clients' requests to which there is no reply.
func unheard(events []history.Event) []request {
	type id struct {
		client string
		number int64
	}
	open, all := map[id]int{}, []request{}
	for _, e := range events {
		var body struct {
			Type      string
			MsgID     int64 `json:"msg_id"`
			InReplyTo int64 `json:"in_reply_to"`
		}
		switch {
		case e.Received || json.Unmarshal(e.Body, &body) != nil:
		case history.IsClient(e.Src):
			open[id{e.Src, body.MsgID}] = len(all)
			all = append(all, request{e, body.Type})
		case history.IsClient(e.Dest):
			if at, is := open[id{e.Dest, body.InReplyTo}]; is {
				all[at].Dest = "" // it is nobody's any more
			}
		}
	}
	return slices.DeleteFunc(all, func(r request) bool { return r.Dest == "" })
}

// few notes that a run made less than a tenth of the operations that were wanted, and what held it up: a client asks again when it
// was answered.
func (o *operations) few(wanted int, j *judge) {
	made, slowest, longest := 0, -1, time.Duration(-1)
	for i, op := range o.Invocations() {
		if op.Final {
			continue
		}
		made++
		if took := (o.ended(i) - op.Time).Round(100 * time.Millisecond); took > longest {
			slowest, longest = i, took // of several that timed out the first
		}
	}
	if made == 0 || made*10 >= wanted || o.Interrupted {
		return
	}
	ended := "took " + seconds(o.ended(slowest)-o.Ops[slowest].Time)
	if !o.succeeded(slowest) {
		ended = o.failure(o.other[slowest])
	}
	j.note("only %d of %d operations were made, as a client asks again when it has an answer: %s's to %s, asked at %s, %s",
		made, wanted, o.node(slowest), o.question(slowest), o.at(slowest), ended)
}
