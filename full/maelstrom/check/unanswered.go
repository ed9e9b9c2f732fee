package check

import (
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"dongne/full/maelstrom/history"
)

// A request counts as unanswered only if it has waited longer than two limits. One limit is
// maxProcessStall, the time for which a busy machine might stall a process. The other limit allows
// for a slow network. It is the duration of the slowest successful request, multiplied by
// slowestReplyFactor.
const (
	maxProcessStall    = 10 * time.Second
	slowestReplyFactor = 20
)

// checkUnanswered finds requests that never got a reply although no fault had occurred. It skips
// nodes that already have a protocol violation. It also skips echo requests and final reads, which
// have more specific checks.
func (o *operations) checkUnanswered(j *judge) {
	if len(o.Nodes) == 0 { // an imported history has no record of its nodes or faults
		return
	}
	lateReplies, hasViolation := map[string]int{}, map[string]bool{}
	for _, f := range o.Findings {
		if f.Kind == history.LateReply {
			lateReplies[f.Node] += 1 + f.More
		} else if !f.Kind.Legal() {
			hasViolation[f.Node] = true
		}
	}
	deadline, anySucceeded := o.maxReplyTime(), o.countOutcomes().OK > 0
	// Each request type has its own rule. If no operation succeeded, the type does not matter, and
	// all requests share the rule under the key "".
	rules := map[string]*rule{}
	for i, op := range o.ClientOps() {
		node := o.node(i)
		switch {
		case o.Workload == "echo" || op.Final || hasViolation[node]:
		case !o.gotNoReply(i) || o.Elapsed-op.Time < deadline || !o.isFaultFreeUntil(o.endTime(i)):
		case lateReplies[node] > 0: // the reply arrived after the client's timeout
			lateReplies[node]--
		default:
			requestType, ruleKey := o.requestType(i), ""
			if anySucceeded {
				ruleKey = requestType
			}
			if rules[ruleKey] == nil {
				rules[ruleKey] = j.newRule("requests", "unanswered")
			}
			rules[ruleKey].record(node,
				"%s never replied to the %s request sent at %s, although no fault had occurred",
				node, requestType, o.at(i))
		}
	}
}

// maxReplyTime returns how long a correct node may take to do something when there is no fault.
func (o *operations) maxReplyTime() time.Duration {
	limit := maxProcessStall
	for i, op := range o.Invocations() {
		if o.succeeded(i) {
			limit = max(limit, slowestReplyFactor*(o.endTime(i)-op.Time))
		}
	}
	return limit
}

// gotNoReply reports whether entry i is a client's invocation that timed out or never completed.
func (o *operations) gotNoReply(i int) bool {
	op, done := &o.Ops[i], o.partner[i]
	return op.Process != history.Nemesis && op.Type == history.Invoke &&
		(done < 0 || o.Ops[done].Error.Name == timedOut)
}

// requestType returns the type of the request that got no reply in the operation invoked at i.
// It can differ from the operation's name, because a kafka operation sends several requests.
func (o *operations) requestType(i int) string {
	if !o.gotNoReply(i) {
		return o.Ops[i].F
	}
	if o.unanswered == nil {
		o.unanswered = unansweredRequests(o.Journal.Events)
	}
	for _, r := range o.unanswered {
		if r.Dest == o.node(i) && r.Time >= o.Ops[i].Time {
			return r.kind
		}
	}
	return o.Ops[i].F // the journal was truncated before the request
}

// A request is a message that a client sent.
type request struct {
	history.Event
	kind string // the type of its body
}

// unansweredRequests returns the client requests in events that have no reply.
func unansweredRequests(events []history.Event) []request {
	type requestID struct {
		client string
		msgID  int64
	}
	indexOf, requests := map[requestID]int{}, []request{}
	for _, e := range events {
		var body struct {
			Type      string
			MsgID     int64 `json:"msg_id"`
			InReplyTo int64 `json:"in_reply_to"`
		}
		switch {
		case e.Received || json.Unmarshal(e.Body, &body) != nil:
		case history.IsClient(e.Src):
			indexOf[requestID{e.Src, body.MsgID}] = len(requests)
			requests = append(requests, request{e, body.Type})
		case history.IsClient(e.Dest):
			if i, ok := indexOf[requestID{e.Dest, body.InReplyTo}]; ok {
				requests[i].Dest = "" // marks the request as answered
			}
		}
	}
	return slices.DeleteFunc(requests, func(r request) bool { return r.Dest == "" })
}

// noteFewOperations adds a note if clients made less than a tenth of the planned operations. The
// note blames a slow request only if the clients spent at least half of the run waiting for
// replies.
func (o *operations) noteFewOperations(planned int, j *judge) {
	invoked, slowest, longest := 0, -1, time.Duration(-1)
	var totalWait, end time.Duration
	for i, op := range o.Invocations() {
		if op.Final {
			continue
		}
		invoked++
		took := o.endTime(i) - op.Time
		totalWait += took
		end = max(end, o.endTime(i))
		// The durations of requests that timed out differ by a few milliseconds. Rounding makes
		// them equal, so that the first of those requests is selected.
		if rounded := took.Round(100 * time.Millisecond); rounded > longest {
			slowest, longest = i, rounded
		}
	}
	if invoked == 0 || invoked*10 >= planned || o.Interrupted {
		return
	}
	summary := fmt.Sprintf("clients made only %d of the %d operations that --rate and --time-limit call for",
		invoked, planned)
	exit := slices.IndexFunc(o.Findings, func(f history.Finding) bool { return f.Kind == history.Exited })
	switch {
	case exit >= 0:
		j.note("%s. %s exited at %s", summary, o.Findings[exit].Node, seconds(o.Findings[exit].Time))
	case 2*totalWait < end || longest == 0:
		j.note("%s, so the run proves little. Try a higher --concurrency", summary)
	default:
		outcome := "took " + seconds(o.endTime(slowest)-o.Ops[slowest].Time)
		if !o.succeeded(slowest) {
			outcome = o.describeFailure(o.partner[slowest])
		}
		j.note("%s, because a client waits for each reply before it sends its next request. "+
			"For example, the %s request sent to %s at %s %s",
			summary, o.requestType(slowest), o.node(slowest), o.at(slowest), outcome)
	}
}
