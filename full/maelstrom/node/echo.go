package node

import "time"

func echoSpec() Spec {
	return Spec{
		Name:     "echo",
		Help:     "replies with the value that it receives",
		Requests: []string{"echo"},
		New:      func(s Start) (Program, error) { return StartResponder(s, echo) },
	}
}

func echo(_ time.Duration, r Request) Body {
	switch {
	case r.Type != "echo":
		return r.Unsupported()
	case r.Echo == nil:
		return r.missing("echo")
	}
	return Body{"type": "echo_ok", "echo": r.Echo}
}
