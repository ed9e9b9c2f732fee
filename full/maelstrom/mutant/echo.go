package mutant

import (
	"time"

	"dongne/full/maelstrom/node"
)

func echoMutants() []Mutant {
	mutant := func(name, description, rule string, change func(count int, reply node.Body) bool) Mutant {
		return Mutant{
			name, "echo", description, "", rule, onReply(correct("echo"), "echo_ok", change), correct("echo"),
		}
	}
	return []Mutant{
		mutant("echo-other", "replies with a different text",
			"wrong-echo", func(_ int, reply node.Body) bool {
				reply["echo"] = "something else"
				return true
			}),
		mutant("echo-silent", "does not reply to every fifth request",
			"unanswered", func(count int, _ node.Body) bool {
				return count%5 != 0
			}),
		mutant("echo-unavailable", "replies to every fifth request with error 11", "failed",
			func(count int, reply node.Body) bool {
				if count%5 == 0 {
					delete(reply, "echo")
					reply["type"], reply["code"] = "error", node.CodeUnavailable
					reply["text"] = "come back later"
				}
				return true
			}),
		mutant("echo-chatty", "adds an unknown field to its replies",
			"bad-reply", func(_ int, reply node.Body) bool {
				reply["debug"] = "all is well"
				return true
			}),
	}
}

func uniqueMutants() []Mutant {
	mutant := func(name, description, nemesis string, handler func(node.Start) node.Handler) Mutant {
		spec := withMachine("unique-ids", node.StartResponder, handler)
		return Mutant{name, "unique-ids", description, nemesis, "duplicate", spec, correct("unique-ids")}
	}
	clock := func(now time.Duration, r node.Request) node.Body {
		if r.Type != "generate" {
			return r.Unsupported()
		}
		return node.Body{"type": "generate_ok", "id": now.Milliseconds() / 10}
	}
	return []Mutant{
		mutant("ids-clock", "uses the time, in hundredths of a second, as the ID", "",
			func(node.Start) node.Handler { return clock }),
		mutant("ids-restart", "restarts its ID counter after it is killed", "kill",
			func(s node.Start) node.Handler { return node.CountIDs(s.ID + ".") }),
		mutant("ids-nameless", "leaves its node name out of the IDs", "",
			func(node.Start) node.Handler { return node.CountIDs("") }),
	}
}
