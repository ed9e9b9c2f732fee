package check

import (
	"encoding/json"

	"dongne/full/maelstrom/edn"
	"dongne/full/maelstrom/history"
	"dongne/full/maelstrom/rawjson"
)

// checkEcho requires every echo request to get its text back, unless the node was killed or paused
// in the meantime. The value of a successful operation is the body of the reply.
func checkEcho(ops *operations, j *judge) upstreamResult {
	wrongEchoes := j.newRule("replies", "wrong-echo")
	missingEchoes := j.newRule("requests", "unanswered", "failed")
	for i, request := range ops.Invocations() {
		done := ops.partner[i]
		switch node := ops.node(i); {
		case ops.gotNoReply(i) && wasKilledOrPaused(ops.faults, node, request.Time, ops.endTime(i)):
		// The fault explains why there is no reply.
		case done >= 0 && ops.Ops[done].Exception != "" && len(ops.Findings) > 0:
			// The operation ended with an exception, whose cause is already reported as a finding.
		case ops.gotNoReply(i) || !ops.succeeded(i):
			missingEchoes.record(node, "%s did not echo a request: the request with %s %s",
				node, truncate(request.Value), ops.describeFailure(done))
		case !echoMatches(ops.Ops[done].Value, request.Value):
			wrongEchoes.record(node,
				"%s echoed the wrong value at %s: the request had %s, but the reply had %s",
				node, ops.at(done), truncate(request.Value), truncate(echoField(ops.Ops[done].Value)))
		}
	}
	return ops.upstreamEcho()
}

// upstreamEcho returns the result of upstream's echo checker. That checker pairs an invocation only
// with an ok or a fail completion (see the function pair-index in knossos/history.clj). It
// therefore overlooks echoes with an unknown outcome.
func (o *operations) upstreamEcho() upstreamResult {
	errors := edn.Vector{}
	for i, completion := range o.ClientOps() {
		invocation := o.partner[i]
		if invocation < 0 {
			continue
		}
		wrongEcho := completion.Type == history.OK &&
			!echoMatches(completion.Value, o.Ops[invocation].Value)
		if completion.Type == history.Fail || wrongEcho {
			errors = append(errors, edn.Vector{
				"Expected a message with :echo", edn.Raw(o.Ops[invocation].Value), "But received",
				edn.Raw(completion.Value),
			})
		}
	}
	return upstreamResult{verdictOf(len(errors) == 0), edn.Of("errors", errors)}
}

func echoMatches(reply, sent json.RawMessage) bool {
	return edn.Canonical(echoField(reply)) == edn.Canonical(sent)
}

// echoField returns the "echo" member of a reply's body, or the whole body if it has none.
func echoField(reply json.RawMessage) json.RawMessage {
	if value := rawjson.Get(reply, "echo"); value != nil {
		return value
	}
	return reply
}
